// console_documents - reads and writes a subtree as one document.

#include <inttypes.h>

#include "dtkv/server/console/api/console_changes_json.h"
#include "dtkv/server/console/api/console_file.h"
#include "dtkv/server/console/api/console_moment.h"
#include "dtkv/server/console/api/console_once.h"
#include "dtkv/server/console/api/console_routes.h"
#include "dtkv/service/tree/document_apply.h"
#include "dtkv/service/tree/document_types.h"

// The parameters of a PUT, and its work.
typedef struct {
    console_caller_t caller;
    document_apply_t apply;
    config_format_t format;
    config_options_t options;
    dt_buffer_t notes;
    dt_bytes_t message;
    const char *token; // The parameter `expect`, or NULL.
    bool is_dry_run;
    bool allows_empty;
} s_put_t;

// *format stays as it is if there is no such parameter.
static bool s_take_format (console_call_t *call, config_format_t *format)
{
    dt_bytes_t name;
    return !console_call_has (call, "format") ||
           (console_call_text (call, "format", &name) && console_file_format (call, name, format));
}

static bool s_take_profiles (console_call_t *call, config_options_t *options)
{
    dt_bytes_t names = {0};
    const bool is_valid = console_call_text (call, "profile", &names);
    if (console_call_has (call, "profile")) {
        options->profiles = names.data ? names.data : ""; // A kept text ends with a zero.
    }
    return is_valid;
}

// The entity tag, which is 0 only if the subtree does not exist. It is the same in all formats.
static uint64_t s_tag (const document_stored_t *stored)
{
    return stored->entries.count > 0 ? stored->fingerprint | 1 : 0;
}

// Returns false after answering.
static bool s_meets_condition (console_call_t *call, const document_stored_t *stored, bool reads)
{
    const console_verdict_t verdict =
        console_condition_judge (&call->condition, s_tag (stored), reads);
    if (verdict == CONSOLE_SAME_AS_IS) {
        console_answer_tag (call, s_tag (stored));
        console_answer_empty (call, 304);
    } else if (verdict == CONSOLE_FAILS) {
        console_refuse (call, 412, DT_CAS_MISMATCH,
                        "the subtree does not meet the condition in If-Match or If-None-Match");
    }
    return verdict == CONSOLE_HOLDS;
}

static void s_show (console_call_t *call, const document_stored_t *stored, config_format_t format,
                    const config_options_t *options)
{
    config_value_t *document = NULL;
    config_error_t error;
    if (document_entries_document (&stored->entries, &document, &error) != 0) {
        console_refuse (call, 409, DT_BAD_CHANGE, "%s", error.text);
        return;
    }
    if (config_export (options, format, document, &call->answer->body, &error) == 0) {
        call->answer->status = 200;
        call->answer->type = console_file_type (format);
        call->answer->is_document = true;
        console_answer_tag (call, s_tag (stored));
    } else {
        console_refuse (call, 409, DT_BAD_CHANGE, "%s; try another format%s", error.text,
                        options->no_types ? "" : ", or no_types to get all values as text");
    }
    config_value_destroy (&document);
}

static void s_get (console_call_t *call)
{
    static const char *const parameters[] = {"format",     "profile", "no_types", "stale",
                                             "max_age_ms", "at",      NULL};
    uint64_t at = 0;
    config_format_t format = CONFIG_FORMAT_JSON;
    config_options_t options = {0};
    console_caller_t caller = {0};
    document_stored_t stored = {0};
    if (console_call_allows (call, parameters) && s_take_format (call, &format) &&
        s_take_profiles (call, &options) &&
        console_call_flag (call, "no_types", &options.no_types) &&
        console_moment_at (call, DOCUMENT_PAST_SUBTREE, &at) &&
        console_caller_init (&caller, call) &&
        document_stored_read_at (&stored, &caller.base, console_call_path (call), at) == 0) {
        console_answer_index (call, stored.state_index);
        if (stored.entries.count == 0) {
            console_fail (call, DT_NOT_FOUND, NULL);
        } else if (s_meets_condition (call, &stored, true)) {
            s_show (call, &stored, format, &options);
        }
    }
    document_entries_deinit (&stored.entries);
    console_caller_deinit (&caller);
}

void console_documents_get (console_call_t *call)
{
    console_stale_run (call, s_get);
}

// A directory can have a million types, so they are not made into a tree of JSON values.
static void s_answer_types (console_call_t *call, const document_types_t *types)
{
    const protocol_types_t *table = &types->table;
    const dt_bytes_t malformed = dt_bytes (types->malformed.data, types->malformed.bytes);
    dt_buffer_t *out = &call->answer->body;
    call->answer->status = 200;
    call->answer->type = "application/json";
    call->answer->is_document = true;
    dt_buffer_printf (out, "{\"types\": {\"keys\": {");
    for (size_t i = 0, shown = 0; i < table->count; i++) {
        if (table->items[i].type && table->items[i].type != PROTOCOL_TYPE_LIST) {
            dt_buffer_append (out, ", ", shown++ > 0 ? 2 : 0);
            console_json_append (out, console_json_text (dt_bytes (protocol_types_name (table, i),
                                                                   table->items[i].bytes)));
            dt_buffer_printf (out, ": \"%s\"", protocol_type_name (table->items[i].type));
        }
    }
    const bool is_list = protocol_types_get (table, PROTOCOL_TYPES_SELF, 1) == PROTOCOL_TYPE_LIST;
    dt_buffer_printf (out, "}, \"list\": %s, \"parts\": %zu", is_list ? "true" : "false",
                      table->parts.bytes);
    if (malformed.bytes > 0) {
        dt_buffer_printf (out, ", \"malformed\": ");
        console_json_append (out, console_json_path (malformed, false));
        dt_buffer_printf (out, ", \"malformed_param\": ");
        console_json_append (out, console_json_param (malformed));
    }
    dt_buffer_printf (out, "}}\n");
}

void console_documents_get_types (console_call_t *call)
{
    static const char *const parameters[] = {"types", "stale", "max_age_ms", NULL};
    console_caller_t caller = {0};
    dt_buffer_t prefix = {0};
    dt_buffer_append (&prefix, call->path.data, call->path.bytes);
    dt_buffer_append (&prefix, ".", call->path.bytes > 0);
    document_types_t types = {.prefix = dt_bytes (prefix.data, prefix.bytes)};
    if (console_call_allows (call, parameters) && console_caller_init (&caller, call)) {
        const int code = document_types_read (&types, &caller.base, &call->result);
        console_answer_index (call, call->result ? call->result->index : 0);
        if (code == DT_SUCCESS) {
            s_answer_types (call, &types);
        } else if (!caller.is_refused) {
            console_fail_reply (call, code);
        }
    }
    document_types_deinit (&types);
    dt_buffer_deinit (&prefix);
    console_caller_deinit (&caller);
}

static bool s_take_parameters (s_put_t *self, console_call_t *call)
{
    self->format =
        console_file_format_of_type (http_request_header (call->request, "Content-Type"));
    return s_take_format (call, &self->format) && s_take_profiles (call, &self->options) &&
           console_call_flag (call, "expand", &self->options.expands) &&
           console_call_flag (call, "last_wins", &self->options.last_wins) &&
           console_call_removal_flag (call, "prune", &self->apply.prune) &&
           (!self->apply.prune || console_call_names_target (call, true)) &&
           console_call_flag (call, "keep_order", &self->apply.keeps_order) &&
           console_call_removal_flag (call, "allow_empty", &self->allows_empty) &&
           console_call_flag (call, "dry_run", &self->is_dry_run) &&
           console_call_text (call, "message", &self->message) &&
           console_check_message (call, self->message) &&
           console_call_parameter (call, "expect", &self->token) &&
           (!self->token || document_is_token (self->token) ||
            console_invalid (call, "expect must be the token that a dry run returned"));
}

static bool s_load (s_put_t *self, console_call_t *call)
{
    const dt_buffer_t *body = &call->request->body;
    config_error_t error;
    if (!console_file_read (&self->caller, self->format, &self->options,
                            dt_bytes (body->data, body->bytes), &self->apply.document, &error)) {
        return false;
    }
    const config_value_t *document = self->apply.document;
    if (!document) {
        console_error_field (call, "line", error.line ? json_integer (error.line) : json_null ());
        console_error_field (call, "cause", console_json_text (dt_text (error.text)));
        console_refuse (call, 400, DT_INVALID_VALUE, "%s%.0" PRIu32 "%s%s",
                        error.line ? "line " : "", error.line, error.line ? ": " : "", error.text);
    } else if (!config_value_is_container (document)) {
        console_refuse (call, 400, DT_INVALID_VALUE,
                        "the body holds a single value, but a subtree needs a map or a list");
    } else if (self->apply.prune && document->count == 0 && !self->allows_empty) {
        console_refuse (call, 400, DT_INVALID_VALUE,
                        "the document is empty, so prune would remove the whole subtree; give "
                        "allow_empty to do that");
    } else {
        return true;
    }
    return false;
}

// Refuse what the node would refuse, so that a dry run finds it too.
static int s_check_entry (void *user, dt_bytes_t path, const document_entry_t *entry)
{
    console_caller_t *caller = user;
    const dt_limits_t *limits = &caller->base.limits;
    const char *text = path.data;
    uint64_t depth = 1;
    for (size_t i = 0; i < path.bytes; i++) {
        depth += text[i] == '.';
    }
    const bool is_long = path.bytes > limits->key_bytes_max || depth > limits->depth_max;
    const bool is_large = entry->value.bytes > limits->value_bytes_max;
    if (!is_long && !is_large && *text != '@') {
        return 0;
    }
    console_error_field (caller->call, "path", console_json_path (path, entry->is_directory));
    console_error_field (caller->call, "line",
                         entry->line ? json_integer (entry->line) : json_null ());
    if (is_long) {
        return service_refuse (&caller->base, SERVICE_TOO_BIG,
                               "%.200s: a path can have at most %" PRIu64 " bytes and %" PRIu64
                               " names",
                               text, limits->key_bytes_max, limits->depth_max);
    }
    return is_large ? service_refuse (&caller->base, SERVICE_TOO_BIG,
                                      "%.200s: a value can have at most %" PRIu64 " bytes", text,
                                      limits->value_bytes_max)
                    : service_refuse (&caller->base, SERVICE_INVALID,
                                      "%.200s: a name in the root cannot begin with @", text);
}

static dt_state_t s_state (const document_entry_t *entry)
{
    return !entry                ? (dt_state_t){.kind = DT_STATE_ABSENT}
           : entry->is_directory ? (dt_state_t){.kind = DT_STATE_DIRECTORY}
                                 : (dt_state_t){DT_STATE_KEY, entry->value};
}

static const char *s_type (const document_entry_t *entry)
{
    return entry ? config_type_name (entry->type) : NULL;
}

static void s_add_change (void *user, dt_bytes_t path, const document_change_t *change)
{
    json_t *item =
        console_changes_add (user, path, s_state (change->before), s_state (change->after));
    console_changes_set_types (item, s_type (change->before), s_type (change->after));
    if (item && change->is_order) {
        json_object_set_new (item, "before_order", console_json_text (change->before->value));
        json_object_set_new (item, "after_order", console_json_text (change->after->value));
    }
}

static void s_apply (s_put_t *self, console_call_t *call)
{
    document_apply_t *apply = &self->apply;
    if (service_reserve (apply->caller, 0) != 0 ||
        document_stored_read (&apply->stored, apply->caller, apply->path, true) != 0 ||
        !s_meets_condition (call, &apply->stored, false) || document_apply_compare (apply) != 0 ||
        document_apply_check (apply, s_check_entry, &self->caller) != 0) {
        return;
    }
    if (self->token && strcmp (self->token, apply->token) != 0) {
        console_refuse (call, 412, DT_CAS_MISMATCH,
                        "the subtree, the document or prune has changed since the dry run, so "
                        "nothing was written; review a new dry run");
        return;
    }
    uint64_t index = 0;
    if (!self->is_dry_run && (!console_once_claim (self->caller.call) ||
                              document_apply_send (apply, self->message, &index) != 0)) {
        return;
    }
    console_caller_warn (&self->caller);
    console_changes_t changes = {0};
    document_apply_each (apply, s_add_change, &changes);
    json_t *answer = console_changes_answer (&changes, apply->changes.item_count > 0 ? index : 0);
    json_object_set_new (answer, "token", json_string (apply->token));
    json_t *notes = json_array ();
    for (size_t at = 0, bytes; at < self->notes.bytes; at += bytes + 1) {
        const char *line = (const char *) self->notes.data + at;
        bytes = strcspn (line, "\n");
        json_array_append_new (notes, console_json_text (dt_bytes (line, bytes)));
    }
    json_object_set_new (answer, "notes", notes);
    console_answer_json (call, 200, answer);
}

void console_documents_put (console_call_t *call)
{
    s_put_t self = {.apply = {.caller = &self.caller.base, .path = console_call_path (call)},
                    .options = {.notes = &self.notes,
                                .is_secret = document_apply_is_secret,
                                .user = &self.apply}};
    if (s_take_parameters (&self, call) && console_caller_init (&self.caller, call) &&
        console_call_flag (call, "reveal", &self.caller.base.reveals) && s_load (&self, call)) {
        s_apply (&self, call);
    }
    dt_buffer_deinit (&self.notes);
    document_apply_deinit (&self.apply);
    console_caller_deinit (&self.caller);
}
