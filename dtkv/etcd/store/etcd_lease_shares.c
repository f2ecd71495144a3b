#include "dtkv/etcd/store/etcd_lease_shares.h"

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/etcd/store/etcd_store_internal.h"

enum { S_PROBES = 128 }; // So many leases are looked up at once.

typedef struct {
    int64_t id;
    uint64_t index;        // At which it was opened.
    etcd_account_t *owner; // A reference; NULL once it is known to have ended.
} s_held_t;

typedef struct {
    etcd_store_t *store;
    size_t at; // In `held`.
} s_probe_t;

typedef struct etcd_lease_shares {
    etcd_shares_t *pools;         // Counts the leases with an owner, and allowed claims.
    dt_buffer_t held;             // s_held_t. They do not move during a round of look-ups.
    size_t left;                  // The round has yet to look up the first so many.
    size_t probing;               // Look-ups that are under way.
    etcd_lease_claim_t *deciding; // This round decides these claims,
    etcd_lease_claim_t *waiting;  // and the next one these.
    s_probe_t probes[S_PROBES];
} s_shares_t;

static void s_release (s_shares_t *self, etcd_account_t **owner)
{
    etcd_shares_charge (self->pools, (etcd_payer_t){*owner, false}, PROTOCOL_POOL_GATEWAY_LEASES,
                        -1);
    etcd_account_assign (owner, NULL);
}

// Decide the claims of a list that fit, and with `is_final` all of them.
static void s_decide (s_shares_t *self, etcd_lease_claim_t **place, bool is_final)
{
    for (etcd_lease_claim_t *claim; (claim = *place);) {
        const etcd_payer_t payer = {claim->owner, false};
        const bool fits =
            !etcd_shares_is_over (self->pools, payer, PROTOCOL_POOL_GATEWAY_LEASES, 0);
        if (!fits && !is_final) {
            place = &claim->next;
            continue;
        }
        *place = claim->next;
        etcd_shares_charge (self->pools, payer, PROTOCOL_POOL_GATEWAY_LEASES, fits);
        if (!fits) {
            claim->share = etcd_shares_of (self->pools, claim->owner, PROTOCOL_POOL_GATEWAY_LEASES);
            etcd_account_assign (&claim->owner, NULL);
        }
        claim->decided (claim, fits);
    }
}

static int s_compare (const void *one, const void *other)
{
    const s_held_t *a = one, *b = other;
    return a->id != b->id ? (a->id > b->id) - (a->id < b->id)
                          : (a->index > b->index) - (a->index < b->index);
}

// Drop the leases that have ended. So has one whose id was granted again. Returns how many are left.
static size_t s_compact (s_shares_t *self)
{
    s_held_t *held = (s_held_t *) self->held.data;
    const size_t count = self->held.bytes / sizeof *held;
    if (count > 0) {
        qsort (held, count, sizeof *held, s_compare);
    }
    size_t kept = 0;
    for (size_t i = 0; i < count; i++) {
        if (i + 1 < count && held[i + 1].id == held[i].id) {
            s_release (self, &held[i].owner);
        }
        held[kept] = held[i];
        kept += held[i].owner != NULL;
    }
    self->held.bytes = kept * sizeof *held;
    return kept;
}

static void s_on_probed (void *user, const dt_result_t *result);

static void s_probe (s_shares_t *self, s_probe_t *probe)
{
    probe->at = --self->left;
    self->probing++;
    ETCD_STORE_ASK (probe->store, s_on_probed, probe, dt_client_session_get_async,
                    etcd_store_session (((s_held_t *) self->held.data)[probe->at].id),
                    dt_bytes (NULL, 0), 1, NULL);
}

// End the round if it is over, and begin another if claims wait.
static void s_advance (etcd_store_t *store)
{
    s_shares_t *self = store->lease_shares;
    while (self->probing == 0 && (self->deciding || self->waiting)) {
        s_decide (self, &self->deciding, true);
        s_decide (self, &self->waiting, false);
        self->deciding = self->waiting;
        self->waiting = NULL;
        self->left = self->deciding ? s_compact (self) : 0;
        for (size_t i = 0; i < S_PROBES && self->left > 0; i++) {
            self->probes[i].store = store;
            s_probe (self, &self->probes[i]);
        }
    }
}

// After a failure, the claims are decided by what is known.
static void s_on_probed (void *user, const dt_result_t *result)
{
    s_probe_t *probe = user;
    s_shares_t *self = probe->store->lease_shares;
    self->probing--;
    if (result->code == DT_SESSION_UNKNOWN) {
        s_release (self, &((s_held_t *) self->held.data)[probe->at].owner);
    } else if (!dt_code_is_success (result->code)) {
        self->left = 0;
    }
    if (self->left > 0) {
        s_probe (self, probe);
    }
    s_advance (probe->store);
}

void etcd_lease_claim (etcd_store_t *store, etcd_lease_claim_t *claim, etcd_account_t *owner)
{
    dt_limits_t limits;
    if (!etcd_shares_is_team (etcd_store_shares (store), owner) || !store->client ||
        dt_client_limits (store->client, &limits) != 0) {
        claim->decided (claim, true);
        return;
    }
    if (!store->lease_shares) {
        store->lease_shares = dt_zalloc (1, sizeof (s_shares_t));
    }
    s_shares_t *self = store->lease_shares;
    self->pools = etcd_store_shares (store);
    self->pools->size[PROTOCOL_POOL_GATEWAY_LEASES - ETCD_POOL_FIRST] = limits.sessions_max;
    etcd_account_assign (&claim->owner, owner);
    s_decide (self, &claim, false);
    if (claim) {
        claim->next = self->waiting;
        self->waiting = claim;
        s_advance (store);
    }
}

void etcd_lease_settle (etcd_store_t *store, etcd_lease_claim_t *claim, int64_t id,
                        const dt_result_t *result)
{
    if (claim->owner && dt_code_is_success (result->code)) {
        dt_buffer_append (&store->lease_shares->held, &(s_held_t){id, result->index, claim->owner},
                          sizeof (s_held_t));
    } else if (claim->owner) {
        s_release (store->lease_shares, &claim->owner);
    }
}

void etcd_lease_shares_forget (etcd_store_t *store)
{
    s_shares_t *self = store->lease_shares;
    if (!self) {
        return;
    }
    for (size_t i = s_compact (self); i-- > 0;) {
        s_release (self, &((s_held_t *) self->held.data)[i].owner);
    }
    dt_buffer_deinit (&self->held);
    free (self);
    store->lease_shares = NULL;
}
