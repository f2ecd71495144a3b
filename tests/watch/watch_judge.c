#include "tests/watch/watch_judge.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/watch/dtkv_watch.h"
#include "transport/protocol/msgpack_cursor.h"

enum {
    WATCHES_MAX = 16,
    NO_PUTS = 1, // filters
    NO_REMOVES = 2,
    NO_VALUES = 4,
    PREVIOUS = 8,
};

typedef struct {
    watch_wanted_t wanted;
    watch_standing_t standing;
    size_t next;         // live: changes before it were told, or are not for it
    size_t told;         // position + 1 of the change told last; 0: none
    uint64_t told_index; // its entry
    uint64_t resume;     // where to go on, if it ended
    bool resumed;        // it goes on where an older stream was
    size_t *known; // initial: position + 1 of the change that made each path what it was said to be
    uint32_t known_count; // paths `known` has room for
    bool knows_root;      // which no change made
} s_watch_t;

struct watch_judge {
    const watch_truth_t *truth;
    s_watch_t watches[WATCHES_MAX];
    uint64_t seq;
    uint64_t bookmark;
    uint64_t applied; // of the node, as the push says
    uint64_t told;
    uint64_t last_index; // entry of the change told last, to any watch
    uint64_t more_of;    // the last push ended in the middle of this entry; 0: it did not
    bool pieces;         // the watch that was added last has that option
    char failure[300];
};

static void s_fail (watch_judge_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

static void s_fail (watch_judge_t *self, const char *format, ...)
{
    if (self->failure[0]) {
        return;
    }
    va_list list;
    va_start (list, format);
    vsnprintf (self->failure, sizeof self->failure, format, list);
    va_end (list);
}

static void s_fail_of (watch_judge_t *self, const s_watch_t *watch, const char *rule,
                       const char *what, uint64_t index)
{
    s_fail (self, "%s: watch %u of '%s': %s, entry %" PRIu64, rule, watch->wanted.id,
            watch->wanted.path, what, index);
}

static s_watch_t *s_find (const watch_judge_t *self, uint32_t id)
{
    for (int i = 0; i < WATCHES_MAX; i++) {
        const s_watch_t *watch = &self->watches[i];
        if (watch->standing != WATCH_UNKNOWN && watch->wanted.id == id) {
            return (s_watch_t *) watch;
        }
    }
    return NULL;
}

// --- what is for whom ----------------------------------------------------------------------------

static bool s_covers (const watch_wanted_t *wanted, const uint8_t *path, size_t bytes)
{
    size_t top = strlen (wanted->path);
    if (bytes < top || memcmp (path, wanted->path, top) != 0) {
        return false;
    }
    if (bytes == top) {
        return true;
    }
    if (top && path[top] != '.') {
        return false;
    }
    unsigned levels = 1;
    for (size_t i = top ? top + 1 : 0; i < bytes; i++) {
        levels += path[i] == '.';
    }
    return wanted->depth == 2 || levels <= wanted->depth;
}

static bool s_covers_path (const watch_judge_t *self, const s_watch_t *watch, uint32_t number)
{
    const watch_path_t *path = &self->truth->paths[number];
    return s_covers (&watch->wanted, self->truth->bytes.data + path->place, path->length);
}

static bool s_is_for (const watch_judge_t *self, const s_watch_t *watch,
                      const watch_change_t *change)
{
    uint32_t unwanted = change->kind == DTKV_EVENT_PUT ? NO_PUTS : NO_REMOVES;
    return !(watch->wanted.filters & unwanted) && s_covers_path (self, watch, change->path);
}

// It may be left out: the node that sent the push knew a newer change.
static bool s_is_outdated (const watch_judge_t *self, const s_watch_t *watch,
                           const watch_change_t *change)
{
    return watch->wanted.latest && change->newer != WATCH_NOWHERE &&
           self->truth->changes[change->newer].index <= self->applied;
}

// The rules about which changes come, of a watch that was told some already, or of one that was
// not.
static const char *s_rule (const s_watch_t *watch, const char *rule)
{
    return watch->resumed ? "resumable" : rule;
}

// Changes up to an entry are over for a watch: none that is owed is left.
static void s_expect_told (watch_judge_t *self, s_watch_t *watch, uint64_t index, const char *rule)
{
    const watch_truth_t *truth = self->truth;
    for (; watch->next < truth->count && truth->changes[watch->next].index <= index;
         watch->next++) {
        const watch_change_t *change = &truth->changes[watch->next];
        if (s_is_for (self, watch, change) && !s_is_outdated (self, watch, change)) {
            s_fail_of (self, watch, s_rule (watch, rule), "a change was left out", change->index);
        }
    }
}

// --- nodes as they are shown ---------------------------------------------------------------------

typedef struct {
    bool there;
    msgpack_slice_t flags, value, meta;
    uint64_t create_index, modify_index, version;
} s_node_t;

static void s_read_node (s_node_t *node, const uint8_t *data, size_t bytes)
{
    *node = (s_node_t){0};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    if (bytes == 0 || msgpack_cursor_take_nil (&cursor)) {
        return;
    }
    node->there = msgpack_cursor_array (&cursor) == 3;
    node->flags = msgpack_cursor_object (&cursor, 0);
    node->value = msgpack_cursor_object (&cursor, 0);
    node->meta = msgpack_cursor_object (&cursor, 1);
    node->there = node->there && msgpack_cursor_finished (&cursor);
    msgpack_cursor_init (&cursor, node->meta.data, node->meta.bytes);
    msgpack_cursor_array (&cursor);
    node->create_index = msgpack_cursor_uint (&cursor);
    node->modify_index = msgpack_cursor_uint (&cursor);
    node->version = msgpack_cursor_uint (&cursor);
}

static bool s_equal (msgpack_slice_t one, msgpack_slice_t other)
{
    return one.bytes == other.bytes &&
           (!one.bytes || memcmp (one.data, other.data, one.bytes) == 0);
}

static bool s_value_is_right (const watch_wanted_t *wanted, const s_node_t *told,
                              const s_node_t *real)
{
    static const uint8_t nil = 0xc0;
    return s_equal (told->value,
                    wanted->filters & NO_VALUES ? (msgpack_slice_t){&nil, 1} : real->value);
}

static bool s_same_node (const watch_wanted_t *wanted, const s_node_t *told, const s_node_t *real)
{
    return told->there == real->there && (!told->there || (s_value_is_right (wanted, told, real) &&
                                                           s_equal (told->flags, real->flags) &&
                                                           s_equal (told->meta, real->meta)));
}

// --- changes -------------------------------------------------------------------------------------

typedef struct {
    uint64_t index;
    uint64_t kind;
    msgpack_slice_t path;
    s_node_t node, previous;
    bool has_previous;
} s_item_t;

static bool s_read_item (msgpack_cursor_t *cursor, uint32_t elements, s_item_t *item)
{
    *item = (s_item_t){.index = msgpack_cursor_uint (cursor)};
    item->kind = msgpack_cursor_uint (cursor);
    item->path = msgpack_cursor_bytes (cursor);
    if (elements > 4) {
        msgpack_slice_t node = msgpack_cursor_object (cursor, 2);
        s_read_node (&item->node, node.data, node.bytes);
    }
    if (elements > 5) {
        msgpack_slice_t previous = msgpack_cursor_object (cursor, 2);
        s_read_node (&item->previous, previous.data, previous.bytes);
        item->has_previous = true;
    }
    return msgpack_cursor_finished (cursor) && elements <= 6;
}

static void s_compare_nodes (watch_judge_t *self, const s_watch_t *watch, const s_item_t *item,
                             const watch_change_t *change)
{
    const watch_wanted_t *wanted = &watch->wanted;
    s_node_t now, before;
    s_read_node (&now, watch_truth_now (self->truth, change), change->after_bytes);
    s_read_node (&before, watch_truth_before (self->truth, change), change->before_bytes);
    // A node that was moved here keeps its version, so that it may be new with a higher one.
    if (item->node.there && item->node.version == 1 && before.there) {
        s_fail_of (self, watch, "creation", "a node that was there is told as new", item->index);
    }
    if (!s_same_node (wanted, &item->node, &now)) {
        s_fail_of (self, watch, "filter", "the node is not what it was", item->index);
    }
    if (item->has_previous != !!(wanted->filters & PREVIOUS) ||
        (item->has_previous && !s_same_node (wanted, &item->previous, &before))) {
        s_fail_of (self, watch, "previous", "the node before is not what it was", item->index);
    }
}

// The change an item speaks of, from a position on; WATCH_NOWHERE: there is none.
static size_t s_locate (const watch_judge_t *self, const s_item_t *item, size_t from)
{
    const watch_truth_t *truth = self->truth;
    uint32_t path = watch_truth_path (truth, item->path.data, item->path.bytes);
    for (size_t at = from; at < truth->count && truth->changes[at].index <= item->index; at++) {
        const watch_change_t *change = &truth->changes[at];
        if (change->index == item->index && change->path == path && change->kind == item->kind) {
            return at;
        }
    }
    return WATCH_NOWHERE;
}

// Why an item is not the next one.
static void s_blame (watch_judge_t *self, const s_watch_t *watch, const s_item_t *item)
{
    size_t at = s_locate (self, item, 0);
    if (at == WATCH_NOWHERE) {
        s_fail_of (self, watch, "filter", "a change that never happened", item->index);
    } else if (at + 1 == watch->told) {
        s_fail_of (self, watch, "unique", "a change came twice", item->index);
    } else {
        s_fail_of (self, watch, s_rule (watch, "ordered"), "a change came late, or twice",
                   item->index);
    }
}

static void s_on_change (watch_judge_t *self, s_watch_t *watch, const s_item_t *item)
{
    const watch_truth_t *truth = self->truth;
    bool live = watch->standing == WATCH_LIVE;
    size_t from = live ? watch->next : watch->told;
    size_t at = s_locate (self, item, from);
    if (at == WATCH_NOWHERE) {
        s_blame (self, watch, item);
        return;
    }
    for (; live && watch->next < at; watch->next++) {
        const watch_change_t *skipped = &truth->changes[watch->next];
        if (s_is_for (self, watch, skipped) && !s_is_outdated (self, watch, skipped)) {
            s_fail_of (self, watch, s_rule (watch, "reliable"), "a change was left out",
                       skipped->index);
        }
    }
    const watch_change_t *change = &truth->changes[at];
    if (!s_is_for (self, watch, change)) {
        s_fail_of (self, watch, "filter", "a change nobody asked for", item->index);
    }
    s_compare_nodes (self, watch, item, change);
    watch->next = at + 1;
    watch->told = at + 1;
    watch->told_index = item->index;
    watch->resumed = false;
    self->last_index = item->index;
    self->told++;
    if (!live) {
        watch->known[change->path] = at + 1;
    }
}

// --- initial state -------------------------------------------------------------------------------

static void s_begin_initial (s_watch_t *watch)
{
    watch->standing = WATCH_INITIAL;
    watch->told = 0;
    watch->told_index = 0;
    watch->knows_root = false;
    watch->resumed = false;
    for (size_t i = 0; i < watch->known_count; i++) {
        watch->known[i] = (typeof (*watch->known)){0};
    }
}

static void s_make_room (const watch_judge_t *self, s_watch_t *watch)
{
    uint32_t count = self->truth->paths_count;
    if (count > watch->known_count) {
        watch->known = dt_realloc (watch->known, count * sizeof *watch->known);
        memset (watch->known + watch->known_count, 0,
                (count - watch->known_count) * sizeof *watch->known);
        watch->known_count = count;
    }
}

static void s_on_state (watch_judge_t *self, s_watch_t *watch, const s_item_t *item)
{
    const watch_truth_t *truth = self->truth;
    if (!s_covers (&watch->wanted, item->path.data, item->path.bytes)) {
        s_fail_of (self, watch, "filter", "a node nobody asked for", item->index);
        return;
    }
    if (item->path.bytes == 0) {
        watch->knows_root = true;
        return;
    }
    uint32_t path = watch_truth_path (truth, item->path.data, item->path.bytes);
    size_t at = path == UINT32_MAX ? WATCH_NOWHERE : watch_truth_at (truth, path, item->index);
    if (at == WATCH_NOWHERE || truth->changes[at].kind != DTKV_EVENT_PUT) {
        s_fail_of (self, watch, "reliable", "state shows a node that was not there", item->index);
        return;
    }
    const watch_change_t *change = &truth->changes[at];
    s_node_t real;
    s_read_node (&real, watch_truth_now (truth, change), change->after_bytes);
    // A directory's child-version and a time to live move on without a change.
    if (!s_value_is_right (&watch->wanted, &item->node, &real) ||
        item->node.create_index != real.create_index ||
        item->node.modify_index != real.modify_index || item->node.version != real.version) {
        s_fail_of (self, watch, "reliable", "state shows a node as it was not", item->index);
    }
    if (watch->known[path]) {
        s_fail_of (self, watch, "unique", "state shows a node twice", item->index);
    }
    watch->known[path] = at + 1;
    self->told++;
}

// What was put together from pages and changes is the state at an index.
static void s_end_initial (watch_judge_t *self, s_watch_t *watch, uint64_t index)
{
    const watch_truth_t *truth = self->truth;
    bool all = !(watch->wanted.filters & (NO_PUTS | NO_REMOVES));
    for (uint32_t path = 0; all && path < truth->paths_count; path++) {
        if (!s_covers_path (self, watch, path)) {
            continue;
        }
        size_t at = watch_truth_at (truth, path, index);
        bool there = at != WATCH_NOWHERE && truth->changes[at].kind == DTKV_EVENT_PUT;
        if (watch->known[path] ? watch->known[path] != at + 1 : there) {
            s_fail_of (self, watch, "reliable", "state has a gap", index);
        }
    }
    if (!watch->wanted.path[0] && !watch->knows_root) {
        s_fail_of (self, watch, "reliable", "state lacks the root", index);
    }
    watch->standing = WATCH_LIVE;
    watch->next = watch_truth_after (truth, index);
}

// --- pushes --------------------------------------------------------------------------------------

// An entry that came in part is to come again, whole.
static uint64_t s_told_whole (const watch_judge_t *self, const s_watch_t *watch)
{
    return watch->told_index - (self->more_of && self->more_of == watch->told_index);
}

static void s_on_notice (watch_judge_t *self, s_watch_t *watch, dtkv_push_t kind, uint64_t number,
                         uint64_t resume)
{
    if (kind == DTKV_PUSH_ENDED) {
        if (watch->standing == WATCH_LIVE) {
            s_expect_told (self, watch, resume, "reliable");
        }
        watch->standing = WATCH_ENDED;
        const uint64_t whole = s_told_whole (self, watch);
        watch->resume = resume > whole ? resume : whole;
        if (number != DTKV_LAGGED) {
            s_fail_of (self, watch, "reliable", "it ended without reason", resume);
        }
    } else if (kind == DTKV_PUSH_RESYNC) {
        if (watch->standing == WATCH_LIVE && !watch->wanted.falls_back) {
            s_fail_of (self, watch, "reliable", "it began anew without being asked to", number);
        }
        s_begin_initial (watch);
    } else if (watch->standing != WATCH_INITIAL) {
        s_fail_of (self, watch, "unique", "state that was complete ends again", number);
    } else {
        s_end_initial (self, watch, number);
    }
}

static void s_on_item (watch_judge_t *self, dtkv_push_t kind, msgpack_slice_t slice)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, slice.data, slice.bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    uint32_t id = (uint32_t) msgpack_cursor_uint (&cursor);
    s_watch_t *watch = s_find (self, id);
    if (!watch) {
        // Notices of a watch may cross its removal.
        if (kind != DTKV_PUSH_ENDED && kind != DTKV_PUSH_RESYNC) {
            s_fail (self, "filter: a push for watch %u, which is not there", id);
        }
        return;
    }
    s_make_room (self, watch);
    if (kind == DTKV_PUSH_ENDED || kind == DTKV_PUSH_RESYNC || kind == DTKV_PUSH_INITIAL_END) {
        uint64_t number = msgpack_cursor_uint (&cursor);
        s_on_notice (self, watch, kind, number, elements > 2 ? msgpack_cursor_uint (&cursor) : 0);
        return;
    }
    s_item_t item;
    if (!s_read_item (&cursor, elements, &item) || watch->standing == WATCH_ENDED ||
        item.index > self->truth->applied) {
        s_fail_of (self, watch, "filter", "a malformed item, or one it may not get", item.index);
    } else if (kind == DTKV_PUSH_INITIAL && watch->standing == WATCH_INITIAL) {
        s_on_state (self, watch, &item);
    } else if (kind == DTKV_PUSH_INITIAL) {
        s_fail_of (self, watch, "unique", "state comes again", item.index);
    } else {
        s_on_change (self, watch, &item);
    }
}

// An entry that was told in part was told whole, unless more is said to follow.
static void s_check_whole (watch_judge_t *self)
{
    for (int i = 0; i < WATCHES_MAX && !self->more_of; i++) {
        s_watch_t *watch = &self->watches[i];
        if (watch->standing == WATCH_LIVE && watch->told) {
            s_expect_told (self, watch, watch->told_index, "atomic");
        }
    }
}

static void s_check_bookmark (watch_judge_t *self, uint64_t index)
{
    self->bookmark = index;
    if (index > self->applied || self->applied > self->truth->applied) {
        s_fail (self,
                "bookmarkable: entry %" PRIu64 " is said to be sent, of %" PRIu64 " applied ones",
                index, self->applied);
    }
    for (int i = 0; i < WATCHES_MAX; i++) {
        s_watch_t *watch = &self->watches[i];
        if (watch->standing == WATCH_LIVE) {
            s_expect_told (self, watch, index, "bookmarkable");
        }
    }
}

bool watch_judge_push (watch_judge_t *self, uint64_t index, const uint8_t *body, size_t bytes)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body, bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    dtkv_push_t kind = (dtkv_push_t) msgpack_cursor_uint (&cursor);
    uint64_t seq = msgpack_cursor_uint (&cursor);
    uint32_t count = msgpack_cursor_array (&cursor);
    msgpack_cursor_t items = cursor;
    for (uint32_t i = 0; i < count; i++) {
        msgpack_cursor_skip (&cursor, 4);
    }
    self->applied = msgpack_cursor_uint (&cursor);
    if (elements != 4 || !msgpack_cursor_finished (&cursor)) {
        s_fail (self, "a push is malformed");
        return false;
    }
    if (seq != self->seq + 1) {
        return false;
    }
    self->seq = seq;
    const bool gives_up = self->pieces && (kind == DTKV_PUSH_ENDED || kind == DTKV_PUSH_RESYNC);
    if (self->more_of && !gives_up && kind != DTKV_PUSH_EVENTS && kind != DTKV_PUSH_EVENTS_MORE) {
        s_fail (self, "atomic: a push of kind %d in the middle of an entry", (int) kind);
    }
    for (uint32_t i = 0; i < count; i++) {
        s_on_item (self, kind, msgpack_cursor_object (&items, 4));
    }
    self->more_of = kind == DTKV_PUSH_EVENTS_MORE ? self->last_index : 0;
    s_check_whole (self);
    s_check_bookmark (self, index);
    return true;
}

// --- the client's side ---------------------------------------------------------------------------

void watch_judge_opened (watch_judge_t *self)
{
    self->seq = 0;
    self->more_of = 0;
    self->bookmark = 0;
    for (int i = 0; i < WATCHES_MAX; i++) {
        self->watches[i].standing = WATCH_UNKNOWN;
    }
}

void watch_judge_added (watch_judge_t *self, const watch_wanted_t *wanted, uint64_t after)
{
    s_watch_t *watch = s_find (self, wanted->id);
    for (int i = 0; !watch; i++) {
        dt_assert (i < WATCHES_MAX);
        watch = self->watches[i].standing == WATCH_UNKNOWN ? &self->watches[i] : NULL;
    }
    watch->wanted = *wanted;
    self->pieces = wanted->pieces;
    s_make_room (self, watch);
    s_begin_initial (watch);
    if (!wanted->initial) {
        watch->standing = WATCH_LIVE;
        watch->next = watch_truth_after (self->truth, after);
        watch->told_index = after;
        watch->resumed = true;
    }
}

void watch_judge_removed (watch_judge_t *self, uint32_t id)
{
    s_watch_t *watch = s_find (self, id);
    if (watch) {
        watch->standing = WATCH_UNKNOWN;
        self->more_of = watch->wanted.pieces ? 0 : self->more_of;
    }
}

watch_standing_t watch_judge_standing (const watch_judge_t *self, uint32_t id)
{
    const s_watch_t *watch = s_find (self, id);
    return watch ? watch->standing : WATCH_UNKNOWN;
}

uint64_t watch_judge_resume (const watch_judge_t *self, uint32_t id)
{
    const s_watch_t *watch = s_find (self, id);
    dt_assert (watch);
    if (watch->standing == WATCH_ENDED) {
        return watch->resume;
    }
    uint64_t whole = s_told_whole (self, watch);
    return self->bookmark > whole ? self->bookmark : whole;
}

uint64_t watch_judge_bookmark (const watch_judge_t *self)
{
    return self->bookmark;
}

uint64_t watch_judge_told (const watch_judge_t *self)
{
    return self->told;
}

const char *watch_judge_failure (const watch_judge_t *self)
{
    return self->failure[0] ? self->failure : NULL;
}

watch_judge_t *watch_judge_new (const watch_truth_t *truth)
{
    watch_judge_t *self = dt_zalloc (1, sizeof *self);
    self->truth = truth;
    return self;
}

void watch_judge_destroy (watch_judge_t **self_p)
{
    watch_judge_t *self = *self_p;
    *self_p = NULL;
    for (int i = 0; self && i < WATCHES_MAX; i++) {
        free (self->watches[i].known);
    }
    free (self);
}
