// etcd_permit - decides whether one of etcd's users may make a request. Pure.
//
// The rules apply while authentication is enabled. A request of a type that has no rule needs the role
// root, so a method that is added later is closed until it gets one.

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

// Whether etcd serves a request from one member's state, without a quorum.
bool etcd_permit_is_local (const ProtobufCMessage *request);

// The leases on whose attached keys a request needs rights, too. Zeroed: none.
typedef struct {
    int64_t *ids; // owned; each once
    size_t count;
    unsigned rights;
} etcd_lease_needs_t;

// Check a request that is not open. `name` is its user's, or NULL if it has none. False: it is refused
// with *error. True: it is permitted if *leases are, whose ids the caller frees.
bool etcd_permit (const etcd_users_t *users, const char *name, const ProtobufCMessage *request,
                  etcd_lease_needs_t *leases, etcd_error_t *error);

#endif // ETCD_PERMIT_H
