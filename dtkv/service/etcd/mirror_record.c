#include "dtkv/service/etcd/mirror_record.h"

#include <stdlib.h>

#include <sodium.h>

#include "base/dt_memory.h"

enum { S_CAPACITY_MIN = 64 };

// The entry with this hash, or the free place for it.
static mirror_entry_t *s_find (const mirror_record_t *self, const uint64_t key[2])
{
    for (size_t at = key[0] % self->capacity;; at = (at + 1) % self->capacity) {
        mirror_entry_t *entry = &self->entries[at];
        if (entry->state == MIRROR_ENTRY_FREE ||
            (entry->key[0] == key[0] && entry->key[1] == key[1])) {
            return entry;
        }
    }
}

// Move to a table that is half full, and leave the absent keys behind.
static void s_rebuild (mirror_record_t *self)
{
    mirror_entry_t *old = self->entries;
    const size_t old_capacity = self->capacity;
    if (old_capacity == 0) {
        randombytes_buf (self->seed, sizeof self->seed);
    }
    self->used = 0;
    for (size_t i = 0; i < old_capacity; i++) {
        self->used += old[i].state > MIRROR_ENTRY_ABSENT;
    }
    self->capacity = 2 * self->used + S_CAPACITY_MIN;
    self->entries = dt_zalloc (self->capacity, sizeof *self->entries);
    for (size_t i = 0; i < old_capacity; i++) {
        if (old[i].state > MIRROR_ENTRY_ABSENT) {
            *s_find (self, old[i].key) = old[i];
        }
    }
    free (old);
}

mirror_entry_t *mirror_record_entry (mirror_record_t *self, ProtobufCBinaryData key)
{
    uint64_t hash[2];
    if (self->used >= self->capacity / 4 * 3) {
        s_rebuild (self);
    }
    crypto_shorthash_siphashx24 ((uint8_t *) hash, key.data, key.len, self->seed);
    mirror_entry_t *entry = s_find (self, hash);
    if (entry->state == MIRROR_ENTRY_FREE) {
        *entry = (mirror_entry_t){.key = {hash[0], hash[1]}, .state = MIRROR_ENTRY_ABSENT};
        self->used++;
    }
    entry->sweeps = self->sweeps;
    return entry;
}

uint64_t mirror_record_count (const mirror_record_t *self)
{
    uint64_t count = 0;
    for (size_t i = 0; i < self->capacity; i++) {
        count += self->entries[i].state == MIRROR_ENTRY_PRESENT;
    }
    return count;
}

uint64_t mirror_record_hash (mirror_record_t *self, ProtobufCBinaryData value)
{
    uint64_t hash = 0;
    if (self->capacity == 0) {
        s_rebuild (self);
    }
    if (value.len > 0) {
        crypto_shorthash_siphash24 ((uint8_t *) &hash, value.data, value.len, self->seed);
    }
    return hash;
}

void mirror_record_end_sweep (mirror_record_t *self)
{
    for (size_t i = 0; i < self->capacity; i++) {
        mirror_entry_t *entry = &self->entries[i];
        if (entry->state != MIRROR_ENTRY_FREE && entry->sweeps != self->sweeps) {
            entry->state = MIRROR_ENTRY_ABSENT;
            entry->lease = 0;
        }
    }
}

void mirror_record_forget_left (mirror_record_t *self, const mirror_leases_t *leases)
{
    for (size_t i = 0; i < self->capacity; i++) {
        mirror_entry_t *entry = &self->entries[i];
        if (entry->state == MIRROR_ENTRY_LEFT && !mirror_lease_may_live (leases, entry->lease)) {
            entry->state = MIRROR_ENTRY_ABSENT;
            entry->lease = 0;
        }
    }
}

void mirror_record_deinit (mirror_record_t *self)
{
    free (self->entries);
    *self = (mirror_record_t){0};
}
