// topic_bench's driver for Redis Streams, through hiredis.
//
// Redis reads only a small buffer from each connection between two syncs. So XADDs are pipelined over
// as many connections as redis-benchmark uses, which gives up their order. A worker sends one XACK
// for a batch, together with its next XREADGROUP, so that both share a round trip and a sync.

#include "tests/bench/topic_bench.h"

#if __has_include(<hiredis/hiredis.h>) // The linters also read this file where it is not built.

#include <hiredis/hiredis.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"

enum {
    PIPELINES_MAX = 50,
    XACK_WORDS = 3, // Before the ids.
};

typedef struct {
    redisContext *link;
    uint32_t unconfirmed; // XADDs.
} s_pipeline_t;

struct topic_driver {
    const topic_setup_t *setup;
    redisContext *link;
    char *command; // An encoded XADD. It ends with the value and CR LF.
    size_t command_bytes;
    s_pipeline_t pipelines[PIPELINES_MAX];
    uint32_t pipeline_count;
    uint32_t current; // The pipeline that is being filled.
    uint32_t workers; // So many have been opened.
};

struct topic_worker {
    topic_bench_t *bench;
    redisContext *link;
    uint32_t name;
    uint32_t batch;
    size_t unconfirmed;  // The jobs of the XACK that waits in the link's buffer.
    const char *words[]; // Of an XACK.
};

static void s_check (const redisContext *link, int status)
{
    topic_bench_require (status == REDIS_OK, link->errstr);
}

// The caller frees the reply.
static redisReply *s_reply (redisContext *link)
{
    redisReply *reply = NULL;
    s_check (link, redisGetReply (link, (void **) &reply));
    topic_bench_require (reply->type != REDIS_REPLY_ERROR, reply->str);
    return reply;
}

static redisReply *s_ask (redisContext *link, const char *command)
{
    s_check (link, redisAppendCommand (link, command));
    return s_reply (link);
}

static const redisReply *s_element (const redisReply *reply, size_t index)
{
    topic_bench_require (index < reply->elements, "a reply is too short");
    return reply->element[index];
}

static redisContext *s_connect (const topic_setup_t *setup)
{
    redisContext *link = redisConnect ("127.0.0.1", atoi (setup->address));
    topic_bench_require (link && !link->err, "cannot connect to Redis");
    s_check (link, redisSetTimeout (link, (struct timeval){.tv_sec = TOPIC_BENCH_TIMEOUT_S}));
    link->reader->maxbuf = 0; // Keep the buffer between replies.
    return link;
}

static topic_driver_t *s_open (const topic_setup_t *setup, uint64_t *end)
{
    topic_driver_t *self = dt_zalloc (1, sizeof *self);
    self->setup = setup;
    self->link = s_connect (setup);
    freeReplyObject (s_ask (self->link, "XGROUP CREATE bench workers 0 MKSTREAM"));
    void *value = dt_zalloc (1, setup->bytes);
    const int bytes = redisFormatCommand (&self->command, "XADD bench * v %b", value, setup->bytes);
    topic_bench_require (bytes > 0, "cannot encode XADD");
    self->command_bytes = (size_t) bytes;
    free (value);
    while (self->pipeline_count < PIPELINES_MAX && self->pipeline_count < setup->window) {
        self->pipelines[self->pipeline_count++].link = s_connect (setup);
    }
    *end = 0;
    return self;
}

static void s_close (topic_driver_t *self)
{
    freeReplyObject (s_ask (self->link, "DEL bench"));
    for (uint32_t i = 0; i < self->pipeline_count; i++) {
        redisFree (self->pipelines[i].link);
    }
    redisFreeCommand (self->command);
    redisFree (self->link);
    free (self);
}

static void s_confirm (s_pipeline_t *pipeline)
{
    for (; pipeline->unconfirmed > 0; pipeline->unconfirmed--) {
        redisReply *reply = s_reply (pipeline->link);
        topic_bench_require (reply->type == REDIS_REPLY_STRING, "XADD has returned no id");
        freeReplyObject (reply);
    }
}

static void s_add (topic_driver_t *self, const void *value)
{
    s_pipeline_t *pipeline = &self->pipelines[self->current];
    redisContext *link = pipeline->link;
    const size_t bytes = self->setup->bytes;
    memcpy (self->command + self->command_bytes - 2 - bytes, value, bytes);
    s_check (link, redisAppendFormattedCommand (link, self->command, self->command_bytes));
    // These shares add up to the window.
    if (++pipeline->unconfirmed < (self->setup->window + self->current) / self->pipeline_count) {
        return;
    }
    for (int is_done = 0; !is_done;) {
        s_check (link, redisBufferWrite (link, &is_done));
    }
    self->current = (self->current + 1) % self->pipeline_count;
    s_confirm (&self->pipelines[self->current]);
}

static void s_flush (topic_driver_t *self)
{
    for (uint32_t i = 0; i < self->pipeline_count; i++) {
        s_confirm (&self->pipelines[i]);
    }
}

static void s_publish (topic_driver_t *self, const void *value)
{
    s_add (self, value);
    s_flush (self);
}

static topic_worker_t *s_worker_open (topic_driver_t *driver, uint32_t batch)
{
    topic_worker_t *self = dt_zalloc (1, sizeof *self + (XACK_WORDS + batch) * sizeof *self->words);
    self->bench = driver->setup->bench;
    self->link = s_connect (driver->setup);
    self->name = driver->workers++;
    self->batch = batch;
    self->words[0] = "XACK";
    self->words[1] = "bench";
    self->words[2] = "workers";
    return self;
}

static void s_process (topic_worker_t *self, const redisReply *jobs)
{
    topic_bench_require (jobs->elements <= self->batch, "a batch is too large");
    for (size_t i = 0; i < jobs->elements; i++) {
        const redisReply *value = s_element (s_element (jobs->element[i], 1), 1);
        topic_bench_received (self->bench, value->str, value->len);
        self->words[XACK_WORDS + i] = s_element (jobs->element[i], 0)->str;
    }
    self->unconfirmed = jobs->elements;
    s_check (self->link, redisAppendCommandArgv (self->link, XACK_WORDS + (int) jobs->elements,
                                                 self->words, NULL));
}

static void s_work (topic_worker_t *self)
{
    s_check (self->link,
             redisAppendCommand (self->link,
                                 "XREADGROUP GROUP workers %u COUNT %u BLOCK %d STREAMS bench >",
                                 self->name, self->batch, TOPIC_BENCH_WAIT_MS));
    if (self->unconfirmed > 0) {
        redisReply *reply = s_reply (self->link);
        topic_bench_require ((size_t) reply->integer == self->unconfirmed, "XACK has missed a job");
        topic_bench_acknowledged (self->bench, self->unconfirmed);
        self->unconfirmed = 0;
        freeReplyObject (reply);
    }
    redisReply *reply = s_reply (self->link);
    if (reply->type != REDIS_REPLY_NIL) {
        s_process (self, s_element (s_element (reply, 0), 1));
    }
    freeReplyObject (reply);
}

static void s_worker_close (topic_worker_t *self)
{
    redisFree (self->link);
    free (self);
}

static bool s_is_drained (topic_driver_t *self)
{
    redisReply *reply = s_ask (self->link, "XPENDING bench workers");
    const bool is_drained = s_element (reply, 0)->integer == 0;
    freeReplyObject (reply);
    return is_drained;
}

const topic_driver_calls_t topic_driver = {
    .open = s_open,
    .close = s_close,
    .publish = s_publish,
    .add = s_add,
    .flush = s_flush,
    .worker_open = s_worker_open,
    .work = s_work,
    .worker_close = s_worker_close,
    .is_drained = s_is_drained,
};

#endif
