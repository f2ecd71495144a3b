#include "dtkv/core/modules/quotas/dtkv_remote.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_codec.h"
#include "transport/protocol/protocol_quota.h"

enum { USAGE_ELEMENTS = 4, BOUND_ELEMENTS = 4 }; // A bound has both.

static uint64_t s_add (uint64_t one, uint64_t other)
{
    dt_assert (one <= DTKV_USED_MAX);
    dt_assert (other <= DTKV_USED_MAX);
    return one + other < DTKV_USED_MAX ? one + other : DTKV_USED_MAX;
}

dtkv_used_t dtkv_used_add (dtkv_used_t one, dtkv_used_t other)
{
    return (dtkv_used_t){s_add (one.keys, other.keys), s_add (one.bytes, other.bytes),
                         s_add (one.disk, other.disk)};
}

int dtkv_link_compare (const dtkv_link_t *one, const dtkv_link_t *other)
{
    if (one->kind != other->kind) {
        return one->kind < other->kind ? -1 : 1;
    }
    const int order =
        dtkv_path_compare (one->path.data, one->path.bytes, other->path.data, other->path.bytes);
    return order ? order : (one->group > other->group) - (one->group < other->group);
}

// The length of the array tells a bound from a usage. Returns the kind.
static dtkv_link_kind_t s_remote (msgpack_codec_t codec, dtkv_remote_t *self, uint32_t optional)
{
    uint32_t rest = msgpack_codec_enter (codec, USAGE_ELEMENTS, optional);
    msgpack_codec_u32 (codec, &self->link.group);
    msgpack_codec_bin (codec, &self->link.path);
    msgpack_codec_u64 (codec, &self->used.keys);
    msgpack_codec_u64 (codec, &self->used.bytes);
    const bool is_bound = msgpack_codec_take (&rest, BOUND_ELEMENTS);
    if (is_bound) {
        msgpack_codec_u32 (codec, &self->home);
        msgpack_codec_bin (codec, &self->quota_path);
        msgpack_codec_u64 (codec, &self->keys_max);
        msgpack_codec_u64 (codec, &self->bytes_max);
    }
    if (msgpack_codec_take (&rest, 1 + is_bound)) {
        msgpack_codec_u64 (codec, &self->used.disk);
        if (is_bound) {
            msgpack_codec_u64 (codec, &self->disk_max);
        }
    }
    msgpack_codec_require (codec, rest == 0);
    return is_bound ? DTKV_LINK_BOUND : DTKV_LINK_USAGE;
}

void dtkv_remote_write (const dtkv_remote_t *self, dt_buffer_t *out)
{
    const uint32_t optional = self->link.kind == DTKV_LINK_BOUND
                                  ? BOUND_ELEMENTS + 2 * (self->disk_max != PROTOCOL_QUOTA_NONE)
                                  : self->used.disk > 0;
    (void) s_remote (msgpack_writing (out), (dtkv_remote_t *) self, optional);
}

static bool s_read (msgpack_cursor_t *cursor, dtkv_remote_t *record)
{
    *record = (dtkv_remote_t){.disk_max = PROTOCOL_QUOTA_NONE};
    dtkv_link_t *link = &record->link;
    link->kind = s_remote ((msgpack_codec_t){.in = cursor}, record, 0);
    record->disk_max = link->kind == DTKV_LINK_BOUND ? record->disk_max : 0;
    return cursor->rc == 0 && record->used.keys <= DTKV_USED_MAX &&
           record->used.bytes <= DTKV_USED_MAX && record->used.disk <= DTKV_USED_MAX &&
           link->group != 0 && link->path.bytes > record->quota_path.bytes &&
           dtkv_path_is_below (link->path.data, link->path.bytes, record->quota_path.data,
                               record->quota_path.bytes);
}

// A mount point has one usage, but a bound for each quota above it.
static bool s_follows (const dtkv_remote_t *before, const dtkv_remote_t *record)
{
    const int order = dtkv_link_compare (&before->link, &record->link);
    return order < 0 || (order == 0 && record->link.kind == DTKV_LINK_BOUND);
}

bool dtkv_remotes_read (dtkv_remotes_t *self, const void *data, size_t bytes)
{
    dtkv_remotes_t read = {0};
    dt_buffer_append (&read.encoded, data, bytes);
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, read.encoded.data, bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        if ((read.count & (read.count - 1)) == 0) {
            read.items =
                dt_realloc (read.items, (2 * (size_t) read.count + 1) * sizeof *read.items);
        }
        dtkv_remote_t *record = &read.items[read.count++];
        if (!s_read (&cursor, record) || (read.count > 1 && !s_follows (record - 1, record))) {
            dtkv_remotes_deinit (&read);
            return false;
        }
    }
    dtkv_remotes_deinit (self);
    *self = read;
    return true;
}

void dtkv_remotes_deinit (dtkv_remotes_t *self)
{
    dt_buffer_deinit (&self->encoded);
    free (self->items);
    *self = (dtkv_remotes_t){0};
}

static void s_destroy (void *records)
{
    dtkv_remotes_deinit (records);
    free (records);
}

void dtkv_links_deinit (dtkv_links_t *self)
{
    dt_ranked_deinit (&self->items, s_destroy);
    *self = (dtkv_links_t){0};
}

static bool s_is_not_after (const void *item, const void *link)
{
    return dtkv_link_compare (&((const dtkv_remotes_t *) item)->items->link, link) <= 0;
}

// *end is set to the position after the link.
static dtkv_remotes_t *s_find (const dtkv_links_t *self, const dtkv_link_t *link, size_t *end)
{
    void *last;
    *end = dt_ranked_search (&self->items, s_is_not_after, link, &last);
    dtkv_remotes_t *records = last;
    return records && dtkv_link_compare (&records->items->link, link) == 0 ? records : NULL;
}

const dtkv_remotes_t *dtkv_links_find (const dtkv_links_t *self, const dtkv_link_t *link)
{
    return s_find (self, link, &(size_t){0});
}

// `sign` is 1 or -1. The sums wrap around.
static void s_account (dtkv_links_t *self, const dtkv_remotes_t *records, int64_t sign)
{
    const dt_buffer_t *encoded = &records->encoded;
    self->count += (uint32_t) sign;
    self->bytes += (uint64_t) sign * encoded->bytes;
    self->memory += (uint64_t) sign * (DT_RANKED_ITEM_MEMORY + sizeof *records + encoded->capacity +
                                       records->count * sizeof *records->items);
    self->hashes += (uint64_t) sign * dt_hash64 (encoded->data, encoded->bytes, 0);
    self->digest = 0;
}

const dtkv_remotes_t *dtkv_links_put (dtkv_links_t *self, const dtkv_remote_t *first,
                                      uint32_t count)
{
    size_t at;
    dtkv_remotes_t *records = s_find (self, &first->link, &at);
    if (records) {
        s_account (self, records, -1);
        s_destroy (dt_ranked_remove (&self->items, --at));
    }
    if (count == 0) {
        return NULL;
    }
    dt_buffer_t encoded = {0};
    for (uint32_t i = 0; i < count; i++) {
        dtkv_remote_write (&first[i], &encoded);
    }
    records = dt_zalloc (1, sizeof *records);
    const bool is_sound = dtkv_remotes_read (records, encoded.data, encoded.bytes);
    dt_assert (is_sound);
    dt_buffer_deinit (&encoded);
    dt_ranked_insert (&self->items, at, records);
    s_account (self, records, 1);
    return records;
}

void dtkv_links_write (const dtkv_links_t *self, dt_buffer_t *out)
{
    for (uint32_t i = 0; i < self->count; i++) {
        const dtkv_remotes_t *records = dt_ranked_at (&self->items, i);
        dt_buffer_append (out, records->encoded.data, records->encoded.bytes);
    }
}

// As far as older versions can hold the records, this is their digest.
uint64_t dtkv_links_digest (dtkv_links_t *self)
{
    if (self->count == 0 || self->bytes > DTKV_REMOTE_BYTES_MAX) {
        return self->hashes;
    }
    if (self->digest == 0) {
        dt_buffer_t all = {0};
        dtkv_links_write (self, &all);
        self->digest = dt_hash64 (all.data, all.bytes, 0);
        dt_buffer_deinit (&all);
    }
    return self->digest;
}
