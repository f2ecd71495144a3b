// documents - helpers for the tests and fuzz targets of dtkv/service/config.

#ifndef DOCUMENTS_H
#define DOCUMENTS_H

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "dtkv/service/config/config_format.h"
#include "dtkv/service/config/config_keys.h"

#define COUNT_OF(array) ((int) (sizeof (array) / sizeof *(array)))

static inline config_value_t *document_of (const char *yaml)
{
    config_value_t *document = NULL;
    config_error_t error;
    int rc = config_read (CONFIG_FORMAT_YAML, "f", yaml, strlen (yaml), &document, &error);
    dt_assert (rc == 0);
    return document;
}

// True if types, texts and names are the same. The order within a map does not count.
static inline bool documents_equal (const config_value_t *self, const config_value_t *other)
{
    bool is_equal = other && self->type == other->type && self->count == other->count &&
                    self->bytes == other->bytes &&
                    memcmp (self->text, other->text, self->bytes) == 0;
    for (size_t i = 0; is_equal && i < self->count; i++) {
        const config_value_t *child = self->children[i];
        is_equal =
            documents_equal (child, config_value_find (other, child->name, child->name_bytes));
    }
    return is_equal;
}

// The content of a buffer, ended with a zero.
static inline const char *text_of (dt_buffer_t *buffer)
{
    *dt_buffer_reserve (buffer, 1) = 0;
    return (const char *) buffer->data;
}

// True if the format may turn some value of the document into text, or a bare text into a typed value.
static inline bool changes_types (const config_value_t *value, config_format_t format)
{
    bool changes = format == CONFIG_FORMAT_YAML
                       ? value->type == CONFIG_TEXT && value->marks & PROTOCOL_MARK_BARE &&
                             config_type_accepts (CONFIG_DATETIME, value->text, value->bytes)
                       : value->type == CONFIG_DATETIME &&
                             (format == CONFIG_FORMAT_JSON || format == CONFIG_FORMAT_JSONC);
    for (size_t i = 0; !changes && i < value->count; i++) {
        changes = changes_types (value->children[i], format);
    }
    return changes;
}

// Write a document and read it again. NULL if the format refuses it.
static inline config_value_t *through_format (const config_value_t *document,
                                              config_format_t format)
{
    dt_buffer_t out = {0};
    config_error_t error;
    config_value_t *again = NULL;
    if (config_write (format, document, &out, &error) == 0) {
        int rc = config_read (format, "f", out.data, out.bytes, &again, &error);
        // Each dot in a name becomes a level.
        dt_assert (rc == 0 ||
                   (format == CONFIG_FORMAT_PROPERTIES && strstr (error.text, "nested more than")));
    }
    dt_buffer_deinit (&out);
    return again;
}

// False if the format refuses the document. Asserts that what is written reads back equal.
static inline bool survives_format (const config_value_t *document, config_format_t format)
{
    config_value_t *again = through_format (document, config_format_of_document (format, document));
    const bool is_written = again != NULL;
    dt_assert (!is_written || documents_equal (document, again));
    config_value_destroy (&again);
    return is_written;
}

// A format that flattens documents of other formats must not change them a second time.
static inline void assert_settles (const config_value_t *document, config_format_t format)
{
    format = config_format_of_document (format, document);
    if (format != CONFIG_FORMAT_PROPERTIES && !changes_types (document, format) &&
        (format < CONFIG_FORMAT_PHP || format > CONFIG_FORMAT_SYSTEMD)) {
        survives_format (document, format);
        return;
    }
    config_value_t *flat = through_format (document, format);
    dt_assert (!flat || survives_format (flat, format));
    config_value_destroy (&flat);
}

static inline int add_to_builder (void *builder, const config_key_t *key,
                                  const config_value_t *value)
{
    dt_assert (value || key->value_bytes <= 256 << 10);
    config_builder_add (builder, key);
    return 0;
}

static inline void assert_round_trips (const config_value_t *document)
{
    for (config_format_t format = CONFIG_FORMAT_JSON; format <= CONFIG_FORMAT_ETCD; format++) {
        assert_settles (document, format);
    }
    if (config_value_is_container (document)) {
        config_builder_t *builder = config_builder_new ();
        config_value_t *again = NULL;
        config_error_t error;
        int rc = config_flatten (document, NULL, add_to_builder, builder);
        rc = rc ? rc : config_builder_finish (&builder, &again, &error);
        dt_assert (rc == 0);
        dt_assert (documents_equal (document, again));
        config_value_destroy (&again);
    }
}

#endif // DOCUMENTS_H
