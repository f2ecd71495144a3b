#include "dtkv/server/console/api/console_wait.h"

#include "base/dt_assert.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/wire/client_code.h"

enum {
    TICK_MS = 1000, // A revocation ends a wait after at most this long.
    TIMEOUT_MS_MIN = 250,
};

const http_kind_t console_waiting = {8, true};

static tcp_loop_t *s_loop (const console_call_t *call)
{
    return http_loop_events (call->port->loop);
}

static bool s_is_watch (const console_call_t *call)
{
    return call->run.route->charge & PROTOCOL_IN (HTTP_WATCHES);
}

static void s_count (const console_call_t *call, int amount)
{
    http_share_add (call->request->owner, PROTOCOL_POOL_HTTP_WAITS, amount);
    http_share_add (call->request->owner, PROTOCOL_POOL_HTTP_WATCHES,
                    s_is_watch (call) ? amount : 0);
}

// False after answering.
static bool s_enter (console_call_t *call)
{
    const http_owner_t owner = call->request->owner;
    const unsigned watches_max = console_clients_options (call->clients)->watches_max;
    pthread_mutex_lock (&call->port->lock);
    const bool is_allowed =
        !s_is_watch (call) || http_share_used (owner, PROTOCOL_POOL_HTTP_WATCHES) < watches_max;
    call->run.is_waiting = is_allowed && http_share_fits (owner, PROTOCOL_POOL_HTTP_WAITS, 1);
    s_count (call, call->run.is_waiting);
    pthread_mutex_unlock (&call->port->lock);
    if (!is_allowed) {
        return console_refuse (call, 503, DT_TOO_MANY_WATCHES,
                               "the console already has %u open watches, which is its limit "
                               "(console-watches-max)%s",
                               watches_max, owner.account ? " for one principal" : "");
    }
    return call->run.is_waiting ||
           console_refuse_share (call, s_is_watch (call) ? DT_TOO_MANY_WATCHES : DT_BUSY,
                                 PROTOCOL_POOL_HTTP_WAITS, "too many requests are already waiting");
}

// Waits must not use up the calls that the caller's first client can have in flight. A watch needs none.
static bool s_change_client (console_call_t *call)
{
    char error[CONSOLE_ERROR_BYTES] = "";
    dt_client_t *client;
    int reason;
    const int code = console_clients_take_to_wait (
        call->clients, http_request_header (call->request, "Authorization"), &client, &reason,
        error);
    if (code != DT_SUCCESS) {
        return console_refuse_client (call, code, reason, error);
    }
    console_clients_give_back (call->clients, call->client);
    call->client = client;
    call->run.has_waiting_client = true;
    return true;
}

static void s_on_tick (void *argument)
{
    console_call_t *call = argument;
    tcp_timer_start (s_loop (call), &call->run.tick, TICK_MS, s_on_tick, call);
    if (!atomic_load (&call->run.ended)) {
        atomic_store (&call->run.ended, console_clients_why_ended (call->clients, call->client,
                                                                   call->request->owner.account));
    }
    console_wait_tell (call);
}

static void s_start (console_call_t *call)
{
    tcp_timer_start (s_loop (call), &call->run.tick, TICK_MS, s_on_tick, call);
    call->run.step (call);
}

bool console_wait_begin (console_call_t *call, console_handler_fn *first)
{
    dt_assert (call->run.route->charge & PROTOCOL_IN (HTTP_WAITS));
    if (!s_enter (call) || (!s_is_watch (call) && !s_change_client (call))) {
        return false;
    }
    call->run.step = first;
    call->run.next = s_start;
    return true;
}

void console_wait_end (console_call_t *call)
{
    tcp_timer_stop (&call->run.tick);
    if (call->run.is_waiting) {
        s_count (call, -1);
    }
    if (call->run.has_waiting_client) {
        console_clients_give_back_waited (call->clients, call->client);
        call->client = NULL;
    }
}

void console_wait_then (console_call_t *call, console_handler_fn *next)
{
    call->run.next = next;
}

bool console_wait_is_over (const console_call_t *call)
{
    return http_request_is_abandoned (call->request) || atomic_load (&call->run.ended);
}

uint32_t console_wait_left_ms (const console_call_t *call, int64_t deadline_ms)
{
    const int64_t left_ms = deadline_ms - console_call_now_ms (call);
    return left_ms > 0 && !console_wait_is_over (call) ? (uint32_t) left_ms : 0;
}

dt_call_options_t console_wait_options (const console_call_t *call)
{
    const int64_t left_ms = call->run.due_ms - console_call_now_ms (call);
    dt_call_options_t options = {0};
    if (call->run.due_ms && left_ms < console_clients_timeout_ms (call->clients, call->client)) {
        options.timeout_ms = left_ms > TIMEOUT_MS_MIN ? (uint32_t) left_ms : TIMEOUT_MS_MIN;
    }
    return options;
}

bool console_wait_is_for_move (const console_call_t *call, const dt_result_t *result,
                               int64_t deadline_ms)
{
    const bool is_frozen = result && result->code == DT_BUSY && result->index != 0;
    return (is_frozen || client_result_is_switching (result)) &&
           console_wait_left_ms (call, deadline_ms) > 0;
}

void console_wait_asked (console_call_t *call, dt_callback_t *callback, int code)
{
    if (code != DT_SUCCESS) {
        callback (call, &(dt_result_t){.code = code, .outcome = DT_OUTCOME_NOT_DONE});
    }
}

void console_wait_keep (console_call_t *call, const dt_result_t *result)
{
    *console_reply (call) =
        result->body.bytes <= HTTP_FREE_BYTES ? client_result_copy (result) : NULL;
}

static void s_on_timer (void *argument)
{
    console_call_t *call = argument;
    call->run.step (call);
}

void console_wait_sleep (console_call_t *call, int64_t duration_ms, console_handler_fn *next)
{
    call->run.step = next;
    tcp_timer_start (s_loop (call), &call->run.timer, console_wait_is_over (call) ? 0 : duration_ms,
                     s_on_timer, call);
}

void console_wait_wake (console_call_t *call)
{
    if (tcp_timer_runs (&call->run.timer)) {
        tcp_timer_stop (&call->run.timer);
        call->run.step (call);
    }
}

void console_wait_work (console_call_t *call, console_handler_fn *step)
{
    console_run_job (call, &console_waiting, step);
}

void console_wait_listen (console_call_t *call, console_handler_fn *on_news)
{
    call->run.on_news = on_news;
}

void console_wait_tell (console_call_t *call)
{
    if (call->run.on_news) {
        call->run.on_news (call);
    } else if (console_wait_is_over (call)) {
        console_wait_wake (call);
    }
}
