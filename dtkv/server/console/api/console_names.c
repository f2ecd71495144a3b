#include "dtkv/server/console/api/console_names.h"

#include <locale.h>
#include <pthread.h>
#include <string.h>
#include <wctype.h>

#include "base/dt_text.h"
#include "dtkv/server/console/api/console_path.h"

static bool s_is_digit (uint8_t byte)
{
    return byte >= '0' && byte <= '9';
}

// Take a run of digits, and return it without its leading zeros.
static dt_bytes_t s_take_number (const uint8_t **at, const uint8_t *end)
{
    while (*at < end && **at == '0') {
        ++*at;
    }
    const uint8_t *start = *at;
    while (*at < end && s_is_digit (**at)) {
        ++*at;
    }
    return dt_bytes (start, (size_t) (*at - start));
}

static int s_compare_sizes (size_t a, size_t b)
{
    return (a > b) - (a < b);
}

int console_names_compare (dt_bytes_t one, dt_bytes_t other)
{
    if (one.bytes == 0 || other.bytes == 0) {
        return s_compare_sizes (one.bytes, other.bytes);
    }
    const uint8_t *a = one.data, *a_end = a + one.bytes, *b = other.data, *b_end = b + other.bytes;
    int order = 0;
    while (order == 0 && a < a_end && b < b_end) {
        if (s_is_digit (*a) && s_is_digit (*b)) {
            const dt_bytes_t x = s_take_number (&a, a_end), y = s_take_number (&b, b_end);
            order = x.bytes == y.bytes ? memcmp (x.data, y.data, x.bytes)
                                       : s_compare_sizes (x.bytes, y.bytes);
        } else {
            order = *a++ - *b++;
        }
    }
    order = order ? order : (a < a_end) - (b < b_end);
    order = order ? order : s_compare_sizes (one.bytes, other.bytes);
    return order ? order : memcmp (one.data, other.data, one.bytes);
}

static locale_t s_unicode; // 0 if the C library lacks it. Then only ASCII letters have cases.

static void s_load_unicode (void)
{
    s_unicode = newlocale (LC_CTYPE_MASK, "C.UTF-8", (locale_t) 0);
}

// Append the one form of a character beyond ASCII. It is only compared, so it need not be UTF-8.
static void s_fold_character (dt_buffer_t *out, const uint8_t *from, size_t length)
{
    wint_t code = from[0] & (0x7fu >> length);
    for (size_t i = 1; i < length; i++) {
        code = code << 6 | (from[i] & 0x3fu);
    }
    code = towlower_l (towupper_l (code, s_unicode), s_unicode);
    const uint8_t form[] = {(uint8_t) (0xf0 | code >> 18), 0x80 | (code >> 12 & 0x3f),
                            0x80 | (code >> 6 & 0x3f), 0x80 | (code & 0x3f)};
    const uint8_t ascii = code == 0xa0 ? ' ' : (uint8_t) code;
    const bool is_ascii = code < 0x80 || code == 0xa0;
    dt_buffer_append (out, is_ascii ? &ascii : form, is_ascii ? 1 : sizeof form);
}

static void s_fold (dt_buffer_t *out, dt_bytes_t text, bool unescapes)
{
    const uint8_t *from = text.data;
    bool follows_space = false;
    for (size_t i = 0; i < text.bytes;) {
        uint8_t byte = from[i];
        const size_t length =
            byte >= 0x80 && s_unicode ? dt_utf8_length (from + i, text.bytes - i) : 0;
        const bool is_dot = unescapes && text.bytes - i >= 3 && memcmp (from + i, "%2E", 3) == 0;
        const bool is_percent =
            unescapes && text.bytes - i >= 3 && memcmp (from + i, "%25", 3) == 0;
        const bool is_space = byte == ' ' || (byte >= '\t' && byte <= '\r');
        if (length > 0) {
            s_fold_character (out, from + i, length);
        } else if (!is_space || !follows_space) {
            byte = byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte;
            *dt_buffer_reserve (out, 1) = is_space ? ' ' : is_dot || byte == '.' ? '/' : byte;
            out->bytes++;
        }
        follows_space = is_space;
        i += length > 0 ? length : is_dot || is_percent ? 3 : 1;
    }
}

void console_search_init (console_search_t *self, dt_bytes_t text)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once (&once, s_load_unicode);
    *self = (console_search_t){0};
    s_fold (&self->text, text, false);
}

void console_search_deinit (console_search_t *self)
{
    dt_buffer_deinit (&self->text);
    dt_buffer_deinit (&self->scratch);
}

// memmem takes linear time.
static bool s_contains (console_search_t *self, dt_bytes_t bytes, bool unescapes)
{
    dt_buffer_t *folded = &self->scratch;
    dt_buffer_clear (folded);
    s_fold (folded, bytes, unescapes);
    return self->text.bytes == 0 ||
           (folded->bytes > 0 &&
            memmem (folded->data, folded->bytes, self->text.data, self->text.bytes));
}

bool console_search_bytes (console_search_t *self, dt_bytes_t bytes)
{
    return s_contains (self, bytes, false);
}

bool console_search_path (console_search_t *self, dt_bytes_t path)
{
    bool is_found = s_contains (self, path, false) ||
                    (memchr (path.data, '%', path.bytes) && s_contains (self, path, true));
    if (!is_found && !dt_utf8_is_valid (path.data, path.bytes)) { // It is shown as in a URL.
        dt_buffer_t url = {0};
        console_path_write (&url, path.data, path.bytes);
        is_found = s_contains (self, dt_bytes (url.data, url.bytes), false);
        dt_buffer_deinit (&url);
    }
    return is_found;
}
