#include "transport/http/http_share.h"

#include "base/dt_assert.h"

enum { STRETCH_PART = 16, MODEST_PART = 32 };

uint64_t http_share_used (http_owner_t owner, protocol_pool_t pool)
{
    return owner.account ? atomic_load (&owner.account->used[pool])
                         : client_accounts_total (owner.accounts, pool);
}

void http_share_add (http_owner_t owner, protocol_pool_t pool, int64_t amount)
{
    client_accounts_add (owner.accounts, owner.account, pool, amount);
}

void http_share_set (http_owner_t owner, protocol_pool_t pool, uint64_t *counted, uint64_t amount)
{
    if (amount != *counted) {
        http_share_add (owner, pool, (int64_t) amount - (int64_t) *counted);
        *counted = amount;
    }
}

static uint64_t s_share (http_owner_t owner, protocol_pool_t pool, uint64_t total)
{
    const uint64_t size = client_accounts_size (owner.accounts, pool);
    return owner.account ? protocol_ledger_share (pool, size, total, http_share_used (owner, pool))
                         : size;
}

// `ignored` is a part of the pool's total that is not held against this owner.
static bool s_fits (http_owner_t owner, protocol_pool_t pool, uint64_t amount, bool stretches,
                    uint64_t ignored)
{
    const uint64_t size = client_accounts_size (owner.accounts, pool);
    const uint64_t total = client_accounts_total (owner.accounts, pool) - ignored;
    const uint64_t used = http_share_used (owner, pool);
    const uint64_t extra = stretches ? size / STRETCH_PART : 0;
    if (pool == PROTOCOL_POOL_HTTP_ANSWER_BYTES && used + amount <= size / MODEST_PART) {
        return total + amount <= 2 * size;
    }
    return total + ignored == 0 ||
           (total + amount <= size + extra &&
            (used == 0 || used + amount <= s_share (owner, pool, total) + extra));
}

bool http_share_fits (http_owner_t owner, protocol_pool_t pool, uint64_t amount)
{
    return s_fits (owner, pool, amount, false, 0);
}

bool http_share_stretches (http_owner_t owner, protocol_pool_t pool, uint64_t amount)
{
    return s_fits (owner, pool, amount, true, 0);
}

const char *http_share_refuse (http_owner_t owner, protocol_pool_t pool, dt_buffer_t *why)
{
    const uint64_t total = client_accounts_total (owner.accounts, pool);
    protocol_ledger_refuse (why, pool, s_share (owner, pool, total), false);
    return (const char *) why->data;
}

// --- waiting for memory --------------------------------------------------------------------------

void http_line_init (http_line_t *self, tcp_loop_t *loop, protocol_pool_t pool, int64_t wait_ms)
{
    *self = (http_line_t){.loop = loop, .pool = pool, .wait_ms = wait_ms};
    TAILQ_INIT (&self->waiting);
}

// Claims that hold memory or stretch are never similar. They are few, because each has a thread.
static bool s_are_similar (const http_claim_t *one, const http_claim_t *other)
{
    const bool has_same_top_bit = (one->wanted ^ other->wanted) < (one->wanted & other->wanted);
    return one->owner.account == other->owner.account && has_same_top_bit &&
           one->held + other->held == 0 && !one->stretches && !other->stretches;
}

static void s_join (http_line_t *self, http_claim_t *claim)
{
    http_claim_t *first = TAILQ_FIRST (&self->waiting);
    while (first && !s_are_similar (first, claim)) {
        first = TAILQ_NEXT (first, link);
    }
    claim->line = self;
    claim->is_first = !first;
    claim->behind = first ? first : claim;
    claim->ahead = first ? first->ahead : claim;
    claim->ahead->behind = claim->behind->ahead = claim;
    if (claim->is_first) {
        TAILQ_INSERT_TAIL (&self->waiting, claim, link);
    }
}

// Take a claim out of the line. If it was the first of its ring, returns the next claim in the line.
static http_claim_t *s_leave (http_line_t *self, http_claim_t *claim)
{
    http_claim_t *next = NULL;
    claim->ahead->behind = claim->behind;
    claim->behind->ahead = claim->ahead;
    if (claim->is_first) {
        if (claim->behind != claim) {
            claim->behind->is_first = true;
            TAILQ_INSERT_AFTER (&self->waiting, claim, claim->behind, link);
        }
        next = TAILQ_NEXT (claim, link);
        TAILQ_REMOVE (&self->waiting, claim, link);
    }
    tcp_timer_stop (&claim->timer);
    claim->line = NULL;
    return next;
}

// Whether all that a claim's owner holds is held by claims that wait for more, so that none would end.
static bool s_is_stuck (const http_line_t *self, const http_claim_t *claim)
{
    uint64_t held = 0;
    const http_claim_t *other = claim->held > 0 ? TAILQ_FIRST (&self->waiting) : NULL;
    for (; other; other = TAILQ_NEXT (other, link)) {
        held += other->owner.account == claim->owner.account ? other->held : 0;
    }
    return held > 0 && held == http_share_used (claim->owner, self->pool);
}

// Whether a claim gets what it wants now. That may make it the overdraft.
static bool s_admit (http_line_t *self, http_claim_t *claim)
{
    const http_owner_t owner = claim->owner;
    const http_claim_t *over = self->overdraft;
    if (over) {
        return over == claim || s_fits (owner, self->pool, claim->wanted, claim->stretches,
                                        over->owner.account == owner.account ? 0 : over->held);
    }
    const bool fits = s_fits (owner, self->pool, claim->wanted, claim->stretches, 0);
    const uint64_t total = client_accounts_total (owner.accounts, self->pool);
    if (fits ? claim->wanted > s_share (owner, self->pool, total) : s_is_stuck (self, claim)) {
        self->overdraft = claim;
    }
    return fits || self->overdraft;
}

// Grant what fits, in order of arrival. The claims of `last` are looked at only if `takes_last`.
static void s_serve_some (http_line_t *self, const client_account_t *last, bool takes_last)
{
    http_claim_t *claim = TAILQ_FIRST (&self->waiting);
    while (claim && http_share_used (claim->owner, self->pool) > 0) {
        claim = TAILQ_NEXT (claim, link);
    }
    const bool has_needy = claim != NULL;
    for (http_claim_t *next = TAILQ_FIRST (&self->waiting); (claim = next);) {
        next = TAILQ_NEXT (claim, link);
        const bool gives_way = has_needy && claim->held == 0 && !claim->stretches &&
                               http_share_used (claim->owner, self->pool) > 0;
        if (!gives_way && (takes_last || claim->owner.account != last) && s_admit (self, claim)) {
            next = s_leave (self, claim);
            http_share_set (claim->owner, self->pool, &claim->held, claim->held + claim->wanted);
            claim->on_end (claim->argument, true);
        }
    }
}

// The principal that has just had its turn comes last.
static void s_serve (http_line_t *self, const client_account_t *last)
{
    s_serve_some (self, last, false);
    s_serve_some (self, last, true);
}

static void s_on_timeout (void *argument)
{
    http_claim_t *claim = argument;
    http_line_t *self = claim->line;
    const client_account_t *account = claim->owner.account;
    s_leave (self, claim);
    claim->on_end (claim->argument, false);
    s_serve (self, account);
}

void http_line_ask (http_line_t *self, http_claim_t *claim, uint64_t amount)
{
    dt_assert (!claim->line);
    claim->wanted = amount;
    s_join (self, claim);
    tcp_timer_start (self->loop, &claim->timer, self->wait_ms, s_on_timeout, claim);
    s_serve (self, claim->owner.account);
}

static void s_ignore (void *argument, bool is_granted)
{
    (void) argument;
    (void) is_granted;
}

bool http_line_take (http_line_t *self, http_claim_t *claim, uint64_t amount)
{
    dt_assert (claim->held == 0);
    claim->on_end = s_ignore;
    http_line_ask (self, claim, amount);
    http_line_keep (self, claim, amount);
    return claim->held == amount;
}

void http_line_keep (http_line_t *self, http_claim_t *claim, uint64_t amount)
{
    if (claim->line) {
        s_leave (self, claim);
    } else if (amount >= claim->held) {
        return;
    }
    http_share_set (claim->owner, self->pool, &claim->held,
                    amount < claim->held ? amount : claim->held);
    if (self->overdraft == claim && claim->held == 0) {
        self->overdraft = NULL;
    }
    s_serve (self, claim->owner.account);
}
