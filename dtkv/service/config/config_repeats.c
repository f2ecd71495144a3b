#include "dtkv/service/config/config_repeats.h"

#include "base/dt_hash.h"
#include "dtkv/service/config/config_private.h"

// In systemd, these sections continue when they are repeated. Others, such as [Route], are one more thing.
#define CONTINUED                                                                                  \
    "Unit Install Service Socket Timer Mount Automount Swap Path Slice Scope Container Match "     \
    "Link Network"

// A set of hashes is a table.
static void s_add (config_value_t *set, uint64_t hash)
{
    config_table_set (set, (config_span_t){(const char *) &hash, sizeof hash}, set);
}

static bool s_has (const config_value_t *set, uint64_t hash)
{
    return config_value_find (set, &hash, sizeof hash) != NULL;
}

static const config_value_t *s_twin (const config_value_t *map, const config_value_t *child)
{
    return config_value_find (map, child->name, child->name_bytes);
}

// MySQL takes `-` and `_` for the same.
static uint64_t s_hash (uint64_t hash, unsigned dialect, config_span_t name)
{
    name = config_ini_without_suffix (name);
    for (size_t i = 0; i < name.bytes; i++) {
        const bool is_dash = dialect & PROTOCOL_MARK_MYSQL && name.data[i] == '-';
        hash = dt_hash64 (is_dash ? "_" : &name.data[i], 1, hash);
    }
    return dt_hash64 ("", 1, hash);
}

bool config_repeats_match (unsigned dialect, const void *one, size_t one_bytes, const void *other,
                           size_t other_bytes)
{
    return s_hash (0, dialect, (config_span_t){one, one_bytes}) ==
           s_hash (0, dialect, (config_span_t){other, other_bytes});
}

size_t config_repeats_index (const void *name, size_t bytes, size_t *digits)
{
    const char *text = name, *open = bytes > 0 ? memchr (text, '[', bytes) : NULL;
    const size_t start = open ? (size_t) (open - text) + 1 : 0;
    size_t end = start;
    while (end < bytes && config_digit (text[end]) < 10) {
        end++;
    }
    *digits = (open ? end < bytes && text[end] == ']' : end == bytes) ? end - start : 0;
    return start;
}

// The name without an index in brackets.
static config_span_t s_list_name (const config_value_t *value)
{
    size_t digits;
    const size_t start = config_repeats_index (value->name, value->name_bytes, &digits);
    return (config_span_t){value->name, digits > 0 && start > 0 ? start - 1 : value->name_bytes};
}

static bool s_is_indexed (const config_value_t *value)
{
    return s_list_name (value).bytes < value->name_bytes;
}

typedef struct {
    config_value_t *given;     // the set of what the document sets
    const config_value_t *map; // of the document, at the place that is being sifted; may be NULL
    unsigned dialect;
    uint64_t section; // the hash of that place
} s_sieve_t;

static void s_add_lines (const s_sieve_t *self, const config_value_t *map, uint64_t section)
{
    for (size_t i = 0; i < map->count; i++) {
        const uint64_t hash = s_hash (section, self->dialect, config_name (map->children[i]));
        s_add (self->given, hash);
        if (map->children[i]->type == CONFIG_MAP) {
            s_add_lines (self, map->children[i], hash);
        }
    }
}

static bool s_is_any (void *user, config_value_t *child)
{
    (void) user;
    (void) child;
    return true;
}

// A value that the document has under the same name is only emptied, so that it keeps its position.
static bool s_give_way (config_value_t *old, const config_value_t *twin)
{
    if (twin && old->count > 0) {
        config_value_sift (old, s_is_any, NULL);
    }
    return !twin;
}

static bool s_is_replaced_line (void *user, config_value_t *old)
{
    const s_sieve_t *self = user;
    const config_value_t *twin = s_twin (self->map, old);
    const uint64_t hash = s_hash (self->section, self->dialect, config_name (old));
    if (!s_has (self->given, hash)) {
        return false;
    }
    if (old->type != CONFIG_MAP) {
        return s_give_way (old, twin);
    }
    s_sieve_t section = {self->given, twin, self->dialect, hash};
    config_value_sift (old, s_is_replaced_line, &section);
    const bool continues =
        !(self->dialect & PROTOCOL_MARK_SYSTEMD) ||
        config_is_one_of (config_ini_without_suffix (config_name (old)), CONTINUED);
    return !twin && (old->count == 0 || !continues);
}

static uint64_t s_list_hash (const config_value_t *value)
{
    const config_span_t name = s_list_name (value);
    return dt_hash64 (name.data, name.bytes, 0);
}

static bool s_is_replaced_item (void *user, config_value_t *old)
{
    const s_sieve_t *self = user;
    const config_value_t *twin = s_twin (self->map, old);
    return s_has (self->given, s_list_hash (old)) &&
           (s_is_indexed (old) ? s_give_way (old, twin) : !twin && old->type != CONFIG_MAP);
}

static bool s_has_indexed (const config_value_t *map)
{
    bool has_indexed = false;
    for (size_t i = 0; !has_indexed && i < map->count; i++) {
        has_indexed = s_is_indexed (map->children[i]);
    }
    return has_indexed;
}

// Items without the first are no list for Spring, so they change only themselves.
static void s_add_lists (const s_sieve_t *self)
{
    for (size_t i = 0; i < self->map->count; i++) {
        const config_value_t *child = self->map->children[i];
        const char *index = child->name + s_list_name (child).bytes;
        if (s_is_indexed (child) ? strncmp (index, "[0]", 3) == 0 : child->type != CONFIG_MAP) {
            s_add (self->given, s_list_hash (child));
        }
    }
}

void config_repeats_drop (config_value_t *below, const config_value_t *document)
{
    if (!below || !document || below->type != CONFIG_MAP || document->type != CONFIG_MAP) {
        return;
    }
    s_sieve_t sieve = {config_value_new (CONFIG_MAP, NULL, 0), document,
                       .dialect = (below->marks | document->marks) & CONFIG_DIALECT_MARKS};
    if (sieve.dialect) {
        s_add_lines (&sieve, document, 0);
        config_value_sift (below, s_is_replaced_line, &sieve);
    } else if (s_has_indexed (below) || s_has_indexed (document)) {
        s_add_lists (&sieve);
        config_value_sift (below, s_is_replaced_item, &sieve);
    }
    config_value_destroy (&sieve.given);
    for (size_t i = 0; i < below->count; i++) {
        config_repeats_drop (below->children[i], s_twin (document, below->children[i]));
    }
}

static uint64_t s_item_place (uint64_t list)
{
    return dt_hash64 ("[]", 2, list);
}

// A hash of the path without indexes and suffixes.
static uint64_t s_place (uint64_t parent, const config_value_t *value)
{
    if (value->parent->type == CONFIG_LIST) {
        return s_item_place (parent);
    }
    const config_span_t name = config_ini_without_suffix (s_list_name (value));
    const uint64_t place = dt_hash64 (name.data, name.bytes, parent + 1);
    return s_is_indexed (value) ? s_item_place (place) : place;
}

static void s_add_secrets (config_value_t *places, const config_value_t *parent, uint64_t place)
{
    for (size_t i = 0; i < parent->count; i++) {
        const config_value_t *child = parent->children[i];
        const uint64_t own = s_place (place, child);
        if (child->marks & PROTOCOL_MARK_SECRET) {
            s_add (places, own);
        }
        s_add_secrets (places, child, own);
    }
}

// True if the value is new or has changed. Marking any other would make an applied file drift.
static bool s_share (const config_value_t *places, config_value_t *value, const config_value_t *old,
                     uint64_t place)
{
    bool is_new = !old || config_span_compare (config_text (old), config_text (value)) != 0;
    for (size_t i = 0; i < value->count; i++) {
        config_value_t *child = value->children[i];
        is_new |= s_share (places, child, s_twin (old, child), s_place (place, child));
    }
    const bool is_secret = s_has (places, place) || (!config_value_is_container (value) &&
                                                     s_has (places, s_item_place (place)));
    if ((is_new && is_secret) || (old && old->marks & PROTOCOL_MARK_SECRET)) {
        value->marks |= PROTOCOL_MARK_SECRET;
    }
    return is_new;
}

void config_repeats_share_secrets (config_value_t *document, const config_value_t *stored)
{
    if (!stored) {
        return;
    }
    config_value_t *places = config_value_new (CONFIG_MAP, NULL, 0);
    s_add_secrets (places, stored, 0);
    if (places->count > 0) {
        s_share (places, document, stored == document ? NULL : stored, 0);
    }
    config_value_destroy (&places);
}
