// Each partition has at most one take, and one request whose reply matters:
//
//     IDLE --take--> WAITING --take_read--> HOLDING --given to the worker--> IDLE
//
// A take that gets jobs at once skips WAITING, and one whose wait runs out returns to IDLE. While no
// job is wanted, WAITING and HOLDING become ENDING, from where take_end leads to IDLE. A read may be late
// because its jobs are large. Then take_extend replaces it, which finds that out and keeps the jobs.
//
// Only the search's thread sends requests. Callbacks record the replies, and wake it.

#include "dtkv/client/coordination/client_job_search.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/coordination/client_thread.h"
#include "dtkv/client/request/client_submit.h"

enum {
    TAKE_WAIT_MS = 30000,
    DRAIN_WAIT_MS_MIN = 50, // Only a new take shows that other workers have finished the last jobs.
    DRAIN_WAIT_MS_MAX = 1600,
    READ_WAIT_MS = 1000,
    RETRY_MS = 200,
    PATIENCE_MS = 1000, // One request holds up the other partitions for at most this long.
    EMPTY_MS = 1000,    // A partition that had no job misses its turns for this long.
};

typedef enum { S_IDLE, S_WAITING, S_HOLDING, S_ENDING } s_state_t;

typedef struct {
    client_job_search_t *search;
    uint32_t partition;
    uint64_t round;          // The search in which it was sent.
    int64_t late_ms;         // When to report that a take is being repeated past its timeout.
    client_direct_t outcome; // Jobs lose an attempt if nobody learns that they were taken.
    bool extends;            // It replaces a read.
} s_request_t;

typedef struct {
    s_state_t state;
    s_request_t *request; // NULL, or the request in flight that belongs to this state.
    int64_t asked_ms;     // When the last request was sent.
    int64_t retry_ms;     // When to repeat it. 0 unless the last reply was a failure.
    int64_t empty_until_ms;
    uint32_t wait_ms; // Of the last take in this search, or 0.
    client_hold_t hold;
    dt_taken_t taken;     // The reply to the last take.
    bool is_drained;      // That take is of this search, and has found nothing unfinished.
    bool has_answer;      // The worker has not seen `taken` yet.
    dt_result_t *failure; // NULL, or a failure that the worker has not seen yet.
} s_partition_t;

struct client_job_search {
    client_search_config_t config;
    client_thread_t
        thread; // Its lock guards the fields below, and is not held during a submission.
    s_partition_t *partitions;
    uint64_t round;   // The number of searches that have begun.
    uint32_t turn;    // The partition that was last asked first.
    int64_t widen_ms; // From then on, the search asks all partitions.
    size_t in_flight; // Also counts the reads whose replies no longer matter.
    bool is_wanted;   // A search is running.
    bool is_closing;
    int end_code; // Why a take could not be ended while closing.
};

uint32_t client_take_wait_ms (const dt_worker_options_t *how, uint32_t last_ms)
{
    if (!how->drain) {
        return TAKE_WAIT_MS;
    }
    const uint32_t wait_ms = last_ms ? 2 * last_ms : DRAIN_WAIT_MS_MIN;
    return wait_ms < DRAIN_WAIT_MS_MAX ? wait_ms : DRAIN_WAIT_MS_MAX;
}

uint32_t client_take_read_wait_ms (uint32_t take_wait_ms)
{
    return take_wait_ms && take_wait_ms < READ_WAIT_MS ? take_wait_ms : READ_WAIT_MS;
}

// Replies ----------------------------------------------------------------------------------------

static int s_taken (s_partition_t *part, const dt_result_t *result, bool is_current)
{
    dt_taken_t taken;
    if (result->code || !dt_result_taken (result, &taken) || taken.token == 0) {
        return result->code ? result->code : DT_MALFORMED;
    }
    part->state = taken.count ? S_HOLDING : S_WAITING;
    part->taken = taken;
    part->has_answer = true;
    part->hold.token = taken.token;
    part->hold.lease_ms = (uint32_t) taken.lease_ms;
    part->hold.since_ms = part->asked_ms;
    part->empty_until_ms = taken.count ? 0 : client_now_ms () + EMPTY_MS;
    // A job that was done since an earlier search may have published to this partition.
    part->is_drained = is_current && taken.count == 0 && taken.unfinished == 0;
    return DT_SUCCESS;
}

// The worker reads the messages again, and deals with damaged ones.
static int s_read (s_partition_t *part, const dt_result_t *result)
{
    dt_topic_page_t page;
    if (result->code == DT_NOT_HELD) {
        part->state = S_IDLE;
        return DT_SUCCESS;
    }
    if (result->code != DT_CORRUPT) {
        if (result->code || !dt_result_take_page (result, &page, NULL)) {
            return result->code ? result->code : DT_MALFORMED;
        }
        if (page.messages.left == 0) {
            part->hold.since_ms = part->asked_ms; // The lease has not begun yet.
            return DT_SUCCESS;
        }
    }
    part->state = S_HOLDING;
    part->empty_until_ms = 0;
    return DT_SUCCESS;
}

static int s_extended (s_partition_t *part, const dt_result_t *result)
{
    if (result->code == DT_SUCCESS) {
        part->state = S_HOLDING;
        part->empty_until_ms = 0;
        part->hold.since_ms = part->asked_ms;
    }
    return result->code == DT_NOT_HELD          ? DT_SUCCESS
           : result->code == DT_OUTCOME_UNKNOWN ? DT_TIMEOUT
                                                : result->code;
}

static int s_ended (client_job_search_t *self, s_partition_t *part, const dt_result_t *result)
{
    const int code = client_code_is_gone (result->code) ? DT_SUCCESS : result->code;
    if (self->is_closing || !client_worker_retries (code)) {
        part->state = S_IDLE;
    }
    if (self->is_closing && code) {
        self->end_code = code;
    }
    return code;
}

static void s_record (client_job_search_t *self, const s_request_t *request, dt_result_t result)
{
    s_partition_t *part = &self->partitions[request->partition];
    dt_assert (part->state != S_HOLDING);
    (void) client_outage_as_timeout (result.code, &result);
    if (part->state == S_WAITING) {
        result.code = request->extends ? s_extended (part, &result) : s_read (part, &result);
    } else {
        result.code = part->state == S_IDLE ? s_taken (part, &result, request->round == self->round)
                                            : s_ended (self, part, &result);
    }
    part->request = NULL;
    part->retry_ms = result.code ? client_now_ms () + RETRY_MS : 0;
    dt_result_free (&part->failure);
    if (result.code) {
        part->failure = client_result_copy (&result);
        part->is_drained = false;
    }
    if (request->partition == self->turn && part->state != S_HOLDING) {
        self->widen_ms = 0;
    }
}

static void s_answered (void *user, const dt_result_t *result)
{
    s_request_t *request = user;
    client_job_search_t *self = request->search;
    pthread_mutex_lock (&self->thread.lock);
    if (self->partitions[request->partition].request == request) {
        s_record (self, request, *result);
    }
    free (request);
    self->in_flight--;
    pthread_cond_broadcast (&self->thread.changed);
    pthread_mutex_unlock (&self->thread.lock);
}

// The thread -------------------------------------------------------------------------------------

static int s_submit (const client_search_config_t *config, const s_partition_t *part,
                     s_request_t *request)
{
    const dt_queue_name_t queue = config->queues[request->partition];
    if (part->state == S_IDLE) {
        const dt_take_t take = {config->how->batch, part->wait_ms, config->how->lease_ms,
                                part->taken.queue_id};
        return dt_client_take_async (config->client, &queue, &take, config->options,
                                     client_outcome_done, &request->outcome);
    }
    if (request->extends) {
        return dt_client_take_extend_async (config->client, &queue, part->hold.token,
                                            part->hold.lease_ms, config->options, s_answered,
                                            request);
    }
    if (part->state == S_WAITING) {
        const dt_take_read_t read = {part->hold.token, 0, client_take_read_wait_ms (part->wait_ms)};
        return dt_client_take_read_async (config->client, &queue, &read, config->options,
                                          s_answered, request);
    }
    return dt_client_take_end_async (config->client, &queue, part->hold.token, config->options,
                                     s_answered, request);
}

// Called with the lock, which it releases for a while.
static void s_send (client_job_search_t *self, uint32_t partition, uint64_t losses)
{
    s_partition_t *part = &self->partitions[partition];
    s_request_t *request = dt_malloc (sizeof *request);
    const uint32_t own_ms = self->config.options->timeout_ms;
    const uint32_t timeout_ms = own_ms ? own_ms : self->config.client->options.timeout_ms;
    const bool extends = part->request != NULL;
    part->request = request;
    part->asked_ms = client_now_ms ();
    *request = (s_request_t){self,
                             partition,
                             self->round,
                             part->asked_ms + timeout_ms + RETRY_MS,
                             {s_answered, request, NULL, true},
                             extends};
    if (part->state == S_IDLE) {
        part->wait_ms = client_take_wait_ms (self->config.how, part->wait_ms);
        part->hold.losses = losses;
    }
    self->in_flight++;
    const s_partition_t copy = *part;
    pthread_mutex_unlock (&self->thread.lock);
    const int rc = s_submit (&self->config, &copy, request);
    if (rc) {
        const char *why = rc == DT_INVALID ? dt_client_why () : NULL;
        s_answered (
            request,
            &(dt_result_t){.code = rc, .outcome = DT_OUTCOME_NOT_DONE, .message = dt_text (why)});
    }
    pthread_mutex_lock (&self->thread.lock);
}

// When all queues before this one will be known to be empty, or be passed over.
static int64_t s_priority_ms (const client_job_search_t *self, uint32_t partition)
{
    int64_t due_ms = 0;
    for (const s_partition_t *part = self->partitions; part < self->partitions + partition;
         part++) {
        if (part->state != S_WAITING && !part->retry_ms) {
            const int64_t slow_ms = part->request ? part->asked_ms + PATIENCE_MS : CLIENT_NEVER;
            due_ms = slow_ms > due_ms ? slow_ms : due_ms;
        }
    }
    return due_ms;
}

// When the partition's next request is to be sent.
static int64_t s_due_ms (const client_job_search_t *self, uint32_t partition)
{
    const s_partition_t *part = &self->partitions[partition];
    if (part->request && part->state == S_WAITING && !part->request->extends) {
        return part->asked_ms + READ_WAIT_MS + part->hold.lease_ms / 3;
    }
    if (part->request || part->state == S_HOLDING || (part->state == S_IDLE && !self->is_wanted)) {
        return CLIENT_NEVER;
    }
    // A failing partition gets no turn, so it is tried beside the one that has the turn.
    if (part->retry_ms) {
        return self->is_closing ? 0 : part->retry_ms;
    }
    if (self->config.is_by_priority && part->state == S_IDLE) {
        return s_priority_ms (self, partition);
    }
    return part->state == S_IDLE && partition != self->turn ? self->widen_ms : 0;
}

// Send what is due. Returns when to look again.
static int64_t s_send_due (client_job_search_t *self, uint64_t losses)
{
    int64_t next_ms = CLIENT_NEVER;
    const uint32_t turn = self->turn;
    for (uint32_t i = 0; i < self->config.count; i++) {
        const uint32_t partition = (turn + i) % self->config.count;
        s_partition_t *part = &self->partitions[partition];
        if (!self->is_wanted && (part->state == S_WAITING || part->state == S_HOLDING)) {
            part->state = S_ENDING;
            part->request = NULL;
        }
        if (part->request && (self->is_closing || atomic_load (self->config.gives_up) ||
                              client_now_ms () - part->asked_ms > CLIENT_TAKE_OUTCOME_MS_MAX)) {
            atomic_store (&part->request->outcome.needs_outcome, false);
        }
        const int64_t due_ms = s_due_ms (self, partition);
        if (due_ms <= client_now_ms ()) {
            s_send (self, partition, losses);
        }
        next_ms = due_ms < next_ms ? due_ms : next_ms;
    }
    return next_ms;
}

static void *s_run (void *user)
{
    client_job_search_t *self = user;
    for (bool is_done = false; !is_done;) {
        const uint64_t losses = client_losses (self->config.client);
        pthread_mutex_lock (&self->thread.lock);
        const int64_t next_ms = s_send_due (self, losses);
        const int64_t left_ms = next_ms - client_now_ms ();
        is_done = self->is_closing && self->in_flight == 0 && next_ms == CLIENT_NEVER;
        if (!is_done && left_ms > 0) {
            // Nothing wakes this thread when the worker gives up.
            const int64_t most_ms = self->in_flight ? PATIENCE_MS : TAKE_WAIT_MS;
            client_thread_wait (&self->thread, left_ms < most_ms ? left_ms : most_ms);
        }
        pthread_mutex_unlock (&self->thread.lock);
    }
    return NULL;
}

// The worker's calls -----------------------------------------------------------------------------

client_job_search_t *client_job_search_new (const client_search_config_t *config)
{
    dt_assert (config->count > 0);
    client_job_search_t *self = dt_zalloc (1, sizeof *self);
    self->config = *config;
    self->partitions = dt_zalloc (config->count, sizeof *self->partitions);
    // Workers that do only one job must not all begin at the same partition.
    self->turn =
        config->is_by_priority ? 0 : (uint32_t) (config->client->task.client_id % config->count);
    if (!client_thread_start (&self->thread, s_run, self)) {
        free (self->partitions);
        free (self);
        return NULL;
    }
    return self;
}

int client_job_search_destroy (client_job_search_t **self_p)
{
    client_job_search_t *self = *self_p;
    if (!self) {
        return DT_SUCCESS;
    }
    *self_p = NULL;
    pthread_mutex_lock (&self->thread.lock);
    self->is_wanted = false;
    self->is_closing = true;
    pthread_cond_broadcast (&self->thread.changed);
    pthread_mutex_unlock (&self->thread.lock);
    client_thread_join (&self->thread);
    for (uint32_t i = 0; i < self->config.count; i++) {
        dt_assert (self->partitions[i].state == S_IDLE);
        const dt_result_t *failure = self->partitions[i].failure;
        if (!self->end_code && failure && failure->code == DT_OUTCOME_UNKNOWN) {
            self->end_code = failure->code; // That take may have been given jobs.
        }
        dt_result_free (&self->partitions[i].failure);
    }
    const int code = self->end_code;
    free (self->partitions);
    free (self);
    return code;
}

// The turn does not depend on who wins a search, or the fastest group could starve the others.
static void s_begin (client_job_search_t *self)
{
    const int64_t now_ms = client_now_ms ();
    const uint32_t last = self->turn;
    self->is_wanted = true;
    self->round++;
    self->widen_ms = 0;
    for (uint32_t i = 1; i <= self->config.count; i++) {
        const uint32_t partition = (last + i) % self->config.count;
        s_partition_t *part = &self->partitions[partition];
        part->is_drained = false;
        part->wait_ms = 0;
        if (!self->config.is_by_priority && self->widen_ms == 0 && part->state == S_IDLE &&
            !part->request && !part->retry_ms && now_ms >= part->empty_until_ms) {
            self->turn = partition;
            self->widen_ms = now_ms + PATIENCE_MS;
        }
    }
    pthread_cond_broadcast (&self->thread.changed);
}

// Give the worker what it has not seen of a partition.
static client_search_event_t s_news (s_partition_t *part, uint32_t partition)
{
    if (part->has_answer) {
        part->has_answer = false;
        return (client_search_event_t){CLIENT_SEARCH_ANSWERED, partition, .taken = part->taken};
    }
    dt_result_t *failure = part->failure;
    part->failure = NULL;
    const bool retries = client_take_retries (failure->code, part->taken.queue_id);
    return (client_search_event_t){retries ? CLIENT_SEARCH_RETRYING : CLIENT_SEARCH_REFUSED,
                                   partition, .failure = failure};
}

static void s_note_late_take (s_partition_t *part)
{
    if (part->state == S_IDLE && part->request && !part->failure &&
        client_now_ms () > part->request->late_ms) {
        part->request->late_ms = client_now_ms () + PATIENCE_MS;
        part->failure = client_result_copy (&(dt_result_t){.code = DT_OUTCOME_UNKNOWN});
        part->is_drained = false;
    }
}

static client_search_event_t s_event (client_job_search_t *self)
{
    s_partition_t *found = NULL;
    bool is_drained = self->config.how->drain;
    for (uint32_t i = 0; i < self->config.count; i++) {
        const uint32_t partition = (self->turn + i) % self->config.count;
        s_partition_t *part = &self->partitions[partition];
        s_note_late_take (part);
        if (part->has_answer || part->failure) {
            return s_news (part, partition);
        }
        found = !found && part->state == S_HOLDING ? part : found;
        is_drained &= part->is_drained;
    }
    if (!found) {
        return (client_search_event_t){.kind = is_drained ? CLIENT_SEARCH_DRAINED
                                                          : CLIENT_SEARCH_NOTHING};
    }
    found->state = S_IDLE;
    self->is_wanted = false;
    pthread_cond_broadcast (&self->thread.changed);
    return (client_search_event_t){CLIENT_SEARCH_FOUND, (uint32_t) (found - self->partitions),
                                   found->taken, found->hold, NULL};
}

client_search_event_t client_job_search_next (client_job_search_t *self)
{
    pthread_mutex_lock (&self->thread.lock);
    if (!self->is_wanted) {
        s_begin (self);
    }
    const client_search_event_t event = s_event (self);
    if (event.kind == CLIENT_SEARCH_NOTHING) {
        client_thread_wait (&self->thread, RETRY_MS);
    }
    pthread_mutex_unlock (&self->thread.lock);
    return event;
}

// Whether the partition may still have a take, and can be expected to end it soon.
static bool s_is_ending (const s_partition_t *part)
{
    if (part->retry_ms) {
        return false;
    }
    return part->request && part->state != S_WAITING
               ? client_now_ms () < part->asked_ms + PATIENCE_MS
               : part->state != S_IDLE;
}

void client_job_search_end (client_job_search_t *self)
{
    pthread_mutex_lock (&self->thread.lock);
    if (self->is_wanted) {
        self->is_wanted = false;
        pthread_cond_broadcast (&self->thread.changed);
    }
    for (uint32_t i = 0; i < self->config.count; i++) {
        while (s_is_ending (&self->partitions[i])) {
            client_thread_wait (&self->thread, RETRY_MS);
        }
    }
    pthread_mutex_unlock (&self->thread.lock);
}

bool client_job_search_may_hold (client_job_search_t *self)
{
    bool holds = false, is_busy = false, is_taking = false;
    pthread_mutex_lock (&self->thread.lock);
    for (uint32_t i = 0; i < self->config.count; i++) {
        const s_partition_t *part = &self->partitions[i];
        const bool had_jobs = part->hold.token && part->empty_until_ms == 0;
        holds |= had_jobs && part->state != S_IDLE;
        is_busy |= had_jobs;
        is_taking |= part->state == S_IDLE && part->request;
    }
    pthread_mutex_unlock (&self->thread.lock);
    return holds || (is_busy && is_taking);
}

void client_job_search_release (client_job_search_t *self, uint32_t partition)
{
    pthread_mutex_lock (&self->thread.lock);
    s_partition_t *part = &self->partitions[partition];
    dt_assert (part->state == S_IDLE);
    dt_assert (!part->request);
    part->state = S_ENDING;
    pthread_cond_broadcast (&self->thread.changed);
    pthread_mutex_unlock (&self->thread.lock);
}
