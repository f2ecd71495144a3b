// The claims of all holds are in one ranked list. The claims at and below a path are a range of it, and so
// are those at each directory above the path. The figures of a range say whether any of them conflicts.

#include "dtkv/core/modules/cross/dtkv_holds.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_holds.h"
#include "transport/protocol/protocol_ledger.h"

enum {
    ELEMENTS = 19,
    LAST_HEADERS_BYTES_MAX = 5 * 5 + MSGPACK_HEADER_BYTES_MAX, // Of five slices and the stamp.
    FREED_MAX = 256, // The other coordinators find out when they ask again.
    CLAIM_MEMORY = DT_RANKED_ITEM_MEMORY + 32,
};

// Each figure counts all claims, and the one after it only those that write.
enum {
    GRANTED = 0,
    DOUBTFUL = 2,
    EARLIEST = DT_RANKED_SUMS, // UINT64_MAX minus the ticket.
};

typedef struct s_record s_record_t;

typedef struct {
    const uint8_t *path;
    uint32_t path_bytes;
    bool writes;
    const s_record_t *record;
} s_claim_t;
DTKV_BY_PATH_ITEM (s_claim_t);

// One allocation: the claims are followed by the encoding, into which all slices point.
struct s_record {
    dtkv_hold_t hold;
    msgpack_slice_t encoded;
    uint64_t digest;
    size_t count;
    s_claim_t claims[];
};

static void s_write_bytes (dt_buffer_t *out, msgpack_slice_t bytes)
{
    msgpack_write_bin (out, bytes.data, (uint32_t) bytes.bytes);
}

// The start of the encoding. The slices and the stamp follow.
static uint8_t *s_put_numbers (uint8_t *place, const dtkv_hold_t *hold)
{
    const uint64_t numbers[] = {hold->id,    hold->ticket, hold->since,       hold->began_ms,
                                hold->key,   hold->writer, hold->tried_index, hold->state,
                                hold->home,  hold->node,   hold->round,       hold->operation,
                                hold->forced};
    place = msgpack_put_array (place, ELEMENTS);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        place = msgpack_put_uint (place, numbers[i]);
    }
    return hold->is_proven ? msgpack_put_true (place) : msgpack_put_false (place);
}

// Afterwards, the slice points to its copy.
static uint8_t *s_put_slice (uint8_t *place, msgpack_slice_t *slice)
{
    place = msgpack_put_bin (place, slice->bytes);
    slice->data = slice->bytes > 0 ? memcpy (place, slice->data, slice->bytes) : place;
    return place + slice->bytes;
}

static dtkv_hold_t s_decode (msgpack_cursor_t *cursor, uint64_t index)
{
    dtkv_hold_t hold = {0};
    dtkv_require_array (cursor, ELEMENTS);
    hold.id = msgpack_cursor_uint (cursor);
    hold.ticket = msgpack_cursor_uint_max (cursor, index);
    hold.since = msgpack_cursor_uint (cursor);
    hold.began_ms = msgpack_cursor_uint (cursor);
    hold.key = msgpack_cursor_uint (cursor);
    hold.writer = msgpack_cursor_uint (cursor);
    hold.tried_index = msgpack_cursor_uint_max (cursor, index);
    hold.state = (uint32_t) msgpack_cursor_uint_max (cursor, DTKV_HOLD_DECIDED);
    hold.home = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    hold.node = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    hold.round = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
    hold.operation = (uint32_t) msgpack_cursor_uint_max (cursor, UINT8_MAX);
    hold.forced = (uint32_t) msgpack_cursor_uint_max (cursor, PROTOCOL_FORCED_COMMIT);
    hold.is_proven = msgpack_cursor_bool (cursor);
    hold.claims = msgpack_cursor_bytes (cursor);
    hold.body = msgpack_cursor_bytes (cursor);
    hold.refusals = msgpack_cursor_bytes (cursor);
    hold.caller = msgpack_cursor_bytes (cursor);
    hold.tie = msgpack_cursor_bytes (cursor);
    hold.stamp = msgpack_cursor_uint_max (cursor, INT64_MAX);
    return hold;
}

void dtkv_claim_write (dt_buffer_t *claims, msgpack_slice_t path, bool writes)
{
    s_write_bytes (claims, path);
    msgpack_write_bool (claims, writes);
}

static bool s_next_claim (msgpack_cursor_t *cursor, s_claim_t *claim)
{
    if (msgpack_cursor_left (cursor) == 0) {
        return false;
    }
    const msgpack_slice_t path = msgpack_cursor_bytes (cursor);
    *claim = (s_claim_t){path.data, (uint32_t) path.bytes, msgpack_cursor_bool (cursor), NULL};
    return cursor->rc == 0;
}

void dtkv_hold_write_paths (const dtkv_hold_t *hold, dt_buffer_t *paths)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (hold->claims.data, hold->claims.bytes);
    for (s_claim_t claim; s_next_claim (&cursor, &claim);) {
        if (claim.writes) {
            msgpack_write_bin (paths, claim.path, claim.path_bytes);
        }
    }
}

// SIZE_MAX if the run is malformed.
static size_t s_count_claims (msgpack_slice_t claims)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (claims.data, claims.bytes);
    size_t count = 0;
    for (s_claim_t claim; s_next_claim (&cursor, &claim);) {
        count++;
    }
    return cursor.rc == 0 ? count : SIZE_MAX;
}

static s_record_t *s_record_new (const dtkv_hold_t *hold)
{
    uint8_t numbers[ELEMENTS * MSGPACK_HEADER_BYTES_MAX];
    const size_t numbers_bytes = (size_t) (s_put_numbers (numbers, hold) - numbers);
    const size_t bytes_max = numbers_bytes + hold->claims.bytes + hold->body.bytes +
                             hold->refusals.bytes + hold->caller.bytes + hold->tie.bytes +
                             LAST_HEADERS_BYTES_MAX;
    const size_t count = s_count_claims (hold->claims);
    dt_assert (count != SIZE_MAX);
    s_record_t *self = dt_malloc (sizeof *self + count * sizeof (s_claim_t) + bytes_max);
    self->hold = *hold;
    self->hold.quiet_rounds = 0;
    self->count = count;
    uint8_t *start = memcpy (self->claims + count, numbers, numbers_bytes);
    uint8_t *place = s_put_slice (start + numbers_bytes, &self->hold.claims);
    place = s_put_slice (place, &self->hold.body);
    place = s_put_slice (place, &self->hold.refusals);
    place = s_put_slice (place, &self->hold.caller);
    place = s_put_slice (place, &self->hold.tie);
    place = msgpack_put_uint (place, hold->stamp);
    self->encoded = (msgpack_slice_t){start, (size_t) (place - start)};
    dt_assert (self->encoded.bytes <= bytes_max);
    self->digest = dt_hash64 (start, self->encoded.bytes, 0);
    msgpack_cursor_t cursor = dtkv_cursor_of (self->hold.claims.data, self->hold.claims.bytes);
    for (s_claim_t *claim = self->claims; claim < self->claims + count; claim++) {
        (void) s_next_claim (&cursor, claim);
        claim->record = self;
    }
    return self;
}

// --- the two lists ---------------------------------------------------------------------------------

// A hold may claim a path twice. Its own claims are in one array, so their addresses order them alike on
// all replicas.
static bool s_claim_is_before (const void *item, const void *key)
{
    const s_claim_t *one = item, *other = key;
    const int order =
        dtkv_path_compare (one->path, one->path_bytes, other->path, other->path_bytes);
    if (order != 0) {
        return order < 0;
    }
    return one->record == other->record ? one < other
                                        : one->record->hold.ticket < other->record->hold.ticket;
}

static bool s_is_granted (const dtkv_hold_t *hold)
{
    return hold->state == DTKV_HOLD_GRANTED || hold->state == DTKV_HOLD_DOUBTFUL;
}

static dt_figures_t s_figures (const s_claim_t *claim)
{
    const dtkv_hold_t *hold = &claim->record->hold;
    dt_figures_t figures = {0};
    for (int only_writes = 0; only_writes <= claim->writes; only_writes++) {
        figures.of[GRANTED + only_writes] = s_is_granted (hold);
        figures.of[DOUBTFUL + only_writes] = hold->state == DTKV_HOLD_DOUBTFUL;
        figures.of[EARLIEST + only_writes] = UINT64_MAX - hold->ticket;
    }
    return figures;
}

// `bytes` may be negative, modulo 2^64.
static void s_charge (dtkv_holds_t *self, uint64_t writer, uint64_t bytes)
{
    uint64_t *share = dt_by_id_find (&self->shares, writer);
    if (!share) {
        share = dt_zalloc (1, sizeof *share);
        dt_by_id_add (&self->shares, writer, share);
    }
    self->memory += bytes;
    *share += bytes;
    if (*share == 0) {
        free (dt_by_id_take (&self->shares, writer));
    }
}

uint64_t dtkv_holds_memory_of (const dtkv_holds_t *self, uint64_t writer)
{
    const uint64_t *share = dt_by_id_find (&self->shares, writer);
    return share ? *share : 0;
}

uint64_t dtkv_holds_share (const dtkv_holds_t *self, uint64_t writer)
{
    return protocol_ledger_share (PROTOCOL_POOL_HOLD_BYTES, DTKV_HOLDS_BYTES_MAX, self->memory,
                                  dtkv_holds_memory_of (self, writer));
}

// `sign` is 1 or UINT64_MAX.
static void s_count (dtkv_holds_t *self, const s_record_t *record, uint64_t sign)
{
    const dtkv_hold_t *hold = &record->hold;
    self->digest += sign * record->digest;
    s_charge (self, hold->writer,
              sign * (CLAIM_MEMORY * (record->count + 2) + record->encoded.bytes));
    self->doubtful += (uint32_t) sign * (hold->state == DTKV_HOLD_DOUBTFUL);
    self->promises += (uint32_t) sign * (hold->state == DTKV_HOLD_GRANTED && hold->body.bytes > 0);
    self->granted += (uint32_t) sign * s_is_granted (hold);
    self->waiting += (uint32_t) sign * (hold->state == DTKV_HOLD_WAITING);
    if (s_is_granted (hold) && hold->body.bytes > 0) {
        if (!self->promised) {
            self->promised = dt_zalloc (DTKV_HOLDS_WRITERS, sizeof *self->promised);
        }
        dtkv_growth_t *growth = &self->promised[hold->writer % DTKV_HOLDS_WRITERS];
        growth->keys += sign * record->count;
        growth->bytes += sign * hold->body.bytes;
    }
}

// NULL if there is none.
static s_record_t *s_remove (dtkv_holds_t *self, uint64_t id)
{
    s_record_t *record = dt_by_id_take (&self->items, id);
    if (!record) {
        return NULL;
    }
    for (const s_claim_t *claim = record->claims; claim < record->claims + record->count; claim++) {
        const s_claim_t *removed = dt_ranked_remove (
            &self->claims, dt_ranked_search (&self->claims, s_claim_is_before, claim, NULL));
        dt_assert (removed == claim);
    }
    s_count (self, record, UINT64_MAX);
    return record;
}

void dtkv_holds_put (dtkv_holds_t *self, const dtkv_hold_t *hold)
{
    s_record_t *record = s_record_new (hold);
    free (s_remove (self, record->hold.id));
    dt_by_id_add (&self->items, record->hold.id, record);
    for (s_claim_t *claim = record->claims; claim < record->claims + record->count; claim++) {
        const size_t at = dt_ranked_search (&self->claims, s_claim_is_before, claim, NULL);
        const dt_figures_t figures = s_figures (claim);
        dt_ranked_insert (&self->claims, at, claim);
        dt_ranked_set (&self->claims, at, claim, &figures);
    }
    s_count (self, record, 1);
}

dtkv_hold_t *dtkv_holds_at (const dtkv_holds_t *self, size_t at)
{
    return dt_by_id_at (&self->items, at);
}

size_t dtkv_holds_position (const dtkv_holds_t *self, uint64_t id)
{
    return dt_by_id_position (&self->items, id);
}

dtkv_hold_t *dtkv_holds_find (const dtkv_holds_t *self, uint64_t id)
{
    return dt_by_id_find (&self->items, id);
}

void dtkv_holds_deinit (dtkv_holds_t *self)
{
    dt_ranked_deinit (&self->claims, NULL);
    dt_by_id_deinit (&self->items, free);
    dt_by_id_deinit (&self->shares, free);
    free (self->promised);
    *self = (dtkv_holds_t){0};
}

void dtkv_holds_clear (dtkv_holds_t *self)
{
    const uint64_t fence = self->fence;
    dtkv_holds_deinit (self);
    self->fence = fence;
}

// --- conflicts -------------------------------------------------------------------------------------

// The first claim from a position on that is selected, and whose path is at, below or above this one. Its
// position; SIZE_MAX if there is none. It jumps over the claims beside the directories above the path.
static size_t s_next_related (const dtkv_holds_t *self, size_t from, msgpack_slice_t path,
                              dt_ranked_filter_t filter)
{
    for (;;) {
        const size_t at = dt_ranked_next (&self->claims, from, filter);
        const s_claim_t *claim = dt_ranked_at (&self->claims, at);
        if (!claim) {
            return SIZE_MAX;
        }
        if (dtkv_path_is_below (claim->path, claim->path_bytes, path.data, path.bytes) ||
            dtkv_path_is_below (path.data, path.bytes, claim->path, claim->path_bytes)) {
            return at;
        }
        if (dtkv_path_compare (claim->path, claim->path_bytes, path.data, path.bytes) > 0) {
            return SIZE_MAX;
        }
        const size_t shared =
            dtkv_path_shared (claim->path, claim->path_bytes, path.data, path.bytes);
        const uint8_t *dot = memchr (path.data + shared, '.', path.bytes - shared);
        from = dtkv_by_path_before (&self->claims, path.data,
                                    dot ? (size_t) (dot - path.data) : path.bytes);
        dt_assert (from > at);
    }
}

const dtkv_hold_t *dtkv_holds_against (const dtkv_holds_t *self, msgpack_slice_t path, bool writes,
                                       dtkv_hold_state_t state)
{
    const int figure = (state == DTKV_HOLD_DOUBTFUL ? DOUBTFUL : GRANTED) + !writes;
    const size_t at = s_next_related (self, 0, path, (dt_ranked_filter_t){figure, 1});
    const s_claim_t *claim = at == SIZE_MAX ? NULL : dt_ranked_at (&self->claims, at);
    return claim ? &claim->record->hold : NULL;
}

const dtkv_hold_t *dtkv_holds_against_any (const dtkv_holds_t *self, msgpack_slice_t claims,
                                           dtkv_hold_state_t state)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (claims.data, claims.bytes);
    const dtkv_hold_t *hold = NULL;
    for (s_claim_t claim; !hold && s_next_claim (&cursor, &claim);) {
        hold = dtkv_holds_against (self, (msgpack_slice_t){claim.path, claim.path_bytes},
                                   claim.writes, state);
    }
    return hold;
}

bool dtkv_holds_is_turn (const dtkv_holds_t *self, msgpack_slice_t claims, uint64_t ticket)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (claims.data, claims.bytes);
    for (s_claim_t claim; s_next_claim (&cursor, &claim);) {
        const dt_ranked_filter_t earlier = {EARLIEST + !claim.writes, UINT64_MAX - ticket + 1};
        if (s_next_related (self, 0, (msgpack_slice_t){claim.path, claim.path_bytes}, earlier) !=
            SIZE_MAX) {
            return false;
        }
    }
    return true;
}

// Behind a claim that writes, the others on the same path still have to wait.
static void s_find_freed (const dtkv_holds_t *self, const s_record_t *gone, dt_buffer_t *freed)
{
    const dtkv_hold_t *seen[FREED_MAX];
    size_t count = 0, looks = 0;
    for (const s_claim_t *own = gone->claims; own < gone->claims + gone->count; own++) {
        const msgpack_slice_t path = {own->path, own->path_bytes};
        const dt_ranked_filter_t conflicting = {EARLIEST + !own->writes, 1};
        for (size_t at = 0;
             looks < FREED_MAX && (at = s_next_related (self, at, path, conflicting)) != SIZE_MAX;
             looks++) {
            const s_claim_t *claim = dt_ranked_at (&self->claims, at);
            const dtkv_hold_t *hold = &claim->record->hold;
            size_t known = 0;
            while (known < count && seen[known] != hold) {
                known++;
            }
            seen[known] = hold;
            if (known == count && hold->state == DTKV_HOLD_WAITING &&
                dtkv_holds_is_turn (self, hold->claims, hold->ticket)) {
                msgpack_write_uint (freed, hold->node);
                msgpack_write_uint (freed, hold->id);
            }
            count += known == count;
            at = claim->writes
                     ? dtkv_by_path_through (&self->claims, claim->path, claim->path_bytes, NULL)
                     : at + 1;
        }
    }
}

dtkv_hold_t *dtkv_holds_take (dtkv_holds_t *self, uint64_t id, dt_buffer_t *freed)
{
    s_record_t *record = s_remove (self, id);
    dt_assert (record);
    if (self->waiting > 0) {
        s_find_freed (self, record, freed);
    }
    return &record->hold;
}

dtkv_growth_t dtkv_holds_promised (const dtkv_holds_t *self, const dtkv_hold_t *hold)
{
    const uint64_t slot = hold->writer % DTKV_HOLDS_WRITERS;
    dtkv_growth_t growth = self->promised ? self->promised[slot] : (dtkv_growth_t){0};
    const s_record_t *own = dt_by_id_find (&self->items, hold->id);
    if (own && own->hold.writer == hold->writer && s_is_granted (&own->hold) &&
        own->hold.body.bytes > 0) {
        growth.keys -= own->count;
        growth.bytes -= own->hold.body.bytes;
    }
    return growth;
}

// --- the table as a whole --------------------------------------------------------------------------

uint64_t dtkv_holds_digest (const dtkv_holds_t *self)
{
    return self->digest + dt_hash_mix (self->fence);
}

void dtkv_holds_write (const dtkv_holds_t *self, dt_buffer_t *out)
{
    if (dtkv_holds_is_empty (self)) {
        return;
    }
    dt_buffer_t all = {0};
    msgpack_write_uint (&all, self->fence);
    const s_record_t *record;
    for (size_t i = 0; (record = dt_by_id_at (&self->items, i)); i++) {
        dt_buffer_append (&all, record->encoded.data, record->encoded.bytes);
    }
    s_write_bytes (out, (msgpack_slice_t){all.data, all.bytes});
    dt_buffer_deinit (&all);
}

static bool s_has_sound_claims (const dtkv_holds_t *self, const dtkv_hold_t *hold)
{
    msgpack_cursor_t cursor = dtkv_cursor_of (hold->claims.data, hold->claims.bytes);
    for (s_claim_t claim; s_next_claim (&cursor, &claim);) {
        claim.record = &(const s_record_t){.hold.ticket = hold->ticket};
        const s_claim_t *next = dt_ranked_at (
            &self->claims, dt_ranked_search (&self->claims, s_claim_is_before, &claim, NULL));
        if (next && next->record->hold.ticket == hold->ticket) {
            return false; // Two holds with one ticket would have no order.
        }
    }
    return cursor.rc == 0;
}

bool dtkv_holds_read (dtkv_holds_t *self, msgpack_slice_t *encoded, uint64_t index)
{
    dt_assert (dtkv_holds_is_empty (self));
    msgpack_cursor_t outer = dtkv_cursor_of (encoded->data, encoded->bytes);
    if (!msgpack_cursor_has_bytes (&outer)) {
        return true;
    }
    const msgpack_slice_t all = msgpack_cursor_bytes (&outer);
    *encoded = (msgpack_slice_t){outer.place, msgpack_cursor_left (&outer)};
    msgpack_cursor_t cursor = dtkv_cursor_of (all.data, all.bytes);
    self->fence = msgpack_cursor_uint_max (&cursor, index);
    while (msgpack_cursor_left (&cursor) > 0) {
        const dtkv_hold_t hold = s_decode (&cursor, index);
        if (cursor.rc != 0 || hold.ticket == 0 || !s_has_sound_claims (self, &hold) ||
            dtkv_holds_at (self, dtkv_holds_position (self, hold.id)) ||
            self->memory > DTKV_HOLDS_ENCODED_MAX) {
            return false;
        }
        dtkv_holds_put (self, &hold);
    }
    return cursor.rc == 0 && !dtkv_holds_is_empty (self);
}

void dtkv_holds_check (const dtkv_holds_t *self)
{
    dtkv_holds_t counted = {0};
    size_t claims = 0;
    const s_record_t *record;
    for (size_t i = 0; (record = dt_by_id_at (&self->items, i)); i++) {
        dt_assert (dtkv_holds_position (self, record->hold.id) == i);
        msgpack_cursor_t cursor = dtkv_cursor_of (record->encoded.data, record->encoded.bytes);
        dt_assert (s_decode (&cursor, UINT64_MAX).tie.data == record->hold.tie.data);
        dt_assert (msgpack_cursor_finished (&cursor));
        s_count (&counted, record, 1);
        claims += record->count;
    }
    dt_assert (claims == dt_ranked_count (&self->claims));
    dt_assert (counted.digest == self->digest);
    dt_assert (counted.memory == self->memory);
    dt_assert (counted.granted == self->granted);
    dt_assert (counted.waiting == self->waiting);
    dt_assert (counted.doubtful == self->doubtful);
    dt_assert (counted.promises == self->promises);
    dt_assert (counted.shares.count == self->shares.count);
    dt_ranked_check (&self->claims);
    dtkv_holds_deinit (&counted);
}
