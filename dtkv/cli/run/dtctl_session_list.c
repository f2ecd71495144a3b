// dtctl_session_list - the command session ls: a group's sessions, how long they still live and
// what they own. Nothing is asked of a node beyond what is shown.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/service/cluster/admin_page.h"

enum {
    S_PAGE = 1000, // sessions
    S_ENDED = -1,  // no exit code: the session has ended meanwhile
};

// Ask for a page and open its list of items. Returns 0, S_ENDED, or an exit code after complaining.
static int s_ask (dtctl_t *self, dt_admin_t operation, const dt_buffer_t *body,
                  dt_result_t **result, admin_page_t *page)
{
    dt_call_options_t options = dtctl_call_options (self, 0);
    int code = dt_client_admin (self->client, operation, dt_bytes (body->data, body->bytes),
                                &options, result);
    if (code == DT_SESSION_UNKNOWN) {
        dt_result_free (result);
        return S_ENDED;
    }
    if (code == DT_UNKNOWN_OPERATION) {
        dt_result_free (result);
        dtctl_complain ("session ls: the node runs an older version, which cannot list sessions");
        return DTCTL_EXIT_ERROR;
    }
    if (code != DT_SUCCESS) {
        return dtctl_fail_free ("session ls", dt_bytes (NULL, 0), code, result);
    }
    admin_page_open (page, *result);
    return 0;
}

// [ [ [ session-id, ttl-ms, left-ms, owned ] ... ], next ]; *next is 0 at the end. The sessions
// and *result, into which they point, belong to the caller.
static int s_fetch_sessions (dtctl_t *self, uint64_t items_max, uint64_t *next,
                             admin_session_t **sessions, uint32_t *count, dt_result_t **result)
{
    dt_buffer_t body = {0};
    admin_page_t page = {0};
    admin_page_ask_sessions (&body, *next, items_max);
    int rc = s_ask (self, DT_ADMIN_SESSION_LIST, &body, result, &page);
    dt_buffer_deinit (&body);
    if (rc != 0) {
        return rc;
    }
    *sessions = dt_zalloc (page.left + 1, sizeof **sessions);
    *count = 0;
    while (admin_page_next_session (&page, &(*sessions)[*count])) {
        ++*count;
    }
    bool good = admin_page_close (&page);
    *next = page.after_number;
    return good ? 0 : dtctl_fail_answer ("session ls");
}

// Append a page of the paths that a session owns to both forms of output. *after is where the next
// one begins, empty at the end.
static int s_fetch_nodes (dtctl_t *self, uint64_t id, dt_buffer_t *after, dt_buffer_t *simple,
                          dt_buffer_t *json)
{
    dt_buffer_t body = {0};
    dt_result_t *result;
    admin_page_t page = {0};
    const dt_bytes_t last = dt_bytes (after->data, after->bytes);
    admin_page_ask_owned (&body, id, last.bytes ? &last : NULL);
    dt_buffer_clear (after);
    int rc = s_ask (self, DT_ADMIN_SESSION_NODES, &body, &result, &page);
    dt_buffer_deinit (&body);
    if (rc != 0) {
        return rc;
    }
    for (dt_bytes_t path; admin_page_next_owned (&page, &path);) {
        dt_buffer_append (simple, "\t", 1);
        (self->hex ? dtctl_text_hex : dtctl_text_escape) (simple, path.data, path.bytes);
        dt_buffer_append (simple, "\n", 1);
        dt_buffer_append (json, ",", json->bytes > 0);
        dtctl_output_json_bytes (json, path.data, path.bytes, self->hex);
    }
    bool good = admin_page_close (&page);
    dt_buffer_append (after, page.after_path.data, page.after_path.bytes);
    dt_result_free (&result);
    return good ? 0 : dtctl_fail_answer ("session ls");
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
    dtctl_text_escape (&name, session->principal.data, session->principal.bytes);
    dt_buffer_append (&name, "", 1);
    dtctl_output_number (self->out, "kept_bytes", session->kept_bytes);
    dtctl_output_text (self->out, "kept_for", (const char *) name.data);
    dt_buffer_deinit (&name);
}

static int s_show (dtctl_t *self, const admin_session_t *session, bool with_keys)
{
    dt_buffer_t after = {0};
    dt_buffer_t simple = {0};
    dt_buffer_t json = {0};
    int rc = 0;
    if (with_keys && session->owned > 0) {
        do {
            rc = s_fetch_nodes (self, session->id, &after, &simple, &json);
        } while (rc == 0 && after.bytes > 0);
    }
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
            dt_buffer_t array = {0};
            dt_buffer_printf (&array, "[%.*s]", (int) json.bytes, (char *) json.data);
            dtctl_output_json (self->out, "keys", array.data, array.bytes);
            dt_buffer_deinit (&array);
        }
        dtctl_output_end (self->out);
    }
    dt_buffer_deinit (&after);
    dt_buffer_deinit (&simple);
    dt_buffer_deinit (&json);
    return rc;
}

static int s_list (dtctl_t *self, uint64_t limit, bool with_keys)
{
    uint64_t next = 0;
    int rc = 0;
    do {
        admin_session_t *sessions = NULL;
        uint32_t count = 0;
        dt_result_t *result = NULL;
        rc = s_fetch_sessions (self, limit < S_PAGE ? limit : S_PAGE, &next, &sessions, &count,
                               &result);
        for (uint32_t i = 0; i < count && rc == 0; i++) {
            rc = s_show (self, &sessions[i], with_keys);
            rc = rc == S_ENDED ? 0 : rc;
        }
        free (sessions);
        dt_result_free (&result);
        limit -= count < limit ? count : limit;
    } while (rc == 0 && next > 0 && limit > 0 && !dtctl_output_is_unread (self->out));
    return rc;
}

// A session with a client-chosen id. Such ids are not listed in any order.
static int s_show_chosen (dtctl_t *self, uint64_t id)
{
    dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    admin_session_t session;
    int code = dt_client_session_get (self->client, id, dt_bytes (NULL, 0), 1, &options, &result);
    if (code == DT_SESSION_UNKNOWN) {
        dt_result_free (&result);
        return S_ENDED;
    }
    if (code != DT_SUCCESS) {
        return dtctl_fail_free ("session ls", dt_bytes (NULL, 0), code, &result);
    }
    const bool good = admin_session_read (result, &session);
    dt_result_free (&result);
    return good ? s_show (self, &session, true) : dtctl_fail_answer ("session ls");
}

static int s_show_given (dtctl_t *self, uint64_t id)
{
    uint64_t next = id - 1;
    admin_session_t *sessions = NULL;
    uint32_t count = 0;
    dt_result_t *result = NULL;
    int rc = s_fetch_sessions (self, 1, &next, &sessions, &count, &result);
    if (rc == 0) {
        rc = count > 0 && sessions->id == id ? s_show (self, sessions, true) : S_ENDED;
    }
    free (sessions);
    dt_result_free (&result);
    return rc;
}

static int s_show_one (dtctl_t *self, uint64_t id)
{
    int rc = id >= DT_SESSION_WISHED ? s_show_chosen (self, id) : s_show_given (self, id);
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
