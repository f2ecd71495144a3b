// raft_files_mend - makes one file complete. Repairs, scrubs and transfers all use it.
//
// Each block is taken from the first node that has a sound copy, so replicas that are damaged in
// different places repair each other. Durable, sound blocks are never written again, unless the chain of
// checksums shows that they come from another history. That happens after a replica has diverged.

#include "base/dt_aligned.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/topic/raft_files_internal.h"

enum { PIECE_BYTES = FILES_PIECE_BLOCKS * TOPIC_BLOCK_BYTES };

typedef enum { BLOCK_LACKING, BLOCK_LOCAL, BLOCK_FETCHED } s_state_t;

typedef struct {
    files_handle_t handle;
    files_mend_t *mend;
    raft_node_list_t sources;
    bool has_sources; // `sources` is set.
    bool is_silent
        [RAFT_CONFIG_NODES_MAX]; // For each source: it has not answered, and is not asked again.
    bool has_fetched;            // A source has answered.
    bool ignores_local;
    uint8_t *piece;    // The blocks that are being looked at.
    uint8_t *received; // The answer of a source.
    dt_piece_t size;   // It grows only while blocks are fetched.
    s_state_t states[FILES_RANGE_BLOCKS];
    uint32_t previous; // The checksum of the block before, if has_previous is set.
    bool has_previous;
    bool is_lacking; // No source has one of the blocks.
    bool is_foreign; // The chain of checksums is broken.
} s_mender_t;

static uint8_t *s_block (uint8_t *blocks, uint32_t at)
{
    return blocks + (size_t) at * TOPIC_BLOCK_BYTES;
}

static uint32_t s_source_count (s_mender_t *self)
{
    if (!self->has_sources) {
        self->sources =
            self->mend->sources ? *self->mend->sources : raft_files_others (self->handle.files);
        self->has_sources = true;
    }
    return self->sources.count;
}

// Blocks that do not arrive are zeros.
static bool s_ask (s_mender_t *self, uint32_t source, files_range_t range)
{
    const size_t bytes = (size_t) range.count * TOPIC_BLOCK_BYTES;
    const int64_t start_ns = fiber_now_ns ();
    self->received = memset (dt_realloc (self->received, bytes), 0, bytes);
    self->is_silent[source] =
        self->is_silent[source] ||
        !raft_files_ask (self->handle.files, self->sources.ids[source], range, self->received);
    if (self->is_silent[source]) {
        return false;
    }
    if (self->has_fetched) { // The first piece does not show the source's pace.
        dt_piece_note (&self->size, bytes, fiber_now_ns () - start_ns);
    }
    self->has_fetched = true;
    return true;
}

// The shortest range that has all lacking blocks of a piece. It may be empty.
static files_range_t s_lacking (const s_mender_t *self, files_range_t piece)
{
    uint32_t first = 0;
    uint32_t end = piece.count;
    while (first < end && self->states[first] != BLOCK_LACKING) {
        first++;
    }
    while (first < end && self->states[end - 1] != BLOCK_LACKING) {
        end--;
    }
    return (files_range_t){piece.id, piece.from + first, end - first};
}

static void s_fetch_lacking (s_mender_t *self, files_range_t piece)
{
    files_range_t range = s_lacking (self, piece);
    for (uint32_t source = 0; range.count > 0 && source < s_source_count (self); source++) {
        (void) s_ask (self, source, range); // A source that falls silent may have sent a part.
        for (uint32_t i = 0; i < range.count; i++) {
            const uint32_t at = range.from - piece.from + i;
            if (self->states[at] == BLOCK_LACKING &&
                topic_block_is_sound (s_block (self->received, i), range.id, range.from + i)) {
                memcpy (s_block (self->piece, at), s_block (self->received, i), TOPIC_BLOCK_BYTES);
                self->states[at] = BLOCK_FETCHED;
            }
        }
        range = s_lacking (self, piece);
    }
    self->is_lacking |= range.count > 0;
}

static void s_follow_chain (s_mender_t *self, files_range_t piece)
{
    const topic_extent_t *extent = &self->mend->extent;
    for (uint32_t i = 0; i < piece.count; i++) {
        const bool is_there = self->states[i] != BLOCK_LACKING;
        if (is_there) {
            const topic_block_header_t header = topic_block_header (s_block (self->piece, i));
            self->is_foreign |= self->has_previous && header.previous != self->previous;
            self->is_foreign |=
                piece.from + i + 1 == extent->blocks && header.checksum != extent->checksum;
            self->previous = header.checksum;
        }
        self->has_previous = is_there;
    }
}

// After a failed sync, the kernel may keep showing blocks that no later sync will write [DISK-10]. So
// what an earlier process has left beyond its snapshot becomes durable only by being written again.
static bool s_needs_write (const s_mender_t *self, files_range_t piece, uint32_t at)
{
    const bool is_doubted = piece.from + at >= self->mend->extent.blocks - self->mend->doubted;
    return self->states[at] == BLOCK_FETCHED || (self->states[at] == BLOCK_LOCAL && is_doubted);
}

static int s_write_piece (s_mender_t *self, files_range_t piece)
{
    int rc = 0;
    for (uint32_t first = 0, end = 0; rc == 0 && first < piece.count; first = ++end) {
        uint32_t fetched = 0;
        for (; end < piece.count && s_needs_write (self, piece, end); end++) {
            fetched += self->states[end] == BLOCK_FETCHED;
        }
        if (end > first) {
            rc = raft_files_write_disk (&self->handle, piece.from + first, end - first,
                                        s_block (self->piece, first));
            self->mend->fetched += rc == 0 ? fetched : 0;
        }
    }
    return rc;
}

static int s_mend_piece (s_mender_t *self, files_range_t piece)
{
    raft_files_t *files = self->handle.files;
    if (self->mend->pace) {
        raft_files_sleep (files, raft_pace_take (self->mend->pace,
                                                 (uint64_t) piece.count * TOPIC_BLOCK_BYTES,
                                                 fiber_now_ns ()));
    }
    if (files->ended_rc || (self->mend->is_cancelled && *self->mend->is_cancelled)) {
        return files->ended_rc ? files->ended_rc : DT_ERR_CANCELLED;
    }
    raft_files_read_disk (&self->handle, piece.from, piece.count, self->piece);
    for (uint32_t i = 0; i < piece.count; i++) {
        const bool is_sound =
            !self->ignores_local &&
            topic_block_is_sound (s_block (self->piece, i), piece.id, piece.from + i);
        self->states[i] = is_sound ? BLOCK_LOCAL : BLOCK_LACKING;
    }
    s_fetch_lacking (self, piece);
    s_follow_chain (self, piece);
    return self->is_foreign ? DT_ERR_FOREIGN : s_write_piece (self, piece);
}

static int s_mend_from (s_mender_t *self, uint32_t from)
{
    const topic_extent_t *extent = &self->mend->extent;
    self->has_previous = self->is_foreign = self->is_lacking = false;
    int rc = 0;
    while (rc == 0 && from < extent->blocks) {
        const uint32_t left = extent->blocks - from, wanted = self->size.bytes / TOPIC_BLOCK_BYTES;
        const uint32_t count = left < wanted ? left : wanted;
        self->piece = dt_aligned_new (TOPIC_BLOCK_BYTES, (size_t) count * TOPIC_BLOCK_BYTES);
        rc = s_mend_piece (self, (files_range_t){extent->id, from, count});
        dt_aligned_free (self->piece);
        from += count;
    }
    return rc == 0 && self->is_lacking ? DT_ERR_CORRUPT : rc;
}

// Only a node whose last block has the right checksum may replace blocks that look sound.
static int s_replace (s_mender_t *self)
{
    const topic_extent_t *extent = &self->mend->extent;
    const files_range_t last = {extent->id, extent->blocks - 1, 1};
    for (uint32_t source = 0; source < s_source_count (self); source++) {
        self->is_silent[source] = !s_ask (self, source, last) ||
                                  topic_block_header (self->received).checksum != extent->checksum;
    }
    self->ignores_local = true;
    const int rc = s_mend_from (self, 0);
    return rc == DT_ERR_FOREIGN ? DT_ERR_CORRUPT : rc;
}

int raft_files_mend (raft_files_t *self, files_mend_t *mend)
{
    s_mender_t mender = {
        .handle = {.files = self, .id = mend->extent.id},
        .mend = mend,
        .size = dt_piece (PIECE_BYTES),
    };
    int rc = s_mend_from (&mender, mend->from);
    if (rc == DT_ERR_FOREIGN) {
        mend->was_foreign = true;
        rc = s_source_count (&mender) > 0 ? s_replace (&mender) : DT_ERR_CORRUPT;
    } else if (rc == DT_ERR_CORRUPT && mender.is_silent[0]) {
        rc = DT_ERR_TIMEOUT;
    }
    raft_files_close (&mender.handle);
    free (mender.received);
    return rc;
}
