#include "dtkv/server/console/api/console_trends.h"

#include <math.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

enum { RATES = 2, LAG = RATES, VALUES };

typedef struct {
    int64_t noted_ms;
    int64_t active_step;    // The last one with a value other than 0.
    double counters[RATES]; // At noted_ms.
    float values[CONSOLE_STEPS]
                [VALUES]; // A ring that ends with the step of noted_ms. NaN: unknown.
} s_trend_t;

struct console_trends {
    pthread_mutex_t lock;
    size_t count;
    uint64_t keys[CONSOLE_TRENDS_MAX];
    s_trend_t *trends[CONSOLE_TRENDS_MAX]; // Owned.
};

console_trends_t *console_trends_new (void)
{
    console_trends_t *self = dt_zalloc (1, sizeof *self);
    pthread_mutex_init (&self->lock, NULL);
    return self;
}

void console_trends_destroy (console_trends_t **self_p)
{
    console_trends_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        for (size_t i = 0; i < self->count; i++) {
            free (self->trends[i]);
        }
        pthread_mutex_destroy (&self->lock);
        free (self);
    }
}

// NaN if there is no such field.
static double s_number (const json_t *object, const char *name)
{
    const json_t *field = json_object_get (object, name);
    return json_is_number (field) ? json_number_value (field) : (double) NAN;
}

// What is removed and added again has another id, and does not inherit a past.
static uint64_t s_key (const json_t *item)
{
    const json_t *queue = json_object_get (item, "queue");
    const json_t *id = json_object_get (queue ? queue : item, queue ? "queue_id" : "topic_id");
    const json_t *path = json_object_get (item, "path");
    dt_assert (json_is_string (id) && json_is_string (path));
    return dt_hash64 (json_string_value (path), json_string_length (path),
                      dt_hash64 (json_string_value (id), json_string_length (id), 0));
}

static s_trend_t *s_find (const console_trends_t *self, uint64_t key)
{
    for (size_t i = 0; i < self->count; i++) {
        if (self->keys[i] == key) {
            return self->trends[i];
        }
    }
    return NULL;
}

// Returns NULL if the table is full.
static s_trend_t *s_add (console_trends_t *self, uint64_t key, int64_t step)
{
    size_t at = self->count < CONSOLE_TRENDS_MAX ? self->count++ : 0;
    while (at < self->count && self->trends[at] &&
           step - self->trends[at]->active_step < CONSOLE_STEPS) {
        at++;
    }
    if (at == self->count) {
        return NULL;
    }
    free (self->trends[at]);
    self->keys[at] = key;
    self->trends[at] = dt_zalloc (1, sizeof (s_trend_t));
    self->trends[at]->active_step = step;
    return self->trends[at];
}

static void s_note (console_trends_t *self, int64_t now_ms, const json_t *item,
                    const double now[VALUES])
{
    const int64_t step = now_ms / CONSOLE_STEP_MS;
    const uint64_t key = s_key (item);
    s_trend_t *trend = s_find (self, key);
    trend = trend ? trend : s_add (self, key, step);
    const int64_t steps = trend ? step - trend->noted_ms / CONSOLE_STEP_MS : 0;
    if (steps == 0) {
        return;
    }
    // A clock that was set back makes the whole ring unknown.
    for (int64_t i = 0; i < CONSOLE_STEPS && (steps < 0 || i < steps); i++) {
        float *values = trend->values[(step - i) % CONSOLE_STEPS];
        values[0] = values[1] = values[LAG] = NAN;
    }
    float *values = trend->values[step % CONSOLE_STEPS];
    const double seconds = (double) (now_ms - trend->noted_ms) / 1000;
    for (int i = 0; i < RATES; i++) {
        if (steps == 1 && now[i] >= trend->counters[i]) {
            values[i] = (float) ((now[i] - trend->counters[i]) / seconds);
        }
        trend->counters[i] = now[i];
    }
    values[LAG] = (float) now[LAG];
    trend->noted_ms = now_ms;
    if (values[0] > 0 || values[1] > 0 || values[LAG] > 0) {
        trend->active_step = step;
    }
}

// Both may be NaN.
static double s_larger (double one, double other)
{
    return isnan (one) || other > one ? other : one;
}

void console_trends_note (console_trends_t *self, int64_t now_ms, const json_t *topic)
{
    if (now_ms < (int64_t) CONSOLE_STEPS * CONSOLE_STEP_MS) {
        return; // The clock has not been set yet.
    }
    const json_t *consumers = json_object_get (topic, "consumers");
    double largest = (double) NAN;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < json_array_size (consumers); i++) {
        const json_t *consumer = json_array_get (consumers, i);
        const json_t *queue = json_object_get (consumer, "queue");
        // Deleted messages are no backlog. Only the `lag` of a position includes them.
        const double lag = s_number (consumer, "lag") - (queue ? 0 : s_number (consumer, "missed"));
        largest = s_larger (largest, lag);
        if (queue) {
            s_note (
                self, now_ms, consumer,
                (double[]){s_number (queue, "acknowledged"), s_number (queue, "failures"), lag});
        }
    }
    s_note (self, now_ms, topic, (double[]){s_number (topic, "end"), (double) NAN, largest});
    pthread_mutex_unlock (&self->lock);
}

// Add a trend to the sums, of which the last is that of `step`. Rates add up, and the largest lag counts.
static void s_sum (double sums[CONSOLE_STEPS][VALUES], const s_trend_t *trend, int64_t step)
{
    const int64_t last = trend->noted_ms / CONSOLE_STEP_MS;
    for (int64_t i = 0, at = step - CONSOLE_STEPS + 1; i < CONSOLE_STEPS; i++, at++) {
        if (at > last || at <= last - CONSOLE_STEPS) {
            continue;
        }
        const float *values = trend->values[at % CONSOLE_STEPS];
        for (int rate = 0; rate < RATES; rate++) {
            if (!isnan (values[rate])) {
                sums[i][rate] = s_larger (sums[i][rate], 0) + (double) values[rate];
            }
        }
        sums[i][LAG] = s_larger (sums[i][LAG], (double) values[LAG]);
    }
}

static json_t *s_show_number (double number)
{
    return isnan (number) ? json_null () : json_real (number);
}

static json_t *s_show_point (int64_t step, const double sum[VALUES], bool is_queue)
{
    return json_pack ("{s:I, s:o, s:o, s:o*}", "time_ms", (json_int_t) step * CONSOLE_STEP_MS,
                      "lag", s_show_number (sum[LAG]), is_queue ? "acknowledged" : "published",
                      s_show_number (sum[0]), "failures", is_queue ? s_show_number (sum[1]) : NULL);
}

void console_trends_show (console_trends_t *self, int64_t now_ms, json_t *answer)
{
    const int64_t step = now_ms / CONSOLE_STEP_MS;
    const json_t *items = json_object_get (answer, "items");
    double sums[CONSOLE_STEPS][VALUES];
    for (int i = 0; i < CONSOLE_STEPS; i++) {
        sums[i][0] = sums[i][1] = sums[i][LAG] = (double) NAN;
    }
    bool is_complete = true;
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < (items ? json_array_size (items) : 1); i++) {
        const s_trend_t *trend = s_find (self, s_key (items ? json_array_get (items, i) : answer));
        is_complete = is_complete && trend;
        if (trend) {
            s_sum (sums, trend, step);
        }
    }
    pthread_mutex_unlock (&self->lock);
    json_t *points = json_array ();
    for (int i = 0; i < CONSOLE_STEPS; i++) {
        if (!isnan (sums[i][0]) || !isnan (sums[i][LAG])) {
            json_array_append_new (points,
                                   s_show_point (step - CONSOLE_STEPS + 1 + i, sums[i],
                                                 json_object_get (answer, "queue") != NULL));
        }
    }
    json_object_set_new (answer, "past",
                         json_pack ("{s:b, s:o}", "complete", is_complete, "points", points));
}
