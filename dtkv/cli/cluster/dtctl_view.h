// dtctl_view - what the commands about the whole cluster share: its view, and words for it.

#ifndef DTCTL_VIEW_H
#define DTCTL_VIEW_H

#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_reach.h"
#include "dtkv/service/service_ids.h"

// Connect if necessary, and get the view with ADMIN_CLUSTER_REDIRECT. Returns 0, or an exit code
// after complaining.
int dtctl_view_get (dtctl_t *self, uint32_t flags, admin_cluster_t *view);

// "s" unless the count is 1.
const char *dtctl_plural (uint64_t count);

// Add a field to the record that is a JSON array of ids.
void dtctl_view_output_ids (dtctl_output_t *out, const char *name, const cluster_ids_t *ids);

// Print a line of results in the simple format, or of remarks on standard error. The line may be of
// any length and may hold text from nodes, because its control characters are escaped.
void dtctl_view_print (dtctl_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));
void dtctl_view_remark (const char *format, ...) __attribute__ ((format (printf, 1, 2)));

// A subcommand.
typedef struct {
    const char *name;
    const char *arguments; // For messages, such as "OLD NEW".
    size_t arguments_min;  // After the subcommand's name.
    size_t arguments_max;
    dtctl_run_fn *run;
    const char *flags[7]; // Those of the command's flags that it takes, up to a NULL.
    bool takes_group;     // --group means something to it.
} dtctl_verb_t;

// Run the subcommand that the first argument names. A flag that it would ignore is refused. The
// table ends at an entry without a name. Returns the exit code.
int dtctl_verb_run (dtctl_t *self, const dtctl_verb_t *verbs);

// Refuse --group for a command that acts on all groups. Returns 0, or an exit code.
int dtctl_verb_refuse_group (dtctl_t *self);

// Refuse two flags together. Returns 0, or an exit code.
int dtctl_verb_refuse_both (dtctl_t *self, const char *flag, const char *other);

#endif // DTCTL_VIEW_H
