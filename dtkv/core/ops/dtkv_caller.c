#include "dtkv/core/ops/dtkv_caller.h"

#include <stdlib.h>

#include "dtkv/core/ops/dtkv_definition.h"

void dtkv_caller_deinit (dtkv_caller_t *self)
{
    dt_buffer_deinit (&self->guests);
    dt_buffer_deinit (&self->owners);
}

void dtkv_caller_write (const dtkv_caller_t *self, dt_buffer_t *out)
{
    dtkv_guest_write (&(dtkv_guest_t){.id = self->session, .identity = self->identity}, out);
    const uint64_t *owners = (const void *) self->owners.data;
    msgpack_write_array (out, (uint32_t) (self->owners.bytes / sizeof *owners));
    for (size_t i = 0; i < self->owners.bytes / sizeof *owners; i++) {
        msgpack_write_uint (out, owners[i]);
    }
    size_t count;
    const dtkv_guest_t *guests = dtkv_caller_guests (self, &count);
    for (size_t i = 0; i < count; i++) {
        dtkv_guest_write (&guests[i], out);
    }
}

void dtkv_caller_read (dtkv_caller_t *self, msgpack_slice_t encoded)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (encoded.data, encoded.bytes);
    dtkv_guest_t guest;
    *self = (dtkv_caller_t){0};
    if (!dtkv_guest_next (&guest, &cursor)) {
        return;
    }
    self->session = guest.id;
    self->identity = guest.identity;
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        const uint64_t owner = msgpack_cursor_uint (&cursor);
        dt_buffer_append (&self->owners, &owner, sizeof owner);
    }
    while (dtkv_guest_next (&guest, &cursor)) {
        dt_buffer_append (&self->guests, &guest, sizeof guest);
    }
}

static int s_compare_home_id (const void *key, const void *item)
{
    const uint64_t one = *(const uint64_t *) key;
    const uint64_t other = ((const dtkv_guest_t *) item)->identity.home_id;
    return (one > other) - (one < other);
}

dtkv_guest_t *dtkv_caller_guest (const dtkv_caller_t *self, uint64_t home_id)
{
    size_t count;
    dtkv_guest_t *guests = dtkv_caller_guests (self, &count);
    return count > 0 ? bsearch (&home_id, guests, count, sizeof *guests, s_compare_home_id) : NULL;
}

bool dtkv_guest_represents (const dtkv_session_t *guest, const dtkv_identity_t *identity)
{
    return dtkv_session_is_guest (guest) && guest->identity->home_group == identity->home_group &&
           guest->identity->home_id == identity->home_id &&
           guest->identity->home_opened == identity->home_opened;
}

// A client library has a session in each group, and all of them count as one.
static bool s_is_same_client (dtkv_caller_t *self, const dtkv_session_t *owner,
                              const dtkv_node_t *node)
{
    const uint64_t original = dtkv_session_is_guest (owner) ? owner->identity->home_id : owner->id;
    if (self->identity.client_id < DTKV_CLIENT_ID_MIN || owner->principal != self->principal ||
        original >= DTKV_SESSION_CLIENT_CHOSEN) {
        return false;
    }
    if (dtkv_session_client_id (owner) != 0) {
        return dtkv_session_client_id (owner) == self->identity.client_id;
    }
    if (self->writer == 0) {
        self->unidentified = owner;
    }
    return self->writer != 0 && node->writer == self->writer;
}

bool dtkv_caller_owns (dtkv_caller_t *self, const dtkv_sessions_t *sessions,
                       const dtkv_node_t *node)
{
    const uint64_t id = dtkv_node_lifetime (node).owner;
    const uint64_t *owners = (const void *) self->owners.data;
    for (size_t i = 0; i < self->owners.bytes / sizeof *owners; i++) {
        if (owners[i] == id) {
            return true;
        }
    }
    const dtkv_session_t *owner = self->is_searching ? dtkv_sessions_find (sessions, id, 0) : NULL;
    const bool owns = owner && (dtkv_guest_represents (owner, &self->identity) ||
                                s_is_same_client (self, owner, node));
    if (owns) {
        dt_buffer_append (&self->owners, &id, sizeof id);
    }
    return owns;
}

uint64_t dtkv_place_attaches (const dtkv_place_t *place)
{
    const bool attaches =
        place->operation == PROTOCOL_PUT_ATTACHED || place->operation == PROTOCOL_PUT_IMPORTED;
    return attaches ? place->request->key.session : 0;
}

bool dtkv_place_acquires (const dtkv_place_t *place)
{
    const bool is_temporary =
        place->operation == PROTOCOL_PUT_TEMP || place->operation == PROTOCOL_MKDIR_TEMP;
    return (is_temporary && (place->flags & PROTOCOL_FLAG_OWNED)) ||
           place->operation == PROTOCOL_LOCK || place->operation == PROTOCOL_TAKE;
}
