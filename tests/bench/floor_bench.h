// floor_bench - the least that a replicated put can cost with libzmq, CURVE and this disk.
//
// A leader and two followers pass bytes on and sync them. They have no store, no elections and no
// checksums. As in dtd, each direction between two nodes has its own connection, and clients and
// nodes have separate I/O threads. A put is answered when the leader and one follower have synced
// it, and a get is answered at once.

#ifndef FLOOR_BENCH_H
#define FLOOR_BENCH_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// The sizes are about those of the real protocol, with a value of 256 bytes.
enum {
    FLOOR_VALUE_BYTES = 320, // A put, or the reply to a get.
    FLOOR_GET_BYTES = 40,
    FLOOR_DONE_BYTES = 24, // The reply to a put.
    FLOOR_ACK_BYTES = 80,
    FLOOR_IN_FLIGHT_MAX = 4096, // Operations.
};

// Each message begins with this. The rest is padding.
typedef struct {
    uint64_t number; // Counts the client's messages, or between nodes the leader's.
    uint32_t batch;  // Operations in the message.
    uint32_t is_get;
} floor_head_t;

typedef enum { FLOOR_CLIENT_THREAD = 1, FLOOR_PEER_THREAD = 2 } floor_thread_t;

typedef struct {
    void *socket;
    int signal_fd;
    bool may_have_input; // If it is false, signal_fd tells of the next message.
    bool is_router;
    char sender[8]; // Of a router's last message. It receives the replies.
    size_t sender_bytes;
} floor_link_t;

// End the process unless the condition holds.
void floor_require (bool condition, const char *message);

// Bind a ZMQ_ROUTER, or connect a ZMQ_DEALER, to a port of 127.0.0.1.
floor_link_t floor_link_open (int type, const char *port, floor_thread_t thread);

void floor_link_send (floor_link_t *self, floor_head_t head, size_t bytes);

// Returns the size of the next message, or 0 if there is none. The flags are those of zmq_recv.
size_t floor_link_receive (floor_link_t *self, floor_head_t *head, int flags);

// Run a node until it is killed. Node 0 leads, and serves one client at a time. There is a port for
// each of the three nodes, and a fourth for the client.
_Noreturn void floor_node_run (int id, const char *file, char **ports);

#endif // FLOOR_BENCH_H
