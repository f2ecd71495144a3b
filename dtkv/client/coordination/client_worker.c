// Opens and closes a worker, and takes its jobs. client_worker_settle.c settles them.

#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_escape.h"
#include "base/dt_memory.h"
#include "dtkv/client/calls/client_partitioned.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_topic.h"
#include "dtkv/client/calls/client_work.h"
#include "dtkv/client/coordination/client_worker_private.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/request/client_word.h"
#include "dtkv/client/wire/client_work_body.h"
#include "transport/protocol/protocol_queue.h"

enum {
    RETRY_MS = 200,
    FULL_RETRY_MS = 1000, // Each refusal is an entry in the log.
    REMIND_MS = 60000,
};

// Copy the names into self->path, one after the other. False if one is invalid.
static bool s_copy_names (dt_worker_t *self, const dt_queue_name_t *queues, uint32_t count)
{
    bool are_valid = queues && count > 0;
    for (uint32_t i = 0; are_valid && i < count; i++) {
        are_valid = client_consumer_path (&self->path, queues[i].topic, queues[i].consumer);
    }
    return are_valid;
}

static void s_name_queues (dt_worker_t *self, const dt_queue_name_t *queues, uint32_t count)
{
    self->queues = dt_zalloc (count, sizeof *self->queues);
    const uint8_t *name = self->path.data;
    for (uint32_t i = 0; i < count; i++) {
        const dt_queue_name_t *given = &queues[self->is_by_priority ? i : 0];
        self->queues[i] =
            (dt_queue_name_t){self->topics ? self->topics[i] : dt_bytes (name, given->topic.bytes),
                              dt_bytes (name + given->topic.bytes + 1, given->consumer.bytes)};
        name += self->is_by_priority ? given->topic.bytes + 1 + given->consumer.bytes : 0;
    }
    self->queue = self->queues[0];
}

// `partitions` is 0 unless the only queue is that of a partitioned topic.
static dt_worker_t *s_open (dt_client_t *client, const dt_queue_name_t *queues, uint32_t count,
                            uint32_t partitions, const dt_worker_options_t *how,
                            const dt_call_options_t *options)
{
    dt_worker_t *self = dt_zalloc (1, sizeof *self);
    self->client = client;
    self->how = how ? *how : (dt_worker_options_t){0};
    self->how.batch += self->how.batch == 0;
    if (options) {
        self->options = (dt_call_options_t){.group = options->group,
                                            .timeout_ms = options->timeout_ms,
                                            .principal = options->principal};
    }
    const uint32_t lease_ms = self->how.lease_ms;
    if (!s_copy_names (self, queues, count)) {
        self->invalid = CLIENT_BAD_CONSUMER;
    } else if (self->how.batch > DT_TAKE_MAX) {
        self->invalid = "a worker's batch must not exceed 1000";
    } else if (lease_ms && (lease_ms < PROTOCOL_LEASE_MS_MIN || lease_ms > PROTOCOL_QUEUE_MS_MAX)) {
        self->invalid = "a worker's lease must be from 100 ms to 7 days";
    } else if (options && (options->guard_count || options->session || options->flags)) {
        self->invalid = "a worker takes no flags, session or guards; give guards to dt_job_ack";
    } else if ((partitions || count > 1) && self->how.queue_id) {
        self->invalid = "each of the worker's queues has its own id, so queue_id must be 0";
    } else {
        self->is_by_priority = count > 1;
        self->partitions = count > 1 ? count : partitions;
        self->topics = partitions ? client_partition_paths (queues->topic, partitions) : NULL;
        self->reported = dt_zalloc (partitions ? partitions : count, sizeof *self->reported);
        s_name_queues (self, queues, partitions ? partitions : count);
        self->jobs = dt_zalloc (self->how.batch, sizeof *self->jobs);
        self->is_settled = dt_zalloc (self->how.batch, sizeof *self->is_settled);
    }
    return self;
}

dt_worker_t *dt_worker_open (dt_client_t *client, const dt_queue_name_t *queue,
                             const dt_worker_options_t *how, const dt_call_options_t *options)
{
    return s_open (client, queue, 1, 0, how, options);
}

dt_worker_t *dt_worker_open_by_priority (dt_client_t *client, const dt_queue_name_t *queues,
                                         uint32_t count, const dt_worker_options_t *how,
                                         const dt_call_options_t *options)
{
    return s_open (client, queues, count, 0, how, options);
}

dt_worker_t *dt_partitioned_work (const dt_partitioned_t *self, dt_bytes_t consumer,
                                  const dt_worker_options_t *how, const dt_call_options_t *options)
{
    return s_open (self->client, &(dt_queue_name_t){self->path, consumer}, 1, self->count, how,
                   options);
}

__attribute__ ((format (printf, 4, 5))) static void
s_notify (dt_worker_t *self, dt_notice_kind_t kind, uint64_t number, const char *format, ...)
{
    char text[200];
    va_list arguments;
    va_start (arguments, format);
    (void) vsnprintf (text, sizeof text, format, arguments);
    va_end (arguments);
    if (self->how.notice) {
        self->how.notice (self->how.user, &(dt_notice_t){kind, number, text, self->queue.topic});
        return;
    }
    dt_buffer_t name = {0};
    dt_escape (&name, self->queue.topic.data, self->queue.topic.bytes, "\\");
    dt_buffer_append (&name, ".", 1);
    dt_escape (&name, self->queue.consumer.data, self->queue.consumer.bytes, "\\");
    (void) fprintf (stderr, "dongting: queue %.*s: %s\n", (int) name.bytes, (char *) name.data,
                    text);
    dt_buffer_deinit (&name);
}

int client_worker_begin (const dt_worker_t *self, dt_result_t **result_p)
{
    if (result_p) {
        *result_p = NULL;
    }
    return self->invalid ? client_refuse (DT_INVALID, self->invalid)
                         : client_may_wait (self->client);
}

// Taking -----------------------------------------------------------------------------------------

// One request for each job, because the caller may have settled some of them with dt_txn_settle.
static int s_fail_unsettled (dt_worker_t *self, dt_result_t **result_p)
{
    if (atomic_load (&self->is_shut_down)) {
        self->take.first = self->take.next; // They are released with the others.
    }
    uint64_t failed = 0;
    int code = DT_SUCCESS;
    while (code == DT_SUCCESS && self->take.first < self->take.next) {
        if (!self->is_settled[self->take.first] && !client_job_lease_state (self->lease).is_lost) {
            dt_result_free (result_p);
            code = dt_job_fail (&self->jobs[self->take.first], DT_BACKOFF,
                                dt_text ("the worker did not settle the job"), result_p);
            failed += code == DT_SUCCESS;
            code = client_code_is_gone (code) ? DT_SUCCESS : code;
        }
        self->take.first += code == DT_SUCCESS;
    }
    if (failed > 0) {
        s_notify (self, DT_NOTICE_UNSETTLED, failed,
                  "jobs that were left unsettled count as failed: %" PRIu64 "%s", failed,
                  atomic_load (&self->is_stopped)
                      ? "; to release them, stop with dt_worker_stop_gracefully"
                      : "");
    }
    return code;
}

static void s_forget_take (dt_worker_t *self)
{
    dt_result_free (&self->take.page);
    self->take = (client_worker_take_t){0};
    client_job_lease_hold (self->lease, self->take.hold);
}

static void s_remind (dt_worker_t *self, int code)
{
    client_worker_reported_t *reported = &self->reported[self->partition];
    if (client_now_ms () >= reported->remind_ms) {
        enum { WHY_BYTES = 130 }; // The notice must keep its last words.
        const bool is_vague =
            code == DT_TIMEOUT || code == DT_BUSY; // The message may name a limit.
        const dt_bytes_t why = is_vague && self->reply ? self->reply->message : dt_text ("");
        s_notify (self, DT_NOTICE_RETRYING, (uint64_t) code, "%s%s%.*s%s; still trying",
                  dt_code_text (code), why.bytes ? " (" : "",
                  (int) (why.bytes < WHY_BYTES ? why.bytes : WHY_BYTES),
                  why.bytes ? (const char *) why.data : "", why.bytes ? ")" : "");
        reported->remind_ms = client_now_ms () + REMIND_MS;
    }
}

static void s_pause (dt_worker_t *self, int code, int pause_ms)
{
    s_remind (self, code);
    (void) poll (NULL, 0, pause_ms);
}

static bool s_is_in_grace (dt_worker_t *self)
{
    return atomic_load (&self->is_graceful) && !atomic_load (&self->gives_up);
}

static int s_send_end (dt_worker_t *self, uint64_t token)
{
    dt_result_t *result = NULL;
    int code = dt_client_take_end (self->client, &self->queue, token, &self->options, &result);
    code = client_outage_as_timeout (code, result);
    dt_result_free (&result);
    return client_code_is_gone (code) ? DT_SUCCESS : code;
}

static int s_end_take (dt_worker_t *self)
{
    const client_worker_take_t take = self->take;
    const bool is_needed = (take.is_waiting || take.open > 0) && take.first == take.next &&
                           !client_job_lease_state (self->lease).is_lost;
    s_forget_take (self);
    if (is_needed && self->search) {
        client_job_search_release (self->search, self->partition);
        client_job_search_end (self->search);
        return DT_SUCCESS;
    }
    int code = is_needed ? s_send_end (self, take.hold.token) : DT_SUCCESS;
    while (code && take.open > 0 && client_worker_retries (code) && s_is_in_grace (self)) {
        s_pause (self, code, RETRY_MS);
        code = s_send_end (self, take.hold.token);
    }
    return code;
}

static void s_end_search (dt_worker_t *self)
{
    client_job_search_end (self->search);
    while (s_is_in_grace (self) && client_job_search_may_hold (self->search)) {
        s_pause (self, DT_TIMEOUT, RETRY_MS);
    }
}

static void s_report (dt_worker_t *self, const dt_taken_t *taken)
{
    client_worker_reported_t *reported = &self->reported[self->partition];
    if (taken->missed > reported->missed) {
        s_notify (self, DT_NOTICE_MISSED, taken->missed,
                  "messages were deleted before they were finished: %" PRIu64 " in all",
                  taken->missed);
    }
    if (taken->blocked != reported->blocked &&
        (taken->blocked == DT_BLOCKED_PAUSED || taken->blocked >= DT_BLOCKED_DEAD)) {
        s_notify (self, DT_NOTICE_BLOCKED, taken->blocked, "no new jobs start, because %s",
                  taken->blocked == DT_BLOCKED_PAUSED ? "the queue is paused"
                  : taken->blocked == DT_BLOCKED_KEYS ? "too many of the queue's keys are waiting"
                  : taken->blocked == DT_BLOCKED_DEAD
                      ? "the queue has too many dead letters; redrive or discard them"
                      : "the group has too many jobs and dead letters");
    }
    reported->missed = taken->missed;
    reported->blocked = taken->blocked;
}

// Make a reply the worker's take, and consume it if it has a page. `hold` says when it was asked for.
static bool s_adopt (dt_worker_t *self, dt_result_t **reply_p, client_hold_t hold,
                     dt_taken_t *taken)
{
    if (!dt_result_taken (*reply_p, taken)) {
        return false;
    }
    self->how.queue_id = taken->queue_id;
    self->is_busy = taken->count > 0;
    hold.token = taken->token;
    hold.lease_ms = (uint32_t) taken->lease_ms;
    s_forget_take (self);
    if (taken->token) {
        self->take = (client_worker_take_t){.hold = hold,
                                            .is_waiting = taken->count == 0,
                                            .has_more = true,
                                            .has_backlog = taken->count > 0 &&
                                                           taken->unfinished > taken->count,
                                            .open = taken->count};
    }
    if (taken->count > 0) {
        client_job_lease_hold (self->lease, hold);
    }
    if (client_narrow_to_page (*reply_p)) {
        self->take.page = *reply_p;
        *reply_p = NULL;
    }
    s_report (self, taken);
    return true;
}

// Send a take, and end the batch of `acking` unless that is NULL. Jobs lose an attempt if nobody learns
// that they were taken, so a take that may have been executed outlasts its timeout.
static int s_ask_for_jobs (dt_worker_t *self, uint32_t wait_ms, client_waiter_t *acking,
                           dt_result_t **reply_p)
{
    const dt_take_t take = {self->how.batch, wait_ms, self->how.lease_ms, self->how.queue_id};
    const uint32_t timeout_ms =
        self->options.timeout_ms ? self->options.timeout_ms : self->client->options.timeout_ms;
    const struct timespec step = {.tv_nsec = RETRY_MS * 1000000L};
    client_waiter_t taking = {.result_p = reply_p};
    client_direct_t direct = {client_waiter_done, &taking, acking, true};
    const int64_t asked_ms = client_now_ms ();
    const int code = client_take_and_read (self->client, &self->queue, &take, &self->options,
                                           client_direct_done, &direct);
    // Each decision takes effect a step later. After a pause of the process, the reply comes first.
    bool gives_up = false, is_late = false;
    while (code == 0 && !client_word_wait_once (&taking.done, &step)) {
        atomic_store (&direct.needs_outcome, !gives_up);
        if (is_late && !gives_up) {
            s_remind (self, DT_OUTCOME_UNKNOWN);
        }
        is_late = client_now_ms () - asked_ms > timeout_ms;
        gives_up = atomic_load (self->is_busy ? &self->gives_up : &self->is_stopped) ||
                   client_now_ms () - asked_ms > CLIENT_TAKE_OUTCOME_MS_MAX;
    }
    const int outcome = client_waiter_wait (&taking, code);
    if (outcome == DT_OUTCOME_UNKNOWN && gives_up) {
        s_notify (self, DT_NOTICE_UNSETTLED, 0,
                  "a request for jobs got no answer, so unstarted jobs may lose an attempt");
    }
    return outcome;
}

static int s_take (dt_worker_t *self)
{
    self->wait_ms = client_take_wait_ms (&self->how, self->wait_ms);
    const client_hold_t hold = {.since_ms = client_now_ms (),
                                .losses = client_losses (self->client)};
    dt_taken_t taken;
    const int code = s_ask_for_jobs (self, self->wait_ms, NULL, &self->reply);
    if (code || !s_adopt (self, &self->reply, hold, &taken)) {
        return code ? code : DT_MALFORMED;
    }
    if (self->how.drain && taken.count == 0 && taken.unfinished == 0) {
        return DT_NO_MESSAGE;
    }
    return taken.token ? DT_SUCCESS : DT_MALFORMED;
}

int client_worker_ack_and_take (dt_worker_t *self, const dt_settle_t *settle, const dt_txn_t *txn,
                                const dt_call_options_t *options, dt_result_t **result_p)
{
    dt_client_t *client = self->client;
    const client_hold_t hold = {.since_ms = client_now_ms (), .losses = client_losses (client)};
    client_waiter_t acking;
    dt_result_t *reply = NULL;
    int code = client_waiter_init (&acking, client, result_p);
    if (code) {
        return code;
    }
    dt_client_batch_begin (client);
    code = txn ? dt_client_transaction_async (client, txn, options, client_waiter_done, &acking)
               : dt_client_settle_async (client, &self->queue, settle, options, client_waiter_done,
                                         &acking);
    const int take_code = code ? code : s_ask_for_jobs (self, 0, &acking, &reply);
    dt_client_batch_flush (client); // An accepted take has done that.
    code = client_waiter_wait (&acking, code);
    self->take.has_backlog = false; // A repeated acknowledgement goes alone.
    dt_taken_t taken;
    if (take_code == DT_SUCCESS && code == DT_SUCCESS) {
        (void) s_adopt (self, &reply, hold, &taken);
    } else if (take_code == DT_SUCCESS && dt_result_taken (reply, &taken) && taken.token) {
        uint64_t released = 0;
        dt_result_free (&reply);
        if (dt_client_take_end (client, &self->queue, taken.token, &self->options, &reply) ||
            !dt_result_count (reply, &released) || released == 0) {
            s_notify (self, DT_NOTICE_UNSETTLED, taken.count,
                      "the next jobs could not be given back, so they may lose an attempt");
        }
    }
    dt_result_free (&reply);
    return code;
}

void dt_worker_take_ahead (dt_worker_t *self)
{
    self->takes_ahead = true;
}

static int s_search (dt_worker_t *self)
{
    client_job_lease_leave (self->lease);
    const client_search_event_t event = client_job_search_next (self->search);
    if (event.kind == CLIENT_SEARCH_NOTHING || event.kind == CLIENT_SEARCH_DRAINED) {
        return event.kind == CLIENT_SEARCH_DRAINED ? DT_NO_MESSAGE : DT_SUCCESS;
    }
    self->partition = event.partition;
    self->queue = self->queues[event.partition];
    self->reply = event.failure;
    switch (event.kind) {
    case CLIENT_SEARCH_ANSWERED:
        if (event.taken.count == 0) { // Otherwise it has recovered only once its jobs can be read.
            self->reported[self->partition].remind_ms = 0;
        }
        s_report (self, &event.taken);
        return DT_SUCCESS;
    case CLIENT_SEARCH_RETRYING:
        s_remind (self, event.failure->code);
        return DT_SUCCESS;
    case CLIENT_SEARCH_FOUND:
        self->take = (client_worker_take_t){.hold = event.hold,
                                            .is_waiting = event.taken.count == 0,
                                            .has_more = true,
                                            .open = event.taken.count};
        client_job_lease_hold (self->lease, event.hold);
        // If the job crashes the process, other partitions' jobs must not lose an attempt.
        client_job_search_end (self->search);
        return DT_SUCCESS;
    default:
        return event.failure->code;
    }
}

static int s_keep_page (dt_worker_t *self, dt_topic_page_t *page, uint64_t attempt)
{
    client_worker_take_t *take = &self->take;
    dt_result_free (&self->page);
    self->page = self->reply;
    self->reply = NULL;
    dt_buffer_clear (&self->headers);
    take->first = take->next = take->count = 0;
    for (dt_message_t message; dt_message_next (page, &message); take->count++) {
        dt_buffer_append (&self->headers, message.headers,
                          message.header_count * sizeof (dt_header_t));
        self->jobs[take->count] =
            (dt_job_t){message, attempt, take->hold.token, self, self->queue.topic};
        self->is_settled[take->count] = false;
    }
    const dt_header_t *headers = (const void *) self->headers.data;
    for (size_t i = 0, at = 0; i < take->count; at += self->jobs[i++].message.header_count) {
        self->jobs[i].message.headers = headers ? headers + at : NULL;
    }
    take->offset = page->offset;
    take->has_more = page->offset < page->end;
    return page->messages.malformed ? DT_MALFORMED : DT_SUCCESS;
}

static int s_read (dt_worker_t *self)
{
    client_worker_take_t *take = &self->take;
    const dt_take_read_t read = {take->hold.token, take->offset,
                                 client_take_read_wait_ms (self->wait_ms)};
    const int64_t asked_ms = client_now_ms ();
    self->reply = take->page;
    take->page = NULL;
    const int code = self->reply ? DT_SUCCESS
                                 : dt_client_take_read (self->client, &self->queue, &read,
                                                        &self->options, &self->reply);
    if (code == DT_NOT_HELD) {
        take->has_more = take->is_waiting = false;
        return DT_SUCCESS;
    }
    if (code == DT_CORRUPT) {
        s_forget_take (self); // If it were released, the damaged message would never become dead.
        s_notify (self, DT_NOTICE_DAMAGED, 0,
                  "a job's message is damaged on disk, so its attempt fails when the lease ends");
        return DT_SUCCESS;
    }
    dt_topic_page_t page;
    uint64_t attempt;
    if (code || !dt_result_take_page (self->reply, &page, &attempt) ||
        page.messages.left > self->how.batch) {
        return code ? code : DT_MALFORMED;
    }
    if (page.messages.left == 0) {
        take->hold.since_ms = asked_ms; // The lease of a waiting take has not begun yet.
        return DT_SUCCESS;
    }
    if (take->is_waiting) {
        take->is_waiting = false;
        take->open = page.end - page.offset;
        client_job_lease_hold (self->lease, take->hold);
    }
    return s_keep_page (self, &page, attempt);
}

static int s_drop_lost_take (dt_worker_t *self)
{
    const client_worker_take_t *take = &self->take;
    if (take->next < take->count) {
        s_notify (self, DT_NOTICE_UNSETTLED, take->count - take->next,
                  "jobs were lost before they started, which can cost an attempt: %zu from offset "
                  "%" PRIu64,
                  take->count - take->next, self->jobs[take->next].message.offset);
    }
    return s_end_take (self);
}

// Do the next thing that is needed to get a job, and set *is_ready once one can be given.
static int s_step (dt_worker_t *self, bool *is_ready)
{
    const client_worker_take_t *take = &self->take;
    if (take->first < take->next) {
        return s_fail_unsettled (self, &self->reply);
    }
    if (atomic_load (&self->is_stopped)) {
        return DT_NO_MESSAGE;
    }
    if (take->hold.token == 0) {
        return self->search ? s_search (self) : s_take (self);
    }
    if (take->page) {
        return s_read (self);
    }
    const client_hold_state_t state = client_job_lease_state (self->lease);
    if (state.is_lost || (take->next == take->count && !take->has_more)) {
        return state.has_timed_out ? s_end_take (self) : s_drop_lost_take (self);
    }
    if (take->next == take->count) {
        return s_read (self);
    }
    const int code = state.is_in_doubt ? client_job_lease_extend (self->lease, &self->reply) : 0;
    *is_ready = code == DT_SUCCESS;
    return code == DT_NOT_HELD ? s_drop_lost_take (self) : code;
}

bool dt_worker_retry (dt_worker_t *self, int code)
{
    const bool is_full = code == DT_TOPIC_FULL || code == DT_OVER_QUOTA;
    if (!(is_full || client_worker_retries (code)) || client_worker_begin (self, NULL) != 0 ||
        self->take.first == self->take.next) {
        return false;
    }
    const client_hold_state_t state = client_job_lease_state (self->lease);
    if (state.is_lost || state.is_overdue) {
        return false;
    }
    if (atomic_load (&self->is_stopped)) {
        self->take.first = self->take.next; // The caller's jobs are released with the others.
        self->end_code = s_end_take (self);
        return false;
    }
    s_pause (self, code, is_full ? FULL_RETRY_MS : RETRY_MS);
    return true;
}

static int s_wait_for_job (dt_worker_t *self)
{
    for (bool is_ready = false; !is_ready;) {
        dt_result_free (&self->reply);
        int code = s_step (self, &is_ready);
        code = client_outage_as_timeout (code, self->reply);
        if (code == DT_SUCCESS) {
            if (!self->search || is_ready) {
                self->reported[self->partition].remind_ms = 0;
            }
            continue;
        }
        if (!client_take_retries (code, self->how.queue_id)) {
            return code;
        }
        if (atomic_load (&self->is_stopped)) {
            return DT_NO_MESSAGE;
        }
        if (self->search) {
            (void) s_end_take (self); // The other partitions must not wait for this one.
        }
        s_pause (self, code, RETRY_MS);
    }
    return DT_SUCCESS;
}

// A signal is blocked while its handler runs, so this number is higher there. Async-signal-safe.
static int s_count_blocked_signals (void)
{
    sigset_t blocked;
    (void) pthread_sigmask (SIG_BLOCK, NULL, &blocked);
    int count = 0;
    for (int number = 1; number < NSIG; number++) {
        count += sigismember (&blocked, number) == 1;
    }
    return count;
}

static bool s_is_caller (dt_worker_t *self)
{
    return pthread_equal (atomic_load (&self->caller), pthread_self ());
}

static int s_next (dt_worker_t *self, const dt_job_t **jobs, bool gives_all)
{
    int code = client_worker_begin (self, NULL);
    if (code) {
        return code;
    }
    if (!s_is_caller (self)) {
        atomic_store (&self->blocked_signals, s_count_blocked_signals ());
        atomic_store (&self->caller, pthread_self ());
    }
    if (!self->lease) {
        self->lease = client_job_lease_new (self->client, &self->queue, &self->options);
    }
    if (self->partitions && !self->search) {
        self->search = client_job_search_new (&(client_search_config_t){
            self->client, self->queues, self->partitions, self->is_by_priority, &self->how,
            &self->options, &self->gives_up});
    }
    if (!self->lease || (self->partitions && !self->search)) {
        return client_refuse (DT_INVALID, "the worker's thread cannot be started");
    }
    client_job_lease_limit (self->lease, 0, 0, 0);
    code = s_wait_for_job (self);
    if (code) {
        self->end_code = self->take.hold.token ? s_end_take (self) : self->end_code;
        if (self->search) {
            s_end_search (self);
        }
        return code;
    }
    self->wait_ms = 0;
    self->is_busy = true;
    self->end_code = DT_SUCCESS;
    self->take.next = gives_all ? self->take.count : self->take.first + 1;
    *jobs = &self->jobs[self->take.first];
    client_worker_restart_timeout (self);
    return DT_SUCCESS;
}

int dt_worker_next (dt_worker_t *self, const dt_job_t **job)
{
    return s_next (self, job, false);
}

int dt_worker_next_batch (dt_worker_t *self, const dt_job_t **jobs, size_t *count)
{
    const int code = s_next (self, jobs, true);
    *count = code ? 0 : self->take.next - self->take.first;
    return code;
}

const dt_result_t *dt_worker_failure (const dt_worker_t *self)
{
    return self->reply && self->reply->code != DT_SUCCESS ? self->reply : NULL;
}

dt_bytes_t dt_worker_topic (const dt_worker_t *self)
{
    return self->queue.topic;
}

dt_queue_name_t dt_worker_queue (const dt_worker_t *self)
{
    return self->queue;
}

void dt_worker_stop_gracefully (dt_worker_t *self)
{
    atomic_store (&self->is_shut_down, true);
    atomic_store (&self->is_graceful, true);
    atomic_store (&self->is_stopped, true);
}

void dt_worker_stop (dt_worker_t *self)
{
    // A job that makes its own thread stop the worker must still become a dead letter.
    if (!s_is_caller (self) || s_count_blocked_signals () > atomic_load (&self->blocked_signals)) {
        atomic_store (&self->is_shut_down, true);
    }
    atomic_store (&self->gives_up, true);
    atomic_store (&self->is_stopped, true);
}

int dt_worker_close (dt_worker_t **self_p)
{
    dt_worker_t *self = *self_p;
    int code = self ? client_may_wait (self->client) : 0;
    if (!self || code) {
        return code;
    }
    *self_p = NULL;
    if (self->lease) {
        code = s_fail_unsettled (self, &self->reply);
        code = code ? code : s_end_take (self);
        code = code ? code : self->end_code;
    }
    if (self->search && s_is_in_grace (self)) {
        s_end_search (self);
    }
    const int search_code = client_job_search_destroy (&self->search);
    client_job_lease_destroy (&self->lease);
    dt_result_free (&self->reply);
    dt_result_free (&self->page);
    dt_buffer_deinit (&self->headers);
    dt_buffer_deinit (&self->path);
    free (self->jobs);
    free (self->is_settled);
    free (self->reported);
    free (self->queues);
    free (self->topics);
    free (self);
    return code ? code : search_code;
}
