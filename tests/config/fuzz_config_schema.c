// A YAML list of a schema and documents: each check ends with one of its three results.

#include "dtkv/service/config/config_schema.h"
#include "tests/config/documents.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    config_error_t error;
    config_value_t *list = NULL;
    if (config_read (CONFIG_FORMAT_YAML, "f", data, bytes, &list, &error) != 0) {
        return 0;
    }
    for (size_t i = 1; i < list->count && i < 4; i++) {
        int rc = config_schema_check (list->children[0], "s", list->children[i], &error);
        dt_assert (rc == 0 || rc == DT_ERR_INVALID || rc == DT_ERR_UNSUPPORTED);
    }
    config_value_destroy (&list);
    return 0;
}
