#include "dtkv/etcd/rpc/etcd_query.h"

#include <string.h>

#include "base/dt_url.h"

// Whether the escaped text from `at` to `end` spells `wanted`.
static bool s_spells (const char *at, const char *end, const char *wanted)
{
    dt_buffer_t text = {0};
    const bool spells = dt_url_decode (&text, at, (size_t) (end - at), '/') &&
                        text.bytes == strlen (wanted) &&
                        memcmp (text.data, wanted, text.bytes) == 0;
    dt_buffer_deinit (&text);
    return spells;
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
