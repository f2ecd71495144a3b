// etcd_call - one RPC of a client, whatever form it came in: gRPC, or JSON over HTTP/1.1.
//
// The border between what speaks to sockets and what the API's methods do. A method is a row in a
// table; the gateway finds it by its path, checks and unpacks what the client sends, and packs what
// the method answers. All of this happens on the loop's thread (tcp_loop.h), and so must every call
// of these functions.
//
// Lifecycle of a call:
//
//     on_message once (unary) or many times -> on_end (streams of requests only)
//     etcd_call_answer once (unary) or many times -> etcd_call_end
//     or on_gone: the client cancelled, its time is up, or its connection ended
//
// After etcd_call_end, and once on_gone has returned, the call is no more. Exactly one of the two
// happens, also when the gateway stops. Either may come within on_message.

#ifndef ETCD_CALL_H
#define ETCD_CALL_H

#include <protobuf-c/protobuf-c.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/dt_buffer.h"
#include "dtkv/etcd/rpc/etcd_request_limits.h"
#include "dtkv/etcd/rpc/etcd_version.h"
#include "transport/tcp/tcp_loop.h"

typedef struct etcd_call etcd_call_t;

// What the methods of one gateway share: the cluster (etcd_store.h).
typedef struct etcd_store etcd_store_t;

// gRPC's codes.
typedef enum {
    ETCD_OK = 0,
    ETCD_CANCELLED = 1,
    ETCD_UNKNOWN = 2,
    ETCD_INVALID_ARGUMENT = 3,
    ETCD_DEADLINE_EXCEEDED = 4,
    ETCD_NOT_FOUND = 5,
    ETCD_ALREADY_EXISTS = 6,
    ETCD_PERMISSION_DENIED = 7,
    ETCD_RESOURCE_EXHAUSTED = 8,
    ETCD_FAILED_PRECONDITION = 9,
    ETCD_ABORTED = 10,
    ETCD_OUT_OF_RANGE = 11,
    ETCD_UNIMPLEMENTED = 12,
    ETCD_INTERNAL = 13,
    ETCD_UNAVAILABLE = 14,
    ETCD_DATA_LOSS = 15,
    ETCD_UNAUTHENTICATED = 16,
    ETCD_CODES,
} etcd_code_t;

typedef struct {
    const char *path;      // "/etcdserverpb.KV/Range"; NULL ends a table
    const char *json_path; // "/v3/kv/range"; NULL: gRPC only
    const ProtobufCMessageDescriptor *request;
    const ProtobufCMessageDescriptor *answer;
    bool streams;  // any number of answers, not one
    bool waits;    // It may wait for ever before its one answer.
    bool finishes; // It renews or releases something, so it is served even beyond a share.
    // A request. It is the method's until this returns: whoever needs parts of it longer copies them.
    void (*on_message) (etcd_call_t *call, const ProtobufCMessage *message);
    // The client has said everything. NULL: it sends exactly one request, and on_message is all.
    void (*on_end) (etcd_call_t *call);
    // The client cancelled or went away: `call` is not valid afterwards. NULL: nothing to forget,
    // which is true only of a method that ends each call within on_message.
    void (*on_gone) (etcd_call_t *call);
    // The call was full, and is not any more. NULL: the method only answers what it is asked.
    void (*on_room) (etcd_call_t *call);
    // The users or roles have changed: end what they no longer permit (etcd_guard_denies). NULL: the guard
    // checks the one request of a method that streams or waits again.
    void (*on_permissions) (etcd_call_t *call);
    // Set for a page like "/health", which is fetched by HTTP GET and needs no login. A page has only
    // `path` and on_gone besides, and ends with etcd_call_show. `query` is valid until this returns.
    void (*on_page) (etcd_call_t *call, const char *query);
} etcd_method_t;

// Bytes of answers that a client has not taken: a call is full from the one down to the other. Where
// its connection holds too much, it is full as long as there are any.
enum {
    ETCD_CALL_WAITING_LOW = 64 * 1024,
    ETCD_CALL_WAITING_HIGH = 1024 * 1024,
};

// Send an answer, of the method's type. It is packed before this returns. A method that streams
// sends nothing more of itself while the call is full, and goes on at on_room: that is what keeps a
// slow client from filling the gateway.
void etcd_call_answer (etcd_call_t *call, const ProtobufCMessage *answer);

// The call is over. `text` is for ETCD_OK NULL, else what etcd says: clients compare it.
void etcd_call_end (etcd_call_t *call, etcd_code_t code, const char *text);

// Send an answer unless the connection or the gateway holds too much. False: the call was ended.
bool etcd_call_offer (etcd_call_t *call, const ProtobufCMessage *answer);

// Answer and end, as most methods do.
void etcd_call_reply (etcd_call_t *call, const ProtobufCMessage *answer);

typedef enum { ETCD_PAGE_TEXT, ETCD_PAGE_JSON, ETCD_PAGE_METRICS } etcd_page_type_t;

// Answer the request for a page with an HTTP status and a body, and end the call.
void etcd_call_show (etcd_call_t *call, int status, etcd_page_type_t type, const dt_buffer_t *body);

const etcd_method_t *etcd_call_method (const etcd_call_t *call);

// Bytes of answers that the client has not taken yet.
size_t etcd_call_waiting (const etcd_call_t *call);

bool etcd_call_is_full (const etcd_call_t *call);

// The method keeps so many bytes more for a stream, or fewer. They count as its connection's, which
// gets no more while it holds too much.
void etcd_call_charge (etcd_call_t *call, ptrdiff_t bytes);

// The account of the call's client (etcd_shares.h). It is valid while the call is.
struct etcd_account *etcd_call_owner (const etcd_call_t *call);

// Within on_message: the memory that a copy of the message takes. If the method takes only one request,
// that is charged already.
size_t etcd_call_message_bytes (const etcd_call_t *call);

// The gateway's count of the bytes that feeds keep for full calls (etcd_feed.h).
size_t *etcd_call_backlogs_bytes (const etcd_call_t *call);

// Calls that depend on one thing, such as a login, and must end with it. All zero: it is empty.
typedef struct {
    struct etcd_call_member *first;
} etcd_call_group_t;

// The call belongs to the group until it ends. A call joins at most one group; later ones are ignored.
void etcd_call_join (etcd_call_t *call, etcd_call_group_t *group);

// End all calls of the group. Their methods are told by on_gone.
void etcd_call_group_end (etcd_call_group_t *group, etcd_code_t code, const char *text);

// Call a function for each call of the group. It may end calls.
void etcd_call_group_each (etcd_call_group_t *group, void (*each) (etcd_call_t *call));

// What the method keeps for this call; NULL at first.
void *etcd_call_context (const etcd_call_t *call);
void etcd_call_set_context (etcd_call_t *call, void *context);

// The version of etcd that the gateway reports.
const etcd_version_t *etcd_call_version (const etcd_call_t *call);

const etcd_request_limits_t *etcd_call_limits (const etcd_call_t *call);

// The gateway's compactor (store/etcd_compactor.h).
struct etcd_compactor *etcd_call_compactor (const etcd_call_t *call);

// Tokens of etcd's users begin with this. Those of the cluster's principals have no dot.
#define ETCD_USER_TOKEN_PREFIX "user."

// The token of the client's login as a principal, or as one of etcd's users; or NULL. Valid as long as
// the call.
const char *etcd_call_token (const etcd_call_t *call);
const char *etcd_call_user_token (const etcd_call_t *call);

// Within on_message of a method that takes many requests: NULL, or the reason why the method must
// refuse this one. Other methods never see a request that is not permitted.
const char *etcd_call_denial (const etcd_call_t *call);

// Whether the gateway has found no leader for some seconds.
bool etcd_call_is_leaderless (const etcd_call_t *call);

tcp_loop_t *etcd_call_loop (const etcd_call_t *call);
etcd_store_t *etcd_call_store (const etcd_call_t *call);

#endif // ETCD_CALL_H
