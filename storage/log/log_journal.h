// log_journal - lets the busy groups of a node share their syncs (docs/design/log.md).
//
// A log writer keeps its entries in its write buffer, sends a copy to the journal's actor, and reports them
// as durable once that has synced them. A later flush of its own log is the *checkpoint*, which frees the copy.
//
//     OFF --many groups wait--> STARTING --> ON --idle, full or failed--> DRAINING --no tail is left--> OFF
//
// Unless it is OFF, the journal has files, and the data directory has a version that older nodes refuse.
// This is the state that the writers and that actor share. Any thread may call these functions.

#ifndef LOG_JOURNAL_H
#define LOG_JOURNAL_H

#include "actors/actor.h"
#include "storage/log/log_tail.h"
#include "storage/node/disk_reserve.h"

typedef struct log_journal log_journal_t;

typedef enum {
    LOG_JOURNAL_AUTO, // While several groups wait for a slow disk.
    LOG_JOURNAL_ALWAYS,
    LOG_JOURNAL_NEVER, // One that an earlier run has left is still replayed.
} log_journal_use_t;

// Read what an earlier run has left, through a vfs that is not kept. Errors are logged.
int log_journal_open (vfs_t *vfs, const dt_env_t *env, const data_dir_identity_t *identity,
                      log_journal_use_t use, log_journal_t **self_p);

// After all hosts have been joined. Accepts NULL.
void log_journal_destroy (log_journal_t **self_p);

// The pointers are borrowed.
typedef struct {
    vfs_t *vfs;
    const disk_reserve_t *reserve; // Or NULL.
    uint32_t segment_bytes;        // Its files are no longer, unless this is 0.
    atomic_bool *is_on;            // Kept up to date, within a tenth of a second.
} log_journal_options_t;

// Create its actor, which the host owns, and which must stop after all log writers.
actor_t *log_journal_start (log_journal_t *self, actor_host_t *host,
                            const log_journal_options_t *options);

// --- for log writers -----------------------------------------------------------------------------

// Sent back when the record is durable, or with the reason why it will not be.
typedef struct {
    actor_message_t message;
    log_batch_t *record; // An owned reference.
    int rc;
} log_journal_record_t;

enum { LOG_JOURNAL_RECORD = 170, LOG_JOURNAL_WANTED };

// A group begins to wait for the disk (1), or ends (-1).
void log_journal_count_waiting (log_journal_t *self, int change, int64_t now_ns);

// A group has flushed its own log, which took so long.
void log_journal_note_flush (log_journal_t *self, actor_t *writer, int64_t taken_ns,
                             int64_t now_ns);

// Whether a record would be welcome now.
bool log_journal_is_inviting (const log_journal_t *self, int64_t now_ns);

// Add a record to its group's tail, and have it written. Takes the reference. False: the journal has closed.
bool log_journal_send (log_journal_t *self, actor_t *writer, log_batch_t *record);

// The group's own log has its entries up to this index. UINT64_MAX: it needs no tail at all.
void log_journal_release (log_journal_t *self, uint32_t group_id, uint64_t index);

// The group's writer ends. A tail that is left waits for the next one.
void log_journal_leave (log_journal_t *self, uint32_t group_id);

// NULL if there is none. Only the group's writer changes it.
const log_tail_t *log_journal_tail (log_journal_t *self, uint32_t group_id);

// Have the journal's present files deleted. *ticket is 0 at the first call. True once they are gone.
bool log_journal_purge (log_journal_t *self, uint64_t *ticket);

#endif // LOG_JOURNAL_H
