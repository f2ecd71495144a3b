// Replays the feeds of sim_publishing, and compares the result with what clients saw in their sources.

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_hash.h"
#include "tests/sim/sim_publishing.h"

// The feeds are the topics `s.feed0` and so on, so they are inside the first source.
static const char *const s_sources[SIM_FEEDS] = {"s", "s.a", "s.b.a"};

typedef struct {
    uint64_t path;   // Its hash.
    uint64_t digest; // Of its path, kind and value.
} s_key_t;

typedef struct {
    uint64_t end;    // Of the feed.
    uint64_t index;  // Of the observation, or of the last message.
    uint64_t digest; // The sum for all keys.
} s_summary_t;

typedef struct {
    char text[512];
} s_text_t;

static s_text_t s_take_text (msgpack_cursor_t *body, const char *prefix)
{
    const msgpack_slice_t bytes = msgpack_cursor_bytes (body);
    s_text_t text;
    snprintf (text.text, sizeof text.text, "%s%.*s", prefix, (int) bytes.bytes,
              bytes.bytes ? (const char *) bytes.data : "");
    return text;
}

// The hash of a value, or 0 for nil.
static uint64_t s_take_value (msgpack_cursor_t *body)
{
    if (msgpack_cursor_take_nil (body)) {
        return 0;
    }
    const msgpack_slice_t value = msgpack_cursor_bytes (body);
    return value.bytes ? dt_hash64 (value.data, value.bytes, 0) : 1;
}

static s_key_t s_key (const char *path, const char *kind, uint64_t value)
{
    const uint64_t hash = dt_hash64 (path, strlen (path), 0);
    return (s_key_t){hash, dt_hash64 (kind, strlen (kind), hash + dt_hash_mix (value))};
}

static bool s_is_in (const char *path, const char *source)
{
    const size_t bytes = strlen (source);
    return strncmp (path, source, bytes) == 0 && (path[bytes] == 0 || path[bytes] == '.');
}

void sim_feeds_add (sim_publisher_t *self)
{
    for (int i = 0; i < SIM_FEEDS; i++) {
        dt_buffer_append (&self->run->feeds[i].replayed, &(s_summary_t){0}, sizeof (s_summary_t));
        sim_publishing_write (sim_publisher_begin (self, PROTOCOL_TOPIC_SET, NULL),
                              "['s.feed%d' 0 [] %d]", i, PROTOCOL_FLAG_PARENTS);
        sim_topics_await_answers (self->world);
        sim_publishing_write (sim_publisher_begin (self, PROTOCOL_TOPIC_SOURCE, NULL),
                              "['s.feed%d' '%s']", i, s_sources[i]);
        sim_topics_await_answers (self->world);
    }
}

// --- the sources ---------------------------------------------------------------------------------

static void s_take_listed (msgpack_cursor_t *body, s_summary_t summaries[SIM_FEEDS])
{
    msgpack_cursor_array (body);
    const s_text_t path = s_take_text (body, "s.");
    msgpack_cursor_array (body);
    const uint64_t flags = msgpack_cursor_uint (body);
    const char *kind = flags & DTKV_NODE_LOCK        ? "lock"
                       : flags & DTKV_NODE_DIRECTORY ? "directory"
                                                     : "key";
    const s_key_t key = s_key (path.text, kind, s_take_value (body));
    for (size_t i = 0; i < SIM_FEEDS && !(flags & DTKV_NODE_TOPIC); i++) {
        summaries[i].digest += s_is_in (path.text, s_sources[i]) ? key.digest : 0;
    }
}

static void s_observed (sim_publisher_t *self, const protocol_reply_t *reply,
                        msgpack_cursor_t *body)
{
    s_summary_t summaries[SIM_FEEDS];
    sim_topics_expect (self->world, reply->code == 0);
    msgpack_cursor_array (body);
    msgpack_cursor_bool (body);
    msgpack_cursor_array (body);
    for (size_t i = 0; i < SIM_FEEDS; i++) {
        msgpack_cursor_t topic = *sim_topics_next_result (body);
        msgpack_cursor_skip (body, MSGPACK_DEPTH_MAX);
        msgpack_cursor_array (&topic);
        msgpack_cursor_uint (&topic);
        msgpack_cursor_uint (&topic);
        summaries[i] = (s_summary_t){.end = msgpack_cursor_uint (&topic), .index = reply->index};
    }
    msgpack_cursor_array (sim_topics_next_result (body));
    for (uint32_t count = msgpack_cursor_array (body); count > 0; count--) {
        s_take_listed (body, summaries);
    }
    const bool is_last_page = msgpack_cursor_take_nil (body);
    sim_topics_expect (self->world, is_last_page);
    for (size_t i = 0; i < SIM_FEEDS; i++) {
        self->run->feeds[i].end = summaries[i].end;
        dt_buffer_append (&self->run->feeds[i].observed, &summaries[i], sizeof *summaries);
    }
}

void sim_feeds_observe (sim_publisher_t *self)
{
    dt_buffer_t *body = sim_publisher_begin (self, PROTOCOL_TRANSACTION, s_observed);
    sim_topics_use_session (self->client, 0);
    msgpack_write_array (body, 2);
    msgpack_write_array (body, 0);
    msgpack_write_array (body, SIM_FEEDS + 1);
    for (int i = 0; i < SIM_FEEDS; i++) {
        sim_publishing_write (body, "[%d ['s.feed%d']]", PROTOCOL_TOPIC_GET, i);
    }
    sim_publishing_write (body, "[%d ['s' %d]]", PROTOCOL_LIST, PROTOCOL_FLAG_RECURSIVE);
}

// --- the messages --------------------------------------------------------------------------------

static s_summary_t s_last (const sim_feed_t *feed)
{
    return ((const s_summary_t *) (const void *) (feed->replayed.data + feed->replayed.bytes))[-1];
}

// Returns the digest that the key had, or 0.
static uint64_t s_remove (sim_feed_t *feed, uint64_t path)
{
    s_key_t *keys = (void *) feed->keys.data;
    for (size_t i = 0, count = feed->keys.bytes / sizeof *keys; i < count; i++) {
        if (keys[i].path == path) {
            const uint64_t digest = keys[i].digest;
            keys[i] = keys[count - 1];
            feed->keys.bytes -= sizeof *keys;
            return digest;
        }
    }
    return 0;
}

static s_text_t s_take_header (msgpack_cursor_t *body, const char *name)
{
    if (strcmp (s_take_text (body, "").text, name) != 0) {
        msgpack_cursor_fail (body);
    }
    return s_take_text (body, "");
}

static void s_replay (sim_publisher_t *self, sim_feed_t *feed, msgpack_cursor_t *body)
{
    msgpack_cursor_array (body);
    const uint64_t value = s_take_value (body);
    const s_text_t path = s_take_text (body, "");
    const s_text_t change = s_take_header (body, "change");
    const s_key_t key = s_key (path.text, s_take_header (body, "kind").text, value);
    const uint64_t index = strtoull (s_take_header (body, "index").text, NULL, 10);
    const bool expires = strcmp (change.text, "expire") == 0;
    const bool removes = expires || strcmp (change.text, "remove") == 0;
    const uint64_t old = s_remove (feed, key.path);
    const s_summary_t last = s_last (feed);
    const s_summary_t next = {last.end + 1, index, last.digest - old + (removes ? 0 : key.digest)};
    if (!s_is_in (path.text, s_sources[self->subject]) || index < last.index ||
        (removes ? !old || value : strcmp (change.text, old ? "update" : "create") != 0)) {
        sim_fail (self->world, "the feed of %s cannot have `%s %s` at index %" PRIu64,
                  s_sources[self->subject], change.text, path.text, index);
    }
    if (!removes) {
        dt_buffer_append (&feed->keys, &key, sizeof key);
    }
    dt_buffer_append (&feed->replayed, &next, sizeof next);
    self->run->totals->changes++;
    self->run->totals->expiries += expires;
}

static void s_was_read (sim_publisher_t *self, const protocol_reply_t *reply,
                        msgpack_cursor_t *body)
{
    msgpack_cursor_array (body);
    for (int i = 0; i < 4; i++) {
        msgpack_cursor_uint (body);
    }
    const uint32_t count = msgpack_cursor_array (body);
    sim_topics_expect (self->world, reply->code == 0 && count > 0);
    for (uint32_t i = 0; i < count; i++) {
        msgpack_cursor_array (body);
        msgpack_cursor_uint (body);
        s_replay (self, &self->run->feeds[self->subject], body);
    }
}

static void s_compare (sim_publisher_t *self, const sim_feed_t *feed)
{
    const s_summary_t *replayed = (const void *) feed->replayed.data;
    const s_summary_t *observed = (const void *) feed->observed.data;
    const uint64_t end = s_last (feed).end;
    for (size_t i = 0; i < feed->observed.bytes / sizeof *observed; i++) {
        const s_summary_t seen = observed[i];
        if (seen.end > end || replayed[seen.end].digest != seen.digest ||
            replayed[seen.end].index > seen.index ||
            (seen.end < end && replayed[seen.end + 1].index <= seen.index)) {
            sim_fail (self->world, "the feed of %s differs from it at index %" PRIu64,
                      s_sources[self->subject], seen.index);
        }
        self->run->totals->comparisons++;
    }
}

void sim_feeds_check (sim_publisher_t *self)
{
    sim_feeds_observe (self);
    sim_topics_await_answers (self->world);
    for (self->subject = 0; self->subject < SIM_FEEDS; self->subject++) {
        const sim_feed_t *feed = &self->run->feeds[self->subject];
        while (sim_is_fine (self->world) && s_last (feed).end < feed->end) {
            sim_publishing_write (sim_publisher_begin (self, PROTOCOL_TOPIC_READ, s_was_read),
                                  "['s.feed%" PRIu64 "' 0 %" PRIu64 "]", self->subject,
                                  s_last (feed).end);
            sim_topics_await_answers (self->world);
        }
        s_compare (self, feed);
    }
}
