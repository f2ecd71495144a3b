#include "dtkv/service/cluster/admin_level.h"

#include <string.h>

#include "base/dt_level.h"

// The earlier releases, oldest first, with the highest level that each one knows.
static const struct {
    const char *version;
    uint32_t level;
    bool loads_all_it_writes;
} s_releases[] = {
    {"0.1.0", DT_LEVEL_FIRST, false},
    {"0.2.0", DT_LEVEL_ATTACHED, false},
    {"0.3.0", DT_LEVEL_TOPICS, false},
};

const char *admin_level_oldest_version (admin_needs_t needs, const char *version)
{
    for (size_t i = 0; i < sizeof s_releases / sizeof *s_releases; i++) {
        if (needs.level <= s_releases[i].level &&
            (!needs.obstacle[0] || s_releases[i].loads_all_it_writes)) {
            return s_releases[i].version;
        }
    }
    return version;
}

bool admin_level_can_go_back (admin_needs_t needs, const char *version)
{
    return strcmp (admin_level_oldest_version (needs, version), version) != 0;
}
