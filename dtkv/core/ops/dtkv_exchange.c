#include "dtkv/core/ops/dtkv_exchange.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"

static uint64_t s_less (uint64_t amount, uint64_t part)
{
    return amount > part ? amount - part : 0;
}

// The lowest quota that counts what is below a mount point. One on the mount point's own path does
// not: clients set and remove the quota of that path in the mounted group.
static const dtkv_quota_t *s_quota_above (const dtkv_tree_t *tree, const dtkv_mount_t *mount)
{
    const dtkv_quota_t *quota = dtkv_quotas_above (&tree->quotas, mount->path, mount->path_bytes);
    while (quota && quota->path_bytes == mount->path_bytes) {
        quota = quota->above;
    }
    return quota;
}

static dtkv_link_t s_link_of (const dtkv_mount_t *mount)
{
    return (dtkv_link_t){DTKV_LINK_USAGE, mount->group, {mount->path, mount->path_bytes}};
}

static int s_compare_links (const void *one, const void *other)
{
    return dtkv_link_compare (one, other);
}

static dtkv_used_t s_headroom (const dtkv_tree_t *tree)
{
    dtkv_used_t least = {UINT64_MAX, UINT64_MAX, UINT64_MAX};
    for (uint32_t i = 0; i < tree->quotas.count; i++) {
        const dtkv_quota_t *quota = &tree->quotas.items[i];
        if (quota->spans) {
            const dtkv_used_t used = dtkv_quota_used (quota, tree);
            least.keys = dtkv_least (least.keys, s_less (quota->limits.keys_max, used.keys));
            least.bytes = dtkv_least (least.bytes, s_less (quota->limits.bytes_max, used.bytes));
            least.disk = dtkv_least (least.disk, s_less (quota->limits.disk_max, used.disk));
        }
    }
    return least;
}

void dtkv_exchange_init (dtkv_exchange_t *self, const dtkv_tree_t *tree, bool asks_mounts,
                         const dtkv_link_t *hints, size_t hints_count)
{
    *self = (dtkv_exchange_t){.headroom = s_headroom (tree)};
    const dtkv_remotes_t *known = &tree->remotes;
    const bool is_copied =
        dtkv_remotes_read (&self->known, known->encoded.data, known->encoded.bytes);
    dt_assert (is_copied);
    dtkv_link_t *links =
        dt_zalloc (tree->mounts.count + known->count + hints_count + 1, sizeof *links);
    size_t count = 0;
    for (uint32_t i = 0; asks_mounts && i < tree->mounts.count; i++) {
        const dtkv_mount_t *mount = &tree->mounts.items[i];
        if (mount->group != 0 && s_quota_above (tree, mount)) {
            links[count++] = s_link_of (mount);
        }
    }
    for (uint32_t i = 0; i < known->count; i++) {
        if (known->items[i].link.kind == DTKV_LINK_BOUND) {
            links[count++] = known->items[i].link;
        }
    }
    for (size_t i = 0; i < hints_count; i++) {
        dt_assert (hints[i].kind == DTKV_LINK_BOUND);
        links[count++] = hints[i];
    }
    qsort (links, count, sizeof *links, s_compare_links);
    self->questions = dt_zalloc (count + 1, sizeof *self->questions);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || dtkv_link_compare (&links[i - 1], &links[i]) != 0) {
            dtkv_link_t *link = &self->questions[self->count++].link;
            *link = links[i];
            link->path.data = dt_memdup (link->path.data, link->path.bytes);
        }
    }
    free (links);
}

void dtkv_exchange_deinit (dtkv_exchange_t *self)
{
    for (uint32_t i = 0; i < self->count; i++) {
        free ((void *) self->questions[i].link.path.data);
        dtkv_remotes_deinit (&self->questions[i].answer);
    }
    free (self->questions);
    dtkv_remotes_deinit (&self->known);
    *self = (dtkv_exchange_t){0};
}

// The asker's own figure is taken out of each total, so a group never counts its data twice, however
// old that figure is.
static void s_write_bounds (const dtkv_tree_t *tree, const dtkv_mount_t *mount,
                            const dtkv_link_t *asked, dt_buffer_t *records)
{
    const dtkv_link_t link = s_link_of (mount);
    const dtkv_remote_t *usage = dtkv_remotes_find (&tree->remotes, &link);
    const dtkv_used_t own = usage ? usage->used : (dtkv_used_t){0};
    for (const dtkv_quota_t *quota = s_quota_above (tree, mount); quota; quota = quota->above) {
        const dtkv_used_t used = dtkv_quota_used (quota, tree);
        const dtkv_remote_t *bound = quota->bound;
        const dtkv_remote_t record = {
            .link = *asked,
            .used = {s_less (used.keys, own.keys), s_less (used.bytes, own.bytes),
                     s_less (used.disk, own.disk)},
            .home = bound ? bound->home : asked->group,
            .quota_path =
                bound ? bound->quota_path : (msgpack_slice_t){quota->path, quota->path_bytes},
            .keys_max = quota->limits.keys_max,
            .bytes_max = quota->limits.bytes_max,
            .disk_max = quota->limits.disk_max,
        };
        dtkv_remote_write (&record, records);
    }
}

bool dtkv_exchange_answer (const dtkv_tree_t *tree, uint32_t asker, const dtkv_link_t *asked,
                           dt_buffer_t *records)
{
    const msgpack_slice_t path = asked->path;
    if (asked->kind == DTKV_LINK_USAGE) {
        const dtkv_used_t used = dtkv_used_add (dtkv_tree_used (tree, path.data, path.bytes),
                                                dtkv_tree_mounted (tree, path.data, path.bytes));
        dtkv_remote_write (&(dtkv_remote_t){.link = *asked, .used = used}, records);
        return !dtkv_remotes_find (&tree->remotes, &(dtkv_link_t){DTKV_LINK_BOUND, asker, path});
    }
    const dtkv_mount_t *mount = dtkv_mounts_above (&tree->mounts, path.data, path.bytes);
    if (mount && mount->path_bytes == path.bytes && mount->group == asker) {
        s_write_bounds (tree, mount, asked, records);
    }
    return false;
}

void dtkv_question_take (dtkv_question_t *self, msgpack_slice_t records)
{
    bool is_sound = dtkv_remotes_read (&self->answer, records.data, records.bytes);
    for (uint32_t i = 0; is_sound && i < self->answer.count; i++) {
        is_sound = dtkv_link_compare (&self->answer.items[i].link, &self->link) == 0;
    }
    self->is_answered = is_sound;
}

// Records that do not fit are left out, from the end.
static void s_write_records (const dtkv_exchange_t *self, dt_buffer_t *out)
{
    for (uint32_t i = 0; i < self->count; i++) {
        const dtkv_question_t *question = &self->questions[i];
        const dtkv_remotes_t *from = question->is_answered ? &question->answer : &self->known;
        for (uint32_t at = dtkv_remotes_from (from, &question->link);
             at < from->count && dtkv_link_compare (&from->items[at].link, &question->link) == 0;
             at++) {
            const size_t before = out->bytes;
            dtkv_remote_write (&from->items[at], out);
            if (out->bytes > DTKV_REMOTE_BYTES_MAX) {
                out->bytes = before;
                return;
            }
        }
    }
}

// Both quota paths lead to the same mount point, so their lengths tell them apart.
static bool s_differs_only_in_usage (const dtkv_remote_t *one, const dtkv_remote_t *other)
{
    return dtkv_link_compare (&one->link, &other->link) == 0 && one->home == other->home &&
           one->quota_path.bytes == other->quota_path.bytes && one->keys_max == other->keys_max &&
           one->bytes_max == other->bytes_max && one->disk_max == other->disk_max;
}

static uint64_t s_distance (uint64_t one, uint64_t other)
{
    return one > other ? one - other : other - one;
}

// The threshold shrinks with the space that is left. Near a limit, every change is urgent.
static bool s_matters (uint64_t drift, uint64_t headroom)
{
    return drift > 0 && drift >= headroom / DTKV_EXCHANGE_PART;
}

static dtkv_exchange_change_t s_judge (const dtkv_exchange_t *self, const dtkv_remotes_t *next)
{
    if (next->count != self->known.count) {
        return DTKV_EXCHANGE_URGENT;
    }
    dtkv_used_t drift = {0};
    for (uint32_t i = 0; i < next->count; i++) {
        const dtkv_remote_t *was = &self->known.items[i];
        const dtkv_remote_t *is = &next->items[i];
        if (!s_differs_only_in_usage (was, is)) {
            return DTKV_EXCHANGE_URGENT;
        }
        drift = dtkv_used_add (drift, (dtkv_used_t){s_distance (was->used.keys, is->used.keys),
                                                    s_distance (was->used.bytes, is->used.bytes),
                                                    s_distance (was->used.disk, is->used.disk)});
    }
    if (s_matters (drift.keys, self->headroom.keys) ||
        s_matters (drift.bytes, self->headroom.bytes) ||
        s_matters (drift.disk, self->headroom.disk)) {
        return DTKV_EXCHANGE_URGENT;
    }
    return drift.keys > 0 || drift.bytes > 0 || drift.disk > 0 ? DTKV_EXCHANGE_DRIFT
                                                               : DTKV_EXCHANGE_SAME;
}

dtkv_exchange_change_t dtkv_exchange_finish (const dtkv_exchange_t *self, dt_buffer_t *payload)
{
    dt_buffer_t records = {0};
    dtkv_remotes_t next = {0};
    s_write_records (self, &records);
    const bool is_sound = dtkv_remotes_read (&next, records.data, records.bytes);
    dt_assert (is_sound);
    const dtkv_exchange_change_t change = s_judge (self, &next);
    msgpack_write_array (payload, 1);
    msgpack_write_bin (payload, records.data, (uint32_t) records.bytes);
    dtkv_remotes_deinit (&next);
    dt_buffer_deinit (&records);
    return change;
}
