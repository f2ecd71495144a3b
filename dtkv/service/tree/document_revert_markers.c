// document_revert_markers - keeps a transaction that a revert takes back from counting as done.
//
// Its `once` marker loses its digest, so a repetition is refused. A marker is written by the same log entry as
// the rest of its transaction, or else by another share of one decision. Numbered markers stay as they are,
// because their clients have been answered and have gone on.
//
// A marker that was removed comes back with the data that it protects, for the rest of its time to live.

#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/calls/client_past.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/client/wire/client_paths.h"
#include "dtkv/core/ops/dtkv_own.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/tree/document_revert_parts.h"
#include "dtkv/service/tree/document_stored.h"
#include "dtkv/service/txn_marker.h"
#include "transport/protocol/protocol_index.h"
#include "transport/protocol/protocol_past.h"
#include "transport/protocol/protocol_stamp.h"

// A marker that has come back has an earlier write too, so the last two fields are there for each write that
// may be in the period.
enum { FIELD_VALUE, FIELD_INDEX, FIELD_TIME_MS, WRITE_FIELDS = 2 };

// Each json_t is an owned map, or NULL while it is empty.
typedef struct {
    const document_revert_t *revert;
    json_t *markers;            // For each path, an array of the fields above.
    json_t *listed;             // The directories in which they were found.
    json_t *indexes;            // Those of the markers, each with whether that write is taken back.
    json_t *decisions;          // Of the writes that are taken back and span groups.
    uint64_t first_ms, last_ms; // Between these times, writes that may span groups are taken back.
    json_t *places;             // The directories of markers, each with whether its log was read.
    json_t *tied;               // The markers that such a log has shown in one of those decisions.
    dt_result_t *result;        // Of the last request.
} s_search_t;

static dt_bytes_t s_number (const uint64_t *number)
{
    return dt_bytes (number, sizeof *number);
}

static uint64_t s_field (const json_t *marker, size_t field)
{
    return (uint64_t) json_integer_value (json_array_get (marker, field));
}

// --- finding markers -----------------------------------------------------------------------------

// These two are false only if a marker is certain to have been written before the period, or after it.
static bool s_may_follow_start (const document_period_t *period, const dt_node_meta_t *marker)
{
    const uint64_t from_ms = protocol_past_time_ms (period->from);
    const uint64_t from = period->from & ~PROTOCOL_PAST_INDEX, index = marker->modify_index;
    return from_ms ? marker->modify_time_ms + PROTOCOL_SKEW_MS > from_ms
                   : index > from || protocol_index_is_far (index, from);
}

static bool s_may_precede_end (const document_period_t *period, const dt_node_meta_t *marker)
{
    const uint64_t to_ms = protocol_past_time_ms (period->to);
    const uint64_t to = period->to & ~PROTOCOL_PAST_INDEX, index = marker->modify_index;
    return to_ms ? marker->modify_time_ms <= to_ms + PROTOCOL_SKEW_MS
                 : to == 0 || index <= to || protocol_index_is_far (index, to);
}

static void s_add_write (s_search_t *self, json_t *marker, uint64_t index, uint64_t time_ms)
{
    json_array_append_new (marker, json_integer ((json_int_t) index));
    json_array_append_new (marker, json_integer ((json_int_t) time_ms));
    document_map_set (&self->indexes, s_number (&index), json_false ());
}

// Returns a code of the client. A directory that is missing has no markers.
static int s_list (s_search_t *self, dt_bytes_t directory)
{
    service_caller_t *caller = self->revert->caller;
    const document_period_t *period = &self->revert->period;
    const dt_call_options_t options = caller->options (caller, DT_RECURSIVE | DT_META);
    dt_list_t *list = client_list_open (caller->client, directory, 0, &options);
    dt_buffer_t path = {};
    dt_list_item_t item;
    int code;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        const dt_node_t *node = &item.node;
        if (node->flags & DT_NODE_TEMPORARY && node->value.bytes == TXN_DIGEST_DIGITS &&
            txn_marker_is_value (node->value) && s_may_follow_start (period, &node->meta)) {
            json_t *marker = json_pack ("[s%]", node->value.data, node->value.bytes);
            document_map_set (&self->markers, document_whole_path (&path, directory, item.name),
                              marker);
            document_map_set (&self->listed, directory, json_true ());
            if (s_may_precede_end (period, &node->meta)) {
                s_add_write (self, marker, node->meta.modify_index, node->meta.modify_time_ms);
            }
        }
    }
    dt_list_close (&list);
    dt_buffer_deinit (&path);
    return code == DT_NOT_FOUND || code == DT_PARENT_NOT_DIR ? DT_SUCCESS : code;
}

// List the directory `once` that has this prefix, or a directory in it.
static int s_list_once (s_search_t *self, dt_bytes_t prefix, dt_bytes_t name)
{
    dt_buffer_t path = {};
    dt_buffer_append (&path, prefix.data, prefix.bytes);
    dt_buffer_printf (&path, TXN_MARKERS_PATH "%s", name.bytes ? "." : "");
    dt_buffer_append (&path, name.data, name.bytes);
    const dt_bytes_t whole = dt_bytes (path.data, path.bytes);
    const int code = client_path_is_within (whole, self->revert->options.path)
                         ? DT_SUCCESS
                         : s_list (self, whole);
    dt_buffer_deinit (&path);
    return code;
}

// A team may list only its own directory in `once`, which has the name of its principal.
static void s_list_own (s_search_t *self)
{
    service_caller_t *caller = self->revert->caller;
    const dt_call_options_t options = caller->options (caller, 0);
    dt_node_t name;
    dt_result_free (&self->result);
    if (dt_client_get (caller->client, dt_text (DTKV_OWN_PATH), &options, &self->result) ==
            DT_SUCCESS &&
        dt_result_node (self->result, &name) && name.value.bytes > 0) {
        (void) s_list_once (self, dt_text (""), name.value);
    }
}

// Look in the subtree, and in `once` beside it and beside each directory above it. Returns whether each place
// has answered or is forbidden.
static bool s_find (s_search_t *self)
{
    const dt_bytes_t top = self->revert->options.path;
    int code = s_list (self, top);
    bool is_whole = code == DT_SUCCESS || code == DT_DENIED;
    for (dt_bytes_t at = top; at.bytes > 0; at = document_directory (document_prefix (at))) {
        code = s_list_once (self, document_prefix (at), dt_text (""));
        is_whole &= code == DT_SUCCESS || code == DT_DENIED;
    }
    for (dt_bytes_t at = top; code != DT_SUCCESS && at.bytes > 0;
         at = document_directory (document_prefix (at))) {
        (void) s_list_once (self, dt_text (""), document_segment (at));
    }
    if (code != DT_SUCCESS) {
        s_list_own (self);
    }
    return is_whole;
}

// --- telling whose they are ----------------------------------------------------------------------

static bool s_take_earlier (void *user, const dt_version_t *change, const client_past_write_t *)
{
    s_search_t *self = user;
    json_t *marker = document_map_get (self->markers, change->path);
    if (marker && change->after.kind == DT_STATE_KEY &&
        change->index != s_field (marker, FIELD_INDEX)) {
        s_add_write (self, marker, change->index, change->time_ms);
    }
    return true;
}

// Kept versions lack temporary keys, so only the nodes' past has these writes.
static void s_find_earlier_writes (s_search_t *self)
{
    const document_period_t *own = &self->revert->period;
    const document_period_t period = {client_past_mark (own->from),
                                      .to = own->to ? client_past_mark (own->to) : 0};
    json_t *listed = self->listed;
    for (void *at = json_object_iter (listed); at; at = json_object_iter_next (listed, at)) {
        (void) document_period_each (&period, self->revert->caller, document_map_name (at),
                                     DT_KEYS_ONLY, s_take_earlier, self, &self->result);
    }
}

static bool s_take_write (void *user, const dt_version_t *change, const client_past_write_t *write)
{
    s_search_t *self = user;
    if (document_map_get (self->indexes, s_number (&change->index))) {
        document_map_set (&self->indexes, s_number (&change->index), json_true ());
    }
    if (write->home != 0) {
        document_map_set (&self->decisions, s_number (&write->decision), json_true ());
    }
    if (write->home != 0 || self->revert->period.is_kept) {
        self->first_ms = change->time_ms < self->first_ms ? change->time_ms : self->first_ms;
        self->last_ms = change->time_ms > self->last_ms ? change->time_ms : self->last_ms;
    }
    return true;
}

static bool s_take_marker (void *user, const dt_version_t *change, const client_past_write_t *write)
{
    s_search_t *self = user;
    if (write->home != 0 && document_map_get (self->decisions, s_number (&write->decision))) {
        document_map_set (&self->tied, change->path, json_true ());
    }
    return true;
}

// If the log of its directory cannot tell, a marker in another group goes by its time.
static bool s_is_taken_back (s_search_t *self, dt_bytes_t path, uint64_t index, uint64_t time_ms)
{
    if (json_is_true (document_map_get (self->indexes, s_number (&index)))) {
        return true;
    }
    if (time_ms + PROTOCOL_SKEW_MS < self->first_ms || time_ms > self->last_ms + PROTOCOL_SKEW_MS) {
        return false;
    }
    const document_period_t *period = &self->revert->period;
    if (period->is_kept) {
        return protocol_index_is_far (index, period->from);
    }
    const dt_bytes_t place = document_directory (document_prefix (path));
    if (!document_map_get (self->places, place)) {
        const document_period_t since = {.from = DT_AT_TIME (self->first_ms - PROTOCOL_SKEW_MS)};
        const int code = document_period_each (&since, self->revert->caller, place, DT_KEYS_ONLY,
                                               s_take_marker, self, &self->result);
        document_map_set (&self->places, place, json_boolean (code == DT_SUCCESS));
    }
    return json_is_false (document_map_get (self->places, place)) ||
           document_map_get (self->tied, path);
}

json_t *document_revert_markers_find (const document_revert_t *revert)
{
    s_search_t self = {revert, .first_ms = UINT64_MAX};
    if (!s_find (&self)) {
        service_note (revert->caller, "some markers of `once` cannot be listed now, so a "
                                      "transaction that is taken back may still count as done");
    }
    s_find_earlier_writes (&self);
    const bool has_log =
        self.indexes &&
        document_period_each (&revert->period, revert->caller, revert->options.path, DT_KEYS_ONLY,
                              s_take_write, &self, &self.result) == DT_SUCCESS;
    json_t *found = nullptr, *all = self.markers;
    for (void *at = json_object_iter (all); at; at = json_object_iter_next (all, at)) {
        const json_t *marker = json_object_iter_value (at);
        bool is_back = false;
        for (size_t i = 0; !is_back && i + FIELD_TIME_MS < json_array_size (marker);
             i += WRITE_FIELDS) {
            is_back = !has_log || s_is_taken_back (&self, document_map_name (at),
                                                   s_field (marker, i + FIELD_INDEX),
                                                   s_field (marker, i + FIELD_TIME_MS));
        }
        if (is_back) {
            document_map_set (&found, document_map_name (at),
                              json_incref (json_array_get (marker, FIELD_VALUE)));
        }
    }
    json_t *maps[] = {self.markers,   self.listed, self.indexes,
                      self.decisions, self.places, self.tied};
    for (size_t i = 0; i < sizeof maps / sizeof (json_t *); i++) {
        json_decref (maps[i]);
    }
    dt_result_free (&self.result);
    return found;
}

// --- removed markers -----------------------------------------------------------------------------

bool document_revert_is_removed_marker (const dt_diff_item_t *item)
{
    const dt_node_t *node = &item->before;
    return item->has_before && !item->has_after && node->flags == DT_NODE_TEMPORARY &&
           node->meta.owner_session == 0 && txn_marker_is_value (node->value);
}

void document_revert_markers_note (json_t **removed, const dt_diff_item_t *item)
{
    const dt_node_t *node = &item->before;
    const uint64_t end_ms = node->meta.modify_time_ms + node->meta.ttl_ms;
    if (document_revert_is_removed_marker (item) && end_ms > service_wall_ms ()) {
        document_map_set (removed, item->path,
                          json_pack ("[o, n, I]",
                                     json_stringn_nocheck (node->value.data, node->value.bytes),
                                     (json_int_t) end_ms));
    }
}

// Kept versions lack temporary keys, so only the nodes' past has them.
static int s_find_removed (const document_revert_t *revert, json_t **removed)
{
    service_caller_t *caller = revert->caller;
    dt_diff_range_t range = {.from_index = client_past_mark (revert->period.from)};
    dt_result_t *result = nullptr;
    int code;
    do {
        const dt_call_options_t options = caller->options (caller, DT_META);
        dt_result_t *previous = result;
        dt_iterator_t items = {};
        code = dt_client_diff (caller->client, revert->options.path, &range, &options, &result);
        dt_result_free (&previous);
        code = code || dt_result_diff (result, &items, &range.after) ? code : DT_MALFORMED;
        for (dt_diff_item_t item; code == DT_SUCCESS && dt_diff_item_next (&items, &item);) {
            document_revert_markers_note (removed, &item);
        }
    } while (code == DT_SUCCESS && range.after.bytes > 0);
    dt_result_free (&result);
    return code;
}

// A marker stays out if its path is in use again, or if its directory has not come back.
static void s_add_restoration (dt_txn_t *txn, dt_bytes_t path, const json_t *marker)
{
    const uint64_t now_ms = service_wall_ms (), end_ms = s_field (marker, FIELD_TIME_MS);
    const dt_bytes_t directory = document_directory (document_prefix (path));
    dt_txn_t *own = dt_txn_new ();
    if (directory.bytes > 0) {
        dt_txn_if_exists (own, directory);
    }
    dt_txn_if_absent (own, path);
    dt_txn_put_temp (own, path, document_revert_unpack (json_array_get (marker, FIELD_VALUE)).value,
                     TXN_MARKER_TTL_MS_MIN + (end_ms > now_ms ? end_ms - now_ms : 0), 0);
    dt_txn_nested (txn, own);
    dt_txn_destroy (&own);
}

void document_revert_markers_restore (document_revert_t *revert)
{
    enum { MARKER_ITEMS = 4, BATCH_MAX = 100 };
    service_caller_t *caller = revert->caller;
    bool creates = false;
    for (size_t i = 0; i < revert->count; i++) {
        creates |= revert->changes[i].present.kind != revert->changes[i].earlier.kind;
    }
    bool has_failed =
        creates && revert->is_kept && service_may_pass (s_find_removed (revert, &revert->markers));
    json_t *all = revert->markers;
    for (void *at = json_object_iter (all); at && !has_failed;) {
        dt_txn_t *txn = dt_txn_new ();
        size_t count = 0;
        do {
            s_add_restoration (txn, document_map_name (at), json_object_iter_value (at));
            at = json_object_iter_next (all, at);
        } while (at && ++count < BATCH_MAX &&
                 (count + 1) * MARKER_ITEMS <= caller->limits.batch_items_max);
        const dt_call_options_t options = caller->write_options (caller);
        has_failed = dt_client_transaction (caller->client, txn, &options, nullptr) != DT_SUCCESS;
        dt_txn_destroy (&txn);
    }
    if (has_failed) {
        service_note (caller, "some removed markers of `once` could not be brought back, so a "
                              "repetition of their writes would run again");
    }
}

// --- voiding -------------------------------------------------------------------------------------

// A marker that has changed or gone since it was listed is left alone.
void document_revert_markers_void (const document_revert_t *revert, json_t *markers)
{
    service_caller_t *caller = revert->caller;
    document_skipped_t failed = {};
    int code = DT_SUCCESS;
    for (void *at = json_object_iter (markers); at; at = json_object_iter_next (markers, at)) {
        if (!service_may_pass (code)) { // An outage is not waited for once for each marker.
            dt_txn_t *txn = txn_marker_void (
                document_map_name (at), dt_text (json_string_value (json_object_iter_value (at))));
            const dt_call_options_t options = caller->write_options (caller);
            code = dt_client_transaction (caller->client, txn, &options, nullptr);
            dt_txn_destroy (&txn);
        }
        if (code != DT_SUCCESS) {
            document_skipped_add (&failed, document_map_name (at));
        }
    }
    (void) document_skipped_say (&failed, caller,
                                 "some markers of `once` could not be written, so their "
                                 "transactions still count as done; remove those markers");
    dt_buffer_deinit (&failed.names);
}
