// dtd_first_rules - writes the first access rules from `initial-admin` and `initial-gateway` (docs/design/cluster.md).

#ifndef DTD_FIRST_RULES_H
#define DTD_FIRST_RULES_H

#include "raft/engine/node.h"

// Start with all zero.
typedef struct {
    int64_t try_ns;  // No attempt is made before this time.
    int64_t warn_ns; // No failure is logged before this time.
} dtd_first_rules_t;

// DT_ERR_USAGE if the two settings cannot be followed.
int dtd_first_rules_check (const node_config_t *config, node_complaint_t *why);

// Say that a restore brings its own rules, if initial-admin is set.
void dtd_first_rules_warn_of_restore (const node_config_t *config, const dt_env_t *env);

// Write the rules if there are none and this node leads its first group. It waits for their commit.
// Without initial-admin, it logs how to create them.
void dtd_first_rules_watch (dtd_first_rules_t *self, const node_config_t *config, node_t *node,
                            const dt_env_t *env);

#endif // DTD_FIRST_RULES_H
