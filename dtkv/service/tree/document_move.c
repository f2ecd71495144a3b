#include "dtkv/service/tree/document_move.h"

#include <stdio.h>

#include "dtkv/client/calls/client_list.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/tree/document_marks.h"
#include "dtkv/service/tree/document_stored.h"
#include "dtkv/service/txn_marker.h"

enum {
    TRIES_MAX = 16,
    // One page of a listing is one state of the directory, and fits into one transaction.
    COPY_ITEMS_MAX = 5000,
    COPY_BYTES_MAX = 1024 * 1024,
};

// One attempt. Its functions return a code of the client.
typedef struct {
    document_move_t *move;
    dt_txn_t *txn;
    dt_buffer_t path;    // Scratch space.
    size_t items, bytes; // That a copy has so far.
    bool skips_types;    // An earlier attempt with them was refused.
    bool has_types;      // The transaction changes some.
    bool had_place;      // It renames a directory of an ordered map.
} s_attempt_t;

// `name` is relative to the source, and empty for the source itself.
static int s_copy_node (s_attempt_t *self, dt_bytes_t name, const dt_node_t *node)
{
    document_move_t *move = self->move;
    if (node->flags & ~(uint32_t) DT_NODE_DIRECTORY) {
        name = name.bytes ? name : dt_text ("the source");
        (void) snprintf (move->why, sizeof move->why,
                         "%.*s is temporary, a lock or a topic, and cannot be copied",
                         (int) name.bytes, (const char *) name.data);
        return node->flags & DT_NODE_TOPIC  ? DT_IS_TOPIC
               : node->flags & DT_NODE_LOCK ? DT_IS_LOCK_NODE
                                            : DT_IS_TEMP_NODE;
    }
    if (move->known && node->meta.modify_index > move->known) {
        (void) snprintf (move->why, sizeof move->why, "%.*s is newer than the condition's index",
                         (int) name.bytes, (const char *) name.data);
        return DT_CAS_MISMATCH;
    }
    const dt_bytes_t path = document_whole_path (&self->path, move->to, name);
    if (node->flags & DT_NODE_DIRECTORY) {
        dt_txn_mkdir (self->txn, path, move->flags);
    } else {
        dt_txn_put (self->txn, path, node->value, move->flags);
    }
    return DT_SUCCESS;
}

static int s_copy_children (s_attempt_t *self, dt_bytes_t top);

// For a mounted directory that the node has not listed. Paths grow with each, so the recursion ends.
static int s_copy_mounted (s_attempt_t *self, dt_bytes_t name)
{
    document_move_t *move = self->move;
    const dt_call_options_t options = move->caller->options (move->caller, 0);
    dt_node_t node = {0};
    dt_result_free (&move->result);
    int code =
        dt_client_get (move->caller->client, document_whole_path (&self->path, move->from, name),
                       &options, &move->result);
    code = code == DT_SUCCESS && !dt_result_node (move->result, &node) ? DT_MALFORMED : code;
    code = code ? code : s_copy_node (self, name, &node);
    code = code || node.flags == 0 ? code : s_copy_children (self, name);
    return code == DT_NOT_FOUND ? DT_SUCCESS : code;
}

// `top` is relative to the source.
static int s_copy_children (s_attempt_t *self, dt_bytes_t top)
{
    document_move_t *move = self->move;
    const dt_page_t page = {.items_max = COPY_ITEMS_MAX, .bytes_max = COPY_BYTES_MAX};
    const dt_call_options_t options =
        move->caller->options (move->caller, DT_RECURSIVE | (move->known ? DT_META : 0U));
    dt_iterator_t items;
    dt_bytes_t next;
    uint64_t count;
    dt_result_free (&move->result);
    dt_client_t *client = move->caller->client;
    const dt_bytes_t path = document_whole_path (&self->path, move->from, top);
    int code = client_list_across (client, path, &page, NULL, &options, &move->result);
    const bool is_joined = code != DT_MOUNT_POINT;
    code = is_joined ? code : dt_client_list (client, path, &page, &options, &move->result);
    if (code != DT_SUCCESS || !dt_result_list (move->result, &items, &next, &count)) {
        return code ? code : DT_MALFORMED;
    }
    const bool is_full = self->bytes > 0 && self->bytes + move->result->body.bytes > COPY_BYTES_MAX;
    self->items += count;
    self->bytes += move->result->body.bytes;
    if (next.bytes > 0 || is_full || self->items > COPY_ITEMS_MAX) {
        (void) snprintf (move->why, sizeof move->why,
                         "a copy is limited to %d keys and directories and %d bytes; use dtctl "
                         "export and dtctl apply for more",
                         COPY_ITEMS_MAX, COPY_BYTES_MAX);
        return DT_TOO_BIG;
    }
    dt_result_t *listed = move->result; // The items point into it.
    dt_buffer_t buffer = {0};
    move->result = NULL;
    for (dt_list_item_t item; code == DT_SUCCESS && dt_list_item_next (&items, &item);) {
        const dt_bytes_t name = document_whole_path (&buffer, top, item.name);
        if (is_joined && item.node.flags & DT_NODE_DIRECTORY) {
            item.node.flags &= ~(uint32_t) DT_NODE_MOUNT;
        }
        code = item.node.flags & DT_NODE_MOUNT ? s_copy_mounted (self, name)
                                               : s_copy_node (self, name, &item.node);
    }
    if (move->result) {
        dt_result_free (&listed);
    } else {
        move->result = listed;
    }
    dt_buffer_deinit (&buffer);
    return code;
}

static int s_read_types (document_move_t *move, document_types_t *types)
{
    const int code = document_types_read (types, move->caller, &move->result);
    const dt_bytes_t path = dt_bytes (types->malformed.data, types->malformed.bytes);
    if (code != DT_SUCCESS || path.bytes == 0) {
        return code;
    }
    if (!move->check) {
        service_note_at (move->caller, path, "is malformed or too large, and stays as it is");
        return DT_SUCCESS;
    }
    (void) snprintf (move->why, sizeof move->why,
                     "the key %.*s is malformed, or has too many parts; repair or delete it",
                     (int) path.bytes, (const char *) path.data);
    return DT_INVALID_VALUE;
}

static void s_set_type (document_types_t *types, dt_bytes_t path, protocol_traits_t traits)
{
    const dt_bytes_t name = document_segment (path);
    if (!types->is_denied && protocol_types_is_editable (&types->table, name.bytes, SIZE_MAX)) {
        protocol_types_set_traits (&types->table, name.data, name.bytes, traits);
    }
}

// Whether the source is secret only through a directory above it or another item of a list, and would not
// be at the destination. Directories are given with a final dot.
static bool s_loses_mark (const document_move_t *move, document_secrets_t *secrets, dt_bytes_t from,
                          dt_bytes_t to)
{
    const size_t bytes = document_prefix (move->from).bytes;
    const bool stays_inside = bytes <= to.bytes && memcmp (from.data, to.data, bytes) == 0;
    return (!stays_inside || document_secrets_is_in_list (secrets, from)) &&
           document_secrets_has (secrets, from) && !document_secrets_covers (secrets, to);
}

// A directory takes its own `%types` along. Add the marks that it would lose to them at the destination.
static int s_plan_directory_marks (s_attempt_t *self)
{
    document_move_t *move = self->move;
    document_secrets_t secrets = {.lookup.caller = move->caller};
    dt_buffer_t source = {0};
    const dt_bytes_t from = document_own_prefix (&source, move->from);
    const size_t to_bytes = document_own_prefix (&self->path, move->to).bytes;
    json_t *marks = NULL;
    int code = DT_SUCCESS;
    if (s_loses_mark (move, &secrets, from, dt_bytes (self->path.data, to_bytes))) {
        document_marks_add (&marks, from);
    } else if (document_secrets_is_in_list (&secrets, from)) {
        code = document_marks_add_borrowed (&marks, &secrets, from);
    }
    for (void *at = json_object_iter (marks); at && !code; at = json_object_iter_next (marks, at)) {
        document_types_t types = {.prefix = document_map_name (at)};
        code = s_read_types (move, &types);
        if (code == DT_SUCCESS && document_marks_set (&types, json_object_iter_value (at), true) &&
            types.table.has_changed) {
            if (!move->copies) {
                document_types_require (&types, self->txn);
            }
            self->path.bytes = to_bytes;
            dt_buffer_append (&self->path, (const char *) types.prefix.data + from.bytes,
                              types.prefix.bytes - from.bytes);
            types.prefix = dt_bytes (self->path.data, self->path.bytes);
            document_types_put (&types, move->caller->limits.value_bytes_max, self->txn);
            self->has_types = true;
        }
        document_types_deinit (&types);
    }
    json_decref (marks);
    dt_buffer_deinit (&source);
    document_secrets_deinit (&secrets);
    return code;
}

static bool s_is_rename (const document_move_t *move)
{
    const size_t bytes = document_prefix (move->from).bytes;
    return bytes == document_prefix (move->to).bytes &&
           memcmp (move->from.data, move->to.data, bytes) == 0;
}

// Whether the order of a path's directory is known to list it.
static bool s_has_place (service_caller_t *caller, dt_bytes_t path)
{
    document_types_t types = {.prefix = document_prefix (path)};
    const dt_bytes_t name = document_segment (path);
    dt_result_t *result = NULL;
    const bool has_place = document_types_read (&types, caller, &result) == DT_SUCCESS &&
                           protocol_types_rank (&types.table, name.data, name.bytes) > 0;
    dt_result_free (&result);
    document_types_deinit (&types);
    return has_place;
}

static int s_plan_types (s_attempt_t *self)
{
    document_move_t *move = self->move;
    document_types_t source = {.prefix = document_prefix (move->from)};
    document_types_t other = {.prefix = document_prefix (move->to)};
    const bool is_same = s_is_rename (move);
    int code = s_read_types (move, &source);
    code = code || is_same ? code : s_read_types (move, &other);
    const dt_bytes_t name = document_segment (move->from);
    const protocol_traits_t traits =
        source.malformed.bytes > 0 ? 0
                                   : protocol_types_traits (&source.table, name.data, name.bytes);
    document_secrets_t secrets = {.lookup.caller = move->caller};
    const bool is_lost = !(protocol_traits_marks (traits) & PROTOCOL_MARK_SECRET) &&
                         s_loses_mark (move, &secrets, move->from, move->to);
    const protocol_traits_t mark =
        protocol_traits (PROTOCOL_TYPE_TEXT, is_lost ? PROTOCOL_MARK_SECRET : 0);
    document_secrets_deinit (&secrets);
    if (!move->copies) {
        s_set_type (&source, move->from, PROTOCOL_TYPE_TEXT);
    }
    if (!move->copies && protocol_types_is_editable (&source.table, 0, SIZE_MAX)) {
        const dt_bytes_t renamed = document_segment (move->to);
        const uint64_t rank = protocol_types_rank (&source.table, name.data, name.bytes);
        protocol_types_set_rank (&source.table, name.data, name.bytes, 0);
        if (is_same) {
            protocol_types_set_rank (&source.table, renamed.data, renamed.bytes, rank);
        }
    }
    s_set_type (is_same ? &source : &other, move->to,
                traits | mark); // A removed key may have left its type.
    if (code == DT_SUCCESS && (source.table.has_changed || other.table.has_changed) &&
        (move->copies || mark)) {
        document_types_write (&source, move->caller->limits.value_bytes_max, self->txn);
        document_types_write (&other, move->caller->limits.value_bytes_max, self->txn);
        self->has_types = true;
    }
    document_types_deinit (&source);
    document_types_deinit (&other);
    return code;
}

// A copy has no condition on its source, which may be in another group.
static int s_plan (s_attempt_t *self)
{
    document_move_t *move = self->move;
    const dt_call_options_t options = move->caller->options (move->caller, DT_META);
    dt_node_t node = {0};
    int code = dt_client_get (move->caller->client, move->from, &options, &move->result);
    code = code == DT_SUCCESS && !dt_result_node (move->result, &node) ? DT_MALFORMED : code;
    if (move->check && (code == DT_SUCCESS || code == DT_NOT_FOUND) &&
        !move->check (move->user, &node)) {
        return DT_CAS_MISMATCH;
    }
    if (code != DT_SUCCESS) {
        return code;
    }
    if (move->check) {
        dt_txn_if_absent (self->txn, move->to);
    }
    if (move->copies) {
        code = s_copy_node (self, dt_bytes (NULL, 0), &node);
    } else {
        dt_txn_if_modify_index (self->txn, move->from, node.meta.modify_index);
        if (move->known) { // The node makes this cover all that is below (dtkv_tested.h).
            dt_txn_compare_range (
                self->txn, move->from, &(dt_range_t){.to_end = true},
                &(dt_comparison_t){DT_TXN_MODIFY_INDEX, DT_TXN_LESS, .number = move->known + 1});
        }
        dt_txn_move (self->txn, move->from, move->to, move->flags);
        self->had_place = node.flags & DT_NODE_DIRECTORY && s_is_rename (move) &&
                          s_has_place (move->caller, move->from);
    }
    if (code == DT_SUCCESS && node.flags == 0 && !self->skips_types) {
        return s_plan_types (self);
    }
    code = code || !move->copies ? code : s_copy_children (self, dt_bytes (NULL, 0));
    return code || node.flags != DT_NODE_DIRECTORY || self->skips_types
               ? code
               : s_plan_directory_marks (self);
}

// *is_overtaken says that a condition was false.
static int s_try (s_attempt_t *self, bool *is_overtaken)
{
    document_move_t *move = self->move;
    service_caller_t *caller = move->caller;
    int code = s_plan (self);
    // Otherwise the node gives its own reason for refusing the move.
    if (code != DT_SUCCESS && (move->check || service_may_pass (code))) {
        return code;
    }
    dt_call_options_t options = caller->write_options (caller);
    dt_result_free (&move->result);
    if (!move->check && !self->has_types) {
        options.flags |= move->flags;
        return dt_client_move (caller->client, move->from, move->to, &options, &move->result);
    }
    dt_iterator_t results;
    bool holds = true;
    txn_marker_guard (caller->marker, TXN_MARK_DONE, self->txn);
    code = dt_client_transaction (caller->client, self->txn, &options, &move->result);
    if (dt_code_is_success (code) && !dt_result_txn (move->result, &holds, &results)) {
        return DT_MALFORMED;
    }
    *is_overtaken = !holds;
    return code;
}

int document_move (document_move_t *self)
{
    bool skips_types = false;
    for (int i = 0; i < TRIES_MAX; i++) {
        s_attempt_t attempt = {.move = self, .txn = dt_txn_new (), .skips_types = skips_types};
        bool is_overtaken = false;
        const int code = s_try (&attempt, &is_overtaken);
        dt_txn_destroy (&attempt.txn);
        dt_buffer_deinit (&attempt.path);
        if (skips_types && dt_code_is_success (code)) {
            service_note_at (self->caller, self->to,
                             "may have another type or mark, because %types could not be written");
        }
        if (attempt.had_place && dt_code_is_success (code) && !is_overtaken &&
            !s_has_place (self->caller, self->to)) {
            service_note_at (self->caller, self->to,
                             "may have lost its place in the order of names, because a part of it "
                             "was in another group; dtctl apply --keep-order sets the order again");
        }
        // The types may be the only obstacle, for example by their permissions.
        skips_types = attempt.has_types && !self->check && !dt_code_is_success (code) &&
                      !service_may_pass (code) && self->result &&
                      self->result->outcome == DT_OUTCOME_NOT_DONE;
        if (!is_overtaken && !skips_types) {
            return code;
        }
        dt_result_free (&self->result);
    }
    return DT_BUSY;
}
