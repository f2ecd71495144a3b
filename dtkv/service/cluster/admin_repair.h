// admin_repair - removes one of two copies of a subtree, and leaves the groups as a finished move does.
//
// The index of the group that keeps the subtree is raised first. Then the other copy is emptied, and a
// mount point replaces its directory, so that running clients are redirected. Until then the directory
// identifies the copy (backup_dispute.h), so an interrupted repair is still reported and can be repeated.

#ifndef ADMIN_REPAIR_H
#define ADMIN_REPAIR_H

#include "dtkv/service/service_caller.h"

// The last moment of a revived group's former life.
typedef struct {
    uint64_t position;  // In the log, of the entry that revived the group.
    uint64_t wall_ms;   // Of the entry before that, or earlier.
    bool has_gone_back; // The group was revived or restored before, so the copies may be from then.
} admin_repair_since_t;

typedef struct {
    dt_client_t *client; // It reaches both groups.
    dt_bytes_t path;
    uint32_t kept;    // The group whose copy stays.
    uint32_t dropped; // The group whose copy goes.
    bool is_reached;  // The mount points lead clients to `dropped`.
    uint32_t holder;  // If so, the group that mounts it at this very path; or 0.
    // If not NULL, the repair ends at any change that clients have made since then, and keeps it.
    // Locks do not count.
    const admin_repair_since_t *since;
    // Without `since`, the same holds for changes since 10 seconds before the call, unless this is set.
    bool is_forced;
} admin_repair_t;

int admin_repair (service_caller_t *caller, const admin_repair_t *repair);

#endif // ADMIN_REPAIR_H
