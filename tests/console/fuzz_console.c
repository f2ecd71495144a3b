// fuzz_console - hostile bytes where a browser or curl asks: in addresses, headers and keys.

#include <stdint.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/server/console/api/console_condition.h"
#include "dtkv/server/console/api/console_guard.h"
#include "dtkv/server/console/api/console_json.h"
#include "dtkv/server/console/api/console_path.h"
#include "dtkv/service/service_json.h"
#include "transport/http/http_reader.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

// Whatever a key is called, its address leads back to it, and is plain text.
static void s_check_path (dt_bytes_t path)
{
    dt_buffer_t address = {0};
    dt_buffer_t back = {0};
    bool directory;
    console_path_write (&address, path.data, path.bytes);
    for (size_t i = 0; i < address.bytes; i++) {
        dt_assert (address.data[i] > ' ' && address.data[i] < 127);
    }
    dt_buffer_append (&address, "", 1);
    dt_assert (service_path_read (&back, (char *) address.data, &directory));
    size_t ended = path.bytes && ((const char *) path.data)[path.bytes - 1] == '.';
    dt_assert (back.bytes + ended == path.bytes); // a last dot is that of a directory
    dt_assert (back.bytes == 0 || memcmp (back.data, path.data, back.bytes) == 0);
    dt_buffer_deinit (&address);
    dt_buffer_deinit (&back);
}

static void s_check_headers (const char *text)
{
    const console_condition_t match = {.match = text};
    const console_condition_t none = {.none_match = text};
    dt_assert (console_condition_judge (&match, 0, true) == CONSOLE_FAILS);
    dt_assert (console_condition_judge (&none, 0, true) == CONSOLE_HOLDS);
    (void) console_condition_judge (&match, 17, true);
    (void) console_condition_judge (&none, 17, false);
    (void) console_guard_refuse (&(console_guard_t){.host = text, .origin = text}, false);
    (void) console_guard_is_json (text);
}

// Every name has a value, and a body has no more bytes than were announced.
static void s_check_request (const uint8_t *data, size_t bytes)
{
    http_reader_t reader = {0};
    dt_buffer_t body = {0};
    size_t used = http_reader_head_bytes (data, bytes, 0);
    if (used > 0 && http_reader_head (&reader, data, used) == 0) {
        size_t texts = 0;
        for (size_t i = 0; i < reader.headers.bytes; i++) {
            texts += reader.headers.data[i] == 0;
        }
        dt_assert (texts % 2 == 0);
        for (size_t part = 1; part > 0 && !reader.is_done && !reader.malformed; used += part) {
            const uint64_t before = body.bytes, left = reader.left;
            part = http_reader_body (&reader, data + used, bytes - used, &body);
            dt_assert (body.bytes - before <= left);
        }
    }
    http_reader_deinit (&reader);
    dt_buffer_deinit (&body);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    char *text = dt_zalloc (bytes + 1, 1);
    dt_buffer_t path = {0};
    bool directory;
    memcpy (text, data, bytes);
    (void) service_path_read (&path, text, &directory);
    s_check_path (dt_bytes (data, bytes));
    s_check_headers (text);
    s_check_request (data, bytes);
    json_t *key = console_json_key (dt_bytes (data, bytes), false);
    json_t *value = console_json_bytes (dt_bytes (data, bytes));
    dt_assert (json_is_string (json_object_get (key, "name")));
    dt_assert (json_object_size (value) == 1);
    json_decref (key);
    json_decref (value);
    dt_buffer_deinit (&path);
    free (text);
    return 0;
}
