// Sections and entries, in all dialects of INI.
//
// Except in plain INI, names can repeat, and their order can matter. Entries with one name that follow
// each other become a list. A name that returns later gets the suffix ~2, ~3 and so on.

#include "dtkv/service/config/config_ini.h"

#define BLANK      CONFIG_INI_BLANK
#define DIRECTIVES "!include !includedir .include"

config_span_t config_ini_without_suffix (config_span_t name)
{
    size_t bytes = name.bytes;
    while (bytes > 0 && config_digit (name.data[bytes - 1]) < 10) {
        bytes--;
    }
    const bool has_suffix = bytes > 1 && bytes < name.bytes && name.data[bytes - 1] == '~';
    return has_suffix ? (config_span_t){name.data, bytes - 1} : name;
}

static bool s_is_taken (config_reader_t *reader, const config_value_t *map, config_span_t name,
                        size_t number)
{
    dt_buffer_clear (&reader->name);
    dt_buffer_append (&reader->name, name.data, name.bytes);
    dt_buffer_printf (&reader->name, "~%zu", number);
    return config_value_find (map, reader->name.data, reader->name.bytes) != NULL;
}

// The name with the first suffix that is free.
static config_span_t s_free_name (config_reader_t *reader, const config_value_t *map,
                                  config_span_t name)
{
    size_t taken = 1, unused = map->count + 1;
    while (unused - taken > 1) {
        const size_t middle = (taken + unused) / 2;
        *(s_is_taken (reader, map, name, middle) ? &taken : &unused) = middle;
    }
    s_is_taken (reader, map, name, unused);
    return config_span (&reader->name);
}

// Return the list that the entry is, or has now become the first item of. NULL after an error.
static config_value_t *s_as_list (config_reader_t *reader, config_value_t *entry)
{
    if (entry->type == CONFIG_LIST) {
        return entry;
    }
    config_value_t *list = config_value_new (CONFIG_LIST, NULL, 0);
    list->line = entry->line;
    config_value_replace (entry, list);
    config_value_append (list, entry);
    reader->values++;
    return config_reader_reserve (reader, CONFIG_COST_FILE_VALUE) == 0 ? list : NULL;
}

// Add a section, or an entry with the reader's text. Returns as config_reader_add.
static config_value_t *s_add (config_reader_t *reader, config_value_t *map, config_span_t name,
                              config_type_t type)
{
    const config_value_t *first = config_value_find (map, name.data, name.bytes);
    config_value_t *last = first ? map->children[map->count - 1] : NULL;
    if (reader->format == CONFIG_FORMAT_INI) {
        return config_reader_add (reader, map, name, type, config_span (&reader->text));
    }
    if (config_ini_without_suffix (name).bytes < name.bytes) {
        (void) CONFIG_SYNTAX (reader, "a name cannot end with '~' and a number");
        return NULL;
    }
    if (last && type != CONFIG_MAP &&
        config_span_compare (config_ini_without_suffix (config_name (last)), name) == 0) {
        map = s_as_list (reader, last);
    } else if (first) {
        name = s_free_name (reader, map, name);
    }
    return map ? config_reader_add (reader, map, name, type, config_span (&reader->text)) : NULL;
}

static config_span_t s_read_until (config_reader_t *reader, const char *ends)
{
    if (reader->format == CONFIG_FORMAT_INI) {
        return config_ini_read_until (reader, ends);
    }
    const config_span_t text = {reader->at, strcspn (reader->at, ends)};
    reader->at += text.bytes;
    return text;
}

// Read a line such as `!include FILE` as an entry, if it comes next.
static bool s_read_directive (config_reader_t *reader, config_span_t *name)
{
    *name = (config_span_t){reader->at, strcspn (reader->at, BLANK "\n")};
    const char *rest = name->data + name->bytes + strspn (name->data + name->bytes, BLANK);
    if (!config_is_one_of (*name, DIRECTIVES) || strchr ("=:\n", *rest)) {
        return false;
    }
    reader->at = rest + strcspn (rest, "\n");
    const config_span_t file = config_trim (rest, reader->at);
    dt_buffer_append (&reader->text, file.data, file.bytes);
    return true;
}

static int s_read_entry (config_reader_t *reader, config_value_t *section)
{
    const config_dialect_t *dialect = config_dialect (reader->format);
    const uint32_t first_line = reader->line;
    config_type_t type = CONFIG_TEXT;
    uint8_t marks = 0;
    config_span_t name;
    if (!s_read_directive (reader, &name)) {
        name = s_read_until (reader, dialect->ends);
        name = config_trim (name.data, name.data + name.bytes);
        type = config_is_in (*reader->at, "=:") ? CONFIG_TEXT : CONFIG_NULL;
        if (name.bytes == 0 ||
            (type == CONFIG_NULL && strspn (name.data, CONFIG_WORD ".") != name.bytes)) {
            return CONFIG_SYNTAX (reader, "expected name = value or [section]");
        }
        reader->at += type == CONFIG_TEXT;
        if (type == CONFIG_NULL) {
            config_print (&reader->text, "null");
        } else if (dialect->read (reader, &marks) != 0) {
            return DT_ERR_INVALID;
        }
    }
    const uint32_t next_line = reader->line;
    reader->line = first_line;
    config_value_t *value = s_add (reader, section, name, type);
    if (!value) {
        return DT_ERR_INVALID;
    }
    if (config_is_one_of (name, DIRECTIVES)) {
        CONFIG_NOTE (reader->options, reader->file, first_line, NULL,
                     "%.*s %.*s is kept for export, but what it names is not read",
                     (int) name.bytes, name.data, config_shown (value->bytes), value->text);
    }
    value->marks = marks;
    reader->line = next_line;
    return 0;
}

static int s_read_section (config_reader_t *reader, config_value_t **section)
{
    config_span_t name = s_read_until (reader, "]\n");
    if (!config_reader_take (reader, "]") || !config_ini_is_finished (reader->at)) {
        return CONFIG_SYNTAX (reader,
                              "expected ']' and the end of the line after the section's name");
    }
    *section = s_add (reader, reader->root, name, CONFIG_MAP);
    return *section ? 0 : DT_ERR_INVALID;
}

static bool s_was_quoted (const config_value_t *value)
{
    return value->marks & (PROTOCOL_MARK_QUOTED | PROTOCOL_MARK_SINGLE) &&
           !config_is_binary (value);
}

static bool s_has_quotes (const config_value_t *value)
{
    bool has_quotes = s_was_quoted (value);
    for (size_t i = 0; !has_quotes && i < value->count; i++) {
        has_quotes = s_has_quotes (value->children[i]);
    }
    return has_quotes;
}

// In a plain file without quotes, the writer quotes fewer values, so fewer need the mark `bare`.
static void s_unmark (config_value_t *value)
{
    if (!config_dialect (CONFIG_FORMAT_INI)->needs_quotes (value->text)) {
        value->marks = 0;
    }
    for (size_t i = 0; i < value->count; i++) {
        s_unmark (value->children[i]);
    }
}

int config_ini_read (config_reader_t *reader)
{
    config_value_t *section = reader->root;
    int rc = 0;
    while (rc == 0 && config_reader_next (reader, ";#")) {
        dt_buffer_clear (&reader->text);
        rc = config_reader_take (reader, "[") ? s_read_section (reader, &section)
                                              : s_read_entry (reader, section);
    }
    if (reader->format == CONFIG_FORMAT_INI && !s_has_quotes (reader->root)) {
        s_unmark (reader->root);
    }
    return rc;
}

typedef struct {
    config_format_t format;
    bool knows_quotes; // the file is plain INI, and had quotes
    bool adds_quotes;  // where other programs would see a comment
    dt_buffer_t *out;
    config_error_t *error;
} s_writer_t;

// A double quote between which nothing is escaped, so that PHP expands the references.
static const char AS_IT_IS[] = "\"";

// The quote with which a value was written, or else the one that it needs.
static const char *s_quote (const s_writer_t *self, const config_value_t *value)
{
    const config_dialect_t *dialect = config_dialect (self->format);
    const bool is_plain = self->format == CONFIG_FORMAT_INI;
    if (!dialect->needs_quotes || (is_plain && strchr (value->text, '\n'))) {
        return "";
    }
    if (value->marks & PROTOCOL_MARK_QUOTED && value->marks & PROTOCOL_MARK_BARE &&
        strstr (value->text, "${")) {
        return AS_IT_IS;
    }
    if (s_was_quoted (value)) {
        return value->marks & PROTOCOL_MARK_SINGLE ? "'" : "\"";
    }
    const bool needs_quotes = dialect->needs_quotes (value->text) ||
                              (self->knows_quotes && strpbrk (value->text, CONFIG_PHP_SPECIAL));
    return needs_quotes && self->adds_quotes && !(value->marks & PROTOCOL_MARK_BARE) ? "\"" : "";
}

static void s_spell (const s_writer_t *self, config_span_t name, const config_value_t *value,
                     const char *quote)
{
    const config_dialect_t *dialect = config_dialect (self->format);
    dt_buffer_t *out = self->out;
    dt_buffer_printf (out, value->type == CONFIG_MAP ? "[%.*s]" : "%.*s", (int) name.bytes,
                      name.data);
    if (value->type == CONFIG_MAP || value->type == CONFIG_NULL) {
        // It has only a name.
    } else if (config_is_one_of (name, DIRECTIVES)) {
        dt_buffer_printf (out, " %s", value->text);
    } else {
        config_print (out, dialect->equals);
        out->bytes -= out->data[out->bytes - 1] == ' ' && !*quote && strchr ("\n", *value->text);
        if (quote == AS_IT_IS) {
            dt_buffer_printf (out, "\"%s\"", value->text);
        } else {
            dialect->write (value->text, quote, out);
        }
    }
    config_print (out, "\n");
}

static bool s_reads_back (const s_writer_t *self, config_span_t name, const config_value_t *value,
                          size_t start)
{
    config_value_t *document = NULL;
    config_error_t error;
    if (config_read (self->format, NULL, self->out->data + start, self->out->bytes - start,
                     &document, &error) != 0) {
        return false;
    }
    const config_value_t *read = config_value_find (document, name.data, name.bytes);
    const bool has_text = value->type != CONFIG_MAP && value->type != CONFIG_NULL;
    const bool is_same = read && read->type == (has_text ? CONFIG_TEXT : value->type) &&
                         strcmp (read->text, value->text) == 0;
    config_value_destroy (&document);
    return is_same;
}

// Write an entry or a section's header. The reader decides which spelling fits.
static int s_write_line (const s_writer_t *self, config_span_t name, const config_value_t *value)
{
    const char *format = config_format_name (self->format);
    if (config_has_controls (name, "\t") ||
        config_has_controls (config_text (value), config_dialect (self->format)->controls)) {
        return CONFIG_REFUSE (self->error, value, "the %s format cannot hold control characters",
                              format);
    }
    const char *quotes[] = {s_quote (self, value), "\"", "'", ""};
    const size_t start = self->out->bytes;
    for (size_t i = 0; i < sizeof quotes / sizeof *quotes; i++) {
        self->out->bytes = start;
        s_spell (self, name, value, quotes[i]);
        if (s_reads_back (self, name, value, start)) {
            return 0;
        }
    }
    return CONFIG_REFUSE (self->error, value,
                          "the %s format cannot hold this name or value, with or without quotes",
                          format);
}

static config_span_t s_written_name (const s_writer_t *self, const config_value_t *value)
{
    return self->format == CONFIG_FORMAT_INI ? config_name (value)
                                             : config_ini_without_suffix (config_name (value));
}

static int s_write_entry (const s_writer_t *self, const config_value_t *entry)
{
    const bool is_list = entry->type == CONFIG_LIST;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < (is_list ? entry->count : 1); i++) {
        const config_value_t *value = is_list ? entry->children[i] : entry;
        rc = config_value_is_container (value)
                 ? CONFIG_REFUSE (self->error, value, "the %s format cannot hold a %s inside a %s",
                                  config_format_name (self->format), config_type_name (value->type),
                                  is_list ? "list" : "section")
                 : s_write_line (self, s_written_name (self, entry), value);
    }
    return rc;
}

int config_ini_write (config_format_t format, const config_value_t *document, dt_buffer_t *out,
                      config_error_t *error)
{
    const bool is_plain = format == CONFIG_FORMAT_PLAIN_INI;
    const s_writer_t self = {is_plain ? CONFIG_FORMAT_INI : format,
                             format == CONFIG_FORMAT_INI && s_has_quotes (document), !is_plain, out,
                             error};
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < document->count; i++) {
        if (document->children[i]->type != CONFIG_MAP) {
            rc = s_write_entry (&self, document->children[i]);
        }
    }
    for (size_t i = 0; rc == 0 && i < document->count; i++) {
        const config_value_t *section = document->children[i];
        if (section->type != CONFIG_MAP) {
            continue;
        }
        config_print (out, out->bytes ? "\n" : "");
        rc = s_write_line (&self, s_written_name (&self, section), section);
        for (size_t k = 0; rc == 0 && k < section->count; k++) {
            rc = s_write_entry (&self, section->children[k]);
        }
    }
    return rc;
}
