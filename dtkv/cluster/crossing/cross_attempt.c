// Begins the attempts of a transaction, and learns from one that has failed how to make the next.

#include "base/dt_assert.h"
#include "base/dt_by_id.h"
#include "dtkv/cluster/crossing/cross_transaction.h"
#include "dtkv/core/modules/cross/dtkv_spread.h"
#include "raft/session/dtkv_helpers.h"
#include "raft/session/dtkv_result.h"
#include "raft/session/dtkv_session.h"

// Mount points that are nested deeper are learnt over the client's retries.
enum { ATTEMPTS_MAX = 12 };

// The other groups cannot open a guest, or recognize that of a chosen id, before the home has described it.
static bool s_needs_description (const cross_transaction_t *transaction)
{
    return !transaction->is_whole && !transaction->is_read && !transaction->is_described &&
           (transaction->split.needs_guests ||
            transaction->request->items->session_id >= DTKV_SESSION_CLIENT_CHOSEN);
}

// Send the first step of an attempt, unless a group is still renewing its figures.
static void s_start (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    for (size_t at = 0; at < transaction->count; at++) {
        if (transaction->parts[at].state == ASKED) {
            return;
        }
    }
    if (!s_needs_description (transaction)) {
        cross_prepare_advance (self, transaction);
        return;
    }
    const dtkv_cross_step_t step = cross_transaction_step (self, transaction, DTKV_CROSS_DESCRIBE);
    transaction->parts[0].state = ASKED;
    self->port.send (self->port.argument, transaction->parts[0].group, &step,
                     cross_coordinator_on_heard, self);
}

void cross_transaction_begin (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    // No attempt follows one whose outcome the client has been told.
    dt_assert (!transaction->is_answered);
    transaction->id = self->next_id++;
    transaction->phase = PREPARING;
    transaction->unanswered = 0; // A read may have given up in the middle of a round.
    transaction->since = transaction->home->index;
    transaction->mounts = transaction->home->mounts;
    dt_by_id_add (&self->transactions, transaction->id, transaction);
    cross_divide (self, transaction);
    if (transaction->is_read && !transaction->is_whole &&
        transaction->conflicts < CROSS_CONFLICTS_MAX) {
        cross_read_begin (self, transaction);
        return;
    }
    transaction->is_ordered |= transaction->is_strict && !transaction->is_whole;
    // Only in a trial does the home say whether the name has a place in an ordered map.
    transaction->is_ordered |= transaction->spread.renames_in_home;
    for (size_t at = 0; transaction->needs_figures && at < transaction->count; at++) {
        cross_part_t *part = &transaction->parts[at];
        if (self->port.renew (self->port.argument, part->group, transaction->request->items,
                              transaction->id)) {
            part->state = ASKED;
        }
    }
    transaction->needs_figures = false;
    s_start (self, transaction);
}

void cross_coordinator_renewed (cross_coordinator_t *self, uint32_t group, uint64_t id)
{
    cross_transaction_t *transaction = dt_by_id_find (&self->transactions, id);
    if (transaction) {
        const size_t at = cross_transaction_part_in (transaction, group);
        dt_assert (at < transaction->count);
        dt_assert (transaction->parts[at].state == ASKED);
        transaction->parts[at].state = NEW;
        s_start (self, transaction);
    }
}

void cross_transaction_on_described (cross_coordinator_t *self, cross_transaction_t *transaction,
                                     const cross_heard_t *heard)
{
    dt_assert (transaction->phase == PREPARING);
    dt_assert (transaction->parts[0].state == ASKED);
    transaction->parts[0].state = NEW;
    if (!heard->verdict) {
        cross_transaction_on_trouble (self, transaction, 0, heard->reply);
        return;
    }
    dtkv_buffer_set (&transaction->sessions, heard->verdict->list.data, heard->verdict->list.bytes);
    transaction->is_described = true;
    transaction->since = heard->verdict->index;
    cross_prepare_advance (self, transaction);
}

void cross_transaction_begin_again (cross_coordinator_t *self, cross_transaction_t *transaction)
{
    dt_assert (transaction->phase != COMMITTING);
    if (transaction->only_makes_way || ++transaction->attempts == ATTEMPTS_MAX) {
        cross_transaction_refuse (
            self, transaction,
            (net_answer_t){.code = DT_ERR_BUSY,
                           .text = "a subtree is switching to another group; try again"});
        return;
    }
    cross_transaction_release (self, transaction);
    cross_transaction_unlist (self, transaction);
    cross_transaction_drop_parts (transaction, 0);
    dtkv_split_deinit (&transaction->split);
    dtkv_spread_deinit (&transaction->spread);
    cross_transaction_begin (self, transaction);
}

static void s_learn (cross_coordinator_t *self, cross_transaction_t *transaction,
                     const cross_heard_t *heard)
{
    cross_home_t *home = transaction->home;
    const uint32_t group = (uint32_t) home->group;
    const bool is_home = heard->group == group;
    if (is_home && heard->verdict->mounts != home->mounts) {
        home->mounts = heard->verdict->mounts;
        cross_routes_forget (self->routes, group, 0);
    }
    // If this was known already, one of the routes used is wrong, unless another request has just
    // corrected it.
    if (!cross_routes_learn (self->routes, group, heard->verdict->list) &&
        transaction->attempts > 1) {
        cross_routes_forget (self->routes, group, is_home ? 0 : heard->group);
        (void) cross_routes_learn (self->routes, group,
                                   is_home ? heard->verdict->list : (msgpack_slice_t){0});
    }
    transaction->is_spanning |= is_home && heard->kind == DTKV_CROSS_DECIDE;
}

static void s_note_secret_sources (cross_transaction_t *transaction, msgpack_slice_t list)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (list.data, list.bytes);
    for (msgpack_slice_t path; (path = msgpack_cursor_bytes (&cursor)).bytes > 0 &&
                               path.bytes <= DTKV_KEY_BYTES_CEILING;) {
        dtkv_rows_put (&transaction->secret_sources, path, (dtkv_row_value_t){0});
    }
}

bool cross_transaction_follow (cross_coordinator_t *self, cross_transaction_t *transaction,
                               const cross_heard_t *heard)
{
    const uint64_t kind = heard->verdict->kind;
    if (kind == DTKV_VERDICT_REDIRECTED) {
        s_learn (self, transaction, heard);
        // Only the home's decision can say that the request belongs elsewhere.
        transaction->is_ordered &= heard->group != transaction->home->group;
        transaction->is_strict &= transaction->is_ordered;
    } else if (kind == DTKV_VERDICT_BLOCKED) {
        transaction->is_ordered = true;
        s_note_secret_sources (transaction, heard->verdict->list);
    } else if (kind == DTKV_VERDICT_EXCEEDS) {
        // Strict parts do not count what the others free, so the sum must first fail with new figures.
        transaction->is_ordered = true;
        transaction->is_strict = transaction->is_whole || transaction->has_exceeded;
        transaction->needs_figures = transaction->is_whole || !transaction->has_exceeded;
        transaction->has_exceeded |= !transaction->is_whole;
    } else if (kind == DTKV_VERDICT_FENCED) {
        transaction->is_described = false; // A session may have ended.
    } else {
        return false;
    }
    cross_transaction_begin_again (self, transaction);
    return true;
}

void cross_transaction_on_trouble (cross_coordinator_t *self, cross_transaction_t *transaction,
                                   size_t at, const protocol_reply_t *reply)
{
    const int rc = -(int) reply->code;
    const uint32_t group = transaction->parts[at].group;
    // Each way out of here releases the holds, so the home must not be able to commit any more.
    dt_assert (transaction->phase != DECIDING || transaction->is_read ||
               rc != DT_ERR_OUTCOME_UNKNOWN);
    if (at > 0 && (rc == DT_ERR_UNKNOWN_OPERATION || rc == -DTKV_CLIENT_REQ_ERROR)) {
        transaction->is_unsupported = true; // It has an old node, or no tree.
        cross_transaction_begin_again (self, transaction);
        return;
    }
    const bool is_refusal = cross_is_refusal (rc);
    // The group has not looked at the paths, so the route to it may be out of date.
    if (rc != DT_ERR_BUSY && (at > 0 || !is_refusal)) {
        cross_routes_forget (self->routes, (uint32_t) transaction->home->group, group);
    }
    if (rc != DT_ERR_BUSY && is_refusal && at > 0 && !transaction->has_asked_again) {
        transaction->has_asked_again = true;
        cross_transaction_begin_again (self, transaction);
        return;
    }
    char text[CROSS_TEXT_BYTES];
    cross_transaction_refuse (self, transaction, cross_explain (group, reply, text));
}
