// dtctl_restore_topics - the topics of a restore into a running cluster (ADR 0069).
//
// All topics are begun before the first is filled, and filled before the first is finished. So a
// restore that stops halfway leaves at least one topic unfinished, and never looks complete.
//
// The calls return 0, or an exit code after complaining.

#ifndef DTCTL_RESTORE_TOPICS_H
#define DTCTL_RESTORE_TOPICS_H

#include "dtkv/backup/backup_reader.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/files/dtctl_restore_quotas.h"
#include "dtkv/core/topic/dtkv_topic.h"

// A topic, or the key that counts the partitions of one.
typedef struct {
    dt_buffer_t from, to;        // Its paths in the backup and in the cluster.
    const backup_group_t *saved; // The group that held it.
    uint32_t group;              // The group that is to hold it.
    uint32_t holder;             // If not 0, this group has to mount the path first.
    bool names_group;            // The path alone does not say where it is.
    uint32_t partitions;         // If not 0, this is such a key, and `to` is its directory.

    uint64_t file_index; // These six are as in the backup.
    uint64_t first, end, time_ms;
    uint64_t settings[PROTOCOL_TOPIC_SETTINGS];
    dt_buffer_t source; // Of a change feed, as a path in the cluster. Otherwise it is empty.
    dtkv_used_t below;  // What quotas will count below `to`.

    uint64_t old_id;             // Of the topic that is replaced, or 0.
    uint64_t old_first, old_end; // The offsets of that topic.
    bool is_same_topic;          // It is known to have the same message at an offset as the backup.
    uint64_t id;                 // Of the restore, once it has begun.
} dtctl_restored_topic_t;

// The caller sets the first three fields, and leaves the others zero.
typedef struct {
    dtctl_t *ctl;
    const char *action; // For messages.
    backup_reader_t *reader;

    dtctl_restored_topic_t *items; // Owned.
    size_t count;
    uint64_t topics, replaced; // How many items are topics, and how many of those exist.
    uint64_t messages;         // The sum over the items.
    bool is_incomplete;        // Something is left out, and the user has been told.
} dtctl_restore_topics_t;

// A subtree that is in one group of the backup, and goes into one group of the cluster.
typedef struct {
    const dtkv_store_t *store; // Loaded from `saved`.
    const backup_group_t *saved;
    const dtkv_node_t *top;
    dt_bytes_t from, to;           // Its paths in the backup and in the cluster.
    dt_bytes_t root_from, root_to; // The same for all that is restored.
    const dtkv_mounts_t *mounts;   // The cluster's, relative to `to`. They belong to other pieces.
    uint32_t group;
    bool names_group;
    bool is_same_cluster; // The backup is known to be of this cluster.
    bool may_mount;       // The backup has a mount point here. Only its group is left.
} dtctl_topic_piece_t;

// --- dtctl_restore_topics.c: the plan ---

// Compare the topics of a piece with the cluster.
int dtctl_restore_topics_add (dtctl_restore_topics_t *self, const dtctl_topic_piece_t *piece);

// As backup_topic_t.read, for a file of this group.
int dtctl_restore_topics_read_file (backup_reader_t *reader, const backup_group_t *saved,
                                    const topic_extent_t *extent, backup_bytes_fn *take,
                                    void *taker);

// What becomes of the messages of existing topics.
typedef struct {
    uint64_t discarded; // So many are beyond the end of the saved topic.
    uint64_t replaced;  // The others give way to the saved messages.
} dtctl_old_messages_t;

dtctl_old_messages_t dtctl_restore_topics_old (const dtctl_restored_topic_t *items, size_t count);

// Let a change feed come back as an ordinary topic, and tell the user why.
void dtctl_restore_topics_drop_source (dtctl_restore_topics_t *self, dtctl_restored_topic_t *item,
                                       const char *reason);

// Say what each replacement discards. In a dry run, also show each change.
void dtctl_restore_topics_show (const dtctl_restore_topics_t *self);

void dtctl_restore_topics_deinit (dtctl_restore_topics_t *self);

// --- dtctl_restore_topics_run.c ---

// Ask whether each group would agree, and count the topics towards their quotas. This changes nothing.
int dtctl_restore_topics_ask (dtctl_restore_topics_t *self, dtctl_restore_quotas_t *quotas);

// Verify the message files.
int dtctl_restore_topics_check (dtctl_restore_topics_t *self);

// The directories above the topics must have been restored.
int dtctl_restore_topics_run (dtctl_restore_topics_t *self);

#endif // DTCTL_RESTORE_TOPICS_H
