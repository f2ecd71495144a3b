// Discovery of a group's members: one endpoint is enough to find the others.
//
// Each connection asks for the members when it becomes ready, and one connection asks periodically,
// because members join, leave and move. Like hello, the request bypasses the clients' slots and is
// not retried. The configured endpoints are always kept, because the addresses that nodes report
// may be useless here: they may be in another network, or lead to a node of another cluster (see
// client_hello_answered).

#include <stdio.h>
#include <string.h>

#include "dtkv/client/connection/client_loop.h"
#include "dtkv/client/dt_client_group.h"
#include "transport/protocol/protocol_endpoint.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_request.h"

enum { ASK_AGAIN_MS = 30000, ANSWER_MS = 5000 };

void client_members_ask_of (client_loop_t *self, uint32_t number, uint32_t group)
{
    dt_buffer_t frame = {0};
    protocol_request_t request = {.id = (uint64_t) group << 32 | CLIENT_MEMBERS_ID,
                                  .operation = PROTOCOL_CONFIG_GET,
                                  .group = group,
                                  .timeout_ms = ANSWER_MS};
    protocol_header_write_strict (&frame, self->client_id);
    protocol_request_write (&frame, &request);
    client_nearest_asked (&self->links[number]);
    (void) client_link_say (self, number, &frame);
    dt_buffer_deinit (&frame);
}

// Whether none of the clients with numbers below `end` has the same group.
static bool s_is_first (const client_loop_t *self, const client_task_t *client, uint32_t end)
{
    for (uint32_t i = 0; i < end; i++) {
        const client_task_t *other = self->clients[i];
        if (other && other != client && other->group == client->group) {
            return false;
        }
    }
    return true;
}

void client_members_ask (client_loop_t *self, uint32_t number)
{
    for (uint32_t i = 0; i < self->clients_end; i++) {
        if (self->clients[i] && s_is_first (self, self->clients[i], i)) {
            client_members_ask_of (self, number, self->clients[i]->group);
        }
    }
    self->members_due_ms = self->now_ms + ASK_AGAIN_MS;
}

void client_members_join (client_loop_t *self, const client_task_t *client)
{
    if (s_is_first (self, client, self->clients_end)) {
        self->members_due_ms = self->now_ms;
    }
}

int64_t client_members_check_due (client_loop_t *self)
{
    if (self->now_ms >= self->members_due_ms) {
        self->members_due_ms = self->now_ms + ASK_AGAIN_MS;
        for (uint32_t i = 0; i < self->link_count; i++) {
            if (self->links[i].state == LINK_READY && (self->measures || i == self->preferred)) {
                client_members_ask (self, i);
            }
        }
    }
    return self->members_due_ms;
}

static bool s_is_reachable (const char *service)
{
    return strncmp (service, "tcp://", 6) == 0 &&
           protocol_endpoint_is_address (service, strlen (service));
}

// Whether a link leads to a member, as far as is known.
static bool s_leads_to (const client_link_t *link, const dt_group_node_t *member)
{
    bool connected = link->state == LINK_READY && link->node_id == member->id;
    return connected || strcmp (link->address, member->service) == 0;
}

// Whether a link leads to a member; which node is there is noted.
static bool s_is_known (client_loop_t *self, const dt_group_node_t *member)
{
    for (uint32_t i = 0; i < self->link_count; i++) {
        if (s_leads_to (&self->links[i], member)) {
            // Behind a tunnel another node may answer at the member's address, as its hello said.
            if (self->links[i].state != LINK_READY) {
                self->links[i].node_id = member->id;
            }
            return true;
        }
    }
    return false;
}

static bool s_is_member (const client_link_t *link, const dt_group_t *group)
{
    for (uint32_t i = 0; i < group->members_count; i++) {
        if (s_leads_to (link, &group->members[i])) {
            return true;
        }
    }
    return false;
}

// Forget the addresses that no longer belong to a member of this group, unless they are in use.
static void s_forget (client_loop_t *self, uint32_t number, const dt_group_t *group)
{
    for (uint32_t i = self->given; i < self->link_count; i++) {
        client_link_t *link = &self->links[i];
        bool rests = link->state == LINK_IDLE || link->state == LINK_BACKOFF;
        if (link->is_member && link->group == number && rests && !s_is_member (link, group)) {
            client_link_forget (self, i);
        }
    }
}

static void s_learn (client_loop_t *self, uint32_t number, const dt_group_t *group)
{
    s_forget (self, number, group);
    for (uint32_t i = 0; i < group->members_count; i++) {
        const dt_group_node_t *member = &group->members[i];
        if (s_is_reachable (member->service) && !s_is_known (self, member)) {
            int link = client_link_add (self, member->service);
            if (link >= 0) {
                self->links[link].is_member = true;
                self->links[link].node_id = member->id;
                self->links[link].group = number;
            }
        }
    }
}

void client_members_answered (client_loop_t *self, uint32_t link, uint32_t number,
                              const dt_result_t *result)
{
    dt_group_t group;
    client_nearest_answered (&self->links[link]);
    if (result->code == DT_SUCCESS && dt_result_group (result, &group)) {
        s_learn (self, number, &group);
    }
}
