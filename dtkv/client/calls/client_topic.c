// One function for each request about topics.

#include "dtkv/client/calls/client_topic.h"

#include "dtkv/client/calls/client_send.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_partition.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/client/wire/client_topic_body.h"
#include "transport/protocol/protocol_topic.h"

int client_topic_send (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                       dt_bytes_t elements, uint32_t count, const dt_call_options_t *options,
                       dt_callback_t *callback, void *user)
{
    const client_element_t body[] = {client_as_path (path), {CLIENT_AS_ENCODED, count, elements}};
    return client_send (self, operation, body, 2, options, callback, user);
}

static int s_topic_set (dt_client_t *self, dt_bytes_t path, protocol_topic_mode_t mode,
                        const dt_topic_settings_t *settings, const dt_call_options_t *options,
                        dt_callback_t *callback, void *user)
{
    const dt_topic_settings_t given =
        settings ? *settings : (dt_topic_settings_t) DT_TOPIC_UNCHANGED;
    const uint64_t numbers[] = {given.keep_ms, given.max_bytes, given.max_messages,
                                given.until_consumed, given.refuse_when_full};
    enum { SETTINGS = sizeof numbers / sizeof *numbers };
    uint8_t body[(3 + SETTINGS) * MSGPACK_HEADER_BYTES_MAX];
    uint8_t *end = msgpack_put_array (msgpack_put_uint (body, mode), SETTINGS);
    end = msgpack_put_uint (client_put_changes (end, numbers, SETTINGS), client_flags (options));
    return client_topic_send (self, DT_OPERATION_TOPIC_SET, path,
                              dt_bytes (body, (size_t) (end - body)), 3, options, callback, user);
}

int dt_client_topic_add (dt_client_t *self, dt_bytes_t path, const dt_topic_settings_t *settings,
                         const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_topic_set, path, PROTOCOL_TOPIC_CREATE, settings, options);
}

int dt_client_topic_ensure (dt_client_t *self, dt_bytes_t path, const dt_topic_settings_t *settings,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_topic_set, path, PROTOCOL_TOPIC_CREATE_OR_KEEP, settings, options);
}

int dt_client_topic_set (dt_client_t *self, dt_bytes_t path, const dt_topic_settings_t *settings,
                         const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_topic_set, path, PROTOCOL_TOPIC_CHANGE, settings, options);
}

int dt_client_topic_source_async (dt_client_t *self, dt_bytes_t path, dt_bytes_t source,
                                  const dt_call_options_t *options, dt_callback_t *callback,
                                  void *user)
{
    const bool ends = !source.data && source.bytes == 0;
    const client_element_t body[] = {client_as_path (path),
                                     client_nil_if (ends, client_as_path (source))};
    return client_send (self, DT_OPERATION_TOPIC_SOURCE, body, 2, options, callback, user);
}

int dt_client_topic_source (dt_client_t *self, dt_bytes_t path, dt_bytes_t source,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_topic_source_async, path, source, options);
}

int dt_client_partitions_set (dt_client_t *self, dt_bytes_t path, uint32_t count,
                              const dt_call_options_t *options, dt_result_t **result_p)
{
    const client_element_t body[] = {client_as_path (path),
                                     client_nil_if (count == 0, client_as_number (count))};
    WAIT_FOR (self, result_p, client_send, DT_OPERATION_PARTITIONS_SET, body, 2, options);
}

int dt_client_topic_get_async (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                               dt_callback_t *callback, void *user)
{
    const client_element_t body = client_as_path (path);
    return client_send (self, DT_OPERATION_TOPIC_GET, &body, 1, options, callback, user);
}

int dt_client_topic_get (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                         dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_topic_get_async, path, options);
}

int dt_client_topic_trim (dt_client_t *self, dt_bytes_t path, uint64_t offset, uint64_t topic_id,
                          const dt_call_options_t *options, dt_result_t **result_p)
{
    const client_element_t body[] = {client_as_path (path), client_as_number (offset),
                                     client_as_number (topic_id)};
    WAIT_FOR (self, result_p, client_send, DT_OPERATION_TOPIC_TRIM, body, 3, options);
}

int dt_client_topic_remove (dt_client_t *self, dt_bytes_t path, uint64_t topic_id,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    const client_element_t body[] = {client_as_path (path), client_as_number (topic_id)};
    WAIT_FOR (self, result_p, client_send, DT_OPERATION_TOPIC_REMOVE, body, 2, options);
}

// Begin a publish of `count` messages that take at most `room` bytes. After 0, write them at *place.
static int s_begin_publish (client_request_t *request, dt_client_t *self, client_call_t *call,
                            dt_bytes_t path, uint32_t count, size_t room, uint8_t **place)
{
    if (!client_bytes_valid (path)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    if (client_flags (call->options)) {
        return client_refuse (DT_INVALID, CLIENT_NO_FLAGS);
    }
    client_route_call (self, call, path);
    room += client_room (path) + 2 * (size_t) MSGPACK_HEADER_BYTES_MAX;
    const int rc = client_request_begin (request, self, call, room, place);
    if (rc == 0) {
        *place = msgpack_put_array (client_put_bytes (msgpack_put_array (*place, 2), path), count);
    }
    return rc;
}

int client_publish_encoded (dt_client_t *self, dt_bytes_t path, dt_bytes_t messages, uint32_t count,
                            const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    client_call_t call = {DT_OPERATION_PUBLISH, SLOT_WRITE, options, callback, user, {0}};
    client_request_t request;
    uint8_t *place;
    const int rc = s_begin_publish (&request, self, &call, path, count, messages.bytes, &place);
    if (rc == 0) {
        client_request_end (&request, &call, mempcpy (place, messages.data, messages.bytes));
    }
    return rc;
}

int dt_client_publish_many_async (dt_client_t *self, dt_bytes_t path, const dt_message_t *messages,
                                  size_t count, const dt_call_options_t *options,
                                  dt_callback_t *callback, void *user)
{
    const size_t room = client_messages_room (messages, count);
    if (room == 0) {
        return client_refuse (DT_INVALID, CLIENT_BAD_MESSAGES);
    }
    client_call_t call = {DT_OPERATION_PUBLISH, SLOT_WRITE, options, callback, user, {0}};
    client_request_t request;
    uint8_t *place;
    const int rc = s_begin_publish (&request, self, &call, path, (uint32_t) count, room, &place);
    if (rc == 0) {
        client_request_end (&request, &call, client_put_messages (place, messages, count));
    }
    return rc;
}

int dt_client_publish_async (dt_client_t *self, dt_bytes_t path, const dt_message_t *message,
                             const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    return dt_client_publish_many_async (self, path, message, 1, options, callback, user);
}

static int s_publish (dt_client_t *self, dt_bytes_t path, const dt_message_t *messages,
                      size_t count, const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_publish_many_async, path, messages, count, options);
}

int dt_client_publish_many (dt_client_t *self, dt_bytes_t path, const dt_message_t *messages,
                            size_t count, const dt_call_options_t *options, uint64_t *offset,
                            dt_result_t **result_p)
{
    dt_result_t *own = NULL;
    result_p = result_p ? result_p : &own;
    int code = s_publish (self, path, messages, count, options, result_p);
    if (code == DT_SUCCESS && offset && !dt_result_offset (*result_p, offset)) {
        code = DT_OUTCOME_UNKNOWN; // DT_MALFORMED would say that nothing was published.
    }
    dt_result_free (&own);
    return code;
}

int dt_client_publish (dt_client_t *self, dt_bytes_t path, const dt_message_t *message,
                       const dt_call_options_t *options, uint64_t *offset, dt_result_t **result_p)
{
    return dt_client_publish_many (self, path, message, 1, options, offset, result_p);
}

uint64_t client_topic_wait_ms (const dt_client_t *self, uint32_t wanted_ms)
{
    // After attempt_timeout_ms of silence, the client would take all its reads to another node.
    uint64_t wait_ms = ((uint64_t) self->options.attempt_timeout_ms + 1) / 2;
    wait_ms = wait_ms < PROTOCOL_TOPIC_WAIT_MS_MAX ? wait_ms : PROTOCOL_TOPIC_WAIT_MS_MAX;
    return wait_ms < wanted_ms ? wait_ms : wanted_ms;
}

int dt_client_topic_read_async (dt_client_t *self, dt_bytes_t path, const dt_topic_read_t *read,
                                const dt_call_options_t *options, dt_callback_t *callback,
                                void *user)
{
    static const protocol_start_t starts[] = {
        [DT_FROM_FIRST] = PROTOCOL_START_FIRST,
        [DT_FROM_END] = PROTOCOL_START_END,
        [DT_FROM_OFFSET] = PROTOCOL_START_OFFSET,
        [DT_FROM_TIME] = PROTOCOL_START_TIME,
    };
    static const dt_topic_read_t defaults;
    read = read ? read : &defaults;
    if ((unsigned) read->from > DT_FROM_TIME) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    const client_element_t body[] = {
        client_as_path (path),
        client_as_number (starts[read->from]),
        client_as_number (read->number),
        client_as_number (read->items_max),
        client_as_number (read->bytes_max),
        client_as_number (client_topic_wait_ms (self, read->wait_ms)),
        client_as_number (read->topic_id),
    };
    return client_send (self, DT_OPERATION_TOPIC_READ, body, 7, options, callback, user);
}

int dt_client_topic_read (dt_client_t *self, dt_bytes_t path, const dt_topic_read_t *read,
                          const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_topic_read_async, path, read, options);
}

static int s_position (dt_client_t *self, const dt_position_t *position, bool removes,
                       const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    dt_buffer_t path = {0};
    if (!position || !client_consumer_path (&path, position->topic, position->consumer)) {
        return client_refuse (DT_INVALID, CLIENT_BAD_CONSUMER);
    }
    const client_element_t body[] = {client_as_path (dt_bytes (path.data, path.bytes)),
                                     client_nil_if (removes, client_as_number (position->offset)),
                                     client_as_number (position->topic_id)};
    const int rc = client_send (self, DT_OPERATION_POSITION_SET, body, 3, options, callback, user);
    dt_buffer_deinit (&path);
    return rc;
}

int dt_client_position_set_async (dt_client_t *self, const dt_position_t *position,
                                  const dt_call_options_t *options, dt_callback_t *callback,
                                  void *user)
{
    return s_position (self, position, false, options, callback, user);
}

int dt_client_position_set (dt_client_t *self, const dt_position_t *position,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_position, position, false, options);
}

int dt_client_position_remove (dt_client_t *self, const dt_position_t *position,
                               const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_position, position, true, options);
}

int client_outage_as_timeout (int code, dt_result_t *result)
{
    if (!client_result_is_hidden_outage (result) || code != result->code) {
        return code;
    }
    result->code = DT_TIMEOUT;
    return DT_TIMEOUT;
}
