// One watch covers the whole tree, and one a subtree that moves and has another nested in it. They pause, and
// resume from their cursors. Each change names the key's previous state, so a gap or a repeat shows at the next
// change of that key, or in the end.

#include "tests/sim/sim_moves_merged.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/dt_memory.h"

#define MS SIM_CLUSTER_MS

enum { PAUSES_ONE_IN = 40, PAUSE_WITHIN_MS = 1500 };

typedef struct {
    char path[SIM_MOVES_PATH_BYTES];
    uint64_t value; // If it is a number.
    uint64_t event; // The number of the event that had the change.
} s_change_t;

typedef struct {
    const char *path;
    sim_moves_streams_t streams;
    int64_t paused_until_ns; // It takes no event before.
    bool is_whole;           // No state is under way.
    dt_buffer_t copy;        // A sim_moves_known_t for each key, also after its removal.
    dt_buffer_t changes;     // An s_change_t for each one outside a state.
} s_watch_t;

struct sim_moves_merged {
    sim_moves_t *moves;
    s_watch_t watches[SIM_MOVES_MERGED_WATCHES];
    uint64_t events; // With changes, of all watches.
};

// --- events --------------------------------------------------------------------------------------

// NULL if the watch has not reported that key.
static sim_moves_known_t *s_find (const s_watch_t *watch, const char *path)
{
    sim_moves_known_t *keys = (sim_moves_known_t *) watch->copy.data;
    for (size_t i = 0; i < watch->copy.bytes / sizeof *keys; i++) {
        if (strcmp (keys[i].path, path) == 0) {
            return &keys[i];
        }
    }
    return NULL;
}

static void s_on_change (sim_moves_merged_t *self, s_watch_t *watch,
                         const dt_watch_change_t *change)
{
    s_change_t seen = {.event = self->events};
    snprintf (seen.path, sizeof seen.path, "%.*s", (int) change->path.bytes,
              (const char *) change->path.data);
    if (!s_find (watch, seen.path)) {
        sim_moves_known_t absent = {0};
        memcpy (absent.path, seen.path, sizeof absent.path);
        dt_buffer_append (&watch->copy, &absent, sizeof absent);
    }
    sim_moves_known_t *known = s_find (watch, seen.path);
    const uint64_t previous = change->has_previous ? change->previous.meta.modify_index : 0;
    if (watch->is_whole && known->modify_index != previous) {
        sim_fail (self->moves,
                  "the merged watch of '%s' has a gap or a repeat: %s had changed at %" PRIu64
                  ", not at %" PRIu64,
                  watch->path, seen.path, previous, known->modify_index);
    }
    known->modify_index = change->removed ? 0 : change->node.meta.modify_index;
    if (watch->is_whole && !change->removed && change->node.value.bytes > 0) {
        char digits[24];
        snprintf (digits, sizeof digits, "%.*s", (int) change->node.value.bytes,
                  (const char *) change->node.value.data);
        seen.value = strtoull (digits, NULL, 10);
        dt_buffer_append (&watch->changes, &seen, sizeof seen);
        self->moves->totals->merged_changes++;
    }
}

static void s_on_event (sim_moves_merged_t *self, s_watch_t *watch, dt_watch_event_t *event)
{
    if (event->kind == DT_WATCH_CHANGES || event->kind == DT_WATCH_STATE) {
        self->events++;
        for (dt_watch_change_t change; dt_watch_change_next (&event->changes, &change);) {
            // A move makes directories, and gives them new indexes, without an event.
            if (!((change.removed ? change.previous : change.node).flags & DT_NODE_DIRECTORY)) {
                s_on_change (self, watch, &change);
            }
        }
    } else if (event->kind == DT_WATCH_GAP) {
        sim_say (self->moves, "the merged watch of '%s' has missed changes, with code %d",
                 watch->path, event->code);
        self->moves->totals->merged_gaps++;
        watch->is_whole = false;
        client_watch_events_restart (&watch->streams.events);
    } else if (event->kind == DT_WATCH_STATE_BEGIN && !watch->is_whole) {
        dt_buffer_clear (&watch->copy);
    } else if (event->kind == DT_WATCH_STATE_END) {
        watch->is_whole = true;
    } else if (event->kind == DT_WATCH_ENDED || event->kind == DT_WATCH_STATE_BEGIN) {
        sim_fail (self->moves, "the merged watch of '%s' ends or begins again, with code %d",
                  watch->path, event->code);
    }
}

static void s_resume (sim_moves_merged_t *self, s_watch_t *watch)
{
    dt_buffer_t cursor = {0};
    client_merge_write_cursor (&watch->streams.events.merge, &cursor);
    if (cursor.bytes > 0) {
        dt_buffer_append (&cursor, "", 1);
        const char *text = (const char *) cursor.data;
        sim_say (self->moves, "the merged watch of '%s' resumes from %s", watch->path, text);
        sim_moves_streams_deinit (&watch->streams);
        sim_moves_streams_init (&watch->streams, self->moves, watch->path, text);
        self->moves->totals->merged_resumes++;
    }
    dt_buffer_deinit (&cursor);
}

static int64_t s_act (sim_moves_merged_t *self, s_watch_t *watch)
{
    sim_moves_t *moves = self->moves;
    const int64_t now_ns = sim_cluster_now_ns (moves->cluster);
    dt_watch_event_t event;
    while (watch->paused_until_ns <= now_ns &&
           client_watch_events_take (&watch->streams.events, &event)) {
        s_on_event (self, watch, &event);
        if (!moves->cluster->calm && sim_moves_chance (moves, PAUSES_ONE_IN)) {
            watch->paused_until_ns = sim_moves_within (moves, MS (PAUSE_WITHIN_MS));
        }
        if (!moves->cluster->calm && sim_moves_chance (moves, PAUSES_ONE_IN)) {
            s_resume (self, watch);
        }
    }
    const int64_t due_ns = sim_moves_streams_act (&watch->streams);
    return now_ns < watch->paused_until_ns && watch->paused_until_ns < due_ns
               ? watch->paused_until_ns
               : due_ns;
}

int64_t sim_moves_merged_act (sim_moves_merged_t *self)
{
    int64_t next_ns = INT64_MAX;
    for (size_t i = 0; i < SIM_MOVES_MERGED_WATCHES; i++) {
        const int64_t due_ns = s_act (self, &self->watches[i]);
        next_ns = due_ns < next_ns ? due_ns : next_ns;
    }
    return next_ns;
}

void sim_moves_merged_take (sim_moves_merged_t *self, const protocol_reply_t *reply)
{
    for (size_t i = 0; i < SIM_MOVES_MERGED_WATCHES; i++) {
        sim_moves_streams_take (&self->watches[i].streams, reply);
    }
}

// --- in the end ----------------------------------------------------------------------------------

static bool s_is_below (const char *path, const char *top)
{
    const size_t bytes = strlen (top);
    return bytes == 0 || (strncmp (path, top, bytes) == 0 && path[bytes] == '.');
}

static bool s_is_current (sim_moves_t *moves, const s_watch_t *watch, const char *path)
{
    uint32_t group = SIM_MOVES_FIRST_GROUP;
    for (size_t i = 0; i < SIM_MOVES_TREES; i++) { // A nested subtree follows its parent.
        group = s_is_below (path, moves->trees[i].path) ? moves->trees[i].home : group;
    }
    const dtkv_node_t *node =
        dtkv_tree_find (dtkv_store_tree (sim_moves_common_store (moves, group)),
                        (const uint8_t *) path, strlen (path));
    const sim_moves_known_t *known = s_find (watch, path);
    return watch->is_whole && (node ? node->modify_index : 0) == (known ? known->modify_index : 0);
}

static bool s_agrees (sim_moves_t *moves, const s_watch_t *watch, char why[SIM_WHY_BYTES])
{
    for (size_t i = 0; i < SIM_MOVES_TREES; i++) {
        char path[SIM_MOVES_PATH_BYTES];
        sim_moves_path (&moves->trees[i], "count", path);
        if (s_is_below (path, watch->path) && !s_is_current (moves, watch, path)) {
            return sim_lacks (why, "the merged watch of '%s' is behind at %s", watch->path, path);
        }
    }
    const sim_moves_known_t *keys = (const sim_moves_known_t *) watch->copy.data;
    for (size_t i = 0; i < watch->copy.bytes / sizeof *keys; i++) {
        if (!s_is_current (moves, watch, keys[i].path)) {
            return sim_lacks (why, "the merged watch of '%s' has an old %s", watch->path,
                              keys[i].path);
        }
    }
    return true;
}

bool sim_moves_merged_agrees (const sim_moves_merged_t *self, char why[SIM_WHY_BYTES])
{
    bool agrees = true;
    for (size_t i = 0; agrees && i < SIM_MOVES_MERGED_WATCHES; i++) {
        agrees = s_agrees (self->moves, &self->watches[i], why);
    }
    return agrees;
}

// 0 if the write has come with a state, or not at all.
static uint64_t s_event_of (const s_watch_t *watch, const sim_cross_written_t *written)
{
    const s_change_t *changes = (const s_change_t *) watch->changes.data;
    for (size_t i = 0; i < watch->changes.bytes / sizeof *changes; i++) {
        if (changes[i].value == written->value && strcmp (changes[i].path, written->path) == 0) {
            return changes[i].event;
        }
    }
    return 0;
}

static void s_judge (sim_moves_t *moves, const s_watch_t *watch)
{
    const sim_cross_written_t *all, *last = NULL;
    const size_t count = sim_cross_written (moves->cross, &all);
    for (size_t i = 0; i < count; i++) {
        if (!s_is_below (all[i].path, watch->path)) {
            continue;
        }
        if (last && last->transaction == all[i].transaction &&
            s_event_of (watch, last) != s_event_of (watch, &all[i])) {
            sim_fail (moves,
                      "the merged watch of '%s' has divided transaction %" PRIu32
                      ", which wrote %s and %s",
                      watch->path, last->transaction, last->path, all[i].path);
        }
        last = &all[i];
    }
}

void sim_moves_merged_judge (const sim_moves_merged_t *self)
{
    for (size_t i = 0; i < SIM_MOVES_MERGED_WATCHES; i++) {
        s_judge (self->moves, &self->watches[i]);
    }
}

// --- life ----------------------------------------------------------------------------------------

sim_moves_merged_t *sim_moves_merged_new (sim_moves_t *moves)
{
    sim_moves_merged_t *self = dt_zalloc (1, sizeof *self);
    *self = (sim_moves_merged_t){.moves = moves,
                                 .watches = {{.path = ""}, {.path = moves->trees->path}}};
    for (size_t i = 0; i < SIM_MOVES_MERGED_WATCHES; i++) {
        sim_moves_streams_init (&self->watches[i].streams, moves, self->watches[i].path, NULL);
    }
    return self;
}

void sim_moves_merged_destroy (sim_moves_merged_t **self_p)
{
    for (size_t i = 0; *self_p && i < SIM_MOVES_MERGED_WATCHES; i++) {
        s_watch_t *watch = &(*self_p)->watches[i];
        sim_moves_streams_deinit (&watch->streams);
        dt_buffer_deinit (&watch->copy);
        dt_buffer_deinit (&watch->changes);
    }
    free (*self_p);
    *self_p = NULL;
}
