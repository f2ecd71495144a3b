#include "dtkv/service/cluster/admin_link.h"

#include <stdio.h>

#include "dtkv/client/request/client_pin.h"
#include "transport/protocol/protocol_admin.h"

enum { S_TRY_MS = 1000 };

uint32_t admin_link_brief_ms (const admin_cluster_source_t *source)
{
    return source->timeout_ms && source->timeout_ms < ADMIN_ASK_MS ? source->timeout_ms
                                                                   : ADMIN_ASK_MS;
}

int admin_link_home (admin_link_t *self, const admin_cluster_source_t *source)
{
    *self = (admin_link_t){
        .source = source,
        .client = source->client,
        .limits = {.node_id = source->node_id, .cluster_id = source->cluster_id},
    };
    return source->send ? DT_SUCCESS : dt_client_limits (source->client, &self->limits);
}

int admin_link_open (admin_link_t *self, const admin_cluster_source_t *source,
                     admin_address_t address)
{
    int code = admin_link_home (self, source);
    const uint64_t cluster_id = self->limits.cluster_id;
    self->client = NULL;
    self->node_id = self->limits.node_id = address.node_id;
    if (source->send) {
        return code;
    }
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = address.endpoint;
    options.name = address.name ? address.name : "survey";
    options.connect_timeout_ms =
        address.connect_ms ? address.connect_ms : admin_link_brief_ms (source);
    options.group = address.group;
    options.timeout_ms = address.timeout_ms ? address.timeout_ms : options.timeout_ms;
    options.in_flight_max = 2 * ADMIN_LINK_WINDOW;
    code = *address.endpoint ? source->open (source->context, &self->client, &options, self->why)
                             : DT_TIMEOUT;
    if (code == DT_PROTOCOL_VERSION) {
        snprintf (self->why, sizeof self->why, ADMIN_WHY_TOO_OLD);
    }
    self->is_opened = code == DT_SUCCESS;
    code = code == DT_SUCCESS ? dt_client_limits (self->client, &self->limits) : code;
    const bool is_foreign = self->limits.cluster_id != cluster_id && !address.is_any_cluster;
    return code == DT_SUCCESS && is_foreign ? DT_TIMEOUT : code;
}

void admin_link_close (admin_link_t *self)
{
    dt_result_free (&self->reply);
    if (self->is_opened && self->source->close) {
        self->source->close (self->source->context, self->client);
    } else if (self->is_opened) {
        dt_client_close (&self->client);
    }
    *self = (admin_link_t){0};
}

dt_client_t *admin_link_try (admin_link_t *self, const admin_cluster_source_t *source,
                             const char *endpoint)
{
    const admin_address_t address = {.endpoint = endpoint, .name = "peer", .connect_ms = S_TRY_MS};
    if (admin_link_open (self, source, address) != DT_SUCCESS) {
        admin_link_close (self);
    }
    return self->client;
}

int admin_link_ask (admin_link_t *self, uint32_t operation, dt_bytes_t body,
                    dt_call_options_t options)
{
    const admin_cluster_source_t *source = self->source;
    if (source->send) {
        source->send (source->context, self->node_id, operation, body, options.group,
                      &self->result);
    } else {
        dt_result_free (&self->reply);
        const int code =
            dt_client_admin (self->client, (dt_admin_t) operation, body, &options, &self->reply);
        self->result = self->reply ? *self->reply : (dt_result_t){.code = code};
    }
    return self->result.code;
}

int admin_link_ask_at (admin_link_t *self, uint32_t node_id, uint32_t operation, dt_bytes_t body,
                       dt_call_options_t options)
{
    if (!self->client) {
        return admin_link_ask (self, operation, body, options);
    }
    client_pin (self->client, node_id);
    const int code = admin_link_ask (self, operation, body, options);
    client_pin (self->client, 0);
    return code;
}

int admin_link_ask_number (admin_link_t *self, uint32_t operation, uint64_t number,
                           dt_call_options_t options)
{
    dt_buffer_t body = {0};
    protocol_number_write (&body, number);
    const int code = admin_link_ask (self, operation, dt_bytes (body.data, body.bytes), options);
    dt_buffer_deinit (&body);
    return code;
}

int admin_link_post (admin_link_t *self, uint32_t operation, dt_call_options_t options,
                     dt_callback_t *callback, void *user)
{
    if (self->client) {
        return dt_client_admin_async (self->client, (dt_admin_t) operation, dt_bytes (NULL, 0),
                                      &options, callback, user);
    }
    (void) admin_link_ask (self, operation, dt_bytes (NULL, 0), options);
    callback (user, &self->result);
    return DT_SUCCESS;
}

admin_node_t admin_link_status (admin_link_t *self, uint32_t group)
{
    const dt_call_options_t options = {.group = group,
                                       .timeout_ms = admin_link_brief_ms (self->source)};
    admin_node_t status = {0};
    // A client that has lost its node turns to others, and they speak only for themselves.
    if (admin_link_ask (self, DT_OPERATION_STATUS, dt_bytes (NULL, 0), options) == DT_SUCCESS &&
        (self->node_id == 0 || self->result.node_id == self->node_id)) {
        admin_node_read (&status, &self->result);
    }
    return status;
}

int admin_read_config (dt_client_t *client, dt_call_options_t options, dt_group_t *config,
                       dt_result_t **result_p)
{
    dt_result_t *result = NULL;
    int code = dt_client_group_get (client, &options, &result);
    if (dt_code_is_success (code)) {
        code = dt_result_group (result, config) ? DT_SUCCESS : DT_MALFORMED;
    } else if (result_p) {
        *result_p = result;
        return code;
    }
    dt_result_free (&result);
    return code;
}
