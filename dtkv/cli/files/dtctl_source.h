// dtctl_source - gives dtkv/backup its data through the client library.

#ifndef DTCTL_SOURCE_H
#define DTCTL_SOURCE_H

#include "dtkv/backup/backup_source.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_progress.h"
#include "dtkv/service/cluster/admin_cluster.h"

typedef struct {
    backup_source_t source;
    dtctl_t *ctl;
    const char *action;   // For messages.
    admin_cluster_t view; // From the last survey. Before the first, failures are printed at once.
    int exit_code;        // For a failed request: the first since the caller last set this to 0.
    dtctl_progress_t progress;
    uint64_t bytes;      // Read so far.
    dt_buffer_t members; // The clients that were opened to single nodes.
    dt_client_t *member; // Owned. The result of dtctl_source_member.
    bool has_sought;     // dtctl_source_member has searched, which it does only once.
} dtctl_source_t;

// `ctl` is connected. The source must not be moved afterwards.
void dtctl_source_init (dtctl_source_t *self, dtctl_t *ctl, const char *action);
void dtctl_source_deinit (dtctl_source_t *self);

// Fill `view`. Returns 0, or an exit code after complaining.
int dtctl_source_survey (dtctl_source_t *self);

// A client of another node of the last survey that reaches the reconciler, for when the command's
// own node does not. The source owns it. NULL if there is no such node.
dt_client_t *dtctl_source_member (dtctl_source_t *self);

// Whether the last survey has certainly missed groups, whose ids are not known. *why then says so.
bool dtctl_source_lacks_groups (const dtctl_source_t *self, backup_why_t *why);

// Print a note if a node that did not answer the last survey could hide a group.
void dtctl_source_note_gaps (const dtctl_source_t *self);

#endif // DTCTL_SOURCE_H
