// Whose a call is, what it costs, and whether its owner may have more (etcd_shares.h).

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/etcd/rpc/etcd_call_internal.h"
#include "dtkv/etcd/rpc/etcd_error.h"

enum {
    CALL_BYTES = 1024, // Of memory for a call, besides its buffers.
    // A stranger's connection may always have so much, or other strangers could keep it from logging in.
    STRANGER_CALLS = 8,
    STRANGER_BYTES = 2 * ETCD_STRANGER_BYTES_MAX,
    REFUSED_CALLS_MAX = 100,
};

static etcd_shares_t *s_shares (const etcd_call_t *call)
{
    return call->link->service->shares;
}

static void s_set_cost (etcd_call_t *self, size_t cost)
{
    etcd_shares_charge (s_shares (self), self->payer, PROTOCOL_POOL_GATEWAY_BYTES,
                        (int64_t) cost - (int64_t) self->cost);
    self->cost = cost;
}

void etcd_call_account (etcd_call_t *self)
{
    const size_t held =
        self->early.bytes + self->in.bytes + self->out.bytes - self->taken + self->charged;
    self->link->held_bytes += held - self->held;
    self->link->service->held_bytes += held - self->held;
    self->held = held;
    s_set_cost (self, CALL_BYTES + self->head_bytes + self->early.capacity + self->in.capacity +
                          self->out.capacity + self->charged);
}

void etcd_call_set_payer (etcd_call_t *self, etcd_account_t *account, bool finishes)
{
    s_set_cost (self, 0);
    etcd_account_assign (&self->payer.account, account);
    self->payer.finishes = finishes;
    etcd_call_account (self);
}

etcd_account_t *etcd_call_owner (const etcd_call_t *call)
{
    return call->payer.account;
}

bool etcd_call_is_stranger (const etcd_call_t *self)
{
    return self->payer.account == &s_shares (self)->strangers;
}

bool etcd_call_is_over (const etcd_call_t *self, size_t slack)
{
    const etcd_link_t *link = self->link;
    if (etcd_payer_is_spared (self->payer) ||
        (etcd_call_is_stranger (self) && link->calls <= STRANGER_CALLS &&
         link->held_bytes <= STRANGER_BYTES)) {
        return false;
    }
    return link->held_bytes > ETCD_LINK_BYTES_MAX + slack ||
           etcd_shares_is_over (s_shares (self), self->payer, PROTOCOL_POOL_GATEWAY_BYTES, slack);
}

static void s_set_owner (etcd_link_t *link, etcd_account_t *account)
{
    etcd_shares_t *shares = link->service->shares;
    etcd_shares_charge (shares, (etcd_payer_t){link->account, false},
                        PROTOCOL_POOL_GATEWAY_CONNECTIONS, -1);
    etcd_account_assign (&link->account, account);
    etcd_shares_charge (shares, (etcd_payer_t){account, false}, PROTOCOL_POOL_GATEWAY_CONNECTIONS,
                        1);
    free (link->token);
    link->token = NULL;
}

// A reference to the account of the call's client, or NULL if that is a stranger.
static etcd_account_t *s_look_up (const etcd_call_t *self)
{
    etcd_gate_t *gate = self->link->service->gate;
    etcd_account_t *own = self->link->account, *account = NULL;
    dt_buffer_t name = {0};
    if (!gate || gate->identify (gate, self, &name)) {
        if (name.bytes == 0 && own && !own->name) {
            etcd_account_assign (&account, own);
        } else {
            account = etcd_shares_open (s_shares (self), (const char *) name.data);
        }
    }
    dt_buffer_deinit (&name);
    return account;
}

// Checking a token takes a tenth of a small request, so a connection remembers the last one.
static bool s_is_remembered (const etcd_call_t *self)
{
    const etcd_link_t *link = self->link;
    return link->account && link->generation == s_shares (self)->generation &&
           (self->token && link->token ? strcmp (self->token, link->token) == 0
                                       : self->token == link->token);
}

bool etcd_call_identify (etcd_call_t *self)
{
    etcd_link_t *link = self->link;
    etcd_shares_t *shares = s_shares (self);
    const bool finishes = self->route->method->finishes;
    if (s_is_remembered (self)) {
        etcd_call_set_payer (self, link->account, finishes);
        return true;
    }
    etcd_account_t *account = s_look_up (self);
    etcd_call_set_payer (self, account ? account : &shares->strangers, account && finishes);
    const bool is_over = account && account->name && account != link->account &&
                         etcd_shares_is_over (shares, (etcd_payer_t){account, false},
                                              PROTOCOL_POOL_GATEWAY_CONNECTIONS, 0);
    if (account && !is_over) {
        s_set_owner (link, account);
        link->token = self->token ? dt_strdup (self->token) : NULL;
        link->generation = shares->generation;
    }
    etcd_account_assign (&account, NULL);
    if (is_over && !finishes) {
        etcd_error_refuse (self, ETCD_ERROR_TOO_MANY_REQUESTS);
    }
    return !self->ended;
}

bool etcd_link_is_flooded (const etcd_link_t *self)
{
    const etcd_shares_t *shares = self->service->shares;
    const size_t at = PROTOCOL_POOL_GATEWAY_BYTES - ETCD_POOL_FIRST;
    return self->calls - self->admitted > REFUSED_CALLS_MAX && shares->used[at] > shares->size[at];
}

void etcd_link_deinit (etcd_link_t *self)
{
    s_set_owner (self, NULL);
}

void etcd_call_settle (etcd_call_t *self)
{
    etcd_call_account (self);
    s_set_cost (self, 0);
    etcd_account_assign (&self->payer.account, NULL);
}
