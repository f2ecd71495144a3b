// dt_client_lease - sessions with a client-chosen id, and keys attached to them (etcd: leases). An
// attached key is deleted when its session ends, but any client may change or delete it before.
//
//     // Two keys that are deleted 30 seconds after the last keepalive.
//     dt_client_session_open_as (client, 4711, 30000, NULL, NULL);
//     dt_client_put_attached (client, dt_text ("app.a"), dt_text ("1"), DT_SESSION_WISHED | 4711, ...);
//     dt_client_put_attached (client, dt_text ("app.b"), dt_text ("2"), DT_SESSION_WISHED | 4711, ...);
//     dt_client_session_keepalive (client, DT_SESSION_WISHED | 4711, NULL, NULL); // periodically
//
// A session can own keys in every group: in each, 10 000 keys and directories
// (dt_limits_t.session_nodes_max), which are deleted atomically when it ends. An id names a session of
// the client's group, or of options->group. But once a client has opened a session with another
// group in options->group, its ids name sessions of the group where the path lives.

#ifndef DT_CLIENT_LEASE_H
#define DT_CLIENT_LEASE_H

#include "dt_client.h"

#ifdef __cplusplus
extern "C" {
#endif

// Sessions ---------------------------------------------------------------------------------------

// This bit is set in client-chosen ids, and never in ids that the store assigns. So a chosen id
// cannot collide with an assigned one, not even with that of a session that has ended.
#define DT_SESSION_WISHED ((uint64_t) 1 << 63)

// Open a session with the id DT_SESSION_WISHED | id. It ends after ttl_ms (1 second to 100 years)
// without a keepalive. Use dt_client_session_keepalive and dt_client_session_close as for any
// session, and read the result with dt_result_session. DT_SESSION_EXISTS: a session with this id
// exists; after DT_OUTCOME_UNKNOWN, your earlier attempt may have opened it. Such a session does
// not deduplicate writes. Exactly-once writes use the client's own session, whichever session their
// keys are attached to.
DT_PUBLIC int dt_client_session_open_as_async (dt_client_t *self, uint64_t id, uint64_t ttl_ms,
                                               const dt_call_options_t *options,
                                               dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_session_open_as (dt_client_t *self, uint64_t id, uint64_t ttl_ms,
                                         const dt_call_options_t *options, dt_result_t **result_p);

// Describe a session of any kind: its remaining time, and one page of the paths that it owns, in
// byte order. after: `next` of the previous page, or empty for the first page. items_max 0: the
// node's limit (10 000). DT_SESSION_UNKNOWN: the session has ended, or belongs to another
// principal.
DT_PUBLIC int dt_client_session_get_async (dt_client_t *self, uint64_t session_id, dt_bytes_t after,
                                           uint32_t items_max, const dt_call_options_t *options,
                                           dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_session_get (dt_client_t *self, uint64_t session_id, dt_bytes_t after,
                                     uint32_t items_max, const dt_call_options_t *options,
                                     dt_result_t **result_p);

typedef struct {
    uint64_t id;
    uint64_t ttl_ms;
    uint64_t left_ms; // until it ends, unless it is renewed
    uint64_t nodes;   // how many keys and directories it owns, on all pages
    dt_bytes_t next;  // pass this as `after` for the next page; empty on the last page
} dt_session_t;

// Read the result of dt_client_session_get. Then call dt_session_path_next until it returns false.
DT_PUBLIC bool dt_result_session_get (const dt_result_t *result, dt_session_t *session,
                                      dt_iterator_t *paths);
DT_PUBLIC bool dt_session_path_next (dt_iterator_t *paths, dt_bytes_t *path);

// Attached keys ----------------------------------------------------------------------------------
//
// An attached key has DT_NODE_ATTACHED in its flags, and its metadata (DT_META) names the session.
// A put that does not attach the key again detaches it and makes it permanent. The exception is a
// put with DT_KEEP_TTL, which changes only the value. A write is never refused because the key is
// attached to the session of another client.

// Put a value and attach the key to a session, replacing any earlier attachment; session_id 0
// attaches it to none. Like any other write, the put itself runs under the client's own session, if
// it has one. DT_NOT_FOUND: the session to attach to has ended, or belongs to another principal.
// DT_TOO_MANY_OWNED: that session owns the maximum number of keys.
DT_PUBLIC int dt_client_put_attached_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t value,
                                            uint64_t session_id, const dt_call_options_t *options,
                                            dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_put_attached (dt_client_t *self, dt_bytes_t path, dt_bytes_t value,
                                      uint64_t session_id, const dt_call_options_t *options,
                                      dt_result_t **result_p);

// The same in a transaction (dt_client.h). Each put may name a different session.
DT_PUBLIC void dt_txn_put_attached (dt_txn_t *self, dt_bytes_t path, dt_bytes_t value,
                                    uint64_t session_id, uint32_t flags);

// Compaction -------------------------------------------------------------------------------------

// Discard the history up to an index, on all nodes of the group (etcd: compact). From then on,
// watches, get_at, diff and range reads return DT_COMPACTED for older indexes. The state at `index`
// itself can still be read, and its changes can still be watched. DT_COMPACTED: this part of the
// history was already discarded. DT_CLIENT_REQ_ERROR: the index is in the future. If there are
// access rules, the call needs the permission to operate the cluster.
DT_PUBLIC int dt_client_forget_async (dt_client_t *self, uint64_t index,
                                      const dt_call_options_t *options, dt_callback_t *callback,
                                      void *user);
DT_PUBLIC int dt_client_forget (dt_client_t *self, uint64_t index, const dt_call_options_t *options,
                                dt_result_t **result_p);

// Raise the group's index to at least `index` (at most 2^52), and discard the history before the new
// index. All later writes get higher indexes. dt_result_number gives the new index. DT_CHANGE_BUSY: a
// subtree is being moved from or to the group. If there are access rules, the call needs
// the permission `admin` on the root.
DT_PUBLIC int dt_client_raise_index_async (dt_client_t *self, uint64_t index,
                                           const dt_call_options_t *options,
                                           dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_raise_index (dt_client_t *self, uint64_t index,
                                     const dt_call_options_t *options, dt_result_t **result_p);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_LEASE_H
