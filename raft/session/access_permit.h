// access_permit - judges a principal by the access rules, and words the refusal. Pure.

#ifndef ACCESS_PERMIT_H
#define ACCESS_PERMIT_H

#include "raft/session/dtkv_access.h"

enum { DTKV_DENIED = 76 }; // DT_ERR_DENIED, as replies and sessions keep it

typedef struct {
    const struct dtkv_tree *tree; // Only the store has one.
    const dtkv_access_t *access;
    const dtkv_limits_t *limits;
    const dtkv_principal_t *who; // who asks
    dt_buffer_t *why;            // becomes a text, with its zero, when something is refused
    bool takes_large_rules;      // It is at DT_LEVEL_LARGE_RULES.
    bool takes_limits;           // The group's feature level allows `@access.limits`.
} dtkv_permit_t;

// Returns 0 if the principal has these permissions on a path, and otherwise DTKV_DENIED.
int dtkv_permit_path (const dtkv_permit_t *self, uint32_t rights, const uint8_t *path,
                      size_t bytes);

// The permission `backup` is stored as `read` on exactly this path, which holds nothing. So it needs no
// feature level. A grant on a directory above the path does not count.
#define DTKV_PERMIT_BACKUP_PATH DTKV_ACCESS_PATH ".backup"

// Whether a backup needs this operation, and the principal has that permission. None of them is a write.
bool dtkv_permit_for_backup (const dtkv_permit_t *self, uint32_t operation);

// Returns 0 if the principal has any permission at all.
int dtkv_permit_anything (const dtkv_permit_t *self);

bool dtkv_permit_may_back_up (const dtkv_permit_t *self);

// Explain that a permission is missing on a path. Returns DTKV_DENIED.
int dtkv_permit_deny (const dtkv_permit_t *self, uint32_t right, const uint8_t *path, size_t bytes);

// Append a path or a name for people. It may hold any bytes.
void dtkv_permit_say (dt_buffer_t *why, const uint8_t *data, size_t bytes);

// The length of the printable character at `data`, or 0. The check is the lenient one, because it decides
// whether a log entry may create a principal, and every version must decide that the same way.
size_t dtkv_permit_letter (const uint8_t *data, size_t left);

#endif // ACCESS_PERMIT_H
