#include "dtkv/server/console/api/console_fields.h"

#include "dtkv/server/console/api/console_routes.h"

void console_fields_run (console_call_t *call, const console_action_t *actions)
{
    if ((!call->run.route->parameters && !console_call_allows (call, CONSOLE_NAMES (NULL))) ||
        !console_call_json (call, JSON_ALLOW_NUL, &call->body)) {
        return;
    }
    service_problem_t problem;
    const console_action_t *action =
        service_json_action (call->body, actions, sizeof *actions, &problem);
    // A program may have one type for all actions, and write null for the fields of the others.
    for (const console_action_t *other = actions; action && other->name; other++) {
        service_json_drop_nulls (call->body, other->fields, action->fields);
    }
    if (action &&
        service_json_allow (call->body, action->fields, action->name, action->required, &problem)) {
        call->variant = action->variant;
        action->run (call);
    } else {
        console_refuse_input (call, &problem);
    }
}

bool console_fields_read (console_call_t *call, size_t flags, const char *const *names)
{
    service_problem_t problem;
    return console_call_json (call, flags, &call->body) &&
           (service_json_allow (call->body, names, NULL, 0, &problem) ||
            console_refuse_input (call, &problem));
}

bool console_fields_number (console_call_t *call, const char *name, uint64_t min, uint64_t max,
                            uint64_t *number)
{
    service_problem_t problem;
    return service_json_number (call->body, name, min, max, number, &problem) ||
           console_refuse_input (call, &problem);
}

bool console_fields_flag (console_call_t *call, const char *name, uint64_t *flag)
{
    service_problem_t problem;
    return service_json_flag (call->body, name, flag, &problem) ||
           console_refuse_input (call, &problem);
}

bool console_fields_path (console_call_t *call, const char *name, dt_bytes_t *path)
{
    service_problem_t problem;
    dt_buffer_t read = {0};
    const bool is_valid = service_json_path (call->body, name, &read, &problem);
    *path = console_call_keep (call, dt_bytes (read.data, read.bytes));
    dt_buffer_deinit (&read);
    return is_valid || console_refuse_input (call, &problem);
}

bool console_fields_bytes (console_call_t *call, const char *name, dt_bytes_t *bytes)
{
    service_problem_t problem;
    return topic_batch_bytes (call->body, name, bytes, &problem) ||
           console_refuse_input (call, &problem);
}

bool console_fields_messages (console_call_t *call, json_t *json)
{
    service_problem_t problem;
    return topic_batch_read (&call->batch, json, &problem) || console_refuse_input (call, &problem);
}

bool console_fields_text (console_call_t *call, const char *name, dt_bytes_t *text)
{
    const json_t *value = json_object_get (call->body, name);
    if (json_is_string (value)) {
        *text = dt_bytes (json_string_value (value), json_string_length (value));
    }
    return !value || json_is_string (value) || console_invalid (call, "%s must be a string", name);
}
