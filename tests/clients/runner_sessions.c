// Calls about sessions that programs name.

#include "dtkv/client/dt_client_lease.h"
#include "tests/clients/runner.h"

static uint64_t s_session (const call_t *self)
{
    return runner_number (runner_argument (self, "session"));
}

int call_open_session (call_t *self)
{
    dt_result_t *result;
    uint64_t id, ttl_ms;
    int code =
        dt_client_session_open_as (self->client, runner_number (runner_argument (self, "number")),
                                   runner_integer (self, "ttl_ms"), &self->options, &result);
    if (!code && dt_result_session (result, &id, &ttl_ms)) {
        runner_give (self, "session", runner_digits (id));
    }
    return runner_end (self, &result, code);
}

int call_keep_session (call_t *self)
{
    dt_result_t *result;
    int code =
        dt_client_session_keepalive (self->client, s_session (self), &self->options, &result);
    return runner_end (self, &result, code);
}

int call_close_session (call_t *self)
{
    dt_result_t *result;
    int code = dt_client_session_close (self->client, s_session (self), &self->options, &result);
    return runner_end (self, &result, code);
}

int call_session_info (call_t *self)
{
    json_t *paths = json_array ();
    dt_result_t *result = NULL;
    dt_session_t session = {0};
    int code;
    do {
        dt_result_t *before = result; // session.next points into it
        dt_iterator_t page;
        code = dt_client_session_get (self->client, s_session (self), session.next, 0,
                                      &self->options, &result);
        dt_result_free (&before);
        if (!code && !dt_result_session_get (result, &session, &page)) {
            code = DT_MALFORMED;
        }
        for (dt_bytes_t path; !code && dt_session_path_next (&page, &path);) {
            json_array_append_new (paths, runner_text (path));
        }
    } while (!code && session.next.bytes);
    runner_give (self, "ttl_ms", json_integer ((json_int_t) session.ttl_ms));
    runner_give (self, "paths", paths);
    return runner_end (self, &result, code);
}
