// etcd_users_loss - compares a table of users that the cluster has lost with the older one that is back.

#ifndef ETCD_USERS_LOSS_H
#define ETCD_USERS_LOSS_H

#include "base/dt_env.h"
#include "dtkv/etcd/auth/etcd_users.h"

typedef struct {
    const etcd_users_t *lost, *current; // borrowed
} etcd_users_loss_t;

// Whether a user has an account, a password, a role or a permission that it does not have in the lost
// table. Never true of root, because somebody must be able to repair the table.
bool etcd_users_loss_favours (etcd_users_loss_t self, const char *name);

// Log an error for each user and role that differs, up to a limit. False: nothing differs.
bool etcd_users_loss_log (etcd_users_loss_t self, const dt_env_t *env);

#endif // ETCD_USERS_LOSS_H
