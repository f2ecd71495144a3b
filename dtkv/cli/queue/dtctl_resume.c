#include "dtkv/cli/queue/dtctl_resume.h"

#include <endian.h>
#include <inttypes.h>
#include <semaphore.h>
#include <sodium.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"

#define S_PREFIX "dtctl:"

enum {
    S_HASH_BYTES = 16,
    S_PREFIX_BYTES = sizeof S_PREFIX - 1,
    S_TEXT_BYTES = S_PREFIX_BYTES + 2 * S_HASH_BYTES
};

typedef crypto_generichash_state s_hash_t;

typedef struct {
    char text[S_TEXT_BYTES + 1];
} s_checkpoint_t;

struct dtctl_resume {
    s_hash_t checked_hash;   // Of the first `checked` messages.
    s_hash_t published_hash; // Of the messages before the producer's sequence.
    dt_producer_t *producer;
    dt_bytes_t path;
    uint64_t checked;        // At most `end`.
    uint64_t end;            // The highest sequence that any partition had at the start.
    s_checkpoint_t expected; // The checkpoint of `end`. It is empty if dtctl did not write it.
    int code;                // Of the last answer in s_find_end.
    sem_t answered;
};

static void s_hash_number (s_hash_t *hash, uint64_t number)
{
    const uint64_t little = htole64 (number);
    (void) crypto_generichash_update (hash, (const uint8_t *) &little, sizeof little);
}

static void s_hash_bytes (s_hash_t *hash, dt_bytes_t bytes, bool is_nil)
{
    s_hash_number (hash, is_nil ? 0 : bytes.bytes + 1);
    (void) crypto_generichash_update (hash, bytes.data, bytes.bytes);
}

static void s_hash_message (s_hash_t *hash, const dt_message_t *message)
{
    s_hash_bytes (hash, message->value, message->is_nil);
    s_hash_bytes (hash, message->key, !message->key.data);
    s_hash_number (hash, message->header_count);
    for (uint32_t i = 0; i < message->header_count; i++) {
        s_hash_bytes (hash, message->headers[i].name, false);
        s_hash_bytes (hash, message->headers[i].value, message->headers[i].is_nil);
    }
}

static s_checkpoint_t s_checkpoint (const s_hash_t *hash)
{
    s_hash_t copy = *hash;
    uint8_t digest[S_HASH_BYTES];
    s_checkpoint_t checkpoint = {S_PREFIX};
    (void) crypto_generichash_final (&copy, digest, sizeof digest);
    sodium_bin2hex (checkpoint.text + S_PREFIX_BYTES, 2 * sizeof digest + 1, digest, sizeof digest);
    return checkpoint;
}

static void s_expect (dtctl_resume_t *self, uint64_t sequence, dt_bytes_t checkpoint)
{
    if (sequence > self->end) {
        self->end = sequence;
        self->expected = (s_checkpoint_t){0};
        if (checkpoint.bytes == S_TEXT_BYTES &&
            memcmp (checkpoint.data, S_PREFIX, S_PREFIX_BYTES) == 0) {
            memcpy (self->expected.text, checkpoint.data, S_TEXT_BYTES);
        }
    }
}

static void s_opened (void *user, const dt_result_t *result)
{
    dtctl_resume_t *self = user;
    dt_producer_info_t info = {0};
    self->code = result->code;
    if (dt_code_is_success (result->code)) {
        self->code = dt_result_producer (result, &info) ? DT_SUCCESS : DT_MALFORMED;
    }
    s_expect (self, info.sequence, info.checkpoint);
    sem_post (&self->answered);
}

// After a failure, some partitions are a batch ahead. The whole input up to there is checked before
// anything is sent, headers too. Unlike a listing, opening needs no permission to read.
static int s_find_end (dtctl_resume_t *self, dtctl_t *dtctl, dt_bytes_t partition, dt_bytes_t name)
{
    const dt_call_options_t options = dtctl_write_options (dtctl, 0);
    int code =
        dt_client_producer_open_async (dtctl->client, partition, name, &options, s_opened, self);
    while (code == DT_SUCCESS && sem_wait (&self->answered) != 0) {
        // A signal has interrupted the wait.
    }
    code = code ? code : self->code;
    return code ? dtctl_fail_right ("publish", partition, code, "write") : 0;
}

int dtctl_resume_open (dtctl_resume_t **self_p, dtctl_t *dtctl, const dtctl_partitions_t *topics,
                       dt_bytes_t name)
{
    dtctl_resume_t *self = *self_p = aligned_alloc (_Alignof (dtctl_resume_t), sizeof *self);
    const int sodium = sodium_init ();
    dt_assert (self);
    dt_assert (sodium >= 0);
    *self = (dtctl_resume_t){.path = topics->path};
    sem_init (&self->answered, 0, 0);
    (void) crypto_generichash_init (&self->checked_hash, NULL, 0, S_HASH_BYTES);
    self->published_hash = self->checked_hash;
    for (uint32_t i = 0; topics->partitioned && i < topics->count; i++) {
        const int rc = s_find_end (self, dtctl, dtctl_partitions_path (topics, i), name);
        if (rc) {
            return rc;
        }
    }
    dt_call_options_t options = dtctl_write_options (dtctl, 0);
    options.timeout_ms = dtctl->timeout_ms;
    dt_result_t *result;
    const int code = topics->partitioned
                         ? dt_partitioned_producer (topics->partitioned, name, &options,
                                                    &self->producer, &result)
                         : dt_producer_open (dtctl->client, self->path, name, &options,
                                             &self->producer, &result);
    if (code) {
        return dtctl_fail_free ("publish", self->path, code, &result);
    }
    s_expect (self, dt_producer_sequence (self->producer), dt_producer_checkpoint (self->producer));
    if (self->end > 0 && !*self->expected.text) {
        dtctl_complain ("publish: another program has used this producer, so dtctl cannot tell "
                        "where to continue; use a new name");
        return DTCTL_EXIT_PRECONDITION;
    }
    return 0;
}

void dtctl_resume_destroy (dtctl_resume_t **self_p)
{
    if (*self_p) {
        dt_producer_close (&(*self_p)->producer);
        sem_destroy (&(*self_p)->answered);
        free (*self_p);
        *self_p = NULL;
    }
}

bool dtctl_resume_is_verified (const dtctl_resume_t *self)
{
    return self->checked == self->end;
}

static int s_refuse (const dtctl_resume_t *self, const char *problem)
{
    dtctl_complain ("publish: nothing was published, because the input %s the %" PRIu64
                    " messages that this producer has already sent; use a new name for new input",
                    problem, self->end);
    return DTCTL_EXIT_PRECONDITION;
}

int dtctl_resume_check (dtctl_resume_t *self, const dt_message_t *message, bool *is_published)
{
    dt_assert (self->checked < self->end);
    s_hash_message (&self->checked_hash, message);
    if (self->checked + 1 == self->end) {
        const s_checkpoint_t found = s_checkpoint (&self->checked_hash);
        if (strcmp (found.text, self->expected.text) != 0) {
            return s_refuse (self, "does not begin with");
        }
    }
    const uint64_t sequence = dt_producer_sequence (self->producer);
    *is_published = ++self->checked <= sequence;
    if (self->checked == sequence) {
        self->published_hash = self->checked_hash;
    }
    return 0;
}

int dtctl_resume_end (const dtctl_resume_t *self)
{
    return dtctl_resume_is_verified (self) ? 0 : s_refuse (self, "is shorter than");
}

// Returns the request's code.
static int s_publish (dtctl_resume_t *self, const dt_message_t *messages, size_t count,
                      dt_published_t *published, dt_result_t **result_p)
{
    s_hash_t hash = self->published_hash;
    for (size_t i = 0; i < count; i++) {
        s_hash_message (&hash, &messages[i]);
    }
    const s_checkpoint_t checkpoint = s_checkpoint (&hash);
    uint64_t *offsets = dt_zalloc (count, sizeof *offsets);
    const int code = dt_producer_publish (self->producer, messages, count,
                                          dt_text (checkpoint.text), offsets, result_p);
    const dt_outcome_t others = code == DT_SUCCESS                      ? DT_OUTCOME_DONE
                                : dt_producer_in_doubt (self->producer) ? DT_OUTCOME_UNCERTAIN
                                                                        : DT_OUTCOME_NOT_DONE;
    for (size_t i = 0; i < count; i++) {
        published[i].offset = offsets[i];
        published[i].outcome = offsets[i] == DT_NO_OFFSET ? others : DT_OUTCOME_DONE;
    }
    free (offsets);
    if (code == DT_SUCCESS) {
        self->published_hash = hash;
    }
    return code;
}

// A second run resolves any doubt, so report the cause and give no advice about unknown outcomes.
static int s_fail (const dtctl_resume_t *self, int code, dt_result_t **result_p)
{
    if (*result_p) {
        code = code == DT_OUTCOME_UNKNOWN ? (*result_p)->code : code;
        (*result_p)->outcome = DT_OUTCOME_NOT_DONE;
    }
    const dt_bytes_t failed = dt_producer_failed_topic (self->producer);
    const int rc = dtctl_fail_free ("publish", failed.bytes ? failed : self->path, code, result_p);
    dtctl_complain ("publish: %s",
                    code == DT_FENCED
                        ? "another process may have opened or removed this producer"
                        : "to continue, run the same command with the same input again");
    return rc == DTCTL_EXIT_UNAVAILABLE && dt_producer_in_doubt (self->producer)
               ? DTCTL_EXIT_UNKNOWN
               : rc;
}

int dtctl_resume_publish (dtctl_resume_t *self, const dt_message_t *messages, size_t count,
                          dt_published_t *published)
{
    dt_assert (dtctl_resume_is_verified (self));
    for (size_t done = 0, part = count; done < count;) {
        dt_result_t *result;
        part = part < count - done ? part : count - done;
        const int code = s_publish (self, messages + done, part, published + done, &result);
        if (code == DT_SUCCESS) {
            done += part;
        } else if ((code == DT_TOPIC_FULL || code == DT_TOO_BIG) && part > 1 &&
                   !dt_producer_in_doubt (self->producer)) {
            part /= 2; // A batch that exceeds a limit would fail in every run.
            dt_result_free (&result);
        } else {
            return s_fail (self, code, &result);
        }
    }
    return 0;
}
