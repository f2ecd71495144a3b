// etcd_users - the table of etcd's users and roles, and the changes that the Auth service makes to it.
//
// Pure. The table is stored as one message of proto/userspb.proto. The rules and their errors are those
// of etcd 3.6.

#ifndef ETCD_USERS_H
#define ETCD_USERS_H

#include "base/dt_buffer.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/service/etcd/proto/userspb.pb-c.h"

#define ETCD_ROOT "root" // the name of both the user and the role

enum {
    ETCD_USERS_FORMAT = 1,
    ETCD_TOKEN_KEY_BYTES = 32,
};

typedef Userspb__Table etcd_users_t;
typedef Userspb__User etcd_user_t;
typedef Userspb__Role etcd_role_t;

// An empty table, with authentication disabled.
etcd_users_t *etcd_users_new (void);

// Read a stored table. NULL: it is damaged, or has a newer format.
etcd_users_t *etcd_users_read (const void *data, size_t bytes);

// Whether a value that cannot be read may be a damaged or newer table, and not another application's data.
bool etcd_users_resemble (const void *data, size_t bytes);

// Append the table in its stored form.
void etcd_users_write (const etcd_users_t *self, dt_buffer_t *out);

etcd_users_t *etcd_users_copy (const etcd_users_t *self);

// Accepts a NULL table.
void etcd_users_destroy (etcd_users_t **self_p);

bool etcd_users_are_enabled (const etcd_users_t *self);

// NULL: there is none with this name.
const etcd_user_t *etcd_users_user (const etcd_users_t *self, const char *name);
const etcd_role_t *etcd_users_role (const etcd_users_t *self, const char *name);

bool etcd_user_has_role (const etcd_user_t *user, const char *role);

// What a change needs besides its request.
typedef struct {
    const char *hash;                        // of the request's password; NULL if it sets none
    uint8_t token_key[ETCD_TOKEN_KEY_BYTES]; // random, in case it enables authentication
} etcd_users_input_t;

// Apply a request of the Auth service that changes something. False: the request is refused with *error,
// and the table is unchanged.
bool etcd_users_change (etcd_users_t *self, const ProtobufCMessage *request,
                        const etcd_users_input_t *input, etcd_error_t *error);

// Whether the one change that lies between two tables may forbid something that was allowed.
bool etcd_users_restrict (const etcd_users_t *before, const etcd_users_t *after);

#endif // ETCD_USERS_H
