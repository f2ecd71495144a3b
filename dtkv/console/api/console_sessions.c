// console_sessions - a group's sessions, and what one of them owns.

#include <stdlib.h>

#include "dtkv/client/dt_client_lease.h"
#include "dtkv/console/api/console_routes.h"
#include "dtkv/service/cluster/admin_page.h"

static json_t *s_show_session (const admin_session_t *session)
{
    return json_pack ("{s:o, s:I, s:I, s:I}", "session", console_json_digits (session->id),
                      "ttl_ms", (json_int_t) session->ttl_ms, "left_ms",
                      (json_int_t) session->left_ms, "owned", (json_int_t) session->owned);
}

static bool s_read_session_page (console_call_t *call, uint32_t *group, uint64_t *limit,
                                 uint64_t *after)
{
    static const char *const parameters[] = {"group", "limit", "after", NULL};
    uint64_t wanted = 0;
    *after = 0;
    bool good = console_call_allows (call, parameters) && console_call_limit (call, limit) &&
                console_call_number (call, "group", UINT32_MAX, &wanted) &&
                console_call_number (call, "after", UINT64_MAX, after);
    *group = (uint32_t) wanted;
    return good;
}

static void s_list_sessions (console_call_t *call)
{
    uint32_t group;
    uint64_t limit, after;
    dt_buffer_t body = {0};
    dt_result_t *result = NULL;
    if (!s_read_session_page (call, &group, &limit, &after)) {
        return;
    }
    admin_page_ask_sessions (&body, after, limit);
    if (!dt_code_is_success (
            console_ask_page (call, DT_ADMIN_SESSION_LIST, &body, group, &result))) {
        return;
    }
    admin_page_t page;
    json_t *items = json_array ();
    admin_page_open (&page, result);
    for (admin_session_t session; admin_page_next_session (&page, &session);) {
        json_array_append_new (items, s_show_session (&session));
    }
    if (admin_page_close (&page)) {
        console_answer_page (call, items,
                             page.more ? console_json_digits (page.after_number) : json_null ());
    } else {
        json_decref (items);
        console_fail (call, DT_MALFORMED, NULL);
    }
    dt_result_free (&result);
}

// What a session owns, at most so much as one page has. Returns a code, after answering if it is no
// success.
static int s_list_owned (console_call_t *call, uint32_t group, uint64_t id, json_t *keys)
{
    dt_buffer_t body = {0};
    dt_result_t *result = NULL;
    admin_page_ask_owned (&body, id, NULL);
    int code = console_ask_page (call, DT_ADMIN_SESSION_NODES, &body, group, &result);
    if (dt_code_is_success (code)) {
        admin_page_t page;
        admin_page_open (&page, result);
        for (dt_bytes_t path; admin_page_next_owned (&page, &path);) {
            json_array_append_new (keys, console_json_key (path, false));
        }
    }
    dt_result_free (&result);
    return code;
}

// One session; with an id of 0 if it has ended. Returns a code, after answering if it is no success.
static int s_find (console_call_t *call, uint32_t group, uint64_t id, admin_session_t *session)
{
    dt_result_t *result = NULL;
    *session = (admin_session_t){0};
    if (id >= DT_SESSION_WISHED) { // in no order, by which pages could be asked for
        const dt_call_options_t options = {.group = group};
        int code =
            dt_client_session_get (call->client, id, dt_bytes (NULL, 0), 1, &options, &result);
        if (code == DT_SUCCESS && !admin_session_read (result, session)) {
            code = DT_MALFORMED;
        }
        if (code != DT_SUCCESS && code != DT_SESSION_UNKNOWN) {
            console_fail_free (call, code, &result);
            return code;
        }
        dt_result_free (&result);
        return DT_SUCCESS;
    }
    dt_buffer_t body = {0};
    admin_page_ask_sessions (&body, id - 1, 1);
    int code = console_ask_page (call, DT_ADMIN_SESSION_LIST, &body, group, &result);
    if (dt_code_is_success (code)) {
        admin_page_t page;
        admin_page_open (&page, result);
        if (!admin_page_next_session (&page, session) || session->id != id) {
            session->id = 0;
        }
        dt_result_free (&result);
    }
    return code;
}

static void s_show_one (console_call_t *call)
{
    uint32_t group;
    uint64_t limit, after;
    dt_buffer_append (&call->path, "", 1);
    char *end;
    uint64_t id = strtoull ((char *) call->path.data, &end, 10);
    if (!s_read_session_page (call, &group, &limit, &after)) {
        return;
    }
    if (id == 0 || *end || call->path.data[0] == '-') {
        console_refuse (call, 400, DT_INVALID, "a session id must be a number");
        return;
    }
    admin_session_t session;
    if (!dt_code_is_success (s_find (call, group, id, &session))) {
        return;
    }
    json_t *keys = json_array ();
    if (session.id == 0) {
        console_fail (call, DT_SESSION_UNKNOWN, NULL);
    } else if (dt_code_is_success (s_list_owned (call, group, id, keys))) {
        json_t *shown = s_show_session (&session);
        json_object_set (shown, "keys", keys);
        console_answer_json (call, 200, shown);
    }
    json_decref (keys);
}

void console_sessions (console_call_t *call)
{
    if (call->directory && call->path.bytes == 0) {
        s_list_sessions (call);
    } else {
        s_show_one (call);
    }
}
