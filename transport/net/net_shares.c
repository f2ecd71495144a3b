#include "transport/net/net_shares.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

enum { SLOTS_MIN = 16 };

#define SECOND_NS INT64_C (1000000000)

struct net_share {
    uint64_t client; // 0: free
    uint64_t in_flight;
    uint64_t bytes;  // Of its large requests.
    int64_t paid_ns; // up to when its writes have used up what flows in
};

void net_shares_init (net_shares_t *self, const net_share_limits_t *limits)
{
    *self = (net_shares_t){.limits = *limits};
}

void net_shares_deinit (net_shares_t *self)
{
    free (self->slots);
    *self = (net_shares_t){0};
}

static net_share_t *s_slot (const net_shares_t *self, uint64_t client)
{
    uint32_t mask = self->capacity - 1;
    uint32_t at = (uint32_t) dt_hash_mix (client) & mask;
    while (self->slots[at].client && self->slots[at].client != client) {
        at = (at + 1) & mask;
    }
    return &self->slots[at];
}

static bool s_rests (const net_share_t *share, int64_t now_ns)
{
    return share->in_flight == 0 && share->bytes == 0 && share->paid_ns <= now_ns;
}

// Make room for one more, without those that rest.
static void s_rebuild (net_shares_t *self, int64_t now_ns)
{
    net_shares_t old = *self;
    uint32_t busy = 0;
    for (uint32_t i = 0; i < old.capacity; i++) {
        busy += old.slots[i].client && !s_rests (&old.slots[i], now_ns);
    }
    self->capacity = SLOTS_MIN;
    while (self->capacity < 4 * (busy + 1)) {
        self->capacity *= 2;
    }
    self->used = busy;
    self->slots = dt_zalloc (self->capacity, sizeof self->slots[0]);
    for (uint32_t i = 0; i < old.capacity; i++) {
        if (old.slots[i].client && !s_rests (&old.slots[i], now_ns)) {
            *s_slot (self, old.slots[i].client) = old.slots[i];
        }
    }
    free (old.slots);
}

static net_share_t *s_share (net_shares_t *self, uint64_t client, int64_t now_ns)
{
    if (self->capacity > 0 && s_slot (self, client)->client) {
        return s_slot (self, client);
    }
    if (2 * (self->used + 1) > self->capacity) {
        s_rebuild (self, now_ns);
    }
    net_share_t *share = s_slot (self, client);
    self->used++;
    share->client = client;
    return share;
}

net_share_answer_t net_shares_take_within (net_shares_t *self, uint64_t client, bool write,
                                           int64_t now_ns, const net_share_limits_t *limits)
{
    dt_assert (client != 0);
    net_share_t *share = s_share (self, client, now_ns);
    if (limits->in_flight_max > 0 && share->in_flight >= limits->in_flight_max) {
        return NET_SHARE_IN_FLIGHT;
    }
    if (write && limits->writes_max > 0) {
        const int64_t costs_ns = SECOND_NS / (int64_t) limits->writes_max;
        const int64_t paid_ns = share->paid_ns > now_ns ? share->paid_ns : now_ns;
        if (paid_ns + costs_ns > now_ns + SECOND_NS) {
            return NET_SHARE_WRITES;
        }
        share->paid_ns = paid_ns + costs_ns;
    }
    share->in_flight++;
    return NET_SHARE_GRANTED;
}

void net_shares_give_back (net_shares_t *self, uint64_t client, uint64_t requests)
{
    net_share_t *share = self->capacity > 0 ? s_slot (self, client) : NULL;
    if (share && share->client) {
        share->in_flight -= requests < share->in_flight ? requests : share->in_flight;
    }
}

void net_shares_add_bytes (net_shares_t *self, uint64_t client, uint64_t bytes, int64_t now_ns)
{
    dt_assert (client != 0);
    s_share (self, client, now_ns)->bytes += bytes;
    self->bytes += bytes;
}

void net_shares_remove_bytes (net_shares_t *self, uint64_t client, uint64_t bytes)
{
    net_share_t *share = self->capacity > 0 ? s_slot (self, client) : NULL;
    if (share && share->client) {
        bytes = bytes < share->bytes ? bytes : share->bytes;
        share->bytes -= bytes;
        self->bytes -= bytes;
    }
}

net_share_use_t net_shares_use (const net_shares_t *self, uint64_t client, int64_t now_ns)
{
    const net_share_t *share = self->capacity > 0 ? s_slot (self, client) : NULL;
    if (!share || !share->client) {
        return (net_share_use_t){0};
    }
    return (net_share_use_t){share->in_flight, share->bytes,
                             share->paid_ns > now_ns ? share->paid_ns - now_ns : 0};
}

void net_shares_forget (net_shares_t *self)
{
    for (uint32_t i = 0; i < self->capacity; i++) {
        self->slots[i].in_flight = 0;
        self->slots[i].bytes = 0;
    }
    self->bytes = 0;
}
