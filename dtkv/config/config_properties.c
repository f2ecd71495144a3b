// .properties, as java.util.Properties reads them.

#include "dtkv/config/config_private.h"

#define BLANK " \t\f"

static void s_skip_blanks (config_reader_t *reader)
{
    do {
        config_reader_skip (reader, BLANK);
    } while (config_reader_take (reader, "\\\n"));
}

static int s_read_until (config_reader_t *reader, const char *ends, dt_buffer_t *out)
{
    int rc = 0;
    dt_buffer_clear (out);
    s_skip_blanks (reader);
    while (rc == 0 && !strchr (ends, *reader->at)) {
        if (*reader->at++ != '\\') {
            dt_buffer_append (out, reader->at - 1, 1);
        } else if (config_reader_take (reader, "\n")) {
            s_skip_blanks (reader);
        } else if (config_reader_take (reader, "u")) {
            rc = config_reader_unicode (reader, 4, true, out);
        } else if (*reader->at && !config_reader_escape (reader, "fnrt", out)) {
            dt_buffer_append (out, reader->at++, 1);
        }
    }
    return rc;
}

int config_properties_read (config_reader_t *reader)
{
    while (config_reader_next (reader, "#!")) {
        if (config_reader_take (reader, "\\\n")) {
            continue;
        }
        int rc = s_read_until (reader, BLANK "=:\n", &reader->name);
        s_skip_blanks (reader);
        reader->at += config_is_in (*reader->at, "=:");
        rc = rc ? rc : s_read_until (reader, "\n", &reader->text);
        if (rc != 0 || !config_reader_add_flat (reader, config_span (&reader->name), '.',
                                                CONFIG_TEXT, config_span (&reader->text))) {
            return DT_ERR_INVALID;
        }
    }
    return 0;
}

// The output is ASCII, so that it means the same as UTF-8 and as ISO 8859-1.
static void s_write_text (dt_buffer_t *out, config_span_t text, const char *special)
{
    for (bool is_first = true; text.bytes > 0; is_first = false) {
        char byte = *text.data;
        uint32_t code = config_take_character (&text);
        if (code >= 0x10000) {
            dt_buffer_printf (out, "\\u%04X\\u%04X", 0xD800 + ((code - 0x10000) >> 10),
                              0xDC00 + (code & 0x3FF));
        } else if (byte == '\n' || byte == '\t') {
            config_print (out, byte == '\n' ? "\\n" : "\\t");
        } else if (code < 0x20 || code >= 0x7F) {
            dt_buffer_printf (out, "\\u%04X", code);
        } else {
            dt_buffer_append (out, "\\", config_is_in (byte, special) || (is_first && byte == ' '));
            dt_buffer_append (out, &byte, 1);
        }
    }
}

static void s_write_entry (dt_buffer_t *out, config_span_t key, config_span_t text)
{
    s_write_text (out, key, "\\ =:#!");
    config_print (out, "=");
    s_write_text (out, text, "\\");
    config_print (out, "\n");
}

int config_properties_write (const config_value_t *document, dt_buffer_t *out,
                             config_error_t *error)
{
    return config_write_flat (&(config_flat_t){'.', false, s_write_entry}, document, out, error);
}
