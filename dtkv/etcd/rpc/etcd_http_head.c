#include "dtkv/etcd/rpc/etcd_http_head.h"

#include <string.h>
#include <strings.h>

// What the callbacks share. The head is parsed in one call, so each text arrives in one piece.
typedef struct {
    etcd_http_head_t *head;
    etcd_http_text_t name; // of the header whose value comes next
    bool has_length;       // there was a Content-Length header
    bool has_connection;   // there was a Connection header
    int status;            // why a callback refused the head; 0: none has
} s_reader_t;

bool etcd_http_parse_lines (http_parser *parser, const http_parser_settings *settings, char *data,
                            size_t bytes)
{
    const char *end = data + bytes;
    // HTTP allows a tab after a length or a chunk size, where the library takes only a space.
    for (char *tab = data; (tab = memchr (tab, '\t', (size_t) (end - tab)));) {
        *tab = ' ';
    }
    for (const char *line = data; line < end;) {
        const char *feed = memchr (line, '\n', (size_t) (end - line));
        if (!feed || *line == ' ' || memchr (line, '\r', (size_t) (feed - line)) != feed - 1) {
            return false;
        }
        line = feed + 1;
    }
    return http_parser_execute (parser, settings, data, bytes) == bytes &&
           HTTP_PARSER_ERRNO (parser) == HPE_OK;
}

static bool s_is (etcd_http_text_t text, const char *wanted)
{
    return text.bytes == strlen (wanted) && strncasecmp (text.data, wanted, text.bytes) == 0;
}

static int s_on_url (http_parser *parser, const char *data, size_t bytes)
{
    s_reader_t *self = parser->data;
    const char *query = memchr (data, '?', bytes);
    const char *end = query ? query : data + bytes;
    // A server must take the form that is sent to proxies, http://host/path [RFC 9112 3.2.2].
    const char *host = *data == '/' ? NULL : memmem (data, (size_t) (end - data), "://", 3);
    const char *path = host ? memchr (host + 3, '/', (size_t) (end - host - 3)) : NULL;
    path = path ? path : data;
    self->head->path = (etcd_http_text_t){path, (size_t) (end - path)};
    if (query) {
        self->head->query = (etcd_http_text_t){query + 1, (size_t) (data + bytes - query) - 1};
    }
    // The library checks only the first letter of "HTTP", and takes a request without a version.
    return strncmp (data + bytes, " HTTP/", 6) == 0 ? 0 : -1;
}

static int s_on_name (http_parser *parser, const char *data, size_t bytes)
{
    s_reader_t *self = parser->data;
    self->name = (etcd_http_text_t){data, bytes};
    if (s_is (self->name, "content-length")) {
        // The library refuses any second length. Like etcd, s_on_value takes one that is equal.
        parser->flags &= ~(unsigned) F_CONTENTLENGTH;
    }
    self->status = data[bytes - 1] == ' ' ? 400 : 0;
    return self->status;
}

static int s_on_value (http_parser *parser, const char *data, size_t bytes)
{
    s_reader_t *self = parser->data;
    etcd_http_head_t *head = self->head;
    etcd_http_text_t value = {data, bytes};
    while (value.bytes > 0 && data[value.bytes - 1] == ' ') {
        value.bytes--;
    }
    if (s_is (self->name, "content-length")) {
        self->status = self->has_length && head->length != parser->content_length ? 400 : 0;
        self->has_length = true;
        head->length = parser->content_length;
    } else if (s_is (self->name, "transfer-encoding")) {
        head->chunked = s_is (value, "chunked");
        self->status = head->chunked ? 0 : 501;
    } else if (s_is (self->name, "expect")) {
        head->waits = s_is (value, "100-continue");
        self->status = head->waits || value.bytes == 0 ? 0 : 417;
    } else if (s_is (self->name, "connection")) {
        self->has_connection = true;
    } else if (s_is (self->name, "authorization")) {
        head->token = value;
    } else if (s_is (self->name, "grpc-timeout")) {
        head->limit = value;
    } else if (s_is (self->name, "origin")) {
        head->of_page = true;
    }
    return self->status;
}

int etcd_http_head_read (etcd_http_head_t *self, http_parser *parser, char *data, size_t bytes)
{
    static const http_parser_settings settings = {
        .on_url = s_on_url, .on_header_field = s_on_name, .on_header_value = s_on_value};
    s_reader_t reader = {.head = self};
    *self = (etcd_http_head_t){0};
    parser->data = &reader;
    http_parser_init (parser, HTTP_REQUEST);
    bool parsed = etcd_http_parse_lines (parser, &settings, data, bytes);
    parser->data = NULL;
    if (!parsed || !self->path.data) {
        return reader.status ? reader.status : 400;
    }
    if (parser->http_major != 1 || parser->http_minor > 1) {
        return 505;
    }
    const char *verb = http_method_str (parser->method);
    self->verb = (etcd_http_text_t){verb, strlen (verb)};
    self->old = parser->http_minor == 0;
    self->waits = self->waits && !self->old; // HTTP/1.0 has no status 100 [RFC 9110 10.1.1].
    self->only_reads = (parser->method == HTTP_GET || parser->method == HTTP_HEAD) &&
                       !self->chunked && self->length == 0;
    // The library takes Proxy-Connection for Connection, which must not keep HTTP/1.0 open.
    self->closes = !http_should_keep_alive (parser) || (self->old && !reader.has_connection);
    // After CONNECT the library expects a tunnel and would not read a body.
    bool tunnel = parser->method == HTTP_CONNECT && (self->chunked || self->length > 0);
    return tunnel || (self->chunked && self->old) ? 400 : 0;
}
