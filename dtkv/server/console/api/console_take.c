// console_take - takes jobs for an HTTP worker, and waits for them if there are none.
//
// The take has no session, so its jobs outlive this console. When the request ends, the token holds
// exactly the jobs in the answer, and is not waiting.
//
// The copies of a numbered take have the same name in the queue. So a repetition gets the same jobs, and
// they lose no attempt with an answer or with a node.

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_work.h"
#include "dtkv/client/wire/client_work_body.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/server/console/api/console_topic_json.h"
#include "dtkv/server/console/api/console_wait.h"
#include "transport/protocol/protocol_queue.h"
#include "transport/protocol/protocol_topic.h"

enum {
    REGISTER_MS = 10000,      // If this node dies, its takes can get jobs for no longer than this.
    PAGE_BYTES = 1024 * 1024, // An answer ends after so many bytes of messages.
};

typedef struct {
    console_call_t *call;
    const dt_queue_name_t *queue;
    dt_take_t take;
    uint64_t name; // Or 0.
    int64_t deadline_ms;
    dt_taken_t taken; // The last take. Its token is 0 once it has been ended.
    bool is_reading;  // It waits in a read, and nothing has been sent to end that.
    bool is_answered;
} s_poll_t;

typedef struct {
    dt_topic_page_t page; // The unread messages of the last reply.
    uint64_t attempt;
} s_jobs_t;

static const dt_call_options_t s_without_session = {.no_session = true};

static int s_note_take (s_poll_t *self, int code, const dt_result_t *result)
{
    if (code != DT_SUCCESS || !dt_result_taken (result, &self->taken)) {
        return code ? code : DT_MALFORMED;
    }
    // A queue that is removed must not be created again.
    self->take.queue_id = self->taken.queue_id;
    return self->taken.token ? DT_SUCCESS : DT_NO_MESSAGE;
}

// DT_NO_MESSAGE: the take is still waiting.
static int s_note_page (s_jobs_t *jobs, int code, const dt_result_t *result)
{
    if (code != DT_SUCCESS || !dt_result_take_page (result, &jobs->page, &jobs->attempt)) {
        return code ? code : DT_MALFORMED;
    }
    return jobs->page.messages.left > 0 ? DT_SUCCESS : DT_NO_MESSAGE;
}

static void s_ignore (void *argument, const dt_result_t *result)
{
    (void) argument;
    (void) result;
}

static void s_end_in_background (const s_poll_t *self)
{
    (void) client_take_give_up (self->call->client, self->queue, self->taken.token, NULL, s_ignore,
                                NULL);
}

static void s_note_end (s_poll_t *self, int code)
{
    if (code != DT_SUCCESS && code != DT_NOT_HELD && code != DT_NOT_FOUND) {
        dt_log_warn (self->call->env, "http",
                     "cannot cancel a worker's request for jobs (%s); any jobs that it holds "
                     "return to the queue when their lease expires",
                     dt_code_name (code));
        s_end_in_background (self); // The attempt may have been short, because the answer was due.
    }
    self->taken.token = 0;
}

static void s_answer_none (s_poll_t *self, int code, const dt_result_t *result)
{
    dt_taken_t ended = self->taken;
    ended.token = 0;
    self->is_answered = true;
    if (self->call->answer->status == 503) { // A charge has been refused.
        return;
    }
    dt_buffer_deinit (&self->call->answer->body);
    if (code == DT_NO_MESSAGE || code == DT_NOT_HELD) {
        console_answer_json (self->call, 200, console_json_taken (&ended, json_array ()));
    } else {
        console_fail (self->call, code, result);
    }
}

// --- handing jobs over, on a thread --------------------------------------------------------------

static int s_take (s_poll_t *self)
{
    WAIT_FOR (self->call->client, console_reply (self->call), client_take_and_read, self->queue,
              &self->take, self->name, &s_without_session);
}

static int s_give_up (const s_poll_t *self)
{
    const dt_call_options_t options = console_wait_options (self->call);
    WAIT_FOR (self->call->client, NULL, client_take_give_up, self->queue, self->taken.token,
              &options);
}

static int s_read (s_poll_t *self, uint64_t offset, s_jobs_t *jobs)
{
    const dt_take_read_t read = {.token = self->taken.token, .offset = offset};
    const int code = dt_client_take_read (self->call->client, self->queue, &read, NULL,
                                          console_reply (self->call));
    return s_note_page (jobs, code, self->call->result);
}

// Collect the jobs that fit into one answer, and release the others.
static int s_collect (s_poll_t *self, json_t *items)
{
    s_jobs_t jobs;
    dt_topic_page_t *page = &jobs.page;
    const dt_result_t *first = self->call->result;
    int code = first ? s_note_page (&jobs, first->code, first) : s_read (self, 0, &jobs);
    if (code != DT_SUCCESS) {
        return code;
    }
    for (size_t bytes = 0; bytes < PAGE_BYTES && page->offset < page->end;) {
        code = page->messages.left > 0 ? DT_SUCCESS : s_read (self, page->offset, &jobs);
        dt_message_t message;
        if (code != DT_SUCCESS || !dt_message_next (page, &message)) {
            return code ? code : DT_MALFORMED;
        }
        if (!console_call_charge_json (self->call, 1, console_message_bytes (&message))) {
            return DT_BUSY;
        }
        json_t *item = console_json_message (&message);
        json_object_set_new (item, "attempt", console_json_number (jobs.attempt));
        json_array_append_new (items, item);
        bytes += console_message_bytes (&message);
    }
    if (page->offset >= page->end) {
        return DT_SUCCESS;
    }
    const dt_settle_t rest = {.token = self->taken.token,
                              .offset = page->offset,
                              .count = (uint32_t) (page->end - page->offset),
                              .action = DT_SETTLE_RELEASE};
    return dt_client_settle (self->call->client, self->queue, &rest, NULL,
                             console_reply (self->call));
}

// Answer with the jobs, and return DT_SUCCESS if the worker gets them.
static int s_deliver (s_poll_t *self)
{
    console_call_t *call = self->call;
    json_t *items = json_array ();
    int code = s_collect (self, items);
    code = code == DT_SUCCESS && console_wait_is_over (call) ? DT_STOPPING : code;
    if (code == DT_BUSY || code == DT_STOPPING) {
        dt_result_free (&call->result);
    }
    if (code != DT_SUCCESS) {
        json_decref (items);
        return code;
    }
    dt_result_free (&call->result);
    console_answer_json (call, 200, console_json_taken (&self->taken, items));
    if (!http_request_has_space (call->request, call->answer->body.bytes)) {
        return DT_BUSY;
    }
    return console_wait_is_over (call) ? DT_STOPPING : DT_SUCCESS;
}

// Answer with the take's jobs, or with why there are none. Jobs that the worker does not get are released,
// and lose no attempt.
static void s_answer (s_poll_t *self, int code)
{
    console_call_t *call = self->call;
    code = code ? code : s_deliver (self);
    if (code != DT_SUCCESS) {
        s_answer_none (self, code, call->result);
    }
    if (code != DT_SUCCESS && self->taken.token != 0) {
        s_note_end (self, s_give_up (self));
    }
}

static void s_answer_later (console_call_t *call)
{
    s_answer (call->state, DT_SUCCESS);
}

// --- waiting, on the loop ------------------------------------------------------------------------
//
//     register -> listen -> jobs: s_answer_later
//         ^         v
//         +------- end ---> the answer is sent

static void s_register (console_call_t *call);
static void s_listen (s_poll_t *self);

static void s_on_end (void *argument, const dt_result_t *result)
{
    s_poll_t *self = ((console_call_t *) argument)->state;
    s_note_end (self, result->code);
    if (!self->is_answered && console_wait_left_ms (self->call, self->deadline_ms) == 0) {
        s_answer_none (self, DT_NO_MESSAGE, NULL);
    }
    (self->is_answered ? console_run_end : s_register) (self->call);
}

static void s_end (s_poll_t *self)
{
    console_call_t *call = self->call;
    const dt_call_options_t options = console_wait_options (call);
    console_wait_asked (call, s_on_end,
                        client_take_give_up (call->client, self->queue, self->taken.token, &options,
                                             s_on_end, call));
}

static void s_on_page (void *argument, const dt_result_t *result)
{
    console_call_t *call = argument;
    s_poll_t *self = call->state;
    s_jobs_t jobs;
    const int code = s_note_page (&jobs, result->code, result);
    self->is_reading = false;
    if (code == DT_SUCCESS && !console_wait_is_over (call)) {
        console_wait_keep (call, result);
        console_wait_work (call, s_answer_later);
    } else if ((code == DT_NO_MESSAGE && console_wait_left_ms (call, self->deadline_ms) > 0) ||
               console_wait_is_for_move (call, result, self->deadline_ms)) {
        s_listen (self);
    } else {
        // A take that is no longer held may still have jobs whose messages have been deleted.
        if (code != DT_NOT_HELD) {
            s_answer_none (self, code ? code : DT_STOPPING, code ? result : NULL);
        }
        s_end (self);
    }
}

static void s_listen (s_poll_t *self)
{
    console_call_t *call = self->call;
    const dt_take_read_t read = {.token = self->taken.token,
                                 .wait_ms = console_wait_left_ms (call, self->deadline_ms)};
    const dt_call_options_t options = console_wait_options (call);
    self->is_reading = true;
    console_wait_asked (
        call, s_on_page,
        dt_client_take_read_async (call->client, self->queue, &read, &options, s_on_page, call));
}

// A read cannot be cancelled, so the take is ended beside it. If that fails, s_end does it afterwards.
static void s_on_news (console_call_t *call)
{
    s_poll_t *self = call->state;
    if (self->is_reading && console_wait_is_over (call)) {
        self->is_reading = false;
        s_end_in_background (self);
    }
}

static void s_on_take (void *argument, const dt_result_t *result)
{
    s_poll_t *self = ((console_call_t *) argument)->state;
    const int code = s_note_take (self, result->code, result);
    dt_result_t page = *result;
    if (code == DT_SUCCESS && client_narrow_to_page (&page)) {
        s_on_page (argument, &page);
    } else if (code == DT_SUCCESS) {
        s_listen (self);
    } else if (console_wait_is_for_move (self->call, result, self->deadline_ms)) {
        s_register (self->call);
    } else {
        s_answer_none (self, code, result);
        console_run_end (self->call);
    }
}

static void s_register (console_call_t *call)
{
    s_poll_t *self = call->state;
    const uint32_t left_ms = console_wait_left_ms (call, self->deadline_ms);
    self->take.wait_ms = left_ms < REGISTER_MS ? left_ms : REGISTER_MS;
    dt_call_options_t options = console_wait_options (call);
    options.no_session = true;
    console_wait_listen (call, s_on_news);
    console_wait_asked (call, s_on_take,
                        client_take_and_read (call->client, self->queue, &self->take, self->name,
                                              &options, s_on_take, call));
}

void console_take (console_call_t *call)
{
    s_poll_t self = {.call = call, .queue = &call->queue};
    uint64_t count = 1, wait_ms = 0, lease_ms = 0;
    if (!console_fields_number (call, "count", 1, DT_TAKE_MAX, &count) ||
        !console_fields_number (call, "wait_ms", 0, PROTOCOL_TOPIC_WAIT_MS_MAX, &wait_ms) ||
        !console_fields_number (call, "lease_ms", PROTOCOL_LEASE_MS_MIN, PROTOCOL_QUEUE_MS_MAX,
                                &lease_ms) ||
        !console_fields_number (call, "queue_id", 1, UINT64_MAX, &self.take.queue_id) ||
        !console_once_is_awaited (call)) {
        return;
    }
    self.take.count = (uint32_t) count;
    self.take.lease_ms = (uint32_t) lease_ms;
    self.deadline_ms = console_call_now_ms (call) + (int64_t) wait_ms;
    call->run.due_ms = self.deadline_ms + CONSOLE_OVERTIME_MS;
    call->persists = wait_ms > 0;
    self.name = console_once_name (call);
    if (wait_ms == 0) {
        int code = s_take (&self);
        code = s_note_take (&self, code, call->result);
        if (code == DT_SUCCESS && !client_narrow_to_page (call->result)) {
            dt_result_free (&call->result);
        }
        s_answer (&self, code);
    } else if (console_wait_begin (call, s_register)) {
        call->state = dt_memdup (&self, sizeof self);
        console_call_release (call);
    }
}
