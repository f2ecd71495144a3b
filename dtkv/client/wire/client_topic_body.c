#include "dtkv/client/wire/client_topic_body.h"

#include "dtkv/client/wire/client_cursor.h"
#include "transport/protocol/protocol_queue.h"
#include "transport/protocol/protocol_topic.h"

_Static_assert (DT_HEADERS_MAX == PROTOCOL_HEADERS_MAX, "the public header repeats the limit");

static bool s_is_value (dt_bytes_t value, bool is_nil)
{
    return is_nil ? value.bytes == 0 : client_bytes_valid (value);
}

size_t client_messages_room (const dt_message_t *messages, size_t count)
{
    size_t room = 0;
    for (size_t i = 0; messages && i < count && room < CLIENT_BYTES_LIMIT; i++) {
        const dt_message_t *message = &messages[i];
        if (!s_is_value (message->value, message->is_nil) || !client_bytes_valid (message->key) ||
            message->header_count > (message->headers ? DT_HEADERS_MAX : 0)) {
            return 0;
        }
        room += 3 + client_room (message->value) + client_room (message->key);
        for (uint32_t j = 0; j < message->header_count; j++) {
            const dt_header_t *header = &message->headers[j];
            if (!client_bytes_valid (header->name) || !s_is_value (header->value, header->is_nil)) {
                return 0;
            }
            room += client_room (header->name) + client_room (header->value);
        }
    }
    return room;
}

static uint8_t *s_put_value (uint8_t *place, dt_bytes_t value, bool is_nil)
{
    return is_nil ? msgpack_put_nil (place) : client_put_bytes (place, value);
}

uint8_t *client_put_messages (uint8_t *place, const dt_message_t *messages, size_t count)
{
    for (const dt_message_t *message = messages; message < messages + count; message++) {
        const bool is_plain = !message->key.data && message->header_count == 0;
        place = msgpack_put_array (place, is_plain ? 1 : 2 + 2 * message->header_count);
        place = s_put_value (place, message->value, message->is_nil);
        if (!is_plain) {
            place = s_put_value (place, message->key, !message->key.data);
        }
        for (uint32_t i = 0; i < message->header_count; i++) {
            place = client_put_bytes (place, message->headers[i].name);
            place = s_put_value (place, message->headers[i].value, message->headers[i].is_nil);
        }
    }
    return place;
}

bool client_write_messages (dt_buffer_t *body, const dt_message_t *messages, size_t count)
{
    const size_t room = client_messages_room (messages, count);
    if (room == 0 || room > UINT32_MAX) {
        return false;
    }
    msgpack_write_array (body, (uint32_t) count);
    const uint8_t *end = client_put_messages (dt_buffer_reserve (body, room), messages, count);
    body->bytes = (size_t) (end - body->data);
    return true;
}

uint8_t *client_put_changes (uint8_t *place, const uint64_t *numbers, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        place = numbers[i] == DT_UNCHANGED ? msgpack_put_nil (place)
                                           : msgpack_put_uint (place, numbers[i]);
    }
    return place;
}

void client_write_value (dt_buffer_t *body, dt_bytes_t value)
{
    if (value.data) {
        msgpack_write_bin (body, value.data, (uint32_t) value.bytes);
    } else {
        msgpack_write_nil (body);
    }
}

bool client_consumer_is_valid (dt_bytes_t name)
{
    return name.data && name.bytes > 0 && name.bytes <= PROTOCOL_CONSUMER_NAME_BYTES_MAX &&
           !memchr (name.data, '.', name.bytes);
}

bool client_consumer_path (dt_buffer_t *path, dt_bytes_t topic, dt_bytes_t consumer)
{
    if (!topic.data || topic.bytes > UINT32_MAX || !client_consumer_is_valid (consumer)) {
        return false;
    }
    dt_buffer_append (path, topic.data, topic.bytes);
    dt_buffer_append (path, ".", 1);
    dt_buffer_append (path, consumer.data, consumer.bytes);
    return true;
}

bool client_read_topic (msgpack_cursor_t *cursor, dt_topic_t *topic)
{
    const uint32_t more = client_cursor_enter (cursor, 10);
    topic->id = msgpack_cursor_uint (cursor);
    topic->first = msgpack_cursor_uint (cursor);
    topic->end = msgpack_cursor_uint (cursor);
    topic->bytes = msgpack_cursor_uint (cursor);
    topic->time_ms = msgpack_cursor_uint (cursor);
    const uint32_t more_settings = client_cursor_enter (cursor, 5);
    topic->settings.keep_ms = msgpack_cursor_uint (cursor);
    topic->settings.max_bytes = msgpack_cursor_uint (cursor);
    topic->settings.max_messages = msgpack_cursor_uint (cursor);
    topic->settings.until_consumed = msgpack_cursor_uint (cursor);
    topic->settings.refuse_when_full = msgpack_cursor_uint (cursor);
    client_cursor_skip (cursor, more_settings);
    topic->consumers = client_cursor_items (cursor);
    client_cursor_skip (cursor, topic->consumers.left);
    topic->timers = msgpack_cursor_uint (cursor);
    topic->producers = msgpack_cursor_uint (cursor);
    topic->source = client_cursor_value (cursor);
    client_cursor_skip (cursor, more);
    return cursor->rc == 0;
}

bool dt_result_topic (const dt_result_t *result, dt_topic_t *topic)
{
    msgpack_cursor_t cursor = client_cursor_of (result);
    return client_read_topic (&cursor, topic);
}

uint64_t client_result_revoked (const dt_result_t *result)
{
    msgpack_cursor_t cursor = client_cursor_of (result);
    const uint32_t more = client_cursor_enter (&cursor, 10);
    client_cursor_skip (&cursor, 10);
    return more > 0 ? msgpack_cursor_uint (&cursor) : 0;
}

static void s_read_queue (msgpack_cursor_t *cursor, dt_queue_t *queue, dt_queue_flow_t *flow)
{
    const uint32_t more = client_cursor_enter (cursor, 13);
    queue->id = msgpack_cursor_uint (cursor);
    queue->next = msgpack_cursor_uint (cursor);
    queue->held = msgpack_cursor_uint (cursor);
    queue->delayed = msgpack_cursor_uint (cursor);
    queue->ready = msgpack_cursor_uint (cursor);
    queue->dead = msgpack_cursor_uint (cursor);
    queue->acknowledged = msgpack_cursor_uint (cursor);
    queue->failures = msgpack_cursor_uint (cursor);
    queue->missed = msgpack_cursor_uint (cursor);
    queue->waiting_takes = msgpack_cursor_uint (cursor);
    queue->blocked = (dt_blocked_t) msgpack_cursor_uint (cursor);
    queue->copied_bytes = msgpack_cursor_uint (cursor);
    const uint32_t more_settings = client_cursor_enter (cursor, 7);
    queue->settings.lease_ms = msgpack_cursor_uint (cursor);
    queue->settings.max_attempts = msgpack_cursor_uint (cursor);
    queue->settings.backoff_ms = msgpack_cursor_uint (cursor);
    queue->settings.max_backoff_ms = msgpack_cursor_uint (cursor);
    queue->settings.max_open = msgpack_cursor_uint (cursor);
    queue->settings.paused = msgpack_cursor_uint (cursor);
    queue->settings.order_by_key = msgpack_cursor_uint (cursor);
    uint64_t numbers[PROTOCOL_QUEUE_FLOW_SETTINGS];
    for (uint32_t i = 0; i < PROTOCOL_QUEUE_FLOW_SETTINGS; i++) {
        numbers[i] = i < more_settings
                         ? msgpack_cursor_uint (cursor)
                         : protocol_queue_range (PROTOCOL_QUEUE_BASIC_SETTINGS + i).usual;
    }
    *flow =
        (dt_queue_flow_t){numbers[0], numbers[1], numbers[2], numbers[3], numbers[4], numbers[5]};
    client_cursor_skip (cursor, more_settings > PROTOCOL_QUEUE_FLOW_SETTINGS
                                    ? more_settings - PROTOCOL_QUEUE_FLOW_SETTINGS
                                    : 0);
    client_cursor_skip (cursor, more);
}

static bool s_next_consumer (dt_iterator_t *iterator, dt_consumer_t *consumer,
                             dt_queue_flow_t *flow)
{
    msgpack_cursor_t cursor;
    if (!client_cursor_resume (iterator, &cursor)) {
        return false;
    }
    const uint32_t more = client_cursor_enter (&cursor, 3);
    consumer->name = client_cursor_bytes (&cursor);
    consumer->position = msgpack_cursor_uint (&cursor);
    consumer->time_ms = msgpack_cursor_uint (&cursor);
    consumer->is_queue = more > 0 && !msgpack_cursor_take_nil (&cursor);
    consumer->queue = (dt_queue_t){0};
    if (consumer->is_queue) {
        s_read_queue (&cursor, &consumer->queue, flow);
    }
    client_cursor_skip (&cursor, more ? more - 1 : 0);
    return client_cursor_suspend (iterator, &cursor);
}

bool dt_consumer_next (dt_iterator_t *iterator, dt_consumer_t *consumer)
{
    return s_next_consumer (iterator, consumer, &(dt_queue_flow_t){0});
}

bool dt_topic_queue_flow (const dt_topic_t *topic, dt_bytes_t name, dt_queue_flow_t *flow)
{
    dt_iterator_t consumers = topic->consumers;
    dt_queue_flow_t found = {0};
    for (dt_consumer_t each; s_next_consumer (&consumers, &each, &found);) {
        if (each.is_queue && each.name.bytes == name.bytes &&
            memcmp (each.name.data, name.data, name.bytes) == 0) {
            *flow = found;
            return true;
        }
    }
    return false;
}

int client_find_consumer (dt_iterator_t consumers, dt_bytes_t name, dt_consumer_t *consumer)
{
    while (dt_consumer_next (&consumers, consumer)) {
        if (consumer->name.bytes == name.bytes &&
            memcmp (consumer->name.data, name.data, name.bytes) == 0) {
            return DT_SUCCESS;
        }
    }
    return consumers.malformed ? DT_MALFORMED : DT_NOT_FOUND;
}

bool dt_result_offset (const dt_result_t *result, uint64_t *offset)
{
    msgpack_cursor_t cursor = client_cursor_of (result);
    const uint64_t number = msgpack_cursor_uint (&cursor);
    if (cursor.rc == 0) {
        *offset = number;
    }
    return cursor.rc == 0;
}

bool dt_result_topic_page (const dt_result_t *result, dt_topic_page_t *page)
{
    msgpack_cursor_t cursor = client_cursor_of (result);
    (void) client_cursor_enter (&cursor, 5);
    page->topic_id = msgpack_cursor_uint (&cursor);
    page->first = msgpack_cursor_uint (&cursor);
    page->end = msgpack_cursor_uint (&cursor);
    page->offset = msgpack_cursor_uint (&cursor);
    page->messages = client_cursor_items (&cursor);
    return cursor.rc == 0;
}

bool client_read_listing (const dt_result_t *result, dt_iterator_t *iterator, bool *more)
{
    msgpack_cursor_t cursor = client_cursor_of (result);
    (void) client_cursor_enter (&cursor, 2);
    *iterator = client_cursor_items (&cursor);
    client_cursor_skip (&cursor, iterator->left);
    *more = msgpack_cursor_bool (&cursor);
    return cursor.rc == 0;
}

void client_read_message (msgpack_cursor_t *cursor, dt_message_t *message, dt_header_t *headers)
{
    *message = (dt_message_t){.headers = headers};
    const uint32_t after_value = client_cursor_enter (cursor, 1);
    if ((after_value > 0 && after_value % 2 == 0) || after_value / 2 > DT_HEADERS_MAX) {
        msgpack_cursor_fail (cursor);
    }
    message->value = client_cursor_value (cursor);
    message->is_nil = !message->value.data;
    if (after_value > 0) {
        message->key = client_cursor_value (cursor);
    }
    while (cursor->rc == 0 && message->header_count < after_value / 2) {
        dt_header_t *header = &headers[message->header_count++];
        header->name = client_cursor_bytes (cursor);
        header->value = client_cursor_value (cursor);
        header->is_nil = !header->value.data;
    }
}

bool dt_message_next (dt_topic_page_t *page, dt_message_t *message)
{
    msgpack_cursor_t cursor;
    if (!client_cursor_resume (&page->messages, &cursor)) {
        return false;
    }
    const uint32_t more = client_cursor_enter (&cursor, 2);
    const uint64_t time_ms = msgpack_cursor_uint (&cursor);
    client_read_message (&cursor, message, page->headers);
    message->offset = page->offset;
    message->time_ms = time_ms;
    client_cursor_skip (&cursor, more);
    page->offset += cursor.rc == 0;
    return client_cursor_suspend (&page->messages, &cursor);
}
