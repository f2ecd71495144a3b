#include "transport/http/http_reader.h"

#include <strings.h>

enum { LINE_BYTES_MAX = 1024 }; // Of a chunk's first line, and of each trailer.

#define BAD_LENGTH                                                                                 \
    "the length of the body is not clear; send either one Content-Length, in digits, or "          \
    "Transfer-Encoding: chunked"

void http_reader_deinit (http_reader_t *self)
{
    dt_buffer_deinit (&self->line);
    dt_buffer_deinit (&self->parameters);
    dt_buffer_deinit (&self->empty);
    if (self->headers.data) { // They hold the caller's client key.
        explicit_bzero (self->headers.data, self->headers.bytes);
    }
    dt_buffer_deinit (&self->headers);
    *self = (http_reader_t){0};
}

size_t http_reader_head_bytes (const uint8_t *data, size_t bytes, size_t seen)
{
    for (size_t at = seen > 2 ? seen : 2; at < bytes; at++) {
        if (data[at] == '\n' && data[at - 1 - (data[at - 1] == '\r')] == '\n') {
            return at + 1;
        }
    }
    return 0;
}

static void s_add (dt_buffer_t *texts, const char *text, size_t bytes)
{
    dt_buffer_append (texts, text, bytes);
    dt_buffer_append (texts, "", 1);
}

// The first such character, or `end`.
static const char *s_find (const char *text, const char *end, char wanted)
{
    const char *found = memchr (text, wanted, (size_t) (end - text));
    return found ? found : end;
}

// The length of the token [RFC 9110 5.6.2] at the start of a line that ends with a line feed.
static size_t s_token_bytes (const char *line)
{
    size_t bytes = 0;
    while (line[bytes] > ' ' && line[bytes] <= '~' &&
           !strchr ("\"(),/:;<=>?@[\\]{}", line[bytes])) {
        bytes++;
    }
    return bytes;
}

static int s_on_url (http_parser *parser, const char *url, size_t bytes)
{
    http_reader_t *self = parser->data;
    const char *end = url + bytes, *query = s_find (url, end, '?');
    // A request to a proxy names the host too: http://HOST/PATH.
    const char *host = *url == '/' ? NULL : memmem (url, (size_t) (query - url), "://", 3);
    const char *path = host ? s_find (host + 3, query, '/') : url;
    s_add (&self->line, path < query ? path : "/", path < query ? (size_t) (query - path) : 1);
    s_add (&self->line, query + (query < end), (size_t) (end - query) - (query < end));
    for (const char *stop = query; end - stop > 1;) {
        const char *name = stop + 1;
        stop = s_find (name, end, '&');
        const char *equals = s_find (name, stop, '='), *value = equals + (equals < stop);
        s_add (&self->parameters, name, (size_t) (equals - name));
        s_add (&self->parameters, value, (size_t) (stop - value));
        if (equals + 1 == stop) {
            s_add (&self->empty, name, (size_t) (equals - name));
            s_add (&self->empty, "", 0);
        }
    }
    for (size_t i = 0; i < self->parameters.bytes; i++) {
        self->parameters.data[i] = self->parameters.data[i] == '+' ? ' ' : self->parameters.data[i];
    }
    return 0;
}

static int s_on_name (http_parser *parser, const char *name, size_t bytes)
{
    http_reader_t *self = parser->data;
    self->name = self->headers.bytes;
    s_add (&self->headers, name, bytes);
    if (strcasecmp ((char *) self->headers.data + self->name, "Content-Length") == 0) {
        // The library refuses any second length. s_on_value accepts one that is equal.
        parser->flags &= ~(unsigned) F_CONTENTLENGTH;
    }
    return 0;
}

static int s_on_value (http_parser *parser, const char *value, size_t bytes)
{
    http_reader_t *self = parser->data;
    const char *name = (char *) self->headers.data + self->name;
    while (bytes > 0 && (value[bytes - 1] == ' ' || value[bytes - 1] == '\t')) {
        bytes--;
    }
    if (strcasecmp (name, "Content-Length") == 0) {
        if (bytes == 0 || (self->has_length && self->length != parser->content_length)) {
            return -1;
        }
        self->has_length = true;
        self->length = parser->content_length;
    } else if (strcasecmp (name, "Transfer-Encoding") == 0) {
        self->is_encoded |= bytes != 7 || strncasecmp (value, "chunked", bytes) != 0;
    } else if (strcasecmp (name, "Expect") == 0) {
        self->expects = bytes == 12 && strncasecmp (value, "100-continue", bytes) == 0;
    }
    s_add (&self->headers, value, bytes);
    return 0;
}

static int s_on_chunk (http_parser *parser)
{
    http_reader_t *self = parser->data;
    self->left = parser->content_length;
    self->is_in_chunk = self->left > 0;
    return 0;
}

static int s_on_end (http_parser *parser)
{
    ((http_reader_t *) parser->data)->is_done = true;
    return 0;
}

static const http_parser_settings s_head_settings = {.on_url = s_on_url,
                                                     .on_header_field = s_on_name,
                                                     .on_header_value = s_on_value,
                                                     .on_message_complete = s_on_end};
static const http_parser_settings s_body_settings = {.on_chunk_header = s_on_chunk,
                                                     .on_message_complete = s_on_end};

static bool s_parse (http_reader_t *self, const http_parser_settings *settings, const char *text,
                     const char *end)
{
    const size_t bytes = (size_t) (end - text);
    return http_parser_execute (&self->parser, settings, text, bytes) == bytes &&
           HTTP_PARSER_ERRNO (&self->parser) == HPE_OK;
}

// Why one of these header lines breaks RFC 9112 (sections 2.2 and 5), or NULL.
static const char *s_check_lines (const char *line, const char *end)
{
    for (const char *first = line, *feed; (feed = s_find (line, end, '\n')) < end - 1;
         line = feed + 1) {
        const size_t name_bytes = s_token_bytes (line);
        if (line > first && (*line == ' ' || *line == '\t')) {
            return "a header continues on the next line; write each header on one line";
        }
        if (name_bytes == 0 || line[name_bytes] != ':') {
            return "a header name contains a space, a tab or another character that is not "
                   "allowed; write \"Name: value\" with nothing before the colon";
        }
        if (s_find (line, feed, '\r') < feed - 1) {
            return "a header value contains a carriage return; end each line with CR LF";
        }
        for (const char *at = line; at < feed - (feed[-1] == '\r'); at++) {
            if (((uint8_t) *at < ' ' && *at != '\t') || *at == 127) {
                return "a header value contains a control character";
            }
        }
    }
    return NULL;
}

// Returns a status, or 0. The library knows only some methods, so it is always shown the same one.
static int s_read_line (http_reader_t *self, const char *line, const char *feed)
{
    static const char method[] = "PUT";
    const size_t method_bytes = s_token_bytes (line);
    const char *end = feed - (feed > line && feed[-1] == '\r');
    // The library checks only the first letter of "HTTP", and takes a request without a version.
    if (method_bytes == 0 || line[method_bytes] != ' ' || end - line < 12 ||
        memcmp (end - 9, " HTTP/", 6) != 0 || s_find (line, end, '\r') < end) {
        return 400;
    }
    s_add (&self->line, line, method_bytes);
    http_parser_init (&self->parser, HTTP_REQUEST);
    self->parser.data = self;
    if (!s_parse (self, &s_head_settings, method, method + sizeof method - 1) ||
        !s_parse (self, &s_head_settings, line + method_bytes, feed + 1) ||
        self->line.bytes == method_bytes + 1) {
        return 400;
    }
    return self->parser.http_major == 1 ? 0 : 505;
}

int http_reader_head (http_reader_t *self, const uint8_t *data, size_t bytes)
{
    const char *text = (const char *) data, *end = text + bytes, *feed = s_find (text, end, '\n');
    const int status = s_read_line (self, text, feed);
    if (status != 0) {
        return status;
    }
    self->is_old = self->parser.http_minor == 0;
    self->is_later = self->parser.http_minor > 1;
    self->malformed = s_check_lines (feed + 1, end);
    if (!self->malformed &&
        (!s_parse (self, &s_head_settings, feed + 1, end) ||
         ((self->parser.flags & F_CHUNKED) && (self->has_length || self->is_old)))) {
        self->malformed = BAD_LENGTH;
        dt_buffer_clear (&self->headers); // The last name may have no value.
    }
    self->left = self->malformed ? 0 : self->length;
    self->expects = self->expects && !self->is_old; // [RFC 9110 10.1.1]
    self->closes = self->malformed || !http_should_keep_alive (&self->parser);
    return 0;
}

// The library skips the two bytes after a chunk unseen. In a chunk's size it reads bytes above 127 as the
// digit 0, and ignores whatever follows a space.
static bool s_is_plausible (const http_reader_t *self, const char *line, const char *feed)
{
    if (s_find (line, feed + 1, '\r') + 1 != feed) {
        return false;
    }
    if (self->is_in_chunk || (self->parser.flags & F_TRAILING)) {
        return *line == '\r' || (!self->is_in_chunk && line[s_token_bytes (line)] == ':');
    }
    while (*line && strchr ("0123456789abcdefABCDEF", *line)) {
        line++;
    }
    while (*line == ' ') {
        line++;
    }
    return *line == ';' || *line == '\r';
}

size_t http_reader_body (http_reader_t *self, const uint8_t *data, size_t bytes, dt_buffer_t *body)
{
    if (bytes == 0) {
        return 0;
    }
    const char *text = (const char *) data;
    const size_t most = self->left > 0 ? self->left : LINE_BYTES_MAX;
    const char *end = text + (bytes < most ? bytes : most);
    bool is_good = true;
    if (self->left > 0) {
        if (body) {
            dt_buffer_append (body, text, (size_t) (end - text));
        }
        self->left -= (size_t) (end - text);
    } else {
        const char *feed = s_find (text, end, '\n');
        if (feed == end && bytes < most) {
            return 0;
        }
        is_good = feed < end && s_is_plausible (self, text, feed);
        self->is_in_chunk = false;
        end = feed + is_good;
    }
    if (!is_good || !s_parse (self, &s_body_settings, text, end)) {
        self->malformed = "a chunk of the body is malformed";
        return 0;
    }
    return (size_t) (end - text);
}
