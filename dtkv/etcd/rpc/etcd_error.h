// etcd_error - the errors of etcd's API: clients know them by their exact texts.

#ifndef ETCD_ERROR_H
#define ETCD_ERROR_H

#include "base/dt_env.h"
#include "dtkv/client/dt_client.h"
#include "dtkv/etcd/rpc/etcd_call.h"

// X (name, code, text): those of etcd that can happen here, then our own for what etcd does not have.
#define ETCD_ERROR_TABLE(X)                                                                        \
    X (EMPTY_KEY, INVALID_ARGUMENT, "etcdserver: key is not provided")                             \
    X (KEY_NOT_FOUND, INVALID_ARGUMENT, "etcdserver: key not found")                               \
    X (VALUE_PROVIDED, INVALID_ARGUMENT, "etcdserver: value is provided")                          \
    X (LEASE_PROVIDED, INVALID_ARGUMENT, "etcdserver: lease is provided")                          \
    X (TOO_MANY_OPERATIONS, INVALID_ARGUMENT, "etcdserver: too many operations in txn request")    \
    X (DUPLICATE_KEY, INVALID_ARGUMENT, "etcdserver: duplicate key given in txn request")          \
    X (INVALID_SORT_OPTION, INVALID_ARGUMENT, "etcdserver: invalid sort option")                   \
    X (COMPACTED, OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted")          \
    X (FUTURE_REVISION, OUT_OF_RANGE, "etcdserver: mvcc: required revision is a future revision")  \
    X (NO_SPACE, RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded")                  \
    X (LEASE_NOT_FOUND, NOT_FOUND, "etcdserver: requested lease not found")                        \
    X (LEASE_EXISTS, FAILED_PRECONDITION, "etcdserver: lease already exists")                      \
    X (LEASE_TTL_TOO_LARGE, OUT_OF_RANGE, "etcdserver: too large lease TTL")                       \
    X (MEMBER_NOT_FOUND, NOT_FOUND, "etcdserver: member not found")                                \
    X (MEMBER_BAD_URLS, INVALID_ARGUMENT, "etcdserver: given member URLs are invalid")             \
    X (MEMBER_NOT_LEARNER, FAILED_PRECONDITION, "etcdserver: can only promote a learner member")   \
    X (REQUEST_TOO_LARGE, INVALID_ARGUMENT, "etcdserver: request is too large")                    \
    X (TOO_MANY_REQUESTS, RESOURCE_EXHAUSTED, "etcdserver: too many requests")                     \
    X (ROOT_USER_NOT_EXIST, FAILED_PRECONDITION, "etcdserver: root user does not exist")           \
    X (USER_NOT_FOUND, FAILED_PRECONDITION, "etcdserver: user name not found")                     \
    X (ROLE_NOT_FOUND, FAILED_PRECONDITION, "etcdserver: role name not found")                     \
    X (ROOT_ROLE_NOT_EXIST, FAILED_PRECONDITION, "etcdserver: root user does not have root role")  \
    X (USER_EXISTS, FAILED_PRECONDITION, "etcdserver: user name already exists")                   \
    X (USER_EMPTY, INVALID_ARGUMENT, "etcdserver: user name is empty")                             \
    X (ROLE_EXISTS, FAILED_PRECONDITION, "etcdserver: role name already exists")                   \
    X (ROLE_EMPTY, INVALID_ARGUMENT, "etcdserver: role name is empty")                             \
    X (ROLE_NOT_GRANTED, FAILED_PRECONDITION, "etcdserver: role is not granted to the user")       \
    X (PERMISSION_NOT_GIVEN, INVALID_ARGUMENT, "etcdserver: permission not given")                 \
    X (PERMISSION_NOT_GRANTED, FAILED_PRECONDITION,                                                \
       "etcdserver: permission is not granted to the role")                                        \
    X (INVALID_AUTH_MANAGEMENT, INVALID_ARGUMENT, "etcdserver: invalid auth management")           \
    X (NO_PASSWORD_USER, UNKNOWN,                                                                  \
       "auth: authentication failed, password was given for no password user")                     \
    X (PASSWORD_TOO_LONG, UNKNOWN, "bcrypt: password length exceeds 72 bytes")                     \
    X (AUTH_FAILED, INVALID_ARGUMENT,                                                              \
       "etcdserver: authentication failed, invalid user ID or password")                           \
    X (PERMISSION_DENIED, PERMISSION_DENIED, "etcdserver: permission denied")                      \
    X (AUTH_NOT_ENABLED, FAILED_PRECONDITION, "etcdserver: authentication is not enabled")         \
    X (INVALID_AUTH_TOKEN, UNAUTHENTICATED, "etcdserver: invalid auth token")                      \
    X (NO_LEADER, UNAVAILABLE, "etcdserver: no leader")                                            \
    X (STOPPED, UNAVAILABLE, "etcdserver: server stopped")                                         \
    X (TIMEOUT, UNAVAILABLE, "etcdserver: request timed out")                                      \
    X (UNHEALTHY, UNAVAILABLE, "etcdserver: unhealthy cluster")                                    \
    X (CORRUPT, DATA_LOSS, "etcdserver: corrupt cluster")                                          \
    X (BAD_LEADER_TRANSFEREE, FAILED_PRECONDITION, "etcdserver: bad leader transferee")            \
    X (UNKNOWN_COMPARISON, INVALID_ARGUMENT, "etcdserver: unknown comparison in txn request")      \
    X (TOO_DEEP, INVALID_ARGUMENT, "etcdserver: transactions can be nested at most 3 levels deep") \
    X (TOO_MUCH_WORK, INVALID_ARGUMENT,                                                            \
       "etcdserver: request is too large for the group's transaction-work-max or the limit "       \
       "work-ms")                                                                                  \
    X (RESPONSE_TOO_LARGE, INVALID_ARGUMENT,                                                       \
       "etcdserver: the response would exceed 2 GiB; read fewer keys in one request")              \
    X (RESPONSE_OVER_MEMORY, INVALID_ARGUMENT,                                                     \
       "etcdserver: the response is too large for the gateway's memory; read fewer keys in one "   \
       "request, or give the gateway more memory")                                                 \
    X (REWRITE_TOO_LARGE, INVALID_ARGUMENT,                                                        \
       "etcdserver: the response would exceed 4 MiB, the limit for what a transaction reads "      \
       "between a put and a delete of the same key; split the transaction")                        \
    X (TOO_MANY_LEASES, RESOURCE_EXHAUSTED, "etcdserver: too many leases")                         \
    X (TOO_MANY_LEASED, RESOURCE_EXHAUSTED, "etcdserver: too many keys attached to one lease")     \
    X (TOO_MANY_WATCHES, RESOURCE_EXHAUSTED,                                                       \
       "etcdserver: too many watches; see watch-bytes in `dtctl usage`")                           \
    X (TOO_MANY_CONNECTIONS, UNAVAILABLE,                                                          \
       "etcdserver: this principal has reached the limit `connections`; see `dtctl usage`")        \
    X (READ_ONLY, FAILED_PRECONDITION, "etcdserver: the store is read-only")                       \
    X (IS_TOPIC, FAILED_PRECONDITION,                                                              \
       "etcdserver: the request would change a topic or a consumer; see `dtctl topic`")            \
    X (OLD_NODES, UNIMPLEMENTED,                                                                   \
       "etcdserver: the cluster's nodes are too old for this request; upgrade them")               \
    X (USE_ACCESS, FAILED_PRECONDITION,                                                            \
       "etcdserver: the gateway's client key lacks permission on the key that holds the users "    \
       "and roles (etcd-auth by default); see `dtctl access`")                                     \
    X (USERS_DAMAGED, FAILED_PRECONDITION,                                                         \
       "etcdserver: the stored users and roles are damaged or too new; see the gateway's log")     \
    X (USERS_REVERTED, FAILED_PRECONDITION,                                                        \
       "etcdserver: authentication was enabled, but the cluster has lost that change; see the "    \
       "gateway's log")                                                                            \
    X (AUTH_REQUIRED, FAILED_PRECONDITION,                                                         \
       "etcdserver: this gateway requires a login, but authentication is disabled")                \
    X (NO_SNAPSHOT, FAILED_PRECONDITION,                                                           \
       "etcdserver: no snapshot was saved: the gateway cannot check permissions; if the cluster "  \
       "has no quorum, use `dtctl snapshot save --consistency stale`, with the gateway's --group " \
       "if it has one")                                                                            \
    X (INTERNAL, INTERNAL, "etcdserver: the gateway cannot understand a node's reply")

typedef enum {
#define ETCD_ERROR_ENUM(name, code, text) ETCD_ERROR_##name,
    ETCD_ERROR_TABLE (ETCD_ERROR_ENUM)
#undef ETCD_ERROR_ENUM
    // A refusal for which etcd has no error is this number plus the store's code.
    ETCD_ERROR_REFUSED = 256,
    ETCD_ERROR_REFUSED_LAST = 511,
} etcd_error_t;

enum { ETCD_ERROR_TEXT_BYTES = 512 };

// Methods pass an error on as a number. The node's own message is taken from here when a call ends.
typedef struct etcd_refusals {
    const dt_env_t *env;       // For the log. NULL: nothing is logged.
    const dt_result_t *result; // The failure that a method is being given just now, or NULL.
    int64_t log_ms[256]; // For each code of the store, the time before which it is not logged.
} etcd_refusals_t;

typedef struct {
    char text[512];
} etcd_reason_t;

// Why a request to the cluster has failed, without saying anything twice: the text of a code, and then the
// node's message, which may be empty or may begin with that text.
etcd_reason_t etcd_reason (int code, dt_bytes_t message);

// The fixed text of an error.
const char *etcd_error_text (etcd_error_t error);

// The text for a call's client, which may be written to `text`. Where etcd has no error for a refusal,
// it includes the node's message. Refusals are also logged, each kind at most once in ten seconds.
const char *etcd_error_report (etcd_call_t *call, etcd_error_t error,
                               char text[ETCD_ERROR_TEXT_BYTES]);

// What a code of the store that is no success means to a client of etcd.
etcd_error_t etcd_error_of (int dt_code);

// The same for a result, whose reason may name a limit.
etcd_error_t etcd_error_of_result (const dt_result_t *result);

// Whether a request was not carried out because a node refused the connection for a limit.
bool etcd_error_is_connection_limit (const dt_result_t *result);

// Whether a request has changed nothing, because its reply would have been too large.
bool etcd_error_is_reply_limit (const dt_result_t *result);

// End a call with it, and report it as etcd_error_report does.
void etcd_error_end (etcd_call_t *call, etcd_error_t error);

// The same for the gateway itself: a method that has the call is told that it is gone.
void etcd_error_refuse (etcd_call_t *call, etcd_error_t error);

#endif // ETCD_ERROR_H
