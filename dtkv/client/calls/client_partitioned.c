#include "dtkv/client/calls/client_partitioned.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/client/wire/client_topic_body.h"
#include "transport/protocol/protocol_topic.h"

client_waiter_t *client_part_begin (client_part_t *self, dt_client_t *client)
{
    dt_result_free (&self->result);
    const int rc = client_waiter_init (&self->waiter, client, &self->result);
    dt_assert (rc == 0);
    self->is_pending = true;
    return &self->waiter;
}

void client_part_wait (client_part_t *self)
{
    dt_assert (self->is_pending);
    self->is_pending = false;
    self->code = client_waiter_wait (&self->waiter, self->code);
    dt_result_t *result = self->result;
    if (!result) {
        return;
    }
    if (!client_result_is_switching (result)) { // As any publish, it then ends with DT_MOVED.
        self->code = client_outage_as_timeout (self->code, result);
    }
    // Only an earlier attempt of this very request can make a duplicate a success.
    if (self->code == DT_DUPLICATE && self->is_uncertain) {
        self->code = DT_SUCCESS;
    }
    if (self->code == DT_SUCCESS && result->operation == DT_OPERATION_PUBLISH &&
        !dt_result_offset (result, &self->offset)) {
        self->code = result->code = DT_OUTCOME_UNKNOWN;
        self->is_uncertain = true;
    }
    if (self->is_uncertain || result->outcome == DT_OUTCOME_UNCERTAIN) {
        self->is_uncertain = true;
        result->outcome = DT_OUTCOME_UNCERTAIN;
    }
}

int client_parts_end (client_part_t *parts, uint32_t count, dt_result_t **result_p)
{
    int code = DT_SUCCESS;
    for (uint32_t i = 0; i < count; i++) {
        code = code ? code : client_return_failure (parts[i].code, &parts[i].result, result_p);
        dt_result_free (&parts[i].result);
    }
    free (parts);
    return code;
}

// The requests that open or create a partitioned topic.
typedef struct {
    dt_client_t *client;
    dt_bytes_t path;
    dt_buffer_t key; // The path of the key `partitions`.
    dt_call_options_t read;
    dt_call_options_t write;
    dt_result_t *result; // The last reply.
} s_steps_t;

static dt_result_t **s_reply (s_steps_t *self)
{
    dt_result_free (&self->result);
    return &self->result;
}

static int s_fail (s_steps_t *self, int code, const char *why)
{
    const dt_result_t result = {
        .code = code, .outcome = DT_OUTCOME_NOT_DONE, .message = dt_text (why)};
    *s_reply (self) = client_result_copy (&result);
    return code;
}

static int s_read_count (s_steps_t *self, uint32_t *count)
{
    dt_buffer_clear (&self->key);
    if (!client_consumer_path (&self->key, self->path, dt_text (PROTOCOL_PARTITIONS_KEY))) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    dt_node_t node;
    const int code = dt_client_get (self->client, dt_bytes (self->key.data, self->key.bytes),
                                    &self->read, s_reply (self));
    if (code || !dt_result_node (self->result, &node)) {
        return code ? code : DT_MALFORMED;
    }
    *count = node.flags == DT_NODE_TOPIC ? dt_partitions_parse (node.value) : 0;
    return *count ? DT_SUCCESS
                  : s_fail (self, DT_INVALID_VALUE, "the path is not a partitioned topic");
}

// DT_SUCCESS_OVERWRITE if the key has this count, and DT_NOT_FOUND if there is no key.
static int s_check_count (s_steps_t *self, uint32_t count)
{
    uint32_t found = 0;
    const int code = s_read_count (self, &found);
    if (code == DT_INVALID_VALUE) {
        return s_fail (self, DT_VALUE_EXISTS,
                       "the name `partitions` is already in use in this directory");
    }
    if (code || found == count) {
        return code ? code : DT_SUCCESS_OVERWRITE;
    }
    char why[80];
    (void) snprintf (why, sizeof why, "the number of partitions is %" PRIu32 ", and cannot change",
                     found);
    return s_fail (self, DT_VALUE_EXISTS, why);
}

// `beyond` is the path after the last partition's. A topic there would never be served.
static int s_add_directory (s_steps_t *self, dt_bytes_t beyond, const dt_call_options_t *options)
{
    dt_node_t node;
    int code = dt_client_get (self->client, beyond, &self->read, s_reply (self));
    if (code == DT_SUCCESS && dt_result_node (self->result, &node) && node.flags & DT_NODE_TOPIC) {
        return s_fail (self, DT_VALUE_EXISTS,
                       "more partitions exist already; give their number, or remove them");
    }
    if (code != DT_SUCCESS && code != DT_NOT_FOUND) {
        return code;
    }
    code = dt_client_mkdir (self->client, self->path, options, s_reply (self));
    return code == DT_DIR_EXISTS ? DT_SUCCESS : code;
}

static int s_add (s_steps_t *self, uint32_t count, const dt_topic_settings_t *settings,
                  const dt_call_options_t *options)
{
    if (count == 0 || count > DT_PARTITIONS_MAX) {
        return client_refuse (DT_INVALID, "the number of partitions must be from 1 to 256");
    }
    if (client_flags (options) & ~(uint32_t) DT_PARENTS) {
        return client_refuse (DT_INVALID, "this call takes only the flag DT_PARENTS");
    }
    const int found = s_check_count (self, count);
    if (found != DT_NOT_FOUND && found != DT_SUCCESS_OVERWRITE) {
        return found;
    }
    dt_bytes_t *paths = client_partition_paths (self->path, count + 1);
    int code = found == DT_NOT_FOUND ? s_add_directory (self, paths[count], options) : DT_SUCCESS;
    for (uint32_t i = 0; code == DT_SUCCESS && i < count; i++) {
        code =
            dt_client_topic_ensure (self->client, paths[i], settings, &self->write, s_reply (self));
        code = code == DT_SUCCESS_OVERWRITE ? DT_SUCCESS : code;
    }
    free (paths);
    return code ? code
                : dt_client_partitions_set (self->client, self->path, count, &self->write,
                                            s_reply (self));
}

int dt_client_partitioned_add (dt_client_t *self, dt_bytes_t path, uint32_t count,
                               const dt_topic_settings_t *settings,
                               const dt_call_options_t *options, dt_result_t **result_p)
{
    s_steps_t steps = {.client = self, .path = path};
    if (options) {
        steps.read =
            (dt_call_options_t){.group = options->group, .timeout_ms = options->timeout_ms};
        steps.write = *options;
        steps.write.flags = 0;
    }
    const int code = s_add (&steps, count, settings, options);
    dt_buffer_deinit (&steps.key);
    return client_return_failure (code, &steps.result, result_p);
}

int dt_partitioned_open (dt_client_t *client, dt_bytes_t path, const dt_call_options_t *options,
                         dt_partitioned_t **self_p, dt_result_t **result_p)
{
    s_steps_t steps = {
        .client = client, .path = path, .read = options ? *options : (dt_call_options_t){0}};
    uint32_t count = 0;
    const int code = s_read_count (&steps, &count);
    if (code == DT_NOT_FOUND) {
        (void) s_fail (&steps, code,
                       "there is no partitioned topic at this path; create one with "
                       "dt_client_partitioned_add, or use the calls for ordinary topics");
    }
    if (code == DT_SUCCESS) {
        dt_partitioned_t *self = *self_p = dt_zalloc (1, sizeof *self);
        self->client = client;
        self->count = count;
        self->paths = client_partition_paths (path, count);
        self->path = dt_bytes (self->paths[0].data, path.bytes);
        // Programs that publish only once must not all choose the same partition.
        atomic_init (&self->turn, (uint32_t) (dt_hash_mix (client->task.client_id +
                                                           (uint64_t) client_now_ms ()) %
                                              count));
    }
    dt_buffer_deinit (&steps.key);
    return client_return_failure (code, &steps.result, result_p);
}

void dt_partitioned_close (dt_partitioned_t **self_p)
{
    if (*self_p) {
        free ((*self_p)->paths);
        free (*self_p);
        *self_p = NULL;
    }
}

uint32_t dt_partitioned_count (const dt_partitioned_t *self)
{
    return self->count;
}

dt_bytes_t dt_partitioned_path (const dt_partitioned_t *self, uint32_t partition)
{
    dt_assert (partition < self->count);
    return self->paths[partition];
}

static uint32_t s_choose (dt_partitioned_t *self, dt_bytes_t key)
{
    return key.data ? dt_partition_of (key, self->count)
                    : atomic_fetch_add (&self->turn, 1) % self->count;
}

dt_bytes_t dt_partitioned_path_for (dt_partitioned_t *self, dt_bytes_t key)
{
    return self->paths[s_choose (self, key)];
}

// The partition of each message. The caller frees the array.
static uint32_t *s_choose_all (dt_partitioned_t *self, const dt_message_t *messages, size_t count)
{
    uint32_t *partitions = dt_zalloc (count, sizeof *partitions);
    uint32_t keyless = CLIENT_NO_PARTITION;
    for (size_t i = 0; i < count; i++) {
        const dt_bytes_t key = messages[i].key;
        partitions[i] = key.data || keyless == CLIENT_NO_PARTITION ? s_choose (self, key) : keyless;
        keyless = key.data ? keyless : partitions[i];
    }
    return partitions;
}

static dt_published_t s_next_published (client_part_t *part, uint32_t partition)
{
    if (part->code == DT_SUCCESS) {
        return (dt_published_t){DT_SUCCESS, DT_OUTCOME_DONE, partition, part->offset++};
    }
    return (dt_published_t){part->code,
                            part->is_uncertain ? DT_OUTCOME_UNCERTAIN : DT_OUTCOME_NOT_DONE,
                            partition, DT_NO_OFFSET};
}

int dt_partitioned_publish (dt_partitioned_t *self, const dt_message_t *messages, size_t count,
                            const dt_call_options_t *options, dt_published_t *published,
                            dt_result_t **result_p)
{
    const int rc = client_messages_room (messages, count)
                       ? client_may_wait (self->client)
                       : client_refuse (DT_INVALID, CLIENT_BAD_MESSAGES);
    if (rc) {
        for (size_t i = 0; published && i < count; i++) {
            published[i] = (dt_published_t){rc, DT_OUTCOME_NOT_DONE, 0, DT_NO_OFFSET};
        }
        return client_return_failure (rc, NULL, result_p);
    }
    uint32_t *partitions = s_choose_all (self, messages, count);
    client_part_t *parts = dt_zalloc (self->count, sizeof *parts);
    dt_message_t *share = dt_zalloc (count, sizeof *share);
    for (size_t i = 0; i < count; i++) {
        client_part_t *part = &parts[partitions[i]];
        if (!part->is_pending) {
            const size_t shared =
                client_partition_share (messages, count, partitions, partitions[i], share);
            part->code = dt_client_publish_many_async (self->client, self->paths[partitions[i]],
                                                       share, shared, options, client_waiter_done,
                                                       client_part_begin (part, self->client));
        }
    }
    for (size_t i = 0; i < count; i++) {
        client_part_t *part = &parts[partitions[i]];
        if (part->is_pending) {
            client_part_wait (part);
        }
        if (published) {
            published[i] = s_next_published (part, partitions[i]);
        }
    }
    free (share);
    free (partitions);
    return client_parts_end (parts, self->count, result_p);
}

int dt_partitioned_queue_add (const dt_partitioned_t *self, dt_bytes_t consumer,
                              const dt_queue_settings_t *settings, const dt_queue_start_t *start,
                              bool exist_ok, const dt_call_options_t *options,
                              dt_result_t **result_p)
{
    dt_result_t *result = NULL;
    int code = DT_SUCCESS_OVERWRITE;
    for (uint32_t i = 0; i < self->count && dt_code_is_success (code); i++) {
        const dt_queue_name_t queue = {self->paths[i], consumer};
        dt_result_free (&result);
        const int added =
            dt_client_queue_add (self->client, &queue, settings, start, exist_ok, options, &result);
        code = added == DT_SUCCESS_OVERWRITE ? code : added;
    }
    return client_return_failure (code, &result, result_p);
}
