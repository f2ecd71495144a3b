// Finds and reports what stays in the cluster and is in the way of a restore.

#include <inttypes.h>

#include "dtkv/service/restore/restore_internal.h"
#include "raft/session/dtkv_path.h"

enum { NAMED_MAX = 5 };

static dt_bytes_t s_path (restore_t *self, const restore_part_t *part,
                          const restore_obstacle_t *obstacle)
{
    dt_buffer_clear (&self->path);
    restore_join (&self->path, restore_bytes (&part->path),
                  dt_bytes (part->plan.paths.data + obstacle->path_at, obstacle->path_bytes));
    return restore_bytes (&self->path);
}

restore_obstacle_t *restore_obstacles_find (restore_t *self, uint32_t group, dt_bytes_t path)
{
    for (size_t i = 0; i < self->parts_count; i++) {
        const restore_part_t *part = &self->parts[i];
        for (size_t j = 0; part->group == group && j < part->plan.obstacles_count; j++) {
            restore_obstacle_t *obstacle = &part->plan.obstacles[j];
            const dt_bytes_t above = s_path (self, part, obstacle);
            if (!obstacle->is_mount &&
                dtkv_path_is_below (path.data, path.bytes, above.data, above.bytes)) {
                return obstacle;
            }
        }
    }
    return NULL;
}

// Only a snapshot file leaves out what is behind mount points.
void restore_obstacles_tell (restore_t *self)
{
    size_t paths = 0;
    for (size_t i = 0; i < self->parts_count; i++) {
        const restore_part_t *part = &self->parts[i];
        for (size_t j = 0; j < part->plan.obstacles_count; j++) {
            const restore_obstacle_t *obstacle = &part->plan.obstacles[j];
            const uint64_t count = obstacle->keys + (self->is_keys_only ? 0 : obstacle->topics);
            if (count == 0 || (obstacle->is_mount && !backup_reader_is_file (self->reader))) {
                continue;
            }
            const dt_bytes_t path = s_path (self, part, obstacle);
            self->left_out += count;
            if (paths++ < NAMED_MAX) {
                service_note (self->caller,
                              "left out: %.*s (%" PRIu64 " keys, %" PRIu64
                              " topics), because %s is there now",
                              (int) path.bytes, (const char *) path.data, obstacle->keys,
                              obstacle->topics, obstacle->what);
            }
        }
    }
    self->is_incomplete |= self->left_out > 0;
    if (self->left_out > 0) {
        service_note (self->caller,
                      "the restore is incomplete: %" PRIu64 " keys and topics are left out; remove "
                      "what is in their way and run it again, or restore them elsewhere with --to",
                      self->left_out);
    }
}

static bool s_is_removed (restore_t *self, dt_bytes_t path)
{
    const restore_part_t *part = &self->parts[self->parts_count - 1];
    for (size_t i = 0; i < part->plan.count; i++) {
        if (part->plan.steps[i].kind == RESTORE_REMOVE) {
            const dt_bytes_t removed = restore_step_path (self, part, &part->plan.steps[i]);
            if (dtkv_bytes_compare (path.data, path.bytes, removed.data, removed.bytes) == 0) {
                return true;
            }
        }
    }
    return false;
}

static bool s_is_empty (const restore_t *self, dt_bytes_t path, const dt_call_options_t *options)
{
    dt_list_t *list = dt_list_open (self->caller->client, path, 0, options);
    dt_list_item_t item;
    const bool is_empty = dt_list_next (list, &item) != DT_SUCCESS && dt_list_done (list);
    dt_list_close (&list);
    return is_empty;
}

int restore_obstacles_check_item (restore_t *self, const restore_topic_t *item, bool is_topic)
{
    const dt_bytes_t to = restore_bytes (&item->to);
    const dt_call_options_t options = restore_read_options (self, item->group, 0);
    dt_result_t *result = NULL;
    dt_node_t node;
    const int code = dt_client_get (self->caller->client, to, &options, &result);
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        return service_fail_free (self->caller, to, code, &result);
    }
    const bool exists = code == DT_SUCCESS && dt_result_node (result, &node);
    dt_result_free (&result);
    // A topic also takes the place of an empty directory.
    if (!exists || node.flags == (is_topic ? DT_NODE_TOPIC | DT_NODE_DIRECTORY : DT_NODE_TOPIC) ||
        (is_topic && node.flags == DT_NODE_DIRECTORY && s_is_empty (self, to, &options)) ||
        s_is_removed (self, to)) {
        return 0;
    }
    return restore_refuse (self, SERVICE_IN_THE_WAY, to,
                           "is needed for a topic, but has a key or directory that this restore "
                           "keeps; remove that first, or use --to or --keys-only");
}
