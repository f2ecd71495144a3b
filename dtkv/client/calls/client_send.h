// client_send - sends a request whose body is given as a list of elements.

#ifndef CLIENT_SEND_H
#define CLIENT_SEND_H

#include "dtkv/client/dt_client.h"

typedef struct {
    enum {
        CLIENT_AS_NIL,
        CLIENT_AS_TRUE,
        CLIENT_AS_NUMBER,
        CLIENT_AS_BYTES,
        CLIENT_AS_PATH,    // Bytes that also decide which group gets the request.
        CLIENT_AS_ENCODED, // The bytes are `number` elements, which are already encoded.
    } kind;
    uint64_t number;
    dt_bytes_t bytes;
} client_element_t;

static inline client_element_t client_as_number (uint64_t number)
{
    return (client_element_t) {.kind = CLIENT_AS_NUMBER, .number = number};
}

static inline client_element_t client_as_bytes (dt_bytes_t bytes)
{
    return (client_element_t) {.kind = CLIENT_AS_BYTES, .bytes = bytes};
}

static inline client_element_t client_as_path (dt_bytes_t path)
{
    return (client_element_t) {.kind = CLIENT_AS_PATH, .bytes = path};
}

static inline client_element_t client_nil_if (bool is_nil, client_element_t otherwise)
{
    return is_nil ? (client_element_t) {.kind = CLIENT_AS_NIL} : otherwise;
}

// Send the first `count` elements of `body`, as any dt_client_..._async does. DT_INVALID: an element
// has NULL bytes, or the options have flags although the operation refuses them.
int client_send (dt_client_t *self, dt_operation_t operation, const client_element_t *body,
                 uint32_t count, const dt_call_options_t *options, dt_callback_t *callback,
                 void *user);

#endif // CLIENT_SEND_H
