// vector - reads and prints the test vectors of the protocols.

#ifndef VECTOR_H
#define VECTOR_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/msgpack_cursor.h"

typedef struct {
    char name[64];
    char kind[16];
    dt_buffer_t frame; // owned
    char read[2048];   // what the document says stands in it
    uint64_t id;
    bool delimiter; // a slash stood before the bytes
} vector_t;

// Read the next vector of a file or page; false at its end. A vector begins with its name, and ends
// at an empty line or the end of a code block. The caller frees vector->frame.
bool vector_next (char **text, vector_t *vector);

// Print one object, or bytes, in diagnostic notation.
void vector_print (dt_buffer_t *out, msgpack_cursor_t *cursor);
void vector_print_bytes (dt_buffer_t *out, msgpack_slice_t slice, char quote);

#endif // VECTOR_H
