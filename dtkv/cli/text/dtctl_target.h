// dtctl_target - a file that people keep, or whatever else they name to write to.
//
// A regular file is there whole and on the disk, or as it was before: it is written beside its
// place (NAME.PID.part) and renamed. Links are followed to it and stay. Only its owner may read a
// new one; one that is replaced keeps its owner, its group, their rights and its ACL.
//
// A pipe, a device and an open descriptor (`-`, /dev/stdout, /dev/fd/N) are written to as they are;
// they are never renamed over or removed.

#ifndef DTCTL_TARGET_H
#define DTCTL_TARGET_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/stat.h>

typedef struct {
    int fd;      // to write to
    char *path;  // of the regular file, links followed; NULL: it is something else. Owned
    char *draft; // beside it; owned
    struct stat before;
    bool replaces;  // there is one, which `before` tells of
    bool is_secret; // for its owner only
} dtctl_target_t;

// All of these return 0 or an errno value; EINTR: a signal came.

// Open a target. Waits for the reader of a named pipe.
int dtctl_target_open (dtctl_target_t *self, const char *name);

// Open one for secrets, which is a regular file. EEXIST: there is one already, and `replace` is not
// set; dtctl_target_finish says so, too, if it came meanwhile. EINVAL: it is something else.
int dtctl_target_open_secret (dtctl_target_t *self, const char *name, bool replace);

// Write all of the bytes.
int dtctl_target_write (const dtctl_target_t *self, const void *data, size_t bytes);

// Have what was written on the disk, under its name. Frees the target, also if this fails.
int dtctl_target_finish (dtctl_target_t *self);

// Free the target; what a regular file was stays. Harmless behind dtctl_target_finish.
void dtctl_target_abandon (dtctl_target_t *self);

// Is it what another descriptor writes to, such as standard output?
bool dtctl_target_is (const dtctl_target_t *self, int fd);

// Whether a descriptor is that of a file that all users can read, as after `> FILE`.
bool dtctl_target_is_public (int fd);

// In that case, take their permissions away. Call this before secrets are written.
int dtctl_target_shield (int fd);

// Have a directory's entries on the disk, so that new ones survive a power cut.
int dtctl_target_sync_folder (const char *folder);

#endif // DTCTL_TARGET_H
