// disk_kind_posix - what a node should know of the file system its data is on.

#ifndef DISK_KIND_POSIX_H
#define DISK_KIND_POSIX_H

#include "base/dt_env.h"

// What speaks against a file system, by its number (statfs, f_type): a static text. NULL: nothing.
const char *disk_kind_objection (uint64_t type);

// Whether a directory is on a file system that is held in memory.
bool disk_kind_is_memory (const char *directory);

// Log a warning if the data directory is in memory or on another machine's disk.
void disk_kind_warn (const char *directory, const dt_env_t *env);

#endif // DISK_KIND_POSIX_H
