#include "dtkv/core/modules/topics/dtkv_topic_export.h"

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/topics/dtkv_queue_export.h"
#include "dtkv/core/modules/topics/dtkv_topic_import.h"
#include "dtkv/core/modules/topics/dtkv_topic_move.h"
#include "raft/session/dtkv_helpers.h"

enum {
    TOPIC_WEIGHT = 2048, // A topic counts as so many bytes of a page, because it may need a read.
    STALLS_MAX = 3,
};

// The subtree's topics at one instant.
typedef struct {
    dtkv_topic_t **items; // Owned: a reference to each, in the order of paths.
    size_t count;
    size_t passed; // How many of them the round has dealt with.
} s_version_t;

struct dtkv_topic_export {
    const dtkv_topics_t *topics;
    const dt_buffer_t *top;
    s_version_t old;    // What the target had when the round began.
    s_version_t wanted; // What it has when the round is finished.

    // In the next wanted topic.
    uint64_t next; // The offset of the next message to send; 0 before the topic is begun.
    dtkv_queue_export_t queues;

    dt_buffer_t records; // Of the page.
    size_t weight;       // What the page counts beyond its bytes.
    bool has_head;       // The page has the record of the next wanted topic.

    uint64_t pages;          // Of this round.
    uint64_t round_bytes;    // Likewise, with their weight.
    uint64_t previous_bytes; // Of the round before.
    uint32_t stalls; // Long rounds since the last short one that were not clearly getting shorter.
};

dtkv_topic_export_t *dtkv_topic_export_new (const dtkv_topics_t *topics,
                                            const dtkv_sessions_t *sessions, const dt_buffer_t *top)
{
    dtkv_topic_export_t *self = dt_zalloc (1, sizeof *self);
    self->topics = topics;
    self->queues.sessions = sessions;
    self->top = top;
    return self;
}

static void s_release (s_version_t *version)
{
    for (size_t i = 0; i < version->count; i++) {
        dtkv_topic_release (&version->items[i]);
    }
    free (version->items);
}

void dtkv_topic_export_destroy (dtkv_topic_export_t **self_p)
{
    dtkv_topic_export_t *self = *self_p;
    *self_p = NULL;
    s_release (&self->old);
    s_release (&self->wanted);
    dt_buffer_deinit (&self->records);
    free (self);
}

static const dtkv_topic_t *s_next (const s_version_t *version)
{
    return version->passed < version->count ? version->items[version->passed] : NULL;
}

static bool s_is_finished (const dtkv_topic_export_t *self)
{
    return !s_next (&self->old) && !s_next (&self->wanted);
}

static void s_begin_round (dtkv_topic_export_t *self)
{
    const dtkv_topic_span_t span = dtkv_topic_move_span (self->topics, self->top);
    s_release (&self->old);
    self->old = (s_version_t){self->wanted.items, self->wanted.count, 0};
    self->wanted =
        (s_version_t){dt_zalloc (span.count + 1, sizeof (dtkv_topic_t *)), span.count, 0};
    for (size_t i = 0; i < span.count; i++) {
        self->wanted.items[i] = dtkv_topics_at (self->topics, span.first + i);
        self->wanted.items[i]->references++;
    }
    self->previous_bytes = self->round_bytes;
    self->pages = self->round_bytes = 0;
}

static void s_write_path (dtkv_topic_export_t *self, dtkv_import_kind_t kind,
                          const dtkv_topic_t *topic)
{
    msgpack_write_uint (&self->records, kind);
    msgpack_write_bin (&self->records, topic->path, (uint32_t) topic->path_bytes);
}

// Messages that the store has deleted meanwhile cannot be read, so the target skips them.
static void s_write_head (dtkv_topic_export_t *self, const dtkv_topic_t *topic)
{
    const dtkv_topic_t *live = dtkv_topics_find (self->topics, topic->path, topic->path_bytes);
    const bool has_some = live && live->file_index == topic->file_index && live->first < topic->end;
    const uint64_t first = has_some ? live->first : topic->end;
    if (self->has_head && first <= self->next) {
        return;
    }
    self->has_head = true;
    self->next = dtkv_most (self->next, first);
    s_write_path (self, DTKV_IMPORT_TOPIC, topic);
    msgpack_write_uint (&self->records, topic->id);
    msgpack_write_uint (&self->records, first);
    msgpack_write_uint (&self->records, topic->time_ms);
    for (int i = 0; i < PROTOCOL_TOPIC_SETTINGS; i++) {
        msgpack_write_uint (&self->records, topic->settings[i]);
    }
}

static void s_write_request (const dtkv_topic_t *topic, uint64_t offset, size_t bytes_max,
                             dt_buffer_t *request)
{
    msgpack_write_array (request, 7);
    msgpack_write_bin (request, topic->path, (uint32_t) topic->path_bytes);
    msgpack_write_uint (request, PROTOCOL_START_OFFSET);
    msgpack_write_uint (request, offset);
    msgpack_write_uint (request, dtkv_topic_find_file (topic, offset, 0)->end - offset);
    msgpack_write_uint (request, bytes_max);
    msgpack_write_uint (request, 0);
    msgpack_write_uint (request, topic->id);
}

void dtkv_topic_export_add_messages (dtkv_topic_export_t *self, msgpack_slice_t reply)
{
    const dtkv_topic_t *topic = s_next (&self->wanted);
    dt_assert (topic);
    dt_assert (self->has_head);
    const dtkv_topic_file_t *file = dtkv_topic_find_file (topic, self->next, 0);
    msgpack_cursor_t cursor = dtkv_cursor_of (reply.data, reply.bytes);
    (void) msgpack_cursor_array (&cursor);
    uint64_t offset = 0;
    for (int i = 0; i < 4; i++) {
        offset = msgpack_cursor_uint (&cursor);
    }
    const msgpack_slice_t items = {cursor.place, msgpack_cursor_left (&cursor)};
    dt_assert (offset == self->next);
    self->next += msgpack_cursor_array (&cursor);
    dt_assert (self->next <= file->end);
    msgpack_write_uint (&self->records, DTKV_IMPORT_MESSAGES);
    msgpack_write_uint (&self->records, offset);
    msgpack_write_bool (&self->records, offset == file->extent.id.first);
    msgpack_write_uint (&self->records, file->opened_ms);
    msgpack_write_uint (&self->records, file->last_ms);
    dt_buffer_append (&self->records, items.data, items.bytes);
}

// Continue with the next wanted topic, which was `old` or is new. False if a read is needed.
static bool s_write_topic (dtkv_topic_export_t *self, const dtkv_topic_t *old, size_t space,
                           dt_buffer_t *request)
{
    const dtkv_topic_t *topic = s_next (&self->wanted);
    dt_assert (topic);
    self->next = dtkv_most (self->next, old ? old->end : 0);
    s_write_head (self, topic);
    if (self->next < topic->end) {
        s_write_request (topic, self->next, space, request);
        return false;
    }
    if (dtkv_queue_export (&self->queues, old, topic, space, &self->records)) {
        self->queues = (dtkv_queue_export_t){.sessions = self->queues.sessions};
        self->next = 0;
        self->has_head = false;
        self->weight += TOPIC_WEIGHT;
        self->old.passed += old != NULL;
        self->wanted.passed++;
    }
    return true;
}

bool dtkv_topic_export_fill (dtkv_topic_export_t *self, size_t bytes_max, dt_buffer_t *request)
{
    dt_assert (self->topics->open.bytes == 0);
    if (s_is_finished (self)) {
        s_begin_round (self);
    }
    while (!s_is_finished (self)) {
        const dtkv_topic_t *old = s_next (&self->old);
        const dtkv_topic_t *topic = s_next (&self->wanted);
        const bool is_same = old && topic && old->file_index == topic->file_index;
        const size_t used = self->records.bytes + self->weight;
        if (old == topic) {
            self->old.passed++;
            self->wanted.passed++;
        } else if (used >= bytes_max) {
            break;
        } else if (old && !is_same &&
                   (!topic || dtkv_path_compare (old->path, old->path_bytes, topic->path,
                                                 topic->path_bytes) <= 0)) {
            s_write_path (self, DTKV_IMPORT_TOPIC_GONE, old);
            self->weight += TOPIC_WEIGHT;
            self->old.passed++;
        } else if (!s_write_topic (self, is_same ? old : NULL, bytes_max - used, request)) {
            return false;
        }
    }
    return true;
}

static bool s_is_current (const dtkv_topic_export_t *self)
{
    const dtkv_topic_span_t span = dtkv_topic_move_span (self->topics, self->top);
    bool is_equal = s_is_finished (self) && span.count == self->wanted.count;
    for (size_t i = 0; is_equal && i < span.count; i++) {
        is_equal = dtkv_topics_at (self->topics, span.first + i) == self->wanted.items[i];
    }
    return is_equal;
}

dtkv_topic_page_t dtkv_topic_export_take_page (dtkv_topic_export_t *self)
{
    const bool is_behind = self->pages++ > 0 || !s_is_finished (self);
    self->round_bytes += self->records.bytes + self->weight;
    if (!is_behind) {
        self->stalls = 0;
    } else if (s_is_finished (self)) {
        self->stalls += self->round_bytes > self->previous_bytes / 8 * 7;
    }
    const dtkv_topic_page_t page = {self->records, is_behind, self->stalls < STALLS_MAX,
                                    s_is_current (self)};
    self->records = (dt_buffer_t){0};
    self->weight = 0;
    self->has_head = false;
    return page;
}
