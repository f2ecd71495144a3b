#include "dtkv/cli/text/dtctl_path.h"

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "transport/protocol/protocol_name.h"

bool dtctl_path_has_slashes_only (const void *path, size_t bytes)
{
    return bytes > 0 && memchr (path, '/', bytes) && !memchr (path, '.', bytes);
}

void dtctl_path_trim (const char **path, size_t *bytes)
{
    const char *place = *path;
    if (*bytes > 0 && place[0] == '.' && (*bytes == 1 || place[1] != '.')) {
        ++*path;
        --*bytes;
    }
    place = *path;
    if (*bytes > 1 && place[*bytes - 1] == '.' && place[*bytes - 2] != '.') {
        --*bytes;
    }
}

static bool s_is_joint (char byte)
{
    return byte == '/' || byte == '.';
}

void dtctl_path_from_slashes (dt_buffer_t *out, const void *path, size_t bytes)
{
    const char *place = path;
    const char *end = place + bytes;
    size_t start = out->bytes;
    while (place < end) {
        const char *name = place;
        while (place < end && !s_is_joint (*place)) {
            place++;
        }
        dt_buffer_append (out, ".", place > name && out->bytes > start);
        dt_buffer_append (out, name, (size_t) (place - name));
        place += place < end;
    }
}

size_t dtctl_path_depth (const void *path, size_t bytes)
{
    const char *place = path;
    size_t depth = bytes > 0;
    for (size_t i = 0; i < bytes; i++) {
        depth += place[i] == '.';
    }
    return depth;
}

dtctl_path_state_t dtctl_path_check (const void *path, size_t bytes, uint64_t key_bytes_max,
                                     uint64_t depth_max)
{
    const char *place = path;
    if (bytes == 0 || (bytes == 1 && place[0] == '.')) {
        return DTCTL_PATH_OK;
    }
    for (size_t i = 0; i < bytes; i++) {
        if (place[i] == '.' && (i == 0 || i + 1 == bytes || place[i + 1] == '.')) {
            return DTCTL_PATH_EMPTY_SEGMENT;
        }
    }
    if (key_bytes_max && bytes > key_bytes_max) {
        return DTCTL_PATH_TOO_LONG;
    }
    if (depth_max && dtctl_path_depth (path, bytes) > depth_max) {
        return DTCTL_PATH_TOO_DEEP;
    }
    return DTCTL_PATH_OK;
}

bool dtctl_path_prefix_end (dt_buffer_t *out, const void *prefix, size_t bytes)
{
    const uint8_t *data = prefix;
    while (bytes > 0 && data[bytes - 1] == 0xff) {
        bytes--;
    }
    if (bytes == 0) {
        return false;
    }
    dt_buffer_append (out, data, bytes);
    out->data[out->bytes - 1]++;
    return true;
}

void dtctl_path_encode (dt_buffer_t *out, const void *name, size_t bytes, bool is_link)
{
    dt_assert (bytes > 0);
    protocol_name_escape (out, name, bytes);
    if (is_link) {
        dt_buffer_append (out, "%@", 2);
    }
}

static bool s_is_file_name (const uint8_t *name, size_t bytes)
{
    return (bytes > 2 || memcmp (name, "..", bytes) != 0) && !memchr (name, '/', bytes) &&
           !memchr (name, 0, bytes);
}

int dtctl_path_decode (dt_buffer_t *out, const void *segment, size_t bytes, bool *is_link)
{
    const char *place = segment;
    size_t start = out->bytes;
    bool link = bytes > 2 && memcmp (place + bytes - 2, "%@", 2) == 0;
    bytes -= link ? 2 : 0;
    (void) dt_buffer_reserve (out, bytes);
    protocol_name_unescape (out, segment, bytes);
    const uint8_t *name = out->data + start;
    size_t length = out->bytes - start;
    dt_buffer_t canonical = {0};
    protocol_name_escape (&canonical, name, length);
    bool is_canonical = canonical.bytes == bytes && memcmp (canonical.data, segment, bytes) == 0;
    dt_buffer_deinit (&canonical);
    if (!is_canonical || !s_is_file_name (name, length)) {
        out->bytes = start;
        return DT_ERR_INVALID;
    }
    *is_link = link;
    return 0;
}

// Append a path to an absolute one, taking back a part for every `..`. False if it climbed above
// the first `floor` bytes.
static bool s_walk (dt_buffer_t *path, const char *steps, size_t floor)
{
    bool inside = true;
    while (*steps) {
        size_t length = strcspn (steps, "/");
        if (length == 2 && memcmp (steps, "..", 2) == 0) {
            inside = inside && path->bytes > floor;
            while (path->bytes > 0 && path->data[--path->bytes] != '/') {
            }
        } else if (length > 0 && !(length == 1 && steps[0] == '.')) {
            dt_buffer_append (path, "/", 1);
            dt_buffer_append (path, steps, length);
        }
        steps += length;
        steps += strspn (steps, "/");
    }
    return inside;
}

void dtctl_path_link_target (dt_buffer_t *out, const char *root, const char *folder,
                             const char *target)
{
    dt_buffer_t absolute = {0};
    dt_buffer_append (&absolute, root, strlen (root));
    size_t floor = absolute.bytes;
    s_walk (&absolute, folder, floor);
    if (target[0] == '/' || s_walk (&absolute, target, floor)) {
        dt_buffer_append (out, target, strlen (target));
    } else {
        dt_buffer_append (out, absolute.bytes ? (char *) absolute.data : "/",
                          absolute.bytes ? absolute.bytes : 1);
    }
    dt_buffer_deinit (&absolute);
}
