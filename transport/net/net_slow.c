#include "transport/net/net_slow.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_latency.h"
#include "transport/protocol/protocol_operation.h"

#define MINUTE_NS (60 * INT64_C (1000000000))

struct net_slow_minute {
    int64_t number; // since the clock began
    uint32_t count;
    protocol_slow_t items[NET_SLOW_KEPT];
};

void net_slow_deinit (net_slow_t *self)
{
    free (self->minutes);
    *self = (net_slow_t){0};
}

static protocol_slow_t *s_quickest (net_slow_minute_t *minute)
{
    protocol_slow_t *quickest = &minute->items[0];
    for (uint32_t i = 1; i < minute->count; i++) {
        if (minute->items[i].stages.answered_us < quickest->stages.answered_us) {
            quickest = &minute->items[i];
        }
    }
    return quickest;
}

void net_slow_add (net_slow_t *self, const protocol_slow_t *slow, int64_t now_ns)
{
    if (!self->minutes) {
        self->minutes = dt_zalloc (NET_SLOW_MINUTES, sizeof *self->minutes);
    }
    int64_t number = now_ns / MINUTE_NS;
    net_slow_minute_t *minute = &self->minutes[number % NET_SLOW_MINUTES];
    if (minute->number != number) {
        minute->number = number;
        minute->count = 0;
    }
    if (minute->count < NET_SLOW_KEPT) {
        minute->items[minute->count++] = *slow;
    } else {
        protocol_slow_t *quickest = s_quickest (minute);
        if (slow->stages.answered_us > quickest->stages.answered_us) {
            *quickest = *slow;
        }
    }
    if (minute->count == NET_SLOW_KEPT) {
        self->full_until_ns = (number + 1) * MINUTE_NS;
        self->worth_ns = (int64_t) s_quickest (minute)->stages.answered_us * 1000 + 999;
    }
}

static int s_compare (const void *a, const void *b)
{
    const protocol_slow_t *const *one = a;
    const protocol_slow_t *const *two = b;
    uint64_t one_us = (*one)->stages.answered_us;
    uint64_t two_us = (*two)->stages.answered_us;
    return (one_us < two_us) - (one_us > two_us);
}

void net_slow_write (const net_slow_t *self, int64_t now_ns, uint64_t items_max, dt_buffer_t *body)
{
    const protocol_slow_t *items[NET_SLOW_MINUTES * NET_SLOW_KEPT];
    uint32_t count = 0;
    int64_t oldest = now_ns / MINUTE_NS - NET_SLOW_MINUTES;
    for (int i = 0; i < NET_SLOW_MINUTES && self->minutes; i++) {
        const net_slow_minute_t *minute = &self->minutes[i];
        for (uint32_t j = 0; j < minute->count && minute->number > oldest; j++) {
            items[count++] = &minute->items[j];
        }
    }
    qsort (items, count, sizeof *items, s_compare);
    count = count < items_max ? count : (uint32_t) items_max;
    msgpack_write_array (body, count);
    for (uint32_t i = 0; i < count; i++) {
        protocol_slow_write (body, items[i]);
    }
}

static double s_ms (uint64_t us)
{
    return (double) us / 1000;
}

void net_slow_describe (const protocol_slow_t *slow, dt_buffer_t *text)
{
    const protocol_stages_t *stages = &slow->stages;
    const protocol_latency_t latency = protocol_latency_of_node (stages);
    const uint64_t *us = latency.us;
    const char *name = protocol_operation_name (slow->operation);
    dt_buffer_printf (text, "%s in group %" PRIu32 " took %.1f ms: queue %.1f", name ? name : "?",
                      slow->group, s_ms (stages->answered_us), s_ms (us[PROTOCOL_STAGE_QUEUE]));
    if (stages->durable_us > 0 || us[PROTOCOL_STAGE_DISK] > 0) {
        dt_buffer_printf (text, ", disk %.1f", s_ms (us[PROTOCOL_STAGE_DISK]));
    }
    if (stages->agreed_us > 0 || us[PROTOCOL_STAGE_QUORUM] > 0) {
        dt_buffer_printf (text, ", quorum %.1f", s_ms (us[PROTOCOL_STAGE_QUORUM]));
    }
    if (stages->agreed_by > 0) {
        dt_buffer_printf (text, " (node %" PRIu32 ")", stages->agreed_by);
    }
    dt_buffer_printf (text, ", apply %.1f", s_ms (us[PROTOCOL_STAGE_APPLY]));
    if (us[PROTOCOL_STAGE_LEADER] > 0) {
        dt_buffer_printf (text, ", leader %.1f", s_ms (us[PROTOCOL_STAGE_LEADER]));
    }
}
