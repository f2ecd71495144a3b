// restore_quotas - adds up whether the topics of a restore fit the quotas above them. Pure.
//
// A restore empties a topic before it fills it. So a topic must fit even if it does not grow.

#ifndef RESTORE_QUOTAS_H
#define RESTORE_QUOTAS_H

#include "dtkv/client/dt_client.h"
#include "dtkv/core/modules/quotas/dtkv_remote.h"

typedef struct restore_quota restore_quota_t;

// All zero is empty.
typedef struct {
    restore_quota_t *items; // Owned.
    size_t count;
} restore_quotas_t;

void restore_quotas_deinit (restore_quotas_t *self);

// What comes to a path.
typedef struct {
    dt_bytes_t path;
    uint32_t group;    // The group that was asked about the path.
    bool is_topic;     // Otherwise the path is an ordinary directory, which is counted as a key.
    dtkv_used_t below; // What the restore puts below the path.
} restore_load_t;

// Count a load, given the group's reply to a topic_fill of nothing. False if that is malformed.
bool restore_quotas_add (restore_quotas_t *self, const restore_load_t *load, dt_bytes_t reply);

// After all loads: count a change of an ordinary key or directory. `before` and `after` are what it
// takes, without its name; they have 0 keys where it does not exist.
void restore_quotas_change (restore_quotas_t *self, uint32_t group, dt_bytes_t path,
                            dtkv_used_t before, dtkv_used_t after);

// Append a line with its terminating NUL for each limit that would be exceeded.
void restore_quotas_judge (const restore_quotas_t *self, dt_buffer_t *lines);

#endif // RESTORE_QUOTAS_H
