// Plans and writes the keys and directories of a restore.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "base/dt_piece.h"
#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/service/restore/restore_internal.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/protocol_types.h"

enum { FIRST_PIECE_BYTES = 256 * 1024 };

// --- the plan ------------------------------------------------------------------------------------

// What is there now, compared with the backup as it comes.
static int s_compare (restore_t *self, restore_part_t *part)
{
    service_caller_t *caller = self->caller;
    const dt_bytes_t to = restore_bytes (&part->path);
    dt_call_options_t options = restore_read_options (self, part->group, DT_META);
    dt_result_t *result = NULL;
    dt_node_t top;
    int code = dt_client_get (caller->client, to, &options, &result);
    bool is_there = dt_code_is_success (code) && dt_result_node (result, &top);
    if (!is_there && code != DT_NOT_FOUND) {
        return service_fail_free (caller, to, code, &result);
    }
    if (is_there) {
        restore_plan_take (&part->plan, dt_bytes (NULL, 0), &top);
    }
    bool is_directory = is_there && top.flags & DT_NODE_DIRECTORY;
    dt_result_free (&result);
    int rc = 0;
    if (is_directory) {
        options = restore_read_options (self, part->group, DT_META | DT_RECURSIVE);
        dt_list_t *list = client_list_open (caller->client, to, 0, &options);
        dt_list_item_t item;
        while (!(rc = restore_interruption (self)) &&
               (code = dt_list_next (list, &item)) == DT_SUCCESS) {
            restore_plan_take (&part->plan, item.name, &item.node);
        }
        rc =
            rc || dt_list_done (list) ? rc : caller->fail (caller, to, code, dt_list_result (list));
        dt_list_close (&list);
    }
    restore_plan_end (&part->plan);
    return rc;
}

dt_bytes_t restore_step_path (restore_t *self, const restore_part_t *part,
                              const restore_step_t *step)
{
    dt_buffer_clear (&self->path);
    const bool is_beside = step >= part->plan.steps + part->plan.count - part->beside;
    restore_join (&self->path, is_beside ? dt_text ("") : restore_bytes (&part->path),
                  dt_bytes (part->plan.paths.data + step->path_at, step->path_bytes));
    return restore_bytes (&self->path);
}

// Count the steps, and hold them against the node's limits before the first is taken.
static int s_check (restore_t *self, const restore_part_t *part)
{
    int rc = 0;
    self->same += part->plan.same;
    for (size_t i = 0; i < part->plan.count && rc == 0; i++) {
        const restore_step_t *step = &part->plan.steps[i];
        self->removed += step->kind == RESTORE_REMOVE;
        self->set += step->kind == RESTORE_SET;
        self->created += step->kind == RESTORE_CREATE;
        if (step->kind > RESTORE_REMOVE) {
            const dt_bytes_t path = restore_step_path (self, part, step);
            rc = self->check (self->caller, step->kind == RESTORE_CREATE ? &path : NULL,
                              step->value);
        }
    }
    return rc;
}

static void s_keep_values (restore_part_t *part)
{
    restore_step_t *steps = part->plan.steps;
    size_t bytes = 0;
    for (size_t i = 0; i < part->plan.count; i++) {
        bytes += steps[i].value.bytes;
    }
    (void) dt_buffer_reserve (&part->values, bytes + 1); // It must not move while it is filled.
    for (size_t i = 0; i < part->plan.count; i++) {
        const uint8_t *copy = part->values.data + part->values.bytes;
        dt_buffer_append (&part->values, steps[i].value.data, steps[i].value.bytes);
        steps[i].value.data = copy;
    }
}

int restore_keys_add (restore_t *self, const restore_piece_t *piece, const dtkv_node_t *top)
{
    if (piece->to.bytes == 0 && !dtkv_node_is_directory (top)) {
        return service_refuse (
            self->caller, SERVICE_INVALID,
            "--to .: a single key cannot be restored to the root; give it a name");
    }
    self->parts = dt_realloc (self->parts, (self->parts_count + 1) * sizeof *self->parts);
    restore_part_t *part = &self->parts[self->parts_count++];
    *part = (restore_part_t){.group = piece->group, .names_group = piece->is_separate};
    part->is_unsaved = !piece->top && !piece->is_saved_mount && !self->keeps_new &&
                       backup_reader_has_manifest (self->reader);
    dt_buffer_append (&part->path, piece->to.data, piece->to.bytes);
    restore_plan_init (&part->plan, top, piece->from.bytes == 0 || piece->to.bytes == 0,
                       self->keeps_new);
    part->plan.markers_ms = restore_is_copy (self) ? 0 : service_wall_ms ();
    int rc = s_compare (self, part);
    rc = rc ? rc : restore_rules_plan (self, part);
    rc = rc ? rc : restore_types_plan (self, part, piece);
    s_keep_values (part);
    if (rc == 0 && part->plan.topics > 0 && !self->is_keys_only &&
        backup_reader_is_file (self->reader)) {
        rc = service_refuse (
            self->caller, SERVICE_IN_THE_WAY,
            "nothing was done: topics cannot be restored from a snapshot file. Use "
            "dtctl backup restore or dtd --restore, or give --keys-only to leave them out");
    }
    return rc ? rc : s_check (self, part);
}

void restore_keys_count (restore_t *self, restore_quotas_t *quotas)
{
    for (size_t i = 0; quotas->count > 0 && i < self->parts_count; i++) {
        const restore_part_t *part = &self->parts[i];
        for (size_t j = 0; j < part->plan.count; j++) {
            const restore_step_t *step = &part->plan.steps[j];
            const dtkv_used_t before = {step->kind != RESTORE_CREATE, step->old_bytes, 0};
            const dtkv_used_t after = {step->kind != RESTORE_REMOVE, step->value.bytes, 0};
            if (step->kind != RESTORE_NOTHING) {
                restore_quotas_change (quotas, part->group, restore_step_path (self, part, step),
                                       before, after);
            }
        }
    }
}

// --- carrying it out -----------------------------------------------------------------------------

// A step's condition, its write, or both.
typedef struct {
    const restore_step_t *step;
    bool checks, writes;
} s_action_t;

// The changes of one transaction.
typedef struct {
    dt_txn_t *txn;
    size_t actions;
    size_t bytes;     // At most.
    uint64_t items;   // Conditions and operations, as batch-items-max counts them.
    uint64_t changes; // Those that the user is told about.
    bool is_optional; // The restore is not to fail if it is refused for the sake of types.
    int refusal;      // The code with which such a batch was refused, or 0.
} s_batch_t;

static void s_push (dt_buffer_t *actions, const restore_step_t *step, bool checks, bool writes)
{
    dt_buffer_append (actions, &(s_action_t){step, checks, writes}, sizeof (s_action_t));
}

// Removals come before the writes, from the leaves up, because they may free space. They also change the
// `%types` keys next to them, so those are checked, or removed, before everything else.
static void s_order (const restore_part_t *part, dt_buffer_t *actions)
{
    const restore_plan_t *plan = &part->plan;
    const size_t inside = plan->count - part->beside;
    for (size_t i = 0; i < inside; i++) {
        const restore_step_t *step = &plan->steps[i];
        if (step->is_rewritten || (step->is_types && step->kind == RESTORE_REMOVE)) {
            s_push (actions, step, true, !step->is_rewritten);
        }
    }
    for (size_t i = inside; i-- > 0;) {
        if (plan->steps[i].kind == RESTORE_REMOVE && !plan->steps[i].is_types) {
            s_push (actions, &plan->steps[i], true, true);
        }
    }
    for (size_t i = 0; i < plan->count; i++) {
        const restore_step_t *step = &plan->steps[i];
        if (step->is_rewritten || step->kind > RESTORE_REMOVE || i >= inside) {
            s_push (actions, step, !step->is_rewritten, true);
        }
    }
}

static void s_add (dt_txn_t *txn, const s_action_t *action, dt_bytes_t path)
{
    const restore_step_t *step = action->step;
    const uint32_t parents = step->path_bytes == 0 ? DT_PARENTS : 0; // of the subtree itself
    if (action->checks && step->index) {
        dt_txn_if_modify_index (txn, path, step->index);
    } else if (action->checks && !step->replaces) {
        dt_txn_if_absent (txn, path);
    }
    if (!action->writes) {
        return;
    }
    if (step->kind == RESTORE_REMOVE) {
        dt_txn_remove (txn, path, 0);
    } else if (step->directory) {
        dt_txn_mkdir (txn, path, parents);
    } else if (step->ttl_ms) {
        dt_txn_put_temp (txn, path, step->value, step->ttl_ms, parents);
    } else {
        dt_txn_put (txn, path, step->value, parents);
    }
}

// At most what an action adds to a transaction.
static size_t s_bytes (const s_action_t *action, dt_bytes_t path)
{
    enum { HEADERS = 40 }; // What packs a condition and an operation.
    return 2 * path.bytes + action->step->value.bytes + HEADERS;
}

// Take the first action, and as many more as fit.
static s_batch_t s_gather (restore_t *self, const restore_part_t *part, const s_action_t *action,
                           const s_action_t *end, uint64_t items_max, const dt_piece_t *piece)
{
    s_batch_t batch = {.txn = dt_txn_new ()};
    for (size_t bytes = 0; action < end; action++) {
        const dt_bytes_t path = restore_step_path (self, part, action->step);
        const uint64_t items = batch.items + action->checks + action->writes;
        bytes += s_bytes (action, path);
        if (batch.actions > 0 && (items > items_max || bytes > piece->bytes ||
                                  bytes > self->caller->limits.frame_bytes_max / 2)) {
            break;
        }
        s_add (batch.txn, action, path);
        batch.actions++;
        batch.items = items;
        batch.bytes = bytes;
        batch.changes += action->writes && action->step->kind != RESTORE_NOTHING;
    }
    return batch;
}

// Count a batch that was written, or report why it was not.
static int s_conclude (restore_t *self, const restore_part_t *part, const s_batch_t *batch,
                       int code, const dt_result_t *result)
{
    service_caller_t *caller = self->caller;
    dt_iterator_t iterator;
    bool held = false;
    if (!dt_code_is_success (code)) {
        return caller->fail (caller, restore_bytes (&part->path), code, result);
    }
    if (!dt_result_txn (result, &held, &iterator)) {
        return caller->refuse (caller, SERVICE_BAD_CONFIRMATION,
                               "the node's answer could not be read");
    }
    if (!held) {
        return caller->refuse (caller, SERVICE_CHANGED, "another client is changing the same keys");
    }
    self->done += batch->changes;
    return 0;
}

// If the group finds the batch too large, *items_max is halved, and the batch becomes empty.
static int s_send (restore_t *self, const restore_part_t *part, s_batch_t *batch,
                   uint64_t *items_max)
{
    service_caller_t *caller = self->caller;
    const dt_call_options_t options = restore_write_options (self, part->group);
    dt_result_t *result = NULL;
    int rc = 0;
    int code = dt_client_transaction (caller->client, batch->txn, &options, &result);
    if (code == DT_BATCH_TOO_LARGE && batch->actions > 1) {
        if (*items_max == caller->limits.batch_items_max) {
            caller->note (caller, "note: restoring in several smaller transactions, to stay within "
                                  "the group's transaction-work-max and batch-items-max");
        }
        *items_max = batch->items / 2;
        batch->actions = 0;
    } else if (batch->is_optional &&
               (code == DT_DENIED || (code == DT_OVER_QUOTA && part->beside > 0))) {
        batch->refusal = code;
        batch->actions = 0;
    } else {
        rc = s_conclude (self, part, batch, code, result);
    }
    dt_result_free (&result);
    return rc;
}

// Whether an action gives keys their types, and may as well come after all others.
static bool s_sets_types (const restore_part_t *part, const s_action_t *action)
{
    const restore_step_t *step = action->step;
    return action->writes && !step->directory && step->path_bytes > 0 &&
           (step->kind != RESTORE_REMOVE || part->beside > 0) &&
           protocol_types_is_path (part->plan.paths.data + step->path_at, step->path_bytes) &&
           (part->beside == 0 || step >= part->plan.steps + part->plan.count - part->beside);
}

// Move those actions to the end. Returns the number of the others.
static size_t s_defer_types (const restore_part_t *part, s_action_t *actions, size_t count)
{
    dt_buffer_t types = {0};
    size_t others = 0;
    for (size_t i = 0; i < count; i++) {
        if (s_sets_types (part, &actions[i])) {
            dt_buffer_append (&types, &actions[i], sizeof *actions);
        } else {
            actions[others++] = actions[i];
        }
    }
    if (types.bytes > 0) {
        memcpy (actions + others, types.data, types.bytes);
    }
    dt_buffer_deinit (&types);
    return others;
}

// Take a refused step out of the counts, and tell the user.
static void s_forgo_types (restore_t *self, const restore_part_t *part, const restore_step_t *step,
                           int code)
{
    self->removed -= step->kind == RESTORE_REMOVE;
    self->set -= step->kind == RESTORE_SET;
    self->created -= step->kind == RESTORE_CREATE;
    if (part->beside == 0) {
        self->is_incomplete = true;
        service_note_at (self->caller, restore_step_path (self, part, step),
                         "was not restored, because you may not write it; the keys beside it may "
                         "have other types than in the backup");
    } else {
        service_note_at (
            self->caller, restore_bytes (&part->path),
            code == DT_DENIED
                ? "has a different type than in the backup, because you may not write %types"
                : "has a different type than in the backup, because %types would exceed a quota");
    }
}

// What fits into one transaction stays atomic, however slow the link is.
static dt_piece_t s_first_piece (restore_t *self, const restore_part_t *part,
                                 const s_action_t *actions, size_t count)
{
    const dt_piece_t whole = dt_piece (UINT32_MAX);
    s_batch_t batch = s_gather (self, part, actions, actions + count,
                                self->caller->limits.batch_items_max, &whole);
    dt_txn_destroy (&batch.txn);
    return batch.actions == count ? whole : dt_piece (FIRST_PIECE_BYTES);
}

// After a refusal, the keys are tried without their types, and then each `%types` key by itself.
static int s_write_part (restore_t *self, const restore_part_t *part)
{
    dt_buffer_t order = {0};
    s_order (part, &order);
    s_action_t *actions = (s_action_t *) order.data;
    const size_t count = order.bytes / sizeof *actions;
    size_t needed = count, types = 0;
    for (size_t i = 0; i < count; i++) {
        types += s_sets_types (part, &actions[i]);
    }
    bool may_defer = types > 0 && (types < count || part->beside > 0);
    uint64_t items_max = self->caller->limits.batch_items_max;
    dt_piece_t piece = count > 0 ? s_first_piece (self, part, actions, count) : dt_piece (0);
    int rc = restore_interruption (self);
    for (size_t next = 0; rc == 0 && next < count;) {
        const size_t end = next < needed ? needed : next + 1;
        s_batch_t batch = s_gather (self, part, actions + next, actions + end, items_max, &piece);
        const uint64_t start_ms = service_now_ms ();
        batch.is_optional = may_defer || next >= needed;
        rc = s_send (self, part, &batch, &items_max);
        dt_piece_note (&piece, batch.bytes, (int64_t) (service_now_ms () - start_ms) * 1000000);
        if (batch.refusal && may_defer) {
            needed = next + s_defer_types (part, actions + next, count - next);
            may_defer = false;
        } else if (batch.refusal) {
            s_forgo_types (self, part, actions[next++].step, batch.refusal);
        }
        dt_txn_destroy (&batch.txn);
        next += batch.actions;
        if (rc == 0 && next < count) {
            self->progress (self->caller, self->done, 0);
            rc = restore_interruption (self);
        }
    }
    dt_buffer_deinit (&order);
    return rc;
}

// Put the actions of all parts in one batch. False if they do not fit, or are not all in one tree.
static bool s_gather_all (restore_t *self, s_batch_t *batch)
{
    dt_buffer_t order = {0};
    size_t bytes = 0;
    bool fits = true;
    for (const restore_part_t *part = self->parts; fits && part < self->parts + self->parts_count;
         part++) {
        dt_buffer_clear (&order);
        s_order (part, &order);
        const s_action_t *actions = (const s_action_t *) order.data;
        for (size_t i = 0; fits && i < order.bytes / sizeof *actions; i++) {
            const dt_bytes_t path = restore_step_path (self, part, actions[i].step);
            bytes += s_bytes (&actions[i], path);
            batch->items += actions[i].checks + actions[i].writes;
            batch->changes += actions[i].writes && actions[i].step->kind != RESTORE_NOTHING;
            batch->is_optional |= s_sets_types (part, &actions[i]);
            fits = !part->names_group && batch->items <= self->caller->limits.batch_items_max &&
                   bytes <= self->caller->limits.frame_bytes_max / 2;
            s_add (batch->txn, &actions[i], path);
        }
    }
    dt_buffer_deinit (&order);
    return fits && batch->items > 0;
}

// Write a subtree with mount points in one transaction. *is_done stays false if the parts have to be
// written one by one: if they are too large, or if the types may be the obstacle.
static int s_write_together (restore_t *self, bool *is_done)
{
    service_caller_t *caller = self->caller;
    s_batch_t batch = {.txn = dt_txn_new ()};
    dt_result_t *result = NULL;
    int rc = restore_interruption (self);
    if (rc == 0 && s_gather_all (self, &batch)) {
        const dt_call_options_t options = restore_write_options (self, self->parts->group);
        const int code = dt_client_transaction (caller->client, batch.txn, &options, &result);
        *is_done = code != DT_SPANS_GROUPS && code != DT_MOVED && code != DT_BATCH_TOO_LARGE &&
                   !(batch.is_optional && (code == DT_DENIED || code == DT_OVER_QUOTA));
        rc = *is_done ? s_conclude (self, self->parts, &batch, code, result) : 0;
    }
    dt_result_free (&result);
    dt_txn_destroy (&batch.txn);
    return rc;
}

int restore_write_keys (restore_t *self)
{
    bool is_done = false;
    int rc = restore_markers_void (self);
    rc = rc == 0 && self->parts_count > 1 ? s_write_together (self, &is_done) : rc;
    for (size_t i = 0; rc == 0 && !is_done && i < self->parts_count; i++) {
        rc = s_write_part (self, &self->parts[i]);
    }
    return rc ? rc : restore_mounts_remove (self);
}
