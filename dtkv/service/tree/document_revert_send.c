// document_revert_send - makes the writes of a revert.
//
// The changes are one transaction, whose conditions are that every node concerned is still as diff saw it.
// An undo in parts is several such transactions, because it must not overwrite later work.

#include <inttypes.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/tree/document_apply.h"
#include "dtkv/service/tree/document_marks.h"
#include "dtkv/service/tree/document_order.h"
#include "dtkv/service/tree/document_revert_parts.h"

enum { DISTURBED = -1 }; // Another write came in between, which has not been reported.

// Each part is short enough not to hold up the group's other clients.
enum { PART_ITEMS = 5000, PART_BYTES = 512 * 1024 };

int document_revert_refuse_changed (service_caller_t *caller)
{
    return caller->refuse (
        caller, SERVICE_CHANGED,
        "the subtree changed while revert was running, so nothing was done; try again");
}

int document_revert_refuse_size (service_caller_t *caller)
{
    return service_refuse (caller, SERVICE_TOO_BIG,
                           "nothing was written, because one write can change at most %d keys or "
                           "%" PRIu64 " MiB; to revert in parts, use dtctl revert --in-parts",
                           DT_PATCH_ITEMS_MAX, caller->limits.frame_bytes_max >> 20);
}

int document_revert_refuse_room (service_caller_t *caller)
{
    return service_refuse (caller, SERVICE_TOO_BIG,
                           "the differences have more than %s; revert smaller subtrees one by one, "
                           "or use dtctl revert --in-parts",
                           caller->room->text);
}

// A change has up to two steps (document_revert_next_step). Its path is as diff saw it before the first one,
// and absent before the second. `first` is the place at which the transaction begins.
static void s_add_condition (const document_revert_t *self, dt_txn_t *txn, size_t first,
                             size_t place)
{
    const bool removes = place < self->count;
    const size_t at = removes ? self->count - 1 - place : place - self->count;
    const document_revert_change_t *change = &self->changes[at];
    const bool is_absent = change->present.kind == DT_STATE_ABSENT;
    const bool is_removed = !is_absent && change->present.kind != change->earlier.kind;
    const bool was_removed = is_removed && self->count - 1 - at < first;
    if (!is_absent && removes == is_removed) {
        dt_txn_if_modify_index (txn, change->path, change->modify_index);
    } else if (!removes &&
               (is_absent || (was_removed && change->earlier.kind != DT_STATE_ABSENT))) {
        dt_txn_if_absent (txn, change->path);
    }
}

// The steps from *place on, or a part of them. *place is advanced.
static dt_txn_t *s_build (const document_revert_t *self, size_t *place)
{
    const size_t first = *place, items_max = MIN (PART_ITEMS, self->caller->limits.batch_items_max);
    // A parent may be gone.
    const uint32_t flags = self->is_kept || self->options.is_undo ? DT_PARENTS : 0;
    dt_txn_t *txn = dt_txn_new ();
    document_step_t step;
    for (size_t items = 0, bytes = 0;
         (!self->options.is_in_parts || (items < items_max / 2 && bytes < PART_BYTES)) &&
         document_revert_next_step (self, place, &step);
         items += 2, bytes += 2 * step.path.bytes + step.after.value.bytes) {
        if (step.after.kind == DT_STATE_ABSENT) {
            dt_txn_remove (txn, step.path, 0);
        } else if (step.after.kind == DT_STATE_DIRECTORY) {
            dt_txn_mkdir (txn, step.path, flags);
        } else {
            dt_txn_put (txn, step.path, step.after.value, flags);
        }
    }
    for (size_t at = first; at < *place; at++) {
        s_add_condition (self, txn, first, at);
    }
    return txn;
}

static int s_send_transaction (const document_revert_t *self, size_t *place, uint64_t *index)
{
    service_caller_t *caller = self->caller;
    dt_txn_t *txn = s_build (self, place);
    const dt_call_options_t options = caller->write_options (caller);
    dt_result_t *result = NULL;
    const int code = dt_client_transaction (caller->client, txn, &options, &result);
    dt_txn_destroy (&txn);
    dt_iterator_t iterator;
    bool held = false;
    const bool has_new_child = code == DT_HAS_CHILDREN && self->options.is_undo;
    int rc = 0;
    if (code == DT_PARENT_DIR_NOT_EXISTS) {
        rc = document_revert_refuse_orphan (self);
    } else if (!dt_code_is_success (code) && !has_new_child) {
        rc = caller->fail (caller, self->options.path, code, result);
    } else if (!has_new_child && !dt_result_txn (result, &held, &iterator)) {
        rc = caller->refuse (caller, SERVICE_BAD_CONFIRMATION,
                             "the write was done, but the node's answer could not be read");
    } else if (!held) {
        rc = DISTURBED;
    } else {
        *index = result->index;
    }
    dt_result_free (&result);
    return rc;
}

static int s_send_transactions (const document_revert_t *self, uint64_t *index)
{
    int rc = 0;
    document_step_t step;
    for (size_t place = 0; rc == 0 && document_revert_next_step (self, &(size_t){place}, &step);) {
        rc = s_send_transaction (self, &place, index);
    }
    return rc;
}

// Send one patch, whose items point into the changes.
static int s_send_items (const document_revert_t *self, const dt_patch_t *patch, uint64_t *index)
{
    service_caller_t *caller = self->caller;
    dt_bytes_t path = self->top;
    const dt_call_options_t options = caller->write_options (caller);
    dt_result_t *result;
    const int code =
        patch->if_unchanged
            ? document_send_patch (caller, path, patch, self->spans_groups, self->digest, &result)
            : dt_client_patch (caller->client, path, patch, &options, &result);
    size_t failed;
    if (result && dt_result_patch_failed (result, &failed) && failed < patch->count) {
        const dt_bytes_t name = patch->items[failed].path;
        const size_t skipped = path.bytes + (path.bytes > 0 && name.bytes > 0);
        path = dt_bytes ((const char *) name.data - skipped, skipped + name.bytes);
    }
    int rc = 0;
    if (result && code == DT_SUCCESS) {
        *index = result->index;
    } else {
        rc = result && code == DT_CAS_MISMATCH ? DISTURBED
                                               : caller->fail (caller, path, code, result);
    }
    dt_result_free (&result);
    return rc;
}

static int s_send_parts (const document_revert_t *self, const dt_patch_t *whole, uint64_t *index)
{
    dt_patch_t part = {.items = whole->items, .message = whole->message};
    size_t bytes = 0;
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < whole->count; i++) {
        bytes += whole->items[i].path.bytes + whole->items[i].value.bytes;
        if (++part.count == PART_ITEMS || bytes >= PART_BYTES || i + 1 == whole->count) {
            rc = s_send_items (self, &part, index);
            part.items += part.count;
            part.count = bytes = 0;
        }
    }
    return rc;
}

static int s_send_patch (const document_revert_t *self, uint64_t *index)
{
    static const dt_patch_action_t actions[] = {[DT_STATE_ABSENT] = DT_PATCH_REMOVE,
                                                [DT_STATE_KEY] = DT_PATCH_PUT,
                                                [DT_STATE_DIRECTORY] = DT_PATCH_MKDIR};
    const dt_bytes_t path = self->top;
    dt_patch_t patch = self->patch;
    dt_patch_item_t *items = dt_malloc (2 * self->count * sizeof *items);
    patch.items = items;
    document_step_t step;
    for (size_t place = 0; document_revert_next_step (self, &place, &step);) {
        const size_t skipped = path.bytes + (path.bytes > 0 && step.path.bytes > path.bytes);
        items[patch.count++] = (dt_patch_item_t){
            actions[step.after.kind],
            dt_bytes ((const char *) step.path.data + skipped, step.path.bytes - skipped),
            step.after.value};
    }
    const int rc = self->options.is_in_parts ? s_send_parts (self, &patch, index)
                                             : s_send_items (self, &patch, index);
    free (items);
    return rc;
}

// The marks that the returning keys had when they went, as a map of paths that the caller frees.
// Directories have a final dot. The types of the target index lack a mark that was set after it.
// The value is false if a path only counts as secret, because its marks are not known.
static json_t *s_find_former_marks (const document_revert_t *self)
{
    document_secrets_t past = {.lookup.caller = self->caller, .top = self->options.path};
    json_t *marks = NULL;
    const bool reveals = self->caller->reveals;
    self->caller->reveals = false; // Or the past would not be read.
    for (size_t i = 0; i < self->count; i++) {
        const document_revert_change_t *change = &self->changes[i];
        if (change->earlier.kind != DT_STATE_KEY || document_is_types (change->path)) {
            continue;
        }
        // A key that is moved back out of the path takes along the mark that it has got there.
        const bool leaves = !client_path_is_within (change->path, self->options.path);
        const json_t *move = leaves ? document_map_get (self->undo.moves, change->path) : nullptr;
        const dt_bytes_t path =
            leaves ? document_revert_unpack (json_array_get (move, 0)).value : change->path;
        document_secrets_recall (&past, document_period_kept (&self->period, self->period.from));
        document_secrets_recall_key (&past, path, !leaves && change->present.kind != DT_STATE_KEY);
        const bool was_secret = (past.marked || leaves) && document_secrets_covers (&past, path);
        if (past.is_blind || past.lacks_marks) {
            service_note_at (
                self->caller, self->options.path,
                "may have had secret marks, which cannot be read; mark restored secrets again");
            break;
        }
        const dt_bytes_t mark = dt_bytes (past.mark.data, past.mark.bytes);
        if (was_secret && leaves) {
            document_map_set (&marks, change->path,
                              json_boolean (document_secrets_is_certain (&past)));
        } else if (was_secret && document_map_get (past.marked, mark)) {
            document_map_set (&marks, mark, json_incref (document_map_get (past.marked, mark)));
        }
    }
    self->caller->reveals = reveals;
    document_secrets_deinit (&past);
    return marks;
}

static bool s_key_goes (const document_revert_change_t *change)
{
    return change->present.kind == DT_STATE_KEY && change->earlier.kind != DT_STATE_KEY &&
           !document_is_types (change->path);
}

// A revert renames a key by a removal and a put. So the value of a secret that goes takes the mark along.
static void s_find_moving_marks (const document_revert_t *self, json_t **marks)
{
    const document_revert_change_t *const end = self->changes + self->count, *change;
    document_secrets_t present = {.lookup.caller = self->caller};
    json_t *coming = nullptr; // For the hash of a value, a map of the new keys that get it.
    for (change = self->changes; change < end; change++) {
        const dt_bytes_t value = change->earlier.value;
        if (s_key_goes (change)) {
            document_secrets_want (&present, change->path);
        } else if (change->present.kind != DT_STATE_KEY && value.bytes > 0) {
            const uint64_t hash = dt_hash64 (value.data, value.bytes, 0);
            json_t *keys = json_incref (document_map_get (coming, dt_bytes (&hash, sizeof hash)));
            document_map_set (&keys, change->path, json_true ());
            document_map_set (&coming, dt_bytes (&hash, sizeof hash), keys);
        }
    }
    for (change = self->changes; change < end; change++) {
        json_t *keys = document_map_get (coming, dt_bytes (&change->hash, sizeof change->hash));
        if (json_object_size (keys) > 0 && s_key_goes (change) &&
            document_secrets_covers (&present, change->path)) {
            *marks = *marks ? *marks : json_object ();
            (void) json_object_update (*marks, keys);
            (void) json_object_clear (keys);
        }
    }
    json_decref (coming);
    document_secrets_deinit (&present);
}

// This is a write of its own, because the marks may be outside the path.
static void s_restore_marks (const document_revert_t *self, json_t *marks)
{
    document_secrets_t present = {.lookup.caller = self->caller};
    json_t *missing = NULL;
    for (void *at = json_object_iter (marks); at; at = json_object_iter_next (marks, at)) {
        const dt_bytes_t mark = document_map_name (at);
        if (document_secrets_covers (&present, mark)) {
            continue;
        }
        if (json_is_false (json_object_iter_value (at))) {
            service_note_at (self->caller, mark,
                             "may hold a secret again, but has no mark; set one with dtctl secret");
        } else {
            document_map_set (&missing,
                              document_segment (mark).bytes ? mark : document_directory (mark),
                              json_true ());
        }
    }
    if (missing && !document_marks_write (self->caller, missing, true)) {
        service_note_at (
            self->caller, self->options.path,
            "was restored with a secret value, but its mark could not be written; mark it again");
    }
    json_decref (missing);
    document_secrets_deinit (&present);
}

// An undo keeps later work, so such a write is no reason to give up.
static int s_send (document_revert_t *self, uint64_t *index)
{
    constexpr uint32_t PAUSE_MS = 1;
    service_caller_t *caller = self->caller;
    const service_retry_t retry =
        service_retry (caller->timeout_ms, PAUSE_MS, caller->is_interrupted);
    const uint64_t confirmed = document_revert_fingerprint (self);
    int rc;
    while ((rc = self->patch.if_unchanged ? s_send_patch (self, index)
                                          : s_send_transactions (self, index)) == DISTURBED) {
        if (*index != 0) {
            return caller->refuse (caller, SERVICE_CHANGED,
                                   "another write has changed a key that was still to be undone");
        }
        if (!self->options.is_undo) {
            return document_revert_refuse_changed (caller);
        }
        if (!service_retry_wait (&retry)) {
            return caller->refuse (
                caller, SERVICE_CHANGED,
                "the subtree kept changing while the undo was running, so nothing "
                "was done; try again, or use dtctl revert --in-parts");
        }
        rc = document_revert_plan_again (self);
        if (rc != 0) {
            return rc;
        }
        if (self->count == 0 ||
            (self->options.is_confirmed && document_revert_fingerprint (self) != confirmed)) {
            return document_revert_refuse_changed (caller);
        }
    }
    return rc;
}

int document_revert_send (document_revert_t *self, bool is_dry_run, uint64_t *index)
{
    service_caller_t *caller = self->caller;
    *index = 0;
    int rc = self->seen == 0 && self->count == 0 ? document_revert_check_path (self) : 0;
    if (rc == 0 && self->is_kept && !self->options.is_undo) {
        rc = document_order_check (caller, self->options.path, self->period.from);
    }
    if (rc != 0) {
        return rc;
    }
    if (self->count == 0 && self->options.is_undo) {
        service_note (caller, "there is nothing to undo at this path %s",
                      self->options.has_end ? "in that period" : "and index");
        return 0;
    }
    if (self->count == 0 || is_dry_run) {
        return 0;
    }
    json_t *marks = s_find_former_marks (self), *markers = document_revert_markers_find (self);
    s_find_moving_marks (self, &marks);
    rc = s_send (self, index);
    if (rc != 0 && *index != 0) {
        caller->note (
            caller,
            "only some parts were written; to finish, repeat the command with the same moment");
    }
    if (*index != 0) {
        document_revert_markers_void (self, markers);
        document_revert_markers_restore (self);
        s_restore_marks (self, marks);
    }
    json_decref (markers);
    json_decref (marks);
    return rc;
}
