// log_writer_actor_internal - what the files of the log writer share. See log_writer_actor.h.
//
//     log_writer_actor.c        messages, the loop, appends, flushes, cuts, reads
//     log_writer_actor_open.c   recovery of log and hard state, and what the owner is told of it
//     log_writer_actor_disk.c   how the disk is: full, stalled, failed; segments prepared ahead
//     log_writer_actor_past.c   what is compacted, and what stays for the past
//     log_writer_actor_erase.c  erasures
//     log_writer_actor_journal.c  entries that are durable in the node's journal

#ifndef LOG_WRITER_ACTOR_INTERNAL_H
#define LOG_WRITER_ACTOR_INTERNAL_H

#include <stdatomic.h>

#include "actors/actor_host.h"
#include "storage/log/log_writer_actor.h"
#include "storage/node/hard_state.h"

// How often a full disk is looked at again.
#define LOG_WRITER_FULL_RETRY_NS (500 * INT64_C (1000000))

enum { WRITES_MAX = LOG_FLIGHTS_MAX + 2 }; // flushes, the journal's, and what the main fiber writes

// See log_writer_actor_erase.c.
typedef enum {
    LOG_ERASURE_NONE,
    LOG_ERASURE_SEAL_ONLY,
    LOG_ERASURE_WANTED,
    LOG_ERASURE_SEALED,
    LOG_ERASURE_COVERED,
} log_erasure_stage_t;

typedef struct {
    log_erasure_stage_t stage;
    uint64_t id;    // The owner's.
    uint64_t last;  // The last entry in the files that are to go.
    int64_t due_ns; // When to try the next step.
    uint64_t ticket; // For log_journal_purge.
} log_erasure_t;

// See log_writer_actor_journal.c.
typedef struct {
    bool is_possible;      // The log is open, and on the journal's disk.
    bool waits;            // It counts among the groups that wait for that disk.
    bool needs_flush;      // Some of the new entries cannot go to the journal.
    bool wants_checkpoint;
    dt_buffer_t entries;   // Otherwise all new ones, encoded,
    uint64_t first;        // from this index on.
    uint64_t sent;         // The last entry of the log's tail in the journal; 0 if it has none.
    uint64_t told;         // The last that the owner knows to be durable, since the last cut.
    uint64_t unshared;     // The last that only a flush makes durable.
    uint64_t note;         // A commit index that waits for the checkpoint; or 0.
    int64_t checkpoint_ns; // When that is due; or 0.
    int64_t *write;        // The wait for the journal, from log_writer_begin_write; or NULL.
} log_sharing_t;

struct log_writer {
    actor_t *actor;                // owned by its host
    const dt_env_t *env;           // borrowed
    log_writer_options_t options;  // name is not kept
    char *directory;               // owned
    actor_t *owner;                // who opened us; NULL before OPEN
    log_store_t *store;            // NULL before OPEN and after the end
    hard_state_t *hard_state;      // the same
    log_writer_persist_t *persist; // newest hard state that waits to be written
    uint64_t repair_until;         // of the hard state
    uint64_t commit;               // the same
    uint64_t unverified_until;     // Recovery skipped covered segments up to this entry.
    uint64_t unneeded;             // The owner does without the entries up to this one,
    uint64_t unretained;           // and the past without those up to this one.
    log_writer_retain_t *retain;   // Owned: the last one that came; or NULL.
    log_erasure_t erasure;         // The one in progress.
    log_sharing_t sharing;
    bool has_aside;                // The repair has set segments aside (log_aside.h).
    bool dirty;                    // entries were appended since the last flush began
    int64_t retry_ns;              // after a full disk: when to try again
    bool due;                      // they may be flushed now: the hard state before them is durable
    unsigned flushers;             // fibers that flush
    fiber_condition_t *flushed;    // signalled when one of them ends
    bool marked;                   // nothing to prove since the last flush
    bool no_spare;                 // the disk had no room for another segment when last asked
    bool full;                     // the owner was told that the disk is full
    bool cut_waits;                // a cut waits for room
    bool failed;                   // the owner was told; nothing is done any more
    bool preparing;                // a fiber prepares segments
    fiber_condition_t *prepare;    // signalled when there is something to prepare
    bool reading;                  // a fiber reads
    bool is_check_due;             // That fiber is to call log_writer_check_files.
    int64_t checked_ns;            // When it was last asked to.
    fiber_condition_t *rest;       // signalled when one of these two has ended
    actor_message_t *reads;        // log_writer_read_t that wait, oldest first
    actor_message_t **reads_tail;  // where the next one goes
    uint64_t cuts;                 // TRUNCATEs and RESETs carried out
    fiber_condition_t *watch;      // signalled when a write that took too long has ended
    int64_t writes[WRITES_MAX];    // when the writes in progress began; 0: there is none
    bool watching;                 // a fiber tells of writes that take too long
    bool stalled;                  // the owner was told that a write takes too long
    bool ending;                   // the main fiber has ended its loop
    atomic_bool hurry;             // the node stops: nothing waits for room any more
};

// Send a message to the owner.
void log_writer_answer (log_writer_t *self, void *message);

// Tell it that the entries up to this one are durable, by a write that began then.
void log_writer_tell_appended (log_writer_t *self, uint64_t index, int64_t began_ns);

// log_writer_actor_journal.c
// The entries have been appended to the store.
void log_writer_share_append (log_writer_t *self, const log_writer_append_t *append);
// The hard state is durable. Send the new entries to the journal if possible, and say whether to flush.
bool log_writer_needs_flush (log_writer_t *self);
void log_writer_on_journal (log_writer_t *self, const log_journal_record_t *answer);
int64_t log_writer_checkpoint_due_ns (const log_writer_t *self);
// Around each flush; after a flusher has begun or ended; and after a cut or an erasure has emptied the buffers.
void log_writer_share_flush_begins (log_writer_t *self);
void log_writer_share_flush_ended (log_writer_t *self, int rc, int64_t taken_ns);
void log_writer_count_waiting (log_writer_t *self);
void log_writer_share_on_new_segment (log_writer_t *self);
// Wait until an entry that is only in the journal can be read.
void log_writer_await_checkpoint (log_writer_t *self, uint64_t index);
// What an earlier writer has left in the journal, or NULL; and appending that to the open log, durably.
const log_tail_t *log_writer_tail (const log_writer_t *self);
int log_writer_replay (log_writer_t *self);
// The log is open, and needs no tail; and the writer ends.
void log_writer_share_begin (log_writer_t *self, const char *log_directory);
void log_writer_share_end (log_writer_t *self);

// log_writer_actor_disk.c
// Tell the owner that the disk failed, once; from then on every request is dropped.
void log_writer_fail (log_writer_t *self, int rc);
// The disk has written a part of a flush, so it is slow at worst. The argument is the log writer.
void log_writer_note_progress (void *argument);
// Fail if a restart would not find the files that are being written.
void log_writer_check_files (log_writer_t *self);
// Tell it that the disk is full, or has room again, when that is news.
void log_writer_tell_full (log_writer_t *self, bool on);
// After an append: refuse writes before one could have to wait for room [DISK-11].
void log_writer_watch_room (log_writer_t *self);
// There may be something to prepare, or room again.
void log_writer_prepare (log_writer_t *self);
// Around everything that waits for the disk to write; what begin returns is for end.
int64_t *log_writer_begin_write (log_writer_t *self);
void log_writer_end_write (log_writer_t *self, int64_t *write, int rc);
// A fiber: tells of writes that take too long.
fiber_fn log_writer_run_watch;
// Start a fiber that is there only while it has something to do: most groups are idle.
void log_writer_start_fiber (log_writer_t *self, const char *name, fiber_fn *fn);

// log_writer_actor_past.c
// Drop the segments that neither the owner nor the past needs.
void log_writer_compact (log_writer_t *self);
// Carry out the last RETAIN, if there is one.
void log_writer_retain (log_writer_t *self);

// log_writer_actor_erase.c
void log_writer_on_erase (log_writer_t *self, uint64_t id);
// Go on in a fresh file soon, if the present one has an entry up to this index.
void log_writer_seal (log_writer_t *self, uint64_t index);
void log_writer_erasure_on_cut (log_writer_t *self);
void log_writer_erasure_on_compact (log_writer_t *self);
// When to call log_writer_erase, which takes the next step. No flush may be in progress then.
int64_t log_writer_erasure_due_ns (const log_writer_t *self);
void log_writer_erase (log_writer_t *self);

// log_writer_actor_open.c
void log_writer_on_open (log_writer_t *self, const log_writer_open_t *open);
// The repair is done: delete the segments that it has set aside.
void log_writer_delete_aside (log_writer_t *self);
// Warn that a segment is damaged whose entries the snapshot covers.
void log_writer_say_covered_damage (log_writer_t *self);

#endif // LOG_WRITER_ACTOR_INTERNAL_H
