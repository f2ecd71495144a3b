#include "dtkv/service/etcd/etcd_db.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/service/etcd/proto/leasepb.pb-c.h"
#include "raft/session/dtkv_path.h"

enum {
    REVISION_BYTES = 17,
    SECTOR_BYTES = 512, // The size of a database is a multiple of this.
};

// It leaves space for adding a margin.
#define REVISION_MAX (INT64_MAX / 2)

struct etcd_db_change {
    uint8_t *key; // Owned.
    size_t key_bytes;
    size_t order;        // Later changes have higher numbers.
    bolt_slice_t record; // The KeyValue. No data if the change is a deletion.
};

// Return `items` with space for one more than `count`. The capacity is the next power of two.
static void *s_grow (void *items, size_t count, size_t item_bytes)
{
    return count & (count - 1) ? items : dt_realloc (items, (count ? 2 * count : 1) * item_bytes);
}

static const char *s_note_revision (etcd_db_t *self, bolt_slice_t encoded)
{
    if (encoded.bytes < REVISION_BYTES || encoded.data[8] != '_') {
        return "a revision is malformed";
    }
    uint64_t revision = 0;
    for (size_t i = 0; i < 8; i++) {
        revision = revision << 8 | encoded.data[i];
    }
    if (revision > REVISION_MAX) {
        return "a revision is too high";
    }
    self->revision = (int64_t) revision > self->revision ? (int64_t) revision : self->revision;
    return NULL;
}

static const char *s_on_change (void *context, bolt_slice_t revision, bolt_slice_t record)
{
    etcd_db_t *self = context;
    const char *why = s_note_revision (self, revision);
    if (why || record.bytes == 0) {
        return why;
    }
    const bool is_deletion =
        revision.bytes == REVISION_BYTES + 1 && revision.data[REVISION_BYTES] == 't';
    Mvccpb__KeyValue *kv = mvccpb__key_value__unpack (NULL, record.bytes, record.data);
    if (!kv || kv->key.len == 0 || revision.bytes != (size_t) REVISION_BYTES + is_deletion) {
        why = "the record of a key is malformed";
    } else {
        self->changes = s_grow (self->changes, self->keys, sizeof *self->changes);
        self->changes[self->keys] = (struct etcd_db_change){
            .key = memcpy (dt_malloc (kv->key.len), kv->key.data, kv->key.len),
            .key_bytes = kv->key.len,
            .order = self->keys,
            .record = is_deletion ? (bolt_slice_t){0} : record,
        };
        self->keys++;
    }
    mvccpb__key_value__free_unpacked (kv, NULL);
    return why;
}

static const char *s_on_lease (void *context, bolt_slice_t key, bolt_slice_t record)
{
    etcd_db_t *self = context;
    (void) key;
    Leasepb__Lease *lease = leasepb__lease__unpack (NULL, record.bytes, record.data);
    const bool is_sound = lease && lease->id != 0 && lease->ttl > 0;
    if (is_sound) {
        self->leases = s_grow (self->leases, self->lease_count, sizeof *self->leases);
        self->leases[self->lease_count++] = (etcd_db_lease_t){lease->id, lease->ttl};
    }
    leasepb__lease__free_unpacked (lease, NULL);
    return is_sound ? NULL : "the record of a lease is malformed";
}

static bool s_is (bolt_slice_t key, const char *name)
{
    return key.bytes == strlen (name) && memcmp (key.data, name, key.bytes) == 0;
}

// If the last change was a deletion and has been compacted, only these pairs know its revision.
static const char *s_on_meta (void *context, bolt_slice_t key, bolt_slice_t value)
{
    return s_is (key, "finishedCompactRev") || s_is (key, "scheduledCompactRev")
               ? s_note_revision (context, value)
               : NULL;
}

static const char *s_on_auth (void *has_auth, bolt_slice_t key, bolt_slice_t value)
{
    *(bool *) has_auth |= s_is (key, "authEnabled") && s_is (value, "\1");
    return NULL;
}

static int s_compare_keys (const struct etcd_db_change *a, const struct etcd_db_change *b)
{
    return dtkv_bytes_compare (a->key, a->key_bytes, b->key, b->key_bytes);
}

static int s_compare (const void *one, const void *other)
{
    const struct etcd_db_change *a = one, *b = other;
    const int order = s_compare_keys (a, b);
    return order ? order : (a->order > b->order) - (a->order < b->order);
}

static void s_keep_latest (etcd_db_t *self)
{
    const size_t count = self->keys;
    if (count > 0) {
        qsort (self->changes, count, sizeof *self->changes, s_compare);
    }
    self->keys = 0;
    for (size_t i = 0; i < count; i++) {
        const struct etcd_db_change *change = &self->changes[i];
        if (change->record.data && (i + 1 == count || s_compare_keys (change, change + 1) != 0)) {
            self->changes[self->keys++] = *change;
        } else {
            free (change->key);
        }
    }
}

// Verify the checksum at the end, if there is one, and take it off.
static const char *s_strip_checksum (bolt_slice_t *file)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    const size_t rest = file->bytes % SECTOR_BYTES;
    if (rest != sizeof hash) {
        return rest == 0 ? NULL : "its end is missing";
    }
    file->bytes -= sizeof hash;
    crypto_hash_sha256 (hash, file->data, file->bytes);
    return memcmp (hash, file->data + file->bytes, sizeof hash) == 0 ? NULL
                                                                     : "its checksum is wrong";
}

const char *etcd_db_init (etcd_db_t *self, bolt_slice_t file)
{
    *self = (etcd_db_t){.revision = 1};
    bolt_t bolt;
    bool has_keys = false;
    const char *why = s_strip_checksum (&file);
    why = why ? why : bolt_open (&bolt, file);
    why = why ? why : bolt_walk (&bolt, "key", &has_keys, s_on_change, self);
    if (!why && !has_keys) {
        why = "it is a database of bbolt, but does not have the keys of etcd 3";
    }
    why = why ? why : bolt_walk (&bolt, "lease", NULL, s_on_lease, self);
    why = why ? why : bolt_walk (&bolt, "meta", NULL, s_on_meta, self);
    why = why ? why : bolt_walk (&bolt, "auth", NULL, s_on_auth, &self->has_auth);
    s_keep_latest (self);
    return why;
}

void etcd_db_deinit (etcd_db_t *self)
{
    for (size_t i = 0; i < self->keys; i++) {
        free (self->changes[i].key);
    }
    free (self->changes);
    free (self->leases);
    *self = (etcd_db_t){0};
}

Mvccpb__KeyValue *etcd_db_key (const etcd_db_t *self, size_t place)
{
    dt_assert (place < self->keys);
    const bolt_slice_t record = self->changes[place].record;
    Mvccpb__KeyValue *kv = mvccpb__key_value__unpack (NULL, record.bytes, record.data);
    dt_assert (kv); // etcd_db_init has unpacked the same bytes.
    return kv;
}
