// Clients that watch a subtree and follow it from group to group.
//
// A watcher keeps the modify index of each key. Every event names the key's previous state, so a gap
// or a repeat shows at the next event of that key. A key that came and went unseen shows when the
// events are compared with the acknowledged writes. Nested subtrees have watchers of their own.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "tests/sim/sim_moves_internal.h"

#define MS SIM_CLUSTER_MS

enum { SILENT_MS = 2500, RETRY_WITHIN_MS = 80, AWAY_WITHIN_MS = 1500, LEAVES_ONE_IN = 100 };

// Numbers of docs/internals/PROTOCOL.md, "Watches".
enum {
    OPTION_AFTER = 3,
    OPTION_INITIAL = 4,
    OPTION_FILTERS = 5,
    OPTION_RESUMES = 7,
    OPTION_MOVES = 8
};
enum { FILTER_NO_VALUES = 4, FILTER_PREVIOUS = 8 };
enum { PUSH_CHANGES = 1, PUSH_PART = 2, PUSH_INITIAL = 3, PUSH_WHOLE = 4, PUSH_ENDED = 6 };

// --- the copy ------------------------------------------------------------------------------------

static bool s_is_at_or_below (const char *path, const char *top)
{
    size_t bytes = strlen (top);
    return strncmp (path, top, bytes) == 0 && (path[bytes] == 0 || path[bytes] == '.');
}

static bool s_concerns (const sim_moves_t *self, const sim_moves_tree_t *tree, const char *path)
{
    for (size_t i = 0; i < SIM_MOVES_TREES; i++) {
        if (self->trees[i].parent == tree && s_is_at_or_below (path, self->trees[i].path)) {
            return false;
        }
    }
    return strcmp (path, tree->path) != 0;
}

// Set the modify index of a path, and return the one before. 0 means that the path does not exist.
static uint64_t s_exchange (sim_moves_watcher_t *watcher, const char *path, uint64_t modify_index)
{
    sim_moves_known_t *known = watcher->copy;
    while (known < watcher->copy + watcher->copy_count && strcmp (known->path, path) != 0) {
        known++;
    }
    if (known == watcher->copy + watcher->copy_count) {
        dt_assert (watcher->copy_count < SIM_MOVES_COPY_MAX);
        watcher->copy_count++;
        snprintf (known->path, sizeof known->path, "%s", path);
        known->modify_index = 0;
    }
    uint64_t before = known->modify_index;
    known->modify_index = modify_index;
    if (modify_index == 0) {
        *known = watcher->copy[--watcher->copy_count];
    }
    return before;
}

static uint64_t s_last_seen (const sim_moves_watcher_t *watcher)
{
    size_t count = watcher->seen.bytes / sizeof (uint64_t);
    return count ? ((const uint64_t *) watcher->seen.data)[count - 1] : watcher->from;
}

bool sim_moves_watcher_agrees (const sim_moves_watcher_t *watcher, const dtkv_store_t *store)
{
    for (uint32_t i = 0; i < watcher->copy_count; i++) {
        const char *path = watcher->copy[i].path;
        const dtkv_node_t *node =
            dtkv_tree_find (dtkv_store_tree (store), (const uint8_t *) path, strlen (path));
        if (!node || node->modify_index != watcher->copy[i].modify_index) {
            return false;
        }
    }
    return watcher->is_whole && watcher->after >= watcher->tree->index;
}

static int s_compare (const void *one, const void *other)
{
    uint64_t left = *(const uint64_t *) one;
    uint64_t right = *(const uint64_t *) other;
    return (left > right) - (left < right);
}

void sim_moves_watcher_judge (sim_moves_t *self, const sim_moves_watcher_t *watcher)
{
    const uint64_t *changes = (const uint64_t *) watcher->tree->changes.data;
    size_t seen = watcher->seen.bytes / sizeof *changes;
    for (size_t i = 0; watcher->is_whole && i < watcher->tree->changes.bytes / sizeof *changes;
         i++) {
        bool is_due = changes[i] > watcher->from && changes[i] <= watcher->after;
        if (is_due && (seen == 0 || !bsearch (&changes[i], watcher->seen.data, seen,
                                              sizeof *changes, s_compare))) {
            sim_fail (self, "a watch of %s has skipped the write at %" PRIu64, watcher->tree->path,
                      changes[i]);
        }
    }
}

// The watcher will ask for the initial state again.
static void s_forget (sim_moves_t *self, sim_moves_watcher_t *watcher)
{
    sim_moves_watcher_judge (self, watcher);
    watcher->is_whole = watcher->is_in_entry = watcher->is_sent_on = false;
    watcher->copy_count = 0;
    dt_buffer_clear (&watcher->seen);
}

static void s_told_of_gap (sim_moves_t *self, sim_moves_watcher_t *watcher)
{
    self->totals->watches_told += watcher->is_whole;
    s_forget (self, watcher);
}

// --- requests ------------------------------------------------------------------------------------

static uint32_t s_number (const sim_moves_t *self, const sim_moves_watcher_t *watcher)
{
    return SIM_MOVES_FIRST_WATCHER + (uint32_t) (watcher - self->watchers);
}

// Acknowledge the pushes so far, or end the stream.
static void s_tell_stream (sim_moves_t *self, const sim_moves_watcher_t *watcher,
                           uint32_t operation)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, watcher->stream_id);
    if (operation == PROTOCOL_WATCH_ACK) {
        msgpack_write_uint (&body, watcher->seq);
    } else {
        msgpack_write_nil (&body);
    }
    sim_moves_send (self, SIM_MOVES_NOBODY, watcher->node,
                    (protocol_request_t){.operation = operation,
                                         .group = watcher->group,
                                         .read_mode = PROTOCOL_READ_STALE,
                                         .body = {body.data, body.bytes}});
    dt_buffer_deinit (&body);
}

// Leave the stream, and open the next one in `group`. 0 stands for the starting group.
static void s_leave (sim_moves_t *self, sim_moves_watcher_t *watcher, uint32_t group)
{
    if (watcher->stream_id != 0) {
        s_tell_stream (self, watcher, PROTOCOL_WATCH_REMOVE);
    }
    if (!watcher->is_whole || watcher->is_in_entry) {
        s_forget (self, watcher);
    }
    watcher->open_id = watcher->add_id = watcher->stream_id = watcher->seq = 0;
    watcher->group = group ? group : SIM_MOVES_FIRST_GROUP;
    bool is_slow = !self->cluster->calm && sim_moves_chance (self, 8);
    watcher->next_ns = sim_moves_within (self, MS (is_slow ? AWAY_WITHIN_MS : RETRY_WITHIN_MS));
}

void sim_moves_watcher_act (sim_moves_t *self, sim_moves_watcher_t *watcher)
{
    if (watcher->open_id != 0) {
        s_leave (self, watcher, watcher->group);
        return;
    }
    watcher->node = sim_moves_any_host (self, watcher->group);
    watcher->open_id = sim_moves_send (
        self, s_number (self, watcher), watcher->node,
        (protocol_request_t){.operation = PROTOCOL_WATCH_OPEN, .group = watcher->group});
    bool is_up = sim_cluster_node_up (&self->cluster->nodes[watcher->node - 1]);
    watcher->next_ns = sim_cluster_now_ns (self->cluster) + MS (is_up ? SILENT_MS : 1);
}

static bool s_has_nested_tree (const sim_moves_t *self, const sim_moves_tree_t *tree)
{
    for (size_t i = 0; i < SIM_MOVES_TREES; i++) {
        if (self->trees[i].parent == tree) {
            return true;
        }
    }
    return false;
}

static void s_add (sim_moves_t *self, sim_moves_watcher_t *watcher)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, watcher->stream_id);
    msgpack_write_array (&body, 1);
    msgpack_write_array (&body, 3);
    msgpack_write_uint (&body, 1);
    msgpack_write_text (&body, watcher->tree->path);
    msgpack_write_map (&body, watcher->is_whole ? 4 : 3);
    msgpack_write_uint (&body, OPTION_MOVES); // Without it, no watch may be above a mount point.
    msgpack_write_bool (&body, s_has_nested_tree (self, watcher->tree));
    msgpack_write_uint (&body, OPTION_FILTERS);
    msgpack_write_uint (&body, FILTER_NO_VALUES | FILTER_PREVIOUS);
    if (watcher->is_whole) {
        msgpack_write_uint (&body, OPTION_AFTER);
        msgpack_write_uint (&body, watcher->after);
    }
    msgpack_write_uint (&body, watcher->is_whole ? OPTION_RESUMES : OPTION_INITIAL);
    msgpack_write_bool (&body, !watcher->is_whole || watcher->group == watcher->resume_group);
    watcher->add_id = sim_moves_send (self, s_number (self, watcher), watcher->node,
                                      (protocol_request_t){.operation = PROTOCOL_WATCH_ADD,
                                                           .group = watcher->group,
                                                           .body = {body.data, body.bytes}});
    dt_buffer_deinit (&body);
}

// --- replies -------------------------------------------------------------------------------------

static void s_on_added (sim_moves_t *self, sim_moves_watcher_t *watcher, msgpack_cursor_t *cursor)
{
    watcher->add_id = 0;
    msgpack_cursor_array (cursor);
    msgpack_cursor_array (cursor);
    msgpack_cursor_uint (cursor);
    uint64_t code = msgpack_cursor_uint (cursor);
    if (code == DTKV_SUCCESS) {
        self->totals->watches_continued += watcher->is_sent_on;
        watcher->is_sent_on = false;
        watcher->resume_group = watcher->group;
    } else if (code == DTKV_MOVED) {
        if (!watcher->is_sent_on) {
            s_told_of_gap (self, watcher);
        }
        msgpack_cursor_uint (cursor);
        s_leave (self, watcher, sim_wire_read_moved (cursor, self->cluster->groups_count).group);
    } else if (code == DTKV_COMPACTED) {
        s_told_of_gap (self, watcher);
        s_leave (self, watcher, watcher->group);
    } else {
        msgpack_cursor_fail (cursor);
    }
}

static void s_on_ended (sim_moves_t *self, sim_moves_watcher_t *watcher, msgpack_cursor_t *cursor)
{
    uint32_t words = msgpack_cursor_array (cursor);
    msgpack_cursor_uint (cursor);
    uint64_t code = msgpack_cursor_uint (cursor);
    uint64_t resume_index = msgpack_cursor_uint (cursor);
    uint32_t group = code == DTKV_MOVED
                         ? sim_wire_read_moved (cursor, self->cluster->groups_count).group
                         : watcher->group;
    if (words > 5 && msgpack_cursor_uint (cursor) == 1 && watcher->is_whole) {
        watcher->is_sent_on = true;
        watcher->after = resume_index;
        // The old group would send the watch away again, even if the subtree has returned to it.
        watcher->resume_group = group;
    } else {
        s_told_of_gap (self, watcher);
    }
    sim_say (self, "watcher %u of %s: group %u ends with code %u at %" PRIu64 ", %s group %u",
             s_number (self, watcher), watcher->tree->path, watcher->group, (unsigned) code,
             resume_index, watcher->is_sent_on ? "continue in" : "start again in", group);
    s_leave (self, watcher, group);
}

static uint64_t s_read_modify_index (msgpack_cursor_t *cursor)
{
    if (msgpack_cursor_take_nil (cursor)) {
        return 0;
    }
    msgpack_slice_t image = msgpack_cursor_object (cursor, MSGPACK_DEPTH_MAX);
    return cursor->rc == 0 ? dtkv_image_modify_index (image.data, image.bytes) : 0;
}

static void s_on_event (sim_moves_t *self, sim_moves_watcher_t *watcher, msgpack_cursor_t *cursor)
{
    uint32_t words = msgpack_cursor_array (cursor);
    msgpack_cursor_uint (cursor);
    uint64_t index = msgpack_cursor_uint (cursor);
    msgpack_cursor_uint (cursor);
    msgpack_slice_t name = msgpack_cursor_bytes (cursor);
    uint64_t now = words > 4 ? s_read_modify_index (cursor) : 0;
    uint64_t previous = words > 5 ? s_read_modify_index (cursor) : 0;
    char path[SIM_MOVES_PATH_BYTES];
    snprintf (path, sizeof path, "%.*s", (int) name.bytes,
              name.data ? (const char *) name.data : "");
    if (cursor->rc != 0 || !s_concerns (self, watcher->tree, path)) {
        return;
    }
    uint64_t known = s_exchange (watcher, path, now);
    if (!watcher->is_whole) {
        return;
    }
    if (known != previous || index < s_last_seen (watcher) || index <= watcher->after) {
        sim_fail (self,
                  "a watch has a gap or a repeat: after %" PRIu64 ", group %u says that %s "
                  "changed at %" PRIu64 " and before at %" PRIu64 ", not %" PRIu64,
                  watcher->after, watcher->group, path, index, previous, known);
    }
    dt_buffer_append (&watcher->seen, &index, sizeof index);
    self->totals->events++;
}

static void s_on_push (sim_moves_t *self, sim_moves_watcher_t *watcher, uint64_t kind,
                       uint64_t index, msgpack_cursor_t *cursor)
{
    uint32_t items = msgpack_cursor_array (cursor);
    if (kind == PUSH_ENDED) {
        s_on_ended (self, watcher, cursor);
        return;
    }
    for (uint32_t i = 0; i < items && kind <= PUSH_INITIAL; i++) {
        s_on_event (self, watcher, cursor);
    }
    if (kind == PUSH_WHOLE) {
        msgpack_cursor_array (cursor);
        msgpack_cursor_uint (cursor);
        watcher->from = watcher->after = msgpack_cursor_uint (cursor);
        watcher->is_whole = true;
    } else if (watcher->add_id == 0 && index > watcher->after) {
        watcher->after = index;
    }
    watcher->is_in_entry = kind == PUSH_PART || (watcher->is_in_entry && kind != PUSH_CHANGES);
    s_tell_stream (self, watcher, PROTOCOL_WATCH_ACK);
    if (!self->cluster->calm && sim_moves_chance (self, LEAVES_ONE_IN)) {
        s_leave (self, watcher, watcher->group);
    }
}

static void s_on_stream (sim_moves_t *self, sim_moves_watcher_t *watcher, uint64_t index,
                         msgpack_cursor_t *cursor)
{
    watcher->next_ns = sim_cluster_now_ns (self->cluster) + MS (SILENT_MS);
    msgpack_cursor_array (cursor);
    uint64_t kind = msgpack_cursor_uint (cursor);
    uint64_t number = msgpack_cursor_uint (cursor);
    if (kind == 0) {
        watcher->stream_id = number;
        s_add (self, watcher);
    } else if (number == ++watcher->seq) {
        s_on_push (self, watcher, kind, index, cursor);
    } else {
        s_leave (self, watcher, watcher->group);
    }
}

void sim_moves_watcher_take (sim_moves_t *self, sim_moves_watcher_t *watcher,
                             const protocol_reply_t *reply)
{
    if (reply->id != watcher->open_id && reply->id != watcher->add_id) {
        return;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, reply->body.data, reply->body.bytes);
    if (reply->code == DTKV_CLIENT_REQ_ERROR) {
        msgpack_cursor_fail (&cursor);
    } else if (reply->code != DTKV_SUCCESS) {
        s_leave (self, watcher, watcher->group);
    } else if (reply->id == watcher->add_id) {
        s_on_added (self, watcher, &cursor);
    } else {
        s_on_stream (self, watcher, reply->index, &cursor);
    }
    if (cursor.rc != 0) {
        sim_fail (self, "a watcher of %s gets a reply with code %u that it cannot use",
                  watcher->tree->path, reply->code);
    }
}
