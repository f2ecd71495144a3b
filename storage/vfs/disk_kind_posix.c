#include "storage/vfs/disk_kind_posix.h"

#include <linux/magic.h>
#include <sys/vfs.h>

// Numbers that linux/magic.h does not have.
enum { LUSTRE_MAGIC = 0x0BD00BD0, GPFS_MAGIC = 0x47504653 };

static const char s_memory[] =
    "it is held in memory, so all data is lost when the machine restarts";
static const char s_network[] = "it is a network file system: each write waits for the network, "
                                "and only file locks keep two nodes from using the same directory";

const char *disk_kind_objection (uint64_t type)
{
    switch (type) {
    case TMPFS_MAGIC:
    case RAMFS_MAGIC:
        return s_memory;
    case NFS_SUPER_MAGIC:
    case SMB_SUPER_MAGIC:
    case CIFS_SUPER_MAGIC:
    case SMB2_SUPER_MAGIC:
    case CEPH_SUPER_MAGIC:
    case AFS_SUPER_MAGIC:
    case AFS_FS_MAGIC:
    case CODA_SUPER_MAGIC:
    case V9FS_MAGIC:
    case LUSTRE_MAGIC:
    case GPFS_MAGIC:
        return s_network;
    case FUSE_SUPER_MAGIC:
        return "it is a FUSE file system, perhaps a remote one: syncs and locks are only as "
               "reliable as the program that provides it";
    default:
        return NULL;
    }
}

static const char *s_objection_to (const char *directory)
{
    struct statfs status;
    return statfs (directory, &status) == 0
               ? disk_kind_objection ((uint64_t) status.f_type & UINT32_MAX)
               : NULL;
}

bool disk_kind_is_memory (const char *directory)
{
    return s_objection_to (directory) == s_memory;
}

void disk_kind_warn (const char *directory, const dt_env_t *env)
{
    const char *why = s_objection_to (directory);
    if (why) {
        dt_log_warn (env, "disk", "%s is on a file system that is not suitable for data: %s",
                     directory, why);
    }
}
