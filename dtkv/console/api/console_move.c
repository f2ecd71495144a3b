#include "dtkv/console/api/console_move.h"

#include "dtkv/console/api/console_retype.h"
#include "dtkv/console/api/console_rewrite.h"

// One page of a listing is one state of the directory, and fits into one transaction.
enum { COPY_ITEMS_MAX = 5000, COPY_BYTES_MAX = 1024 * 1024 };

typedef struct {
    dt_buffer_t to;
    bool moves; // Otherwise it copies.
} s_move_t;

// `name` is relative to the call's path, and empty for that path itself.
static bool s_copy_node (console_call_t *call, dt_bytes_t to, dt_bytes_t name,
                         const dt_node_t *node, dt_txn_t *txn)
{
    if (node->flags & ~(uint32_t) DT_NODE_DIRECTORY) {
        console_refuse (
            call, 409,
            node->flags & DT_NODE_MOUNT   ? DT_MOUNT_POINT
            : node->flags & DT_NODE_TOPIC ? DT_IS_TOPIC
            : node->flags & DT_NODE_LOCK  ? DT_IS_LOCK_NODE
                                          : DT_IS_TEMP_NODE,
            "%s%.*s is temporary, a lock, a topic or a mount point, and cannot be copied",
            name.bytes ? "" : "the source", (int) name.bytes,
            name.bytes ? (const char *) name.data : "");
        return false;
    }
    dt_buffer_t path = {0};
    dt_buffer_append (&path, to.data, to.bytes);
    dt_buffer_append (&path, ".", name.bytes > 0);
    dt_buffer_append (&path, name.data, name.bytes);
    if (console_is_directory (node)) {
        dt_txn_mkdir (txn, dt_bytes (path.data, path.bytes), DT_PARENTS);
    } else {
        dt_txn_put (txn, dt_bytes (path.data, path.bytes), node->value, DT_PARENTS);
    }
    dt_buffer_deinit (&path);
    return true;
}

static bool s_copy_children (console_call_t *call, dt_bytes_t to, dt_txn_t *txn)
{
    const dt_page_t page = {.items_max = COPY_ITEMS_MAX, .bytes_max = COPY_BYTES_MAX};
    const dt_call_options_t options = {.flags = DT_RECURSIVE};
    dt_result_t *result = NULL;
    dt_iterator_t items;
    dt_bytes_t next;
    const int code =
        dt_client_list (call->client, console_call_path (call), &page, &options, &result);
    if (code != DT_SUCCESS || !dt_result_list (result, &items, &next, NULL)) {
        console_fail_free (call, code ? code : DT_MALFORMED, &result);
        return false;
    }
    bool is_valid = next.bytes == 0;
    if (!is_valid) {
        console_refuse (call, 413, DT_TOO_BIG,
                        "a copy is limited to %d keys and directories and %d bytes; use dtctl "
                        "export and dtctl apply for more",
                        COPY_ITEMS_MAX, COPY_BYTES_MAX);
    }
    for (dt_list_item_t item; is_valid && dt_list_item_next (&items, &item);) {
        is_valid = s_copy_node (call, to, item.name, &item.node, txn);
    }
    dt_result_free (&result);
    return is_valid;
}

static bool s_check_free (console_call_t *call, dt_bytes_t to)
{
    console_found_t found;
    const int code = console_find (call, to, &found);
    const bool is_free = code == DT_SUCCESS && found.node.meta.modify_index == 0;
    if (code != DT_SUCCESS) {
        console_fail (call, code, found.result);
    } else if (!is_free) {
        console_refuse (call, 409,
                        console_is_directory (&found.node) ? DT_DIR_EXISTS : DT_VALUE_EXISTS,
                        "the destination exists; delete it first, or choose another name");
    }
    dt_result_free (&found.result);
    return is_free;
}

// A copy has no condition on its source, which may be in another group.
static bool s_plan (console_call_t *call, const dt_node_t *node, const void *wanted, dt_txn_t *txn)
{
    const s_move_t *self = wanted;
    const dt_bytes_t from = console_call_path (call), to = dt_bytes (self->to.data, self->to.bytes);
    if (!console_check_target (call, node) || !s_check_free (call, to)) {
        return false;
    }
    console_expect (txn, to, 0);
    if (self->moves) {
        console_expect (txn, from, node->meta.modify_index);
        dt_txn_move (txn, from, to, DT_PARENTS);
    } else if (!s_copy_node (call, to, dt_bytes (NULL, 0), node, txn)) {
        return false;
    }
    if (!console_is_directory (node)) {
        return console_retype (call, to, self->moves, txn);
    }
    return self->moves || s_copy_children (call, to, txn);
}

void console_move (const console_fields_t *fields, int variant)
{
    console_call_t *call = fields->call;
    s_move_t self = {.moves = variant == CONSOLE_MOVE};
    dt_result_t written;
    if (console_fields_path (fields, "to", &self.to) && console_call_take_turn (call) &&
        console_rewrite (call, s_plan, &self, &written)) {
        console_answer_json (call, 200,
                             json_pack ("{s:o}", "index", console_json_number (written.index)));
    }
    dt_buffer_deinit (&self.to);
}
