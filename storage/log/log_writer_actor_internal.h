// log_writer_actor_internal - what the files of the log writer share. See log_writer_actor.h.
//
//     log_writer_actor.c        messages, the loop, appends, flushes, cuts, reads
//     log_writer_actor_open.c   recovery of log and hard state, and what the owner is told of it
//     log_writer_actor_disk.c   how the disk is: full, stalled, failed; segments prepared ahead
//     log_writer_actor_past.c   what is compacted, and what stays for the past
//     log_writer_actor_erase.c  erasures

#ifndef LOG_WRITER_ACTOR_INTERNAL_H
#define LOG_WRITER_ACTOR_INTERNAL_H

#include <stdatomic.h>

#include "actors/actor_host.h"
#include "storage/log/log_writer_actor.h"
#include "storage/node/hard_state.h"

// How often a full disk is looked at again.
#define LOG_WRITER_FULL_RETRY_NS (500 * INT64_C (1000000))

enum { WRITES_MAX = LOG_FLIGHTS_MAX + 1 }; // flushes, and what the main fiber writes

// See log_writer_actor_erase.c.
typedef enum {
    LOG_ERASURE_NONE,
    LOG_ERASURE_WANTED,
    LOG_ERASURE_SEALED,
    LOG_ERASURE_COVERED,
} log_erasure_stage_t;

typedef struct {
    log_erasure_stage_t stage;
    uint64_t id;    // The owner's.
    uint64_t last;  // The last entry in the files that are to go.
    int64_t due_ns; // When to try the next step.
} log_erasure_t;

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
