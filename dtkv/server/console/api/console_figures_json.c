#include "dtkv/server/console/api/console_figures_json.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BUCKETS_MAX = 32, LINE_BYTES = 256 };

typedef struct {
    double time_ms, started_s, memory_bytes;
    size_t buckets;
    double bounds_s[BUCKETS_MAX]; // Ascending; the last is infinite.
    double counts[BUCKETS_MAX];   // Of the requests up to that bound, for all operations together.
} s_figures_t;

// What follows `start` in the line, or NULL if the line begins otherwise.
static const char *s_after (const char *line, const char *start)
{
    return strncmp (line, start, strlen (start)) == 0 ? line + strlen (start) : NULL;
}

static void s_take_number (const char *line, const char *start, double *number)
{
    const char *rest = s_after (line, start);
    *number = rest ? strtod (rest, NULL) : *number;
}

static void s_take_bucket (s_figures_t *self, const char *line)
{
    const char *labels = s_after (line, "dongting_request_duration_seconds_bucket{");
    const char *bound = labels ? strstr (labels, "le=\"") : NULL;
    const char *count = bound ? strstr (bound, "} ") : NULL;
    if (!count) {
        return;
    }
    const double bound_s = strtod (bound + 4, NULL);
    size_t at = 0;
    while (at < self->buckets && self->bounds_s[at] < bound_s) {
        at++;
    }
    if (at == self->buckets && at < BUCKETS_MAX) {
        self->bounds_s[self->buckets++] = bound_s;
    }
    if (at < self->buckets) {
        self->counts[at] += strtod (count + 2, NULL);
    }
}

static json_int_t s_whole (double number)
{
    return number >= 0 && number < 0x1p53 ? (json_int_t) (number + 0.25) : 0;
}

json_t *console_figures_json (dt_bytes_t metrics, int64_t now_ms)
{
    s_figures_t self = {.time_ms = (double) now_ms};
    const char *text = metrics.data;
    for (size_t at = 0; at < metrics.bytes;) {
        const char *end = memchr (text + at, '\n', metrics.bytes - at);
        const size_t bytes = end ? (size_t) (end - text) - at : metrics.bytes - at;
        char line[LINE_BYTES];
        snprintf (line, sizeof line, "%.*s", (int) bytes, text + at);
        s_take_number (line, "# time_ms ", &self.time_ms);
        s_take_number (line, "dongting_process_start_time_seconds ", &self.started_s);
        s_take_number (line, "dongting_process_resident_memory_bytes ", &self.memory_bytes);
        s_take_bucket (&self, line);
        at += bytes + 1;
    }
    json_t *latency = json_array ();
    for (size_t i = 0; i < self.buckets; i++) {
        if (isfinite (self.bounds_s[i])) {
            json_array_append_new (latency, json_pack ("{s:I, s:I}", "up_to_us",
                                                       s_whole (self.bounds_s[i] * 1e6), "requests",
                                                       s_whole (self.counts[i])));
        }
    }
    return json_pack ("{s:I, s:I, s:I, s:I, s:o}", "time_ms", s_whole (self.time_ms), "started_ms",
                      s_whole (self.started_s * 1000), "memory_bytes", s_whole (self.memory_bytes),
                      "requests", s_whole (self.buckets ? self.counts[self.buckets - 1] : 0),
                      "latency", latency);
}
