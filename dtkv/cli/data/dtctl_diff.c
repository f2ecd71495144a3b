// dtctl_diff - the command diff: what became of a subtree between two moments.

#include <inttypes.h>
#include <string.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_moment.h"
#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/service/tree/document_diff.h"

// Kept versions come with their values, even if only names are asked for.
static bool s_shows_value (dtctl_t *self, bool present, const dt_node_t *node)
{
    return present && node->has_value && !dtctl_args_has (&self->args, "keys-only");
}

static void s_simple_value (dtctl_t *self, bool present, const dt_node_t *node)
{
    if (s_shows_value (self, present, node)) {
        dtctl_output_simple (self->out, "\t");
        dtctl_output_simple_bytes (self->out, node->value.data, node->value.bytes);
    }
}

static void s_field (dtctl_t *self, const char *name, bool present, const dt_node_t *node)
{
    if (s_shows_value (self, present, node)) {
        dtctl_output_bytes (self->out, name, node->value.data, node->value.bytes);
    } else {
        dtctl_output_null (self->out, name);
    }
}

static int s_print (void *user, const dt_diff_item_t *item)
{
    dtctl_t *self = user;
    static const char *const marks[] = {"", "+", "-", "~"};
    static const char *const kinds[] = {"", "created", "removed", "changed"};
    const dt_node_t *node = item->has_after ? &item->after : &item->before;
    bool directory = node->flags & DT_NODE_DIRECTORY;
    dtctl_output_simple (self->out, "%s ", marks[item->kind]);
    dtctl_output_simple_bytes (self->out, item->path.data, item->path.bytes);
    dtctl_output_simple (self->out, directory ? "." : "");
    s_simple_value (self, item->has_before, &item->before);
    s_simple_value (self, item->has_after, &item->after);
    dtctl_output_simple (self->out, "\n");

    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "change", kinds[item->kind]);
    dtctl_output_bytes (self->out, "path", item->path.data, item->path.bytes);
    dtctl_output_bool (self->out, "directory", directory);
    s_field (self, "before", item->has_before, &item->before);
    s_field (self, "after", item->has_after, &item->after);
    dtctl_record_masked (self->out, item->before.value, item->after.value);
    dtctl_output_end (self->out);
    return 0;
}

static int dtctl_diff (dtctl_t *self)
{
    if (self->args.arguments_count < 2 || dtctl_args_has (&self->args, "file") ||
        dtctl_args_has (&self->args, "profile") || dtctl_args_has (&self->args, "expand") ||
        dtctl_args_has (&self->args, "format") || dtctl_args_has (&self->args, "ignore-extra") ||
        dtctl_args_has (&self->args, "keep-order") || dtctl_args_has (&self->args, "last-wins")) {
        return dtctl_diff_file (self);
    }
    dt_diff_range_t range = {0};
    dt_bytes_t path = {0};
    int rc = dtctl_take_moment (self, self->args.arguments[1], &range.from_index);
    if (rc == 0 && self->args.arguments_count > 2) {
        rc = dtctl_take_moment (self, self->args.arguments[2], &range.to_index);
        if (rc == 0 && range.to_index == 0 && range.from_index > 0) { // 0 would mean the present.
            rc = dtctl_usage (self, DOCUMENT_BACKWARDS);
        }
    }
    if (rc == 0) {
        rc = dtctl_connect (self);
    }
    if (rc == 0) {
        dtctl_await_replays (self);
        rc = dtctl_take_path (self, self->args.arguments[0], true, &path);
    }
    uint32_t flags = dtctl_args_has (&self->args, "keys-only") ? DT_KEYS_ONLY : 0u;
    dtctl_caller_t caller = dtctl_caller (self);
    caller.base.reveals = dtctl_reveals (self);
    document_reach_t reach = {0};
    rc = rc ? rc
            : document_diff_each_known (&caller.base, path, flags, &range, &reach, s_print, self);
    if (rc == 0) {
        (void) dtctl_note_topic (self, path, "messages and settings of topics are not compared");
        rc = document_reach_say (&reach, &caller.base) ? DTCTL_EXIT_OK : DTCTL_EXIT_ERROR;
    }
    json_decref (reach.left_out);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_diff_flags[] = {
    {"file", 'f', "FILE", "compare with this file or directory; - is standard input", false},
    {"format", 0, "FORMAT", "the format of the file (default: by its name)", false},
    {"profile", 0, "NAMES", "merge the file's documents for these Spring profiles, as in prod,eu", false},
    {"expand", 0, NULL, "in a .env file, replace ${NAME} with its value", false},
    {"last-wins", 0, NULL, "in .env, .properties and INI, take the last of duplicate keys", false},
    {"ignore-extra", 0, NULL, "ignore the keys that the file does not have", false},
    {"keep-order", 0, NULL, "also compare the order of names where none is stored yet", false},
    {"keys-only", 'k', NULL, "show only names, without values", false},
    DTCTL_FLAG_REVEAL,
    {0},
};

const dtctl_command_t dtctl_command_diff = {
    "diff", DTCTL_SECTION_HISTORY, "PATH FROM [TO] | PATH --file FILE",
    "show what changed between two times or indexes, or compare with a file",
    "FROM and TO are times or indexes. An index is the position of a write in the group's log, like\n"
    "a revision in etcd. Without TO, diff compares the state at FROM with the current state.\n"
    DTCTL_MOMENT_HELP
    "\n"
    "Prints one line per key or directory that differs: + (created), - (removed) or ~ (changed), the\n"
    "path, and the old and new values. The path of a directory ends with a dot. A key that is\n"
    "the same at both moments is not shown, whatever was written in between.\n"
    "Mounted subtrees are included. If one has to be left out, a note says why and the exit code is 1.\n"
    "\n"
    "With --file, diff shows what apply --prune would change, and exits with 4 if anything differs.\n"
    "\n"
    "  dtctl diff shop --file shop.yaml\n"
    "  dtctl diff app '20m ago'\n"
    "  dtctl diff app 1234\n"
    "  dtctl diff -o json . 1234 2000\n",
    s_diff_flags, 1, 3, dtctl_diff};
// clang-format on
