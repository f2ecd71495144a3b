// console_stale - reads that the console's own node answers without a quorum.

#include "dtkv/server/console/api/console_routes.h"

// The client library retries a read that is refused as too old until its time limit.
enum { TOO_OLD_MS = 1000 };

static bool s_read_parameters (console_call_t *call)
{
    const bool has_age = console_call_has (call, "max_age_ms");
    uint64_t age_ms = 0;
    bool is_stale;
    if (!console_call_flag (call, "stale", &is_stale) ||
        !console_call_number (call, "max_age_ms", UINT32_MAX, &age_ms)) {
        return false;
    }
    if (has_age && age_ms == 0) { // The node would accept any age.
        return console_invalid (call,
                                "max_age_ms must not be 0; leave it out to read the current state");
    }
    if (has_age && !is_stale && console_call_has (call, "stale")) {
        return console_invalid (call, "max_age_ms cannot be combined with stale=false");
    }
    if (is_stale || has_age) {
        call->reading = (dt_call_options_t){.read_mode = DT_READ_STALE,
                                            .max_age_ms = (uint32_t) age_ms,
                                            .timeout_ms = has_age ? TOO_OLD_MS : 0};
    }
    return true;
}

// A client greets other nodes once this node has refused one of its stale reads, so only the first
// answer is certain to be this node's id.
static uint32_t s_own_node (dt_client_t *client)
{
    static _Atomic uint32_t own;
    uint32_t unknown = 0;
    dt_limits_t limits;
    if (atomic_load (&own) == 0 && dt_client_limits (client, &limits) == DT_SUCCESS) {
        atomic_compare_exchange_strong (&own, &unknown, limits.node_id);
    }
    return atomic_load (&own);
}

void console_stale_run (console_call_t *call, console_handler_fn *read)
{
    if (!s_read_parameters (call)) {
        return;
    }
    if (!console_call_is_stale (call)) {
        read (call);
        return;
    }
    // The usual client follows the leader, which may be the node that has failed.
    dt_client_t *local, *usual = call->client;
    if (!console_call_take_client (call, console_clients_endpoint (call->clients), &local)) {
        return;
    }
    dt_client_read_at (local, s_own_node (local));
    call->client = local;
    read (call);
    call->client = usual;
    console_clients_give_back (call->clients, local);
}
