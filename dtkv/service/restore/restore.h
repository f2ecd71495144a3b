// restore - makes subtrees of a running cluster what they were in a backup.
//
// Ordinary writes do it, so that rights, quotas and limits hold. The steps, in their order:
//
//     restore_plan            A dry run stops after the next step.
//     restore_check_topics
//     restore_write_keys
//     restore_write_topics
//
// They return 0; a positive number from the caller's `fail` or `refuse`; or a DT_ERR_* code, which the
// reader has logged unless it is DT_ERR_INTERRUPTED.

#ifndef RESTORE_H
#define RESTORE_H

#include "dtkv/core/modules/topics/dtkv_topic.h"
#include "dtkv/service/backup/backup_reader.h"
#include "dtkv/service/restore/restore_plan.h"
#include "dtkv/service/service_caller.h"

// The changes to the keys of one subtree, which lies in one group of the cluster.
typedef struct {
    uint32_t group;
    bool names_group; // The path alone does not say where the subtree is.
    bool is_unsaved;  // It is a mounted directory that the backup lacks, and is to go.
    dt_buffer_t path; // Of the subtree in the cluster.
    restore_plan_t plan;
    size_t beside; // So many last steps give a single key its type. Their paths are not relative.
    dt_buffer_t values; // The steps point into this, so that the backup need not stay in memory.
} restore_part_t;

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
    dt_buffer_t source;   // Of a change feed, as a path in the cluster. Otherwise it is empty.
    dt_buffer_t owner;    // Whom that feed works for, encoded.
    bool is_source_apart; // It is in another group than the topic.
    dtkv_used_t below;    // What quotas will count below `to`.

    uint64_t old_id;             // Of the topic that is replaced, or 0.
    uint64_t old_first, old_end; // The offsets of that topic.
    bool is_same_topic;          // It is known to have the same message at an offset as the backup.
    uint64_t id;                 // Of the restore, from its beginning until it is finished.
} restore_topic_t;

// The front end sets the members up to `warn`, which are borrowed, and leaves the others zero.
typedef struct {
    service_caller_t *caller;
    backup_reader_t *reader;          // It is not locked.
    const cluster_catalog_t *catalog; // Of the cluster, while planning. It may be empty.
    uint32_t root;                    // The group in whose tree the paths are.
    bool is_root_named;               // The user has chosen that group. Otherwise it is the first.
    dt_bytes_t from, to;              // The subtree in the backup, and in the cluster.
    bool is_to_named;                 // The user has chosen `to`.
    bool wants_all;                   // The trees of groups that were not mounted are restored too.
    bool keeps_new;                   // What is not in the backup stays, and so do existing topics.
    bool is_keys_only;                // Topics are left out.
    // Refuse a path or value that is over the node's limits. `path` may be NULL.
    int (*check) (service_caller_t *caller, const dt_bytes_t *path, dt_bytes_t value);
    // So many changes of keys, or bytes of topics, have been written.
    void (*progress) (service_caller_t *caller, uint64_t changes, uint64_t bytes);
    // Messages that were published to a topic after the planning have been discarded.
    void (*warn) (const restore_topic_t *topic, uint64_t messages);

    restore_part_t *parts; // Owned. A parent comes before its child.
    size_t parts_count;
    uint64_t created, set, removed, same; // What all parts plan.
    uint64_t
        implied; // Those that set or remove `%types` only for keys that are written or removed.
    uint64_t emptied;     // The removals of `%types` keys that an edit has left empty.
    uint64_t done;        // The changes that have been made.
    uint32_t other_group; // If not 0, a snapshot file replaces keys of this group, not of its own.

    restore_topic_t *items; // Owned.
    size_t count;
    uint64_t topics, replaced; // How many items are topics, and how many of those exist.
    uint64_t messages;         // The sum over the items.

    uint64_t left_out; // Saved keys and topics that something in the cluster is in the way of.
    bool
        is_incomplete; // A key, group, topic or feed's source is left out, or a removal, as a note has said.
    dt_buffer_t path; // For restore_step_path.
    uint64_t lost_ms; // Only a revival, which has no reader: writes from this time on may be lost.
} restore_t;

// Compare the backup with the cluster, and fill `parts` and `items`. This changes nothing.
int restore_plan (restore_t *self);

// Ask whether the groups would take the topics, and whether those fit their quotas.
int restore_check_topics (restore_t *self);

// Verify the message files. Do this before the first write.
int restore_verify_topics (restore_t *self);

// A part is one transaction if a node takes that much at once. Otherwise there are several, each on
// condition that what it changes is still as it was seen. After a failure, a new restore does the rest.
int restore_write_keys (restore_t *self);

// All topics are begun before the first is filled, and filled before the first is finished (docs/design/backups.md).
// So a restore that stops halfway leaves at least one topic unfinished, and never looks complete. The
// caller's client should have a session, which carries a long restore over changes of leader.
int restore_write_topics (restore_t *self);

void restore_deinit (restore_t *self);

// The path of a step in the cluster. It is valid until the next call.
dt_bytes_t restore_step_path (restore_t *self, const restore_part_t *part,
                              const restore_step_t *step);

// What becomes of the messages of existing topics.
typedef struct {
    uint64_t discarded; // So many are beyond the end of the saved topic.
    uint64_t replaced;  // The others give way to the saved messages.
} restore_old_messages_t;

restore_old_messages_t restore_topics_old (const restore_topic_t *items, size_t count);

#endif // RESTORE_H
