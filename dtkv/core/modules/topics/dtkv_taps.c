// The encoding is `true`, to tell it from its neighbours in a snapshot, and the number of taps. Each tap
// is its head (s_write_head), its parcels, and nil.

#include "dtkv/core/modules/topics/dtkv_taps.h"

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/core/modules/topics/dtkv_message.h"
#include "transport/protocol/msgpack_codec.h"
#include "transport/protocol/protocol_ledger.h"

enum { MARKER = 0xc3 };

static void s_write_bytes (dt_buffer_t *out, msgpack_slice_t bytes)
{
    msgpack_write_bin (out, bytes.data, (uint32_t) bytes.bytes);
}

// --- the list --------------------------------------------------------------------------------------

dtkv_tap_t *dtkv_taps_find (const dtkv_taps_t *self, dtkv_feed_name_t name)
{
    for (size_t i = 0; i < self->count; i++) {
        const dtkv_feed_name_t other = dtkv_tap_name (self->items[i]);
        if (other.id == name.id && dtkv_slice_compare (other.topic, name.topic) == 0 &&
            dtkv_slice_compare (other.source, name.source) == 0) {
            return self->items[i];
        }
    }
    return NULL;
}

dtkv_tap_t *dtkv_taps_add (dtkv_taps_t *self, dtkv_feed_name_t name)
{
    dt_assert (!dtkv_taps_find (self, name));
    dtkv_tap_t *tap = dt_zalloc (1, sizeof *tap);
    tap->id = name.id;
    dt_buffer_append (&tap->feed.topic, name.topic.data, name.topic.bytes);
    dt_buffer_append (&tap->feed.source, name.source.data, name.source.bytes);
    self->items = dt_realloc (self->items, (self->count + 1) * sizeof *self->items);
    return self->items[self->count++] = tap;
}

void dtkv_taps_remove (dtkv_taps_t *self, dtkv_tap_t *tap)
{
    size_t at = 0;
    while (self->items[at] != tap) {
        at++;
    }
    memmove (self->items + at, self->items + at + 1, (--self->count - at) * sizeof *self->items);
    dtkv_tap_dequeue (self, tap, UINT64_MAX);
    while (tap->errand_count > 0) {
        dtkv_tap_remove_errand (tap, &tap->errands[tap->errand_count - 1]);
    }
    free (tap->errands);
    dtkv_mounts_deinit (&tap->parts);
    dtkv_feed_deinit (&tap->feed);
    free (tap);
}

void dtkv_taps_deinit (dtkv_taps_t *self)
{
    while (self->count > 0) {
        dtkv_taps_remove (self, self->items[self->count - 1]);
    }
    free (self->items);
    *self = (dtkv_taps_t){0};
}

bool dtkv_taps_have_work (const dtkv_taps_t *self)
{
    bool has_work = self->bytes > 0;
    for (size_t i = 0; !has_work && i < self->count; i++) {
        has_work = dtkv_tap_next_errand (self->items[i], 0) != NULL;
    }
    return has_work;
}

uint64_t dtkv_taps_bytes_of (const dtkv_taps_t *self, uint64_t writer)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < self->count; i++) {
        bytes += self->items[i]->writer == writer ? self->items[i]->bytes : 0;
    }
    return bytes;
}

uint64_t dtkv_taps_share (const dtkv_taps_t *self, uint64_t writer)
{
    return protocol_ledger_share (PROTOCOL_POOL_OUTBOX_BYTES, DTKV_OUTBOX_BYTES_MAX, self->bytes,
                                  dtkv_taps_bytes_of (self, writer));
}

uint64_t dtkv_tap_bytes_max (const dtkv_taps_t *taps, const dtkv_tap_t *self)
{
    const uint64_t others = dtkv_taps_bytes_of (taps, self->writer) - self->bytes;
    return dtkv_left (dtkv_taps_share (taps, self->writer), others) / 3 * 2;
}

uint64_t dtkv_taps_memory (const dtkv_taps_t *self)
{
    uint64_t bytes = self->bytes;
    for (size_t i = 0; i < self->count; i++) {
        const dtkv_tap_t *tap = self->items[i];
        bytes += sizeof *tap + tap->parts.border_bytes + tap->errand_count * sizeof *tap->errands;
    }
    return bytes;
}

void dtkv_tap_end (dtkv_taps_t *taps, dtkv_tap_t *self)
{
    dtkv_feed_name_t name = dtkv_tap_name (self);
    name.id = 0;
    dtkv_tap_t *request = dtkv_taps_find (taps, name);
    if (request && request->errands->is_done) { // Its answer is no longer true.
        dtkv_taps_remove (taps, request);
    }
    self->has_ended = true;
    self->has_gap = false;
    dtkv_tap_dequeue (taps, self, UINT64_MAX);
    dtkv_mounts_deinit (&self->parts);
    self->parts = (dtkv_mounts_t){0};
    for (size_t i = self->errand_count; i-- > 0;) {
        if (self->errands[i].kind != DTKV_ERRAND_ANNOUNCE) {
            dtkv_tap_remove_errand (self, &self->errands[i]);
        }
    }
    if (self->errand_count == 0) {
        dtkv_taps_remove (taps, self);
    }
}

// --- parts -----------------------------------------------------------------------------------------

void dtkv_tap_add_part (dtkv_tap_t *self, msgpack_slice_t path)
{
    if (dtkv_borders_above (&self->parts, DTKV_ENCLAVE, path.data, path.bytes)) {
        return;
    }
    // The parts only keep out what the group stores beside them, so too many can become one.
    if (self->parts.border_bytes + path.bytes + DTKV_MOUNT_MEMORY > DTKV_BORDERS_BYTES_MAX) {
        path = dtkv_slice_of (&self->feed.source);
    }
    dtkv_borders_drop (&self->parts, DTKV_ENCLAVE, path.data, path.bytes);
    dtkv_borders_add (&self->parts, DTKV_ENCLAVE, path.data, path.bytes);
}

bool dtkv_tap_overlaps (const dtkv_tap_t *self, msgpack_slice_t path)
{
    return self->group != 0 &&
           (dtkv_borders_above (&self->parts, DTKV_ENCLAVE, path.data, path.bytes) ||
            dtkv_borders_below (&self->parts, DTKV_ENCLAVE, path.data, path.bytes));
}

// --- the outbox ------------------------------------------------------------------------------------

static dtkv_parcel_t s_decode (msgpack_cursor_t *cursor)
{
    dtkv_parcel_t parcel = {.sequence = msgpack_cursor_uint_max (cursor, INT64_MAX)};
    parcel.index = msgpack_cursor_uint (cursor);
    parcel.time_ms = msgpack_cursor_uint (cursor);
    parcel.cover = msgpack_cursor_bytes (cursor);
    parcel.messages = msgpack_cursor_bytes (cursor);
    return parcel;
}

dtkv_parcel_t dtkv_parcel_read (msgpack_cursor_t *cursor, uint64_t *count)
{
    const dtkv_parcel_t parcel = s_decode (cursor);
    msgpack_cursor_t messages = dtkv_cursor_of (parcel.messages.data, parcel.messages.bytes);
    for (*count = 0; messages.rc == 0 && msgpack_cursor_left (&messages) > 0; ++*count) {
        const dtkv_message_t message = dtkv_message_read (&messages);
        dtkv_require (&messages, message.value_bytes <= DTKV_VALUE_BYTES_CEILING &&
                                     message.other_bytes <= 2 * DTKV_KEY_BYTES_CEILING);
    }
    dtkv_require (cursor, messages.rc == 0 && *count > 0);
    return parcel;
}

static void s_push (dtkv_taps_t *taps, dtkv_tap_t *self, const dtkv_parcel_t *parcel)
{
    dt_buffer_t encoded = {0};
    msgpack_write_uint (&encoded, parcel->sequence);
    msgpack_write_uint (&encoded, parcel->index);
    msgpack_write_uint (&encoded, parcel->time_ms);
    s_write_bytes (&encoded, parcel->cover);
    s_write_bytes (&encoded, parcel->messages);
    dtkv_queued_t *queued = dt_malloc (sizeof *queued + encoded.bytes);
    memcpy (queued->encoded, encoded.data, encoded.bytes);
    msgpack_cursor_t cursor = dtkv_cursor_of (queued->encoded, encoded.bytes);
    queued->next = NULL;
    queued->parcel = s_decode (&cursor);
    queued->bytes = encoded.bytes;
    dt_buffer_deinit (&encoded);
    taps->has_news |= !self->first;
    *(self->first ? &self->last->next : &self->first) = queued;
    self->last = queued;
    self->digest += dt_hash64 (queued->encoded, queued->bytes, 0);
    self->bytes += queued->bytes + DTKV_PARCEL_MEMORY;
    taps->bytes += queued->bytes + DTKV_PARCEL_MEMORY;
}

// Numbers keep up with the index, which a restore raises. So none is used twice after a restore.
static uint64_t s_next_number (dtkv_tap_t *self, uint64_t index)
{
    return self->sequence = dtkv_most (self->sequence + 1, index);
}

void dtkv_tap_enqueue (dtkv_taps_t *taps, dtkv_tap_t *self, dtkv_parcel_t parcel)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (parcel.messages.data, parcel.messages.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        parcel.messages = (msgpack_slice_t){cursor.place, 0};
        while (msgpack_cursor_left (&cursor) > 0 && parcel.messages.bytes < DTKV_PARCEL_BYTES) {
            parcel.messages.bytes += dtkv_message_read (&cursor).encoded.bytes;
            dt_assert (cursor.rc == 0);
        }
        parcel.sequence = s_next_number (self, parcel.index);
        s_push (taps, self, &parcel);
    }
}

void dtkv_tap_dequeue (dtkv_taps_t *taps, dtkv_tap_t *self, uint64_t sequence)
{
    while (self->first && self->first->parcel.sequence <= sequence) {
        dtkv_queued_t *queued = self->first;
        self->first = queued->next;
        self->delivered = queued->parcel.sequence;
        self->digest -= dt_hash64 (queued->encoded, queued->bytes, 0);
        self->bytes -= queued->bytes + DTKV_PARCEL_MEMORY;
        taps->bytes -= queued->bytes + DTKV_PARCEL_MEMORY;
        free (queued);
    }
}

const dtkv_errand_t *dtkv_tap_awaits (const dtkv_tap_t *self, uint64_t index)
{
    const dtkv_errand_t *lowest = NULL;
    for (size_t i = 0; i < self->errand_count; i++) {
        const dtkv_errand_t *errand = &self->errands[i];
        if ((errand->kind == DTKV_ERRAND_AWAIT || errand->kind == DTKV_ERRAND_VERIFY) &&
            errand->index <= index) {
            lowest = errand;
            index = errand->index;
        }
    }
    return lowest;
}

uint64_t dtkv_tap_write_parcels (const dtkv_tap_t *self, size_t bytes_max, dt_buffer_t *run)
{
    const dtkv_errand_t *awaited = dtkv_tap_awaits (self, UINT64_MAX);
    uint64_t sequence = 0;
    for (const dtkv_queued_t *queued = self->first;
         queued && !(awaited && awaited->index <= queued->parcel.index) &&
         (sequence == 0 || run->bytes + queued->bytes <= bytes_max);
         queued = queued->next) {
        dt_buffer_append (run, queued->encoded, queued->bytes);
        sequence = queued->parcel.sequence;
    }
    return sequence;
}

const dtkv_parcel_t *dtkv_tap_find_parcel (const dtkv_tap_t *self, msgpack_slice_t path,
                                           uint64_t index)
{
    for (const dtkv_queued_t *queued = self->first; queued && queued->parcel.index <= index;
         queued = queued->next) {
        if (dtkv_slices_overlap (queued->parcel.cover, path)) {
            return &queued->parcel;
        }
    }
    return NULL;
}

// --- errands ---------------------------------------------------------------------------------------

static dtkv_errand_t *s_append_errand (dtkv_tap_t *self, dtkv_errand_t errand)
{
    self->errands = dt_realloc (self->errands, (self->errand_count + 1) * sizeof *self->errands);
    self->errands[self->errand_count] = errand;
    return &self->errands[self->errand_count++];
}

dtkv_errand_t *dtkv_tap_add_errand (dtkv_taps_t *taps, dtkv_tap_t *self, dtkv_errand_t errand,
                                    msgpack_slice_t path)
{
    taps->has_news = true;
    errand.number = s_next_number (self, errand.index);
    dt_buffer_append (&errand.path, path.data, path.bytes);
    return s_append_errand (self, errand);
}

dtkv_errand_t *dtkv_tap_find_errand (const dtkv_tap_t *self, uint32_t kind, uint32_t group,
                                     msgpack_slice_t path)
{
    for (size_t i = 0; i < self->errand_count; i++) {
        dtkv_errand_t *errand = &self->errands[i];
        if (errand->kind == kind && errand->group == group &&
            dtkv_slice_compare (dtkv_slice_of (&errand->path), path) == 0) {
            return errand;
        }
    }
    return NULL;
}

void dtkv_tap_remove_errand (dtkv_tap_t *self, dtkv_errand_t *errand)
{
    dt_buffer_deinit (&errand->path);
    dt_buffer_deinit (&errand->request);
    dt_buffer_deinit (&errand->result);
    const size_t at = (size_t) (errand - self->errands);
    memmove (errand, errand + 1, (--self->errand_count - at) * sizeof *errand);
}

const dtkv_errand_t *dtkv_tap_next_errand (const dtkv_tap_t *self, uint64_t after)
{
    const dtkv_errand_t *first = NULL;
    for (size_t i = 0; i < self->errand_count; i++) {
        const dtkv_errand_t *errand = &self->errands[i];
        if (!errand->is_done && errand->number > after) {
            return errand;
        }
        first = first || errand->is_done ? first : errand;
    }
    return first;
}

// --- snapshots -------------------------------------------------------------------------------------

static void s_buffer (msgpack_codec_t codec, dt_buffer_t *buffer)
{
    msgpack_slice_t bytes = dtkv_slice_of (buffer);
    msgpack_codec_bin (codec, &bytes);
    if (codec.in) {
        dt_buffer_append (buffer, bytes.data, bytes.bytes);
    }
}

static void s_errand (msgpack_codec_t codec, const dtkv_tap_t *tap, dtkv_errand_t *self)
{
    msgpack_codec_u64 (codec, &self->number);
    msgpack_codec_u64 (codec, &self->index);
    msgpack_codec_u64 (codec, &self->time_ms);
    msgpack_codec_u32 (codec, &self->kind);
    msgpack_codec_u32 (codec, &self->group);
    msgpack_codec_u32 (codec, &self->operation);
    msgpack_codec_u32 (codec, &self->above);
    msgpack_codec_bool (codec, &self->is_done);
    msgpack_codec_require (codec, self->number <= tap->sequence);
    msgpack_codec_require (codec, self->kind != 0 && self->kind <= DTKV_ERRAND_VERIFY);
    msgpack_codec_require (codec,
                           self->operation <= UINT16_MAX && self->above <= DTKV_ABOVE_TAPPED);
    s_buffer (codec, &self->path);
    s_buffer (codec, &self->request);
    s_buffer (codec, &self->result);
}

// The numbers and flags that follow a tap's name.
static void s_state (msgpack_codec_t codec, dtkv_tap_t *self)
{
    msgpack_codec_u64 (codec, &self->stamp);
    msgpack_codec_u64 (codec, &self->writer);
    msgpack_codec_u32 (codec, &self->group);
    msgpack_codec_u64 (codec, &self->sequence);
    msgpack_codec_u64 (codec, &self->delivered);
    msgpack_codec_bool (codec, &self->feed.is_stopped);
    msgpack_codec_bool (codec, &self->has_gap);
    msgpack_codec_bool (codec, &self->has_ended);
    msgpack_codec_bool (codec, &self->is_tapped_above);
    msgpack_codec_require (codec,
                           self->sequence <= INT64_MAX / 2 && self->delivered <= self->sequence);
}

static void s_write_head (const dtkv_tap_t *self, dt_buffer_t *out)
{
    msgpack_write_uint (out, self->id);
    s_write_bytes (out, dtkv_slice_of (&self->feed.topic));
    s_write_bytes (out, dtkv_slice_of (&self->feed.source));
    s_state (msgpack_writing (out), (dtkv_tap_t *) self);
    dt_buffer_t parts = {0};
    dtkv_borders_write (&self->parts, DTKV_ENCLAVE, &parts);
    s_write_bytes (out, dtkv_slice_of (&parts));
    dt_buffer_deinit (&parts);
    msgpack_write_uint (out, self->errand_count);
    for (size_t i = 0; i < self->errand_count; i++) {
        s_errand (msgpack_writing (out), self, &self->errands[i]);
    }
}

uint64_t dtkv_taps_digest (const dtkv_taps_t *self)
{
    dt_buffer_t head = {0};
    uint64_t digest = 0;
    for (size_t i = 0; i < self->count; i++) {
        dt_buffer_clear (&head);
        s_write_head (self->items[i], &head);
        digest = dt_hash64 (head.data, head.bytes, digest + self->items[i]->digest);
    }
    dt_buffer_deinit (&head);
    return digest;
}

void dtkv_taps_write (const dtkv_taps_t *self, dt_buffer_t *out)
{
    if (self->count > 0) {
        msgpack_write_bool (out, true);
        msgpack_write_uint (out, self->count);
    }
    for (size_t i = 0; i < self->count; i++) {
        s_write_head (self->items[i], out);
        for (const dtkv_queued_t *queued = self->items[i]->first; queued; queued = queued->next) {
            dt_buffer_append (out, queued->encoded, queued->bytes);
        }
        msgpack_write_nil (out);
    }
}

static msgpack_slice_t s_read_path (msgpack_cursor_t *cursor)
{
    const msgpack_slice_t path = msgpack_cursor_bytes (cursor);
    dtkv_require (cursor, path.bytes > 0 && dtkv_path_parse (&(dtkv_path_t){0}, path.data,
                                                             path.bytes, &DTKV_LIMITS_WIDEST) == 0);
    return path;
}

static void s_read_tap (dtkv_taps_t *taps, msgpack_cursor_t *cursor)
{
    dtkv_feed_name_t name = {.id = msgpack_cursor_uint (cursor)};
    name.topic = s_read_path (cursor);
    name.source = s_read_path (cursor);
    dtkv_require (cursor, !dtkv_taps_find (taps, name));
    if (cursor->rc != 0) {
        return;
    }
    dtkv_tap_t *self = dtkv_taps_add (taps, name);
    const msgpack_codec_t codec = {.in = cursor};
    s_state (codec, self);
    dtkv_require (cursor,
                  dtkv_borders_read (&self->parts, DTKV_ENCLAVE, msgpack_cursor_bytes (cursor)));
    for (uint64_t left = msgpack_cursor_uint (cursor); left > 0 && cursor->rc == 0; left--) {
        s_errand (codec, self, s_append_errand (self, (dtkv_errand_t){0}));
    }
    dtkv_require (cursor, self->id != 0 || self->errand_count == 1);
    while (cursor->rc == 0 && !msgpack_cursor_take_nil (cursor)) {
        uint64_t count;
        const dtkv_parcel_t parcel = dtkv_parcel_read (cursor, &count);
        dtkv_require (cursor,
                      parcel.sequence <= self->sequence &&
                          parcel.sequence > (self->first ? self->last->parcel.sequence : 0));
        if (cursor->rc == 0) {
            s_push (taps, self, &parcel);
        }
    }
}

bool dtkv_taps_read (dtkv_taps_t *self, msgpack_slice_t *encoded)
{
    dt_assert (self->count == 0);
    if (encoded->bytes == 0 || *encoded->data != MARKER) {
        return true;
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (encoded->data + 1, encoded->bytes - 1);
    for (uint64_t left = msgpack_cursor_uint (&cursor); left > 0 && cursor.rc == 0; left--) {
        s_read_tap (self, &cursor);
    }
    *encoded = (msgpack_slice_t){cursor.place, msgpack_cursor_left (&cursor)};
    return cursor.rc == 0 && self->count > 0;
}

void dtkv_taps_check (const dtkv_taps_t *self)
{
    uint64_t total = 0;
    for (size_t i = 0; i < self->count; i++) {
        const dtkv_tap_t *tap = self->items[i];
        uint64_t bytes = 0, digest = 0, sequence = 0;
        for (const dtkv_queued_t *queued = tap->first; queued; queued = queued->next) {
            dt_assert (queued->parcel.sequence > sequence);
            sequence = queued->parcel.sequence;
            bytes += queued->bytes + DTKV_PARCEL_MEMORY;
            digest += dt_hash64 (queued->encoded, queued->bytes, 0);
        }
        dt_assert (dtkv_taps_find (self, dtkv_tap_name (tap)) == tap);
        dt_assert (sequence <= tap->sequence);
        dt_assert (tap->delivered <= tap->sequence);
        dt_assert (bytes == tap->bytes);
        dt_assert (digest == tap->digest);
        total += bytes;
    }
    dt_assert (total == self->bytes);
}
