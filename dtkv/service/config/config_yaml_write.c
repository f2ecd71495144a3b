// YAML in block style. Text is quoted unless both YAML 1.1 and 1.2 read it as the same text, or it was
// read without quotes and YAML 1.1 gives it a type.

#include <stdlib.h>

#include "base/dt_base64.h"
#include "base/dt_text.h"
#include "dtkv/service/config/config_private.h"

// A name of more than 1024 characters needs the `?` form, and an escape makes six of one byte.
#define SIMPLE_NAME_BYTES_MAX 160

#define WORDS                                                                                      \
    "y Y yes Yes YES n N no No NO on On ON off Off OFF true True TRUE false False FALSE null "     \
    "Null "                                                                                        \
    "NULL"

// It may also be true for a similar text, but only for one that is valid without quotes.
bool config_yaml_is_special (config_span_t text)
{
    const char *at = text.data + config_is_in (*text.data, "+-");
    const char *end = text.data + text.bytes;
    const size_t digits = strspn (at, CONFIG_DIGITS);
    if (text.bytes == 0 || (digits == 0 && !(at[0] == '.' && config_digit (at[1]) < 10))) {
        return text.bytes <= 5 && config_is_one_of (text, WORDS);
    }
    if (at[0] == '0' && config_is_in (at[1], "xb")) {
        at += 2 + strspn (at + 2, CONFIG_DIGITS "abcdefABCDEF_");
    } else if (digits == 4 && at[4] == '-' && strchr (at + 5, '-')) {
        at += strspn (at, CONFIG_DIGITS "-+:.TtZ ");
    } else {
        at += strspn (at, CONFIG_DIGITS "_:");
        at += *at == '.' ? 1 + strspn (at + 1, CONFIG_DIGITS "_") : 0;
        if (config_is_in (at[0], "eE") && config_is_in (at[1], "+-")) {
            at += 2 + strspn (at + 2, CONFIG_DIGITS);
        }
    }
    return at == end && text.bytes <= SIMPLE_NAME_BYTES_MAX && !config_is_in (end[-1], " :") &&
           !strstr (text.data, ": ");
}

static bool s_can_be_plain (config_span_t text)
{
    return text.bytes > 0 && !config_has_controls (text, "") &&
           !config_is_in (text.data[0], " -+.?:,[]{}#&*!|<=>'\"%@`~" CONFIG_DIGITS) &&
           !config_is_in (text.data[text.bytes - 1], " :") && !strstr (text.data, ": ") &&
           !strstr (text.data, " #") && (text.bytes > 5 || !config_is_one_of (text, WORDS));
}

static void s_write_text (config_span_t text, bool is_bare, dt_buffer_t *out)
{
    if (s_can_be_plain (text) || (is_bare && config_yaml_is_special (text))) {
        config_print (out, text.data);
    } else {
        config_quote (out, text);
    }
}

static bool s_can_be_block (config_span_t text)
{
    if (!strchr (text.data, '\n') || config_is_in (text.data[0], " \t\n") ||
        config_has_controls (text, "\n\t")) {
        return false;
    }
    const char *last = text.data + text.bytes - 1;
    return !config_is_in (*last == '\n' ? last[-1] : *last, " \t\n");
}

// Many short lines at a deep level would be mostly indentation, and far larger than in quotes.
static bool s_is_mostly_indentation (config_span_t text, int indent)
{
    size_t lines = 0;
    for (size_t i = 0; i < text.bytes; i++) {
        lines += text.data[i] == '\n';
    }
    return lines > 4 && lines * (size_t) indent > 6 * text.bytes;
}

static void s_write_block (config_span_t text, int indent, dt_buffer_t *out)
{
    config_print (out, text.data[text.bytes - 1] == '\n' ? "|" : "|-");
    for (size_t at = 0; at < text.bytes;) {
        size_t bytes = strcspn (text.data + at, "\n");
        dt_buffer_printf (out, "\n%*s", bytes ? indent : 0, "");
        dt_buffer_append (out, text.data + at, bytes);
        at += bytes + 1;
    }
}

static void s_write_leaf (const config_value_t *value, int indent, dt_buffer_t *out)
{
    if (config_value_is_container (value)) {
        config_print (out, value->type == CONFIG_MAP ? "{}" : "[]");
    } else if (value->type == CONFIG_NUMBER && !config_is_finite (value)) {
        dt_buffer_printf (out, "%s.%s", value->text[0] == '-' ? "-" : "",
                          value->text + value->bytes - 3);
    } else if (value->type == CONFIG_NUMBER && value->marks & PROTOCOL_MARK_BARE &&
               value->bytes < 20 && !value->text[strspn (value->text, CONFIG_DIGITS)]) {
        dt_buffer_printf (out, "0o%llo", strtoull (value->text, NULL, 10));
    } else if (value->type == CONFIG_NUMBER && value->marks & PROTOCOL_MARK_BARE &&
               strncmp (value->text + (*value->text == '-'), "0.", 2) == 0) {
        dt_buffer_printf (out, "%c%s", *value->text == '-' ? '-' : '+', strchr (value->text, '.'));
    } else if (value->type != CONFIG_TEXT) {
        config_print (out, value->text);
    } else if (config_is_binary (value) || !dt_utf8_is_valid (value->text, value->bytes)) {
        config_print (out, value->bytes > 0 ? "!!binary " : "!!binary \"\"");
        dt_base64_write (out, value->text, value->bytes);
    } else if (indent > 0 && s_can_be_block (config_text (value)) &&
               !s_is_mostly_indentation (config_text (value), indent)) {
        s_write_block (config_text (value), indent, out);
    } else {
        s_write_text (config_text (value), value->marks & PROTOCOL_MARK_BARE, out);
    }
    config_print (out, "\n");
}

static void s_write_name (const config_value_t *value, int indent, dt_buffer_t *out)
{
    bool is_long = value->name_bytes > SIMPLE_NAME_BYTES_MAX;
    config_print (out, is_long ? "? " : "");
    s_write_text (config_name (value), value->marks & PROTOCOL_MARK_BARE_NAME, out);
    if (is_long) {
        dt_buffer_printf (out, "\n%*s", indent, "");
    }
    if (value->count > 0) {
        dt_buffer_printf (out, ":\n%*s", indent + 2, "");
    } else {
        config_print (out, ": ");
    }
}

// The caller has indented the first line.
static int s_write (const config_value_t *value, int indent, dt_buffer_t *out,
                    config_error_t *error)
{
    if (value->type == CONFIG_DATETIME && value->text[2] == ':') {
        return CONFIG_REFUSE (error, value, "the yaml format cannot hold a time without a date");
    }
    if (value->count == 0) {
        s_write_leaf (value, indent, out);
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < value->count; i++) {
        dt_buffer_printf (out, "%*s", i ? indent : 0, "");
        if (value->type == CONFIG_MAP) {
            s_write_name (value->children[i], indent, out);
        } else {
            config_print (out, "- ");
        }
        rc = s_write (value->children[i], indent + 2, out, error);
    }
    return rc;
}

int config_yaml_write (const config_value_t *document, dt_buffer_t *out, config_error_t *error)
{
    if (!config_is_documents (document)) {
        return s_write (document, 0, out, error);
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < document->count; i++) {
        config_print (out, i > 0 ? "---\n" : "");
        rc = s_write (document->children[i], 0, out, error);
    }
    return rc;
}
