// .env files: NAME=value, with the quotes of dotenv libraries and the references of a shell.
//
// Unless references are expanded, a value that has one is marked as bare, and is written so that its
// consumer expands it.

#include "dtkv/service/config/config_private.h"
#include "dtkv/service/config/config_secrets.h"

#define BLANK " \t"
#define NAME  CONFIG_WORD "."

// What has a meaning between a shell's double quotes.
#define SPECIAL "\"\\$`"

#define VARIABLE "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_" CONFIG_DIGITS

enum { NESTING_MAX = 16, VARIABLE_BYTES_MAX = 255 };

// $NAME, ${NAME}, or ${NAME:-word} with one of the operators -, + and ?, each with or without the colon.
typedef struct {
    config_span_t name;
    bool has_colon;
    char sign;          // of the operator, or 0
    config_span_t word; // It may have references, but nothing else that a shell interprets.
    const char *end;
} s_reference_t;

// False if no reference begins here.
static bool s_parse (const char *at, int depth, s_reference_t *self)
{
    if (*at++ != '$' || depth > NESTING_MAX) {
        return false;
    }
    const bool has_braces = *at == '{';
    at += has_braces;
    *self = (s_reference_t){.name = {at, config_digit (*at) < 10 ? 0 : strspn (at, VARIABLE)}};
    at += self->name.bytes;
    if (has_braces && config_is_in (at[*at == ':'], "-+?")) {
        self->has_colon = *at == ':';
        self->sign = at[self->has_colon];
        self->word.data = at += self->has_colon + 1;
        for (s_reference_t inner;
             s_parse (at += strcspn (at, SPECIAL "'()}\n\r"), depth + 1, &inner);) {
            at = inner.end;
        }
        self->word.bytes = (size_t) (at - self->word.data);
    }
    self->end = at + has_braces;
    return self->name.bytes > 0 && self->name.bytes <= VARIABLE_BYTES_MAX &&
           (!has_braces || *at == '}');
}

// What a value has besides text.
typedef struct {
    config_reader_t *reader;
    size_t expansion_bytes; // in the whole file
    bool keeps_references;  // in the whole file
    config_span_t name;     // of the value
    bool has_reference, has_escaped_dollar, has_command, is_expanded;
    bool extends;      // It was expanded from the earlier value of its own name.
    const char *doubt; // What a shell and dotenv libraries read differently in it, or NULL.
} s_env_t;

static int s_append_unquoted (s_env_t *self, config_span_t text);

// Only for a value that is refused, because this adds its key to the document.
static bool s_is_secret (const s_env_t *self)
{
    config_reader_t *reader = self->reader;
    const config_options_t *options = reader->options;
    const config_value_t *value =
        config_value_find (reader->root, self->name.data, self->name.bytes);
    if (!value) {
        value = config_reader_add (reader, reader->root, self->name, CONFIG_TEXT, CONFIG_EMPTY);
    }
    return !value || (options->is_secret && options->is_secret (options->user, value));
}

static int s_expand (s_env_t *self, const s_reference_t *reference)
{
    config_reader_t *reader = self->reader;
    char name[VARIABLE_BYTES_MAX + 1] = "";
    memcpy (name, reference->name.data, reference->name.bytes);
    const config_value_t *earlier = config_value_get (reader->root, name);
    self->is_expanded = true;
    self->extends |= config_span_compare (reference->name, self->name) == 0;
    const char *text = earlier                     ? earlier->text
                       : reader->options->variable ? reader->options->variable (name)
                                                   : NULL;
    const bool is_set = text && (*text || !reference->has_colon);
    if (reference->sign == '+' || (reference->sign == '-' && !is_set)) {
        return is_set == (reference->sign == '+') ? s_append_unquoted (self, reference->word) : 0;
    }
    if (!is_set) {
        // Anything else may be the rest of a password with a dollar sign.
        const bool is_shown =
            (reference->name.data[-1] == '{' ||
             (reader->text.bytes == 0 && !name[strspn (name, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_")])) &&
            !s_is_secret (self);
        return CONFIG_SYNTAX (reader,
                              "%s has no value; set it above, give a default as in ${%s:-}, or put "
                              "the text in single quotes",
                              is_shown ? name : "the variable after '$'", is_shown ? name : "NAME");
    }
    const size_t bytes = strlen (text);
    self->expansion_bytes += bytes;
    if (self->expansion_bytes > reader->limits.expansion_mib_max << 20) {
        reader->is_too_big = true;
        return CONFIG_SYNTAX (reader, "references expand to more than %zu MiB",
                              reader->limits.expansion_mib_max);
    }
    // The scratch space may double, and the value is a copy of it.
    const int rc = config_reader_reserve (reader, 4 * bytes);
    dt_buffer_append (&reader->text, text, rc == 0 ? bytes : 0);
    return rc;
}

// Append the reference or else the byte at *at, and pass it. A reference must not cross `end`.
static int s_append_next (s_env_t *self, const char **at, const char *end)
{
    const char *start = *at;
    s_reference_t reference;
    const bool is_reference = s_parse (start, 0, &reference) && (!end || reference.end <= end);
    *at = is_reference ? reference.end : start + 1;
    self->has_command |= *start == '`' || (start[0] == '$' && start[1] == '(');
    if (*start == '$' && !is_reference && config_is_in (start[1], CONFIG_DIGITS "$?!#*@-{")) {
        self->doubt = "a $ that begins no reference";
    }
    if (is_reference && self->reader->options->expands) {
        return s_expand (self, &reference);
    }
    self->has_reference |= is_reference;
    dt_buffer_append (&self->reader->text, start, (size_t) (*at - start));
    return 0;
}

static int s_append_unquoted (s_env_t *self, config_span_t text)
{
    int rc = 0;
    for (const char *at = text.data, *end = at + text.bytes; rc == 0 && at < end;) {
        if (config_is_in (*at, BLANK "\\\"';&|<>()")) {
            self->doubt = "a space, a backslash or one of \"';&|<>() outside quotes";
        } else if (*at == '~' && (at == text.data || at[-1] == ':')) {
            self->doubt = "a ~ outside quotes";
        }
        if (at[0] == '\\' && at[1] == '$') {
            config_print (&self->reader->text, self->reader->options->expands ? "$" : "\\$");
            self->has_escaped_dollar = true;
            at += 2;
        } else {
            rc = s_append_next (self, &at, end);
        }
    }
    return rc;
}

static int s_read_quoted (s_env_t *self)
{
    config_reader_t *reader = self->reader;
    uint32_t line = reader->line;
    char quote = *reader->at++;
    // Between single quotes, a shell writes a quote as '\''.
    for (char byte; (byte = *reader->at++) != quote ||
                    (quote == '\'' && config_reader_take (reader, "\\''"));) {
        if (!byte) {
            reader->line = line;
            return CONFIG_SYNTAX (reader, "the closing quote is missing");
        }
        reader->line += byte == '\n';
        if (quote == '"' && config_is_in (byte, "$`")) {
            reader->at--;
            if (s_append_next (self, &reader->at, NULL) != 0) {
                return DT_ERR_INVALID;
            }
            continue;
        }
        self->has_escaped_dollar |= byte == '\\' && *reader->at == '$';
        if (byte == '\\' && config_is_in (*reader->at, quote == '"' ? "abfnrtv$`'\n" : "\\")) {
            self->doubt = "an escape with a backslash";
        }
        bool is_escape = byte == '\\' && quote == '"' &&
                         (config_reader_take (reader, "\n") ||
                          config_reader_escape (reader, SPECIAL "nrt", &reader->text));
        dt_buffer_append (&reader->text, &byte, !is_escape);
    }
    config_reader_skip (reader, BLANK);
    if (!strchr ("#\n", *reader->at)) {
        return CONFIG_SYNTAX (
            reader, "unexpected text after the quoted value that begins on line %u", line);
    }
    return 0;
}

static int s_read_value (s_env_t *self)
{
    config_reader_t *reader = self->reader;
    self->has_reference = self->has_escaped_dollar = self->has_command = self->extends = false;
    self->is_expanded = false;
    self->doubt = NULL;
    dt_buffer_clear (&reader->text);
    config_reader_skip (reader, BLANK);
    if (config_is_in (*reader->at, "\"'")) {
        return s_read_quoted (self);
    }
    const char *start = reader->at;
    for (const char *at = start;
         *at && *at != '\n' && !(*at == '#' && config_is_in (at[-1], BLANK)); at++) {
        if (!config_is_in (*at, BLANK)) {
            reader->at = at + 1;
        }
    }
    return s_append_unquoted (self, (config_span_t){start, (size_t) (reader->at - start)});
}

static config_span_t s_read_name (config_reader_t *reader)
{
    config_span_t name = {reader->at, strspn (reader->at, NAME)};
    reader->at += name.bytes;
    config_reader_skip (reader, BLANK);
    return name;
}

static int s_add (s_env_t *self)
{
    config_reader_t *reader = self->reader;
    const config_span_t name = self->name;
    self->keeps_references |= self->has_reference;
    const config_value_t *first = config_value_find (reader->root, name.data, name.bytes);
    if (first && self->keeps_references) {
        return CONFIG_FAIL (
            reader->error, reader->file, reader->line, first,
            "duplicate key, first defined on line %u; a reference may need that "
            "value, so give both --last-wins and --expand (HTTP: last_wins, expand)",
            first->line);
    }
    const config_options_t *options = reader->options;
    const config_options_t extending = {.last_wins = true};
    reader->options = self->extends ? &extending : options; // No value is lost.
    config_value_t *value =
        config_reader_add (reader, reader->root, name, CONFIG_TEXT, config_span (&reader->text));
    reader->options = options;
    if (!value) {
        return DT_ERR_INVALID;
    }
    value->mark = self->is_expanded ? CONFIG_MARK_EXPANDED : 0;
    if (self->has_command) {
        CONFIG_NOTE (reader->options, reader->file, value->line, value,
                     "a command in $(...) or `...` is not run, but is stored and exported as text");
    } else if (self->doubt) {
        CONFIG_NOTE (reader->options, reader->file, value->line, value,
                     "has %s, which a shell and dotenv read differently, so one of them may find "
                     "another value in an export",
                     self->doubt);
    }
    if (self->has_reference && self->has_escaped_dollar) {
        CONFIG_NOTE (reader->options, reader->file, value->line, value,
                     "has both \\$ and a reference, which is stored and exported as text; --expand "
                     "replaces it with its value");
    } else if (self->has_reference) {
        value->marks = PROTOCOL_MARK_BARE;
    }
    return 0;
}

int config_env_read (config_reader_t *reader)
{
    s_env_t self = {.reader = reader};
    while (config_reader_next (reader, "#")) {
        config_span_t name = s_read_name (reader);
        if (config_is_one_of (name, "export") && *reader->at != '=') {
            name = s_read_name (reader);
        }
        if (config_is_one_of (name, "source .") && *reader->at != '=') {
            return CONFIG_SYNTAX (reader,
                                  "the directive %.*s is not supported; remove it, and apply that "
                                  "file first",
                                  config_shown (strcspn (name.data, "\n")), name.data);
        }
        if (name.bytes == 0 || !config_reader_take (reader, "=")) {
            return CONFIG_SYNTAX (
                reader, "expected NAME=value, with a name of letters, digits, '_', '-' and '.'");
        }
        self.name = name;
        if (s_read_value (&self) != 0 || s_add (&self) != 0) {
            return DT_ERR_INVALID;
        }
    }
    return 0;
}

// Between single quotes, python-dotenv takes a backslash before a backslash or quote for an escape.
static bool s_fits_single_quotes (const config_value_t *value)
{
    return !(value->marks & PROTOCOL_MARK_BARE && strchr (value->text, '$')) &&
           !strpbrk (value->text, "'\r") && !strstr (value->text, "\\\\") &&
           (value->bytes == 0 || value->text[value->bytes - 1] != '\\');
}

// Between double quotes, python-dotenv would keep the backslash of \$, so it is left out where a shell
// does not need it.
static bool s_needs_escape (const char *at)
{
    return *at == '$' ? !strchr (" %&)+,./:;<=>]^|}~", at[1]) : config_is_in (*at, SPECIAL "\r");
}

// A shell that reads the output runs nothing, and expands only the references of bare values.
static void s_write_value (const config_value_t *value, dt_buffer_t *out)
{
    if (strspn (value->text, NAME "/:@%+,=") == value->bytes) {
        config_print (out, value->text);
    } else if (s_fits_single_quotes (value)) {
        dt_buffer_printf (out, "'%s'", value->text);
    } else {
        config_print (out, "\"");
        for (const char *at = value->text; *at; at++) {
            s_reference_t reference;
            if (value->marks & PROTOCOL_MARK_BARE && s_parse (at, 0, &reference)) {
                dt_buffer_append (out, at, (size_t) (reference.end - at));
                at = reference.end - 1;
            } else {
                dt_buffer_append (out, "\\", s_needs_escape (at));
                dt_buffer_append (out, *at == '\r' ? "r" : at, 1);
            }
        }
        config_print (out, "\"");
    }
}

// A value such as pa$word may have been put where a reference was.
static bool s_has_doubtful_reference (const config_value_t *value)
{
    for (const char *at = value->text; value->marks & PROTOCOL_MARK_BARE && *at; at++) {
        s_reference_t reference;
        if (at[1] != '{' && s_parse (at, 0, &reference) &&
            !config_value_find (value->parent, reference.name.data, reference.name.bytes)) {
            return true;
        }
    }
    return false;
}

void config_env_note (const config_options_t *options, const config_value_t *document)
{
    dt_buffer_t text = {0};
    for (size_t i = 0; i < document->count; i++) {
        const config_value_t *value = document->children[i];
        dt_buffer_clear (&text);
        s_write_value (value, &text);
        dt_buffer_append (&text, "", 1);
        const char *written = (const char *) text.data;
        if (*written == '"' ? strstr (written, "\\$") || strstr (written, "\\`") ||
                                  value->text[value->bytes - 1] == '\\'
                            : strstr (written, "${") != NULL) {
            CONFIG_NOTE (options, NULL, 0, value,
                         "is quoted for a shell; python-dotenv may read another value");
        }
        if (s_has_doubtful_reference (value)) {
            CONFIG_NOTE (options, NULL, 0, value,
                         "has a $NAME that a shell takes from its environment; if it is text, put "
                         "it with --type text");
        }
    }
    dt_buffer_deinit (&text);
}

int config_env_write (const config_value_t *document, dt_buffer_t *out, config_error_t *error)
{
    for (size_t i = 0; i < document->count; i++) {
        const config_value_t *value = document->children[i];
        if (value->type == CONFIG_MAP) {
            return CONFIG_REFUSE (error, value, "the env format cannot hold a nested map");
        }
        if (value->name_bytes == 0 || strspn (value->name, NAME) != value->name_bytes) {
            return CONFIG_REFUSE (
                error, value, "the env format needs a name of letters, digits, '_', '-' and '.'");
        }
        if (config_has_controls (config_text (value), "\n\r\t")) {
            return CONFIG_REFUSE (error, value, "the env format cannot hold control characters");
        }
        dt_buffer_printf (out, "%s=", value->name);
        s_write_value (value, out);
        config_print (out, "\n");
    }
    return 0;
}
