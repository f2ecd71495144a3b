// client_loop - an I/O thread with its connections, for all clients of the process that name the same
// endpoints with the same name and key.
//
// The first of them starts it, the last one ends it. Its links, and which node said what, are the
// thread's alone; each client stays what it is to the nodes: its number as a writer, its session, its
// limits. A request's id tells whose it is.
//
//     any thread                           the loop, one round
//     ----------                           -------------------
//     client: lane -> frame                take the clients that were poked
//     poke the client, wake the loop  -->  each: take its frames, send them over the shared links
//                                          receive: find client and slot by the id, callbacks
//                                          those clients: send what their callbacks asked for
//                                          poll, if nothing moved
//
// Who may wait for whom: a program's thread for the loop, never the loop for a thread; it holds a
// client's lock for the moment it takes to exchange frames and slots. A callback runs on the loop, so
// while one takes its time every client of the loop waits. Who must not has another name, and so a
// loop of his own.
//
// A polled client (dt_client_poll.h) has a loop of his own without a thread. The program waits on its epoll,
// and its thread is the I/O thread while it does rounds in dt_client_run; in between it is any thread.

#ifndef CLIENT_LOOP_H
#define CLIENT_LOOP_H

#include <pthread.h>
#include <stdatomic.h>

#include "base/dt_buffer.h"
#include "base/dt_random.h"
#include "dtkv/client/client_endpoints.h"
#include "dtkv/client/client_frame.h"
#include "dtkv/client/client_key_file.h"
#include "dtkv/client/client_secret.h"
#include "dtkv/client/client_wire.h"
#include "dtkv/client/dt_client.h"
#include "transport/resolver.h"

enum {
    CLIENT_LINKS_MAX = 32, // endpoints and nodes that others named
    CLIENT_NAME_BYTES_MAX = 64,
    CLIENT_ADDRESS_BYTES_MAX = RESOLVER_GIVEN_BYTES,
    CLIENT_GROUPS_MAX = 65536,
    CLIENT_LOOP_CLIENTS_MAX = 2047, // then another loop begins
};

typedef struct client_loop client_loop_t;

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
    LINK_ASKING,     // the node hung up: asks it whether it encrypts
    LINK_HELLO,      // waits for the answer to hello
    LINK_READY,
    LINK_BACKOFF, // waits before the next attempt
} client_link_state_t;

typedef struct {
    char address[CLIENT_ADDRESS_BYTES_MAX]; // "": a place to be used again
    client_link_state_t state;
    bool is_member;        // learned from the list of the members
    uint32_t group;        // of this group
    uint32_t node_id;      // from hello; 0: not known
    uint32_t epoch;        // counts connections
    uint32_t failures;     // since it was last READY
    uint32_t cluster_key;  // which of the client's secret it looks for
    const char *refusal;   // why the node last refused the client; not owned; NULL: it did not
    resolver_name_t *name; // of its host; NULL: never needed
    client_wire_t *wire;   // owned; NULL: none
    int64_t asked_ns;    // when the last question was sent that tells how far the node is; 0: none
    int64_t distance_ns; // there and back
    int64_t begun_ms;    // when it began to connect
    int64_t due_ms;      // end of CONNECTING, HELLO or BACKOFF; else CLIENT_NEVER
} client_link_t;

// Whom a loop connects to, and as whom.
typedef struct {
    client_endpoints_t endpoints;
    char name[CLIENT_NAME_BYTES_MAX + 1];
    client_secret_t secret;     // the keys that it started with
    client_key_file_t key_file; // where it looks for newer ones
    bool polled;                // by the program: it has no thread, and one client
} client_door_t;

struct client_loop {
    // Constant while it runs.
    client_door_t door;
    uint64_t client_id; // of the client that came first, for hello
    int epoll;          // has the wires, and these two:
    int wake_fd;
    int timer_fd;      // of a polled one; else -1
    void *zmq_context; // NULL: its wires are plain

    // Of client_loops.c, under its lock.
    client_loop_t *next;
    uint32_t users;
    uint32_t last_number;                // given to a client
    bool taken[CLIENT_LOOP_CLIENTS_MAX]; // numbers

    // Any thread's.
    _Atomic (pthread_t) thread;    // its own; of a polled one that which ran it last
    _Atomic (pthread_t) turner;    // that thread while it does rounds; else 0
    _Atomic (dt_client_t *) poked; // they have something for the loop: a stack
    _Atomic (bool) sleeping;       // it polls: who pokes writes wake_fd
    _Atomic (bool) names_poked;    // the look-up of a host has ended
    _Atomic (bool) has_new_keys;   // they differ from the door's, so no new client may join
    _Atomic (bool) stop;

    // The thread's own from here on.
    int64_t now_ms;
    int64_t armed_ms;                              // when timer_fd fires
    dt_client_t *clients[CLIENT_LOOP_CLIENTS_MAX]; // by number; NULL: none
    uint32_t clients_end;                          // none has this number or a higher one
    // Numbers of those to be looked at, and of those that are. One of them may stand twice if a client
    // ended and another one got his number.
    uint32_t active[2 * CLIENT_LOOP_CLIENTS_MAX];
    uint32_t running[2 * CLIENT_LOOP_CLIENTS_MAX];
    uint32_t active_count;
    int64_t due_ms;          // the earliest of the clients', or earlier
    resolver_t *resolver;    // owned
    client_secret_t secret;  // the keys of new connections
    int64_t key_read_due_ms; // a denied request does not read the key file again before then
    char refusal[400];       // a link's refusal, followed by what is wrong with the key file
    client_link_t links[CLIENT_LINKS_MAX];
    uint32_t link_count;
    uint32_t given;         // links whose endpoints the options name; others follow them
    uint32_t preferred;     // link that worked last
    uint32_t home;          // the same, of those given
    uint32_t links_changes; // counts links that became READY or failed
    uint64_t cluster_id;    // of the nodes at endpoints given; 0: not known
    int64_t members_due_ms; // when it is asked again where the members are
    uint64_t frames;        // that came
    dt_random_t random;
    uint32_t *groups_read; // room for hello's groups
    bool measures;         // somebody wants the nearest node
    bool check;            // links changed: look at their times
    int64_t timer_ms;      // the earliest of their times
};

// client_loops.c: which clients share one ----------------------------------------------------------

// Find or start the loop for a client, and give him a number there. NULL, or why it cannot be.
const char *client_loops_join (dt_client_t *client, const client_door_t *door);

// The loop has let go of the client; the last one ends it.
void client_loops_leave (dt_client_t *client);

// This process was forked: its loops are the parent's.
void client_loops_forget (void);

// client_loop.c: the thread ------------------------------------------------------------------------

// Open its descriptors; false: there are none left. And close them, also after that.
bool client_loop_open_files (client_loop_t *self);
void client_loop_close_files (client_loop_t *self);

void *client_loop_run (void *loop);

// Without a thread: do rounds on this one, as long as something moves but only a few, and see to it that
// the epoll becomes readable when there is more to do.
void client_loop_turn (client_loop_t *self);

// End the connections, after the last round.
void client_loop_end (client_loop_t *self);

// Wait until the lock is free, behind which a loop's thread is known to others.
void client_loops_settle (void);

// Any thread: have it look again.
void client_loop_wake (client_loop_t *self);

// Its own thread only, from here on.

// Look at a client in this round, or the next.
void client_loop_activate (client_loop_t *self, dt_client_t *client);

// Look at all of them, and at what time asks of them: links changed.
void client_loop_activate_all (client_loop_t *self);

// Take those that other threads poked.
void client_loop_take_poked (client_loop_t *self);

// Remember why no node can be used, for all who open a client.
void client_loop_note (client_loop_t *self, int code, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));

// client_hello.c: the first thing a connection says -------------------------------------------------

// Say it over a link that has just been connected.
void client_hello_send (client_loop_t *self, uint32_t link);

// The answer: the link is READY, or fails.
void client_hello_answered (client_loop_t *self, uint32_t link, const dt_result_t *result);

// A client that came later says it himself, over connections that are there: somebody must answer him,
// too, before he is open.
void client_hello_join (dt_client_t *client);
void client_hello_joined (dt_client_t *client, const dt_result_t *result);

// client_link.c: connections ----------------------------------------------------------------------

// Before the I/O thread starts, and after it has ended.
void client_links_init (client_loop_t *self);
void client_links_deinit (client_loop_t *self);

// The host of a node that others named, if it is unknown here: they may know each other by names
// that clients cannot look up. NULL: there is none.
const resolver_name_t *client_links_unknown (const client_loop_t *self);

// A node that turns the client away, if there is one: who is let in elsewhere still needs this one
// when it leads. NULL: there is none.
const client_link_t *client_links_refused (const client_loop_t *self);

// A node has answered as it does when the client's key was revoked. True: the key file has another
// client key by now, so all connections were closed, and what was in flight counts as lost.
bool client_links_denied (client_loop_t *self);

// Begin to connect. Does nothing unless IDLE or BACKOFF.
void client_link_start (client_loop_t *self, uint32_t link);

// Give the connection up: closes the wire, tells its requests, waits before the next attempt.
void client_link_fail (client_loop_t *self, uint32_t link, int code, const char *why);

// Begin to connect to some node, where none is connected or being tried.
void client_link_keep (client_loop_t *self);

// Begin to connect to all given that are IDLE: the node that is connected says nothing.
void client_links_start_all (client_loop_t *self);

// Take up what the epoll tells of a wire.
void client_link_look (client_loop_t *self, const struct epoll_event *event);

// Send a frame that no slot stands for, over a link that is connected. False: it did not leave.
bool client_link_say (client_loop_t *self, uint32_t link, const dt_buffer_t *frame);

// Time limits of links. Returns the next one.
int64_t client_link_check_due (client_loop_t *self);

// The READY link for a lane, moving the lane if its own does not work; or -1: wait.
int client_link_for_lane (client_loop_t *self, client_lane_t *lane);

// One more node that others named; or -1: there is no room.
int client_link_add (client_loop_t *self, const char *address);

// Give up the place of one that is not connected.
void client_link_forget (client_loop_t *self, uint32_t link);

// The link of a leader named in a reply; or -1: not known.
int client_link_of_leader (client_loop_t *self, uint32_t node_id, dt_bytes_t address);

// Close the wire; linger_ms for what is still to be sent.
void client_link_close (client_loop_t *self, uint32_t link, int linger_ms);

// Whether a link is READY or may soon be; begins to connect if it is IDLE.
bool client_link_is_usable (client_loop_t *self, uint32_t link);

// client_nearest.c: reads at a chosen node ----------------------------------------------------------

// A question that tells how far a node is away was sent, and answered.
void client_nearest_asked (client_link_t *link);
void client_nearest_answered (client_link_t *link);

// The READY link to a node; -1: wait for it; CLIENT_NO_CHOICE: another one is to answer.
enum { CLIENT_NO_CHOICE = -2 };
int client_nearest_choose (client_loop_t *self, uint32_t node);

// client_members.c: where the others are ----------------------------------------------------------

// Ask over a link that is READY, for the groups of all clients.
void client_members_ask (client_loop_t *self, uint32_t link);

// A client came whose group may not have been asked for.
void client_members_join (const dt_client_t *client);

// Ask again if it is time. Returns the next time.
int64_t client_members_check_due (client_loop_t *self);

// The answer of a link, for a group.
void client_members_answered (client_loop_t *self, uint32_t link, uint32_t group,
                              const dt_result_t *result);

// client_reply.c: messages from nodes ---------------------------------------------------------------

// Receive at most `messages_max` messages; returns how many came.
int client_receive (client_loop_t *self, uint32_t link, int messages_max);

#endif // CLIENT_LOOP_H
