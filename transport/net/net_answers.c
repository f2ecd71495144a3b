// net_answers - what a net actor answers by itself: hello, slow, report, usage, and refusals.

#include <string.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "transport/net/net_internal.h"
#include "transport/protocol/protocol_admin.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_explain.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_simple.h"
#include "transport/security/zap_rules.h"

enum { CLIENT_REQ_ERROR = 15 }; // the code for arguments that do not fit their operation
enum { TOLD_MAX = 4096 }; // refusals of a frame that say why: a reason is longer than a request

void net_witness_reply (net_t *self, const net_client_t *client, const protocol_reply_t *reply)
{
    const protocol_request_t *request = self->request;
    if (!request || !net_is_worth_witnessing (request->operation, reply->code)) {
        return;
    }
    bool of_node = protocol_is (request->operation, PROTOCOL_KIND_PORT) ||
                   protocol_is (request->operation, PROTOCOL_KIND_NODE);
    const net_act_t act = {
        .who = client->who,
        .operation = request->operation,
        .group_id = request->group || of_node ? request->group : self->options.default_group,
        .code = reply->code,
        .body = request->body,
        .by_node = self->call ? self->call->node_id : 0,
    };
    net_witnessed_add (&self->replies->witnessed, &act, reply->body);
}

void net_refuse (net_t *self, const net_client_t *client, uint64_t id, int code, const char *text)
{
    net_count (&self->counters.refused, self->call ? 0 : 1);
    text = text ? text : dt_error_text (code);
    protocol_reply_t reply = {.id = id, .reason = protocol_take_reason (&code)};
    reply.code = (uint32_t) (code < 0 ? -code : code);
    if (self->told++ < TOLD_MAX) {
        reply.message = (msgpack_slice_t){(const uint8_t *) text, strlen (text)};
    }
    net_reply (self, client, &reply);
}

void net_refuse_body (net_t *self, const net_client_t *client, const protocol_request_t *request,
                      int code, const char *text)
{
    dt_buffer_t why = {0};
    bool explained = code != DT_ERR_UNKNOWN_OPERATION && self->told < TOLD_MAX &&
                     protocol_explain_refusal (&why, request, self->strict, &self->explained);
    code = code == PROTOCOL_HAS_UNKNOWN ? CLIENT_REQ_ERROR : code;
    net_refuse (self, client, request->id, code, explained ? (const char *) why.data : text);
    dt_buffer_deinit (&why);
}

void net_refuse_request (net_t *self, const net_client_t *client, const protocol_frame_t *frame,
                         uint64_t id)
{
    dt_buffer_t why = {0};
    if (self->told < TOLD_MAX) {
        protocol_explain_request (&why, frame);
    }
    net_count (&self->counters.malformed, 1);
    net_refuse (self, client, id, DT_ERR_MALFORMED, (const char *) why.data);
    dt_buffer_deinit (&why);
}

// It is sent at once, because such a client expects one reply in a frame.
bool net_refuse_simple (net_t *self, const net_client_t *client, const transport_message_t *message)
{
    dt_buffer_t reply = {0};
    if (!protocol_simple_refuse (&reply, (msgpack_slice_t){message->data, message->bytes})) {
        return false;
    }
    transport_port_t *port = self->options.port;
    port->who = client->who;
    const int rc = port->send (port, &message->route, message->delimiter, &reply);
    net_count (&self->counters.replies_lost, rc != 0);
    net_count (&self->counters.malformed, 1);
    dt_buffer_deinit (&reply);
    return true;
}

// By which a client is known as a writer: his principal's number, or one that nobody else has.
static uint64_t s_client_id (const net_t *self, uint64_t who)
{
    const net_guard_t *guard = &self->options.guard;
    uint64_t number = who && guard->number ? guard->number (guard->argument, who) : 0;
    return number ? number : self->env->entropy (self->env) >> 1 | 1;
}

static protocol_limits_t s_limits (const net_t *self)
{
    protocol_limits_t limits = self->options.limits;
    limits.in_flight_max = net_common_in_flight_max (self->common);
    const net_served_t *group = net_find_group (self, 0);
    if (group && group->group.limits) {
        group->group.limits (group->group.check_argument, &limits);
    }
    return limits;
}

// The JavaScript library starts its paths in the first group that hello lists. A plan may have moved
// the default group away from this node, and the library would then read and write another group's
// tree without any error. Its released versions cannot be changed, so it is told only the default
// group. Other clients take the list to mean the groups that this node hosts.
static bool s_wants_default_group (const net_t *self, msgpack_slice_t client_name)
{
    static const char name[] = "javascript";
    return self->options.default_group != 0 && client_name.bytes == strlen (name) &&
           memcmp (client_name.data, name, strlen (name)) == 0;
}

static void s_hello (net_t *self, const net_client_t *client, const protocol_request_t *request)
{
    protocol_hello_request_t hello;
    if (protocol_hello_request_read (request->body, &hello) != 0) {
        net_refuse_body (self, client, request, DT_ERR_MALFORMED, NULL);
        return;
    }
    if (hello.version != PROTOCOL_VERSION) {
        net_refuse (self, client, request->id, DT_ERR_PROTOCOL_VERSION,
                    "this node supports only protocol version 1");
        return;
    }
    // Only dtctl and the C library before 0.3.0 greet like this. They would save incomplete backups.
    if (!self->strict && request->id == UINT64_MAX && request->client_id != 0) {
        net_refuse (self, client, request->id, DT_ERR_PROTOCOL_VERSION, "this client " DT_TOO_OLD);
        return;
    }
    dt_log_debug (self->env, "net", "hello from a client named '%.*s'",
                  (int) (hello.client_name.bytes < 100 ? hello.client_name.bytes : 100),
                  hello.client_name.data ? (const char *) hello.client_name.data : "");
    const char *version = self->options.server_version;
    protocol_hello_reply_t reply = {
        .version = PROTOCOL_VERSION,
        .cluster_id = self->options.cluster_id,
        .node_id = self->options.node_id,
        .client_id = s_client_id (self, client->who),
        .limits = s_limits (self),
        .groups = self->ids,
        .group_count = (uint32_t) self->groups_count,
        .server_version = {(const uint8_t *) version, strlen (version)},
    };
    if (s_wants_default_group (self, hello.client_name)) {
        reply.groups = &self->options.default_group;
        reply.group_count = 1;
    }
    dt_buffer_t body = {0};
    protocol_hello_reply_write (&body, &reply);
    net_reply (self, client,
               &(protocol_reply_t){.id = request->id, .body = {body.data, body.bytes}});
    dt_buffer_deinit (&body);
}

// What a request needs at least. Ping and hello are open to all whatever the rules say. The status
// of a node is needed most when it has no quorum, so rules that may be outdated will do for that.
static net_rules_t s_rules_needed (uint32_t operation)
{
    const protocol_row_t *row = protocol_row (operation);
    if (!row || row->right != 0) {
        return NET_RULES_SURE;
    }
    if (row->kind == PROTOCOL_KIND_PORT) {
        return NET_RULES_UNKNOWN;
    }
    bool is_status = row->kind == PROTOCOL_KIND_NODE || row->kind == PROTOCOL_KIND_ADMIN;
    return is_status ? NET_RULES_RECALLED : NET_RULES_SURE;
}

bool net_knows_rules (net_t *self, const net_client_t *client, const protocol_request_t *request)
{
    const net_guard_t *guard = &self->options.guard;
    net_rules_t known = guard->knowledge ? guard->knowledge (guard->argument) : NET_RULES_SURE;
    self->knows_rules = known == NET_RULES_SURE && !guard->is_closed;
    const bool is_closed = guard->is_closed && guard->is_closed (guard->argument);
    const bool has_none = is_closed && known == NET_RULES_SURE;
    known = is_closed ? NET_RULES_UNKNOWN : known;
    if (client->who == ZAP_ADMINISTRATOR || known >= s_rules_needed (request->operation)) {
        return true;
    }
    net_refuse (self, client, request->id, DT_ERR_NOT_READY,
                has_none ? "this encrypted cluster has no access rules yet, so it serves only its "
                           "admin socket; on a node's machine, run dtctl access init FILE"
                         : "this node has not yet learned from its cluster whether there are "
                           "access rules; try again soon, or use its admin socket");
    return false;
}

// What is about nodes and groups never reaches a state machine. Such requests are rare, so
// their form is checked here against the table of operations.
bool net_may (net_t *self, const net_client_t *client, const protocol_request_t *request)
{
    const net_guard_t *guard = &self->options.guard;
    dt_buffer_t why = {0};
    int rc =
        guard->judge ? guard->judge (guard->argument, client->who, request->operation, &why) : 0;
    if (rc != 0) {
        const int reason = protocol_why_reason (&why, -rc);
        net_refuse (self, client, request->id, reason ? reason : rc,
                    why.bytes ? (const char *) why.data : NULL);
    }
    dt_buffer_clear (&why);
    if (rc == 0 && request->operation == PROTOCOL_RELAY && client->who != ZAP_ADMINISTRATOR) {
        rc = DT_ERR_DENIED;
        net_refuse (self, client, request->id, rc, "only the admin socket takes `relay`");
    }
    if (rc == 0 && protocol_explain_body (&why, request->operation, request->body, self->strict)) {
        rc = DT_ERR_MALFORMED;
        net_refuse (self, client, request->id, rc, (const char *) why.data);
    }
    dt_buffer_deinit (&why);
    return rc == 0;
}

// Answer slow, report or usage. An empty body is sent as nil.
static void s_tell (net_t *self, const net_client_t *client, const protocol_request_t *request,
                    const client_account_t *only)
{
    uint64_t items_max = 0;
    if (request->operation == PROTOCOL_SLOW &&
        protocol_number_read (request->body, &items_max) != 0) {
        net_refuse (self, client, request->id, DT_ERR_MALFORMED,
                    "the body of a `slow` request must be [ items-max ? ]");
        return;
    }
    const net_pools_t *pools = &self->common->pools;
    dt_buffer_t body = {0};
    if (request->operation == PROTOCOL_SLOW) {
        net_common_write_slow (self->common, items_max ? items_max : UINT64_MAX, &body);
    } else if (request->operation == PROTOCOL_REPORT) {
        net_common_report (self->common, &body);
    } else if (pools->write_usage) {
        pools->write_usage (pools->argument, self->common, only, &body);
    }
    net_reply (self, client,
               &(protocol_reply_t){.id = request->id, .body = {body.data, body.bytes}});
    dt_buffer_deinit (&body);
}

// A principal needs no permission to see its own usage.
static bool s_asks_for_own_usage (const net_t *self, const protocol_request_t *request)
{
    uint64_t own = 0;
    return request->operation == PROTOCOL_USAGE && self->account && !self->call &&
           protocol_number_read (request->body, &own) == 0 && own == 1;
}

void net_answer_here (net_t *self, const net_client_t *client, const protocol_request_t *request)
{
    switch (request->operation) {
    case PROTOCOL_HELLO:
        s_hello (self, client, request);
        break;
    case PROTOCOL_SLOW:
    case PROTOCOL_REPORT:
    case PROTOCOL_USAGE:
        if (s_asks_for_own_usage (self, request)) {
            s_tell (self, client, request, self->account);
        } else if (net_may (self, client, request)) {
            s_tell (self, client, request, NULL);
        }
        break;
    case PROTOCOL_RPC:
        if (net_may (self, client, request)) {
            net_on_rpc (self, client, request);
        }
        break;
    default: // PROTOCOL_PING
        net_reply (self, client, &(protocol_reply_t){.id = request->id});
    }
}
