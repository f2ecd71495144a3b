// The markers of `once` are temporary keys, so a restore neither removes them nor lowers their numbers.
// A marker does not say which keys its write has changed. So each one that is newer than the backup loses
// its digest: a repetition is then neither called done nor applied twice, but refused.

#include "dtkv/client/calls/client_list.h"
#include "dtkv/service/restore/restore_internal.h"
#include "dtkv/service/txn_marker.h"
#include "transport/protocol/protocol_index.h"

// The index alone may be of another group, and the time alone of a clock that is wrong.
static bool s_is_saved (const restore_t *self, const dt_node_t *marker)
{
    if (!self->reader) {
        return marker->meta.modify_time_ms < self->lost_ms;
    }
    const backup_manifest_t *manifest = backup_reader_manifest (self->reader);
    bool is_saved = false;
    for (size_t i = 0; i < manifest->groups_count; i++) {
        const uint64_t last = manifest->groups[i].index + manifest->groups[i].index_offset;
        const uint64_t index = marker->meta.modify_index;
        is_saved |= index <= last && !protocol_index_is_far (index, last);
    }
    return is_saved &&
           (manifest->started_ms == 0 || marker->meta.modify_time_ms < manifest->started_ms);
}

// A marker that has changed or gone since it was listed is left alone, as is one of another team.
static int s_void (restore_t *self, dt_bytes_t directory, const dt_list_item_t *item)
{
    restore_join (&self->path, directory, item->name);
    const dt_bytes_t path = restore_bytes (&self->path);
    dt_txn_t *txn = txn_marker_void (path, item->node.value);
    const dt_call_options_t options = self->caller->write_options (self->caller);
    dt_result_t *result = NULL;
    const int code = dt_client_transaction (self->caller->client, txn, &options, &result);
    dt_txn_destroy (&txn);
    if (code != DT_SUCCESS && code != DT_DENIED) {
        return service_fail_free (self->caller, path, code, &result);
    }
    dt_result_free (&result);
    return 0;
}

// *is_whole: the directory could be listed to its end.
static int s_void_below (restore_t *self, dt_bytes_t directory, bool *is_whole)
{
    const dt_call_options_t options = self->caller->options (self->caller, DT_RECURSIVE | DT_META);
    dt_list_t *list = client_list_open (self->caller->client, directory, 0, &options);
    dt_list_item_t item;
    int rc = 0;
    while (rc == 0 && !(rc = restore_interruption (self)) &&
           dt_list_next (list, &item) == DT_SUCCESS) {
        if (item.node.flags & DT_NODE_TEMPORARY && txn_marker_is_value (item.node.value) &&
            !s_is_saved (self, &item.node)) {
            dt_buffer_clear (&self->path);
            rc = s_void (self, directory, &item);
        }
    }
    *is_whole = dt_list_done (list);
    dt_list_close (&list);
    return rc;
}

// The manual keeps the markers of `shop` in `once` or in `once.shop`.
static int s_void_beside (restore_t *self, size_t parent_bytes, size_t name_bytes)
{
    const char *to = self->to.data;
    dt_buffer_t path = {0};
    dt_buffer_printf (&path, "%.*sonce", (int) parent_bytes, to);
    bool is_whole = false;
    int rc = s_void_below (self, restore_bytes (&path), &is_whole);
    if (rc == 0 && !is_whole) {
        dt_buffer_printf (&path, ".%.*s", (int) name_bytes, to + parent_bytes);
        rc = s_void_below (self, restore_bytes (&path), &is_whole);
    }
    dt_buffer_deinit (&path);
    return rc;
}

int restore_markers_void (restore_t *self)
{
    // A key that is created takes back a removal, unless it is a copy.
    if (self->set + self->removed + self->replaced == self->implied &&
        (self->created == 0 || restore_is_copy (self))) {
        return 0;
    }
    bool is_whole = false;
    int rc = s_void_below (self, dt_text (""), &is_whole);
    if (rc != 0 || is_whole) {
        return rc;
    }
    // The caller may not list the whole tree, or one of its groups is down.
    const char *to = self->to.data;
    for (size_t start = 0, end = 0; rc == 0 && end < self->to.bytes; end++) {
        if (end + 1 == self->to.bytes || to[end + 1] == '.') {
            rc = s_void_beside (self, start, end + 1 - start);
            start = end + 2;
        }
    }
    return rc ? rc : s_void_below (self, self->to, &is_whole);
}

int restore_markers_void_since (service_caller_t *caller, uint64_t since_ms)
{
    restore_t self = {.caller = caller, .lost_ms = since_ms};
    bool is_whole = false;
    int rc = s_void_below (&self, dt_text (""), &is_whole);
    if (rc == 0 && !is_whole) {
        service_note (caller, "not all groups can be searched for markers of `once`, so a "
                              "transaction that has lost a part may still count as done");
        rc = s_void_below (&self, dt_text (TXN_MARKERS_PATH), &is_whole);
    }
    restore_deinit (&self);
    return rc;
}
