#include "dtkv/server/console/api/console_call.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_patch.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/server/console/api/console_body.h"
#include "dtkv/server/console/api/console_guard.h"
#include "dtkv/server/console/api/console_path.h"
#include "dtkv/service/cluster/admin_mounts.h"
#include "dtkv/service/cluster/admin_node.h"
#include "dtkv/service/service_json.h"
#include "dtkv/service/topic/topic_rules.h"
#include "transport/protocol/protocol_code.h"
#include "transport/protocol/protocol_past.h"

#define REPEATED     "%s is given more than once, with different values"
#define BAD_ENCODING "the parameter %s has invalid percent-encoding; write a percent sign as %%25"

void console_call_release (console_call_t *self)
{
    topic_batch_deinit (&self->batch);
    dt_result_free (&self->result);
    json_decref (self->body);
    json_decref (self->kept);
    self->batch = (topic_batch_t){0};
    self->body = self->kept = NULL;
}

dt_bytes_t console_call_keep (console_call_t *self, dt_bytes_t bytes)
{
    json_t *copy = json_stringn_nocheck (bytes.data, bytes.bytes);
    self->kept = self->kept ? self->kept : json_array ();
    json_array_append_new (self->kept, copy);
    return dt_bytes (json_string_value (copy), bytes.bytes);
}

bool console_call_has (const console_call_t *self, const char *name)
{
    return http_request_parameter (self->request, name, NULL);
}

bool console_call_allows (console_call_t *self, const char *const *names)
{
    const char *foreign = http_request_foreign (self->request, names);
    return !foreign || console_invalid (self, "unknown parameter '%.60s' for this route", foreign);
}

// False: the text means neither on nor off. Some libraries write a bare flag as `name=`.
static bool s_read_flag (const char *text, bool *flag)
{
    static const struct {
        const char *word;
        bool flag;
    } words[] = {{"", true},       {"true", true}, {"1", true},   {"yes", true}, {"on", true},
                 {"false", false}, {"0", false},   {"no", false}, {"off", false}};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (strcasecmp (text, words[i].word) == 0) {
            *flag = words[i].flag;
            return true;
        }
    }
    return false;
}

bool console_call_flag (console_call_t *self, const char *name, bool *flag)
{
    dt_buffer_t values = {0};
    bool good = true;
    *flag = false;
    http_request_parameter_values (self->request, name, &values);
    for (size_t at = 0; good && at < values.bytes; at += strlen ((char *) values.data + at) + 1) {
        const char *value = (char *) values.data + at;
        bool before = *flag;
        console_word_t word;
        if (!s_read_flag (console_path_word (&word, value), flag)) {
            good = console_invalid (self, "%s must be true or false, not '%.60s'", name, value);
        } else if (at > 0 && *flag != before) {
            good = console_invalid (self, REPEATED, name);
        }
    }
    dt_buffer_deinit (&values);
    return good;
}

bool console_call_removal_flag (console_call_t *self, const char *name, bool *flag)
{
    return console_call_flag (self, name, flag) &&
           (!http_request_is_empty (self->request, name) ||
            console_invalid (self,
                             "%s removes data, so its value must not be empty; send %s=true or "
                             "%s=false",
                             name, name, name));
}

bool console_call_names_target (console_call_t *self, bool allows_root)
{
    bool is_root = false;
    if (!console_call_removal_flag (self, "root", &is_root)) {
        return false;
    }
    if (allows_root && self->path.bytes == 0) {
        return is_root || console_refuse (self, 400, DT_INVALID_KEY,
                                          "the path is empty, and this request can remove keys; "
                                          "add the parameter root if you mean the whole tree");
    }
    return console_call_has_path (self) &&
           (!self->directory ||
            console_refuse (self, 400, DT_INVALID_KEY,
                            "the path ends with a slash, so its last name may be missing, and this "
                            "request can remove keys; leave out the slash, also for a directory"));
}

bool console_call_parameter (console_call_t *self, const char *name, const char **text)
{
    if (!http_request_parameter (self->request, name, text)) {
        *text = NULL;
        return true;
    }
    dt_buffer_t values = {0};
    bool same = true;
    http_request_parameter_values (self->request, name, &values);
    for (size_t at = 0; same && at < values.bytes; at += strlen (*text) + 1) {
        same = strcmp ((char *) values.data + at, *text) == 0;
    }
    dt_buffer_deinit (&values);
    return same || console_invalid (self, REPEATED, name);
}

bool console_call_number (console_call_t *self, const char *name, uint64_t max, uint64_t *number)
{
    const char *text;
    if (!console_call_parameter (self, name, &text)) {
        return false;
    }
    if (!text) {
        return true;
    }
    console_word_t word;
    text = console_path_word (&word, text);
    errno = 0;
    char *end;
    uint64_t found = strtoull (text, &end, 10);
    if (*text < '0' || *text > '9' || *end || errno || found > max) {
        return console_invalid (self, "%s must be a number no greater than %" PRIu64, name, max);
    }
    *number = found;
    return true;
}

bool console_call_text (console_call_t *self, const char *name, dt_bytes_t *text)
{
    const char *raw;
    if (!console_call_parameter (self, name, &raw)) {
        return false;
    }
    dt_buffer_t decoded = {0};
    const bool is_valid = !raw || service_path_decode (&decoded, raw);
    *text = console_call_keep (self, dt_bytes (decoded.data, decoded.bytes));
    dt_buffer_deinit (&decoded);
    return is_valid || console_invalid (self, BAD_ENCODING, name);
}

bool console_call_place (console_call_t *self, const char *name, dt_buffer_t *path)
{
    const char *raw;
    bool directory;
    return console_call_parameter (self, name, &raw) &&
           (!raw || service_path_read (path, raw, &directory) ||
            console_invalid (self, "%s has invalid percent-encoding; " SERVICE_PATH_ADVICE, name));
}

bool console_call_limit_to (console_call_t *self, uint64_t max, uint64_t *limit)
{
    return console_call_number (self, "limit", max, limit) &&
           (*limit > 0 || console_invalid (self, "limit must be at least 1"));
}

bool console_call_limit (console_call_t *self, uint64_t *limit)
{
    *limit = 100;
    return console_call_limit_to (self, 1000, limit);
}

bool console_call_json (console_call_t *self, size_t flags, json_t **body)
{
    const dt_buffer_t *text = &self->request->body;
    json_error_t error;
    if (!console_guard_is_json (http_request_header (self->request, "Content-Type"))) {
        return console_refuse (self, 415, DT_INVALID,
                               "send JSON, with Content-Type: application/json");
    }
    if (!console_body_admit_json (self)) {
        return false;
    }
    *body = service_json_load (text->data, text->bytes, JSON_REJECT_DUPLICATES | flags, &error);
    return *body || console_invalid (self, "line %d: %s (column %d)", error.line,
                                     service_json_error (&error), error.column);
}

bool console_call_has_path (console_call_t *self)
{
    return self->path.bytes > 0 || console_refuse (self, 400, DT_INVALID_KEY,
                                                   "the URL must name a path other than the root");
}

bool console_call_is_unconditional (console_call_t *self)
{
    return (!self->condition.match && !self->condition.none_match) ||
           console_invalid (self, "this route supports neither If-Match nor If-None-Match");
}

bool console_call_has_no_tag (console_call_t *self)
{
    const char *match = self->condition.match, *none_match = self->condition.none_match;
    const char *condition = match ? match : none_match;
    if ((match && none_match) || (condition && strcmp (condition, "*") != 0)) {
        return console_invalid (
            self, "a topic or queue has no ETag; send either If-Match: * or If-None-Match: *");
    }
    return true;
}

bool console_call_split (console_call_t *self, const char *directory)
{
    const dt_bytes_t path = self->directory ? dt_bytes (NULL, 0) : console_call_path (self);
    service_problem_t problem;
    return topic_split (path, directory, &self->queue.topic, &self->queue.consumer, &problem) ||
           console_refuse_input (self, &problem);
}

bool console_call_id (console_call_t *self, const char *name, uint64_t *id)
{
    *id = 0; // With that, the node would accept any id.
    return console_call_number (self, name, UINT64_MAX, id) &&
           (*id != 0 || !console_call_has (self, name) ||
            console_invalid (self, "%s must not be 0", name));
}

bool console_refuse_input (console_call_t *self, const service_problem_t *problem)
{
    return console_refuse (self, 400, problem->code, "%s", problem->text);
}

void console_answer_json (console_call_t *self, int status, json_t *json)
{
    self->answer->status = status;
    self->answer->type = "application/json";
    dt_buffer_clear (&self->answer->body);
    console_json_append (&self->answer->body, json);
    dt_buffer_append (&self->answer->body, "\n", 1);
}

void console_answer_empty (console_call_t *self, int status)
{
    self->answer->status = status;
}

void console_answer_page (console_call_t *self, json_t *items, json_t *next)
{
    console_answer_json (
        self, 200,
        console_json_with_params (json_pack ("{s:o, s:o}", "next", next, "items", items)));
}

void console_answer_tag (console_call_t *self, uint64_t index)
{
    char tag[32];
    snprintf (tag, sizeof tag, "\"%" PRIu64 "\"", index);
    http_answer_header (self->answer, "ETag", tag);
}

uint64_t console_answer_index (console_call_t *self, uint64_t index)
{
    if (protocol_past_time_ms (self->at)) {
        return 0;
    }
    index = self->at > 0 && self->at < index ? self->at : index;
    if (index > 0) {
        char text[32];
        snprintf (text, sizeof text, "%" PRIu64, index);
        http_answer_header (self->answer, "Dongting-Index", text);
    }
    return index;
}

static bool s_fail (console_call_t *self, int status, int code, int reason, dt_outcome_t outcome,
                    dt_bytes_t detail)
{
    if (status == 503) {
        http_answer_header (self->answer, "Retry-After", "1");
    } else if (status == 401) {
        http_answer_header (self->answer, "WWW-Authenticate", "Bearer");
    }
    self->code = code;
    self->reason = protocol_code (reason)->refines ? reason : 0;
    json_t *error = console_json_error (code, reason, outcome, detail);
    json_object_update (error, self->error_fields);
    console_answer_json (self, status, error);
    return false;
}

void console_error_field (console_call_t *self, const char *name, json_t *value)
{
    self->error_fields = self->error_fields ? self->error_fields : json_object ();
    json_object_set_new (self->error_fields, name, value);
    console_json_with_params (self->error_fields);
}

static void s_hint_quorum (console_call_t *self)
{
    console_error_field (self, "hint",
                         json_string ("the group may have lost its quorum; dtctl cluster shows "
                                      "which nodes are down"));
}

bool console_fail (console_call_t *self, int code, const dt_result_t *result)
{
    dt_outcome_t outcome = result ? result->outcome : DT_OUTCOME_NOT_DONE;
    const int reason = dt_result_reason (result);
    if (code == DT_TIMEOUT || code == DT_OUTCOME_UNKNOWN || code == DT_NOT_LEADER ||
        code == DT_NOT_READY) {
        if (outcome == DT_OUTCOME_NOT_DONE && console_clients_are_stopping (self->clients)) {
            return s_fail (self, 503, DT_STOPPING, 0, outcome, dt_bytes (NULL, 0));
        }
        s_hint_quorum (self);
    }
    // Such a program asks again after an outage, but would give up after a 409.
    const bool persists = self->persists || self->once.stage != CONSOLE_ONCE_NONE;
    code = persists && client_result_is_switching (result) ? DT_TIMEOUT : code;
    // Only the routes of the cluster and of sessions name a group. Elsewhere the client was sent in circles to
    // the nodes of a path's group, and 404 would pass for "there is no such key".
    const char *target = self->request->target;
    if (code == DT_UNKNOWN_GROUP && outcome == DT_OUTCOME_NOT_DONE &&
        strncmp (target, "/v1/cluster", 11) != 0 && strncmp (target, "/v1/sessions", 12) != 0) {
        s_hint_quorum (self);
        return s_fail (
            self, 503, code, reason, outcome,
            dt_text ("no node that hosts the path's group has served the request; the group "
                     "may have lost its quorum"));
    }
    return s_fail (self, console_status (code, outcome), code, reason, outcome,
                   result ? result->message : dt_bytes (NULL, 0));
}

bool console_fail_free (console_call_t *self, int code, dt_result_t **result_p)
{
    console_fail (self, code, *result_p);
    dt_result_free (result_p);
    return false;
}

bool console_fail_reply (console_call_t *self, int code)
{
    return console_fail (self, dt_code_is_success (code) ? DT_MALFORMED : code, self->result);
}

void console_finish (console_call_t *self, int code, int status)
{
    if (dt_code_is_success (code)) {
        console_answer_empty (self, status);
    } else {
        console_fail_reply (self, code);
    }
}

void console_finish_json (console_call_t *self, int code, int status, json_t *json)
{
    if (json) {
        console_answer_json (self, status, json);
    } else {
        console_fail_reply (self, code);
    }
}

void console_finish_number (console_call_t *self, int code, const char *name,
                            bool (*read) (const dt_result_t *result, uint64_t *number))
{
    uint64_t number;
    const bool is_read = dt_code_is_success (code) && read (self->result, &number);
    console_finish_json (self, code, 200,
                         is_read ? json_pack ("{s:o}", name, console_json_number (number)) : NULL);
}

bool console_refuse (console_call_t *self, int status, int code, const char *format, ...)
{
    char text[CONSOLE_ERROR_BYTES];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (text, sizeof text, format, arguments);
    va_end (arguments);
    const int reason = protocol_take_reason (&code);
    return s_fail (self, status, code, reason, DT_OUTCOME_NOT_DONE, dt_text (text));
}

bool console_refuse_share (console_call_t *self, int code, protocol_pool_t pool, const char *what)
{
    dt_buffer_t why = {0};
    dt_buffer_printf (&why, "%s: ", what);
    s_fail (self, 503, code, DT_REASON_OVER_SHARE, DT_OUTCOME_NOT_DONE,
            dt_text (http_share_refuse (self->request->owner, pool, &why)));
    dt_buffer_deinit (&why);
    return false;
}

bool console_refuse_client (console_call_t *self, int code, int reason, const char *error)
{
    const bool is_denied = code == DT_DENIED || code == DT_INVALID;
    return s_fail (self, is_denied ? 401 : 503, is_denied ? DT_DENIED : code, reason,
                   DT_OUTCOME_NOT_DONE, dt_text (error));
}

bool console_call_take_client (console_call_t *self, const char *endpoint, dt_client_t **client)
{
    char error[CONSOLE_ERROR_BYTES] = "";
    int reason;
    const int code =
        console_clients_take (self->clients, http_request_header (self->request, "Authorization"),
                              endpoint, client, &reason, error);
    return code == DT_SUCCESS || console_refuse_client (self, code, reason, error);
}

// The group that requests without a group reach. The last hello is only a fallback, because it may be
// from a node that hosts nothing but a mounted group.
static uint32_t s_default_group (dt_client_t *client)
{
    enum { STATUS_MS = 2000 };
    uint32_t group = 0;
    (void) dt_client_groups (client, &group, 1);
    dt_result_t *result = NULL;
    dt_iterator_t items;
    if (client_group_status (client, &(dt_call_options_t){.timeout_ms = STATUS_MS}, &result) ==
            DT_SUCCESS &&
        dt_result_status (result, &items)) {
        for (dt_status_item_t item; dt_status_item_next (&items, &item);) {
            group = admin_says (item.name, "group") ? (uint32_t) item.number : group;
        }
    }
    dt_result_free (&result);
    return group;
}

uint32_t console_group_of (dt_client_t *client, dt_bytes_t path)
{
    const uint32_t group = admin_mounts_group_of (client, path, NULL);
    return group ? group : s_default_group (client);
}

uint32_t console_default_group (console_call_t *self)
{
    enum { FRESH_MS = 5000 };
    console_port_t *port = self->port;
    const int64_t now_ms = console_call_now_ms (self);
    pthread_mutex_lock (&port->lock);
    uint32_t group = now_ms - port->default_group_ms < FRESH_MS ? port->default_group : 0;
    pthread_mutex_unlock (&port->lock);
    if (group == 0 && !self->run.is_on_loop) {
        group = s_default_group (self->client);
        pthread_mutex_lock (&port->lock);
        port->default_group = group;
        port->default_group_ms = now_ms;
        pthread_mutex_unlock (&port->lock);
    }
    return group;
}

bool console_check_message (console_call_t *self, dt_bytes_t message)
{
    if (message.bytes > DT_PATCH_MESSAGE_BYTES_MAX) {
        console_refuse (self, 400, DT_INVALID, "message has %zu bytes, but at most %d are allowed",
                        message.bytes, DT_PATCH_MESSAGE_BYTES_MAX);
        return false;
    }
    return true;
}
