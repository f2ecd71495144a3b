// http_reader - reads one HTTP/1 request, with the library http-parser. Pure.
//
// The library tolerates some forms that servers and proxies read differently, which allows request
// smuggling [RFC 9112 11.2]. It is given only whole lines, and those forms are refused here.

#ifndef HTTP_READER_H
#define HTTP_READER_H

#include <http_parser.h>
#include <stdbool.h>

#include "base/dt_buffer.h"

// It starts as zeros, and must not be copied. Each text in its buffers ends with a NUL.
typedef struct {
    dt_buffer_t line;       // The method, the path without host and parameters, and the raw query.
    dt_buffer_t parameters; // Names and values in turn, as they were sent, but with spaces for `+`.
    dt_buffer_t empty;      // Those of the parameters that were sent as `name=`.
    dt_buffer_t headers;    // Names and values in turn.
    const char *malformed;  // What is wrong with a header or a chunk, or NULL. It is static.
    uint64_t left;          // Bytes of the body, or of its present chunk, that are still to come.
    bool is_old;            // HTTP/1.0, which has no chunks.
    bool is_later;          // HTTP/1.2 to 1.9, which are read like HTTP/1.1.
    bool is_encoded;        // A Transfer-Encoding is not just "chunked".
    bool closes;            // The client wants no further answer on this connection.
    bool expects;           // The client sends its body only after "100 Continue".
    bool is_done;           // The whole body has been read.
    // The reader's own.
    http_parser parser;
    bool has_length, is_in_chunk;
    uint64_t length;
    size_t name; // Where the name of the last header is in `headers`.
} http_reader_t;

void http_reader_deinit (http_reader_t *self);

// The length of the head at the start of `data`, with its empty line; 0: it is not complete. The first
// `seen` bytes are known to hold no complete head.
size_t http_reader_head_bytes (const uint8_t *data, size_t bytes, size_t seen);

// Read a complete head. Returns 0, also if it sets `malformed`, or the status for a bad request line.
int http_reader_head (http_reader_t *self, const uint8_t *data, size_t bytes);

// Read a part of the body, and append at most `left` bytes to `body` unless that is NULL. Returns how many
// bytes of `data` it has used. 0: it needs more, or has set `malformed`.
size_t http_reader_body (http_reader_t *self, const uint8_t *data, size_t bytes, dt_buffer_t *body);

#endif // HTTP_READER_H
