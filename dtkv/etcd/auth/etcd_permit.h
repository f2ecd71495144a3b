// etcd_permit - decides whether one of etcd's users may make a request. Pure.
//
// The rules are those of etcd 3.6.12, and apply while authentication is enabled. One table has a rule for
// each type of request, and a test checks that no method lacks one. A type without a rule needs the role root.

#ifndef ETCD_PERMIT_H
#define ETCD_PERMIT_H

#include "dtkv/etcd/auth/etcd_users.h"

enum {
    ETCD_MAY_READ = 1,
    ETCD_MAY_WRITE = 2,
};

// Whether a user has all of `rights` on every key of a range, which is given as in etcd's requests.
// Several permissions may cover the range together.
bool etcd_permit_range (const etcd_users_t *users, const etcd_user_t *user, unsigned rights,
                        const ProtobufCBinaryData *key, const ProtobufCBinaryData *range_end);

// Whether a request is served to every client, also to one that has not logged in.
bool etcd_permit_is_open (const ProtobufCMessage *request);

// Whether the table has a rule for this type of request.
bool etcd_permit_has_rule (const ProtobufCMessageDescriptor *type);

// Which copy of the users may permit a request. What etcd serves without a quorum must not wait for one.
typedef enum {
    ETCD_COPY_CURRENT,
    ETCD_COPY_OF_NODE,     // the current one, or else that of the node that has the keys
    ETCD_COPY_BEST_EFFORT, // the current one, or the last known one if there is no quorum
    ETCD_COPY_LAST_KNOWN,  // any, because the response has no keys
} etcd_copy_t;

etcd_copy_t etcd_permit_copy (const ProtobufCMessage *request);

// The leases on whose attached keys a request needs rights, too. Zeroed: none.
typedef struct {
    int64_t *ids; // owned; each once
    size_t count; // 0 with rights: all leases that exist
    unsigned rights;
} etcd_lease_needs_t;

// Check a request that is not open. `name` is its user's, or NULL if it has none. False: it is refused
// with *error. True: it is permitted if *leases are, whose ids the caller frees.
bool etcd_permit (const etcd_users_t *users, const char *name, const ProtobufCMessage *request,
                  etcd_lease_needs_t *leases, etcd_error_t *error);

#endif // ETCD_PERMIT_H
