// Transactions: built from the lists of a call, and their results told by the same lists.

#include <stdlib.h>

#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_txn.h"
#include "tests/clients/runner.h"

// In the order of dt_txn_what_t and dt_txn_relation_t.
static const char *const s_whats[] = {"version", "modified", "created", "value", "session", NULL};
static const char *const s_relations[] = {"==", "!=", "<", ">", NULL};

static dt_txn_t *s_build (const json_t *asked);
static json_t *s_outcome (const json_t *asked, const dt_result_t *result);

static bool s_is (const json_t *item, const char *kind)
{
    return !strcmp (json_string_value (json_array_get (item, 0)), kind);
}

static unsigned s_number_of (const json_t *word, const char *const *words)
{
    unsigned number = 0;
    while (words[number] && strcmp (words[number], json_string_value (word)) != 0) {
        number++;
    }
    return number;
}

// ["compare", path, what, relation, given, range ?]
static void s_compare (dt_txn_t *txn, dt_bytes_t path, const json_t *item)
{
    const json_t *given = json_array_get (item, 4), *ends = json_array_get (item, 5);
    dt_range_t range = runner_range (ends);
    dt_comparison_t comparison = {
        .what = (dt_txn_what_t) s_number_of (json_array_get (item, 2), s_whats),
        .relation = (dt_txn_relation_t) s_number_of (json_array_get (item, 3), s_relations),
        .number = runner_number (given),
        .value = runner_bytes (given),
    };
    if (ends) {
        dt_txn_compare_range (txn, path, &range, &comparison);
    } else {
        dt_txn_compare (txn, path, &comparison);
    }
    runner_free (comparison.value);
    runner_range_free (&range);
}

static void s_condition (dt_txn_t *txn, dt_bytes_t path, const json_t *item)
{
    const json_t *operand = json_array_get (item, 2);
    if (s_is (item, "exists")) {
        dt_txn_if_exists (txn, path);
    } else if (s_is (item, "absent")) {
        dt_txn_if_absent (txn, path);
    } else if (s_is (item, "version")) {
        dt_txn_if_version (txn, path, runner_number (operand));
    } else if (s_is (item, "compare")) {
        s_compare (txn, path, item);
    } else {
        dt_bytes_t value = runner_bytes (operand);
        dt_txn_if_value (txn, path, value);
        runner_free (value);
    }
}

static void s_operation (dt_txn_t *txn, dt_bytes_t path, const json_t *item)
{
    const json_t *operand = json_array_get (item, 2), *session = json_array_get (item, 3);
    dt_range_t range = runner_range (operand);
    dt_bytes_t value = runner_bytes (operand);
    if (s_is (item, "get")) {
        dt_txn_get (txn, path, 0);
    } else if (s_is (item, "list")) {
        dt_txn_range_list (txn, path, &range, 0);
    } else if (s_is (item, "remove")) {
        dt_txn_remove (txn, path, json_is_true (operand) ? DT_ABSENT_OK : 0);
    } else if (s_is (item, "remove_range")) {
        const dt_range_t removal = runner_removal (&range);
        dt_txn_range_remove (txn, path, &removal, 0);
    } else if (s_is (item, "increment")) {
        dt_txn_increment (txn, path, strtoll (json_string_value (operand), NULL, 10), 0);
    } else if (s_is (item, "transaction")) {
        dt_txn_t *nested = s_build (json_array_get (item, 1));
        dt_txn_nested (txn, nested);
        dt_txn_destroy (&nested);
    } else if (session) {
        dt_txn_put_attached (txn, path, value, runner_number (session), 0);
    } else {
        dt_txn_put (txn, path, value, 0);
    }
    runner_free (value);
    runner_range_free (&range);
}

// Of the call that this thread carries out.
static _Thread_local const runner_worker_t *s_worker;

static void s_add (dt_txn_t *txn, const json_t *list,
                   void add (dt_txn_t *, dt_bytes_t, const json_t *))
{
    for (size_t i = 0; i < json_array_size (list); i++) {
        const json_t *item = json_array_get (list, i);
        dt_bytes_t path = runner_bytes (json_array_get (item, 1));
        if (s_is (item, "ack") && s_worker->job) {
            const dt_job_t *job = s_worker->job;
            dt_txn_settle (txn, &(dt_queue_name_t){job->topic, s_worker->queue.consumer},
                           &(dt_settle_t){.token = job->token, .offset = job->message.offset});
        } else if (!runner_add_topic_item (txn, path, item)) {
            add (txn, path, item);
        }
        runner_free (path);
    }
}

static dt_txn_t *s_build (const json_t *asked)
{
    dt_txn_t *txn = dt_txn_new ();
    s_add (txn, json_object_get (asked, "if"), s_condition);
    s_add (txn, json_object_get (asked, "then"), s_operation);
    dt_txn_else (txn);
    s_add (txn, json_object_get (asked, "else"), s_operation);
    return txn;
}

static json_t *s_names (dt_iterator_t *items)
{
    json_t *names = json_array ();
    for (dt_list_item_t item; dt_list_item_next (items, &item);) {
        json_array_append_new (names, runner_text (item.name));
    }
    return names;
}

static json_t *s_result (const json_t *item, const dt_result_t *result)
{
    dt_node_t node;
    dt_iterator_t items;
    int64_t number;
    uint64_t count;
    dt_topic_t topic;
    if (s_is (item, "topic_get") && dt_result_topic (result, &topic)) {
        return runner_digits (topic.end);
    }
    if (s_is (item, "publish") && dt_result_offset (result, &count)) {
        return runner_digits (count);
    }
    if (s_is (item, "get") && dt_result_node (result, &node)) {
        return runner_value (&node);
    }
    if (s_is (item, "increment") && dt_result_number (result, &number)) {
        return json_sprintf ("%lld", (long long) number);
    }
    if (s_is (item, "list") && dt_result_list (result, &items, NULL, NULL)) {
        return s_names (&items);
    }
    if (s_is (item, "remove_range") && dt_result_list (result, &items, NULL, &count)) {
        return runner_digits (count);
    }
    return s_is (item, "transaction") ? s_outcome (json_array_get (item, 1), result) : json_null ();
}

static json_t *s_outcome (const json_t *asked, const dt_result_t *result)
{
    dt_iterator_t iterator;
    bool succeeded;
    if (!dt_result_txn (result, &succeeded, &iterator)) {
        return json_null ();
    }
    const json_t *branch = json_object_get (asked, succeeded ? "then" : "else");
    json_t *results = json_array ();
    for (dt_result_t one; dt_txn_result_next (&iterator, &one);) {
        json_array_append_new (results,
                               s_result (json_array_get (branch, json_array_size (results)), &one));
    }
    return json_pack ("{sbso}", "succeeded", succeeded, "results", results);
}

int call_transaction (call_t *self)
{
    dt_result_t *result;
    s_worker = runner_worker (self);
    dt_txn_t *txn = s_build (self->request);
    int code = dt_client_transaction (self->client, txn, &self->options, &result);
    dt_txn_destroy (&txn);
    if (!code) {
        json_object_update_new (self->gives, s_outcome (self->request, result));
    }
    return runner_end (self, &result, code);
}
