#include "dtkv/cli/cluster/dtctl_stages.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>

enum { COLUMNS = 40 };

static double s_ms (uint64_t us)
{
    return (double) us / 1000;
}

static bool s_names_node (const protocol_latency_t *latency, protocol_stage_t stage)
{
    return stage == PROTOCOL_STAGE_QUORUM && latency->agreed_by != 0;
}

static bool s_is_shown (const protocol_latency_t *latency, protocol_stage_t stage)
{
    return latency->us[stage] > 0 || s_names_node (latency, stage);
}

static void s_draw_bar (dt_buffer_t *out, uint64_t from_us, uint64_t to_us, uint64_t whole_us)
{
    char bar[COLUMNS + 1];
    uint64_t first = from_us * COLUMNS / whole_us;
    uint64_t last = (to_us * COLUMNS + whole_us - 1) / whole_us;
    first = first < COLUMNS ? first : COLUMNS - 1;
    for (uint64_t i = 0; i < COLUMNS; i++) {
        bar[i] = i >= first && (i < last || i == first) ? '=' : ' ';
    }
    bar[COLUMNS] = 0;
    dt_buffer_printf (out, "|%s|", bar);
}

void dtctl_stages_draw (dt_buffer_t *out, const char *what, const protocol_latency_t *latency)
{
    const uint64_t whole_us = protocol_latency_total_us (latency);
    dt_buffer_printf (out, "%s took %.2f ms\n", what, s_ms (whole_us));
    uint64_t from_us = 0;
    for (protocol_stage_t stage = 0; stage < PROTOCOL_STAGE_COUNT && whole_us > 0; stage++) {
        if (!s_is_shown (latency, stage)) {
            continue;
        }
        const uint64_t us = latency->us[stage];
        dt_buffer_printf (out, "%-8s %9.2f ms  ", protocol_stage_name (stage), s_ms (us));
        s_draw_bar (out, from_us, from_us + us, whole_us);
        if (s_names_node (latency, stage)) {
            dt_buffer_printf (out, "  node %" PRIu32 " was the last%s", latency->agreed_by,
                              latency->is_link_full ? ": the link to it is full" : "");
        }
        dt_buffer_printf (out, "\n");
        from_us += us;
    }
}

void dtctl_stages_tell (dt_buffer_t *out, const protocol_stages_t *stages)
{
    const protocol_latency_t latency = protocol_latency_of_node (stages);
    const char *comma = "";
    for (size_t i = 0; i < PROTOCOL_NODE_STAGE_COUNT; i++) {
        const protocol_stage_t stage = protocol_node_stages[i];
        if (!s_is_shown (&latency, stage)) {
            continue;
        }
        dt_buffer_printf (out, "%s%s %.2f", comma, protocol_stage_name (stage),
                          s_ms (latency.us[stage]));
        comma = ", ";
        if (s_names_node (&latency, stage)) {
            dt_buffer_printf (out, " (node %" PRIu32 "%s)", latency.agreed_by,
                              latency.is_link_full ? ": full link" : "");
        }
    }
}
