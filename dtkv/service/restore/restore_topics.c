// Plans the topics of a restore.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/dt_client_partition.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "dtkv/service/backup/backup_topic.h"
#include "dtkv/service/restore/restore_internal.h"

// Append a path that is at or below `from`, as it is when that subtree goes to `to`.
static void s_relocate (dt_buffer_t *out, dt_bytes_t path, dt_bytes_t from, dt_bytes_t to)
{
    const size_t skipped = from.bytes + (from.bytes > 0 && path.bytes > from.bytes);
    restore_join (out, to, dt_bytes ((const uint8_t *) path.data + skipped, path.bytes - skipped));
}

void restore_topic_deinit (restore_topic_t *item)
{
    dt_buffer_deinit (&item->from);
    dt_buffer_deinit (&item->to);
    dt_buffer_deinit (&item->source);
    dt_buffer_deinit (&item->owner);
}

// Takes what the item owns.
static void s_keep (restore_t *self, restore_topic_t *item)
{
    self->items = dt_realloc (self->items, (self->count + 1) * sizeof *self->items);
    self->items[self->count++] = *item;
    self->topics += item->partitions == 0;
    self->replaced += item->old_id != 0;
    self->messages += item->end - item->first;
    *item = (restore_topic_t){0};
}

static int s_refuse_root (const restore_t *self)
{
    return service_refuse (self->caller, SERVICE_INVALID,
                           "--to .: a topic cannot be restored to the root");
}

// --- partitions ----------------------------------------------------------------------------------

static int s_plan_partitions (restore_t *self, restore_topic_t *item, const dtkv_node_t *key)
{
    const dt_call_options_t options = restore_read_options (self, item->group, 0);
    dt_result_t *result = NULL;
    dt_node_t node;
    const int code =
        dt_client_get (self->caller->client, restore_bytes (&item->to), &options, &result);
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        return service_fail_free (self->caller, restore_bytes (&item->to), code, &result);
    }
    const bool exists =
        code == DT_SUCCESS && dt_result_node (result, &node) && node.flags == DT_NODE_TOPIC;
    const uint32_t count = exists ? dt_partitions_parse (node.value) : 0;
    dt_result_free (&result);
    if (item->to.bytes == key->name_bytes) {
        return s_refuse_root (self);
    }
    item->to.bytes -= key->name_bytes + 1U;
    item->partitions = dt_partitions_parse (dt_bytes (dtkv_node_value (key), key->value_bytes));
    item->below = (dtkv_used_t){1, dtkv_node_subtree_bytes (key), 0};
    if (exists && count != item->partitions) {
        return restore_refuse (
            self, SERVICE_IN_THE_WAY, restore_bytes (&item->to),
            "has another number of partitions than in the backup; remove it first, or "
            "restore it elsewhere with --to");
    }
    if (!exists && item->partitions > 0) {
        s_keep (self, item);
    }
    return 0;
}

// --- topics --------------------------------------------------------------------------------------

static void s_note_saved (const restore_t *self, restore_topic_t *item,
                          const restore_piece_t *piece, const dtkv_topic_t *topic)
{
    item->file_index = topic->file_index;
    item->first = topic->first;
    item->end = topic->end;
    item->time_ms = topic->time_ms;
    memcpy (item->settings, topic->settings, sizeof item->settings);
    const dtkv_node_t *key = dtkv_topic_child (
        dtkv_topic_directory (topic, dtkv_store_tree (piece->store)), PROTOCOL_TOPIC_SOURCE_KEY);
    if (!key) {
        return;
    }
    backup_topic_write_owner (piece->store, key, &item->owner);
    const dt_bytes_t source = dt_bytes (dtkv_node_value (key), key->value_bytes);
    if (dtkv_path_is_below (source.data, source.bytes, self->from.data, self->from.bytes)) {
        s_relocate (&item->source, source, self->from, self->to);
    } else {
        dt_buffer_append (&item->source, source.data, source.bytes);
    }
}

int restore_files_read (void *context, const topic_extent_t *extent, backup_bytes_fn *take,
                        void *taker)
{
    const restore_files_t *self = context;
    const backup_message_file_t *file = backup_group_file (self->saved, extent->id);
    dt_assert (file); // The reader has compared the snapshot with the manifest.
    return backup_reader_read_blocks (self->reader, self->saved, file, take, taker);
}

static int s_measure (const restore_t *self, restore_topic_t *item, const dtkv_store_t *store,
                      const dtkv_topic_t *topic)
{
    if (!backup_reader_has_manifest (self->reader) && item->saved->files_count > 0) {
        return 0; // There are no files to read, which the check of the files reports.
    }
    restore_files_t files = {self->reader, item->saved};
    const int rc = backup_topic_measure (
        &(backup_topic_t){store, topic, restore_files_read, NULL, &files}, &item->below);
    const dtkv_node_t *source = dtkv_topic_child (
        dtkv_topic_directory (topic, dtkv_store_tree (store)), PROTOCOL_TOPIC_SOURCE_KEY);
    if (rc == 0 && source) {
        item->below.bytes = item->below.bytes - source->value_bytes + item->source.bytes;
    }
    return rc;
}

restore_old_messages_t restore_topics_old (const restore_topic_t *items, size_t count)
{
    restore_old_messages_t sum = {0};
    for (size_t i = 0; i < count; i++) {
        const restore_topic_t *item = &items[i];
        const uint64_t all = item->old_end - item->old_first;
        const uint64_t beyond = item->old_end > item->end ? item->old_end - item->end : 0;
        sum.discarded += beyond < all ? beyond : all;
        sum.replaced += beyond < all ? all - beyond : 0;
    }
    return sum;
}

static int s_plan_topic (restore_t *self, restore_topic_t *item, const restore_piece_t *piece)
{
    const dt_bytes_t to = restore_bytes (&item->to);
    const dtkv_topic_t *topic = dtkv_topics_find (dtkv_store_tree (piece->store)->topics,
                                                  item->from.data, item->from.bytes);
    if (dtkv_topic_is_unfinished (topic)) {
        service_note (self->caller,
                      "left out: the topic %.*s, whose own restore was not finished when the "
                      "backup was taken",
                      (int) item->from.bytes, (const char *) item->from.data);
        self->is_incomplete = true;
        return 0;
    }
    s_note_saved (self, item, piece, topic);
    const dt_call_options_t options = restore_read_options (self, item->group, 0);
    // The topic goes back to its own path, in the cluster that it came from.
    const bool is_in_place =
        self->catalog->cluster_id == backup_reader_manifest (self->reader)->cluster_id &&
        dtkv_bytes_compare (to.data, to.bytes, topic->path, topic->path_bytes) == 0;
    dt_result_t *result = NULL;
    dt_topic_t old;
    const int code = dt_client_topic_get (self->caller->client, to, &options, &result);
    if (code != DT_SUCCESS && code != DT_NOT_FOUND && code != DT_NOT_TOPIC) {
        return service_fail_free (self->caller, to, code, &result);
    }
    const bool exists = code == DT_SUCCESS && dt_result_topic (result, &old);
    dt_result_free (&result);
    if (exists && self->keeps_new) {
        service_note (self->caller,
                      "left out: the topic %.*s, which exists and is kept (--keep-new)",
                      (int) to.bytes, (const char *) to.data);
        return 0;
    }
    if (topic->timers > 0 && dtkv_store_own_access (piece->store)->in_force) {
        service_note (self->caller,
                      "note: the timers of %.*s keep their principals. Those that may not publish "
                      "are held; to take them over, run dtctl timer resume",
                      (int) to.bytes, (const char *) to.data);
    }
    if (exists && old.id != 0) {
        item->old_id = old.id;
        item->old_first = old.first;
        item->old_end = old.end;
        item->is_same_topic = is_in_place && old.id == topic->id;
    }
    // Removing a partitioned topic also removes the mount points that spread it over the groups.
    if (code == DT_NOT_FOUND && is_in_place && to.bytes == piece->to.bytes && piece->was_mounted &&
        piece->saved->id != piece->group &&
        cluster_catalog_group (self->catalog, piece->saved->id)) {
        item->holder = item->group;
        item->group = piece->saved->id;
    }
    const int rc = s_measure (self, item, piece->store, topic);
    if (rc == 0) {
        s_keep (self, item);
    }
    return rc;
}

// `name` is the node's path relative to the piece.
static int s_plan (restore_t *self, const restore_piece_t *piece, const dtkv_node_t *node,
                   dt_bytes_t name)
{
    restore_topic_t item = {
        .saved = piece->saved, .group = piece->group, .names_group = piece->is_separate};
    restore_join (&item.from, restore_bytes (&piece->from), name);
    restore_join (&item.to, restore_bytes (&piece->to), name);
    const dt_bytes_t to = restore_bytes (&item.to);
    int rc = self->check (self->caller, &to, dt_bytes (NULL, 0));
    if (rc == 0 && !restore_obstacles_find (self, item.group, to)) {
        rc = restore_obstacles_check_item (self, &item, dtkv_node_is_directory (node));
        rc = rc                              ? rc
             : dtkv_node_is_directory (node) ? s_plan_topic (self, &item, piece)
                                             : s_plan_partitions (self, &item, node);
    }
    restore_topic_deinit (&item);
    return rc;
}

// Whether a node is a topic or counts partitions.
static bool s_is_item (const dtkv_node_t *node)
{
    return (node->flags & DTKV_NODE_TOPIC) && !(node->parent->node.flags & DTKV_NODE_TOPIC);
}

int restore_topics_add (restore_t *self, const restore_piece_t *piece)
{
    const dtkv_node_t *top = piece->top;
    if (top->flags & DTKV_NODE_TOPIC) {
        if (!s_is_item (top) || !dtkv_node_is_directory (top)) {
            return restore_refuse (self, SERVICE_IN_THE_WAY, restore_bytes (&piece->from),
                                   "is a part of a topic; restore the whole topic");
        }
        return piece->to.bytes > 0 ? s_plan (self, piece, top, dt_text ("")) : s_refuse_root (self);
    }
    if (!dtkv_node_is_directory (top)) {
        return 0;
    }
    int rc = 0;
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, dtkv_node_directory (top), NULL, 0);
    for (const dtkv_node_t *node; rc == 0 && (node = dtkv_walk_next (&walk));) {
        if (s_is_item (node) &&
            !dtkv_mounts_above (piece->mounts, walk.path.data, walk.path.bytes)) {
            rc = s_plan (self, piece, node, restore_bytes (&walk.path));
        }
    }
    dtkv_walk_deinit (&walk);
    return rc;
}

void restore_topics_drop_source (restore_t *self, restore_topic_t *item, const char *reason)
{
    service_note (self->caller,
                  "left out: the source %.*s of the change feed %.*s, because %s; set a "
                  "source with dtctl topic set --source",
                  (int) item->source.bytes, (const char *) item->source.data, (int) item->to.bytes,
                  (const char *) item->to.data, reason);
    dt_buffer_clear (&item->source);
    self->is_incomplete = true;
}
