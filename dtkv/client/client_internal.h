// client_internal - the client's parts as its own files see them.
//
// Threads. A request is built by the thread that submits it, under `lock` (in `shared`) or, in
// callbacks, by the I/O thread without it (in `own`). The I/O thread, which clients share
// (client_loop.h), takes over whole frames; from then on the frame and the slots of its requests are
// its own. Completed slots gather in `own` and are handed back to `shared` under the lock, once per
// round.
//
// A request's id is the client's number in the loop, its slot's number and generation. The generation
// changes with each attempt, so that a reply to an attempt already given up finds nothing.

#ifndef CLIENT_INTERNAL_H
#define CLIENT_INTERNAL_H

#include "base/dt_buffer.h"
#include "dtkv/client/client_files.h"
#include "dtkv/client/client_fork.h"
#include "dtkv/client/client_hints.h"
#include "dtkv/client/client_loop.h"
#include "dtkv/client/client_places.h"
#include "dtkv/client/client_refuse.h"
#include "dtkv/client/dt_client_lock_object.h"
#include "dtkv/client/dt_client_watch.h"
#include "transport/protocol/protocol_operation.h"

enum {
    CLIENT_ATTEMPTS_MAX = 7, // counted
    CLIENT_LANES_MAX = 65536,
    CLIENT_RESERVED_SLOTS = 8, // for the client's own requests, beside in_flight_max
    CLIENT_SESSIONS_MAX = 1024,
    CLIENT_TIMEOUT_MS_MAX = 600000,
    CLIENT_HELLO_TIMEOUT_MS = 3000, // from connect to the answer to hello
    CLIENT_PATIENCE_MS = 300,       // with one node, before the next is tried beside it
    CLIENT_OTHERS_MS = 2000,        // for the others, once a node turned the client away,
    CLIENT_OTHERS_FAILURES = 3,     // or so many attempts
    CLIENT_BACKOFF_MS_MIN = 50,     // of reconnecting
    CLIENT_BACKOFF_MS_MAX = 2000,
    CLIENT_AWAY_MS = 2000,        // for which a chosen node that does not answer is left alone
    CLIENT_OPERATION_OFFSET = 10, // of the operation, one byte, in a request
    CLIENT_OPERATION_VOID = 127,  // no operation: a request taken back before it was sent
};

#define CLIENT_NO_SLOT  UINT32_MAX
#define CLIENT_HELLO_ID UINT64_MAX
// The lower half of the id of a question for members; the upper one is the group's number.
#define CLIENT_MEMBERS_ID UINT32_C (0xfffffffe)
// Of what nobody waits for.
#define CLIENT_GOODBYE_ID UINT32_C (0xfffffffd)
#define CLIENT_NEVER      INT64_MAX
#define CLIENT_NO_NODE    "what it sent cannot be read: is that a node's endpoint for clients?"
// What hello's answer may bring before its limits are known.
#define CLIENT_FRAME_BYTES_DEFAULT (8u << 20)

// slot flags
enum {
    SLOT_WRITE = 1,     // changes the store: a lost reply leaves its outcome unknown
    SLOT_SAFE = 2,      // may be sent again after a lost reply: a read, or numbered in the session
    SLOT_MAYBE = 4,     // an earlier attempt may have been carried out
    SLOT_WAITING = 8,   // waits for its next attempt; its frame is not on its way
    SLOT_INTERNAL = 16, // the client's own
    SLOT_FOLLOW = 32,   // sent on to where its paths live
    SLOT_LED = 64,      // the group asked was named by another, not from memory
    SLOT_ASIDE = 128,   // in a lane of its own: that of other requests stays where it is
};

// One request in flight. Fields up to `sequence` are written by the submitter before `frame`.
typedef struct {
    _Atomic (client_frame_t *) frame; // holds the request's bytes; NULL: slot is free
    dt_callback_t *callback;
    void *user;
    int64_t deadline_ms;
    uint64_t sequence; // in the session; 0: none
    uint32_t offset;   // of the request in the frame's data
    uint32_t bytes;
    uint32_t generation; // never 0
    uint32_t next_free;  // in a list of free slots
    uint32_t group;      // that the next attempt goes to
    uint8_t operation;
    uint8_t flags;          // SLOT_...
    uint8_t timeout_offset; // of the time limit in the request
    uint8_t attempts : 3;   // ended without result; stops at CLIENT_ATTEMPTS_MAX
    uint8_t strangers : 5;  // answered that they neither have the group nor know who has it
} client_slot_t;

// A list of free slots.
typedef struct {
    uint32_t first;
    uint32_t last;
    uint32_t count;
} client_free_t;

// Lanes by key, and those with something to send.
typedef struct {
    client_lane_t **table; // open addressing, capacity a power of two
    size_t capacity;
    size_t count;
    client_lane_t *recent; // found last
    client_lane_t *dirty;
    bool own; // of the I/O thread
} client_lanes_t;

// What is needed to submit: one for all other threads, one for the I/O thread.
typedef struct {
    client_lanes_t lanes;
    client_free_t free;
    int64_t due_ms; // the earliest due time it set since the I/O thread looked
    int64_t bytes;  // shared: of all requests in flight; own: change since the last round
    uint64_t submitted;
} client_side_t;

// The question who leads, asked of another node while one is silent about a write.
typedef struct {
    bool asking;
    uint32_t link, link_epoch; // where the write was sent
    uint32_t group;            // that it is for
    uint32_t asked;            // link that was asked last
} client_doubt_t;

typedef enum {
    SESSION_NONE,    // to be opened
    SESSION_OPENING, // asked for
    SESSION_OPEN,
    SESSION_FAILED, // asked for again at session_due_ms
} client_session_state_t;

// What makes writes to one group happen once. Each group has its own, and knows no other's.
typedef struct client_session client_session_t;

struct client_session {
    // Constant, once others know of it.
    dt_client_t *client;
    client_session_t *next; // in the client's list
    uint32_t group;         // as asked: 0 is the node's first

    // Read by submitters, written by the I/O thread.
    _Atomic (uint64_t) sequence; // next number
    _Atomic (uint64_t) ack;      // lowest number not completed
    _Atomic (uint64_t) id;       // 0: not open

    // The I/O thread's.
    client_session_state_t state;
    bool wanted;      // writes wait for it, or it is that of the client's own group
    uint64_t *done;   // ring of bits: numbers above the ack that are completed
    uint64_t ttl_ms;  //
    int64_t due_ms;   // keepalive, or the next attempt to open
    uint64_t renewed; // of sequence at the last keepalive
    uint32_t denials; // attempts to open it that the access rules denied, since it was last open
    int64_t retry_ms; // after a denial: the next attempt if a write waits; due_ms may be later
};

struct dt_client {
    // Set by open, constant after.
    uint32_t process; // whose it is (client_fork.h)
    dt_client_options_t options;
    uint64_t client_id;
    client_loop_t *loop;
    uint32_t number; // there
    uint32_t slot_count;
    client_slot_t *slots;
    _Atomic (int64_t) *due_ms; // per slot: when to look at it next

    // Under lock.
    pthread_mutex_t lock;
    pthread_cond_t room; // slots, bytes or session numbers became free, or the state changed
    client_side_t shared;
    uint32_t waiters; // blocked on `room`
    bool closing;
    bool hello_seen;
    int open_code; // why no node is usable so far
    char open_text[400];
    dt_limits_t limits;
    uint32_t *groups;
    size_t group_count;
    dt_client_stats_t stats;         // as of the I/O thread's last round
    _Atomic (pthread_t) batch_owner; // the thread inside a batch; 0: none
    dt_lock_t *locks;                // only the I/O thread takes out
    dt_watch_t *watches_poked;       // new, given up, or with something to do

    // Without the lock, which a thread in a batch may hold.
    _Atomic (bool) locks_poked; // something was asked of the locks
    _Atomic (bool) poked;       // it is in the loop's stack
    dt_client_t *next_poked;    // there
    _Atomic (uint32_t) *closed; // of who closes it: set when the loop has let go of it

    // Read by submitters, written by the I/O thread.
    _Atomic (uint64_t) frame_bytes_max;
    _Atomic (uint64_t) session_window;
    _Atomic (bool) has_mounts;  // some are remembered
    _Atomic (uint32_t) read_at; // of dt_client_read_at

    // Of the client's own group, and of those that subtrees live in: a list that only grows.
    client_session_t session;
    _Atomic (client_session_t *) sessions;
    uint64_t session_bits; // size of their rings, a power of two

    // Under places_lock, the last that is taken.
    pthread_mutex_t places_lock;
    client_places_t places; // which subtree lives in which group, as far as nodes said
    size_t session_count;   // in the list

    // The I/O thread's.
    client_side_t own;
    bool active;         // in the loop's list
    bool moved;          // something did, since it was looked at last
    bool has_waiters;    // as of the last exchange
    bool calling;        // a callback runs
    int64_t hello_ms;    // other nodes are tried if none has answered by then
    int64_t due_ms_next; // the earliest of due_ms, or earlier
    uint64_t sent_mark;  // own.submitted when own lanes were sent last
    bool stop;
    client_free_t reserved;
    dt_random_t random;
    dt_client_stats_t counters;
    uint64_t frame;              // of the loop, that had a reply for it last
    atomic_uint_fast64_t writes; // carried out, or perhaps; not the client's own
    dt_buffer_t route_text;      // reused: why a request cannot be sent on
    client_doubt_t doubt;
    client_hints_t hints; // where nodes last said that groups are served
    bool check;           // links or session changed: look at their times
    int64_t timer_ms;     // the earliest of their times
    int64_t locks_due_ms;
    dt_watch_t **watches;   // by number; NULL: free
    uint32_t watch_count;   // room
    uint32_t watch_free;    // none below is free
    uint32_t watch_tags;    // given last
    uint32_t watches_links; // links_changes when all were looked at last
    int64_t watches_due_ms;
};

// client_submit.c: slots and flow control ---------------------------------------------------------

// What a request is, beside its body.
typedef struct {
    uint8_t operation;
    uint8_t flags; // SLOT_WRITE, SLOT_SAFE, SLOT_INTERNAL
    const dt_call_options_t *options;
    dt_callback_t *callback;
    void *user;
    client_route_t route; // of the paths in its body (client_route_add)
} client_call_t;

// A request being written.
typedef struct {
    dt_client_t *client;
    client_side_t *side;
    client_lane_t *lane;
    const dt_call_options_t *options;
    uint8_t *start;
    uint64_t sequence;
    int64_t deadline_ms;
    uint32_t slot;
    uint8_t flags; // SLOT_...
    uint8_t timeout_offset;
    bool locked; // client->lock is to be given back at the end
} client_request_t;

// Begin a request whose body takes at most body_bytes. On 0, write the body at *place and call
// client_request_end; the lock may be held meanwhile. Otherwise a code as of dt_client_..._async.
int client_request_begin (client_request_t *self, dt_client_t *client, const client_call_t *call,
                          size_t body_bytes, uint8_t **place);

// The body ends at `place`: add the options and hand the request on.
void client_request_end (client_request_t *self, const client_call_t *call, uint8_t *place);

// The lane of a key in `lanes`, created when new; NULL: too many.
client_lane_t *client_lanes_find (client_lanes_t *lanes, const client_key_t *key);
void client_lanes_deinit (client_lanes_t *lanes);

void client_free_push (dt_client_t *self, client_free_t *list, uint32_t slot);
// CLIENT_NO_SLOT: the list is empty.
uint32_t client_free_pop (dt_client_t *self, client_free_t *list);
// Move all of `from` to the front of `to`.
void client_free_splice (dt_client_t *self, client_free_t *to, client_free_t *from);

// True on the I/O thread; of a polled client, within dt_client_run.
bool client_on_io_thread (const dt_client_t *self);
// True between dt_client_batch_begin and flush, for the thread that is there.
bool client_in_batch (dt_client_t *self);
// Neither of both, nor the thread that runs a polled client, else DT_INVALID; DT_CLOSED: it is a parent process's.
int client_may_wait (dt_client_t *self);

// Milliseconds of a clock that never jumps, a few milliseconds coarse.
int64_t client_now_ms (void);

// Take the client's lock, unless this thread has it by a batch; client_exit gets what this returns.
bool client_enter (dt_client_t *self);
void client_exit (dt_client_t *self, bool entered);
// End the thread's batch before it waits for a callback, which may need the lock; `mutex`, which it
// has, is given up meanwhile. True: dt_client_batch_begin is to follow.
bool client_leave_batch (dt_client_t *self, pthread_mutex_t *mutex);

// Have the I/O thread look at the client. From any thread, with or without the lock.
void client_poke (dt_client_t *self);
// The same on the I/O thread, and at what time asks for.
void client_check_soon (dt_client_t *self);

// Put a lane that got something to send on the side's list.
static inline void client_side_mark (client_side_t *self, client_lane_t *lane)
{
    if (!lane->dirty) {
        lane->dirty = true;
        lane->next_dirty = self->lanes.dirty;
        self->lanes.dirty = lane;
    }
}

// client_io.c: a client's part of the I/O thread's round -------------------------------------------

// Take what other threads asked for, do what time asks for, and send. True: look again next round.
bool client_io_run (dt_client_t *self);

// Send what the own lanes hold. True if anything left.
bool client_io_send (dt_client_t *self);

// When it must run again, if nothing happens.
int64_t client_io_due (const dt_client_t *self);

// client_complete.c: the end of an attempt, and of a request --------------------------------------

// End a request with a result whose code is final; runs the callback and frees the slot.
// result->operation and ->outcome are filled in here.
void client_complete (dt_client_t *self, uint32_t slot, dt_result_t *result);

// The same for a code found by the client itself, with an optional text.
void client_complete_code (dt_client_t *self, uint32_t slot, int code, const char *message);

// An attempt was answered with `result`: completes the request or arranges its next attempt.
void client_answered (dt_client_t *self, uint32_t slot, dt_result_t *result, uint32_t link);

// The reply to an attempt will not come: its connection was lost, or silent for too long.
void client_lost (dt_client_t *self, uint32_t slot);

// Copy the request into the own lane of its key, as a new attempt, and send it with the next round.
void client_resend (dt_client_t *self, uint32_t slot);

// Arrange the next attempt; false: the time limit comes first.
bool client_retry (dt_client_t *self, uint32_t slot, int64_t delay_ms);

// How long to wait before it: longer with each, and not all at the same time.
int64_t client_backoff_ms (dt_client_t *self, const client_slot_t *slot);

// Look at every slot that is due: time limits, next attempts, silent nodes. Sets due_ms_next.
void client_check_due (dt_client_t *self);

// End everything, at close.
void client_complete_all (dt_client_t *self);

// client_doubt.c: writes that must not be sent again, at a node that is silent --------------------

enum { CLIENT_DOUBT_MS = 1000 }; // silence after which another node is asked who leads

// Ask it, about a frame that was sent: what waits for a node that leads no more is ended by the
// answer. Returns when to look at the request again.
int64_t client_doubt (dt_client_t *self, const client_frame_t *frame);

// client_link.c: the connections that a client's requests take --------------------------------------

// Let the lanes of a key, first attempts and later ones, use a link.
void client_link_prefer (dt_client_t *self, const client_key_t *key, uint32_t link);

// Let the lanes of a key try another link than `link`, where they use that one.
void client_link_leave (dt_client_t *self, const client_key_t *key, uint32_t link);

// Send a frame; takes over its own hold. False: not now, the frame still waits.
bool client_link_send (dt_client_t *self, uint32_t link, client_frame_t *frame);

// client_sync.c: waiting for a callback -----------------------------------------------------------

// On the stack of the caller.
typedef struct {
    _Atomic (uint32_t) done;
    int code;
    dt_result_t **result_p; // NULL: only the code is asked for
} client_waiter_t;

// A word that one thread waits for and another one sets, once. Who sets it does not touch it after that.
void client_word_wait (_Atomic (uint32_t) *word);
void client_word_set (_Atomic (uint32_t) *word);

// Before the submission; DT_INVALID: this thread may not wait.
int client_waiter_init (client_waiter_t *self, dt_client_t *client, dt_result_t **result_p);
// The callback, with the waiter as its user.
void client_waiter_done (void *user, const dt_result_t *result);
// Wait, with what the submission returned; the result's code.
int client_waiter_wait (client_waiter_t *self, int submitted);

// The result and all it points to, in one allocation.
dt_result_t *client_result_copy (const dt_result_t *result);

// client_session.c: exactly once ------------------------------------------------------------------

// Open, renew and give up the session as time goes by. Returns when to look again.
int64_t client_session_check_due (dt_client_t *self);

void client_session_init (client_session_t *self, dt_client_t *client, uint32_t group);
void client_sessions_deinit (dt_client_t *self);

// The session of writes to a group; NULL: it has none. `need` makes one; NULL: there are too many.
client_session_t *client_session_of (dt_client_t *self, uint32_t group);
client_session_t *client_session_need (dt_client_t *self, uint32_t group);

// Writes wait for it: have it opened.
void client_session_want (client_session_t *self);

// Tell a node that the sessions are not needed any more; nobody waits for its answer.
void client_sessions_say_goodbye (dt_client_t *self);

// True if the node can take the numbers of a frame now: they lie inside the window above the
// acknowledgement. Later attempts always may; so may the frame that the window waits for.
bool client_session_admits (const client_session_t *self, const client_frame_t *frame);

// How many numbers there are from the acknowledgement on; at most session_bits of the client.
static inline uint64_t client_session_span (const client_session_t *self)
{
    return atomic_load_explicit (&self->sequence, memory_order_relaxed) -
           atomic_load_explicit (&self->ack, memory_order_relaxed);
}

// A write with this number is completed: moves the acknowledgement on.
void client_session_completed (client_session_t *self, uint64_t sequence);

// Remember why no node can be used, for dt_client_open; 0: one can.
void client_note (dt_client_t *self, int code, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));

// A node says that it does not know the session `session_id`.
void client_session_lost (client_session_t *self, uint64_t session_id);

// client_route.c: which group a request goes to ---------------------------------------------------

// One more of the paths a request is about. `entry`: it is about the name in its directory.
void client_route_add (dt_client_t *self, client_route_t *route, dt_bytes_t path, bool entry);

// The only path of a request, or one of several of the same kind.
static inline void client_route_call (dt_client_t *self, client_call_t *call, dt_bytes_t path)
{
    uint32_t flags = call->options ? call->options->flags : 0;
    client_route_add (self, &call->route, path, protocol_names_entry (call->operation, flags));
}

// The group a request goes to, with the paths of its guards; *follow: whether it is to be sent on
// when that is not where its paths live.
uint32_t client_route_group (dt_client_t *self, const client_call_t *call,
                             const dt_call_options_t *options, bool *follow);

// A node answered that the request belongs elsewhere, or that there is no such group: send it on.
// False: the result is final; *result says more then.
bool client_route_answered (dt_client_t *self, uint32_t slot, dt_result_t *result);

// Copy the slot's request to `place` for slot->group and, if it is not 0, under slot->sequence.
// Sets slot->timeout_offset; returns how many bytes it has, CLIENT_ROUTE_BYTES more at most.
enum { CLIENT_ROUTE_BYTES = 16 };
size_t client_route_rewrite (client_slot_t *slot, const uint8_t *from, uint8_t *place);

// The group where a path lives, as far as is known.
uint32_t client_route_of (dt_client_t *self, dt_bytes_t path);

// A node said what is behind a mount point; 0: it is none any more.
void client_route_learn (dt_client_t *self, dt_bytes_t mount, uint32_t group);

// client_lock_object.c: locks ---------------------------------------------------------------------

// Bring all locks up to date; sets locks_due_ms.
void client_locks_check (dt_client_t *self);

// A session is gone, and with it the locks it had.
void client_locks_session_lost (dt_client_t *self, const client_session_t *session);

// The client ends: its locks outlive it, empty.
void client_locks_close (dt_client_t *self);

// client_watch_object.c: watches ------------------------------------------------------------------

// Bring the watches up to date that need it; sets watches_due_ms.
void client_watches_check (dt_client_t *self);

// A reply under an id that is no slot's. False: it is no present watch's either.
bool client_watches_reply (dt_client_t *self, uint32_t link, uint64_t id, const dt_result_t *reply);

// The client ends: its watches outlive it and say so.
void client_watches_close (dt_client_t *self);

// The id of a slot's present attempt. Slots have lower numbers than CLIENT_ID_SLOTS.
#define CLIENT_ID_SLOTS (UINT32_C (1) << 20)
static inline uint64_t client_slot_id (const dt_client_t *self, uint32_t number)
{
    return (uint64_t) self->slots[number].generation << 32 | self->number * CLIENT_ID_SLOTS |
           number;
}

// Of a watch: its stream's tag, this bit, its number and what was asked. The tag begins with the
// client's number in the loop.
#define CLIENT_ID_IS_WATCH (UINT32_C (1) << 31)
#define CLIENT_WATCH_TAGS  (UINT32_C (1) << 21)

// The next generation; 0 is left out, so that no id is 0.
static inline uint32_t client_next_generation (uint32_t generation)
{
    return generation + 1 ? generation + 1 : 1;
}

#endif // CLIENT_INTERNAL_H
