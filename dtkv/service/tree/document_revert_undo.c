// document_revert_undo - narrows a revert to the writes of one period.
//
// An undo reads the same differences as a revert to the start of the period. The log of the period says in
// which state it left each path. A difference goes back if the path is still in that state, and is refused if
// the period changed the path and a later write changed it again. All other differences are later work.

#include <inttypes.h>

#include "dtkv/service/tree/document_entries.h"
#include "dtkv/service/tree/document_revert_parts.h"
#include "raft/session/dtkv_path.h"

typedef struct {
    document_revert_t *revert;
    size_t count, bytes;   // Of what is held.
    const json_t *removal; // The state that the last change has set, if it removed its path,
    uint64_t index;        // and its write.
    int rc;
} s_reading_t;

// A key is stored as its value, and any other state as its kind.
static json_t *s_pack (dt_state_t state)
{
    return state.kind == DT_STATE_KEY
               ? json_stringn_nocheck (state.value.bytes ? state.value.data : "", state.value.bytes)
               : json_integer (state.kind);
}

dt_state_t document_revert_unpack (const json_t *state)
{
    return json_is_string (state)
               ? (dt_state_t){DT_STATE_KEY,
                              dt_bytes (json_string_value (state), json_string_length (state))}
               : (dt_state_t){.kind = (dt_state_kind_t) json_integer_value (state)};
}

static bool s_is_state (const json_t *packed, bool exists, const dt_node_t *node)
{
    const dt_state_t state = document_revert_unpack (packed);
    if (!exists || node->flags & DT_NODE_DIRECTORY) {
        return state.kind == (exists ? DT_STATE_DIRECTORY : DT_STATE_ABSENT);
    }
    return state.kind == DT_STATE_KEY && !(node->flags & DT_VERSION_LOST) &&
           dtkv_bytes_compare (state.value.data, state.value.bytes, node->value.data,
                               node->value.bytes) == 0;
}

static bool s_take (void *user, const dt_version_t *change, const client_past_write_t *write)
{
    s_reading_t *self = user;
    document_revert_undo_t *undo = &self->revert->undo;
    service_caller_t *caller = self->revert->caller;
    undo->is_whole = self->revert->period.index != 0 && change->is_complete;
    const uint64_t end_ms = write->end_ms ? write->end_ms : change->time_ms;
    undo->end_ms = end_ms > undo->end_ms ? end_ms : undo->end_ms;
    // One write may remove a mounted directory in one group, and create its path again in another.
    const json_t *known = document_map_get (undo->states, change->path);
    const bool is_newest = !known || (known == self->removal && change->index == self->index);
    json_t *state = is_newest ? s_pack (change->after) : nullptr;
    self->removal = change->after.kind == DT_STATE_ABSENT ? state : nullptr;
    self->index = change->index;
    if (is_newest) {
        document_map_set (&undo->states, change->path, state);
    }
    if (change->moved_from.bytes > 0) { // The oldest move from a path has its earlier value.
        document_map_set (&undo->moves, change->moved_from,
                          json_pack ("[o, o]", s_pack ((dt_state_t){DT_STATE_KEY, change->path}),
                                     s_pack (change->after)));
    }
    const size_t copies = (size_t) is_newest + (change->moved_from.bytes > 0);
    self->count += copies;
    self->bytes += copies * (change->path.bytes + change->after.value.bytes);
    undo->cost = document_entries_cost (self->count, self->bytes);
    const service_room_t *room = caller->room;
    self->rc = self->revert->options.keeps_values &&
                       (self->count > room->count_max || self->bytes > room->bytes_max)
                   ? document_revert_refuse_room (caller)
                   : service_reserve (caller, undo->cost + CLIENT_PAST_LOG_BYTES_MAX);
    return self->rc == 0;
}

int document_revert_undo_read (document_revert_t *self)
{
    service_caller_t *caller = self->caller;
    const document_revert_options_t *options = &self->options;
    int rc = options->has_end ? document_period_between (&self->period, caller, options->path,
                                                         options->index, options->end)
                              : document_period_of_write (&self->period, caller, options->path,
                                                          options->index, &self->undo.is_kept);
    if (rc != 0) {
        return rc;
    }
    s_reading_t reading = {.revert = self};
    dt_result_t *result = nullptr;
    const int code =
        document_period_each (&self->period, caller, options->path, 0, s_take, &reading, &result);
    rc = code ? caller->fail (caller, options->path, code, result) : reading.rc;
    dt_result_free (&result);
    return rc ? rc : document_revert_renames_check (self);
}

bool document_revert_undo_is_newer (const document_revert_t *self, const dt_diff_item_t *item)
{
    return !s_is_state (document_map_get (self->undo.states, item->path), item->has_after,
                        &item->after);
}

static bool s_was_list (const document_revert_t *self, dt_bytes_t prefix)
{
    dt_buffer_t path = {};
    const json_t *types =
        document_map_get (self->undo.states, document_types_path (&path, prefix, 0));
    dt_buffer_deinit (&path);
    protocol_type_t type;
    return types &&
           document_types_find (document_revert_unpack (types), dt_text (PROTOCOL_TYPES_SELF),
                                &type) &&
           type == PROTOCOL_TYPE_LIST;
}

static void s_note_changed (document_revert_t *self, const dt_diff_item_t *item)
{
    self->changed_index = item->has_after ? item->after.meta.modify_index : 0;
    document_skipped_add (&self->changed, item->path);
}

// Later work keeps the directories above it, unless one must become a key again or would be a broken list.
static void s_spare (document_revert_t *self, const dt_diff_item_t *item)
{
    for (dt_bytes_t prefix = document_prefix (item->path); prefix.bytes > 0;
         prefix = document_prefix (document_directory (prefix))) {
        const json_int_t kind =
            json_integer_value (document_map_get (self->kinds, document_directory (prefix)));
        if (kind == DT_DIFF_CHANGED || (kind == DT_DIFF_CREATED && s_was_list (self, prefix))) {
            s_note_changed (self, item);
            return;
        }
    }
    document_revert_keep_parents (self, item->path);
}

bool document_revert_undo_concerns (const document_revert_t *self, const dt_diff_item_t *item)
{
    const json_t *left = document_map_get (self->undo.states, item->path);
    if (!left) { // Its change may be among the versions that are gone.
        return item->has_before && item->before.flags & DT_VERSION_LOST && !self->undo.is_whole;
    }
    const bool is_converted = item->has_before && item->has_after &&
                              (item->before.flags ^ item->after.flags) & DOCUMENT_REVERT_STAYS;
    return !s_is_state (left, item->has_before, &item->before) ||
           (is_converted && !document_revert_undo_is_newer (self, item));
}

bool document_revert_undo_takes (document_revert_t *self, const dt_diff_item_t *item)
{
    if (!document_revert_undo_concerns (self, item)) {
        if (item->has_after) {
            s_spare (self, item);
        }
        return false;
    }
    const uint32_t was = item->has_before ? item->before.flags : 0;
    const uint32_t is = item->has_after ? item->after.flags : 0;
    const bool stays = (item->has_after ? is : was) & DOCUMENT_REVERT_STAYS ||
                       was & is & DT_NODE_DIRECTORY || was & DT_VERSION_LOST;
    const bool is_merged =
        document_is_types (item->path) && item->path.bytes > self->options.path.bytes;
    if (stays || is_merged || !document_revert_undo_is_newer (self, item)) {
        return true;
    }
    s_note_changed (self, item);
    return false;
}

int document_revert_undo_check (const document_revert_t *self)
{
    const document_skipped_t *changed = &self->changed;
    if (changed->count == 0) {
        return 0;
    }
    dt_buffer_t text = {};
    document_skipped_print (changed, &text);
    if (changed->count > 1) {
        dt_buffer_printf (&text, " (%zu in all) were changed again", changed->count);
    } else {
        dt_buffer_printf (&text, " was changed again");
    }
    if (changed->count == 1 && self->changed_index != 0) {
        dt_buffer_printf (&text, " at index %" PRIu64, self->changed_index);
    }
    const int rc = service_refuse (self->caller, SERVICE_CHANGED,
                                   "nothing was written, because %.*s. Undo the later changes "
                                   "first, or undo the other paths one by one",
                                   (int) text.bytes, (const char *) text.data);
    dt_buffer_deinit (&text);
    return rc;
}
