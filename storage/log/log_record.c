#include "storage/log/log_record.h"

#include <endian.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_crc32c.h"
#include "base/dt_planted.h"
#include "storage/log/log_sector.h"

enum {
    HEADER_CRC_FROM = 8, // the header crc covers what follows it
    CHAIN_CRC_FROM = 12, // the chain crc covers what follows it, and the body
};

// Two neighbours of the header as the one word they are in memory.
static uint64_t s_pair (uint32_t first, uint32_t second)
{
    return htole64 ((uint64_t) second << 32 | first);
}

// Compilers would join two words by one wide load.
static void s_put_words (uint8_t *to, const volatile uint64_t *words, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        uint64_t word = words[i];
        memcpy (to + i * sizeof word, &word, sizeof word);
    }
}

// The header is made, checked and copied by whole words, and the checksums are taken of what is
// copied, not of the copy: to read what was just written in pieces, or is wider than they, a
// processor first waits until all it wrote before has reached the cache.
uint32_t log_record_encode (uint8_t *to, const log_record_scope_t *scope, const log_entry_t *entry,
                            uint64_t synced_index, uint32_t chain)
{
    enum { CHAIN = offsetof (log_record_header_t, chain_crc) / 8, WORDS = 12 };
    uint64_t distance = entry->index - synced_index;
    // A proof too far back to be expressed is not given at all.
    uint32_t distance32 = synced_index == 0 || distance >= UINT32_MAX ? UINT32_MAX : distance;
    uint64_t words[WORDS] = {
        [2] = htole64 (entry->index),
        htole64 (entry->term),
        htole64 (entry->cluster_time_ms),
        htole64 (entry->wall_ms),
        htole64 (entry->principal),
        htole64 (entry->session_id),
        htole64 (entry->session_seq),
        htole64 (entry->session_ack),
        s_pair (scope->group_id, distance32),
        s_pair (scope->segment_seq,
                (uint32_t) entry->proven << 24 | (uint32_t) entry->type << 16 | entry->operation),
    };
    _Static_assert(sizeof words == sizeof (log_record_header_t), "the whole header");
    uint32_t body_bytes = htole32 (entry->payload_bytes);
    chain = dt_crc32c (chain, &body_bytes, sizeof body_bytes);
    chain = dt_crc32c (chain, &words[CHAIN + 1], sizeof words - (CHAIN + 1) * sizeof words[0]);
    chain = dt_crc32c (chain, entry->payload, entry->payload_bytes);
    words[CHAIN] = s_pair (chain, entry->payload_bytes);
    words[0] = s_pair (LOG_RECORD_MAGIC, dt_crc32c (scope->salt, &words[CHAIN],
                                                    sizeof words - CHAIN * sizeof words[0]));
    s_put_words (to, words, WORDS);
    size_t bytes = sizeof words + entry->payload_bytes;
    if (entry->payload_bytes) {
        memcpy (to + sizeof words, entry->payload, entry->payload_bytes);
    }
    memset (to + bytes, 0, log_align (bytes, 8) - bytes);
    return chain;
}

static bool s_type_known (uint8_t type)
{
    return type <= LOG_ENTRY_TYPE_LAST || type == LOG_RECORD_MARKER || type == LOG_RECORD_END;
}

static uint32_t s_word (const uint8_t *from, size_t offset)
{
    uint32_t word;
    memcpy (&word, from + offset, sizeof word);
    return le32toh (word);
}

bool log_record_is_header (const uint8_t *from, const log_record_scope_t *scope,
                           uint32_t *segment_seq)
{
    if (s_word (from, offsetof (log_record_header_t, magic)) != LOG_RECORD_MAGIC ||
        s_word (from, offsetof (log_record_header_t, header_crc)) !=
            dt_crc32c (scope->salt, from + HEADER_CRC_FROM,
                       LOG_RECORD_HEADER_BYTES - HEADER_CRC_FROM) ||
        s_word (from, offsetof (log_record_header_t, group_id)) != scope->group_id) {
        return false;
    }
    *segment_seq = s_word (from, offsetof (log_record_header_t, segment_seq));
    return true;
}

bool log_record_decode_header (const uint8_t *from, const log_record_scope_t *scope,
                               log_record_t *record)
{
    uint32_t segment_seq;
    if (!log_record_is_header (from, scope, &segment_seq) || segment_seq != scope->segment_seq ||
        !s_type_known (from[offsetof (log_record_header_t, type)])) {
        return false;
    }
    log_record_header_t header;
    memcpy (&header, from, sizeof header);
    record->entry = (log_entry_t){
        .index = le64toh (header.index),
        .term = le64toh (header.term),
        .cluster_time_ms = le64toh (header.cluster_time_ms),
        .wall_ms = le64toh (header.wall_ms),
        .principal = le64toh (header.principal),
        .session_id = le64toh (header.session_id),
        .session_seq = le64toh (header.session_seq),
        .session_ack = le64toh (header.session_ack),
        .payload_bytes = le32toh (header.body_bytes),
        .operation = le16toh (header.operation),
        .type = header.type,
        .proven = header.proven,
    };
    record->chain = le32toh (header.chain_crc);
    uint32_t distance = le32toh (header.synced_distance);
    bool known = distance != UINT32_MAX && distance <= record->entry.index;
    record->synced_index = known ? record->entry.index - distance : 0;
    return true;
}

bool log_bytes_zero (const uint8_t *data, size_t bytes)
{
    // Zero throughout: the first word is, and every byte equals the one 8 before it.
    if (bytes < 8) {
        static const uint8_t zeros[8];
        return memcmp (data, zeros, bytes) == 0;
    }
    uint64_t word;
    memcpy (&word, data, sizeof word);
    return word == 0 && memcmp (data, data + 8, bytes - 8) == 0;
}

static log_run_result_t s_more (log_run_t *self, uint64_t need)
{
    self->need = need;
    return LOG_RUN_MORE;
}

static log_run_result_t s_bad (log_run_t *self, const char *why)
{
    self->why = why;
    return LOG_RUN_BAD;
}

// Step over the zeros before the next flush. True: a record begins at the new position, or should.
static log_run_result_t s_skip_gap (log_run_t *self)
{
    for (;;) {
        if (self->position + LOG_RECORD_HEADER_BYTES > self->limit) {
            return LOG_RUN_UNWRITTEN;
        }
        uint64_t sector_end = log_align (self->position + 1, LOG_FLUSH_ALIGN);
        sector_end = sector_end < self->limit ? sector_end : self->limit;
        size_t here = sector_end - self->position;
        size_t at = self->position - self->offset;
        if (self->bytes - at >= 8 && !log_bytes_zero (self->data + at, 8)) {
            return LOG_RUN_RECORD;
        }
        if (self->bytes - at < here) {
            return s_more (self, here);
        }
        if (!log_bytes_zero (self->data + at, here)) {
            return LOG_RUN_RECORD;
        }
        if (self->position % LOG_FLUSH_ALIGN == 0) {
            return LOG_RUN_UNWRITTEN;
        }
        self->position = sector_end;
    }
}

// There is no header at the position. The sector before is written; is this one, too?
static log_run_result_t s_no_header (log_run_t *self)
{
    if (self->position % LOG_FLUSH_ALIGN == 0) {
        uint64_t rest = self->limit - self->position;
        size_t sector_bytes = rest < LOG_FLUSH_ALIGN ? rest : LOG_FLUSH_ALIGN;
        size_t at = self->position - self->offset;
        if (self->bytes - at < sector_bytes) {
            return s_more (self, sector_bytes);
        }
        if (log_sector_unwritten (self->data + at, sector_bytes, &self->scope)) {
            return LOG_RUN_UNWRITTEN;
        }
    }
    return s_bad (self, "the record's header is damaged");
}

log_run_result_t log_run_next (log_run_t *self, log_record_t *record)
{
    dt_assert (self->position >= self->offset);
    dt_assert (self->position <= self->offset + self->bytes);
    dt_assert (self->position % 8 == 0);
    log_run_result_t result = s_skip_gap (self);
    if (result != LOG_RUN_RECORD) {
        return result;
    }
    size_t at = self->position - self->offset;
    if (self->bytes - at < LOG_RECORD_HEADER_BYTES) {
        return s_more (self, LOG_RECORD_HEADER_BYTES);
    }
    const uint8_t *from = self->data + at;
    self->header_valid = log_record_decode_header (from, &self->scope, record);
    if (!self->header_valid) {
        return s_no_header (self);
    }
    self->bad = *record;
    uint64_t bytes = log_record_bytes (record->entry.payload_bytes);
    if (record->entry.payload_bytes > LOG_ENTRY_PAYLOAD_BYTES_MAX ||
        bytes > self->limit - self->position) {
        return s_bad (self, "the record extends past the end of its segment");
    }
    if (self->bytes - at < bytes) {
        return s_more (self, bytes);
    }
    uint32_t chain =
        dt_crc32c (self->chain, from + CHAIN_CRC_FROM,
                   LOG_RECORD_HEADER_BYTES - CHAIN_CRC_FROM + record->entry.payload_bytes);
    if (chain != record->chain && !dt_planted (DT_PLANTED_NO_CRC_CHAIN)) {
        return s_bad (self, "the record's checksum, which also covers earlier records, is wrong");
    }
    record->entry.payload = from + LOG_RECORD_HEADER_BYTES;
    record->offset = self->position;
    record->next_offset = self->position + bytes;
    self->position += bytes;
    self->chain = chain;
    return LOG_RUN_RECORD;
}
