#include "dtkv/service/restore/restore_quotas.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_escape.h"
#include "base/dt_memory.h"
#include "dtkv/service/backup/backup_queue.h"
#include "raft/session/dtkv_path.h"
#include "transport/protocol/protocol_quota.h"

struct restore_quota {
    dt_buffer_t path;
    uint32_t home;         // The group in which it is set.
    backup_queue_t groups; // Those that it is known to hold for.
    dtkv_used_t used, most;
    dtkv_used_t freed, added; // By the whole restore.
    dtkv_used_t filled;       // The part of `added` that belongs to topics.
};

void restore_quotas_deinit (restore_quotas_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        dt_buffer_deinit (&self->items[i].path);
        backup_queue_deinit (&self->items[i].groups);
    }
    free (self->items);
    *self = (restore_quotas_t){0};
}

static uint64_t s_read_amount (msgpack_cursor_t *cursor)
{
    return msgpack_cursor_take_nil (cursor) ? PROTOCOL_QUOTA_NONE : msgpack_cursor_uint (cursor);
}

static dtkv_used_t s_read_amounts (msgpack_cursor_t *cursor)
{
    dtkv_used_t amounts;
    if (msgpack_cursor_array (cursor) != 3) {
        msgpack_cursor_fail (cursor);
    }
    amounts.keys = s_read_amount (cursor);
    amounts.bytes = s_read_amount (cursor);
    amounts.disk = s_read_amount (cursor);
    return amounts;
}

static restore_quota_t *s_put (restore_quotas_t *self, msgpack_slice_t path, uint32_t home)
{
    for (size_t i = 0; i < self->count; i++) {
        restore_quota_t *quota = &self->items[i];
        if (quota->home == home &&
            dtkv_bytes_compare (quota->path.data, quota->path.bytes, path.data, path.bytes) == 0) {
            return quota;
        }
    }
    self->items = dt_realloc (self->items, (self->count + 1) * sizeof *self->items);
    restore_quota_t *quota = &self->items[self->count++];
    *quota = (restore_quota_t){.home = home};
    dt_buffer_append (&quota->path, path.data, path.bytes);
    backup_queue_push (&quota->groups, home);
    return quota;
}

static restore_quota_t *s_read_quota (restore_quotas_t *self, msgpack_cursor_t *cursor,
                                      uint32_t group)
{
    if (msgpack_cursor_array (cursor) != 4) {
        msgpack_cursor_fail (cursor);
    }
    const msgpack_slice_t path = msgpack_cursor_bytes (cursor);
    const uint32_t home = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    restore_quota_t *quota = s_put (self, path, home ? home : group);
    quota->used = s_read_amounts (cursor);
    quota->most = s_read_amounts (cursor);
    backup_queue_push (&quota->groups, group);
    return quota;
}

// Add the last name of the path to each key.
static dtkv_used_t s_named (dtkv_used_t node, dt_bytes_t path)
{
    const uint8_t *data = path.data;
    for (size_t at = path.bytes; at > 0 && data[at - 1] != '.'; at--) {
        node.bytes += node.keys;
    }
    return node;
}

bool restore_quotas_add (restore_quotas_t *self, const restore_load_t *load, dt_bytes_t reply)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply.data, reply.bytes);
    (void) msgpack_cursor_array (&cursor);
    const bool exists = !msgpack_cursor_take_nil (&cursor);
    const dtkv_used_t present = exists ? s_read_amounts (&cursor) : (dtkv_used_t){0};
    for (uint32_t left = msgpack_cursor_array (&cursor); left > 0 && cursor.rc == 0; left--) {
        restore_quota_t *quota = s_read_quota (self, &cursor, load->group);
        dtkv_used_t added = load->below;
        // A quota does not count the directory that it is set on.
        if (load->is_topic && !exists && quota->path.bytes < load->path.bytes) {
            added = dtkv_used_add (added, s_named ((dtkv_used_t){.keys = 1}, load->path));
        }
        quota->freed = dtkv_used_add (quota->freed, present);
        quota->added = dtkv_used_add (quota->added, added);
        quota->filled = dtkv_used_add (quota->filled, added);
    }
    return cursor.rc == 0;
}

void restore_quotas_change (restore_quotas_t *self, uint32_t group, dt_bytes_t path,
                            dtkv_used_t before, dtkv_used_t after)
{
    for (size_t i = 0; i < self->count; i++) {
        restore_quota_t *quota = &self->items[i];
        if (path.bytes > quota->path.bytes && backup_queue_has (&quota->groups, group) &&
            dtkv_path_is_below (path.data, path.bytes, quota->path.data, quota->path.bytes)) {
            quota->freed = dtkv_used_add (quota->freed, s_named (before, path));
            quota->added = dtkv_used_add (quota->added, s_named (after, path));
        }
    }
}

static void s_judge (const restore_quota_t *quota, dt_buffer_t *lines)
{
    const dtkv_used_t sum = dtkv_used_add (quota->used, quota->added);
    const struct {
        const char *flag, *unit;
        uint64_t sum, freed, filled, most;
    } rows[] = {
        {"keys", "keys", sum.keys, quota->freed.keys, quota->filled.keys, quota->most.keys},
        {"bytes", "bytes", sum.bytes, quota->freed.bytes, quota->filled.bytes, quota->most.bytes},
        {"disk", "bytes for messages", sum.disk, quota->freed.disk, quota->filled.disk,
         quota->most.disk},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const uint64_t needed = rows[i].sum > rows[i].freed ? rows[i].sum - rows[i].freed : 0;
        if (rows[i].filled > 0 && needed > rows[i].most) {
            dt_buffer_printf (lines, "the quota of %s", quota->path.bytes ? "" : ".");
            dt_escape (lines, quota->path.data, quota->path.bytes, "");
            dt_buffer_printf (lines,
                              " allows %" PRIu64 " %s, but the restore needs %" PRIu64
                              "; raise it with dtctl quota set --%s, or restore elsewhere with "
                              "--to%c",
                              rows[i].most, rows[i].unit, needed, rows[i].flag, 0);
        }
    }
}

void restore_quotas_judge (const restore_quotas_t *self, dt_buffer_t *lines)
{
    for (size_t i = 0; i < self->count; i++) {
        s_judge (&self->items[i], lines);
    }
}
