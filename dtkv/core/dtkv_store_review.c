// dtkv_store_review - ends what principals may no longer do, at the end of an entry (docs/design/access.md).

#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/ops/dtkv_review.h"

void dtkv_store_review (dtkv_store_t *self, const dt_entry_t *entry)
{
    const dtkv_change_t change = {self->applied_index, entry->wall_ms, DTKV_ACCESS_LOCAL};
    dtkv_access_t before;
    dtkv_access_copy (&before, &self->access);
    dtkv_store_renew_access (self);
    const dtkv_review_cause_t cause = {
        .may_have_lost = self->tree.needs_review || dtkv_access_has_lost (&before, &self->access),
        .first_index = before.is_partial ? before.copied_at : change.index,
        .on_act = self->on_act,
        .act_argument = self->act_argument,
        .group_id = self->tree.group_id,
    };
    dtkv_access_deinit (&before);
    dtkv_review (&self->tree, &self->sessions, &change, self->cluster_time_ms, cause);
    DTKV_CALL (DTKV_ENTRY_ORDER, hooks->end_review, self, entry);
}
