// console_fields - reads the fields of a call's JSON body strictly.
//
// A function that returns false has answered the request. A missing field leaves the output as it is.

#ifndef CONSOLE_FIELDS_H
#define CONSOLE_FIELDS_H

#include "dtkv/server/console/api/console_call.h"

// One value of the field "do".
typedef struct {
    const char *name;
    void (*run) (console_call_t *call);
    int variant;            // Becomes call->variant, and tells apart the actions that share `run`.
    unsigned required;      // So many of the first fields must be present.
    const char *fields[11]; // All that are allowed, including "do". They end with NULL.
} console_action_t;

// Read the body of a POST that takes no parameters, and answer with the action that it names.
// `actions` ends with a NULL name.
void console_fields_run (console_call_t *call, const console_action_t *actions);

// Read the body, which may only have these fields. `flags` are as for console_call_json.
bool console_fields_read (console_call_t *call, size_t flags, const char *const *names);

// As the functions of these names in service_json.h. The path is kept as by console_call_keep.
bool console_fields_number (console_call_t *call, const char *name, uint64_t min, uint64_t max,
                            uint64_t *number);
bool console_fields_flag (console_call_t *call, const char *name, uint64_t *flag);
bool console_fields_path (console_call_t *call, const char *name, dt_bytes_t *path);

// As topic_batch_bytes, and as topic_batch_read into call->batch.
bool console_fields_bytes (console_call_t *call, const char *name, dt_bytes_t *bytes);
bool console_fields_messages (console_call_t *call, json_t *json);

// A string. It points into the body.
bool console_fields_text (console_call_t *call, const char *name, dt_bytes_t *text);

#endif // CONSOLE_FIELDS_H
