#include "tests/sim/sim_watcher.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_result.h"
#include "dtkv/core/watch/dtkv_watch.h"
#include "tests/watch/watch_judge.h"
#include "transport/protocol/protocol_operation.h"

#define MS(n) (INT64_C (1000000) * (n))

#define ANSWER_WITHIN_NS MS (1000)
#define SILENCE_NS       MS (3500) // an idle stream is told something every second
#define KEEPALIVE_NS     MS (5000)

enum { WATCHES_MAX = 6, REQUEST_MS = 500, CUT_OFF_MAX = 3, MILLION = 1000000 };

typedef struct {
    bool used;
    bool added;     // the node has it
    bool has_after; // it goes on from here
    uint64_t after; //
    watch_wanted_t wanted;
} s_watch_t;

// A watcher is at most one of: without a stream, waiting for an answer, at rest.
typedef struct {
    watch_judge_t *judge;
    s_watch_t watches[WATCHES_MAX];
    bool pieces;           // it has one watch, with that option, and a window below most entries
    uint32_t connection;   // counted up
    uint32_t node;         // whom it asks
    uint64_t open_id;      // of the request that opened the stream; 0: there is none
    uint64_t stream;       // 0: not open yet
    uint64_t asked_id;     // of the request an answer is due to; 0: none
    uint32_t asked;        // its operation
    uint32_t cut_off;      // pushes in a row that say that the node hears no leader
    uint32_t removing;     // the watch it asked to remove
    uint64_t ack_id;       // of the last watch_ack
    uint64_t seq;          // of the last push
    uint64_t acked;        //
    uint64_t acknowledged; // to anybody, before it asked
    bool stale;            // it asked without caring for that
    int64_t deadline_ns;   // of the answer
    int64_t heard_ns;      //
    int64_t acked_ns;      //
    int64_t slow_ns;       // it acknowledges nothing until then
    int64_t next_ns;       // when it acts
} s_watcher_t;

struct sim_watchers {
    sim_watchers_options_t options;
    dt_random_t random;
    s_watcher_t watchers[SIM_WATCHERS_MAX];
    uint64_t next_id; // of requests
    uint32_t next_watch;
    bool finishing;
    dt_buffer_t body, frame; // scratch
    sim_watchers_counters_t counters;
};

static bool s_chance (sim_watchers_t *self, uint32_t ppm)
{
    return !self->finishing && dt_random_chance (&self->random, ppm, MILLION);
}

static uint32_t s_number (const sim_watchers_t *self, const s_watcher_t *watcher)
{
    return self->options.first_number +
           (uint32_t) (watcher - self->watchers) * SIM_WATCHERS_NUMBERS +
           watcher->connection % SIM_WATCHERS_NUMBERS;
}

// --- requests ------------------------------------------------------------------------------------

static uint64_t s_send (sim_watchers_t *self, const s_watcher_t *watcher, uint32_t operation,
                        bool stale, sim_port_t *port)
{
    protocol_request_t request = {
        .id = ++self->next_id,
        .operation = operation,
        .group = self->options.group,
        .timeout_ms = REQUEST_MS,
        .body = {self->body.data, self->body.bytes},
        .read_mode = stale ? PROTOCOL_READ_STALE : PROTOCOL_READ_LINEARIZABLE,
    };
    dt_buffer_clear (&self->frame);
    protocol_header_write (&self->frame, s_number (self, watcher) + 1, 0, 0);
    protocol_request_write (&self->frame, &request);
    sim_port_push (port, s_number (self, watcher), self->frame.data, self->frame.bytes);
    return self->next_id;
}

static void s_ask (sim_watchers_t *self, s_watcher_t *watcher, uint32_t operation, int64_t now_ns,
                   sim_port_t *port)
{
    watcher->acknowledged = sim_check_acknowledged (self->options.check);
    watcher->stale = s_chance (self, 300000);
    watcher->deadline_ns = now_ns + ANSWER_WITHIN_NS;
    watcher->asked = operation;
    watcher->asked_id = s_send (self, watcher, operation, watcher->stale, port);
}

static void s_open (sim_watchers_t *self, s_watcher_t *watcher, int64_t now_ns, sim_port_t *port)
{
    watcher->connection++;
    watcher->cut_off = 0; // chance may lead to the same node again
    watcher->seq = watcher->acked = 0;
    watcher->heard_ns = watcher->acked_ns = now_ns;
    dt_buffer_clear (&self->body);
    msgpack_write_array (&self->body, 1);
    uint64_t window_bytes = dt_random_between (&self->random, 300, 100000);
    msgpack_write_uint (&self->body, watcher->pieces ? 1 + window_bytes % 300 : window_bytes);
    s_ask (self, watcher, PROTOCOL_WATCH_OPEN, now_ns, port);
    watcher->open_id = watcher->asked_id;
}

static void s_write_wanted (dt_buffer_t *body, const s_watch_t *watch)
{
    const watch_wanted_t *wanted = &watch->wanted;
    bool has_after = watch->has_after && !wanted->initial;
    msgpack_write_array (body, 3);
    msgpack_write_uint (body, wanted->id);
    msgpack_write_text (body, wanted->path);
    msgpack_write_map (body, 6 + has_after + wanted->pieces);
    msgpack_write_uint (body, 8); // moves: the watch keeps to its group, also above a mount point.
    msgpack_write_bool (body, true);
    if (wanted->pieces) {
        msgpack_write_uint (body, 9);
        msgpack_write_bool (body, true);
    }
    msgpack_write_uint (body, 1);
    msgpack_write_uint (body, wanted->depth);
    msgpack_write_uint (body, 2);
    msgpack_write_uint (body, wanted->latest);
    msgpack_write_uint (body, 4);
    msgpack_write_bool (body, wanted->initial);
    msgpack_write_uint (body, 5);
    msgpack_write_uint (body, wanted->filters);
    msgpack_write_uint (body, 6);
    msgpack_write_uint (body, wanted->falls_back);
    if (has_after) {
        msgpack_write_uint (body, 3);
        msgpack_write_uint (body, watch->after);
    }
}

// Add all that are not there.
static void s_add (sim_watchers_t *self, s_watcher_t *watcher, uint32_t count, int64_t now_ns,
                   sim_port_t *port)
{
    dt_buffer_clear (&self->body);
    msgpack_write_array (&self->body, 2);
    msgpack_write_uint (&self->body, watcher->stream);
    msgpack_write_array (&self->body, count);
    for (int i = 0; i < WATCHES_MAX; i++) {
        s_watch_t *watch = &watcher->watches[i];
        if (watch->used && !watch->added) {
            watch->wanted.id = ++self->next_watch;
            s_write_wanted (&self->body, watch);
        }
    }
    s_ask (self, watcher, PROTOCOL_WATCH_ADD, now_ns, port);
}

static void s_remove (sim_watchers_t *self, s_watcher_t *watcher, s_watch_t *watch, int64_t now_ns,
                      sim_port_t *port)
{
    dt_buffer_clear (&self->body);
    msgpack_write_array (&self->body, 2);
    msgpack_write_uint (&self->body, watcher->stream);
    msgpack_write_array (&self->body, 1);
    msgpack_write_uint (&self->body, watch->wanted.id);
    s_ask (self, watcher, PROTOCOL_WATCH_REMOVE, now_ns, port);
    watcher->removing = watch->wanted.id;
    watch->used = watch->added = false;
}

static void s_acknowledge (sim_watchers_t *self, s_watcher_t *watcher, int64_t now_ns,
                           sim_port_t *port)
{
    dt_buffer_clear (&self->body);
    msgpack_write_array (&self->body, 2);
    msgpack_write_uint (&self->body, watcher->stream);
    msgpack_write_uint (&self->body, watcher->seq);
    watcher->acked = watcher->seq;
    watcher->acked_ns = now_ns;
    watcher->ack_id = s_send (self, watcher, PROTOCOL_WATCH_ACK, true, port);
}

// --- what is wanted ------------------------------------------------------------------------------

static void s_draw_watch (sim_watchers_t *self, s_watch_t *watch)
{
    static const char *const others[] = {"", "", "lock-0", "counter", "nobody.here"};
    static const uint32_t filters[] = {0, 0, 0, 8, 8, 4, 1, 2, 12};
    *watch = (s_watch_t){.used = true};
    watch_wanted_t *wanted = &watch->wanted;
    uint64_t depth = dt_random_below (&self->random, 4);
    int bytes = 0;
    for (uint64_t i = 0; i < depth; i++) {
        bytes += snprintf (wanted->path + bytes, sizeof wanted->path - (size_t) bytes, "%sn%u",
                           i ? "." : "",
                           (unsigned) dt_random_below (&self->random, self->options.names));
    }
    if (depth == 0) {
        snprintf (wanted->path, sizeof wanted->path, "%s",
                  others[dt_random_below (&self->random, 5)]);
    }
    wanted->depth = (uint32_t) dt_random_below (&self->random, 3);
    wanted->filters = filters[dt_random_below (&self->random, sizeof filters / sizeof *filters)];
    wanted->latest = dt_random_chance (&self->random, 1, 4);
    wanted->falls_back = dt_random_chance (&self->random, 1, 3);
    wanted->initial = dt_random_chance (&self->random, 1, 3);
    watch->has_after = dt_random_chance (&self->random, 1, 3);
    uint64_t applied = sim_check_applied (self->options.check);
    watch->after = dt_random_below (&self->random, applied + 1);
}

// It goes on where it was; or with its state, if that was not complete.
static void s_note_place (const s_watcher_t *watcher, s_watch_t *watch)
{
    watch_standing_t standing = watch_judge_standing (watcher->judge, watch->wanted.id);
    if (watch->added && (standing == WATCH_LIVE || standing == WATCH_ENDED)) {
        watch->has_after = true;
        watch->after = watch_judge_resume (watcher->judge, watch->wanted.id);
        watch->wanted.initial = false;
    } else if (watch->added) {
        watch->wanted.initial = true;
    }
    watch->added = false;
}

static void s_disconnect (s_watcher_t *watcher)
{
    for (int i = 0; i < WATCHES_MAX; i++) {
        s_note_place (watcher, &watcher->watches[i]);
    }
    watcher->open_id = watcher->stream = watcher->asked_id = watcher->ack_id = 0;
    watcher->node = UINT32_MAX;
}

// --- acting --------------------------------------------------------------------------------------

// Watches the node ended are added again. How many are to be added.
static uint32_t s_missing (sim_watchers_t *self, s_watcher_t *watcher)
{
    uint32_t count = 0;
    for (int i = 0; i < WATCHES_MAX; i++) {
        s_watch_t *watch = &watcher->watches[i];
        if (watch->added &&
            watch_judge_standing (watcher->judge, watch->wanted.id) == WATCH_ENDED) {
            s_note_place (watcher, watch);
            watch_judge_removed (watcher->judge, watch->wanted.id);
            self->counters.lagged++;
        }
        count += watch->used && !watch->added;
    }
    return count;
}

static bool s_wants_nothing (const s_watcher_t *watcher)
{
    for (int i = 0; i < WATCHES_MAX; i++) {
        if (watcher->watches[i].used) {
            return false;
        }
    }
    return true;
}

static void s_use_stream (sim_watchers_t *self, s_watcher_t *watcher, int64_t now_ns,
                          sim_port_t *port)
{
    uint64_t place = dt_random_below (&self->random, WATCHES_MAX);
    s_watch_t *watch = &watcher->watches[watcher->pieces ? 0 : place];
    // A stream is told how far the node is only from its first watch on.
    if (!watch->used && (s_chance (self, 300000) || (self->finishing && s_wants_nothing (watcher)))) {
        s_draw_watch (self, watch);
        if (watcher->pieces) { // Few entries make several changes to a part of the tree.
            watch->wanted.pieces = true;
            watch->wanted.path[0] = 0;
            watch->wanted.depth = 2;
        }
    }
    uint32_t missing = s_missing (self, watcher);
    if (missing) {
        s_add (self, watcher, missing, now_ns, port);
    } else if (watch->used && s_chance (self, 30000)) {
        s_remove (self, watcher, watch, now_ns, port);
    } else if (s_chance (self, 30000)) {
        watcher->slow_ns = now_ns + (int64_t) dt_random_below (&self->random, MS (5000));
    }
}

static void s_act (sim_watchers_t *self, s_watcher_t *watcher, int64_t now_ns,
                   sim_port_t *const *ports, uint32_t ports_count)
{
    watcher->next_ns = now_ns + 1000 +
                       (int64_t) dt_random_below (&self->random, (uint64_t) self->options.pause_ns);
    bool slow = watcher->slow_ns > now_ns && !self->finishing;
    bool silent = watcher->asked_id ? watcher->deadline_ns <= now_ns
                                    : !slow && watcher->heard_ns + SILENCE_NS <= now_ns;
    if (watcher->open_id && (silent || s_chance (self, 10000))) {
        s_disconnect (watcher);
    }
    if (watcher->node >= ports_count || (!watcher->open_id && !ports[watcher->node])) {
        watcher->node = (uint32_t) dt_random_below (&self->random, ports_count);
    }
    sim_port_t *port = ports[watcher->node];
    if (!port) {
        return;
    }
    if (watcher->pieces && watcher->acked < watcher->seq && !slow) {
        watcher->next_ns = now_ns + MS (1); // It needs a round trip for almost every change.
    }
    if (!watcher->open_id) {
        s_open (self, watcher, now_ns, port);
    } else if (watcher->stream) {
        if (!watcher->asked_id) {
            s_use_stream (self, watcher, now_ns, port);
        }
        if (!slow &&
            (watcher->acked < watcher->seq || watcher->acked_ns + KEEPALIVE_NS <= now_ns)) {
            s_acknowledge (self, watcher, now_ns, port);
        }
    }
}

void sim_watchers_act (sim_watchers_t *self, int64_t now_ns, sim_port_t *const *ports,
                       uint32_t ports_count)
{
    for (uint32_t i = 0; i < self->options.count; i++) {
        if (self->watchers[i].next_ns <= now_ns) {
            s_act (self, &self->watchers[i], now_ns, ports, ports_count);
        }
    }
}

int64_t sim_watchers_next_ns (const sim_watchers_t *self)
{
    int64_t next = INT64_MAX;
    for (uint32_t i = 0; i < self->options.count; i++) {
        next = self->watchers[i].next_ns < next ? self->watchers[i].next_ns : next;
    }
    return next;
}

// --- replies -------------------------------------------------------------------------------------

static void s_on_opened (sim_watchers_t *self, s_watcher_t *watcher, msgpack_cursor_t *cursor)
{
    msgpack_cursor_array (cursor);
    msgpack_cursor_uint (cursor);
    watcher->stream = msgpack_cursor_uint (cursor);
    watch_judge_opened (watcher->judge);
    self->counters.streams++;
}

static void s_on_added_one (sim_watchers_t *self, s_watcher_t *watcher, s_watch_t *watch,
                            uint64_t code, uint64_t index)
{
    if (code == DTKV_SUCCESS) {
        watch->added = true;
        self->counters.watches++;
        self->counters.resumed += watch->has_after && !watch->wanted.initial;
        watch_judge_added (watcher->judge, &watch->wanted, watch->has_after ? watch->after : index);
    } else if (code == DTKV_COMPACTED && watch->has_after && watch->after < index) {
        watch->wanted.initial = true; // begin anew
        self->counters.lagged++;
    } else {
        sim_check_fail (self->options.check, "watch_add of '%s' after %llu gives code %llu at index %llu",
                        watch->wanted.path, (unsigned long long) watch->after,
                        (unsigned long long) code, (unsigned long long) index);
    }
}

static void s_on_added (sim_watchers_t *self, s_watcher_t *watcher, msgpack_cursor_t *cursor,
                        uint64_t index)
{
    for (uint32_t left = msgpack_cursor_array (cursor); left; left--) {
        uint32_t elements = msgpack_cursor_array (cursor);
        uint64_t id = msgpack_cursor_uint (cursor);
        uint64_t code = msgpack_cursor_uint (cursor);
        for (; elements > 2 && cursor->rc == 0; elements--) { // where the history begins
            msgpack_cursor_skip (cursor, 1);
        }
        for (int i = 0; i < WATCHES_MAX; i++) {
            s_watch_t *watch = &watcher->watches[i];
            if (watch->used && !watch->added && watch->wanted.id == id) {
                s_on_added_one (self, watcher, watch, code, index);
            }
        }
    }
}

static void s_on_answer (sim_watchers_t *self, s_watcher_t *watcher, const protocol_reply_t *reply)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply->body.data, reply->body.bytes);
    watcher->asked_id = 0;
    if (reply->code != DTKV_SUCCESS) {
        // Refused, or the node knows no such stream: it lives another life.
        s_disconnect (watcher);
        return;
    }
    if (!watcher->stale && reply->index < watcher->acknowledged) {
        sim_check_fail (self->options.check, "a watch begins at %llu; %llu was acknowledged before",
                        (unsigned long long) reply->index,
                        (unsigned long long) watcher->acknowledged);
    }
    if (watcher->asked == PROTOCOL_WATCH_OPEN) {
        s_on_opened (self, watcher, &cursor);
    } else if (watcher->asked == PROTOCOL_WATCH_ADD) {
        s_on_added (self, watcher, &cursor, reply->index);
    } else {
        watch_judge_removed (watcher->judge, watcher->removing);
    }
}

static void s_on_push (sim_watchers_t *self, s_watcher_t *watcher, const protocol_reply_t *reply)
{
    if (s_chance (self, 2000)) {
        self->counters.lost++; // the next one will show it
        return;
    }
    uint64_t told = watch_judge_told (watcher->judge);
    bool follows = reply->code == 0 && watch_judge_push (watcher->judge, reply->index,
                                                         reply->body.data, reply->body.bytes);
    watcher->seq += follows;
    // A node that hears no leader for a while may never hear of what happens.
    bool cut_off = follows && reply->body.data[1] == DTKV_PUSH_CUT_OFF;
    self->counters.pieces += follows && reply->body.data[1] == DTKV_PUSH_EVENTS_MORE;
    watcher->cut_off = cut_off ? watcher->cut_off + 1 : 0;
    self->counters.told += watch_judge_told (watcher->judge) - told;
    const char *failure = watch_judge_failure (watcher->judge);
    if (failure) {
        sim_check_fail (self->options.check, "watcher %u at node %u: %s",
                        (unsigned) (watcher - self->watchers), watcher->node + 1, failure);
    }
    if (!follows || watcher->cut_off >= CUT_OFF_MAX) {
        s_disconnect (watcher);
    }
}

static void s_on_reply (sim_watchers_t *self, s_watcher_t *watcher, const protocol_reply_t *reply)
{
    if (reply->id == watcher->asked_id) {
        s_on_answer (self, watcher, reply);
    } else if (reply->id == watcher->open_id) {
        s_on_push (self, watcher, reply);
    } else if (reply->id == watcher->ack_id &&
               (reply->code == DTKV_WATCH_UNKNOWN || reply->code == -DT_ERR_UNKNOWN_GROUP)) {
        s_disconnect (watcher);
    } else if (reply->id == watcher->ack_id && reply->code != DTKV_SUCCESS) {
        watcher->acked = 0; // once more
    }
}

void sim_watchers_take (sim_watchers_t *self, int64_t now_ns, uint32_t client, const uint8_t *data,
                        size_t bytes)
{
    uint32_t place = (client - self->options.first_number) / SIM_WATCHERS_NUMBERS;
    if (client < self->options.first_number || place >= self->options.count) {
        return;
    }
    s_watcher_t *watcher = &self->watchers[place];
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    protocol_reply_t reply;
    while (client == s_number (self, watcher) && watcher->open_id &&
           protocol_reply_next (&cursor, &reply) == 1) {
        watcher->heard_ns = now_ns;
        s_on_reply (self, watcher, &reply);
    }
}

// --- the end -------------------------------------------------------------------------------------

void sim_watchers_finish (sim_watchers_t *self)
{
    self->finishing = true;
}

bool sim_watchers_finished (const sim_watchers_t *self)
{
    const watch_truth_t *truth = sim_check_truth (self->options.check);
    uint64_t last = truth->count ? truth->changes[truth->count - 1].index : 0;
    for (uint32_t i = 0; i < self->options.count; i++) {
        const s_watcher_t *watcher = &self->watchers[i];
        if (!watcher->stream || watch_judge_bookmark (watcher->judge) < last) {
            return false;
        }
        for (int k = 0; k < WATCHES_MAX; k++) {
            const s_watch_t *watch = &watcher->watches[k];
            if (watch->used &&
                (!watch->added ||
                 watch_judge_standing (watcher->judge, watch->wanted.id) != WATCH_LIVE)) {
                return false;
            }
        }
    }
    return true;
}

void sim_watchers_add_counters (const sim_watchers_t *self, sim_watchers_counters_t *totals)
{
    const uint64_t *counts = (const uint64_t *) &self->counters;
    for (size_t i = 0; i < sizeof *totals / sizeof *counts; i++) {
        ((uint64_t *) totals)[i] += counts[i];
    }
}

void sim_watchers_print (const sim_watchers_counters_t *totals)
{
    printf ("streams %" PRIu64 ", watches %" PRIu64 ", resumed %" PRIu64 ", told %" PRIu64
            ", lagged %" PRIu64 ", pushes lost %" PRIu64 ", pieces of entries %" PRIu64 "\n",
            totals->streams, totals->watches, totals->resumed, totals->told, totals->lagged,
            totals->lost, totals->pieces);
}

sim_watchers_options_t sim_watchers_draw (uint64_t seed, dtkv_store_options_t *store)
{
    dt_random_t random;
    dt_random_init_stream (&random, seed, "who watches");
    bool watched = dt_random_chance (&random, 1, 2);
    store->history_bytes_max = watched ? dt_random_between (&random, 70000, 1000000) : 0;
    return (sim_watchers_options_t){
        .seed = seed,
        .count = watched ? (uint32_t) dt_random_between (&random, 1, SIM_WATCHERS_MAX) : 0,
        .names = (uint32_t) dt_random_between (&random, 1, 5),
        .pause_ns = (int64_t) dt_random_between (&random, MS (5), MS (300)),
    };
}

sim_watchers_t *sim_watchers_new (const sim_watchers_options_t *options)
{
    dt_assert (options->count <= SIM_WATCHERS_MAX);
    sim_watchers_t *self = dt_zalloc (1, sizeof *self);
    self->options = *options;
    dt_random_init_stream (&self->random, options->seed, "watchers");
    for (uint32_t i = 0; i < options->count; i++) {
        self->watchers[i].judge = watch_judge_new (sim_check_truth (options->check));
        self->watchers[i].pieces = i == 0 && options->seed % 2 == 0;
    }
    return self;
}

void sim_watchers_destroy (sim_watchers_t **self_p)
{
    sim_watchers_t *self = *self_p;
    *self_p = NULL;
    for (uint32_t i = 0; i < self->options.count; i++) {
        watch_judge_destroy (&self->watchers[i].judge);
    }
    dt_buffer_deinit (&self->body);
    dt_buffer_deinit (&self->frame);
    free (self);
}
