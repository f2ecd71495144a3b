// dtctl_audit_groups - finds the groups that a question needs, and that the audit files lack. Pure.
//
// A node records only the groups that it hosts. A question needs the group that it names. Without
// one, it needs group 1, and the groups to which the files' mounts and moves lead from its path.

#ifndef DTCTL_AUDIT_GROUPS_H
#define DTCTL_AUDIT_GROUPS_H

#include "dtkv/cli/access/dtctl_audit_line.h"

// All zero has seen no line.
typedef struct {
    dt_buffer_t items; // Owned: what is known of each group, by rising id.
} dtctl_audit_groups_t;

void dtctl_audit_groups_deinit (dtctl_audit_groups_t *self);

// Take in a line without its newline. Give it all lines, oldest first, whatever their time.
void dtctl_audit_groups_see (dtctl_audit_groups_t *self, const dtctl_audit_question_t *question,
                             const char *text, size_t bytes);

// The lowest group above `after` that is needed and that the node has left or never hosted; or 0.
uint64_t dtctl_audit_groups_missing (dtctl_audit_groups_t *self,
                                     const dtctl_audit_question_t *question, uint64_t after);

#endif // DTCTL_AUDIT_GROUPS_H
