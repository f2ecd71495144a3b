#include "transport/peer/peer_address.h"

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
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

static bool s_is_address (const char *endpoint)
{
    return protocol_endpoint_is_address (endpoint, strlen (endpoint));
}

// A record of an old release may hold anything, and must not make the whole message unreadable.
static void s_endpoint (msgpack_codec_t codec, char *endpoint)
{
    if (codec.out) {
        msgpack_write_text (codec.out, s_is_address (endpoint) ? endpoint : "");
    } else {
        msgpack_codec_text (codec, endpoint, PEER_ADDRESS_BYTES);
        msgpack_codec_require (codec, !*endpoint || s_is_address (endpoint));
    }
}

void peer_address_codec (msgpack_codec_t codec, peer_address_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, ADDRESS_ELEMENTS, 0);
    s_endpoint (codec, self->peer);
    s_endpoint (codec, self->service);
    msgpack_codec_skip (codec, rest, SKIP_DEPTH);
}

void peer_announcement_codec (msgpack_codec_t codec, peer_announcement_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, ANNOUNCEMENT_ELEMENTS, 0);
    msgpack_codec_u32 (codec, &self->node_id);
    msgpack_codec_u64 (codec, &self->directory_id);
    msgpack_codec_u64 (codec, &self->serial);
    msgpack_codec_require (codec, self->node_id != 0 && self->serial <= INT64_MAX);
    peer_address_codec (codec, &self->address);
    msgpack_codec_bool (codec, &self->is_advertised[PEER_FOR_NODES]);
    msgpack_codec_bool (codec, &self->is_advertised[PEER_FOR_CLIENTS]);
    msgpack_codec_count (codec, &self->left_count, PEER_LEFT_MAX);
    for (uint32_t i = 0; i < self->left_count; i++) {
        msgpack_codec_u64 (codec, &self->left[i]);
    }
    msgpack_codec_skip (codec, rest, SKIP_DEPTH);
}

void peer_announcement_write (const peer_announcement_t *self, dt_buffer_t *out)
{
    peer_announcement_codec (msgpack_writing (out), (peer_announcement_t *) self);
}

void peer_announcement_read (peer_announcement_t *self, msgpack_cursor_t *cursor)
{
    *self = (peer_announcement_t){0};
    peer_announcement_codec ((msgpack_codec_t){.in = cursor}, self);
}

static void s_whereabouts (msgpack_codec_t codec, peer_whereabouts_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, WHEREABOUTS_ELEMENTS, 0);
    msgpack_codec_u64 (codec, &self->directory_id);
    const uint32_t more_offers = msgpack_codec_enter (codec, PEER_OFFERS, 0);
    for (size_t i = 0; i < PEER_OFFERS; i++) {
        s_endpoint (codec, self->offers[i]);
    }
    msgpack_codec_skip (codec, more_offers, SKIP_DEPTH);
    msgpack_codec_u64 (codec, &self->reach.boot_id);
    peer_address_codec (codec, &self->reach.reached);
    peer_address_codec (codec, &self->reach.failed);
    msgpack_codec_skip (codec, rest, SKIP_DEPTH);
}

void peer_whereabouts_write (const peer_whereabouts_t *self, dt_buffer_t *out)
{
    s_whereabouts (msgpack_writing (out), (peer_whereabouts_t *) self);
}

void peer_whereabouts_read (peer_whereabouts_t *self, msgpack_cursor_t *cursor)
{
    *self = (peer_whereabouts_t){0};
    s_whereabouts ((msgpack_codec_t){.in = cursor}, self);
}
