// console_take - takes jobs for an HTTP worker, and waits for them if there are none.
//
// The take has no session, so its jobs outlive this console. When the request ends, the token holds
// exactly the jobs in the answer, and is not waiting.

#include "dtkv/console/api/console_routes.h"
#include "dtkv/console/api/console_topic_json.h"
#include "transport/protocol/protocol_queue.h"
#include "transport/protocol/protocol_topic.h"

enum {
    TAKES_MAX = 128, // That may wait. Half of the connections remain for settling jobs.
    LOOK_MS = 1000, // A wait checks this often whether its client has left or the node is stopping.
    REGISTER_MS = 10000,      // If this node dies, its takes can get jobs for no longer than this.
    PAGE_BYTES = 1024 * 1024, // An answer ends after so many bytes of messages.
};

typedef struct {
    console_call_t *call;
    const dt_queue_name_t *queue;
    dt_take_t take;
    int64_t deadline_ms;
    dt_taken_t taken;     // The last take. Its token is 0 once it has been ended.
    dt_topic_page_t page; // The unread messages of the last reply.
    uint64_t attempt;
} s_poll_t;

static uint32_t s_wait_ms (const s_poll_t *self, uint32_t most_ms)
{
    const int64_t left_ms = self->deadline_ms - console_call_now_ms (self->call);
    if (left_ms <= 0 || http_request_is_abandoned (self->call->request)) {
        return 0;
    }
    return left_ms < most_ms ? (uint32_t) left_ms : most_ms;
}

// Jobs that have arrived since the last read are released, and lose no attempt.
static void s_end (s_poll_t *self)
{
    if (self->taken.token == 0) {
        return;
    }
    const int code =
        dt_client_take_end (self->call->client, self->queue, self->taken.token, NULL, NULL);
    if (code != DT_SUCCESS && code != DT_NOT_HELD && code != DT_NOT_FOUND) {
        dt_log_warn (
            self->call->env, "http",
            "cannot end a worker's take (%s); any jobs that it has return after their lease",
            dt_code_name (code));
    }
    self->taken.token = 0;
}

static int s_take (s_poll_t *self)
{
    self->take.wait_ms = s_wait_ms (self, REGISTER_MS);
    const dt_call_options_t options = {.no_session = true};
    const int code = dt_client_take (self->call->client, self->queue, &self->take, &options,
                                     console_reply (self->call));
    if (code != DT_SUCCESS || !dt_result_taken (self->call->result, &self->taken)) {
        return code ? code : DT_MALFORMED;
    }
    // A queue that is removed must not be created again.
    self->take.queue_id = self->taken.queue_id;
    return DT_SUCCESS;
}

// DT_NO_MESSAGE: the take is still waiting.
static int s_read (s_poll_t *self, dt_take_read_t read)
{
    read.token = self->taken.token;
    const int code = dt_client_take_read (self->call->client, self->queue, &read, NULL,
                                          console_reply (self->call));
    if (code != DT_SUCCESS ||
        !dt_result_take_page (self->call->result, &self->page, &self->attempt)) {
        return code ? code : DT_MALFORMED;
    }
    return self->page.messages.left > 0 ? DT_SUCCESS : DT_NO_MESSAGE;
}

// Get the first page of jobs. DT_NO_MESSAGE: the wait is over.
static int s_poll (s_poll_t *self)
{
    do {
        int code = self->taken.token ? DT_SUCCESS : s_take (self);
        if (code != DT_SUCCESS || self->taken.token == 0) {
            return code ? code : DT_NO_MESSAGE;
        }
        code = s_read (self, (dt_take_read_t){.wait_ms = s_wait_ms (self, LOOK_MS)});
        if (code == DT_NOT_HELD) {
            s_end (self); // It may still hold jobs whose messages have been deleted.
        } else if (code != DT_NO_MESSAGE) {
            return code;
        }
    } while (s_wait_ms (self, LOOK_MS) > 0);
    return DT_NO_MESSAGE;
}

// Collect the jobs that fit into one answer, and release the others.
static int s_collect (s_poll_t *self, json_t *items)
{
    dt_topic_page_t *page = &self->page;
    for (size_t bytes = 0; bytes < PAGE_BYTES && page->offset < page->end;) {
        const int code = page->messages.left > 0
                             ? DT_SUCCESS
                             : s_read (self, (dt_take_read_t){.offset = page->offset});
        dt_message_t message;
        if (code != DT_SUCCESS || !dt_message_next (page, &message)) {
            return code ? code : DT_MALFORMED;
        }
        json_t *item = console_json_message (&message);
        json_object_set_new (item, "attempt", console_json_number (self->attempt));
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
    const int code = s_collect (self, items);
    if (code != DT_SUCCESS) {
        json_decref (items);
        return code;
    }
    dt_result_free (&call->result);
    console_answer_json (call, 200, console_json_taken (&self->taken, items));
    if (!http_request_has_space (call->request, call->answer->body.bytes)) {
        return DT_BUSY;
    }
    return http_request_is_abandoned (call->request) ? DT_STOPPING : DT_SUCCESS;
}

// A take needs a turn only while it builds its answer, so that waiting workers block nobody.
static void s_answer (s_poll_t *self)
{
    console_call_t *call = self->call;
    console_call_leave_turn (call);
    int code = s_poll (self);
    if (code == DT_SUCCESS) {
        if (!console_call_take_turn (call)) {
            s_end (self);
            return;
        }
        code = s_deliver (self);
        console_call_leave_turn (call);
    }
    if (code == DT_SUCCESS) {
        return;
    }
    s_end (self);
    dt_buffer_deinit (&call->answer->body);
    if (code == DT_NO_MESSAGE || code == DT_NOT_HELD) {
        console_answer_json (call, 200, console_json_taken (&self->taken, json_array ()));
    } else {
        console_fail_reply (call, code);
    }
}

void console_take (console_call_t *call)
{
    s_poll_t self = {.call = call, .queue = &call->queue};
    uint64_t count = 1, wait_ms = 0, lease_ms = 0;
    if (!console_fields_number (call, "count", 1, DT_TAKE_MAX, &count) ||
        !console_fields_number (call, "wait_ms", 0, PROTOCOL_TOPIC_WAIT_MS_MAX, &wait_ms) ||
        !console_fields_number (call, "lease_ms", PROTOCOL_LEASE_MS_MIN, PROTOCOL_QUEUE_MS_MAX,
                                &lease_ms) ||
        !console_fields_number (call, "queue_id", 1, UINT64_MAX, &self.take.queue_id)) {
        return;
    }
    self.take.count = (uint32_t) count;
    self.take.lease_ms = (uint32_t) lease_ms;
    self.deadline_ms = console_call_now_ms (call) + (int64_t) wait_ms;
    const unsigned places = wait_ms > 0;
    if (atomic_fetch_add (call->takes, places) < TAKES_MAX || places == 0) {
        s_answer (&self);
    } else {
        console_refuse (call, 503, DT_BUSY,
                        "%d workers are already waiting for jobs, which is the console's limit",
                        TAKES_MAX);
    }
    atomic_fetch_sub (call->takes, places);
}
