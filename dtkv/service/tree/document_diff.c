#include "dtkv/service/tree/document_diff.h"

#include <inttypes.h>

#include "dtkv/client/calls/client_diff.h"
#include "dtkv/client/calls/client_versions_parts.h"
#include "dtkv/client/coordination/client_watch_cursor.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/service/tree/document_clocks.h"
#include "dtkv/service/tree/document_order.h"
#include "dtkv/service/tree/document_past.h"
#include "dtkv/service/tree/document_secrets.h"

enum { S_PAGE_ITEMS = 1000, S_REPLAYED_PAGE_ITEMS = 10000, S_USE_KEPT = -1 };

#define S_KEPT_NOTE                                                                                \
    "so this compares kept versions, which leave out temporary keys, locks and topics"

// One reading of the history.
typedef struct {
    service_caller_t *caller;
    dt_bytes_t path;
    uint32_t flags;
    bool may_use_kept;
    document_reach_t *reach;
    document_clocks_t clocks;
    uint64_t apart_ms; // The most by which the clocks of the groups so far differ.
    bool lacks_clocks; // A voter has not reported its clock.
    bool is_unsteady;  // A page is not of one moment.
} s_reading_t;

// As in client_diff_hooks_t.
static uint64_t s_margin_ms (void *user, uint32_t first_group, uint32_t group)
{
    s_reading_t *self = user;
    uint64_t apart_ms = 0;
    self->clocks.group = first_group;
    self->lacks_clocks |= !document_clocks_apart (&self->clocks, group, &apart_ms);
    self->apart_ms = apart_ms > self->apart_ms ? apart_ms : self->apart_ms;
    return self->apart_ms + 1;
}

// As in client_diff_hooks_t.
static void s_leave_out (void *user, dt_bytes_t path, int code, dt_bytes_t why)
{
    const s_reading_t *self = user;
    why = why.bytes > 0 ? why : dt_text (dt_code_text (code));
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "is left out: %.*s", (int) why.bytes, (const char *) why.data);
    document_clocks_explain (self->apart_ms, &text);
    document_reach_t *reach = self->reach;
    reach->left_out = reach->left_out ? reach->left_out : json_object ();
    (void) json_object_setn_new_nocheck (
        reach->left_out, path.bytes ? path.data : "", path.bytes,
        json_stringn_nocheck ((const char *) text.data, text.bytes));
    dt_buffer_deinit (&text);
}

bool document_reach_say (const document_reach_t *self, service_caller_t *caller)
{
    json_t *map = self->left_out;
    for (void *at = json_object_iter (map); at; at = json_object_iter_next (map, at)) {
        service_note_at (caller,
                         dt_bytes (json_object_iter_key (at), json_object_iter_key_len (at)),
                         json_string_value (json_object_iter_value (at)));
    }
    return map == NULL;
}

static int s_take_items (service_caller_t *caller, dt_iterator_t *items, document_diff_fn *each,
                         void *user)
{
    int rc = 0;
    for (dt_diff_item_t item; rc == 0 && dt_diff_item_next (items, &item);) {
        rc = each (user, &item);
    }
    return rc == 0 && items->malformed ? service_refuse_reply (caller) : rc;
}

static bool s_is_kept (service_caller_t *caller, dt_bytes_t path, uint64_t index)
{
    const dt_call_options_t options = caller->options (caller, 0);
    return dt_client_versions_diff (caller->client, path, (dt_versions_diff_t){.index = index},
                                    &options, NULL) == DT_SUCCESS;
}

// The versions of a divided subtree know the indexes of all its groups.
static bool s_is_kept_in_parts (service_caller_t *caller, dt_bytes_t path, uint64_t index)
{
    const dt_call_options_t options = caller->options (caller, 0);
    return client_versions_diff (caller->client, path, (dt_versions_diff_t){.index = index}, 0,
                                 &options, NULL) == DT_SUCCESS;
}

static bool s_are_kept_in_parts (service_caller_t *caller, dt_bytes_t path,
                                 const dt_diff_range_t *range)
{
    return s_is_kept_in_parts (caller, path, range->from_index) &&
           (!range->to_index || s_is_kept_in_parts (caller, path, range->to_index));
}

// Fetch the page that replaces *result_p. Another one follows if range->after is not empty then.
static int s_page (s_reading_t *self, dt_diff_range_t *range, dt_result_t **result_p,
                   dt_iterator_t *items)
{
    service_caller_t *caller = self->caller;
    const dt_bytes_t path = self->path;
    const dt_call_options_t options = caller->options (caller, self->flags);
    // A time needs no margin, because no write has to be ordered against another group's.
    const client_diff_hooks_t hooks = {protocol_past_time_ms (range->from_index) ? NULL
                                                                                 : s_margin_ms,
                                       s_leave_out, self, .is_exact = self->reach->is_exact};
    dt_result_t *previous = *result_p;
    const bool is_marked = protocol_past_is_marked (range->from_index);
    const bool is_backwards =
        self->may_use_kept && range->to_index && range->to_index < range->from_index;
    const int code = is_backwards
                         ? DT_CLIENT_REQ_ERROR
                         : client_diff (caller->client, path, range, &options, &hooks, result_p);
    dt_result_free (&previous);
    const bool is_divided =
        code == DT_CLIENT_REQ_ERROR || code == DT_COMPACTED || self->reach->left_out;
    if (self->may_use_kept && range->after.bytes == 0 &&
        (code == DT_COMPACTED && !range->to_index
             ? s_is_kept (caller, path, range->from_index)
             : is_divided && s_are_kept_in_parts (caller, path, range))) {
        caller->note (caller, code == DT_COMPACTED
                                  ? "the history does not reach that index, " S_KEPT_NOTE
                                  : "the subtree's past is in several groups, " S_KEPT_NOTE);
        json_decref (self->reach->left_out);
        self->reach->left_out = NULL;
        return S_USE_KEPT;
    }
    if (is_backwards) {
        return service_refuse (caller, SERVICE_BAD_RANGE, DOCUMENT_BACKWARDS);
    }
    if (code == DT_CLIENT_REQ_ERROR && is_marked) {
        return document_past_refuse (caller);
    }
    if (code == DT_CLIENT_REQ_ERROR && range->to_index) {
        return service_refuse (caller, SERVICE_BAD_RANGE, "index %" PRIu64 " is in the future",
                               range->to_index);
    }
    if (code == DT_CLIENT_REQ_ERROR) {
        return service_refuse (caller, SERVICE_INVALID,
                               "index %" PRIu64 " is in the future, or belongs to another group",
                               range->from_index);
    }
    if (!dt_code_is_success (code)) {
        return document_clocks_fail (caller, path, code, *result_p, self->apart_ms);
    }
    const uint64_t index = (*result_p)->index;
    if (range->from_index > index && !is_marked) {
        return service_refuse (caller, SERVICE_INVALID,
                               "index %" PRIu64 " is in the future; the group is at index %" PRIu64,
                               range->from_index, index);
    }
    self->is_unsteady |= (*result_p)->message.bytes > 0;
    // All pages end at the index that the first one saw.
    range->to_index = range->to_index ? range->to_index : index;
    return dt_result_diff (*result_p, items, &range->after) ? 0 : service_refuse_reply (caller);
}

static int s_each (s_reading_t self, dt_diff_range_t *range, document_diff_fn *each, void *user)
{
    dt_result_t *result = NULL;
    dt_iterator_t items;
    int rc;
    range->items_max =
        protocol_past_is_marked (range->from_index) ? S_REPLAYED_PAGE_ITEMS : S_PAGE_ITEMS;
    self.clocks.caller = self.caller;
    do {
        rc = s_page (&self, range, &result, &items);
        rc = rc ? rc : s_take_items (self.caller, &items, each, user);
    } while (rc == 0 && range->after.bytes > 0);
    if (rc == 0 && self.is_unsteady) {
        self.caller->note (self.caller, CLIENT_DIFF_UNSTEADY);
    }
    if (rc == 0 && self.lacks_clocks) {
        self.caller->note (self.caller, "the writes of other groups are ordered by their "
                                        "timestamps, but some voters did not report their clocks");
    }
    document_clocks_deinit (&self.clocks);
    dt_result_free (&result);
    return rc;
}

int document_diff_each (service_caller_t *caller, dt_bytes_t path, uint32_t flags,
                        dt_diff_range_t *range, document_reach_t *reach, document_diff_fn *each,
                        void *user)
{
    return s_each ((s_reading_t){caller, path, flags, false, .reach = reach}, range, each, user);
}

static void s_add_part (void *parts, dt_bytes_t path, uint32_t group, uint64_t index)
{
    client_parts_set (parts, (client_part_t){path, group, index});
}

bool document_diff_complete_cursor (service_caller_t *caller, dt_bytes_t path, dt_buffer_t *cursor)
{
    s_reading_t reading = {.clocks.caller = caller};
    const client_diff_hooks_t hooks = {s_margin_ms, .user = &reading};
    const dt_call_options_t options = caller->options (caller, DT_KEYS_ONLY);
    client_parts_t parts = {0};
    const bool is_completed = client_cursor_read (&parts, path, (const char *) cursor->data) &&
                              parts.count == 1 &&
                              client_diff_is_quiet (caller->client, path, parts.items->index,
                                                    &options, &hooks, s_add_part, &parts) &&
                              parts.count > 1;
    if (is_completed) {
        dt_buffer_clear (cursor);
        client_cursor_write (parts.items, parts.count, cursor);
        client_cursor_write_cluster (parts.cluster, cursor);
        dt_buffer_append (cursor, "", 1);
    }
    client_parts_deinit (&parts);
    document_clocks_deinit (&reading.clocks);
    return is_completed;
}

// --- between two kept states ---------------------------------------------------------------------

// The differences between one kept state and the present, one at a time.
typedef struct {
    service_caller_t *caller;
    dt_bytes_t path;
    dt_versions_diff_t diff;
    dt_result_t *result; // Owned.
    dt_iterator_t items;
    dt_diff_item_t item;
    bool has_item;
} s_since_t;

static int s_advance (s_since_t *self)
{
    service_caller_t *caller = self->caller;
    while (!(self->has_item = self->result && dt_diff_item_next (&self->items, &self->item))) {
        if (self->result && (self->items.malformed || self->diff.after.bytes == 0)) {
            return self->items.malformed ? service_refuse_reply (caller) : 0;
        }
        const dt_call_options_t options = caller->options (caller, 0);
        dt_result_t *previous = self->result;
        self->result = NULL;
        const int code = dt_client_versions_diff (caller->client, self->path, self->diff, &options,
                                                  &self->result);
        dt_result_free (&previous);
        if (code != DT_SUCCESS) {
            return caller->fail (caller, self->path, code, self->result);
        }
        if (!dt_result_diff (self->result, &self->items, &self->diff.after)) {
            return service_refuse_reply (caller);
        }
    }
    return 0;
}

static bool s_differs (const dt_diff_item_t *item)
{
    const dt_node_t *before = &item->before, *after = &item->after;
    const uint32_t directories =
        (before->flags & DT_NODE_DIRECTORY) + (after->flags & DT_NODE_DIRECTORY);
    return item->has_before != item->has_after ||
           (item->has_before &&
            (directories ? directories == DT_NODE_DIRECTORY
                         : client_compare_paths (before->value, after->value) != 0));
}

// Compare the two states of a path. `found` has its difference to the present for each, or NULL.
static int s_compare_kept (const s_since_t sides[2], const dt_diff_item_t *found[2],
                           document_diff_fn *each, void *user)
{
    const dt_diff_item_t *items[] = {found[0], found[1]};
    const size_t lacking = items[0] ? 1 : 0;
    const dt_diff_item_t *known = items[!lacking];
    dt_diff_item_t same = {.has_before = known->has_after, .before = known->after};
    s_since_t again = {sides->caller, known->path, .diff.index = sides[lacking].diff.index};
    int rc = 0;
    if (!items[lacking]) { // The path may have changed since that side's page was read.
        rc = s_advance (&again);
        items[lacking] =
            again.has_item && again.item.path.bytes == known->path.bytes ? &again.item : &same;
    }
    dt_diff_item_t item = {.path = known->path,
                           .has_before = items[0]->has_before,
                           .before = items[0]->before,
                           .has_after = items[1]->has_before,
                           .after = items[1]->before};
    item.kind = !item.has_before ? DT_DIFF_CREATED
                : item.has_after ? DT_DIFF_CHANGED
                                 : DT_DIFF_REMOVED;
    rc = rc == 0 && s_differs (&item) ? each (user, &item) : rc;
    dt_result_free (&again.result);
    return rc;
}

static int s_each_between (service_caller_t *caller, dt_bytes_t path, const dt_diff_range_t *range,
                           document_diff_fn *each, void *user)
{
    s_since_t sides[] = {{caller, path, .diff.index = range->from_index},
                         {caller, path, .diff.index = range->to_index}};
    int rc = s_advance (&sides[0]);
    rc = rc ? rc : s_advance (&sides[1]);
    while (rc == 0 && (sides[0].has_item || sides[1].has_item)) {
        const int order = !sides[1].has_item ? -1
                          : !sides[0].has_item
                              ? 1
                              : client_compare_paths (sides[0].item.path, sides[1].item.path);
        const dt_diff_item_t *items[] = {order <= 0 ? &sides[0].item : NULL,
                                         order >= 0 ? &sides[1].item : NULL};
        rc = s_compare_kept (sides, items, each, user);
        rc = rc == 0 && order <= 0 ? s_advance (&sides[0]) : rc;
        rc = rc == 0 && order >= 0 ? s_advance (&sides[1]) : rc;
    }
    dt_result_free (&sides[0].result);
    dt_result_free (&sides[1].result);
    return rc;
}

static int s_each_known (service_caller_t *caller, dt_bytes_t path, uint32_t flags,
                         dt_diff_range_t *range, document_reach_t *reach, document_diff_fn *each,
                         void *user)
{
    const bool may_use_kept = !protocol_past_is_marked (range->from_index);
    int rc = s_each ((s_reading_t){caller, path, flags, may_use_kept, .reach = reach}, range, each,
                     user);
    if (rc != S_USE_KEPT) {
        return rc;
    }
    rc = document_order_check (caller, path, range->from_index);
    if (rc != 0) {
        return rc;
    }
    if (range->to_index) {
        rc = document_order_check (caller, path, range->to_index);
        return rc ? rc : s_each_between (caller, path, range, each, user);
    }
    rc = document_diff_each_kept (caller, path, (dt_versions_diff_t){.index = range->from_index},
                                  false, each, user);
    return rc < 0 ? caller->fail (caller, path, DT_COMPACTED, NULL) : rc;
}

typedef struct {
    document_secrets_t secrets;
    uint64_t from_index;
    document_diff_fn *each;
    void *user;
    bool ends_early; // The later values are of the past too.
} s_masking_t;

static dt_bytes_t *s_value (bool exists, dt_node_t *node)
{
    return exists && node->has_value && !(node->flags & DT_NODE_DIRECTORY) ? &node->value : NULL;
}

static int s_mask (void *user, const dt_diff_item_t *item)
{
    s_masking_t *self = user;
    dt_diff_item_t shown = *item;
    dt_bytes_t *before = s_value (shown.has_before, &shown.before);
    dt_bytes_t *after = s_value (shown.has_after, &shown.after);
    if (before || after) {
        document_secrets_recall (&self->secrets, self->from_index);
        if (before || self->ends_early) {
            document_secrets_recall_key (&self->secrets, shown.path, !after);
        }
        document_secrets_mask (&self->secrets, shown.path, before, after);
    }
    return self->each (self->user, &shown);
}

int document_diff_each_known (service_caller_t *caller, dt_bytes_t path, uint32_t flags,
                              dt_diff_range_t *range, document_reach_t *reach,
                              document_diff_fn *each, void *user)
{
    if (range->to_index < range->from_index && protocol_past_time_ms (range->to_index)) {
        return service_refuse (caller, SERVICE_BAD_RANGE, "the second time is before the first");
    }
    int rc = document_past_choose (caller, path, DOCUMENT_PAST_DIFF, &range->from_index,
                                   &range->to_index);
    if (rc != 0) {
        return rc;
    }
    if (range->to_index < range->from_index && range->to_index >= PROTOCOL_PAST_INDEX &&
        range->from_index < PROTOCOL_PAST_TIME) {
        return service_refuse (caller, SERVICE_BAD_RANGE, DOCUMENT_BACKWARDS);
    }
    s_masking_t masking = {{.lookup.caller = caller, .top = path},
                           range->from_index,
                           each,
                           user,
                           range->to_index != 0};
    rc = s_each_known (caller, path, flags, range, reach, s_mask, &masking);
    document_secrets_deinit (&masking.secrets);
    return rc;
}

static bool s_should_ask_history (service_caller_t *caller, dt_bytes_t path, uint64_t index,
                                  int code)
{
    if (code != DT_COMPACTED) {
        return code == DT_NOT_FOUND || code == DT_UNKNOWN_OPERATION || code == DT_CLIENT_REQ_ERROR;
    }
    const dt_call_options_t options = caller->options (caller, DT_KEYS_ONLY);
    const dt_diff_range_t range = {.from_index = index, .items_max = 1};
    return dt_client_diff (caller->client, path, &range, &options, NULL) == DT_SUCCESS;
}

// A version is gone. Skipping keys does not help if the whole subtree has none from that time.
static int s_fail_lost (service_caller_t *caller, dt_bytes_t path, dt_versions_diff_t diff,
                        bool may_skip, const dt_result_t *result)
{
    const dt_call_options_t options = caller->options (caller, 0);
    diff.reports_lost = true;
    if (dt_client_versions_diff (caller->client, path, diff, &options, NULL) == DT_COMPACTED) {
        return caller->fail (caller, path, DT_COMPACTED, result);
    }
    if (may_skip) {
        return DOCUMENT_SKIP_LOST;
    }
    dt_buffer_t text = {0};
    dt_buffer_append (&text, result->message.data, result->message.bytes);
    dt_buffer_printf (
        &text, "; to leave such keys as they are, use dtctl revert --skip-lost (HTTP: skip_lost)");
    dt_result_t advised = *result;
    client_result_set_reason (&advised, DT_REASON_VERSION_LOST);
    advised.message = dt_bytes (text.data, text.bytes);
    const int rc = caller->fail (caller, path, DT_COMPACTED, &advised);
    dt_buffer_deinit (&text);
    return rc;
}

int document_diff_each_kept (service_caller_t *caller, dt_bytes_t path, dt_versions_diff_t diff,
                             bool may_skip, document_diff_fn *each, void *user)
{
    dt_result_t *result = NULL;
    int rc;
    do {
        const dt_call_options_t options = caller->options (caller, 0);
        dt_result_t *previous = result;
        const int code = dt_client_versions_diff (caller->client, path, diff, &options, &result);
        dt_result_free (&previous);
        if (code != DT_SUCCESS) {
            rc = !diff.reports_lost && s_should_ask_history (caller, path, diff.index, code)
                     ? (code == DT_COMPACTED ? DOCUMENT_SOME_LOST : DOCUMENT_NONE_KEPT)
                 : code == DT_COMPACTED && result
                     ? s_fail_lost (caller, path, diff, may_skip && !diff.reports_lost, result)
                     : caller->fail (caller, path, code, result);
            if (rc == DOCUMENT_SOME_LOST && dt_result_reason (result) == DT_REASON_FOREIGN_INDEX) {
                service_note (
                    caller,
                    "index %" PRIu64
                    " cannot be ordered exactly against the writes of other groups, so those "
                    "groups are read at the time of the last write up to that index",
                    diff.index);
            }
            break;
        }
        dt_iterator_t items;
        rc = dt_result_diff (result, &items, &diff.after)
                 ? s_take_items (caller, &items, each, user)
                 : service_refuse_reply (caller);
    } while (rc == 0 && diff.after.bytes > 0);
    dt_result_free (&result);
    return rc;
}
