#include "dtkv/server/console/api/console_path.h"

#include <string.h>

#include <ctype.h>

#include "dtkv/service/service_json.h"
#include "transport/protocol/protocol_name.h"

void console_path_write (dt_buffer_t *out, const void *path, size_t bytes)
{
    const unsigned char *place = path;
    for (size_t i = 0; i < bytes; i++) {
        if (place[i] == '.') {
            dt_buffer_append (out, "/", 1);
        } else if (protocol_name_is_stray (path, bytes, i)) {
            dt_buffer_append (out, SERVICE_PATH_STRAY, strlen (SERVICE_PATH_STRAY));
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
    if (text && *text && service_path_decode (&decoded, text) &&
        decoded.bytes < sizeof word->text && !memchr (decoded.data, 0, decoded.bytes)) {
        memcpy (word->text, decoded.data, decoded.bytes);
        word->text[decoded.bytes] = 0;
        text = word->text;
    }
    dt_buffer_deinit (&decoded);
    return text;
}
