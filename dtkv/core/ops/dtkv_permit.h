// dtkv_permit - may somebody have a request carried out?
//
// Asked once for a whole request, before anything of it is done and before anything is said about
// what is there: it is allowed whole or refused whole, and the answer is the same whether or not a
// path exists. Every operation is judged by the places it is about (dtkv_visit.h).
//
// What is put below `@access` is judged here, too, since it could not be taken back afterwards.

#ifndef DTKV_PERMIT_H
#define DTKV_PERMIT_H

#include "base/dt_buffer.h"
#include "dtkv/core/ops/dtkv_request.h"
#include "raft/session/dtkv_access.h"
#include "dtkv/core/tree/dtkv_tree.h"

enum { DTKV_DENIED = 76 }; // DT_ERR_DENIED, as replies and sessions keep it

typedef struct {
    const dtkv_tree_t *tree;
    const dtkv_access_t *access;
    const dtkv_limits_t *limits;
    const dtkv_principal_t *who; // who asks
    dt_buffer_t *why;            // becomes a text, with its zero, when something is refused
    bool takes_large_rules;      // It is at DT_LEVEL_LARGE_RULES.
    bool takes_limits;           // The group's feature level allows `@access.limits`.
} dtkv_permit_t;

// 0, or the code to answer: DTKV_DENIED; of what is put below `@access` DTKV_CLIENT_REQ_ERROR and
// DTKV_VALUE_TOO_LONG.
int dtkv_permit (const dtkv_permit_t *self, uint16_t operation, const dtkv_request_t *request);

// The same for what is no request of the tree: 0 if he has these rights on a path.
int dtkv_permit_path (const dtkv_permit_t *self, uint32_t rights, const uint8_t *path,
                      size_t bytes);

// The permission `backup` is stored as `read` on exactly this path, which holds nothing. So it needs no
// feature level. A grant on a directory above the path does not count.
#define DTKV_PERMIT_BACKUP_PATH DTKV_ACCESS_PATH ".backup"

// Whether a backup needs this operation, and the principal has that permission. None of them is a write.
bool dtkv_permit_for_backup (const dtkv_permit_t *self, uint32_t operation);

// 0 if he may do anything at all, somewhere.
int dtkv_permit_anything (const dtkv_permit_t *self);

#endif // DTKV_PERMIT_H
