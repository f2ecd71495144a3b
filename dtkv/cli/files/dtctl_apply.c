// dtctl_apply - the commands apply and diff --file, which compare a subtree with a document.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/files/dtctl_load.h"
#include "dtkv/service/config/config_schema.h"
#include "dtkv/service/tree/document_apply.h"

enum { SESSION_MS = 30000 };

typedef struct {
    dtctl_t *dtctl;
    const char *file;       // As on the command line.
    const char *target;     // Likewise.
    config_value_t *schema; // Owned, or NULL.
    dtctl_caller_t caller;
    document_apply_t apply;
    int connect_rc;                     // Valid once apply.caller is set.
    bool prints_changes;                // As it counts them.
    uint64_t created, changed, removed; // The changes that are shown to the user.
} s_apply_t;

// --- showing a change ----------------------------------------------------------------------------

static void s_begin_line (dtctl_t *dtctl, const char *indent, char mark)
{
    const char *color = mark == '+' ? "\033[32m" : mark == '-' ? "\033[31m" : "\033[33m";
    dtctl_output_simple (dtctl->out, "%s%s%c ", dtctl->color_out ? color : "", indent, mark);
}

static void s_end_line (dtctl_t *dtctl)
{
    dtctl_output_simple (dtctl->out, "%s\n", dtctl->color_out ? "\033[0m" : "");
}

static void s_show_lines (dtctl_t *dtctl, char mark, const char *at, const char *end)
{
    while (at < end) {
        const char *newline = memchr (at, '\n', (size_t) (end - at));
        s_begin_line (dtctl, "    ", mark);
        dtctl_output_simple_shown (dtctl->out, at, (size_t) ((newline ? newline : end) - at));
        dtctl_output_simple (dtctl->out, "%s", newline ? "" : "\t(no newline)");
        s_end_line (dtctl);
        at = newline ? newline + 1 : end;
    }
}

// Show two texts from the first line that differs to the last.
static void s_show_texts (dtctl_t *dtctl, dt_bytes_t before, dt_bytes_t after)
{
    const char *a = before.data, *b = after.data;
    const size_t shorter = before.bytes < after.bytes ? before.bytes : after.bytes;
    size_t head = 0, tail = 0;
    for (size_t i = 0; i < shorter && a[i] == b[i]; i++) {
        head = a[i] == '\n' ? i + 1 : head;
    }
    for (size_t i = 0; head + i <= shorter; i++) {
        // The start of a text counts as the end of a line.
        const char *last_a = i < before.bytes ? &a[before.bytes - 1 - i] : "\n";
        const char *last_b = i < after.bytes ? &b[after.bytes - 1 - i] : "\n";
        if (*last_a != *last_b) {
            break;
        }
        tail = *last_a == '\n' ? i : tail;
    }
    s_show_lines (dtctl, '-', a + head, a + before.bytes - tail);
    s_show_lines (dtctl, '+', b + head, b + after.bytes - tail);
}

static void s_show_value (dtctl_t *dtctl, const document_entry_t *entry)
{
    if (entry && !entry->is_directory) {
        dtctl_output_simple (dtctl->out, "\t");
        dtctl_output_simple_shown (dtctl->out, entry->value.data, entry->value.bytes);
    }
}

static void s_simple (dtctl_t *dtctl, dt_bytes_t path, const document_change_t *change,
                      bool with_values)
{
    const document_entry_t *before = change->before, *after = change->after;
    const bool by_lines = before && after && !change->is_order &&
                          memchr (before->value.data, '\n', before->value.bytes) &&
                          memchr (after->value.data, '\n', after->value.bytes);
    s_begin_line (dtctl, "", *(!before ? "+" : !after ? "-" : "~"));
    dtctl_output_simple_shown (dtctl->out, path.data, path.bytes);
    dtctl_output_simple (dtctl->out, "%s", document_change_entry (change)->is_directory ? "." : "");
    if (before && after && change->is_order) {
        dtctl_output_simple (dtctl->out, "\t(order: ");
        dtctl_output_simple_shown (dtctl->out, before->value.data, before->value.bytes);
        dtctl_output_simple (dtctl->out, " -> ");
        dtctl_output_simple_shown (dtctl->out, after->value.data, after->value.bytes);
        dtctl_output_simple (dtctl->out, ")");
    }
    if (with_values && !by_lines) {
        s_show_value (dtctl, before);
        s_show_value (dtctl, after);
    }
    if (before && after && before->type != after->type) {
        dtctl_output_simple (dtctl->out, "\t(%s -> %s)", config_type_name (before->type),
                             config_type_name (after->type));
    }
    s_end_line (dtctl);
    if (with_values && by_lines) {
        s_show_texts (dtctl, before->value, after->value);
    }
}

static void s_record_value (dtctl_t *dtctl, const char *name, const document_entry_t *entry)
{
    if (entry && !entry->is_directory) {
        dtctl_output_bytes (dtctl->out, name, entry->value.data, entry->value.bytes);
    } else {
        dtctl_output_null (dtctl->out, name);
    }
}

static void s_record_type (dtctl_t *dtctl, const char *name, const document_entry_t *entry)
{
    if (entry) {
        dtctl_output_text (dtctl->out, name, config_type_name (entry->type));
    } else {
        dtctl_output_null (dtctl->out, name);
    }
}

static void s_show_change (dtctl_t *dtctl, dt_bytes_t path, const document_change_t *change)
{
    const bool with_values = !dtctl_args_has (&dtctl->args, "keys-only");
    s_simple (dtctl, path, change, with_values);
    dtctl_output_begin (dtctl->out);
    dtctl_output_text (dtctl->out, "change",
                       !change->before  ? "created"
                       : !change->after ? "removed"
                                        : "changed");
    dtctl_output_bytes (dtctl->out, "path", path.data, path.bytes);
    dtctl_output_bool (dtctl->out, "directory", document_change_entry (change)->is_directory);
    s_record_value (dtctl, "before", with_values ? change->before : NULL);
    s_record_value (dtctl, "after", with_values ? change->after : NULL);
    s_record_type (dtctl, "before_type", change->before);
    s_record_type (dtctl, "after_type", change->after);
    const dt_bytes_t before = change->before ? change->before->value : dt_bytes (NULL, 0);
    const dt_bytes_t after = change->after ? change->after->value : dt_bytes (NULL, 0);
    if (change->is_order && dtctl_output_format (dtctl->out) == DTCTL_FORMAT_JSON) {
        dtctl_output_bytes (dtctl->out, "before_order", before.data, before.bytes);
        dtctl_output_bytes (dtctl->out, "after_order", after.data, after.bytes);
    }
    dtctl_record_masked (dtctl->out, before, after);
    dtctl_output_end (dtctl->out);
}

// --- the commands --------------------------------------------------------------------------------

static void s_deinit (s_apply_t *self)
{
    config_value_destroy (&self->schema);
    document_apply_deinit (&self->apply);
}

static const char *s_flag (const s_apply_t *self, const char *name)
{
    return dtctl_args_value (&self->dtctl->args, name);
}

static int s_refuse (const s_apply_t *self, int exit_code, const char *why)
{
    dtctl_complain ("%s %s: %s", self->dtctl->command->name, self->target, why);
    return exit_code;
}

static int s_connect (s_apply_t *self)
{
    if (!self->apply.caller) {
        int rc = dtctl_connect (self->dtctl);
        rc = rc ? rc : dtctl_take_path (self->dtctl, self->target, true, &self->apply.path);
        const bool removes = self->apply.prune && strcmp (self->dtctl->command->name, "apply") == 0;
        self->connect_rc =
            rc || !removes ? rc : dtctl_check_target (self->dtctl, self->target, self->apply.path);
        self->caller = dtctl_caller (self->dtctl);
        self->apply.caller = &self->caller.base;
    }
    return self->connect_rc;
}

static bool s_is_secret (void *user, const config_value_t *value)
{
    s_apply_t *self = user;
    return s_connect (self) != 0 || document_apply_is_secret (&self->apply, value);
}

static int s_load (s_apply_t *self)
{
    config_format_t format;
    dt_buffer_t notes = {0};
    const config_options_t options = {.profiles = s_flag (self, "profile"),
                                      .expands = s_flag (self, "expand") != NULL,
                                      .variable = getenv,
                                      .last_wins = s_flag (self, "last-wins") != NULL,
                                      .notes = &notes,
                                      .is_secret = s_is_secret,
                                      .user = self};
    int rc = dtctl_take_format (self->dtctl, &format);
    rc = rc ? rc : dtctl_load (self->dtctl, self->file, format, &options, &self->apply.document);
    dtctl_print_file_notes (&notes);
    if (rc == 0 && !config_value_is_container (self->apply.document)) {
        dtctl_complain ("%s holds a single value, but a subtree needs a map or a list",
                        dtctl_load_name (self->file));
        return DTCTL_EXIT_USAGE;
    }
    return rc;
}

static int s_compare (s_apply_t *self, bool for_patch)
{
    document_apply_t *apply = &self->apply;
    int rc = s_connect (self);
    apply->keeps_order = s_flag (self, "keep-order") != NULL;
    rc = rc ? rc : document_stored_read (&apply->stored, apply->caller, apply->path, for_patch);
    if (rc) {
        return rc;
    }
    if (apply->stored.entries.count == 0) {
        dtctl_note_slashes (apply->path);
    }
    self->caller.subject = self->target;
    return document_apply_compare (apply);
}

static void s_count (void *user, dt_bytes_t path, const document_change_t *change)
{
    s_apply_t *self = user;
    if (self->prints_changes) {
        s_show_change (self->dtctl, path, change);
    }
    self->created += !change->before;
    self->removed += !change->after;
    self->changed += change->before && change->after;
}

static void s_survey (s_apply_t *self, bool prints)
{
    self->prints_changes = prints;
    self->caller.base.reveals = !prints || dtctl_reveals (self->dtctl);
    document_apply_each (&self->apply, s_count, self);
}

static int s_check_entry (void *user, dt_bytes_t path, const document_entry_t *entry)
{
    const s_apply_t *self = user;
    char where[512];
    (void) snprintf (where, sizeof where, "%.256s%s%.0" PRIu32 ": %.200s",
                     dtctl_load_name (self->file), entry->line ? ":" : "", entry->line,
                     (const char *) path.data);
    if (*(const char *) path.data == '@') {
        return dtctl_usage (self->dtctl, "%s: a name in the root cannot begin with @", where);
    }
    const int rc = dtctl_check_key (self->dtctl, where, path, true);
    return rc ? rc : dtctl_check_value (self->dtctl, where, entry->value);
}

static int s_check_schema (const s_apply_t *self)
{
    config_error_t error;
    return self->schema && config_schema_check (self->schema, s_flag (self, "schema"),
                                                self->apply.document, &error) != 0
               ? s_refuse (self, DTCTL_EXIT_USAGE, error.text)
               : 0;
}

static int s_check_token (s_apply_t *self)
{
    const char *expected = s_flag (self, "expect");
    return expected && strcmp (expected, self->apply.token) != 0
               ? s_refuse (
                     self, DTCTL_EXIT_PRECONDITION,
                     "the subtree, the file or --prune has changed since the dry run, so nothing "
                     "was written; review a new dry run")
               : 0;
}

static void s_report (const s_apply_t *self, uint64_t index, bool is_dry)
{
    dtctl_output_t *out = self->dtctl->out;
    if (is_dry && dtctl_output_format (out) == DTCTL_FORMAT_TABLE) { // Its rows are the changes.
        dtctl_complain ("note: to apply exactly this, give --expect %s", self->apply.token);
        return;
    }
    if (is_dry) {
        dtctl_output_simple (out,
                             "%" PRIu64 " to create, %" PRIu64 " to change, %" PRIu64
                             " to remove; to apply exactly this, give --expect %s\n",
                             self->created, self->changed, self->removed, self->apply.token);
    } else if (self->apply.changes.item_count > 0) {
        dtctl_output_simple (out,
                             "%" PRIu64 " created, %" PRIu64 " changed, %" PRIu64
                             " removed at index %" PRIu64 "\n",
                             self->created, self->changed, self->removed, index);
    } else {
        dtctl_output_simple (out, "nothing to change\n");
    }
    dtctl_output_begin (out);
    dtctl_output_number (out, "created", self->created);
    dtctl_output_number (out, "changed", self->changed);
    dtctl_output_number (out, "removed", self->removed);
    dtctl_output_number (out, "index", index);
    dtctl_output_text (out, "token", self->apply.token);
    dtctl_output_end (out);
}

static int s_take_flags (s_apply_t *self)
{
    const char *message = s_flag (self, "message"), *token = s_flag (self, "expect");
    const char *schema = s_flag (self, "schema");
    // An unset variable in a script must not mean the root.
    if (!self->target || !*self->target) {
        return dtctl_usage (self->dtctl, "apply needs --to PATH; --to . is the root");
    }
    if (message && strlen (message) > DT_PATCH_MESSAGE_BYTES_MAX) {
        return dtctl_usage (self->dtctl, "--message has %zu bytes, but at most %d are allowed",
                            strlen (message), DT_PATCH_MESSAGE_BYTES_MAX);
    }
    if (token && !document_is_token (token)) {
        return dtctl_usage (self->dtctl, "--expect %s: give the token that --dry-run printed",
                            token);
    }
    if (!schema) {
        return 0;
    }
    if (strcmp (schema, "-") == 0 && strcmp (self->file, "-") == 0) {
        return dtctl_usage (self->dtctl, "the file and the schema cannot both be standard input");
    }
    const bool is_yaml = config_format_of_file (schema) == CONFIG_FORMAT_YAML;
    return dtctl_load (self->dtctl, schema, is_yaml ? CONFIG_FORMAT_YAML : CONFIG_FORMAT_JSON,
                       &(config_options_t){0}, &self->schema);
}

static int s_apply (s_apply_t *self)
{
    if (self->apply.prune && self->apply.document->count == 0 && !s_flag (self, "allow-empty")) {
        dtctl_complain (
            "%s is empty, so --prune would remove all of %s; give --allow-empty to do that",
            dtctl_load_name (self->file), self->target);
        return DTCTL_EXIT_USAGE;
    }
    const bool is_dry = s_flag (self, "dry-run") != NULL;
    int rc = s_compare (self, true);
    rc = rc ? rc : document_apply_check (&self->apply, s_check_entry, self);
    rc = rc ? rc : s_check_schema (self);
    rc = rc ? rc : s_check_token (self);
    uint64_t index = self->apply.stored.index;
    if (rc == 0 && !is_dry) {
        rc = document_apply_send (&self->apply, dt_text (s_flag (self, "message")), &index);
    }
    if (rc == 0) {
        s_survey (self, is_dry);
        s_report (self, index, is_dry);
    }
    return rc;
}

static int dtctl_apply (dtctl_t *dtctl)
{
    s_apply_t self = {.dtctl = dtctl,
                      .file = dtctl->args.arguments[0],
                      .target = dtctl_args_value (&dtctl->args, "to"),
                      .apply.prune = dtctl_args_has (&dtctl->args, "prune")};
    // With a session, the write takes effect exactly once even if the leader fails.
    dtctl->session_ttl_ms = s_flag (&self, "dry-run") || dtctl->owner_session ? 0 : SESSION_MS;
    int rc = s_take_flags (&self);
    rc = rc ? rc : s_load (&self);
    rc = rc ? rc : s_apply (&self);
    s_deinit (&self);
    return rc;
}

int dtctl_diff_file (dtctl_t *dtctl)
{
    s_apply_t self = {.dtctl = dtctl,
                      .file = dtctl_args_value (&dtctl->args, "file"),
                      .target = dtctl->args.arguments[0],
                      .apply.prune = !dtctl_args_has (&dtctl->args, "ignore-extra")};
    if (!self.file || dtctl->args.arguments_count > 1) {
        return dtctl_usage (
            dtctl, "diff needs either an index or --file; --format, --profile, "
                   "--expand, --last-wins, --ignore-extra and --keep-order go with --file");
    }
    int rc = s_load (&self);
    rc = rc ? rc : s_compare (&self, false);
    if (rc == 0 && self.apply.changes.count > 0) {
        s_survey (&self, true);
        rc = DTCTL_EXIT_PRECONDITION;
    }
    s_deinit (&self);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_apply_flags[] = {
    {"to", 0, "PATH", "the directory in the store that is to hold the file's content", false},
    {"prune", 0, NULL, "also remove the keys that the file does not have", false},
    {"keep-order", 0, NULL, "store the order of sorted names too, so that keys added later come last", false},
    {"allow-empty", 0, NULL, "let --prune remove everything if the file is empty", false},
    {"dry-run", 'n', NULL, "only show the changes, and a token for --expect", false},
    {"keys-only", 'k', NULL, "in a dry run, show only names, without values", false},
    DTCTL_FLAG_REVEAL,
    {"expect", 0, "TOKEN", "fail if the subtree or the changes differ from that dry run", false},
    {"message", 'm', "TEXT", "the reason for the change, at most 1024 bytes", false},
    {"schema", 0, "FILE", "check the resulting subtree against this JSON Schema", false},
    {"format", 0, "FORMAT", "the format of the file (default: by its name)", false},
    {"profile", 0, "NAMES", "merge the file's documents for these Spring profiles, as in prod,eu", false},
    {"expand", 0, NULL, "in a .env file, replace ${NAME} with its value", false},
    {"last-wins", 0, NULL, "in .env, .properties and INI, take the last of duplicate keys", false},
    DTCTL_FLAG_PARENTS_ALWAYS (""),
    {0},
};

const dtctl_command_t dtctl_command_apply = {
    "apply", DTCTL_SECTION_BACKUP, "FILE --to PATH", "make a subtree match a configuration file, atomically",
    "Compares FILE with the subtree, and writes what differs in one atomic write. FILE can also be a\n"
    "directory of files, or - for standard input. The formats are json, jsonc, yaml, toml, env,\n"
    "properties, ini, plain-ini, php (php.ini), mysql (my.cnf), systemd (unit files), consul (from\n"
    "consul kv export) and etcd (from etcdctl get -w json).\n"
    "\n"
    "Keys that the file does not have stay unless you give --prune, but a list is always replaced as\n"
    "a whole. Temporary keys, locks and topics are left alone. If the subtree changes while apply\n"
    "runs, nothing is written and the exit code is 4.\n"
    "\n"
    "  dtctl apply shop.yaml --to shop --prune --dry-run\n"
    "  dtctl apply shop.yaml --to shop --prune -m 'use the new database'\n",
    s_apply_flags, 1, 1, dtctl_apply};
// clang-format on
