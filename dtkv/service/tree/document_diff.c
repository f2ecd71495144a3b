#include "dtkv/service/tree/document_diff.h"

#include "dtkv/client/wire/client_code.h"

#include <inttypes.h>

enum { S_PAGE_ITEMS = 1000, S_USE_KEPT = -1 };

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

// Fetch the page that replaces *result_p. Another one follows if range->after is not empty then.
static int s_page (service_caller_t *caller, dt_bytes_t path, uint32_t flags, bool may_use_kept,
                   dt_diff_range_t *range, dt_result_t **result_p, dt_iterator_t *items)
{
    const dt_call_options_t options = caller->options (caller, flags);
    dt_result_t *previous = *result_p;
    const int code = dt_client_diff (caller->client, path, range, &options, result_p);
    dt_result_free (&previous);
    if (code == DT_CLIENT_REQ_ERROR && range->to_index) {
        return service_refuse (caller, SERVICE_BAD_RANGE, "index %" PRIu64 " is in the future",
                               range->to_index);
    }
    if (code == DT_COMPACTED && may_use_kept && !range->to_index &&
        s_is_kept (caller, path, range->from_index)) {
        return S_USE_KEPT;
    }
    if (!dt_code_is_success (code)) {
        return caller->fail (caller, path, code, *result_p);
    }
    const uint64_t index = (*result_p)->index;
    if (range->from_index > index) {
        return service_refuse (caller, SERVICE_INVALID,
                               "index %" PRIu64 " is in the future; the group is at index %" PRIu64,
                               range->from_index, index);
    }
    // All pages end at the index that the first one saw.
    range->to_index = range->to_index ? range->to_index : index;
    return dt_result_diff (*result_p, items, &range->after) ? 0 : service_refuse_reply (caller);
}

static int s_each (service_caller_t *caller, dt_bytes_t path, uint32_t flags, bool may_use_kept,
                   dt_diff_range_t *range, document_diff_fn *each, void *user)
{
    dt_result_t *result = NULL;
    dt_iterator_t items;
    int rc;
    range->items_max = S_PAGE_ITEMS;
    do {
        rc = s_page (caller, path, flags, may_use_kept, range, &result, &items);
        rc = rc ? rc : s_take_items (caller, &items, each, user);
    } while (rc == 0 && range->after.bytes > 0);
    dt_result_free (&result);
    return rc;
}

int document_diff_each (service_caller_t *caller, dt_bytes_t path, uint32_t flags,
                        dt_diff_range_t *range, document_diff_fn *each, void *user)
{
    return s_each (caller, path, flags, false, range, each, user);
}

int document_diff_each_known (service_caller_t *caller, dt_bytes_t path, uint32_t flags,
                              dt_diff_range_t *range, document_diff_fn *each, void *user)
{
    int rc = s_each (caller, path, flags, true, range, each, user);
    if (rc != S_USE_KEPT) {
        return rc;
    }
    caller->note (caller, "the history does not reach that index, so this compares kept versions, "
                          "which leave out temporary keys, locks and topics");
    rc = document_diff_each_kept (caller, path, (dt_versions_diff_t){.index = range->from_index},
                                  false, each, user);
    return rc < 0 ? caller->fail (caller, path, DT_COMPACTED, NULL) : rc;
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
            rc = !diff.is_undo && !diff.reports_lost &&
                         s_should_ask_history (caller, path, diff.index, code)
                     ? (code == DT_COMPACTED ? DOCUMENT_SOME_LOST : DOCUMENT_NONE_KEPT)
                 : code == DT_COMPACTED && result
                     ? s_fail_lost (caller, path, diff, may_skip && !diff.reports_lost, result)
                     : caller->fail (caller, path, code, result);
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
