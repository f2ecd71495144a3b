// kv_model_internal - what the files of the model share.

#ifndef KV_MODEL_INTERNAL_H
#define KV_MODEL_INTERNAL_H

#include <stdbool.h>

#include "tests/dtkv/kv_model.h"
#include "tests/dtkv/kv_model_body.h"
#include "transport/protocol/protocol_quota.h"

typedef struct {
    uint8_t *path;
    size_t path_bytes;
    bool directory;
    uint8_t *value;
    size_t value_bytes;
    uint64_t create_index, modify_index, version, child_version, create_ms, modify_ms, writer;
    uint64_t owner, ttl_ms, deadline_ms; // 0 of a permanent one
    bool attached;                       // to the owner, but everybody's to change
    bool mount;                          // its subtree lives in the group its value says
    bool lock;                           // a lock, or a contender:
    uint64_t holds, mode, token, lease_ms, permits;
    size_t lock_value_bytes; // the last of its value
} kv_model_node_t;

typedef struct {
    uint64_t seq, index;
    int code;
    dt_buffer_t body;
} kv_model_reply_t;

typedef struct {
    uint64_t id, opened, ttl_ms, deadline_ms, ack, principal;
    kv_model_reply_t *replies;
    size_t count;
} kv_model_session_t;

typedef struct {
    dt_buffer_t path;
    protocol_quota_t limits;
} kv_model_quota_t;

struct kv_model {
    dtkv_limits_t limits; // in force
    dtkv_limits_t usual;  // where nothing was agreed on
    dtkv_agreed_t agreed;
    kv_model_quota_t *quotas; // in force: as they were before the entry
    size_t quota_count;
    kv_model_node_t *nodes; // in path order, the root first
    size_t count;
    kv_model_session_t *sessions; // as they were opened
    size_t session_count;
    uint64_t time_ms;
    uint64_t forgotten;            // up to which entry there is no history
    const kv_model_guard_t *guard; // NULL: everybody may do everything
    // Of the request being carried out.
    const dt_entry_t *entry;
    uint64_t parents_left;
    uint64_t removals_left;
    uint64_t ranged_left;
    bool creates_temporary;    // what put and mkdir create is, and
    uint64_t owner, ttl_ms;    // lives so long; 0: for ever
    bool attaches;             // and is attached to that owner
    bool needs_figures;        // A quota that spans groups has refused the present write.
    bool transaction;          // in one
    dt_buffer_t tested;        // of kv_model_tested_t, borrowed from the transaction
    size_t transaction_before; // bytes of its reply before the operation's
    size_t reply_before;       // bytes of the reply that come before an item's node
    size_t reply_end;          // the reply must not grow beyond by a previous node; 0: no limit
};

// A request, decoded.
typedef struct {
    uint64_t flags;
    msgpack_slice_t path, to, value, expected, after;
    msgpack_slice_t from; // of a range, to before `to`
    bool to_end;          // or to the last name
    int64_t delta;
    uint64_t condition, number, items_max, bytes_max;
    bool value_nil, must_be_absent, any_group;
    uint64_t mode, wait_ms, lease_ms, permits;
    const kv_object_t *items;
    const kv_object_t *body; // transaction
} kv_model_request_t;

// Of kv_model_tree.c.
// -1, 0 or 1: the order in which lists tell paths.
int kv_model_path_order (const uint8_t *a, size_t a_bytes, const uint8_t *b, size_t b_bytes);
// Is a node below a path, at any depth?
bool kv_model_below (const kv_model_node_t *node, const uint8_t *path, size_t bytes);
size_t kv_model_parent_bytes (const uint8_t *path, size_t bytes);
// 0, or what is wrong with a path.
int kv_model_check_path (const kv_model_t *self, msgpack_slice_t path);
// NULL: there is none. Any node added or removed makes the answer void.
kv_model_node_t *kv_model_find (const kv_model_t *self, const uint8_t *path, size_t bytes);
void kv_model_node_free (kv_model_node_t *node);
// The parent exists and the path does not.
void kv_model_add (kv_model_t *self, const uint8_t *path, size_t bytes, bool directory,
                   msgpack_slice_t value);
size_t kv_model_count_below (const kv_model_t *self, const uint8_t *path, size_t bytes);
// Remove a path and what is below it.
void kv_model_cut (kv_model_t *self, const uint8_t *path, size_t bytes);
void kv_model_cut_node (kv_model_t *self, size_t i);
// The node was changed by the entry.
void kv_model_stamp (const kv_model_t *self, kv_model_node_t *node);

// Of kv_model_reply.c.
// Nothing to say but the code, which is returned.
int kv_model_nil (dt_buffer_t *body, int code);
void kv_model_write_node (const kv_model_node_t *node, uint64_t flags, dt_buffer_t *body);
// What a write replaces, if it asks for it. False: the reply would be too large.
bool kv_model_previous (const kv_model_t *self, const kv_model_node_t *node, uint64_t flags,
                        dt_buffer_t *body);

// Of kv_model_range.c.
int kv_model_range_list (const kv_model_t *self, const kv_model_request_t *request,
                         dt_buffer_t *reply);
int kv_model_range_remove (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body);

// Of kv_model_write.c.
// Is there a directory for the path, or can its parents be made? 0, or why not.
int kv_model_make_room (kv_model_t *self, msgpack_slice_t path, uint64_t flags);
int kv_model_put (kv_model_t *self, msgpack_slice_t path, msgpack_slice_t value, uint64_t flags,
                  dt_buffer_t *body);
int kv_model_mkdir (kv_model_t *self, msgpack_slice_t path, uint64_t flags, dt_buffer_t *body);
// 0, or why the transaction's conditions on a directory do not cover what is below it.
int kv_model_judge_tested (const kv_model_t *self, msgpack_slice_t path, size_t below, bool moves);
int kv_model_remove (kv_model_t *self, msgpack_slice_t path, uint64_t flags, dt_buffer_t *body);
int kv_model_increment (kv_model_t *self, msgpack_slice_t path, int64_t delta, uint64_t flags,
                        dt_buffer_t *body);

// Of kv_model_move.c.
// Move: every node of the subtree taken out and put in again under its new path.
int kv_model_move (kv_model_t *self, msgpack_slice_t from, msgpack_slice_t to, uint64_t flags);

// Of kv_model_temporary.c.
bool kv_model_temporary (const kv_model_node_t *node);
// The path, or the next above it that exists and is temporary; NULL if none is.
kv_model_node_t *kv_model_temporary_above (const kv_model_t *self, const uint8_t *path,
                                           size_t bytes);
// By its owner only, if it has one.
bool kv_model_may_change (const kv_model_t *self, const kv_model_node_t *node);
// From now on. Both 0: for ever.
void kv_model_set_lifetime (kv_model_t *self, kv_model_node_t *node, uint64_t owner,
                            uint64_t ttl_ms);
size_t kv_model_owned_by (const kv_model_t *self, uint64_t owner);
int kv_model_temp (kv_model_t *self, const kv_model_request_t *request, bool directory,
                   dt_buffer_t *body);
int kv_model_update_ttl (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body);
int kv_model_put_attached (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body);

// Of kv_model_lock.c.
bool kv_model_lock_below (const kv_model_t *self, msgpack_slice_t path);
// Remove any node that ends; a contender gives way to the next.
void kv_model_end_node (kv_model_t *self, size_t i);
// The contender at the lock `path` that holds it by `token`; NULL: none does.
kv_model_node_t *kv_model_grant_of (const kv_model_t *self, msgpack_slice_t path, uint64_t token);
// The lock as it is, or what is wrong with it.
int kv_model_find_lock (const kv_model_t *self, msgpack_slice_t path);
int kv_model_lock (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body);
int kv_model_unlock (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body);
int kv_model_lock_renew (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body);

// Of kv_model_guard.c.
// May who asks have it carried out?
bool kv_model_may (const kv_model_t *self, uint16_t operation, const kv_object_t *body);

// Of kv_model_revoke.c.
// Whether there are rules, at a level at which they end what a session has.
bool kv_model_revokes (const kv_model_t *self);
// Whether the session that owns a node may no longer have it.
bool kv_model_has_lost (const kv_model_t *self, const kv_model_node_t *node);
// After an entry: let such nodes expire. Removing a rule is not noticed.
void kv_model_review (kv_model_t *self);

// Of kv_model_mount.c.
// Is one at a path or below it?
bool kv_model_mount_below (const kv_model_t *self, msgpack_slice_t path);
// 0, or why the request does not belong here, and then the reply is complete.
int kv_model_route (const kv_model_t *self, uint16_t operation, const kv_object_t *body,
                    dt_buffer_t *reply);
int kv_model_mount (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body);
int kv_model_unmount (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body);

// Of kv_model_decode.c.
int kv_model_object_path (const kv_model_t *self, const kv_object_t *object, msgpack_slice_t *path);
int kv_model_object_value (const kv_model_t *self, const kv_object_t *object,
                           msgpack_slice_t *value);
// 0, or the code to answer.
int kv_model_decode (const kv_model_t *self, uint16_t operation, const kv_object_t *body,
                     kv_model_request_t *request);

// Of kv_model_quota.c.
void kv_model_quotas_free (kv_model_quota_t *quotas, size_t count);
kv_model_quota_t *kv_model_quotas_copy (const kv_model_t *self);
void kv_model_quotas_renew (kv_model_t *self);
// False: it would be a quota that says nothing.
bool kv_model_may_stand (const kv_model_t *self, msgpack_slice_t path, msgpack_slice_t value);
// quota_list.
int kv_model_read_quotas (const kv_model_t *self, const kv_model_request_t *request,
                          dt_buffer_t *reply);
// Is there a quota of which more is used afterwards than before, and more than it allows? The
// lowest one whose path is shorter than `above_bytes` refuses, and may set `needs_figures`.
bool kv_model_over_quota (kv_model_t *before, const kv_model_t *after, size_t above_bytes);

// Of kv_model_batch.c.
int kv_model_cas (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body);
void kv_model_swap (kv_model_t *a, kv_model_t *b);
int kv_model_batch (kv_model_t *self, bool values, const kv_model_request_t *request,
                    dt_buffer_t *body);

// Of kv_model_request.c.
// All or nothing by a copy of everything.
int kv_model_transaction (kv_model_t *self, const kv_model_request_t *request, dt_buffer_t *body);
// An operation that is no transaction.
int kv_model_write_one (kv_model_t *self, uint16_t operation, const kv_model_request_t *request,
                        dt_buffer_t *body);
// Decode what an entry asks for and do it. The code.
int kv_model_write_body (kv_model_t *self, const dt_entry_t *entry, dt_buffer_t *body);

// Of kv_model_read.c.
int kv_model_read_one (const kv_model_t *self, uint16_t operation,
                       const kv_model_request_t *request, dt_buffer_t *reply);

// Of kv_model_session.c.
void kv_model_session_free (kv_model_session_t *session);
// End session number i and remove what it owns. Returns how many nodes went.
size_t kv_model_session_end (kv_model_t *self, size_t i);
// Is there a session of that id for who asks?
bool kv_model_session_lives (const kv_model_t *self, uint64_t id);
// session_list, session_nodes and session_get.
int kv_model_read_sessions (const kv_model_t *self, uint16_t operation,
                            const kv_model_request_t *request, dt_buffer_t *reply);
int kv_model_session_operation (kv_model_t *self, const dt_entry_t *entry, dt_buffer_t *body);
int kv_model_session_write (kv_model_t *self, const dt_entry_t *entry, dt_buffer_t *body,
                            uint64_t *index);

// Of kv_model_expire.c.
// What a clock entry removes.
void kv_model_expire (kv_model_t *self);

#endif // KV_MODEL_INTERNAL_H
