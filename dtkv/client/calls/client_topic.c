// One function for each request about topics.

#include "dtkv/client/calls/client_topic.h"

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_partition.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_topic_body.h"
#include "transport/protocol/protocol_topic.h"

// A request that is being written. The caller of s_begin sets the first three fields.
typedef struct {
    client_call_t call;
    uint32_t elements; // Of the body, with the path.
    size_t room;       // What the body needs beyond its path and one number for each element.
    client_request_t request;
    uint8_t *place; // Where the next element goes.
} s_body_t;

static client_call_t s_call (dt_operation_t operation, const dt_call_options_t *options,
                             dt_callback_t *callback, void *user)
{
    const uint8_t flags = protocol_is (operation, PROTOCOL_KIND_WRITE) ? SLOT_WRITE : SLOT_SAFE;
    return (client_call_t){(uint8_t) operation, flags, options, callback, user, {0}};
}

// Begin a body with its path. After 0, write the other elements and call s_end.
static int s_begin (s_body_t *body, dt_client_t *client, dt_bytes_t path)
{
    if (!client_bytes_valid (path)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    if (client_flags (body->call.options) && body->call.operation != DT_OPERATION_TOPIC_SET) {
        return client_refuse (DT_INVALID, CLIENT_NO_FLAGS);
    }
    client_route_call (client, &body->call, path);
    const size_t room =
        client_room (path) + (size_t) body->elements * MSGPACK_HEADER_BYTES_MAX + body->room;
    const int rc = client_request_begin (&body->request, client, &body->call, room, &body->place);
    if (rc == 0) {
        body->place = client_put_bytes (msgpack_put_array (body->place, body->elements), path);
    }
    return rc;
}

static void s_number (s_body_t *body, uint64_t number)
{
    body->place = msgpack_put_uint (body->place, number);
}

static void s_number_or_nil (s_body_t *body, uint64_t number, bool is_nil)
{
    body->place = is_nil ? msgpack_put_nil (body->place) : msgpack_put_uint (body->place, number);
}

static int s_end (s_body_t *body)
{
    client_request_end (&body->request, &body->call, body->place);
    return 0;
}

// [ path, number ... ]
static int s_send_numbers (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                           const uint64_t *numbers, uint32_t count,
                           const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    s_body_t body = {.call = s_call (operation, options, callback, user), .elements = 1 + count};
    const int rc = s_begin (&body, self, path);
    if (rc) {
        return rc;
    }
    for (uint32_t i = 0; i < count; i++) {
        s_number (&body, numbers[i]);
    }
    return s_end (&body);
}

int client_topic_send (dt_client_t *self, dt_operation_t operation, dt_bytes_t path,
                       dt_bytes_t elements, uint32_t count, const dt_call_options_t *options,
                       dt_callback_t *callback, void *user)
{
    s_body_t body = {.call = s_call (operation, options, callback, user),
                     .elements = 1 + count,
                     .room = elements.bytes};
    const int rc = s_begin (&body, self, path);
    if (rc) {
        return rc;
    }
    body.place = mempcpy (body.place, elements.data, elements.bytes);
    return s_end (&body);
}

static int s_topic_set (dt_client_t *self, dt_bytes_t path, protocol_topic_mode_t mode,
                        const dt_topic_settings_t *settings, const dt_call_options_t *options,
                        dt_callback_t *callback, void *user)
{
    const dt_topic_settings_t given =
        settings ? *settings : (dt_topic_settings_t) DT_TOPIC_UNCHANGED;
    const uint64_t numbers[] = {given.keep_ms, given.max_bytes, given.max_messages,
                                given.until_consumed, given.refuse_when_full};
    const uint32_t count = sizeof numbers / sizeof *numbers;
    s_body_t body = {.call = s_call (DT_OPERATION_TOPIC_SET, options, callback, user),
                     .elements = 4,
                     .room = (size_t) count * MSGPACK_HEADER_BYTES_MAX};
    const int rc = s_begin (&body, self, path);
    if (rc) {
        return rc;
    }
    s_number (&body, mode);
    body.place = msgpack_put_array (body.place, count);
    for (uint32_t i = 0; i < count; i++) {
        s_number_or_nil (&body, numbers[i], numbers[i] == DT_UNCHANGED);
    }
    s_number (&body, client_flags (options));
    return s_end (&body);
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
    if (!client_bytes_valid (source)) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    s_body_t body = {.call = s_call (DT_OPERATION_TOPIC_SOURCE, options, callback, user),
                     .elements = 2,
                     .room = client_room (source)};
    if (source.data) {
        client_route_call (self, &body.call, source);
    }
    const int rc = s_begin (&body, self, path);
    if (rc) {
        return rc;
    }
    body.place = source.data ? client_put_bytes (body.place, source) : msgpack_put_nil (body.place);
    return s_end (&body);
}

int dt_client_topic_source (dt_client_t *self, dt_bytes_t path, dt_bytes_t source,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_topic_source_async, path, source, options);
}

static int s_send_partitions (dt_client_t *self, dt_bytes_t path, uint32_t count,
                              const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    s_body_t body = {.call = s_call (DT_OPERATION_PARTITIONS_SET, options, callback, user),
                     .elements = 2};
    const int rc = s_begin (&body, self, path);
    if (rc) {
        return rc;
    }
    s_number_or_nil (&body, count, count == 0);
    return s_end (&body);
}

int dt_client_partitions_set (dt_client_t *self, dt_bytes_t path, uint32_t count,
                              const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_send_partitions, path, count, options);
}

int dt_client_topic_get_async (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                               dt_callback_t *callback, void *user)
{
    return s_send_numbers (self, DT_OPERATION_TOPIC_GET, path, NULL, 0, options, callback, user);
}

int dt_client_topic_get (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                         dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_topic_get_async, path, options);
}

static int s_topic_list (dt_client_t *self, dt_bytes_t path, dt_bytes_t after,
                         const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    s_body_t body = {.call = s_call (DT_OPERATION_TOPIC_LIST, options, callback, user),
                     .elements = after.bytes ? 3 : 1,
                     .room = after.bytes};
    const int rc = s_begin (&body, self, path);
    if (rc) {
        return rc;
    }
    if (after.bytes) {
        s_number (&body, 0);
        body.place = client_put_bytes (body.place, after);
    }
    return s_end (&body);
}

int client_topic_list_page (dt_client_t *self, dt_bytes_t path, dt_bytes_t after,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_topic_list, path, after, options);
}

int dt_client_topic_trim (dt_client_t *self, dt_bytes_t path, uint64_t offset, uint64_t topic_id,
                          const dt_call_options_t *options, dt_result_t **result_p)
{
    const uint64_t numbers[] = {offset, topic_id};
    WAIT_FOR (self, result_p, s_send_numbers, DT_OPERATION_TOPIC_TRIM, path, numbers, 2, options);
}

int dt_client_topic_remove (dt_client_t *self, dt_bytes_t path, uint64_t topic_id,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_send_numbers, DT_OPERATION_TOPIC_REMOVE, path, &topic_id, 1,
              options);
}

int client_publish_encoded (dt_client_t *self, dt_bytes_t path, dt_bytes_t messages, uint32_t count,
                            const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    s_body_t body = {.call = s_call (DT_OPERATION_PUBLISH, options, callback, user),
                     .elements = 2,
                     .room = messages.bytes};
    const int rc = s_begin (&body, self, path);
    if (rc) {
        return rc;
    }
    body.place = mempcpy (msgpack_put_array (body.place, count), messages.data, messages.bytes);
    return s_end (&body);
}

int dt_client_publish_many_async (dt_client_t *self, dt_bytes_t path, const dt_message_t *messages,
                                  size_t count, const dt_call_options_t *options,
                                  dt_callback_t *callback, void *user)
{
    const size_t room = client_messages_room (messages, count);
    if (room == 0) {
        return client_refuse (DT_INVALID, CLIENT_BAD_MESSAGES);
    }
    s_body_t body = {.call = s_call (DT_OPERATION_PUBLISH, options, callback, user),
                     .elements = 2,
                     .room = room};
    const int rc = s_begin (&body, self, path);
    if (rc) {
        return rc;
    }
    body.place =
        client_put_messages (msgpack_put_array (body.place, (uint32_t) count), messages, count);
    return s_end (&body);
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
    const uint64_t wait_ms = client_topic_wait_ms (self, read->wait_ms);
    const uint64_t numbers[] = {starts[read->from], read->number, read->items_max,
                                read->bytes_max,    wait_ms,      read->topic_id};
    return s_send_numbers (self, DT_OPERATION_TOPIC_READ, path, numbers, 6, options, callback,
                           user);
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
    s_body_t body = {.call = s_call (DT_OPERATION_POSITION_SET, options, callback, user),
                     .elements = 3};
    const int rc = s_begin (&body, self, dt_bytes (path.data, path.bytes));
    dt_buffer_deinit (&path);
    if (rc) {
        return rc;
    }
    s_number_or_nil (&body, position->offset, removes);
    s_number (&body, position->topic_id);
    return s_end (&body);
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
    if (code != DT_UNKNOWN_GROUP || !result || result->leader_address.bytes == 0) {
        return code;
    }
    result->code = DT_TIMEOUT;
    return DT_TIMEOUT;
}
