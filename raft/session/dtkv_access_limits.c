#include "raft/session/dtkv_access_limits.h"

#include <inttypes.h>
#include <string.h>

// 0 if the text is not a number from 1 to DTKV_ACCESS_LIMIT_MAX.
static uint64_t s_number (const uint8_t *at, const uint8_t *end)
{
    uint64_t number = 0;
    for (; at < end; at++) {
        if (*at < '0' || *at > '9' || number > DTKV_ACCESS_LIMIT_MAX) {
            return 0;
        }
        number = number * 10 + (uint64_t) (*at - '0');
    }
    return number <= DTKV_ACCESS_LIMIT_MAX ? number : 0;
}

static const char *s_read_line (protocol_own_limits_t *limits, const uint8_t *line, size_t bytes)
{
    const uint8_t *space = memchr (line, ' ', bytes);
    const protocol_pool_t pool = protocol_pool_find (line, space ? (size_t) (space - line) : bytes);
    if (pool >= PROTOCOL_POOLS_LIMITED) {
        return "a line must begin with " PROTOCOL_POOLS_LIMITED_TEXT;
    }
    if (limits->values[pool] != 0) {
        return "this limit is already set in an earlier line";
    }
    _Static_assert (PROTOCOL_POOL_WORK_MS == PROTOCOL_POOLS_LIMITED - 1, "it is written last");
    if (limits->values[PROTOCOL_POOL_WORK_MS] != 0) {
        return "work-ms must be in the last line";
    }
    limits->values[pool] = space ? s_number (space + 1, line + bytes) : 0;
    return limits->values[pool] ? NULL : "a limit must be a whole number from 1 to 2^50";
}

const char *dtkv_access_limits_read (protocol_own_limits_t *limits, msgpack_slice_t text,
                                     uint32_t *line)
{
    *limits = (protocol_own_limits_t){0};
    *line = 0;
    const char *why = NULL;
    for (size_t at = 0; at < text.bytes && !why;) {
        const uint8_t *end = memchr (text.data + at, '\n', text.bytes - at);
        const size_t bytes = end ? (size_t) (end - text.data) - at : text.bytes - at;
        ++*line;
        why = bytes > 0 ? s_read_line (limits, text.data + at, bytes) : NULL;
        at += bytes + 1;
    }
    return why;
}

void dtkv_access_limits_write (const protocol_own_limits_t *limits, dt_buffer_t *out)
{
    for (protocol_pool_t pool = 0; pool < PROTOCOL_POOLS_LIMITED; pool++) {
        if (limits->values[pool] != 0) {
            dt_buffer_printf (out, "%s %" PRIu64 "\n", protocol_pool_name (pool),
                              limits->values[pool]);
        }
    }
}
