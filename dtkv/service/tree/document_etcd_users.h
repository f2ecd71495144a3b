// document_etcd_users - recognizes the key in which an etcd gateway keeps its users.
//
// A restore, revert, import or apply must leave that key alone while it enables authentication, because
// another value, or none, would let everybody in.

#ifndef DOCUMENT_ETCD_USERS_H
#define DOCUMENT_ETCD_USERS_H

#include "dtkv/service/service_caller.h"

// Whether a key's name is one that a gateway may use for its users.
bool document_may_hold_etcd_users (dt_bytes_t path);

// Whether a value begins as a table of users does.
bool document_is_etcd_table (dt_bytes_t value);

// Whether a value is a table of users that enables authentication.
bool document_is_etcd_users (dt_bytes_t value);

// Report that the work would change such a key. Returns a positive number.
int document_refuse_etcd_users (service_caller_t *caller, dt_bytes_t path);

#endif // DOCUMENT_ETCD_USERS_H
