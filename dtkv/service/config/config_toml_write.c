// TOML 1.0. Maps and lists of maps get headers; everything else is written inline.

#include "dtkv/service/config/config_order.h"
#include "dtkv/service/config/config_private.h"

static void s_write_name (const config_value_t *value, dt_buffer_t *out)
{
    if (value->name_bytes > 0 && strspn (value->name, CONFIG_WORD) == value->name_bytes) {
        config_print (out, value->name);
    } else {
        config_quote (out, config_name (value));
    }
}

static void s_write_inline (const config_value_t *value, dt_buffer_t *out)
{
    if (value->parent->type == CONFIG_MAP) {
        s_write_name (value, out);
        config_print (out, " = ");
    }
    if (config_value_is_container (value)) {
        config_print (out, value->type == CONFIG_MAP ? "{" : "[");
        for (size_t i = 0; i < value->count; i++) {
            config_print (out, i ? ", " : "");
            s_write_inline (value->children[i], out);
        }
        config_print (out, value->type == CONFIG_MAP ? "}" : "]");
    } else if (value->type == CONFIG_TEXT) {
        config_quote (out, config_text (value));
    } else {
        config_print (out, value->text);
    }
}

static bool s_has_header (const config_value_t *value)
{
    for (size_t i = 0; value->type == CONFIG_LIST && i < value->count; i++) {
        if (value->children[i]->type != CONFIG_MAP) {
            return false;
        }
    }
    return value->type == CONFIG_MAP || value->count > 0;
}

static void s_write_table (const config_value_t *table, dt_buffer_t *path, dt_buffer_t *out)
{
    // Headers come last. So where the order counts, all that precedes an inline value is inline too.
    size_t first = config_order_is_kept (table) ? table->count : 0;
    while (first > 0 && s_has_header (table->children[first - 1])) {
        first--;
    }
    for (size_t i = 0; i < table->count; i++) {
        if (i < first || !s_has_header (table->children[i])) {
            s_write_inline (table->children[i], out);
            config_print (out, "\n");
        }
    }
    size_t start = path->bytes;
    for (size_t i = first; i < table->count; i++) {
        const config_value_t *child = table->children[i];
        if (!s_has_header (child)) {
            continue;
        }
        bool is_list = child->type == CONFIG_LIST;
        config_print (path, start ? "." : "");
        s_write_name (child, path);
        for (size_t k = 0; k < (is_list ? child->count : 1); k++) {
            config_print (out, out->bytes ? "\n" : "");
            dt_buffer_printf (out, is_list ? "[[%.*s]]\n" : "[%.*s]\n", (int) path->bytes,
                              config_span (path).data);
            s_write_table (is_list ? child->children[k] : child, path, out);
        }
        path->bytes = start;
    }
}

int config_toml_write (const config_value_t *document, dt_buffer_t *out, config_error_t *error)
{
    (void) error;
    dt_buffer_t path = {0};
    s_write_table (document, &path, out);
    dt_buffer_deinit (&path);
    return 0;
}
