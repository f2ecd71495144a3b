#include "dtkv/etcd/rpc/etcd_query.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

// Whether the escaped text from `at` to `end` spells `wanted`.
static bool s_spells (const char *at, const char *end, const char *wanted)
{
    for (; at < end && *wanted; wanted++) {
        long letter = (unsigned char) *at++;
        if (letter == '%' && end - at >= 2 && isxdigit ((unsigned char) at[0]) &&
            isxdigit ((unsigned char) at[1])) {
            letter = strtol ((const char[]){at[0], at[1], 0}, NULL, 16);
            at += 2;
        }
        if (letter != (unsigned char) *wanted) {
            return false;
        }
    }
    return at == end && !*wanted;
}

bool etcd_query_has (const char *query, const char *name, const char *value)
{
    while (*query) {
        const char *end = query + strcspn (query, "&");
        const char *equals = query + strcspn (query, "&=");
        if (s_spells (query, equals, name) &&
            (!value || s_spells (equals < end ? equals + 1 : end, end, value))) {
            return true;
        }
        query = *end ? end + 1 : end;
    }
    return false;
}
