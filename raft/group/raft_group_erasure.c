// An erasure: the machine asks that nothing of its earlier states stay in this node's files (docs/design/history.md).
//
// 1. The log writer goes on in a fresh file, and names the last entry in the old ones.
// 2. The snapshot actor deletes the snapshots before that entry, now or once it has a later one.
// 3. The core sees to such a snapshot, and compacts the log up to the entry, whoever still needs it.
// 4. The log writer deletes the old files, and notes that this erasure is done.
//
// The erasure's id is a part of the machine's state, so a node that is stopped on the way begins again.

#include "raft/group/raft_group_internal.h"

void raft_group_see_erasure (raft_group_t *self, uint64_t id)
{
    if (id == self->erasure) {
        return;
    }
    log_writer_index_t *erase = log_writer_message_new (LOG_WRITER_ERASE);
    erase->index = self->erasure = id;
    actor_answer (self->actor, self->log_writer, &erase->message);
}

void raft_group_on_sealed (raft_group_t *self, uint64_t index)
{
    if (self->stop_told) {
        return;
    }
    snapshot_erase_t *erase = raft_snapshots_message_new (SNAPSHOT_ERASE);
    erase->index = index;
    actor_answer (self->actor, self->snapshot, &erase->message);
}

void raft_group_on_snapshots_erased (raft_group_t *self, uint64_t index)
{
    raft_core_erase (self->core, index);
    raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_TICK});
}
