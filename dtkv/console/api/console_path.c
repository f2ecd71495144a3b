#include "dtkv/console/api/console_path.h"

#include <string.h>

#include <ctype.h>

static int s_digit (char c)
{
    return isdigit ((unsigned char) c) ? c - '0' : tolower ((unsigned char) c) - 'a' + 10;
}

bool console_path_decode (dt_buffer_t *out, const char *text)
{
    for (; *text; text++) {
        char byte = *text;
        if (byte == '%') {
            if (!isxdigit ((unsigned char) text[1]) || !isxdigit ((unsigned char) text[2])) {
                return false;
            }
            byte = (char) (s_digit (text[1]) << 4 | s_digit (text[2]));
            text += 2;
        }
        dt_buffer_append (out, &byte, 1);
    }
    return true;
}

bool console_path_read (dt_buffer_t *path, const char *text, bool *directory)
{
    size_t bytes = strlen (text);
    *directory = bytes == 0 || text[bytes - 1] == '/';
    dt_buffer_t names = {0};
    bytes -= bytes > 0 && *directory;
    for (size_t i = 0; i < bytes; i++) {
        dt_buffer_append (&names, text[i] == '/' ? "." : text + i, 1);
    }
    dt_buffer_append (&names, "", 1);
    bool good = console_path_decode (path, (char *) names.data);
    dt_buffer_deinit (&names);
    return good;
}

void console_path_write (dt_buffer_t *out, const void *path, size_t bytes)
{
    const unsigned char *place = path;
    for (size_t i = 0; i < bytes; i++) {
        if (place[i] == '.') {
            dt_buffer_append (out, "/", 1);
        } else if (place[i] < 128 &&
                   (isalnum (place[i]) || (place[i] && strchr ("-_~@:!*'()", place[i])))) {
            dt_buffer_append (out, place + i, 1);
        } else {
            dt_buffer_printf (out, "%%%02X", place[i]);
        }
    }
}

const char *console_path_word (console_word_t *word, const char *text)
{
    dt_buffer_t decoded = {0};
    if (text && *text && console_path_decode (&decoded, text) &&
        decoded.bytes < sizeof word->text && !memchr (decoded.data, 0, decoded.bytes)) {
        memcpy (word->text, decoded.data, decoded.bytes);
        word->text[decoded.bytes] = 0;
        text = word->text;
    }
    dt_buffer_deinit (&decoded);
    return text;
}
