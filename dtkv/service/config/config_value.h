// config_value - a typed document: maps, lists and scalars. Pure.
//
// The fields may be read; only these functions change them. Names and texts are any bytes, and are
// followed by a zero that does not count.

#ifndef CONFIG_VALUE_H
#define CONFIG_VALUE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/protocol_types.h"

// Levels below the root. Readers refuse more, which bounds every recursion over a document.
#define CONFIG_DEPTH_MAX 128

typedef enum {
    CONFIG_TEXT,     // any bytes
    CONFIG_NUMBER,   // JSON's syntax with all digits, or inf, -inf, nan
    CONFIG_BOOLEAN,  // true, false
    CONFIG_NULL,     // null
    CONFIG_DATETIME, // a date, a time or both, as in TOML
    CONFIG_MAP,
    CONFIG_LIST,
} config_type_t;

typedef struct config_value config_value_t;
struct config_value {
    config_type_t type;
    uint32_t line;             // where a reader found the value; 0 if it is not from a file
    config_value_t *parent;    // NULL for the root
    char *name;                // decoded name, or the decimal index in a list; NULL for the root
    size_t name_bytes;         // length of the name
    char *segment;             // the stored segment, if it is not the name's usual spelling
    size_t segment_bytes;      // length of the segment
    config_value_t **children; // of a map or list, in the order in which they were added
    size_t count;              // number of children
    uint32_t *index;           // private: hash table of a large map
    size_t bytes;              // length of the text
    uint8_t marks;             // PROTOCOL_MARK_ bits, which are stored; anyone may set them
    bool is_placed;            // the stored order of its map lists it; see config_order.h
    uint8_t mark;              // private: a reader's note on how the value was defined
    char text[];               // a scalar as it is stored; empty for a map or list
};

// Why a call failed. The text is one line, safe for a terminal: "shop.yaml:3: db.port: ...".
typedef struct {
    uint32_t line; // 0 if the cause has no line
    char text[1024];
} config_error_t;

// Create a value. The text must fit the type; it is NULL, 0 for a map or list.
config_value_t *config_value_new (config_type_t type, const void *text, size_t bytes);

// Destroy a root and all below it. Accepts NULL.
void config_value_destroy (config_value_t **self_p);

// Return a deep copy as a new root.
config_value_t *config_value_copy (const config_value_t *self);

// Add a root to a map, which then owns it, and return it. The name must be new (asserted).
config_value_t *config_value_put (config_value_t *self, const void *name, size_t bytes,
                                  config_value_t *child);

// Add a root to the end of a list, which then owns it, and return it.
config_value_t *config_value_append (config_value_t *self, config_value_t *child);

// Put the root `other` in the place of the child `self`, which becomes a root of the caller's.
void config_value_replace (config_value_t *self, config_value_t *other);

// Put the children of a map in another order. `children` has each of them once.
void config_value_reorder (config_value_t *self, config_value_t *const *children);

// Return the child of a map or list with this name, or NULL; in constant time. self may be NULL.
config_value_t *config_value_find (const config_value_t *self, const void *name, size_t bytes);

// As config_value_find, for a name that ends with a zero.
config_value_t *config_value_get (const config_value_t *self, const char *name);

// True for a map or list.
static inline bool config_value_is_container (const config_value_t *self)
{
    return self->type == CONFIG_MAP || self->type == CONFIG_LIST;
}

// Append the path from the root to the value, in the stored form.
void config_value_path (const config_value_t *self, dt_buffer_t *out);

// "text", "number", "boolean", "null", "datetime", "map" or "list".
const char *config_type_name (config_type_t type);

// True if the bytes are a scalar of this type.
bool config_type_accepts (config_type_t type, const char *text, size_t bytes);

// Replace the buffer's content by the stored form of a scalar that may be spelled in another usual way,
// such as `Off`, `0x10` or `8080` with a newline. False if the bytes cannot be read as this type.
bool config_type_convert (config_type_t type, const char *text, size_t bytes, dt_buffer_t *out);

#endif // CONFIG_VALUE_H
