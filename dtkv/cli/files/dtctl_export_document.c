// dtctl_export_document - the command export --format, which prints a subtree as one document.

#include <string.h>
#include <unistd.h>

#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_moment.h"
#include "dtkv/cli/files/dtctl_load.h"
#include "dtkv/cli/text/dtctl_target.h"
#include "dtkv/service/tree/document_secrets.h"
#include "dtkv/service/tree/document_stored.h"

// The mark may be above the subtree, or newer than the exported moment.
static bool s_has_secrets (dtctl_t *dtctl, const document_stored_t *stored, dt_bytes_t top,
                           uint64_t index)
{
    dtctl_caller_t caller = dtctl_caller (dtctl);
    document_secrets_t secrets = {.lookup.caller = &caller.base, .top = top};
    if (index != 0) {
        document_secrets_recall (&secrets, index);
    }
    dt_buffer_t path = {};
    bool has = false;
    for (int pass = 0; pass < 2; pass++) { // The first has all marks read with one request.
        for (size_t i = 0; !has && i < stored->entries.count; i++) {
            const dt_bytes_t key = document_whole_path (&path, top, stored->entries.items[i].path);
            if (pass == 0) {
                document_secrets_want (&secrets, key);
            } else {
                has = document_secrets_has (&secrets, key);
            }
        }
    }
    dt_buffer_deinit (&path);
    document_secrets_deinit (&secrets);
    return has;
}

static int s_write (dtctl_t *dtctl, const document_stored_t *stored, config_format_t format)
{
    config_value_t *document = NULL;
    config_error_t error;
    if (document_entries_document (&stored->entries, &document, &error) != 0) {
        dtctl_complain ("export %s: %s", dtctl->args.arguments[0], error.text);
        return DTCTL_EXIT_PRECONDITION;
    }
    dt_buffer_t text = {0}, notes = {0};
    config_options_t options = {.profiles = dtctl_args_value (&dtctl->args, "profile"),
                                .no_types = dtctl_args_has (&dtctl->args, "no-types"),
                                .notes = &notes};
    const int rc = config_export (&options, format, document, &text, &error);
    if (rc == 0) {
        dtctl_output_simple_lines (dtctl->out, &text);
        dtctl_print_file_notes (&notes);
    } else {
        dtctl_complain ("export %s: %s", dtctl->args.arguments[0], error.text);
        options.no_types = true;
        if (config_export (&options, format, document, &text, &error) == 0) {
            dtctl_complain ("give --no-types to write all values as text");
        }
    }
    dt_buffer_deinit (&text);
    dt_buffer_deinit (&notes);
    config_value_destroy (&document);
    return rc ? DTCTL_EXIT_PRECONDITION : 0;
}

static void s_note_foreign (const document_stored_t *stored)
{
    const document_entry_t *entry = stored->entries.items;
    while (!entry->is_foreign) {
        entry++;
    }
    dtctl_complain ("note: temporary keys, locks and topics are not exported: %.*s (%zu in all)",
                    (int) entry->path.bytes, (const char *) entry->path.data, stored->foreign);
}

int dtctl_export_document (dtctl_t *dtctl)
{
    const dtctl_args_t *args = &dtctl->args;
    if (!dtctl_args_has (args, "format") || args->arguments_count > 1) {
        return dtctl_usage (dtctl, "export needs either a directory or --format, which writes to "
                                   "standard output; --no-types and --profile go with --format");
    }
    if (dtctl_args_has (args, "links") || dtctl_args_has (args, "skip-ok") || dtctl->hex ||
        dtctl_output_format (dtctl->out) != DTCTL_FORMAT_SIMPLE) {
        return dtctl_usage (dtctl,
                            "--format cannot be combined with --links, --skip-ok, --hex, or an "
                            "--output other than simple");
    }
    config_format_t format;
    dt_bytes_t path = {0};
    document_stored_t stored = {0};
    int rc = dtctl_take_format (dtctl, &format);
    const char *at = dtctl_args_value (args, "at");
    uint64_t index = 0;
    rc = rc ? rc : dtctl_take_moment (dtctl, at, &index);
    rc = rc ? rc : dtctl_connect (dtctl);
    rc = rc ? rc : dtctl_take_path (dtctl, args->arguments[0], true, &path);
    rc = rc || !at ? rc : dtctl_choose_past (dtctl, path, DOCUMENT_PAST_SUBTREE, &index);
    dtctl_caller_t caller = dtctl_caller (dtctl);
    rc = rc ? rc : document_stored_read_at (&stored, &caller.base, path, index);
    if (rc == 0 && dtctl_target_is_public (STDOUT_FILENO) &&
        s_has_secrets (dtctl, &stored, path, index)) {
        rc = dtctl_shield_output ();
    }
    if (rc == 0) {
        rc = stored.entries.count > 0 ? s_write (dtctl, &stored, format)
                                      : dtctl_fail ("export", path, DT_NOT_FOUND, NULL);
    }
    if (rc == 0 && stored.foreign > 0) {
        s_note_foreign (&stored);
    }
    document_entries_deinit (&stored.entries);
    return rc;
}
