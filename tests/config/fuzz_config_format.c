// Any bytes in every format: they are refused, or no round trip changes the document.

#include "dtkv/config/config_format.h"
#include "tests/config/documents.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    config_error_t error;
    for (config_format_t format = CONFIG_FORMAT_JSON; format <= CONFIG_FORMAT_ETCD; format++) {
        config_value_t *document = NULL;
        if (config_read (format, "f", data, bytes, &document, &error) == 0) {
            assert_round_trips (document);
            config_value_destroy (&document);
        }
    }
    return 0;
}
