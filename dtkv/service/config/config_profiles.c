// Spring's profiles: the documents of a file that are active, merged into one.
//
// For Spring, `a.b: 1` and `a: {b: 1}` set the same property, and so do `max-size` and `maxSize`. So a
// first pass finds the last document that sets each property, and a second one copies each property from
// that document. A scalar keeps the spelling of the first document, so its key is the same in all profiles.

#include <ctype.h>

#include "base/dt_hash.h"
#include "dtkv/service/config/config_private.h"

#define CONDITIONS                                                                                 \
    "spring.config.activate.onprofile spring.config.activate.oncloudplatform spring.profiles"
#define OPERATORS " \t\n,|&!()"

typedef struct {
    const config_options_t *options;
    const config_value_t *document; // the one that is being visited
    config_value_t *winners;        // table of the last values, by the hashes of properties
    config_value_t *firsts;         // likewise, of the first values
    config_value_t *named;          // table of the profiles that conditions name
    config_value_t *result;         // the caller's
    dt_buffer_t key;                // of the value that is being visited; see s_extend_key
    const char *at;                 // the rest of a condition; NULL if it is malformed
    bool has_condition, is_active;  // of the document
    config_error_t *error;
} s_merge_t;

// Take the first name off a list with commas. It is empty at the end.
static config_span_t s_next_profile (const char **list)
{
    *list += strspn (*list, ", ");
    const config_span_t name = {*list, strcspn (*list, ", ")};
    *list += name.bytes;
    return name;
}

static bool s_take (s_merge_t *self, const char *bytes)
{
    self->at = self->at ? self->at + strspn (self->at, " \t\n") : NULL;
    const bool is_next = self->at && config_is_in (*self->at, bytes);
    self->at = is_next ? self->at + 1 : self->at;
    return is_next;
}

static bool s_any (s_merge_t *self, int depth);

static bool s_one (s_merge_t *self, int depth)
{
    bool is_negated = false, holds = false;
    while (s_take (self, "!")) {
        is_negated = !is_negated;
    }
    if (depth < CONFIG_DEPTH_MAX && s_take (self, "(")) {
        holds = s_any (self, depth + 1);
        self->at = s_take (self, ")") ? self->at : NULL;
    } else if (self->at) {
        const config_span_t name = {self->at, strcspn (self->at, OPERATORS)};
        self->at = name.bytes > 0 ? self->at + name.bytes : NULL;
        for (const char *list = self->options->profiles; name.bytes > 0 && !holds && *list;) {
            holds = config_span_compare (s_next_profile (&list), name) == 0;
        }
        if (holds) {
            config_table_set (self->named, name, self);
        }
    }
    return holds != is_negated;
}

// Evaluate an expression such as `prod & (eu | us), test`.
static bool s_any (s_merge_t *self, int depth)
{
    bool any = false;
    do {
        bool all = true;
        do {
            all &= s_one (self, depth);
        } while (s_take (self, "&"));
        any |= all;
    } while (s_take (self, "|,"));
    return any;
}

// Outside brackets, Spring ignores case, `-` and `_`.
static void s_extend_key (s_merge_t *self, const config_value_t *child)
{
    dt_buffer_t *key = &self->key;
    size_t kept = key->bytes;
    bool is_literal = false;
    config_properties_key (child, key);
    for (size_t i = kept; i < key->bytes; i++) {
        const uint8_t byte = key->data[i];
        is_literal = byte == '[' || (is_literal && byte != ']');
        if (is_literal || (byte != '-' && byte != '_')) {
            key->data[kept++] = is_literal || byte > 'Z' ? byte : (uint8_t) tolower (byte);
        }
    }
    key->bytes = kept;
}

// The key without the indexes of lists, because a list is replaced as a whole.
static config_span_t s_property (const s_merge_t *self)
{
    const config_span_t key = config_span (&self->key);
    for (size_t i = 0; i + 1 < key.bytes; i++) {
        if (key.data[i] == '[' && config_digit (key.data[i + 1]) < 10) {
            return (config_span_t){key.data, i};
        }
    }
    return key;
}

static uint64_t s_hash (const s_merge_t *self)
{
    const config_span_t property = s_property (self);
    return dt_hash64 (property.data, property.bytes, 0);
}

typedef int s_visit_fn (s_merge_t *self, const config_value_t *value);

// Visit each value that has no children.
static int s_walk (s_merge_t *self, const config_value_t *parent, s_visit_fn *visit)
{
    const size_t start = self->key.bytes;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < parent->count; i++) {
        const config_value_t *child = parent->children[i];
        s_extend_key (self, child);
        rc = child->count > 0 ? s_walk (self, child, visit) : visit (self, child);
        self->key.bytes = start;
    }
    return rc;
}

static bool s_begins (config_span_t text, const char *start)
{
    return text.bytes >= strlen (start) && memcmp (text.data, start, strlen (start)) == 0;
}

// An address with a password is not shown.
static int s_note_import (s_merge_t *self, const config_value_t *value)
{
    if (config_is_one_of (s_property (self), "spring.config.import") && value->bytes > 0) {
        CONFIG_NOTE (self->options, NULL, 0, NULL,
                     "spring.config.import on line %u is stored, but %.100s is not read",
                     value->line, strpbrk (value->text, "@?") ? "what it names" : value->text);
    }
    return 0;
}

void config_note_imports (const config_options_t *options, const config_value_t *file)
{
    s_merge_t self = {.options = options};
    const bool has_several = config_is_documents (file);
    for (size_t i = 0; i < (has_several ? file->count : 1); i++) {
        (void) s_walk (&self, has_several ? file->children[i] : file, s_note_import);
    }
    dt_buffer_deinit (&self.key);
}

static int s_judge (s_merge_t *self, const config_value_t *value)
{
    const config_span_t property = s_property (self);
    if (s_begins (property, "spring.profiles.group") ||
        s_begins (property, "spring.profiles.include")) {
        CONFIG_NOTE (self->options, NULL, 0, value, "is not followed; name these profiles too");
    }
    if (!config_is_one_of (property, CONDITIONS) || value->type == CONFIG_NULL ||
        value->bytes == 0) {
        return 0;
    }
    // Each property of a condition must hold, and one item of a list is enough.
    const bool is_item = property.bytes < self->key.bytes && self->has_condition;
    self->at = value->text;
    const bool holds = s_any (self, 0);
    self->is_active = is_item ? self->is_active || holds : self->is_active && holds;
    self->has_condition = true;
    return self->at && !*self->at
               ? 0
               : CONFIG_REFUSE (self->error, value,
                                "expected profiles with the operators !, &, | and parentheses");
}

static int s_claim (s_merge_t *self, const config_value_t *value)
{
    const uint64_t hash = s_hash (self);
    const config_span_t name = {(const char *) &hash, sizeof hash};
    if (config_is_one_of (s_property (self), CONDITIONS)) {
        return 0;
    }
    const bool is_scalar = s_property (self).bytes == self->key.bytes && value->bytes > 0 &&
                           value->type != CONFIG_NULL;
    if (!is_scalar || !config_table_get (self->firsts, name)) {
        config_table_set (self->firsts, name, is_scalar ? value : NULL);
    }
    config_table_set (self->winners, name, value);
    return 0;
}

static bool s_is_within (const config_value_t *value, const config_value_t *document)
{
    while (value && value != document) {
        value = value->parent;
    }
    return value != NULL;
}

// What the result has so far at the path of a value of any document.
static const config_value_t *s_merged (const s_merge_t *self, const config_value_t *value)
{
    return value->parent && value->parent->type == CONFIG_MAP
               ? config_value_find (s_merged (self, value->parent), value->name, value->name_bytes)
               : self->result;
}

// Return what a child of the current document adds to the result or replaces `old` with, or NULL.
static config_value_t *s_contribution (s_merge_t *self, const config_value_t *child,
                                       config_value_t *old);

static void s_overlay (s_merge_t *self, config_value_t *result, const config_value_t *map)
{
    const size_t start = self->key.bytes;
    for (size_t i = 0; i < map->count; i++) {
        const config_value_t *child = map->children[i];
        config_value_t *old = config_value_find (result, child->name, child->name_bytes);
        s_extend_key (self, child);
        config_value_t *added = s_contribution (self, child, old);
        self->key.bytes = start;
        if (added && old) {
            config_value_replace (old, added);
            config_value_destroy (&old);
        } else if (added) {
            config_value_put (result, child->name, child->name_bytes, added);
        }
    }
}

static config_value_t *s_contribution (s_merge_t *self, const config_value_t *child,
                                       config_value_t *old)
{
    const bool meets_map = old && old->type == CONFIG_MAP;
    if (meets_map && (child->type == CONFIG_MAP || child->type == CONFIG_NULL)) {
        s_overlay (self, old, child);
        return NULL;
    }
    if (child->type == CONFIG_MAP && child->count > 0) {
        config_value_t *map = config_value_new (CONFIG_MAP, NULL, 0);
        map->line = child->line;
        map->marks = child->marks;
        s_overlay (self, map, child);
        if (map->count == 0) {
            config_value_destroy (&map);
        }
        return map;
    }
    const uint64_t hash = s_hash (self);
    const config_span_t name = {(const char *) &hash, sizeof hash};
    const config_value_t *first = config_table_get (self->firsts, name);
    const config_value_t *last = config_table_get (self->winners, name);
    if (first) {
        // A document between the two may have replaced the first, or a map above it.
        const config_value_t *placed = child == last ? s_merged (self, first) : NULL;
        const bool is_lost = child == last && (!placed || config_value_is_container (placed));
        return child == first || is_lost ? config_value_copy (last) : NULL;
    }
    return s_is_within (last, self->document) ? config_value_copy (child) : NULL;
}

int config_merge_profiles (const config_options_t *options, const config_value_t *file,
                           config_value_t **merged, config_error_t *error)
{
    s_merge_t self = {.options = options,
                      .winners = config_value_new (CONFIG_MAP, NULL, 0),
                      .firsts = config_value_new (CONFIG_MAP, NULL, 0),
                      .named = config_value_new (CONFIG_MAP, NULL, 0),
                      .error = error};
    const bool has_several = config_is_documents (file);
    const size_t count = has_several ? file->count : 1;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < count; i++) {
        self.document = has_several ? file->children[i] : file;
        self.has_condition = false;
        self.is_active = true;
        rc = self.document->type == CONFIG_MAP
                 ? s_walk (&self, self.document, s_judge)
                 : CONFIG_REFUSE (error, self.document, "a document with profiles must be a map");
        rc = rc == 0 && self.is_active ? s_walk (&self, self.document, s_claim) : rc;
    }
    if (rc == 0) {
        *merged = self.result = config_value_new (CONFIG_MAP, NULL, 0);
    }
    for (size_t i = 0; rc == 0 && i < count; i++) {
        self.document = has_several ? file->children[i] : file;
        s_overlay (&self, *merged, self.document);
    }
    for (const char *list = options->profiles; rc == 0 && *list;) {
        const config_span_t name = s_next_profile (&list);
        if (name.bytes > 0 && !config_table_get (self.named, name) &&
            !config_is_one_of (name, "default")) {
            CONFIG_NOTE (options, NULL, 0, NULL, "no document names the profile %.*s",
                         config_shown (name.bytes), name.data);
        }
    }
    config_value_destroy (&self.winners);
    config_value_destroy (&self.firsts);
    config_value_destroy (&self.named);
    dt_buffer_deinit (&self.key);
    return rc;
}
