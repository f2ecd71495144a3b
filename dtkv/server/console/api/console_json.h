// console_json - what the store has, as JSON (docs/reference/HTTP.md). Pure.
//
// Each function gives a value that belongs to the caller.

#ifndef CONSOLE_JSON_H
#define CONSOLE_JSON_H

#include <jansson.h>

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client_types.h"

// Any bytes: {"text": ...} if they are UTF-8, else {"base64": ...}.
json_t *console_json_bytes (dt_bytes_t bytes);

// Bytes for people: what is no UTF-8 is shown as U+FFFD.
json_t *console_json_text (dt_bytes_t bytes);

// A number that may not fit into a JavaScript one.
json_t *console_json_digits (uint64_t number);

// A JSON number if it is below 2^53, and otherwise a string of digits.
json_t *console_json_number (uint64_t number);

// A path as addresses have it.
json_t *console_json_path (dt_bytes_t path, bool directory);

// A path for a client that percent-encodes what it puts into a URL.
json_t *console_json_param (dt_bytes_t path);

// Add that form beside each of the fields `path`, `next` and `source` that holds a path. `next` itself
// gets a form that means the same whether or not a client percent-encodes it. Returns the object.
json_t *console_json_with_params (json_t *object);

// The name and path of a key.
json_t *console_json_key (dt_bytes_t path, bool directory);

// What dtctl calls such a node.
const char *console_json_kind (dt_bytes_t path, const dt_node_t *node);

// The value of a mount point names its group.
bool console_json_has_value (const dt_node_t *node);

// A key with its node. left_ms as dt_result_left_ms gives it.
json_t *console_json_node (dt_bytes_t path, const dt_node_t *node, bool with_value,
                           uint64_t left_ms);

// Add "writer_name", a text or null, to such a node. `names` is from access_find_writer, or NULL.
void console_json_name_writer (json_t *node, const json_t *names);

// Why something was not done. detail: what the node added; may be empty. reason: may be 0.
json_t *console_json_error (int code, int reason, dt_outcome_t outcome, dt_bytes_t detail);

// The HTTP status for a code that is no success.
int console_status (int code, dt_outcome_t outcome);

// Whether what is below a node is asked for with a slash at the end.
static inline bool console_is_directory (const dt_node_t *node)
{
    return node->flags & (DT_NODE_DIRECTORY | DT_NODE_MOUNT);
}

// The most bytes of paths in the listings of one answer. Each item repeats the path of its directory, so
// a short reply of a node could otherwise become gigabytes.
enum { CONSOLE_LISTED_PATH_BYTES = 8 << 20 };

// Append the text of any JSON value, and free the value.
void console_json_append (dt_buffer_t *out, json_t *json);

// Append UTF-8 as a JSON string.
void console_json_append_text (dt_buffer_t *out, const char *text, size_t bytes);

#endif // CONSOLE_JSON_H
