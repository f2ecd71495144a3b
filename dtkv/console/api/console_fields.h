// console_fields - reads the fields of a JSON body strictly.
//
// A function that returns false has answered the request. A missing field leaves the output as it is.

#ifndef CONSOLE_FIELDS_H
#define CONSOLE_FIELDS_H

#include "dtkv/client/dt_client_work.h"
#include "dtkv/console/api/console_call.h"
#include "dtkv/service/topic/topic_batch.h"

typedef struct {
    console_call_t *call;
    dt_queue_name_t queue; // Or the producer. Points into the call's path.
    json_t *body;          // An object, or NULL if the request has no body.
} console_fields_t;

// One value of the field "do".
typedef struct {
    const char *name;
    void (*run) (const console_fields_t *fields, int variant);
    int variant;           // Tells apart the actions that share `run`.
    unsigned required;     // So many of the first fields must be present.
    const char *fields[7]; // All that are allowed, including "do". They end with NULL.
} console_action_t;

// Read the body of a POST that takes no parameters, and answer with the action that it names.
// `actions` ends with a NULL name.
void console_fields_run (console_fields_t *self, const console_action_t *actions);

// The same for an unconditional request whose path names a queue or a producer.
void console_fields_dispatch (console_call_t *call, const console_action_t *actions);

// The action that the body names, if its fields suit it. Returns NULL after answering the request.
const console_action_t *console_fields_choose (const console_fields_t *self,
                                               const console_action_t *actions);

// As the functions of these names in service_json.h.
bool console_fields_allow (const console_fields_t *self, const char *const *names);
bool console_fields_number (const console_fields_t *self, const char *name, uint64_t min,
                            uint64_t max, uint64_t *number);
bool console_fields_flag (const console_fields_t *self, const char *name, uint64_t *flag);
bool console_fields_path (const console_fields_t *self, const char *name, dt_buffer_t *path);

// As topic_batch_bytes and topic_batch_read.
bool console_fields_bytes (const console_fields_t *self, const char *name, dt_bytes_t *bytes);
bool console_fields_messages (const console_fields_t *self, json_t *json, topic_batch_t *batch);

// A string. It points into the body.
bool console_fields_text (const console_fields_t *self, const char *name, dt_bytes_t *text);

// The action "take" of /v1/jobs, in console_take.c.
void console_take (const console_fields_t *fields, int variant);

// Answer with {name: the result's count}, or with the error. Frees the result.
void console_answer_count (console_call_t *call, const char *name, int code,
                           dt_result_t **result_p);

#endif // CONSOLE_FIELDS_H
