// dtctl_session_list - the command session ls: a group's sessions, how long they still live and
// what they own. Nothing is asked of a node beyond what is shown.

#include <inttypes.h>

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/service/cluster/admin_page.h"

enum {
    S_PAGE = 1000, // sessions
    S_ENDED = -1,  // no exit code: the session has ended meanwhile
};

// Returns 0, S_ENDED, or an exit code after complaining.
static int s_judge (int code, const dt_result_t *result)
{
    if (code == DT_SUCCESS || code == DT_SESSION_UNKNOWN) {
        return code ? S_ENDED : 0;
    }
    return code == DT_MALFORMED && !result
               ? dtctl_fail_answer ("session ls")
               : dtctl_fail ("session ls", dt_bytes (NULL, 0), code, result);
}

// Append the paths that a session owns to both forms of output.
static int s_fetch_owned (dtctl_t *self, uint64_t id, dt_buffer_t *simple, dt_buffer_t *json)
{
    admin_page_t page = {0};
    dt_result_t *result = NULL;
    int rc;
    do {
        const dt_call_options_t options = dtctl_call_options (self, 0);
        dt_result_t *previous = result; // page.after_path points into it.
        const int code =
            admin_page_owned (&page, self->client, &options, id, page.after_path, &result);
        dt_result_free (&previous);
        rc = s_judge (code, result);
        for (dt_bytes_t path; rc == 0 && admin_page_next_owned (&page, &path);) {
            dt_buffer_append (simple, "\t", 1);
            (self->hex ? dtctl_text_hex : dtctl_text_escape) (simple, path.data, path.bytes);
            dt_buffer_append (simple, "\n", 1);
            dt_buffer_append (json, ",", json->bytes > 1);
            dtctl_output_json_bytes (json, path.data, path.bytes, self->hex);
        }
    } while (rc == 0 && page.after_path.bytes > 0);
    dt_result_free (&result);
    return rc;
}

static void s_simple (dtctl_t *self, const admin_session_t *session)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "%" PRIu64 " left=", session->id);
    dtctl_text_duration (&text, session->left_ms);
    dt_buffer_printf (&text, " ttl=");
    dtctl_text_duration (&text, session->ttl_ms);
    dt_buffer_printf (&text, " owned=%" PRIu64 "\n", session->owned);
    dtctl_output_simple_raw (self->out, text.data, text.bytes);
    dt_buffer_deinit (&text);
}

static void s_show_kept (dtctl_t *self, const admin_session_t *session)
{
    dt_buffer_t name = {0};
    dtctl_text_escape (&name, session->principal.data,
                       session->kept_bytes > 0 ? session->principal.bytes : 0);
    dt_buffer_append (&name, "", 1);
    dtctl_output_number (self->out, "kept_bytes", session->kept_bytes);
    dtctl_output_text (self->out, "kept_for", (const char *) name.data);
    dt_buffer_deinit (&name);
}

static int s_show (dtctl_t *self, const admin_session_t *session, bool with_keys)
{
    dt_buffer_t simple = {0}, json = {0};
    dt_buffer_append (&json, "[", 1);
    const int rc =
        with_keys && session->owned > 0 ? s_fetch_owned (self, session->id, &simple, &json) : 0;
    dt_buffer_append (&json, "]", 1);
    if (rc == 0) {
        s_simple (self, session);
        dtctl_output_simple_raw (self->out, simple.data, simple.bytes);
        dtctl_output_begin (self->out);
        dtctl_output_session (self->out, "session", session->id);
        dtctl_output_duration (self->out, "left", session->left_ms);
        dtctl_output_duration (self->out, "ttl", session->ttl_ms);
        dtctl_output_number (self->out, "owned", session->owned);
        s_show_kept (self, session);
        if (with_keys && dtctl_output_format (self->out) == DTCTL_FORMAT_JSON) {
            dtctl_output_json (self->out, "keys", json.data, json.bytes);
        }
        dtctl_output_end (self->out);
    }
    dt_buffer_deinit (&simple);
    dt_buffer_deinit (&json);
    return rc;
}

static int s_list (dtctl_t *self, uint64_t limit, bool with_keys)
{
    admin_page_t page = {0};
    int rc;
    do {
        const dt_call_options_t options = dtctl_call_options (self, 0);
        dt_result_t *result;
        const int code = admin_page_sessions (&page, self->client, &options, page.after_number,
                                              limit < S_PAGE ? limit : S_PAGE, &result);
        rc = s_judge (code, result);
        limit -= page.left < limit ? page.left : limit;
        for (admin_session_t session; rc == 0 && admin_page_next_session (&page, &session);) {
            rc = s_show (self, &session, with_keys);
            rc = rc == S_ENDED ? 0 : rc;
        }
        dt_result_free (&result);
    } while (rc == 0 && page.after_number > 0 && limit > 0 && !dtctl_output_is_unread (self->out));
    return rc;
}

static int s_show_one (dtctl_t *self, uint64_t id)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    admin_session_t session;
    const int code = admin_session_find (&session, self->client, &options, id, &result);
    int rc = s_judge (code, result);
    rc = rc ? rc : s_show (self, &session, true);
    dt_result_free (&result);
    if (rc == S_ENDED) {
        dtctl_complain ("session %" PRIu64 " has ended or never existed", id);
        return DTCTL_EXIT_NOT_FOUND;
    }
    return rc;
}

int dtctl_session_list (dtctl_t *self)
{
    uint64_t id = 0;
    uint64_t limit = UINT64_MAX;
    const char *text = self->args.arguments_count > 1 ? self->args.arguments[1] : NULL;
    if (text && (dtctl_parse_number (text, UINT64_MAX, &id) != 0 || id == 0)) {
        return dtctl_usage (
            self, "'%s' is not a session id: give the number that session open printed", text);
    }
    int rc = dtctl_take_number (self, "limit", UINT64_MAX, &limit);
    rc = rc == 0 ? dtctl_connect (self) : rc;
    if (rc != 0 || limit == 0) {
        return rc;
    }
    return id ? s_show_one (self, id) : s_list (self, limit, dtctl_args_has (&self->args, "long"));
}
