// etcd_http_head - what the gateway needs from the head of an HTTP/1 request. Pure.
//
// The http-parser library does the parsing. It tolerates some forms that servers and proxies read
// differently, which allows request smuggling [RFC 9112 11.2]. Those forms are refused here.

#ifndef ETCD_HTTP_HEAD_H
#define ETCD_HTTP_HEAD_H

#include <http_parser.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { ETCD_HTTP_HEAD_BYTES_MAX = 32 * 1024 };

typedef struct {
    const char *data; // borrowed; not terminated
    size_t bytes;
} etcd_http_text_t;

typedef struct {
    etcd_http_text_t verb, path; // the path is without its query
    etcd_http_text_t query;      // what follows the question mark
    etcd_http_text_t token;      // Authorization; NULL: none
    etcd_http_text_t limit;      // Grpc-Timeout; NULL: none
    uint64_t length;             // of the body, unless it is chunked
    bool chunked;
    bool closes;     // the client wants no further answer on this connection
    bool waits;      // the client sends its body only after "100 Continue"
    bool old;        // HTTP/1.0, which has no chunks
    bool only_reads; // GET or HEAD, without a body
    bool of_page;    // a page in a browser sent it
} etcd_http_head_t;

// Read a complete head, with its empty last line; the texts point into `data`. Returns 0, or the
// HTTP status that says what is wrong. `parser` is initialised here and is left ready for the body.
int etcd_http_head_read (etcd_http_head_t *self, http_parser *parser, char *data, size_t bytes);

// Give the parser whole lines; tabs in them are changed to spaces. False: the parser refused them,
// a line is folded, or a CR or LF is not part of a CRLF.
bool etcd_http_parse_lines (http_parser *parser, const http_parser_settings *settings, char *data,
                            size_t bytes);

#endif // ETCD_HTTP_HEAD_H
