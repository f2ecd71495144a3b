#include "transport/protocol/protocol_quota.h"

#include <inttypes.h>
#include <string.h>

enum { ESCAPE_BYTES = 3 };

static const char s_slash[] = "%2F";
static const char s_percent[] = "%25";

void protocol_quota_name_write (const uint8_t *path, size_t bytes, dt_buffer_t *name)
{
    if (bytes == 0) {
        dt_buffer_append (name, "/", 1);
    }
    for (size_t i = 0; i < bytes; i++) {
        switch (path[i]) {
        case '.':
            dt_buffer_append (name, "/", 1);
            break;
        case '/':
            dt_buffer_append (name, s_slash, ESCAPE_BYTES);
            break;
        case '%':
            dt_buffer_append (name, s_percent, ESCAPE_BYTES);
            break;
        default:
            dt_buffer_append (name, &path[i], 1);
        }
    }
}

// The byte at the name's begin, and how many bytes of the name it takes; 0: it is wrong.
static size_t s_read_byte (const uint8_t *name, size_t bytes, uint8_t *byte)
{
    *byte = *name;
    if (*name == '/') {
        *byte = '.';
        return 1;
    }
    if (*name != '%') {
        return *name == '.' ? 0 : 1;
    }
    if (bytes < ESCAPE_BYTES) {
        return 0;
    }
    bool slash = memcmp (name, s_slash, ESCAPE_BYTES) == 0;
    *byte = slash ? '/' : '%';
    return slash || memcmp (name, s_percent, ESCAPE_BYTES) == 0 ? ESCAPE_BYTES : 0;
}

bool protocol_quota_name_read (const uint8_t *name, size_t bytes, dt_buffer_t *path)
{
    const size_t start = path->bytes;
    if (bytes == 1 && *name == '/') {
        return true;
    }
    bool sound = bytes > 0;
    uint8_t last = '.'; // no name may be empty
    while (sound && bytes > 0) {
        uint8_t byte;
        size_t taken = s_read_byte (name, bytes, &byte);
        bool dot = taken == 1 && byte == '.';
        sound = taken > 0 && !(dot && last == '.');
        last = dot ? '.' : 0;
        dt_buffer_append (path, &byte, 1);
        name += taken;
        bytes -= taken;
    }
    if (!sound || last == '.') {
        path->bytes = start;
        return false;
    }
    return true;
}

void protocol_quota_write (const protocol_quota_t *self, dt_buffer_t *value)
{
    if (self->keys_max != PROTOCOL_QUOTA_NONE) {
        dt_buffer_printf (value, "keys %" PRIu64 "\n", self->keys_max);
    }
    if (self->bytes_max != PROTOCOL_QUOTA_NONE) {
        dt_buffer_printf (value, "bytes %" PRIu64 "\n", self->bytes_max);
    }
    if (self->disk_max != PROTOCOL_QUOTA_NONE) {
        dt_buffer_printf (value, "disk %" PRIu64 "\n", self->disk_max);
    }
    dt_buffer_printf (value, "warn %u\n", self->warn_percent);
}

// Read `word NUMBER` up to the end of its line. False: that is not what stands there.
static bool s_read_line (const uint8_t *line, size_t bytes, const char *word, uint64_t *number)
{
    size_t at = strlen (word);
    if (bytes < at + 2 || memcmp (line, word, at) != 0 || line[at] != ' ') {
        return false;
    }
    uint64_t value = 0;
    for (at++; at < bytes; at++) {
        unsigned digit = line[at] - (unsigned) '0';
        if (digit > 9 || __builtin_mul_overflow (value, 10, &value) ||
            __builtin_add_overflow (value, digit, &value)) {
            return false;
        }
    }
    *number = value;
    return true;
}

bool protocol_quota_read (const uint8_t *value, size_t bytes, protocol_quota_t *self)
{
    static const char *const words[] = {"keys", "bytes", "warn", "disk"};
    uint64_t numbers[] = {PROTOCOL_QUOTA_NONE, PROTOCOL_QUOTA_NONE, PROTOCOL_QUOTA_NONE,
                          PROTOCOL_QUOTA_NONE};
    if (bytes > PROTOCOL_QUOTA_TEXT_MAX) {
        return false;
    }
    while (bytes > 0) {
        const uint8_t *end = memchr (value, '\n', bytes);
        size_t line = end ? (size_t) (end - value) : bytes;
        size_t i = 0;
        while (i < 4 && (numbers[i] != PROTOCOL_QUOTA_NONE ||
                         !s_read_line (value, line, words[i], &numbers[i]))) {
            i++;
        }
        if (i == 4 || numbers[i] == PROTOCOL_QUOTA_NONE) {
            return false;
        }
        value += line + (end ? 1 : 0);
        bytes -= line + (end ? 1 : 0);
    }
    const uint64_t warn = numbers[2] == PROTOCOL_QUOTA_NONE ? PROTOCOL_QUOTA_WARN : numbers[2];
    if ((numbers[0] & numbers[1] & numbers[3]) == PROTOCOL_QUOTA_NONE || warn == 0 || warn > 100) {
        return false;
    }
    *self = (protocol_quota_t){numbers[0], numbers[1], (uint32_t) warn, numbers[3]};
    return true;
}

static bool s_is_near (uint64_t used, uint64_t most, uint32_t percent)
{
    return most != PROTOCOL_QUOTA_NONE && (__extension__ (unsigned __int128) used) * 100 >=
                                              (__extension__ (unsigned __int128) most) * percent;
}

bool protocol_quota_is_near (const protocol_quota_t *self, uint64_t keys, uint64_t bytes,
                             uint64_t disk)
{
    return s_is_near (keys, self->keys_max, self->warn_percent) ||
           s_is_near (disk, self->disk_max, self->warn_percent) ||
           s_is_near (bytes, self->bytes_max, self->warn_percent);
}
