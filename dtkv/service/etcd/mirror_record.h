// mirror_record - remembers what the mirror has last written to each key of the destination.
//
// When the two sides differ in a key, this tells which of them has changed it. The record holds hashes
// instead of keys and values, so every key takes the same small amount of memory.

#ifndef MIRROR_RECORD_H
#define MIRROR_RECORD_H

#include "dtkv/service/etcd/mirror_lease.h"

typedef enum {
    MIRROR_ENTRY_FREE,    // An unused place in the table.
    MIRROR_ENTRY_ABSENT,  // The mirror has deleted the key, or has never written it.
    MIRROR_ENTRY_PRESENT, // The mirror has written `value` and `lease`.
    MIRROR_ENTRY_LEFT, // Like PRESENT, but the key has expired at the source and was left to its lease.
    // A write of `value` was sent, but was not confirmed. `mod_revision` is the key's before that write.
    MIRROR_ENTRY_UNSURE,
} mirror_entry_state_t;

#define MIRROR_GONE UINT64_MAX // The `value` of a removal that was not confirmed.

typedef struct {
    uint64_t key[2], value; // Hashes.
    int64_t version;      // The source's, if versions are copied. The destination's may be higher.
    int64_t mod_revision; // The destination's.
    int64_t lease;        // 0 unless the key is present or left.
    uint64_t grants;      // How many leases the mirror had granted when it wrote the key.
    uint32_t sweeps;      // The record's count when the entry was last asked for.
    mirror_entry_state_t state;
} mirror_entry_t;

// A zeroed one is empty.
typedef struct {
    mirror_entry_t *entries;
    size_t used, capacity;
    uint32_t sweeps;
    uint8_t seed[16];
} mirror_record_t;

// The entry of a key, which is valid until the next call. An unknown key is absent.
mirror_entry_t *mirror_record_entry (mirror_record_t *self, ProtobufCBinaryData key);

// The number of entries in the state MIRROR_ENTRY_PRESENT.
uint64_t mirror_record_count (const mirror_record_t *self);

uint64_t mirror_record_hash (mirror_record_t *self, ProtobufCBinaryData value);

// Forget all keys that were not asked for since the caller last raised `sweeps`.
void mirror_record_end_sweep (mirror_record_t *self);

// Forget the keys that were left to a lease which has now ended on both sides.
void mirror_record_forget_left (mirror_record_t *self, const mirror_leases_t *leases);

void mirror_record_deinit (mirror_record_t *self);

#endif // MIRROR_RECORD_H
