// raft_machine_internal - the state of a machine's actor, shared by raft_machine_*.c and nobody else.
// What every reply passes through is inline.

#ifndef RAFT_MACHINE_INTERNAL_H
#define RAFT_MACHINE_INTERNAL_H

#include "base/dt_error.h"
#include "raft/machine/raft_machine_actor.h"
#include "raft/machine/raft_stream_routes.h"
#include "raft/machine/raft_topic_outbox.h"
#include "raft/machine/raft_turns.h"
#include "raft/machine/raft_watch_sender.h"

enum {
    RAFT_MACHINE_REST_MS = 250
}; // the state's digest is told once no entry has come for so long

// The work after which the actor lets the other fibers of its thread run.
enum { RAFT_MACHINE_SLICE_NS = 1000 * 1000 };

// A suspended read holds its unfinished reply, so their number is limited. Further long reads wait.
enum { RAFT_MACHINE_SUSPENDED_MAX = 8 };

// How far a long read has come. All zero for a read that has not been suspended.
typedef struct {
    raft_suspended_t *suspended; // Owned. NULL if the read has to start from its beginning.
    uint32_t restarts;           // How often entries have changed what it had read.
    bool is_long;                // It has been suspended at least once.
} raft_progress_t;

typedef struct raft_topic_waiters raft_topic_waiters_t;
typedef struct raft_machine_past raft_machine_past_t;

// The connections of takes (raft_machine_takes.c).
typedef struct {
    dt_buffer_t items; // In the order of their tokens.
    int64_t due_ns;    // Of the next review.
    uint64_t term;     // Of the last entry that was applied.
    bool is_new_term;  // There has been no review in that term.
} raft_machine_takes_t;

struct raft_machine_host {
    actor_t *actor;                   // owned by its host
    const dt_env_t *env;              // borrowed
    dt_machine_t *machine;            // owned
    raft_machine_talk_t talk;         // with it
    raft_side_effects_t side_effects; // of applied entries, such as audit records
    uint32_t group_id;                //
    bool is_led;                      // This node hears a leader.
    uint64_t side_effects_mark;       // must be on disk before the snapshot being read is complete
    machine_chunk_t *last_chunk;      // of that snapshot, held back until then; NULL: none
    actor_t *group, *snapshot, *net;  // whom it talks to
    dt_machine_snapshot_t *reading;   // the snapshot being read; NULL: none
    unsigned ends_overtaken; // So many MACHINE_SNAPSHOT_END of earlier snapshots are still to come.
    actor_t *watch;          // The lane's watch actor; or NULL.
    raft_watch_sender_t *to_watch;  // Owned. NULL until the machine's feed is first needed.
    raft_stream_routes_t routes;    // Of the streams that the machine serves itself.
    net_replies_t *replies;         // not sent yet; NULL: none
    const net_passed_t *passed;     // of the requests being answered; NULL: nobody knows
    uint64_t applied;               // last entry applied
    uint64_t sender;                // what talk.tell_sender was told last
    uint64_t applied_told;          // the group knows
    void (*grow_heap) (bool ahead); // As in the options.
    uint64_t loaded_bytes;          // Restored or replayed since the last rest or live entry.
    uint64_t mark_span;             // of cluster time, in which the last entry was; 0: not known
    uint64_t mark_index;            // entry after which the digest was taken last,
    uint64_t mark_digest;           // and what it was
    int64_t rest_ns;                // when the machine rests, if nothing comes
    int64_t push_at_ns;             // when streams want to be looked at
    bool push_more;                 // now
    bool ending;                    // streams are to end
    bool mark_told;                 // the group knows the digest that was taken last
    bool stopped;                   // the machine cannot go on behind `applied`
    net_requests_t **waiting;       // owned: one query each, for which it was too early
    size_t waiting_count;           //
    uint64_t asked_at;              // entry after which they were asked last
    dt_buffer_t body;               // reused: body of one reply
    int64_t slow_warning_ns;        // No slow entry is logged before this time.
    int64_t spent_ns;               // The work done in the current slice.
    raft_turns_t *turns;            // Owned: the deferred reads. NULL if there are none.
    int64_t expire_at_ns;           // When their deadlines are checked next.
    int64_t reads_ahead_ns;         // The work that entries may do before these reads continue.
    raft_pacer_t pacer;             // The machine charges its work to it.
    raft_progress_t progress;       // Of the read that raft_machine_read runs first or has left.
    uint32_t suspended_count;       // The reads that are suspended.
    uint32_t rounds_owed;           // Rounds in which other fibers go before these reads.
    bool is_putting;                // A put is being applied. It is timed only if it is long.
    bool is_timing;                 // The machine is working on a request that is timed.
    bool is_interrupted;            // Other fibers run in the middle of that request.
    int64_t slice_begun_ns;         // When that request began or continued.
    int64_t earlier_slices_ns;      // Its work before then.

    bool has_snapshot_failed; // The machine has given up the snapshot that is being read.
    int64_t chunk_due_ns;     // When it is asked again for a chunk; or FIBER_FOREVER.

    const raft_disk_ops_t *disk; // NULL unless the machine is on disk.
    uint64_t committed;          // No commit is needed while `applied` equals this.
    int64_t commit_ns;           // When the next one is due; or FIBER_FOREVER.

    raft_relay_t relay; // As in the options.
    dt_buffer_t held; // Owned: net_requests_t pointers, each with a read that waits for a release.
    uint64_t held_releases; // What talk.releases said when the first of them began to wait.
    int64_t held_due_ns;    // When they run again in any case; FIBER_FOREVER if there are none.
    bool reads_stale;       // What talk.tell_stale was told last.

    const raft_topic_gate_t *topic_gate; // As in the options.
    raft_topic_outbox_t *outbox;         // The machine's, if there is a gate.
    raft_topic_waiters_t *topic_waiters; // Owned: the reads that wait for messages; or NULL.
    raft_machine_takes_t takes;

    raft_past_gauge_t *past;         // As in the options,
    actor_t *log_writer;             // and so are
    raft_held_budget_t *held_budget; // these.
    raft_machine_past_t *past_reads; // Owned: the replay, and the reads that wait for it; or NULL.
    int64_t past_due_ns;             // When they need their next turn; 0: at once.
    bool frees_replay;               // The machine is still freeing the keys of a large one.
    uint64_t replays;                // How many there have been.
};

static inline void raft_machine_send_replies (raft_machine_host_t *self)
{
    if (self->replies) {
        net_replies_send (&self->replies, self->actor, self->net);
    }
}

// The replies to what a net actor sent; others go first.
static inline net_replies_t *raft_machine_replies_to (raft_machine_host_t *self, actor_t *net)
{
    if (self->replies && self->replies->net != net) {
        raft_machine_send_replies (self);
    }
    if (!self->replies) {
        self->replies = net_replies_new ();
        self->replies->net = net;
    }
    return self->replies;
}

static inline void raft_machine_begin_rest (raft_machine_host_t *self)
{
    self->rest_ns = self->env->now_ns (self->env) + RAFT_MACHINE_REST_MS * INT64_C (1000000);
}

static inline uint64_t raft_machine_index_offset (const raft_machine_host_t *self)
{
    return self->talk.index_offset ? self->talk.index_offset (self->machine) : 0;
}

// Note the digest of the state, which is that after entry `index`; and do so if the machine has rested.
void raft_machine_take_mark (raft_machine_host_t *self, uint64_t index);
void raft_machine_rest (raft_machine_host_t *self);

// Tell the group how far the machine has come, if there is news.
void raft_machine_tell_applied (raft_machine_host_t *self, bool stopped);

// The machine has a new state, from a snapshot or from its files.
void raft_machine_adopt_state (raft_machine_host_t *self);

// For a machine on disk. The first takes the message. Call the second between entries and at
// self->commit_ns, and the third as the actor's last action.
void raft_machine_open (raft_machine_host_t *self, machine_open_t *open);
void raft_machine_commit (raft_machine_host_t *self);
void raft_machine_commit_if_due (raft_machine_host_t *self);

// Stop the group if a query has returned DT_MACHINE_STOP. Returns the code for the client.
int raft_machine_end_query (raft_machine_host_t *self, int code);
void raft_machine_close (raft_machine_host_t *self);

// The machine is about to load so many bytes of a snapshot or of a replayed log; and it has stopped.
void raft_machine_note_loaded (raft_machine_host_t *self, uint64_t bytes);
void raft_machine_end_loading (raft_machine_host_t *self);

// Give the machine the pacer.
void raft_machine_offer_pacer (raft_machine_host_t *self);

// Between these two calls, the machine works on one request, and other fibers may run whenever it
// charges work. The second adds the request's own time to self->spent_ns and returns it.
void raft_machine_begin_timing (raft_machine_host_t *self);
int64_t raft_machine_end_timing (raft_machine_host_t *self);

// Start or resume a read that is being timed, according to self->progress, which it updates. Returns
// its code. The read has finished unless self->progress.is_long is set afterwards.
int raft_machine_query (raft_machine_host_t *self, const net_request_t *request);

// Free what a read has done so far.
void raft_machine_drop_progress (raft_machine_host_t *self, raft_progress_t *progress);

// Log that an entry has held up the thread, unless another one was logged lately.
void raft_machine_warn_slow (raft_machine_host_t *self, const dt_entry_t *entry, int64_t took_ns);

// Answer requests->items[from .. to) until self->spent_ns reaches limit_ns or a read is suspended.
// Returns the position of the first request that is left.
uint32_t raft_machine_read (raft_machine_host_t *self, const net_requests_t *requests,
                            uint32_t from, uint32_t to, int64_t limit_ns);

// Takes the requests. They run at once unless other reads wait or the slice is used up.
void raft_machine_on_reads (raft_machine_host_t *self, net_requests_t *requests);

// Whether the code of a refusal may stand for an obstacle (raft_relay.h). If so, call the next function,
// which returns true if the request has been taken over, and must not be answered.
static inline bool raft_machine_may_pass_on (const net_request_t *request, int code)
{
    enum { SPANS_GROUPS = 45, OVER_QUOTA = 46 };
    return __builtin_expect (request->names_sessions, 0) ||
           (__builtin_expect (code >= SPANS_GROUPS, 0) &&
            (code == SPANS_GROUPS || code == OVER_QUOTA || code == -DT_ERR_BUSY));
}

bool raft_machine_pass_on (raft_machine_host_t *self, const net_requests_t *requests, uint32_t at);

// Run the reads that wait for a release again, if there has been one or their time has come.
void raft_machine_retry_held (raft_machine_host_t *self);
void raft_machine_refuse_held (raft_machine_host_t *self, int rc);

// The machine has a past, and has refused a read with this code. Returns true if the read has been taken over.
bool raft_machine_ask_past (raft_machine_host_t *self, const net_requests_t *requests, uint32_t at,
                            int code);

// Have the machine drop the earlier values that are too old at a wall time, before it is saved.
void raft_machine_expire_past (raft_machine_host_t *self, uint64_t now_ms);

// The machine has applied entries, of which this is the first; or with NULL, it has loaded a state.
void raft_machine_note_past (raft_machine_host_t *self, const log_entry_t *first);

// Give `past_reads`, which must exist, a turn. Call it between entries.
void raft_machine_serve_past (raft_machine_host_t *self);

// Take an answer that a replay has asked for.
void raft_machine_take_past (raft_machine_host_t *self, actor_message_t *message);

// Drop the replay, if there is one, and tell its readers to ask again.
void raft_machine_end_past (raft_machine_host_t *self);

// Add the figures about the past to a status. Returns their number.
uint32_t raft_machine_past_status (const raft_machine_host_t *self, dt_buffer_t *map);

// Queue the reads from position `from` on, of which there must be one. Takes the requests, and
// self->progress.
void raft_machine_defer_reads (raft_machine_host_t *self, net_requests_t *requests, uint32_t from);

// Answer deferred reads, of which there must be one, for the rest of the slice.
void raft_machine_serve_reads (raft_machine_host_t *self);

// Answer all deferred reads with an error. If `text` is NULL, the error's own text is used.
void raft_machine_refuse_reads (raft_machine_host_t *self, int rc, const char *text);

// Hand the machine a request that opens a stream or steers one. Returns its code; the body of the
// reply is in self->body. RAFT_MACHINE_FORWARDED: the watch actor will reply.
enum { RAFT_MACHINE_FORWARDED = DT_MACHINE_STOP + 10 };
int raft_machine_stream_request (raft_machine_host_t *self, const net_requests_t *requests,
                                 const net_request_t *request);

// Add the watcher's figures to a status. True: the watch actor does that, and will reply.
bool raft_machine_stream_status (raft_machine_host_t *self, machine_status_t *status);

// Send what streams have to say, and note when they want their next turn.
void raft_machine_push (raft_machine_host_t *self);

// Tell streams whether this node hears a leader.
void raft_machine_tell_led (raft_machine_host_t *self, bool led);

// End all streams with STOPPING.
void raft_machine_end_streams (raft_machine_host_t *self);

// The same as the actor's last action. It waits until the watch actor has let go of the machine.
void raft_machine_close_streams (raft_machine_host_t *self);

// Send the machine's new blocks to the snapshot actor.
void raft_machine_send_outbox (raft_machine_host_t *self);

// Take a read that the machine has answered with RAFT_READ_PLANNED. The plan is in self->body.
void raft_machine_take_plan (raft_machine_host_t *self, const net_requests_t *requests, uint32_t at,
                             uint64_t index);

// A take has just been carried out, and its reply is in self->body. If it asks for its job's message, have
// the snapshot actor answer it. False: the caller must reply. The machine must have been told who asks.
bool raft_machine_forward_take (raft_machine_host_t *self, const net_requests_t *requests,
                                uint32_t at, uint64_t index, int64_t work_ns);

// Ask the machine which messages it needs, and have them read. Takes the message.
void raft_machine_plan_copy (raft_machine_host_t *self, machine_copy_t *copy);

// Send the outbox, and continue the reads whose wait for messages is over. Call it between requests, and
// at raft_machine_topics_due_ns.
void raft_machine_settle_topics (raft_machine_host_t *self);
int64_t raft_machine_topics_due_ns (const raft_machine_host_t *self);

// A take or take_extend has succeeded, and its reply is in self->body.
void raft_machine_note_take (raft_machine_host_t *self, const net_requests_t *requests,
                             uint32_t at);

// A read waits for a take's jobs, or gets them. Its worker may have connected again.
void raft_machine_note_reader (raft_machine_host_t *self, uint64_t token,
                               transport_presence_t presence, bool gets_jobs);

// A take has been given jobs, or its wait is over.
void raft_machine_note_served (raft_machine_host_t *self, uint64_t token);

// An entry of a new term has been applied.
void raft_machine_note_term (raft_machine_host_t *self, uint64_t term);

// Have the takes ended whose workers are gone, if that is due. Call it between requests, after the outbox is sent.
void raft_machine_review_takes (raft_machine_host_t *self);
int64_t raft_machine_takes_due_ns (const raft_machine_host_t *self);

// Answer all reads that wait for messages.
void raft_machine_end_topic_waits (raft_machine_host_t *self);

// Have all waiting reads run again.
void raft_machine_wake_topic_waits (raft_machine_host_t *self);

// Add the figures about message files to a status. Returns their number.
uint32_t raft_machine_topic_status (const raft_machine_host_t *self, dt_buffer_t *map);

// Begin to read a snapshot of the state as it is. Takes the message.
void raft_machine_snapshot_begin (raft_machine_host_t *self, machine_snapshot_t *snapshot);

// Hand the snapshot actor the next chunk. The last one is held back until side effects are on disk.
void raft_machine_snapshot_next (raft_machine_host_t *self);

// Hand over a last chunk that was held back, if the side effects are on disk by now.
void raft_machine_finish_snapshot (raft_machine_host_t *self);

// Hand the snapshot actor the next chunk of the history; and feed the machine a piece of it.
void raft_machine_history_next (raft_machine_host_t *self, const machine_history_next_t *next);
void raft_machine_history_load (raft_machine_host_t *self, const machine_restore_t *piece);

// Stop reading the snapshot, whole or not.
void raft_machine_snapshot_end (raft_machine_host_t *self);

// Feed the machine a piece of a snapshot, and tell the snapshot actor how that went.
void raft_machine_restore (raft_machine_host_t *self, const machine_restore_t *restore);

#endif // RAFT_MACHINE_INTERNAL_H
