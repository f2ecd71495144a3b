// YAML: libyaml parses, and this file resolves types [YAML 1.2, 10.3], aliases and merge keys.

#include <yaml.h>

#include "base/dt_assert.h"
#include "base/dt_base64.h"
#include "base/dt_text.h"
#include "dtkv/service/config/config_private.h"

// The estimated memory of a value that an alias or a merge key copies, besides its name and text.
#define VALUE_BYTES 128

// With config_limits_t.bounds_time. A file is never refused for runs of white space up to that length.
#define TAG_DIRECTIVES_MAX 100
#define BLANK_RUN_BYTES    4096

#define TAG_PREFIX "tag:yaml.org,2002:"

// The mark of a map or list whose end has not been read.
#define MARK_OPEN 1

typedef struct {
    config_reader_t *reader;
    yaml_parser_t parser;
    yaml_event_t event;      // the current event
    config_value_t *anchors; // table of the values that have an anchor
    config_value_t *aside;   // list of values outside the document: of `<<`, and anchored names
    size_t expansion_bytes;  // the memory of the copies so far
    size_t depth;            // open maps and lists, including those aside
} s_yaml_t;

static config_span_t s_span (const yaml_char_t *text)
{
    return (config_span_t){(const char *) text, strlen ((const char *) text)};
}

// The start of the reader's line.
static const char *s_line (const config_reader_t *reader)
{
    const char *at = reader->at;
    for (uint32_t line = 1; line < reader->line && *at; at++) {
        line += *at == '\n';
    }
    return at;
}

static int s_next (s_yaml_t *self)
{
    config_reader_t *reader = self->reader;
    yaml_parser_t *parser = &self->parser;
    yaml_event_delete (&self->event);
    if (yaml_parser_parse (parser, &self->event)) {
        reader->line = (uint32_t) self->event.start_mark.line + 1;
        return 0;
    }
    dt_assert (parser->error != YAML_MEMORY_ERROR);
    reader->line = (uint32_t) parser->problem_mark.line + 1;
    for (size_t i = 0; parser->error == YAML_READER_ERROR && i < parser->problem_offset; i++) {
        reader->line += reader->at[i] == '\n';
    }
    const char *line = s_line (reader);
    // A tab is allowed inside [] and {}. Within quotes it is too, so libyaml's cause is also given.
    if (parser->error == YAML_SCANNER_ERROR && parser->flow_level == 0 &&
        line[strspn (line, " ")] == '\t') {
        return CONFIG_SYNTAX (reader, "%s; the line is indented with a tab, but YAML needs spaces",
                              parser->problem);
    }
    if (strstr (parser->problem, "cannot start any token") && line[strcspn (line, "@\n")] == '@') {
        return CONFIG_SYNTAX (reader,
                              "%s; put a value that begins with @ in quotes, or, if Maven replaces "
                              "it, apply the file from target/classes",
                              parser->problem);
    }
    if (parser->context) {
        return CONFIG_SYNTAX (reader, "%s (%s, from line %zu)", parser->problem, parser->context,
                              parser->context_mark.line + 1);
    }
    return CONFIG_SYNTAX (reader, "%s", parser->problem);
}

// Append a decimal number in JSON's syntax. 0755 is not taken for one, because YAML 1.1 and 1.2
// disagree about its value.
static bool s_decimal (const char *text, dt_buffer_t *out)
{
    config_print (out, *text == '-' ? "-" : "");
    text += config_is_in (*text, "+-");
    if (config_is_one_of ((config_span_t){text, strlen (text)}, ".inf .Inf .INF")) {
        config_print (out, "inf");
        return true;
    }
    size_t whole = strspn (text, CONFIG_DIGITS);
    bool has_point = text[whole] == '.';
    bool has_fraction = has_point && config_digit (text[whole + 1]) < 10;
    if (whole == 0 && !has_fraction) {
        return false;
    }
    config_print (out, whole == 0 ? "0" : "");
    dt_buffer_append (out, text, whole + has_point);
    config_print (out, has_point && !has_fraction ? "0" : "");
    config_print (out, text + whole + has_point);
    return config_type_accepts (CONFIG_NUMBER, (const char *) out->data, out->bytes);
}

// Find the type of a scalar without quotes, and change the text to its stored form.
static int s_resolve (config_reader_t *reader, config_span_t *text, config_type_t *type)
{
    static const struct {
        const char *words;
        const char *stored;
        config_type_t type;
    } WORDS[] = {
        {" ~ null Null NULL", "null", CONFIG_NULL}, // the first word is the empty one
        {"true True TRUE", "true", CONFIG_BOOLEAN},
        {"false False FALSE", "false", CONFIG_BOOLEAN},
        {".nan .NaN .NAN", "nan", CONFIG_NUMBER},
    };
    for (size_t i = 0; text->bytes <= 5 && i < sizeof WORDS / sizeof *WORDS; i++) {
        if (config_is_one_of (*text, WORDS[i].words)) {
            *text = (config_span_t){WORDS[i].stored, strlen (WORDS[i].stored)};
            *type = WORDS[i].type;
            return 0;
        }
    }
    const char *data = text->data;
    bool is_number;
    if (data[0] == '0' && config_is_in (data[1], "xo")) {
        config_span_t digits = {data + 2, text->bytes - 2};
        if (digits.bytes > CONFIG_RADIX_DIGITS_MAX) {
            return CONFIG_SYNTAX (reader, "the number has more than %d digits; put it in quotes",
                                  CONFIG_RADIX_DIGITS_MAX);
        }
        is_number = config_append_decimal (&reader->text, digits, data[1] == 'x' ? 16 : 8);
    } else {
        is_number = strlen (data) == text->bytes && s_decimal (data, &reader->text);
    }
    if (is_number) {
        *text = config_span (&reader->text);
        *type = CONFIG_NUMBER;
    } else if (config_type_accepts (CONFIG_DATETIME, data, text->bytes) && data[2] != ':') {
        *type = CONFIG_DATETIME;
    }
    return 0;
}

static bool s_is_tag (const yaml_char_t *tag, const char *names)
{
    return tag && strncmp ((const char *) tag, TAG_PREFIX, strlen (TAG_PREFIX)) == 0 &&
           config_is_one_of (s_span (tag + strlen (TAG_PREFIX)), names);
}

static int s_check_tag (config_reader_t *reader, const yaml_char_t *tag, config_type_t type)
{
    static const char *const TAGS[] = {"str",       "int float", "bool", "null",
                                       "timestamp", "map",       "seq"};
    if (!tag || config_is_one_of (s_span (tag), "!") || s_is_tag (tag, TAGS[type])) {
        return 0;
    }
    // The message leaves the tag out, because it may be a password without its quotes.
    return CONFIG_SYNTAX (
        reader, "the tag is not supported for this value; put text that begins with '!' in quotes");
}

static int s_binary (config_reader_t *reader, config_span_t *text)
{
    dt_buffer_t packed = {0};
    for (size_t i = 0; i < text->bytes; i++) {
        dt_buffer_append (&packed, text->data + i, !config_is_in (text->data[i], " \t\n"));
    }
    int rc = dt_base64_read (&reader->text, config_span (&packed).data, packed.bytes);
    dt_buffer_deinit (&packed);
    *text = config_span (&reader->text);
    return rc ? CONFIG_SYNTAX (reader, "the !!binary value is not valid base64") : 0;
}

static int s_scalar (s_yaml_t *self, config_span_t *text, config_type_t *type)
{
    config_reader_t *reader = self->reader;
    const yaml_char_t *tag = self->event.data.scalar.tag;
    *text = (config_span_t){(const char *) self->event.data.scalar.value,
                            self->event.data.scalar.length};
    *type = CONFIG_TEXT;
    dt_buffer_clear (&reader->text);
    if (s_is_tag (tag, "binary")) {
        return s_binary (reader, text);
    }
    bool is_typed = tag ? s_is_tag (tag, "int float bool null timestamp")
                        : self->event.data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
    config_note_invisible (reader, (uint32_t) self->event.start_mark.line + 1,
                           is_typed ? *text : CONFIG_EMPTY);
    int rc = is_typed ? s_resolve (reader, text, type) : 0;
    if (*type == CONFIG_NUMBER && s_is_tag (tag, "float") &&
        !strpbrk ((const char *) self->event.data.scalar.value, ".eE")) {
        config_print (&reader->text, ".0");
        *text = config_span (&reader->text);
    }
    return rc ? rc : s_check_tag (reader, tag, *type);
}

static int s_charge (s_yaml_t *self, const config_value_t *value)
{
    self->expansion_bytes += VALUE_BYTES + value->name_bytes + value->bytes;
    const size_t mib_max = self->reader->limits.expansion_mib_max;
    if (self->expansion_bytes > mib_max << 20) {
        self->reader->is_too_big = true;
        return CONFIG_SYNTAX (self->reader, "aliases expand to more than %zu MiB", mib_max);
    }
    return config_reader_reserve (self->reader, value->name_bytes + value->bytes);
}

static int s_copy (s_yaml_t *self, config_value_t *parent, config_span_t name,
                   const config_value_t *source)
{
    config_value_t *copy =
        config_reader_add (self->reader, parent, name, source->type, config_text (source));
    if (!copy) {
        return DT_ERR_INVALID;
    }
    copy->marks = source->marks;
    int rc = s_charge (self, source);
    for (size_t i = 0; rc == 0 && i < source->count; i++) {
        rc = s_copy (self, copy, config_name (source->children[i]), source->children[i]);
    }
    return rc;
}

static int s_alias (s_yaml_t *self, const config_value_t **value)
{
    const yaml_char_t *anchor = self->event.data.alias.anchor;
    *value = config_table_get (self->anchors, s_span (anchor));
    if (!*value) { // It may be a password, so it is not shown.
        return CONFIG_SYNTAX (
            self->reader,
            "the alias has no anchor before it; put text that begins with '*' in quotes");
    }
    if ((*value)->mark == MARK_OPEN) {
        return CONFIG_SYNTAX (self->reader, "the alias *%.100s refers to a value that contains it",
                              anchor);
    }
    return 0;
}

// A map's own names win over merged ones, and an earlier source wins over a later one.
static int s_merge (s_yaml_t *self, config_value_t *map, const config_value_t *sources)
{
    bool is_list = sources->type == CONFIG_LIST;
    int rc = 0;
    self->reader->line = sources->line;
    for (size_t i = 0; rc == 0 && i < (is_list ? sources->count : 1); i++) {
        const config_value_t *source = is_list ? sources->children[i] : sources;
        if (source->type != CONFIG_MAP) {
            return CONFIG_SYNTAX (self->reader, "the merge key << needs a map or a list of maps");
        }
        for (size_t k = 0; rc == 0 && k < source->count; k++) {
            const config_value_t *child = source->children[k];
            if (!config_value_find (map, child->name, child->name_bytes)) {
                rc = s_copy (self, map, config_name (child), child);
            }
        }
    }
    return rc;
}

static int s_read_value (s_yaml_t *self, config_value_t *parent);

// True if the current event is a scalar whose meaning in YAML 1.1 would change with quotes.
static bool s_is_bare (const yaml_event_t *event)
{
    return event->type == YAML_SCALAR_EVENT && !event->data.scalar.tag &&
           event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE &&
           config_yaml_is_special (s_span (event->data.scalar.value));
}

// Put the name that the current event gives into the reader's `name`.
static int s_read_name (s_yaml_t *self, bool *is_merge)
{
    const yaml_event_t *event = &self->event;
    config_reader_t *reader = self->reader;
    dt_buffer_clear (&reader->name);
    if (event->type == YAML_SCALAR_EVENT && !s_is_tag (event->data.scalar.tag, "binary")) {
        const yaml_char_t *tag = event->data.scalar.tag;
        dt_buffer_append (&reader->name, event->data.scalar.value, event->data.scalar.length);
        *is_merge =
            config_is_one_of (config_span (&reader->name), "<<") &&
            (tag ? s_is_tag (tag, "merge") : event->data.scalar.style == YAML_PLAIN_SCALAR_STYLE);
        return !*is_merge && (tag || event->data.scalar.anchor) ? s_read_value (self, self->aside)
                                                                : 0;
    }
    const config_value_t *value = NULL;
    if (event->type == YAML_ALIAS_EVENT && s_alias (self, &value) != 0) {
        return DT_ERR_INVALID;
    }
    if (!value || config_value_is_container (value) ||
        !dt_utf8_is_valid (value->text, value->bytes)) {
        return CONFIG_SYNTAX (reader,
                              "a name must be text; put a value that begins with {{ in quotes");
    }
    dt_buffer_append (&reader->name, value->text, value->bytes);
    return s_charge (self, value);
}

static int s_read_map (s_yaml_t *self, config_value_t *map)
{
    size_t merged = SIZE_MAX; // where the value of `<<` is in `aside`
    int rc = s_next (self);
    while (rc == 0 && self->event.type != YAML_MAPPING_END_EVENT) {
        uint32_t line = self->reader->line;
        const bool has_bare_name = s_is_bare (&self->event);
        bool is_merge = false;
        rc = s_read_name (self, &is_merge);
        if (is_merge && merged != SIZE_MAX) {
            return CONFIG_SYNTAX (self->reader,
                                  "duplicate key <<; merge several maps with <<: [*a, *b]");
        }
        merged = is_merge ? self->aside->count : merged;
        rc = rc ? rc : s_next (self);
        self->reader->line = line;
        rc = rc ? rc : s_read_value (self, is_merge ? self->aside : map);
        if (rc == 0 && !is_merge) {
            uint8_t *marks = &map->children[map->count - 1]->marks;
            *marks &= (uint8_t) ~PROTOCOL_MARK_BARE_NAME; // An alias has copied it.
            *marks |= has_bare_name ? PROTOCOL_MARK_BARE_NAME : 0;
        }
        rc = rc ? rc : s_next (self);
    }
    return rc == 0 && merged != SIZE_MAX ? s_merge (self, map, self->aside->children[merged]) : rc;
}

static int s_read_list (s_yaml_t *self, config_value_t *list)
{
    int rc = s_next (self);
    while (rc == 0 && self->event.type != YAML_SEQUENCE_END_EVENT) {
        rc = s_read_value (self, list);
        rc = rc ? rc : s_next (self);
    }
    return rc;
}

static int s_read_children (s_yaml_t *self, config_value_t *value)
{
    if (self->depth++ > CONFIG_DEPTH_MAX) {
        return CONFIG_SYNTAX (self->reader, "nested more than %d levels deep", CONFIG_DEPTH_MAX);
    }
    value->mark = MARK_OPEN;
    int rc = value->type == CONFIG_MAP ? s_read_map (self, value) : s_read_list (self, value);
    value->mark = 0;
    self->depth--;
    return rc;
}

// Read the value that begins with the current event.
static int s_read_value (s_yaml_t *self, config_value_t *parent)
{
    const yaml_event_t *event = &self->event;
    config_span_t name = config_span (&self->reader->name);
    config_span_t text = CONFIG_EMPTY;
    config_type_t type = event->type == YAML_MAPPING_START_EVENT ? CONFIG_MAP : CONFIG_LIST;
    const yaml_char_t *anchor;
    const config_value_t *source;
    int rc;
    switch (event->type) {
    case YAML_ALIAS_EVENT:
        rc = s_alias (self, &source);
        return rc ? rc : s_copy (self, parent, name, source);
    case YAML_SCALAR_EVENT:
        anchor = event->data.scalar.anchor;
        rc = s_scalar (self, &text, &type);
        break;
    case YAML_MAPPING_START_EVENT:
        anchor = event->data.mapping_start.anchor;
        rc = s_check_tag (self->reader, event->data.mapping_start.tag, type);
        break;
    case YAML_SEQUENCE_START_EVENT:
        anchor = event->data.sequence_start.anchor;
        rc = s_check_tag (self->reader, event->data.sequence_start.tag, type);
        break;
    default:
        return CONFIG_SYNTAX (self->reader, "expected a value");
    }
    if (rc == 0 && anchor) { // Its entry in the table takes the memory of a value.
        self->reader->values++;
        rc = config_reader_reserve (self->reader, CONFIG_COST_FILE_VALUE);
    }
    config_value_t *value = rc ? NULL : config_reader_add (self->reader, parent, name, type, text);
    if (!value) {
        return DT_ERR_INVALID;
    }
    value->marks = type == CONFIG_TEXT && s_is_bare (event) ? PROTOCOL_MARK_BARE : 0;
    if (type == CONFIG_TEXT && s_is_tag (event->data.scalar.tag, "binary") &&
        dt_utf8_is_valid (text.data, text.bytes)) {
        value->marks = CONFIG_BINARY_MARKS;
    }
    if (type == CONFIG_NUMBER && !event->data.scalar.tag && config_is_finite (value) &&
        config_is_one_of ((config_span_t){(const char *) event->data.scalar.value, 2},
                          "0o -. +.")) {
        value->marks = PROTOCOL_MARK_BARE; // PyYAML reads 0o17 and -.5 as text.
    }
    if (anchor) {
        config_table_set (self->anchors, s_span (anchor), value);
    }
    return config_value_is_container (value) ? s_read_children (self, value) : 0;
}

static int s_read_document (s_yaml_t *self)
{
    const yaml_event_t *event = &self->event;
    int rc = s_next (self);
    // A `---` with nothing after it does not count as a document.
    if (rc != 0 ||
        (event->type == YAML_SCALAR_EVENT && event->start_mark.index == event->end_mark.index)) {
        return rc;
    }
    if (!self->reader->root) {
        return s_read_value (self, NULL);
    }
    config_value_t *documents = config_reader_documents (self->reader);
    return documents ? s_read_value (self, documents) : DT_ERR_INVALID;
}

// `next` is the byte after the token. The token of a key is empty unless it is a question mark.
static const char *s_misreading (const yaml_token_t *token, char next)
{
    if (token->type == YAML_ANCHOR_TOKEN && config_is_in (next, "?:%@`")) {
        return "the name of an anchor can have only letters, digits, '_' and '-'";
    }
    if (token->type == YAML_KEY_TOKEN && token->end_mark.index > token->start_mark.index &&
        !strchr (" \t\n", next)) {
        return "inside [] or {}, put text that begins with '?' in quotes";
    }
    return NULL;
}

// libyaml reads [?x] as [{x: null}], and &a:b c as &a ":b c". Only its tokens show this.
static int s_refuse_misreadings (config_reader_t *reader)
{
    config_reader_take (reader, "\xEF\xBB\xBF"); // libyaml does not count a byte order mark
    config_span_t rest = {reader->at, strlen (reader->at)};
    yaml_parser_t scanner;
    int is_ready = yaml_parser_initialize (&scanner);
    dt_assert (is_ready);
    yaml_parser_set_encoding (&scanner, YAML_UTF8_ENCODING);
    yaml_parser_set_input_string (&scanner, (const uint8_t *) rest.data, rest.bytes);
    const char *cause = NULL;
    size_t characters = 0;
    yaml_token_t token;
    while (!cause && yaml_parser_scan (&scanner, &token) && token.type != YAML_NO_TOKEN) {
        for (; characters < token.end_mark.index && rest.bytes > 0; characters++) {
            config_take_character (&rest);
        }
        cause = s_misreading (&token, *rest.data);
        reader->line = (uint32_t) token.start_mark.line + 1;
        yaml_token_delete (&token);
    }
    yaml_parser_delete (&scanner);
    return cause ? CONFIG_SYNTAX (reader, "%s", cause) : 0;
}

static bool s_is_break (uint32_t code)
{
    return code == '\n' || code == 0x85 || code == 0x2028 || code == 0x2029;
}

// libyaml compares each %TAG directive with all earlier ones. And after each word of a scalar it clears a
// buffer that is as large as the longest run of white space in that scalar so far.
static int s_refuse_slow (config_reader_t *reader)
{
    config_span_t rest = {reader->at, strlen (reader->at)};
    const uint64_t cleared_max = (uint64_t) rest.bytes * BLANK_RUN_BYTES / 2;
    uint64_t cleared = 0, run = 0, longest = 0;
    size_t directives = 0;
    while (rest.bytes > 0 && cleared <= cleared_max && directives <= TAG_DIRECTIVES_MAX) {
        const size_t before = rest.bytes;
        const uint32_t code = config_take_character (&rest);
        if (s_is_break (code) || code == ' ' || code == '\t') {
            directives += s_is_break (code) && strncmp (rest.data, "%TAG", 4) == 0;
            run += before - rest.bytes;
        } else if (run > 0) {
            longest = run > longest ? run : longest;
            cleared += longest;
            run = 0;
        }
    }
    reader->is_too_big = cleared > cleared_max || directives > TAG_DIRECTIVES_MAX;
    if (directives > TAG_DIRECTIVES_MAX) {
        return CONFIG_SYNTAX (reader, "the file has more than %d %%TAG directives",
                              TAG_DIRECTIVES_MAX);
    }
    return reader->is_too_big
               ? CONFIG_SYNTAX (reader,
                                "the file has much text after a run of more than %d bytes of white "
                                "space, which would take too long to read",
                                BLANK_RUN_BYTES)
               : 0;
}

int config_yaml_read (config_reader_t *reader)
{
    if (reader->limits.bounds_time && s_refuse_slow (reader) != 0) {
        return DT_ERR_INVALID;
    }
    s_yaml_t self = {
        .reader = reader,
        .anchors = config_value_new (CONFIG_MAP, NULL, 0),
        .aside = config_value_new (CONFIG_LIST, NULL, 0),
    };
    int is_ready = yaml_parser_initialize (&self.parser);
    dt_assert (is_ready);
    yaml_parser_set_input_string (&self.parser, (const uint8_t *) reader->at, strlen (reader->at));
    int rc = 0;
    while (rc == 0 && self.event.type != YAML_STREAM_END_EVENT) {
        rc =
            self.event.type == YAML_DOCUMENT_START_EVENT ? s_read_document (&self) : s_next (&self);
    }
    if (rc == 0 && !reader->root) {
        rc = CONFIG_SYNTAX (reader, "the file has no YAML document; write {} for an empty one");
    }
    yaml_event_delete (&self.event);
    yaml_parser_delete (&self.parser);
    config_value_destroy (&self.aside);
    config_value_destroy (&self.anchors);
    return rc == 0 && strpbrk (reader->at, "?&") ? s_refuse_misreadings (reader) : rc;
}
