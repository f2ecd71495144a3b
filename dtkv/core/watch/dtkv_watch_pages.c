// Initial state: asking the store for pages, and sending them.
//
// A page shows the state at the index of the block that brings it. It is right for a watch only if the
// stream has been sent exactly the events up to that index. The watches therefore take no further block
// until each page has had its chance. What a window does not allow then is dropped and asked for again.
//
// One query is under way at a time, which bounds the memory for pages and the store's work for them.

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/watch/dtkv_watch_private.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    PUSH_ITEMS = 256,         // Of one push of initial state.
    STREAM_PAGES_MAX = 64,    // Of one stream in one query.
    QUERY_BYTES = 128 * 1024, // A query is closed once its paths are longer.
    BACKLOG_CALLS = 8,        // After this many calls, an answer no longer waits for unsent events.
    IMAGE_DEPTH = 3,          // Of the arrays in an image.
};

// --- asking --------------------------------------------------------------------------------------

static msgpack_slice_t s_copy (uint8_t **place, const uint8_t *data, size_t bytes)
{
    const msgpack_slice_t copy = {*place, bytes};
    if (bytes > 0) {
        memcpy (*place, data, bytes);
    }
    *place += bytes;
    return copy;
}

// Returns the bytes that were copied.
static size_t s_ask (dtkv_watch_page_t *page, watch_t *watch)
{
    const watch_stream_t *stream = watch->stream;
    const watch_place_t *place = watch->place;
    const dt_buffer_t *cursor = &watch->paging->cursor;
    const watch_part_t *part = stream->parts ? &stream->parts->items[stream->parts->paged] : NULL;
    const bool is_top = !part || part->is_top;
    const bool is_ranged = is_top && place->range;
    const msgpack_slice_t path =
        part ? part->path : (msgpack_slice_t){place->path, place->path_bytes};
    const dtkv_range_t range = is_ranged ? place->range->names : (dtkv_range_t){0};
    const size_t bytes = path.bytes + cursor->bytes + range.from.bytes + range.to.bytes;
    *page = (dtkv_watch_page_t){
        .stream = stream->id,
        .watch = watch->id,
        .depth = is_top || watch->depth == 2 ? watch->depth : 0,
        .has_values = !(watch->filters & WATCH_FILTER_NO_VALUES),
        .is_ranged = is_ranged,
        .has_begun = part ? !stream->parts->is_page_new : watch->paging->begun,
        .room_bytes = stream->window_bytes - (stream->sent_bytes - stream->acked_bytes),
        .range.to_end = range.to_end,
        .names = dt_malloc (bytes + 1),
    };
    uint8_t *next = page->names;
    page->path = s_copy (&next, path.data, path.bytes);
    page->cursor = s_copy (&next, cursor->data, cursor->bytes);
    page->range.from = s_copy (&next, range.from.data, range.from.bytes);
    page->range.to = s_copy (&next, range.to.data, range.to.bytes);
    watch->paging->is_asked = true;
    return bytes;
}

static bool s_is_full (const dtkv_watch_query_t *query, size_t bytes)
{
    return query->count == DTKV_WATCH_QUERY_PAGES_MAX || bytes > QUERY_BYTES;
}

dtkv_watch_query_t *dtkv_watches_query (dtkv_watches_t *self)
{
    if (self->is_asking || watch_ring_is_empty (&self->registry.awaiting)) {
        return NULL;
    }
    dtkv_watch_query_t *query = dt_zalloc (1, sizeof *query);
    query->pages = dt_malloc (DTKV_WATCH_QUERY_PAGES_MAX * sizeof *query->pages);
    size_t bytes = 0;
    watch_stream_t *stream;
    while (!s_is_full (query, bytes) && (stream = watch_stream_next_awaiting (&self->registry))) {
        watch_t *watch = watch_has_credit (stream) ? stream->paging : NULL;
        stream->awaits_page = watch != NULL;
        for (int i = 0; watch && i < STREAM_PAGES_MAX && !s_is_full (query, bytes); i++) {
            bytes += s_ask (&query->pages[query->count++], watch);
            watch = watch->special_next;
        }
    }
    if (query->count == 0) {
        dtkv_watch_query_destroy (&query);
    }
    self->is_asking = query != NULL;
    return query;
}

// --- sending -------------------------------------------------------------------------------------

static void s_set_cursor (watch_paging_t *paging, msgpack_slice_t path)
{
    dtkv_buffer_set (&paging->cursor, path.data, path.bytes);
}

static void s_send_page (dtkv_watches_t *self, watch_t *watch, const dtkv_watch_page_t *page)
{
    watch_stream_t *stream = watch->stream;
    watch_paging_t *paging = watch->paging;
    const uint64_t index = self->view.applied;
    paging->is_asked = false;
    if (!paging->begun) {
        paging->begun = true;
        s_set_cursor (paging, page->path);
    }
    watch_parts_t *parts = stream->parts;
    if (parts) {
        parts->is_page_new = false;
    }
    size_t offset = page->from;
    while (offset < page->to && watch_has_room (self, stream)) {
        msgpack_cursor_t cursor =
            dtkv_cursor_of (self->answer->items.data + offset, page->to - offset);
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        const msgpack_slice_t image = msgpack_cursor_object (&cursor, IMAGE_DEPTH);
        dt_assert (cursor.rc == 0);
        offset = (size_t) (cursor.place - self->answer->items.data);
        s_set_cursor (paging, path);
        if (parts && watch_image_is_mount (image.data, image.bytes)) {
            continue;
        }
        watch_add_head (self, watch, index, 5);
        msgpack_write_uint (&self->items, DTKV_EVENT_PUT);
        msgpack_write_bin (&self->items, path.data, (uint32_t) path.bytes);
        dt_buffer_append (&self->items, image.data, image.bytes);
        if (self->items_count == PUSH_ITEMS || self->items.bytes >= WATCH_PUSH_BYTES) {
            watch_flush (self, stream, DTKV_PUSH_INITIAL);
        }
    }
    watch_flush (self, stream, DTKV_PUSH_INITIAL);
    if (offset < page->to || !page->is_last) {
        return;
    }
    if (parts && watch_parts_page_from (parts, parts->paged + 1)) {
        s_set_cursor (paging, parts->items[parts->paged].path);
    } else {
        watch->after = index;
        watch_set_paging (watch, false);
        watch_add_head (self, watch, index, 2);
        watch_flush (self, stream, DTKV_PUSH_INITIAL_END);
    }
}

bool watch_serve_page (dtkv_watches_t *self, watch_stream_t *stream)
{
    watch_t *watch = stream->paging;
    dtkv_watch_query_t *answer = self->answer;
    // A watch that was replaced or restarted since the query has a new `paging`, which is not asked.
    if (answer && self->answer_next < answer->count && watch->paging->is_asked) {
        const dtkv_watch_page_t *page = &answer->pages[self->answer_next];
        if (page->is_read && page->stream == stream->id && page->watch == watch->id) {
            self->answer_next++;
            s_send_page (self, watch, page);
            return true;
        }
    }
    if (!stream->awaits_page) {
        stream->awaits_page = true;
        watch_line_add (&stream->owner->awaiting, &stream->awaiting, &self->registry.awaiting);
    }
    return false;
}

// Put the streams that the store had no space for at the front of the queue, in their order.
static void s_requeue (dtkv_watches_t *self)
{
    const dtkv_watch_query_t *answer = self->answer;
    for (uint32_t i = answer->count; i-- > 0;) {
        const dtkv_watch_page_t *page = &answer->pages[i];
        watch_stream_t *stream = !page->is_read && (i == 0 || page->stream != page[-1].stream)
                                     ? watch_stream_find (&self->registry, page->stream)
                                     : NULL;
        if (stream) {
            watch_line_add_first (&stream->owner->awaiting, &stream->awaiting,
                                  &self->registry.awaiting);
        }
    }
}

bool watch_send_pages (dtkv_watches_t *self)
{
    const dtkv_watch_query_t *answer = self->answer;
    if (!answer) {
        return true;
    }
    const bool is_patient = self->answer_calls++ < BACKLOG_CALLS;
    while (self->answer_first < answer->count) {
        const dtkv_watch_page_t *page = &answer->pages[self->answer_first];
        watch_stream_t *stream =
            page->is_read ? watch_stream_find (&self->registry, page->stream) : NULL;
        if (stream && (is_patient || !watch_has_backlog (stream)) && !watch_serve (self, stream)) {
            return false;
        }
        if (stream) { // Its next turn puts it at the end of the queue, if it needs more.
            stream->awaits_page = false;
            watch_stream_set_ready (&self->registry, stream, true);
        }
        while (self->answer_first < answer->count &&
               answer->pages[self->answer_first].stream == page->stream) {
            self->answer_first++;
        }
        self->answer_next = self->answer_first;
    }
    s_requeue (self);
    dtkv_watch_query_destroy (&self->answer);
    self->is_asking = false;
    return true;
}
