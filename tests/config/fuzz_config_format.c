// Any bytes in every format: they are refused, or no round trip changes the document.

#include "dtkv/service/config/config_format.h"
#include "tests/config/documents.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    config_error_t error;
    for (config_format_t format = CONFIG_FORMAT_JSON; format <= CONFIG_FORMAT_ETCD; format++) {
        config_value_t *document = NULL;
        if (config_read (format, "f", data, bytes, &document, &error) == 0) {
            survives_format (document, format);
            assert_round_trips (document);
            config_value_destroy (&document);
        }
        const config_limits_t limits = {.values_max = 100000, .expansion_mib_max = 1};
        dt_buffer_t notes = {0};
        const config_options_t options = {
            .profiles = "a,prod", .expands = format == CONFIG_FORMAT_ENV, .notes = &notes};
        if (config_load (&limits, &options, format, "f", data, bytes, &document, &error) == 0) {
            assert_round_trips (document);
            config_value_destroy (&document);
        }
        dt_buffer_deinit (&notes);
    }
    return 0;
}
