#include "dtkv/etcd/rpc/etcd_http_head.h"

#include <string.h>
#include <strings.h>

static bool s_is (etcd_http_text_t text, const char *wanted)
{
    return text.bytes == strlen (wanted) && strncasecmp (text.data, wanted, text.bytes) == 0;
}

// Whether a list like "keep-alive, Upgrade" has a word.
static bool s_has (etcd_http_text_t list, const char *word)
{
    const char *end = list.data + list.bytes;
    for (const char *at = list.data; at < end;) {
        size_t bytes = 0;
        while (at + bytes < end && at[bytes] != ',' && at[bytes] != ' ' && at[bytes] != '\t') {
            bytes++;
        }
        if (s_is ((etcd_http_text_t){at, bytes}, word)) {
            return true;
        }
        at += bytes + 1;
    }
    return false;
}

static etcd_http_text_t s_trim (const char *data, size_t bytes)
{
    while (bytes > 0 && (*data == ' ' || *data == '\t')) {
        data++;
        bytes--;
    }
    while (bytes > 0 && (data[bytes - 1] == ' ' || data[bytes - 1] == '\t')) {
        bytes--;
    }
    return (etcd_http_text_t){data, bytes};
}

static bool s_read_length (etcd_http_text_t text, uint64_t *length)
{
    *length = 0;
    for (size_t i = 0; i < text.bytes; i++) {
        if (text.data[i] < '0' || text.data[i] > '9') {
            return false;
        }
        *length = *length * 10 + (uint64_t) (text.data[i] - '0');
    }
    return text.bytes > 0 && text.bytes < 19;
}

size_t etcd_http_head_find (const void *data, size_t bytes)
{
    const char *found = memmem (data, bytes, "\r\n\r\n", 4);
    return found ? (size_t) (found - (const char *) data) + 4 : 0;
}

static int s_read_request_line (etcd_http_head_t *self, const char *line, size_t bytes)
{
    const char *verb_end = memchr (line, ' ', bytes);
    const char *path_end = memrchr (line, ' ', bytes);
    if (!verb_end || verb_end == line || path_end <= verb_end + 1) {
        return 400;
    }
    etcd_http_text_t version = {path_end + 1, (size_t) (line + bytes - path_end) - 1};
    self->old = s_is (version, "HTTP/1.0");
    self->closes = self->old;
    if (!self->old && !s_is (version, "HTTP/1.1")) {
        return version.bytes > 5 && strncmp (version.data, "HTTP/", 5) == 0 ? 505 : 400;
    }
    self->verb = (etcd_http_text_t){line, (size_t) (verb_end - line)};
    const char *path = verb_end + 1;
    size_t length = (size_t) (path_end - path);
    const char *query = memchr (path, '?', length);
    self->path = (etcd_http_text_t){path, query ? (size_t) (query - path) : length};
    return 0;
}

typedef struct {
    bool has_length;
} s_seen_t;

static int s_read_field (etcd_http_head_t *self, etcd_http_text_t name, etcd_http_text_t value,
                         s_seen_t *seen)
{
    if (s_is (name, "content-length")) {
        uint64_t length = 0;
        if (!s_read_length (value, &length) || (seen->has_length && length != self->length)) {
            return 400;
        }
        seen->has_length = true;
        self->length = length;
    } else if (s_is (name, "transfer-encoding")) {
        self->chunked = s_is (value, "chunked");
        return self->chunked ? 0 : 501;
    } else if (s_is (name, "connection")) {
        self->closes = s_has (value, "close") || (self->closes && !s_has (value, "keep-alive"));
    } else if (s_is (name, "expect")) {
        self->waits = s_is (value, "100-continue");
        return self->waits ? 0 : 417;
    } else if (s_is (name, "authorization")) {
        self->token = value;
    } else if (s_is (name, "grpc-timeout")) {
        self->limit = value;
    } else if (s_is (name, "origin")) {
        self->of_page = true;
    }
    return 0;
}

int etcd_http_head_read (etcd_http_head_t *self, const char *data, size_t bytes)
{
    *self = (etcd_http_head_t){0};
    s_seen_t seen = {0};
    const char *end = data + bytes - 2; // an empty line is the last
    const char *line_end = memmem (data, bytes, "\r\n", 2);
    int status = s_read_request_line (self, data, (size_t) (line_end - data));
    for (const char *line = line_end + 2; status == 0 && line < end; line = line_end + 2) {
        line_end = memmem (line, (size_t) (data + bytes - line), "\r\n", 2);
        const char *colon = memchr (line, ':', (size_t) (line_end - line));
        // A blank before the colon, or a line that goes on, is read differently by different servers.
        if (!colon || colon == line || colon[-1] == ' ' || colon[-1] == '\t' || *line == ' ' ||
            *line == '\t') {
            return 400;
        }
        status = s_read_field (self, (etcd_http_text_t){line, (size_t) (colon - line)},
                               s_trim (colon + 1, (size_t) (line_end - colon) - 1), &seen);
    }
    return status ? status : self->chunked && (seen.has_length || self->old) ? 400 : 0;
}

bool etcd_http_chunk_read (const char *line, size_t bytes, uint64_t *size)
{
    const char *options = memchr (line, ';', bytes);
    etcd_http_text_t text = s_trim (line, options ? (size_t) (options - line) : bytes);
    *size = 0;
    for (size_t i = 0; i < text.bytes; i++) {
        char low = (char) (text.data[i] | 0x20);
        bool digit = text.data[i] >= '0' && text.data[i] <= '9';
        if (!digit && (low < 'a' || low > 'f')) {
            return false;
        }
        *size = *size << 4 | (uint64_t) (digit ? text.data[i] - '0' : low - 'a' + 10);
    }
    return text.bytes > 0 && text.bytes < 16;
}
