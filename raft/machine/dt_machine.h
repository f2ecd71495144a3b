// dt_machine - state machines of your own, replicated.
//
// A group of nodes agrees on a log of commands. Every node gives them, in the same order, to its
// own copy of the group's state machine, so that all copies hold the same state. Dongting's tree
// (DtKV) is such a machine; this header is all it takes to write another. A node is told of it in
// dt_server_options_t.machines (dt_server.h), for a group, a range of them or all; clients reach it
// by dt_client_command and dt_client_query (dt_client_command.h), or by the operations `command`
// and `query` of the protocol. Clients' sessions, and with them writes that are carried out exactly
// once, are kept for it.
//
//     typedef struct { dt_machine_t machine; uint64_t sum; } counter_t;     // dt_machine_t first
//
//     static int apply (dt_machine_t *self, const dt_entry_t *entry, dt_buffer_t *reply)
//     {
//         counter_t *counter = (counter_t *) self;
//         counter->sum += entry->payload_bytes;
//         dt_buffer_write (reply, &counter->sum, sizeof counter->sum);
//         return 0;
//     }
//
// The life of a machine: it is made empty; if the node has a snapshot, it is restored from that;
// then `apply` is called for every command that follows, and between two of them queries are
// answered and snapshots begun and read. A restore may also come later, when the node has fallen
// far behind.
//
// The functions of one machine are called one at a time. They may wait for a disk, which delays the
// other machines on their thread, but never for another machine or the node. `check` alone may be
// called from another thread at the same time as any of them. It looks only at its arguments and at
// what never changes, and does not wait. For a state in files, see dt_machine_disk.h.
//
// They have a stack as large as a thread's, and the setting machine-stack changes that for all but
// `create`, `check` and `destroy`. A node refuses a machine that lacks a required function.
//
// What keeps the replicas equal
// -----------------------------
// State, replies, digests and snapshots depend on the entries applied, and on nothing else:
// - No clock: the time is entry->cluster_time_ms. No chance: seed a generator of your own from
//   entry->index. No file, environment variable, process, thread or host name, no locale.
// - No order of addresses: do not sort, hash or compare pointers. Who walks through a hash table
//   whose seed is the process's own meets its items in another order on every node: sort them
//   before they reach a reply or a snapshot, or decide which one goes.
// - No byte that nobody wrote: gaps in a struct, and fresh memory, differ. Write field by field.
// - No floating point, unless every node runs the same program on the same kind of processor: the
//   last bit differs between compilers and mathematical libraries. Count in integers.
// - Nothing may depend on when a snapshot is taken or a node restarted, on queries, or on how many
//   commands come at once.
// - A snapshot holds all that a later reply, or due_ms, depends on.
// - A command is never half done, and never fails on one node only: what bounds the state (bytes,
//   items) is a constant or part of the state, not what memory or disk a node has.
// - A newer program gives old commands their old results: nodes are upgraded one by one, and replay
//   the log. New behaviour comes with new operation numbers.
// dt_machine_check.h runs a machine as several replicas and finds most of what breaks these rules.

#ifndef DT_MACHINE_H
#define DT_MACHINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

#ifndef DT_PUBLIC
#define DT_PUBLIC __attribute__ ((visibility ("default")))
#endif

typedef struct dt_machine dt_machine_t;
typedef struct dt_machine_snapshot dt_machine_snapshot_t; // the machine's own
typedef struct dt_buffer dt_buffer_t;                     // bytes to be added to

typedef enum {
    DT_ENTRY_COMMAND = 2, // a client's
    DT_ENTRY_CLOCK = 3,   // the time that due_ms named has come; no payload
    // The group's own. Only for machines that speak the protocol.
    DT_ENTRY_NOOP = 0,
    DT_ENTRY_CONFIG = 1,
} dt_entry_type_t;

// One entry of the group's log, the same on every node. Valid during the call.
typedef struct {
    uint64_t index;           // position in the log, from 1; rises, with gaps
    uint64_t term;            // of the leader that proposed it
    uint64_t cluster_time_ms; // the group's own time: never goes back, may stand still
    uint64_t wall_ms;         // the leader's wall clock, for people: may jump
    uint64_t principal;       // client id of who asked; 0: nobody in particular
    uint64_t session_id;      // of the client; 0: none
    uint64_t session_seq;     // the two are for machines that keep sessions themselves
    uint64_t session_ack;     //
    const uint8_t *payload;   // as the client gave it, unaligned
    uint32_t payload_bytes;   //
    uint16_t operation;       // number the client gave
    uint8_t type;             // dt_entry_type_t
    uint8_t proven;           // 1: the connection authenticated `principal`; 0: it is only claimed
} dt_entry_t;

// A request on its way to the machine.
typedef struct {
    const uint8_t *payload;
    uint32_t payload_bytes;
    uint16_t operation;
} dt_coming_t;

// For streams: send one more reply to a request, named by the client's bytes and its id.
typedef void (dt_machine_send_fn) (void *context, const uint8_t *client, size_t client_bytes,
                                   uint64_t request_id, int code, uint64_t index,
                                   const uint8_t *body, size_t bytes);

// Answers a query that is to wait for something to change: it is asked again, in the same words,
// after the next commands. When its time limit has come, when more than a thousand wait, or when
// the node stops, the client gets this number and what was appended last, and may ask anew.
#define DT_MACHINE_LATER (-2147483647)

// Answers an entry that this machine cannot carry out though others may: it is of another machine
// or of a later version, or the state is damaged. Nothing of it may have happened. The group then
// stops on this node, alone, with a line in the log, and is taken up where it was when the node is
// started again.
#define DT_MACHINE_STOP (-2147483646)

// Given to the client instead of a reply whose bytes are over DT_MACHINE_REPLY_BYTES_MAX.
#define DT_MACHINE_TOO_BIG         (-2147483647 - 1)
#define DT_MACHINE_REPLY_BYTES_MAX (4 * 1024 * 1024)

// The members form three sections: those for every state machine, optional ones, and those that
// only DtKV (the built-in key-value store) needs, because it has watches and answers clients
// itself. Leave the third section unset.
typedef struct {
    // --- every machine ---------------------------------------------------------------------------

    // Carry out one entry. Appends the reply's bytes; returns a number for the client, whose
    // meaning is the machine's (0 is best kept for success), or DT_MACHINE_STOP.
    //
    // One call an entry, though they come in batches: a call costs next to nothing, and where a
    // batch ends differs from node to node.
    int (*apply) (dt_machine_t *self, const dt_entry_t *entry, dt_buffer_t *reply);

    // Answer a question about the state as it is, changing nothing. Replies as `apply` does, or
    // with DT_MACHINE_LATER: there is nothing to say yet.
    int (*query) (const dt_machine_t *self, uint16_t operation, const uint8_t *payload,
                  size_t bytes, dt_buffer_t *reply);

    // Hash of the state, equal on all nodes that applied the same entries: what tells a replica
    // that went astray. Best kept up to date by each change, since it may be asked for at each
    // reply. NULL: none.
    uint64_t (*digest) (const dt_machine_t *self);

    // Begin a snapshot of the state as it is now, in little time: entries go on being applied while
    // it is read, and must not show in it. At most one at a time. Never NULL.
    dt_machine_snapshot_t *(*snapshot_begin) (dt_machine_t *self);
    // Append about bytes_max of it, in as short a time. If you append nothing, you are asked again
    // soon. *done: that was the end. This and snapshot_begin report errors with dt_machine_fail.
    void (*snapshot_next) (dt_machine_snapshot_t *snapshot, size_t bytes_max, dt_buffer_t *out,
                           bool *done);
    // End it, read to the end or not, and null the pointer.
    void (*snapshot_end) (dt_machine_snapshot_t **snapshot_p);

    // Replace the state by a snapshot's: begin, its bytes in pieces of any size, finish. A negative
    // number: the snapshot is damaged or of a later version; the machine is not used any more.
    int (*restore_begin) (dt_machine_t *self);
    int (*restore_feed) (dt_machine_t *self, const uint8_t *data, size_t bytes);
    int (*restore_finish) (dt_machine_t *self);

    // Free the machine. No snapshot is open.
    void (*destroy) (dt_machine_t *self);

    // --- may be NULL -----------------------------------------------------------------------------

    // Look at a request before it is proposed or answered; `apply` and `query` must stand what it
    // would refuse all the same. 0: good. Else it is refused, with *text, which is static and says
    // what is wrong, the limit and the remedy. *writes: it was sent as a command, not as a query.
    int (*check) (const dt_machine_t *self, uint32_t operation, const uint8_t *payload,
                  size_t bytes, bool *writes, const char **text);

    // The cluster time at which something ends by itself and a CLOCK entry is wanted; UINT64_MAX:
    // never.
    uint64_t (*due_ms) (const dt_machine_t *self);

    // These commands or queries are about to come, in this order: a good moment to bring what they
    // will touch into the processor's cache. Changes nothing.
    void (*foresee) (const dt_machine_t *self, const dt_coming_t *coming, size_t count);

    // Say how things are, for people: call dt_status_add for each number and return how many.
    uint32_t (*status) (const dt_machine_t *self, dt_buffer_t *map);

    // --- machines that speak the protocol themselves, as DtKV does -------------------------------

    // If false, the machine receives the operation number and payload of each `command` and
    // `query`, and the node manages sessions for it. If true, the machine receives, unchanged,
    // every operation of docs/internals/PROTOCOL.md that the node does not handle itself, and manages its own
    // sessions. In that case `check` is required: it sets *writes and returns the reply's code
    // (negated for codes of 64 and above). `apply` and `query` also return a code, and each reply
    // is one msgpack object. `apply` receives entries of all types. digest, due_ms, status and
    // `applied` are required too.
    bool speaks_protocol;

    // Index of the last entry applied or restored.
    uint64_t (*applied) (const dt_machine_t *self);

    // The index that the reply to the entry applied last is to name. NULL: the entry's.
    uint64_t (*reply_index) (const dt_machine_t *self);

    // Keep this many bytes of the last changes from now on: the group's setting was changed. NULL:
    // the machine keeps none.
    void (*keep_history) (dt_machine_t *self, uint64_t bytes_max);

    // Streams: requests that are answered many times. All five are NULL if there are none.
    // Does this query belong to streams? Then it is given to stream_request.
    bool (*is_stream) (const dt_machine_t *self, uint16_t operation);
    // Answer it once, as `query` does. The client is named by bytes that are equal for all requests
    // of its connection.
    int (*stream_request) (dt_machine_t *self, const uint8_t *client, size_t client_bytes,
                           uint64_t request_id, uint16_t operation, const uint8_t *payload,
                           size_t bytes, uint64_t now_ms, dt_buffer_t *reply);
    // Called after entries and requests and at *deadline_ms (UINT64_MAX: never), when replies are
    // on their way: send what is due, bounded work. True: there is more.
    bool (*stream_push) (dt_machine_t *self, uint64_t now_ms, dt_machine_send_fn *send,
                         void *context, uint64_t *deadline_ms);
    // Whether this node hears a leader, told when it changes; at first it does not.
    void (*stream_led) (dt_machine_t *self, bool led);
    // End all streams with a code: the node stops.
    void (*stream_end) (dt_machine_t *self, int code, dt_machine_send_fn *send, void *context);
} dt_machine_ops_t;

// What every machine begins with.
struct dt_machine {
    const dt_machine_ops_t *ops;
};

// During `create`: the id of the group that the machine is for. At other times 0.
DT_PUBLIC uint32_t dt_machine_group (void);

// Say why the running function of a machine fails. The text is copied, and the node logs it.
// In snapshot_begin, snapshot_next or `save`, this makes the snapshot fail: the node calls
// snapshot_end, keeps its log and its older snapshots, and tries again later. Any other function
// must also return its error, which for `apply` is DT_MACHINE_STOP.
DT_PUBLIC void dt_machine_fail (const char *why);

// For tests of a machine: return and forget what this thread has given to dt_machine_fail; or NULL.
DT_PUBLIC const char *dt_machine_failure (void);

// Append bytes.
DT_PUBLIC void dt_buffer_write (dt_buffer_t *self, const void *data, size_t bytes);

// Append a name and a number to a status.
DT_PUBLIC void dt_status_add (dt_buffer_t *map, const char *name, uint64_t number);

// Hash bytes, for digests: the same value on every machine.
DT_PUBLIC uint64_t dt_digest (const void *data, size_t bytes, uint64_t seed);

// Buffers of your own, to try out a machine.
DT_PUBLIC dt_buffer_t *dt_buffer_new (void);
DT_PUBLIC void dt_buffer_destroy (dt_buffer_t **self_p); // accepts a NULL buffer
DT_PUBLIC const uint8_t *dt_buffer_bytes (const dt_buffer_t *self, size_t *bytes);
DT_PUBLIC void dt_buffer_empty (dt_buffer_t *self); // forget the content

#ifdef __cplusplus
}
#endif

#endif // DT_MACHINE_H
