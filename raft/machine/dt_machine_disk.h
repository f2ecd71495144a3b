// dt_machine_disk - state machines that keep their state in files, and restart without reloading it.
//
// Such a machine collects the changes of many entries in one transaction. About once a second, the
// node has it commit them together with a token, which records the position in the log. After a
// restart the machine hands the token back, and gets only the entries that follow. Replies do not
// wait for a commit, because the log is durable.
//
// The rules of dt_machine.h apply, except that equal states need not give equal snapshots. Each
// snapshot begins right after a commit, even if there were only queries since the one before. Each
// restore begins right after `open` in an empty directory, so it need not be atomic. A query
// that finds the files damaged returns DT_MACHINE_STOP too.
// docs/use/DATABASE.md walks through an example.

#ifndef DT_MACHINE_DISK_H
#define DT_MACHINE_DISK_H

#include "dt_machine.h"

#ifdef __cplusplus
extern "C" {
#endif

// These run on the same thread as `apply`. If one returns anything but 0, the group stops on this
// node. Give the reason to dt_machine_fail.
typedef struct {
    size_t size; // sizeof (dt_machine_disk_t). Later versions may add members.

    // Open the state in `directory`, and append the token of its last commit. If the directory has
    // none of your files, start empty and append nothing. The path is absolute, and valid until
    // `close`. Keep all files there, and leave names that begin with a dot to the node.
    int (*open) (dt_machine_t *self, const char *directory, dt_buffer_t *token);

    // Store the token and all changes since the last commit, atomically and durably. No change may
    // survive a crash without its token, so commit nowhere else. A snapshot may be open. The token
    // has a few hundred bytes, plus the clients' sessions and the replies that they keep.
    int (*commit) (dt_machine_t *self, const uint8_t *token, size_t bytes);

    // Drop what is not committed, and close the files. It follows each `open`, also one that has
    // failed, and may interrupt a restore. Only `open`, `check` and `destroy` can come afterwards.
    void (*close) (dt_machine_t *self);
} dt_machine_disk_t;

// Call this in `create`, to say that the new machine is on disk. The struct is copied.
DT_PUBLIC void dt_machine_use_disk (const dt_machine_disk_t *disk);

// For tests of a machine: call `create` as a node does for a group. Set disk->size first. The rest
// of *disk is set to what the machine has given to dt_machine_use_disk; if it has not, size becomes 0.
DT_PUBLIC dt_machine_t *dt_machine_create (dt_machine_t *(*create) (void *argument), void *argument,
                                           uint32_t group, dt_machine_disk_t *disk);

#ifdef __cplusplus
}
#endif

#endif // DT_MACHINE_DISK_H
