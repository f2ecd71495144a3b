// console_partitions - adds a partitioned topic, finds a key's partition, and publishes by key.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/topic/topic_layout.h"

// Returns NULL after answering the request.
static dt_partitioned_t *s_open (console_call_t *call)
{
    dt_partitioned_t *topic = NULL;
    const int code = dt_partitioned_open (call->client, console_call_path (call), NULL, &topic,
                                          console_reply (call));
    if (code == DT_NOT_FOUND || code == DT_INVALID_VALUE) {
        console_refuse (call, 404, DT_NOT_FOUND, "there is no partitioned topic at this path");
    } else if (code != DT_SUCCESS) {
        console_fail_reply (call, code);
    }
    return topic;
}

void console_partitions_get (console_call_t *call)
{
    dt_bytes_t key;
    dt_partitioned_t *topic = console_call_text (call, "key", &key) ? s_open (call) : NULL;
    if (topic) {
        const uint32_t count = dt_partitioned_count (topic);
        json_t *answer = json_pack ("{s:I}", "count", (json_int_t) count);
        if (console_call_has (call, "key")) {
            json_object_set_new (answer, "partition", json_integer (dt_partition_of (key, count)));
        }
        console_answer_json (call, 200, answer);
    }
    dt_partitioned_close (&topic);
}

void console_partitions_put (console_call_t *call)
{
    dt_topic_settings_t settings = DT_TOPIC_UNCHANGED;
    uint64_t count = 0;
    if (!console_call_number (call, "count", DT_PARTITIONS_MAX, &count) ||
        !console_topic_settings (call, &settings)) {
        return;
    }
    if (count == 0) {
        console_invalid (call, "add ?count=N, the number of partitions from 1 to %d",
                         DT_PARTITIONS_MAX);
        return;
    }
    topic_layout_t layout = {.client = call->client,
                             .path = console_call_path (call),
                             .settings = &settings,
                             .count = (uint32_t) count};
    const int code = topic_layout_add (&layout, console_reply (call));
    if (layout.existing == count) {
        console_refuse (
            call, 409, code,
            "the partitioned topic already exists; change its settings in each partition");
    } else if (layout.existing) {
        console_refuse (call, 409, code, "the number of partitions is %u, and cannot change",
                        layout.existing);
    } else {
        if (!dt_code_is_success (
                code)) { // Some partitions may exist, so the refusal is not sealed.
            call->once.stage = CONSOLE_ONCE_UNSEALED;
        }
        console_finish (call, code, 201);
    }
    dt_buffer_deinit (&layout.partition);
}

static json_t *s_show_published (const dt_published_t *published)
{
    const json_int_t partition = published->partition;
    if (published->code == DT_SUCCESS) {
        return json_pack ("{s:I, s:o}", "partition", partition, "offset",
                          console_json_number (published->offset));
    }
    return json_pack ("{s:I, s:s, s:s}", "partition", partition, "error",
                      dt_code_name (published->code), "outcome",
                      published->outcome == DT_OUTCOME_UNCERTAIN ? "unknown" : "not done");
}

static void s_answer (console_call_t *call, const dt_published_t *published, size_t count, int code)
{
    json_t *items = json_array ();
    bool has_done = false, has_unknown = false;
    for (size_t i = 0; i < count; i++) {
        json_array_append_new (items, s_show_published (&published[i]));
        has_done |= published[i].code == DT_SUCCESS;
        has_unknown |= published[i].outcome == DT_OUTCOME_UNCERTAIN;
    }
    if (code == DT_SUCCESS) {
        console_answer_json (call, 201, json_pack ("{s:o}", "items", items));
        return;
    }
    console_error_field (call, "items", items);
    if (!has_done && !has_unknown) {
        console_fail_reply (call, code);
        return;
    }
    // HTTP libraries repeat a request after a status such as 503, which would publish a part twice.
    console_error_field (call, "outcome", json_string (has_done ? "partly done" : "unknown"));
    console_refuse (call, has_done ? 409 : 504, code,
                    "a partition has failed; items has the result of each message");
}

// A marker has one outcome, so all partitions take part in one transaction.
static dt_txn_t *s_plan_together (console_call_t *call, const dt_partitioned_t *topic,
                                  dt_published_t *published, uint32_t sizes[DT_PARTITIONS_MAX])
{
    const topic_batch_t *batch = &call->batch;
    const uint32_t count = dt_partitioned_count (topic);
    const uint32_t keyless = (uint32_t) (call->env->entropy (call->env) % count);
    dt_buffer_t lists[DT_PARTITIONS_MAX] = {0};
    for (size_t i = 0; i < batch->count; i++) {
        const dt_message_t *message = &batch->messages[i];
        const uint32_t at = message->key.data ? dt_partition_of (message->key, count) : keyless;
        published[i] = (dt_published_t){.partition = at, .offset = sizes[at]++};
        dt_buffer_append (&lists[at], message, sizeof *message);
    }
    dt_txn_t *txn = dt_txn_new ();
    for (uint32_t at = 0; at < count; at++) {
        if (sizes[at] > 0) {
            dt_txn_publish (txn, dt_partitioned_path (topic, at),
                            (const dt_message_t *) lists[at].data, sizes[at]);
        }
        dt_buffer_deinit (&lists[at]);
    }
    console_once_keep_results (call);
    txn_marker_guard (console_once_marker (call), TXN_MARK_DONE, txn);
    return txn;
}

static void s_publish_together (console_call_t *call, const dt_partitioned_t *topic,
                                dt_published_t *published)
{
    uint32_t sizes[DT_PARTITIONS_MAX] = {0};
    uint64_t firsts[DT_PARTITIONS_MAX] = {0};
    dt_txn_t *txn = s_plan_together (call, topic, published, sizes);
    const int code = console_once_recall (
        call, dt_client_transaction (call->client, txn, NULL, console_reply (call)), TXN_MARK_DONE);
    dt_txn_destroy (&txn);
    dt_iterator_t results;
    dt_result_t each;
    bool is_done = code == DT_SUCCESS && dt_result_txn (call->result, NULL, &results);
    for (uint32_t at = 0; is_done && at < DT_PARTITIONS_MAX; at++) {
        is_done = sizes[at] == 0 ||
                  (dt_txn_result_next (&results, &each) && dt_result_offset (&each, &firsts[at]));
    }
    if (!is_done) {
        console_fail_reply (call, code);
        return;
    }
    for (size_t i = 0; i < call->batch.count; i++) {
        published[i].offset += firsts[published[i].partition];
    }
    s_answer (call, published, call->batch.count, code);
}

void console_partitions_post (console_call_t *call)
{
    enum { ITEM_BYTES = 512, FREE_MESSAGES = 1000 }; // The answer has an item for each message.
    const bool is_valid = console_call_json (call, JSON_ALLOW_NUL, &call->body) &&
                          console_fields_messages (call, call->body) &&
                          (call->batch.count <= FREE_MESSAGES ||
                           console_call_charge (call, call->batch.count * ITEM_BYTES));
    dt_partitioned_t *topic = is_valid ? s_open (call) : NULL;
    if (!topic) {
        return;
    }
    const size_t count = call->batch.count;
    dt_assert (count > 0);
    dt_published_t *published = dt_zalloc (count, sizeof *published);
    if (console_once_marker (call)) {
        s_publish_together (call, topic, published);
    } else {
        const int code = dt_partitioned_publish (topic, call->batch.messages, count, NULL,
                                                 published, console_reply (call));
        s_answer (call, published, count, code);
    }
    free (published);
    dt_partitioned_close (&topic);
}
