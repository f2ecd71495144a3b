// Tells a slow call from one that is lost, or whose receiver is dead: see raft_call_t.grace_ns.
//
// While it waits, the caller sends a probe on each channel. The one on the call's channel arrives after
// the call. If the receiver does not have the call then, it says so on both channels, and one of these
// answers arrives after any reply. A call that has both answers but no reply is therefore lost.

#include "raft/hosting/raft_calls_internal.h"
#include "transport/peer/peer_protocol.h"

// A receiver that is heard, but answers no probe for so long, does not hear this node.
#define DEAF_NS RAFT_CALLS_MS (8000)

enum { LOOKS = 4, ALL_CHANNELS = (1 << PEER_CHANNELS) - 1 };

void raft_calls_grace_begin (const raft_calls_t *self, const raft_call_t *call,
                             raft_calls_grace_t *grace)
{
    const int64_t now_ns = fiber_now_ns ();
    *grace = (raft_calls_grace_t){.call = call,
                                  .period_ns = (call->deadline_ns - now_ns) / LOOKS + 1,
                                  .answered_ns = now_ns,
                                  .frames = peers_frames_from (self->links, call->node_id)};
}

static void s_probe (raft_calls_t *self, const raft_call_t *call, uint64_t id)
{
    for (int channel = 0; channel < PEER_CHANNELS; channel++) {
        peer_call_t *probe = peer_call_new (call->node_id, PEER_LINK_CALL);
        probe->base.channel = (peer_channel_t) channel;
        const raft_wire_call_t head = {
            .id = id - 1,
            .directory_id = self->options->directory_id,
            .timeout_ms = 1,
            .is_message = true,
            .call.group_id = probe->base.channel == raft_calls_channel (call->bytes),
        };
        raft_wire_call_write (&probe->base.head, &head);
        raft_calls_send (self, probe, NULL, 0);
    }
}

bool raft_calls_grace_look (raft_calls_t *self, raft_calls_grace_t *grace, uint64_t id)
{
    const raft_call_t *call = grace->call;
    const int64_t now_ns = fiber_now_ns ();
    const uint32_t frames = peers_frames_from (self->links, call->node_id);
    const bool is_heard = frames != grace->frames || now_ns - grace->answered_ns < grace->period_ns;
    grace->silent_looks = is_heard ? 0 : grace->silent_looks + 1;
    grace->frames = frames;
    if (grace->missed == ALL_CHANNELS || grace->silent_looks >= LOOKS ||
        now_ns - grace->answered_ns > DEAF_NS) {
        return now_ns < call->deadline_ns;
    }
    // Probes add to the load of a receiver that is only slow, so they go only before a decision is due.
    if (++grace->looks % LOOKS == LOOKS - 1 || grace->silent_looks == LOOKS / 2 ||
        grace->period_ns * LOOKS >= DEAF_NS / 2) {
        s_probe (self, call, id);
    }
    return now_ns < call->deadline_ns + call->grace_ns;
}

void raft_calls_grace_on_answer (raft_calls_grace_t *grace, const raft_wire_reply_t *answer)
{
    grace->answered_ns = fiber_now_ns ();
    grace->missed |= answer->code != 0 ? ALL_CHANNELS : answer->index & ALL_CHANNELS;
}

void raft_calls_grace_on_probe (raft_calls_t *self, const peer_call_t *asked,
                                const raft_wire_call_t *probe)
{
    const bool is_missed = probe->call.group_id && !raft_calls_has_job (self, probe->id + 1);
    for (int channel = 0; channel < PEER_CHANNELS; channel++) {
        peer_call_t *answer = raft_calls_new_reply (asked);
        answer->base.channel = (peer_channel_t) channel;
        const raft_wire_reply_t head = {.id = probe->id, .index = (uint64_t) is_missed << channel};
        raft_wire_reply_write (&answer->base.head, &head);
        raft_calls_send (self, answer, NULL, 0);
    }
}
