// The snapshot stream, version 6. Numbers are little-endian, records stand back to back:
//
//     header   "DTKVSNAP", u32 version, u32 bytes of the header (96), u64 applied index,
//              u64 cluster time ms, u64 nodes without the root, u64 sessions; then what was agreed
//              on (dtkv_agreed.h): u32 flags (1: guarded, 2: quotas, 4: attached nodes, or
//              sessions with a client-chosen id), u32 x 5: longest key, longest value, depth, items of
//              a batch, ms of a transaction's work; then u64 index up to which the history was
//              forgotten; then u64 bytes of the remote records; then u64 bytes of the tracks and
//              the migration together; from version 10, u64 sessions-max, u64 restored ms,
//              u64 index of the last erasure from the files, u64 bytes of the erasures,
//              u64 forgotten entries that the past still has
//     erasures as dtkv_erasures.h encodes them
//     remotes  as dtkv_remote.h encodes them
//     tracks   as dtkv_tracks.h encodes them
//     holds    as dtkv_holds.h encodes them. The header counts their bytes with the tracks
//     taps     as dtkv_taps.h encodes them, and counted likewise
//     migration  as dtkv_migration.h encodes it. The applied index includes its offset
//     node     u8 1, u8 flags, u16 depth, u16 name bytes, u16 0, u32 value bytes,
//              u64 x 10: create index, modify index, version, child version, create ms, modify ms,
//              writer, owner session, ttl ms, deadline (cluster time, or DTKV_DEADLINE_WALL and
//              wall time); then name and value
//     session  u8 2, u8 flags (1: owned, 2: client-chosen id, 4: identity), 2 bytes 0, u32 replies,
//              u64 x 4: id, ttl ms, deadline ms, ack; if owned: u64 principal; if chosen: u64
//              index at which it was opened; if it has an identity: u64 x 4: client id, home id,
//              home opened, home group; then for each reply, seqs rising: u64 seq, u64 index,
//              u32 code, u32 bytes, body
//     end      u8 3, 7 bytes 0, u64 digest of the state (dtkv_digest_state)
//
// First the root (depth 0, no name), then the nodes in path order, so each directory comes before
// what is in it, and a node's parent is the last directory seen one level above it; then the
// sessions in the order in which they were opened; then the end. The nodes of a hidden subtree
// (dtkv_hidden.h) follow its mount point as if that were a directory, and the header counts them.
//
// Version 8 has the same layout, and allows holds, and borders and a line of waiting moves in the
// migration.
//
// Flag 8 of the header needs version 6, and says that rows (dtkv_rows.h) follow the sessions.
//
// Version 7 adds topics around this stream (dtkv_topic_record.h).
//
// A state without remote records, tracks, a migration or a limit on the work of a transaction is
// written as version 5, with a header of 80 bytes.
// If nothing is attached, client-chosen or forgotten either, it is written as version 4, with a
// header of 72 bytes; if nothing was agreed on either, as version 3, with one of 48 bytes, and if
// there are no rules of who may do what (dtkv_access.h) either, as version 2, in which no session is
// owned. Older programs read these, and must not read what they would not heed.

#include "raft/session/dtkv_record.h"

#include <endian.h>
#include <string.h>

#include "base/dt_error.h"

enum {
    OWNED = 1 << 8, // in the first word of a session
    CLIENT_CHOSEN = 2 << 8,
    IDENTIFIED = 4 << 8,
    GUARDED = 1, // in that of what was agreed on
    QUOTAS = 2,
    ATTACHED = 4,
    VERSIONS = 8,
    WALL_MARK = 1,
};

static const char s_magic[8] = {'D', 'T', 'K', 'V', 'S', 'N', 'A', 'P'};

static uint8_t *s_put_16 (uint8_t *place, uint32_t value)
{
    uint16_t word = htole16 ((uint16_t) value);
    memcpy (place, &word, sizeof word);
    return place + sizeof word;
}

static uint8_t *s_put_32 (uint8_t *place, uint32_t value)
{
    uint32_t word = htole32 (value);
    memcpy (place, &word, sizeof word);
    return place + sizeof word;
}

static uint8_t *s_put_64 (uint8_t *place, uint64_t value)
{
    uint64_t word = htole64 (value);
    memcpy (place, &word, sizeof word);
    return place + sizeof word;
}

static uint16_t s_get_16 (const uint8_t *place)
{
    uint16_t word;
    memcpy (&word, place, sizeof word);
    return le16toh (word);
}

static uint32_t s_get_32 (const uint8_t *place)
{
    uint32_t word;
    memcpy (&word, place, sizeof word);
    return le32toh (word);
}

static uint64_t s_get_64 (const uint8_t *place)
{
    uint64_t word;
    memcpy (&word, place, sizeof word);
    return le64toh (word);
}

// The oldest version that can say it all.
static uint32_t s_version (const dtkv_header_t *header)
{
    if (header->required) {
        return header->required;
    }
    if (header->remotes_bytes > 0 || header->migration_bytes > 0 ||
        header->agreed.transaction_ms_max > 0 || header->has_versions) {
        return DTKV_SNAPSHOT_VERSION;
    }
    if (header->attached || header->forgotten) {
        return DTKV_SNAPSHOT_ATTACHED;
    }
    if (!dtkv_agreed_is_empty (&header->agreed)) {
        return DTKV_SNAPSHOT_AGREED;
    }
    return header->guarded ? DTKV_SNAPSHOT_GUARDED : DTKV_SNAPSHOT_OPEN;
}

static uint32_t s_header_bytes (uint32_t version)
{
    return DTKV_HEADER_BYTES + (version >= DTKV_SNAPSHOT_AGREED ? DTKV_AGREED_BYTES : 0) +
           (version >= DTKV_SNAPSHOT_ATTACHED ? DTKV_FORGOTTEN_BYTES : 0) +
           (version >= DTKV_SNAPSHOT_VERSION ? DTKV_REMOTES_BYTES + DTKV_MIGRATION_BYTES : 0) +
           (version >= DTKV_SNAPSHOT_LEVEL_13 ? DTKV_LEVEL_13_BYTES : 0);
}

void dtkv_record_write_header (const dtkv_header_t *header, dt_buffer_t *out)
{
    const dtkv_agreed_t *agreed = &header->agreed;
    const uint32_t version = s_version (header);
    const uint32_t bytes = s_header_bytes (version);
    uint8_t *place = dt_buffer_reserve (out, bytes);
    memcpy (place, s_magic, sizeof s_magic);
    place = s_put_32 (place + sizeof s_magic, version);
    place = s_put_32 (place, bytes);
    place = s_put_64 (place, header->applied_index);
    place = s_put_64 (place, header->cluster_time_ms);
    place = s_put_64 (place, header->nodes);
    place = s_put_64 (place, header->sessions);
    if (version >= DTKV_SNAPSHOT_AGREED) {
        place = s_put_32 (place, (header->guarded ? GUARDED : 0) | (agreed->quotas ? QUOTAS : 0) |
                                     (header->attached ? ATTACHED : 0) |
                                     (header->has_versions ? VERSIONS : 0));
        place = s_put_32 (place, agreed->key_bytes_max);
        place = s_put_32 (place, agreed->value_bytes_max);
        place = s_put_32 (place, agreed->depth_max);
        place = s_put_32 (place, agreed->batch_items_max);
        place = s_put_32 (place, agreed->transaction_ms_max);
    }
    if (version >= DTKV_SNAPSHOT_ATTACHED) {
        place = s_put_64 (place, header->forgotten);
    }
    if (version >= DTKV_SNAPSHOT_VERSION) {
        place = s_put_64 (s_put_64 (place, header->remotes_bytes), header->migration_bytes);
    }
    if (version >= DTKV_SNAPSHOT_LEVEL_13) {
        place = s_put_64 (s_put_64 (place, agreed->sessions_max), header->restored_ms);
        place = s_put_64 (s_put_64 (place, header->erased), header->erasures_bytes);
        s_put_64 (place, header->spared);
    }
    out->bytes += bytes;
}

void dtkv_record_write_fields (const dtkv_node_record_t *record, const uint8_t *name,
                               const uint8_t *value, dt_buffer_t *out)
{
    const size_t bytes = DTKV_NODE_BYTES + (size_t) record->name_bytes + record->value_bytes;
    uint8_t *place = dt_buffer_reserve (out, bytes);
    *place++ = DTKV_RECORD_NODE;
    *place++ = record->flags;
    place = s_put_16 (place, record->depth);
    place = s_put_16 (place, record->name_bytes);
    place = s_put_16 (place, 0);
    place = s_put_32 (place, record->value_bytes);
    place = s_put_64 (place, record->create_index);
    place = s_put_64 (place, record->modify_index);
    place = s_put_64 (place, record->version);
    place = s_put_64 (place, record->child_version);
    place = s_put_64 (place, record->create_ms);
    place = s_put_64 (place, record->modify_ms);
    place = s_put_64 (place, record->writer);
    place = s_put_64 (place, record->lifetime.owner);
    place = s_put_64 (place, record->lifetime.ttl_ms);
    place = s_put_64 (place, record->lifetime.deadline_ms);
    memcpy (place, name, record->name_bytes);
    memcpy (place + record->name_bytes, value, record->value_bytes);
    out->bytes += bytes;
}

void dtkv_record_mark_wall (uint8_t *record)
{
    s_put_16 (record + 6, WALL_MARK);
}

static void s_write_reply (const dtkv_kept_reply_t *reply, dt_buffer_t *out)
{
    uint8_t *place = dt_buffer_reserve (out, DTKV_REPLY_BYTES);
    place = s_put_64 (place, reply->seq);
    place = s_put_64 (place, reply->index);
    place = s_put_32 (place, reply->code);
    s_put_32 (place, reply->bytes);
    out->bytes += DTKV_REPLY_BYTES;
    dt_buffer_append (out, reply->body, reply->bytes);
}

void dtkv_record_write_session (const dtkv_session_t *session, dt_buffer_t *out)
{
    uint8_t *place = dt_buffer_reserve (out, DTKV_SESSION_BYTES);
    place = s_put_32 (place, DTKV_RECORD_SESSION | (session->principal ? OWNED : 0) |
                                 (session->identity ? IDENTIFIED : 0) |
                                 (dtkv_session_is_client_chosen (session) ? CLIENT_CHOSEN : 0));
    place = s_put_32 (place, session->replies);
    place = s_put_64 (place, session->id);
    place = s_put_64 (place, session->ttl_ms);
    place = s_put_64 (place, session->deadline_ms);
    s_put_64 (place, session->ack);
    out->bytes += DTKV_SESSION_BYTES;
    if (session->principal) {
        s_put_64 (dt_buffer_reserve (out, DTKV_OWNER_BYTES), session->principal);
        out->bytes += DTKV_OWNER_BYTES;
    }
    if (dtkv_session_is_client_chosen (session)) {
        s_put_64 (dt_buffer_reserve (out, DTKV_OPENED_BYTES), session->opened);
        out->bytes += DTKV_OPENED_BYTES;
    }
    if (session->identity) {
        place = s_put_64 (dt_buffer_reserve (out, DTKV_IDENTITY_BYTES), session->identity->client_id);
        place = s_put_64 (place, session->identity->home_id);
        place = s_put_64 (place, session->identity->home_opened);
        s_put_64 (place, session->identity->home_group);
        out->bytes += DTKV_IDENTITY_BYTES;
    }
    for (uint32_t i = 0; i < session->replies; i++) {
        s_write_reply (dtkv_session_reply (session, i), out);
    }
}

void dtkv_record_write_end (uint64_t digest, dt_buffer_t *out)
{
    uint8_t *place = dt_buffer_reserve (out, DTKV_END_BYTES);
    place = s_put_64 (place, DTKV_RECORD_END);
    s_put_64 (place, digest);
    out->bytes += DTKV_END_BYTES;
}

// What was agreed on, and what else the flags say. False: it would not be written so.
static bool s_read_agreed (const uint8_t *data, dtkv_header_t *header)
{
    const uint32_t flags = s_get_32 (data);
    dtkv_agreed_t *agreed = &header->agreed;
    header->guarded = flags & GUARDED;
    header->attached = flags & ATTACHED;
    header->has_versions = flags & VERSIONS;
    agreed->quotas = flags & QUOTAS;
    agreed->key_bytes_max = s_get_32 (data + 4);
    agreed->value_bytes_max = s_get_32 (data + 8);
    agreed->depth_max = s_get_32 (data + 12);
    agreed->batch_items_max = s_get_32 (data + 16);
    agreed->transaction_ms_max = s_get_32 (data + 20);
    return flags <= (GUARDED | QUOTAS | ATTACHED | VERSIONS) &&
           agreed->key_bytes_max <= DTKV_KEY_BYTES_CEILING &&
           agreed->value_bytes_max <= DTKV_VALUE_BYTES_CEILING &&
           agreed->depth_max <= DTKV_DEPTH_CEILING;
}

bool dtkv_record_has_magic (const uint8_t *data, size_t bytes)
{
    return bytes >= sizeof s_magic && memcmp (data, s_magic, sizeof s_magic) == 0;
}

int dtkv_record_read_header (const uint8_t *data, size_t bytes, dtkv_header_t *header)
{
    *header = (dtkv_header_t){0};
    if (!dtkv_record_has_magic (data, bytes)) {
        return DT_ERR_CORRUPT;
    }
    uint32_t version = s_get_32 (data + 8);
    if (version > DTKV_SNAPSHOT_NEWEST) {
        return DT_ERR_NEWER_FORMAT;
    }
    const uint32_t header_bytes = s_header_bytes (version);
    if (version < DTKV_SNAPSHOT_OPEN || s_get_32 (data + 12) != header_bytes) {
        return DT_ERR_CORRUPT;
    }
    if (bytes < header_bytes) {
        return 0;
    }
    header->guarded = version == DTKV_SNAPSHOT_GUARDED;
    header->required = version >= DTKV_SNAPSHOT_ONE_TREE ? version : 0;
    if (version >= DTKV_SNAPSHOT_AGREED && !s_read_agreed (data + DTKV_HEADER_BYTES, header)) {
        return DT_ERR_CORRUPT;
    }
    if (version >= DTKV_SNAPSHOT_VERSION) {
        const uint8_t *last = data + s_header_bytes (DTKV_SNAPSHOT_VERSION) - DTKV_MIGRATION_BYTES;
        header->remotes_bytes = s_get_64 (last - DTKV_REMOTES_BYTES);
        header->migration_bytes = s_get_64 (last);
    }
    if (version >= DTKV_SNAPSHOT_LEVEL_13) {
        const uint8_t *more = data + s_header_bytes (DTKV_SNAPSHOT_VERSION);
        header->agreed.sessions_max = s_get_32 (more);
        header->restored_ms = s_get_64 (more + 8);
        header->erased = s_get_64 (more + 16);
        header->erasures_bytes = s_get_64 (more + 24);
        header->spared = s_get_64 (more + 32);
    }
    if (version >= DTKV_SNAPSHOT_ATTACHED) {
        header->forgotten = s_get_64 (data + DTKV_HEADER_BYTES + DTKV_AGREED_BYTES);
    }
    if (s_version (header) != version) {
        return DT_ERR_CORRUPT; // an older one would have done
    }
    header->applied_index = s_get_64 (data + 16);
    header->cluster_time_ms = s_get_64 (data + 24);
    header->nodes = s_get_64 (data + 32);
    header->sessions = s_get_64 (data + 40);
    return (int) header_bytes;
}

void dtkv_record_read_node (const uint8_t *data, dtkv_node_record_t *record)
{
    *record = (dtkv_node_record_t){
        .sound = s_get_16 (data + 6) == 0,
        .is_wall_marked = s_get_16 (data + 6) == WALL_MARK,
        .flags = data[1],
        .depth = s_get_16 (data + 2),
        .name_bytes = s_get_16 (data + 4),
        .value_bytes = s_get_32 (data + 8),
        .create_index = s_get_64 (data + 12),
        .modify_index = s_get_64 (data + 20),
        .version = s_get_64 (data + 28),
        .child_version = s_get_64 (data + 36),
        .create_ms = s_get_64 (data + 44),
        .modify_ms = s_get_64 (data + 52),
        .writer = s_get_64 (data + 60),
        .lifetime =
            {
                .owner = s_get_64 (data + 68),
                .ttl_ms = s_get_64 (data + 76),
                .deadline_ms = s_get_64 (data + 84),
                .attached = data[1] & DTKV_NODE_ATTACHED,
            },
    };
}

void dtkv_record_read_session (const uint8_t *data, dtkv_session_record_t *record)
{
    *record = (dtkv_session_record_t){
        .sound = (s_get_32 (data) & ~(uint32_t) (OWNED | CLIENT_CHOSEN | IDENTIFIED)) ==
                 DTKV_RECORD_SESSION,
        .identified = s_get_32 (data) & IDENTIFIED,
        .owned = s_get_32 (data) & OWNED,
        .client_chosen = s_get_32 (data) & CLIENT_CHOSEN,
        .replies = s_get_32 (data + 4),
        .id = s_get_64 (data + 8),
        .ttl_ms = s_get_64 (data + 16),
        .deadline_ms = s_get_64 (data + 24),
        .ack = s_get_64 (data + 32),
    };
}

uint64_t dtkv_record_read_word (const uint8_t *data)
{
    return s_get_64 (data);
}

bool dtkv_record_read_identity (const uint8_t *data, dtkv_identity_t *identity)
{
    *identity = (dtkv_identity_t){s_get_64 (data), s_get_64 (data + 8), s_get_64 (data + 16),
                                  s_get_32 (data + 24)};
    return s_get_32 (data + 28) == 0;
}

void dtkv_record_read_reply (const uint8_t *data, dtkv_kept_reply_t *reply)
{
    *reply = (dtkv_kept_reply_t){
        .seq = s_get_64 (data),
        .index = s_get_64 (data + 8),
        .code = s_get_32 (data + 16),
        .bytes = s_get_32 (data + 20),
    };
}

int dtkv_record_read_end (const uint8_t *data, uint64_t *digest)
{
    if (s_get_64 (data) != DTKV_RECORD_END) {
        return DT_ERR_CORRUPT;
    }
    *digest = s_get_64 (data + 8);
    return 0;
}
