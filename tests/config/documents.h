// documents - helpers for the tests and fuzz targets of dtkv/config.

#ifndef DOCUMENTS_H
#define DOCUMENTS_H

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "dtkv/config/config_format.h"
#include "dtkv/config/config_keys.h"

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

// False if the format refuses the document. Asserts that what is written reads back equal.
static inline bool survives_format (const config_value_t *document, config_format_t format)
{
    dt_buffer_t out = {0};
    config_error_t error;
    bool is_written = config_write (format, document, &out, &error) == 0;
    if (is_written) {
        config_value_t *again = NULL;
        int rc = config_read (format, "f", out.data, out.bytes, &again, &error);
        dt_assert (rc == 0);
        dt_assert (documents_equal (document, again));
        config_value_destroy (&again);
    }
    dt_buffer_deinit (&out);
    return is_written;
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
        survives_format (document, format);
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
