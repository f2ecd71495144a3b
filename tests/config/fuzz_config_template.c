// Any bytes as a template: it is rendered, or it fails without output.

#include "dtkv/service/config/config_template.h"
#include "tests/config/documents.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    config_error_t error;
    config_template_t *parsed = NULL;
    if (config_template_new ("t", data, bytes, &parsed, &error) != 0) {
        return 0;
    }
    if (config_template_has_expressions (parsed)) { // They may run for ever.
        config_template_destroy (&parsed);
        return 0;
    }
    config_value_t *document = document_of (
        "{t: <&>, n: ~, f: 'false', e: {}, l: [1, 2], m: {a.b: {p: 1}, c: {p: 2}}, o: {'': x}}");
    dt_buffer_t out = {0};
    int rc = config_template_render (parsed, document, &out, &error);
    dt_assert (rc == 0 || out.bytes == 0);
    dt_buffer_deinit (&out);
    config_value_destroy (&document);
    config_template_destroy (&parsed);
    return 0;
}
