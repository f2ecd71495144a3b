#include "dtkv/core/modules/quotas/dtkv_remote.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_quota.h"

enum { USAGE_ELEMENTS = 4, BOUND_ELEMENTS = 8 };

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

void dtkv_remote_write (const dtkv_remote_t *self, dt_buffer_t *out)
{
    const bool is_bound = self->link.kind == DTKV_LINK_BOUND;
    const bool has_disk = is_bound ? self->disk_max != PROTOCOL_QUOTA_NONE : self->used.disk > 0;
    msgpack_write_array (out, is_bound ? BOUND_ELEMENTS + 2 * has_disk : USAGE_ELEMENTS + has_disk);
    msgpack_write_uint (out, self->link.group);
    msgpack_write_bin (out, self->link.path.data, (uint32_t) self->link.path.bytes);
    msgpack_write_uint (out, self->used.keys);
    msgpack_write_uint (out, self->used.bytes);
    if (is_bound) {
        msgpack_write_uint (out, self->home);
        msgpack_write_bin (out, self->quota_path.data, (uint32_t) self->quota_path.bytes);
        msgpack_write_uint (out, self->keys_max);
        msgpack_write_uint (out, self->bytes_max);
    }
    if (has_disk) {
        msgpack_write_uint (out, self->used.disk);
    }
    if (has_disk && is_bound) {
        msgpack_write_uint (out, self->disk_max);
    }
}

static bool s_read (msgpack_cursor_t *cursor, dtkv_remote_t *record)
{
    const uint32_t elements = msgpack_cursor_array (cursor);
    *record = (dtkv_remote_t){0};
    dtkv_link_t *link = &record->link;
    link->group = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    link->path = msgpack_cursor_bytes (cursor);
    record->used.keys = msgpack_cursor_uint_max (cursor, DTKV_USED_MAX);
    record->used.bytes = msgpack_cursor_uint_max (cursor, DTKV_USED_MAX);
    const bool has_disk = elements == USAGE_ELEMENTS + 1 || elements == BOUND_ELEMENTS + 2;
    if (elements >= BOUND_ELEMENTS) {
        link->kind = DTKV_LINK_BOUND;
        record->home = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
        record->quota_path = msgpack_cursor_bytes (cursor);
        record->keys_max = msgpack_cursor_uint (cursor);
        record->bytes_max = msgpack_cursor_uint (cursor);
    }
    record->used.disk = has_disk ? msgpack_cursor_uint_max (cursor, DTKV_USED_MAX) : 0;
    if (elements >= BOUND_ELEMENTS) {
        record->disk_max = has_disk ? msgpack_cursor_uint (cursor) : PROTOCOL_QUOTA_NONE;
    }
    return cursor->rc == 0 &&
           (has_disk || elements == USAGE_ELEMENTS || elements == BOUND_ELEMENTS) &&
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
