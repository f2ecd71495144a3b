// client_internal - the state of a client, for the request layer and the layers above it.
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
#include "dtkv/client/connection/client_hints.h"
#include "dtkv/client/connection/client_loop.h"
#include "dtkv/client/dt_client_lock_object.h"
#include "dtkv/client/dt_client_watch.h"
#include "dtkv/client/request/client_places.h"
#include "dtkv/client/request/client_trace.h"
#include "transport/protocol/protocol_label.h"

enum {
    CLIENT_ATTEMPTS_MAX = 7, // counted
    CLIENT_LANES_MAX = 65536,
    CLIENT_RESERVED_SLOTS = 8, // for the client's own requests, beside in_flight_max
    CLIENT_PROGRESS_GROUPS = 32,
    CLIENT_SESSIONS_MAX = 1024,
    CLIENT_TIMEOUT_MS_MAX = 600000,
    CLIENT_AWAY_MS = 2000,        // for which a chosen node that does not answer is left alone
    CLIENT_OPERATION_OFFSET = 10, // of the operation in a request
    CLIENT_OPERATION_VOID = 0,    // no operation: a request taken back before it was sent
};

// Where the operation of a request ends. From 128 on, a type byte comes before its number.
static inline size_t client_operation_end (const uint8_t *request)
{
    return CLIENT_OPERATION_OFFSET + (request[CLIENT_OPERATION_OFFSET] < 128 ? 1 : 2);
}

#define CLIENT_NO_SLOT UINT32_MAX
// Of what nobody waits for.
#define CLIENT_GOODBYE_ID UINT32_C (0xfffffffd)
#define CLIENT_PING_ID    UINT32_C (0xfffffffc)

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
    union {
        uint32_t next_free;   // in a list of free slots
        struct {              // in flight; none of them wraps around
            uint16_t hops;    // how often it was sent on to another group
            uint8_t freezes;  // how often the present group's store has answered BUSY
            uint8_t silences : 6; // how often its patience has doubled
            bool is_brief : 1;    // see client_open_set_patience
            bool is_diverted : 1; // as in client_key_t
        };
    };
    uint32_t group; // that the next attempt goes to
    uint8_t operation;
    uint8_t flags;          // SLOT_...
    uint8_t timeout_offset; // of the time limit in the request
    uint8_t attempts : 3;   // ended without result; stops at CLIENT_ATTEMPTS_MAX
    uint8_t strangers : 5;  // answered that they neither have the group nor know who has it; or that
                            // their past is too short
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
    int64_t sweep_ms; // When the next sweep is due.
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

// The last read, or the last write, that a group has carried out (client_silence.h).
typedef struct {
    uint32_t group, link;
    int64_t sent_ms, done_ms;
} client_progress_t;

typedef enum {
    SESSION_NONE,    // to be opened
    SESSION_OPENING, // asked for
    SESSION_OPEN,
    SESSION_FAILED, // asked for again at session_due_ms
} client_session_state_t;

// The replies that a session has to acknowledge once it is idle (client_ack.h).
typedef struct {
    uint64_t bytes;    // Their size, counted since the last acknowledgement was sent.
    uint64_t sequence; // The session's next number when the wait began.
    int64_t due_ms;    // The end of the wait.
    bool is_in_flight; // An acknowledgement has not been answered yet.
} client_ack_t;

// The last refusal of a session's write that named a limit (client_pacer.h).
typedef struct {
    uint64_t end;      // It explains delays until the writes below this number are completed.
    int code;          // DT_BUSY or DT_SESSION_WINDOW_FULL.
    char message[256]; // The node's message.
} client_limit_t;

// What makes writes to one group happen once. Each group has its own, and knows no other's.
typedef struct client_session client_session_t;
typedef struct client_pacer client_pacer_t;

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
    uint64_t renewed; // `ack` at the last keepalive; 0 if a write was refused since.
    uint32_t beats;   // How often a keepalive was due.
    uint32_t denials; // attempts to open it that the access rules denied, since it was last open
    int64_t gone_ms;  // since when no node has known its group; 0: it was renewed since
    int64_t retry_ms; // after a denial: the next attempt if a write waits; due_ms may be later

    client_pacer_t *pacer; // owned; NULL unless writes are sent in rounds (client_pacer.h)
    client_ack_t idle_ack; // frees large replies at the node
    client_limit_t limit;  // why held writes time out
};

// The only way in which the request layer reaches locks and watches, which lie above it
// (coordination/client_objects.c). All are called on the I/O thread.
typedef struct {
    // Do what is due. Returns when to call again.
    int64_t (*check) (dt_client_t *self);
    // Take a reply whose id belongs to no request. False: it belongs to no watch either.
    bool (*reply) (dt_client_t *self, uint32_t link, uint64_t id, const dt_result_t *reply);
    // A session has ended, and its locks with it.
    void (*session_lost) (dt_client_t *self, const client_session_t *session);
    // The client is being closed. Its locks and watches outlive it, and report that.
    void (*close) (dt_client_t *self);
} client_object_hooks_t;

struct dt_client {
    client_task_t task; // what the loop knows of the client; the first member, for client_of_task

    // Set by open, constant after.
    dt_client_options_t options;
    bool others_may_wait; // see client_open_let_others_wait
    client_loop_t *loop;
    const client_object_hooks_t *object_hooks;
    uint32_t process; // whose it is (client_fork.h)
    uint32_t slot_count;
    client_slot_t *slots;
    _Atomic (int64_t) *due_ms; // per slot: when to look at it next

    // Under lock.
    pthread_mutex_t lock;
    pthread_cond_t room; // slots, bytes or session numbers became free, or the state changed
    client_side_t shared;
    uint32_t waiters;  // blocked on `room`
    uint32_t renewers; // Those of them that renew something. They get the next slots.
    bool closing;
    bool hello_seen;
    int open_code; // why no node is usable so far
    int open_reason;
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
    _Atomic (bool) waits_in_line; // see client_open_wait_in_line
    _Atomic (uint32_t) patience_ms; // see client_open_set_patience
    _Atomic (uint32_t) *closed; // of who closes it: set when the loop has let go of it

    // Read by submitters, written by the I/O thread.
    _Atomic (uint64_t) frame_bytes_max;
    _Atomic (uint64_t) session_window;
    _Atomic (uint64_t) tracked_id; // Every request asks about this path (client_track.h); or 0.
    _Atomic (bool) names_sessions; // the program has opened, renewed or used a session by id
    _Atomic (bool) has_chosen_elsewhere; // See client_chosen_sessions_follow_paths.
    _Atomic (bool) has_sessions_elsewhere; // It has opened one in a group other than its own.
    _Atomic (bool) has_mounts;             // some are remembered
    _Atomic (uint32_t) read_at;            // of dt_client_read_at
    _Atomic (uint32_t) pinned;             // client_pin

    // Of client_past_set_patience.
    uint32_t replay_patience_ms;
    void (*replay_notice) (void);

    // Of the client's own group, and of those that subtrees live in: a list that only grows.
    client_session_t session;
    _Atomic (client_session_t *) sessions;
    uint64_t session_bits; // size of their rings, a power of two

    // Under places_lock, the last that is taken.
    pthread_mutex_t places_lock;
    client_places_t places; // which subtree lives in which group, as far as nodes said
    size_t session_count;   // in the list
    client_trace_t trace;   // Where the time of a traced call goes.
    char label[PROTOCOL_LABEL_BYTES_MAX + 1]; // For its sessions.

    // The I/O thread's.
    client_side_t own;
    bool moved;       // something did, since it was looked at last
    bool has_waiters; // as of the last exchange
    bool calling;     // a callback runs
    bool stop;
    int64_t due_ms_next; // the earliest of due_ms, or earlier
    uint64_t sent_mark;  // own.submitted when own lanes were sent last
    client_free_t reserved;
    dt_random_t random;
    dt_client_stats_t counters;
    uint64_t frame;              // of the loop, that had a reply for it last
    atomic_uint_fast64_t writes; // carried out, or perhaps; not the client's own
    dt_buffer_t route_text;      // reused: why a request cannot be sent on
    client_doubt_t doubt;
    client_progress_t progress[CLIENT_PROGRESS_GROUPS][2]; // By group, modulo; reads, then writes.
    client_hints_t hints; // where nodes last said that groups are served
    int64_t timer_ms;     // the earliest of their times
    int64_t locks_due_ms;
    dt_watch_t **watches;   // by number; NULL: free
    uint32_t watch_count;   // room
    uint32_t watch_free;    // none below is free
    uint32_t watch_tags;    // given last
    uint32_t watch_hosts[64]; // By group, modulo: 1 + the link that served a stream last; or 0.
    uint32_t watches_links; // links_changes when all were looked at last
    int64_t watches_due_ms;
};

// The client that contains a task; NULL for NULL.
static inline dt_client_t *client_of_task (client_task_t *task)
{
    _Static_assert(offsetof (dt_client_t, task) == 0, "the task is the first member");
    return (dt_client_t *) task;
}

// The id of a slot's present attempt. Slots have lower numbers than CLIENT_ID_SLOTS.
#define CLIENT_ID_SLOTS (UINT32_C (1) << 20)
static inline uint64_t client_slot_id (const dt_client_t *self, uint32_t number)
{
    return (uint64_t) self->slots[number].generation << 32 | self->task.number * CLIENT_ID_SLOTS |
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
