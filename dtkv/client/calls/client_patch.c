// The request `patch`.

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_patch.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_cursor.h"
#include "transport/protocol/protocol_patch.h"

_Static_assert ((int) DT_PATCH_ITEMS_MAX == (int) PROTOCOL_PATCH_ITEMS_MAX, "one limit");
_Static_assert ((int) DT_PATCH_MESSAGE_BYTES_MAX == (int) PROTOCOL_PATCH_MESSAGE_BYTES_MAX,
                "one limit");

// The exact size matters: with client_room, a patch of short items could use only a part of the frame.
static size_t s_encoded_bytes (dt_bytes_t bytes)
{
    return bytes.bytes <= UINT8_MAX ? 2 + bytes.bytes : client_room (bytes);
}

// Add the size of the items to *room. Returns what is wrong with them, or NULL.
static const char *s_measure (const dt_patch_t *patch, size_t *room)
{
    for (size_t i = 0; i < patch->count && *room < CLIENT_BYTES_LIMIT; i++) {
        const dt_patch_item_t *item = &patch->items[i];
        if (!client_bytes_valid (item->path) || !client_bytes_valid (item->value)) {
            return CLIENT_NO_BYTES;
        }
        if ((unsigned) item->action > DT_PATCH_REMOVE_TREE) {
            return "an item of the patch has an unknown action";
        }
        *room += 2 + s_encoded_bytes (item->path) +
                 (item->action == DT_PATCH_PUT ? s_encoded_bytes (item->value) : 0);
    }
    return NULL;
}

static uint8_t *s_put_body (uint8_t *place, dt_bytes_t path, const dt_patch_t *patch,
                            const uint64_t *digest)
{
    place = client_put_bytes (msgpack_put_array (place, 4), path);
    place = client_put_bytes (place, patch->message);
    if (digest) {
        place = msgpack_put_uint (place, *digest);
    } else if (patch->if_unchanged) {
        place = msgpack_put_uint (msgpack_put_array (place, 2), patch->read_index);
        place = msgpack_put_uint (place, patch->read_count);
    } else {
        place = msgpack_put_nil (place);
    }
    place = msgpack_put_array (place, (uint32_t) patch->count);
    for (size_t i = 0; i < patch->count; i++) {
        const dt_patch_item_t *item = &patch->items[i];
        place = msgpack_put_array (place, item->action == DT_PATCH_PUT ? 3 : 2);
        place = client_put_bytes (msgpack_put_uint (place, item->action), item->path);
        if (item->action == DT_PATCH_PUT) {
            place = client_put_bytes (place, item->value);
        }
    }
    return place;
}

// `digest` may be NULL.
static int s_send (dt_client_t *self, dt_bytes_t path, const dt_patch_t *patch,
                   const uint64_t *digest, const dt_call_options_t *options,
                   dt_callback_t *callback, void *user)
{
    if (!patch || (patch->count > 0 && !patch->items) || !client_bytes_valid (path) ||
        !client_bytes_valid (patch->message)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    if (patch->message.bytes > DT_PATCH_MESSAGE_BYTES_MAX) {
        return client_refuse (DT_INVALID, "the message of a patch is longer than 1024 bytes");
    }
    size_t room = 4 * MSGPACK_HEADER_BYTES_MAX + client_room (path) + client_room (patch->message);
    const char *invalid =
        client_flags (options) ? "a patch takes no flags" : s_measure (patch, &room);
    if (invalid) {
        return client_refuse (DT_INVALID, invalid);
    }
    client_call_t call = {DT_OPERATION_PATCH, SLOT_WRITE, options, callback, user, {0}};
    client_route_call (self, &call, path);
    client_request_t request;
    uint8_t *place;
    const int rc = client_request_begin (&request, self, &call, room, &place);
    if (rc == 0) {
        client_request_end (&request, &call, s_put_body (place, path, patch, digest));
    }
    return rc;
}

int dt_client_patch_async (dt_client_t *self, dt_bytes_t path, const dt_patch_t *patch,
                           const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    return s_send (self, path, patch, NULL, options, callback, user);
}

int dt_client_patch (dt_client_t *self, dt_bytes_t path, const dt_patch_t *patch,
                     const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_patch_async, path, patch, options);
}

uint64_t dt_patch_digest (dt_bytes_t path, const dt_node_t *node)
{
    return protocol_patch_digest (path.data, path.bytes, node->meta.modify_index, node->value.data,
                                  node->value.bytes);
}

int dt_client_patch_if_async (dt_client_t *self, dt_bytes_t path, const dt_patch_t *patch,
                              uint64_t digest, const dt_call_options_t *options,
                              dt_callback_t *callback, void *user)
{
    return s_send (self, path, patch, &digest, options, callback, user);
}

int dt_client_patch_if (dt_client_t *self, dt_bytes_t path, const dt_patch_t *patch,
                        uint64_t digest, const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_patch_if_async, path, patch, digest, options);
}

bool dt_result_patch_failed (const dt_result_t *result, size_t *item)
{
    if (!result || result->operation != DT_OPERATION_PATCH || result->code == DT_FENCED ||
        result->body.bytes == 0) {
        return false;
    }
    msgpack_cursor_t cursor = client_cursor_of (result);
    const uint64_t number = msgpack_cursor_uint_max (&cursor, DT_PATCH_ITEMS_MAX);
    if (!msgpack_cursor_finished (&cursor)) {
        return false;
    }
    *item = (size_t) number;
    return true;
}
