// dtctl_walk - every file, directory and link below a directory, one after the other.
//
// A directory comes before what it holds; names of one directory come in byte order. Devices,
// sockets and pipes are named too, so that they can be reported. One file descriptor is held per
// level. Loops that links to directories make are noticed.
//
// Each has the key that it stands for (dtctl_name.h). Directories that are only parts of a longer
// name are gone into, not given.
//
// Kubernetes mounts a ConfigMap or Secret as a directory of links `host -> ..data/host`, where
// `..data` is a link to `..2026_01_02_03_04_05.678`, the version that holds at the moment. Such a
// directory is given as what it says: its files, all of one version, and not a name that begins
// with `..`.

#ifndef DTCTL_WALK_H
#define DTCTL_WALK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct dtctl_walk dtctl_walk_t;

typedef enum {
    DTCTL_WALK_FILE,
    DTCTL_WALK_DIRECTORY,
    DTCTL_WALK_LINK,
    DTCTL_WALK_OTHER,  // device, socket, pipe
    DTCTL_WALK_FAILED, // could not be read: error says why
    DTCTL_WALK_LOOP,   // a link to a directory that it stands in
    DTCTL_WALK_STRAY,  // its directory is a part of a longer name, which does not go on with it
} dtctl_walk_kind_t;

typedef struct {
    dtctl_walk_kind_t kind;
    int folder_fd;      // of the directory it stands in
    const char *name;   // to open it by, from that directory
    const char *path;   // below the walk's root: a/b/name
    const char *folder; // the same without the name: a/b, "" directly below the root
    const void *key;    // below the key of the walk's root; not of DTCTL_WALK_STRAY
    size_t key_bytes;   //
    uint64_t bytes;     // of a file, when it was looked at
    int error;          // errno, for DTCTL_WALK_FAILED
} dtctl_walk_entry_t;

// Begin at a directory (or a link to one). NULL: it cannot be opened, errno says why.
// follow: a link counts as what it leads to, one that leads nowhere has failed.
dtctl_walk_t *dtctl_walk_new (const char *root, bool follow);

// Free a walk and null the pointer. Accepts a NULL walk.
void dtctl_walk_destroy (dtctl_walk_t **self_p);

// Give the next entry, valid until the next call. False at the end.
bool dtctl_walk_next (dtctl_walk_t *self, dtctl_walk_entry_t *entry);

// Do not enter the entry that was given last, if it is a directory.
void dtctl_walk_skip (dtctl_walk_t *self);

#endif // DTCTL_WALK_H
