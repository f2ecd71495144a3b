// raft_files_internal - what the files of raft/topic share. Nothing else includes it.

#ifndef RAFT_FILES_INTERNAL_H
#define RAFT_FILES_INTERNAL_H

#include "actors/fiber/fiber_condition.h"
#include "base/dt_piece.h"
#include "raft/topic/raft_file.h"
#include "raft/topic/raft_files.h"
#include "storage/topic/topic_file.h"

#define FILES_SECOND_NS INT64_C (1000000000)

enum {
    FILES_WRITE_BLOCKS = 256, // A file is written when so many blocks have gathered.
    FILES_PIECE_BLOCKS = 128, // The most that a node gets in one message.
    FILES_RANGE_BLOCKS = DT_PIECE_BYTES_MAX / TOPIC_BLOCK_BYTES, // The most in one round trip.
    FILES_PINS_MAX = 64,
};

// Each is a kind of fiber.
typedef enum {
    FILES_WRITE,     // raft_files_write.c
    FILES_READ_HOT,  // raft_files_read.c: from memory
    FILES_READ_COLD, // raft_files_read.c: from the disk
    FILES_SERVE,     // raft_files_peers.c
    FILES_FETCH,     // raft_files_fetch.c
    FILES_SCRUB,     // raft_files_scrub.c
    FILES_TIDY,      // raft_files_tidy.c
    FILES_TASKS,
} files_task_t;

typedef struct {
    uint64_t index; // Of a snapshot.
    int64_t until_ns;
} files_pin_t;

// Consecutive blocks of a file.
typedef struct {
    topic_file_id_t id;
    uint32_t from;
    uint32_t count;
} files_range_t;

typedef struct files_ask files_ask_t;
typedef struct files_job files_job_t;

struct raft_files {
    raft_files_options_t options;
    char *directory; // Owned: the path of `topics`.
    raft_file_table_t table;
    unsigned fibers[FILES_TASKS]; // How many of each kind are running.
    fiber_condition_t *changed;   // A write, a lock or a fiber has ended, or an answer has come.
    fiber_condition_t *alarm;     // The tasks that sleep have new work.
    int ended_rc;                 // DT_ERR_STOPPING or DT_ERR_DISK_FAILED: nothing more is written.
    bool is_listed;               // The files of earlier processes are in the table.
    bool has_directory;           // It is known to be durable.
    uint64_t names;               // How many files have been found or created.
    uint64_t synced_names;        // How many of those a sync of the directory has covered.

    uint64_t base;            // The index of the snapshot that was loaded or saved last.
    uint64_t base_bytes;      // The size of the one that was saved last.
    int64_t unnamed_until_ns; // Files that no snapshot names stay until then.
    uint64_t saving;          // The index of the snapshot that is being saved, or 0.
    files_pin_t *pins;        // Owned: FILES_PINS_MAX of them, or NULL.

    raft_file_t *queue_first; // The files that wait for a writer.
    raft_file_t *queue_last;
    uint64_t unchecked_blocks; // Written since the free space was looked at.
    bool is_full;              // The last write found no space.
    bool is_low;               // So little space is left that publishes are refused.
    bool is_tidy_due;          // Something has changed since the tidy task began its round.
    bool is_scrub_due;         // Likewise for the scrub task.
    bool is_base_incomplete;   // The snapshot `base` names a dropped file that is gone or damaged.
    bool is_pacing;            // The next answer to another node waits for the pace.
    struct {
        uint32_t node_id;
        files_range_t range;
        int64_t until_ns; // A request for it that arrives before then has crossed it.
    } last_answer;

    raft_turns_t *reads[2]; // Owned: the hot and the cold reads; NULL while there are none.
    uint32_t
        read_hints[32]; // The blocks in which recent reads ended, by a hash of the next offset.

    raft_node_list_t others;   // The other members, as the group named them last.
    uint64_t members_answered; // How often it has done so.
    bool has_leader;           // As the group said then.
    files_job_t *jobs;         // The requests that are queued in `served` or being served.
    files_ask_t *asks;         // Requests to other nodes that wait for their answers.
    raft_turns_t *served;      // Owned: requests of other nodes and of backups, or NULL.
    uint64_t credit_blocks; // So many may be sent beyond the pace, because the topics have grown.
};

// --- raft_files.c

// Start a fiber. Its function calls raft_files_end_task last.
void raft_files_start_task (raft_files_t *self, files_task_t task, fiber_fn *fn, void *argument);
void raft_files_end_task (raft_files_t *self, files_task_t task);

// Sleep, unless or until nothing more is written.
void raft_files_sleep (raft_files_t *self, int64_t until_ns);

// Send a zeroed message of this size to the group.
void raft_files_tell_group (raft_files_t *self, uint16_t type, size_t bytes);

// --- raft_files_disk.c. A failure other than DT_ERR_NO_SPACE is final, and becomes DT_ERR_DISK_FAILED.

// Add the files in the directory to the table.
void raft_files_list (raft_files_t *self);

// A file that is opened when it is first needed. Set the first two members.
typedef struct {
    raft_files_t *files;
    topic_file_id_t id;
    vfs_file_t *open; // Or NULL.
    bool is_writable;
} files_handle_t;

// Read blocks as topic_file_read does, only from the disk, or from memory where they are in it.
void raft_files_read_disk (files_handle_t *self, uint32_t from, uint32_t count, uint8_t *blocks);
void raft_files_read_any (files_handle_t *self, uint32_t from, uint32_t count, uint8_t *blocks);

// Write blocks durably, creating the file if necessary. It must be in the table.
int raft_files_write_disk (files_handle_t *self, uint32_t from, uint32_t count,
                           const uint8_t *blocks);

void raft_files_close (files_handle_t *self);

int raft_files_sync_directory (raft_files_t *self);

// Remove a file from the disk, but not from the table. It must be idle.
void raft_files_unlink (raft_files_t *self, raft_file_t *file);

// Whether so little space is left that no more messages should be stored.
bool raft_files_lack_space (raft_files_t *self);

// --- raft_files_write.c

// Have the unwritten blocks of one file, or of all, written.
void raft_files_write (raft_files_t *self, raft_file_t *file);
void raft_files_write_all (raft_files_t *self);

// Write all blocks if they take much memory and no writer is at work.
void raft_files_relieve (raft_files_t *self);

// Clear is_locked, and continue what has waited for that.
void raft_files_unlock (raft_files_t *self, raft_file_t *file);

// --- raft_files_read.c

void raft_files_take_read (raft_files_t *self, raft_topic_read_t *read);

// --- raft_files_peers.c

void raft_files_take_peer (raft_files_t *self, peer_message_t *message);
void raft_files_take_backup (raft_files_t *self, net_requests_t *requests);

// Ask the group for its other members.
raft_node_list_t raft_files_others (raft_files_t *self);

// Ask a node for blocks, which are not verified yet. False if it does not answer.
bool raft_files_ask (raft_files_t *self, uint32_t node_id, files_range_t range, uint8_t *blocks);

// Have the leader refuse publishes for the next two seconds.
void raft_files_announce_low (raft_files_t *self);

// --- raft_files_mend.c

typedef struct {
    topic_extent_t extent;           // What the file has to begin with.
    uint32_t from;                   // The blocks before this one are trusted. Below extent.blocks.
    const raft_node_list_t *sources; // NULL: the other members.
    const bool *is_cancelled;        // May be NULL.
    raft_pace_t *pace;               // Of reading the local file. May be NULL.
    uint32_t fetched;                // Result: how many blocks were replaced.
    uint32_t doubted;                // So many blocks at the end may be only in the kernel's cache.
    bool was_foreign;                // Result: the chain of checksums was broken.
} files_mend_t;

// Verify a file, and replace its missing and damaged blocks by those of other nodes. The caller counts
// as a user of the file. The errors are those of raft_files_fetch.
int raft_files_mend (raft_files_t *self, files_mend_t *mend);

// --- raft_files_scrub.c

// Run the scrub task, because a file is new or suspect.
void raft_files_scrub (raft_files_t *self);

// A block could not be read. Returns true if a repair has already been tried, and has failed.
bool raft_files_report_damage (raft_files_t *self, topic_file_id_t id, uint32_t number);

// --- raft_files_tidy.c

// A dropped file cannot be sent any more. Have the newest snapshot replaced if it names the file.
void raft_files_report_gone (raft_files_t *self, const raft_file_t *file);

// Run the tidy task, at once or within a second.
void raft_files_tidy (raft_files_t *self, bool at_once);

#endif // RAFT_FILES_INTERNAL_H
