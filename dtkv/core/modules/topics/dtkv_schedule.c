#include "dtkv/core/modules/topics/dtkv_schedule.h"

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_calendar.h"
#include "base/dt_planted.h"
#include "dtkv/core/modules/topics/dtkv_message.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"
#include "transport/protocol/msgpack_codec.h"
#include "transport/protocol/protocol_topic.h"

enum {
    LATE_S = 60, // Occurrences that are overdue for longer are published as one.
    OFFSET_S_MAX = 86400,
    YEAR_S = 365 * 86400,
    YEARS_AHEAD = 10, // For which a zone's offsets are stored.
};

#define TIME_S_MAX (INT64_C (1) << 38) // It is after the year 9999.

static const char *const s_headers[DTKV_SCHEDULE_HEADERS] = {"schedule", "occurrence",
                                                             "missed-since"};

static msgpack_slice_t s_slice (const char *text)
{
    return (msgpack_slice_t){(const uint8_t *) text, strlen (text)};
}

static int64_t s_seconds (uint64_t wall_ms)
{
    return (int64_t) dtkv_least (wall_ms / 1000, TIME_S_MAX / 2);
}

// --- zones ---------------------------------------------------------------------------------------

bool dtkv_zone_is_utc (msgpack_slice_t name)
{
    return name.bytes == 0 || dtkv_slice_compare (name, s_slice ("UTC")) == 0;
}

// The span moves once a year, so nodes with the same data rarely find different offsets.
bool dtkv_zone_look_up (dtkv_zone_t *self, const dtkv_zones_t *zones, msgpack_slice_t name,
                        uint64_t wall_ms)
{
    char text[DTKV_ZONE_NAME_BYTES_MAX + 1] = {0};
    if (!zones->read || name.bytes >= sizeof text || memchr (name.data, 0, name.bytes)) {
        return false;
    }
    memcpy (text, name.data, name.bytes);
    const int64_t year = s_seconds (wall_ms) / YEAR_S;
    return zones->read (zones->argument, text, (year > 0 ? year - 1 : 0) * YEAR_S,
                        (year + YEARS_AHEAD) * YEAR_S, self);
}

void dtkv_zone_read (dtkv_zone_t *self, msgpack_cursor_t *cursor)
{
    const uint32_t elements = msgpack_cursor_array (cursor);
    dtkv_require (cursor, elements % 2 == 0 && elements / 2 <= DTKV_ZONE_PERIODS_MAX);
    for (self->count = 0; self->count < elements / 2 && cursor->rc == 0; self->count++) {
        dtkv_zone_period_t *period = &self->periods[self->count];
        period->from_s = (int64_t) msgpack_cursor_uint_max (cursor, TIME_S_MAX);
        period->offset_s = msgpack_cursor_int (cursor);
        dtkv_require (cursor, self->count ? period->from_s > period[-1].from_s : !period->from_s);
        dtkv_require (cursor, period->offset_s > -OFFSET_S_MAX && period->offset_s < OFFSET_S_MAX);
    }
}

void dtkv_zone_write (const dtkv_zone_t *self, dt_buffer_t *out)
{
    msgpack_write_array (out, 2 * self->count);
    for (uint32_t i = 0; i < self->count; i++) {
        msgpack_write_uint (out, (uint64_t) self->periods[i].from_s);
        msgpack_write_int (out, self->periods[i].offset_s);
    }
}

static int64_t s_offset_at (const dtkv_zone_t *zone, int64_t time_s)
{
    uint32_t at = zone->count - 1;
    while (zone->periods[at].from_s > time_s) {
        at--;
    }
    return zone->periods[at].offset_s;
}

void dtkv_schedule_set_zone (dtkv_schedule_t *self, const dtkv_zone_t *zone)
{
    dt_assert (zone->count > 0);
    if (self->zone.count > 0 && self->cron.is_fixed) {
        const int64_t back_s =
            s_offset_at (&self->zone, self->after_s) - s_offset_at (zone, self->after_s);
        self->after_s += back_s > 0 && self->after_s + back_s <= TIME_S_MAX ? back_s : 0;
    }
    self->zone = *zone;
}

// --- the stored form -----------------------------------------------------------------------------

int dtkv_schedule_init (dtkv_schedule_t *self, msgpack_slice_t text, msgpack_slice_t zone_name,
                        uint64_t wall_ms, dt_buffer_t *why)
{
    if (zone_name.bytes > DTKV_ZONE_NAME_BYTES_MAX) {
        return dtkv_refuse (why, DTKV_INVALID_VALUE, "a time zone's name may have at most %d bytes",
                            DTKV_ZONE_NAME_BYTES_MAX);
    }
    self->text = text;
    self->zone_name = zone_name.bytes > 0 ? zone_name : s_slice ("UTC");
    self->after_s = s_seconds (wall_ms);
    self->left_s = self->gap_from_s = 0;
    self->gap_to_s = self->after_s;
    self->zone.count = dtkv_zone_is_utc (zone_name);
    self->zone.periods[0] = (dtkv_zone_period_t){0};
    return dtkv_cron_parse (&self->cron, text, why);
}

static void s_time (msgpack_codec_t codec, int64_t *time_s)
{
    msgpack_codec_u64 (codec, (uint64_t *) time_s);
    msgpack_codec_require (codec, (uint64_t) *time_s <= TIME_S_MAX);
}

static int s_schedule (msgpack_codec_t codec, dtkv_schedule_t *self)
{
    msgpack_codec_require (codec, msgpack_codec_enter (codec, 7, 0) == 0);
    msgpack_codec_bin (codec, &self->text);
    msgpack_codec_bin (codec, &self->zone_name);
    s_time (codec, &self->after_s);
    s_time (codec, &self->left_s);
    s_time (codec, &self->gap_from_s);
    s_time (codec, &self->gap_to_s);
    if (codec.in) {
        dtkv_zone_read (&self->zone, codec.in);
    } else {
        dtkv_zone_write (&self->zone, codec.out);
    }
    return msgpack_codec_finish (codec, 0);
}

bool dtkv_schedule_read (dtkv_schedule_t *self, const dtkv_node_t *timer)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (dtkv_node_value (timer), timer->value_bytes);
    const msgpack_slice_t stored = msgpack_cursor_bytes (&cursor);
    if (cursor.rc != 0 || stored.bytes > DTKV_SCHEDULE_BYTES_MAX) {
        return false;
    }
    return s_schedule (MSGPACK_READING (stored.data, stored.bytes), self) == 0 &&
           self->zone_name.bytes > 0 && self->zone_name.bytes <= DTKV_ZONE_NAME_BYTES_MAX &&
           (self->zone.count > 0 || !dtkv_zone_is_utc (self->zone_name)) &&
           dtkv_cron_parse (&self->cron, self->text, NULL) == 0;
}

void dtkv_schedule_write (const dtkv_schedule_t *self, dt_buffer_t *out)
{
    const size_t start = out->bytes;
    dt_buffer_t stored = {0};
    (void) s_schedule (msgpack_writing (&stored), (dtkv_schedule_t *) self);
    msgpack_write_bin (out, stored.data, (uint32_t) stored.bytes);
    dt_buffer_deinit (&stored);
    dt_assert (out->bytes - start <= DTKV_SCHEDULE_BYTES_MAX);
}

// --- occurrences ---------------------------------------------------------------------------------

static int64_t s_next (const dtkv_schedule_t *self, int64_t after_s)
{
    return dtkv_cron_next (&self->cron, &self->zone, after_s);
}

uint64_t dtkv_schedule_next_ms (const dtkv_schedule_t *self)
{
    return self->zone.count > 0 ? (uint64_t) s_next (self, self->after_s) * 1000 : 0;
}

// It starts now, unless the old one is overdue, or has fired later than now by a clock that was ahead.
void dtkv_schedule_succeed (dtkv_schedule_t *self, const dtkv_schedule_t *old)
{
    const int64_t done_s = old->zone.count > 0 ? s_next (old, old->after_s) - 1 : old->after_s;
    if (done_s < self->after_s && !dt_planted (DT_PLANTED_SCHEDULE_SET_SKIPS)) {
        self->after_s = done_s;
    }
    if (dtkv_slice_compare (self->zone_name, old->zone_name) == 0) {
        self->zone = old->zone;
    }
    self->after_s = old->after_s > self->after_s ? old->after_s : self->after_s;
    self->left_s = old->left_s;
    self->gap_from_s = old->gap_from_s;
    self->gap_to_s = old->gap_to_s;
}

// The last occurrence up to a time, given an earlier one. A search by halves bounds the work.
static int64_t s_last (const dtkv_schedule_t *self, int64_t known_s, int64_t until_s)
{
    while (known_s < until_s) {
        const int64_t middle_s = known_s + (until_s - known_s) / 2;
        const int64_t next_s = s_next (self, middle_s);
        if (next_s <= until_s) {
            known_s = next_s;
        } else {
            until_s = middle_s;
        }
    }
    return known_s;
}

bool dtkv_schedule_is_ahead (const dtkv_schedule_t *self, uint64_t wall_ms)
{
    const int64_t now_s = s_seconds (wall_ms);
    return self->after_s > now_s + DTKV_SCHEDULE_WAIT_S &&
           self->gap_from_s <= now_s + DTKV_SCHEDULE_WAIT_S && now_s < self->gap_to_s;
}

static int64_t s_first (const dtkv_schedule_t *self)
{
    return self->zone.count > 0 ? s_next (self, self->after_s) : INT64_MAX;
}

bool dtkv_schedule_advance (dtkv_schedule_t *self, uint64_t wall_ms, dtkv_occurrence_t *occurrence)
{
    const int64_t now_s = s_seconds (wall_ms);
    if (dtkv_schedule_is_ahead (self, wall_ms)) {
        self->left_s = self->after_s;
        self->after_s = self->gap_to_s = now_s > self->gap_from_s ? now_s : self->gap_from_s;
    }
    int64_t first_s = s_first (self);
    // The clock has jumped forward over the time that was left, so the rewind was the mistake.
    if (first_s <= self->left_s && self->left_s <= now_s && first_s < now_s - LATE_S) {
        self->after_s = self->left_s;
        first_s = s_first (self);
    }
    if (first_s > now_s) {
        return false;
    }
    int64_t time_s = first_s;
    if (first_s < now_s - LATE_S) {
        const int64_t recent_s = s_next (self, now_s - LATE_S - 1);
        time_s = recent_s <= now_s ? recent_s : s_last (self, first_s, now_s);
    }
    dt_assert (time_s >= first_s);
    dt_assert (time_s <= now_s);
    if (time_s > first_s + DTKV_SCHEDULE_WAIT_S) {
        self->gap_from_s = self->after_s;
        self->gap_to_s = time_s;
    }
    *occurrence = (dtkv_occurrence_t){time_s, time_s > first_s ? first_s : 0};
    self->after_s = time_s;
    return true;
}

// --- messages ------------------------------------------------------------------------------------

bool dtkv_schedule_takes_message (msgpack_cursor_t *messages)
{
    const dtkv_message_t message = dtkv_message_read (messages);
    msgpack_cursor_t cursor = dtkv_cursor_of (message.encoded.data, message.encoded.bytes);
    const uint32_t elements = msgpack_cursor_array (&cursor);
    bool is_taken = false;
    for (uint32_t i = 0; i < elements; i++) {
        const msgpack_slice_t element =
            msgpack_cursor_take_nil (&cursor) ? s_slice ("") : msgpack_cursor_bytes (&cursor);
        for (size_t h = 0; i >= 2 && i % 2 == 0 && h < DTKV_SCHEDULE_HEADERS; h++) {
            is_taken |= dtkv_slice_compare (element, s_slice (s_headers[h])) == 0;
        }
    }
    return !is_taken && message.headers <= PROTOCOL_HEADERS_MAX - DTKV_SCHEDULE_HEADERS &&
           message.other_bytes <= PROTOCOL_KEY_AND_HEADERS_BYTES_MAX - DTKV_SCHEDULE_HEADER_BYTES;
}

static void s_write_header (dt_buffer_t *out, const char *name, const void *value, size_t bytes)
{
    msgpack_write_bin (out, name, (uint32_t) strlen (name));
    msgpack_write_bin (out, value, (uint32_t) bytes);
}

// As in 2031-05-01T09:00:00Z.
static void s_write_time (dt_buffer_t *out, const char *name, int64_t time_s)
{
    enum { BYTES = DT_CALENDAR_BYTES - 4 };
    char text[DT_CALENDAR_BYTES];
    dt_calendar_write ((uint64_t) time_s * 1000, text);
    text[BYTES - 1] = 'Z';
    s_write_header (out, name, text, BYTES);
}

void dtkv_schedule_stamp (const dtkv_node_t *timer, dtkv_occurrence_t occurrence,
                          msgpack_cursor_t *messages, dt_buffer_t *out)
{
    const dtkv_message_t message = dtkv_message_read (messages);
    msgpack_cursor_t cursor = dtkv_cursor_of (message.encoded.data, message.encoded.bytes);
    const bool has_key = msgpack_cursor_array (&cursor) > 1;
    dt_assert (cursor.rc == 0);
    msgpack_write_array (out, 2 * (message.headers + 3 + (occurrence.missed_since_s != 0)));
    dt_buffer_append (out, cursor.place, msgpack_cursor_left (&cursor));
    if (!has_key) {
        msgpack_write_nil (out);
    }
    s_write_header (out, s_headers[0], dtkv_node_name (timer), timer->name_bytes);
    s_write_time (out, s_headers[1], occurrence.time_s);
    if (occurrence.missed_since_s != 0) {
        s_write_time (out, s_headers[2], occurrence.missed_since_s);
    }
}
