#include "base/dt_resources_posix.h"

#include <ctype.h>
#include <inttypes.h>
#include <limits.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>

enum { LINE_BYTES = 512, STACK_BYTES = 1024 * 1024 };

// Reads the limit that the files of one group's directory set.
typedef uint64_t (s_limit_fn) (const char *directory);

// A hierarchy of control groups in which a limit may be set.
typedef struct {
    const char *controller; // Its name in version 1; "" stands for version 2.
    s_limit_fn *limit;
} s_hierarchy_t;

static uint64_t s_least (uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

// --- the files of one group ----------------------------------------------------------------------

// The number that is word `position` of a file. A missing file, "max" and -1 mean no limit.
static uint64_t s_read_number (const char *directory, const char *name, int position)
{
    char path[PATH_MAX];
    char word[32] = "";
    if (snprintf (path, sizeof path, "%s/%s", directory, name) >= (int) sizeof path) {
        return DT_RESOURCES_UNLIMITED;
    }
    FILE *file = fopen (path, "re");
    if (!file) {
        return DT_RESOURCES_UNLIMITED;
    }
    bool found = true;
    for (int i = 0; found && i <= position; i++) {
        found = fscanf (file, "%31s", word) == 1;
    }
    (void) fclose (file);
    return found && isdigit ((unsigned char) word[0]) ? strtoull (word, NULL, 10)
                                                      : DT_RESOURCES_UNLIMITED;
}

static uint64_t s_memory_v1 (const char *directory)
{
    return s_read_number (directory, "memory.limit_in_bytes", 0);
}

static uint64_t s_memory_v2 (const char *directory)
{
    return s_least (s_read_number (directory, "memory.max", 0),
                    s_read_number (directory, "memory.high", 0));
}

static uint64_t s_processors (uint64_t quota_us, uint64_t period_us)
{
    if (quota_us == DT_RESOURCES_UNLIMITED || quota_us == 0 ||
        period_us == DT_RESOURCES_UNLIMITED || period_us == 0) {
        return DT_RESOURCES_UNLIMITED;
    }
    return (quota_us - 1) / period_us + 1;
}

static uint64_t s_processors_v1 (const char *directory)
{
    return s_processors (s_read_number (directory, "cpu.cfs_quota_us", 0),
                         s_read_number (directory, "cpu.cfs_period_us", 0));
}

static uint64_t s_processors_v2 (const char *directory)
{
    return s_processors (s_read_number (directory, "cpu.max", 0),
                         s_read_number (directory, "cpu.max", 1));
}

static uint64_t s_tasks (const char *directory)
{
    return s_read_number (directory, "pids.max", 0);
}

// --- finding the groups --------------------------------------------------------------------------

// Whether a list such as "cpu,cpuacct" has a name. Only the empty list has the empty name.
static bool s_lists (const char *list, const char *name)
{
    for (;;) {
        size_t bytes = strcspn (list, ",");
        if (bytes == strlen (name) && strncmp (list, name, bytes) == 0) {
            return true;
        }
        if (!list[bytes]) {
            return false;
        }
        list += bytes + 1;
    }
}

static FILE *s_open (const char *root, const char *name)
{
    char path[PATH_MAX];
    snprintf (path, sizeof path, "%s%s", root, name);
    return fopen (path, "re");
}

// The lowest limit of a group and its ancestors. Inside a container the group's path may lead
// nowhere; the container's own group is then the top directory.
static uint64_t s_of_ancestors (const s_hierarchy_t *self, const char *root, const char *mount,
                                const char *group)
{
    char directory[PATH_MAX];
    if (snprintf (directory, sizeof directory, "%s%s%s", root, mount, group) >=
        (int) sizeof directory) {
        return DT_RESOURCES_UNLIMITED;
    }
    char *below_mount = directory + strlen (root) + strlen (mount);
    uint64_t least = self->limit (directory);
    for (char *slash; (slash = strrchr (below_mount, '/'));) {
        *slash = 0;
        least = s_least (least, self->limit (directory));
    }
    return least;
}

// Look wherever the hierarchy is mounted. A mount may show only a subtree of it, as in a container
// without a cgroup namespace. A line of mountinfo is
// "ID PARENT DEVICE SUBTREE MOUNT OPTIONS... - TYPE SOURCE CONTROLLERS".
static uint64_t s_of_mounts (const s_hierarchy_t *self, const char *root, const char *group)
{
    uint64_t least = DT_RESOURCES_UNLIMITED;
    FILE *file = s_open (root, "/proc/self/mountinfo");
    char *line = NULL;
    size_t capacity = 0;
    while (file && getline (&line, &capacity, file) > 0) {
        char subtree[1024], mount[1024], type[16], controllers[256];
        const char *rest = strstr (line, " - ");
        if (!rest || sscanf (line, "%*s %*s %*s %1023s %1023s", subtree, mount) != 2 ||
            sscanf (rest, " - %15s %*s %255s", type, controllers) != 2) {
            continue;
        }
        bool matches = *self->controller
                           ? strcmp (type, "cgroup") == 0 && s_lists (controllers, self->controller)
                           : strcmp (type, "cgroup2") == 0;
        size_t hidden = strcmp (subtree, "/") == 0 ? 0 : strlen (subtree);
        if (matches && strncmp (group, subtree, hidden) == 0 &&
            (group[hidden] == '/' || group[hidden] == 0)) {
            least = s_least (least, s_of_ancestors (self, root, mount, group + hidden));
        }
    }
    free (line);
    if (file) {
        (void) fclose (file);
    }
    return least;
}

// A line of /proc/self/cgroup is "0::/path" in version 2 and "4:cpu,cpuacct:/path" in version 1.
static uint64_t s_of_hierarchy (const s_hierarchy_t *self, const char *root)
{
    char line[PATH_MAX];
    char usual_mount[64];
    uint64_t least = DT_RESOURCES_UNLIMITED;
    FILE *file = s_open (root, "/proc/self/cgroup");
    snprintf (usual_mount, sizeof usual_mount, "/sys/fs/cgroup/%s", self->controller);
    while (file && fgets (line, sizeof line, file)) {
        line[strcspn (line, "\n")] = 0;
        char *controllers = strchr (line, ':');
        char *group = controllers ? strchr (++controllers, ':') : NULL;
        if (!group) {
            continue;
        }
        *group++ = 0;
        if (s_lists (controllers, self->controller)) {
            least = s_least (s_of_ancestors (self, root, usual_mount, group),
                             s_of_mounts (self, root, group));
        }
    }
    if (file) {
        (void) fclose (file);
    }
    return least;
}

static uint64_t s_of_cgroup (const char *root)
{
    return s_least (s_of_hierarchy (&(s_hierarchy_t){"memory", s_memory_v1}, root),
                    s_of_hierarchy (&(s_hierarchy_t){"", s_memory_v2}, root));
}

static uint64_t s_of_machine (const char *root)
{
    char line[PATH_MAX];
    uint64_t kib = 0;
    snprintf (line, sizeof line, "%s/proc/meminfo", root);
    FILE *file = fopen (line, "re");
    while (file && kib == 0 && fgets (line, LINE_BYTES, file)) {
        if (sscanf (line, "MemTotal: %" SCNu64 " kB", &kib) != 1) {
            kib = 0;
        }
    }
    if (file) {
        fclose (file);
    }
    struct sysinfo info;
    if (kib == 0 && !*root && sysinfo (&info) == 0) { // a chroot without /proc
        return (uint64_t) info.totalram * info.mem_unit;
    }
    return kib > 0 ? kib * 1024 : UINT64_MAX;
}

static uint64_t s_of_process (void)
{
    uint64_t least = UINT64_MAX;
    struct rlimit limit;
    if (getrlimit (RLIMIT_AS, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
        least = s_least (least, limit.rlim_cur);
    }
    if (getrlimit (RLIMIT_DATA, &limit) == 0 && limit.rlim_cur != RLIM_INFINITY) {
        least = s_least (least, limit.rlim_cur);
    }
    return least;
}

uint64_t dt_resources_memory (const char *root)
{
    uint64_t least = s_least (s_of_machine (root), s_of_cgroup (root));
    least = s_least (least, s_of_process ());
    return least == UINT64_MAX ? 0 : least;
}

uint64_t dt_resources_processors (const char *root)
{
    return s_least (s_of_hierarchy (&(s_hierarchy_t){"cpu", s_processors_v1}, root),
                    s_of_hierarchy (&(s_hierarchy_t){"", s_processors_v2}, root));
}

uint64_t dt_resources_tasks (const char *root)
{
    return s_least (s_of_hierarchy (&(s_hierarchy_t){"pids", s_tasks}, root),
                    s_of_hierarchy (&(s_hierarchy_t){"", s_tasks}, root));
}

void dt_resources_limit_stacks (void)
{
    pthread_attr_t attributes;
    if (s_of_process () != UINT64_MAX && pthread_attr_init (&attributes) == 0) {
        if (pthread_attr_setstacksize (&attributes, STACK_BYTES) == 0) {
            (void) pthread_setattr_default_np (&attributes);
        }
        pthread_attr_destroy (&attributes);
    }
}
