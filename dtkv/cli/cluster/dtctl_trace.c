// dtctl_trace - the flag --trace: where the time of connecting and of one call went.

#include <stdio.h>

#include "dtkv/cli/cluster/dtctl_stages.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/client/request/client_trace.h"

int dtctl_trace_connect (dtctl_t *self, uint64_t *connect_us)
{
    const int64_t began_ns = dtctl_now_ns ();
    const int rc = dtctl_connect (self);
    *connect_us = (uint64_t) (dtctl_now_ns () - began_ns) / 1000;
    return rc;
}

void dtctl_trace_begin (const dtctl_t *self, dt_call_options_t *options)
{
    options->want_stages = dtctl_args_has (&self->args, "trace");
    if (options->want_stages) {
        client_trace_begin (self->client);
    }
}

void dtctl_trace_end (const dtctl_t *self, uint64_t connect_us, const dt_result_t *result)
{
    if (!dtctl_args_has (&self->args, "trace")) {
        return;
    }
    protocol_latency_t latency = client_trace_end (self->client, result);
    latency.us[PROTOCOL_STAGE_CONNECT] = connect_us;
    dt_buffer_t text = {0};
    dtctl_stages_draw (&text, self->command->name, &latency);
    (void) fprintf (stderr, "%.*s", (int) text.bytes, (const char *) text.data);
    dt_buffer_deinit (&text);
    if (latency.us[PROTOCOL_STAGE_UNKNOWN] > 0) {
        dtctl_complain ("%s: the node did not report the time spent in each stage: it did not "
                        "answer, or refused the request at once",
                        self->command->name);
    }
}
