// etcd_call_internal - a call as those see it who carry it. Methods need etcd_call.h only.
//
//     HTTP/2, HTTP/1.1     -> form: gRPC, JSON     -> call           -> method
//     (etcd_carrier_t)        (etcd_form_t)           (this file)
//
// A form makes messages of the bytes of a request, and appends answers to `out` as bytes. The carrier
// sends what is in `out`, and at the end what the code says. The memory of a call is its carrier's.

#ifndef ETCD_CALL_INTERNAL_H
#define ETCD_CALL_INTERNAL_H

#include "base/dt_buffer.h"
#include "dtkv/etcd/rpc/etcd_arena.h"
#include "dtkv/etcd/rpc/etcd_call.h"
#include "dtkv/etcd/rpc/etcd_router.h"
#include "dtkv/etcd/rpc/etcd_shares.h"

enum {
    // What clients have not taken of answers, requests that are not whole, and what methods keep for
    // streams. Above it new calls are refused, and those that would hold more are ended.
    ETCD_LINK_BYTES_MAX = 256 * 1024 * 1024, // of one connection
    ETCD_LINK_CALLS_MAX = 100000,            // of one connection at a time
    ETCD_STRANGER_BYTES_MAX = 16 * 1024,     // That are parsed for a call without a required login.
};

// Stands between clients and methods, and checks permissions (auth/etcd_guard.h).
typedef struct etcd_gate {
    // Pass a request on with etcd_call_deliver, now or later, or end its call.
    void (*on_message) (struct etcd_gate *self, etcd_call_t *call, const ProtobufCMessage *message);
    // A call whose `hold` is set has gone.
    void (*on_gone) (etcd_call_t *call);
    // Append the name of the caller's account with a zero byte, if it has one. False: it is a stranger.
    bool (*identify) (struct etcd_gate *self, const etcd_call_t *call, dt_buffer_t *name);
    // A stranger sends too much. Later, refuse the call, or identify it and call etcd_call_resume.
    void (*on_stranger) (etcd_call_t *call);
    // Free the call's `notes`.
    void (*on_deinit) (etcd_call_t *call);
} etcd_gate_t;

// What all calls of a gateway share.
typedef struct {
    etcd_gate_t *gate; // NULL: all requests are delivered
    tcp_loop_t *loop;
    etcd_store_t *store;
    struct etcd_refusals *refusals; // the store's (etcd_error.h); NULL: there is no store
    etcd_shares_t *shares;          // the store's
    const etcd_router_t *router;
    etcd_version_t version;
    etcd_request_limits_t limits;
    struct etcd_compactor *compactor; // NULL: there is none
    etcd_arena_t arena;               // of the message that a method looks at
    dt_buffer_t wire;                 // of a message that came as JSON
    size_t held_bytes;                // of all connections
    size_t backlogs_bytes;            // see etcd_call_backlogs_bytes
    size_t connections;
    etcd_probe_counts_t probes;
    int64_t start_ms;                              // of the wall clock, when the counting began
    uint64_t grpc_received_bytes, grpc_sent_bytes; // of all messages
    etcd_call_group_t need_leader;                 // streams that end when there is none
    bool leaderless;                               // calls that need one are refused
    bool stops;                                    // no new calls
} etcd_service_t;

// The cluster has a leader, or it has none.
void etcd_service_set_led (etcd_service_t *self, bool led);

// What the calls of a connection share.
typedef struct {
    etcd_service_t *service;
    size_t held_bytes;       // see ETCD_LINK_BYTES_MAX
    size_t calls;            // that exist
    size_t admitted;         // that were not refused at once
    size_t known;            // that methods have
    etcd_account_t *account; // Of its last caller that was not a stranger, or NULL.
    char *token;             // Owned: that caller's, or NULL.
    uint64_t generation;     // Of the shares, when that token was checked.
    const char *common_name; // in the client's verified certificate, or NULL; the connection's
    bool pages_only;         // the client may fetch pages, but call no method
} etcd_link_t;

typedef struct {
    // The request's body, in pieces of any size; then its end. Not after the call has ended.
    void (*hear) (etcd_call_t *call, const uint8_t *data, size_t bytes);
    void (*hear_end) (etcd_call_t *call);
    const char *type; // content-type of its answers
    bool trailers;    // code and text stand behind the answer, as gRPC has it
    // Append an answer to `out` and have the carrier send it.
    void (*answer) (etcd_call_t *call, const ProtobufCMessage *answer);
    // The answer ends with `code` and `text`.
    void (*end) (etcd_call_t *call);
} etcd_form_t;

// `out` has grown, or the answer has ended.
typedef void (etcd_carrier_t) (etcd_call_t *call);

// A call's place in an etcd_call_group_t (etcd_list.h).
typedef struct etcd_call_member {
    struct etcd_call_member *next, **at;
    etcd_call_t *call;
} etcd_call_member_t;

struct etcd_call {
    etcd_link_t *link;
    etcd_carrier_t *send;
    const etcd_form_t *form;           // NULL: not known yet
    const etcd_route_t *route;         // NULL: it has no method
    void *context;                     // the method's
    void *hold;                        // the gate's, while it keeps requests back; else NULL
    bool holds_end;                    // the end of the client's stream waits behind those requests
    const char *denial;                // see etcd_call_denial
    bool delivered;                    // the method knows of the call
    char *token;                       // owned; NULL: none
    int64_t begun_ms;                  // when the method got the call
    tcp_timer_t limit;                 // of time
    dt_buffer_t in;                    // of the request, not understood yet
    dt_buffer_t out;                   // of the answer
    size_t taken;                      // of `out`, by the carrier
    size_t charged;                    // by the method
    size_t held;                       // bytes of these three that the link counts
    etcd_payer_t payer;                // It holds a reference to its account.
    size_t cost;                       // What that is charged for the call.
    size_t head_bytes;                 // Of the token, and of the request if there is only one.
    size_t message_bytes;              // See etcd_call_message_bytes.
    size_t received;                   // Bytes of the body so far.
    dt_buffer_t early;                 // The body that waits for etcd_call_resume.
    bool is_suspended, has_early_end;  // The body waits; and so does its end.
    bool is_admitted;                  // The link counts it as such.
    void *notes;                       // The gate's, or NULL.
    etcd_call_member_t in_need_leader; // of the service
    etcd_call_member_t in_group;       // see etcd_call_join
    char *text;                        // owned; why it ended, NULL: no reason
    etcd_code_t code;                  // how it ended
    uint16_t status;                   // of HTTP
    bool heard;                        // the method has had a message
    bool known;     // the method has the call: on_gone or etcd_call_end is to come
    bool ended;     // nothing is added to `out`
    bool head_only; // HEAD: the carrier sends nothing of `out`
    bool full;      // on_room is to come
};

// --- for carriers --------------------------------------------------------------------------------

// Begin a call; its memory is all zero, or as etcd_call_deinit left it.
void etcd_call_init (etcd_call_t *self, etcd_link_t *link, etcd_carrier_t *send);

// The call is for this path, in gRPC's form (etcd_grpc_form.c). etcd_web.h has the other forms.
void etcd_grpc_begin (etcd_call_t *call, const char *path, size_t bytes);

// The request's body, in pieces of any size; then its end. Nothing happens if the call has ended.
void etcd_call_receive (etcd_call_t *self, const uint8_t *data, size_t bytes);
void etcd_call_receive_end (etcd_call_t *self);

// Whether the client goes on making calls without reading their refusals, while the gateway is full.
bool etcd_link_is_flooded (const etcd_link_t *self);

// All calls of the connection have been deinited.
void etcd_link_deinit (etcd_link_t *self);

// The carrier has sent so much more of `out`. May call on_room.
void etcd_call_take (etcd_call_t *self, size_t bytes);

// The gateway stops: end the call if it may last for ever. Others may finish.
void etcd_call_stop (etcd_call_t *self);

// The call is over, for whatever reason: the method is told, if it does not know.
void etcd_call_deinit (etcd_call_t *self);

// Free what a call that was deinited keeps for the next one in its place.
void etcd_call_free (etcd_call_t *self);

// --- for forms -----------------------------------------------------------------------------------

// Give the call to a method, if there is room for one more. False: it was refused.
bool etcd_call_admit (etcd_call_t *self, const etcd_route_t *route);

// End the call if it lasts longer.
void etcd_call_set_limit (etcd_call_t *self, int64_t limit_ms);

// End the call if the cluster has no leader; a stream also once that is so.
void etcd_call_need_leader (etcd_call_t *self);

// A message of the client, as protobuf. Nothing happens if the call has ended.
void etcd_call_hear (etcd_call_t *self, const void *data, size_t bytes);

// Give the method a request that has passed the gate. `denial`: see etcd_call_denial.
void etcd_call_deliver (etcd_call_t *self, const ProtobufCMessage *message, const char *denial);

// The gate has delivered all requests that it held. The call may end within this function.
void etcd_call_end_hold (etcd_call_t *self);

// Give a request for a page to its method.
void etcd_call_hear_page (etcd_call_t *self, const char *query);

// The client has said everything.
void etcd_call_hear_end (etcd_call_t *self);

// The gateway itself ends the call; the method is told that it is gone. Nothing if it has ended.
void etcd_call_refuse (etcd_call_t *self, etcd_code_t code, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));

// Keep bytes of a request that are not understood yet. False: too many are kept; it was refused.
bool etcd_call_keep (etcd_call_t *self, const void *data, size_t bytes);

// The first so many of them are understood.
void etcd_call_drop (etcd_call_t *self, size_t bytes);

// --- shares (etcd_call_share.c) ------------------------------------------------------------------

// Charge the call to its client's account from now on. False: it was refused, because the account has too
// many connections.
bool etcd_call_identify (etcd_call_t *self);

// Whether a login is required, and the client had none when it was last identified.
bool etcd_call_is_stranger (const etcd_call_t *self);

// The gate has found that the client is not a stranger: read the body that has waited.
void etcd_call_resume (etcd_call_t *self);

void etcd_call_set_payer (etcd_call_t *self, etcd_account_t *account, bool finishes);

// Count what the call holds now.
void etcd_call_account (etcd_call_t *self);

// The call is over, and costs nothing any more.
void etcd_call_settle (etcd_call_t *self);

// Whether its connection or its account holds too much, and `slack` bytes beyond that.
bool etcd_call_is_over (const etcd_call_t *self, size_t slack);

#endif // ETCD_CALL_INTERNAL_H
