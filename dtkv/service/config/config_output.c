#include "dtkv/service/config/config_output.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_error.h"
#include "dtkv/service/config/config_private.h"

static bool s_is_json (config_format_t format)
{
    return format == CONFIG_FORMAT_JSON || format == CONFIG_FORMAT_JSONC;
}

// The characters that are syntax at any place in a value.
static const char *s_specials (config_format_t format)
{
    return s_is_json (format)                                             ? "\"\\"
           : format == CONFIG_FORMAT_YAML || format == CONFIG_FORMAT_TOML ? "\"\\'\n"
                                                                          : "\"\\'\n;#";
}

static const char *s_advice (config_format_t format)
{
    return s_is_json (format) || format == CONFIG_FORMAT_YAML || format == CONFIG_FORMAT_TOML
               ? "write values as {{ NAME | tojson }}, without quotes around the tag"
               : "put quotes around the tag, or escape the value with tojson, @sh or gsub";
}

bool config_output_is_risky (config_format_t format, const char *text, size_t bytes)
{
    const bool is_yaml = format == CONFIG_FORMAT_YAML;
    bool is_risky = is_yaml && bytes > 0 && config_is_in (*text, "*&!|>#@%`[{");
    for (size_t i = 0; format != CONFIG_FORMAT_NONE && !is_risky && i < bytes; i++) {
        const bool ends_word = i + 1 == bytes || text[i + 1] == ' ';
        is_risky = config_is_in (text[i], s_specials (format)) ||
                   (is_yaml && text[i] == ':' && ends_word) ||
                   (is_yaml && text[i] == '#' && i > 0 && text[i - 1] == ' ');
    }
    return is_risky;
}

// Append all names and scalars, each followed by a zero.
static void s_gather (const config_value_t *value, dt_buffer_t *out)
{
    if (value->name) {
        dt_buffer_append (out, value->name, value->name_bytes + 1);
    }
    dt_buffer_append (out, value->text, value->bytes);
    dt_buffer_append (out, "", 1);
    for (size_t i = 0; i < value->count; i++) {
        s_gather (value->children[i], out);
    }
}

// A stored piece of JSON, such as ["a", "b"] or "a", is meant to be syntax.
static bool s_is_fragment (const config_printed_t *printed)
{
    dt_buffer_t list = {0};
    config_value_t *parsed = NULL;
    config_error_t error;
    config_print (&list, "[");
    dt_buffer_append (&list, printed->text, printed->bytes);
    config_print (&list, "]");
    const int rc = config_read (CONFIG_FORMAT_JSON, NULL, list.data, list.bytes, &parsed, &error);
    config_value_destroy (&parsed);
    dt_buffer_deinit (&list);
    return rc == 0;
}

// The first of the values that a document does not have, or NULL.
static const config_printed_t *s_find_changed (const config_value_t *document,
                                               const config_printed_t *printed, size_t count)
{
    dt_buffer_t all = {0};
    s_gather (document, &all);
    const uint8_t *last = all.data; // Each value usually follows the one before.
    const config_printed_t *changed = NULL;
    for (const config_printed_t *each = printed; !changed && each < printed + count; each++) {
        // A line end after a value, as a file leaves it, may be taken for the end of the line.
        const size_t bytes = each->bytes - (each->text[each->bytes - 1] == '\n');
        const uint8_t *found =
            memmem (last, (size_t) (all.data + all.bytes - last), each->text, bytes);
        found = found ? found : memmem (all.data, all.bytes, each->text, bytes);
        last = found ? found : last;
        changed = found || s_is_fragment (each) ? NULL : each;
    }
    dt_buffer_deinit (&all);
    return changed;
}

int config_output_check (config_format_t format, const char *text, size_t bytes,
                         const config_printed_t *printed, size_t count, config_error_t *error)
{
    // Programs accept files that the readers here do not, such as YAML with its own tags.
    if (count == 0 && !s_is_json (format)) {
        return 0;
    }
    const char *name = s_is_json (format)             ? "JSON"
                       : format == CONFIG_FORMAT_YAML ? "YAML"
                       : format == CONFIG_FORMAT_TOML ? "TOML"
                                                      : config_format_name (format);
    config_value_t *document = NULL;
    config_error_t flaw;
    if (config_read (format, NULL, text, bytes, &document, &flaw) != 0) {
        error->line = 0;
        (void) snprintf (error->text, sizeof error->text,
                         "line %" PRIu32 " of the output is not valid %s; %s", flaw.line, name,
                         s_advice (format));
        return DT_ERR_INVALID;
    }
    const config_printed_t *changed = s_find_changed (document, printed, count);
    config_value_destroy (&document);
    if (changed) {
        error->line = changed->line;
        (void) snprintf (error->text, sizeof error->text,
                         "a reader of %s would not get this value as it is stored; %s", name,
                         s_advice (format));
    }
    return changed ? DT_ERR_INVALID : 0;
}
