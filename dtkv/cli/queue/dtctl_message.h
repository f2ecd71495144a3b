// dtctl_message - a message as `read` prints it, and as `publish` takes it in JSON.
//
//     {"value": bytes or null, "key": bytes or null, "headers": [{"name": bytes, "value": bytes or null}]}
//
// Only "value" is required. Bytes are a string, or an object with "base64", "hex" or "text". The
// fields "schema", "offset" and "time_ms" are accepted and not used.

#ifndef DTCTL_MESSAGE_H
#define DTCTL_MESSAGE_H

#include "dtkv/cli/dtctl_topics.h"

// The forms of a message in the simple output format.
typedef enum {
    DTCTL_MESSAGE_RAW,     // The value as it is.
    DTCTL_MESSAGE_ESCAPED, // The value on one line.
    DTCTL_MESSAGE_LONG,    // All parts on one line.
    DTCTL_MESSAGE_PENDING, // The same without offset and time, which it does not have yet.
} dtctl_message_form_t;

void dtctl_message_print (dtctl_t *self, const dt_message_t *message, dtctl_message_form_t form);

// For JSON and tables: a whole record; the key, headers and value as fields; one such field.
void dtctl_message_record (dtctl_output_t *out, const dt_message_t *message, bool hex);
void dtctl_message_content (dtctl_output_t *out, const dt_message_t *message, bool hex);
void dtctl_message_field (dtctl_output_t *out, const char *name, dt_bytes_t bytes, bool is_nil);

// A message with its storage. Start from a zeroed struct, and deinit `bytes` at the end.
typedef struct {
    dt_message_t message;
    dt_header_t headers[DT_HEADERS_MAX];
    dt_buffer_t bytes;
    char problem[240]; // Why the last line was refused.
} dtctl_message_t;

// Replace the message by that of a JSON line. False if the line is invalid.
bool dtctl_message_parse (dtctl_message_t *self, dt_bytes_t line);

// Read --message-key, --header and --nil. Returns 0, or an exit code after complaining.
int dtctl_message_take_flags (dtctl_message_t *self, dtctl_t *dtctl);

#endif // DTCTL_MESSAGE_H
