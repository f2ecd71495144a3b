#include "dtkv/cluster/crossing/cross_figures.h"

#include "base/dt_assert.h"
#include "dtkv/cluster/crossing/quota_sync.h"
#include "dtkv/cluster/reconciler/cluster_messages.h"
#include "dtkv/core/ops/dtkv_visit.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_operation.h"

#define PAUSE_NS CLUSTER_MS (25) // From the start of a line's renewal to that of its next one.

enum { PRINCIPAL_LINES_MAX = CROSS_FIGURES_LINES_MAX / 4 };

static void s_cover (void *context, const dtkv_place_t *place)
{
    cross_figures_line_t *line = context;
    dt_buffer_t *top = &line->path;
    if (!place->request || !protocol_is (place->operation, PROTOCOL_KIND_WRITE)) {
        return;
    }
    if (!line->has_path) {
        dtkv_buffer_set (top, place->path.data, place->path.bytes);
        line->has_path = true;
    }
    while (top->bytes > 0 &&
           !dtkv_path_is_below (place->path.data, place->path.bytes, top->data, top->bytes)) {
        const uint8_t *dot = memrchr (top->data, '.', top->bytes);
        top->bytes = dot ? (size_t) (dot - top->data) : 0;
    }
}

// A write that comes during a renewal waits for the next, because this one may have asked too early.
static void s_run (void *argument)
{
    cross_figures_line_t *line = argument;
    const cross_figures_t *self = line->figures;
    dt_assert (line->ids.bytes > 0);
    while (line->ids.bytes > 0) {
        const int64_t next_ns = fiber_now_ns () + PAUSE_NS;
        cross_figures_line_t taken = *line;
        line->ids = line->path = (dt_buffer_t){0};
        line->has_path = false;
        quota_sync_renew (self->service, line->group,
                          (msgpack_slice_t){taken.path.data, taken.path.bytes});
        const uint64_t *ids = (const void *) taken.ids.data;
        for (size_t i = 0; i < taken.ids.bytes / sizeof *ids && !self->service->is_stopping; i++) {
            self->renewed (self->argument, line->group, ids[i]);
        }
        dt_buffer_deinit (&taken.ids);
        dt_buffer_deinit (&taken.path);
        (void) fiber_sleep_until (next_ns);
    }
    dt_assert (!line->has_path);
    *line = (cross_figures_line_t){0};
}

static cross_figures_line_t *s_line (cross_figures_t *self, uint32_t group, uint64_t principal)
{
    cross_figures_line_t *unused = NULL;
    size_t own = 0;
    for (size_t i = 0; i < CROSS_FIGURES_LINES_MAX; i++) {
        cross_figures_line_t *line = &self->lines[i];
        const bool is_own = line->figures && line->principal == principal;
        if (is_own && line->group == group) {
            return line;
        }
        own += is_own;
        unused = line->figures ? unused : line;
    }
    if (!unused || own >= PRINCIPAL_LINES_MAX ||
        !cluster_actor_spawn ("cross-figures", s_run, unused)) {
        return NULL;
    }
    *unused = (cross_figures_line_t){.figures = self, .group = group, .principal = principal};
    return unused;
}

bool cross_figures_renew (cross_figures_t *self, uint32_t group, const net_request_t *request,
                          uint64_t id)
{
    // A client can make up any number of principals that its connection has not proved.
    cross_figures_line_t *line =
        self->service->is_stopping ? NULL
                                   : s_line (self, group, request->proven ? request->principal : 0);
    if (!line) {
        return false;
    }
    dtkv_request_t decoded;
    if (dtkv_request_decode (&decoded, request->operation, request->body, request->body_bytes,
                             &DTKV_LIMITS_WIDEST) == 0) {
        dtkv_visit (request->operation, &decoded, &DTKV_LIMITS_WIDEST, s_cover, line);
    }
    dt_buffer_append (&line->ids, &id, sizeof id);
    return true;
}
