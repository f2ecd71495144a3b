#include "tests/dtkv/kv_readers.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_random.h"
#include "dtkv/core/dtkv_snapshot.h"
#include "dtkv/core/modules/topics/dtkv_topic_record.h"
#include "raft/session/dtkv_record.h"
#include "storage/storage_bytes.h"

enum {
    NODES_AT = 32,       // In the header: the number of nodes.
    HEAD_BYTES = 16,     // The start of a record has its kind, its flags and its lengths.
    SHORTEST_BYTES = 12, // No record is shorter.
};

int kv_readers_check (const dt_buffer_t *stream)
{
    dtkv_restore_t *checking = dtkv_restore_new_checking (1);
    (void) dtkv_restore_feed (checking, stream->data, stream->bytes);
    const int verdict = dtkv_restore_verdict (checking);
    dtkv_restore_destroy (&checking);
    return verdict;
}

int kv_readers_compare (const uint8_t *data, size_t bytes, size_t chunk, bool mends_digest)
{
    dtkv_teams_budget_t budget = {.age_ms = 1000};
    dtkv_restore_t *loading = dtkv_restore_new (
        &(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT, .teams_budget = &budget});
    dtkv_restore_t *checking = dtkv_restore_new_checking (1);
    // The end's first byte completes the last topic, which counts in the digest.
    const size_t end = mends_digest && bytes > DTKV_END_BYTES ? bytes - DTKV_END_BYTES + 1 : bytes;
    for (size_t at = 0; at < end; at += chunk) {
        const size_t piece = end - at < chunk ? end - at : chunk;
        const int rc = dtkv_restore_feed (loading, data + at, piece);
        const int checked_rc = dtkv_restore_feed (checking, data + at, piece);
        dt_assert (checked_rc == rc);
    }
    if (end < bytes) {
        dt_buffer_t tail = {0};
        dtkv_record_write_end (dtkv_restore_digest (loading), &tail);
        (void) dtkv_restore_feed (loading, tail.data + 1, tail.bytes - 1);
        (void) dtkv_restore_feed (checking, tail.data + 1, tail.bytes - 1);
        dt_buffer_deinit (&tail);
    }
    const int verdict = dtkv_restore_verdict (loading);
    dt_assert (dtkv_restore_verdict (checking) == verdict);
    dt_assert (dtkv_restore_offset (checking) == dtkv_restore_offset (loading));
    dt_assert (dtkv_restore_digest (checking) == dtkv_restore_digest (loading));
    while (dtkv_restore_free_some (checking)) {
    }
    dtkv_restore_destroy (&checking);
    dtkv_restore_destroy (&loading);
    return verdict;
}

// Where the records of a good stream begin, and where it ends. Returns the number of records.
static size_t s_find_records (const dt_buffer_t *stream, size_t *starts)
{
    dtkv_restore_t *restore = dtkv_restore_new_checking (1);
    size_t count = 0;
    starts[0] = 0;
    for (size_t at = 0; at < stream->bytes; at += SHORTEST_BYTES) {
        const size_t left = stream->bytes - at;
        const int rc = dtkv_restore_feed (restore, stream->data + at,
                                          left < SHORTEST_BYTES ? left : SHORTEST_BYTES);
        dt_assert (rc == 0);
        if (dtkv_restore_offset (restore) > starts[count]) {
            starts[++count] = dtkv_restore_offset (restore);
        }
    }
    dtkv_restore_destroy (&restore);
    return count;
}

// Flip a bit of the record at [from, to), or leave it out, or repeat it at `elsewhere`.
static void s_damage (const dt_buffer_t *stream, const size_t place[3], dt_random_t *random,
                      dt_buffer_t *out)
{
    const size_t from = place[0], to = place[1], elsewhere = place[2];
    const uint64_t kind = dt_random_below (random, 4);
    if (kind < 2 || from == 0 || elsewhere == 0) {
        const size_t span = kind == 0 && to - from > HEAD_BYTES ? HEAD_BYTES : to - from;
        dt_buffer_append (out, stream->data, stream->bytes);
        const size_t at = from + dt_random_below (random, span);
        dt_assert (out->data && at < out->bytes);
        out->data[at] ^= (uint8_t) (1u << dt_random_below (random, 8));
        return;
    }
    const bool repeats = kind == 2;
    const size_t resume = repeats ? elsewhere : to;
    dt_buffer_append (out, stream->data, repeats ? elsewhere : from);
    dt_buffer_append (out, stream->data + from, repeats ? to - from : 0);
    dt_buffer_append (out, stream->data + resume, stream->bytes - resume);
    // The count of nodes is mended, because a wrong one would hide all other differences.
    const size_t count_at = (size_t) dtkv_topic_record_preface_bytes (stream->data) + NODES_AT;
    if (stream->data[from] == DTKV_RECORD_NODE) {
        const uint64_t nodes = bytes_get_u64 (out->data + count_at);
        bytes_put_u64 (out->data + count_at, repeats ? nodes + 1 : nodes - 1);
    }
}

unsigned kv_readers_compare_damaged (const dt_buffer_t *stream, uint64_t seed, unsigned count)
{
    const int rc = kv_readers_compare (stream->data, stream->bytes, stream->bytes, true);
    dt_assert (rc == 0);
    size_t *starts = dt_malloc ((stream->bytes / SHORTEST_BYTES + 2) * sizeof *starts);
    const size_t records = s_find_records (stream, starts);
    dt_random_t random;
    dt_random_init (&random, seed);
    dt_buffer_t damaged = {0};
    unsigned accepted = 0;
    for (unsigned i = 0; i < count; i++) {
        const size_t record = dt_random_below (&random, records);
        const size_t place[] = {starts[record], starts[record + 1],
                                starts[dt_random_below (&random, records)]};
        dt_buffer_clear (&damaged);
        s_damage (stream, place, &random, &damaged);
        accepted += kv_readers_compare (damaged.data, damaged.bytes, 1000, true) == 0;
    }
    dt_buffer_deinit (&damaged);
    free (starts);
    return accepted;
}
