// raft_machine_lack - finds a function that dt_machine.h requires and a machine does not have.
//
// It is inline because the checker of machines is a library of its own.

#ifndef RAFT_MACHINE_LACK_H
#define RAFT_MACHINE_LACK_H

#include "raft/machine/dt_machine_disk.h"

#define RAFT_MACHINE_NEED(name, is_needed)                                                         \
    {"it has no function `" #name "`", (is_needed) && !ops->name}

// What is wrong, as a static text; or NULL.
static inline const char *raft_machine_lack (const dt_machine_t *machine,
                                             const dt_machine_disk_t *disk)
{
    if (!machine || !machine->ops) {
        return machine ? "its `ops` is NULL"
                       : "`create` has returned NULL, as dt_machine_simple_new does without "
                         "`state_bytes`, `apply`, `query`, `save` or `load`";
    }
    const dt_machine_ops_t *ops = machine->ops;
    const bool has_streams = ops->speaks_protocol && ops->is_stream;
    const struct {
        const char *text;
        bool is_missing;
    } needs[] = {
        RAFT_MACHINE_NEED (apply, true),
        RAFT_MACHINE_NEED (query, true),
        RAFT_MACHINE_NEED (snapshot_begin, true),
        RAFT_MACHINE_NEED (snapshot_next, true),
        RAFT_MACHINE_NEED (snapshot_end, true),
        RAFT_MACHINE_NEED (restore_begin, true),
        RAFT_MACHINE_NEED (restore_feed, true),
        RAFT_MACHINE_NEED (restore_finish, true),
        RAFT_MACHINE_NEED (destroy, true),
        RAFT_MACHINE_NEED (check, ops->speaks_protocol),
        RAFT_MACHINE_NEED (digest, ops->speaks_protocol),
        RAFT_MACHINE_NEED (due_ms, ops->speaks_protocol),
        RAFT_MACHINE_NEED (status, ops->speaks_protocol),
        RAFT_MACHINE_NEED (applied, ops->speaks_protocol),
        RAFT_MACHINE_NEED (stream_request, has_streams),
        {"its dt_machine_disk_t needs `size`, `open`, `commit` and `close`",
         disk->size > 0 && !(disk->open && disk->commit && disk->close)},
        {"a machine on disk cannot have `speaks_protocol`", disk->size > 0 && ops->speaks_protocol},
    };
    for (size_t i = 0; i < sizeof needs / sizeof *needs; i++) {
        if (needs[i].is_missing) {
            return needs[i].text;
        }
    }
    return NULL;
}

static inline bool raft_machine_can_destroy (const dt_machine_t *machine)
{
    return machine && machine->ops && machine->ops->destroy;
}

#endif // RAFT_MACHINE_LACK_H
