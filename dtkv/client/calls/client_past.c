// Requests about the past.

#include "dtkv/client/calls/client_past.h"

#include "base/dt_pause_posix.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_versions_parts.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_cursor.h"

enum { REPLAY_PATIENCE_MS = 60000, REPLAY_PAUSE_MS = 20 };

void client_past_set_patience (dt_client_t *self, uint32_t patience_ms,
                               void (*notice) (void))
{
    self->replay_patience_ms = patience_ms;
    self->replay_notice = notice;
}

bool client_past_waits (dt_client_t *self, const dt_call_options_t *options, int64_t *began_ms,
                        dt_result_t **result_p)
{
    if (dt_result_reason (*result_p) != DT_REASON_REPLAYING) {
        return false;
    }
    const uint32_t patience_ms = self->replay_patience_ms         ? self->replay_patience_ms
                                 : options && options->timeout_ms ? options->timeout_ms
                                                                  : REPLAY_PATIENCE_MS;
    if (*began_ms == 0 && self->replay_notice) {
        self->replay_notice ();
    }
    *began_ms = *began_ms ? *began_ms : client_now_ms ();
    if (client_now_ms () - *began_ms >= patience_ms) {
        return false;
    }
    dt_pause_ms (REPLAY_PAUSE_MS);
    dt_result_free (result_p);
    return true;
}

// [ path, index, flags ? ]
int dt_client_get_at_async (dt_client_t *self, dt_bytes_t path, uint64_t index,
                            const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    if (!client_bytes_valid (path)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_call_t call = {DT_OPERATION_GET_AT, SLOT_SAFE, options, callback, user, {0}};
    client_route_call (self, &call, path);
    client_request_t request;
    uint8_t *place;
    uint32_t flags = client_flags (options);
    int rc = client_request_begin (&request, self, &call,
                                   1 + client_room (path) + 2 * MSGPACK_HEADER_BYTES_MAX, &place);
    if (rc == 0) {
        place = msgpack_put_array (place, flags ? 3 : 2);
        place = client_put_bytes (place, path);
        place = msgpack_put_uint (place, index);
        if (flags) {
            place = msgpack_put_uint (place, flags);
        }
        client_request_end (&request, &call, place);
    }
    return rc;
}

static int s_get_at (dt_client_t *self, dt_bytes_t path, uint64_t index,
                     const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_get_at_async, path, index, options);
}

// The result of a get, made from a diff that begins with a change of the path; otherwise NULL.
static dt_result_t *s_before_change (const dt_result_t *diff, dt_bytes_t path)
{
    msgpack_cursor_t cursor = client_cursor_of (diff);
    (void) client_cursor_enter (&cursor, 2);
    (void) client_cursor_enter (&cursor, 1);
    (void) client_cursor_enter (&cursor, 4);
    const bool is_created = msgpack_cursor_uint (&cursor) == DT_DIFF_CREATED;
    const bool is_of_path = client_cursor_bytes (&cursor).bytes == path.bytes;
    const msgpack_slice_t before = msgpack_cursor_object (&cursor, MSGPACK_DEPTH_MAX);
    dt_result_t result = *diff;
    result.code = is_created ? DT_NOT_FOUND : DT_SUCCESS;
    result.outcome = is_created ? DT_OUTCOME_NOT_DONE : result.outcome;
    result.operation = DT_OPERATION_GET_AT;
    result.body = dt_bytes (before.data, before.bytes);
    result.tail_bytes = 0;
    return cursor.rc == 0 && is_of_path ? client_result_copy (&result) : NULL;
}

// Whether a node of the present, which a diff has not listed since, was there at the index. If it was
// created later, it has gone again, which only a second look shows for a time.
static bool s_was_there (dt_client_t *self, dt_bytes_t path, uint64_t index,
                         const dt_call_options_t *options, const dt_result_t *present)
{
    dt_node_t node, again;
    if (!dt_result_node (present, &node)) {
        return false;
    }
    if (!protocol_past_is_marked (index)) {
        return node.meta.modify_index <= index;
    }
    dt_result_t *result = NULL;
    const bool has_stayed = dt_client_get (self, path, options, &result) == DT_SUCCESS &&
                            dt_result_node (result, &again) &&
                            again.meta.create_index == node.meta.create_index;
    dt_result_free (&result);
    return has_stayed;
}

// A group has no history of a key from before the key arrived, but a diff follows the key back. Returns
// the result, or NULL if that does not help.
static dt_result_t *s_get_before_move (dt_client_t *self, dt_bytes_t path, uint64_t index,
                                       dt_call_options_t options)
{
    const uint32_t flags = options.flags;
    dt_result_t *present = NULL, *diff = NULL, *found = NULL;
    options.flags = flags | DT_META;
    const int code = dt_client_get (self, path, &options, &present);
    // With metadata, the diff also shows a key that was changed and changed back.
    options.flags = DT_META | (flags & DT_NO_VALUES ? DT_KEYS_ONLY : 0);
    const dt_diff_range_t range = {.from_index = index, .items_max = 1};
    if (dt_client_diff (self, path, &range, &options, &diff) == DT_SUCCESS) {
        found = s_before_change (diff, path);
        options.flags = DT_META;
        if (!found && (code == DT_NOT_FOUND ||
                       (code == DT_SUCCESS && s_was_there (self, path, index, &options, present)))) {
            found = client_result_copy (present);
        }
    } else if (diff && protocol_past_is_marked (index)) {
        found = client_result_copy (diff); // It says how far back the other group reaches.
    }
    dt_result_free (&present);
    dt_result_free (&diff);
    return found;
}

// The history of a part does not know the indexes of the other groups in a subtree that keeps versions.
// Those have no metadata, and miss temporary keys. Returns the result, or NULL if they do not help.
static dt_result_t *s_get_kept (dt_client_t *self, dt_bytes_t path, uint64_t index,
                                const dt_call_options_t *options)
{
    dt_result_t *present = NULL, *diff = NULL, *found = NULL;
    dt_iterator_t items;
    dt_diff_item_t item;
    dt_node_t node;
    const dt_versions_diff_t since = {.index = index};
    // The key had its present value if no difference shows both before and after that is read.
    for (int round = 0; round < 2; round++) {
        if (client_versions_diff (self, path, since, 0, options, &diff) != DT_SUCCESS ||
            !dt_result_diff (diff, &items, NULL)) {
            break;
        }
        if (dt_diff_item_next (&items, &item)) {
            found = s_before_change (diff, path);
            break;
        }
        if (round > 0) {
            found = client_result_copy (present);
            break;
        }
        const int code = dt_client_get (self, path, options, &present);
        if (code != DT_NOT_FOUND &&
            (code != DT_SUCCESS || !dt_result_node (present, &node) || node.flags != 0)) {
            break;
        }
    }
    if (found && found->code == DT_NOT_FOUND) {
        found->message = dt_text ("according to kept versions, which leave out temporary keys");
    }
    dt_result_free (&present);
    dt_result_free (&diff);
    return found;
}

int dt_client_get_at (dt_client_t *self, dt_bytes_t path, uint64_t index,
                      const dt_call_options_t *options, dt_result_t **result_p)
{
    const dt_call_options_t given = options ? *options : (dt_call_options_t){0};
    dt_result_t *result = NULL;
    int64_t began_ms = 0;
    int code;
    do {
        code = s_get_at (self, path, index, options, &result);
    } while (client_past_waits (self, options, &began_ms, &result));
    const bool has_moved = code == DT_COMPACTED && dt_result_reason (result) == DT_REASON_BEFORE_MOVE;
    dt_result_t *found = has_moved ? s_get_before_move (self, path, index, given) : NULL;
    if (!found && (code == DT_COMPACTED || code == DT_CLIENT_REQ_ERROR) && given.flags == 0 &&
        !protocol_past_is_marked (index)) {
        found = s_get_kept (self, path, index, &given);
    }
    if (found) {
        dt_result_free (&result);
        result = found;
        code = found->code;
    }
    return client_return_result (code, &result, result_p);
}

// [ path, from-index, to-index, flags, items-max, after ? ]
int dt_client_diff_async (dt_client_t *self, dt_bytes_t path, const dt_diff_range_t *range,
                          const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    if (!range || !client_bytes_valid (path) || !client_bytes_valid (range->after)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    client_call_t call = {DT_OPERATION_DIFF, SLOT_SAFE, options, callback, user, {0}};
    client_route_call (self, &call, path);
    client_request_t request;
    uint8_t *place;
    size_t room =
        1 + client_room (path) + client_room (range->after) + 4 * MSGPACK_HEADER_BYTES_MAX;
    int rc = client_request_begin (&request, self, &call, room, &place);
    if (rc == 0) {
        place = msgpack_put_array (place, range->after.bytes ? 6 : 5);
        place = client_put_bytes (place, path);
        place = msgpack_put_uint (place, range->from_index);
        place = msgpack_put_uint (place, range->to_index);
        place = msgpack_put_uint (place, client_flags (options));
        place = msgpack_put_uint (place, range->items_max);
        if (range->after.bytes) {
            place = client_put_bytes (place, range->after);
        }
        client_request_end (&request, &call, place);
    }
    return rc;
}
