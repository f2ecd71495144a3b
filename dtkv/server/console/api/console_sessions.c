// console_sessions - a group's sessions, and what one of them owns.

#include <stdlib.h>

#include "dtkv/client/calls/client_lease.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/cluster/admin_page.h"

static json_t *s_show_session (const admin_session_t *session)
{
    return json_pack (
        "{s:o, s:I, s:I, s:I, s:o, s:o}", "session", console_json_digits (session->id), "ttl_ms",
        (json_int_t) session->ttl_ms, "left_ms", (json_int_t) session->left_ms, "owned",
        (json_int_t) session->owned, "principal",
        session->principal.bytes ? console_json_text (session->principal) : json_null (), "label",
        session->label.bytes ? console_json_text (session->label) : json_null ());
}

static void s_list (console_call_t *call, const dt_call_options_t *options, uint64_t after,
                    uint64_t limit)
{
    admin_page_t page;
    dt_result_t *result;
    const int code = admin_page_sessions (&page, call->client, options, after, limit, &result);
    if (code != DT_SUCCESS) {
        console_fail (call, code, result);
    } else if (console_call_charge_reply (call, result)) {
        json_t *items = json_array ();
        for (admin_session_t session; admin_page_next_session (&page, &session);) {
            json_array_append_new (items, s_show_session (&session));
        }
        console_answer_page (call, items,
                             page.more ? console_json_digits (page.after_number) : json_null ());
    }
    dt_result_free (&result);
}

// Only the list has principals and labels, and an id that a client has chosen may be anywhere in it.
static admin_session_t s_find_listed (console_call_t *call, const dt_call_options_t *options,
                                      uint64_t id)
{
    enum { PAGES_MAX = 10 };
    admin_page_t page = {.more = true};
    for (int i = 0; i < PAGES_MAX && page.more &&
                    admin_page_sessions (&page, call->client, options, page.after_number, 0,
                                         console_reply (call)) == DT_SUCCESS;
         i++) {
        for (admin_session_t session; admin_page_next_session (&page, &session);) {
            if (session.id == id) {
                return session;
            }
        }
    }
    return (admin_session_t){0};
}

// This needs no permission, because a node hides the sessions of other principals.
static void s_show_visible (console_call_t *call, const dt_call_options_t *options, uint64_t id)
{
    const int code = dt_client_session_get (call->client, id, dt_bytes (NULL, 0), 1, options,
                                            console_reply (call));
    if (code == DT_SUCCESS || code == DT_SESSION_UNKNOWN) {
        console_answer_json (call, 200, json_pack ("{s:b}", "visible", code == DT_SUCCESS));
    } else {
        console_fail_reply (call, code);
    }
}

// Returns 0 after answering, unless the path is the id of a session.
static uint64_t s_read_id (console_call_t *call)
{
    dt_buffer_append (&call->path, "", 1);
    char *end;
    const uint64_t id = strtoull ((char *) call->path.data, &end, 10);
    if (id == 0 || *end || call->path.data[0] == '-') {
        console_refuse (call, 400, DT_INVALID, "a session id must be a number");
        return 0;
    }
    return id;
}

// It shows only the first page of what the session owns.
static void s_show_one (console_call_t *call, const dt_call_options_t *options)
{
    const uint64_t id = s_read_id (call);
    bool asks_visible = false;
    if (id == 0 || !console_call_flag (call, "visible", &asks_visible)) {
        return;
    }
    if (asks_visible) {
        s_show_visible (call, options, id);
        return;
    }
    admin_session_t session;
    admin_page_t page;
    dt_result_t *result;
    int code = admin_session_find (&session, call->client, options, id, &result);
    if (code == DT_SUCCESS) {
        const admin_session_t listed =
            id < DT_SESSION_WISHED ? session : s_find_listed (call, options, id);
        session.principal = console_call_keep (call, listed.principal);
        session.label = console_call_keep (call, listed.label);
        dt_result_free (&result);
        code = admin_page_owned (&page, call->client, options, id, dt_bytes (NULL, 0), &result);
    }
    if (code != DT_SUCCESS) {
        console_fail (call, code, result);
    } else if (console_call_charge_reply (call, result)) {
        json_t *shown = s_show_session (&session), *keys = json_array ();
        for (dt_bytes_t path; admin_page_next_owned (&page, &path);) {
            json_array_append_new (keys, console_json_key (path, false));
        }
        json_object_set_new (shown, "keys", keys);
        console_answer_json (call, 200, shown);
    }
    dt_result_free (&result);
}

void console_sessions (console_call_t *call)
{
    static const char *const parameters[] = {"group", "limit", "after", "path", "visible", NULL};
    uint64_t group = 0, limit, after = 0;
    if (!console_call_allows (call, parameters) || !console_call_limit (call, &limit) ||
        !console_call_number (call, "group", UINT32_MAX, &group) ||
        !console_call_number (call, "after", UINT64_MAX, &after)) {
        return;
    }
    dt_buffer_t path = {0};
    const bool is_valid = console_call_place (call, "path", &path);
    if (is_valid && group == 0 && path.bytes > 0) {
        group = console_group_of (call->client, dt_bytes (path.data, path.bytes));
    }
    dt_buffer_deinit (&path);
    if (!is_valid) {
        return;
    }
    const dt_call_options_t options = {.group = (uint32_t) group};
    if (call->directory && call->path.bytes == 0) {
        s_list (call, &options, after, limit);
    } else {
        s_show_one (call, &options);
    }
}

// --- the sessions of programs --------------------------------------------------------------------

static void s_answer_session (console_call_t *call, int code, int status)
{
    uint64_t id, ttl_ms;
    console_finish_json (call, code, status,
                         code == DT_SUCCESS && dt_result_session (call->result, &id, &ttl_ms)
                             ? json_pack ("{s:o, s:o}", "session", console_json_digits (id),
                                          "ttl_ms", console_json_number (ttl_ms))
                             : NULL);
}

// A repetition opens another session, and the first one expires unused.
static void s_open (console_call_t *call)
{
    enum { TTL_MS_MIN = 1000, TTL_MS_MAX = 86400000 };
    uint64_t ttl_ms = 0;
    char label[PROTOCOL_LABEL_BYTES_MAX + 1];
    console_sessions_label (call, label);
    if (call->path.bytes > 0) {
        console_invalid (call, "the node chooses the id; send `open` to /v1/sessions");
    } else if (console_fields_number (call, "ttl_ms", TTL_MS_MIN, TTL_MS_MAX, &ttl_ms)) {
        s_answer_session (
            call,
            client_session_open_for (call->client, 0, ttl_ms, label, NULL, console_reply (call)),
            201);
    }
}

static void s_renew (console_call_t *call)
{
    const uint64_t id = s_read_id (call);
    if (id != 0) {
        s_answer_session (
            call, dt_client_session_keepalive (call->client, id, NULL, console_reply (call)), 200);
    }
}

void console_sessions_label (const console_call_t *call, char label[PROTOCOL_LABEL_BYTES_MAX + 1])
{
    const char *program = http_request_header (call->request, "User-Agent");
    const char *host = call->request->peer;
    (void) snprintf (label, PROTOCOL_LABEL_BYTES_MAX + 1, "%.64s%s%s",
                     program && *program ? program : "a client of the API", *host ? " on " : "",
                     host);
}

void console_sessions_post (console_call_t *call)
{
    static const console_action_t actions[] = {
        {"open", s_open, 0, 2, {"do", "ttl_ms"}}, {"renew", s_renew, 0, 1, {"do"}}, {0}};
    console_once_exempt (call);
    console_fields_run (call, actions);
}

void console_sessions_delete (console_call_t *call)
{
    const uint64_t id = s_read_id (call);
    if (id != 0) {
        call->persists = true;
        console_finish (
            call, dt_client_session_close (call->client, id, NULL, console_reply (call)), 204);
    }
}
