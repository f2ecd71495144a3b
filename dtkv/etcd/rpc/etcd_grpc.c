#include "dtkv/etcd/rpc/etcd_grpc.h"

#include <string.h>

void etcd_grpc_write_prefix (uint8_t prefix[ETCD_GRPC_PREFIX_BYTES], uint32_t bytes)
{
    prefix[0] = 0;
    prefix[1] = (uint8_t) (bytes >> 24);
    prefix[2] = (uint8_t) (bytes >> 16);
    prefix[3] = (uint8_t) (bytes >> 8);
    prefix[4] = (uint8_t) bytes;
}

uint32_t etcd_grpc_read_prefix (const uint8_t prefix[ETCD_GRPC_PREFIX_BYTES], bool *compressed)
{
    *compressed = prefix[0] != 0;
    return (uint32_t) prefix[1] << 24 | (uint32_t) prefix[2] << 16 | (uint32_t) prefix[3] << 8 |
           prefix[4];
}

// 0: it is no unit.
static int64_t s_unit_ns (char unit)
{
    static const char units[] = {'H', 'M', 'S', 'm', 'u', 'n'};
    static const int64_t ns[] = {3600000000000, 60000000000, 1000000000, 1000000, 1000, 1};
    const char *found = memchr (units, unit, sizeof units);
    return found ? ns[found - units] : 0;
}

int64_t etcd_grpc_timeout_ms (const char *text, size_t bytes)
{
    if (bytes < 2 || bytes > 9) { // at most 8 digits
        return -1;
    }
    int64_t number = 0;
    for (size_t i = 0; i + 1 < bytes; i++) {
        if (text[i] < '0' || text[i] > '9') {
            return -1;
        }
        number = number * 10 + (text[i] - '0');
    }
    int64_t unit_ns = s_unit_ns (text[bytes - 1]);
    if (unit_ns == 0) {
        return -1;
    }
    // 99999999 hours are more ns than fit.
    return unit_ns >= 1000000 ? number * (unit_ns / 1000000)
                              : (number * unit_ns + 999999) / 1000000;
}

void etcd_grpc_write_text (dt_buffer_t *out, const char *text)
{
    static const char digits[] = "0123456789ABCDEF";
    for (const char *at = text; *at; at++) {
        uint8_t byte = (uint8_t) *at;
        if (byte >= ' ' && byte <= '~' && byte != '%') {
            dt_buffer_append (out, at, 1);
        } else {
            dt_buffer_append (out, (char[]){'%', digits[byte >> 4], digits[byte & 15]}, 3);
        }
    }
}

bool etcd_grpc_is_type (const char *type, size_t bytes)
{
    static const char grpc[] = "application/grpc";
    size_t length = sizeof grpc - 1;
    return bytes >= length && memcmp (type, grpc, length) == 0 &&
           (bytes == length || type[length] == '+' || type[length] == ';');
}
