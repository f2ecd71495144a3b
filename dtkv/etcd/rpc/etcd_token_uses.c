#include "dtkv/etcd/rpc/etcd_token_uses.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_by_id.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"

// These bits of an id come from the token, and the others from its owner, whose ids are thus adjacent.
#define S_TOKEN_BITS ((UINT64_C (1) << 44) - 1)

typedef struct {
    uint64_t id;
    int64_t until_s; // The last second in which the token may be used again.
} s_use_t;

struct etcd_token_uses {
    dt_by_id_t uses; // Owned.
    int64_t swept_s; // When the expired ones were last removed.
};

etcd_token_uses_t *etcd_token_uses_new (void)
{
    return dt_zalloc (1, sizeof (etcd_token_uses_t));
}

void etcd_token_uses_destroy (etcd_token_uses_t **self_p)
{
    if (*self_p) {
        dt_by_id_deinit (&(*self_p)->uses, free);
        free (*self_p);
        *self_p = NULL;
    }
}

static void s_sweep (etcd_token_uses_t *self, int64_t now_s)
{
    dt_by_id_t kept = {0};
    for (size_t at = 0; at < self->uses.count; at++) {
        const s_use_t *use = dt_by_id_at (&self->uses, at);
        if (now_s <= use->until_s) {
            dt_by_id_add (&kept, use->id, dt_memdup (use, sizeof *use));
        }
    }
    dt_by_id_deinit (&self->uses, free);
    *self = (etcd_token_uses_t){kept, now_s};
}

static void s_add (etcd_token_uses_t *self, const s_use_t *use, int64_t now_s)
{
    if (llabs (now_s - self->swept_s) >= ETCD_TOKEN_IDLE_SECONDS) {
        s_sweep (self, now_s);
    }
    const size_t owned = dt_by_id_position (&self->uses, use->id | S_TOKEN_BITS) -
                         dt_by_id_position (&self->uses, use->id & ~S_TOKEN_BITS);
    if (owned < ETCD_TOKEN_USES_MAX - self->uses.count) {
        dt_by_id_add (&self->uses, use->id, dt_memdup (use, sizeof *use));
    }
}

bool etcd_token_uses_renew (etcd_token_uses_t *self, const etcd_token_t *token, int64_t now_s)
{
    const bool is_young = token->issued_s > now_s - ETCD_TOKEN_SECONDS;
    const int64_t until_s = now_s + ETCD_TOKEN_IDLE_SECONDS;
    if (!self || token->issued_s > until_s - ETCD_TOKEN_SECONDS) {
        return is_young;
    }
    const uint64_t hash = dt_hash64 (token->text, strlen (token->text), 0);
    const uint64_t id = (token->owner & ~S_TOKEN_BITS) | (hash & S_TOKEN_BITS);
    s_use_t *use = dt_by_id_find (&self->uses, id);
    if (!is_young && (!use || now_s > use->until_s)) {
        return false;
    }
    if (use) {
        use->until_s = until_s;
    } else {
        s_add (self, &(s_use_t){id, until_s}, now_s);
    }
    return true;
}
