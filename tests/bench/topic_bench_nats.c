// topic_bench's driver for NATS JetStream, through libnats.
//
// The stream is in files, and has a durable pull consumer. Each connection goes to the leader that it
// needs, so a server's name must be its port. Workers that share a consumer must acknowledge each
// message; they wait for the confirmation of only the last one in a batch.

#include "tests/bench/topic_bench.h"

#if __has_include(<nats/nats.h>) // The linters also read this file where it is not built.

#include <nats/nats.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"

#define STREAM   "bench"
#define CONSUMER "workers"

typedef struct {
    natsConnection *connection;
    jsCtx *context;
} s_link_t;

struct topic_driver {
    const topic_setup_t *setup;
    s_link_t link;
    uint64_t end; // The stream's last sequence number, once all messages are confirmed.
};

struct topic_worker {
    topic_bench_t *bench;
    s_link_t link;
    natsSubscription *subscription;
    int batch;
};

static void s_check (natsStatus status)
{
    if (status != NATS_OK) {
        nats_PrintLastErrorStack (stderr);
        topic_bench_fail (natsStatus_GetText (status));
    }
}

static void s_on_refused (jsCtx *context, jsPubAckErr *error, void *user)
{
    (void) context;
    (void) user;
    topic_bench_fail (error->ErrText ? error->ErrText : "a publish has failed");
}

// Unless `is_urgent`, the library collects writes for a millisecond. It never delays a request.
static s_link_t s_connect (const topic_setup_t *setup, const jsClusterInfo *cluster, bool is_urgent)
{
    char url[64];
    snprintf (url, sizeof url, "nats://127.0.0.1:%s",
              cluster && cluster->Leader ? cluster->Leader : setup->address);
    s_link_t link;
    natsOptions *options = NULL;
    s_check (natsOptions_Create (&options));
    s_check (natsOptions_SetURL (options, url));
    s_check (natsOptions_SetAllowReconnect (options, false));
    s_check (natsOptions_SetSendAsap (options, is_urgent));
    s_check (natsConnection_Connect (&link.connection, options));
    natsOptions_Destroy (options);

    jsOptions stream;
    s_check (jsOptions_Init (&stream));
    stream.Wait = stream.PublishAsync.StallWait = TOPIC_BENCH_TIMEOUT_S * 1000;
    stream.PublishAsync.MaxPending = setup->window;
    stream.PublishAsync.ErrHandler = s_on_refused;
    s_check (natsConnection_JetStream (&link.context, link.connection, &stream));
    return link;
}

static void s_disconnect (s_link_t link)
{
    jsCtx_Destroy (link.context);
    natsConnection_Destroy (link.connection);
}

// A new cluster refuses or ignores this until its nodes have found each other.
static jsStreamInfo *s_add_stream (const topic_setup_t *setup, jsCtx *context)
{
    jsStreamConfig config;
    s_check (jsStreamConfig_Init (&config));
    config.Name = STREAM;
    config.Storage = js_FileStorage;
    config.Replicas = setup->nodes;
    jsStreamInfo *info = NULL;
    natsStatus status = NATS_TIMEOUT;
    for (int tries = 0; status != NATS_OK && tries < TOPIC_BENCH_TIMEOUT_S; tries++) {
        nats_Sleep (tries > 0 ? 250 : 0);
        status = js_AddStream (&info, context, &config, &(jsOptions){.Wait = 1000}, NULL);
    }
    s_check (status);
    return info;
}

static topic_driver_t *s_open (const topic_setup_t *setup, uint64_t *end)
{
    topic_driver_t *self = dt_zalloc (1, sizeof *self);
    const s_link_t first = s_connect (setup, NULL, false);
    jsStreamInfo *info = s_add_stream (setup, first.context);
    self->setup = setup;
    self->link = s_connect (setup, info->Cluster, false);
    *end = self->end = info->State.LastSeq;
    jsStreamInfo_Destroy (info);
    s_disconnect (first);

    jsConsumerConfig config;
    s_check (jsConsumerConfig_Init (&config));
    config.Durable = CONSUMER;
    config.AckPolicy = js_AckExplicit;
    config.MaxAckPending = 10000; // As Dongting's max-open.
    s_check (js_AddConsumer (NULL, self->link.context, STREAM, &config, NULL, NULL));
    return self;
}

static void s_close (topic_driver_t *self)
{
    s_disconnect (self->link);
    free (self);
}

static void s_publish (topic_driver_t *self, const void *value)
{
    jsPubAck *ack = NULL;
    s_check (
        js_Publish (&ack, self->link.context, STREAM, value, (int) self->setup->bytes, NULL, NULL));
    topic_bench_require (ack->Sequence == ++self->end, "a message got the wrong sequence number");
    jsPubAck_Destroy (ack);
}

static void s_add (topic_driver_t *self, const void *value)
{
    s_check (js_PublishAsync (self->link.context, STREAM, value, (int) self->setup->bytes, NULL));
    self->end++;
}

static void s_flush (topic_driver_t *self)
{
    // Each message in flight needs a sync of its own.
    jsPubOptions options = {.MaxWait = TOPIC_BENCH_TIMEOUT_S * 1000 + self->setup->window * 100};
    s_check (js_PublishAsyncComplete (self->link.context, &options));
}

static jsConsumerInfo *s_consumer (topic_driver_t *self)
{
    jsConsumerInfo *info = NULL;
    s_check (js_GetConsumerInfo (&info, self->link.context, STREAM, CONSUMER, NULL, NULL));
    return info;
}

static topic_worker_t *s_worker_open (topic_driver_t *driver, uint32_t batch)
{
    topic_worker_t *self = dt_zalloc (1, sizeof *self);
    jsConsumerInfo *info = s_consumer (driver);
    self->bench = driver->setup->bench;
    self->link = s_connect (driver->setup, info->Cluster, batch == 1);
    jsConsumerInfo_Destroy (info);
    // A server disconnects a client for which it has buffered 64 MiB.
    const size_t fitting = (16 << 20) / driver->setup->bytes;
    self->batch = (int) (batch < fitting ? batch : fitting);

    jsSubOptions options;
    s_check (jsSubOptions_Init (&options));
    options.Stream = STREAM;
    options.Consumer = CONSUMER;
    s_check (js_PullSubscribe (&self->subscription, self->link.context, STREAM, CONSUMER, NULL,
                               &options, NULL));
    return self;
}

static void s_work (topic_worker_t *self)
{
    natsMsgList jobs = {0};
    const natsStatus status =
        natsSubscription_Fetch (&jobs, self->subscription, self->batch, TOPIC_BENCH_WAIT_MS, NULL);
    if (status == NATS_TIMEOUT) {
        return;
    }
    s_check (status);
    for (int i = 0; i < jobs.Count; i++) {
        natsMsg *job = jobs.Msgs[i];
        topic_bench_received (self->bench, natsMsg_GetData (job),
                              (size_t) natsMsg_GetDataLength (job));
        s_check (i + 1 < jobs.Count ? natsMsg_Ack (job, NULL) : natsMsg_AckSync (job, NULL, NULL));
    }
    topic_bench_acknowledged (self->bench, (uint64_t) jobs.Count);
    natsMsgList_Destroy (&jobs);
}

static void s_worker_close (topic_worker_t *self)
{
    natsSubscription_Destroy (self->subscription);
    s_disconnect (self->link);
    free (self);
}

static bool s_is_drained (topic_driver_t *self)
{
    jsConsumerInfo *info = s_consumer (self);
    const bool is_drained = info->NumAckPending == 0 && info->AckFloor.Stream == self->end;
    jsConsumerInfo_Destroy (info);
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
