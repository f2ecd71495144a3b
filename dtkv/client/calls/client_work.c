// One function for each request about work queues.

#include "dtkv/client/calls/client_work.h"

#include "base/dt_assert.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/wire/client_work_body.h"
#include "transport/protocol/protocol_queue.h"

enum { NUMBERS_MAX = 6 };

static int s_send (dt_client_t *self, dt_operation_t operation, const dt_queue_name_t *queue,
                   dt_bytes_t elements, uint32_t count, const dt_call_options_t *options,
                   dt_callback_t *callback, void *user)
{
    dt_buffer_t path = {0};
    if (!queue || !client_consumer_path (&path, queue->topic, queue->consumer)) {
        return client_refuse (DT_INVALID, CLIENT_BAD_CONSUMER);
    }
    const int rc = client_topic_send (self, operation, dt_bytes (path.data, path.bytes), elements,
                                      count, options, callback, user);
    dt_buffer_deinit (&path);
    return rc;
}

static int s_send_numbers (dt_client_t *self, dt_operation_t operation,
                           const dt_queue_name_t *queue, const uint64_t *numbers, uint32_t count,
                           const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    dt_assert (count <= NUMBERS_MAX);
    uint8_t body[NUMBERS_MAX * MSGPACK_HEADER_BYTES_MAX];
    uint8_t *end = body;
    for (uint32_t i = 0; i < count; i++) {
        end = msgpack_put_uint (end, numbers[i]);
    }
    return s_send (self, operation, queue, dt_bytes (body, (size_t) (end - body)), count, options,
                   callback, user);
}

// The arguments of queue_set. The pointers may be NULL.
typedef struct {
    dt_queue_mode_t mode;
    const dt_queue_settings_t *settings;
    const dt_queue_flow_t *flow;
} s_change_t;

// The further settings are sent only if one is given.
static int s_set_async (dt_client_t *self, const dt_queue_name_t *queue, s_change_t change,
                        uint64_t offset, const dt_call_options_t *options, dt_callback_t *callback,
                        void *user)
{
    static const dt_queue_flow_t no_flow = DT_QUEUE_FLOW_UNCHANGED;
    const dt_queue_settings_t given =
        change.settings ? *change.settings : (dt_queue_settings_t) DT_QUEUE_UNCHANGED;
    const dt_queue_flow_t flow = change.flow ? *change.flow : no_flow;
    const uint64_t numbers[PROTOCOL_QUEUE_SETTINGS] = {given.lease_ms,
                                                       given.max_attempts,
                                                       given.backoff_ms,
                                                       given.max_backoff_ms,
                                                       given.max_open,
                                                       given.paused,
                                                       given.order_by_key,
                                                       flow.fair,
                                                       flow.jitter_percent,
                                                       flow.rate,
                                                       flow.rate_period_ms,
                                                       flow.rate_per_key,
                                                       flow.rate_per_key_period_ms};
    const uint32_t count = memcmp (&flow, &no_flow, sizeof flow) ? PROTOCOL_QUEUE_SETTINGS
                                                                 : PROTOCOL_QUEUE_BASIC_SETTINGS;
    uint8_t body[(3 + PROTOCOL_QUEUE_SETTINGS) * MSGPACK_HEADER_BYTES_MAX];
    uint8_t *end = msgpack_put_array (msgpack_put_uint (body, change.mode), count);
    end = client_put_changes (end, numbers, count);
    end = client_put_changes (end, &offset, 1);
    return s_send (self, DT_OPERATION_QUEUE_SET, queue, dt_bytes (body, (size_t) (end - body)), 3,
                   options, callback, user);
}

int dt_client_queue_set_async (dt_client_t *self, const dt_queue_name_t *queue,
                               dt_queue_mode_t mode, const dt_queue_settings_t *settings,
                               uint64_t offset, const dt_call_options_t *options,
                               dt_callback_t *callback, void *user)
{
    return s_set_async (self, queue, (s_change_t){mode, settings, NULL}, offset, options, callback,
                        user);
}

static int s_set (dt_client_t *self, const dt_queue_name_t *queue, s_change_t change,
                  uint64_t offset, const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_set_async, queue, change, offset, options);
}

// Give the result to the caller if it wants one.
static int s_return (int code, dt_result_t *result, dt_result_t **result_p)
{
    if (result_p) {
        *result_p = result;
    } else {
        dt_result_free (&result);
    }
    return code;
}

// Only a start at a time reads a message, so the others also work when one is damaged.
static int s_find_start (dt_client_t *self, dt_bytes_t path, const dt_queue_start_t *start,
                         const dt_call_options_t *of_write, uint64_t *offset,
                         dt_result_t **result_p)
{
    const dt_call_options_t options = {.group = of_write ? of_write->group : 0,
                                       .timeout_ms = of_write ? of_write->timeout_ms : 0};
    const dt_topic_read_t read = {.from = start->from, .number = start->number, .items_max = 1};
    const bool reads = start->from != DT_FROM_FIRST && start->from != DT_FROM_END;
    int code = reads ? dt_client_topic_read (self, path, &read, &options, result_p)
                     : dt_client_topic_get (self, path, &options, result_p);
    if (code) {
        return code;
    }
    dt_topic_page_t page;
    dt_topic_t topic;
    if (reads && dt_result_topic_page (*result_p, &page)) {
        *offset = page.offset;
    } else if (!reads && dt_result_topic (*result_p, &topic)) {
        const uint64_t messages = topic.end - topic.first;
        const uint64_t step = start->number < messages ? start->number : messages;
        *offset = start->from == DT_FROM_FIRST ? topic.first + step : topic.end - step;
    } else {
        code = DT_MALFORMED;
    }
    dt_result_free (result_p);
    return code;
}

static int s_set_at (dt_client_t *self, const dt_queue_name_t *queue, s_change_t change,
                     const dt_queue_start_t *start, const dt_call_options_t *options,
                     dt_result_t **result_p)
{
    if (!queue || !start || (start->from == DT_FROM_OFFSET && start->number == DT_UNCHANGED)) {
        return s_return (client_refuse (DT_INVALID, CLIENT_NO_BYTES), NULL, result_p);
    }
    if (start->from == DT_FROM_OFFSET) {
        return s_set (self, queue, change, start->number, options, result_p);
    }
    dt_result_t *result = NULL;
    int code = DT_TRIMMED;
    // Retention can delete the message between the two requests.
    for (int tries = 0; code == DT_TRIMMED && tries < 5; tries++) {
        uint64_t offset = 0;
        dt_result_free (&result);
        code = s_find_start (self, queue->topic, start, options, &offset, &result);
        code = code ? code : s_set (self, queue, change, offset, options, &result);
    }
    return s_return (code, result, result_p);
}

int dt_client_queue_configure (dt_client_t *self, const dt_queue_name_t *queue,
                               dt_queue_mode_t mode, const dt_queue_settings_t *settings,
                               const dt_queue_flow_t *flow, const dt_queue_start_t *start,
                               const dt_call_options_t *options, dt_result_t **result_p)
{
    const s_change_t change = {mode, settings, flow};
    const bool may_move = mode == DT_QUEUE_CHANGE || mode == DT_QUEUE_CREATE_OR_CHANGE;
    return !start || (!may_move && start->from == DT_FROM_FIRST && start->number == 0)
               ? s_set (self, queue, change, DT_UNCHANGED, options, result_p)
               : s_set_at (self, queue, change, start, options, result_p);
}

int dt_client_queue_add (dt_client_t *self, const dt_queue_name_t *queue,
                         const dt_queue_settings_t *settings, const dt_queue_start_t *start,
                         bool exist_ok, const dt_call_options_t *options, dt_result_t **result_p)
{
    const dt_queue_mode_t mode = exist_ok ? DT_QUEUE_CREATE_OR_KEEP : DT_QUEUE_CREATE;
    return dt_client_queue_configure (self, queue, mode, settings, NULL, start, options, result_p);
}

int dt_client_queue_declare (dt_client_t *self, const dt_queue_name_t *queue,
                             const dt_queue_settings_t *settings, const dt_queue_start_t *start,
                             const dt_call_options_t *options, dt_result_t **result_p)
{
    return dt_client_queue_configure (self, queue, DT_QUEUE_DECLARE, settings, NULL, start, options,
                                      result_p);
}

int dt_client_queue_set (dt_client_t *self, const dt_queue_name_t *queue,
                         const dt_queue_settings_t *settings, const dt_call_options_t *options,
                         dt_result_t **result_p)
{
    return dt_client_queue_configure (self, queue, DT_QUEUE_CHANGE, settings, NULL, NULL, options,
                                      result_p);
}

int dt_client_queue_seek (dt_client_t *self, const dt_queue_name_t *queue,
                          const dt_queue_start_t *start, const dt_call_options_t *options,
                          dt_result_t **result_p)
{
    return s_set_at (self, queue, (s_change_t){.mode = DT_QUEUE_CHANGE}, start, options, result_p);
}

int dt_client_queue_age (dt_client_t *self, const dt_queue_name_t *queue,
                         const dt_call_options_t *options, uint64_t *age_ms, dt_result_t **result_p)
{
    dt_result_t *result;
    dt_topic_page_t page;
    dt_message_t message;
    int code = dt_client_job_read (self, queue, PROTOCOL_OLDEST_WAITING, options, &result);
    if (code == DT_SUCCESS && dt_result_topic_page (result, &page)) {
        const uint64_t now_ms = page.end;
        *age_ms = dt_message_next (&page, &message) && now_ms > message.time_ms
                      ? now_ms - message.time_ms
                      : 0;
    } else if (code == DT_SUCCESS) {
        code = DT_MALFORMED;
        dt_result_free (&result);
    }
    return s_return (code, result, result_p);
}

int dt_client_queue_get (dt_client_t *self, const dt_queue_name_t *queue,
                         const dt_call_options_t *options, dt_consumer_t *consumer,
                         dt_result_t **result_p)
{
    if (!queue || !client_consumer_is_valid (queue->consumer)) {
        return s_return (client_refuse (DT_INVALID, CLIENT_BAD_CONSUMER), NULL, result_p);
    }
    dt_result_t *result;
    int code = dt_client_topic_get (self, queue->topic, options, &result);
    if (code) {
        return s_return (code, result, result_p);
    }
    dt_topic_t topic;
    dt_consumer_t found;
    code = dt_result_topic (result, &topic)
               ? client_find_consumer (topic.consumers, queue->consumer, &found)
               : DT_MALFORMED;
    if (code || !found.is_queue) {
        dt_result_free (&result);
        return s_return (code ? code : DT_WRONG_CONSUMER, NULL, result_p);
    }
    *consumer = found;
    consumer->name = queue->consumer;
    return s_return (DT_SUCCESS, result, result_p);
}

int dt_client_queue_remove_async (dt_client_t *self, const dt_queue_name_t *queue,
                                  uint64_t queue_id, const dt_call_options_t *options,
                                  dt_callback_t *callback, void *user)
{
    return s_send_numbers (self, DT_OPERATION_QUEUE_REMOVE, queue, &queue_id, 1, options, callback,
                           user);
}

int dt_client_queue_remove (dt_client_t *self, const dt_queue_name_t *queue, uint64_t queue_id,
                            const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_queue_remove_async, queue, queue_id, options);
}

int dt_client_job_list_async (dt_client_t *self, const dt_queue_name_t *queue,
                              const dt_job_list_t *list, const dt_call_options_t *options,
                              dt_callback_t *callback, void *user)
{
    const dt_job_list_t given = list ? *list : (dt_job_list_t){0};
    const uint64_t numbers[] = {given.states, given.offset, given.items_max};
    return s_send_numbers (self, DT_OPERATION_JOB_LIST, queue, numbers, 3, options, callback, user);
}

int dt_client_job_list (dt_client_t *self, const dt_queue_name_t *queue, const dt_job_list_t *list,
                        const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_job_list_async, queue, list, options);
}

int dt_client_dead_settle_async (dt_client_t *self, const dt_queue_name_t *queue,
                                 const dt_dead_settle_t *settle, const dt_call_options_t *options,
                                 dt_callback_t *callback, void *user)
{
    if (!settle || settle->count == 0) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    const uint64_t numbers[] = {settle->action, settle->offset, settle->count};
    return s_send_numbers (self, DT_OPERATION_DEAD_SETTLE, queue, numbers,
                           settle->count == DT_ALL_OFFSETS ? 2 : 3, options, callback, user);
}

int dt_client_dead_settle (dt_client_t *self, const dt_queue_name_t *queue,
                           const dt_dead_settle_t *settle, const dt_call_options_t *options,
                           dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_dead_settle_async, queue, settle, options);
}

static int s_cancel (dt_client_t *self, const dt_queue_name_t *queue, dt_bytes_t elements,
                     const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, s_send, DT_OPERATION_JOB_CANCEL, queue, elements, 2, options);
}

// Append the key of a message, or false. A deleted message is not parked under any key.
static int s_write_key (dt_client_t *self, dt_bytes_t topic, uint64_t offset,
                        const dt_call_options_t *of_write, dt_buffer_t *out, dt_result_t **result_p)
{
    const dt_call_options_t options = {.group = of_write ? of_write->group : 0,
                                       .timeout_ms = of_write ? of_write->timeout_ms : 0};
    const dt_topic_read_t read = {.from = DT_FROM_OFFSET, .number = offset, .items_max = 1};
    dt_topic_page_t page;
    dt_message_t message;
    const int code = dt_client_topic_read (self, topic, &read, &options, result_p);
    if (code && code != DT_TRIMMED) {
        return code;
    }
    if (!code && dt_result_topic_page (*result_p, &page) && dt_message_next (&page, &message) &&
        message.key.data) {
        client_write_value (out, message.key);
    } else {
        msgpack_write_bool (out, false);
    }
    dt_result_free (result_p);
    return 0;
}

// The node answers nil if it needs the message's key.
int dt_client_job_cancel (dt_client_t *self, const dt_queue_name_t *queue, uint64_t offset,
                          const dt_call_options_t *options, dt_result_t **result_p)
{
    dt_result_t *result;
    dt_buffer_t body = {0};
    uint64_t count;
    msgpack_write_uint (&body, offset);
    msgpack_write_nil (&body);
    int code = s_cancel (self, queue, dt_bytes (body.data, body.bytes), options, &result);
    if (code == DT_SUCCESS && !dt_result_count (result, &count)) {
        dt_result_free (&result);
        body.bytes--;
        code = s_write_key (self, queue->topic, offset, options, &body, &result);
        code = code ? code
                    : s_cancel (self, queue, dt_bytes (body.data, body.bytes), options, &result);
    }
    dt_buffer_deinit (&body);
    return s_return (code, result, result_p);
}

int dt_client_take_async (dt_client_t *self, const dt_queue_name_t *queue, const dt_take_t *take,
                          const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    const dt_take_t given = take ? *take : (dt_take_t){0};
    const uint64_t numbers[] = {given.count ? given.count : 1, given.wait_ms, given.lease_ms,
                                given.queue_id};
    return s_send_numbers (self, DT_OPERATION_TAKE, queue, numbers, 4, options, callback, user);
}

int client_take_and_read (dt_client_t *self, const dt_queue_name_t *queue, const dt_take_t *take,
                          uint64_t name, const dt_call_options_t *options, dt_callback_t *callback,
                          void *user)
{
    const uint64_t numbers[] = {take->count, take->wait_ms, take->lease_ms, take->queue_id,
                                0,           name};
    return s_send_numbers (self, DT_OPERATION_TAKE, queue, numbers, name ? 6 : 5, options, callback,
                           user);
}

int client_take_give_up (dt_client_t *self, const dt_queue_name_t *queue, uint64_t token,
                         const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    const uint64_t numbers[] = {token, 0};
    return s_send_numbers (self, DT_OPERATION_TAKE_END, queue, numbers, 2, options, callback, user);
}

int dt_client_take (dt_client_t *self, const dt_queue_name_t *queue, const dt_take_t *take,
                    const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_take_async, queue, take, options);
}

int dt_client_take_read_async (dt_client_t *self, const dt_queue_name_t *queue,
                               const dt_take_read_t *read, const dt_call_options_t *options,
                               dt_callback_t *callback, void *user)
{
    if (!read) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    const uint64_t numbers[] = {read->token, read->offset,
                                client_topic_wait_ms (self, read->wait_ms)};
    return s_send_numbers (self, DT_OPERATION_TAKE_READ, queue, numbers, 3, options, callback,
                           user);
}

int dt_client_take_read (dt_client_t *self, const dt_queue_name_t *queue,
                         const dt_take_read_t *read, const dt_call_options_t *options,
                         dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_take_read_async, queue, read, options);
}

int dt_client_job_read (dt_client_t *self, const dt_queue_name_t *queue, uint64_t offset,
                        const dt_call_options_t *options, dt_result_t **result_p)
{
    const dt_take_read_t read = {.offset = offset};
    return dt_client_take_read (self, queue, &read, options, result_p);
}

int dt_client_take_extend_async (dt_client_t *self, const dt_queue_name_t *queue, uint64_t token,
                                 uint32_t lease_ms, const dt_call_options_t *options,
                                 dt_callback_t *callback, void *user)
{
    const uint64_t numbers[] = {token, lease_ms};
    return s_send_numbers (self, DT_OPERATION_TAKE_EXTEND, queue, numbers, 2, options, callback,
                           user);
}

int dt_client_take_extend (dt_client_t *self, const dt_queue_name_t *queue, uint64_t token,
                           uint32_t lease_ms, const dt_call_options_t *options,
                           dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_take_extend_async, queue, token, lease_ms, options);
}

int dt_client_take_end_async (dt_client_t *self, const dt_queue_name_t *queue, uint64_t token,
                              const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    return s_send_numbers (self, DT_OPERATION_TAKE_END, queue, &token, 1, options, callback, user);
}

int dt_client_take_end (dt_client_t *self, const dt_queue_name_t *queue, uint64_t token,
                        const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_take_end_async, queue, token, options);
}

int dt_client_settle_async (dt_client_t *self, const dt_queue_name_t *queue,
                            const dt_settle_t *settle, const dt_call_options_t *options,
                            dt_callback_t *callback, void *user)
{
    uint8_t body[CLIENT_SETTLE_BYTES_MAX];
    const uint8_t *end = client_put_settle (body, settle);
    if (!end) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    return s_send (self, DT_OPERATION_SETTLE, queue, dt_bytes (body, (size_t) (end - body)),
                   CLIENT_SETTLE_ELEMENTS, options, callback, user);
}

int dt_client_settle (dt_client_t *self, const dt_queue_name_t *queue, const dt_settle_t *settle,
                      const dt_call_options_t *options, dt_result_t **result_p)
{
    WAIT_FOR (self, result_p, dt_client_settle_async, queue, settle, options);
}
