// log_writer_actor - the actor that owns one group's log and hard state on disk.
//
// Wiring only: it takes messages, calls log_store and hard_state (whose disk calls suspend its
// fiber), and answers. Group commit is what its loop does: whatever has arrived while the disk was
// busy goes into the next write and sync. Errors of the disk are final [DISK-10]: one FAILED
// answer, after that every request is dropped, the group has failed. A second fiber prepares log
// segments ahead of their use, a third one reads: for a replay, or for a follower that is behind. A
// fourth one watches how long the first has been writing.
//
// All messages come from one actor, the owner, unless they have a `reply_to`; it sends OPEN first.

#ifndef LOG_WRITER_ACTOR_H
#define LOG_WRITER_ACTOR_H

#include "actors/actor.h"
#include "storage/log/log_entry.h"
#include "storage/log/log_journal.h"
#include "storage/log/log_store.h"
#include "storage/node/disk_reserve.h"
#include "storage/node/hard_state.h"
#include "storage/vfs/vfs.h"

typedef struct log_writer log_writer_t;

typedef struct {
    const char *name;              // of the actor
    vfs_t *vfs;                    // borrowed
    const char *directory;         // of the group, copied; holds log/ and hard_state
    storage_identity_t identity;   // cluster, group, node
    uint32_t segment_bytes;        // 0: default
    uint32_t spares_max;           // log files kept for recycling; 0: default
    const disk_reserve_t *reserve; // borrowed: of the disk; NULL: there is none
    uint32_t stall_ms;             // a write that takes longer is a stall; 0: LOG_WRITER_STALL_MS
    // How often an idle log checks that its files still exist. A log that is written to checks every
    // second. 0: it never checks.
    uint32_t check_ms;
    const dt_env_t *env; // Borrowed. NULL selects that of the host.
    bool keeps_past;     // COMPACT drops only what RETAIN allows.
    uint64_t tail_bytes; // Then OPENED shows only so much of the log that the snapshot covers.
    const _Atomic int64_t *giving_way_ns; // Borrowed, or NULL: until then, space is being freed.
    log_journal_t *journal; // Borrowed, or NULL: that of the node.
    bool syncs_alone;       // It only replays what it finds there.
} log_writer_options_t;

enum { LOG_WRITER_STALL_MS = 1000 };

// Other reads and writes postpone a stall by at most so many times stall_ms. See vfs_progress_ns.
enum { LOG_WRITER_QUEUED_STALLS = 8 };

enum {
    // Owner to log writer.
    LOG_WRITER_OPEN = 100, // log_writer_open_t: recover; answered by OPENED
    LOG_WRITER_APPEND,     // log_writer_append_t: answered by APPENDED, many at once
    LOG_WRITER_PERSIST,    // log_writer_persist_t: answered by PERSISTED
    LOG_WRITER_TRUNCATE,   // log_writer_index_t: drop entries from index on
    LOG_WRITER_COMPACT,    // log_writer_index_t: entries up to index are not needed any more
    LOG_WRITER_READ,  // log_writer_read_t: answered by READ_DONE, in order of the READs. Delays no
                      // write, and waits for none: to be asked for is what was APPENDED
    LOG_WRITER_RESET, // log_writer_reset_t: drop all entries; answered by RESET_DONE
    LOG_WRITER_REPAIRED, // actor_message_t: the log has again what it lost: forget repair_until
    LOG_WRITER_NOTE,     // log_writer_index_t: entries up to here are committed; comes back as
                         // the hard state's commit
    LOG_WRITER_RETAIN,   // log_writer_retain_t: answered by RETAINED when the log is open, and
                         // again after each RESET
    LOG_WRITER_ERASE,    // log_writer_index_t with an id: delete all present files, unless that was
                         // done for this id. Answered by SEALED, and again if a cut passes it
    LOG_WRITER_SEAL,     // actor_message_t: go on in a fresh file (log_store_seal). Not answered
    // Log writer to owner.
    LOG_WRITER_OPENED = 150, // log_writer_opened_t
    LOG_WRITER_APPENDED,     // log_writer_appended_t
    LOG_WRITER_PERSISTED,    // log_writer_persist_t
    LOG_WRITER_READ_DONE,    // log_writer_read_done_t
    LOG_WRITER_RESET_DONE,   // log_writer_reset_t
    LOG_WRITER_FULL,         // log_writer_full_t: the disk is full, or is not any more
    LOG_WRITER_STALLED,      // log_writer_stalled_t: a write takes too long, or has made progress
    LOG_WRITER_FAILED,       // log_writer_failed_t: final; after it come READ_DONEs at most
    LOG_WRITER_RETAINED,     // log_writer_retained_t
    LOG_WRITER_SEALED,       // log_writer_index_t: those files go after a COMPACT up to here
};

typedef struct {
    actor_message_t message;
    actor_t *owner;          // who gets the answers
    uint64_t snapshot_index; // the log must continue from here without a gap
    uint64_t snapshot_term;  // of that entry
    log_applied_t applied;   // All zero unless the state machine is on disk.
    bool is_new;             // a missing hard state is no error: create it, unless the group's
                             // mark, log or snapshots show that there was one [DISK-13]
    bool may_repair;         // other voters have what a damaged log lost: keep what is sound of it
} log_writer_open_t;

// Entries from `first` on, up to the next run, have this term.
typedef struct {
    uint64_t first;
    uint64_t term;
} log_writer_run_t;

typedef struct {
    actor_message_t message;
    int rc;                        // 0, or why the group cannot start
    hard_state_value_t hard_state; // as recovered; repair_until: see there. It is durable, and
                                   // comes back at every start until REPAIRED
    uint64_t first, last;          // entries in the log; last 0: empty
    uint64_t last_term;            // of the entry at last
    uint64_t last_cluster_time_ms; // of the entry at last
    uint64_t bytes;                // of the log
    uint64_t bytes_after_snapshot; // See log_store_bytes_after.
    uint32_t payload_bytes_max;    // an entry with a longer payload does not fit into a segment
    log_batch_t *configs;          // owned: its CONFIG entries, not contiguous; NULL: none. Those
                                   // that the snapshot covers may be left out
    log_writer_run_t *terms;       // owned: of its entries, ascending
    size_t terms_count;            // of terms
} log_writer_opened_t;

typedef struct {
    actor_message_t message;
    log_batch_t *batch;   // owned reference
    uint64_t first, last; // part of it
} log_writer_append_t;

typedef struct {
    actor_message_t message;
    uint64_t index;   // durable up to here
    uint64_t term;    // of that entry
    uint64_t cuts;    // TRUNCATEs and RESETs carried out before
    int64_t taken_ns; // by the write that made it durable
} log_writer_appended_t;

typedef struct {
    actor_message_t message;
    hard_state_value_t value; // commit and repair_until are the log writer's own
    bool begins_repair;       // The log has lost entries: set repair_until, unless it is set.
} log_writer_persist_t;

typedef struct {
    actor_message_t message;
    uint64_t index;
} log_writer_index_t;

typedef struct {
    actor_message_t message;
    uint64_t first, last; // wanted
    size_t bytes_max;     // at least one entry is read
    uint64_t cookie;      // the owner's; comes back
    bool is_optional;     // The group can do without these entries, so no error fails the log.
    actor_t *reply_to;    // Of such a read. NULL: the owner.
} log_writer_read_t;

typedef struct {
    actor_message_t message;
    int rc;             // 0; NOT_FOUND: the entry was cut off or compacted meanwhile; CORRUPT without
                        // FAILED: it is damaged, but the snapshot covers it, so COMPACT the log;
                        // others: what the disk said, FAILED went before
    uint64_t first;     // as asked for
    uint64_t cookie;    // as asked for
    log_batch_t *batch; // owned: a first part of what was wanted; NULL: rc is not 0
    bool is_compacted;  // The log begins after `first`.
    uint64_t previous_term; // Of the entry before `first`; 0 if the log does not know it.
} log_writer_read_done_t;

typedef struct {
    actor_message_t message;
    uint64_t index, term; // the log goes on behind this entry, the last of a durable snapshot
} log_writer_reset_t;

typedef struct {
    actor_message_t message;
    bool on;
} log_writer_full_t;

typedef struct {
    actor_message_t message;
    bool on;
} log_writer_stalled_t;

typedef struct {
    actor_message_t message;
    int rc; // DT_ERR_DISK_FAILED or what the disk said; DT_ERR_NO_SPACE: after log_writer_hurry,
            // nothing beyond the last APPENDED was written
} log_writer_failed_t;

// A snapshot from which the log could be replayed.
typedef struct {
    uint64_t index, term; // Both are 0 for the empty state.
    uint64_t bytes;       // What it costs to keep the snapshot.
} log_base_t;

enum { LOG_BASES_MAX = 10 };

// Keep the log from the oldest base that it continues, and that takes less than the limit together with
// the later bases and the log between them. The log after the last base stays in any case.
typedef struct {
    actor_message_t message;
    actor_t *reply_to;
    uint64_t bytes_limit;
    uint64_t expired;                // The entries up to this one are too old to stay in any file.
    uint32_t count;                  // At least 1.
    log_base_t bases[LOG_BASES_MAX]; // Oldest first.
} log_writer_retain_t;

typedef struct {
    actor_message_t message;
    uint64_t index; // Of the base that was chosen.
    uint64_t bytes; // What that choice costs.
} log_writer_retained_t;

// Create the actor on a host. The host owns the actor; the log writer itself lives until
// log_writer_destroy, after the host was joined.
log_writer_t *log_writer_new (actor_host_t *host, const log_writer_options_t *options);
void log_writer_destroy (log_writer_t **self_p);

actor_t *log_writer_actor (log_writer_t *self);

// The node is about to stop: from now on nothing waits for room on a full disk. What would have to
// ends the log with FAILED (DT_ERR_NO_SPACE), within half a second. From any thread.
void log_writer_hurry (log_writer_t *self);

// Allocate a message of one of the types above; its free function releases what it owns.
void *log_writer_message_new (uint16_t type);

#endif // LOG_WRITER_ACTOR_H
