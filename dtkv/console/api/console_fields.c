#include "dtkv/console/api/console_fields.h"

bool console_fields_allow (const console_fields_t *self, const char *const *names)
{
    service_problem_t problem;
    return service_json_allow (self->body, names, NULL, 0, &problem) ||
           console_refuse_input (self->call, &problem);
}

bool console_fields_number (const console_fields_t *self, const char *name, uint64_t min,
                            uint64_t max, uint64_t *number)
{
    service_problem_t problem;
    return service_json_number (self->body, name, min, max, number, &problem) ||
           console_refuse_input (self->call, &problem);
}

bool console_fields_flag (const console_fields_t *self, const char *name, uint64_t *flag)
{
    service_problem_t problem;
    return service_json_flag (self->body, name, flag, &problem) ||
           console_refuse_input (self->call, &problem);
}

bool console_fields_text (const console_fields_t *self, const char *name, dt_bytes_t *text)
{
    const json_t *value = json_object_get (self->body, name);
    if (json_is_string (value)) {
        *text = dt_bytes (json_string_value (value), json_string_length (value));
    } else if (value) {
        console_refuse (self->call, 400, DT_INVALID, "%s must be a string", name);
        return false;
    }
    return true;
}

bool console_fields_path (const console_fields_t *self, const char *name, dt_buffer_t *path)
{
    service_problem_t problem;
    return service_json_path (self->body, name, path, &problem) ||
           console_refuse_input (self->call, &problem);
}

bool console_fields_bytes (const console_fields_t *self, const char *name, dt_bytes_t *bytes)
{
    service_problem_t problem;
    return topic_batch_bytes (self->body, name, bytes, &problem) ||
           console_refuse_input (self->call, &problem);
}

bool console_fields_messages (const console_fields_t *self, json_t *json, topic_batch_t *batch)
{
    service_problem_t problem;
    return topic_batch_read (batch, json, &problem) || console_refuse_input (self->call, &problem);
}

const console_action_t *console_fields_choose (const console_fields_t *self,
                                               const console_action_t *actions)
{
    service_problem_t problem;
    const console_action_t *action =
        service_json_action (self->body, actions, sizeof *actions, &problem);
    const bool is_valid = action && service_json_allow (self->body, action->fields, action->name,
                                                        action->required, &problem);
    return is_valid || console_refuse_input (self->call, &problem) ? action : NULL;
}

void console_fields_run (console_fields_t *self, const console_action_t *actions)
{
    static const char *const parameters[] = {NULL};
    if (!console_call_allows (self->call, parameters) ||
        !console_call_json (self->call, JSON_ALLOW_NUL, &self->body)) {
        return;
    }
    const console_action_t *action = console_fields_choose (self, actions);
    if (action) {
        action->run (self, action->variant);
    }
    json_decref (self->body);
    self->body = NULL;
}

void console_fields_dispatch (console_call_t *call, const console_action_t *actions)
{
    console_fields_t self = {.call = call};
    if (console_call_is_unconditional (call) &&
        console_call_consumer (call, &self.queue.topic, &self.queue.consumer)) {
        console_fields_run (&self, actions);
    }
}

void console_answer_count (console_call_t *call, const char *name, int code, dt_result_t **result_p)
{
    uint64_t count;
    const bool has_count = code == DT_SUCCESS && dt_result_count (*result_p, &count);
    console_finish_json (call, code, result_p, 200,
                         has_count ? json_pack ("{s:o}", name, console_json_number (count)) : NULL);
}
