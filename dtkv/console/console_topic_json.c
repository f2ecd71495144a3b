#include "dtkv/console/console_topic_json.h"

#include "base/dt_buffer.h"

static json_t *s_show_limit (uint64_t limit)
{
    return limit == 0 ? json_null () : console_json_number (limit);
}

static json_t *s_show_settings (const dt_topic_settings_t *settings)
{
    return json_pack ("{s:o, s:o, s:o, s:b, s:b}", "keep_ms", s_show_limit (settings->keep_ms),
                      "max_bytes", s_show_limit (settings->max_bytes), "max_messages",
                      s_show_limit (settings->max_messages), "until_consumed",
                      settings->until_consumed != 0, "refuse_when_full",
                      settings->refuse_when_full != 0);
}

static void s_set (json_t *self, const char *name, uint64_t number)
{
    json_object_set_new (self, name, console_json_number (number));
}

static json_t *s_show_consumers (dt_bytes_t path, const dt_topic_t *topic)
{
    json_t *list = json_array ();
    dt_iterator_t consumers = topic->consumers;
    dt_buffer_t whole = {0};
    for (dt_consumer_t consumer; dt_consumer_next (&consumers, &consumer);) {
        dt_buffer_clear (&whole);
        dt_buffer_append (&whole, path.data, path.bytes);
        dt_buffer_append (&whole, ".", 1);
        dt_buffer_append (&whole, consumer.name.data, consumer.name.bytes);
        json_t *shown = console_json_key (dt_bytes (whole.data, whole.bytes), false);
        s_set (shown, "offset", consumer.position);
        s_set (shown, "lag", topic->end - consumer.position);
        s_set (shown, "missed",
               topic->first > consumer.position ? topic->first - consumer.position : 0);
        s_set (shown, "modify_time_ms", consumer.time_ms);
        json_array_append_new (list, shown);
    }
    dt_buffer_deinit (&whole);
    return list;
}

json_t *console_json_topic (dt_bytes_t path, const dt_topic_t *topic)
{
    json_t *self = console_json_key (path, false);
    json_object_set_new (self, "topic_id", console_json_digits (topic->id));
    s_set (self, "first", topic->first);
    s_set (self, "end", topic->end);
    s_set (self, "messages", topic->end - topic->first);
    s_set (self, "bytes", topic->bytes);
    json_object_set_new (self, "time_ms",
                         topic->end > 0 ? console_json_number (topic->time_ms) : json_null ());
    json_object_set_new (self, "settings", s_show_settings (&topic->settings));
    json_object_set_new (self, "consumers", s_show_consumers (path, topic));
    return self;
}

static json_t *s_show_part (dt_bytes_t bytes, bool is_nil)
{
    return is_nil ? json_null () : console_json_bytes (bytes);
}

json_t *console_json_message (const dt_message_t *message)
{
    json_t *headers = json_array ();
    for (uint32_t i = 0; i < message->header_count; i++) {
        const dt_header_t *header = &message->headers[i];
        json_array_append_new (headers,
                               json_pack ("{s:o, s:o}", "name", console_json_bytes (header->name),
                                          "value", s_show_part (header->value, header->is_nil)));
    }
    json_t *self = json_object ();
    s_set (self, "offset", message->offset);
    s_set (self, "time_ms", message->time_ms);
    json_object_set_new (self, "key", s_show_part (message->key, !message->key.data));
    json_object_set_new (self, "value", s_show_part (message->value, message->is_nil));
    json_object_set_new (self, "headers", headers);
    return self;
}
