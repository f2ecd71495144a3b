#include "dtkv/server/console/api/console_samples.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/server/console/api/console_trends.h"

#define START "# sample"

enum { NUMBERS = sizeof (console_sample_t) / sizeof (uint64_t), LINE_BYTES = 22 * NUMBERS };

const uint64_t console_bounds_ns[CONSOLE_BOUNDS] = {
    50000,     100000,     250000,     500000,     1000000,    2500000,
    5000000,   10000000,   25000000,   50000000,   100000000,  250000000,
    500000000, 1000000000, 2500000000, 5000000000, 10000000000};

void console_sample_write (const console_sample_t *self, dt_buffer_t *text)
{
    uint64_t numbers[NUMBERS];
    memcpy (numbers, self, sizeof numbers);
    dt_buffer_printf (text, START);
    for (size_t i = 0; i < NUMBERS; i++) {
        dt_buffer_printf (text, " %" PRIu64, numbers[i]);
    }
    dt_buffer_append (text, "\n", 1);
}

void console_samples_read (dt_buffer_t *samples, const char *text, size_t bytes)
{
    for (size_t at = 0, found = 0; at < bytes && found < CONSOLE_STEPS;) {
        const char *end = memchr (text + at, '\n', bytes - at);
        const size_t length = end ? (size_t) (end - text) - at : bytes - at;
        char line[LINE_BYTES];
        snprintf (line, sizeof line, "%.*s", (int) length, text + at);
        at += length + 1;
        uint64_t numbers[NUMBERS];
        size_t count = 0;
        if (strncmp (line, START " ", sizeof START) == 0) {
            for (char *rest = line + strlen (START); count < NUMBERS && *rest == ' '; count++) {
                numbers[count] = strtoull (rest, &rest, 10);
            }
        }
        if (count == NUMBERS) {
            dt_buffer_append (samples, numbers, sizeof numbers);
            found++;
        }
    }
}

// The latency in microseconds that this share of the requests stayed below.
static json_t *s_show_quantile (const uint64_t requests[CONSOLE_BOUNDS + 1], double share)
{
    const double wanted = share * (double) requests[CONSOLE_BOUNDS];
    double ns = 0, below = 0;
    for (size_t i = 0; i < CONSOLE_BOUNDS && below < wanted; i++) {
        const double within = (double) requests[i];
        const double part = within < wanted ? 1 : (wanted - below) / (within - below);
        ns += part * ((double) console_bounds_ns[i] - ns);
        below = within;
    }
    return wanted > 0 ? json_integer ((json_int_t) (ns / 1000)) : json_null ();
}

// Null rather than a sum that lacks a group.
static json_t *s_show_keys (const console_sample_t *samples, size_t count)
{
    uint64_t keys = 0, counted = 0;
    for (const console_sample_t *node = samples; node < samples + count; node++) {
        if (node->counted > 0 && node->counted == node->groups) {
            return json_integer ((json_int_t) node->keys);
        }
        keys += node->keys;
        counted += node->counted;
    }
    return counted > 0 && counted == samples->groups ? json_integer ((json_int_t) keys)
                                                     : json_null ();
}

static json_t *s_show_step (const console_sample_t *samples, size_t count)
{
    uint64_t requests[CONSOLE_BOUNDS + 1] = {0}, memory = 0, largest = 0;
    double rate = 0;
    for (const console_sample_t *node = samples; node < samples + count; node++) {
        for (size_t i = 0; i <= CONSOLE_BOUNDS; i++) {
            requests[i] += node->requests[i];
        }
        // The short first step after a start has the rush of the clients that return.
        const uint64_t ms = node->length_ms > CONSOLE_STEP_MS ? node->length_ms : CONSOLE_STEP_MS;
        rate += 1000 * (double) node->requests[CONSOLE_BOUNDS] / (double) ms;
        memory += node->memory_bytes;
        largest = node->memory_bytes > largest ? node->memory_bytes : largest;
    }
    const uint64_t time_ms = samples->step * CONSOLE_STEP_MS;
    return json_pack ("{s:I, s:I, s:f, s:o, s:o, s:I, s:I, s:o}", "time_ms", (json_int_t) time_ms,
                      "nodes", (json_int_t) count, "requests", rate, "median_us",
                      s_show_quantile (requests, 0.5), "p99_us", s_show_quantile (requests, 0.99),
                      "memory_bytes", (json_int_t) memory, "largest_memory_bytes",
                      (json_int_t) largest, "keys", s_show_keys (samples, count));
}

static int s_compare (const void *one, const void *other)
{
    const console_sample_t *a = one, *b = other;
    return (a->step > b->step) - (a->step < b->step);
}

json_t *console_samples_json (dt_buffer_t *samples)
{
    console_sample_t *all = (void *) samples->data;
    const size_t total = samples->bytes / sizeof *all;
    json_t *points = json_array ();
    if (total > 0) {
        qsort (all, total, sizeof *all, s_compare);
    }
    for (size_t at = 0, count, before = 0; at < total; at += count, before = count) {
        count = 1;
        while (at + count < total && all[at + count].step == all[at].step) {
            count++;
        }
        // A report may be a few seconds old, and lack the newest step.
        const bool is_partial = at + count == total && count < before;
        if (!is_partial && all[total - 1].step - all[at].step < CONSOLE_STEPS) {
            json_array_append_new (points, s_show_step (all + at, count));
        }
    }
    return points;
}
