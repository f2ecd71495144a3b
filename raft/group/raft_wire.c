#include "raft/group/raft_wire.h"

#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "storage/storage_bytes.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    FLAG_PRE = 1,
    FLAG_TRANSFER = 2,
    FLAG_GRANTED = 2,
    FLAG_REJECTED = 1,
    FLAG_REPAIRING = 2,
    FLAG_ASLEEP = 4,
    FLAG_SLEEP = 1,
    FLAG_NO_READS = 2,
    FLAG_EXPRESS = 4,
    FLAG_BEHIND = 8,
    FLAG_ROLLED_BACK = 16,
    FLAG_EXPRESS_REPLY = 512,
    FLAG_STALLED = 8,
    FLAG_FULL = 16,
    MEMORY_SHIFT = 5, // two bits: raft_room_t
    DISK_SHIFT = 7,   // the same; older versions know only FLAG_FULL
    PROMISE_SHIFT = 16, // sixteen bits
    FLAG_NO_LEASE = 1,
    FLAG_REPAIRS = 2,
    FLAG_WANTS_LEASE = 4,
    FLAG_WANTS_TIME = 8,
    BODY_DEPTH_MAX = 2,
    CODE_MAX = 255,
    LEASE_MS_MAX = 60000, // of a replica's; longer ones cannot be meant
};

// --- entries -------------------------------------------------------------------------------------

static dt_blob_t *s_encode_entries (const raft_append_t *append)
{
    size_t bytes = 0;
    for (uint64_t index = append->first; index <= append->last; index++) {
        bytes += LOG_ENTRY_HEADER_BYTES + log_batch_entry (append->batch, index)->payload_bytes;
    }
    dt_blob_t *blob = dt_blob_new (bytes);
    uint8_t *place = dt_blob_data (blob);
    for (uint64_t index = append->first; index <= append->last; index++) {
        place = log_entry_encode (place, log_batch_entry (append->batch, index));
    }
    dt_assert (place == dt_blob_data (blob) + bytes);
    return blob;
}

void raft_wire_cache_deinit (raft_wire_cache_t *self)
{
    log_batch_unref (&self->batch);
    dt_blob_unref (&self->blob);
}

static dt_blob_t *s_entries (raft_wire_cache_t *cache, const raft_append_t *append)
{
    if (cache->batch != append->batch || cache->first != append->first ||
        cache->last != append->last) {
        raft_wire_cache_deinit (cache);
        cache->batch = log_batch_ref (append->batch);
        cache->first = append->first;
        cache->last = append->last;
        cache->blob = s_encode_entries (append);
    }
    return dt_blob_ref (cache->blob);
}

static int s_decode_entries (raft_append_t *append, uint32_t count, const uint8_t *place,
                             size_t left, dt_blob_t *blob)
{
    if (count == 0) { // of every kind but an append
        return left == 0 ? 0 : DT_ERR_MALFORMED;
    }
    if (count > LOG_BATCH_ENTRIES_MAX || count > left / LOG_ENTRY_HEADER_BYTES) {
        return DT_ERR_MALFORMED;
    }
    append->batch = log_batch_new (count);
    append->batch->blob = dt_blob_ref (blob);
    append->first = append->prev_index + 1;
    append->last = append->prev_index + count;
    for (uint32_t i = 0; i < count; i++) {
        log_entry_t *entry = &append->batch->entries[append->batch->count++];
        if (!log_entry_decode (&place, &left, entry)) {
            return DT_ERR_MALFORMED;
        }
        entry->index = append->first + i;
    }
    return left == 0 ? 0 : DT_ERR_MALFORMED;
}

// --- encoding ------------------------------------------------------------------------------------

static void s_write_numbers (dt_buffer_t *head, uint32_t count, const uint64_t *numbers)
{
    for (uint32_t i = 0; i < count; i++) {
        msgpack_write_uint (head, numbers[i]);
    }
}

// Numbers, and an endpoint behind them unless it is "".
static void s_write (dt_buffer_t *head, const char *endpoint, uint32_t count,
                     const uint64_t *numbers)
{
    msgpack_write_array (head, count + (endpoint[0] != 0));
    s_write_numbers (head, count, numbers);
    if (endpoint[0]) {
        msgpack_write_text (head, endpoint);
    }
}

#define WRITE(head, endpoint, ...)                                                                 \
    s_write (head, endpoint, sizeof ((uint64_t[]){__VA_ARGS__}) / sizeof (uint64_t),               \
             (uint64_t[]){__VA_ARGS__})

static void s_encode_append (raft_wire_cache_t *cache, const raft_message_t *message,
                             peer_message_t *peer)
{
    const raft_append_t *append = &message->append;
    uint64_t count = append->batch ? append->last - append->first + 1 : 0;
    const uint64_t numbers[] = {
        append->prev_index,  append->prev_term, append->commit, append->round, count,
        append->directory_id};
    // Trailing numbers are left out from the end.
    uint32_t more = append->astray != 0 ? 2 : append->origin != 0 ? 1 : 0;
    msgpack_write_array (&peer->head, 9 + more);
    s_write_numbers (&peer->head, 6, numbers);
    msgpack_write_text (&peer->head, message->from_peer); // it may be ""
    msgpack_write_uint (&peer->head,
                        (append->sleep ? FLAG_SLEEP : 0) | (append->no_reads ? FLAG_NO_READS : 0) |
                            (append->is_express ? FLAG_EXPRESS : 0) |
                            (append->is_behind ? FLAG_BEHIND : 0) |
                            (append->is_rolled_back ? FLAG_ROLLED_BACK : 0));
    peer->channel = append->is_express ? PEER_BULK : PEER_CONTROL;
    msgpack_write_uint (&peer->head, append->cluster_time_ms);
    s_write_numbers (&peer->head, more, (uint64_t[]){append->origin, append->astray});
    if (count > 0) {
        peer->blob = s_entries (cache, append);
        peer->data = dt_blob_data (peer->blob);
        peer->bytes = dt_blob_bytes (peer->blob);
    }
}

static void s_encode_append_reply (const raft_append_reply_t *reply, dt_buffer_t *head)
{
    bool has_key = curve_key_is_set (&reply->key);
    bool says_state = reply->mark.index > 0 || reply->astray > 0 || has_key;
    msgpack_write_array (head, (reply->rejected ? 11 : 8) + (says_state ? 3 : 0) + has_key);
    const uint64_t numbers[] = {
        reply->round,
        reply->directory_id,
        reply->match,
        reply->last,
        reply->applied,
        (reply->rejected ? FLAG_REJECTED : 0) | (reply->repairing ? FLAG_REPAIRING : 0) |
            (reply->asleep ? FLAG_ASLEEP : 0) | (reply->stalled ? FLAG_STALLED : 0) |
            (reply->disk_room == RAFT_ROOM_NONE ? FLAG_FULL : 0) |
            (reply->is_express ? FLAG_EXPRESS_REPLY : 0) |
            (uint64_t) reply->memory_room << MEMORY_SHIFT |
            (uint64_t) reply->disk_room << DISK_SHIFT |
            (uint64_t) reply->promise_ms << PROMISE_SHIFT,
        reply->prev_index,
        reply->runs_last,
    };
    for (uint32_t i = 0; i < (reply->rejected ? 8 : 6); i++) {
        msgpack_write_uint (head, numbers[i]);
    }
    if (reply->rejected) {
        msgpack_write_array (head, 2 * reply->runs_count);
        for (uint32_t i = 0; i < reply->runs_count; i++) {
            msgpack_write_uint (head, reply->runs[i].first);
            msgpack_write_uint (head, reply->runs[i].term);
        }
    }
    msgpack_write_uint (head, reply->clock_ns);
    msgpack_write_uint (head, reply->level);
    if (says_state) {
        msgpack_write_uint (head, reply->mark.index);
        msgpack_write_uint (head, reply->mark.digest);
        msgpack_write_uint (head, reply->astray);
    }
    if (has_key) {
        msgpack_write_bin (head, reply->key.bytes, CURVE_KEY_BYTES);
    }
}

peer_message_t *raft_wire_encode (raft_wire_cache_t *cache, uint32_t group_id,
                                  const raft_message_t *message)
{
    peer_message_t *peer = peer_message_new ();
    peer->node_id = message->to;
    peer->group_id = group_id;
    peer->term = message->term;
    peer->kind = (uint8_t) message->kind;
    peer->channel = PEER_CONTROL;
    dt_buffer_t *head = &peer->head;
    switch (message->kind) {
    case RAFT_MESSAGE_VOTE:
        WRITE (head, message->from_peer, message->vote.campaign_term, message->vote.last_index,
               message->vote.last_term, message->vote.bootstrap_hash,
               (message->vote.pre ? FLAG_PRE : 0) | (message->vote.transfer ? FLAG_TRANSFER : 0));
        break;
    case RAFT_MESSAGE_VOTE_REPLY: {
        const raft_vote_reply_t *reply = &message->vote_reply;
        const uint64_t flags = (reply->pre ? FLAG_PRE : 0) | (reply->granted ? FLAG_GRANTED : 0);
        const uint64_t numbers[] = {reply->campaign_term, reply->directory_id, flags,
                                    reply->cluster_time_ms, reply->time_position};
        s_write (head, "", reply->cluster_time_ms > 0 ? 5 : 3, numbers);
        break;
    }
    case RAFT_MESSAGE_APPEND:
        s_encode_append (cache, message, peer);
        break;
    case RAFT_MESSAGE_APPEND_REPLY:
        peer->channel = message->append_reply.is_express ? PEER_BULK : PEER_CONTROL;
        s_encode_append_reply (&message->append_reply, head);
        break;
    case RAFT_MESSAGE_READ:
        WRITE (head, "", message->read.sequence,
               (message->read.no_lease ? FLAG_NO_LEASE : 0) |
                   (message->read.repairs ? FLAG_REPAIRS : 0) |
                   (message->read.wants_time ? FLAG_WANTS_TIME : 0) |
                   (message->read.wants_lease ? FLAG_WANTS_LEASE : 0));
        break;
    case RAFT_MESSAGE_READ_REPLY: {
        const raft_read_reply_t *reply = &message->read_reply;
        const uint64_t numbers[] = {reply->sequence, reply->index, (uint64_t) -reply->rc,
                                    reply->last, reply->lease_ms};
        s_write (head, "", reply->lease_ms > 0 ? 5 : 4, numbers);
        break;
    }
    case RAFT_MESSAGE_GONE:
        s_write (head, "", message->gone.revival > 0 ? 2 : 1,
                 (uint64_t[]){message->gone.config_index, message->gone.revival});
        break;
    case RAFT_MESSAGE_TRANSFER:
        WRITE (head, "", message->transfer.cluster_time_ms);
        break;
    case RAFT_MESSAGE_WAKE:
        msgpack_write_array (head, 0);
        break;
    default:
        dt_unreachable (); // snapshots have a wire of their own
    }
    return peer;
}

// --- decoding ------------------------------------------------------------------------------------

// What is left of a body's array.
typedef struct {
    msgpack_cursor_t cursor;
    uint32_t left; // elements
} s_body_t;

static uint64_t s_number (s_body_t *body)
{
    if (body->left == 0) {
        msgpack_cursor_fail (&body->cursor);
        return 0;
    }
    body->left--;
    return msgpack_cursor_uint (&body->cursor);
}

// An endpoint that may be left out.
static void s_decode_endpoint (s_body_t *body, char endpoint[RAFT_ENDPOINT_BYTES_MAX + 1])
{
    if (body->left == 0) {
        return;
    }
    body->left--;
    msgpack_slice_t text = msgpack_cursor_bytes (&body->cursor);
    if (text.bytes == 0) {
        return; // of what could not be read, too: then there is no data to look at
    }
    if (text.bytes > RAFT_ENDPOINT_BYTES_MAX || memchr (text.data, 0, text.bytes)) {
        msgpack_cursor_fail (&body->cursor);
        return;
    }
    memcpy (endpoint, text.data, text.bytes);
    endpoint[text.bytes] = 0;
}

static void s_skip_rest (s_body_t *body)
{
    while (body->left > 0 && body->cursor.rc == 0) {
        body->left--;
        msgpack_cursor_skip (&body->cursor, BODY_DEPTH_MAX);
    }
}

static void s_decode_vote (s_body_t *body, raft_vote_t *vote)
{
    vote->campaign_term = s_number (body);
    vote->last_index = s_number (body);
    vote->last_term = s_number (body);
    vote->bootstrap_hash = s_number (body);
    uint64_t flags = s_number (body);
    vote->pre = flags & FLAG_PRE;
    vote->transfer = flags & FLAG_TRANSFER;
    if (vote->campaign_term == 0 || (vote->last_index == 0) != (vote->last_term == 0)) {
        msgpack_cursor_fail (&body->cursor);
    }
}

static void s_decode_runs (s_body_t *body, raft_append_reply_t *reply)
{
    if (body->left == 0) {
        msgpack_cursor_fail (&body->cursor);
        return;
    }
    body->left--;
    uint32_t count = msgpack_cursor_array (&body->cursor);
    if (count % 2 != 0 || count / 2 > RAFT_TERM_RUNS_MAX) {
        msgpack_cursor_fail (&body->cursor);
        return;
    }
    reply->runs_count = count / 2;
    for (uint32_t i = 0; i < reply->runs_count; i++) {
        raft_term_run_t *run = &reply->runs[i];
        run->first = msgpack_cursor_uint (&body->cursor);
        run->term = msgpack_cursor_uint (&body->cursor);
        if (run->first > reply->runs_last ||
            (i > 0 && (run->first <= run[-1].first || run->term <= run[-1].term))) {
            msgpack_cursor_fail (&body->cursor);
        }
    }
}

static void s_decode_append_reply (s_body_t *body, raft_append_reply_t *reply)
{
    reply->round = s_number (body);
    reply->directory_id = s_number (body);
    reply->match = s_number (body);
    reply->last = s_number (body);
    reply->applied = s_number (body);
    uint64_t flags = s_number (body);
    reply->rejected = flags & FLAG_REJECTED;
    reply->repairing = flags & FLAG_REPAIRING;
    reply->asleep = flags & FLAG_ASLEEP;
    reply->is_express = flags & FLAG_EXPRESS_REPLY;
    reply->stalled = flags & FLAG_STALLED;
    reply->disk_room = flags & FLAG_FULL ? RAFT_ROOM_NONE : (raft_room_t) (flags >> DISK_SHIFT & 3);
    reply->memory_room = flags >> MEMORY_SHIFT & 3;
    reply->promise_ms = (uint16_t) (flags >> PROMISE_SHIFT);
    if (reply->rejected) {
        reply->prev_index = s_number (body);
        reply->runs_last = s_number (body);
        s_decode_runs (body, reply);
        if (reply->prev_index == 0 || reply->runs_last >= reply->prev_index) {
            msgpack_cursor_fail (&body->cursor);
        }
    }
    reply->clock_ns = body->left > 0 ? s_number (body) : 0;
    uint64_t level = body->left > 0 ? s_number (body) : DT_LEVEL_FIRST;
    reply->level = level < UINT32_MAX ? (uint32_t) level : UINT32_MAX;
    if (body->left >= 3) {
        reply->mark.index = s_number (body);
        reply->mark.digest = s_number (body);
        reply->astray = s_number (body);
    }
    if (body->left > 0) {
        msgpack_slice_t key = msgpack_cursor_bytes (&body->cursor);
        body->left--;
        if (key.bytes == CURVE_KEY_BYTES) {
            memcpy (reply->key.bytes, key.data, CURVE_KEY_BYTES);
        }
    }
}

// Fill in what the kind adds. *count: entries that follow the array.
static void s_decode_body (s_body_t *body, raft_message_t *message, uint32_t *count)
{
    switch (message->kind) {
    case RAFT_MESSAGE_VOTE:
        s_decode_vote (body, &message->vote);
        s_decode_endpoint (body, message->from_peer);
        break;
    case RAFT_MESSAGE_VOTE_REPLY: {
        message->vote_reply.campaign_term = s_number (body);
        message->vote_reply.directory_id = s_number (body);
        uint64_t flags = s_number (body);
        message->vote_reply.pre = flags & FLAG_PRE;
        message->vote_reply.granted = flags & FLAG_GRANTED;
        message->vote_reply.cluster_time_ms = body->left > 0 ? s_number (body) : 0;
        message->vote_reply.time_position = body->left > 0 ? s_number (body) : 0;
        break;
    }
    case RAFT_MESSAGE_APPEND:
        message->append.prev_index = s_number (body);
        message->append.prev_term = s_number (body);
        message->append.commit = s_number (body);
        message->append.round = s_number (body);
        uint64_t entries = s_number (body);
        *count = entries <= LOG_BATCH_ENTRIES_MAX ? (uint32_t) entries : UINT32_MAX;
        message->append.directory_id = body->left > 0 ? s_number (body) : 0;
        s_decode_endpoint (body, message->from_peer);
        uint64_t asks = body->left > 0 ? s_number (body) : 0;
        message->append.sleep = asks & FLAG_SLEEP;
        message->append.no_reads = asks & FLAG_NO_READS;
        message->append.is_express = asks & FLAG_EXPRESS;
        message->append.is_behind = asks & FLAG_BEHIND;
        message->append.is_rolled_back = asks & FLAG_ROLLED_BACK;
        message->append.cluster_time_ms = body->left > 0 ? s_number (body) : 0;
        message->append.origin = body->left > 0 ? s_number (body) : 0;
        message->append.astray = body->left > 0 ? s_number (body) : 0;
        if (message->append.prev_index > UINT64_MAX / 2) {
            msgpack_cursor_fail (&body->cursor); // indexes behind it have to fit
        }
        break;
    case RAFT_MESSAGE_APPEND_REPLY:
        s_decode_append_reply (body, &message->append_reply);
        break;
    case RAFT_MESSAGE_READ: {
        message->read.sequence = s_number (body);
        uint64_t flags = s_number (body);
        message->read.no_lease = flags & FLAG_NO_LEASE;
        message->read.repairs = flags & FLAG_REPAIRS;
        message->read.wants_lease = flags & FLAG_WANTS_LEASE;
        message->read.wants_time = flags & FLAG_WANTS_TIME;
        break;
    }
    case RAFT_MESSAGE_READ_REPLY: {
        message->read_reply.sequence = s_number (body);
        message->read_reply.index = s_number (body);
        uint64_t code = s_number (body);
        message->read_reply.rc = code <= CODE_MAX ? -(int) code : DT_ERR_MALFORMED;
        message->read_reply.last = body->left > 0 ? s_number (body) : 0;
        uint64_t lease_ms = body->left > 0 ? s_number (body) : 0;
        message->read_reply.lease_ms = lease_ms <= LEASE_MS_MAX ? (uint32_t) lease_ms : 0;
        break;
    }
    case RAFT_MESSAGE_GONE:
        message->gone.config_index = s_number (body);
        message->gone.revival = body->left > 0 ? s_number (body) : 0;
        break;
    case RAFT_MESSAGE_TRANSFER:
        message->transfer.cluster_time_ms = body->left > 0 ? s_number (body) : 0;
        break;
    case RAFT_MESSAGE_WAKE:
        break;
    default:
        msgpack_cursor_fail (&body->cursor);
    }
}

int raft_wire_decode (const peer_message_t *peer, raft_node_id_t node_id, raft_message_t **message)
{
    raft_message_t *read = raft_message_new (peer->kind);
    read->from = peer->node_id;
    read->to = node_id;
    read->term = peer->term;
    s_body_t body;
    msgpack_cursor_init (&body.cursor, peer->data, peer->bytes);
    body.left = msgpack_cursor_array (&body.cursor);
    uint32_t count = 0;
    s_decode_body (&body, read, &count);
    s_skip_rest (&body);
    int rc = body.cursor.rc;
    if (rc == 0) {
        rc = s_decode_entries (&read->append, count, body.cursor.place,
                               msgpack_cursor_left (&body.cursor), peer->blob);
    }
    if (rc != 0) {
        raft_message_destroy (&read);
        return rc;
    }
    *message = read;
    return 0;
}
