#include "transport/peer/peer_known.h"

#include "base/dt_assert.h"

enum { WHO_KEY_SHIFT = 32 };

static uint8_t s_place (const peer_known_t *self, const curve_key_t *key)
{
    size_t place = PEER_KNOWN_KEYS;
    for (size_t i = 0; i < PEER_KNOWN_KEYS; i++) {
        const peer_known_key_t *known = &self->keys[i];
        if (curve_key_compare (&known->key, key) == 0) {
            return (uint8_t) i;
        }
        // What ends soonest is missed least.
        if (known->groups == 0 &&
            (place == PEER_KNOWN_KEYS || known->until_ns < self->keys[place].until_ns)) {
            place = i;
        }
    }
    return (uint8_t) place;
}

uint8_t peer_known_add (peer_known_t *self, const curve_key_t *key)
{
    uint8_t place = curve_key_is_set (key) ? s_place (self, key) : PEER_KNOWN_KEYS;
    if (place < PEER_KNOWN_KEYS) {
        self->keys[place].key = *key;
        self->keys[place].groups++;
    }
    return place;
}

void peer_known_drop (peer_known_t *self, uint8_t place)
{
    if (place < PEER_KNOWN_KEYS) {
        dt_assert (self->keys[place].groups > 0);
        self->keys[place].groups--;
        self->keys[place].until_ns = INT64_MAX;
        self->keys[place].old_ns = 0;
    }
}

bool peer_known_any (const peer_known_t *self)
{
    for (size_t i = 0; i < PEER_KNOWN_KEYS; i++) {
        if (curve_key_is_set (&self->keys[i].key)) {
            return true;
        }
    }
    return false;
}

bool peer_known_counts (const peer_known_t *self, size_t place, int64_t now_ns)
{
    const peer_known_key_t *known = &self->keys[place];
    return curve_key_is_set (&known->key) && (known->groups > 0 || now_ns < known->until_ns);
}

uint64_t peer_known_who (uint32_t node_id, const curve_key_t *key)
{
    return curve_key_number (key->bytes) >> WHO_KEY_SHIFT << WHO_KEY_SHIFT | node_id;
}

bool peer_known_is_current (const peer_known_t *self, uint64_t who)
{
    for (size_t i = 0; i < PEER_KNOWN_KEYS; i++) {
        const peer_known_key_t *known = &self->keys[i];
        if (known->groups > 0 && peer_known_who ((uint32_t) who, &known->key) == who) {
            return true;
        }
    }
    return false;
}

const curve_key_t *peer_known_key (const peer_known_t *self, uint64_t who)
{
    for (size_t i = 0; i < PEER_KNOWN_KEYS; i++) {
        const curve_key_t *key = &self->keys[i].key;
        if (curve_key_is_set (key) && peer_known_who ((uint32_t) who, key) == who) {
            return key;
        }
    }
    return NULL;
}

uint32_t peer_known_references (const peer_known_t *self)
{
    uint32_t references = 0;
    for (size_t i = 0; i < PEER_KNOWN_KEYS; i++) {
        references += self->keys[i].groups;
    }
    return references;
}

// The node shows a key that groups have: it needs the others no more.
static void s_end_old (peer_known_t *self, int64_t until_ns)
{
    for (size_t i = 0; i < PEER_KNOWN_KEYS; i++) {
        peer_known_key_t *known = &self->keys[i];
        if (known->groups == 0 && known->until_ns == INT64_MAX) {
            known->until_ns = until_ns;
        }
    }
}

peer_known_by_t peer_known_hear (peer_known_t *self, uint64_t who, int64_t late_ns, int64_t now_ns)
{
    peer_known_key_t *by = NULL;
    bool has_current = false;
    for (size_t i = 0; i < PEER_KNOWN_KEYS; i++) {
        peer_known_key_t *known = &self->keys[i];
        has_current = has_current || known->groups > 0;
        if (peer_known_counts (self, i, now_ns) &&
            peer_known_who ((uint32_t) who, &known->key) == who) {
            by = known;
        }
    }
    if (!by) {
        return peer_known_any (self) ? PEER_KNOWN_BY_NONE : PEER_KNOWN_BY_THIS;
    }
    if (by->groups > 0) {
        s_end_old (self, now_ns + late_ns);
        return PEER_KNOWN_BY_THIS;
    }
    by->old_ns = by->old_ns ? by->old_ns : now_ns;
    return has_current && now_ns - by->old_ns >= late_ns ? PEER_KNOWN_BY_OLD : PEER_KNOWN_BY_THIS;
}
