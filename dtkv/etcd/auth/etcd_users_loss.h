// etcd_users_loss - compares a table of users that the cluster has lost with the older one that is back.

#ifndef ETCD_USERS_LOSS_H
#define ETCD_USERS_LOSS_H

#include "base/dt_env.h"
#include "dtkv/etcd/auth/etcd_users.h"

typedef struct {
    const etcd_users_t *lost, *current; // borrowed
} etcd_users_loss_t;

// Log an error for each user and role that differs, up to a limit. False: nothing differs.
bool etcd_users_loss_log (etcd_users_loss_t self, const dt_env_t *env);

// The accounts, passwords, roles and permissions that a loss has brought back, and that nobody has taken
// away or replaced since. Each is tracked by itself, so repeating one lost change excuses no other.
// A zeroed one is empty.
typedef struct {
    // Owned, or NULL. It has only regained roles and permissions. A user's password_revision is 0 unless
    // its password or its whole account is regained.
    etcd_users_t *table;
    size_t refused; // users that the log has last reported
} etcd_regained_t;

// Forget what `current` no longer has. Unless `lost` is NULL, add what `current` has and `lost` lacks.
void etcd_regained_update (etcd_regained_t *self, const etcd_users_t *lost,
                           const etcd_users_t *current);

// Whether a user of the current table has anything that is regained. Never true of root, because somebody
// must be able to repair the table.
bool etcd_regained_refuses (const etcd_regained_t *self, const etcd_user_t *user);

// Log which users are refused and why, up to a limit, or that the last refusal has ended.
void etcd_regained_log (etcd_regained_t *self, const etcd_users_t *current, const dt_env_t *env);

void etcd_regained_deinit (etcd_regained_t *self);

#endif // ETCD_USERS_LOSS_H
