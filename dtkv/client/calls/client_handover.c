#include "dtkv/client/calls/client_handover.h"

#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/dt_client_lease.h"
#include "transport/protocol/protocol_index.h"

#define RISK "fencing tokens and indexes at this path may now be lower than earlier ones"

enum { FORMER_WAIT_MS = 3000 }; // The former group may be gone for good.

static dt_call_options_t s_options (const client_handover_t *self, uint32_t group)
{
    return (dt_call_options_t){.group = group, .timeout_ms = self->timeout_ms, .no_session = true};
}

// Read a group's present index. The path is read because the caller may lack permissions elsewhere.
static int s_read_index (const client_handover_t *self, const dt_call_options_t *options,
                         uint64_t *index)
{
    dt_result_t *result = NULL;
    int code = dt_client_get (self->client, self->path, options, &result);
    if (result && (code == DT_SUCCESS || code == DT_NOT_FOUND || code == DT_MOVED ||
                   code == DT_PARENT_NOT_DIR)) {
        *index = result->index;
        code = DT_SUCCESS;
    }
    dt_result_free (&result);
    return code;
}

static int s_read_former (const client_handover_t *self, bool may_be_gone, uint64_t *index)
{
    dt_call_options_t from = s_options (self, self->from);
    if (may_be_gone && (from.timeout_ms == 0 || from.timeout_ms > FORMER_WAIT_MS)) {
        from.timeout_ms = FORMER_WAIT_MS;
    }
    return s_read_index (self, &from, index);
}

int client_handover_former_index (const client_handover_t *self, bool may_be_gone, uint64_t *index)
{
    int code = s_read_former (self, may_be_gone, index);
    if (code == DT_SUCCESS || !may_be_gone) {
        return code;
    }
    const dt_call_options_t to = s_options (self, self->to);
    code = s_read_index (self, &to, index);
    const uint64_t by_time = protocol_index_of_time ((uint64_t) time (NULL) * 1000);
    *index = (*index > by_time ? *index : by_time) + 2 * PROTOCOL_INDEX_LEAP;
    return code;
}

void client_handover_raise (const client_handover_t *self,
                            char warning[CLIENT_HANDOVER_WARNING_BYTES])
{
    const dt_call_options_t to = s_options (self, self->to);
    uint64_t former = 0;
    int code = s_read_former (self, true, &former);
    if (code != DT_SUCCESS) {
        snprintf (warning, CLIENT_HANDOVER_WARNING_BYTES,
                  RISK
                  ", because the index of group %" PRIu32
                  " could not be read (%s). If clients rely on them, run dtctl --group %" PRIu32
                  " raise-index with a number above all they have seen",
                  self->from, dt_code_text (code), self->to);
        return;
    }
    if (former < PROTOCOL_INDEX_LEAPT) {
        return;
    }
    const uint64_t wanted = former + CLIENT_HANDOVER_MARGIN;
    uint64_t present = 0;
    if (s_read_index (self, &to, &present) == DT_SUCCESS && present >= wanted) {
        return; // A raise would discard the history for nothing.
    }
    code = dt_client_raise_index (self->client, wanted, &to, NULL);
    if (code != DT_SUCCESS) {
        snprintf (warning, CLIENT_HANDOVER_WARNING_BYTES,
                  RISK ", because the index of its new group could not be raised (%s). Run dtctl "
                       "--group %" PRIu32 " raise-index %" PRIu64
                       ", which needs the permission `admin` on the root, "
                       "and no running move",
                  dt_code_text (code), self->to, wanted);
    }
}
