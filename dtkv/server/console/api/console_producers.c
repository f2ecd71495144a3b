// console_producers - lists, opens and removes named producers, and publishes their batches.
//
// The HTTP client keeps the epoch and the sequence, so it can continue at any node's console.

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_topic_json.h"
#include "transport/protocol/protocol_topic.h"

void console_producers_get (console_call_t *call)
{
    console_topic_children (call, dt_client_producer_page, console_json_producers);
}

static int s_request_open (console_call_t *call, dt_result_t **result_p)
{
    WAIT_FOR (call->client, result_p, dt_client_producer_open_async, call->queue.topic,
              call->queue.consumer, NULL);
}

static int s_request_publish (console_call_t *call, const dt_producer_batch_t *batch,
                              dt_result_t **result_p)
{
    WAIT_FOR (call->client, result_p, dt_client_producer_publish_async, call->queue.topic, batch,
              NULL);
}

static void s_open (console_call_t *call)
{
    if (!console_once_is_awaited (call)) {
        return;
    }
    dt_producer_info_t producer;
    const int code = s_request_open (call, console_reply (call));
    const bool is_open = dt_code_is_success (code) && dt_result_producer (call->result, &producer);
    console_finish_json (call, code, 200,
                         is_open ? console_json_producer (call->queue.topic, &producer) : NULL);
}

// DUPLICATE stays an error, because only the HTTP client knows whether it has repeated a batch or
// has used the same numbers for other messages.
static void s_send (console_call_t *call, const dt_producer_batch_t *batch)
{
    json_t *answer = NULL;
    uint64_t number;
    const int code = s_request_publish (call, batch, console_reply (call));
    if (code == DT_SUCCESS && dt_result_offset (call->result, &number)) {
        answer = json_pack ("{s:o, s:I, s:o}", "offset", console_json_number (number), "count",
                            (json_int_t) batch->count, "sequence",
                            console_json_number (batch->next_sequence));
    } else if ((code == DT_DUPLICATE || code == DT_OUT_OF_SEQUENCE) &&
               dt_result_offset (call->result, &number)) {
        console_error_field (call, code == DT_DUPLICATE ? "offset" : "sequence",
                             console_json_number (number));
    }
    console_finish_json (call, code, 201, answer);
}

static void s_publish (console_call_t *call)
{
    dt_producer_batch_t numbered = {.name = call->queue.consumer};
    if (console_fields_messages (call, json_object_get (call->body, "messages")) &&
        console_fields_number (call, "epoch", 1, UINT64_MAX, &numbered.epoch) &&
        console_fields_number (call, "sequence", 0, INT64_MAX - call->batch.count,
                               &numbered.sequence) &&
        console_fields_bytes (call, "checkpoint", &numbered.checkpoint)) {
        numbered.messages = call->batch.messages;
        numbered.count = call->batch.count;
        numbered.next_sequence = numbered.sequence + call->batch.count;
        if (numbered.checkpoint.bytes > DT_CHECKPOINT_BYTES_MAX) {
            console_invalid (call, "a checkpoint may have at most %d bytes",
                             DT_CHECKPOINT_BYTES_MAX);
        } else if (console_once_claim (call)) {
            s_send (call, &numbered);
        }
    }
}

void console_producers_post (console_call_t *call)
{
    static const console_action_t actions[] = {
        {"open", s_open, 0, 1, {"do"}},
        {"publish", s_publish, 0, 4, {"do", "epoch", "sequence", "messages", "checkpoint"}},
        {0},
    };
    if (console_call_split (call, NULL)) {
        console_fields_run (call, actions);
    }
}

void console_producers_delete (console_call_t *call)
{
    if (console_call_split (call, PROTOCOL_TOPIC_PRODUCERS)) {
        const int code = dt_client_producer_remove (
            call->client, call->queue.topic, call->queue.consumer, NULL, console_reply (call));
        console_finish (call, code, 204);
    }
}
