// console_publish - publishes one message or a batch: all of it or nothing.

#include "dtkv/console/api/console_fields.h"
#include "dtkv/console/api/console_routes.h"

static void s_send (console_call_t *call, const dt_message_t *messages, size_t count)
{
    dt_result_t *result = NULL;
    uint64_t offset;
    const int code = dt_client_publish_many (call->client, console_call_path (call), messages,
                                             count, NULL, &offset, &result);
    if (code == DT_SUCCESS) {
        console_answer_json (call, 201,
                             json_pack ("{s:o, s:I}", "offset", console_json_number (offset),
                                        "count", (json_int_t) count));
    } else {
        console_fail (call, code, result);
    }
    dt_result_free (&result);
}

void console_publish (console_call_t *call, console_send_fn *send)
{
    static const char *const parameters[] = {NULL};
    json_t *body = NULL;
    topic_batch_t batch = {0};
    if (console_call_allows (call, parameters) && console_call_is_unconditional (call) &&
        console_call_json (call, JSON_ALLOW_NUL, &body) &&
        console_fields_messages (&(console_fields_t){.call = call}, body, &batch)) {
        send (call, batch.messages, batch.count);
    }
    topic_batch_deinit (&batch);
    json_decref (body);
}

void console_messages_post (console_call_t *call)
{
    console_publish (call, s_send);
}
