// dt_client_lease - sessions that programs name themselves, and values attached to them: each goes
// with its session, yet everybody may change or remove it.
//
//     // Two values that go 30 seconds after the last sign of life.
//     dt_client_session_open_as (client, 4711, 30000, NULL, NULL);
//     dt_client_put_attached (client, dt_text ("app.a"), dt_text ("1"), DT_SESSION_WISHED | 4711, ...);
//     dt_client_put_attached (client, dt_text ("app.b"), dt_text ("2"), DT_SESSION_WISHED | 4711, ...);
//     dt_client_session_keepalive (client, DT_SESSION_WISHED | 4711, NULL, NULL); // now and then
//
// A session is one group's (options->group), and owns what lives in that group only. It may own
// 10 000 nodes (dt_limits_t.session_nodes_max), which go in one moment, however many they are.

#ifndef DT_CLIENT_LEASE_H
#define DT_CLIENT_LEASE_H

#include "dt_client.h"

#ifdef __cplusplus
extern "C" {
#endif

// Sessions ---------------------------------------------------------------------------------------

// Ids that are wished for have this bit, and ids that the store gives have not: who had a session
// that ended never meets another one's under its id.
#define DT_SESSION_WISHED ((uint64_t) 1 << 63)

// Open a session with the id DT_SESSION_WISHED | id. ttl_ms: 1 second to 100 years without a
// keepalive (dt_client_session_keepalive, dt_client_session_close, as for any session). Read the
// answer with dt_result_session. DT_SESSION_EXISTS: there is one of that id; after
// DT_OUTCOME_UNKNOWN that may be this one. Such a session numbers no writes: those of a client that
// are to happen exactly once are its own session's, whatever they attach.
DT_PUBLIC int dt_client_session_open_as_async (dt_client_t *self, uint64_t id, uint64_t ttl_ms,
                                               const dt_call_options_t *options,
                                               dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_session_open_as (dt_client_t *self, uint64_t id, uint64_t ttl_ms,
                                         const dt_call_options_t *options, dt_result_t **result_p);

// All of one session, of whatever kind: how long it lives, and what it owns, as a page of paths in
// byte order. after: `next` of the page before; no bytes: from the start. items_max 0: the node's
// limit (10 000). DT_SESSION_UNKNOWN: it has ended, or is another principal's.
DT_PUBLIC int dt_client_session_get_async (dt_client_t *self, uint64_t session_id, dt_bytes_t after,
                                           uint32_t items_max, const dt_call_options_t *options,
                                           dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_session_get (dt_client_t *self, uint64_t session_id, dt_bytes_t after,
                                     uint32_t items_max, const dt_call_options_t *options,
                                     dt_result_t **result_p);

typedef struct {
    uint64_t id;
    uint64_t ttl_ms;
    uint64_t left_ms; // if it is not heard of
    uint64_t nodes;   // that it owns, on all pages
    dt_bytes_t next;  // what to pass as `after` for the next page; no bytes at the end
} dt_session_t;

// What session_get told; then one path after the other, until false.
DT_PUBLIC bool dt_result_session_get (const dt_result_t *result, dt_session_t *session,
                                      dt_iterator_t *paths);
DT_PUBLIC bool dt_session_path_next (dt_iterator_t *paths, dt_bytes_t *path);

// Attached values --------------------------------------------------------------------------------
//
// A node's flags say DT_NODE_ATTACHED, and its meta data (DT_META) the session. Any put by which it is
// not attached again takes it out, and it stays for good, unless it has DT_KEEP_TTL: that changes
// the value only. Nobody is refused because the session is not his.

// Put a value and attach it to a session, whichever it was attached to; 0: to none. The write itself
// is done under the client's own session, or none, as every other. DT_NOT_FOUND: the session to
// attach to has ended, or is another principal's. DT_TOO_MANY_OWNED: it owns as much as it may.
DT_PUBLIC int dt_client_put_attached_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t value,
                                            uint64_t session_id, const dt_call_options_t *options,
                                            dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_put_attached (dt_client_t *self, dt_bytes_t path, dt_bytes_t value,
                                      uint64_t session_id, const dt_call_options_t *options,
                                      dt_result_t **result_p);

// The same in a transaction (dt_client.h), in which each put may name another session.
DT_PUBLIC void dt_txn_put_attached (dt_txn_t *self, dt_bytes_t path, dt_bytes_t value,
                                    uint64_t session_id, uint32_t flags);

// Forgetting -------------------------------------------------------------------------------------

// Drop the history up to an index, on all nodes of the group: what is older is DT_COMPACTED for
// watches, get_at, diff and ranges from then on; the state at `index` itself can still be read, and
// its changes watched. DT_COMPACTED: as much was forgotten before. DT_CLIENT_REQ_ERROR: the index is
// still to come. Takes the right to operate the cluster, where there are rules.
DT_PUBLIC int dt_client_forget_async (dt_client_t *self, uint64_t index,
                                      const dt_call_options_t *options, dt_callback_t *callback,
                                      void *user);
DT_PUBLIC int dt_client_forget (dt_client_t *self, uint64_t index, const dt_call_options_t *options,
                                dt_result_t **result_p);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_LEASE_H
