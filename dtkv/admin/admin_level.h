// admin_level - which versions can still open a node's data, given its feature level
// (base/dt_level.h). Pure.

#ifndef ADMIN_LEVEL_H
#define ADMIN_LEVEL_H

#include <stdbool.h>
#include <stdint.h>

// The oldest version that can open groups of `level`, for a node that runs `version`. It is
// `version` itself if no earlier release knows the level. The result is static or is `version`.
const char *admin_level_oldest_version (uint32_t level, const char *version);

// Whether a node that runs `version`, and whose groups are at `level` at most, can go back to an
// earlier release.
bool admin_level_can_go_back (uint32_t level, const char *version);

#endif // ADMIN_LEVEL_H
