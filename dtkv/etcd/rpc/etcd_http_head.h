// etcd_http_head - the head of a request of HTTP/1.1, line by line [RFC 9112]. Pure.

#ifndef ETCD_HTTP_HEAD_H
#define ETCD_HTTP_HEAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { ETCD_HTTP_HEAD_BYTES_MAX = 32 * 1024 };

typedef struct {
    const char *data; // into the head
    size_t bytes;
} etcd_http_text_t;

typedef struct {
    etcd_http_text_t verb, path; // the path without what is behind a '?'
    etcd_http_text_t token;      // Authorization; NULL: none
    etcd_http_text_t limit;      // Grpc-Timeout; NULL: none
    uint64_t length;             // of the body, unless it is chunked
    bool chunked;
    bool closes;  // the client wants no further answer on this connection
    bool waits;   // with its body, until it is told to go on
    bool old;     // HTTP/1.0, which knows no chunks
    bool of_page; // a page in a browser sent it
} etcd_http_head_t;

// How many bytes a head has that begins here; 0: it is not complete.
size_t etcd_http_head_find (const void *data, size_t bytes);

// Read a complete one. 0, or the status of HTTP that says what is wrong.
int etcd_http_head_read (etcd_http_head_t *self, const char *data, size_t bytes);

// The size in a chunk's first line. False: it is none.
bool etcd_http_chunk_read (const char *line, size_t bytes, uint64_t *size);

#endif // ETCD_HTTP_HEAD_H
