// Checks each reply of sim_topics against everything that clients were told before.

#include <inttypes.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "tests/sim/sim_topics.h"

enum { WORDS_MAX = 1200, SMALL_BYTES = 300 };

sim_topic_t *sim_topics_get (sim_topics_t *self, uint64_t id)
{
    for (size_t i = 0; i < self->topics_count; i++) {
        if (self->topics[i].id == id) {
            return &self->topics[i];
        }
    }
    dt_assert (self->topics_count < SIM_TOPICS_MAX);
    self->topics[self->topics_count].id = id;
    return &self->topics[self->topics_count++];
}

// Returns the length of the value, which begins with the serial number.
static uint32_t s_value (uint64_t serial, uint64_t words[WORDS_MAX])
{
    const uint64_t hash = dt_hash_mix (serial);
    const uint32_t bytes =
        8 + (uint32_t) (hash / 2 % (hash % 2 ? SMALL_BYTES : 8 * (WORDS_MAX - 1)));
    for (uint32_t i = 0; i <= bytes / 8; i++) {
        words[i] = serial + i * hash;
    }
    return bytes;
}

uint32_t sim_topics_key (uint32_t serial)
{
    return (uint32_t) (dt_hash_mix (serial) >> 32) % SIM_TOPICS_KEYS;
}

// The keys differ only in their length, and the first one is empty.
void sim_topics_write_message (uint32_t serial, dt_buffer_t *out)
{
    uint64_t words[WORDS_MAX];
    const uint32_t key = sim_topics_key (serial);
    msgpack_write_array (out, key ? 2 : 1);
    msgpack_write_bin (out, words, s_value (serial, words));
    if (key) {
        msgpack_write_bin (out, (uint8_t[SIM_TOPICS_KEYS]){0}, key - 1);
    }
}

// 0 if no client has sent this value.
static uint32_t s_serial_of (const sim_topics_t *self, msgpack_slice_t value)
{
    uint64_t words[WORDS_MAX];
    uint64_t serial;
    if (value.bytes < sizeof serial) {
        return 0;
    }
    memcpy (&serial, value.data, sizeof serial);
    return serial <= self->serial && s_value (serial, words) == value.bytes &&
                   memcmp (words, value.data, value.bytes) == 0
               ? (uint32_t) serial
               : 0;
}

static uint32_t *s_slot (sim_topic_t *topic, uint64_t offset)
{
    dt_assert (offset < SIM_TOPICS_MESSAGES_MAX);
    while (topic->serials.bytes <= offset * sizeof (uint32_t)) {
        dt_buffer_append (&topic->serials, &(uint32_t){0}, sizeof (uint32_t));
    }
    return (uint32_t *) (void *) topic->serials.data + offset;
}

static void s_place (sim_topics_t *self, uint32_t serial, sim_topic_t *topic, uint64_t offset)
{
    sim_message_t *message = &self->messages[serial];
    uint32_t *slot = s_slot (topic, offset);
    const char *wrong = serial == 0                     ? "has wrong bytes"
                        : message->is_refused           ? "was refused"
                        : *slot != 0 && *slot != serial ? "has replaced another one"
                        : *slot == 0 && message->topic  ? "is at another offset too"
                                                        : NULL;
    if (wrong) {
        sim_fail (self, "the message at offset %" PRIu64 " of topic %" PRIu64 " %s", offset,
                  topic->id, wrong);
    }
    *slot = serial;
    message->topic = topic;
    topic->end = offset < topic->end ? topic->end : offset + 1;
}

void sim_topics_acknowledge (sim_topics_t *self, const sim_topics_call_t *call, sim_topic_t *topic,
                             uint64_t offset)
{
    sim_topics_expect (self, !call->must_fail);
    sim_topics_expect (self, topic != call->topic || offset >= call->end);
    for (uint32_t i = 0; i < call->count; i++) {
        s_place (self, call->serial + i, topic, offset + i);
    }
    self->totals->acknowledged += call->count;
}

void sim_topics_refuse (sim_topics_t *self, const sim_topics_call_t *call)
{
    for (uint32_t i = 0; i < call->count; i++) {
        sim_message_t *refused = &self->messages[call->serial + i];
        sim_topics_expect (self, !refused->topic);
        refused->is_refused = true;
    }
    self->totals->refused += call->count;
}

// The replies of topic_get and topic_read begin alike.
static sim_topic_t *s_take_bounds (sim_topics_t *self, const sim_topics_call_t *call,
                                   msgpack_cursor_t *cursor, protocol_topic_page_t *page)
{
    msgpack_cursor_array (cursor);
    sim_topic_t *topic = sim_topics_get (self, msgpack_cursor_uint (cursor));
    page->first = msgpack_cursor_uint (cursor);
    page->end = msgpack_cursor_uint (cursor);
    if (call->topic && call->request.read_mode != PROTOCOL_READ_STALE) {
        sim_topics_expect (self, topic == call->topic ? page->end >= call->end
                                                      : topic->id > call->topic->id);
    }
    sim_topics_expect (self, call->path != SIM_TOPICS_TRIMMED || page->first <= topic->trimmed);
    topic->end = page->end > topic->end ? page->end : topic->end;
    if (!self->newest[call->path] || self->newest[call->path]->id < topic->id) {
        self->newest[call->path] = topic;
    }
    return topic;
}

msgpack_cursor_t *sim_topics_next_result (msgpack_cursor_t *cursor)
{
    msgpack_cursor_array (cursor);
    msgpack_cursor_uint (cursor);
    return cursor;
}

// From the rest of a reply of topic_get. 0 if the client has no consumer.
static uint64_t s_take_position (msgpack_cursor_t *cursor, ptrdiff_t client)
{
    uint64_t position = 0;
    for (int i = 0; i < 3; i++) {
        msgpack_cursor_skip (cursor, 1);
    }
    for (uint32_t count = msgpack_cursor_array (cursor); count > 0; count--) {
        msgpack_cursor_array (cursor);
        const msgpack_slice_t name = msgpack_cursor_bytes (cursor);
        const uint64_t offset = msgpack_cursor_uint (cursor);
        msgpack_cursor_uint (cursor);
        position = name.bytes == 1 && name.data[0] == '0' + client ? offset : position;
    }
    for (int i = 0; i < 3; i++) {
        msgpack_cursor_skip (cursor, 0);
    }
    return position;
}

static void s_judge_transaction (sim_topics_t *self, const sim_topics_client_t *client,
                                 msgpack_cursor_t *cursor)
{
    const sim_topics_call_t *call = &client->call;
    const ptrdiff_t number = client - self->clients;
    protocol_topic_page_t page;
    msgpack_cursor_array (cursor);
    if (!msgpack_cursor_bool (cursor)) {
        sim_topics_expect (self, call->must_fail || call->path == SIM_TOPICS_REMOVED);
        sim_topics_refuse (self, call);
        return;
    }
    msgpack_cursor_array (cursor);
    sim_topic_t *topic = s_take_bounds (self, call, sim_topics_next_result (cursor), &page);
    const uint64_t position = s_take_position (cursor, number);
    const uint64_t offset = msgpack_cursor_uint (sim_topics_next_result (cursor));
    sim_topics_expect (self, position == topic->positions[number]);
    sim_topics_expect (self, offset == page.end);
    sim_topics_acknowledge (self, call, topic, offset);
    topic->positions[number] = call->number;
    self->transactions++;
}

static void s_judge_start (sim_topics_t *self, const sim_topics_call_t *call,
                           protocol_topic_page_t page, uint64_t previous_ms)
{
    const uint64_t count = page.end - page.first;
    const uint64_t distance = call->number < count ? call->number : count;
    const uint64_t offsets[] = {call->number, page.first + distance, page.end - distance};
    if (call->start == PROTOCOL_START_TIME) {
        sim_topics_expect (self, page.offset == page.first || previous_ms < call->number);
    } else {
        sim_topics_expect (self, page.offset == offsets[call->start]);
    }
}

uint64_t sim_topics_judge_message (sim_topics_t *self, sim_topic_t *topic, uint64_t offset,
                                   msgpack_cursor_t *cursor)
{
    msgpack_cursor_array (cursor);
    const uint64_t time_ms = msgpack_cursor_uint (cursor);
    const uint32_t elements = msgpack_cursor_array (cursor);
    const uint32_t serial = s_serial_of (self, msgpack_cursor_bytes (cursor));
    const size_t key = elements > 1 ? msgpack_cursor_bytes (cursor).bytes + 1 : 0;
    sim_message_t *message = &self->messages[serial];
    s_place (self, serial, topic, offset);
    sim_topics_expect (self, key == sim_topics_key (serial));
    sim_topics_expect (self, message->time_ms == 0 || message->time_ms == time_ms);
    message->time_ms = time_ms;
    return time_ms;
}

static void s_judge_read (sim_topics_t *self, sim_topics_client_t *client, uint32_t code,
                          msgpack_cursor_t *cursor)
{
    const sim_topics_call_t *call = &client->call;
    protocol_topic_page_t page;
    sim_topic_t *topic = s_take_bounds (self, call, cursor, &page);
    page.offset = msgpack_cursor_uint (cursor);
    const uint32_t count = msgpack_cursor_array (cursor);
    uint64_t previous_ms =
        page.offset ? self->messages[*s_slot (topic, page.offset - 1)].time_ms : 0;
    s_judge_start (self, call, page, previous_ms);
    sim_topics_expect (self, (code == DTKV_TRIMMED) == (page.offset < page.first));
    sim_topics_expect (self, (code == DTKV_BEYOND_END) == (page.offset > page.end));
    sim_topics_expect (self, (count > 0) == (code == 0 && page.offset < page.end));
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t time_ms = sim_topics_judge_message (self, topic, page.offset + i, cursor);
        sim_topics_expect (self, time_ms >= previous_ms);
        sim_topics_expect (self, call->start != PROTOCOL_START_TIME || time_ms >= call->number);
        previous_ms = time_ms;
    }
    client->read_to = code == DTKV_TRIMMED ? page.first : page.offset + count;
    self->totals->read += count;
}

static bool s_may_refuse (const sim_topics_call_t *call, uint32_t code)
{
    const bool may_be_gone = call->path == SIM_TOPICS_REMOVED;
    const bool is_stale = call->request.read_mode == PROTOCOL_READ_STALE;
    return (code == DTKV_NOT_FOUND && (may_be_gone || is_stale || call->must_fail)) ||
           (code == DTKV_BEYOND_END && may_be_gone) ||
           (code == DTKV_TOPIC_FULL && call->path != SIM_TOPICS_TRIMMED);
}

void sim_topics_judge (sim_topics_t *self, sim_topics_client_t *client,
                       const protocol_reply_t *reply)
{
    const sim_topics_call_t *call = &client->call;
    const uint32_t operation = call->request.operation;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply->body.data, reply->body.bytes);
    if (operation == PROTOCOL_TOPIC_READ && reply->code != DTKV_NOT_FOUND) {
        s_judge_read (self, client, reply->code, &cursor);
    } else if (s_may_refuse (call, reply->code)) {
        sim_topics_refuse (self, call);
    } else if (reply->code != DTKV_SUCCESS && reply->code != DTKV_SUCCESS_OVERWRITE) {
        sim_fail (self, "%s is answered with code %u", protocol_operation_name (operation),
                  reply->code);
    } else if (operation == PROTOCOL_PUBLISH) {
        sim_topics_acknowledge (self, call, call->topic, msgpack_cursor_uint (&cursor));
    } else if (operation == PROTOCOL_TRANSACTION) {
        s_judge_transaction (self, client, &cursor);
    } else if (operation == PROTOCOL_SESSION_OPEN) {
        msgpack_cursor_array (&cursor);
        *(client->session ? &client->short_session : &client->session) =
            msgpack_cursor_uint (&cursor);
        client->short_seq = 0;
        sim_topics_expect (self, reply->code == DTKV_SUCCESS);
    } else if (operation == PROTOCOL_INCREMENT) {
        msgpack_cursor_array (&cursor);
        const uint64_t count = msgpack_cursor_uint (&cursor);
        sim_topics_expect (self, count == self->transactions + 1);
    }
    sim_topics_expect (self, cursor.rc == 0);
}

void sim_topics_judge_gaps (sim_topics_t *self)
{
    for (sim_topic_t *topic = self->topics; topic < self->topics + self->topics_count; topic++) {
        for (uint64_t offset = 0; offset < topic->end; offset++) {
            if (*s_slot (topic, offset) == 0) {
                sim_fail (self, "no publish got offset %" PRIu64 " of topic %" PRIu64, offset,
                          topic->id);
            }
        }
    }
}
