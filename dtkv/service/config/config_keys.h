// config_keys - a document as directories and keys, and back (docs/reference/FORMATS.md). Pure.
//
// Paths are in the stored form and relative to the document's root, which has the empty path.

#ifndef CONFIG_KEYS_H
#define CONFIG_KEYS_H

#include "dtkv/service/config/config_value.h"

// A directory or key. The bytes are borrowed for the call that gets them.
typedef struct {
    const char *path;
    size_t path_bytes;
    bool is_directory;
    const void *value; // of a key
    size_t value_bytes;
} config_key_t;

// `value` is the part of the document that the key stores, or NULL for a `%types` key.
typedef int config_key_fn (void *context, const config_key_t *key, const config_value_t *value);

// Visit all that stores a map or list, except the root: directories before their children, and
// the `%types` keys, with the order of the names that are placed. `existing` is the document
// built from the keys that are there now, or NULL; its spellings of names are reused.
// Stops at the first result of `visit` that is not 0, and returns it.
int config_flatten (const config_value_t *document, const config_value_t *existing,
                    config_key_fn *visit, void *context);

// Create the value that a key's bytes mean under a type. It is text if they do not fit.
config_value_t *config_key_value (config_type_t type, const char *text, size_t bytes);

typedef struct config_builder config_builder_t;

config_builder_t *config_builder_new (void);

// Add a directory or key, also a `%types` key. Any order will do, and parents are implied.
// A key with the empty path makes the whole document one text. Errors are reported at the end.
void config_builder_add (config_builder_t *self, const config_key_t *key);

// Make the document, and always destroy the builder. A map has the names of its stored order first,
// and then the others sorted by segment.
// DT_ERR_INVALID: a malformed `%types`, two segments with one name, or too many levels.
int config_builder_finish (config_builder_t **self_p, config_value_t **document,
                           config_error_t *error);

#endif // CONFIG_KEYS_H
