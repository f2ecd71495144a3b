// A template is an array of pieces. A section knows where its closing tag is.

#include "dtkv/config/config_template.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/config/config_private.h"
#include "transport/protocol/protocol_name.h"

#define TEMPLATE_BYTES_MAX ((size_t) 16 << 20)

// Nested sections multiply the work, even if they write nothing.
#define STEPS_MAX 50000000

#define SPACE " \t\r\n"

typedef struct {
    config_span_t before; // the literal text before the tag
    config_span_t name;
    char kind; // one of & # ^ / ! =
    uint32_t line;
    size_t end; // of a section: the index of its closing tag
} s_piece_t;

struct config_template {
    char *file;
    dt_buffer_t text;   // the pieces point into it
    dt_buffer_t pieces; // array of s_piece_t; the last is a closing tag for the whole template
};

typedef struct {
    config_reader_t reader;
    config_span_t text;                // the whole template
    config_span_t open;                // the opening delimiter
    config_span_t close;               // the closing delimiter
    size_t sections[CONFIG_DEPTH_MAX]; // indexes of the open sections
    size_t depth;                      // number of open sections
} s_parser_t;

typedef struct s_scope {
    const config_value_t *value;
    const config_value_t *item; // the current item of the innermost loop, or NULL
    const struct s_scope *outer;
} s_scope_t;

typedef struct {
    const config_template_t *source;
    dt_buffer_t *out;
    dt_buffer_t name; // scratch space
    size_t steps;
    config_error_t *error;
} s_render_t;

static s_piece_t *s_piece (const config_template_t *self, size_t index)
{
    return (s_piece_t *) self->pieces.data + index;
}

static const char *s_find (const s_parser_t *parser, const char *from, config_span_t word)
{
    return memmem (from, (size_t) (parser->text.data + parser->text.bytes - from), word.data,
                   word.bytes);
}

static void s_advance (config_reader_t *reader, const char *to)
{
    while (reader->at < to) {
        reader->line += *reader->at++ == '\n';
    }
}

// Read the tag at the reader's position.
static int s_read_tag (s_parser_t *parser, s_piece_t *piece)
{
    config_reader_t *reader = &parser->reader;
    const char *start = reader->at + parser->open.bytes;
    start += strspn (start, SPACE);
    if (config_is_in (*start, "><$")) {
        return CONFIG_SYNTAX (reader, "partials and template inheritance are not supported");
    }
    piece->line = reader->line;
    piece->kind = config_is_in (*start, "&#^/!={") ? *start++ : '&';
    dt_buffer_clear (&reader->text);
    config_print (&reader->text, piece->kind == '{' ? "}" : piece->kind == '=' ? "=" : "");
    dt_buffer_append (&reader->text, parser->close.data, parser->close.bytes);
    config_span_t close = config_span (&reader->text);
    const char *end = s_find (parser, start, close);
    if (!end) {
        return CONFIG_SYNTAX (reader, "the tag is not closed with %.*s", config_shown (close.bytes),
                              close.data);
    }
    piece->kind = piece->kind == '{' ? '&' : piece->kind;
    piece->name = config_trim (start, end);
    if (piece->name.bytes == 0 && piece->kind != '!') {
        return CONFIG_SYNTAX (reader, "the tag has no name");
    }
    s_advance (reader, end + close.bytes);
    return 0;
}

// A line that has only a tag without output is left out.
static void s_drop_standalone_line (s_parser_t *parser, s_piece_t *piece)
{
    const char *start = piece->before.data + piece->before.bytes;
    while (start > piece->before.data && config_is_in (start[-1], " \t")) {
        start--;
    }
    const char *end = parser->reader.at + strspn (parser->reader.at, " \t\r");
    if (piece->kind != '&' && (start == parser->text.data || start[-1] == '\n') &&
        (!*end || *end == '\n')) {
        piece->before.bytes = (size_t) (start - piece->before.data);
        s_advance (&parser->reader, end + (*end == '\n'));
    }
}

// Follow what the newest piece does to the open sections and the delimiters.
static int s_follow (config_template_t *self, s_parser_t *parser)
{
    size_t index = self->pieces.bytes / sizeof (s_piece_t) - 1;
    const s_piece_t *piece = s_piece (self, index);
    config_span_t name = piece->name;
    config_reader_t *reader = &parser->reader;
    if (piece->kind == '=') {
        size_t bytes = strcspn (name.data, SPACE);
        if (bytes >= name.bytes) {
            return CONFIG_SYNTAX (reader, "expected two delimiters, as in {{=<%% %%>=}}");
        }
        parser->open = (config_span_t){name.data, bytes};
        parser->close = config_trim (name.data + bytes, name.data + name.bytes);
    } else if (piece->kind == '/') {
        s_piece_t *section =
            parser->depth ? s_piece (self, parser->sections[--parser->depth]) : NULL;
        if (!section || config_span_compare (section->name, name) != 0) {
            return CONFIG_SYNTAX (reader, "%.*s is not the innermost open section",
                                  config_shown (name.bytes), name.data);
        }
        section->end = index;
    } else if (config_is_in (piece->kind, "#^")) {
        if (parser->depth == CONFIG_DEPTH_MAX) {
            return CONFIG_SYNTAX (reader, "nested more than %d levels deep", CONFIG_DEPTH_MAX);
        }
        parser->sections[parser->depth++] = index;
    }
    return 0;
}

static int s_parse (config_template_t *self, s_parser_t *parser)
{
    config_reader_t *reader = &parser->reader;
    for (const char *tag; (tag = s_find (parser, reader->at, parser->open)) != NULL;) {
        s_piece_t *piece = (s_piece_t *) dt_buffer_reserve (&self->pieces, sizeof *piece);
        self->pieces.bytes += sizeof *piece;
        *piece = (s_piece_t){.before = {reader->at, (size_t) (tag - reader->at)}};
        s_advance (reader, tag);
        if (s_read_tag (parser, piece) != 0 || s_follow (self, parser) != 0) {
            return DT_ERR_INVALID;
        }
        s_drop_standalone_line (parser, piece);
    }
    if (parser->depth > 0) {
        const s_piece_t *section = s_piece (self, parser->sections[parser->depth - 1]);
        reader->line = section->line;
        return CONFIG_SYNTAX (reader, "the section %.*s is not closed",
                              config_shown (section->name.bytes), section->name.data);
    }
    s_piece_t last = {
        .before = {reader->at, strlen (reader->at)}, .kind = '/', .line = reader->line};
    dt_buffer_append (&self->pieces, &last, sizeof last);
    return 0;
}

int config_template_new (const char *file, const void *data, size_t bytes,
                         config_template_t **self_p, config_error_t *error)
{
    if (bytes > TEMPLATE_BYTES_MAX) {
        return CONFIG_FAIL (error, file, 0, NULL, "the template is larger than %zu MiB",
                            TEMPLATE_BYTES_MAX >> 20);
    }
    config_template_t *self = dt_zalloc (1, sizeof *self);
    self->file = dt_strdup (file);
    int rc = config_decode (file, data, bytes, &self->text, error);
    s_parser_t parser = {
        .reader = {.file = file, .at = config_span (&self->text).data, .line = 1, .error = error},
        .text = config_span (&self->text),
        .open = {"{{", 2},
        .close = {"}}", 2},
    };
    rc = rc ? rc : s_parse (self, &parser);
    dt_buffer_deinit (&parser.reader.text);
    if (rc == 0) {
        *self_p = self;
    } else {
        config_template_destroy (&self);
    }
    return rc;
}

void config_template_destroy (config_template_t **self_p)
{
    config_template_t *self = *self_p;
    if (self) {
        dt_buffer_deinit (&self->pieces);
        dt_buffer_deinit (&self->text);
        free (self->file);
        free (self);
        *self_p = NULL;
    }
}

// Only the first segment of a path is also looked for in the outer scopes.
static const config_value_t *s_lookup (s_render_t *self, const s_scope_t *scope, config_span_t path)
{
    const config_value_t *value = scope->value;
    if (config_is_one_of (path, ".")) {
        return value;
    }
    for (size_t at = 0; value && at <= path.bytes;) {
        const char *dot = memchr (path.data + at, '.', path.bytes - at);
        size_t end = dot ? (size_t) (dot - path.data) : path.bytes;
        dt_buffer_clear (&self->name);
        protocol_name_unescape (&self->name, path.data + at, end - at);
        value = config_value_find (value, self->name.data, self->name.bytes);
        for (; !value && at == 0 && scope->outer; self->steps++) {
            scope = scope->outer;
            value = config_value_find (scope->value, self->name.data, self->name.bytes);
        }
        at = end + 1;
    }
    return value;
}

static int s_variable (s_render_t *self, const s_piece_t *piece, const s_scope_t *scope)
{
    if (scope->item && config_is_one_of (piece->name, "*")) {
        dt_buffer_append (self->out, scope->item->name, scope->item->name_bytes);
        return 0;
    }
    const config_value_t *value = s_lookup (self, scope, piece->name);
    if (value && value->type == CONFIG_MAP && config_value_get (value, "")) {
        value = config_value_get (value, "");
    }
    if (!value || config_value_is_container (value)) {
        return CONFIG_FAIL (self->error, self->source->file, piece->line, scope->item, "%.*s %s",
                            config_shown (piece->name.bytes), piece->name.data,
                            value ? "is a map or list, not a single value; use a section"
                                  : "is missing");
    }
    dt_buffer_append (self->out, value->text, value->type == CONFIG_NULL ? 0 : value->bytes);
    return 0;
}

// The text "false" counts too, because `dtctl put` and .env files have no booleans.
static bool s_is_false (const config_value_t *value)
{
    return !value || value->type == CONFIG_NULL || value->count + value->bytes == 0 ||
           config_is_one_of (config_text (value), "false");
}

static int s_render (s_render_t *self, size_t index, const s_scope_t *scope);

static int s_section (s_render_t *self, size_t index, const s_scope_t *scope)
{
    const s_piece_t *piece = s_piece (self->source, index);
    config_span_t path = piece->name;
    bool is_loop = true;
    if (config_is_one_of (path, "* .*")) {
        path = (config_span_t){".", 1};
    } else if (path.bytes > 2 && memcmp (path.data + path.bytes - 2, ".*", 2) == 0) {
        path.bytes -= 2;
    } else {
        is_loop = false;
    }
    const config_value_t *value = s_lookup (self, scope, path);
    if (s_is_false (value)) {
        return piece->kind == '^' ? s_render (self, index + 1, scope) : 0;
    }
    if (is_loop && !config_value_is_container (value)) {
        return CONFIG_FAIL (self->error, self->source->file, piece->line, value,
                            "a loop needs a map or list, not a single value");
    }
    if (piece->kind == '^') {
        return 0;
    }
    if (!is_loop && value->type != CONFIG_LIST) {
        return s_render (self, index + 1, &(s_scope_t){value, scope->item, scope});
    }
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < value->count; i++) {
        rc =
            s_render (self, index + 1, &(s_scope_t){value->children[i], value->children[i], scope});
    }
    return rc;
}

// Render from a piece up to the closing tag of its section.
static int s_render (s_render_t *self, size_t index, const s_scope_t *scope)
{
    int rc = 0;
    for (; rc == 0; index++) {
        const s_piece_t *piece = s_piece (self->source, index);
        dt_buffer_append (self->out, piece->before.data, piece->before.bytes);
        if (++self->steps > STEPS_MAX || self->out->bytes > CONFIG_FILE_BYTES_MAX) {
            return CONFIG_FAIL (self->error, self->source->file, piece->line, NULL,
                                "the output needs more than %zu MiB or %d steps",
                                CONFIG_FILE_BYTES_MAX >> 20, STEPS_MAX);
        }
        if (piece->kind == '/') {
            break;
        }
        if (piece->kind == '&') {
            rc = s_variable (self, piece, scope);
        } else if (config_is_in (piece->kind, "#^")) {
            rc = s_section (self, index, scope);
            index = piece->end;
        }
    }
    return rc;
}

int config_template_render (const config_template_t *self, const config_value_t *document,
                            dt_buffer_t *out, config_error_t *error)
{
    size_t start = out->bytes;
    s_render_t render = {.source = self, .out = out, .error = error};
    int rc = s_render (&render, 0, &(s_scope_t){.value = document});
    dt_buffer_deinit (&render.name);
    if (rc != 0) {
        out->bytes = start;
    }
    return rc;
}
