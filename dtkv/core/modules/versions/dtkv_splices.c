#include "dtkv/core/modules/versions/dtkv_splices.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/msgpack_writer.h"

enum {
    STRIDE = 32,
    WHOLE_EVERY = STRIDE * STRIDE,
    CHAIN_MAX = 2 * STRIDE,
    COPY_BYTES_MIN = 16,
    BUCKET_WORDS = 7,
    BYTES_PER_STEP = 512,
};

// The length of the text from an offset up to and including the next comma. That is usually one name.
static size_t s_word_bytes (msgpack_slice_t text, size_t at)
{
    const uint8_t *comma = memchr (text.data + at, ',', text.bytes - at);
    return comma ? (size_t) (comma - text.data) + 1 - at : text.bytes - at;
}

static size_t s_common_bytes (const uint8_t *one, const uint8_t *other, size_t most)
{
    size_t bytes = 0;
    while (bytes + 8 <= most && memcmp (one + bytes, other + bytes, 8) == 0) {
        bytes += 8;
    }
    while (bytes < most && one[bytes] == other[bytes]) {
        bytes++;
    }
    return bytes;
}

// Where the words with one hash begin in the base. A name may be in several members. A full bucket
// only makes the splice a little longer.
typedef struct {
    uint32_t count;
    uint32_t offsets[BUCKET_WORDS];
} s_bucket_t;

// The most bytes that the start of a text has in common with the base at one of a bucket's offsets.
static size_t s_match (msgpack_slice_t text, msgpack_slice_t base, const s_bucket_t *bucket,
                       size_t *from)
{
    size_t most = 0;
    for (uint32_t i = 0; i < bucket->count; i++) {
        const size_t at = bucket->offsets[i];
        const size_t common =
            s_common_bytes (text.data, base.data + at, dtkv_least (text.bytes, base.bytes - at));
        *from = common > most ? at : *from;
        most = dtkv_most (most, common);
    }
    return most;
}

static void s_write_pieces (msgpack_slice_t value, msgpack_slice_t base, dt_buffer_t *out)
{
    const size_t count = base.bytes / sizeof (s_bucket_t) + 1;
    s_bucket_t *buckets = dt_zalloc (count, sizeof *buckets);
    for (size_t at = 0, bytes; at < base.bytes; at += bytes) {
        bytes = s_word_bytes (base, at);
        s_bucket_t *bucket = &buckets[dt_hash64 (base.data + at, bytes, 0) % count];
        if (bucket->count < BUCKET_WORDS) {
            bucket->offsets[bucket->count++] = (uint32_t) at;
        }
    }
    size_t written = 0;
    for (size_t at = 0, from = 0; at < value.bytes;) {
        const size_t bytes = s_word_bytes (value, at);
        const size_t common =
            s_match ((msgpack_slice_t){value.data + at, value.bytes - at}, base,
                     &buckets[dt_hash64 (value.data + at, bytes, 0) % count], &from);
        if (common < COPY_BYTES_MIN || common < bytes) {
            at += bytes;
            continue;
        }
        msgpack_write_bin (out, value.data + written, (uint32_t) (at - written));
        msgpack_write_uint (out, from);
        msgpack_write_uint (out, common);
        written = at += common;
    }
    msgpack_write_bin (out, value.data + written, (uint32_t) (value.bytes - written));
    free (buckets);
}

// False if the pieces are malformed.
static bool s_join_pieces (msgpack_cursor_t pieces, msgpack_slice_t base, dt_buffer_t *out)
{
    dt_buffer_clear (out);
    (void) dt_buffer_reserve (out, base.bytes);
    while (pieces.rc == 0 && msgpack_cursor_left (&pieces) > 0) {
        msgpack_slice_t piece;
        if (msgpack_cursor_has_bytes (&pieces)) {
            piece = msgpack_cursor_bytes (&pieces);
        } else {
            const size_t from = msgpack_cursor_uint_max (&pieces, base.bytes);
            piece.data = base.data + from;
            piece.bytes = msgpack_cursor_uint_max (&pieces, base.bytes - from);
        }
        if (pieces.rc != 0 || out->bytes + piece.bytes > DTKV_VALUE_BYTES_CEILING) {
            return false;
        }
        dt_buffer_append (out, piece.data, piece.bytes);
    }
    return pieces.rc == 0;
}

// The index of a state's base, or 0 if it is not spliced. The cursor is left at its pieces.
static uint64_t s_base_index (dtkv_state_t state, msgpack_cursor_t *pieces)
{
    *pieces = dtkv_cursor_of (state.value.data, state.value.bytes);
    return dtkv_state_is_spliced (state) ? msgpack_cursor_uint (pieces) : 0;
}

static dtkv_state_t s_version (const dtkv_versions_t *self, msgpack_slice_t path, uint64_t index)
{
    const dtkv_row_t *row = dtkv_versions_seek (self, path.bytes, path, index, true);
    return row && dtkv_versions_row_index (row) == index
               ? dtkv_state_of_row (row)
               : (dtkv_state_t){.kind = DTKV_STATE_UNKNOWN};
}

dtkv_state_t dtkv_splices_resolve (const dtkv_versions_t *self, msgpack_slice_t path,
                                   dtkv_state_t state, dt_buffer_t *value)
{
    msgpack_cursor_t chain[CHAIN_MAX];
    size_t count = 0;
    dtkv_state_t base = state;
    while (count < CHAIN_MAX && dtkv_state_is_spliced (base)) {
        base = s_version (self, path, s_base_index (base, &chain[count++]));
    }
    dt_buffer_t other = {0};
    bool is_known = base.kind == DTKV_STATE_KEY;
    while (is_known && count-- > 0) {
        dt_buffer_t *out = count % 2 ? &other : value;
        is_known = s_join_pieces (chain[count], base.value, out);
        base.value = dtkv_slice_of (out);
        raft_pacer_charge (self->tree->pacer, dtkv_cost_of_item (out->bytes));
    }
    dt_buffer_deinit (&other);
    return is_known ? (dtkv_state_t){DTKV_STATE_KEY, base.value, state.until_index} : state;
}

// Replace a version's row by one with the same state, as a splice if there is a base and that saves space.
static void s_store (dtkv_versions_t *self, dtkv_scope_t *scope, const dtkv_row_t *row,
                     dtkv_state_t state, dtkv_state_t base)
{
    if (state.kind != DTKV_STATE_KEY) {
        return;
    }
    dt_buffer_t splice = {0};
    if (base.kind == DTKV_STATE_KEY) {
        dt_assert (base.until_index > state.until_index);
        msgpack_write_uint (&splice, base.until_index);
        s_write_pieces (state.value, base.value, &splice);
        raft_pacer_charge (self->tree->pacer, state.value.bytes + base.value.bytes);
    }
    if (splice.bytes > 0 && splice.bytes < state.value.bytes) {
        state = (dtkv_state_t){.kind = DTKV_STATE_ERASED, .value = dtkv_slice_of (&splice)};
    }
    const uint64_t words[] = {state.kind, dtkv_row_word (row, DTKV_VERSION_SINCE),
                              dtkv_row_word (row, DTKV_VERSION_NUMBER)};
    dtkv_scope_put (self, scope, dtkv_row_key (row),
                    (dtkv_row_value_t){words, DTKV_VERSION_WORDS, state.value});
    dt_buffer_deinit (&splice);
}

static uint64_t s_ordinal (const dtkv_row_t *version)
{
    return dtkv_row_word (version, DTKV_VERSION_NUMBER) + 1;
}

// Step back through the rows that may have a version as their base, beginning at the version itself.
static const dtkv_row_t *s_earlier (const dtkv_versions_t *self, const dtkv_row_t *version,
                                    const dtkv_row_t *row)
{
    if (row != version && (s_ordinal (version) % STRIDE != 0 || s_ordinal (row) % STRIDE == 0)) {
        return NULL;
    }
    row = dtkv_rows_before (&self->rows, dtkv_row_key (row), row->name_bytes - sizeof (uint64_t));
    const uint64_t last_whole = (s_ordinal (version) - 1) / WHOLE_EVERY * WHOLE_EVERY;
    return row && s_ordinal (row) > last_whole ? row : NULL;
}

void dtkv_splices_add (dtkv_versions_t *self, dtkv_scope_t *scope, const dtkv_row_t *version)
{
    const dtkv_row_t *row = self->tree->splices_types ? s_earlier (self, version, version) : NULL;
    for (const dtkv_row_t *next; row; row = next) {
        next = s_earlier (self, version, row);
        if (s_ordinal (row) + (s_ordinal (row) % STRIDE ? 1 : STRIDE) == s_ordinal (version)) {
            s_store (self, scope, row, dtkv_state_of_row (row), dtkv_state_of_row (version));
        }
    }
}

// What had the version as its base gets the version's own base, so no chain becomes longer.
uint32_t dtkv_splices_release (dtkv_versions_t *self, dtkv_scope_t *scope, msgpack_slice_t path,
                               const dtkv_row_t *version)
{
    uint32_t steps = 0;
    msgpack_cursor_t pieces;
    dt_buffer_t value = {0}, base_value = {0};
    const dtkv_row_t *row = self->tree->splices_types ? s_earlier (self, version, version) : NULL;
    for (const dtkv_row_t *next; row; row = next, steps++) {
        next = s_earlier (self, version, row);
        if (s_base_index (dtkv_state_of_row (row), &pieces) == dtkv_versions_row_index (version)) {
            const dtkv_state_t base =
                s_version (self, path, s_base_index (dtkv_state_of_row (version), &pieces));
            s_store (self, scope, row,
                     dtkv_splices_resolve (self, path, dtkv_state_of_row (row), &value),
                     dtkv_splices_resolve (self, path, base, &base_value));
            steps += CHAIN_MAX + (uint32_t) (value.bytes / BYTES_PER_STEP);
        }
    }
    dt_buffer_deinit (&value);
    dt_buffer_deinit (&base_value);
    return steps;
}
