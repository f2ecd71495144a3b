#include "dtkv/cli/cluster/dtctl_stages.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>

enum { COLUMNS = 40, STAGES = 4 };

// Disk and quorum begin together: a leader sends entries to the others while it writes them.
typedef struct {
    const char *name;
    uint64_t from_us, to_us; // equal: it has none
} s_stage_t;

static uint64_t s_later (uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static void s_split (const dt_stages_t *stages, s_stage_t split[static STAGES])
{
    uint64_t taken_us = stages->taken_us;
    uint64_t ready_us = s_later (taken_us, s_later (stages->durable_us, stages->agreed_us));
    split[0] = (s_stage_t){"queue", 0, taken_us};
    split[1] = (s_stage_t){"disk", taken_us, s_later (taken_us, stages->durable_us)};
    split[2] = (s_stage_t){"quorum", taken_us, s_later (taken_us, stages->agreed_us)};
    split[3] = (s_stage_t){"apply", ready_us, s_later (ready_us, stages->answered_us)};
}

static double s_ms (uint64_t us)
{
    return (double) us / 1000;
}

static void s_draw_bar (dt_buffer_t *out, const s_stage_t *stage, uint64_t whole_us)
{
    char bar[COLUMNS + 1];
    uint64_t first = stage->from_us * COLUMNS / whole_us;
    uint64_t last = (stage->to_us * COLUMNS + whole_us - 1) / whole_us;
    first = first < COLUMNS ? first : COLUMNS - 1;
    for (uint64_t i = 0; i < COLUMNS; i++) {
        bar[i] = i >= first && (i < last || i == first) ? '=' : ' ';
    }
    bar[COLUMNS] = 0;
    dt_buffer_printf (out, "%-8s %9.2f ms  |%s|", stage->name, s_ms (stage->to_us - stage->from_us),
                      bar);
}

void dtctl_stages_draw (dt_buffer_t *out, const char *what, const dt_stages_t *stages,
                        uint64_t whole_us)
{
    s_stage_t split[STAGES];
    s_split (stages, split);
    uint64_t end_us = s_later (stages->answered_us, 1);
    dt_buffer_printf (out, "%s took %.2f ms\n", what, s_ms (whole_us));
    for (int i = 0; i < STAGES; i++) {
        if (split[i].to_us > split[i].from_us) {
            s_draw_bar (out, &split[i], end_us);
            if (i == 2 && stages->agreed_by) {
                dt_buffer_printf (out, "  node %" PRIu32 " was the last", stages->agreed_by);
            }
            dt_buffer_printf (out, "\n");
        }
    }
    dt_buffer_printf (out, "%-8s %9.2f ms\n", "outside",
                      s_ms (whole_us > end_us ? whole_us - end_us : 0));
}

void dtctl_stages_tell (dt_buffer_t *out, const dt_stages_t *stages)
{
    s_stage_t split[STAGES];
    s_split (stages, split);
    const char *comma = "";
    for (int i = 0; i < STAGES; i++) {
        if (split[i].to_us > split[i].from_us) {
            dt_buffer_printf (out, "%s%s %.2f", comma, split[i].name,
                              s_ms (split[i].to_us - split[i].from_us));
            comma = ", ";
            if (i == 2 && stages->agreed_by) {
                dt_buffer_printf (out, " (node %" PRIu32 ")", stages->agreed_by);
            }
        }
    }
}
