// document_revert_renames - finds the renames that an undo cannot follow: later ones, and those out of its path.
//
// A log names a rename only at its new path. At the old one it is a removal, so the search for it goes through
// the highest directory whose log can be read.

#include <inttypes.h>

#include "base/dt_escape.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/tree/document_revert_parts.h"

typedef struct {
    const document_revert_t *revert;
    json_t *paths;     // Owned: those that the period has changed, and the directories above them.
    uint64_t first_ms; // The time of the first later removal of one; or UINT64_MAX.
    dt_buffer_t found; // A later rename of one, in words.
    document_skipped_t *outside;
} s_search_t;

// Read the log of the highest directory that allows it, down to the one that has the revert's path.
// Returns whether the log of the root has answered.
static bool s_read_above (s_search_t *self, const document_period_t *period,
                          document_period_fn *each)
{
    const dt_bytes_t path = self->revert->options.path;
    dt_result_t *result = nullptr;
    int code = DT_DENIED;
    size_t bytes = 0;
    for (; bytes < path.bytes && code && !service_may_pass (code); bytes++) {
        if (bytes == 0 || ((const char *) path.data)[bytes] == '.') {
            code = document_period_each (period, self->revert->caller, dt_bytes (path.data, bytes),
                                         DT_KEYS_ONLY, each, self, &result);
        }
    }
    dt_result_free (&result);
    return code == DT_SUCCESS && bytes == 1;
}

static bool s_exists (service_caller_t *caller, dt_bytes_t path)
{
    const dt_call_options_t options = caller->options (caller, 0);
    return dt_client_get (caller->client, path, &options, nullptr) == DT_SUCCESS;
}

// A rename that has been taken back is not in the way.
static bool s_take_later (void *user, const dt_version_t *change, const client_past_write_t *)
{
    s_search_t *self = user;
    service_caller_t *caller = self->revert->caller;
    const document_period_t *period = &self->revert->period;
    const dt_bytes_t source = change->moved_from;
    if (change->index == period->index ||
        (change->time_ms == period->end_ms && change->index < period->index)) {
        return true;
    }
    if (change->after.kind == DT_STATE_ABSENT && document_map_get (self->paths, change->path)) {
        self->first_ms = change->time_ms < self->first_ms ? change->time_ms : self->first_ms;
    }
    if (source.bytes == 0 || !document_map_get (self->paths, source) ||
        (s_exists (caller, source) && !s_exists (caller, change->path))) {
        return true;
    }
    dt_escape (&self->found, source.data, source.bytes, "\\");
    dt_buffer_printf (&self->found, " was renamed to ");
    dt_escape (&self->found, change->path.data, change->path.bytes, "\\");
    dt_buffer_printf (&self->found, " at index %" PRIu64, change->index);
    return false;
}

// A path that the period has left absent can only be renamed as a part of its directory.
static void s_note_paths (s_search_t *self)
{
    json_t *states = self->revert->undo.states;
    for (void *at = json_object_iter (states); at; at = json_object_iter_next (states, at)) {
        for (dt_bytes_t path = document_map_name (at); path.bytes > 0;
             path = document_directory (document_prefix (path))) {
            const json_t *state = document_map_get (states, path);
            if (!document_is_types (path) &&
                (!state || document_revert_unpack (state).kind != DT_STATE_ABSENT)) {
                document_map_set (&self->paths, path, json_true ());
            }
        }
    }
}

// A rename across groups has another time at its new path. A log cannot begin inside such a write, so there
// is a second start.
static void s_find_targets (s_search_t *self)
{
    constexpr uint64_t MARGIN_MS = 5000;
    const uint64_t removal_ms = self->first_ms, end_ms = self->revert->undo.end_ms;
    const uint64_t early_ms = end_ms > removal_ms - MARGIN_MS ? end_ms : removal_ms - MARGIN_MS;
    document_period_t since = {.from =
                                   DT_AT_TIME (early_ms < removal_ms ? early_ms : removal_ms - 1)};
    if (!s_read_above (self, &since, s_take_later) && self->found.bytes == 0) {
        since.from = DT_AT_TIME (removal_ms - 1);
        (void) s_read_above (self, &since, s_take_later);
    }
}

int document_revert_renames_check (const document_revert_t *revert)
{
    service_caller_t *caller = revert->caller;
    const document_period_t *own = &revert->period;
    const document_period_t later = {own->end_ms ? DT_AT_TIME (own->end_ms - 1) : own->to,
                                     .is_kept = own->is_kept};
    s_search_t self = {revert, .first_ms = UINT64_MAX};
    s_note_paths (&self);
    dt_result_t *result = nullptr;
    const int code = self.paths ? document_period_each (&later, caller, revert->options.path,
                                                        DT_KEYS_ONLY, s_take_later, &self, &result)
                                : DT_SUCCESS;
    int rc =
        service_may_pass (code) ? caller->fail (caller, revert->options.path, code, result) : 0;
    if (rc == 0 && self.found.bytes == 0 && self.first_ms != UINT64_MAX) {
        s_find_targets (&self);
    }
    if (rc == 0 && self.found.bytes > 0) {
        rc = service_refuse (caller, SERVICE_CHANGED,
                             "nothing was written, because %.*s. Undo that rename first",
                             (int) self.found.bytes, (const char *) self.found.data);
    }
    dt_result_free (&result);
    dt_buffer_deinit (&self.found);
    json_decref (self.paths);
    return rc;
}

static bool s_take_departure (void *user, const dt_version_t *change, const client_past_write_t *)
{
    const s_search_t *self = user;
    const dt_bytes_t top = self->revert->options.path, source = change->moved_from;
    if (source.bytes > 0 && client_path_is_within (source, top) && !document_is_types (source) &&
        !client_path_is_within (change->path, top) &&
        !document_map_get (self->revert->sources, change->path)) {
        document_skipped_add (self->outside, change->path);
    }
    return true;
}

void document_revert_renames_find_outside (const document_revert_t *revert,
                                           document_skipped_t *outside)
{
    const document_period_t period = {revert->period.from, .to = revert->period.to};
    (void) s_read_above (&(s_search_t){revert, .outside = outside}, &period, s_take_departure);
}
