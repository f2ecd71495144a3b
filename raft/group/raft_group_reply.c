// What clients are told by the group itself: refusals, and answers to administrators.

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "raft/group/raft_group_internal.h"

void raft_group_send_replies (raft_group_t *self, net_replies_t *replies)
{
    net_replies_send (&replies, self->actor, self->net);
}

// This node has no part in the group any more: name one that had, another one each time. If the
// group has left that, too, its keeper knows on.
static net_hint_t s_refer (raft_group_t *self)
{
    for (uint32_t i = 0; i < self->nodes.count; i++) {
        const raft_node_info_t *node = &self->nodes.items[self->referred++ % self->nodes.count];
        if (node->id != self->options.node_id && node->service[0]) {
            return (net_hint_t){.leader_id = node->id,
                                .leader_address = raft_group_service_of (self, node)};
        }
    }
    return (net_hint_t){0};
}

// Who leads and where clients reach it, for those who asked the wrong node.
static net_hint_t s_hint (raft_group_t *self)
{
    if (atomic_load (&self->retired)) {
        return s_refer (self);
    }
    net_hint_t hint = {.leader_id = self->leader};
    for (uint32_t i = 0; i < self->nodes.count && self->leader; i++) {
        const raft_node_info_t *node = &self->nodes.items[i];
        if (node->id == self->leader && node->service[0]) {
            hint.leader_address = raft_group_service_of (self, node);
        }
    }
    return hint;
}

void raft_group_refuse (raft_group_t *self, const net_requests_t *requests, uint32_t from,
                        uint32_t to, int rc, const char *text)
{
    raft_group_refuse_after (self, requests, from, to, rc, text, &(net_passed_t){0});
}

void raft_group_refuse_after (raft_group_t *self, const net_requests_t *requests, uint32_t from,
                              uint32_t to, int rc, const char *text, const net_passed_t *passed)
{
    net_replies_t *replies = net_replies_new ();
    net_hint_t hint = s_hint (self);
    const int64_t now_ns = self->env->now_ns (self->env);
    hint.passed = passed;
    hint.now_ns = now_ns;
    self->tally.writes_refused += requests->message.type == NET_WRITE ? to - from : 0;
    for (uint32_t at = from, end = at; at < to; at = end) { // The requests of one client.
        const uint32_t client = requests->items[at].client;
        while (end < to && requests->items[end].client == client) {
            end++;
        }
        const bool denies = rc == DT_ERR_NOT_LEADER && requests->by_node == 0 &&
                            net_guard_shuts_out (&self->options.guard, requests->clients[client].who);
        net_replies_refuse (replies, requests, at, end, denies ? DT_ERR_DENIED : rc,
                            denies ? NET_GUARD_SHUT_OUT : text, &hint);
    }
    if (to > from && requests->message.type != NET_ADMIN &&
        net_requests_are_slow (requests, now_ns)) {
        net_replies_tell_slow (
            replies, requests,
            &(net_end_t){.at = from, .count = to - from, .code = rc, .passed = passed}, now_ns);
    }
    raft_group_send_replies (self, replies);
}

void raft_group_refuse_newer (raft_group_t *self, const net_requests_t *requests, uint32_t at,
                              int rc, raft_node_id_t node)
{
    char text[192];
    snprintf (text, sizeof text,
              rc == DT_ERR_UNKNOWN_OPERATION
                  ? "node %" PRIu32
                    " runs an older version that does not support this request: upgrade it"
                  : "node %" PRIu32 " has not answered, and may run an older version that does not "
                                    "support this request: start it, or remove it from the group",
              node);
    raft_group_refuse (self, requests, at, at + 1, rc, text);
}

bool raft_group_refuse_for_old_members (raft_group_t *self, net_requests_t *requests)
{
    raft_node_id_t node = 0;
    if (requests->message.type == NET_ADMIN || requests->read_mode == RAFT_READ_STALE ||
        raft_core_judge_level (self->core, DT_LEVEL_MIN, &node) != DT_ERR_UNKNOWN_OPERATION) {
        return false;
    }
    char text[160];
    snprintf (text, sizeof text, "node %" PRIu32 " " DT_TOO_OLD, node);
    raft_group_refuse_all (self, requests, DT_ERR_UNKNOWN_OPERATION, text);
    return true;
}

void raft_group_refuse_all (raft_group_t *self, net_requests_t *requests, int rc, const char *text)
{
    raft_group_refuse (self, requests, 0, requests->count, rc, text);
    net_requests_free (requests);
}

void raft_group_answer (raft_group_t *self, net_requests_t *requests, int rc, uint64_t index,
                        const dt_buffer_t *body, const char *text)
{
    if (rc != 0) {
        raft_group_refuse_all (self, requests, rc, text);
        return;
    }
    net_replies_t *replies = net_replies_new ();
    net_replies_add (replies, requests, 0,
                     &(net_answer_t){
                         .index = index,
                         .body = body ? body->data : NULL,
                         .body_bytes = body ? body->bytes : 0,
                     });
    raft_group_send_replies (self, replies);
    net_requests_free (requests);
}
