// Writes in doubt: they must not be retried, and their node does not answer.
//
// A running leader answers its pending writes when it steps down. A leader that is frozen or
// partitioned does not, and another node soon takes over. So the client asks another node who
// leads. If the leader has changed, no reply will come, and the caller learns at once that the
// outcome is unknown. If the leader is the same, the write is only slow, and the client keeps
// waiting. It also keeps waiting for what any replica does by itself, such as a snapshot.

#include <string.h>

#include "dtkv/client/dt_client_group.h"
#include "dtkv/client/request/client_complete.h"
#include "dtkv/client/request/client_doubt.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

enum {
    ASK_AGAIN_MS = 300, // while the old leader is still the one that is known
    ASK_TIMEOUT_MS = 1000,
};

bool client_doubt_applies (const client_slot_t *slot)
{
    return slot->operation != PROTOCOL_SNAPSHOT_TAKE &&
           slot->operation != PROTOCOL_SNAPSHOT_BEGIN && slot->operation != PROTOCOL_REPLICA_REVIVE;
}

static void s_give_up (dt_client_t *self, const client_doubt_t *doubt, int leader)
{
    for (uint32_t number = 0; number < self->slot_count; number++) {
        const client_slot_t *slot = &self->slots[number];
        const client_frame_t *frame = atomic_load_explicit (&slot->frame, memory_order_acquire);
        if (frame && client_frame_state (frame) == FRAME_SENT && frame->link == doubt->link &&
            frame->link_epoch == doubt->link_epoch && frame->key.group == doubt->group &&
            !frame->key.home && !(slot->flags & SLOT_WAITING) && client_doubt_applies (slot)) {
            if (leader >= 0) { // A large write must not cross the link once more to be redirected.
                client_link_prefer (self, &frame->key, (uint32_t) leader);
            } else {
                client_link_leave (self, &frame->key, frame->link);
            }
            client_lost (self, number);
        }
    }
}

static void s_answered (void *user, const dt_result_t *result)
{
    dt_client_t *self = user;
    client_doubt_t doubt = self->doubt;
    self->doubt.asking = false;
    if (result->code != DT_SUCCESS) {
        return;
    }
    dt_group_t group;
    if (dt_result_group (result, &group) && group.leader != 0 &&
        group.leader != self->loop->links[doubt.link].node_id) {
        dt_bytes_t address = {0};
        for (uint32_t i = 0; i < group.members_count; i++) {
            address =
                group.members[i].id == group.leader ? dt_text (group.members[i].service) : address;
        }
        s_give_up (self, &doubt, client_link_of_leader (self->loop, group.leader, address));
    }
}

// The link to ask: a different one each time, and a READY one if possible.
static uint32_t s_choose_link (const dt_client_t *self, uint32_t silent)
{
    const client_link_t *links = self->loop->links;
    uint32_t link = silent;
    for (uint32_t i = self->loop->link_count; i > 0; i--) {
        uint32_t other = (self->doubt.asked + i) % self->loop->link_count;
        bool is_better =
            link == silent || links[other].state == LINK_READY || links[link].state != LINK_READY;
        link =
            is_better && strcmp (links[other].address, links[silent].address) != 0 ? other : link;
    }
    return link;
}

int64_t client_doubt (dt_client_t *self, const client_frame_t *frame)
{
    if (self->doubt.asking || self->loop->link_count < 2 || frame->key.home) {
        return self->loop->now_ms + ASK_AGAIN_MS;
    }
    dt_call_options_t options = {.group = frame->key.group, .timeout_ms = ASK_TIMEOUT_MS};
    client_call_t call = {DT_ADMIN_CONFIG_GET,
                          SLOT_SAFE | SLOT_INTERNAL | SLOT_ASIDE,
                          &options,
                          s_answered,
                          self,
                          {0}};
    client_request_t request;
    uint8_t *place;
    if (client_request_begin (&request, self, &call, 1, &place) == 0) {
        uint32_t link = s_choose_link (self, frame->link);
        self->doubt =
            (client_doubt_t){true, frame->link, frame->link_epoch, frame->key.group, link};
        request.lane->link = link;
        place = msgpack_put_nil (place);
        client_request_end (&request, &call, place);
    }
    return self->loop->now_ms + ASK_AGAIN_MS;
}
