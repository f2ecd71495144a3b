#include "dtkv/client/coordination/client_watch_body.h"

#include <string.h>

#include "dtkv/client/wire/client_body.h"
#include "transport/protocol/protocol.h"

enum { WATCH = 1, ITEM_DEPTH = 4, TIE = 3 };

void client_watch_write_open (dt_buffer_t *out, uint32_t window_bytes)
{
    msgpack_write_array (out, 1);
    msgpack_write_uint (out, window_bytes);
}

void client_watch_write_ack (dt_buffer_t *out, uint64_t stream, uint64_t seq)
{
    msgpack_write_array (out, 2);
    msgpack_write_uint (out, stream);
    msgpack_write_uint (out, seq);
}

void client_watch_write_ask (dt_buffer_t *out, uint64_t stream)
{
    msgpack_write_array (out, 2);
    msgpack_write_uint (out, stream);
    msgpack_write_array (out, 0);
}

void client_watch_write_close (dt_buffer_t *out, uint64_t stream)
{
    msgpack_write_array (out, 2);
    msgpack_write_uint (out, stream);
    msgpack_write_nil (out);
}

void client_watch_write_add (dt_buffer_t *out, uint64_t stream, const dt_watch_options_t *options,
                             const dt_range_t *range, bool initial, const uint64_t *after,
                             bool resumes, dt_bytes_t parts)
{
    static const uint8_t depths[] = {
        [DT_WATCH_SUBTREE] = 2, [DT_WATCH_NODE] = 0, [DT_WATCH_CHILDREN] = 1};
    msgpack_write_array (out, 2);
    msgpack_write_uint (out, stream);
    msgpack_write_array (out, 1);
    msgpack_write_array (out, range ? 5 : 3);
    msgpack_write_uint (out, WATCH);
    msgpack_write_bin (out, options->path.data, (uint32_t) options->path.bytes);
    bool reports_moves = options->filters & DT_WATCH_MOVES;
    msgpack_write_map (out, 6 + (after != NULL) + reports_moves + (parts.bytes > 0));
    msgpack_write_uint (out, 1);
    msgpack_write_uint (out, depths[options->depth]);
    msgpack_write_uint (out, 2);
    msgpack_write_uint (out, options->latest);
    if (after) {
        msgpack_write_uint (out, 3);
        msgpack_write_uint (out, *after);
    }
    msgpack_write_uint (out, 4);
    msgpack_write_bool (out, initial);
    msgpack_write_uint (out, 5);
    msgpack_write_uint (out, options->filters & ~(uint32_t) DT_WATCH_MOVES);
    msgpack_write_uint (out, 7); // Also when false: it shows that this client can follow a move.
    msgpack_write_bool (out, resumes);
    if (reports_moves) {
        msgpack_write_uint (out, 8);
        msgpack_write_bool (out, true);
    }
    msgpack_write_uint (out, 9); // pieces: nodes that do not know the option ignore it
    msgpack_write_bool (out, true);
    if (parts.bytes > 0) {
        msgpack_write_uint (out, PROTOCOL_WATCH_OPTION_PARTS);
        dt_buffer_append (out, parts.data, parts.bytes);
    }
    if (range) {
        msgpack_write_bin (out, range->from.data, (uint32_t) range->from.bytes);
        if (range->to_end) {
            msgpack_write_nil (out);
        } else {
            msgpack_write_bin (out, range->to.data, (uint32_t) range->to.bytes);
        }
    }
}

static void s_skip (msgpack_cursor_t *cursor, uint32_t elements)
{
    for (; elements && !cursor->rc; elements--) {
        msgpack_cursor_skip (cursor, ITEM_DEPTH);
    }
}

// An array of at least so many elements; how many more it has.
static uint32_t s_array (msgpack_cursor_t *cursor, uint32_t elements)
{
    uint32_t count = msgpack_cursor_array (cursor);
    if (count < elements) {
        msgpack_cursor_fail (cursor);
        return 0;
    }
    return count - elements;
}

// [ [ watch, code, oldest ? ] ]
bool client_watch_read_added (dt_bytes_t body, int *code, uint64_t *oldest)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    uint32_t others = s_array (&cursor, 1);
    uint32_t left = s_array (&cursor, 2);
    uint64_t watch = msgpack_cursor_uint (&cursor);
    *code = (int) msgpack_cursor_uint_max (&cursor, INT32_MAX);
    *oldest = left ? msgpack_cursor_uint (&cursor) : 0;
    s_skip (&cursor, left ? left - 1 : 0);
    return others == 0 && watch == WATCH && msgpack_cursor_finished (&cursor);
}

// [ watch, index, operation, path, node ?, previous ? ]
void client_watch_read_change (msgpack_cursor_t *cursor, uint64_t *index, dt_watch_change_t *change)
{
    memset (change, 0, sizeof *change);
    uint32_t left = s_array (cursor, 4);
    uint64_t watch = msgpack_cursor_uint (cursor);
    *index = msgpack_cursor_uint (cursor);
    uint64_t operation = msgpack_cursor_uint (cursor);
    msgpack_slice_t path = msgpack_cursor_bytes (cursor);
    change->path = dt_bytes (path.data, path.bytes);
    change->removed = operation == 2;
    if (left) {
        change->has_node = client_read_node (cursor, &change->node, NULL);
        left--;
    }
    change->created = change->has_node && change->node.meta.version == 1;
    if (left) {
        change->has_previous = client_read_node (cursor, &change->previous, NULL);
        change->created = change->has_node && !change->has_previous;
        left--;
    }
    s_skip (cursor, left);
    // The operation says what the node says.
    if (watch != WATCH || operation < 1 || operation > 2 || change->has_node == change->removed) {
        msgpack_cursor_fail (cursor);
    }
}

// [ watch, index, 3, ticket, group, ticket ... ]
bool client_watch_read_tie (msgpack_cursor_t *cursor, uint64_t *index, dt_bytes_t *tie)
{
    msgpack_cursor_t ahead = *cursor;
    uint32_t left = s_array (&ahead, 4);
    const uint64_t watch = msgpack_cursor_uint (&ahead);
    const uint64_t entry = msgpack_cursor_uint (&ahead);
    if (msgpack_cursor_uint (&ahead) != TIE || watch != WATCH || left % 2 != 0) {
        return false;
    }
    const uint8_t *start = ahead.place;
    (void) msgpack_cursor_uint (&ahead);
    for (; left > 0 && ahead.rc == 0; left -= 2) {
        (void) msgpack_cursor_uint_max (&ahead, UINT32_MAX);
        (void) msgpack_cursor_uint (&ahead);
    }
    *cursor = ahead;
    *index = entry;
    *tie = dt_bytes (start, (size_t) (ahead.place - start));
    return true;
}

bool dt_watch_change_next (dt_iterator_t *changes, dt_watch_change_t *change)
{
    if (changes->left == 0 || changes->malformed) {
        return false;
    }
    msgpack_cursor_t cursor;
    uint64_t index;
    msgpack_cursor_init (&cursor, changes->place, (size_t) (changes->end - changes->place));
    client_watch_read_change (&cursor, &index, change);
    changes->place = cursor.place;
    changes->malformed = cursor.rc != 0;
    changes->left--;
    return !changes->malformed;
}

static void s_read_items (msgpack_cursor_t *cursor, client_push_t *push)
{
    const uint8_t *start = cursor->place;
    uint64_t last = 0;
    for (uint32_t i = 0; i < push->count && !cursor->rc; i++) {
        dt_watch_change_t change;
        uint64_t index;
        if (push->kind == CLIENT_PUSH_STATE ||
            !client_watch_read_tie (cursor, &index, &(dt_bytes_t){0})) {
            client_watch_read_change (cursor, &index, &change);
        }
        if (index < last || (push->kind == CLIENT_PUSH_STATE && change.removed)) {
            msgpack_cursor_fail (cursor); // entries come in their order, states of what is there
        }
        last = index;
    }
    push->items = dt_bytes (start, (size_t) (cursor->place - start));
}

// Notices are about the one watch there is.
static void s_read_notice (msgpack_cursor_t *cursor, client_push_t *push)
{
    bool ended = push->kind == CLIENT_PUSH_ENDED;
    uint32_t left = s_array (cursor, ended ? 3 : 2);
    uint64_t watch = msgpack_cursor_uint (cursor);
    push->code = ended ? (int) msgpack_cursor_uint_max (cursor, INT32_MAX) : 0;
    push->index = msgpack_cursor_uint (cursor);
    if (push->code == DT_LAGGED && left && msgpack_cursor_kind (cursor) == MSGPACK_KIND_UINT) {
        push->spans_move = msgpack_cursor_uint (cursor) == DT_MOVED;
        left--;
    }
    s_skip (cursor, left);
    if (push->count != 1 || watch != WATCH) {
        msgpack_cursor_fail (cursor);
    }
}

// [ 0, stream-id, keepalive-ms ] or [ kind, seq, [ item ... ], applied-index ]
bool client_watch_read_push (dt_bytes_t body, client_push_t *push)
{
    msgpack_cursor_t cursor;
    memset (push, 0, sizeof *push);
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    uint32_t left = s_array (&cursor, 3);
    push->kind = (client_push_kind_t) msgpack_cursor_uint_max (&cursor, CLIENT_PUSH_ANEW);
    push->seq = msgpack_cursor_uint (&cursor);
    if (push->kind == CLIENT_PUSH_OPENED) {
        msgpack_cursor_uint (&cursor);
        s_skip (&cursor, left);
        return msgpack_cursor_finished (&cursor);
    }
    push->count = msgpack_cursor_array (&cursor);
    switch (push->kind) {
    case CLIENT_PUSH_CHANGES:
    case CLIENT_PUSH_CHANGES_MORE:
    case CLIENT_PUSH_STATE:
        s_read_items (&cursor, push);
        break;
    case CLIENT_PUSH_STATE_END:
    case CLIENT_PUSH_ENDED:
    case CLIENT_PUSH_ANEW:
        s_read_notice (&cursor, push);
        break;
    case CLIENT_PUSH_PROGRESS:
    case CLIENT_PUSH_CUT_OFF:
        s_skip (&cursor, push->count);
        break;
    default:
        return false;
    }
    push->settled = UINT64_MAX;
    push->applied = left ? msgpack_cursor_uint (&cursor) : 0;
    if (left > 1 && msgpack_cursor_kind (&cursor) == MSGPACK_KIND_ARRAY) {
        const msgpack_slice_t stop = msgpack_cursor_object (&cursor, ITEM_DEPTH);
        push->stop = dt_bytes (stop.data, stop.bytes);
        left--;
    } else if (left > 3 && msgpack_cursor_take_nil (&cursor)) {
        push->settled = msgpack_cursor_uint (&cursor);
        push->is_in_doubt = msgpack_cursor_bool (&cursor);
        left -= 3;
    }
    s_skip (&cursor, left ? left - 1 : 0);
    return msgpack_cursor_finished (&cursor) &&
           (push->stop.bytes == 0 || client_watch_read_stop (push->stop, &(client_stop_t){0}));
}

// [ [ watch, 43, index, mount-point, group, complete ? ] ], in a push between kind, seq and applied-index
bool client_watch_read_moved (dt_bytes_t body, bool pushed, client_watch_moved_t *moved)
{
    client_watch_moved_t read = {.pushed = pushed};
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    if (pushed) {
        s_array (&cursor, 3);
        if (msgpack_cursor_uint (&cursor) != CLIENT_PUSH_ENDED) {
            return false;
        }
        read.seq = msgpack_cursor_uint (&cursor);
    }
    s_array (&cursor, 1);
    uint32_t more = s_array (&cursor, 5);
    uint64_t watch = msgpack_cursor_uint (&cursor);
    if (watch != WATCH || msgpack_cursor_uint (&cursor) != DT_MOVED) {
        return false;
    }
    read.index = msgpack_cursor_uint (&cursor);
    msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
    read.mount = dt_bytes (path.data, path.bytes);
    read.group = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    read.complete = pushed && more > 0 && msgpack_cursor_uint (&cursor) == 1;
    if (cursor.rc) {
        return false;
    }
    *moved = read;
    return true;
}

// --- parts ---------------------------------------------------------------------------------------

client_news_t client_watch_news (dt_bytes_t bytes)
{
    client_news_t news = {0};
    if (bytes.bytes > 0) {
        msgpack_cursor_init (&news.cursor, bytes.data, bytes.bytes);
        news.left = msgpack_cursor_array (&news.cursor);
    }
    return news;
}

// [ path ] or [ path, group, index or nil ]
bool client_news_next (client_news_t *self, client_part_t *part, bool *has_place)
{
    msgpack_cursor_t *cursor = &self->cursor;
    if (self->left == 0 || cursor->rc != 0) {
        return false;
    }
    self->left--;
    const uint32_t more = s_array (cursor, 1);
    const msgpack_slice_t path = msgpack_cursor_bytes (cursor);
    *part = (client_part_t){.path = dt_bytes (path.data, path.bytes), .index = CLIENT_NO_INDEX};
    *has_place = more >= 2;
    if (*has_place) {
        part->group = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
        part->index = msgpack_cursor_take_nil (cursor) ? CLIENT_NO_INDEX : msgpack_cursor_uint (cursor);
    }
    s_skip (cursor, *has_place ? more - 2 : more);
    return cursor->rc == 0;
}

static dt_bytes_t s_read_news (msgpack_cursor_t *cursor)
{
    const msgpack_slice_t array = msgpack_cursor_object (cursor, ITEM_DEPTH);
    const dt_bytes_t bytes = dt_bytes (array.data, cursor->rc ? 0 : array.bytes);
    client_news_t news = client_watch_news (bytes);
    bool has_place;
    for (client_part_t part; client_news_next (&news, &part, &has_place);) {
    }
    if (news.cursor.rc != 0) {
        msgpack_cursor_fail (cursor);
    }
    return bytes;
}

// [ [ watch, 0, 0, group, [ part ... ] ] ]
bool client_watch_read_parts (dt_bytes_t body, uint32_t *group, dt_bytes_t *news)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    s_array (&cursor, 1);
    s_array (&cursor, 5);
    s_skip (&cursor, 3);
    const uint32_t id = (uint32_t) msgpack_cursor_uint_max (&cursor, UINT32_MAX);
    const dt_bytes_t parts = s_read_news (&cursor);
    if (cursor.rc != 0) {
        return false;
    }
    *group = id;
    *news = parts;
    return true;
}

// [ [ part ... ], path ?, is-move ? ]
bool client_watch_read_stop (dt_bytes_t bytes, client_stop_t *stop)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, bytes.data, bytes.bytes);
    *stop = (client_stop_t){.is_hold = s_array (&cursor, 1) >= 2};
    stop->news = s_read_news (&cursor);
    if (stop->is_hold) {
        const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
        stop->path = dt_bytes (path.data, path.bytes);
        stop->is_move = msgpack_cursor_bool (&cursor);
    }
    return cursor.rc == 0;
}
