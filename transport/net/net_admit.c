#include "transport/net/net_admit.h"

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "transport/security/zap_rules.h"

enum {
    RESERVED_PART = 16, // This part of in-flight-max is kept for clients that have little waiting.
};

static void s_refuse_busy (net_t *self, const net_client_t *client, uint64_t id, const char *why)
{
    net_count (&self->counters.busy, 1);
    net_refuse (self, client, id, DT_ERR_BUSY, why);
}

static net_applicant_t s_applicant (net_t *self, const net_client_t *client,
                                    const protocol_request_t *request)
{
    dt_buffer_clear (&self->why);
    return (net_applicant_t){client->owner, self->account, request->body.bytes, .why = &self->why};
}

void net_take_back (net_t *self, const net_client_t *client, uint64_t bytes, const char *why)
{
    const net_class_t of_class = client->terms.of_class;
    dt_assert (of_class <= NET_CLASS_WORK);
    net_common_give_back (self->common,
                          &(net_use_t){client->owner, of_class, net_class_amount (of_class, 0),
                                       bytes, net_client_key (client)});
    s_refuse_busy (self, client, self->request->id, why);
}

void net_note_presence (net_t *self, net_client_t *client)
{
    transport_port_t *port = self->options.port;
    if (port->presence) {
        transport_route_t route = client->route;
        route.door -= self->options.number * TRANSPORT_DOORS_MAX;
        client->presence = port->presence (port, &route);
    }
}

// Count a request that waits, renews or releases in the pool for that. False: it is work.
static bool s_set_aside (net_t *self, net_client_t *client, const protocol_request_t *request,
                         net_applicant_t *who)
{
    const net_claim_t claim = net_class_claim (request);
    who->is_on_credit = claim.is_on_credit;
    who->has_turn = claim.has_turn;
    if (claim.may_wait && net_common_take (self->common, who, NET_CLASS_WAIT)) {
        client->terms.of_class = NET_CLASS_WAIT;
        net_note_presence (self, client);
    } else {
        client->terms.may_not_wait = claim.may_wait && client->who != ZAP_ADMINISTRATOR;
        if (claim.upkeep == NET_CLASS_WORK || !net_common_take (self->common, who, claim.upkeep)) {
            return false;
        }
        client->terms.of_class = (uint8_t) claim.upkeep;
    }
    client->terms.overtakes = claim.upkeep == NET_CLASS_RENEWAL;
    return true;
}

bool net_admit (net_t *self, net_served_t *group, uint16_t kind, net_client_t *client)
{
    const protocol_request_t *request = self->request;
    const bool is_limited = client->who != ZAP_ADMINISTRATOR && net_common_limits (self->common);
    client->owner = net_client_owner (client);
    net_applicant_t who = s_applicant (self, client, request);
    who.key = is_limited ? net_client_key (client) : 0;
    who.is_write = kind == NET_WRITE && is_limited;
    if (kind != NET_ADMIN && s_set_aside (self, client, request, &who)) {
        self->aside++;
        group->aside++;
        return true;
    }
    if (net_in_flight (self) >= net_common_in_flight_max (self->common)) {
        s_refuse_busy (self, client, request->id,
                       "too many requests in flight on this node (in-flight-max); try again");
        return false;
    }
    if (is_limited && !net_common_take (self->common, &who, NET_CLASS_WORK)) {
        s_refuse_busy (self, client, request->id, (const char *) self->why.data);
        return false;
    }
    client->terms.of_class = is_limited ? NET_CLASS_WORK : NET_CLASS_UNCOUNTED;
    return true;
}

// The request-bytes from which a client must leave the rest of in-flight-max to others; 0: there is none.
static uint64_t s_yielding_bytes (const net_t *self)
{
    const size_t most = net_common_in_flight_max (self->common);
    const size_t reserved = most / RESERVED_PART;
    return most > NET_CROWDED && net_in_flight (self) >= most - reserved
               ? (uint64_t) reserved * NET_CHARGED_BYTES_MORE
               : 0;
}

bool net_charge (net_t *self, const net_client_t *client, const protocol_request_t *request)
{
    const net_applicant_t who = s_applicant (self, client, request);
    const bool fits = net_common_take_bytes (self->common, &who, s_yielding_bytes (self));
    if (!fits) {
        net_take_back (self, client, 0, (const char *) self->why.data);
    }
    return fits;
}

// Its other connections may have stopped reading, and that must not keep a worker from its jobs. So those
// may exceed the share a little, and so may pushes and short replies, which cannot be shortened.
bool net_admit_replies (net_t *self, const client_account_t *account, net_reply_frame_t *frame)
{
    const client_accounts_t *accounts = self->common->pools.accounts;
    const protocol_usage_t usage =
        client_accounts_usage (accounts, account, PROTOCOL_POOL_REPLY_BYTES);
    const uint64_t wanted = usage.used + frame->frame.bytes;
    if (usage.used == 0 || wanted <= usage.limit) {
        return true;
    }
    const bool is_near =
        wanted - usage.limit <= client_accounts_size (accounts, usage.pool) / CLIENT_EXCESS_PART;
    if (is_near && frame->has_jobs) {
        return true;
    }
    dt_buffer_clear (&self->why);
    protocol_ledger_refuse (&self->why, usage.pool, usage.limit, usage.is_own_limit);
    const bool is_shortened = net_reply_frame_shorten (frame, (const char *) self->why.data);
    net_count (&self->counters.replies_lost, is_shortened || !is_near);
    return is_shortened || is_near;
}
