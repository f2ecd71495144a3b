// dtctl_diff - the command diff: what became of a subtree between two indexes.

#include <inttypes.h>
#include <string.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/service/tree/document_diff.h"
#include "dtkv/service/tree/document_typed_log.h"

// As in a log, the simple form shows a change of type on its key instead of printing `%types`.
typedef struct {
    dtctl_t *dtctl;
    dt_bytes_t path;
    document_retypes_t retypes; // Those that no line has shown yet.
    dt_buffer_t hidden;         // The path of the first `%types` key that was not printed.
    bool has_lines;
} s_diff_t;

static void s_simple_value (dtctl_t *self, bool present, const dt_node_t *node)
{
    if (present && node->has_value) {
        dtctl_output_simple (self->out, "\t");
        dtctl_output_simple_bytes (self->out, node->value.data, node->value.bytes);
    }
}

static void s_field (dtctl_t *self, const char *name, bool present, const dt_node_t *node)
{
    if (present && node->has_value) {
        dtctl_output_bytes (self->out, name, node->value.data, node->value.bytes);
    } else {
        dtctl_output_null (self->out, name);
    }
}

static bool s_is_directory (const dt_diff_item_t *item)
{
    return (item->has_after ? item->after.flags : item->before.flags) & DT_NODE_DIRECTORY;
}

static dt_state_t s_state (bool present, const dt_node_t *node)
{
    return !present ? (dt_state_t){.kind = DT_STATE_ABSENT}
                    : (dt_state_t){node->has_value ? DT_STATE_KEY : DT_STATE_UNKNOWN, node->value};
}

static void s_print_line (s_diff_t *diff, const dt_diff_item_t *item)
{
    static const char *const marks[] = {"", "+", "-", "~"};
    dtctl_t *self = diff->dtctl;
    const document_retype_t retype = document_retypes_take (&diff->retypes, item->path);
    dtctl_output_simple (self->out, "%s ", marks[item->kind]);
    dtctl_output_simple_bytes (self->out, item->path.data, item->path.bytes);
    dtctl_output_simple (self->out, s_is_directory (item) ? "." : "");
    s_simple_value (self, item->has_before, &item->before);
    s_simple_value (self, item->has_after, &item->after);
    if (retype.before && item->has_before && item->has_after &&
        !((item->before.flags | item->after.flags) & DT_NODE_DIRECTORY)) {
        dtctl_output_simple (self->out, "\t(%s -> %s)", retype.before, retype.after);
    }
    dtctl_output_simple (self->out, "\n");
    diff->has_lines = true;
}

// False if the path was not a key at the index. If that cannot be found out, the node has no value.
static bool s_get_at (dtctl_t *self, dt_bytes_t path, uint64_t index, dt_result_t **result_p,
                      dt_node_t *node)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    const int code = dt_client_get_at (self->client, path, index, &options, result_p);
    return code == DT_SUCCESS ? dt_result_node (*result_p, node) && node->has_value
                              : code != DT_NOT_FOUND && code != DT_PARENT_NOT_DIR;
}

// Show the keys that have only another type. If no key differs, show the `%types` key after all.
static void s_print_rest (s_diff_t *diff, const dt_diff_range_t *range)
{
    dt_diff_item_t item = {.kind = DT_DIFF_CHANGED, .has_before = true, .has_after = true};
    for (size_t count = 0; document_retypes_next (&diff->retypes, &item.path); count++) {
        dt_result_t *results[2] = {0};
        item.before = item.after = (dt_node_t){0};
        if (count >= DOCUMENT_RETYPED_MAX ||
            (s_get_at (diff->dtctl, item.path, range->from_index, &results[0], &item.before) &&
             s_get_at (diff->dtctl, item.path, range->to_index, &results[1], &item.after))) {
            s_print_line (diff, &item);
        }
        (void) document_retypes_take (&diff->retypes, item.path);
        dt_result_free (&results[0]);
        dt_result_free (&results[1]);
    }
    if (!diff->has_lines && diff->hidden.bytes > 0) {
        s_print_line (diff, &(dt_diff_item_t){.kind = DT_DIFF_CHANGED,
                                              .path = {diff->hidden.data, diff->hidden.bytes}});
    }
}

static int s_print (void *user, const dt_diff_item_t *item)
{
    static const char *const kinds[] = {"", "created", "removed", "changed"};
    s_diff_t *diff = user;
    dtctl_t *self = diff->dtctl;
    if (item->path.bytes == diff->path.bytes || !document_is_types (item->path) ||
        !document_retypes_add (&diff->retypes, item->path, s_state (item->has_before, &item->before),
                               s_state (item->has_after, &item->after))) {
        s_print_line (diff, item);
    } else if (diff->hidden.bytes == 0) {
        dt_buffer_append (&diff->hidden, item->path.data, item->path.bytes);
    }
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "change", kinds[item->kind]);
    dtctl_output_bytes (self->out, "path", item->path.data, item->path.bytes);
    dtctl_output_bool (self->out, "directory", s_is_directory (item));
    s_field (self, "before", item->has_before, &item->before);
    s_field (self, "after", item->has_after, &item->after);
    dtctl_output_end (self->out);
    return 0;
}

int dtctl_take_index (dtctl_t *self, size_t argument, uint64_t *index)
{
    const char *text = self->args.arguments[argument];
    if (dtctl_parse_number (text + (*text == '@'), UINT64_MAX, index) != 0) {
        return dtctl_usage (self, "%s: an index must be a whole number, as shown by get -l", text);
    }
    return 0;
}

static int dtctl_diff (dtctl_t *self)
{
    if (self->args.arguments_count < 2 || dtctl_args_has (&self->args, "file") ||
        dtctl_args_has (&self->args, "format") || dtctl_args_has (&self->args, "ignore-extra")) {
        return dtctl_diff_file (self);
    }
    dt_diff_range_t range = {0};
    dt_bytes_t path = {0};
    int rc = dtctl_take_index (self, 1, &range.from_index);
    if (rc == 0 && self->args.arguments_count > 2) {
        rc = dtctl_take_index (self, 2, &range.to_index);
        if (rc == 0 && range.to_index < range.from_index) {
            rc = dtctl_usage (self, "the second index is lower than the first");
        }
    }
    if (rc == 0) {
        rc = dtctl_connect (self);
    }
    if (rc == 0) {
        rc = dtctl_take_path (self, self->args.arguments[0], true, &path);
    }
    uint32_t flags = dtctl_args_has (&self->args, "keys-only") ? DT_KEYS_ONLY : 0u;
    dtctl_caller_t caller = dtctl_caller (self);
    s_diff_t diff = {.dtctl = self, .path = path};
    rc = rc ? rc : document_diff_each (&caller.base, path, flags, &range, s_print, &diff);
    if (rc == 0) {
        s_print_rest (&diff, &range);
        (void) dtctl_note_topic (self, path, "messages and settings of topics are not compared");
    }
    document_retypes_deinit (&diff.retypes);
    dt_buffer_deinit (&diff.hidden);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_diff_flags[] = {
    {"file", 'f', "FILE", "compare with this file or directory; - is standard input", false},
    {"format", 0, "FORMAT", "the format of the file (default: by its name)", false},
    {"ignore-extra", 0, NULL, "ignore the keys that the file does not have", false},
    {"keys-only", 'k', NULL, "show only names, without values", false},
    {0},
};

const dtctl_command_t dtctl_command_diff = {
    "diff", DTCTL_SECTION_HISTORY, "PATH FROM [TO] | PATH --file FILE",
    "show what changed between two indexes, or compare with a file",
    "An index is the position of a write in the group's log, like a revision in etcd. Without TO,\n"
    "diff compares the state at FROM with the current state. Nodes keep only recent history.\n"
    "\n"
    "Prints one line per key or directory that differs: + (created), - (removed) or ~ (changed), the\n"
    "path, and the old and new values. The path of a directory ends with a dot. A key that was\n"
    "created and removed again between the two indexes is not shown.\n"
    "\n"
    "With --file, diff shows what apply --prune would change, and exits with 4 if anything differs.\n"
    "\n"
    "  dtctl diff shop --file shop.yaml\n"
    "  dtctl diff app 1234\n"
    "  dtctl diff -o json . 1234 2000\n",
    s_diff_flags, 1, 3, dtctl_diff};
// clang-format on
