// client_loop - an I/O thread and its connections. All clients of a process that have the same
// endpoints, name and key share one loop.
//
// The first such client starts the loop and the last one stops it. The links, and what each node
// has reported, belong to the loop's thread. To the nodes each client remains separate, with its
// own client id, session and limits. The id of a request tells which client sent it.
//
//     any thread                           the loop, one round
//     ----------                           -------------------
//     client: lane -> frame                take the clients that were poked
//     poke the client, wake the loop  -->  each: take its frames, send them over the shared links
//                                          receive: find client and slot by the id, callbacks
//                                          those clients: send what their callbacks asked for
//                                          poll, if nothing happened
//
// The loop does not know what a request is. It sees each client as a client_task_t, and calls it
// only through client_loop_hooks_t.
//
// A program's thread may wait for the loop, but the loop waits for such a thread only briefly: it
// holds a client's lock only to exchange frames and slots. Callbacks run on the loop, so a slow
// callback delays every client of the loop. A client that must not be delayed needs a different
// name, which gives it a loop of its own.
//
// While the I/O thread sleeps, a thread that makes a synchronous call may borrow the loop, and with
// it all that the I/O thread owns. If the I/O thread wakes up, it recalls the loop at once.
//
// A polled client (dt_client_poll.h) has a loop of its own, without a thread. The program waits on
// the loop's epoll. The program's thread counts as the I/O thread only inside dt_client_run.

#ifndef CLIENT_LOOP_H
#define CLIENT_LOOP_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/dt_buffer.h"
#include "base/dt_random.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/client/wire/client_endpoints.h"
#include "dtkv/client/wire/client_frame.h"
#include "dtkv/client/wire/client_key_file.h"
#include "dtkv/client/wire/client_secret.h"
#include "dtkv/client/wire/client_standby.h"
#include "dtkv/client/wire/client_wire.h"
#include "transport/protocol/protocol_hello.h"
#include "transport/resolver.h"

enum {
    CLIENT_LINKS_MAX = 32, // the configured endpoints, and the nodes that other nodes named
    CLIENT_NAME_BYTES_MAX = 64,
    CLIENT_ADDRESS_BYTES_MAX = RESOLVER_GIVEN_BYTES,
    CLIENT_GROUPS_MAX = 65536,
    CLIENT_LOOP_CLIENTS_MAX = 2047, // the next client starts another loop
    CLIENT_HELLO_TIMEOUT_MS = 3000, // of silence, from connect to the reply to hello
    CLIENT_PATIENCE_MS = 300,       // wait for one node, before the next is tried in parallel
    CLIENT_OTHERS_MS = 2000,        // after one node refused the client, the others get this long,
    CLIENT_OTHERS_FAILURES = 3,     // or this many attempts
    CLIENT_BACKOFF_MS_MIN = 50,     // between attempts to connect
    CLIENT_BACKOFF_MS_MAX = 2000,
};

// The request id of a connection's hello.
#define CLIENT_HELLO_ID UINT64_MAX
// The lower half of the id of a request for a group's members; the upper half is the group.
#define CLIENT_MEMBERS_ID UINT32_C (0xfffffffe)
#define CLIENT_NEVER      INT64_MAX
#define CLIENT_NO_NODE                                                                             \
    "the reply cannot be parsed; check that this address is a node's client endpoint"
// The frame limit until a node has reported its own.
#define CLIENT_FRAME_BYTES_DEFAULT (8u << 20)

typedef struct client_loop client_loop_t;
typedef struct client_task client_task_t;

// A client as its loop sees it.
struct client_task {
    // Constant after client_loops_join.
    uint64_t client_id; // sent in the client's hello and in its frames
    uint32_t group;     // the loop keeps track of this group's members
    uint32_t number;    // index in the loop's `clients`

    // Shared between threads.
    _Atomic (bool) poked;      // the task is in the loop's stack `poked`
    client_task_t *next_poked; // the next task in that stack

    // Owned by the I/O thread.
    bool active;      // the task is in the loop's list `active`
    bool check;       // links or sessions have changed: the next run must check its timers
    bool has_hello;   // a node has answered hello since the task joined
    int64_t hello_ms; // if no node has answered by then, more nodes are tried
};

// The only way in which this layer reaches the request layer above it (request/client_hooks.c).
// All are called on the I/O thread.
typedef struct {
    // Do the client's part of a round. True: run it again in the next round. A client that is being
    // closed removes itself from `clients`, and may be freed by the time this returns false.
    bool (*run) (client_task_t *task);
    // Send the requests that callbacks have submitted.
    void (*send) (client_task_t *task);
    // Make the slots of completed requests available to the program.
    void (*give_slots) (client_task_t *task);
    // Whether the client has requests that it could not send yet.
    bool (*has_unsent) (client_task_t *task);
    // When the client must run again if nothing happens; CLIENT_NEVER: no time is set.
    int64_t (*due_ms) (client_task_t *task);
    // Receive and dispatch at most `messages_max` messages of a link. Returns their number. Replies
    // to the loop's own requests come back through client_hello_* and client_members_answered.
    int (*receive) (client_loop_t *loop, uint32_t link, int messages_max);
    // A node has reported its limits. Its groups are in the loop's `groups_read`.
    void (*hello) (client_task_t *task, const protocol_hello_reply_t *hello);
    // A connection has ended: requests that were sent over it will get no reply.
    void (*link_lost) (client_task_t *task, uint32_t link, uint32_t epoch);
    // Record why no node can be used, for dt_client_open.
    void (*note) (client_task_t *task, int code, int reason, const char *text);
} client_loop_hooks_t;

// The states of a link. Every failure leads to BACKOFF, with the wire closed.
//
//     IDLE -> RESOLVING -> CONNECTING -> HELLO -> READY
//                 |         |  |           |        |
//                 |    ASKING  |           |        |
//                 |         |  |           |        |
//                 +---------+--+-----------+--------+--> BACKOFF --> RESOLVING
typedef enum {
    LINK_IDLE,       // not needed so far
    LINK_RESOLVING,  // waits for the address of its host
    LINK_CONNECTING, // waits for the connection
    LINK_ASKING,     // the node hung up: finds out whether the node encrypts
    LINK_HELLO,      // waits for the reply to hello
    LINK_READY,
    LINK_BACKOFF, // waits before the next attempt
} client_link_state_t;

// What is known about a connection whose replies are late (request/client_silence.h).
typedef struct {
    int64_t checked_ms; // When the last ping was sent, and the next two were brought up to date.
    int64_t heard_ms;   // When a byte last arrived.
    int64_t load_ms;    // How long the requests in flight may take because of their size.
    int64_t pinged_ms;  // When the oldest unanswered ping was sent; 0: there is none.
    int64_t clear_ms;   // When the last ping was sent that has been answered.
} client_silence_t;

// One node address, and the connection to it if there is one.
typedef struct {
    char address[CLIENT_ADDRESS_BYTES_MAX]; // "": this entry is free
    client_link_state_t state;
    bool is_member;        // the address was learned from a list of members
    bool is_twin;          // client_link_twin has added it
    uint32_t group;        // the group whose list that was
    uint32_t node_id;      // from hello; 0: not known
    uint32_t epoch;        // counts the link's connections
    uint32_t failures;     // since the link was last READY
    uint32_t cluster_key;  // index of the cluster key that the node is expected to have
    const char *refusal;   // why the node last refused the client; not owned; NULL: it did not
    bool refuses_key;      // that refusal, if there is one, says that the client key is unknown
    bool refuses_version;  // or that one side is too old
    resolver_name_t *name; // of its host; NULL: never needed
    client_wire_t *wire;   // owned; NULL: none
    int64_t asked_ns;      // when the request that measures the round trip was sent; 0: none
    int64_t round_trip_ns; // the round-trip time
    int64_t begun_ms;      // when the link began to connect
    int64_t sign_ms;       // while it connects: its last sign of life; 0: it has been turned away
    int64_t ready_ms;      // when it last became READY
    int64_t due_ms;        // end of CONNECTING, HELLO or BACKOFF; else CLIENT_NEVER
    char limit[128];       // the message with which the node last refused it for a limit
    int limit_reason;      // the reason that came with that message
    int64_t limit_ms;      // until when that message explains failures; 0: there is none

    client_silence_t silence; // Of the present connection.

    // What a borrower has received and left to the I/O thread; QUIET: nothing.
    client_wire_status_t unread_status;
    client_message_t unread; // owned, if that status is MESSAGE
} client_link_t;

// Where a loop connects to, and with which identity. Clients with equal values share a loop.
typedef struct {
    client_endpoints_t endpoints;
    char name[CLIENT_NAME_BYTES_MAX + 1];
    client_secret_t secret;     // the keys that the loop started with
    client_key_file_t key_file; // where it looks for newer keys
    bool polled;                // the program runs the loop: it has no thread, and one client
    void *zmq_context;          // borrowed; NULL: the loop makes its own if it needs one
} client_loop_config_t;

struct client_loop {
    // Constant while the loop runs.
    client_loop_config_t config;
    const client_loop_hooks_t *hooks;
    uint64_t client_id; // of the first client, for hello
    int epoll;          // holds the wires, wake_fd and timer_fd
    int wake_fd;
    int timer_fd;              // of a polled loop; else -1
    int recall_fd;             // readable while the I/O thread waits for a borrower; -1 if polled
    void *zmq_context;         // NULL: all wires are plain
    client_standby_t *standby; // owned; NULL: the loop is polled or encrypts

    // Owned by client_loops.c, under its lock.
    client_loop_t *next;
    uint32_t users;
    uint32_t last_number;                // the number that the latest client got
    bool taken[CLIENT_LOOP_CLIENTS_MAX]; // which numbers are in use

    // Shared between threads.
    _Atomic (pthread_t) thread;      // the loop's thread; if polled, the thread that ran it last
    _Atomic (pthread_t) runner;      // that thread while it does rounds; else 0
    _Atomic (client_task_t *) poked; // a stack of the clients that have work for the loop
    _Atomic (bool) sleeping;         // the loop waits in epoll: a poke must write wake_fd
    _Atomic (bool) names_poked;      // the lookup of a host has ended
    _Atomic (bool) has_new_keys;     // `secret` differs from config.secret: no new client may join
    _Atomic (bool) stop;
    _Atomic (int32_t) refusals_left; // so many calls must not borrow the loop
    _Atomic (int64_t) sign_ms;       // the latest sign_ms of the links
    pthread_mutex_t owner;           // held by the I/O thread unless it sleeps, or by a borrower

    // Owned by the I/O thread, from here on.
    int64_t now_ms;
    int32_t refusals; // how many calls must not borrow the loop after the next failure
    int64_t armed_ms; // when timer_fd fires
    client_task_t *clients[CLIENT_LOOP_CLIENTS_MAX]; // by number; NULL: none
    uint32_t clients_end;                            // no client has this number or a higher one
    // The numbers of the clients that run next, and of those that run now. A number may appear
    // twice if a client was closed and a new client got its number.
    uint32_t active[2 * CLIENT_LOOP_CLIENTS_MAX];
    uint32_t running[2 * CLIENT_LOOP_CLIENTS_MAX];
    uint32_t active_count;
    int64_t due_ms;          // no client is due before this time
    resolver_t *resolver;    // owned
    client_secret_t secret;  // the keys of new connections
    int64_t key_read_due_ms; // a denied request does not read the key file again before then
    char refusal[400];       // a link's refusal, followed by what is wrong with the key file
    client_link_t links[CLIENT_LINKS_MAX];
    uint32_t link_count;
    uint32_t given;         // the number of configured endpoints; their links come first
    uint32_t preferred;     // the link that became READY last
    uint32_t home;          // the configured link that became READY last
    uint32_t links_changes; // counts links that became READY or failed
    uint64_t cluster_id;    // of the nodes at the configured endpoints; 0: not known
    int64_t members_due_ms; // when to ask for the members again
    uint64_t frames;        // counts the frames received
    dt_random_t random;
    uint32_t *groups_read; // the groups in the latest reply to hello
    bool measures;         // a client reads at the nearest node, so round trips are measured
    bool check;            // links have changed: the next round must check their timers
    int64_t timer_ms;      // the earliest of those timers
};

// client_loops.c: which clients share a loop ------------------------------------------------------

// Find or start the loop for a client, and set client->number. Returns NULL, or the reason for a
// failure as static text.
const char *client_loops_join (client_loop_t **loop_p, client_task_t *client,
                               const client_loop_config_t *config,
                               const client_loop_hooks_t *hooks);

// Call this once the loop has released the client. The last client stops and frees the loop.
void client_loops_leave (client_loop_t *loop, const client_task_t *client);

// Call this in a forked child: the existing loops belong to the parent.
void client_loops_forget (void);

// Wait until client_loops_join has stored the id of a new loop's thread.
void client_loops_settle (void);

// client_loop.c: the thread -----------------------------------------------------------------------

// Milliseconds on a monotonic clock with a resolution of a few milliseconds.
int64_t client_now_ms (void);

// Open the loop's file descriptors; false: none are left. Close them, also after a failed open.
bool client_loop_open_files (client_loop_t *self);
void client_loop_close_files (client_loop_t *self);

// The function of the I/O thread.
void *client_loop_run (void *loop);

// Run a polled loop on the calling thread, for a few rounds at most. The epoll becomes readable
// when there is more to do.
void client_loop_turn (client_loop_t *self);

// Close the connections, after the last round.
void client_loop_end (client_loop_t *self);

// Make the loop do another round. Any thread may call this.
void client_loop_wake (client_loop_t *self);

// Take the place of the sleeping I/O thread. Any thread may call this, and it never blocks. False:
// the loop is in use, or borrowing it has failed recently.
bool client_loop_borrow (client_loop_t *self);

// End that. `is_done`: the borrower has needed no help from the I/O thread.
void client_loop_give_back (client_loop_t *self, bool is_done);

// Only the I/O thread may call the functions below, unless their comment says otherwise.

// Run a client in this round or the next.
void client_loop_activate (client_loop_t *self, client_task_t *client);

// Run all clients and make them check their timers, because links have changed.
void client_loop_activate_all (client_loop_t *self);

// Activate the clients that other threads have poked.
void client_loop_take_poked (client_loop_t *self);

// Tell every client why no node can be used.
void client_loop_note (client_loop_t *self, int code, int reason, const char *format, ...)
    __attribute__ ((format (printf, 4, 5)));

// client_hello.c: the first request on a connection -----------------------------------------------

// Send hello over a link that has just connected.
void client_hello_send (client_loop_t *self, uint32_t link);

// Take the reply: the link becomes READY, or fails.
void client_hello_answered (client_loop_t *self, uint32_t link, const dt_result_t *result);

// A client that joins later sends its own hello over the existing connections. It is not open until
// a node has answered; client_hello_joined takes that reply.
void client_hello_join (client_loop_t *self, client_task_t *client);
void client_hello_joined (client_loop_t *self, client_task_t *client, const dt_result_t *result);

// client_link.c: connections ----------------------------------------------------------------------

// Call these before the I/O thread starts, and after it has ended.
void client_links_init (client_loop_t *self);
void client_links_deinit (client_loop_t *self);

// A host name that a node reported and that cannot be resolved here, or NULL. Nodes may know each
// other by names that their clients cannot look up.
const resolver_name_t *client_links_unknown (const client_loop_t *self);

// A link whose node refuses the client, or NULL. Even a client that other nodes accept needs this
// node when it is the leader.
const client_link_t *client_links_refused (const client_loop_t *self);

// Whether a node does not know the client key, and every other node that was tried fails or is late.
bool client_links_refuse_key (const client_loop_t *self);

// A link whose node has recently refused it because of a limit on connections, or NULL.
const client_link_t *client_links_limited (const client_loop_t *self);

// A node has answered as it does when the client key was revoked. True: the key file has another
// client key by now, so all connections were closed, and the requests in flight count as lost.
bool client_links_denied (client_loop_t *self);

// Begin to connect. Does nothing unless the link is IDLE or in BACKOFF.
void client_link_start (client_loop_t *self, uint32_t link);

// Give up a connection: close the wire, tell the clients, and wait before the next attempt.
void client_link_fail (client_loop_t *self, uint32_t link, int code, const char *why);

// The same, because the node or the client is too old for the other. Later failures are explained by it.
void client_link_refuse_version (client_loop_t *self, uint32_t link, const char *why);

// Begin to connect to some node, unless one is connected or being tried.
void client_link_keep (client_loop_t *self);

// Begin to connect to every configured endpoint that is IDLE, because the connected node is silent.
void client_links_start_all (client_loop_t *self);

// Handle an epoll event of a wire.
void client_link_look (client_loop_t *self, const struct epoll_event *event);

// For a borrower: wait until a READY link may have a message. False: the time is up, the connection
// has ended, or the I/O thread recalls the loop.
bool client_link_wait (client_loop_t *self, uint32_t link, int64_t deadline_ms);

// Send a frame that belongs to no slot, over a connected link. False: it was not sent.
bool client_link_say (client_loop_t *self, uint32_t link, const dt_buffer_t *frame);

// When a byte last arrived over a link, even of an incomplete message. 0: that is not known.
int64_t client_link_heard_ms (const client_loop_t *self, uint32_t link);

// Handle the timeouts of links. Returns the time of the next one.
int64_t client_link_check_due (client_loop_t *self);

// How many links a lane may choose from; they are the first ones in `links`.
static inline uint32_t client_link_choices (const client_loop_t *self, const client_lane_t *lane)
{
    return lane->key.home ? self->given : self->link_count;
}

// The READY link for a lane, or -1 if the lane must wait. Moves a lane whose link does not work.
int client_link_for_lane (client_loop_t *self, client_lane_t *lane);

// Add a link to an address that a node reported. Returns the link, or -1 if the table is full.
int client_link_add (client_loop_t *self, const char *address);

// A second READY link to the same node. -1: there is none yet, and it is being made if possible.
int client_link_twin (client_loop_t *self, uint32_t link);

// Free the entry of a link that is not connected.
void client_link_forget (client_loop_t *self, uint32_t link);

// The link to the leader that a reply names, or -1 if it is not known.
int client_link_of_leader (client_loop_t *self, uint32_t node_id, dt_bytes_t address);

// Close the wire. Unsent data gets linger_ms to leave.
void client_link_close (client_loop_t *self, uint32_t link, int linger_ms);

// Whether a link is READY or may soon be. Begins to connect if it is IDLE.
bool client_link_is_usable (client_loop_t *self, uint32_t link);

// client_nearest.c: reads at a chosen node --------------------------------------------------------

// Start and finish a measurement of the round-trip time.
void client_nearest_asked (client_link_t *link);
void client_nearest_answered (client_link_t *link);

// The READY link to a node. -1: wait for it. CLIENT_NO_CHOICE: let another node answer.
enum { CLIENT_NO_CHOICE = -2 };
int client_nearest_choose (client_loop_t *self, uint32_t node);

// client_members.c: discovery of the other nodes --------------------------------------------------

// Ask a READY link for the members of every client's group.
void client_members_ask (client_loop_t *self, uint32_t link);

// The same for one group, which need not be a client's own.
void client_members_ask_of (client_loop_t *self, uint32_t link, uint32_t group);

// A client has joined: ask for the members of its group soon, unless another client has that group.
void client_members_join (client_loop_t *self, const client_task_t *client);

// Ask again if it is time. Returns the next time.
int64_t client_members_check_due (client_loop_t *self);

// Take the reply that came over a link, for a group.
void client_members_answered (client_loop_t *self, uint32_t link, uint32_t group,
                              const dt_result_t *result);

#endif // CLIENT_LOOP_H
