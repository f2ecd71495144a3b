// A named producer. An ordinary topic is treated as a single partition.
//
// A node drops a batch whose numbers it has seen, whatever its messages are. So once a batch may
// have arrived anywhere, its numbers are never used for another one in the same epoch.

#include <poll.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_partitioned.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/client/wire/client_topic_body.h"

enum { RETRY_MS = 50 };

struct dt_producer {
    dt_client_t *client;
    dt_call_options_t options;
    dt_buffer_t name;
    uint32_t count; // Of partitions. The next four arrays have an element for each.
    dt_bytes_t *paths;
    uint64_t *epochs;
    uint64_t *sequences;      // None is below `sequence`.
    client_digest_t *digests; // At those sequences.
    uint64_t sequence;
    client_digest_t digest; // At `sequence`. It is not used with a single partition.
    dt_bytes_t checkpoint;  // Its data is NULL or `checkpoint_data`.
    uint8_t checkpoint_data[DT_CHECKPOINT_BYTES_MAX];
    dt_bytes_t failed; // One of `paths`, or empty.
    bool is_in_doubt;
};

typedef struct {
    const dt_message_t *messages;
    size_t count;
    dt_bytes_t checkpoint;
    uint32_t *partitions;   // Of each message.
    dt_message_t *share;    // Space for the messages of one partition.
    client_digest_t digest; // After the last message.
    bool is_trial;          // It is sent with epoch 0, so that nodes only check its size.
} s_batch_t;

// Send a partition its share of the batch. Without a batch, open the producer there.
static int s_send (const dt_producer_t *self, const s_batch_t *batch, uint32_t partition,
                   const dt_call_options_t *options, client_waiter_t *waiter)
{
    const dt_bytes_t name =
        self->name.bytes ? dt_bytes (self->name.data, self->name.bytes) : dt_text ("");
    const dt_bytes_t path = self->paths[partition];
    if (!batch) {
        return dt_client_producer_open_async (self->client, path, name, options, client_waiter_done,
                                              waiter);
    }
    const dt_producer_batch_t share = {
        .name = name,
        .epoch = batch->is_trial ? 0 : self->epochs[partition],
        .sequence = self->sequences[partition],
        .next_sequence = self->sequence + batch->count,
        .checkpoint = batch->checkpoint,
        .digest = self->count > 1 ? dt_bytes (batch->digest.data, sizeof batch->digest.data)
                                  : dt_text (NULL),
        .messages = batch->share,
        .count = client_partition_share (batch->messages, batch->count, batch->partitions,
                                         partition, batch->share),
    };
    dt_assert (share.sequence >= self->sequence);
    return dt_client_producer_publish_async (self->client, path, &share, options,
                                             client_waiter_done, waiter);
}

// Returns whether a part needs another attempt. Such parts are left pending.
static bool s_attempt (const dt_producer_t *self, const s_batch_t *batch, client_part_t *parts,
                       const dt_call_options_t *options)
{
    for (uint32_t i = 0; i < self->count; i++) {
        if (parts[i].is_pending) {
            parts[i].code =
                s_send (self, batch, i, options, client_part_begin (&parts[i], self->client));
        }
    }
    bool is_unfinished = false;
    for (client_part_t *part = parts; part < parts + self->count; part++) {
        if (part->is_pending) {
            client_part_wait (part);
            part->code = part->code == DT_SUCCESS_OVERWRITE ? DT_SUCCESS : part->code;
            part->is_pending = client_code_is_transient (part->code) && part->code != DT_NO_SPACE &&
                               part->code != DT_NO_MEMORY;
            is_unfinished |= part->is_pending;
        }
    }
    return is_unfinished;
}

static bool s_must_ask (const dt_producer_t *self, const s_batch_t *batch, uint32_t partition)
{
    if (!batch->is_trial) {
        return self->sequences[partition] < self->sequence + batch->count;
    }
    dt_limits_t limits = {0};
    (void) dt_client_limits (self->client, &limits);
    const size_t count = client_partition_share (batch->messages, batch->count, batch->partitions,
                                                 partition, batch->share);
    return client_partition_is_large (batch->share, count, &limits);
}

// Ask all partitions that the batch concerns, until they have answered or the time is up.
static client_part_t *s_ask_all (const dt_producer_t *self, const s_batch_t *batch)
{
    client_part_t *parts = dt_zalloc (self->count, sizeof *parts);
    for (uint32_t i = 0; i < self->count; i++) {
        parts[i].is_pending = !batch || s_must_ask (self, batch, i);
    }
    dt_call_options_t options = self->options;
    const int64_t deadline_ms =
        client_now_ms () +
        (options.timeout_ms ? options.timeout_ms : self->client->options.timeout_ms);
    while (s_attempt (self, batch, parts, &options)) {
        const int64_t left_ms = deadline_ms - client_now_ms () - RETRY_MS;
        if (left_ms < RETRY_MS) {
            break;
        }
        options.timeout_ms = (uint32_t) left_ms;
        (void) poll (NULL, 0, RETRY_MS);
    }
    return parts;
}

static void s_move_to (dt_producer_t *self, uint64_t sequence, dt_bytes_t checkpoint)
{
    dt_assert (checkpoint.bytes <= sizeof self->checkpoint_data);
    self->sequence = sequence;
    self->checkpoint = checkpoint;
    if (checkpoint.data) {
        self->checkpoint.data = memmove (self->checkpoint_data, checkpoint.data, checkpoint.bytes);
    }
}

static int s_opened (dt_producer_t *self, uint32_t partition, const dt_result_t *result)
{
    dt_producer_info_t info;
    if (!dt_result_producer (result, &info)) {
        return DT_MALFORMED;
    }
    self->epochs[partition] = info.epoch;
    self->sequences[partition] = info.sequence;
    if (info.digest.bytes == DT_PRODUCER_DIGEST_BYTES) {
        memcpy (self->digests[partition].data, info.digest.data, info.digest.bytes);
    }
    if (partition == 0 || info.sequence < self->sequence) {
        self->digest = self->digests[partition];
        s_move_to (self, info.sequence, info.checkpoint);
    }
    return DT_SUCCESS;
}

static int s_open (dt_client_t *client, dt_bytes_t path, uint32_t partitions, dt_bytes_t name,
                   const dt_call_options_t *options, dt_producer_t **self_p, dt_result_t **result_p)
{
    const bool is_valid =
        client_name_is_encodable (path) && name.data && client_name_is_encodable (name);
    int code = is_valid ? client_may_wait (client) : client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    if (code) {
        return client_return_failure (code, NULL, result_p);
    }
    dt_producer_t *self = dt_zalloc (1, sizeof *self);
    self->client = client;
    self->options = options ? *options : (dt_call_options_t){0};
    dt_buffer_append (&self->name, name.data, name.bytes);
    self->count = partitions ? partitions : 1;
    self->paths = client_partition_paths (path, partitions);
    self->epochs = dt_zalloc (self->count, sizeof *self->epochs);
    self->sequences = dt_zalloc (self->count, sizeof *self->sequences);
    self->digests = dt_zalloc (self->count, sizeof *self->digests);
    client_part_t *parts = s_ask_all (self, NULL);
    for (uint32_t i = 0; i < self->count; i++) {
        parts[i].code = parts[i].code ? parts[i].code : s_opened (self, i, parts[i].result);
    }
    code = client_parts_end (parts, self->count, result_p);
    if (code) {
        dt_producer_close (&self);
    } else {
        *self_p = self;
    }
    return code;
}

int dt_producer_open (dt_client_t *client, dt_bytes_t path, dt_bytes_t name,
                      const dt_call_options_t *options, dt_producer_t **self_p,
                      dt_result_t **result_p)
{
    return s_open (client, path, 0, name, options, self_p, result_p);
}

int dt_partitioned_producer (const dt_partitioned_t *self, dt_bytes_t name,
                             const dt_call_options_t *options, dt_producer_t **producer_p,
                             dt_result_t **result_p)
{
    return s_open (self->client, self->path, self->count, name, options, producer_p, result_p);
}

int dt_partitioned_producer_remove (const dt_partitioned_t *self, dt_bytes_t name,
                                    const dt_call_options_t *options, dt_result_t **result_p)
{
    dt_result_t *result = NULL;
    int code = DT_SUCCESS;
    bool has_removed = false;
    for (uint32_t i = 0; i < self->count && (code == DT_SUCCESS || code == DT_NOT_FOUND); i++) {
        dt_result_free (&result);
        code = dt_client_producer_remove (self->client, self->paths[i], name, options, &result);
        has_removed |= code == DT_SUCCESS;
    }
    return client_return_failure (code == DT_NOT_FOUND && has_removed ? DT_SUCCESS : code, &result,
                                  result_p);
}

static int s_refuse (int code, const char *why, dt_result_t **result_p)
{
    dt_result_t *refusal = client_result_copy (&(dt_result_t){.code = code,
                                                              .operation = DT_OPERATION_PUBLISH,
                                                              .outcome = DT_OUTCOME_NOT_DONE,
                                                              .message = dt_text (why)});
    return client_return_failure (code, &refusal, result_p);
}

static bool s_differs (const dt_producer_t *self, uint64_t sequence, const client_digest_t *digest)
{
    for (uint32_t i = 0; i < self->count; i++) {
        if (self->sequences[i] == sequence &&
            memcmp (self->digests[i].data, digest->data, sizeof digest->data) != 0) {
            return true;
        }
    }
    return false;
}

// Set the batch's digest, and compare with each partition whose sequence it reaches.
static int s_check_replay (const dt_producer_t *self, s_batch_t *batch, dt_result_t **result_p)
{
    const uint64_t replayed = dt_producer_replay_until (self) - self->sequence;
    batch->digest = self->digest;
    bool differs = s_differs (self, self->sequence, &batch->digest);
    for (size_t i = 0; i < batch->count && !differs; i++) {
        client_digest_add (&batch->digest, &batch->messages[i]);
        differs = i < replayed && s_differs (self, self->sequence + i + 1, &batch->digest);
    }
    return differs ? s_refuse (DT_OUT_OF_SEQUENCE,
                               "a partition has other messages from this producer, so the batch "
                               "was not sent: publish the same messages in the same order as "
                               "before, or use a new name",
                               result_p)
                   : DT_SUCCESS;
}

// A share that can never be published must stop the batch before other partitions take theirs.
static int s_check_size (dt_producer_t *self, s_batch_t trial, dt_result_t **result_p)
{
    trial.is_trial = true;
    client_part_t *parts = s_ask_all (self, &trial);
    for (uint32_t i = 0; i < self->count; i++) {
        parts[i].code = parts[i].code == DT_FENCED ? DT_SUCCESS : parts[i].code;
        if (parts[i].code != DT_SUCCESS && !self->failed.data) {
            self->failed = self->paths[i];
        }
    }
    const int code = client_parts_end (parts, self->count, result_p);
    self->is_in_doubt = code == DT_OUTCOME_UNKNOWN;
    return code;
}

static int s_publish (dt_producer_t *self, const s_batch_t *batch, uint64_t *offsets,
                      dt_result_t **result_p)
{
    const uint64_t next = self->sequence + batch->count;
    client_part_t *parts = s_ask_all (self, batch);
    for (size_t i = 0; offsets && i < batch->count; i++) {
        const uint32_t partition = batch->partitions[i];
        if (partition != CLIENT_NO_PARTITION && parts[partition].code == DT_SUCCESS) {
            offsets[i] = parts[partition].offset++;
        }
    }
    bool may_have_arrived = false, is_part_done = false;
    for (uint32_t i = 0; i < self->count; i++) {
        const bool has_arrived = parts[i].code == DT_SUCCESS && self->sequences[i] < next;
        if (parts[i].code != DT_SUCCESS && !self->failed.data) {
            self->failed = self->paths[i];
        }
        if (has_arrived) {
            self->sequences[i] = next;
            self->digests[i] = batch->digest;
        }
        is_part_done |= has_arrived || (self->count > 1 && parts[i].is_uncertain);
        // After these two refusals, somebody else has used the numbers.
        may_have_arrived |= has_arrived || parts[i].is_uncertain || parts[i].code == DT_DUPLICATE ||
                            parts[i].code == DT_OUT_OF_SEQUENCE;
    }
    const int code = client_parts_end (parts, self->count, result_p);
    if (code == DT_SUCCESS) {
        self->digest = batch->digest;
        s_move_to (self, next, batch->checkpoint);
    }
    self->is_in_doubt = code != DT_SUCCESS && may_have_arrived;
    if (self->is_in_doubt && result_p && *result_p) {
        (*result_p)->outcome = DT_OUTCOME_UNCERTAIN;
    }
    return code && is_part_done ? DT_OUTCOME_UNKNOWN : code;
}

int dt_producer_publish (dt_producer_t *self, const dt_message_t *messages, size_t count,
                         dt_bytes_t checkpoint, uint64_t *offsets, dt_result_t **result_p)
{
    for (size_t i = 0; offsets && i < count; i++) {
        offsets[i] = DT_NO_OFFSET;
    }
    self->failed = dt_bytes (NULL, 0);
    int code = client_messages_room (messages, count)
                   ? client_may_wait (self->client)
                   : client_refuse (DT_INVALID, CLIENT_BAD_MESSAGES);
    if (self->is_in_doubt) {
        return s_refuse (DT_OUTCOME_UNKNOWN,
                         "an earlier publish may have taken effect; open the producer again, and "
                         "continue at its sequence",
                         result_p);
    }
    if (code) {
        return client_return_failure (code, NULL, result_p);
    }
    s_batch_t batch = {.messages = messages,
                       .count = count,
                       .checkpoint = checkpoint,
                       .partitions = dt_zalloc (count, sizeof (uint32_t)),
                       .share = dt_zalloc (count, sizeof (dt_message_t))};
    for (size_t i = 0; i < count; i++) {
        batch.partitions[i] = client_partition_of_numbered (messages[i].key, self->sequence + i,
                                                            self->sequences, self->count);
    }
    if (self->count > 1) {
        code = s_check_replay (self, &batch, result_p);
        code = code ? code : s_check_size (self, batch, result_p);
    }
    code = code ? code : s_publish (self, &batch, offsets, result_p);
    free (batch.share);
    free (batch.partitions);
    return code;
}

uint64_t dt_producer_sequence (const dt_producer_t *self)
{
    return self->sequence;
}

uint64_t dt_producer_replay_until (const dt_producer_t *self)
{
    uint64_t highest = self->sequence;
    for (uint32_t i = 0; i < self->count; i++) {
        highest = self->sequences[i] > highest ? self->sequences[i] : highest;
    }
    return highest;
}

dt_bytes_t dt_producer_checkpoint (const dt_producer_t *self)
{
    return self->checkpoint;
}

uint64_t dt_producer_epoch (const dt_producer_t *self)
{
    return self->epochs[0];
}

bool dt_producer_in_doubt (const dt_producer_t *self)
{
    return self->is_in_doubt;
}

dt_bytes_t dt_producer_failed_topic (const dt_producer_t *self)
{
    return self->failed;
}

void dt_producer_close (dt_producer_t **self_p)
{
    dt_producer_t *self = *self_p;
    if (!self) {
        return;
    }
    *self_p = NULL;
    dt_buffer_deinit (&self->name);
    free (self->digests);
    free (self->sequences);
    free (self->epochs);
    free (self->paths);
    free (self);
}
