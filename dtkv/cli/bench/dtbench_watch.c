// Watchers on connections of their own: a put, and the time until all of them know of it.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cli/bench/dtbench_dealers.h"
#include "dtkv/cli/bench/dtbench_process.h"
#include "dtkv/cli/bench/dtbench_work.h"
#include "dtkv/core/watch/dtkv_watch.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_request.h"

// Requests of a watcher; pushes come under the first one's.
enum { ID_OPEN = 1, ID_ADD, ID_ACK };

// What a watcher takes before it says so. The node sends 256 pushes and 1 MiB ahead.
enum { ACK_PUSHES = 64, ACK_BYTES = 256 * 1024 };

static const char s_path[] = "benchmark-watch.watched";

typedef struct {
    uint64_t stream;
    uint64_t acked; // push that was acknowledged last
    uint64_t bytes; // taken since
    uint64_t heard; // round of the last change
} watcher_t;

typedef struct {
    dtbench_worker_t *worker;
    dtbench_dealers_t dealers; // the last is the writer's
    watcher_t *watchers;
    uint32_t count;    // of watchers
    uint32_t ready;    // of them, whose watch is there
    uint32_t heard;    // of them, who know of the round's put
    uint64_t round;    // number of the put under way
    uint64_t start_ns; // of it
    uint64_t index;    // of its entry, as whoever spoke first said; 0: nobody did
    bool answered;     // the put was
    bool ended;        // no further round is wanted
    dt_buffer_t body;  // of the request being written
    dt_buffer_t frame; //
} watch_t;

static void s_send (watch_t *self, uint32_t dealer, uint64_t id, uint32_t operation)
{
    protocol_request_t request = {
        .id = id,
        .operation = operation,
        .group = self->worker->options->group,
        .timeout_ms = self->worker->options->timeout_ms,
        .body = {self->body.data, self->body.bytes},
        .read_mode =
            operation == PROTOCOL_WATCH_ACK ? PROTOCOL_READ_STALE : PROTOCOL_READ_LINEARIZABLE,
    };
    protocol_request_write (&self->frame, &request);
    dtbench_dealers_send (&self->dealers, dealer, self->frame.data, self->frame.bytes);
    dt_buffer_clear (&self->body);
    dt_buffer_clear (&self->frame);
}

static void s_fail (watch_t *self, int code)
{
    self->worker->failures[code]++;
    self->ended = true;
}

static void s_put (watch_t *self)
{
    const dtbench_options_t *options = self->worker->options;
    self->round++;
    self->heard = 0;
    self->index = 0;
    self->answered = false;
    self->start_ns = dtbench_now_ns ();
    dtbench_fill_value (options, (uint32_t) self->round, self->worker->value);
    msgpack_write_array (&self->body, 3);
    msgpack_write_text (&self->body, s_path);
    msgpack_write_bin (&self->body, self->worker->value, options->value_bytes);
    msgpack_write_uint (&self->body, PROTOCOL_FLAG_PARENTS);
    s_send (self, self->count, self->round, PROTOCOL_PUT);
}

// Everybody speaks of the same entry.
static bool s_is_same (watch_t *self, uint64_t index)
{
    self->index = self->index ? self->index : index;
    return self->index == index;
}

static void s_look (watch_t *self)
{
    if (!self->answered || self->heard < self->count) {
        return;
    }
    dtbench_count (self->worker, DT_SUCCESS, self->start_ns, dtbench_now_ns ());
    if (atomic_load_explicit (self->worker->phase, memory_order_relaxed) == DTBENCH_STOP) {
        self->ended = true;
    } else {
        s_put (self);
    }
}

static void s_acknowledge (watch_t *self, uint32_t number, uint64_t seq, size_t bytes)
{
    watcher_t *watcher = &self->watchers[number];
    watcher->bytes += bytes;
    if (seq - watcher->acked < ACK_PUSHES && watcher->bytes < ACK_BYTES) {
        return;
    }
    watcher->acked = seq;
    watcher->bytes = 0;
    msgpack_write_array (&self->body, 2);
    msgpack_write_uint (&self->body, watcher->stream);
    msgpack_write_uint (&self->body, seq);
    s_send (self, number, ID_ACK, PROTOCOL_WATCH_ACK);
}

static void s_on_push (watch_t *self, uint32_t number, msgpack_cursor_t *cursor, size_t bytes)
{
    watcher_t *watcher = &self->watchers[number];
    uint64_t kind = msgpack_cursor_uint (cursor);
    uint64_t seq = msgpack_cursor_uint (cursor);
    uint32_t items = msgpack_cursor_array (cursor);
    if (kind == DTKV_PUSH_EVENTS) {
        msgpack_cursor_array (cursor);
        msgpack_cursor_uint (cursor);
        uint64_t index = msgpack_cursor_uint (cursor);
        if (cursor->rc != 0 || items != 1 || watcher->heard == self->round ||
            !s_is_same (self, index)) {
            s_fail (self, DTBENCH_CODE_WRONG_VALUE);
            return;
        }
        watcher->heard = self->round;
        self->heard++;
    } else if (kind != DTKV_PUSH_PROGRESS) {
        s_fail (self, DTBENCH_CODE_WRONG_VALUE);
        return;
    }
    s_acknowledge (self, number, seq, bytes);
    s_look (self);
}

static void s_watch (watch_t *self, uint32_t number, uint64_t stream)
{
    self->watchers[number].stream = stream;
    msgpack_write_array (&self->body, 2);
    msgpack_write_uint (&self->body, stream);
    msgpack_write_array (&self->body, 1);
    msgpack_write_array (&self->body, 2);
    msgpack_write_uint (&self->body, 1);
    msgpack_write_text (&self->body, s_path);
    s_send (self, number, ID_ADD, PROTOCOL_WATCH_ADD);
}

// [ [ watch, code ] ]
static void s_on_added (watch_t *self, msgpack_cursor_t *cursor)
{
    msgpack_cursor_array (cursor);
    msgpack_cursor_uint (cursor);
    uint64_t code = msgpack_cursor_uint (cursor);
    if (cursor->rc != 0 || code != DT_SUCCESS) {
        s_fail (self, cursor->rc ? DTBENCH_CODE_WRONG_VALUE : (int) (code % DTBENCH_CODES));
    } else if (++self->ready == self->count) {
        s_put (self);
    }
}

static void s_on_reply (void *argument, uint32_t dealer, const protocol_reply_t *reply)
{
    watch_t *self = argument;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply->body.data, reply->body.bytes);
    if (!dt_code_is_success ((int) reply->code)) {
        s_fail (self, (int) (reply->code % DTBENCH_CODES));
    } else if (dealer == self->count) {
        self->answered = s_is_same (self, reply->index);
        if (!self->answered) {
            s_fail (self, DTBENCH_CODE_WRONG_VALUE);
        }
        s_look (self);
    } else if (reply->id != ID_ACK) {
        msgpack_cursor_array (&cursor);
        if (reply->id == ID_ADD) {
            s_on_added (self, &cursor);
        } else if (self->watchers[dealer].stream == 0) {
            msgpack_cursor_uint (&cursor);
            s_watch (self, dealer, msgpack_cursor_uint (&cursor));
        } else {
            s_on_push (self, dealer, &cursor, reply->body.bytes);
        }
    }
}

void dtbench_watch_run (dtbench_worker_t *worker)
{
    const dtbench_options_t *options = worker->options;
    watch_t self = {.worker = worker, .count = options->connections};
    dtbench_dealers_open (&self.dealers, options, self.count + 1);
    self.watchers = dt_zalloc (self.count, sizeof *self.watchers);
    for (uint32_t i = 0; i < self.count; i++) {
        msgpack_write_nil (&self.body);
        s_send (&self, i, ID_OPEN, PROTOCOL_WATCH_OPEN);
    }
    int wait_ms = (int) options->timeout_ms + 1000;
    self.start_ns = dtbench_now_ns ();
    while (!self.ended) {
        int malformed = dtbench_dealers_take (&self.dealers, wait_ms, s_on_reply, &self);
        // Idle streams are heard, too.
        if (malformed < 0 || dtbench_now_ns () - self.start_ns > (uint64_t) wait_ms * 1000000) {
            s_fail (&self, DT_TIMEOUT);
        } else if (malformed > 0) {
            s_fail (&self, DT_MALFORMED);
        }
    }
    dtbench_dealers_close (&self.dealers);
    dt_buffer_deinit (&self.body);
    dt_buffer_deinit (&self.frame);
    free (self.watchers);
}
