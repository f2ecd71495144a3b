// console_producers - lists, opens and removes named producers, and publishes their batches.
//
// The HTTP client keeps the epoch and the sequence, so it can continue at any node's console.

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/console/api/console_fields.h"
#include "dtkv/console/api/console_routes.h"
#include "dtkv/console/api/console_topic_json.h"
#include "transport/protocol/protocol_topic.h"

void console_producers_get (console_call_t *call)
{
    console_topic_children (call, dt_client_producer_page, console_json_producers);
}

static int s_request_open (const console_fields_t *fields, dt_result_t **result_p)
{
    WAIT_FOR (fields->call->client, result_p, dt_client_producer_open_async, fields->queue.topic,
              fields->queue.consumer, NULL);
}

static int s_request_publish (const console_fields_t *fields, const dt_producer_batch_t *batch,
                              dt_result_t **result_p)
{
    WAIT_FOR (fields->call->client, result_p, dt_client_producer_publish_async, fields->queue.topic,
              batch, NULL);
}

static void s_open (const console_fields_t *fields, int variant)
{
    (void) variant;
    dt_result_t *result = NULL;
    dt_producer_info_t producer;
    const int code = s_request_open (fields, &result);
    const bool is_open = dt_code_is_success (code) && dt_result_producer (result, &producer);
    console_finish_json (fields->call, code, &result, 200,
                         is_open ? console_json_producer (fields->queue.topic, &producer) : NULL);
}

// DUPLICATE stays an error, because only the HTTP client knows whether it has repeated a batch or
// has used the same numbers for other messages.
static void s_send (const console_fields_t *fields, const dt_producer_batch_t *batch)
{
    dt_result_t *result = NULL;
    json_t *answer = NULL;
    uint64_t number;
    const int code = s_request_publish (fields, batch, &result);
    if (code == DT_SUCCESS && dt_result_offset (result, &number)) {
        answer = json_pack ("{s:o, s:I, s:o}", "offset", console_json_number (number), "count",
                            (json_int_t) batch->count, "sequence",
                            console_json_number (batch->next_sequence));
    } else if ((code == DT_DUPLICATE || code == DT_OUT_OF_SEQUENCE) &&
               dt_result_offset (result, &number)) {
        console_error_field (fields->call, code == DT_DUPLICATE ? "offset" : "sequence",
                             console_json_number (number));
    }
    console_finish_json (fields->call, code, &result, 201, answer);
}

static void s_publish (const console_fields_t *fields, int variant)
{
    (void) variant;
    topic_batch_t batch = {0};
    dt_producer_batch_t numbered = {.name = fields->queue.consumer};
    if (console_fields_messages (fields, json_object_get (fields->body, "messages"), &batch) &&
        console_fields_number (fields, "epoch", 1, UINT64_MAX, &numbered.epoch) &&
        console_fields_number (fields, "sequence", 0, INT64_MAX - batch.count,
                               &numbered.sequence) &&
        (json_is_null (json_object_get (fields->body, "checkpoint")) ||
         console_fields_bytes (fields, "checkpoint", &numbered.checkpoint))) {
        numbered.messages = batch.messages;
        numbered.count = batch.count;
        numbered.next_sequence = numbered.sequence + batch.count;
        if (numbered.checkpoint.bytes > DT_CHECKPOINT_BYTES_MAX) {
            console_refuse (fields->call, 400, DT_INVALID, "a checkpoint may have at most %d bytes",
                            DT_CHECKPOINT_BYTES_MAX);
        } else {
            s_send (fields, &numbered);
        }
    }
    topic_batch_deinit (&batch);
}

void console_producers_post (console_call_t *call)
{
    static const console_action_t actions[] = {
        {"open", s_open, 0, 1, {"do"}},
        {"publish", s_publish, 0, 4, {"do", "epoch", "sequence", "messages", "checkpoint"}},
        {0},
    };
    console_fields_dispatch (call, actions);
}

void console_producers_delete (console_call_t *call)
{
    static const char *const parameters[] = {NULL};
    dt_bytes_t topic, name;
    if (console_call_is_removal (call, parameters) &&
        console_call_child (call, PROTOCOL_TOPIC_PRODUCERS, &topic, &name)) {
        dt_result_t *result = NULL;
        const int code = dt_client_producer_remove (call->client, topic, name, NULL, &result);
        console_finish (call, code, &result, 204);
    }
}
