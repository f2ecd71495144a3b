#include "transport/zmtp/zmtp_budget.h"

#include "base/dt_assert.h"

#define SECOND_NS            INT64_C (1000000000)
#define GRACE_NS             (2 * SECOND_NS)
#define BYTES_PER_SECOND_MIN (INT64_C (256) * 1024)

bool zmtp_budget_has_room (const zmtp_budget_t *self, size_t bytes)
{
    return !self->first && self->bytes + bytes <= self->bytes_max;
}

void zmtp_budget_claim (zmtp_budget_t *self, zmtp_claim_t *claim, size_t bytes)
{
    dt_assert (claim->bytes == 0);
    dt_assert (bytes <= self->bytes_max);
    *claim = (zmtp_claim_t){.bytes = bytes, .waits = true, .previous = self->last};
    *(self->last ? &self->last->next : &self->first) = claim;
    self->last = claim;
}

static void s_dequeue (zmtp_budget_t *self, const zmtp_claim_t *claim)
{
    *(claim->previous ? &claim->previous->next : &self->first) = claim->next;
    *(claim->next ? &claim->next->previous : &self->last) = claim->previous;
}

void zmtp_budget_release (zmtp_budget_t *self, zmtp_claim_t *claim)
{
    if (claim->waits) {
        s_dequeue (self, claim);
    } else {
        dt_assert (self->bytes >= claim->bytes);
        self->bytes -= claim->bytes;
    }
    *claim = (zmtp_claim_t){0};
}

zmtp_claim_t *zmtp_budget_grant (zmtp_budget_t *self, int64_t now_ns)
{
    zmtp_claim_t *claim = self->first;
    if (!claim || self->bytes + claim->bytes > self->bytes_max) {
        return NULL;
    }
    s_dequeue (self, claim);
    *claim = (zmtp_claim_t){.bytes = claim->bytes, .granted_ns = now_ns};
    self->bytes += claim->bytes;
    return claim;
}

bool zmtp_budget_is_overdue (const zmtp_budget_t *self, const zmtp_claim_t *claim, size_t received,
                             int64_t now_ns)
{
    if (!self->first || claim->bytes == 0 || claim->waits) {
        return false;
    }
    const int64_t earned_ns = (int64_t) received * (SECOND_NS / BYTES_PER_SECOND_MIN);
    return now_ns - claim->granted_ns > GRACE_NS + earned_ns;
}
