// topic_bench's driver for RabbitMQ's quorum queues, through librabbitmq.
//
// The publisher reads confirms while it streams. The server pushes up to a batch of jobs to a worker,
// which acknowledges up to half of them at once, so that the flow never stops. AMQP has no reply to
// an acknowledgement. The node that declares the queue leads it.

#include "tests/bench/topic_bench.h"

#if __has_include(<rabbitmq-c/amqp.h>)
#include <rabbitmq-c/amqp.h>
#include <rabbitmq-c/tcp_socket.h>
#elif __has_include(<amqp.h>)
#include <amqp.h>
#include <amqp_tcp_socket.h>
#endif

#ifdef AMQP_VERSION // The linters also read this file where it is not built.

#include <stdlib.h>
#include <sys/time.h>

#include "base/dt_memory.h"

#define QUEUE amqp_cstring_bytes ("bench")

enum { CHANNEL = 1 };

struct topic_driver {
    const topic_setup_t *setup;
    amqp_connection_state_t link;
    uint64_t sent;
    uint64_t confirmed; // So many messages, from the first on.
};

struct topic_worker {
    topic_bench_t *bench;
    amqp_connection_state_t link;
    uint32_t batch;
    bool is_consuming; // Not before the first s_work, or jobs would arrive before the clock starts.
};

static void s_check (int status)
{
    if (status != AMQP_STATUS_OK) {
        topic_bench_fail (amqp_error_string2 (status));
    }
}

static void s_check_reply (amqp_rpc_reply_t reply)
{
    s_check (reply.library_error);
    topic_bench_require (reply.reply_type == AMQP_RESPONSE_NORMAL,
                         "RabbitMQ has refused a request");
}

static amqp_connection_state_t s_connect (const topic_setup_t *setup)
{
    amqp_connection_state_t link = amqp_new_connection ();
    s_check (amqp_socket_open (amqp_tcp_socket_new (link), "127.0.0.1", atoi (setup->address)));
    s_check (amqp_set_rpc_timeout (link, &(struct timeval){.tv_sec = TOPIC_BENCH_TIMEOUT_S}));
    s_check_reply (amqp_login (link, "/", 0, AMQP_DEFAULT_FRAME_SIZE, 0, AMQP_SASL_METHOD_PLAIN,
                               "guest", "guest"));
    topic_bench_require (amqp_channel_open (link, CHANNEL), "cannot open a channel");
    return link;
}

static void s_disconnect (amqp_connection_state_t link)
{
    s_check_reply (amqp_channel_close (link, CHANNEL, AMQP_REPLY_SUCCESS));
    s_check_reply (amqp_connection_close (link, AMQP_REPLY_SUCCESS));
    s_check (amqp_destroy_connection (link));
}

// This also creates the queue. Jobs that a consumer has left unacknowledged count once it is gone.
static bool s_is_drained (topic_driver_t *self)
{
    amqp_table_entry_t type = {amqp_cstring_bytes ("x-queue-type"),
                               {AMQP_FIELD_KIND_UTF8, {.bytes = amqp_cstring_bytes ("quorum")}}};
    const amqp_queue_declare_ok_t *queue =
        amqp_queue_declare (self->link, CHANNEL, QUEUE, false, /*durable=*/true, false, false,
                            (amqp_table_t){1, &type});
    topic_bench_require (queue, "cannot declare the queue");
    return queue->message_count == 0 && queue->consumer_count == 0;
}

static topic_driver_t *s_open (const topic_setup_t *setup, uint64_t *end)
{
    topic_driver_t *self = dt_zalloc (1, sizeof *self);
    self->setup = setup;
    self->link = s_connect (setup);
    topic_bench_require (s_is_drained (self), "the queue is in use");
    topic_bench_require (amqp_confirm_select (self->link, CHANNEL), "cannot turn on confirms");
    *end = 0;
    return self;
}

static void s_close (topic_driver_t *self)
{
    s_disconnect (self->link);
    free (self);
}

// Wait until at most `left` messages are unconfirmed.
static void s_confirm (topic_driver_t *self, uint32_t left)
{
    while (self->sent - self->confirmed > left) {
        amqp_frame_t frame;
        struct timeval timeout = {.tv_sec = TOPIC_BENCH_TIMEOUT_S};
        s_check (amqp_simple_wait_frame_noblock (self->link, &frame, &timeout));
        topic_bench_require (frame.frame_type == AMQP_FRAME_METHOD &&
                                 frame.payload.method.id == AMQP_BASIC_ACK_METHOD,
                             "RabbitMQ has refused a message");
        const amqp_basic_ack_t *ack = frame.payload.method.decoded;
        topic_bench_require (ack->multiple || ack->delivery_tag == self->confirmed + 1,
                             "a confirm is out of order");
        self->confirmed = ack->delivery_tag;
        amqp_maybe_release_buffers (self->link);
    }
}

static void s_add (topic_driver_t *self, const void *value)
{
    static const amqp_basic_properties_t properties = {._flags = AMQP_BASIC_DELIVERY_MODE_FLAG,
                                                       .delivery_mode = AMQP_DELIVERY_PERSISTENT};
    s_check (amqp_basic_publish (self->link, CHANNEL, amqp_empty_bytes, QUEUE, false, false,
                                 &properties, (amqp_bytes_t){self->setup->bytes, (void *) value}));
    self->sent++;
    s_confirm (self, self->setup->window - 1);
}

static void s_flush (topic_driver_t *self)
{
    s_confirm (self, 0);
}

static void s_publish (topic_driver_t *self, const void *value)
{
    s_add (self, value);
    s_flush (self);
}

static topic_worker_t *s_worker_open (topic_driver_t *driver, uint32_t batch)
{
    topic_worker_t *self = dt_zalloc (1, sizeof *self);
    self->bench = driver->setup->bench;
    self->link = s_connect (driver->setup);
    self->batch = batch;
    topic_bench_require (amqp_basic_qos (self->link, CHANNEL, 0, (uint16_t) batch, false),
                         "cannot set the prefetch count");
    return self;
}

// Returns false if no job has arrived in time.
static bool s_receive (topic_worker_t *self, uint64_t *tag, int wait_ms)
{
    amqp_envelope_t job;
    amqp_maybe_release_buffers (self->link);
    const amqp_rpc_reply_t reply =
        amqp_consume_message (self->link, &job, &(struct timeval){.tv_usec = wait_ms * 1000}, 0);
    if (reply.library_error == AMQP_STATUS_TIMEOUT) {
        return false;
    }
    s_check_reply (reply);
    topic_bench_received (self->bench, job.message.body.bytes, job.message.body.len);
    *tag = job.delivery_tag;
    amqp_destroy_envelope (&job);
    return true;
}

static void s_work (topic_worker_t *self)
{
    if (!self->is_consuming) {
        self->is_consuming = amqp_basic_consume (self->link, CHANNEL, QUEUE, amqp_empty_bytes,
                                                 false, /*no_ack=*/false, false, amqp_empty_table);
        topic_bench_require (self->is_consuming, "cannot start a consumer");
    }
    uint64_t tag = 0;
    uint32_t count = 0;
    while (2 * count < self->batch && s_receive (self, &tag, count > 0 ? 2 : TOPIC_BENCH_WAIT_MS)) {
        count++;
    }
    if (count > 0) {
        s_check (amqp_basic_ack (self->link, CHANNEL, tag, /*multiple=*/true));
        topic_bench_acknowledged (self->bench, count);
    }
}

static void s_worker_close (topic_worker_t *self)
{
    s_disconnect (self->link);
    free (self);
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
