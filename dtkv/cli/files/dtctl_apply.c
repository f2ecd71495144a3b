// dtctl_apply - the commands apply and diff --file, which compare a subtree with a document.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "dtkv/cli/files/dtctl_changes_show.h"
#include "dtkv/cli/files/dtctl_load.h"
#include "dtkv/cli/files/dtctl_stored.h"
#include "dtkv/config/config_schema.h"
#include "transport/protocol/protocol_patch.h"

enum {
    SESSION_MS = 30000,
    TOKEN_DIGITS = 16,
    ITEM_BYTES = 6, // The encoding of a short item, beside its path and value.
};

typedef struct {
    dtctl_t *dtctl;
    const char *file;         // As on the command line.
    const char *target;       // Likewise.
    dt_bytes_t path;          // Of the target.
    bool prune;               // What the document lacks counts as a difference.
    config_value_t *document; // Owned. After the comparison it is the resulting state.
    config_value_t *schema;   // Owned, or NULL.
    dtctl_stored_t stored;
    dtctl_changes_t changes;
    uint64_t created, changed, removed; // The changes that are shown to the user.
    char token[TOKEN_DIGITS + 1];       // Stands for the stored state and the changes.
    dt_buffer_t whole;                  // For dtctl_whole_path.
} s_apply_t;

static void s_deinit (s_apply_t *self)
{
    config_value_destroy (&self->document);
    config_value_destroy (&self->schema);
    dtctl_changes_deinit (&self->changes);
    dtctl_entries_deinit (&self->stored.entries);
    dt_buffer_deinit (&self->whole);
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

static int s_load (s_apply_t *self)
{
    config_format_t format;
    int rc = dtctl_take_format (self->dtctl, &format);
    rc = rc ? rc : dtctl_load (self->dtctl, self->file, format, &self->document);
    if (rc == 0 && !config_value_is_container (self->document)) {
        dtctl_complain ("%s holds a single value, but a subtree needs a map or a list",
                        dtctl_load_name (self->file));
        return DTCTL_EXIT_USAGE;
    }
    return rc;
}

static int s_compare (s_apply_t *self, bool for_patch)
{
    int rc = dtctl_connect (self->dtctl);
    rc = rc ? rc : dtctl_take_path (self->dtctl, self->target, true, &self->path);
    rc = rc ? rc : dtctl_stored_read (&self->stored, self->dtctl, self->path, for_patch);
    if (rc) {
        return rc;
    }
    if (self->stored.entries.count == 0) {
        dtctl_note_slashes (self->path);
    }
    config_error_t error;
    rc = dtctl_changes_init (&self->changes, &self->stored.entries, self->document, self->prune,
                             &error);
    if (rc == DT_ERR_TOO_BIG) {
        return s_refuse (self, DTCTL_EXIT_LIMIT, "the document has more than " DTCTL_ENTRIES_LIMIT);
    }
    return rc ? s_refuse (self, DTCTL_EXIT_PRECONDITION, error.text) : 0;
}

// Count the changes, and perhaps print them. A new type is shown at its key, so the `%types` keys
// appear only if nothing else differs.
static void s_survey (s_apply_t *self, bool prints)
{
    for (int pass = 0; pass < 2 && self->created + self->changed + self->removed == 0; pass++) {
        for (size_t i = 0; i < self->changes.count; i++) {
            const dtctl_change_t *change = &self->changes.changes[i];
            if (pass == 0 && dtctl_change_is_of_types (change)) {
                continue;
            }
            if (prints) {
                const dt_bytes_t name = dtctl_change_entry (change)->path;
                dtctl_change_show (self->dtctl, dtctl_whole_path (&self->whole, self->path, name),
                                   change);
            }
            self->created += !change->before;
            self->removed += !change->after;
            self->changed += change->before && change->after;
        }
    }
}

static int s_check_entry (s_apply_t *self, const dtctl_entry_t *entry)
{
    const dt_bytes_t path = dtctl_whole_path (&self->whole, self->path, entry->path);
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

static int s_check_limits (s_apply_t *self)
{
    const dtctl_changes_t *changes = &self->changes;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < changes->count; i++) {
        rc = changes->changes[i].after ? s_check_entry (self, changes->changes[i].after) : 0;
    }
    uint64_t bytes = 0;
    for (size_t i = 0; i < changes->item_count; i++) {
        bytes += ITEM_BYTES + changes->items[i].path.bytes + changes->items[i].value.bytes;
    }
    const uint64_t bytes_max = self->dtctl->limits.frame_bytes_max;
    if (rc == 0 && (changes->item_count > PROTOCOL_PATCH_ITEMS_MAX || bytes > bytes_max)) {
        dtctl_complain (
            "apply %s: there are %zu changes with %" PRIu64 " bytes, but one atomic write "
            "holds at most %d changes and %" PRIu64 " bytes; apply the file in parts",
            self->target, changes->item_count, bytes, PROTOCOL_PATCH_ITEMS_MAX, bytes_max);
        return DTCTL_EXIT_LIMIT;
    }
    return rc;
}

static int s_check_schema (const s_apply_t *self)
{
    config_error_t error;
    return self->schema && config_schema_check (self->schema, s_flag (self, "schema"),
                                                self->document, &error) != 0
               ? s_refuse (self, DTCTL_EXIT_USAGE, error.text)
               : 0;
}

static int s_check_token (s_apply_t *self)
{
    uint64_t hash = dt_hash64 (self->path.data, self->path.bytes, self->stored.fingerprint);
    for (size_t i = 0; i < self->changes.item_count; i++) {
        const dt_patch_item_t *item = &self->changes.items[i];
        hash = dt_hash64 (item->path.data, item->path.bytes, hash + item->action);
        hash = dt_hash64 (item->value.data, item->value.bytes, hash);
    }
    (void) snprintf (self->token, sizeof self->token, "%016" PRIx64, hash);
    const char *expected = s_flag (self, "expect");
    return expected && strcmp (expected, self->token) != 0
               ? s_refuse (
                     self, DTCTL_EXIT_PRECONDITION,
                     "the subtree, the file or --prune has changed since the dry run, so nothing "
                     "was written; review a new dry run")
               : 0;
}

static int s_send (s_apply_t *self, uint64_t *index)
{
    const char *message = s_flag (self, "message");
    const dt_patch_t patch = {.items = self->changes.items,
                              .count = self->changes.item_count,
                              .message = dt_text (message ? message : ""),
                              .if_unchanged = true,
                              .read_index = self->stored.index,
                              .read_count = self->stored.entries.count - self->stored.foreign};
    const dt_call_options_t options = dtctl_write_options (self->dtctl, 0);
    dt_result_t *result = NULL;
    const int code = dt_client_patch (self->dtctl->client, self->path, &patch, &options, &result);
    size_t item;
    dt_bytes_t path = self->path;
    if (dt_result_patch_failed (result, &item) && item < patch.count) {
        path = dtctl_whole_path (&self->whole, path, patch.items[item].path);
    }
    int rc = 0;
    if (code == DT_SUCCESS) {
        *index = result->index;
    } else if (code == DT_CAS_MISMATCH || code == DT_IS_TEMP_NODE) {
        rc =
            s_refuse (self, DTCTL_EXIT_PRECONDITION,
                      code == DT_CAS_MISMATCH
                          ? "the subtree changed while apply ran, so nothing was written; try again"
                          : "a temporary key or directory is in the way, so nothing was written");
    } else {
        rc = dtctl_fail ("apply", path, code, result);
    }
    dt_result_free (&result);
    return rc;
}

static void s_report (const s_apply_t *self, uint64_t index, bool is_dry)
{
    dtctl_output_t *out = self->dtctl->out;
    if (is_dry && dtctl_output_format (out) == DTCTL_FORMAT_TABLE) { // Its rows are the changes.
        dtctl_complain ("note: to apply exactly this, give --expect %s", self->token);
        return;
    }
    if (is_dry) {
        dtctl_output_simple (out,
                             "%" PRIu64 " to create, %" PRIu64 " to change, %" PRIu64
                             " to remove; to apply exactly this, give --expect %s\n",
                             self->created, self->changed, self->removed, self->token);
    } else if (self->changes.item_count > 0) {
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
    dtctl_output_text (out, "token", self->token);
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
    if (token && (strspn (token, "0123456789abcdef") != TOKEN_DIGITS || token[TOKEN_DIGITS])) {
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
                       &self->schema);
}

static int s_apply (s_apply_t *self)
{
    if (self->prune && self->document->count == 0 && !s_flag (self, "allow-empty")) {
        dtctl_complain (
            "%s is empty, so --prune would remove all of %s; give --allow-empty to do that",
            dtctl_load_name (self->file), self->target);
        return DTCTL_EXIT_USAGE;
    }
    // With a session, the write takes effect exactly once even if the leader fails.
    const bool is_dry = s_flag (self, "dry-run") != NULL;
    self->dtctl->session_ttl_ms = is_dry || self->dtctl->owner_session ? 0 : SESSION_MS;
    int rc = s_compare (self, true);
    rc = rc ? rc : s_check_limits (self);
    rc = rc ? rc : s_check_schema (self);
    rc = rc ? rc : s_check_token (self);
    uint64_t index = self->stored.index;
    // Even a patch without items is sent: it proves that the pages showed one state, and checks the guards.
    rc = rc || is_dry ? rc : s_send (self, &index);
    if (rc == 0) {
        s_survey (self, is_dry);
        s_report (self, index, is_dry);
    }
    return rc;
}

int dtctl_apply (dtctl_t *dtctl)
{
    s_apply_t self = {.dtctl = dtctl,
                      .file = dtctl->args.arguments[0],
                      .target = dtctl_args_value (&dtctl->args, "to"),
                      .prune = dtctl_args_has (&dtctl->args, "prune")};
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
                      .prune = !dtctl_args_has (&dtctl->args, "ignore-extra")};
    if (!self.file || dtctl->args.arguments_count > 1) {
        return dtctl_usage (
            dtctl,
            "diff needs either an index or --file; --format and --ignore-extra go with --file");
    }
    int rc = s_load (&self);
    rc = rc ? rc : s_compare (&self, false);
    if (rc == 0 && self.changes.count > 0) {
        s_survey (&self, true);
        rc = DTCTL_EXIT_PRECONDITION;
    }
    s_deinit (&self);
    return rc;
}
