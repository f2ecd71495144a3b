// Building and sending a transaction, and matching the results to its statements.

#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/client/dt_client_partition.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/txn/txn.h"

bool txn_writes_in (const txn_t *self, txn_section_t section)
{
    bool writes = section == TXN_THEN && self->once.path.bytes > 0;
    for (size_t i = 0; i < self->count; i++) {
        writes |= self->items[i].section == section && self->items[i].verb >= TXN_PUT;
    }
    return writes;
}

bool txn_writes (const txn_t *self)
{
    return txn_writes_in (self, TXN_THEN) || txn_writes_in (self, TXN_ELSE);
}

txn_mark_kind_t txn_mark_of (const txn_t *self, txn_section_t section)
{
    return !self->has_else ? TXN_MARK_DONE : section == TXN_THEN ? TXN_MARK_THEN : TXN_MARK_ELSE;
}

dt_bytes_t txn_sent_path (const txn_t *self, const txn_statement_t *item)
{
    const dt_bytes_t path = txn_bytes (self, item, TXN_PATH);
    const bool is_dot = path.bytes == 1 && *(const char *) path.data == '.';
    return is_dot && !self->has_slashes && item->verb < TXN_PUT ? dt_bytes (NULL, 0) : path;
}

static void s_add_condition (dt_txn_t *txn, const txn_t *self, const txn_statement_t *item)
{
    static void (*const with_number[TXN_GET]) (dt_txn_t *, dt_bytes_t, uint64_t) = {
        [TXN_IF_VERSION] = dt_txn_if_version,
        [TXN_IF_INDEX] = dt_txn_if_modify_index,
        [TXN_IF_CREATE_INDEX] = dt_txn_if_create_index,
        [TXN_IF_CHILD_VERSION] = dt_txn_if_child_version,
        [TXN_IF_LOCK] = dt_txn_if_lock,
        [TXN_IF_TOPIC_END] = dt_txn_if_topic_end,
    };
    const dt_bytes_t path = txn_sent_path (self, item);
    const dt_comparison_t comparison = {.what = txn_verbs[item->verb].what,
                                        .relation = (dt_txn_relation_t) item->values[TXN_RELATION],
                                        .number = item->values[TXN_NUMBER],
                                        .value = txn_bytes (self, item, TXN_VALUE)};
    if (txn_has (item, TXN_CHILDREN)) {
        dt_txn_compare_range (txn, path, &(dt_range_t){.to_end = true}, &comparison);
    } else if (txn_has (item, TXN_RELATION) || item->verb == TXN_IF_OWNER) {
        dt_txn_compare (txn, path, &comparison);
    } else if (with_number[item->verb]) {
        with_number[item->verb](txn, path, comparison.number);
    } else if (item->verb == TXN_IF_POSITION) {
        dt_txn_if_position (txn, path, txn_bytes (self, item, TXN_CONSUMER), comparison.number);
    } else if (item->verb == TXN_IF_VALUE) {
        dt_txn_if_value (txn, path, comparison.value);
    } else {
        (item->verb == TXN_IF_EXISTS ? dt_txn_if_exists : dt_txn_if_absent) (txn, path);
    }
}

static uint32_t s_flags (const txn_statement_t *item)
{
    static const uint32_t flags[TXN_FIELDS] = {
        [TXN_PARENTS] = DT_PARENTS,   [TXN_RECURSIVE] = DT_RECURSIVE, [TXN_PREVIOUS] = DT_PREVIOUS,
        [TXN_KEEP_TTL] = DT_KEEP_TTL, [TXN_ABSENT_OK] = DT_ABSENT_OK,
    };
    uint32_t all = 0;
    for (txn_field_t field = TXN_PARENTS; field < TXN_FIELDS; field++) {
        all |= txn_has (item, field) ? flags[field] : 0;
    }
    return all;
}

static void s_add_for_key (dt_txn_t *txn, const txn_t *self, const txn_statement_t *item)
{
    const dt_bytes_t path = txn_sent_path (self, item), value = txn_bytes (self, item, TXN_VALUE);
    const uint32_t flags = s_flags (item);
    if (item->verb == TXN_GET) {
        dt_txn_get (txn, path, DT_META);
    } else if (item->verb == TXN_LIST) {
        dt_txn_list (txn, path, flags | (self->lists_meta ? DT_META : 0U));
    } else if (item->verb == TXN_REMOVE) {
        dt_txn_remove (txn, path, flags);
    } else if (item->verb == TXN_MKDIR) {
        dt_txn_mkdir (txn, path, flags);
    } else if (item->verb == TXN_MOVE) {
        dt_txn_move (txn, path, txn_bytes (self, item, TXN_TO), flags);
    } else if (item->verb == TXN_INCREMENT) {
        dt_txn_increment (txn, path, (int64_t) item->values[TXN_DELTA], flags);
    } else if (item->verb == TXN_RENEW) {
        dt_txn_update_ttl (txn, path, item->values[TXN_TTL]);
    } else if (txn_has (item, TXN_TTL)) {
        dt_txn_put_temp (txn, path, value, item->values[TXN_TTL], flags);
    } else if (txn_has (item, TXN_ATTACH)) {
        dt_txn_put_attached (txn, path, value, item->values[TXN_ATTACH], flags);
    } else {
        dt_txn_put (txn, path, value, flags);
    }
}

static void s_add_for_topic (dt_txn_t *txn, const txn_t *self, const txn_statement_t *item)
{
    const uint64_t *values = item->values;
    const dt_queue_name_t queue = {txn_sent_path (self, item),
                                   txn_bytes (self, item, TXN_CONSUMER)};
    const dt_message_t one = {.key = txn_bytes (self, item, TXN_KEY),
                              .value = txn_bytes (self, item, TXN_VALUE)};
    // Without a name, it is a delayed publish.
    const dt_timer_set_t timer = {.name = txn_bytes (self, item, TXN_NAME),
                                  .messages = item->batch.count ? item->batch.messages : &one,
                                  .count = item->batch.count ? item->batch.count : 1,
                                  .due = {values[TXN_DELAY], values[TXN_AT]},
                                  .keep_existing = txn_has (item, TXN_KEEP_EXISTING)};
    if (item->verb == TXN_POSITION) {
        dt_txn_position_set (txn, &(dt_position_t){queue.topic, queue.consumer, values[TXN_NUMBER],
                                                   values[TXN_TOPIC_ID]});
    } else if (item->verb == TXN_ACK) {
        const dt_settle_t settle = {.token = values[TXN_TOKEN],
                                    .offset = values[TXN_NUMBER],
                                    .count = values[TXN_COUNT] ? (uint32_t) values[TXN_COUNT] : 1,
                                    .action = DT_SETTLE_ACK};
        dt_txn_settle (txn, &queue, &settle);
    } else if (item->verb == TXN_TIMER_CANCEL) {
        dt_txn_timer_cancel (txn, queue.topic, timer.name);
    } else if (item->verb == TXN_TIMER_MOVE) {
        dt_txn_timer_move (txn, queue.topic, timer.name, timer.due);
    } else if (txn_has (item, TXN_CRON)) {
        dt_txn_schedule_set (txn, queue.topic, &timer,
                             &(dt_schedule_t){.cron = txn_bytes (self, item, TXN_CRON),
                                              .zone = txn_bytes (self, item, TXN_ZONE)});
    } else if (item->given & TXN_DUE) {
        dt_txn_timer_set (txn, queue.topic, &timer);
    } else {
        dt_txn_publish (txn, queue.topic, timer.messages, timer.count);
    }
}

static void s_add_section (dt_txn_t *txn, const txn_t *self, txn_section_t section)
{
    for (size_t i = 0; i < self->count; i++) {
        const txn_statement_t *item = &self->items[i];
        if (item->section != section) {
            continue;
        }
        if (section == TXN_IF) {
            s_add_condition (txn, self, item);
        } else if (item->verb < TXN_PUBLISH) {
            s_add_for_key (txn, self, item);
        } else {
            s_add_for_topic (txn, self, item);
        }
    }
    if (txn_writes_in (self, section)) {
        txn_marker_guard (self->marker, txn_mark_of (self, section), txn);
    }
}

dt_txn_t *txn_build (const txn_t *self)
{
    const dt_bytes_t marker = dt_bytes (self->once.path.data, self->once.path.bytes);
    dt_txn_t *txn = dt_txn_new ();
    s_add_section (txn, self, TXN_IF);
    s_add_section (txn, self, TXN_THEN);
    if (marker.bytes > 0) {
        dt_txn_if_absent (txn, marker);
        dt_txn_put_temp (txn, marker, dt_text (self->once.value), self->once.ttl_ms, DT_PARENTS);
    }
    dt_txn_else (txn);
    if (marker.bytes > 0) {
        dt_txn_get (txn, marker, DT_META);
    }
    s_add_section (txn, self, TXN_ELSE);
    return txn;
}

static dt_bytes_t s_first_key (const txn_t *self, const txn_statement_t *item)
{
    return item->batch.count ? item->batch.messages[0].key : txn_bytes (self, item, TXN_KEY);
}

// The path of the one partition to which all of a statement's message keys belong. Else its data is NULL.
static dt_bytes_t s_partition (const txn_t *self, const txn_statement_t *item,
                               const dt_partitioned_t *topic)
{
    const uint32_t count = dt_partitioned_count (topic);
    const uint32_t first = dt_partition_of (s_first_key (self, item), count);
    for (size_t i = 1; i < item->batch.count; i++) {
        const dt_bytes_t key = item->batch.messages[i].key;
        if (!key.data || dt_partition_of (key, count) != first) {
            return dt_bytes (NULL, 0);
        }
    }
    return dt_partitioned_path (topic, first);
}

bool txn_route (txn_t *self, dt_client_t *client, uint32_t group, const dt_result_t *result)
{
    // A partition can have another group and other permissions than its directory.
    const int code = result && result->outcome == DT_OUTCOME_NOT_DONE ? result->code : DT_SUCCESS;
    if (code != DT_NOT_TOPIC && code != DT_SPANS_GROUPS && code != DT_MOVED && code != DT_DENIED &&
        code != DT_READ_ONLY && code != DT_NOT_FOUND) {
        return false;
    }
    const dt_call_options_t options = {.group = group};
    dt_partitioned_t *topic = NULL;
    txn_statement_t opened = {0}; // It has the path of `topic`.
    bool has_changed = false;
    for (size_t i = 0; i < self->count && !service_may_pass (self->lookup_code); i++) {
        txn_statement_t *item = &self->items[i];
        if (!s_first_key (self, item).data) {
            continue;
        }
        const dt_bytes_t path = txn_bytes (self, item, TXN_PATH);
        const dt_bytes_t last = txn_bytes (self, &opened, TXN_PATH);
        if (!last.data || path.bytes != last.bytes ||
            memcmp (path.data, last.data, path.bytes) != 0) {
            opened = *item;
            dt_partitioned_close (&topic);
            self->lookup = item;
            self->lookup_code = dt_partitioned_open (client, path, &options, &topic, NULL);
        }
        const dt_bytes_t partition = topic ? s_partition (self, item, topic) : dt_bytes (NULL, 0);
        if (partition.data) {
            txn_set_bytes (self, item, TXN_PATH, partition);
            has_changed = true;
        }
    }
    dt_partitioned_close (&topic);
    return has_changed;
}

static int s_send (const txn_t *self, dt_client_t *client, const dt_call_options_t *options,
                   dt_result_t **result_p)
{
    dt_txn_t *txn = txn_build (self);
    const int code = dt_client_transaction (client, txn, options, result_p);
    dt_txn_destroy (&txn);
    return code;
}

int txn_send (txn_t *self, dt_client_t *client, const dt_call_options_t *options,
              dt_result_t **result_p)
{
    const int code = s_send (self, client, options, result_p);
    if (!txn_route (self, client, options->group, *result_p)) {
        return code;
    }
    dt_result_free (result_p);
    return s_send (self, client, options, result_p);
}

bool txn_results (txn_results_t *self, const txn_t *txn, const dt_result_t *result)
{
    *self = (txn_results_t){.txn = txn};
    if (!result || !dt_result_txn (result, &self->holds, &self->results)) {
        return false;
    }
    dt_result_t first;
    self->is_marked = txn->once.path.bytes > 0 && !self->holds &&
                      dt_txn_result_next (&self->results, &first) && first.code == DT_SUCCESS &&
                      dt_result_node (&first, &self->marker);
    return true;
}

const txn_statement_t *txn_results_next (txn_results_t *self, dt_result_t *each)
{
    while (self->next < self->txn->count && !self->is_cut) {
        const txn_statement_t *item = &self->txn->items[self->next++];
        if (item->section == (self->holds ? TXN_THEN : TXN_ELSE)) {
            self->is_cut = !dt_txn_result_next (&self->results, each);
            return self->is_cut ? NULL : item;
        }
    }
    return NULL;
}

const txn_statement_t *txn_culprit (const txn_t *self, const dt_result_t *result)
{
    txn_results_t results;
    dt_result_t each;
    const txn_statement_t *culprit = NULL;
    if (txn_results (&results, self, result) && !dt_code_is_success (result->code)) {
        // The last match counts, because a transaction goes on after a read that finds nothing.
        for (const txn_statement_t *item; (item = txn_results_next (&results, &each));) {
            culprit = each.code == result->code ? item : culprit;
        }
    }
    return culprit;
}
