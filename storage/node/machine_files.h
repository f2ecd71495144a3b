// machine_files - the directory in which a machine on disk keeps its state.
//
// The files count only while the directory has the marker `.committed`. It is made after the
// machine's first commit, and removed before anything else is. So a machine never has to open what a
// crash has left of a restore, or of its own first steps.
//
// All calls block, and return 0 or an error of the vfs.

#ifndef MACHINE_FILES_H
#define MACHINE_FILES_H

#include "storage/node/data_dir.h"
#include "storage/vfs/vfs.h"

typedef struct {
    vfs_t *vfs;                       // Borrowed.
    char parent[DATA_DIR_PATH_BYTES]; // It exists, and has the directory `machine`.
    bool is_marked;
} machine_files_t;

// Make the directory if it is missing, and empty it unless it has the marker.
int machine_files_open (machine_files_t *self);

// The machine has committed.
int machine_files_mark (machine_files_t *self);

// Give up the files. The next open deletes them.
int machine_files_unmark (machine_files_t *self);

// Rename the directory to machine-INDEX.old, in place of an earlier one with that name.
int machine_files_set_aside (machine_files_t *self, uint64_t index);

#endif // MACHINE_FILES_H
