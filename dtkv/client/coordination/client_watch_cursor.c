#include "dtkv/client/coordination/client_watch_cursor.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"

enum { GROUP_DIGITS_MAX = 10, INDEX_DIGITS_MAX = 19, CLUSTER_DIGITS_MAX = 16 };

static const char S_DIGITS[] = "0123456789";
static const char S_HEX[] = "0123456789ABCDEF";

static int s_compare (dt_bytes_t one, dt_bytes_t other)
{
    const size_t common = one.bytes < other.bytes ? one.bytes : other.bytes;
    const int order = common ? memcmp (one.data, other.data, common) : 0;
    return order ? order : (one.bytes > other.bytes) - (one.bytes < other.bytes);
}

void client_parts_deinit (client_parts_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free ((void *) self->items[i].path.data);
    }
    free (self->items);
    *self = (client_parts_t){0};
}

// How many parts come before a path.
static size_t s_before (const client_parts_t *self, dt_bytes_t path)
{
    size_t low = 0;
    for (size_t high = self->count; low < high;) {
        const size_t middle = low + (high - low) / 2;
        if (s_compare (self->items[middle].path, path) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

client_part_t *client_parts_find (const client_parts_t *self, dt_bytes_t path)
{
    const size_t at = s_before (self, path);
    return at < self->count && s_compare (self->items[at].path, path) == 0 ? &self->items[at]
                                                                           : NULL;
}

void client_parts_set (client_parts_t *self, client_part_t part)
{
    client_part_t *old = client_parts_find (self, part.path);
    if (old) {
        *old = (client_part_t){old->path, part.group, part.index};
        return;
    }
    const size_t at = s_before (self, part.path);
    if ((self->count & (self->count - 1)) == 0) { // Some allocators copy at each call.
        self->items = dt_realloc (self->items, (2 * self->count + 1) * sizeof *self->items);
    }
    memmove (self->items + at + 1, self->items + at, (self->count++ - at) * sizeof *self->items);
    part.path.data = part.path.bytes ? dt_memdup (part.path.data, part.path.bytes) : NULL;
    self->items[at] = part;
}

void client_parts_remove (client_parts_t *self, dt_bytes_t path)
{
    client_part_t *part = client_parts_find (self, path);
    if (part) {
        free ((void *) part->path.data);
        memmove (part, part + 1, (size_t) (self->items + --self->count - part) * sizeof *part);
    }
}

// --- text ----------------------------------------------------------------------------------------

static bool s_is_plain (uint8_t byte)
{
    const uint8_t lower = byte | 0x20;
    return (lower >= 'a' && lower <= 'z') || (byte >= '0' && byte <= '9') || byte == '_' ||
           byte == '.' || byte == '-';
}

static bool s_read_number (const char **text, size_t digits_max, uint64_t *number)
{
    const size_t digits = strspn (*text, S_DIGITS);
    *number = strtoull (*text, NULL, 10);
    *text += digits;
    return digits > 0 && digits <= digits_max;
}

// Append a relative path. False: it is empty.
static bool s_read_path (const char **text, dt_buffer_t *path)
{
    const size_t before = path->bytes;
    for (const char *at = *text;; *text = at) {
        uint8_t byte = (uint8_t) *at;
        if (byte == '=' && strspn (at + 1, S_HEX) >= 2) {
            byte =
                (uint8_t) ((strchr (S_HEX, at[1]) - S_HEX) << 4 | (strchr (S_HEX, at[2]) - S_HEX));
            at += 3;
        } else if (s_is_plain (byte)) {
            at++;
        } else {
            return path->bytes > before;
        }
        dt_buffer_append (path, &byte, 1);
    }
}

static bool s_read_entry (client_parts_t *self, dt_bytes_t top, const char **text)
{
    const bool is_index = self->count == 0 && (*text)[strspn (*text, S_DIGITS)] == 0;
    uint64_t group = 0;
    uint64_t index;
    if (!is_index && !(s_read_number (text, GROUP_DIGITS_MAX, &group) && *(*text)++ == '.')) {
        return false;
    }
    bool is_valid = s_read_number (text, INDEX_DIGITS_MAX, &index) && group <= UINT32_MAX &&
                    (self->count == 0 || **text == ':');
    if (self->count == 0) {
        client_parts_set (self, (client_part_t){top, (uint32_t) group, index});
    }
    dt_buffer_t path = {0};
    while (is_valid && **text == ':') {
        ++*text;
        dt_buffer_clear (&path);
        dt_buffer_append (&path, top.data, top.bytes);
        dt_buffer_append (&path, ".", top.bytes > 0);
        is_valid = s_read_path (text, &path) &&
                   !client_parts_find (self, dt_bytes (path.data, path.bytes));
        client_parts_set (
            self, (client_part_t){dt_bytes (path.data, path.bytes), (uint32_t) group, index});
    }
    dt_buffer_deinit (&path);
    return is_valid;
}

bool client_cursor_read (client_parts_t *self, dt_bytes_t top, const char *cursor)
{
    while (s_read_entry (self, top, &cursor)) {
        const size_t digits = *cursor == '@' ? strspn (cursor + 1, "0123456789abcdef") : 0;
        if (digits > 0 && digits <= CLUSTER_DIGITS_MAX && cursor[1 + digits] == 0) {
            self->cluster = strtoull (cursor + 1, NULL, 16);
            return true;
        }
        if (*cursor == 0) {
            return true;
        }
        if (*cursor++ != ',') {
            break;
        }
    }
    client_parts_deinit (self);
    return false;
}

static bool s_share_entry (const client_part_t *one, const client_part_t *other)
{
    return one->group == other->group && one->index == other->index;
}

static int s_by_entry (const void *first, const void *second)
{
    const client_part_t *one = first;
    const client_part_t *other = second;
    if (s_share_entry (one, other)) {
        return s_compare (one->path, other->path);
    }
    return (one->group != other->group ? one->group < other->group : one->index < other->index) ? -1
                                                                                                : 1;
}

static void s_write_path (dt_bytes_t top, dt_bytes_t path, dt_buffer_t *out)
{
    dt_buffer_append (out, ":", 1);
    for (size_t i = top.bytes + (top.bytes > 0); i < path.bytes; i++) {
        const uint8_t byte = ((const uint8_t *) path.data)[i];
        if (s_is_plain (byte)) {
            dt_buffer_append (out, &byte, 1);
        } else {
            dt_buffer_printf (out, "=%02X", byte);
        }
    }
}

void client_cursor_write (client_part_t *parts, size_t count, dt_buffer_t *out)
{
    qsort (parts + 1, count - 1, sizeof *parts, s_by_entry);
    dt_buffer_printf (out, "%" PRIu32 ".%" PRIu64, parts->group, parts->index);
    for (const client_part_t *part = parts + 1; part < parts + count; part++) {
        if (s_share_entry (part, parts)) {
            s_write_path (parts->path, part->path, out);
        }
    }
    for (const client_part_t *part = parts + 1; part < parts + count; part++) {
        if (s_share_entry (part, parts)) {
            continue;
        }
        if (!s_share_entry (part, part - 1)) {
            dt_buffer_printf (out, ",%" PRIu32 ".%" PRIu64, part->group, part->index);
        }
        s_write_path (parts->path, part->path, out);
    }
}

void client_cursor_write_cluster (uint64_t cluster, dt_buffer_t *out)
{
    if (cluster != 0) {
        dt_buffer_printf (out, "@%" PRIx64, cluster);
    }
}
