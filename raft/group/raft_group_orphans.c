#include "raft/group/raft_group_orphans.h"

#include <stdlib.h>

#include "raft/group/raft_group_internal.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/security/zap_rules.h"

void raft_orphans_on_applied (raft_group_t *group)
{
    raft_orphans_t *self = &group->orphans;
    if (self->due_index == 0 || self->asked || group->applied < self->due_index ||
        group->stop_told) {
        return;
    }
    *self = (raft_orphans_t){.asked = true};
    actor_answer (group->actor, group->machine, raft_machine_message_new (MACHINE_ORPHANS));
}

// Within one term, a leader looks again only if the rules have lost something.
static bool s_may_have_new_orphans (raft_group_t *group)
{
    const net_guard_t *guard = &group->options.guard;
    raft_group_rules_t *rules = &group->rules;
    if (!guard->losses || raft_group_last_as_leader (group) == 0) {
        return true;
    }
    raft_status_t status;
    raft_core_status (group->core, &status);
    const uint64_t losses = guard->losses (guard->argument);
    const bool may = rules->sought_term != status.hard_state.term || rules->losses != losses;
    rules->sought_term = status.hard_state.term;
    rules->losses = losses;
    return may;
}

// An entry that is in the log but not applied yet may still open a session under the old rules, so
// the machine is asked only after the last one. Later writes come after the new rules.
void raft_orphans_seek (raft_group_t *group)
{
    if (group->options.closes_orphans && s_may_have_new_orphans (group)) {
        group->orphans.due_index = raft_group_last_as_leader (group);
        raft_orphans_on_applied (group);
    }
}

static log_batch_t *s_new_batch (const machine_orphans_t *orphans)
{
    dt_buffer_t payloads = {0};
    log_batch_t *batch = log_batch_new (orphans->count);
    batch->count = orphans->count;
    for (uint32_t i = 0; i < orphans->count; i++) {
        size_t before = payloads.bytes;
        msgpack_write_array (&payloads, 1);
        msgpack_write_uint (&payloads, orphans->session_ids[i]);
        batch->entries[i] = (log_entry_t){
            .principal = ZAP_ADMINISTRATOR,
            .payload_bytes = (uint32_t) (payloads.bytes - before),
            .operation = PROTOCOL_SESSION_CLOSE,
            .type = LOG_ENTRY_COMMAND,
            .proven = 1,
        };
    }
    size_t bytes;
    uint8_t *data = dt_buffer_detach (&payloads, &bytes);
    batch->blob = dt_blob_wrap (data, bytes, free, data);
    for (uint32_t i = 0; i < orphans->count; i++) {
        batch->entries[i].payload = data;
        data += batch->entries[i].payload_bytes;
    }
    return batch;
}

void raft_orphans_close (raft_group_t *group, const machine_orphans_t *orphans)
{
    raft_orphans_t *self = &group->orphans;
    self->asked = false;
    uint64_t last = raft_group_last_as_leader (group);
    if (orphans->count == 0 || last == 0) {
        raft_orphans_on_applied (group); // the rules may have changed again meanwhile
        return;
    }
    // The new rules go first, so that the removed principal cannot open another session.
    if (raft_group_renew_rules (group, false)) {
        raft_group_step (group, &(raft_event_t){.kind = RAFT_EVENT_PROPOSE,
                                                .propose = {.batch = s_new_batch (orphans),
                                                            .needs = RAFT_ROOM_REMOVALS}});
    }
    // If the log took nothing, as in a read-only group, try again after whatever entry comes next.
    uint64_t now_last = raft_group_last_as_leader (group);
    self->due_index = now_last > last ? now_last : last + 1;
}
