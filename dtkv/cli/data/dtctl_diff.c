// dtctl_diff - the command diff: what became of a subtree between two indexes. revert reads it,
// too.

#include <inttypes.h>
#include <string.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_topics.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/client/dt_client_past.h"

enum { S_PAGE_ITEMS = 1000 };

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

static void s_print (dtctl_t *self, const dt_diff_item_t *item, void *user)
{
    (void) user;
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
    dtctl_output_end (self->out);
}

// Fetch one page. Another one follows if range->after is not empty then; `after` holds it.
static int s_page (dtctl_t *self, dt_bytes_t path, uint32_t flags, dt_diff_range_t *range,
                   dt_buffer_t *after, dtctl_diff_fn *each, void *user)
{
    dt_call_options_t options = dtctl_call_options (self, flags);
    dt_result_t *result = NULL;
    dt_iterator_t iterator;
    dt_diff_item_t item;
    dt_bytes_t next;
    int code = dt_client_diff (self->client, path, range, &options, &result);
    if (code == DT_CLIENT_REQ_ERROR && range->to_index) {
        dt_result_free (&result);
        return dtctl_usage (self, "index %" PRIu64 " is in the future", range->to_index);
    }
    if (!dt_code_is_success (code)) {
        return dtctl_fail_free (self->command->name, path, code, &result);
    }
    if (range->from_index > result->index) {
        dtctl_complain ("%s: index %" PRIu64 " is in the future; the group is at index %" PRIu64,
                        self->command->name, range->from_index, result->index);
        dt_result_free (&result);
        return DTCTL_EXIT_USAGE;
    }
    if (!dt_result_diff (result, &iterator, &next)) {
        dt_result_free (&result);
        return dtctl_fail_answer (self->command->name);
    }
    while (dt_diff_item_next (&iterator, &item)) {
        each (self, &item, user);
    }
    // All pages end at the index that the first one saw.
    range->to_index = range->to_index ? range->to_index : result->index;
    dt_buffer_clear (after);
    dt_buffer_append (after, next.data, next.bytes);
    range->after = dt_bytes (after->data, after->bytes);
    dt_result_free (&result);
    return iterator.malformed ? dtctl_fail_answer (self->command->name) : 0;
}

int dtctl_diff_each (dtctl_t *self, dt_bytes_t path, uint32_t flags, dt_diff_range_t *range,
                     dtctl_diff_fn *each, void *user)
{
    dt_buffer_t after = {0};
    int rc;
    range->items_max = S_PAGE_ITEMS;
    do {
        rc = s_page (self, path, flags, range, &after, each, user);
    } while (rc == 0 && range->after.bytes > 0);
    dt_buffer_deinit (&after);
    return rc;
}

int dtctl_take_index (dtctl_t *self, size_t argument, uint64_t *index)
{
    const char *text = self->args.arguments[argument];
    if (dtctl_parse_number (text + (*text == '@'), UINT64_MAX, index) != 0) {
        return dtctl_usage (self, "%s: an index must be a whole number, as shown by get -l", text);
    }
    return 0;
}

int dtctl_diff (dtctl_t *self)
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
    rc = rc ? rc : dtctl_diff_each (self, path, flags, &range, s_print, NULL);
    if (rc == 0) {
        (void) dtctl_note_topic (self, path, "messages and settings of topics are not compared");
    }
    return rc;
}
