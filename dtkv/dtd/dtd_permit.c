#include "dtkv/dtd/dtd_permit.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_memory.h"

// A permit is empty, so that a mistyped setting cannot delete anything of value.
static bool s_is_permit (const char *path)
{
    struct stat file;
    char *copy = dt_strdup (path);
    const bool is_permit = lstat (path, &file) == 0 && S_ISREG (file.st_mode) &&
                           file.st_size == 0 && access (dirname (copy), W_OK) == 0;
    free (copy);
    return is_permit;
}

int dtd_permit_check (const node_config_t *config, node_complaint_t *why)
{
    const char *path = config->create_permit;
    if (*path && !config->join && (!config->rejoin || !config->names_members)) {
        return node_complain (why, "create-permit: also set `members` and `rejoin = yes`");
    }
    if (access (path, F_OK) == 0 && !s_is_permit (path)) {
        return node_complain (
            why, "create-permit: %s must be an empty file that the node may delete", path);
    }
    return 0;
}

bool dtd_permit_is_missing (const node_config_t *config)
{
    return *config->create_permit && !s_is_permit (config->create_permit);
}

// Returns 0 or an errno value.
static int s_delete_durably (const char *path)
{
    char *copy = dt_strdup (path);
    const int folder = open (dirname (copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int error = folder >= 0 && unlink (path) == 0 && fsync (folder) == 0 ? 0 : errno;
    if (folder >= 0) {
        (void) close (folder);
    }
    free (copy);
    return error;
}

void dtd_permit_use_up (const node_config_t *config, const dt_env_t *env)
{
    const char *path = config->create_permit;
    if (!*path && !config->join && config->members->voters.count > 1) {
        dt_log_warn (env, "dtd",
                     "if the initial members start without their data, they create this cluster "
                     "again, empty. To prevent that, set `join = yes` once the cluster runs (Helm: "
                     "created=true)");
    }
    const int error = s_is_permit (path) ? s_delete_durably (path) : 0;
    if (error != 0) {
        dt_log_error (env, "dtd",
                      "cannot delete %s (create-permit): %s. Delete it, or this node could create "
                      "its cluster again",
                      path, strerror (error));
    }
}
