// event_bench - what a node does by itself: changes sent to watchers, temporary nodes that end.
//
// usage: event_bench watch [options]    from a write until everybody who watches its node has it
//        event_bench expire [options]   writes while many temporary nodes end at the same time
//
//   --endpoint E       of a node alone, or of the leader (tcp://127.0.0.1:9332)
//   --connections N    watchers' connections (100)
//   --watches N        watches of each, all of one path (100)
//   --writes N         measured, one after the other (200)
//   --nodes N          temporary nodes (100000)
//   --rate N           other writes a second (1000)
//
// One thread with plain DEALERs; every reply and push is checked. Exit code: 0, 1 if something is
// wrong with them, 2 for wrong usage.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zmq.h>

#include "base/dt_histogram.h"
#include "base/dt_memory.h"
#include "dtkv/cli/bench/dtbench_dealers.h"
#include "dtkv/cli/bench/dtbench_process.h"
#include "dtkv/cli/bench/dtbench_work.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_result.h"
#include "dtkv/core/watch/dtkv_watch.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_reply.h"
#include "transport/protocol/protocol_request.h"

enum { TIMEOUT_MS = 10000, FRAME_REQUESTS = 1000, SPREAD_MS = 6000, QUIET_MS = 500 };

typedef struct {
    const char *endpoint;
    uint32_t connections;
    uint32_t watches;
    uint32_t writes;
    uint32_t nodes;
    uint32_t rate;
} s_options_t;

typedef struct {
    const s_options_t *options;
    void *context;
    dt_buffer_t body, frame; // being written
    uint64_t next_id;
} s_bench_t;

static void s_fail (const char *what, uint64_t number)
{
    fprintf (stderr, "event_bench: %s (%llu)\n", what, (unsigned long long) number);
    exit (1);
}

// --- requests ------------------------------------------------------------------------------------

// Add the request whose body was written to the frame.
static uint64_t s_add (s_bench_t *self, uint32_t operation, bool stale)
{
    protocol_request_t request = {
        .id = ++self->next_id,
        .operation = operation,
        .timeout_ms = TIMEOUT_MS,
        .body = {self->body.data, self->body.bytes},
        .read_mode = stale ? PROTOCOL_READ_STALE : PROTOCOL_READ_LINEARIZABLE,
    };
    protocol_request_write (&self->frame, &request);
    dt_buffer_clear (&self->body);
    return self->next_id;
}

static void s_send (s_bench_t *self, void *dealer)
{
    if (zmq_send (dealer, self->frame.data, self->frame.bytes, 0) < 0) {
        s_fail (zmq_strerror (zmq_errno ()), 0);
    }
    dt_buffer_clear (&self->frame);
}

typedef void (s_reply_fn) (void *argument, const protocol_reply_t *reply);

// Take what has come; false: nothing had.
static bool s_receive (void *dealer, int flags, s_reply_fn *fn, void *argument)
{
    zmq_msg_t message;
    zmq_msg_init (&message);
    if (zmq_msg_recv (&message, dealer, flags) < 0) {
        zmq_msg_close (&message);
        return false;
    }
    msgpack_cursor_t cursor;
    protocol_reply_t reply;
    msgpack_cursor_init (&cursor, zmq_msg_data (&message), zmq_msg_size (&message));
    int rc;
    while ((rc = protocol_reply_next (&cursor, &reply)) == 1) {
        fn (argument, &reply);
    }
    if (rc != 0) {
        s_fail ("the node sent a malformed reply frame", 0);
    }
    zmq_msg_close (&message);
    return true;
}

typedef struct {
    uint64_t id;     // waited for
    bool came;       //
    uint64_t index;  //
    uint64_t number; // second element of the body
} s_answer_t;

static void s_on_answer (void *argument, const protocol_reply_t *reply)
{
    s_answer_t *answer = argument;
    if (reply->id != answer->id) {
        return;
    }
    if (reply->code != DTKV_SUCCESS && reply->code != DTKV_SUCCESS_OVERWRITE &&
        reply->code != DTKV_DIR_EXISTS) {
        s_fail ("a request was refused with code", reply->code);
    }
    answer->came = true;
    answer->index = reply->index;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply->body.data, reply->body.bytes);
    if (msgpack_cursor_kind (&cursor) == MSGPACK_KIND_ARRAY && msgpack_cursor_array (&cursor) > 1 &&
        msgpack_cursor_kind (&cursor) == MSGPACK_KIND_UINT) {
        msgpack_cursor_uint (&cursor);
        answer->number = msgpack_cursor_uint (&cursor);
    }
}

// Ask one thing and wait for its answer.
static s_answer_t s_ask (s_bench_t *self, void *dealer, uint32_t operation)
{
    s_answer_t answer = {.id = s_add (self, operation, false)};
    s_send (self, dealer);
    while (!answer.came) {
        if (!s_receive (dealer, 0, s_on_answer, &answer)) {
            s_fail ("no answer", answer.id);
        }
    }
    return answer;
}

static void *s_connect (s_bench_t *self)
{
    void *dealer = dtbench_dealer_new (self->context, self->options->endpoint, NULL);
    int wait_ms = TIMEOUT_MS;
    zmq_setsockopt (dealer, ZMQ_RCVTIMEO, &wait_ms, sizeof wait_ms);
    return dealer;
}

static void s_write_put (s_bench_t *self, const char *path, uint64_t number)
{
    uint8_t value[256] = {0};
    memcpy (value, &number, sizeof number);
    msgpack_write_array (&self->body, 3);
    msgpack_write_text (&self->body, path);
    msgpack_write_bin (&self->body, value, sizeof value);
    msgpack_write_uint (&self->body, PROTOCOL_FLAG_PARENTS);
}

static void s_print (const char *name, const dt_histogram_t *times)
{
    printf ("%-36s p50 %8.2f ms  p99 %8.2f ms  max %8.2f ms  of %llu\n", name,
            (double) dt_histogram_quantile (times, 0.5) / 1e6,
            (double) dt_histogram_quantile (times, 0.99) / 1e6, (double) times->max / 1e6,
            (unsigned long long) dt_histogram_count (times));
}

// --- watch ---------------------------------------------------------------------------------------

typedef struct {
    uint64_t begun_ns; // the write that is on its way
    uint64_t index;    // its entry, as the first change says
    uint64_t items;    // changes that came
    uint64_t seq;      // of the push taken last
    dt_histogram_t *times;
} s_round_t;

static void s_on_push (void *argument, const protocol_reply_t *reply)
{
    s_round_t *round = argument;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply->body.data, reply->body.bytes);
    if (msgpack_cursor_kind (&cursor) != MSGPACK_KIND_ARRAY) {
        return; // of a watch_ack
    }
    msgpack_cursor_array (&cursor);
    uint64_t kind = msgpack_cursor_uint (&cursor);
    round->seq = msgpack_cursor_uint (&cursor);
    uint32_t count = msgpack_cursor_array (&cursor);
    if (reply->code != 0 || (kind != DTKV_PUSH_EVENTS && kind != DTKV_PUSH_PROGRESS)) {
        s_fail ("received a push message of an unexpected kind", kind);
    }
    uint64_t took_ns = dtbench_now_ns () - round->begun_ns;
    for (uint32_t i = 0; i < count; i++) {
        msgpack_slice_t item = msgpack_cursor_object (&cursor, 4);
        msgpack_cursor_t inside;
        msgpack_cursor_init (&inside, item.data, item.bytes);
        msgpack_cursor_array (&inside);
        msgpack_cursor_uint (&inside);
        uint64_t index = msgpack_cursor_uint (&inside);
        round->index = round->index ? round->index : index;
        if (index != round->index) {
            s_fail ("a watch reported an unexpected write; its index", index);
        }
        dt_histogram_add (round->times, took_ns);
        round->items++;
    }
}

static void s_acknowledge (s_bench_t *self, void *dealer, uint64_t stream, uint64_t seq)
{
    msgpack_write_array (&self->body, 2);
    msgpack_write_uint (&self->body, stream);
    msgpack_write_uint (&self->body, seq);
    s_add (self, PROTOCOL_WATCH_ACK, true);
    s_send (self, dealer);
}

static uint64_t s_open_watches (s_bench_t *self, void *dealer)
{
    msgpack_write_nil (&self->body);
    uint64_t stream = s_ask (self, dealer, PROTOCOL_WATCH_OPEN).number;
    msgpack_write_array (&self->body, 2);
    msgpack_write_uint (&self->body, stream);
    msgpack_write_array (&self->body, self->options->watches);
    for (uint32_t i = 0; i < self->options->watches; i++) {
        msgpack_write_array (&self->body, 2);
        msgpack_write_uint (&self->body, i);
        msgpack_write_text (&self->body, "event-bench.watched");
    }
    s_ask (self, dealer, PROTOCOL_WATCH_ADD);
    return stream;
}

// Take pushes until all have the write, or for a while if there is none.
static void s_collect (s_bench_t *self, zmq_pollitem_t *polls, const uint64_t *streams,
                       s_round_t *round, uint64_t wanted)
{
    int count = (int) self->options->connections;
    while (round->items < wanted || wanted == 0) {
        int ready = zmq_poll (polls, count, wanted ? TIMEOUT_MS : 0);
        if (ready <= 0 && wanted) {
            s_fail ("timed out waiting for changes; number received", round->items);
        }
        if (ready <= 0) {
            return;
        }
        for (int i = 0; i < count; i++) {
            round->seq = 0;
            while (polls[i].revents &&
                   s_receive (polls[i].socket, ZMQ_DONTWAIT, s_on_push, round)) {
            }
            if (round->seq) {
                s_acknowledge (self, polls[i].socket, streams[i], round->seq);
            }
        }
    }
}

static void s_watch (s_bench_t *self)
{
    const s_options_t *options = self->options;
    static dt_histogram_t each, last;
    uint64_t all = (uint64_t) options->connections * options->watches;
    zmq_pollitem_t *polls = dt_zalloc (options->connections, sizeof *polls);
    uint64_t *streams = dt_zalloc (options->connections, sizeof *streams);
    void *writer = s_connect (self);
    for (uint32_t i = 0; i < options->connections; i++) {
        polls[i] = (zmq_pollitem_t){.socket = s_connect (self), .events = ZMQ_POLLIN};
        streams[i] = s_open_watches (self, polls[i].socket);
    }
    for (uint32_t i = 0; i < options->writes; i++) {
        s_round_t round = {.times = &each};
        s_collect (self, polls, streams, &round, 0); // progress, and answers to acknowledgements
        round.begun_ns = dtbench_now_ns ();
        s_write_put (self, "event-bench.watched", i);
        s_answer_t answer = {.id = s_add (self, PROTOCOL_PUT, false)};
        s_send (self, writer);
        s_collect (self, polls, streams, &round, all);
        dt_histogram_add (&last, dtbench_now_ns () - round.begun_ns);
        while (!answer.came && s_receive (writer, 0, s_on_answer, &answer)) {
        }
        if (answer.index != round.index || round.items != all) {
            s_fail ("watchers saw a different write, entry", round.index);
        }
    }
    printf ("a write to %llu watches on %u connections\n", (unsigned long long) all,
            options->connections);
    s_print ("until a watcher has it", &each);
    s_print ("until all have it", &last);
    for (uint32_t i = 0; i < options->connections; i++) {
        zmq_close (polls[i].socket);
    }
    zmq_close (writer);
    free (polls);
    free (streams);
}

// --- expire --------------------------------------------------------------------------------------

typedef struct {
    uint64_t due_ns[1 << 16]; // of each write in flight, by the low bits of its id
    uint64_t answered;
    uint64_t nodes; // of the last status
    dt_histogram_t *times;
} s_load_t;

static void s_on_load (void *argument, const protocol_reply_t *reply)
{
    s_load_t *load = argument;
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply->body.data, reply->body.bytes);
    if (msgpack_cursor_kind (&cursor) == MSGPACK_KIND_MAP) {
        for (uint32_t pairs = msgpack_cursor_map (&cursor); pairs; pairs--) {
            msgpack_slice_t name = msgpack_cursor_bytes (&cursor);
            if (name.bytes == 5 && memcmp (name.data, "nodes", 5) == 0) {
                load->nodes = msgpack_cursor_uint (&cursor);
            } else {
                msgpack_cursor_skip (&cursor, 2);
            }
        }
        return;
    }
    if (reply->code != DTKV_SUCCESS && reply->code != DTKV_SUCCESS_OVERWRITE) {
        s_fail ("a write was refused with code", reply->code);
    }
    load->answered++;
    if (load->times) {
        dt_histogram_add (load->times, dtbench_now_ns () - load->due_ns[reply->id & 0xffff]);
    }
}

// Temporary nodes that all end `SPREAD_MS` from now.
static void s_make_nodes (s_bench_t *self, void *dealer, s_load_t *load, uint64_t end_ns)
{
    uint32_t made = 0;
    while (made < self->options->nodes) {
        uint32_t from = made;
        uint64_t ttl_ms = (end_ns - dtbench_now_ns ()) / 1000000;
        if (ttl_ms > SPREAD_MS) {
            s_fail ("timed out creating the keys; number created", made);
        }
        for (; made < self->options->nodes && made < from + FRAME_REQUESTS; made++) {
            char path[40];
            snprintf (path, sizeof path, "event-bench.temporary%u", made);
            msgpack_write_array (&self->body, 4);
            msgpack_write_text (&self->body, path);
            msgpack_write_text (&self->body, "value");
            msgpack_write_uint (&self->body, ttl_ms);
            msgpack_write_uint (&self->body, PROTOCOL_FLAG_PARENTS);
            s_add (self, PROTOCOL_PUT_TEMP, false);
        }
        s_send (self, dealer);
        while (load->answered < made) {
            if (!s_receive (dealer, 0, s_on_load, load)) {
                s_fail ("timed out waiting for replies; number received", load->answered);
            }
        }
    }
}

// Writes at a rate, timed from when they were due, until the time or until the nodes are gone.
static void s_write_until (s_bench_t *self, void *dealer, s_load_t *load, uint64_t end_ns,
                           uint64_t nodes_left)
{
    uint64_t period_ns = 1000000000u / self->options->rate;
    uint64_t due_ns = dtbench_now_ns ();
    uint64_t sent = 0;
    load->answered = 0;
    load->nodes = UINT64_MAX;
    while (due_ns < end_ns && load->nodes > nodes_left) {
        while (dtbench_now_ns () < due_ns) {
            zmq_pollitem_t poll = {.socket = dealer, .events = ZMQ_POLLIN};
            zmq_poll (&poll, 1, 1);
            while (s_receive (dealer, ZMQ_DONTWAIT, s_on_load, load)) {
            }
        }
        s_write_put (self, "event-bench.other", sent);
        load->due_ns[s_add (self, PROTOCOL_PUT, false) & 0xffff] = due_ns;
        if (++sent % (self->options->rate / 20 + 1) == 0) {
            msgpack_write_nil (&self->body);
            s_add (self, PROTOCOL_STATUS, true);
        }
        s_send (self, dealer);
        due_ns += period_ns;
    }
    while (load->answered < sent) {
        if (!s_receive (dealer, 0, s_on_load, load)) {
            s_fail ("timed out waiting for replies; number received", load->answered);
        }
    }
}

static void s_expire (s_bench_t *self)
{
    static dt_histogram_t before, during;
    static s_load_t load;
    void *dealer = s_connect (self);
    s_write_put (self, "event-bench.other", 0);
    s_ask (self, dealer, PROTOCOL_PUT);
    uint64_t end_ns = dtbench_now_ns () + (uint64_t) SPREAD_MS * 1000000;
    s_make_nodes (self, dealer, &load, end_ns);
    load.times = &before;
    s_write_until (self, dealer, &load, end_ns - (uint64_t) QUIET_MS * 1000000, 0);
    uint64_t all = load.nodes;
    load.times = NULL;
    s_write_until (self, dealer, &load, end_ns - 2000000, 0);
    load.times = &during;
    uint64_t begun_ns = dtbench_now_ns ();
    s_write_until (self, dealer, &load, end_ns + 60000000000u, all - self->options->nodes);
    uint64_t took_ns = dtbench_now_ns () - begun_ns;
    if (load.nodes != all - self->options->nodes) {
        s_fail ("keys did not expire; number left", load.nodes);
    }
    printf ("%u temporary keys expired together in %.0f ms, with %u other writes per second\n",
            self->options->nodes, (double) took_ns / 1e6, self->options->rate);
    s_print ("a write before", &before);
    s_print ("a write meanwhile", &during);
    zmq_close (dealer);
}

// --- options -------------------------------------------------------------------------------------

static bool s_set (s_options_t *options, const char *name, const char *text)
{
    const struct {
        const char *name;
        uint32_t *value;
        uint32_t max;
    } numbers[] = {
        {"--connections", &options->connections, 1000},
        {"--watches", &options->watches, 128},
        {"--writes", &options->writes, 1000000},
        {"--nodes", &options->nodes, 1000000},
        {"--rate", &options->rate, 100000},
    };
    if (strcmp (name, "--endpoint") == 0) {
        options->endpoint = text;
        return true;
    }
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        if (strcmp (name, numbers[i].name) == 0) {
            char *end;
            unsigned long number = strtoul (text, &end, 10);
            *numbers[i].value = (uint32_t) number;
            return *text >= '0' && *text <= '9' && *end == 0 && number > 0 &&
                   number <= numbers[i].max;
        }
    }
    return false;
}

int main (int argc, char **argv)
{
    s_options_t options = {.endpoint = "tcp://127.0.0.1:9332",
                           .connections = 100,
                           .watches = 100,
                           .writes = 200,
                           .nodes = 100000,
                           .rate = 1000};
    bool watch = argc > 1 && strcmp (argv[1], "watch") == 0;
    bool right = watch || (argc > 1 && strcmp (argv[1], "expire") == 0);
    for (int i = 2; i < argc && right; i += 2) {
        right = i + 1 < argc && s_set (&options, argv[i], argv[i + 1]);
    }
    if (!right) {
        fprintf (stderr, "usage: event_bench watch|expire [--endpoint E] [--connections N] "
                         "[--watches N] [--writes N] [--nodes N] [--rate N]\n");
        return 2;
    }
    s_bench_t bench = {.options = &options, .context = zmq_ctx_new ()};
    if (watch) {
        s_watch (&bench);
    } else {
        s_expire (&bench);
    }
    zmq_ctx_term (bench.context);
    dt_buffer_deinit (&bench.body);
    dt_buffer_deinit (&bench.frame);
    return 0;
}
