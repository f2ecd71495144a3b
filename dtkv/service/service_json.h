// service_json - reads the fields of a JSON object strictly. Pure.
//
// A function that returns false has filled in *problem. A missing field leaves the output as it is.

#ifndef SERVICE_JSON_H
#define SERVICE_JSON_H

#include <jansson.h>

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client_types.h"

// Why an input is refused.
typedef struct {
    int code; // DT_INVALID or DT_INVALID_KEY.
    char text[300];
} service_problem_t;

// The same as json_loadb, but faster for a long text.
json_t *service_json_load (const void *text, size_t bytes, size_t flags, json_error_t *error);

// Fill in a problem with the code DT_INVALID. Returns false.
bool service_json_fail (service_problem_t *problem, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

// The row that the field "do" names, or NULL with a problem. Each row of the table begins with its
// name, and the table ends with a NULL name.
const void *service_json_action (const json_t *object, const void *table, size_t row_bytes,
                                 service_problem_t *problem);

// Remove the fields among `names` that are null, except those among `kept`, which may be NULL.
void service_json_drop_nulls (json_t *object, const char *const *names, const char *const *kept);

// Whether it is {} or []. Lua and PHP cannot tell them apart, so each stands for the other.
bool service_json_is_empty (const json_t *value);

// Whether it is an integer, or a float that is exactly one. If not, *number is 0.
bool service_json_integer (const json_t *value, json_int_t *number);

// It is an object, and has no field outside `names`, which end with NULL. It has the first `required`
// of them, or the problem says that `action` needs them. The others are removed if they are null.
bool service_json_allow (json_t *object, const char *const *names, const char *action,
                         unsigned required, service_problem_t *problem);

// A whole number from `min` to `max`, which may be written as a string of digits.
bool service_json_number (const json_t *object, const char *name, uint64_t min, uint64_t max,
                          uint64_t *number, service_problem_t *problem);

// True or false, as 1 or 0.
bool service_json_flag (const json_t *object, const char *name, uint64_t *flag,
                        service_problem_t *problem);

// A path as service_path_read takes it, without a slash at its end, or a list of names. This field
// must be present. It replaces *path.
bool service_json_path (const json_t *object, const char *name, dt_buffer_t *path,
                        service_problem_t *problem);

// Why a text could not be parsed. Unlike jansson's own words, this quotes no value, which may be a secret.
const char *service_json_error (const json_error_t *error);

// The most memory that jansson takes to parse a text, which need not be valid.
size_t service_json_cost (const void *text, size_t bytes);

// The functions below have no problem to report. After false, a part may have been appended.

extern const char *const service_json_encodings[]; // They end with NULL.

// Append the bytes of a JSON string in the encoding "text", "base64" or "hex".
bool service_json_decode (dt_buffer_t *out, const char *encoding, const json_t *string);

// Append the bytes of a string, or of an object with one or more of those encodings. They must
// agree, or a script's edit of "text" alone would be lost.
bool service_json_bytes (dt_buffer_t *out, json_t *value);

// Append the path for a list of one or more names, each of which is bytes or a whole number.
bool service_json_names (dt_buffer_t *path, const json_t *list);

// Append what a percent-encoded text stands for. False: a percent sign lacks its two digits.
bool service_path_decode (dt_buffer_t *out, const char *text);

// The same for a path with a slash for each dot, such as app/db/url. *directory: it ended with a
// slash, or was empty, which is the root.
bool service_path_read (dt_buffer_t *path, const char *text, bool *directory);

// After this prefix, ~ and two digits stand for a byte. Such a text needs no % or /, so it means the
// same whether or not a client has percent-encoded it. No path begins with a dot.
#define SERVICE_PATH_ENCODED ".-"

// In a URL, a `%` of a path that begins no escape (protocol_name.h). It is refused without the semicolon.
#define SERVICE_PATH_STRAY "%25;"
// For a format of printf.
#define SERVICE_PATH_ADVICE "write a name's percent sign as %%2525, and its dot as %%252E"

#endif // SERVICE_JSON_H
