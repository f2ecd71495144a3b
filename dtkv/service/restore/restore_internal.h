// restore_internal - what the files of a restore share. The results are those of restore.h.

#ifndef RESTORE_INTERNAL_H
#define RESTORE_INTERNAL_H

#include "dtkv/service/restore/restore.h"
#include "dtkv/service/restore/restore_quotas.h"

// A subtree that is in one group of the backup, and goes into one group of the cluster.
typedef struct {
    dt_buffer_t from, to;        // Its paths in the backup and in the cluster.
    const backup_group_t *saved; // The group that held it when the backup was taken.
    uint32_t group;              // The group that holds it now.
    bool is_mounted;             // The cluster has a mount point at `to`.
    bool was_mounted;            // Only the backup has one there.
    bool is_saved_mount;         // The backup has one there, whether or not the cluster has.
    bool is_separate;            // It is in the own tree of a group that is not mounted.
    bool
        was_secret_outside; // An outer group of the backup marks a directory above the first piece.

    // These are borrowed while the piece is planned.
    const dtkv_store_t *store;   // Loaded from `saved`.
    const dtkv_node_t *top;      // NULL if the backup does not have the subtree.
    const dtkv_mounts_t *mounts; // The cluster's, relative to `to`. They belong to other pieces.
} restore_piece_t;

static inline dt_bytes_t restore_bytes (const dt_buffer_t *buffer)
{
    return dt_bytes (buffer->data, buffer->bytes);
}

// Whether the subtree goes to another path than it had.
static inline bool restore_is_copy (const restore_t *self)
{
    return dtkv_bytes_compare (self->from.data, self->from.bytes, self->to.data, self->to.bytes) !=
           0;
}

// Append a path and a name below it. Either may be empty.
void restore_join (dt_buffer_t *out, dt_bytes_t path, dt_bytes_t name);

// The options for a read in a group, and for a write.
dt_call_options_t restore_read_options (const restore_t *self, uint32_t group, uint32_t flags);
dt_call_options_t restore_write_options (const restore_t *self, uint32_t group);

// DT_ERR_INTERRUPTED or 0.
int restore_interruption (const restore_t *self);

// Refuse, with "nothing was done: PATH PROBLEM".
int restore_refuse (const restore_t *self, service_fault_t fault, dt_bytes_t path,
                    const char *problem);

// Plan the keys of a piece, whose content is `top`; or its topics.
int restore_keys_add (restore_t *self, const restore_piece_t *piece, const dtkv_node_t *top);
int restore_topics_add (restore_t *self, const restore_piece_t *piece);

// The obstacle at or above a path in a group, among the parts so far; or NULL. Mount points do not count.
restore_obstacle_t *restore_obstacles_find (restore_t *self, uint32_t group, dt_bytes_t path);

// Tell the user what the obstacles leave out, and set `left_out`.
void restore_obstacles_tell (restore_t *self);

// Refuse unless the path of a topic, or of the key that counts partitions, will be free after the last
// part has been written, or has what the item replaces.
int restore_obstacles_check_item (restore_t *self, const restore_topic_t *item, bool is_topic);

// Once all parts are planned, plan the removal of the mounted directories that the backup lacks.
void restore_mounts_plan (restore_t *self);

// Carry that out, after all parts have been written. A refusal only makes the restore incomplete.
int restore_mounts_remove (restore_t *self);

// Keep the markers of `once` from reporting as done the writes that the restore undoes.
int restore_markers_void (restore_t *self);

// The same for all markers from a wall time on.
int restore_markers_void_since (service_caller_t *caller, uint64_t since_ms);

// Correct the steps of a part so that no revoked client key or token comes back.
int restore_rules_plan (restore_t *self, restore_part_t *part);

// Warn of the quotas, kept versions and voters that a piece had in the backup, and lacks now.
void restore_settings_tell (restore_t *self, const restore_piece_t *piece);

// Correct the steps of a part so that every key ends with the right type.
int restore_types_plan (restore_t *self, restore_part_t *part, const restore_piece_t *piece);

// Whether a saved group marks a directory above a path as secret.
bool restore_types_is_below_secret (const dtkv_store_t *store, dt_bytes_t path);

// Count the planned changes of keys towards the quotas.
void restore_keys_count (restore_t *self, restore_quotas_t *quotas);

// Let a change feed come back as an ordinary topic, and tell the user why.
void restore_topics_drop_source (restore_t *self, restore_topic_t *item, const char *reason);

// The message files of a saved group.
typedef struct {
    backup_reader_t *reader;
    const backup_group_t *saved;
} restore_files_t;

// As backup_topic_t.read, with those as its context.
int restore_files_read (void *context, const topic_extent_t *extent, backup_bytes_fn *take,
                        void *taker);

void restore_topic_deinit (restore_topic_t *item);

#endif // RESTORE_INTERNAL_H
