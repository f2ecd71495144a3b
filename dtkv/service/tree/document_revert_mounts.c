// document_revert_mounts - finds out whether the subtrees that a revert cannot reach have changed.
//
// An index means nothing in another group. So the time of the index is compared with the times of
// the changes in that group, less the measured difference of their clocks. What cannot be dated counts as
// changed.

#include <inttypes.h>

#include "dtkv/client/calls/client_list.h"
#include "dtkv/client/calls/client_seek.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/dt_client_past.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/service/tree/document_clocks.h"
#include "dtkv/service/tree/document_revert_parts.h"
#include "dtkv/service/tree/document_stored.h"

// A revert leaves these alone in any group.
enum { NOT_REVERTED = DT_NODE_LOCK | DT_NODE_TEMPORARY | DT_NODE_TOPIC };

enum { SPAN_FACTOR = 8 };

static uint64_t s_most (uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

// The time of a late write below a path that is not after `index`; 0 if the history shows none.
static uint64_t s_time_below (service_caller_t *caller, const dt_call_options_t *options,
                              dt_bytes_t path, uint64_t index)
{
    uint64_t time_ms = 0;
    dt_diff_range_t range = {.from_index = index, .to_index = index};
    bool is_known = true;
    for (uint64_t span = 1; is_known && time_ms == 0 && range.from_index > 0; span *= SPAN_FACTOR) {
        range.from_index = index > span ? index - span : 0;
        dt_result_t *result = NULL;
        dt_iterator_t items;
        is_known = dt_client_diff (caller->client, path, &range, options, &result) == DT_SUCCESS &&
                   dt_result_diff (result, &items, NULL);
        for (dt_diff_item_t item; is_known && dt_diff_item_next (&items, &item);) {
            time_ms = s_most (time_ms, item.has_after ? item.after.meta.modify_time_ms : 0);
        }
        dt_result_free (&result);
    }
    return time_ms;
}

// The group is 0 if it is the client's own. False if the path cannot be read.
static bool s_find_group (service_caller_t *caller, dt_bytes_t path, uint32_t *group)
{
    const dt_call_options_t options = caller->options (caller, 0);
    dt_result_t *result = NULL;
    const bool is_known = dt_client_get (caller->client, path, &options, &result) == DT_SUCCESS;
    *group = is_known ? result->group : 0;
    dt_result_free (&result);
    return is_known;
}

// The time of an index in the group of a path, or an earlier time; 0 if none is known. The write with
// that index may lie outside the path, where the caller may have no permission.
static uint64_t s_time_of (service_caller_t *caller, dt_bytes_t path, uint64_t index,
                           uint32_t *group)
{
    if (!s_find_group (caller, path, group)) {
        return 0;
    }
    dt_call_options_t options = caller->options (caller, DT_KEYS_ONLY | DT_META);
    const uint64_t time_ms = s_time_below (caller, &options, path, index);
    options.group = *group;
    return s_most (time_ms, s_time_below (caller, &options, dt_text (""), index));
}

// Add the path of an item that was listed below `path` to an array of strings.
static void s_add_path (json_t *paths, dt_bytes_t path, dt_bytes_t name)
{
    dt_buffer_t buffer = {0};
    const dt_bytes_t whole = document_whole_path (&buffer, path, name);
    (void) json_array_append_new (paths, json_stringn_nocheck (whole.data, whole.bytes));
    dt_buffer_deinit (&buffer);
}

static dt_bytes_t s_path_at (const json_t *paths, size_t place)
{
    const json_t *path = json_array_get (paths, place);
    return dt_bytes (json_string_value (path), json_string_length (path));
}

// What one group has of a mounted subtree.
typedef struct {
    uint64_t time_ms;      // Writes from this time on are newer.
    bool has_newer;        // One of them has made a key or directory that a revert would undo.
    uint64_t older_index;  // Of the last older write that is still visible.
    uint64_t entries;      // Keys and directories, with the top one.
    uint64_t child_events; // Creations and removals in those directories.
    json_t *mounts;        // Borrowed. The paths of further mount points are added to it.
} s_scan_t;

static void s_count (s_scan_t *self, const dt_node_t *node)
{
    if (node->meta.modify_time_ms < self->time_ms) {
        self->older_index = s_most (self->older_index, node->meta.modify_index);
    } else {
        self->has_newer |= !(node->flags & NOT_REVERTED);
    }
    self->entries++;
    self->child_events += node->meta.child_version;
}

// False if the subtree cannot be read, or has something newer. Other groups in it are skipped.
static bool s_scan (s_scan_t *self, service_caller_t *caller, dt_bytes_t path)
{
    dt_call_options_t options = caller->options (caller, DT_META);
    dt_result_t *result = NULL;
    dt_node_t top;
    const bool has_top = dt_client_get (caller->client, path, &options, &result) == DT_SUCCESS &&
                         dt_result_node (result, &top);
    if (has_top) {
        s_count (self, &top);
    }
    dt_result_free (&result);
    options.flags |= DT_RECURSIVE;
    dt_list_t *list = client_list_open (caller->client, path, 0, &options);
    dt_buffer_t inner = {0}; // The last mount point.
    dt_list_item_t item;
    while (has_top && !self->has_newer && dt_list_next (list, &item) == DT_SUCCESS) {
        if (inner.bytes > 0 &&
            dtkv_path_is_below (item.name.data, item.name.bytes, inner.data, inner.bytes)) {
            continue;
        }
        s_count (self, &item.node);
        uint32_t group = 0;
        if (dt_node_group (&item.node, &group) && group != 0) {
            s_add_path (self->mounts, path, item.name);
            dt_buffer_clear (&inner);
            dt_buffer_append (&inner, item.name.data, item.name.bytes);
        }
    }
    const bool is_older = dt_list_done (list) && !self->has_newer;
    dt_buffer_deinit (&inner);
    dt_list_close (&list);
    return is_older;
}

// Find the last write by the seek's time below a path. If that has left the history, a later one
// anywhere in the path's group is as good, but the caller may have no permission to look there.
static bool s_seek_older (service_caller_t *caller, dt_bytes_t path, client_seek_t *seek)
{
    dt_call_options_t options = caller->options (caller, 0);
    const int code = client_seek (caller->client, path, seek, &options);
    dt_result_t *result = NULL;
    if (code == DT_COMPACTED &&
        dt_client_get (caller->client, path, &options, &result) == DT_SUCCESS) {
        options.group = result->group;
        seek->index = 0;
        (void) client_seek (caller->client, dt_text (""), seek, &options);
    }
    dt_result_free (&result);
    return code == DT_SUCCESS || code == DT_COMPACTED;
}

// Whether the history shows that nothing to revert was removed below a path after the scan's time.
// A diff leaves out what was created after its start, so it must start at the last older write, even
// if that write's key is gone. If the history has no such write, the scan's is as good.
static bool s_has_lost_nothing (service_caller_t *caller, dt_bytes_t path, const s_scan_t *scan)
{
    client_seek_t seek = {.time_ms = scan->time_ms - 1};
    bool is_whole = s_seek_older (caller, path, &seek);
    const dt_call_options_t options = caller->options (caller, DT_KEYS_ONLY);
    dt_diff_range_t range = {.from_index = seek.is_found ? seek.index : scan->older_index};
    dt_result_t *result = NULL;
    for (bool more = is_whole; more; more = is_whole && range.after.bytes > 0) {
        dt_result_t *previous = result;
        dt_iterator_t items;
        is_whole = dt_client_diff (caller->client, path, &range, &options, &result) == DT_SUCCESS &&
                   dt_result_diff (result, &items, &range.after);
        dt_result_free (&previous);
        for (dt_diff_item_t item; is_whole && dt_diff_item_next (&items, &item);) {
            is_whole = !item.has_before || item.before.flags & NOT_REVERTED;
        }
    }
    dt_result_free (&result);
    return is_whole;
}

// The comparison of the mounted subtrees with one index.
typedef struct {
    document_clocks_t clocks;
    uint64_t index;
    uint64_t time_ms;   // Of the index; 0 if it is not known.
    bool has_clocks;    // All clocks could be read for the present mount point.
    uint64_t behind_ms; // The clocks of the group that was looked at last may be so far behind.
} s_check_t;

// `mounts` has the path of one mount point, and gets those of the mount points behind it.
static bool s_is_unchanged (s_check_t *self, json_t *mounts)
{
    service_caller_t *caller = self->clocks.caller;
    bool is_unchanged = true;
    for (size_t i = 0; is_unchanged && i < json_array_size (mounts); i++) {
        const dt_bytes_t path = s_path_at (mounts, i);
        uint32_t group;
        if (!s_find_group (caller, path, &group)) {
            return false;
        }
        self->has_clocks &= document_clocks_behind (&self->clocks, group, &self->behind_ms);
        s_scan_t scan = {.time_ms = self->time_ms - self->behind_ms, .mounts = mounts};
        is_unchanged = self->behind_ms < self->time_ms && s_scan (&scan, caller, path);
        const bool has_never_lost = scan.child_events + 1 == scan.entries;
        is_unchanged = is_unchanged && (has_never_lost || s_has_lost_nothing (caller, path, &scan));
    }
    return is_unchanged;
}

static void s_say_left_out (const s_check_t *self, dt_bytes_t path, uint32_t group)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text,
                      "is left out, because it is in another group; revert it separately, with an "
                      "index of group %" PRIu32,
                      group);
    if (self->behind_ms > 0) {
        dt_buffer_printf (&text,
                          ". It may be unchanged, but the nodes' clocks differ by up to %.3f s; "
                          "check time synchronization",
                          (double) self->behind_ms / 1000);
    }
    dt_buffer_append (&text, "", 1);
    service_note_at (self->clocks.caller, path, (const char *) text.data);
    dt_buffer_deinit (&text);
}

// Returns whether the subtree at a mount point below `path` is unchanged.
static bool s_say_mount (s_check_t *self, dt_bytes_t path, const client_walk_t *item)
{
    service_caller_t *caller = self->clocks.caller;
    if (self->time_ms == 0) {
        self->time_ms = s_time_of (caller, path, self->index, &self->clocks.group);
    }
    self->has_clocks = true;
    self->behind_ms = 0;
    json_t *mounts = json_array ();
    s_add_path (mounts, path, item->name);
    const bool is_unchanged = item->meta.modify_index <= self->index &&
                              item->meta.modify_time_ms <= self->time_ms &&
                              s_is_unchanged (self, mounts);
    if (is_unchanged) {
        service_note_at (
            caller, s_path_at (mounts, 0),
            self->has_clocks
                ? "is in another group, and has not changed since then, by the times of its writes"
                : "is in another group, and has not changed since then, provided that "
                  "the voters which did not report their clocks had the right time");
    } else {
        s_say_left_out (self, s_path_at (mounts, 0), item->group);
    }
    json_decref (mounts);
    return is_unchanged;
}

bool document_revert_say_mounts (service_caller_t *caller, dt_bytes_t path, uint64_t index)
{
    client_walk_t walk = client_walk (caller->client, path, caller->options (caller, DT_META), 0);
    bool is_whole = true;
    s_check_t check = {.clocks.caller = caller, .index = index};
    while (client_walk_next (&walk)) {
        is_whole &= s_say_mount (&check, path, &walk);
    }
    document_clocks_deinit (&check.clocks);
    const int code = client_walk_end (&walk);
    if (code != DT_SUCCESS) {
        caller->note (caller, "could not look for mount points; other groups are left out");
        is_whole &= code == DT_DENIED;
    }
    return is_whole;
}
