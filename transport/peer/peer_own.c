#include "transport/peer/peer_own.h"

#include <string.h>

#include "base/dt_assert.h"

enum { OWN_ELEMENTS = 6 };

static bool s_is (const char *endpoint, const char *other)
{
    return *endpoint && strcmp (endpoint, other) == 0;
}

static const char *s_either (const char *first, const char *second)
{
    return *first ? first : second;
}

// The addresses that the settings suggest, if nothing else is known.
static peer_address_t s_suggested (const peer_own_settings_t *settings)
{
    const peer_address_t *named = &settings->named;
    const peer_address_t *listening = &settings->listening;
    return peer_address_of (
        s_either (settings->advertised.peer, s_either (named->peer, listening->peer)),
        s_either (settings->advertised.service, s_either (named->service, listening->service)));
}

// Make `next` the announcement. Advertised addresses have the last word.
static void s_announce (peer_own_t *self, peer_announcement_t *next)
{
    const peer_announcement_t *before = &self->announcement;
    const peer_address_t *advertised = &self->settings.advertised;
    peer_announcement_move (next, PEER_FOR_NODES, advertised->peer);
    peer_announcement_move (next, PEER_FOR_CLIENTS, advertised->service);
    next->is_advertised[PEER_FOR_NODES] = *advertised->peer != 0;
    next->is_advertised[PEER_FOR_CLIENTS] = *advertised->service != 0;
    dt_assert (next->serial == before->serial);
    next->serial += !peer_announcement_equals (next, before);
    self->has_moved |= !peer_address_equals (&next->address, &before->address);
    self->has_listened = s_is (next->address.peer, self->settings.listening.peer) ||
                         (self->has_listened && s_is (next->address.peer, before->address.peer));
    self->announcement = *next;
}

void peer_own_init (peer_own_t *self, uint32_t node_id, uint64_t directory_id,
                    const peer_own_settings_t *settings)
{
    peer_announcement_t first = {
        .node_id = node_id, .directory_id = directory_id, .address = s_suggested (settings)};
    *self = (peer_own_t){.announcement = first, .settings = *settings};
    s_announce (self, &first);
}

// Whether `members` names an address that the node has left, and on which it does not listen again.
static bool s_is_named_outdated (const peer_own_t *self)
{
    const char *named = self->settings.named.peer;
    const char *listening = self->settings.listening.peer;
    return *listening && !s_is (named, listening) &&
           peer_announcement_has_left (&self->announcement, PEER_FOR_NODES, named);
}

void peer_own_restart (peer_own_t *self, const peer_own_settings_t *settings)
{
    const peer_own_settings_t before = self->settings;
    const peer_address_t suggested = s_suggested (settings);
    peer_announcement_t next = self->announcement;
    self->settings = *settings;
    if (!peer_address_equals (&before.named, &settings->named) && !s_is_named_outdated (self)) {
        peer_announcement_move (&next, PEER_FOR_NODES, settings->named.peer);
        peer_announcement_move (&next, PEER_FOR_CLIENTS, settings->named.service);
    }
    if (s_is (next.address.service, before.listening.service)) {
        peer_announcement_move (&next, PEER_FOR_CLIENTS, settings->listening.service);
    }
    if (!*next.address.peer || *before.advertised.peer) {
        peer_announcement_move (&next, PEER_FOR_NODES, suggested.peer);
    }
    if (!*next.address.service || *before.advertised.service) {
        peer_announcement_move (&next, PEER_FOR_CLIENTS, suggested.service);
    }
    // A host name or a proxy in `members` is expected to follow the node, however long that takes.
    const bool is_route_named = !self->has_listened && s_is (next.address.peer, before.named.peer);
    if (self->route == PEER_ROUTE_PROXIED && !is_route_named &&
        !s_is (before.listening.peer, settings->listening.peer)) {
        self->route = PEER_ROUTE_UNKNOWN;
    }
    s_announce (self, &next);
}

// The service address that belongs to the peer address at which the node was reached.
static const char *s_service_beside (const peer_own_t *self, const peer_address_t *reached)
{
    const peer_address_t *listening = &self->settings.listening;
    const peer_address_t *named = &self->settings.named;
    if (s_is (reached->peer, listening->peer) && *listening->service) {
        return listening->service;
    }
    return s_is (reached->peer, named->peer) ? named->service : reached->service;
}

// If the node has once had the peer address of a record, it has also known its own service address
// then. Any other one in that record is the operator's, such as that of a load balancer.
static void s_leave_failed (const peer_own_t *self, const peer_address_t *failed,
                            peer_announcement_t *next)
{
    const peer_announcement_t *before = &self->announcement;
    const bool was_own = s_is (failed->peer, before->address.peer) ||
                         peer_announcement_has_left (before, PEER_FOR_NODES, failed->peer);
    peer_announcement_leave (next, PEER_FOR_NODES, failed->peer);
    if (*next->address.service && (!was_own || !*before->address.service)) {
        peer_announcement_leave (next, PEER_FOR_CLIENTS, failed->service);
    }
}

void peer_own_hear (peer_own_t *self, const peer_reach_t *reach)
{
    const char *reached = reach->reached.peer;
    const char *listening = self->settings.listening.peer;
    const bool is_direct = s_is (reached, listening);
    // A proxy that is down for a while must not lose its place to the address behind it.
    if (!*reached || (is_direct && self->route == PEER_ROUTE_PROXIED)) {
        return;
    }
    if (*listening) {
        self->route = is_direct ? PEER_ROUTE_DIRECT : PEER_ROUTE_PROXIED;
    }
    peer_announcement_t next = self->announcement;
    const bool is_elsewhere = !s_is (reached, next.address.peer);
    const bool has_evidence = *reach->failed.peer || (is_direct && self->has_listened);
    // Two nodes may see different networks, so the address must not follow every report.
    if (!has_evidence ||
        (is_elsewhere && (self->has_adopted || next.is_advertised[PEER_FOR_NODES]))) {
        return;
    }
    if (is_elsewhere) {
        self->has_adopted = true;
        peer_announcement_move (&next, PEER_FOR_NODES, reached);
        peer_announcement_move (&next, PEER_FOR_CLIENTS, s_service_beside (self, &reach->reached));
    }
    s_leave_failed (self, &reach->failed, &next);
    s_announce (self, &next);
}

void peer_own_recall (peer_own_t *self, const peer_announcement_t *known)
{
    const peer_announcement_t stored = self->announcement;
    if (known->directory_id != stored.directory_id || known->serial < stored.serial ||
        peer_announcement_equals (known, &stored)) {
        return;
    }
    // The next serial settles which of two announcements with the same one counts.
    self->announcement = *known;
    self->announcement.serial++;
    self->has_listened &= s_is (known->address.peer, stored.address.peer);
    peer_announcement_t next = self->announcement;
    if (self->has_moved) {
        peer_announcement_move (&next, PEER_FOR_NODES, stored.address.peer);
        peer_announcement_move (&next, PEER_FOR_CLIENTS, stored.address.service);
    }
    s_announce (self, &next);
    dt_assert (self->announcement.serial > known->serial);
}

void peer_own_offer (const peer_own_t *self, bool is_early,
                     char offers[PEER_OFFERS][PEER_ADDRESS_BYTES])
{
    const peer_own_settings_t *settings = &self->settings;
    const char *all[PEER_OFFERS] = {settings->listening.peer, self->announcement.address.peer,
                                    s_is_named_outdated (self) ? "" : settings->named.peer};
    const bool hides_listening =
        self->route == PEER_ROUTE_PROXIED ||
        (self->route == PEER_ROUTE_UNKNOWN && is_early && !s_is (settings->named.peer, all[0]));
    for (size_t i = 0; i < PEER_OFFERS; i++) {
        const char *offer = hides_listening && s_is (all[i], all[0]) ? "" : all[i];
        offer = s_either (settings->advertised.peer, offer);
        memcpy (offers[i], offer, strlen (offer) + 1);
    }
}

peer_address_t peer_own_guess (const peer_own_t *self)
{
    const peer_address_t *address = &self->announcement.address;
    const peer_own_settings_t *settings = &self->settings;
    if (!self->has_listened || *settings->advertised.peer) {
        return *address;
    }
    if (self->route == PEER_ROUTE_PROXIED && !s_is (address->peer, settings->named.peer)) {
        return peer_address_of (NULL, settings->advertised.service);
    }
    return peer_address_of (s_either (settings->listening.peer, address->peer), address->service);
}

static void s_own (msgpack_codec_t codec, peer_own_t *self, uint32_t *route)
{
    msgpack_codec_exactly (codec, OWN_ELEMENTS);
    peer_announcement_codec (codec, &self->announcement);
    peer_address_codec (codec, &self->settings.advertised);
    peer_address_codec (codec, &self->settings.named);
    peer_address_codec (codec, &self->settings.listening);
    msgpack_codec_u32 (codec, route);
    msgpack_codec_require (codec, *route <= PEER_ROUTE_PROXIED);
    msgpack_codec_bool (codec, &self->has_listened);
}

void peer_own_write (const peer_own_t *self, dt_buffer_t *out)
{
    s_own (msgpack_writing (out), (peer_own_t *) self, &(uint32_t){self->route});
}

void peer_own_read (peer_own_t *self, msgpack_cursor_t *cursor)
{
    uint32_t route;
    *self = (peer_own_t){0};
    s_own ((msgpack_codec_t){.in = cursor}, self, &route);
    self->route = (peer_route_t) route;
}
