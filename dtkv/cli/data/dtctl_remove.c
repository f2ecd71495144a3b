// dtctl_remove - the command rm.
//
// A subtree that keeps versions can be too large for one request.
// It then goes in bites, from the leaves up, with a stack of
// directories: try the whole directory; if that is too much, remove a page of its children and put
// those that have children of their own on the stack.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_range.h"
#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/core/ops/dtkv_types.h"
#include "transport/protocol/protocol_types.h"
#include "dtkv/service/tree/document_stored.h"

enum { S_PAGE_ITEMS = 1000 };

typedef struct {
    char **paths; // owned, as are the strings; the last one is removed next
    size_t *bytes;
    size_t count;
    size_t capacity;
} s_stack_t;

static void s_stack_push (s_stack_t *self, dt_bytes_t parent, dt_bytes_t name)
{
    if (self->count == self->capacity) {
        self->capacity = self->capacity ? 2 * self->capacity : 64;
        self->paths = dt_realloc (self->paths, self->capacity * sizeof *self->paths);
        self->bytes = dt_realloc (self->bytes, self->capacity * sizeof *self->bytes);
    }
    size_t dot = parent.bytes > 0;
    size_t bytes = parent.bytes + dot + name.bytes;
    char *path = dt_malloc (bytes + 1);
    memcpy (path, parent.data ? parent.data : "", parent.bytes);
    memcpy (path + parent.bytes, ".", dot);
    memcpy (path + parent.bytes + dot, name.data, name.bytes);
    self->paths[self->count] = path;
    self->bytes[self->count++] = bytes;
}

static dt_bytes_t s_stack_top (const s_stack_t *self)
{
    return dt_bytes (self->paths[self->count - 1], self->bytes[self->count - 1]);
}

static void s_stack_pop (s_stack_t *self)
{
    free (self->paths[--self->count]);
}

static void s_stack_deinit (s_stack_t *self)
{
    while (self->count > 0) {
        s_stack_pop (self);
    }
    free (self->paths);
    free (self->bytes);
}

// Remove a page of children; those that must be taken apart first go on the stack, above their
// parent. Returns 0 or an exit code after complaining.
static int s_remove_page (dtctl_t *self, s_stack_t *stack, uint64_t *removed)
{
    char *parent_copy = dt_memdup (s_stack_top (stack).data, s_stack_top (stack).bytes);
    dt_bytes_t parent = dt_bytes (parent_copy, s_stack_top (stack).bytes);
    s_stack_t children = {0};
    dt_bytes_t *paths = NULL;
    dt_result_t *result = NULL;
    dt_iterator_t iterator;
    dt_list_item_t item;
    dt_batch_item_t done;
    int rc = 0;

    dt_page_t page = {.items_max = S_PAGE_ITEMS};
    if (page.items_max > self->limits.batch_items_max) {
        page.items_max = (uint32_t) self->limits.batch_items_max;
    }
    dt_call_options_t options = dtctl_call_options (self, DT_KEYS_ONLY);
    int code = dt_client_list (self->client, parent, &page, &options, &result);
    if (!dt_code_is_success (code)) {
        rc = dtctl_fail ("rm", parent, code, result);
        goto out;
    }
    if (!dt_result_list (result, &iterator, NULL, NULL)) {
        rc = dtctl_fail_answer ("rm");
        goto out;
    }
    while (dt_list_item_next (&iterator, &item)) {
        s_stack_push (&children, parent, item.name);
    }
    dt_result_free (&result);
    if (children.count == 0) {
        goto out;
    }
    paths = dt_malloc (children.count * sizeof *paths);
    for (size_t i = 0; i < children.count; i++) {
        paths[i] = dt_bytes (children.paths[i], children.bytes[i]);
    }
    options = dtctl_write_options (self, 0);
    code = dt_client_batch_remove (self->client, paths, children.count, &options, &result);
    if (!dt_code_is_success (code) || !dt_result_batch (result, &iterator)) {
        rc = dt_code_is_success (code) ? dtctl_fail_written ("rm")
                                       : dtctl_fail ("rm", parent, code, result);
        goto out;
    }
    for (size_t i = 0; i < children.count && dt_batch_item_next (&iterator, &done); i++) {
        if (done.code == DT_HAS_CHILDREN || done.code == DT_BATCH_TOO_LARGE) {
            s_stack_push (stack, dt_bytes (NULL, 0), paths[i]);
        } else if (dt_code_is_success (done.code)) {
            ++*removed;
        } else if (done.code != DT_NOT_FOUND) {
            rc = dtctl_fail ("rm", paths[i], done.code, NULL);
            break;
        }
    }
out:
    dt_result_free (&result);
    free (paths);
    free (parent_copy);
    s_stack_deinit (&children);
    return rc;
}

static int s_fail_lock (dt_bytes_t path)
{
    dt_buffer_t shown = {0};
    dtctl_text_escape (&shown, path.data, path.bytes);
    dt_buffer_append (&shown, "", 1);
    const char *text = (const char *) shown.data;
    dtctl_complain ("rm %s: there is a lock at or below this path; wait until it is released, or "
                    "end it with dtctl unlock; dtctl ls -lR %s marks locks with the type l",
                    text, text);
    dt_buffer_deinit (&shown);
    return DTCTL_EXIT_PRECONDITION;
}

static int s_check_topics (dtctl_t *self, dt_bytes_t path)
{
    return dtctl_note_topic (self, path, "remove it first with dtctl topic rm")
               ? DTCTL_EXIT_PRECONDITION
               : 0;
}

// Remove a subtree in bites. *index is the index of the last removal.
static int s_remove_large (dtctl_t *self, dt_bytes_t path, uint64_t *index)
{
    s_stack_t stack = {0};
    uint64_t removed = 0;
    int rc = 0;
    s_stack_push (&stack, dt_bytes (NULL, 0), path);
    while (stack.count > 0 && rc == 0 && !dtctl_interrupted ()) {
        dt_bytes_t top = s_stack_top (&stack);
        dt_call_options_t options = dtctl_write_options (self, DT_RECURSIVE);
        dt_result_t *result;
        int code = dt_client_remove (self->client, top, &options, &result);
        if (dt_code_is_success (code) || code == DT_NOT_FOUND) {
            *index = result->index ? result->index : *index;
            s_stack_pop (&stack);
        } else if (code == DT_BATCH_TOO_LARGE) {
            rc = s_remove_page (self, &stack, &removed);
        } else if (code == DT_IS_LOCK_NODE) {
            rc = s_fail_lock (top);
        } else {
            rc = dtctl_fail ("rm", top, code, result);
        }
        dt_result_free (&result);
    }
    if (dtctl_interrupted ()) {
        dtctl_complain ("interrupted; part of the subtree is removed; run the command again to "
                        "remove the rest");
        rc = DTCTL_EXIT_SIGNAL;
    }
    s_stack_deinit (&stack);
    return rc;
}

// How many nodes are below a path; 0 for a value. Returns 0 or an exit code after complaining.
static int s_count_below (dtctl_t *self, dt_bytes_t path, uint64_t *count)
{
    dt_call_options_t options = dtctl_call_options (self, DT_RECURSIVE | DT_COUNT_ONLY);
    dt_result_t *result;
    dt_iterator_t iterator;
    int rc = 0;
    int code = dt_client_list (self->client, path, NULL, &options, &result);
    if (code == DT_PARENT_NOT_DIR) {
        *count = 0;
    } else if (!dt_code_is_success (code)) {
        rc = dtctl_fail ("rm", path, code, result);
    } else if (!dt_result_list (result, &iterator, NULL, count)) {
        rc = dtctl_fail_answer ("rm");
    }
    dt_result_free (&result);
    return rc;
}

static void s_print (dtctl_t *self, dt_bytes_t path, uint64_t nodes, const char *what,
                     uint64_t index)
{
    if (index) {
        dtctl_output_simple (self->out, "%s %" PRIu64 ", index %" PRIu64 "\n", what, nodes, index);
    } else {
        dtctl_output_simple (self->out, "%s %" PRIu64 "\n", what, nodes);
    }
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, "key", path.data, path.bytes);
    dtctl_output_text (self->out, "result", what);
    dtctl_output_number (self->out, "nodes", nodes);
    dtctl_output_number (self->out, "index", index);
    dtctl_output_end (self->out);
}

// Ask before a directory that is not empty goes.
static int s_permit (dtctl_t *self, dt_bytes_t path, uint64_t below)
{
    if (below == 0 || dtctl_args_has (&self->args, "yes")) {
        return 0;
    }
    dt_buffer_t question = {0};
    dt_buffer_printf (&question, "remove ");
    dtctl_text_escape (&question, path.data, path.bytes);
    dt_buffer_printf (&question, " and the %" PRIu64 " entries in it?%c", below, 0);
    bool yes = dtctl_confirm ((char *) question.data);
    dt_buffer_deinit (&question);
    if (yes) {
        return 0;
    }
    dtctl_complain ("rm %.*s: not removed, because it contains %" PRIu64
                    " entries; give --yes to remove them",
                    (int) path.bytes, (const char *) path.data, below);
    return DTCTL_EXIT_USAGE;
}

static bool s_lists_lock (dtctl_t *self, dt_bytes_t path)
{
    const dt_call_options_t options = dtctl_call_options (self, DT_RECURSIVE);
    dt_list_t *list = dt_list_open (self->client, path, 0, &options);
    dt_list_item_t item;
    bool found = false;
    while (!found && dt_list_next (list, &item) == DT_SUCCESS) {
        found = item.node.flags & DT_NODE_LOCK;
    }
    dt_list_close (&list);
    return found;
}

// For --dry-run: fail as the removal would, if the subtree has a lock or a topic.
static int s_check_removable (dtctl_t *self, dt_bytes_t path)
{
    return s_lists_lock (self, path) ? s_fail_lock (path) : s_check_topics (self, path);
}

static int s_remove_recursive (dtctl_t *self, dt_bytes_t path)
{
    uint64_t below;
    uint64_t index = 0;
    int rc = s_count_below (self, path, &below);
    if (rc == 0 && dtctl_args_has (&self->args, "dry-run")) {
        rc = s_check_removable (self, path);
        if (rc == 0) {
            s_print (self, path, below + 1, "would remove", 0);
        }
        return rc;
    }
    if (rc == 0) {
        rc = s_permit (self, path, below);
    }
    if (rc == 0) {
        dtctl_catch_signals ();
        rc = s_remove_large (self, path, &index);
    }
    if (rc == 0) {
        s_print (self, path, below + 1, "removed", index);
    }
    return rc;
}

// --- values between two names --------------------------------------------------------------------

// How many there are. Directories between them stay, and so do the `%types` keys counted in *spared.
static int s_count_values (dtctl_t *self, dt_bytes_t path, const dt_range_t *range, uint64_t *count,
                           uint64_t *spared)
{
    const bool names_types = dtkv_types_are_named (&(dtkv_range_t){
        {range->from.data, range->from.bytes}, {range->to.data, range->to.bytes}, range->to_end});
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_list_t *list = dt_list_range_open (self->client, path, range, &options);
    dt_list_item_t item;
    int code;
    *count = 0;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        if (!(item.node.flags & (DT_NODE_DIRECTORY | DT_NODE_MOUNT))) {
            const bool stays =
                !names_types && protocol_types_is_segment (item.name.data, item.name.bytes);
            ++*(stays ? spared : count);
        }
    }
    int rc = dt_list_done (list) ? 0 : dtctl_fail ("rm", path, code, dt_list_result (list));
    dt_list_close (&list);
    return rc;
}

// Where the first so many children of a range end. Sets part->to, which points into *page_p, the
// caller's. 0, or an exit code after complaining.
static int s_cut (dtctl_t *self, dt_bytes_t path, dt_range_t *part, dt_result_t **page_p)
{
    const dt_call_options_t options = dtctl_call_options (self, DT_KEYS_ONLY);
    dt_iterator_t iterator;
    dt_bytes_t end;
    int code = dt_client_range_list (self->client, path, part, &options, page_p);
    if (!dt_code_is_success (code)) {
        return dtctl_fail ("rm", path, code, *page_p);
    }
    if (!dt_result_list (*page_p, &iterator, &end, NULL)) {
        return dtctl_fail_answer ("rm");
    }
    if (end.bytes) {
        part->to = end;
        part->to_end = false;
    }
    return 0;
}

// Remove a range, in several requests if it is too large for one. *index is that of the last one.
static int s_remove_values (dtctl_t *self, dt_bytes_t path, const dt_range_t *range,
                            uint64_t *removed, uint64_t *index)
{
    dt_buffer_t from = {0}; // what is left begins there
    uint32_t items_max = (uint32_t) self->limits.batch_items_max;
    int rc = 0;
    dt_buffer_append (&from, range->from.data, range->from.bytes);
    for (bool more = true; more && rc == 0 && !dtctl_interrupted ();) {
        const dt_call_options_t options = dtctl_write_options (self, 0);
        dt_range_t part = *range;
        dt_result_t *page = NULL;
        dt_result_t *result = NULL;
        dt_iterator_t iterator;
        uint64_t count;
        part.from = dt_bytes (from.data, from.bytes);
        part.items_max = items_max;
        rc = s_cut (self, path, &part, &page);
        int code = rc ? rc : dt_client_range_remove (self->client, path, &part, &options, &result);
        if (rc) {
            // It was said.
        } else if (code == DT_BATCH_TOO_LARGE && items_max != 1) {
            items_max = items_max ? items_max / 2 : 1024; // others have put something between
        } else if (!dt_code_is_success (code)) {
            rc = dtctl_fail ("rm", path, code, result);
        } else if (!dt_result_list (result, &iterator, NULL, &count)) {
            rc = dtctl_fail_written ("rm");
        } else {
            *removed += count;
            *index = result->index;
            more = part.to_end != range->to_end || part.to.data != range->to.data;
            dt_buffer_clear (&from);
            dt_buffer_append (&from, part.to.data, part.to.bytes);
        }
        dt_result_free (&page);
        dt_result_free (&result);
    }
    dt_buffer_deinit (&from);
    if (rc == 0 && dtctl_interrupted ()) {
        dtctl_complain (
            "interrupted; some of the keys are removed; run the command again to remove the rest");
        rc = DTCTL_EXIT_SIGNAL;
    }
    return rc;
}

// rm DIRECTORY --prefix TEXT: the values between these names.
static int s_remove_range (dtctl_t *self, dt_bytes_t path, const dt_range_t *range)
{
    uint64_t count = 0;
    uint64_t spared = 0;
    uint64_t removed = 0;
    uint64_t index = 0;
    const bool dry_run = dtctl_args_has (&self->args, "dry-run");
    // Counting fetches the values, and takes the right to read them.
    const bool counts = dry_run || !dtctl_args_has (&self->args, "yes");
    int rc = counts ? s_count_values (self, path, range, &count, &spared) : 0;
    if (rc == 0 && dry_run) {
        s_print (self, path, count, "would remove", 0);
        return 0;
    }
    if (rc == 0 && count > 0) {
        char question[64];
        snprintf (question, sizeof question, "remove %" PRIu64 " keys?", count);
        if (!dtctl_confirm (question)) {
            dtctl_complain ("rm: nothing was removed; %" PRIu64
                            " keys match; give --yes to remove them",
                            count);
            rc = DTCTL_EXIT_USAGE;
        }
    }
    // In the etcd gateway's directory, `%types` would go although nothing was confirmed.
    if (rc == 0 && (count > 0 || spared == 0)) {
        dtctl_catch_signals ();
        rc = s_remove_values (self, path, range, &removed, &index);
    }
    if (rc == 0) {
        s_print (self, path, removed, "removed", index);
    }
    return rc;
}

// The range rm is given, and its directory, which may be the root.
static int s_take_range (dtctl_t *self, dtctl_range_t *range)
{
    dt_bytes_t path;
    int rc =
        dtctl_args_has (&self->args, "recursive")
            ? dtctl_usage (self, "--recursive cannot be combined with --prefix, --from, --to or --all")
            : dtctl_connect (self);
    rc = rc ? rc : dtctl_take_scope (self, self->args.arguments[0], &path);
    rc = rc ? rc : dtctl_check_target (self, self->args.arguments[0], path);
    return rc ? rc : s_remove_range (self, path, &range->range);
}

// An unset variable in a script must not widen the range.
static int s_check_bounds (dtctl_t *self, dtctl_range_t *range)
{
    static const char *const flags[] = {"prefix", "from", "to"};
    const bool is_all = dtctl_args_has (&self->args, "all");
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        const char *bound = dtctl_args_value (&self->args, flags[i]);
        if (bound && is_all) {
            return dtctl_usage (self, "--all cannot be combined with --%s", flags[i]);
        }
        if (bound && !*bound) {
            return dtctl_usage (self, "--%s is empty; leave it out, or give --all instead to remove "
                                      "all keys of the directory", flags[i]);
        }
    }
    range->given |= is_all;
    return 0;
}

static int dtctl_remove (dtctl_t *self)
{
    dt_bytes_t path;
    dtctl_range_t range = {0};
    int rc = dtctl_range_take (&range, self, true);
    rc = rc ? rc : s_check_bounds (self, &range);
    if (rc != 0 || range.given) {
        rc = rc ? rc : s_take_range (self, &range);
        dtctl_range_deinit (&range);
        return rc;
    }
    rc = dtctl_connect (self);
    if (rc == 0) {
        rc = dtctl_take_path (self, self->args.arguments[0], false, &path);
    }
    if (rc != 0) {
        return rc;
    }
    if (dtctl_args_has (&self->args, "recursive")) {
        rc = dtctl_check_target (self, self->args.arguments[0], path);
        return rc ? rc : s_remove_recursive (self, path);
    }
    if (dtctl_args_has (&self->args, "dry-run")) {
        return dtctl_usage (self, "--dry-run needs --recursive");
    }
    dt_call_options_t options = dtctl_write_options (self, 0);
    dt_result_t *result;
    int code = dt_client_remove (self->client, path, &options, &result);
    if (!dt_code_is_success (code)) {
        return dtctl_fail_free ("rm", path, code, &result);
    }
    s_print (self, path, 1, "removed", result->index);
    dt_result_free (&result);
    return DTCTL_EXIT_OK;
}

// clang-format off
static const dtctl_flag_t s_rm_flags[] = {
    {"recursive", 'r', NULL, "remove a directory and everything in it", false},
    {"yes", 'y', NULL, "do not ask for confirmation", false},
    {"dry-run", 'n', NULL, "only count what would be removed", false},
    DTCTL_FLAG_PREFIX ("include only children whose names begin with TEXT"),
    DTCTL_FLAG_FROM_NAME,
    DTCTL_FLAG_TO_NAME,
    {"all", 0, NULL, "include all children", false},
    {0},
};

const dtctl_command_t dtctl_command_rm = {
    "rm", DTCTL_SECTION_KEYS, "KEY", "remove a key or a directory",
    "To remove a directory that is not empty, give -r, and confirm on the terminal or with -y.\n"
    "A subtree of any size is removed in one write. Only a very large one that keeps versions\n"
    "is removed in several steps.\n"
    "If the subtree contains a topic, nothing is removed; use dtctl topic rm first.\n"
    "With --prefix, --from, --to or --all, KEY names a directory. Only the matching keys in it\n"
    "are removed. The directory itself and its subdirectories are kept.\n"
    "\n"
    "  dtctl rm app.db.url\n"
    "  dtctl rm -rn app                   count what would be removed\n"
    "  dtctl rm -ry app\n"
    "  dtctl rm app.jobs --to 2026-01-01 -y\n",
    s_rm_flags, 1, 1, dtctl_remove};
// clang-format on
