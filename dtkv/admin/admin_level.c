#include "dtkv/admin/admin_level.h"

#include <string.h>

#include "base/dt_level.h"

// The earlier releases, oldest first, with the highest level that each one knows.
static const struct {
    const char *version;
    uint32_t level;
} s_releases[] = {
    {"0.1.0", DT_LEVEL_FIRST},
    {"0.2.0", DT_LEVEL_ATTACHED},
    {"0.3.0", DT_LEVEL_TOPICS},
};

const char *admin_level_oldest_version (uint32_t level, const char *version)
{
    for (size_t i = 0; i < sizeof s_releases / sizeof *s_releases; i++) {
        if (level <= s_releases[i].level) {
            return s_releases[i].version;
        }
    }
    return version;
}

bool admin_level_can_go_back (uint32_t level, const char *version)
{
    return strcmp (admin_level_oldest_version (level, version), version) != 0;
}
