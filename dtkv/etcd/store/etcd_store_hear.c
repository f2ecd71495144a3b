// What the replies tell about the cluster: its id, its term and its revision (docs/design/etcd.md).

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_track.h"
#include "dtkv/client/dt_client_group.h"
#include "dtkv/etcd/store/etcd_monitor.h"
#include "dtkv/etcd/store/etcd_store_internal.h"
#include "transport/protocol/protocol_operation.h"

enum { S_TRACK_PAUSE_MS = 10000 }; // between attempts to have the root tracked

// --- who leads -----------------------------------------------------------------------------------

uint64_t etcd_store_term (const etcd_store_t *self)
{
    return self->home->term;
}

void etcd_store_note_term (etcd_store_t *self, uint64_t term, uint64_t revision)
{
    // The home of a store that is being closed may be gone.
    if (self->client && term > self->home->term) {
        etcd_head_hear_change (&self->home->head, revision);
        self->home->term = term;
    }
}

typedef struct {
    etcd_store_t *store;
    uint64_t term;
    uint32_t node; // whose reply confirms the term; 0: any, because the read is linearizable
} s_claim_t;

static void s_on_confirmed (void *user, const dt_result_t *result)
{
    s_claim_t *claim = user;
    if (etcd_monitor_was_served (result) && (claim->node == 0 || claim->node == result->node_id)) {
        etcd_store_note_term (claim->store, claim->term, 0); // The reply's revision has been heard.
    }
    free (claim);
}

static void s_confirm (s_claim_t claim)
{
    const dt_call_options_t options = {.read_mode =
                                           claim.node ? DT_READ_STALE : DT_READ_LINEARIZABLE};
    ETCD_STORE_ASK (claim.store, s_on_confirmed, dt_memdup (&claim, sizeof claim),
                    dt_client_get_async, dt_text (ETCD_MONITOR_READABLE), &options);
}

// The first read needs no quorum, but may reach another node.
void etcd_store_confirm_term (etcd_store_t *self, uint64_t term, uint32_t node)
{
    if (self->client && term > self->home->term) {
        s_confirm ((s_claim_t){self, term, node});
        s_confirm ((s_claim_t){self, term, 0});
    }
}

static void s_on_group (void *user, const dt_result_t *result)
{
    etcd_store_t *self = user;
    dt_group_t group;
    self->asks_term = false;
    if (dt_code_is_success (result->code) && dt_result_group (result, &group)) {
        etcd_store_confirm_term (self, group.term, result->node_id);
    }
}

void etcd_store_ask_term (etcd_store_t *self)
{
    if (!self->asks_term && self->client) {
        self->asks_term = true;
        ETCD_STORE_ASK (self, s_on_group, self, dt_client_admin_async, DT_ADMIN_CONFIG_GET,
                        dt_bytes (NULL, 0), NULL);
    }
}

static bool s_is_write (const dt_result_t *result)
{
    return protocol_is (result->operation, PROTOCOL_KIND_WRITE) &&
           result->operation != DT_OPERATION_TRANSACTION;
}

// Headers tell what the last answers said. Who answers a write leads: if that is another node than before,
// there is a new term.
static void s_hear_node (etcd_store_t *self, const dt_result_t *result)
{
    dt_limits_t limits;
    if (result->group != 0 && result->index > 0) {
        self->home->other_group = result->group;
    }
    if (self->cluster == 0 && self->client && dt_client_limits (self->client, &limits) == 0) {
        self->cluster = limits.cluster_id;
    }
    if (result->outcome == DT_OUTCOME_DONE && result->node_id != self->writer &&
        s_is_write (result)) {
        self->writer = result->node_id;
        etcd_store_ask_term (self);
    }
}

uint32_t etcd_store_other_group (const etcd_store_t *self)
{
    return self->home->other_group;
}

// --- revisions -----------------------------------------------------------------------------------

static void s_on_tracked (void *user, const dt_result_t *result)
{
    etcd_store_t *self = user;
    if (dt_code_is_success (result->code) || !self->client) {
        return;
    }
    bool is_tracked = self->home->head.changed.index > 0;
    if (is_tracked && result->code == DT_CLIENT_REQ_ERROR) { // Another path has the root's id.
        client_track_ask (self->client, dt_bytes (NULL, 0));
        is_tracked = false;
    }
    if (!is_tracked && result->code != self->track_code) {
        const dt_bytes_t why =
            result->message.bytes > 0 ? result->message : dt_text (dt_code_text (result->code));
        self->track_code = result->code;
        dt_log_info (
            self->env, "dtetcd",
            "the cluster does not track the directory %.*s yet, so requests that change no "
            "key also raise the revision: %.*s",
            (int) self->root_bytes, (const char *) self->path.data, (int) why.bytes,
            (const char *) why.data);
    }
}

static void s_hear_revision (etcd_store_t *self, const dt_result_t *result,
                             const protocol_changed_t *changed)
{
    // The home of a store that is being closed may be gone.
    if (!self->client || !etcd_head_hear (&self->home->head, result, changed) ||
        !changed->is_told || result->code == DT_DENIED ||
        (changed->index > 0 && !self->verifies_root)) {
        return;
    }
    const int64_t now_ms = tcp_loop_now_ms (self->loop);
    if (now_ms >= self->track_ms) {
        self->track_ms = now_ms + S_TRACK_PAUSE_MS;
        self->verifies_root = false;
        ETCD_STORE_ASK (self, s_on_tracked, self, client_track_async, etcd_store_root (self));
    }
}

void etcd_store_hear (etcd_store_t *self, const dt_result_t *result,
                      const protocol_changed_t *changed)
{
    s_hear_node (self, result);
    s_hear_revision (self, result, changed);
}

etcd_head_t *etcd_store_head (const etcd_store_t *self)
{
    return &self->home->head;
}

bool etcd_store_is_future (const etcd_store_t *self, const dt_result_t *result, int64_t revision)
{
    return revision > 0 &&
           (uint64_t) revision > etcd_head_revision (&self->home->head, result->index);
}

// --- headers ---------------------------------------------------------------------------------------

void etcd_store_header (const etcd_store_t *self, Etcdserverpb__ResponseHeader *header,
                        uint64_t index)
{
    etcdserverpb__response_header__init (header);
    header->cluster_id = self->cluster;
    header->member_id = etcd_store_member (self);
    header->revision = (int64_t) etcd_head_revision (&self->home->head, index);
    header->raft_term = self->home->term;
}
