#include "dtkv/cli/files/dtctl_name.h"

#include <limits.h>
#include <string.h>

#include "dtkv/cli/text/dtctl_path.h"

static const char s_key[] = ".dtkey";
static const char s_part[] = ".dtpart";

enum { S_KEY_BYTES = sizeof s_key - 1, S_PART_BYTES = sizeof s_part - 1 };

static bool s_ends_with (const char *name, size_t bytes, const char *end, size_t end_bytes)
{
    return bytes > end_bytes && memcmp (name + bytes - end_bytes, end, end_bytes) == 0;
}

static bool s_is_part (const char *name, size_t bytes)
{
    return bytes == DTCTL_NAME_PART_BYTES + S_PART_BYTES &&
           s_ends_with (name, bytes, s_part, S_PART_BYTES);
}

bool dtctl_name_is_part (const char *name)
{
    return s_is_part (name, strlen (name));
}

// Append a segment with what no file name can have encoded.
static void s_escape (dt_buffer_t *out, const char *segment, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++) {
        const char *code = segment[i] == '/' ? "%2F" : segment[i] == 0 ? "%00" : "%25";
        bool plain = segment[i] != '/' && segment[i] != 0 && segment[i] != '%';
        dt_buffer_append (out, plain ? segment + i : code, plain ? 1 : 3);
    }
}

// The reverse. False, with nothing appended, if this is no such text. *escapes: how many it had.
static bool s_unescape (dt_buffer_t *out, const char *text, size_t bytes, size_t *escapes)
{
    size_t start = out->bytes;
    *escapes = 0;
    for (size_t i = 0; i < bytes; i++) {
        char byte = text[i];
        if (byte == '%') {
            const char *code = bytes - i >= 3 ? text + i + 1 : "";
            byte = strncmp (code, "2F", 2) == 0 ? '/' : strncmp (code, "25", 2) == 0 ? '%' : 0;
            if (byte == 0 && strncmp (code, "00", 2) != 0) {
                out->bytes = start;
                return false;
            }
            *escapes += 1;
            i += 2;
        } else if (byte == '.') {
            out->bytes = start;
            return false;
        }
        dt_buffer_append (out, &byte, 1);
    }
    return true;
}

// Does a name that ends with `.dtkey` stand for a key that has no other name? Its segment is in
// *segment then.
//
// A segment that is a file's name belongs to that file, unless that file's name, in turn, looks
// like a key's: so this looks further until a name or a segment says.
static bool s_is_key (const char *name, size_t bytes, dt_buffer_t *segment)
{
    dt_buffer_t next = {0};
    dt_buffer_t text = {0};
    bool known = false;
    bool is_key = false;
    dt_buffer_clear (segment);
    dt_buffer_append (&text, name, bytes);
    while (!known) {
        size_t escapes;
        bool is_link;
        name = (const char *) text.data;
        dt_buffer_clear (&next);
        if (!s_ends_with (name, text.bytes, s_key, S_KEY_BYTES) ||
            !s_unescape (&next, name, text.bytes - S_KEY_BYTES, &escapes) || escapes == 0) {
            known = true;
            continue;
        }
        if (segment->bytes == 0) {
            dt_buffer_append (segment, next.data, next.bytes);
        }
        dt_buffer_clear (&text);
        if (dtctl_path_decode (&text, next.data, next.bytes, &is_link) != 0 || is_link ||
            s_is_part ((char *) text.data, text.bytes)) {
            known = is_key = true;
        }
    }
    dt_buffer_deinit (&next);
    dt_buffer_deinit (&text);
    return is_key;
}

// Can a file have this name without being taken for something else?
static bool s_is_free (const char *name, size_t bytes, bool is_link)
{
    dt_buffer_t segment = {0};
    bool taken = bytes > NAME_MAX ||
                 (!is_link && (s_is_part (name, bytes) || s_is_key (name, bytes, &segment)));
    dt_buffer_deinit (&segment);
    return !taken;
}

void dtctl_name_write (dt_buffer_t *out, const void *segment, size_t bytes, bool link_allowed,
                       bool *is_link)
{
    size_t start = out->bytes;
    if (dtctl_path_decode (out, segment, bytes, is_link) == 0) {
        if ((!*is_link || link_allowed) &&
            s_is_free ((char *) out->data + start, out->bytes - start, *is_link)) {
            return;
        }
        out->bytes = start;
    }
    *is_link = false;
    dt_buffer_t text = {0};
    s_escape (&text, segment, bytes);
    size_t at = 0;
    for (; text.bytes - at > DTCTL_NAME_PART_BYTES; at += DTCTL_NAME_PART_BYTES) {
        dt_buffer_append (out, text.data + at, DTCTL_NAME_PART_BYTES);
        dt_buffer_append (out, s_part, S_PART_BYTES);
        dt_buffer_append (out, "/", 1);
    }
    dt_buffer_append (out, text.data + at, text.bytes - at);
    dt_buffer_append (out, s_key, S_KEY_BYTES);
    dt_buffer_deinit (&text);
}

// The last part of a longer name.
static bool s_read_last (dt_buffer_t *out, const char *parts, const char *name, size_t bytes)
{
    dt_buffer_t text = {0};
    size_t escapes;
    if (!s_ends_with (name, bytes, s_key, S_KEY_BYTES)) {
        return false;
    }
    dt_buffer_append (&text, parts, strlen (parts));
    dt_buffer_append (&text, name, bytes - S_KEY_BYTES);
    bool good = s_unescape (out, (char *) text.data, text.bytes, &escapes);
    dt_buffer_deinit (&text);
    return good;
}

bool dtctl_name_read (dt_buffer_t *out, const char *parts, const char *name, bool is_link)
{
    size_t bytes = strlen (name);
    if (*parts) {
        return !is_link && s_read_last (out, parts, name, bytes);
    }
    dt_buffer_t segment = {0};
    if (!is_link && s_is_key (name, bytes, &segment)) {
        dt_buffer_append (out, segment.data, segment.bytes);
    } else {
        dtctl_path_encode (out, name, bytes, is_link);
    }
    dt_buffer_deinit (&segment);
    return true;
}
