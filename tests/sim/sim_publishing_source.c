// The clients of sim_publishing that change the sources of its feeds. Most kinds of refusal can happen.

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim_publishing.h"

enum {
    PUT_FLAGS = PROTOCOL_FLAG_PARENTS | PROTOCOL_FLAG_CONVERT,
    MANY_KEYS = 80, // So many are removed without visiting them.
};

typedef struct {
    char text[16];
} s_path_t;

// `s.ab` only looks as if it were below the source `s.a`, and `o` is outside of all sources.
static s_path_t s_path (sim_publisher_t *self)
{
    static const char *const tops[] = {"s.a", "s.a", "s.b", "s.b.a", "s.ab", "o"};
    static const char *const rests[] = {"", "", ".a", ".b", ".c", ".a.a", ".a.b", ".b.a"};
    const char *top = tops[sim_publisher_below (self, sizeof tops / sizeof *tops)];
    s_path_t path;
    snprintf (path.text, sizeof path.text, "%s%s", top,
              rests[sim_publisher_below (self, sizeof rests / sizeof *rests)]);
    return path;
}

static uint32_t s_draw_operation (sim_publisher_t *self)
{
    static const uint32_t operations[] = {
        PROTOCOL_PUT,        PROTOCOL_PUT,          PROTOCOL_PUT_TEMP,   PROTOCOL_MKDIR,
        PROTOCOL_MKDIR_TEMP, PROTOCOL_PUT_ATTACHED, PROTOCOL_UPDATE_TTL, PROTOCOL_INCREMENT,
        PROTOCOL_BATCH_PUT,  PROTOCOL_MOVE,         PROTOCOL_MOVE,       PROTOCOL_RANGE_REMOVE,
        PROTOCOL_REMOVE,     PROTOCOL_REMOVE};
    return operations[sim_publisher_below (self, sizeof operations / sizeof *operations)];
}

// The last item often fails, which takes an atomic batch back.
static void s_write_batch (sim_publisher_t *self, const char *path, dt_buffer_t *body)
{
    const unsigned count = sim_publisher_below (self, 12) ? 2 : MANY_KEYS;
    msgpack_write_array (body, 2);
    msgpack_write_array (body, count + 1);
    for (unsigned i = 0; i < count; i++) {
        sim_publishing_write (body, "['%s.%u' '%" PRIu64 "']", path, i, self->client->short_seq);
    }
    sim_publishing_write (body, "['%s' '']", s_path (self).text);
    msgpack_write_uint (body, PUT_FLAGS | sim_publisher_below (self, 2) * PROTOCOL_FLAG_ATOMIC);
}

static void s_write_body (sim_publisher_t *self, uint32_t operation, dt_buffer_t *body)
{
    const s_path_t path = s_path (self);
    const unsigned number = 1 + sim_publisher_below (self, 1000);
    const unsigned flags = PUT_FLAGS | number % 2 * PROTOCOL_FLAG_OWNED;
    switch (operation) {
    case PROTOCOL_PUT:
        sim_publishing_write (body, "['%s' '%u' %d]", path.text, number,
                              number % 3 ? PUT_FLAGS : PROTOCOL_FLAG_KEEP_TTL);
        break;
    case PROTOCOL_PUT_TEMP:
        sim_publishing_write (body, "['%s' '%u' %u %u]", path.text, number, number, flags);
        break;
    case PROTOCOL_PUT_ATTACHED:
        sim_publishing_write (body, "['%s' '%u' %" PRIu64 " %d]", path.text, number,
                              self->client->short_session, PUT_FLAGS);
        break;
    case PROTOCOL_MKDIR_TEMP:
    case PROTOCOL_INCREMENT:
        sim_publishing_write (body, "['%s' %u %u]", path.text, number, flags);
        break;
    case PROTOCOL_UPDATE_TTL:
        sim_publishing_write (body, "['%s' %u]", path.text, number);
        break;
    case PROTOCOL_BATCH_PUT:
        s_write_batch (self, path.text, body);
        break;
    case PROTOCOL_MOVE:
        sim_publishing_write (body, "['%s' '%s' %d]", path.text, s_path (self).text,
                              PROTOCOL_FLAG_PARENTS);
        break;
    case PROTOCOL_RANGE_REMOVE:
        sim_publishing_write (body, "['%s' '1' %s]", path.text, number % 2 ? "'b'" : "nil");
        break;
    default:
        sim_publishing_write (body, "['%s' %d]", path.text, PUT_FLAGS | PROTOCOL_FLAG_RECURSIVE);
    }
}

static void s_changed (sim_publisher_t *self, const protocol_reply_t *reply, msgpack_cursor_t *body)
{
    sim_topics_expect (self->world, reply->code != DTKV_CLIENT_REQ_ERROR);
    if (self->client->call.request.operation == PROTOCOL_LOCK &&
        (reply->code == 0 || reply->code == DTKV_LOCK_BY_SELF)) {
        msgpack_cursor_array (body);
        self->token = msgpack_cursor_uint (body);
    }
}

static void s_transact (sim_publisher_t *self)
{
    const unsigned count = 2 + sim_publisher_below (self, 2);
    dt_buffer_t *body = sim_publisher_begin (self, PROTOCOL_TRANSACTION, s_changed);
    msgpack_write_array (body, 2);
    msgpack_write_array (body, 0);
    msgpack_write_array (body, count + 1);
    // A feed leaves out the consumers of a topic in its source.
    sim_publishing_write (body, "[%d ['s.feed0.reader' %s]]", PROTOCOL_POSITION_SET,
                          sim_publisher_below (self, 8) ? "0" : "nil");
    for (unsigned i = 0; i < count; i++) {
        const uint32_t operation = s_draw_operation (self);
        s_write_body (self, operation, sim_topics_write_pair (body, operation));
    }
}

void sim_feeds_change_source (sim_publisher_t *self)
{
    const unsigned percent = sim_publisher_below (self, 100);
    if (percent < 2) {
        sim_publishing_write (sim_publisher_begin (self, PROTOCOL_SESSION_CLOSE, s_changed),
                              "[%" PRIu64 "]", self->client->short_session);
        self->client->short_session = 0;
    } else if (percent < 12) {
        const unsigned ms = sim_publisher_below (self, 3) * 300;
        sim_publishing_write (sim_publisher_begin (self, PROTOCOL_LOCK, s_changed),
                              "['s.lock' %u 500 %u]", percent % 2, ms);
    } else if (percent < 20) {
        sim_publishing_write (
            sim_publisher_begin (self, percent < 17 ? PROTOCOL_UNLOCK : PROTOCOL_LOCK_RENEW,
                                 s_changed),
            percent < 17 ? "['s.lock' %" PRIu64 "]" : "['s.lock' %" PRIu64 " 400]", self->token);
    } else if (percent < 40) {
        s_transact (self);
    } else {
        const uint32_t operation = s_draw_operation (self);
        s_write_body (self, operation, sim_publisher_begin_write (self, operation, s_changed));
    }
    sim_topics_use_session (self->client, self->client->short_session);
}
