#include "dtkv/cli/text/dtctl_text.h"

#include <inttypes.h>
#include <string.h>

#include "base/dt_calendar.h"
#include "base/dt_error.h"
#include "base/dt_escape.h"
#include "base/dt_quantity.h"

static const char s_hex[] = "0123456789abcdef";

void dtctl_text_escape (dt_buffer_t *out, const void *data, size_t bytes)
{
    dt_escape (out, data, bytes, "\\");
}

void dtctl_text_controls (dt_buffer_t *out, const void *data, size_t bytes)
{
    dt_escape (out, data, bytes, "");
}

void dtctl_text_quote (dt_buffer_t *out, const void *data, size_t bytes)
{
    dt_buffer_append (out, "\"", 1);
    dt_escape (out, data, bytes, "\\\"");
    dt_buffer_append (out, "\"", 1);
}

void dtctl_text_hex (dt_buffer_t *out, const void *data, size_t bytes)
{
    const uint8_t *place = data;
    uint8_t *to = dt_buffer_reserve (out, 2 * bytes);
    for (size_t i = 0; i < bytes; i++) {
        to[2 * i] = (uint8_t) s_hex[place[i] >> 4];
        to[2 * i + 1] = (uint8_t) s_hex[place[i] & 15];
    }
    out->bytes += 2 * bytes;
}

static void s_json_number (dt_buffer_t *out, const char *sign, uint64_t magnitude)
{
    const char *quote = magnitude > UINT64_C (1) << 53 ? "\"" : "";
    dt_buffer_printf (out, "%s%s%llu%s", quote, sign, (unsigned long long) magnitude, quote);
}

void dtctl_text_json_unsigned (dt_buffer_t *out, uint64_t value)
{
    s_json_number (out, "", value);
}

void dtctl_text_json_signed (dt_buffer_t *out, int64_t value)
{
    s_json_number (out, value < 0 ? "-" : "", value < 0 ? 0 - (uint64_t) value : (uint64_t) value);
}

void dtctl_text_json (dt_buffer_t *out, const void *data, size_t bytes)
{
    dt_escape_json (out, data, bytes);
}

void dtctl_text_time (dt_buffer_t *out, uint64_t time_ms)
{
    if (time_ms == 0) {
        dt_buffer_append (out, "-", 1);
        return;
    }
    char text[DT_CALENDAR_BYTES];
    dt_calendar_write (time_ms, text);
    dt_buffer_append (out, text, sizeof text);
}

void dtctl_text_size (dt_buffer_t *out, uint64_t bytes)
{
    dt_quantity_write_size (out, bytes);
}

void dtctl_text_duration (dt_buffer_t *out, uint64_t duration_ms)
{
    static const struct {
        const char *name, *smaller;
        uint32_t seconds, per_smaller;
    } units[] = {{"d", "h", 86400, 3600}, {"h", "m", 3600, 60}, {"m", "s", 60, 1}};
    uint64_t seconds = duration_ms / 1000;
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (seconds >= units[i].seconds) {
            uint64_t rest = seconds % units[i].seconds / units[i].per_smaller;
            dt_buffer_printf (out, "%" PRIu64 "%s", seconds / units[i].seconds, units[i].name);
            if (rest) {
                dt_buffer_printf (out, "%" PRIu64 "%s", rest, units[i].smaller);
            }
            return;
        }
    }
    uint64_t tenths = duration_ms % 1000 / 100;
    if (duration_ms < 1000) {
        dt_buffer_printf (out, "%" PRIu64 "ms", duration_ms);
    } else if (tenths) {
        dt_buffer_printf (out, "%" PRIu64 ".%" PRIu64 "s", seconds, tenths);
    } else {
        dt_buffer_printf (out, "%" PRIu64 "s", seconds);
    }
}

size_t dtctl_text_width (const void *data, size_t bytes)
{
    const uint8_t *place = data;
    size_t width = 0;
    for (size_t i = 0; i < bytes; i++) {
        width += (place[i] & 0xc0) != 0x80;
    }
    return width;
}
