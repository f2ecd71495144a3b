// etcd_audit - the log lines that say who has changed users and roles, or has failed to log in.
//
// Text from clients is quoted, escaped and cut, so it can pass neither for a line nor for a part of one.
// Passwords and their hashes are never read here.

#ifndef ETCD_AUDIT_H
#define ETCD_AUDIT_H

#include "base/dt_buffer.h"
#include "base/dt_env.h"
#include "dtkv/etcd/rpc/etcd_call.h"

// All zero, apart from `env`, at first.
typedef struct {
    const dt_env_t *env;   // borrowed
    int64_t period_end_ms; // of the period in which failed logins are counted
    uint32_t logged;       // failed logins in this period
    uint64_t omitted;      // failed logins since the last one that was logged
} etcd_audit_t;

// Append a kind of name and the name, such as: user "ann".
void etcd_audit_add_name (dt_buffer_t *out, const char *kind, const char *name);

// Log that `who` has done something. `who` comes from etcd_guard_describe_caller.
void etcd_audit_log (const dt_env_t *env, const dt_buffer_t *who, const char *deed);

// Log a request of the Auth service that has changed the table, or that may have if `is_certain` is false.
void etcd_audit_log_change (const dt_env_t *env, const dt_buffer_t *who,
                            const ProtobufCMessage *request, bool is_certain);

// Log at most five failed logins in ten seconds. `user` must be NULL unless such a user exists, because
// people type passwords in place of names.
void etcd_audit_log_failed_login (etcd_audit_t *self, const char *user, int64_t now_ms);

#endif // ETCD_AUDIT_H
