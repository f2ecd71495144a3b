#include "dtkv/client/connection/client_hints.h"

#include "dtkv/client/dt_client.h"

#include <stdio.h>

enum {
    // A request that is being sent on hears the hint again much more often. An older hint may be about
    // a leader that has died, in a cluster that now has none.
    FRESH_MS = 3000,
    CONNECT_MS = 300, // after which a connection that is still being made counts as failing
    REASON_BYTES = 512,
};

// The place of the group's hint, or else that of the oldest one.
static size_t s_place (const client_hints_t *self, uint32_t group)
{
    size_t oldest = 0;
    for (size_t i = 0; i < CLIENT_HINTS_MAX; i++) {
        if (self->hints[i].heard_ms != 0 && self->hints[i].group == group) {
            return i;
        }
        oldest = self->hints[i].heard_ms < self->hints[oldest].heard_ms ? i : oldest;
    }
    return oldest;
}

void client_hints_note (client_hints_t *self, uint32_t group, const dt_result_t *reply, int link,
                        int64_t now_ms)
{
    self->hints[s_place (self, group)] = (client_hint_t){
        .group = group,
        .node_id = link >= 0 ? reply->leader_node_id : 0,
        .link = link >= 0 ? (uint32_t) link : 0,
        .leads = reply->code == DT_NOT_LEADER,
        .heard_ms = now_ms,
    };
}

bool client_hints_is_unreachable (const client_hints_t *self, const client_loop_t *loop,
                                  uint32_t group)
{
    const client_hint_t *hint = &self->hints[s_place (self, group)];
    const client_link_t *link = &loop->links[hint->link];
    if (hint->node_id == 0 || hint->group != group || loop->now_ms - hint->heard_ms > FRESH_MS) {
        return false;
    }
    if (link->state == LINK_READY) {
        // The near end of a tunnel may have the address that the node has on its own machine.
        return link->node_id != hint->node_id;
    }
    return link->failures > 0 ||
           (link->state != LINK_IDLE && loop->now_ms - link->begun_ms >= CONNECT_MS);
}

bool client_hints_explain (const client_hints_t *self, const client_loop_t *loop, uint32_t group,
                           char *text, size_t text_bytes)
{
    if (!client_hints_is_unreachable (self, loop, group)) {
        return false;
    }
    const client_hint_t *hint = &self->hints[s_place (self, group)];
    const client_link_t *link = &loop->links[hint->link];
    char reason[REASON_BYTES] = "";
    if (link->state == LINK_READY) {
        snprintf (reason, sizeof reason, ": node %u answers at that address instead",
                  (unsigned) link->node_id);
    } else if (link->name && resolver_name_unknown (link->name)) {
        snprintf (reason, sizeof reason, ": " CLIENT_HOST_UNKNOWN, link->name->host,
                  resolver_name_unknown (link->name));
    }
    snprintf (text, text_bytes,
              "node %u %s the group, but its address %s cannot be reached from here%s. If the node "
              "is running, give the client an endpoint that reaches it, such as a tunnel%s",
              (unsigned) hint->node_id, hint->leads ? "leads" : "hosts", link->address, reason,
              hint->leads ? ", or transfer the leadership to a node that you can reach" : "");
    return true;
}

void client_hints_note_refusal (client_hints_t *self, uint32_t group, const dt_result_t *reply,
                                int64_t now_ms)
{
    client_refusal_t *refusal = &self->refusal;
    const dt_bytes_t message = reply->message;
    refusal->group = group;
    refusal->reason = dt_result_reason (reply);
    refusal->heard_ms = now_ms;
    snprintf (refusal->message, sizeof refusal->message, "%.*s", (int) message.bytes,
              message.bytes > 0 ? (const char *) message.data : "");
}

const char *client_hints_refusal (const client_hints_t *self, uint32_t group, int64_t now_ms)
{
    const client_refusal_t *refusal = &self->refusal;
    bool applies = refusal->group == group && now_ms - refusal->heard_ms <= FRESH_MS;
    return applies && refusal->message[0] != '\0' ? refusal->message : NULL;
}
