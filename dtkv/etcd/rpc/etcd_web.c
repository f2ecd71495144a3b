#include "dtkv/etcd/rpc/etcd_web.h"

#include <http_parser.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_error.h"
#include "dtkv/etcd/rpc/etcd_json.h"
#include "dtkv/etcd/rpc/etcd_version.h"

static uint16_t s_status (etcd_code_t code)
{
    static const uint16_t statuses[] = {
        [ETCD_OK] = 200,
        [ETCD_CANCELLED] = 408,
        [ETCD_UNKNOWN] = 500,
        [ETCD_INVALID_ARGUMENT] = 400,
        [ETCD_DEADLINE_EXCEEDED] = 504,
        [ETCD_NOT_FOUND] = 404,
        [ETCD_ALREADY_EXISTS] = 409,
        [ETCD_PERMISSION_DENIED] = 403,
        [ETCD_RESOURCE_EXHAUSTED] = 429,
        [ETCD_FAILED_PRECONDITION] = 412,
        [ETCD_ABORTED] = 409,
        [ETCD_OUT_OF_RANGE] = 400,
        [ETCD_UNIMPLEMENTED] = 501,
        [ETCD_INTERNAL] = 500,
        [ETCD_UNAVAILABLE] = 503,
        [ETCD_DATA_LOSS] = 500,
        [ETCD_UNAUTHENTICATED] = 401,
    };
    return statuses[code];
}

// --- methods in JSON -----------------------------------------------------------------------------

static void s_answer (etcd_call_t *call, const ProtobufCMessage *answer)
{
    if (!call->route->method->streams) { // it leaves with the end
        etcd_json_write (&call->out, answer);
        return;
    }
    dt_buffer_printf (&call->out, "{\"result\":");
    etcd_json_write (&call->out, answer);
    dt_buffer_append (&call->out, "}\n", 2);
    call->send (call);
}

static void s_write_error (etcd_call_t *call)
{
    const char *text = call->text ? call->text : "";
    if (call->route && call->route->method->streams && call->heard) {
        // etcd has `code` since 3.6, and had the other fields before. Clients read one or the other.
        dt_buffer_printf (&call->out,
                          "{\"error\":{\"code\":%d,\"grpc_code\":%d,\"http_code\":%d,\"message\":",
                          call->code, call->code, s_status (call->code));
        etcd_json_write_text (&call->out, text, strlen (text));
        dt_buffer_printf (&call->out, ",\"http_status\":\"%s\"}}\n",
                          http_status_str (s_status (call->code)));
        return;
    }
    dt_buffer_printf (&call->out, "{\"error\":");
    etcd_json_write_text (&call->out, text, strlen (text));
    dt_buffer_printf (&call->out, ",\"message\":");
    etcd_json_write_text (&call->out, text, strlen (text));
    dt_buffer_printf (&call->out, ",\"code\":%d}", call->code);
}

static void s_end (etcd_call_t *call)
{
    if (call->code != ETCD_OK) {
        call->status = s_status (call->code);
        s_write_error (call);
    }
    call->send (call);
}

static void s_hear (etcd_call_t *call, const uint8_t *data, size_t bytes)
{
    // The largest message in base64, and the JSON around it.
    const size_t bytes_max = 2 * etcd_request_limits_message_bytes (etcd_call_limits (call));
    if (bytes > bytes_max - call->in.bytes) {
        etcd_error_refuse (call, ETCD_ERROR_REQUEST_TOO_LARGE);
    } else {
        (void) etcd_call_keep (call, data, bytes);
    }
}

// A message of each value in the body: a method that takes one has the first, and needs none.
static void s_hear_end (etcd_call_t *call)
{
    const etcd_method_t *method = call->route->method;
    dt_buffer_t *wire = &call->link->service->wire;
    const char *text = call->in.data ? (const char *) call->in.data : "";
    etcd_json_t json = {.at = text, .end = text + call->in.bytes};
    bool more = etcd_json_has_more (&json) || !method->on_end;
    while (more && !call->ended) {
        dt_buffer_clear (wire);
        if (json.at < json.end && !etcd_json_read (&json, method->request, wire)) {
            etcd_call_refuse (call, ETCD_INVALID_ARGUMENT, "%s", json.why);
            return;
        }
        etcd_call_hear (call, wire->data, wire->bytes);
        more = method->on_end && etcd_json_has_more (&json);
    }
    if (!call->ended) {
        etcd_call_hear_end (call);
    }
}

static const etcd_form_t s_json = {
    .hear = s_hear,
    .hear_end = s_hear_end,
    .type = "application/json",
    .answer = s_answer,
    .end = s_end,
};

// --- pages ---------------------------------------------------------------------------------------

static void s_hear_nothing (etcd_call_t *call, const uint8_t *data, size_t bytes)
{
    (void) call;
    (void) data;
    (void) bytes;
}

static void s_hear_no_end (etcd_call_t *call)
{
    (void) call;
}

static void s_end_page (etcd_call_t *call)
{
    if (call->code != ETCD_OK) { // The gateway is stopping or overloaded.
        call->status = s_status (call->code);
        dt_buffer_printf (&call->out, "%s\n", call->text);
    }
    call->send (call);
}

#define S_PAGE(content)                                                                            \
    {.hear = s_hear_nothing, .hear_end = s_hear_no_end, .type = (content), .end = s_end_page}

static const etcd_form_t s_pages[] = {
    [ETCD_PAGE_TEXT] = S_PAGE ("text/plain; charset=utf-8"),
    [ETCD_PAGE_JSON] = S_PAGE ("application/json"),
    [ETCD_PAGE_METRICS] = S_PAGE ("text/plain; version=0.0.4; charset=utf-8"),
};

void etcd_call_show (etcd_call_t *call, int status, etcd_page_type_t type, const dt_buffer_t *body)
{
    call->form = &s_pages[type];
    call->status = (uint16_t) status;
    dt_buffer_append (&call->out, body->data, body->bytes);
    etcd_call_end (call, ETCD_OK, NULL);
}

static void s_begin_page (etcd_call_t *call, const etcd_route_t *route, etcd_http_text_t query)
{
    call->form = &s_pages[ETCD_PAGE_TEXT];
    if (etcd_call_admit (call, route)) {
        char *text = dt_zalloc (1, query.bytes + 1);
        if (query.bytes > 0) {
            memcpy (text, query.data, query.bytes);
        }
        etcd_call_hear_page (call, text);
        free (text);
    }
}

static void s_show (etcd_call_t *call, int status, const etcd_form_t *form, const char *text)
{
    call->form = form;
    call->status = (uint16_t) status;
    dt_buffer_append (&call->out, text, strlen (text));
    call->ended = true;
    call->send (call);
}

void etcd_web_fail (etcd_call_t *call, int status)
{
    char text[64];
    snprintf (text, sizeof text, "%s\n", http_status_str (status));
    s_show (call, status, &s_pages[ETCD_PAGE_TEXT], text);
}

static bool s_is (etcd_http_text_t text, const char *wanted)
{
    return text.bytes == strlen (wanted) && memcmp (text.data, wanted, text.bytes) == 0;
}

void etcd_web_begin (etcd_call_t *call, etcd_http_text_t verb, etcd_http_text_t path,
                     etcd_http_text_t query, bool of_page)
{
    const etcd_router_t *router = call->link->service->router;
    const etcd_route_t *page = etcd_router_find_page (router, path.data, path.bytes);
    const etcd_route_t *route = page ? page : etcd_router_find_json (router, path.data, path.bytes);
    call->head_only = s_is (verb, "HEAD");
    bool get = call->head_only || s_is (verb, "GET");
    if (of_page) {
        // Browsers let pages of any site send requests to this machine, and any of them could write.
        s_show (call, 403, &s_pages[ETCD_PAGE_TEXT],
                "requests from browsers (with an Origin header) are refused, because any website "
                "could otherwise read and write keys\n");
    } else if (!route && get && !call->link->pages_only && s_is (path, "/version")) {
        const etcd_version_t *version = etcd_call_version (call);
        dt_buffer_printf (&call->out,
                          "{\"etcdserver\":\"%s\",\"etcdcluster\":\"%s\",\"storage\":\"%s\"}",
                          version->server, version->cluster, version->cluster);
        s_show (call, 200, &s_pages[ETCD_PAGE_JSON], "");
    } else if (!route || (!page && call->link->pages_only)) {
        etcd_web_fail (call, 404);
    } else if (page ? !get : !s_is (verb, "POST")) {
        etcd_web_fail (call, 405);
    } else if (page) {
        s_begin_page (call, page, query);
    } else {
        call->form = &s_json;
        (void) etcd_call_admit (call, route);
    }
}
