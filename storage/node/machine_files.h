// machine_files - the directory in which a machine on disk keeps its state.
//
// The marker `.unfinished` is there from before the machine's first file, or the start of a restore,
// until the next commit. Only files beside that marker are ever deleted. So a machine never has to
// open what a crash has left of a restore, and files that somebody else has put there are safe.
//
// The directory itself stays, because it may be a mount point or a link. All calls block, and return
// 0 or an error of the vfs.

#ifndef MACHINE_FILES_H
#define MACHINE_FILES_H

#include "storage/node/data_dir.h"
#include "storage/vfs/vfs.h"

typedef struct {
    vfs_t *vfs;                       // Borrowed.
    char parent[DATA_DIR_PATH_BYTES]; // It exists, and has the directory `machine`.
    bool is_unfinished;               // The marker is there.
} machine_files_t;

// Make the directory if it is missing, and carry out what the last two calls below have begun. If it
// is unfinished afterwards, it is empty.
int machine_files_open (machine_files_t *self);

// The machine has committed.
int machine_files_finish (machine_files_t *self);

// Have the next open delete the files.
int machine_files_abandon (machine_files_t *self);

// Have the next open move them into a new directory `.old/N`, by way of `.moving`.
int machine_files_set_aside (machine_files_t *self);

#endif // MACHINE_FILES_H
