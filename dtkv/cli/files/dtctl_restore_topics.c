#include "dtkv/cli/files/dtctl_restore_topics.h"

#include <inttypes.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/backup/backup_topic.h"
#include "dtkv/cli/cluster/dtctl_view.h"
#include "dtkv/cli/files/dtctl_backup.h"
#include "dtkv/client/dt_client_partition.h"
#include "dtkv/core/topic/dtkv_topics.h"
#include "dtkv/core/tree/dtkv_walk.h"

static dt_bytes_t s_bytes (const dt_buffer_t *buffer)
{
    return dt_bytes (buffer->data, buffer->bytes);
}

// Append a path that is at or below `from`, as it is when that subtree goes to `to`.
static void s_relocate (dt_buffer_t *out, dt_bytes_t path, dt_bytes_t from, dt_bytes_t to)
{
    const size_t skipped = from.bytes + (from.bytes > 0 && path.bytes > from.bytes);
    dt_buffer_append (out, to.data, to.bytes);
    dt_buffer_append (out, ".", to.bytes > 0 && path.bytes > skipped);
    dt_buffer_append (out, (const uint8_t *) path.data + skipped, path.bytes - skipped);
}

static void s_item_deinit (dtctl_restored_topic_t *item)
{
    dt_buffer_deinit (&item->from);
    dt_buffer_deinit (&item->to);
    dt_buffer_deinit (&item->source);
}

// Takes what the item owns.
static void s_keep (dtctl_restore_topics_t *self, dtctl_restored_topic_t *item)
{
    self->items = dt_realloc (self->items, (self->count + 1) * sizeof *self->items);
    self->items[self->count++] = *item;
    self->topics += item->partitions == 0;
    self->replaced += item->old_id != 0;
    self->messages += item->end - item->first;
    *item = (dtctl_restored_topic_t){0};
}

static int s_refuse (const dtctl_restore_topics_t *self, dt_bytes_t path, const char *problem)
{
    dtctl_complain ("%s: nothing was done: %.*s %s", self->action, (int) path.bytes,
                    (const char *) path.data, problem);
    return DTCTL_EXIT_PRECONDITION;
}

static dt_call_options_t s_options (const dtctl_restore_topics_t *self, uint32_t group)
{
    dt_call_options_t options = dtctl_call_options (self->ctl, 0);
    options.group = group;
    return options;
}

// --- partitions ----------------------------------------------------------------------------------

static int s_plan_partitions (dtctl_restore_topics_t *self, dtctl_restored_topic_t *item,
                              const dtkv_node_t *key)
{
    const dt_call_options_t options = s_options (self, item->group);
    dt_result_t *result = NULL;
    dt_node_t node;
    const int code = dt_client_get (self->ctl->client, s_bytes (&item->to), &options, &result);
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        return dtctl_fail_free (self->action, s_bytes (&item->to), code, &result);
    }
    const bool exists =
        code == DT_SUCCESS && dt_result_node (result, &node) && node.flags == DT_NODE_TOPIC;
    const uint32_t count = exists ? dt_partitions_parse (node.value) : 0;
    dt_result_free (&result);
    if (item->to.bytes == key->name_bytes) {
        return dtctl_usage (self->ctl, "--to .: a topic cannot be restored to the root");
    }
    item->to.bytes -= key->name_bytes + 1U;
    item->partitions = dt_partitions_parse (dt_bytes (dtkv_node_value (key), key->value_bytes));
    item->below = (dtkv_used_t){1, dtkv_node_subtree_bytes (key), 0};
    if (exists && count != item->partitions) {
        return s_refuse (self, s_bytes (&item->to),
                         "has another number of partitions than in the backup; remove it first, or "
                         "restore it elsewhere with --to");
    }
    if (!exists && item->partitions > 0) {
        s_keep (self, item);
    }
    return 0;
}

// --- topics --------------------------------------------------------------------------------------

static void s_note_saved (dtctl_restored_topic_t *item, const dtctl_topic_piece_t *piece,
                          const dtkv_topic_t *topic)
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
    const dt_bytes_t source = dt_bytes (dtkv_node_value (key), key->value_bytes);
    if (dtkv_path_is_below (source.data, source.bytes, piece->root_from.data,
                            piece->root_from.bytes)) {
        s_relocate (&item->source, source, piece->root_from, piece->root_to);
    } else {
        dt_buffer_append (&item->source, source.data, source.bytes);
    }
}

int dtctl_restore_topics_read_file (backup_reader_t *reader, const backup_group_t *saved,
                                    const topic_extent_t *extent, backup_bytes_fn *take,
                                    void *taker)
{
    const backup_message_file_t *file = backup_group_file (saved, extent->id);
    dt_assert (file); // The reader has compared the snapshot with the manifest.
    return backup_reader_read_blocks (reader, saved, file, take, taker);
}

typedef struct {
    backup_reader_t *reader;
    const backup_group_t *saved;
} s_files_t;

static int s_read_file (void *context, const topic_extent_t *extent, backup_bytes_fn *take,
                        void *taker)
{
    const s_files_t *files = context;
    return dtctl_restore_topics_read_file (files->reader, files->saved, extent, take, taker);
}

static int s_measure (const dtctl_restore_topics_t *self, dtctl_restored_topic_t *item,
                      const dtkv_store_t *store, const dtkv_topic_t *topic)
{
    if (!backup_reader_has_manifest (self->reader) && item->saved->files_count > 0) {
        return 0; // There are no files to read, which the check of the files reports.
    }
    s_files_t files = {self->reader, item->saved};
    const int rc = backup_topic_measure (&(backup_topic_t){store, topic, s_read_file, NULL, &files},
                                         &item->below);
    const dtkv_node_t *source = dtkv_topic_child (
        dtkv_topic_directory (topic, dtkv_store_tree (store)), PROTOCOL_TOPIC_SOURCE_KEY);
    if (rc == 0 && source) {
        item->below.bytes = item->below.bytes - source->value_bytes + item->source.bytes;
    }
    return dtctl_backup_exit_of (rc);
}

dtctl_old_messages_t dtctl_restore_topics_old (const dtctl_restored_topic_t *items, size_t count)
{
    dtctl_old_messages_t sum = {0};
    for (size_t i = 0; i < count; i++) {
        const dtctl_restored_topic_t *item = &items[i];
        const uint64_t all = item->old_end - item->old_first;
        const uint64_t beyond = item->old_end > item->end ? item->old_end - item->end : 0;
        sum.discarded += beyond < all ? beyond : all;
        sum.replaced += beyond < all ? all - beyond : 0;
    }
    return sum;
}

static int s_plan_topic (dtctl_restore_topics_t *self, dtctl_restored_topic_t *item,
                         const dtctl_topic_piece_t *piece)
{
    const dt_bytes_t to = s_bytes (&item->to);
    const dtkv_topic_t *topic = dtkv_topics_find (dtkv_store_tree (piece->store)->topics,
                                                  item->from.data, item->from.bytes);
    if (dtkv_topic_is_unfinished (topic)) {
        dtctl_complain ("%s: left out: the topic %.*s, whose own restore was not finished when the "
                        "backup was taken",
                        self->action, (int) item->from.bytes, (const char *) item->from.data);
        self->is_incomplete = true;
        return 0;
    }
    s_note_saved (item, piece, topic);
    const dt_call_options_t options = s_options (self, item->group);
    const bool stays = dtkv_bytes_compare (to.data, to.bytes, topic->path, topic->path_bytes) == 0;
    dt_result_t *result = NULL;
    dt_topic_t old;
    const int code = dt_client_topic_get (self->ctl->client, to, &options, &result);
    if (code != DT_SUCCESS && code != DT_NOT_FOUND && code != DT_NOT_TOPIC) {
        return dtctl_fail_free (self->action, to, code, &result);
    }
    const bool exists = code == DT_SUCCESS && dt_result_topic (result, &old);
    dt_result_free (&result);
    if (exists && dtctl_args_has (&self->ctl->args, "keep-new")) {
        dtctl_complain ("%s: left out: the topic %.*s, which exists and is kept (--keep-new)",
                        self->action, (int) to.bytes, (const char *) to.data);
        return 0;
    }
    if (exists && old.id != 0) {
        item->old_id = old.id;
        item->old_first = old.first;
        item->old_end = old.end;
        item->is_same_topic = piece->is_same_cluster && stays && old.id == topic->id;
    }
    // Removing a partitioned topic also removes the mount points that spread it over the groups.
    if (code == DT_NOT_FOUND && piece->may_mount && stays && to.bytes == piece->to.bytes) {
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
static int s_plan (dtctl_restore_topics_t *self, const dtctl_topic_piece_t *piece,
                   const dtkv_node_t *node, dt_bytes_t name)
{
    dtctl_restored_topic_t item = {
        .saved = piece->saved, .group = piece->group, .names_group = piece->names_group};
    s_relocate (&item.from, name, dt_text (""), piece->from);
    s_relocate (&item.to, name, dt_text (""), piece->to);
    int rc = dtctl_check_key (self->ctl, self->action, s_bytes (&item.to), false);
    if (rc == 0) {
        rc = dtkv_node_is_directory (node) ? s_plan_topic (self, &item, piece)
                                           : s_plan_partitions (self, &item, node);
    }
    s_item_deinit (&item);
    return rc;
}

// Whether a node is a topic or counts partitions.
static bool s_is_item (const dtkv_node_t *node)
{
    return (node->flags & DTKV_NODE_TOPIC) && !(node->parent->node.flags & DTKV_NODE_TOPIC);
}

int dtctl_restore_topics_add (dtctl_restore_topics_t *self, const dtctl_topic_piece_t *piece)
{
    const dtkv_node_t *top = piece->top;
    if (top->flags & DTKV_NODE_TOPIC) {
        if (!s_is_item (top) || !dtkv_node_is_directory (top)) {
            return s_refuse (self, piece->from, "is a part of a topic; restore the whole topic");
        }
        return piece->to.bytes > 0
                   ? s_plan (self, piece, top, dt_text (""))
                   : dtctl_usage (self->ctl, "--to .: a topic cannot be restored to the root");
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
            rc = s_plan (self, piece, node, s_bytes (&walk.path));
        }
    }
    dtkv_walk_deinit (&walk);
    return rc;
}

void dtctl_restore_topics_drop_source (dtctl_restore_topics_t *self, dtctl_restored_topic_t *item,
                                       const char *reason)
{
    dtctl_complain ("%s: left out: the source %.*s of the change feed %.*s, because %s; set a "
                    "source with dtctl topic set --source",
                    self->action, (int) item->source.bytes, (const char *) item->source.data,
                    (int) item->to.bytes, (const char *) item->to.data, reason);
    dt_buffer_clear (&item->source);
    self->is_incomplete = true;
}

// --- showing the plan ----------------------------------------------------------------------------

static void s_show (dtctl_output_t *out, const dtctl_restored_topic_t *item)
{
    const bool names_group = item->names_group || item->holder;
    dtctl_output_simple (out, "%s ", item->old_id ? "~" : "+");
    dtctl_output_simple_bytes (out, item->to.data, item->to.bytes);
    dtctl_output_simple (out, ".\t(topic, %" PRIu64 " messages", item->end - item->first);
    if (names_group) {
        dtctl_output_simple (out, ", group %" PRIu32, item->group);
    }
    dtctl_output_simple (out, ")\n");
    dtctl_output_begin (out);
    dtctl_output_text (out, "action", item->old_id ? "set" : "create");
    dtctl_output_bytes (out, "path", item->to.data, item->to.bytes);
    dtctl_output_bool (out, "directory", true);
    if (names_group) {
        dtctl_output_number (out, "group", item->group);
    }
    dtctl_output_number (out, "messages", item->end - item->first);
    const dtctl_old_messages_t old = dtctl_restore_topics_old (item, 1);
    dtctl_output_number (out, "discarded_messages", old.discarded);
    dtctl_output_number (out, "replaced_messages", old.replaced);
    dtctl_output_end (out);
}

static void s_warn (const dtctl_restored_topic_t *item)
{
    const dtctl_old_messages_t old = dtctl_restore_topics_old (item, 1);
    dtctl_complain ("warning: the topic %.*s exists. Restoring it discards %" PRIu64
                    " message%s beyond the backup's end, resets its consumers, queues, timers and "
                    "producers, and gives the offsets from %" PRIu64
                    " on to new messages. To keep it, use --to or --keep-new",
                    (int) item->to.bytes, (const char *) item->to.data, old.discarded,
                    dtctl_plural (old.discarded), item->end);
    if (old.replaced > 0 && !item->is_same_topic) {
        dtctl_complain ("warning: it also replaces %" PRIu64 " message%s before that offset, which "
                        "may differ from the saved messages: the topic is not the one that was "
                        "saved, or has been restored or revived since",
                        old.replaced, dtctl_plural (old.replaced));
    }
}

void dtctl_restore_topics_show (const dtctl_restore_topics_t *self)
{
    const bool is_dry_run = dtctl_args_has (&self->ctl->args, "dry-run");
    for (const dtctl_restored_topic_t *item = self->items; item < self->items + self->count;
         item++) {
        if (item->old_id) {
            s_warn (item);
        }
        if (is_dry_run && item->partitions == 0) {
            s_show (self->ctl->out, item);
        } else if (is_dry_run) {
            dt_buffer_t key = {0};
            s_relocate (&key, dt_text (PROTOCOL_PARTITIONS_KEY), dt_text (""), s_bytes (&item->to));
            dtctl_show_change_in (self->ctl, "+", "create", s_bytes (&key), false,
                                  item->names_group ? item->group : 0);
            dt_buffer_deinit (&key);
        }
    }
}

void dtctl_restore_topics_deinit (dtctl_restore_topics_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        s_item_deinit (&self->items[i]);
    }
    free (self->items);
}
