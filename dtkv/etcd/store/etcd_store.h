// etcd_store - the cluster, as the gateway's methods ask it.
//
// Requests leave by the C client, which the loop runs (dt_client_poll.h): those of one turn together, at its
// end. Answers are copied, and handed out when the client has returned. A method asks so:
//
//     static void s_on_got (void *user, const dt_result_t *result) { ... }
//
//     ETCD_STORE_ASK (store, s_on_got, context, dt_client_get_async, path, &options);
//
// s_on_got runs exactly once, on the loop, never before the statement has ended; also when the client
// refused the request, or while the store closes. A call may have gone by then: `user` is the method's,
// and knows (etcd_unary.h does that for methods that answer once).

#ifndef ETCD_STORE_H
#define ETCD_STORE_H

#include "base/dt_buffer.h"
#include "base/dt_env.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/etcd/rpc/etcd_call.h"
#include "dtkv/etcd/store/etcd_head.h"
#include "dtkv/service/etcd/proto/etcdserverpb.pb-c.h"

typedef struct {
    // Of nodes, as dt_client_options_t has them; NULL: those in the key file. The first one is the
    // gateway's own node: it is the member that answers.
    const char *endpoints;
    const char *key_file; // of the client library; NULL: none
    dt_bytes_t key;       // of a login: its key as text; key_file then only gives the cluster keys
    struct client_open_threads *threads; // of a login: shared with others; borrowed; may be NULL
    const char *root;                    // path of the directory that has the keys: "etcd"
    // The group that has the keys and leases; 0: the first.
    uint32_t group;
    const char *client_url; // where clients reach this gateway: "http://db1:2379"
    bool is_advertised;     // The operator has chosen client_url.
    bool is_small;          // Allocate for fewer requests, because many stores are open.
    // That of the gateway's main store. NULL: this is the main store, which has the monitor and the logins.
    // Its endpoints, key file and root must outlive it.
    etcd_store_t *home;
    const dt_env_t *env; // for the log; borrowed
} etcd_store_options_t;

// Connect. Otherwise a code as dt_client_open gives, and `error` says what is wrong.
int etcd_store_open (etcd_store_t **self_p, tcp_loop_t *loop, const etcd_store_options_t *options,
                     char *error, size_t error_bytes);

// The options of the main store, with `home` set for opening another store beside it.
etcd_store_options_t etcd_store_options (const etcd_store_t *self);

// All that was asked and is not answered yet is answered within this call. Before the loop is destroyed.
// Accepts a NULL store.
void etcd_store_close (etcd_store_t **self_p);

// Close the connections only. Open requests are answered within this call, and later ones with
// DT_CLOSED. Not for a store that is the home of others, and not within one of its answers.
void etcd_store_disconnect (etcd_store_t *self);

// Whether no request, kept answer or watch refers to the store.
bool etcd_store_is_idle (const etcd_store_t *self);

// The store as the login of a call sees it: the gateway's own without one. NULL: the call has a token that
// is not valid, or the nodes refuse its principal another connection. The call was ended then.
etcd_store_t *etcd_store_of (etcd_call_t *call);

// Who may log in; NULL: nobody, the cluster has no keys.
typedef struct etcd_logins etcd_logins_t;
etcd_logins_t *etcd_store_logins (etcd_store_t *self);

// A group that has served keys although it is not the gateway's group, which has the leases; 0: none has.
uint32_t etcd_store_other_group (const etcd_store_t *self);

// --- asking --------------------------------------------------------------------------------------

typedef void (etcd_store_done_t) (void *user, const dt_result_t *result);
typedef struct etcd_store_ask etcd_store_ask_t;

// For ETCD_STORE_ASK and the like: a question that will be answered; what the client says to it, which is
// its callback and user; what the client's function returned.
etcd_store_ask_t *etcd_store_ask (etcd_store_t *self, etcd_store_done_t *done, void *user);
void etcd_store_answered (void *ask, const dt_result_t *result);
void etcd_store_asked (etcd_store_ask_t *ask, int rc);

// Call a function of the C client that ends with a callback and its user.
#define ETCD_STORE_ASK(store, done, user, function, ...)                                           \
    do {                                                                                           \
        etcd_store_ask_t *ask_ = etcd_store_ask ((store), (done), (user));                         \
        dt_client_t *client_ = etcd_store_client (store);                                          \
        etcd_store_asked (ask_, client_                                                            \
                                    ? function (client_, __VA_ARGS__, etcd_store_answered, ask_)   \
                                    : DT_CLOSED);                                                  \
    } while (0)

// An answer lives until `done` returns, or longer: what is kept has to be let go. It is charged
// for its body, and for so many rows that were made of it.
void etcd_store_keep (const dt_result_t *result, size_t rows);
void etcd_store_let_go (const dt_result_t *result);

// Who uses how much of the gateway. Requests and kept answers are charged to its current payer.
struct etcd_shares *etcd_store_shares (const etcd_store_t *self);

// NULL while the store closes.
dt_client_t *etcd_store_client (etcd_store_t *self);
tcp_loop_t *etcd_store_loop (etcd_store_t *self);

typedef enum {
    ETCD_REFUSED_CONNECTION,
    ETCD_REFUSED_REQUEST, // for its size
    ETCD_REFUSED_WATCH,
    ETCD_REFUSED_LOGIN, // No connection can be opened for it.
    ETCD_REFUSED_KINDS,
} etcd_refused_t;

// Log why something was refused for a limit, each kind at most once in ten seconds.
void etcd_store_log_refused (etcd_store_t *self, etcd_refused_t kind, dt_bytes_t why);

// Where this store and those of its logins leave the nodes' refusals, for etcd_error.h.
struct etcd_refusals *etcd_store_refusals (etcd_store_t *self);

// Log an error. These lines are not rate-limited.
void etcd_store_log_error (etcd_store_t *self, const char *message);

// The store as the gateway's own node alone tells of it, for what is about that node.
etcd_store_t *etcd_store_home (etcd_store_t *self);

// The store to ask for a read that needs no quorum. While there is no leader, the main store's client
// tries the nodes in turn and waits for silent ones, so the home is better if the own node serves.
// A login's store is never replaced, because the home has the gateway's permissions.
etcd_store_t *etcd_store_nearest (etcd_store_t *self);

// Set the options of a serializable read, and return the store to ask. Only a node that has every change
// that the gateway has heard of answers it. That includes the writes that the gateway has acknowledged.
etcd_store_t *etcd_store_serializable (etcd_store_t *self, dt_call_options_t *options);

// The store to ask for a node's status. It is the home, unless the own node does not serve or the
// gateway's own key may not ask. Use it at once, because it may be closed in a later turn.
etcd_store_t *etcd_store_reporter (etcd_store_t *self);

// The gateway's monitor (etcd_monitor.h); NULL if it has none.
typedef struct etcd_monitor etcd_monitor_t;
etcd_monitor_t *etcd_store_monitor (const etcd_store_t *self);

// A number in a node's answer to dt_client_status; 0: it has none of this name.
uint64_t etcd_store_status_number (const dt_result_t *result, const char *name);

// The node that the gateway stands for; 0 if it is not known yet. The monitor sets it.
uint32_t etcd_store_member (const etcd_store_t *self);
void etcd_store_set_member (etcd_store_t *self, uint32_t node);

// --- keys and values -----------------------------------------------------------------------------

// The directory of all keys.
dt_bytes_t etcd_store_root (const etcd_store_t *self);

// The path of a key. Valid until the next call of this function.
dt_bytes_t etcd_store_path (etcd_store_t *self, const void *key, size_t bytes);

// Append the key that lives at a path. False: none does.
bool etcd_store_key (const etcd_store_t *self, dt_bytes_t path, dt_buffer_t *key);

// The key that a name below the root stands for. It is decoded where it stands, so it has to be of an answer
// to ETCD_STORE_ASK, or the caller's own. False: no key's.
bool etcd_store_key_of_name (dt_bytes_t name, dt_bytes_t *key);

// A lease's session; 0: none.
uint64_t etcd_store_session (int64_t lease);

// What is at a key, pointing into both. The node has meta.
void etcd_store_key_value (Mvccpb__KeyValue *to, dt_bytes_t key, const dt_node_t *node);

// --- watches -------------------------------------------------------------------------------------

// Where etcd_feed.h keeps the watches of this store's nodes; it makes and frees them.
typedef struct etcd_feeds etcd_feeds_t;
etcd_feeds_t **etcd_store_feeds (etcd_store_t *self);

// --- headers -------------------------------------------------------------------------------------

// What the gateway knows about revisions. While `done` runs, the last reply is the one that it was given.
etcd_head_t *etcd_store_head (const etcd_store_t *self);

// Whether a client that asks for this revision is ahead of the reply that `done` was given.
bool etcd_store_is_future (const etcd_store_t *self, const dt_result_t *result, int64_t revision);

// The Raft term for headers; 0 if none is known yet. Clients such as Patroni recognize old data by its term.
// So a term counts only once the gateway has heard of the revision of a node that is in that term, and the
// response to a serializable read has the term from when the read began.
uint64_t etcd_store_term (const etcd_store_t *self);

// A node has reported its term, together with its revision.
void etcd_store_note_term (etcd_store_t *self, uint64_t term, uint64_t revision);

// A node has reported its term alone. The store reads a revision for it.
void etcd_store_confirm_term (etcd_store_t *self, uint64_t term, uint32_t node);

// Fill an answer's header, with the revision that belongs to `index`. That is dt_result_t.index of what
// is answered, or a revision, or 0 for the last one heard of.
void etcd_store_header (const etcd_store_t *self, Etcdserverpb__ResponseHeader *header,
                        uint64_t index);

#endif // ETCD_STORE_H
