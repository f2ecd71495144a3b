#include "transport/peer/peer_address.h"

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_endpoint.h"

enum {
    ADDRESS_ELEMENTS = 2,
    ANNOUNCEMENT_ELEMENTS = 7,
    WHEREABOUTS_ELEMENTS = 5,
    SKIP_DEPTH = 3,

    // The first addresses are never forgotten, because settings and founding records keep them.
    LEFT_FIRST = 4,
};

static void s_copy (char *to, const char *from)
{
    const size_t bytes = from ? strlen (from) : PEER_ADDRESS_BYTES;
    if (bytes < PEER_ADDRESS_BYTES) {
        memmove (to, from, bytes + 1);
    }
}

peer_address_t peer_address_of (const char *peer, const char *service)
{
    peer_address_t address = {{0}, {0}};
    s_copy (address.peer, peer);
    s_copy (address.service, service);
    return address;
}

bool peer_address_equals (const peer_address_t *self, const peer_address_t *other)
{
    return strcmp (self->peer, other->peer) == 0 && strcmp (self->service, other->service) == 0;
}

// --- the rule ------------------------------------------------------------------------------------

static const char *s_present (const peer_announcement_t *self, peer_purpose_t purpose)
{
    return purpose == PEER_FOR_NODES ? self->address.peer : self->address.service;
}

static uint64_t s_hash (peer_purpose_t purpose, const char *endpoint)
{
    return dt_hash64 (endpoint, strlen (endpoint), purpose);
}

// left_count if the hash is not listed.
static uint32_t s_place (const peer_announcement_t *self, uint64_t hash)
{
    uint32_t place = 0;
    while (place < self->left_count && self->left[place] != hash) {
        place++;
    }
    return place;
}

static void s_forget (peer_announcement_t *self, uint32_t place)
{
    if (place < self->left_count) {
        self->left_count--;
        memmove (self->left + place, self->left + place + 1,
                 (self->left_count - place) * sizeof *self->left);
    }
}

bool peer_announcement_has_left (const peer_announcement_t *self, peer_purpose_t purpose,
                                 const char *endpoint)
{
    return self->left_count > 0 && s_place (self, s_hash (purpose, endpoint)) < self->left_count;
}

const char *peer_announcement_resolve (const peer_announcement_t *self, peer_purpose_t purpose,
                                       const char *recorded)
{
    const char *present = s_present (self, purpose);
    const bool is_replaced =
        *recorded && *present &&
        (self->is_advertised[purpose] || peer_announcement_has_left (self, purpose, recorded));
    return is_replaced ? present : recorded;
}

bool peer_announcement_apply (const peer_announcement_t *self, char *peer, char *service)
{
    const char *new_peer = peer_announcement_resolve (self, PEER_FOR_NODES, peer);
    const char *new_service = peer_announcement_resolve (self, PEER_FOR_CLIENTS, service);
    const bool differs = strcmp (peer, new_peer) != 0 || strcmp (service, new_service) != 0;
    s_copy (peer, new_peer);
    s_copy (service, new_service);
    return differs;
}

void peer_announcement_leave (peer_announcement_t *self, peer_purpose_t purpose,
                              const char *endpoint)
{
    if (!*endpoint || strcmp (endpoint, s_present (self, purpose)) == 0 ||
        peer_announcement_has_left (self, purpose, endpoint)) {
        return;
    }
    if (self->left_count == PEER_LEFT_MAX) {
        s_forget (self, LEFT_FIRST);
    }
    self->left[self->left_count++] = s_hash (purpose, endpoint);
}

void peer_announcement_move (peer_announcement_t *self, peer_purpose_t purpose,
                             const char *endpoint)
{
    dt_assert (self);
    if (!*endpoint) {
        return;
    }
    char before[PEER_ADDRESS_BYTES] = "";
    s_copy (before, s_present (self, purpose));
    s_copy (purpose == PEER_FOR_NODES ? self->address.peer : self->address.service, endpoint);
    s_forget (self, s_place (self, s_hash (purpose, endpoint)));
    peer_announcement_leave (self, purpose, before);
    dt_assert (!peer_announcement_has_left (self, purpose, s_present (self, purpose)));
}

bool peer_announcement_equals (const peer_announcement_t *self, const peer_announcement_t *other)
{
    return self->directory_id == other->directory_id && self->serial == other->serial &&
           peer_address_equals (&self->address, &other->address) &&
           memcmp (self->is_advertised, other->is_advertised, sizeof self->is_advertised) == 0 &&
           self->left_count == other->left_count &&
           memcmp (self->left, other->left, self->left_count * sizeof *self->left) == 0;
}

// --- bytes ---------------------------------------------------------------------------------------

// Returns how many elements a later version has added.
static uint32_t s_open (msgpack_cursor_t *cursor, uint32_t known)
{
    const uint32_t count = msgpack_cursor_array (cursor);
    if (count < known) {
        msgpack_cursor_fail (cursor);
        return 0;
    }
    return count - known;
}

static void s_skip (msgpack_cursor_t *cursor, uint32_t count)
{
    for (uint32_t i = 0; i < count && cursor->rc == 0; i++) {
        msgpack_cursor_skip (cursor, SKIP_DEPTH);
    }
}

static void s_read_endpoint (char *endpoint, msgpack_cursor_t *cursor)
{
    *endpoint = 0;
    protocol_text_read (cursor, endpoint, PEER_ADDRESS_BYTES);
    if (*endpoint && !protocol_endpoint_is_address (endpoint, strlen (endpoint))) {
        msgpack_cursor_fail (cursor);
    }
}

// A record of an old release may hold anything, and must not make the whole message unreadable.
static void s_write_endpoint (const char *endpoint, dt_buffer_t *out)
{
    const bool is_address = protocol_endpoint_is_address (endpoint, strlen (endpoint));
    msgpack_write_text (out, is_address ? endpoint : "");
}

void peer_address_write (const peer_address_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, ADDRESS_ELEMENTS);
    s_write_endpoint (self->peer, out);
    s_write_endpoint (self->service, out);
}

void peer_address_read (peer_address_t *self, msgpack_cursor_t *cursor)
{
    const uint32_t more = s_open (cursor, ADDRESS_ELEMENTS);
    s_read_endpoint (self->peer, cursor);
    s_read_endpoint (self->service, cursor);
    s_skip (cursor, more);
}

void peer_announcement_write (const peer_announcement_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, ANNOUNCEMENT_ELEMENTS);
    msgpack_write_uint (out, self->node_id);
    msgpack_write_uint (out, self->directory_id);
    msgpack_write_uint (out, self->serial);
    peer_address_write (&self->address, out);
    msgpack_write_bool (out, self->is_advertised[PEER_FOR_NODES]);
    msgpack_write_bool (out, self->is_advertised[PEER_FOR_CLIENTS]);
    msgpack_write_array (out, self->left_count);
    for (uint32_t i = 0; i < self->left_count; i++) {
        msgpack_write_uint (out, self->left[i]);
    }
}

void peer_announcement_read (peer_announcement_t *self, msgpack_cursor_t *cursor)
{
    *self = (peer_announcement_t){0};
    const uint32_t more = s_open (cursor, ANNOUNCEMENT_ELEMENTS);
    self->node_id = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    self->directory_id = msgpack_cursor_uint (cursor);
    self->serial = msgpack_cursor_uint_max (cursor, INT64_MAX);
    peer_address_read (&self->address, cursor);
    self->is_advertised[PEER_FOR_NODES] = msgpack_cursor_bool (cursor);
    self->is_advertised[PEER_FOR_CLIENTS] = msgpack_cursor_bool (cursor);
    const uint32_t count = msgpack_cursor_array (cursor);
    if (count > PEER_LEFT_MAX || self->node_id == 0) {
        msgpack_cursor_fail (cursor);
    }
    while (cursor->rc == 0 && self->left_count < count) {
        self->left[self->left_count++] = msgpack_cursor_uint (cursor);
    }
    s_skip (cursor, more);
}

void peer_whereabouts_write (const peer_whereabouts_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, WHEREABOUTS_ELEMENTS);
    msgpack_write_uint (out, self->directory_id);
    msgpack_write_array (out, PEER_OFFERS);
    for (size_t i = 0; i < PEER_OFFERS; i++) {
        s_write_endpoint (self->offers[i], out);
    }
    msgpack_write_uint (out, self->reach.boot_id);
    peer_address_write (&self->reach.reached, out);
    peer_address_write (&self->reach.failed, out);
}

void peer_whereabouts_read (peer_whereabouts_t *self, msgpack_cursor_t *cursor)
{
    *self = (peer_whereabouts_t){0};
    const uint32_t more = s_open (cursor, WHEREABOUTS_ELEMENTS);
    self->directory_id = msgpack_cursor_uint (cursor);
    const uint32_t more_offers = s_open (cursor, PEER_OFFERS);
    for (size_t i = 0; i < PEER_OFFERS; i++) {
        s_read_endpoint (self->offers[i], cursor);
    }
    s_skip (cursor, more_offers);
    self->reach.boot_id = msgpack_cursor_uint (cursor);
    peer_address_read (&self->reach.reached, cursor);
    peer_address_read (&self->reach.failed, cursor);
    s_skip (cursor, more);
}
