// etcd_space - decides when the alarm NOSPACE is raised for a quota or a refused write. Pure.
//
// The alarm is raised while a quota over etcd's keys is used up. A refused write also raises it, as in
// etcd, even if smaller writes would fit, but only if the quota is nearly full. Otherwise one oversized
// write would fail /health. Unlike in etcd, the alarm ends by itself once there is more space.

#ifndef ETCD_SPACE_H
#define ETCD_SPACE_H

#include <stdbool.h>
#include <stdint.h>

#include "dtkv/service/cluster/admin_page.h"

// The quotas over etcd's keys at one moment.
typedef struct {
    bool has_quota;       // At least one quota could be read.
    bool is_used_up;      // One of them has no space left, or almost none.
    bool is_nearly_full;  // One of them is so full that a refused write raises the alarm.
    bool is_partial;      // The gateway may not read all of them.
    uint64_t free_keys;   // The least of all quotas; UINT64_MAX without a limit.
    uint64_t free_bytes;  // Likewise.
    uint64_t bytes;       // The usage of the quota that has free_bytes.
    uint64_t bytes_max;   // Its limit; 0 without one.
    uint64_t use_percent; // Of the group's fullest quota, including those that cannot be read.
} etcd_usage_t;

void etcd_usage_init (etcd_usage_t *self, uint64_t use_percent);
void etcd_usage_add (etcd_usage_t *self, const admin_quota_t *quota);

// All zero: nothing is known, and there is no alarm.
typedef struct {
    etcd_usage_t usage;      // The latest.
    int refusal;             // The code of the refused write that may hold the alarm; or 0.
    int64_t refused_ms;      // When that write was refused.
    bool needs_baseline;     // The usage has not been measured since.
    etcd_usage_t at_refusal; // The first measurement after it.
} etcd_space_t;

// Note the code of a failed request. Returns whether it was refused for lack of space.
bool etcd_space_note_failure (etcd_space_t *self, int code, int64_t now_ms);

// Note a measurement. `is_current`: it includes all writes that were applied before the last refusal.
void etcd_space_note_usage (etcd_space_t *self, const etcd_usage_t *usage, bool is_current);

// End an alarm that has lasted for long enough and whose cause cannot be measured.
void etcd_space_expire (etcd_space_t *self, int64_t now_ms);

// Forget the refused write. A quota that is used up still raises the alarm.
void etcd_space_disarm (etcd_space_t *self);

bool etcd_space_is_alarmed (const etcd_space_t *self);

#endif // ETCD_SPACE_H
