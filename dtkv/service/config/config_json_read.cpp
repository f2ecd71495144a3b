// Reads JSON [RFC 8259]. nlohmann-json parses, and reports each token without building a tree.

#include <algorithm>
#include <cstring>
#include <istream>
#include <nlohmann/json.hpp>
#include <string_view>

extern "C" {
#include "dtkv/service/config/config_private.h"
}

#define SPACE " \t\n"

namespace {

using json = nlohmann::json;

// The bytes from after a string's opening quote to after its closing one, or to the end of the text.
size_t s_string_rest (const char *start)
{
    const char *at = start + strcspn (start, "\"\\");
    for (; *at == '\\'; at += strcspn (at, "\"\\")) {
        at += at[1] ? 2 : 1;
    }
    return static_cast<size_t> (at - start) + (*at == '"');
}

// Hands the text to the parser, and so knows its position. The parser refuses numbers that overflow a
// double, and keeps copies of white space. So it sees only the first two of a run of digits or
// spaces, which is enough to check the syntax.
class s_input_t : public std::streambuf {
  public:
    explicit s_input_t (const char *text) : rest (const_cast<char *> (text))
    {
    }

    // Just after the byte that was read last. The final zero counts as a byte.
    const char *position () const
    {
        return gptr ();
    }

  private:
    char *rest; // what has not been handed over

    int_type underflow () override
    {
        char *start = rest;
        if (!*start) {
            setg (start + 1, start + 1, start + 1);
            return traits_type::eof ();
        }
        size_t repeats = 0; // digits or spaces that follow the first of a run
        while (*rest && repeats == 0) {
            const char byte = *rest++;
            if (byte == '"') {
                rest += s_string_rest (rest);
            } else if (byte >= '0' && byte <= '9') {
                repeats = strspn (rest, CONFIG_DIGITS);
            } else if (byte == ' ' || byte == '\t' || byte == '\n') {
                repeats = strspn (rest, SPACE);
            }
        }
        setg (start, start, rest + (repeats > 0));
        rest += repeats;
        return traits_type::to_int_type (*start);
    }
};

// True, with the error set: the reader is outside a string, at a character that is not ASCII.
bool s_has_foreign_character (config_reader_t *reader)
{
    if (static_cast<unsigned char> (*reader->at) < 0x80) {
        return false;
    }
    config_span_t rest = {reader->at, strlen (reader->at)};
    const uint32_t code = config_take_character (&rest);
    const char *name = code == 0xA0                       ? " (a non-breaking space)"
                       : code >= 0x2018 && code <= 0x201F ? " (a curly quote)"
                                                          : "";
    (void) CONFIG_SYNTAX (reader, "JSON does not allow the character U+%04X%s outside a string",
                          code, name);
    return true;
}

// The parser's callbacks, which return false to stop it.
class s_json_t {
  public:
    s_json_t (config_reader_t *reader_, const s_input_t &input_) : reader (reader_), input (input_)
    {
    }

    bool null ()
    {
        return add (CONFIG_NULL, token ());
    }
    bool boolean (bool)
    {
        return add (CONFIG_BOOLEAN, token ());
    }
    bool number_integer (int64_t)
    {
        return number ();
    }
    bool number_unsigned (uint64_t)
    {
        return number ();
    }
    bool number_float (double, const std::string &)
    {
        return number ();
    }
    bool start_object (size_t)
    {
        return add (CONFIG_MAP, {token ().data, 0});
    }
    bool start_array (size_t)
    {
        return add (CONFIG_LIST, {token ().data, 0});
    }
    bool end_object ()
    {
        return end_array ();
    }
    static bool binary (json::binary_t &)
    {
        return false;
    } // JSON has none

    bool string (std::string &text)
    {
        token ();
        return add (CONFIG_TEXT, {text.data (), text.size ()});
    }

    bool key (std::string &name)
    {
        token ();
        dt_buffer_clear (&reader->name);
        dt_buffer_append (&reader->name, name.data (), name.size ());
        needs_comma = false;
        return true;
    }

    bool end_array ()
    {
        token ();
        open = open->parent;
        needs_comma = true;
        return true;
    }

    bool parse_error (size_t, const std::string &, const json::exception &error)
    {
        return explain (error.what ()) == 0;
    }

  private:
    config_reader_t *reader; // follows the parser, to count lines
    const s_input_t &input;
    config_value_t *open = nullptr; // the innermost open map or list
    bool needs_comma = false;       // the last token has ended a value

    // Move the reader past the token that the parser has reported, and return its text.
    config_span_t token (size_t read_ahead = 0)
    {
        const char *start = reader->at + strspn (reader->at, SPACE ",:");
        reader->line += static_cast<uint32_t> (std::count (reader->at, start, '\n'));
        reader->at = input.position () - read_ahead;
        return {start, static_cast<size_t> (reader->at - start)};
    }

    // A number keeps its digits. The parser has read one more byte to find its end.
    bool number ()
    {
        return add (CONFIG_NUMBER, token (1));
    }

    bool add (config_type_t type, config_span_t text)
    {
        config_value_t *value =
            config_reader_add (reader, open, config_span (&reader->name), type, text);
        needs_comma = type != CONFIG_MAP && type != CONFIG_LIST;
        open = needs_comma ? open : value;
        return value != nullptr;
    }

    // Report a syntax error, in plainer words than the library's for the common ones.
    int explain (std::string_view message)
    {
        config_reader_skip (reader, SPACE);
        const bool has_comma = *reader->at == ',';
        reader->at += config_is_in (*reader->at, ",:");
        config_reader_skip (reader, SPACE);
        if (has_comma && config_is_in (*reader->at, "]}")) {
            return CONFIG_SYNTAX (reader,
                                  "JSON does not allow a comma before '%c'; the format jsonc does",
                                  *reader->at);
        }
        if (config_is_in (*reader->at, "/#")) {
            return CONFIG_SYNTAX (
                reader, "JSON does not allow comments; the format jsonc allows // and /* */");
        }
        if (config_is_in (*reader->at, "\f\v")) {
            return CONFIG_SYNTAX (reader, "JSON does not allow this control character");
        }
        if (!*reader->at) {
            return CONFIG_SYNTAX (reader, "expected %s, but the file ends",
                                  open ? "the rest of a map or list" : "a JSON value");
        }
        if (s_has_foreign_character (reader)) {
            return DT_ERR_INVALID;
        }
        if (needs_comma && !has_comma) {
            return CONFIG_SYNTAX (reader, "expected ',' or '%c' after a value",
                                  open->type == CONFIG_MAP ? '}' : ']');
        }
        if (*reader->at == '"' && has_bad_unicode ()) {
            return DT_ERR_INVALID;
        }
        if (message.find ("- invalid literal") != std::string_view::npos) {
            // The word may be a password, so it is not shown.
            return CONFIG_SYNTAX (
                reader, "a word is not valid in JSON; names and texts need double quotes");
        }
        // Leave out the position and the quotation, which describe the shortened input.
        message = message.substr (0, message.find ("; last read"));
        message.remove_prefix (message.find (": ") + 2);
        return CONFIG_SYNTAX (reader, "%.*s", static_cast<int> (message.size ()), message.data ());
    }

    // True, with the error set: the parser has stopped at a wrong \u escape of this string.
    bool has_bad_unicode ()
    {
        while (*reader->at && reader->at + 1 < input.position ()) {
            if (*reader->at++ == '\\' && *reader->at && *reader->at++ == 'u' &&
                config_reader_unicode (reader, 4, true, &reader->text) != 0) {
                return true;
            }
        }
        return false;
    }
};

} // namespace

int config_json_read (config_reader_t *reader)
{
    if (config_reader_take (reader, "\xEF\xBB\xBF")) { // The parser would skip it unseen.
        return CONFIG_SYNTAX (reader, "the file begins with two byte order marks; remove one");
    }
    s_input_t input (reader->at);
    std::istream stream (&input);
    s_json_t callbacks (reader, input);
    if (!json::sax_parse (stream, &callbacks, json::input_format_t::json, /* strict: */ false)) {
        return DT_ERR_INVALID;
    }
    config_reader_skip (reader, SPACE);
    if (s_has_foreign_character (reader)) {
        return DT_ERR_INVALID;
    }
    return *reader->at ? CONFIG_SYNTAX (reader, "expected the end of the file") : 0;
}

// Comments and trailing commas are overwritten with spaces, which leaves JSON with the same lines.
int config_jsonc_read (config_reader_t *reader)
{
    char *comma = nullptr; // follows a value, and is the last token
    char last = '[';       // the first byte of the last token
    for (char *at = const_cast<char *> (reader->at); *at;) {
        char *end = at + 1;
        if (at[0] == '/' && config_is_in (at[1], "/*")) {
            end = at[1] == '/' ? at + strcspn (at, "\n") : strstr (at + 2, "*/");
            if (!end) {
                reader->line += static_cast<uint32_t> (
                    std::count (reader->at, const_cast<const char *> (at), '\n'));
                return CONFIG_SYNTAX (reader, "the comment has no closing */");
            }
            end += at[1] == '*' ? 2 : 0;
            std::replace_if (at, end, [] (char byte) { return byte != '\n'; }, ' ');
        } else if (!config_is_in (*at, SPACE)) {
            if (comma && config_is_in (*at, "]}")) {
                *comma = ' ';
            }
            comma = *at == ',' && !config_is_in (last, "[{,:") ? at : nullptr;
            last = *at;
            end += *at == '"' ? s_string_rest (end) : 0;
        }
        at = end;
    }
    return config_json_read (reader);
}
