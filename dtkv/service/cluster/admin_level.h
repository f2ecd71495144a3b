// admin_level - the feature levels of groups (base/dt_level.h), and which versions can still open
// a node's data.

#ifndef ADMIN_LEVEL_H
#define ADMIN_LEVEL_H

#include "dtkv/service/cluster/admin_cluster_probe.h"

// What a program must be able to read to open a node's groups.
typedef struct {
    uint32_t level; // The highest among the groups; 0: not known.
    bool can_rise;  // The node leads one whose members all support a higher level than it has.
} admin_needs_t;

// What the groups of a node need, by a probe with ADMIN_CLUSTER_STATES. The level is 0 if the node
// did not report that of every group.
admin_needs_t admin_level_of_node (const admin_probe_t *probe);

// Raise a group's level through a node that hosts it, and set *level to the new one, or to 0 if
// that is not reported. Returns a code. `why` explains a failure.
int admin_level_raise (const admin_cluster_source_t *source, const admin_probe_t *host,
                       uint32_t group, uint32_t *level, char why[ADMIN_WHY_BYTES]);

// The oldest version that can open such groups, for a node that runs `version`. It is `version`
// itself if no earlier release can. The result is static or is `version`.
const char *admin_level_oldest_version (admin_needs_t needs, const char *version);

// Whether a node that runs `version` can go back to an earlier release.
bool admin_level_can_go_back (admin_needs_t needs, const char *version);

#endif // ADMIN_LEVEL_H
