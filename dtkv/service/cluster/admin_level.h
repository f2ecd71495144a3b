// admin_level - which versions can still open a node's data, given its feature level
// (base/dt_level.h). Pure.

#ifndef ADMIN_LEVEL_H
#define ADMIN_LEVEL_H

#include <stdbool.h>
#include <stdint.h>

// What a program must be able to read to open a node's groups.
typedef struct {
    uint32_t level;    // The highest among the groups; 0: not known.
    char obstacle[64]; // What one of them has had that releases up to 0.3.0 cannot load; or empty.
    bool can_rise;     // The node leads one whose members all support a higher level than it has.
} admin_needs_t;

// The oldest version that can open such groups, for a node that runs `version`. It is `version`
// itself if no earlier release can. The result is static or is `version`.
const char *admin_level_oldest_version (admin_needs_t needs, const char *version);

// Whether a node that runs `version` can go back to an earlier release.
bool admin_level_can_go_back (admin_needs_t needs, const char *version);

#endif // ADMIN_LEVEL_H
