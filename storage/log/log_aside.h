// log_aside - segments that a repair has taken out of the log, but must not delete yet.
//
// Until the repair is done, nobody knows whether another node has their entries. The segment
// S.log becomes S.log.aside-N in the same directory, where N is the number of the segment in which
// the log goes on. So the files of two repairs can be told apart, and versions that do not know
// these files ignore them, and delete them with the group.

#ifndef LOG_ASIDE_H
#define LOG_ASIDE_H

#include "storage/vfs/vfs.h"

// Set the dead segment `seq` aside. The directory is not synced.
int log_aside_put (vfs_t *vfs, const char *directory, uint64_t seq, uint64_t current_seq);

// Delete all such files. The directory is not synced, so a power cut may bring them back.
int log_aside_delete (vfs_t *vfs, const char *directory);

// Whether this is the name of such a file.
bool log_aside_is_name (const char *name);

#endif // LOG_ASIDE_H
