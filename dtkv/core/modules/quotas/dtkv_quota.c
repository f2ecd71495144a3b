#include "dtkv/core/modules/quotas/dtkv_quota.h"

#include <inttypes.h>
#include <string.h>

#include "base/dt_escape.h"
#include "dtkv/core/modules/cross/dtkv_meters.h"
#include "dtkv/core/modules/quotas/dtkv_quota_keys.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "dtkv/core/ops/dtkv_share.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "raft/session/dtkv_access.h"
#include "raft/session/dtkv_helpers.h"

enum { SHOWN_MAX = 200 }; // bytes of a path, in a text

// By how much the subtree of a quota changes.
typedef struct {
    int64_t nodes;
    int64_t bytes;
} s_growth_t;

static bool s_is_free (const dtkv_path_t *path, size_t bytes)
{
    static const char *const free_paths[] = {PROTOCOL_QUOTA_PATH, DTKV_ACCESS_PATH};
    for (size_t i = 0; i < 2; i++) {
        if (dtkv_path_is_below (path->data, bytes, (const uint8_t *) free_paths[i],
                                strlen (free_paths[i]))) {
            return true;
        }
    }
    return false;
}

// The names of a path behind its first bytes, which are a path themselves.
static s_growth_t s_names (const dtkv_path_t *path, size_t behind)
{
    size_t at = behind > 0 ? behind + 1 : 0;
    s_growth_t growth = {1, (int64_t) (path->bytes - at)};
    for (; at < path->bytes; at++) {
        growth.nodes += path->data[at] == '.';
        growth.bytes -= path->data[at] == '.';
    }
    return growth;
}

static s_growth_t s_grow (const dtkv_quota_t *quota, size_t there, const dtkv_path_t *path,
                          const dtkv_load_t *load)
{
    s_growth_t growth = s_names (path, there > quota->path_bytes ? there : quota->path_bytes);
    growth.nodes += (int64_t) load->nodes - 1;
    growth.bytes += (int64_t) (load->bytes + load->suffix_bytes);
    const dtkv_path_t *from = load->from;
    if (from && from->bytes > quota->path_bytes &&
        dtkv_path_is_below (from->data, from->bytes, quota->path, quota->path_bytes)) {
        growth.nodes -= (int64_t) load->nodes;
        growth.bytes -= (int64_t) load->bytes + dtkv_path_name_bytes (from);
    }
    return growth;
}

static bool s_fits (int64_t growth, uint64_t used, uint64_t most)
{
    return growth <= 0 || used + (uint64_t) growth <= most;
}

static inline dtkv_used_t s_count (const dtkv_context_t *self, const dtkv_quota_t *quota,
                                   dtkv_used_t used)
{
    return self->part ? dtkv_meters_count (self->part->meters, quota, used) : used;
}

static void s_say_used (dt_buffer_t *why, const char *before, uint64_t used, uint64_t most,
                        const char *of)
{
    if (most != PROTOCOL_QUOTA_NONE) {
        dt_buffer_printf (why, "%s%" PRIu64 " of %" PRIu64 " %s", before, used, most, of);
    }
}

static inline uint64_t s_kept (const dtkv_context_t *self, const dtkv_quota_t *quota)
{
    const dtkv_versions_t *versions = self->tree->versions;
    return versions ? dtkv_versions_bytes (versions, quota->path, quota->path_bytes) -
                          dtkv_quota_exempt (quota, self->tree)
                    : 0;
}

static void s_note_refusal (const dtkv_context_t *self, const dtkv_quota_t *quota)
{
    if (self->needs_figures && quota->spans) {
        *self->needs_figures = true;
    }
}

static int s_refuse (const dtkv_context_t *self, const dtkv_quota_t *quota, const dtkv_used_t *used,
                     bool is_publish)
{
    s_note_refusal (self, quota);
    dt_buffer_t *why = self->why;
    int reason = is_publish ? PROTOCOL_REASON_MESSAGE_QUOTA : PROTOCOL_REASON_KEY_QUOTA;
    if (why) {
        dt_buffer_clear (why);
        dt_buffer_printf (why, "the quota of ");
        const dtkv_remote_t *bound = quota->bound;
        const msgpack_slice_t path =
            bound ? bound->quota_path : (msgpack_slice_t){quota->path, quota->path_bytes};
        if (path.bytes > 0) {
            dt_escape (why, path.data, path.bytes < SHOWN_MAX ? path.bytes : SHOWN_MAX, "");
        } else {
            dt_buffer_printf (why, "%s", bound ? "the root" : "the group");
        }
        if (bound) {
            dt_buffer_printf (why, " in group %" PRIu32, bound->home);
        }
        if (is_publish) {
            s_say_used (why, ": ", used->disk, quota->limits.disk_max, "bytes for messages");
        } else {
            s_say_used (why, ": ", used->keys, quota->limits.keys_max, "keys");
            s_say_used (why, quota->limits.keys_max == PROTOCOL_QUOTA_NONE ? ": " : ", ",
                        used->bytes, quota->limits.bytes_max, "bytes");
        }
        dt_buffer_printf (why, " are used");
        if (!is_publish && s_kept (self, quota) > 0) {
            dt_buffer_printf (why, "; kept versions take %" PRIu64 " bytes (see dtctl versions)",
                              s_kept (self, quota));
            reason = PROTOCOL_REASON_VERSIONS_QUOTA;
        } else if (!is_publish && used->keys < quota->limits.keys_max &&
                   used->bytes < quota->limits.bytes_max / 2) {
            dt_buffer_printf (why, "; this write alone needs more than is left");
        }
        if (!is_publish) {
            dtkv_share_mention_copies (self, quota);
        }
    }
    return protocol_why_end (why, reason);
}

// The directory of a path that stands at another one or above it; both so long.
static const dtkv_directory_t *s_climb (const dtkv_directory_t *directory, size_t *bytes,
                                        size_t above_bytes)
{
    while (*bytes > above_bytes) {
        *bytes -= directory->node.name_bytes;
        *bytes -= *bytes > 0; // the dot
        directory = directory->node.parent;
    }
    return directory;
}

// What will be stored below a quota's path is now as deep below `from`. `path` is for reuse.
static int s_judge_brought (const dtkv_context_t *self, const dtkv_quota_t *quota,
                            const dtkv_path_t *from, const dtkv_path_t *to, dt_buffer_t *path)
{
    dtkv_buffer_set (path, from->data, from->bytes);
    dt_buffer_append (path, quota->path + to->bytes, quota->path_bytes - to->bytes);
    dtkv_used_t used = dtkv_tree_used (self->tree, path->data, path->bytes);
    // Versions stay at their paths.
    used.bytes -= dtkv_versions_bytes (self->tree->versions, path->data, path->bytes);
    used.bytes += s_kept (self, quota);
    return used.keys > quota->limits.keys_max || used.bytes > quota->limits.bytes_max
               ? s_refuse (self, quota, &(dtkv_used_t){0}, false)
               : dtkv_share_judge_keys (self, quota, used.keys);
}

// A subtree brings with it what the quotas at and below its new path allow, or more. Only the quotas on
// its own paths can refuse it, so the walk through it skips the others. Below DT_LEVEL_CORRECTIONS,
// another quota that kept versions have overfilled refuses it too.
static int s_judge_moved (const dtkv_context_t *self, const dtkv_path_t *from,
                          const dtkv_path_t *to)
{
    const dt_ranked_t *quotas = &self->tree->quotas->items;
    const size_t end = dtkv_by_path_end (quotas, to->data, to->bytes);
    const dtkv_node_t *node = dtkv_tree_find (self->tree, from->data, from->bytes);
    const dtkv_directory_t *top =
        node && dtkv_node_is_directory (node) ? dtkv_node_directory (node) : NULL;
    int code = 0;
    dt_buffer_t path = {0};
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, top ? top : self->tree->root, to->data, to->bytes);
    dtkv_pathed_t reached = {to->data, to->bytes};
    for (size_t at = dtkv_by_path_before (quotas, to->data, to->bytes); !code && at < end;) {
        const dtkv_quota_t *quota = dt_ranked_at (quotas, at);
        if (!self->has_level_11 || dtkv_path_compare (quota->path, quota->path_bytes, reached.path,
                                                      reached.path_bytes) == 0) {
            code = s_judge_brought (self, quota, from, to, &path);
            at++;
        } else if (top && dtkv_walk_next (&walk)) {
            reached = (dtkv_pathed_t){walk.path.data, (uint32_t) walk.path.bytes};
            at = dtkv_by_path_before (quotas, reached.path, reached.path_bytes);
        } else {
            break;
        }
    }
    dtkv_walk_deinit (&walk);
    dt_buffer_deinit (&path);
    return code;
}

int dtkv_quota_judge_versions (const dtkv_context_t *self, const dtkv_path_t *path)
{
    const dtkv_tree_t *tree = self->tree;
    dtkv_scope_t scope;
    if (dtkv_part_is_promised (self->part)) {
        return 0;
    }
    for (bool has = dtkv_scope_first (tree->versions, path->data, path->bytes, &scope); has;
         has = dtkv_scope_next (tree->versions, path->bytes, &scope)) {
        const dtkv_quota_t *quota = dtkv_quotas_above (tree->quotas, scope.path, scope.path_bytes);
        for (; quota && dtkv_scope_is_on (&scope); quota = quota->above) {
            const dtkv_used_t used = dtkv_quota_used (quota, tree);
            if (used.bytes > quota->limits.bytes_max) {
                return s_refuse (self, quota, &used, false);
            }
        }
    }
    return 0;
}

// A quota counts only what is below its path. So a team could store one value at each path at which it has
// mounted this group. It may put nothing longer there than the value of a mount point.
static int s_judge_entrance (const dtkv_context_t *self, const dtkv_path_t *path,
                             size_t value_bytes)
{
    enum { MOUNT_VALUE_BYTES_MAX = 10 };
    if (!self->tree->quotas->spans || value_bytes <= MOUNT_VALUE_BYTES_MAX ||
        !dtkv_share_applies (self)) {
        return 0;
    }
    const dtkv_quota_t *quota = dtkv_quotas_above (self->tree->quotas, path->data, path->bytes);
    for (; quota && quota->path_bytes == path->bytes; quota = quota->above) {
        if (quota->bound) {
            return dtkv_refuse (self->why, DTKV_OVER_QUOTA,
                                "this group is mounted at the path, and the quota above would not "
                                "count a value there; store it below the path");
        }
    }
    return 0;
}

int dtkv_quota_judge_new (const dtkv_context_t *self, const dtkv_directory_t *directory,
                          size_t directory_bytes, const dtkv_path_t *path, const dtkv_load_t *load)
{
    const dtkv_quotas_t *quotas = self->tree->quotas;
    if (quotas->count == 0 || dtkv_part_is_promised (self->part)) {
        return 0;
    }
    if (s_is_free (path, load->suffix_bytes ? path->parent_bytes : path->bytes)) {
        return dtkv_quota_judge_key (self, path, load);
    }
    if ((self->tree->versions && dtkv_quota_judge_versions (self, path)) ||
        (load->nodes == 1 && !load->suffix_bytes && s_judge_entrance (self, path, load->bytes))) {
        return DTKV_OVER_QUOTA;
    }
    const size_t there = directory_bytes;
    const dtkv_quota_t *quota = dtkv_quotas_above (quotas, path->data, path->parent_bytes);
    for (; quota; quota = quota->above) {
        dtkv_used_t used = dtkv_quota_elsewhere (quota, self->tree);
        used.keys += dtkv_part_margin (self->part).keys;
        used.bytes += s_kept (self, quota) + dtkv_part_margin (self->part).bytes;
        if (quota->path_bytes <= there) {
            directory = s_climb (directory, &directory_bytes, quota->path_bytes);
            used.keys += directory->descendants;
            used.bytes += directory->below_bytes + dtkv_tree_copied (self->tree, directory);
        }
        const s_growth_t growth = s_grow (quota, there, path, load);
        const dtkv_used_t counted = s_count (self, quota, used);
        if (!s_fits (growth.nodes, counted.keys, quota->limits.keys_max) ||
            !s_fits (growth.bytes, counted.bytes, quota->limits.bytes_max)) {
            return s_refuse (self, quota, &used, false);
        }
        if (growth.nodes > 0 &&
            dtkv_share_judge_keys (self, quota, used.keys + (uint64_t) growth.nodes)) {
            s_note_refusal (self, quota);
            return DTKV_OVER_QUOTA;
        }
    }
    return load->from ? s_judge_moved (self, load->from, path) : 0;
}

int dtkv_quota_judge_value (const dtkv_context_t *self, const dtkv_node_t *node,
                            const dtkv_path_t *path, size_t value_bytes)
{
    const dtkv_quotas_t *quotas = self->tree->quotas;
    if (quotas->count == 0 || dtkv_part_is_promised (self->part)) {
        return 0;
    }
    if ((self->tree->versions && dtkv_state_of_node (node).kind == DTKV_STATE_KEY &&
         dtkv_quota_judge_versions (self, path)) ||
        s_judge_entrance (self, path, value_bytes)) {
        return DTKV_OVER_QUOTA;
    }
    const int64_t growth =
        (int64_t) value_bytes - (int64_t) (dtkv_node_subtree_bytes (node) - node->name_bytes);
    if (growth <= 0) {
        return 0;
    }
    if (s_is_free (path, path->bytes)) {
        return dtkv_quota_judge_key (self, path, &(dtkv_load_t){.bytes = value_bytes});
    }
    const dtkv_directory_t *directory = node->parent;
    size_t directory_bytes = path->parent_bytes;
    const dtkv_quota_t *quota = dtkv_quotas_above (quotas, path->data, directory_bytes);
    for (; quota; quota = quota->above) {
        directory = s_climb (directory, &directory_bytes, quota->path_bytes);
        const dtkv_used_t elsewhere = dtkv_quota_elsewhere (quota, self->tree);
        const dtkv_used_t used = {directory->descendants + elsewhere.keys,
                                  directory->below_bytes +
                                      dtkv_tree_copied (self->tree, directory) + elsewhere.bytes +
                                      s_kept (self, quota) + dtkv_part_margin (self->part).bytes,
                                  0};
        if (!s_fits (growth, s_count (self, quota, used).bytes, quota->limits.bytes_max)) {
            return s_refuse (self, quota, &used, false);
        }
    }
    return 0;
}

int dtkv_quota_judge_publish (const dtkv_context_t *self, const dtkv_path_t *topic)
{
    const dtkv_quota_t *quota = dtkv_quotas_above (self->tree->quotas, topic->data, topic->bytes);
    for (; quota; quota = quota->above) {
        const dtkv_used_t used = dtkv_quota_used (quota, self->tree);
        if (used.disk + dtkv_part_margin (self->part).bytes > quota->limits.disk_max ||
            quota->limits.disk_max == 0) {
            return s_refuse (self, quota, &used, true);
        }
    }
    return 0;
}

int dtkv_quota_judge_text (const dtkv_context_t *self, const dtkv_path_t *path,
                           msgpack_slice_t value)
{
    protocol_quota_t quota;
    dt_buffer_t of = {0};
    const bool sound =
        protocol_quota_read (value.data, value.bytes, &quota) &&
        protocol_quota_name_read (dtkv_path_name (path), dtkv_path_name_bytes (path), &of);
    dt_buffer_deinit (&of);
    if (sound && quota.disk_max != PROTOCOL_QUOTA_NONE && !self->tree->quotas->knows_disk) {
        // Version 0.2.0 gives the same code, because it cannot read the line.
        return dtkv_refuse (self->why, DTKV_INVALID_VALUE,
                            "a quota on messages needs feature level 10; upgrade all nodes, "
                            "and then run dtctl level raise");
    }
    if (sound) {
        return 0;
    }
    return dtkv_refuse (
        self->why, DTKV_INVALID_VALUE,
        "a quota must contain the line `keys NUMBER`, `bytes NUMBER` or `disk NUMBER`, and "
        "may contain `warn PERCENT`. A quota's name is the path that it limits, "
        "with each dot replaced by a slash. Use dtctl quota set to write a quota");
}
