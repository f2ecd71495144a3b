#include "dtkv/core/modules/quotas/dtkv_exchange.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/quotas/dtkv_quotas.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    // A round takes so many bytes of paths from the known links, as many from the new mount points, and
    // twice as many from the hints. Each link counts LINK_BYTES more than its path.
    TURN_BYTES = 128 * 1024,
    LINK_BYTES = 160,
    CHANGES_BYTES_MAX = 4 * 1024 * 1024, // Of one entry.
    BOUNDS_BYTES = 512, // Beyond this, an answer has only the bounds that leave the least space.
};

static uint64_t s_less (uint64_t amount, uint64_t part)
{
    return amount > part ? amount - part : 0;
}

// The lowest quota that counts what is below a mount point. One on the mount point's own path does
// not: clients set and remove the quota of that path in the mounted group.
static const dtkv_quota_t *s_quota_above (const dtkv_tree_t *tree, const dtkv_mount_t *mount)
{
    const dtkv_quota_t *quota = dtkv_quotas_above (tree->quotas, mount->path, mount->path_bytes);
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

static void s_lower_headroom (dtkv_used_t *least, const dtkv_tree_t *tree, msgpack_slice_t path)
{
    for (const dtkv_quota_t *quota = dtkv_quotas_above (tree->quotas, path.data, path.bytes); quota;
         quota = quota->above) {
        if (quota->spans) {
            const dtkv_used_t used = dtkv_quota_used (quota, tree);
            least->keys = dtkv_least (least->keys, s_less (quota->limits.keys_max, used.keys));
            least->bytes = dtkv_least (least->bytes, s_less (quota->limits.bytes_max, used.bytes));
            least->disk = dtkv_least (least->disk, s_less (quota->limits.disk_max, used.disk));
        }
    }
}

// The links of a round, while they are being chosen.
typedef struct {
    dtkv_exchange_t *exchange;
    const dtkv_tree_t *tree;
    dt_buffer_t links;
    uint64_t bytes_left;
} s_choice_t;

static void s_spend (s_choice_t *self, size_t path_bytes)
{
    self->bytes_left = s_less (self->bytes_left, LINK_BYTES + path_bytes);
}

static bool s_is_covered (const dtkv_tree_t *tree, const dtkv_link_t *link)
{
    const dtkv_mount_t *mount =
        dtkv_mounts_above (&tree->mounts, link->path.data, link->path.bytes);
    return mount && mount->path_bytes == link->path.bytes && mount->group == link->group &&
           s_quota_above (tree, mount);
}

// This and the next function return the position at which the next round continues.
static size_t s_choose_known (s_choice_t *self, size_t at)
{
    const dtkv_links_t *known = &self->tree->quotas->remotes;
    for (at = at < known->count ? at : 0; at < known->count && self->bytes_left > 0; at++) {
        const dtkv_remotes_t *records = dt_ranked_at (&known->items, at);
        const dtkv_link_t *link = &records->items->link;
        if (link->kind == DTKV_LINK_BOUND || s_is_covered (self->tree, link)) {
            dt_buffer_append (&self->links, link, sizeof *link);
        } else {
            dt_buffer_append (&self->exchange->dropped, records->encoded.data,
                              records->encoded.bytes);
        }
        s_spend (self, link->path.bytes);
    }
    return at < known->count ? at : 0;
}

static size_t s_choose_unrecorded (s_choice_t *self, size_t at)
{
    const dtkv_mounts_t *mounts = &self->tree->mounts;
    while (self->bytes_left > 0) {
        at = dt_ranked_next (&mounts->items, at, (dt_ranked_filter_t){DTKV_MOUNT_UNRECORDED, 1});
        const dtkv_mount_t *mount = dtkv_mounts_at (mounts, at++);
        if (!mount) {
            return 0;
        }
        s_spend (self, mount->path_bytes);
        if (s_quota_above (self->tree, mount)) {
            const dtkv_link_t link = s_link_of (mount);
            dt_buffer_append (&self->links, &link, sizeof link);
            continue;
        }
        const dtkv_quota_t *next =
            dtkv_quotas_next_spanning (self->tree->quotas, mount->path, mount->path_bytes);
        at = next ? dtkv_mounts_before (mounts, next->path, next->path_bytes) : mounts->count;
    }
    return at;
}

static void s_add_question (dtkv_exchange_t *self, const dtkv_tree_t *tree, const dtkv_link_t *link)
{
    dtkv_question_t *question = &self->questions[self->count++];
    question->link = *link;
    question->link.path.data = dt_memdup (link->path.data, link->path.bytes);
    const dtkv_remotes_t *known = dtkv_links_find (&tree->quotas->remotes, link);
    const bool is_copied =
        !known || dtkv_remotes_read (&question->known, known->encoded.data, known->encoded.bytes);
    dt_assert (is_copied);
    // In a partial round, every change is urgent.
    if (!self->is_partial) {
        s_lower_headroom (&self->headroom, tree, link->path);
    }
}

void dtkv_exchange_init (dtkv_exchange_t *self, const dtkv_tree_t *tree, dtkv_exchange_turn_t *turn,
                         const dtkv_link_t *hints, size_t hints_count)
{
    *self = (dtkv_exchange_t){.headroom = {UINT64_MAX, UINT64_MAX, UINT64_MAX}};
    const dtkv_exchange_turn_t from = *turn;
    s_choice_t choice = {self, tree, .bytes_left = TURN_BYTES};
    turn->link = s_choose_known (&choice, from.link);
    choice.bytes_left = TURN_BYTES;
    turn->mount = s_choose_unrecorded (&choice, from.mount);
    choice.bytes_left = 2 * (uint64_t) TURN_BYTES;
    for (size_t i = 0; i < hints_count && choice.bytes_left > 0; i++) {
        dt_assert (hints[i].kind == DTKV_LINK_BOUND);
        dt_buffer_append (&choice.links, &hints[i], sizeof *hints);
        s_spend (&choice, hints[i].path.bytes);
    }
    self->is_partial = from.link > 0 || turn->link > 0;
    const size_t count = choice.links.bytes / sizeof (dtkv_link_t);
    (void) dt_buffer_reserve (&choice.links, 0);
    dtkv_link_t *links = (dtkv_link_t *) choice.links.data;
    qsort (links, count, sizeof *links, s_compare_links);
    self->questions = dt_zalloc (count + 1, sizeof *self->questions);
    for (size_t i = 0; i < count; i++) {
        if (i == 0 || dtkv_link_compare (&links[i - 1], &links[i]) != 0) {
            s_add_question (self, tree, &links[i]);
        }
    }
    dt_buffer_deinit (&choice.links);
}

void dtkv_exchange_deinit (dtkv_exchange_t *self)
{
    for (uint32_t i = 0; i < self->count; i++) {
        free ((void *) self->questions[i].link.path.data);
        dtkv_remotes_deinit (&self->questions[i].answer);
        dtkv_remotes_deinit (&self->questions[i].known);
    }
    free (self->questions);
    dt_buffer_deinit (&self->dropped);
    *self = (dtkv_exchange_t){0};
}

// All bounds of a link limit the same data, so the tightest of each kind refuses what any of them would.
static void s_write_tightest (const dtkv_remote_t *bounds, size_t count, dt_buffer_t *records)
{
    size_t tightest[3] = {0};
    uint64_t least[3] = {UINT64_MAX, UINT64_MAX, UINT64_MAX};
    for (size_t i = 0; i < count; i++) {
        const dtkv_remote_t *bound = &bounds[i];
        const bool takes_messages = bound->disk_max > 0 && bound->used.disk <= bound->disk_max;
        const uint64_t left[3] = {s_less (bound->keys_max, bound->used.keys),
                                  s_less (bound->bytes_max, bound->used.bytes),
                                  takes_messages ? (bound->disk_max - bound->used.disk) | 1 : 0};
        for (size_t kind = 0; kind < 3; kind++) {
            tightest[kind] = left[kind] < least[kind] ? i : tightest[kind];
            least[kind] = dtkv_least (least[kind], left[kind]);
        }
    }
    for (size_t i = 0; i < count; i++) {
        if (i == tightest[0] || i == tightest[1] || i == tightest[2]) {
            dtkv_remote_write (&bounds[i], records);
        }
    }
}

// The asker's own figure is taken out of each total, so a group never counts its data twice, however
// old that figure is.
static void s_write_bounds (const dtkv_tree_t *tree, const dtkv_mount_t *mount,
                            const dtkv_link_t *asked, dt_buffer_t *records)
{
    const dtkv_link_t link = s_link_of (mount);
    const dtkv_remotes_t *usage = dtkv_links_find (&tree->quotas->remotes, &link);
    const dtkv_used_t own = usage ? usage->items->used : (dtkv_used_t){0};
    const size_t start = records->bytes;
    dt_buffer_t bounds = {0};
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
        dt_buffer_append (&bounds, &record, sizeof record);
    }
    const size_t count = bounds.bytes / sizeof (dtkv_remote_t);
    if (count > 3 && records->bytes - start > BOUNDS_BYTES) {
        records->bytes = start;
        s_write_tightest ((const dtkv_remote_t *) bounds.data, count, records);
    }
    dt_buffer_deinit (&bounds);
}

bool dtkv_exchange_answer (const dtkv_tree_t *tree, uint32_t asker, const dtkv_link_t *asked,
                           dt_buffer_t *records)
{
    const msgpack_slice_t path = asked->path;
    if (asked->kind == DTKV_LINK_USAGE) {
        const dtkv_used_t used = dtkv_used_add (dtkv_tree_used (tree, path.data, path.bytes),
                                                dtkv_tree_mounted (tree, path.data, path.bytes));
        dtkv_remote_write (&(dtkv_remote_t){.link = *asked, .used = used}, records);
        return !dtkv_links_find (&tree->quotas->remotes,
                                 &(dtkv_link_t){DTKV_LINK_BOUND, asker, path});
    }
    const dtkv_mount_t *mount = dtkv_mounts_above (&tree->mounts, path.data, path.bytes);
    if (mount && mount->path_bytes == path.bytes && mount->group == asker) {
        s_write_bounds (tree, mount, asked, records);
    }
    return false;
}

typedef struct {
    const dt_ranked_t *known;
    msgpack_slice_t path; // A link at this path is not a source of the answer about it.
    dt_buffer_t *links;
    uint32_t count;
} s_sources_t;

static void s_add_source (s_sources_t *self, const dtkv_link_t *link)
{
    if (self->count < DTKV_SOURCES_MAX && dtkv_slice_compare (link->path, self->path) != 0) {
        msgpack_write_uint (self->links, link->kind);
        msgpack_write_uint (self->links, link->group);
        msgpack_write_bin (self->links, link->path.data, (uint32_t) link->path.bytes);
        self->count++;
    }
}

static bool s_is_before (const void *records, const void *link)
{
    return dtkv_link_compare (&((const dtkv_remotes_t *) records)->items->link, link) < 0;
}

// Those at and below `top`. The bounds at `top` are not, because they come with the quotas above.
static void s_add_sources_below (s_sources_t *self, dtkv_link_kind_t kind, msgpack_slice_t top)
{
    const dtkv_link_t first = {kind, kind == DTKV_LINK_BOUND ? UINT32_MAX : 0, top};
    size_t at = dt_ranked_search (self->known, s_is_before, &first, NULL);
    for (const dtkv_remotes_t *records;
         self->count < DTKV_SOURCES_MAX && (records = dt_ranked_at (self->known, at)); at++) {
        const dtkv_link_t *link = &records->items->link;
        if (link->kind != kind ||
            !dtkv_path_is_below (link->path.data, link->path.bytes, top.data, top.bytes)) {
            return;
        }
        s_add_source (self, link);
    }
}

void dtkv_exchange_sources (const dtkv_tree_t *tree, uint32_t kind, msgpack_slice_t path,
                            dt_buffer_t *links)
{
    const bool is_write = kind == DTKV_SOURCES_OF_WRITE;
    s_sources_t sources = {
        &tree->quotas->remotes.items, {path.data, is_write ? 0 : path.bytes}, links, 0};
    msgpack_slice_t top = path;
    const dtkv_link_t *last = NULL;
    const dtkv_quota_t *quota =
        kind == DTKV_LINK_USAGE ? NULL : dtkv_quotas_above (tree->quotas, path.data, path.bytes);
    for (; quota; quota = quota->above) {
        top.bytes = quota->path_bytes;
        if (quota->bound && (!last || dtkv_link_compare (last, &quota->bound->link) != 0)) {
            last = &quota->bound->link;
            s_add_source (&sources, last);
        }
    }
    s_add_sources_below (&sources, DTKV_LINK_USAGE, top);
    if (is_write) {
        s_add_sources_below (&sources, DTKV_LINK_BOUND, path);
    }
}

void dtkv_question_take (dtkv_question_t *self, msgpack_slice_t records)
{
    bool is_sound = dtkv_remotes_read (&self->answer, records.data, records.bytes);
    for (uint32_t i = 0; is_sound && i < self->answer.count; i++) {
        is_sound = dtkv_link_compare (&self->answer.items[i].link, &self->link) == 0;
    }
    self->is_answered = is_sound;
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

// Add to *drift how far the usage has changed. Returns false if anything else has.
static bool s_add_drift (const dtkv_remotes_t *known, const dtkv_remotes_t *next,
                         dtkv_used_t *drift)
{
    bool is_alike = known->count == next->count;
    for (uint32_t i = 0; is_alike && i < next->count; i++) {
        const dtkv_remote_t *was = &known->items[i];
        const dtkv_remote_t *is = &next->items[i];
        is_alike = s_differs_only_in_usage (was, is);
        *drift = dtkv_used_add (*drift, (dtkv_used_t){s_distance (was->used.keys, is->used.keys),
                                                      s_distance (was->used.bytes, is->used.bytes),
                                                      s_distance (was->used.disk, is->used.disk)});
    }
    return is_alike;
}

static dtkv_exchange_change_t s_judge (const dtkv_exchange_t *self, dtkv_used_t drift)
{
    if (drift.keys == 0 && drift.bytes == 0 && drift.disk == 0) {
        return DTKV_EXCHANGE_SAME;
    }
    // The next round of a partial exchange is about other links.
    return self->is_partial || s_matters (drift.keys, self->headroom.keys) ||
                   s_matters (drift.bytes, self->headroom.bytes) ||
                   s_matters (drift.disk, self->headroom.disk)
               ? DTKV_EXCHANGE_URGENT
               : DTKV_EXCHANGE_DRIFT;
}

static bool s_are_equal (const dt_buffer_t *one, const dt_buffer_t *other)
{
    return dtkv_bytes_compare (one->data, one->bytes, other->data, other->bytes) == 0;
}

// The usage that is dropped comes before all bounds, so `dropped` stays in order.
dtkv_exchange_change_t dtkv_exchange_finish (dtkv_exchange_t *self, dt_buffer_t *payload)
{
    dt_buffer_t records = {0};
    dtkv_used_t drift = {0};
    bool is_alike = self->dropped.bytes == 0;
    for (uint32_t i = 0; i < self->count; i++) {
        const dtkv_question_t *question = &self->questions[i];
        const dtkv_remotes_t *known = &question->known;
        const dtkv_remotes_t *next = question->is_answered ? &question->answer : known;
        if (s_are_equal (&next->encoded, &known->encoded)) {
            continue;
        }
        if (records.bytes + next->encoded.bytes > CHANGES_BYTES_MAX) {
            self->is_partial = true;
            continue;
        }
        if (next->count == 0 && question->link.kind == DTKV_LINK_BOUND) {
            dt_buffer_append (&self->dropped, known->encoded.data, known->encoded.bytes);
        }
        dt_buffer_append (&records, next->encoded.data, next->encoded.bytes);
        is_alike = s_add_drift (known, next, &drift) && is_alike;
    }
    msgpack_write_array (payload, 2);
    msgpack_write_bin (payload, records.data, (uint32_t) records.bytes);
    msgpack_write_bin (payload, self->dropped.data, (uint32_t) self->dropped.bytes);
    dt_buffer_deinit (&records);
    return is_alike ? s_judge (self, drift) : DTKV_EXCHANGE_URGENT;
}

bool dtkv_exchange_apply (dtkv_tree_t *tree, msgpack_slice_t payload, bool takes_changes)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (payload.data, payload.bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    const msgpack_slice_t added = msgpack_cursor_bytes (&cursor);
    const bool has_changes = elements == 2 && takes_changes;
    dt_buffer_t all = {0};
    if (!has_changes) {
        dtkv_links_write (&tree->quotas->remotes, &all);
    }
    const msgpack_slice_t gone =
        has_changes ? msgpack_cursor_bytes (&cursor) : (msgpack_slice_t){all.data, all.bytes};
    const bool fits = has_changes
                          ? s_less (tree->quotas->remotes.bytes, gone.bytes) + added.bytes <=
                                DTKV_LINKS_BYTES_MAX / 2
                          : elements == 1 && added.bytes <= DTKV_REMOTE_BYTES_MAX;
    dtkv_remotes_t records = {0};
    dtkv_remotes_t dropped = {0};
    const bool is_sound = fits && msgpack_cursor_finished (&cursor) &&
                          dtkv_remotes_read (&records, added.data, added.bytes) &&
                          dtkv_remotes_read (&dropped, gone.data, gone.bytes);
    if (is_sound) {
        dtkv_quotas_record (tree, &dropped, true);
        dtkv_quotas_record (tree, &records, false);
    }
    dtkv_remotes_deinit (&records);
    dtkv_remotes_deinit (&dropped);
    dt_buffer_deinit (&all);
    return is_sound;
}
