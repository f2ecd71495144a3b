// Writes JSON [RFC 8259].

#include "dtkv/service/config/config_private.h"

// `step` is the indentation of each level. With 0, there is no white space.
static int s_write (const config_value_t *value, int indent, int step, dt_buffer_t *out,
                    config_error_t *error)
{
    if (value->type == CONFIG_NUMBER && !config_is_finite (value)) {
        return CONFIG_REFUSE (error, value, "the json format cannot hold the number %s",
                              value->text);
    }
    if (value->type == CONFIG_TEXT || value->type == CONFIG_DATETIME) {
        config_quote (out, config_text (value));
        return 0;
    }
    if (!config_value_is_container (value)) {
        config_print (out, value->text);
        return 0;
    }
    bool is_map = value->type == CONFIG_MAP;
    int rc = 0;
    config_print (out, is_map ? "{" : "[");
    for (size_t i = 0; rc == 0 && i < value->count; i++) {
        dt_buffer_printf (out, "%s%s%*s", i ? "," : "", step ? "\n" : "", indent + step, "");
        if (is_map) {
            config_quote (out, config_name (value->children[i]));
            config_print (out, step ? ": " : ":");
        }
        rc = s_write (value->children[i], indent + step, step, out, error);
    }
    if (value->count > 0 && step) {
        dt_buffer_printf (out, "\n%*s", indent, "");
    }
    config_print (out, is_map ? "}" : "]");
    return rc;
}

int config_json_write (const config_value_t *document, dt_buffer_t *out, config_error_t *error)
{
    int rc = s_write (document, 0, 2, out, error);
    config_print (out, "\n");
    return rc;
}

int config_json_write_line (const config_value_t *document, dt_buffer_t *out, config_error_t *error)
{
    return s_write (document, 0, 0, out, error);
}
