// Keeps the transactions of a node, and hands each answer and tick to the one that it concerns.
// cross_transaction.h shows the way of a transaction.

#include "dtkv/cluster/crossing/cross_coordinator.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_by_id.h"
#include "base/dt_memory.h"
#include "dtkv/cluster/crossing/cross_transaction.h"
#include "dtkv/core/ops/dtkv_room.h"
#include "raft/session/dtkv_helpers.h"

enum { TURN_TICKS = 8 * CROSS_TOUCH_TICKS }; // A lost nudge is noticed within this time.

static cross_home_t *s_home (cross_coordinator_t *self, uint32_t group)
{
    cross_home_t *home = dt_by_id_find (&self->homes, group);
    if (!home) {
        home = dt_zalloc (1, sizeof *home);
        home->group = group;
        dt_by_id_add (&self->homes, group, home);
    }
    return home;
}

void cross_coordinator_send_short (cross_coordinator_t *self, uint32_t group,
                                   dtkv_cross_step_t step)
{
    const bool is_heard = step.kind == DTKV_CROSS_COMMIT || step.kind == DTKV_CROSS_TOUCH;
    step.needs = RAFT_ROOM_NONE;
    self->port.send (self->port.argument, group, &step,
                     is_heard ? cross_coordinator_on_heard : NULL, self);
}

static void s_on_touched (cross_coordinator_t *self, cross_part_t *part, const cross_heard_t *heard)
{
    const dtkv_verdict_t *verdict = heard->verdict;
    part->is_touching = false;
    part->asks_first = verdict && verdict->list.bytes > 0;
    if (part->state == QUEUED && (!verdict || verdict->kind != DTKV_VERDICT_QUEUED)) {
        cross_coordinator_nudge (self, heard->group, heard->id);
    }
}

void cross_coordinator_on_heard (void *argument, const cross_heard_t *heard)
{
    cross_coordinator_t *self = argument;
    cross_home_t *home = heard->verdict ? dt_by_id_find (&self->homes, heard->group) : NULL;
    if (home) {
        home->index = heard->verdict->index;
    }
    cross_transaction_t *transaction = dt_by_id_find (&self->transactions, heard->id);
    if (!transaction) {
        if (heard->kind == DTKV_CROSS_PREPARE) { // The attempt has been given up meanwhile.
            cross_coordinator_send_short (
                self, heard->group,
                (dtkv_cross_step_t){.kind = DTKV_CROSS_RELEASE, .id = heard->id});
        }
        return;
    }
    const size_t at = cross_transaction_part_in (transaction, heard->group);
    dt_assert (at < transaction->count);
    if (heard->kind == DTKV_CROSS_PREPARE) {
        cross_prepare_on_heard (self, transaction, at, heard);
    } else if (heard->kind == DTKV_CROSS_DESCRIBE) {
        cross_transaction_on_described (self, transaction, heard);
    } else if (heard->kind == DTKV_CROSS_DECIDE) {
        cross_decide_on_heard (self, transaction, heard);
    } else if (heard->kind == DTKV_CROSS_COMMIT) {
        cross_decide_on_committed (self, transaction, at, heard);
    } else {
        dt_assert (heard->kind == DTKV_CROSS_TOUCH);
        s_on_touched (self, &transaction->parts[at], heard);
    }
}

void cross_coordinator_add (cross_coordinator_t *self, net_requests_t *request, cross_cause_t cause)
{
    dt_assert (request->count == 1);
    if (protocol_row (request->items->operation)->paths == PROTOCOL_PATHS_NONE &&
        (cause == CROSS_SESSION || request->items->operation == PROTOCOL_SESSION_CLOSE)) {
        cross_surveys_add (&self->surveys, request, cause == CROSS_SESSION);
        return;
    }
    if (request->items->operation == PROTOCOL_LIST && cause != CROSS_MAKE_WAY) {
        cross_listings_add (&self->listings, request, cause == CROSS_LONG_REPLY);
        return;
    }
    cross_transaction_t *transaction = dt_zalloc (1, sizeof *transaction);
    transaction->request = request;
    transaction->home = s_home (self, request->group_id);
    transaction->is_read = request->message.type == NET_READ;
    transaction->is_long = cause == CROSS_LONG_REPLY;
    transaction->only_makes_way = cause == CROSS_MAKE_WAY;
    transaction->is_ordered = cause == CROSS_IS_HELD || cause == CROSS_MAKE_WAY;
    transaction->is_strict = transaction->needs_figures = cause == CROSS_FIGURES;
    cross_transaction_begin (self, transaction);
}

void cross_coordinator_nudge (cross_coordinator_t *self, uint32_t group, uint64_t id)
{
    cross_listings_nudge (&self->listings, id);
    cross_transaction_t *transaction = dt_by_id_find (&self->transactions, id);
    const size_t at = transaction ? cross_transaction_part_in (transaction, group) : 0;
    if (!transaction || transaction->phase != PREPARING || at == transaction->count) {
        return;
    }
    transaction->parts[at].is_nudged = true;
    if (transaction->parts[at].state == QUEUED) {
        cross_prepare_part (self, transaction, at);
    }
}

bool cross_coordinator_is_running (const cross_coordinator_t *self, uint64_t id)
{
    return dt_by_id_find (&self->transactions, id) ||
           cross_listings_is_running (&self->listings, id);
}

static void s_tick (cross_coordinator_t *self, cross_transaction_t *transaction, int64_t now_ns)
{
    if (transaction->phase <= PREPARING && now_ns >= transaction->request->deadline_ns) {
        size_t at = 0;
        while (transaction->parts[at].state != ASKED && transaction->parts[at].state != QUEUED) {
            at++;
            dt_assert (at < transaction->count); // It waits for some group, or it would never end.
        }
        const cross_part_t *part = &transaction->parts[at];
        char text[CROSS_TEXT_BYTES];
        cross_transaction_refuse (self, transaction,
                                  cross_explain_timeout (part->group, part->state == QUEUED, text));
        return;
    }
    if (transaction->phase == COMMITTING || ++transaction->ticks % CROSS_TOUCH_TICKS != 0) {
        return;
    }
    // Each touch is a log entry, and those of a long line would delay its turns.
    const bool checks_turn = transaction->ticks % TURN_TICKS == 0;
    for (size_t at = 0; at < transaction->count; at++) {
        cross_part_t *part = &transaction->parts[at];
        if (cross_transaction_has_hold (transaction, at) && !part->is_touching &&
            (!part->asks_first || (part->state == QUEUED && checks_turn))) {
            part->is_touching = true;
            cross_coordinator_send_short (
                self, part->group,
                (dtkv_cross_step_t){.kind = DTKV_CROSS_TOUCH, .id = transaction->id});
        }
    }
}

// A busy home needs no entry for this, because its next DECIDE takes the ids along.
static void s_send_forgotten (cross_coordinator_t *self)
{
    self->has_forgotten = false;
    cross_home_t *home;
    for (size_t at = 0; (home = dt_by_id_at (&self->homes, at)); at++) {
        const bool is_busy = home->is_deciding && self->transactions.count > 0;
        home->is_deciding = false;
        if (is_busy) {
            self->has_forgotten = true;
            continue;
        }
        if (home->forgotten.bytes > 0) {
            cross_coordinator_send_short (
                self, (uint32_t) home->group,
                (dtkv_cross_step_t){.kind = DTKV_CROSS_FORGET,
                                    .forgotten = dtkv_slice_of (&home->forgotten)});
        }
        dt_buffer_deinit (&home->forgotten);
    }
}

void cross_coordinator_tick (cross_coordinator_t *self, int64_t now_ns)
{
    for (size_t at = self->transactions.count; at-- > 0;) {
        s_tick (self, dt_by_id_at (&self->transactions, at), now_ns);
    }
    cross_listings_tick (&self->listings, now_ns);
    cross_surveys_tick (&self->surveys, now_ns);
    if (self->has_forgotten) {
        s_send_forgotten (self);
    }
}

bool cross_coordinator_has_work (const cross_coordinator_t *self)
{
    return self->has_forgotten || self->surveys.first || self->listings.items.count > 0 ||
           self->transactions.count > 0;
}

bool cross_coordinator_is_writing (const cross_coordinator_t *self)
{
    const cross_transaction_t *transaction;
    for (size_t at = 0; (transaction = dt_by_id_at (&self->transactions, at)); at++) {
        if (!transaction->is_read && transaction->count > 1) {
            return true;
        }
    }
    return false;
}

void cross_coordinator_stop (cross_coordinator_t *self)
{
    cross_listings_stop (&self->listings);
    cross_surveys_stop (&self->surveys);
    for (cross_transaction_t *transaction; (transaction = dt_by_id_at (&self->transactions, 0));) {
        const bool may_commit = transaction->phase != PREPARING && !transaction->is_read;
        cross_transaction_end (
            self, transaction,
            &(net_answer_t){.code = may_commit ? DT_ERR_OUTCOME_UNKNOWN : DT_ERR_STOPPING,
                            .text = "this node is stopping"});
    }
}

cross_coordinator_t *cross_coordinator_new (const cross_port_t *port, cross_routes_t *routes,
                                            uint32_t node_id, uint64_t seed)
{
    cross_coordinator_t *self = dt_zalloc (1, sizeof *self);
    self->port = *port;
    self->routes = routes;
    self->surveys.port = &self->port;
    self->listings =
        (cross_listings_t){.port = &self->port, .next_id = &self->next_id, .node_id = node_id};
    self->node_id = node_id;
    self->next_id = seed >> 1 | 1;
    return self;
}

static void s_free_home (void *home)
{
    dt_buffer_deinit (&((cross_home_t *) home)->forgotten);
    free (home);
}

void cross_coordinator_destroy (cross_coordinator_t **self_p)
{
    cross_coordinator_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        dt_by_id_deinit (&self->transactions, cross_transaction_free);
        dt_by_id_deinit (&self->homes, s_free_home);
        cross_listings_deinit (&self->listings);
        cross_surveys_deinit (&self->surveys);
        dt_buffer_deinit (&self->body);
        dt_buffer_deinit (&self->votes);
        free (self);
    }
}
