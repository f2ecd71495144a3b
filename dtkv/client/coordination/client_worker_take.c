// Gets a take for a worker, and reads its jobs.

#include <inttypes.h>

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_work.h"
#include "dtkv/client/coordination/client_worker_private.h"
#include "dtkv/client/request/client_internal.h"
#include "dtkv/client/request/client_word.h"
#include "dtkv/client/wire/client_work_body.h"

enum { DRAIN_LOOKS = 16 }; // At the queue, during one waiting take.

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
    client_worker_forget_take (self);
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
    client_worker_report (self, taken);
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
    const struct timespec step = {.tv_nsec = CLIENT_WORKER_RETRY_MS * 1000000L};
    client_waiter_t taking = {.result_p = reply_p};
    client_direct_t direct = {client_waiter_done, &taking, acking, true};
    const int64_t asked_ms = client_now_ms ();
    const int code = client_take_and_read (self->client, &self->queue, &take, 0, &self->options,
                                           client_direct_done, &direct);
    // Each decision takes effect a step later. After a pause of the process, the reply comes first.
    bool gives_up = false, is_late = false;
    while (code == 0 && !client_word_wait_once (&taking.done, &step)) {
        atomic_store (&direct.needs_outcome, !gives_up);
        if (is_late && !gives_up) {
            client_worker_remind (self, DT_OUTCOME_UNKNOWN);
        }
        is_late = client_now_ms () - asked_ms > timeout_ms;
        gives_up = atomic_load (self->is_busy ? &self->gives_up : &self->is_stopped) ||
                   client_now_ms () - asked_ms > CLIENT_TAKE_OUTCOME_MS_MAX;
    }
    const int outcome = client_waiter_wait (&taking, code);
    if (outcome == DT_OUTCOME_UNKNOWN && gives_up) {
        client_worker_notify (
            self, DT_NOTICE_UNSETTLED, 0,
            "a request for jobs got no answer, so unstarted jobs may lose an attempt");
    }
    return outcome;
}

int client_worker_take (dt_worker_t *self)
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
            client_worker_notify (self, DT_NOTICE_UNSETTLED, taken.count,
                                  "the prefetched jobs could not be returned to the queue, so they "
                                  "may lose an attempt");
        }
    }
    dt_result_free (&reply);
    return code;
}

int client_worker_search (dt_worker_t *self)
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
        client_worker_report (self, &event.taken);
        return DT_SUCCESS;
    case CLIENT_SEARCH_RETRYING:
        client_worker_remind (self, event.failure->code);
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

// Keep the jobs while their page crosses the link, but offer them to other workers after a lease.
static void s_mind_arrival (dt_worker_t *self)
{
    client_worker_take_t *take = &self->take;
    const uint32_t lease_ms = take->hold.lease_ms;
    const int64_t end_ms = take->reading_ms + lease_ms;
    const int64_t now_ms = client_now_ms ();
    if (take->is_given_back || atomic_load (&self->is_stopped) ||
        (now_ms < take->extend_ms && now_ms < end_ms)) {
        return;
    }
    take->extend_ms = now_ms + lease_ms / 3;
    if (dt_client_take_extend (self->client, &self->queue, take->hold.token, lease_ms,
                               &self->options, NULL) != DT_SUCCESS) {
        take->reading_ms = client_now_ms (); // It has no jobs, or the group is down.
    } else if (now_ms >= end_ms) {
        take->is_given_back = true;
        client_worker_notify (self, DT_NOTICE_RETRYING, DT_TIMEOUT,
                              "a job has not arrived within its lease of %" PRIu32
                              " ms, and is offered to other workers; on this link, use a longer "
                              "lease (dtctl work --lease), or take fewer jobs at once",
                              lease_ms);
        (void) dt_client_take_end (self->client, &self->queue, take->hold.token, &self->options,
                                   NULL);
    }
}

// Nothing wakes a waiting take when other workers finish the last jobs, and each new take is a write.
// So read the queue, and end the wait if it is drained. Returns whether to look again.
static bool s_mind_drain (dt_worker_t *self)
{
    dt_call_options_t options = self->options;
    options.timeout_ms = CLIENT_WORKER_RETRY_MS;
    dt_result_t *result = NULL;
    dt_consumer_t consumer;
    dt_topic_t topic;
    const bool is_read = dt_client_queue_get (self->client, &self->queue, &options, &consumer,
                                              &result) == DT_SUCCESS &&
                         dt_result_topic (result, &topic);
    if (is_read && consumer.position >= topic.end) {
        self->take.is_given_back = true; // A job that has come since is released.
        (void) dt_client_take_end (self->client, &self->queue, self->take.hold.token,
                                   &self->options, NULL);
    }
    dt_result_free (&result);
    return is_read && !self->take.is_given_back;
}

// A page cannot be called back, so it is waited for even if its jobs have been given back.
static int s_ask_for_page (dt_worker_t *self)
{
    client_worker_take_t *take = &self->take;
    const dt_take_read_t read = {take->hold.token, take->offset,
                                 client_take_read_wait_ms (self->wait_ms)};
    const struct timespec step = {.tv_nsec = CLIENT_WORKER_RETRY_MS * 1000000L};
    if (take->reading_ms == 0) {
        take->reading_ms = client_now_ms () + (take->is_waiting ? read.wait_ms : 0);
        take->extend_ms = take->reading_ms + take->hold.lease_ms / 3;
    }
    client_waiter_t reading = {.result_p = &self->reply};
    client_direct_t direct = {.callback = client_waiter_done, .user = &reading};
    int code = dt_client_take_read_async (self->client, &self->queue, &read, &self->options,
                                          client_direct_done, &direct);
    const struct timespec look = {.tv_nsec = read.wait_ms * 1000000L / DRAIN_LOOKS};
    bool looks = self->how.drain && take->is_waiting && !self->search;
    while (code == 0 && !client_word_wait_once (&reading.done, looks ? &look : &step)) {
        looks = looks && s_mind_drain (self);
        s_mind_arrival (self);
    }
    code = client_waiter_wait (&reading, code);
    if (take->is_given_back && client_now_ms () - take->reading_ms >= take->hold.lease_ms) {
        // It rests for as long again, which leaves the link to the client's other workers.
        self->rest_ms = 2 * client_now_ms () - take->reading_ms;
    } else if (code == DT_SUCCESS) {
        take->reading_ms = 0;
    }
    return code;
}

int client_worker_read (dt_worker_t *self)
{
    client_worker_take_t *take = &self->take;
    const int64_t asked_ms = client_now_ms ();
    self->reply = take->page;
    take->page = NULL;
    const int code = self->reply ? DT_SUCCESS : s_ask_for_page (self);
    if (take->is_given_back) {
        client_worker_forget_take (self);
        return DT_SUCCESS;
    }
    if (code == DT_NOT_HELD) {
        take->has_more = take->is_waiting = false;
        return DT_SUCCESS;
    }
    if (code == DT_CORRUPT) {
        client_worker_forget_take (
            self); // If it were released, the damaged message would never become dead.
        client_worker_notify (
            self, DT_NOTICE_DAMAGED, 0,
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
