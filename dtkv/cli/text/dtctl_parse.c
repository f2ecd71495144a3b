#include "dtkv/cli/text/dtctl_parse.h"

#include <string.h>

#include "base/dt_error.h"
#include "base/dt_quantity.h"

int dtctl_parse_number (const char *text, uint64_t max, uint64_t *number)
{
    uint64_t value;
    int rc = dt_quantity_digits (&text, max, &value);
    if (rc != 0 || *text) {
        return DT_ERR_INVALID;
    }
    *number = value;
    return 0;
}

int dtctl_parse_guard (const char **text, dt_bytes_t *path, uint64_t *token)
{
    const char *start = *text;
    for (const char *equals = start; (equals = strchr (equals, '=')); equals++) {
        const char *end = equals + 1;
        uint64_t number;
        if (equals > start && dt_quantity_digits (&end, UINT64_MAX, &number) == 0 &&
            (!*end || *end == ',')) {
            *path = dt_bytes (start, (size_t) (equals - start));
            *token = number;
            *text = end + (*end == ',');
            return 0;
        }
    }
    return DT_ERR_INVALID;
}
