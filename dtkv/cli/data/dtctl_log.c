// dtctl_log - the command log: who changed what in a subtree, or what was removed.

#include <inttypes.h>

#include "base/dt_escape.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_moment.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/service/tree/document_past_log.h"
#include "dtkv/service/tree/document_removals.h"
#include "dtkv/service/tree/document_typed_log.h"

static const char *const s_kinds[] = {"absent", "key", "directory", "erased", "unknown"};

typedef struct {
    dtctl_output_t *out;
    bool has_values;
    uint64_t writes_left; // How many more writes may be shown.
    uint64_t index;       // Of the last write that was shown; 0 before the first.
    dt_buffer_t hidden;   // The line for a `%types` key in that write, while it has shown nothing.
    bool has_lines;       // It has shown a change.
    bool is_retained;     // The writes come from the retained log, and not from kept versions.
    uint64_t until_ms;    // Later writes are skipped; 0: none are.
    uint64_t last_index;  // The log ends before the first write up to this index.
    uint64_t before;      // The moment before the present write of the retained log.
    const document_log_t *kept; // The kept versions that are being read; or NULL.
} s_log_t;

// Append what dtctl revert takes for the state just before a write. False if the log does not tell.
static bool s_append_before (const s_log_t *self, const dt_version_t *version, dt_buffer_t *text)
{
    const uint64_t before = self->kept ? document_log_before (self->kept, version) : self->before;
    if (protocol_past_time_ms (before)) {
        dtctl_text_time (text, protocol_past_time_ms (before));
    } else if (before != 0) {
        dt_buffer_printf (text, "%" PRIu64, before);
    }
    return before != 0;
}

static void s_print_write (const s_log_t *self, const dt_version_t *version)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "%sindex %" PRIu64 "  ", self->index ? "\n" : "", version->index);
    dtctl_text_time (&text, version->time_ms);
    if (version->writer_name.bytes > 0) {
        dt_buffer_printf (&text, "  by ");
        dtctl_text_escape (&text, version->writer_name.data, version->writer_name.bytes);
    } else if (version->writer != 0) {
        dt_buffer_printf (&text, "  by client %" PRIu64, version->writer);
    }
    if (!version->is_complete) {
        dt_buffer_printf (&text, "  (%s)",
                          self->is_retained ? "earlier changes of this path are left out; to see "
                                              "them, give this index after the path"
                          : version->before.kind == DT_STATE_UNKNOWN
                              ? "too large to keep, or a forced unmount"
                              : "some changes are no longer kept");
    }
    const size_t bytes = text.bytes;
    dt_buffer_printf (&text, "  revert to ");
    text.bytes = s_append_before (self, version, &text) ? text.bytes : bytes;
    if (version->message.bytes > 0) {
        dt_buffer_printf (&text, "\n    ");
        dtctl_text_escape (&text, version->message.data, version->message.bytes);
    }
    dt_buffer_printf (&text, "\n");
    dtctl_output_simple_raw (self->out, text.data, text.bytes);
    dt_buffer_deinit (&text);
}

static void s_print_state (const s_log_t *self, dt_state_t state)
{
    if (self->has_values && state.kind == DT_STATE_KEY) {
        dtctl_output_simple (self->out, "\t");
        dtctl_output_simple_bytes (self->out, state.value.data, state.value.bytes);
    } else if (self->has_values && state.kind != DT_STATE_ABSENT) {
        dtctl_output_simple (self->out, "\t(%s)", s_kinds[state.kind]);
    }
}

static void s_print_line (const s_log_t *self, const dt_version_t *version,
                          document_retype_t retype)
{
    dtctl_output_simple (self->out, "%s ",
                         version->before.kind == DT_STATE_ABSENT  ? "+"
                         : version->after.kind == DT_STATE_ABSENT ? "-"
                                                                  : "~");
    dtctl_output_simple_bytes (self->out, version->path.data, version->path.bytes);
    s_print_state (self, version->before);
    s_print_state (self, version->after);
    if (retype.before) {
        dtctl_output_simple (self->out, "\t(%s -> %s)", retype.before, retype.after);
    }
    dtctl_output_simple (self->out, "\n");
}

static void s_record_state (const s_log_t *self, const char *field, dt_state_t state)
{
    if (self->has_values && state.kind == DT_STATE_KEY) {
        dtctl_output_bytes (self->out, field, state.value.data, state.value.bytes);
    } else {
        dtctl_output_null (self->out, field);
    }
}

static void s_record (const s_log_t *self, const dt_version_t *version, document_retype_t retype)
{
    dtctl_output_t *out = self->out;
    dtctl_output_begin (out);
    dtctl_output_number (out, "index", version->index);
    dtctl_output_time (out, "time", version->time_ms);
    dtctl_output_id (out, "writer", version->writer);
    dtctl_output_bytes (out, "name", version->writer_name.data, version->writer_name.bytes);
    dtctl_output_bytes (out, "message", version->message.data, version->message.bytes);
    dtctl_output_bool (out, "complete", version->is_complete);
    dtctl_output_bytes (out, "path", version->path.data, version->path.bytes);
    dtctl_output_text (out, "before_kind", s_kinds[version->before.kind]);
    s_record_state (self, "before", version->before);
    dtctl_output_text (out, "after_kind", s_kinds[version->after.kind]);
    s_record_state (self, "after", version->after);
    if (retype.before) {
        dtctl_output_text (out, "before_type", retype.before);
        dtctl_output_text (out, "after_type", retype.after);
    } else {
        dtctl_output_null (out, "before_type");
        dtctl_output_null (out, "after_type");
    }
    dt_buffer_t before = {};
    if (s_append_before (self, version, &before)) {
        dt_buffer_append (&before, "", 1);
        dtctl_output_text (out, "revert_to", (const char *) before.data);
    } else {
        dtctl_output_null (out, "revert_to");
    }
    dt_buffer_deinit (&before);
    dtctl_record_masked (out, version->before.value, version->after.value);
    dtctl_output_end (out);
}

// A write that changed no key, such as one that made a map a list, shows its `%types` key after all.
static void s_end_write (s_log_t *self)
{
    if (!self->has_lines && self->hidden.bytes > 0) {
        dtctl_output_simple_raw (self->out, self->hidden.data, self->hidden.bytes);
    }
    dt_buffer_deinit (&self->hidden);
    self->has_lines = false;
}

static void s_append_order (dt_buffer_t *line, const protocol_types_t *table)
{
    dt_buffer_t names = {0};
    document_types_print_order (table, &names);
    dt_buffer_printf (&names, "%s", names.bytes > 0 ? "" : "sorted");
    dtctl_text_escape (line, names.data, names.bytes);
    dt_buffer_deinit (&names);
}

// Swapped names are always shown, as apply does. Any other change is kept for s_end_write.
static void s_print_types (s_log_t *self, const dt_version_t *version)
{
    protocol_types_t before = {0}, after = {0};
    (void) protocol_types_add_part (&before, version->before.value.data,
                                    version->before.value.bytes);
    (void) protocol_types_add_part (&after, version->after.value.data, version->after.value.bytes);
    const bool is_swapped = document_types_are_reordered (&before, &after);
    const bool is_order = is_swapped || (before.ranked > 0) != (after.ranked > 0);
    const dt_bytes_t path = is_order ? document_prefix (version->path) : version->path;
    dt_buffer_t line = {0};
    dt_buffer_printf (&line, "~ %s", path.bytes > 0 ? "" : ".");
    dtctl_text_escape (&line, path.data, path.bytes);
    if (is_order) {
        dt_buffer_printf (&line, "\t(order: ");
        s_append_order (&line, &before);
        dt_buffer_printf (&line, " -> ");
        s_append_order (&line, &after);
    }
    dt_buffer_printf (&line, "%s\n", is_order ? ")" : "");
    if (is_swapped) {
        dtctl_output_simple_raw (self->out, line.data, line.bytes);
        self->has_lines = true;
    } else if (self->hidden.bytes == 0) {
        dt_buffer_append (&self->hidden, line.data, line.bytes);
    }
    dt_buffer_deinit (&line);
    protocol_types_deinit (&before);
    protocol_types_deinit (&after);
}

// False if enough writes have been shown.
static bool s_print (void *user, const dt_version_t *version, document_retype_t retype)
{
    s_log_t *self = user;
    if (version->index <= self->last_index) {
        return false;
    }
    if (self->until_ms && version->time_ms > self->until_ms) {
        return true;
    }
    if (version->index != self->index) {
        s_end_write (self);
        if (self->writes_left == 0) {
            return false;
        }
        s_print_write (self, version);
        self->index = version->index;
        self->writes_left--;
    }
    if (!retype.is_shown_on_keys) {
        s_print_line (self, version, retype);
        self->has_lines = true;
    } else {
        s_print_types (self, version);
    }
    s_record (self, version, retype);
    return true;
}

// The command can be pasted into a shell, whatever bytes the path has.
static void s_print_undo (dtctl_output_t *out, dt_bytes_t path, uint64_t index, bool undoes)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    dt_buffer_t escaped = {0};
    dt_escape (&escaped, path.data, path.bytes, "\\'");
    dt_buffer_append (&escaped, "", 1);
    const char *text = (const char *) escaped.data;
    const char *quote = text[strspn (text, plain)] ? "'" : "";
    dtctl_output_simple (out, "    %s %s%s%s%s%s %" PRIu64 "\n",
                         undoes ? "dtctl revert --undo" : "dtctl revert", *text == '-' ? "-- " : "",
                         strchr (text, '\\') ? "$" : "", quote, text, quote, index);
    dt_buffer_deinit (&escaped);
}

static bool s_print_removal (void *user, const document_removal_t *removal)
{
    s_log_t *self = user;
    dtctl_output_t *out = self->out;
    const dt_bytes_t path = removal->path.bytes ? removal->path : dt_text (".");
    dtctl_output_simple (out, "index %" PRIu64 " removed %" PRIu64 " %s%s. To undo it%s:\n",
                         removal->index, removal->count, removal->count == 1 ? "entry" : "entries",
                         removal->has_mounts ? " and what was mounted there" : "",
                         removal->has_changed ? ", and keep the later writes at this path" : "");
    const bool undoes = removal->has_changed;
    s_print_undo (out, path, removal->index - !undoes, undoes);
    dtctl_output_begin (out);
    dtctl_output_number (out, "index", removal->index);
    dtctl_output_bytes (out, "path", path.data, path.bytes);
    dtctl_output_number (out, "removed", removal->count);
    dtctl_output_number (out, "revert_to", removal->index - 1);
    dtctl_output_bool (out, "changed_since", removal->has_changed);
    dtctl_output_end (out);
    dtctl_output_flush (out);
    return --self->writes_left > 0 && !dtctl_output_is_unread (out);
}

// `until` is 0, a plain index or a time.
static int s_read_versions (s_log_t *self, service_caller_t *caller, dt_bytes_t path,
                            uint64_t until)
{
    self->until_ms = protocol_past_time_ms (until);
    document_typed_log_t pages = {
        {caller, path, .cursor.index = self->until_ms ? 0 : until}, s_print, .user = self};
    self->kept = &pages.log;
    int rc = 0;
    for (bool more = true; rc == 0 && more;) {
        rc = document_typed_log_page (&pages);
        more = pages.log.has_more && !dtctl_output_is_unread (self->out);
    }
    s_end_write (self);
    self->kept = NULL;
    document_typed_log_deinit (&pages);
    if (rc == DTCTL_EXIT_NOT_FOUND) {
        dtctl_complain ("log: without versions, add --since '1h ago' to see recent changes, or "
                        "--removed to find a recent removal");
    }
    return rc;
}

static int s_read_since (s_log_t *self, service_caller_t *caller, dt_bytes_t path,
                         dt_diff_range_t range)
{
    int rc =
        document_past_choose (caller, path, DOCUMENT_PAST_LOG, &range.from_index, &range.to_index);
    if (rc == 0 && !protocol_past_is_marked (range.from_index)) {
        self->last_index = range.from_index;
        return s_read_versions (self, caller, path, range.to_index);
    }
    self->is_retained = true;
    for (bool more = true; rc == 0 && more;) {
        rc = document_past_log_page (caller, path, &range, &self->before, s_print, self);
        more = range.to_index != 0 && !dtctl_output_is_unread (self->out);
    }
    s_end_write (self);
    return rc;
}

static int dtctl_log (dtctl_t *self)
{
    s_log_t log = {.out = self->out,
                   .has_values = !dtctl_args_has (&self->args, "keys-only"),
                   .writes_left = UINT64_MAX};
    const bool wants_removals = dtctl_args_has (&self->args, "removed");
    const char *since = dtctl_args_value (&self->args, "since");
    const char *until = self->args.arguments_count > 1 ? self->args.arguments[1] : NULL;
    if (wants_removals && (until || since)) {
        return dtctl_usage (self, "--removed takes no index or time");
    }
    dt_diff_range_t range = {0};
    dt_bytes_t path = {0};
    int rc = dtctl_take_number (self, "count", UINT64_MAX, &log.writes_left);
    rc = rc == 0 ? dtctl_take_moment (self, since, &range.from_index) : rc;
    rc = rc == 0 ? dtctl_take_moment (self, until, &range.to_index) : rc;
    log.writes_left = until && range.to_index == 0 ? 0 : log.writes_left;
    rc = rc == 0 ? dtctl_connect (self) : rc;
    rc = rc == 0 ? dtctl_take_path (self, self->args.arguments[0], true, &path) : rc;
    if (rc != 0) {
        return rc;
    }
    dtctl_caller_t caller = dtctl_caller (self);
    if (wants_removals) {
        return log.writes_left ? document_removals_each (&caller.base, path, s_print_removal, &log)
                               : 0;
    }
    caller.base.reveals = dtctl_reveals (self);
    dtctl_await_replays (self);
    rc = since ? s_read_since (&log, &caller.base, path, range)
               : s_read_versions (&log, &caller.base, path, range.to_index);
    if (rc == 0 && log.index == 0 && log.writes_left > 0) {
        dtctl_complain ("log: %s", since   ? "nothing has changed at this path in that period"
                                   : until ? "no changes are kept at this path up to this index"
                                           : "no changes are kept at this path");
    }
    return rc;
}

// clang-format off
static const dtctl_flag_t s_log_flags[] = {
    {"since", 0, "WHEN", "show the writes after this time or index; needs no versions", false},
    {"count", 'n', "NUMBER", "show only this many writes", false},
    {"keys-only", 0, NULL, "do not show values", false},
    {"removed", 0, NULL, "find recent removals, and show how to undo them; needs no versions", false},
    DTCTL_FLAG_REVEAL,
    {0},
};

const dtctl_command_t dtctl_command_log = {
    "log", DTCTL_SECTION_HISTORY, "PATH [UNTIL]", "show who changed what, when and why",
    "Without --since, PATH must be in a subtree that keeps versions (see dtctl versions). The newest\n"
    "write comes first, or the newest one up to the time or index UNTIL. Each change is shown as\n"
    "+ (created), - (removed) or ~ (changed), with the old and the new value. \"revert to\" names\n"
    "the moment just before a write, for dtctl revert, diff and --at.\n"
    DTCTL_MOMENT_HELP
    "\n"
    "With --removed, log searches the node's history instead, and prints a dtctl revert command for\n"
    "each removal. Subtrees mounted below PATH come last. The exit code is 3 if it finds none.\n"
    "\n"
    "  dtctl log app --since '20m ago'\n"
    "  dtctl log app.db -n 5\n"
    "  dtctl log app.db --removed\n",
    s_log_flags, 1, 2, dtctl_log};
// clang-format on
