// protocol_types - reads and writes the keys `%types`, `%types2` and so on, the parts that list the types
// of a directory's keys (docs/reference/FORMATS.md). Pure.
//
// Nodes apply log entries with this code (docs/design/store.md), so what it accepts and writes must never change.
// The client library builds without a JSON library, so this file reads the one shape that it needs.

#ifndef PROTOCOL_TYPES_H
#define PROTOCOL_TYPES_H

#include <stdbool.h>

#include "base/dt_buffer.h"

#define PROTOCOL_TYPES_SEGMENT "%types"
#define PROTOCOL_TYPES_SELF    "." // The name under which a directory has the type of a list.

enum { PROTOCOL_TYPES_PART_BYTES = 256 << 10 }; // Beyond this, the next part begins.

typedef enum {
    PROTOCOL_TYPE_TEXT, // What is not listed.
    PROTOCOL_TYPE_NUMBER,
    PROTOCOL_TYPE_BOOLEAN,
    PROTOCOL_TYPE_NULL,
    PROTOCOL_TYPE_DATETIME,
    PROTOCOL_TYPE_OTHER, // A member of a later version. Its name is the member's whole JSON text.
    PROTOCOL_TYPE_LIST,
    PROTOCOL_TYPE_ORDER, // Not a type: the member that lists the names of a map in their order.
    PROTOCOL_TYPE_MARK,  // Nor is this: the member of the first mark. Those of the others follow.
} protocol_type_t;

// What a name can have beside its type. Each is a member of `%types`, and has a row in protocol_types.c.
// A directory has its marks in its own `%types`, under PROTOCOL_TYPES_SELF.
enum {
    PROTOCOL_MARK_SECRET = 1 << 0, // Logs, diffs and the console mask the value, or all below it.
    PROTOCOL_MARK_QUOTED = 1 << 1, // An INI-like file had the value in double quotes.
    // The file's consumer interprets the text, so it must not be quoted. Of a list: it holds documents.
    PROTOCOL_MARK_BARE = 1 << 2,
    PROTOCOL_MARK_SINGLE = 1 << 3,    // An INI-like file had the value in single quotes.
    PROTOCOL_MARK_BARE_NAME = 1 << 4, // YAML had a name such as `on` or `80` without quotes.
    PROTOCOL_MARK_PHP = 1 << 5,       // The directory was read from this dialect of INI.
    PROTOCOL_MARK_MYSQL = 1 << 6,
    PROTOCOL_MARK_SYSTEMD = 1 << 7,
    PROTOCOL_MARKS_COUNT = 8,
};

// A type and its marks as one number, which is what follows a key. It is 0 for plain text.
typedef uint32_t protocol_traits_t;

static inline protocol_traits_t protocol_traits (protocol_type_t type, unsigned marks)
{
    return type | marks << 3;
}

static inline protocol_type_t protocol_traits_type (protocol_traits_t traits)
{
    return (protocol_type_t) (traits & 7);
}

static inline unsigned protocol_traits_marks (protocol_traits_t traits)
{
    return traits >> 3;
}

// The mark that a member of `%types` gives to its names, or 0.
static inline unsigned protocol_type_mark (protocol_type_t member)
{
    return member >= PROTOCOL_TYPE_MARK ? 1U << (member - PROTOCOL_TYPE_MARK) : 0;
}

// "text", "number" and so on.
const char *protocol_type_name (protocol_type_t type);

// Whether a key with this value can have the type.
bool protocol_type_accepts (protocol_type_t type, const void *value, size_t bytes);

// True for `%types`, `%types2` and so on.
bool protocol_types_is_segment (const void *segment, size_t bytes);

// The same for the last segment of a path.
bool protocol_types_is_path (const void *path, size_t bytes);

// Append the segment of a part. They are counted from 0.
void protocol_types_append_segment (dt_buffer_t *path, size_t part);

// The code point of one UTF-8 character if it is a control character, and otherwise -1.
int32_t protocol_types_control (const uint8_t *text, size_t length);

// Append UTF-8 in double quotes, with the escapes that JSON, YAML and TOML have in common.
void protocol_types_quote (dt_buffer_t *out, const void *text, size_t bytes);

// Call `each` for everything that one part lists. False: it is malformed, and `each` may have been called.
typedef void (protocol_types_fn) (void *user, protocol_type_t type, const void *name, size_t bytes);
bool protocol_types_read (const void *json, size_t bytes, protocol_types_fn *each, void *user);

typedef struct {
    size_t at;            // Of the name, in `names`.
    uint32_t bytes;       // Of the name.
    uint32_t part;        // The one that lists it.
    protocol_type_t type; // Text if it is no longer listed.
    uint8_t marks;        // PROTOCOL_MARK_ bits.
    bool is_removed;      // For the user: the rank goes unless the name is used again.
    uint64_t rank;        // See protocol_types_rank.
} protocol_types_item_t;

// The types of one directory, by the stored segments of its keys. A zeroed table is empty.
typedef struct {
    protocol_types_item_t *items; // Owned, in the order in which they came.
    size_t count;
    uint32_t *slots;    // Owned: a hash table of positions in `items`, counted from 1.
    size_t slots_count; // Twice the room in `items`.
    dt_buffer_t names;  // Of all items.
    dt_buffer_t others; // The members of later versions, each after a comma.
    dt_buffer_t parts;  // One byte for each part that was read: whether it must be written again.
    size_t read_bytes;  // Of those parts.
    size_t longest;     // The most bytes in a name.
    uint32_t ranked;    // How many names have been appended to the order.
    size_t count_max;   // The user may set how many names are read at most; 0: all.
    bool is_irregular;  // A part is malformed, or a name is listed twice or was not read.
    bool has_changed;   // A type, a mark or the order has been changed.
    bool is_spread;     // A name may be in several members, so the parts are only written together.
} protocol_types_t;

// Free the table, which is empty afterwards.
void protocol_types_deinit (protocol_types_t *self);

// Read the next part. False if it is malformed.
bool protocol_types_add_part (protocol_types_t *self, const void *json, size_t bytes);

// Whether the parts so far exceed what a move or a removal reads: 8 MiB, or 1,024 parts.
bool protocol_types_is_too_large (const protocol_types_t *self);

// Whether the table can be written without loss into values of this size, even with one more name.
bool protocol_types_is_editable (const protocol_types_t *self, size_t name_bytes, size_t bytes_max);

// The name of an item. It is valid until a new name is set.
static inline const uint8_t *protocol_types_name (const protocol_types_t *self, size_t item)
{
    return self->names.data + self->items[item].at;
}

protocol_type_t protocol_types_get (const protocol_types_t *self, const void *name, size_t bytes);
protocol_traits_t protocol_types_traits (const protocol_types_t *self, const void *name,
                                         size_t bytes);

// The first keeps the marks. A name that is not UTF-8, or is that of a part, stays plain text.
void protocol_types_set (protocol_types_t *self, const void *name, size_t bytes,
                         protocol_type_t type);
void protocol_types_set_traits (protocol_types_t *self, const void *name, size_t bytes,
                                protocol_traits_t traits);

// The order of a map lists its names by rising rank. A name that it does not list has the rank 0. The
// ranks that are read or appended are 2^32 apart, so that names can be put between them.
uint64_t protocol_types_rank (const protocol_types_t *self, const void *name, size_t bytes);
void protocol_types_set_rank (protocol_types_t *self, const void *name, size_t bytes,
                              uint64_t rank);

// List a name last in the order.
void protocol_types_append (protocol_types_t *self, const void *name, size_t bytes);

// The item of a name, or NULL. It is valid until a new name is set.
protocol_types_item_t *protocol_types_find (const protocol_types_t *self, const void *name,
                                            size_t bytes);

// Gets the new value of a part, or 0 bytes if the part is to be removed.
typedef void (protocol_types_part_fn) (void *user, size_t part, const void *json, size_t bytes);

// Write the parts that have changed, in rising order. With `is_whole`, write all of them; the result
// then depends only on the names and their types.
void protocol_types_write (const protocol_types_t *self, size_t bytes_max, bool is_whole,
                           protocol_types_part_fn *each, void *user);

// Put one part into the empty `out`, without the names for which `drops` returns true. If nothing
// remains, that is `{}`. False if the part is malformed or loses no name.
typedef bool (protocol_types_drops_fn) (void *user, protocol_type_t member, const void *name,
                                        size_t bytes);
bool protocol_types_cut (const void *json, size_t bytes, protocol_types_drops_fn *drops, void *user,
                         dt_buffer_t *out);

#endif // PROTOCOL_TYPES_H
