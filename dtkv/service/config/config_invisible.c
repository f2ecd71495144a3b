// Characters that look like a space or like nothing. They come with text that is copied from web pages, and no
// format takes them for white space.

#include "base/dt_text.h"
#include "dtkv/service/config/config_private.h"

// What a character is called; NULL if it is visible, or plain white space.
static const char *s_name (uint32_t code)
{
    if (code == 0xA0 || code == 0x2007 || code == 0x202F) {
        return "a no-break space";
    }
    if ((code >= 0x2000 && code <= 0x200A) || code == 0x205F || code == 0x3000) {
        return "a Unicode space";
    }
    const bool has_no_width = code == 0xAD || code == 0x200B || code == 0x200E || code == 0x200F ||
                              code == 0x2060 || code == 0xFEFF;
    return has_no_width ? "an invisible character" : NULL;
}

typedef struct {
    uint32_t code; // 0: there is none.
    uint32_t line, column;
} s_found_t;

// Append the text with plain spaces, and without the other invisible characters. Returns the first of
// them in the last line that has any, up to `line_max`.
static s_found_t s_clean (config_span_t rest, uint32_t line_max, dt_buffer_t *out)
{
    s_found_t found = {0};
    for (uint32_t line = 1, column = 1; rest.bytes > 0; column++) {
        const uint32_t code = config_take_character (&rest);
        const char *name = s_name (code);
        if (!name) {
            config_append_character (out, code);
        } else if (strstr (name, "space")) {
            config_print (out, " ");
        }
        if (name && line <= line_max && line > found.line) {
            found = (s_found_t){code, line, column};
        }
        line += code == '\n';
        column = code == '\n' ? 0 : column;
    }
    *dt_buffer_reserve (out, 1) = 0;
    return found;
}

// The cause is not guessed: the file is read again without these characters, and must get further.
void config_blame_invisible (config_reader_t *self, int (*read) (config_reader_t *reader))
{
    if (self->format == CONFIG_FORMAT_JSON || self->format == CONFIG_FORMAT_JSONC) {
        return; // Their reader names every character that it refuses.
    }
    dt_buffer_t text = {0};
    config_error_t error = {0};
    const uint32_t line = self->error->line;
    const s_found_t found =
        s_clean ((config_span_t){self->start, strlen (self->start)}, line, &text);
    config_options_t silent = *self->options;
    silent.notes = NULL;
    config_reader_t again = {.file = self->file,
                             .format = self->format,
                             .options = &silent,
                             .start = (const char *) text.data,
                             .at = (const char *) text.data,
                             .line = 1,
                             .memory = self->memory,
                             .limits = self->limits,
                             .error = &error};
    if (found.code != 0 && (read (&again) == 0 || error.line > line)) {
        config_error_set (self->error, self->file, found.line, NULL,
                          "column %u has %s (U+%04X), as in text that is copied from a web page; "
                          "delete it, or type a normal space",
                          found.column, s_name (found.code), found.code);
    }
    config_value_destroy (&again.root);
    dt_buffer_deinit (&again.name);
    dt_buffer_deinit (&again.text);
    dt_buffer_deinit (&text);
}

// In YAML, such a character turns indentation into a part of a name, and `a: 1` or `- a` into text.
void config_note_invisible (const config_reader_t *self, uint32_t line, config_span_t text)
{
    if (!self->options->notes || !dt_utf8_is_valid (text.data, text.bytes)) {
        return;
    }
    bool is_space_syntax = true;
    for (size_t count = 1; text.bytes > 0; count++) {
        const uint32_t code = config_take_character (&text);
        if (code >= 0x80 && s_name (code) && (is_space_syntax || text.bytes == 0)) {
            CONFIG_NOTE (self->options, self->file, line, NULL,
                         "%s (U+%04X) is not white space, so it is stored in a name or a value",
                         s_name (code), code);
            return;
        }
        is_space_syntax = code == ':' || (code == '-' && count == 1);
    }
}
