// .properties, as java.util.Properties reads them, with Spring's lists and documents.

#include "base/dt_hash.h"
#include "dtkv/service/config/config_private.h"

#define BLANK " \t\f"

// `#---` is a comment for Java, so it separates documents only in a file with such a property.
#define ACTIVATION "spring.config.activate.on"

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

// Read up to the end of the file or, with `has_documents`, up to the line break after `#---`.
static int s_read_document (config_reader_t *reader, bool has_documents)
{
    while (config_reader_next (reader, "")) {
        if (config_is_in (*reader->at, "#!")) {
            const char *line = reader->at;
            reader->at += strcspn (line, "\n");
            if (has_documents && (line == reader->start || line[-1] == '\n') && *reader->at &&
                config_is_one_of (config_trim (line, reader->at), "#--- !---")) {
                return 0;
            }
            continue;
        }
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

int config_properties_read (config_reader_t *reader)
{
    const bool has_documents = strcasestr (reader->at, ACTIVATION) != NULL;
    int rc = s_read_document (reader, has_documents);
    while (rc == 0 && *reader->at) {
        config_value_t *all = config_reader_documents (reader);
        config_value_t *next =
            all ? config_reader_add (reader, all, CONFIG_EMPTY, CONFIG_MAP, CONFIG_EMPTY) : NULL;
        if (!next) {
            return DT_ERR_INVALID;
        }
        reader->root = next;
        rc = s_read_document (reader, has_documents);
        reader->root = all;
    }
    return rc;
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

void config_properties_key (const config_value_t *child, dt_buffer_t *key)
{
    if (child->parent->type == CONFIG_LIST) {
        dt_buffer_printf (key, "[%s]", child->name);
    } else {
        dt_buffer_append (key, ".", key->bytes > 0 && child->name_bytes > 0);
        dt_buffer_append (key, child->name, child->name_bytes);
    }
}

typedef struct {
    dt_buffer_t key;
    config_value_t *written; // table of the hashes of the keys so far
    dt_buffer_t *out;
    config_error_t *error;
} s_writer_t;

// Null and an empty map or list become an empty value, as in Spring.
static int s_write_entry (s_writer_t *self, const config_value_t *value)
{
    const config_span_t key = config_span (&self->key);
    const uint64_t hash = dt_hash64 (key.data, key.bytes, 0);
    const config_span_t name = {(const char *) &hash, sizeof hash};
    if (config_table_get (self->written, name)) {
        return CONFIG_REFUSE (self->error, value, "another key also becomes the property %.*s",
                              config_shown (key.bytes), key.data);
    }
    config_table_set (self->written, name, value);
    s_write_text (self->out, key, "\\ =:#!");
    config_print (self->out, "=");
    s_write_text (self->out, value->type == CONFIG_NULL ? CONFIG_EMPTY : config_text (value), "\\");
    config_print (self->out, "\n");
    return 0;
}

static int s_write (s_writer_t *self, const config_value_t *parent)
{
    const size_t start = self->key.bytes;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < parent->count; i++) {
        const config_value_t *child = parent->children[i];
        config_properties_key (child, &self->key);
        rc = child->count > 0 ? s_write (self, child) : s_write_entry (self, child);
        self->key.bytes = start;
    }
    return rc;
}

int config_properties_write (const config_value_t *document, dt_buffer_t *out,
                             config_error_t *error)
{
    s_writer_t self = {.out = out, .error = error};
    const size_t start = out->bytes, count = config_is_documents (document) ? document->count : 1;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        const config_value_t *map =
            config_is_documents (document) ? document->children[i] : document;
        config_print (out, i > 0 ? "#---\n" : "");
        self.written = config_value_new (CONFIG_MAP, NULL, 0);
        rc = map->type == CONFIG_MAP
                 ? s_write (&self, map)
                 : CONFIG_REFUSE (error, map, "the properties format needs a map in each document");
        config_value_destroy (&self.written);
    }
    dt_buffer_deinit (&self.key);
    *dt_buffer_reserve (out, 1) = 0;
    if (rc == 0 && count > 1 && !strcasestr ((const char *) out->data + start, ACTIVATION)) {
        return CONFIG_REFUSE (error, NULL,
                              "the properties format holds several documents only with " ACTIVATION
                              "-profile; choose a profile to merge them");
    }
    return rc;
}
