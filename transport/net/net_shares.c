#include "transport/net/net_shares.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

enum { SLOTS_MIN = 16 };

#define SECOND_NS INT64_C (1000000000)

void net_shares_deinit (net_shares_t *self)
{
    free (self->slots);
    *self = (net_shares_t){0};
}

static net_share_t *s_slot (const net_shares_t *self, uint64_t owner)
{
    uint32_t mask = self->capacity - 1;
    uint32_t at = (uint32_t) dt_hash_mix (owner) & mask;
    while (self->slots[at].owner && self->slots[at].owner != owner) {
        at = (at + 1) & mask;
    }
    return &self->slots[at];
}

// A free slot rests too.
static bool s_rests (const net_share_t *share, int64_t now_ns)
{
    bool rests = share->bytes == 0;
    for (int i = 0; i < NET_CLASSES; i++) {
        rests = rests && share->amounts[i] == 0 && share->paid_ns[i] <= now_ns;
    }
    return rests || share->owner == 0;
}

// Make room for one more, without those that rest.
static void s_rebuild (net_shares_t *self, int64_t now_ns)
{
    net_shares_t old = *self;
    uint32_t busy = 0;
    for (uint32_t i = 0; i < old.capacity; i++) {
        busy += !s_rests (&old.slots[i], now_ns);
    }
    self->capacity = SLOTS_MIN;
    while (self->capacity < 4 * (busy + 1)) {
        self->capacity *= 2;
    }
    self->used = busy;
    self->slots = dt_zalloc (self->capacity, sizeof self->slots[0]);
    for (uint32_t i = 0; i < old.capacity; i++) {
        if (!s_rests (&old.slots[i], now_ns)) {
            *s_slot (self, old.slots[i].owner) = old.slots[i];
        }
    }
    free (old.slots);
}

static net_share_t *s_share (net_shares_t *self, uint64_t owner, int64_t now_ns)
{
    dt_assert (owner != 0);
    if (self->capacity > 0 && s_slot (self, owner)->owner) {
        return s_slot (self, owner);
    }
    if (2 * (self->used + 1) > self->capacity) {
        s_rebuild (self, now_ns);
    }
    net_share_t *share = s_slot (self, owner);
    self->used++;
    share->owner = owner;
    return share;
}

const net_share_t *net_shares_find (const net_shares_t *self, uint64_t owner)
{
    static const net_share_t nothing;
    return self->capacity > 0 ? s_slot (self, owner) : &nothing;
}

void net_shares_add (net_shares_t *self, const net_use_t *use, int64_t now_ns)
{
    net_share_t *share = s_share (self, use->owner, now_ns);
    share->amounts[use->of_class] += use->amount;
    share->bytes += use->bytes;
    self->all.amounts[use->of_class] += use->amount;
    self->all.bytes += use->bytes;
    if (use->key != 0 && use->key != use->owner) {
        s_share (self, use->key, now_ns)->amounts[use->of_class] += use->amount;
    }
}

static void s_subtract (uint64_t *own, uint64_t *all, uint64_t amount)
{
    amount = amount < *own ? amount : *own;
    *own -= amount;
    *all -= amount;
}

void net_shares_remove (net_shares_t *self, const net_use_t *use)
{
    if (self->capacity > 0) {
        net_share_t *share = s_slot (self, use->owner);
        s_subtract (&share->amounts[use->of_class], &self->all.amounts[use->of_class], use->amount);
        s_subtract (&share->bytes, &self->all.bytes, use->bytes);
    }
    if (self->capacity > 0 && use->key != 0 && use->key != use->owner) {
        uint64_t *amount = &s_slot (self, use->key)->amounts[use->of_class];
        *amount -= use->amount < *amount ? use->amount : *amount;
    }
}

bool net_shares_pay (net_shares_t *self, uint64_t owner, const net_rate_t *rate, int64_t now_ns)
{
    if (rate->writes_max == 0) {
        return true;
    }
    int64_t *paid_ns = &s_share (self, owner, now_ns)->paid_ns[rate->of_class];
    const int64_t until_ns =
        (*paid_ns > now_ns ? *paid_ns : now_ns) + SECOND_NS / (int64_t) rate->writes_max;
    if (until_ns > now_ns + SECOND_NS + rate->credit_ns) {
        return false;
    }
    *paid_ns = until_ns;
    return true;
}

void net_shares_forget (net_shares_t *self)
{
    for (uint32_t i = 0; i < self->capacity; i++) {
        memset (self->slots[i].amounts, 0, sizeof self->slots[i].amounts);
        self->slots[i].bytes = 0;
    }
    self->all = (net_share_t){0};
}
