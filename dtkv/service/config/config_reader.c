// What all readers do alike: limits, duplicates, line numbers and escapes.

#include "dtkv/service/config/config_private.h"

int config_reader_reserve (config_reader_t *self, size_t bytes)
{
    self->memory += bytes;
    if (self->limits.reserve && !self->limits.reserve (self->limits.user, self->memory)) {
        self->is_too_big = true;
        return CONFIG_SYNTAX (self, "there is not enough memory to read the file");
    }
    return 0;
}

static int s_check_room (config_reader_t *self, const config_value_t *parent)
{
    size_t depth = 0;
    for (; parent; parent = parent->parent) {
        depth++;
    }
    if (depth > CONFIG_DEPTH_MAX) {
        return CONFIG_SYNTAX (self, "nested more than %d levels deep", CONFIG_DEPTH_MAX);
    }
    if (++self->values > self->limits.values_max) {
        self->is_too_big = true;
        return CONFIG_SYNTAX (self, "the file has more than %zu values", self->limits.values_max);
    }
    return config_reader_reserve (self, CONFIG_COST_FILE_VALUE);
}

config_value_t *config_reader_add (config_reader_t *self, config_value_t *parent,
                                   config_span_t name, config_type_t type, config_span_t text)
{
    if (s_check_room (self, parent) != 0) {
        return NULL;
    }
    bool is_named = parent && parent->type == CONFIG_MAP;
    config_value_t *first = is_named ? config_value_find (parent, name.data, name.bytes) : NULL;
    const bool is_ini = self->format == CONFIG_FORMAT_INI;
    const bool may_repeat =
        first && (first->type == CONFIG_MAP) == (type == CONFIG_MAP) &&
        (is_ini || self->format == CONFIG_FORMAT_ENV || self->format == CONFIG_FORMAT_PROPERTIES);
    if (first && !(may_repeat && self->options->last_wins)) {
        config_error_set (self->error, self->file, self->line, first,
                          "duplicate key, first defined on line %u%s%s", first->line,
                          may_repeat ? "; --last-wins (HTTP: last_wins) takes the last value" : "",
                          is_ini ? "; the formats php, mysql and systemd keep all values" : "");
        return NULL;
    }
    if (first && type == CONFIG_MAP) {
        return first; // The section continues.
    }
    config_value_t *value = config_value_new (type, text.data, text.bytes);
    value->line = self->line;
    if (first) {
        config_value_replace (first, value);
        config_value_destroy (&first);
        return value;
    }
    if (!parent) {
        self->root = value;
        return value;
    }
    config_note_invisible (self, self->line, is_named ? name : CONFIG_EMPTY);
    return is_named ? config_value_put (parent, name.data, name.bytes, value)
                    : config_value_append (parent, value);
}

static const config_value_t *s_deepest (const config_value_t *value, size_t levels)
{
    const config_value_t *found = levels == 0 ? value : NULL;
    for (size_t i = 0; !found && i < value->count; i++) {
        found = s_deepest (value->children[i], levels - 1);
    }
    return found;
}

config_value_t *config_reader_documents (config_reader_t *self)
{
    config_value_t *first = self->root;
    if (config_is_documents (first)) {
        return first;
    }
    if (s_check_room (self, s_deepest (first, CONFIG_DEPTH_MAX)) != 0) {
        return NULL;
    }
    self->root = config_value_new (CONFIG_LIST, NULL, 0);
    self->root->marks = PROTOCOL_MARK_BARE;
    config_value_append (self->root, first);
    return self->root;
}

void config_reader_skip (config_reader_t *self, const char *set)
{
    while (config_is_in (*self->at, set)) {
        self->line += *self->at++ == '\n';
    }
}

bool config_reader_next (config_reader_t *self, const char *marks)
{
    for (;;) {
        config_reader_skip (self, " \t\f\n");
        if (!config_is_in (*self->at, marks)) {
            return *self->at != 0;
        }
        self->at += strcspn (self->at, "\n");
    }
}

bool config_reader_take (config_reader_t *self, const char *word)
{
    size_t bytes = strlen (word);
    if (strncmp (self->at, word, bytes) != 0) {
        return false;
    }
    self->at += bytes;
    self->line += word[bytes - 1] == '\n';
    return true;
}

// UINT32_MAX if a digit is missing.
static uint32_t s_take_hex (config_reader_t *self, size_t digits)
{
    uint32_t code = 0;
    for (; digits > 0 && config_digit (*self->at) < 16; digits--) {
        code = code << 4 | config_digit (*self->at++);
    }
    return digits == 0 ? code : UINT32_MAX;
}

int config_reader_unicode (config_reader_t *self, size_t digits, bool has_pairs, dt_buffer_t *out)
{
    uint32_t code = s_take_hex (self, digits);
    if (code == UINT32_MAX) {
        return CONFIG_SYNTAX (
            self, "a Unicode escape needs %zu hexadecimal digits; write a backslash as \\\\",
            digits);
    }
    if (has_pairs && code >= 0xD800 && code < 0xDC00 && config_reader_take (self, "\\u")) {
        uint32_t low = s_take_hex (self, 4);
        if (low >= 0xDC00 && low < 0xE000) {
            code = 0x10000 + ((code - 0xD800) << 10) + (low - 0xDC00);
        }
    }
    if (code > 0x10FFFF || (code >= 0xD800 && code < 0xE000)) {
        return CONFIG_SYNTAX (self, "U+%04X is not a Unicode character", code);
    }
    config_append_character (out, code);
    return 0;
}

bool config_reader_escape (config_reader_t *self, const char *letters, dt_buffer_t *out)
{
    static const char LETTERS[] = "bfnrt";
    if (!config_is_in (*self->at, letters)) {
        return false;
    }
    const char *letter = strchr (LETTERS, *self->at);
    dt_buffer_append (out, letter ? &"\b\f\n\r\t"[letter - LETTERS] : self->at, 1);
    self->at++;
    return true;
}
