// sim_database - an application's state machine that keeps a counter in files on a simulated disk.
//
// A command has the number that the counter must reach by it, in its first eight bytes. Commands and
// queries reply with the counter. The machine does no more than dt_machine_disk.h demands: it syncs no
// directory, and cannot open what is left of a restore.

#ifndef SIM_DATABASE_H
#define SIM_DATABASE_H

#include "base/dt_random.h"
#include "raft/machine/dt_machine_disk.h"
#include "storage/vfs/vfs_sim.h"

enum { SIM_DATABASE_SNAPSHOT_BYTES = 800 * 1024 };

typedef enum {
    SIM_DATABASE_OPEN,
    SIM_DATABASE_COMMIT,
    SIM_DATABASE_FIRST_COMMIT, // In an empty directory. It also counts as a commit.
    SIM_DATABASE_CLOSE,
    SIM_DATABASE_SAVE,
    SIM_DATABASE_RESTORE,
    SIM_DATABASE_APPLY,
    SIM_DATABASE_EVENTS
} sim_database_event_t;

// What all such machines are told, and what they report.
typedef struct {
    dt_random_t random;
    uint32_t cut_percent[SIM_DATABASE_EVENTS];  // The power goes a few disk operations later.
    uint32_t fail_percent[SIM_DATABASE_EVENTS]; // The function reports a failure.
    bool withholds;                             // Snapshots have no bytes yet.
    uint64_t seen[SIM_DATABASE_EVENTS];
    uint64_t empty_calls; // Of snapshot_next.
    const char *wrong;    // The first promise that a node has broken; or NULL.
} sim_databases_t;

extern sim_databases_t sim_databases;

typedef struct {
    vfs_t *vfs; // Of the data directory.
    vfs_sim_disk_t *disk;
} sim_database_home_t;

// Fits dt_server_machine_t.create. The sim_database_home_t is copied.
dt_machine_t *sim_database_new (void *home);

#endif // SIM_DATABASE_H
