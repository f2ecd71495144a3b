// dtctl_audit - the command audit: who changed what and who administered, from the audit files of a node.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include <zlib.h>

#include "base/dt_memory.h"
#include "base/dt_quantity.h"
#include "dtkv/cli/access/dtctl_audit_groups.h"
#include "dtkv/cli/access/dtctl_audit_line.h"
#include "dtkv/cli/dtctl_advice.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_path.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/protocol_operation.h"

enum { PIECE_BYTES = 1024 * 1024 };

typedef struct {
    const char *name;
    gzFile file;                    // owned; reads what is not zipped as it is
    dt_buffer_t piece;              // read and not looked at yet, from the start of a line
    char begins[DT_CALENDAR_BYTES]; // time of the first line
} s_source_t;

typedef struct {
    dtctl_t *ctl;
    dtctl_audit_question_t question;
    dtctl_audit_groups_t groups;
    dt_buffer_t path;    // being shown
    dt_buffer_t name;    // "
    dt_buffer_t message; // "
    dt_buffer_t updated; // the line being read, if it is in an older form
    uint64_t act_group;  // of the act's line that was read last
    uint64_t act_index;  // of the entry that it belongs to; 0: to none
    dt_buffer_t key;     // of that act
    dt_buffer_t details; // of that act
    bool is_past_until;  // a line later than --until was read
    bool is_covered;     // that was in an earlier file, so later losses do not matter
    bool has_found;      // a line was shown
    bool lacks;          // lines are missing that might have answered
} s_search_t;

// --- what was found ------------------------------------------------------------------------------

// Layout controls are escaped in a pipe too: what audit prints is usually read through a pager.
static void s_simple_text (s_search_t *self, const char *before, dt_bytes_t text)
{
    dtctl_output_simple (self->ctl->out, "%s", before);
    dtctl_output_simple_shown (self->ctl->out, text.data, text.bytes);
}

// Whether the act that was read last is this line, or belongs to this line's entry.
static bool s_has_act (const s_search_t *self, const dtctl_audit_line_t *line)
{
    return line->is_act || (self->act_index > 0 && line->entry == self->act_index &&
                            line->group == self->act_group);
}

// A sixth column, for administrative acts only. It has what the other five do not say: the group of
// an act that has no path, and the key of a client that has no name of its own.
static void s_simple_act (s_search_t *self, const dtctl_audit_line_t *line)
{
    const char *separator = "\t";
    if (line->is_act && line->group > 0) {
        dtctl_output_simple (self->ctl->out, "\tgroup %" PRIu64, line->group);
        separator = "; ";
    }
    if (self->details.bytes > 0) {
        s_simple_text (self, separator, dt_bytes (self->details.data, self->details.bytes));
        separator = "; ";
    }
    if (self->key.bytes > 0 && line->principal == 0) {
        dtctl_output_simple (self->ctl->out, "%s", separator);
        s_simple_text (self, "key ", dt_bytes (self->key.data, self->key.bytes));
    }
}

static void s_field (dtctl_output_t *out, const char *field, const dt_buffer_t *text, bool is_known)
{
    if (is_known) {
        dtctl_output_bytes (out, field, text->data, text->bytes);
    } else {
        dtctl_output_null (out, field);
    }
}

// Whether the group or the node does this by itself, without a request from a client.
static bool s_is_internal (dt_bytes_t operation)
{
    static const char *const names[] = {"expire", "rules_copy", "audit_file_lost"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (operation.bytes == strlen (names[i]) &&
            memcmp (operation.data, names[i], operation.bytes) == 0) {
            return true;
        }
    }
    return false;
}

// A principal is known by its name, or else by its number.
static void s_simple (s_search_t *self, const dtctl_audit_line_t *line,
                      const dtctl_audit_deed_t *deed, const char *result)
{
    dtctl_output_t *out = self->ctl->out;
    s_simple_text (self, "", dt_bytes (line->time, DT_CALENDAR_BYTES));
    if (line->name.bytes > 0) {
        s_simple_text (self, "\t", dt_bytes (self->name.data, self->name.bytes));
    } else if (s_is_internal (line->operation)) {
        dtctl_output_simple (out, "\t-");
    } else {
        dtctl_output_simple (out, "\t%" PRIu64, line->principal);
    }
    s_simple_text (self, "\t", deed->operation);
    s_simple_text (self, "\t", dt_bytes (self->path.data, self->path.bytes));
    dtctl_output_simple (out, "\t%s", result);
    if (s_has_act (self, line)) {
        s_simple_act (self, line);
    } else if (self->message.bytes > 0) {
        s_simple_text (self, "\t", dt_bytes (self->message.data, self->message.bytes));
    }
    dtctl_output_simple (out, "\n");
}

static void s_record (s_search_t *self, const dtctl_audit_line_t *line,
                      const dtctl_audit_deed_t *deed, const char *result)
{
    dtctl_output_t *out = self->ctl->out;
    uint64_t time_ms = 0;
    char operation[64] = "";
    (void) dt_calendar_read (line->time, &time_ms);
    memcpy (operation, deed->operation.data,
            deed->operation.bytes < sizeof operation ? deed->operation.bytes : 0);
    dtctl_output_begin (out);
    dtctl_output_time (out, "time", time_ms);
    dtctl_output_id (out, "principal", line->principal);
    s_field (out, "name", &self->name, line->name.bytes > 0);
    dtctl_output_text (out, "operation", operation);
    s_field (out, "path", &self->path, deed->path.data != NULL);
    dtctl_output_text (out, "result", result);
    dtctl_output_number (out, "group", line->group);
    dtctl_output_number (out, "index", line->index);
    dtctl_output_session (out, "session", line->session);
    const dt_buffer_t *details = s_has_act (self, line) ? &self->details : &self->message;
    s_field (out, "key", &self->key, s_has_act (self, line) && self->key.bytes > 0);
    s_field (out, "details", details, details->bytes > 0);
    dtctl_output_end (out);
}

static void s_decode (dt_buffer_t *out, dt_bytes_t text)
{
    dt_buffer_clear (out);
    dtctl_audit_text (text, out);
}

static void s_show (s_search_t *self, const dtctl_audit_line_t *line,
                    const dtctl_audit_deed_t *deed)
{
    const char *result = line->repeats ? "REPEATED" : dt_code_name ((int) deed->code);
    s_decode (&self->path, deed->path);
    s_decode (&self->name, line->name);
    s_decode (&self->message, line->message);
    self->has_found = true;
    s_simple (self, line, deed, result);
    s_record (self, line, deed, result);
}

static bool s_read_line (s_search_t *self, dtctl_audit_line_t *line, const char *text, size_t bytes)
{
    dt_buffer_clear (&self->updated);
    return dtctl_audit_line_update (text, bytes, &self->updated)
               ? dtctl_audit_line_read (line, (const char *) self->updated.data,
                                        self->updated.bytes)
               : dtctl_audit_line_read (line, text, bytes);
}

// The line audit_file_lost stands for an unknown number of lines before it, about any path and
// principal. So it matters even if it is later than --until.
static void s_look_for_loss (s_search_t *self, const char *text, size_t bytes)
{
    static const char mark[] = "\"act\":\"audit_file_lost\"";
    enum { MARK_END_MAX = 80 }; // it follows the time
    dtctl_audit_question_t since = self->question;
    since.until_bytes = 0;
    if (self->is_covered || !dtctl_audit_in_time (&since, text, bytes)) {
        return;
    }
    dtctl_audit_line_t line;
    if (memmem (text, bytes < MARK_END_MAX ? bytes : MARK_END_MAX, mark, sizeof mark - 1) &&
        dtctl_audit_line_read (&line, text, bytes)) {
        self->lacks = true;
        dtctl_complain (
            "audit: lines before %.*s may be missing: the node's audit file was deleted, replaced "
            "or truncated; another node's audit files may have the missing lines",
            DT_CALENDAR_BYTES, line.time);
    } else if (!self->is_past_until && !dtctl_audit_in_time (&self->question, text, bytes)) {
        self->is_past_until = dtctl_audit_line_read (&line, text, bytes);
    }
}

static void s_take_line (s_search_t *self, const char *text, size_t bytes)
{
    dtctl_audit_line_t line;
    s_look_for_loss (self, text, bytes);
    dtctl_audit_groups_see (&self->groups, &self->question, text, bytes);
    if (!dtctl_audit_in_time (&self->question, text, bytes) ||
        !s_read_line (self, &line, text, bytes)) {
        return;
    }
    if (line.is_act) {
        self->act_group = line.group;
        self->act_index = line.index;
        s_decode (&self->key, line.key);
        s_decode (&self->details, line.details);
    }
    if (line.is_act && line.index > 0) {
        return; // it is shown with the line of its entry, which comes next
    }
    if (line.missing_from) {
        self->lacks = true;
        dtctl_complain ("audit: the audit file has no record of log entries %" PRIu64 " to %" PRIu64
                        " of group %" PRIu64 "; another node's audit files may cover those entries",
                        line.missing_from, line.index, line.group);
    } else if (dtctl_audit_is_wanted (&self->question, &line)) {
        dtctl_audit_deed_t deed;
        bool has_path = dtctl_audit_next (&line, &deed);
        do {
            if (dtctl_audit_concerns (&self->question, &deed)) {
                s_show (self, &line, &deed);
            }
        } while (has_path && dtctl_audit_next (&line, &deed));
    }
}

// --- files ---------------------------------------------------------------------------------------

// Read on behind what is there. 0 at the end as well, or an exit code after complaining.
static int s_read (s_source_t *self, size_t *got)
{
    int bytes = gzread (self->file, dt_buffer_reserve (&self->piece, PIECE_BYTES), PIECE_BYTES);
    if (bytes < 0) {
        int error = Z_OK;
        const char *why = gzerror (self->file, &error);
        bool damaged = error != Z_ERRNO;
        dtctl_complain ("cannot read %s: %s", self->name, damaged ? why : strerror (errno));
        return damaged ? DTCTL_EXIT_CORRUPT : DTCTL_EXIT_ERROR;
    }
    *got = (size_t) bytes;
    self->piece.bytes += (size_t) bytes;
    return 0;
}

// The time of the first line that has one: it tells the order of files.
static void s_note_begin (s_source_t *self)
{
    static const char field[] = "\"time\":\"";
    const char *text = (const char *) self->piece.data;
    const char *found = memmem (text, self->piece.bytes, field, strlen (field));
    if (found && found + strlen (field) + DT_CALENDAR_BYTES <= text + self->piece.bytes) {
        memcpy (self->begins, found + strlen (field), DT_CALENDAR_BYTES);
    }
}

static int s_open (s_source_t *self, const char *name)
{
    bool standard = strcmp (name, "-") == 0;
    int fd = standard ? dup (STDIN_FILENO) : open (name, O_RDONLY | O_CLOEXEC);
    size_t got;
    self->name = standard ? "standard input" : name;
    self->file = fd >= 0 ? gzdopen (fd, "rb") : NULL;
    if (!self->file) {
        dtctl_complain ("cannot open %s: %s", self->name, strerror (errno));
        return DTCTL_EXIT_ERROR;
    }
    (void) gzbuffer (self->file, PIECE_BYTES / 4);
    int rc = s_read (self, &got);
    s_note_begin (self);
    return rc;
}

// Look at all whole lines that are there, and leave the rest.
static void s_search_piece (s_search_t *self, dt_buffer_t *piece)
{
    const char *at = (const char *) piece->data;
    const char *end = at + piece->bytes;
    const char *next;
    while (at < end && (next = memchr (at, '\n', (size_t) (end - at)))) {
        s_take_line (self, at, (size_t) (next - at));
        at = next + 1;
    }
    piece->bytes = (size_t) (end - at);
    memmove (piece->data, at, piece->bytes);
}

static int s_search (s_search_t *self, s_source_t *source)
{
    size_t got = 1;
    int rc = 0;
    while (rc == 0 && got > 0 && !dtctl_output_is_unread (self->ctl->out)) {
        s_search_piece (self, &source->piece);
        rc = s_read (source, &got);
    }
    return rc;
}

static int s_compare (const void *one, const void *other)
{
    return memcmp (((const s_source_t *) one)->begins, ((const s_source_t *) other)->begins,
                   DT_CALENDAR_BYTES);
}

static int s_search_all (s_search_t *self, const char *const *names, size_t count)
{
    s_source_t *sources = dt_zalloc (count, sizeof *sources);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        rc = s_open (&sources[i], names[i]);
    }
    qsort (sources, count, sizeof *sources, s_compare);
    for (size_t i = 0; rc == 0 && i < count; i++) {
        rc = s_search (self, &sources[i]);
        self->is_covered = self->is_past_until;
    }
    for (size_t i = 0; i < count; i++) {
        (void) gzclose_r (sources[i].file); // It accepts NULL.
        dt_buffer_deinit (&sources[i].piece);
    }
    free (sources);
    return rc;
}

// --- the command line ----------------------------------------------------------------------------

static int s_take_when (dtctl_t *self, const char *flag, char moment[DT_CALENDAR_BYTES],
                        size_t *bytes)
{
    const char *text = dtctl_args_value (&self->args, flag);
    uint64_t ago_ms;
    if (!text) {
        return 0;
    }
    *bytes = dtctl_audit_moment (text, moment);
    if (*bytes > 0) {
        return 0;
    }
    if (dt_quantity_duration (text, &ago_ms) != 0) {
        return dtctl_usage (
            self, "--%s %s: give an age such as 2h or 3d, or a UTC time such as 2026-01-31T23:59",
            flag, text);
    }
    const uint64_t now_ms = service_wall_ms ();
    dt_calendar_write (ago_ms < now_ms ? now_ms - ago_ms : 0, moment);
    *bytes = DT_CALENDAR_BYTES;
    return 0;
}

static int s_take_question (dtctl_t *self, dtctl_audit_question_t *question)
{
    const char *path = self->args.arguments[0];
    size_t bytes = strlen (path);
    const char *who = dtctl_args_value (&self->args, "who");
    dtctl_path_trim (&path, &bytes);
    if (dtctl_path_check (path, bytes, 0, 0) != DTCTL_PATH_OK) {
        return dtctl_usage (
            self, "%s: a path must consist of names joined by single dots, such as app.db.url",
            path);
    }
    dtctl_note_pattern (self, dt_bytes (path, bytes));
    dtctl_audit_ask_path (question, path, bytes);
    if (who) {
        dtctl_audit_ask_who (question, who);
    }
    question->operation = dtctl_args_value (&self->args, "operation");
    question->of_group = dtctl_args_has (&self->args, "group");
    int rc = dtctl_take_number (self, "group", UINT32_MAX, &question->group);
    rc = rc ? rc : s_take_when (self, "since", question->since, &question->since_bytes);
    return rc ? rc : s_take_when (self, "until", question->until, &question->until_bytes);
}

// Otherwise a search for `rm`, the name of a command, would suggest that nothing was removed.
static void s_note_unknown_operation (const char *name)
{
    for (uint32_t operation = 0; operation < PROTOCOL_ROWS; operation++) {
        const char *known = protocol_operation_name (operation);
        if (known && strcmp (known, name) == 0) {
            return;
        }
    }
    if (!s_is_internal (dt_text (name))) {
        dtctl_complain ("audit: note: the protocol has no operation `%s`; --operation takes names "
                        "such as put, remove, move, transaction and expire",
                        name);
    }
}

static void s_report_missing_groups (s_search_t *self)
{
    for (uint64_t id = 0; (id = dtctl_audit_groups_missing (&self->groups, &self->question, id));) {
        self->lacks = true;
        dtctl_complain ("audit: the files lack writes of group %" PRIu64 ", because their node has "
                        "left it or never hosted it. Add the files of a node that hosts it, or "
                        "search only one group with --group",
                        id);
    }
}

static int dtctl_audit (dtctl_t *self)
{
    // `--file audit.log*` names one file as the flag's value, and the others behind it.
    const char *names[DTCTL_ARGUMENTS_MAX + 1];
    const char *file = dtctl_args_value (&self->args, "file");
    size_t count = 0;
    if (file) {
        names[count++] = file;
    }
    for (size_t i = 1; i < self->args.arguments_count; i++) {
        names[count++] = self->args.arguments[i];
    }
    if (count == 0) {
        return dtctl_usage (
            self, "no audit file was given; the node setting audit-file says where the files are");
    }
    s_search_t search = {.ctl = self};
    int rc = s_take_question (self, &search.question);
    rc = rc ? rc : s_search_all (&search, names, count);
    if (rc == 0 && !search.has_found && search.question.operation) {
        s_note_unknown_operation (search.question.operation);
    }
    if (rc == 0 && !dtctl_output_is_unread (self->out)) {
        s_report_missing_groups (&search);
    }
    dtctl_audit_groups_deinit (&search.groups);
    dtctl_audit_question_deinit (&search.question);
    dt_buffer_deinit (&search.path);
    dt_buffer_deinit (&search.name);
    dt_buffer_deinit (&search.message);
    dt_buffer_deinit (&search.updated);
    dt_buffer_deinit (&search.key);
    dt_buffer_deinit (&search.details);
    return rc == 0 && search.lacks ? DTCTL_EXIT_GAP : rc;
}

// clang-format off
static const dtctl_flag_t s_audit_flags[] = {
    {"file", 'f', "FILE", "an audit file to read (see the node setting audit-file)", false},
    {"since", 0, "WHEN", "start of the period: an age (2h, 3d) or a UTC time (2026-01-31T23:59)",
     false},
    {"until", 0, "WHEN", "end of the period, in the same form as --since", false},
    {"who", 0, "WHO", "show only the actions of this principal (user), given by name or number",
     false},
    {"operation", 0, "NAME", "show only this operation, such as put or remove", false},
    {0},
};

const dtctl_command_t dtctl_command_audit = {
    "audit", DTCTL_SECTION_SECURITY, "PATH FILE...", "search audit files for who changed or removed a key",
    "Reads a node's audit files, including rotated and gzipped ones. You can give the files in any\n"
    "order, and - means standard input. The command does not contact a node.\n"
    "\n"
    "It prints one line per write at or below PATH, oldest first: the time,\n"
    "the principal, the operation, the path and the result. Removing a directory counts as removing\n"
    "everything in it. Keys that expired are shown with the operation `expire`.\n"
    "The exit code is 12 if the files have gaps in the requested period, or lack a group of PATH.\n"
    "\n"
    "A sixth column gives details of administrative actions. To see actions that have no path, such as\n"
    "changes to members and groups, use . as PATH, and read the audit file of the node that\n"
    "handled the request.\n"
    "\n"
    "  dtctl audit app.db.url --file /var/log/dongting/audit.log*\n"
    "  dtctl audit app --since 2h --who alice audit.log\n"
    "  dtctl audit . --operation remove -o json audit.log audit.log.1\n",
    s_audit_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_audit};
// clang-format on
