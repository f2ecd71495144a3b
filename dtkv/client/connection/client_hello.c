// The hello request, by which a node reports its identity and limits to each client.

#include <stdio.h>
#include <string.h>

#include "base/dt_level.h"
#include "dtkv/client/connection/client_loop.h"
#include "transport/protocol/protocol_hello.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_request.h"

// The id of a client's own hello: its number in the upper half, and the lower half of
// CLIENT_HELLO_ID. A connection's hello has CLIENT_HELLO_ID itself.
static uint64_t s_id (const client_task_t *client)
{
    return (uint64_t) client->number << 32 | (uint32_t) CLIENT_HELLO_ID;
}

static bool s_send (client_loop_t *self, uint32_t number, uint64_t id, uint64_t client_id)
{
    dt_buffer_t buffer = {0};
    protocol_request_t request = {
        .id = id, .operation = PROTOCOL_HELLO, .timeout_ms = CLIENT_HELLO_TIMEOUT_MS};
    protocol_hello_request_t hello = {.version = PROTOCOL_VERSION, .features = PROTOCOL_CLIENT_0_7};
    const char *name = self->config.name;
    if (name[0]) {
        hello.client_name = (msgpack_slice_t){(const uint8_t *) name, strlen (name)};
    }
    protocol_header_write_strict (&buffer, client_id);
    protocol_request_open (&buffer, &request);
    protocol_hello_request_write (&buffer, &hello);
    protocol_request_close (&buffer, &request);
    bool sent = client_link_say (self, number, &buffer);
    dt_buffer_deinit (&buffer);
    return sent;
}

void client_hello_send (client_loop_t *self, uint32_t number)
{
    client_link_t *link = &self->links[number];
    if (!s_send (self, number, CLIENT_HELLO_ID, self->client_id)) {
        client_link_fail (self, number, DT_TIMEOUT, "connection lost");
        return;
    }
    client_nearest_asked (link);
    link->state = LINK_HELLO;
    link->sign_ms = self->now_ms;
    self->check = true;
    link->due_ms = self->now_ms + CLIENT_HELLO_TIMEOUT_MS;
}

static void s_tell (client_loop_t *self, client_task_t *client, const protocol_hello_reply_t *hello)
{
    client->has_hello = true;
    client->hello_ms = CLIENT_NEVER;
    self->hooks->hello (client, hello);
}

// 0, or a code: the node speaks another protocol. The groups are read into groups_read.
static int s_read (client_loop_t *self, const dt_result_t *result, protocol_hello_reply_t *hello)
{
    msgpack_slice_t body = {result->body.data, result->body.bytes};
    if (protocol_hello_reply_read (body, hello, self->groups_read, CLIENT_GROUPS_MAX)) {
        return DT_MALFORMED;
    }
    return hello->version == PROTOCOL_VERSION ? 0 : DT_PROTOCOL_VERSION;
}

static bool s_is_too_old (msgpack_slice_t version)
{
    return version.bytes > 3 && memcmp (version.data, "0.", 2) == 0 && version.data[2] < '7' &&
           version.data[3] == '.';
}

void client_hello_answered (client_loop_t *self, uint32_t number, const dt_result_t *result)
{
    client_link_t *link = &self->links[number];
    protocol_hello_reply_t hello;
    link->limit_ms = 0;
    if (result->code == DT_BUSY && result->message.bytes > 0) {
        (void) snprintf (link->limit, sizeof link->limit, "%.*s", (int) result->message.bytes,
                         (const char *) result->message.data);
        link->limit_reason = dt_result_reason (result);
        link->limit_ms = self->now_ms + CLIENT_HELLO_TIMEOUT_MS;
    }
    if (result->code != DT_SUCCESS) {
        char text[120];
        snprintf (text, sizeof text, "hello: %s %.*s", dt_code_text (result->code),
                  (int) (result->message.bytes < 80 ? result->message.bytes : 80),
                  result->message.bytes ? (const char *) result->message.data : "");
        if (result->code == DT_PROTOCOL_VERSION) {
            client_link_refuse_version (self, number, text);
        } else {
            client_link_fail (self, number, result->code, text);
        }
        return;
    }
    int code = s_read (self, result, &hello);
    if (code) {
        client_link_fail (self, number, code, "hello: the node uses an incompatible protocol");
        return;
    }
    if (s_is_too_old (hello.server_version)) {
        client_link_refuse_version (self, number, "the node " DT_TOO_OLD);
        return;
    }
    bool is_given = number < self->given;
    if (!is_given && self->cluster_id && hello.cluster_id != self->cluster_id) {
        client_link_fail (self, number, DT_TIMEOUT,
                          "the node at this address belongs to another cluster");
        return;
    }
    self->cluster_id = is_given ? hello.cluster_id : self->cluster_id;
    link->state = LINK_READY;
    link->sign_ms = 0;
    link->ready_ms = self->now_ms;
    self->check = true;
    client_nearest_answered (link);
    self->links_changes++;
    link->due_ms = CLIENT_NEVER;
    link->failures = 0;
    link->refusal = NULL;
    resolver_name_works (link->name);
    link->node_id = hello.node_id <= UINT32_MAX ? (uint32_t) hello.node_id : 0;
    self->preferred = link->is_twin ? self->preferred : number;
    self->home = is_given ? number : self->home;
    for (uint32_t i = 0; i < self->clients_end; i++) {
        if (self->clients[i]) {
            s_tell (self, self->clients[i], &hello);
        }
    }
    client_loop_activate_all (self);
    client_members_ask (self, number);
}

void client_hello_join (client_loop_t *self, client_task_t *client)
{
    bool any = false;
    for (uint32_t i = 0; i < self->link_count; i++) {
        client_link_t *link = &self->links[i];
        if (link->state == LINK_READY) {
            any = s_send (self, i, s_id (client), client->client_id) || any;
        } else if (link->state == LINK_BACKOFF) { // the node may be up by now
            link->state = LINK_IDLE;
            link->failures = 0;
            link->refusal = NULL;
        }
    }
    client->hello_ms = any ? self->now_ms + CLIENT_PATIENCE_MS : CLIENT_NEVER;
    client_members_join (self, client);
    client_link_keep (self);
    self->check = true;
}

void client_hello_joined (client_loop_t *self, client_task_t *client, const dt_result_t *result)
{
    protocol_hello_reply_t hello;
    if (!client->has_hello && result->code == DT_SUCCESS && s_read (self, result, &hello) == 0) {
        s_tell (self, client, &hello);
    }
}
