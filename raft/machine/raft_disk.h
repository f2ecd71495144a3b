// raft_disk - what a machine's actor asks of a machine that keeps its state in files (docs/design/engine.md).

#ifndef RAFT_DISK_H
#define RAFT_DISK_H

#include "raft/machine/dt_machine.h"

// How far the state in the files has come. All zero if there is none.
typedef struct {
    uint64_t index;        // Of its last entry.
    uint64_t term;         // Of that entry; 0 if the state is that of a restored snapshot.
    uint64_t config_index; // Of its last CONFIG entry or restored snapshot, whichever is later.
    uint64_t digest;
} raft_resume_t;

// The machine logs its errors, and after one it can only be closed.
typedef struct {
    // Asked once, of machines of every kind. The others are called only if it is true.
    bool (*is_on_disk) (const dt_machine_t *machine);
    // Take up the state in the files.
    int (*open) (dt_machine_t *machine, raft_resume_t *found);
    // That state does not fit the log: set its files aside, and be empty.
    int (*start_over) (dt_machine_t *machine);
    // Make the state durable. DT_ERR_BUSY is no error: try again later.
    int (*commit) (dt_machine_t *machine);
    void (*close) (dt_machine_t *machine);
} raft_disk_ops_t;

#endif // RAFT_DISK_H
