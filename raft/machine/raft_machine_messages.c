// raft_machine_messages - the messages to and from a machine's actor: their sizes, what they own.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "raft/machine/raft_machine_actor.h"

static size_t s_message_bytes (uint16_t type)
{
    switch (type) {
    case MACHINE_APPLY:
        return sizeof (machine_apply_t);
    case MACHINE_STATUS:
        return sizeof (machine_status_t);
    case MACHINE_LED:
        return sizeof (machine_led_t);
    case MACHINE_SETTINGS:
        return sizeof (machine_settings_t);
    case MACHINE_SNAPSHOT:
    case MACHINE_SNAPSHOT_BEGUN:
        return sizeof (machine_snapshot_t);
    case MACHINE_RULES:
    case MACHINE_SNAPSHOT_NEXT:
    case MACHINE_SNAPSHOT_END:
        return sizeof (actor_message_t);
    case MACHINE_HISTORY_NEXT:
        return sizeof (machine_history_next_t);
    case MACHINE_RESTORE:
    case MACHINE_HISTORY_LOAD:
        return sizeof (machine_restore_t);
    case MACHINE_APPLIED:
        return sizeof (machine_applied_t);
    case MACHINE_SNAPSHOT_CHUNK:
        return sizeof (machine_chunk_t);
    case MACHINE_ORPHANS:
        return sizeof (machine_orphans_t);
    case MACHINE_COPY:
    case MACHINE_PROPOSE:
        return sizeof (machine_copy_t);
    case MACHINE_OPEN:
        return sizeof (machine_open_t);
    case MACHINE_RESTORED:
        return sizeof (machine_restored_t);
    case MACHINE_BASE:
        return sizeof (machine_base_t);
    default:
        dt_unreachable ();
    }
}

static void s_message_free (actor_message_t *message)
{
    switch (message->type) {
    case MACHINE_APPLY:
        log_batch_unref (&((machine_apply_t *) message)->batch);
        break;
    case MACHINE_STATUS:
        if (((machine_status_t *) message)->requests) {
            net_requests_free (((machine_status_t *) message)->requests);
        }
        dt_buffer_deinit (&((machine_status_t *) message)->pairs);
        break;
    case MACHINE_SNAPSHOT_CHUNK:
        dt_buffer_deinit (&((machine_chunk_t *) message)->bytes);
        break;
    case MACHINE_RESTORE:
    case MACHINE_HISTORY_LOAD:
        dt_buffer_deinit (&((machine_restore_t *) message)->bytes);
        break;
    case MACHINE_COPY:
    case MACHINE_PROPOSE:
        dt_buffer_deinit (&((machine_copy_t *) message)->payload);
        break;
    case MACHINE_BASE:
        dt_buffer_deinit (&((machine_base_t *) message)->bytes);
        break;
    default:
        break;
    }
    free (message);
}

void *raft_machine_message_new (uint16_t type)
{
    actor_message_t *message = dt_zalloc (1, s_message_bytes (type));
    message->type = type;
    message->free_fn = s_message_free;
    return message;
}
