// Paths from names, and names from paths.

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_path.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/wire/client_body.h"
#include "transport/protocol/protocol_name.h"

// Copy bytes and a 0 to *place, and move it past them.
static dt_bytes_t s_store (char **place, const void *data, size_t bytes)
{
    char *copy = *place;
    if (bytes > 0) {
        memcpy (copy, data, bytes);
    }
    copy[bytes] = 0;
    *place += bytes + 1;
    return dt_bytes (copy, bytes);
}

// One block holds the struct, the array of names, the path, and the names' bytes. With their zeros,
// the names are never longer than the path with its zero.
static int s_new (const uint8_t *path, size_t bytes, dt_path_t **path_p)
{
    size_t count = bytes > 0;
    for (size_t i = 0; i < bytes; i++) {
        if (path[i] == '.' && (i == 0 || i + 1 == bytes || path[i + 1] == '.')) {
            return client_refuse (DT_INVALID, "a path must consist of names joined by single dots");
        }
        count += path[i] == '.';
    }
    dt_path_t *self = dt_malloc (sizeof *self + count * sizeof (dt_bytes_t) + 2 * (bytes + 1));
    dt_bytes_t *names = (dt_bytes_t *) (self + 1);
    char *place = (char *) (names + count);
    *self = (dt_path_t){s_store (&place, path, bytes), count, names};
    dt_buffer_t name = {0};
    for (size_t start = 0; start < bytes;) {
        const uint8_t *dot = memchr (path + start, '.', bytes - start);
        const size_t end = dot ? (size_t) (dot - path) : bytes;
        dt_buffer_clear (&name);
        protocol_name_unescape (&name, path + start, end - start);
        *names++ = s_store (&place, name.data, name.bytes);
        start = end + 1;
    }
    dt_buffer_deinit (&name);
    *path_p = self;
    return 0;
}

int dt_path_join (dt_bytes_t parent, const dt_bytes_t *names, size_t count, dt_path_t **path_p)
{
    if (!path_p) {
        return client_refuse (DT_INVALID, "path_p is NULL");
    }
    *path_p = NULL;
    bool is_valid = client_bytes_valid (parent) && (names || count == 0);
    for (size_t i = 0; is_valid && i < count; i++) {
        is_valid = client_bytes_valid (names[i]);
    }
    if (!is_valid) {
        return client_refuse (DT_INVALID, CLIENT_NO_BYTES);
    }
    dt_buffer_t path = {0};
    dt_buffer_append (&path, parent.data, parent.bytes);
    for (size_t i = 0; i < count; i++) {
        dt_buffer_append (&path, ".", path.bytes > 0);
        protocol_name_escape (&path, names[i].data, names[i].bytes);
    }
    int rc = s_new (path.data, path.bytes, path_p);
    dt_buffer_deinit (&path);
    return rc;
}

int dt_path_split (dt_bytes_t path, dt_path_t **path_p)
{
    return dt_path_join (path, NULL, 0, path_p);
}

void dt_path_free (dt_path_t **path_p)
{
    if (path_p) {
        free (*path_p);
        *path_p = NULL;
    }
}
