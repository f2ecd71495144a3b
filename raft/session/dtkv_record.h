// dtkv_record - the records of a snapshot stream. Format: top of dtkv_record.c.

#ifndef DTKV_RECORD_H
#define DTKV_RECORD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "raft/session/dtkv_agreed.h"
#include "raft/session/dtkv_session.h"
#include "raft/session/node_fields.h"

enum {
    DTKV_RECORD_NODE = 1,
    DTKV_RECORD_SESSION = 2,
    DTKV_RECORD_END = 3,

    DTKV_SNAPSHOT_VERSION = 6,
    DTKV_SNAPSHOT_ATTACHED = 5, // of a state without remote records or a migration,
    DTKV_SNAPSHOT_AGREED = 4,  // with nothing attached, client-chosen or forgotten either,
    DTKV_SNAPSHOT_GUARDED = 3, // in which nothing was agreed on either,
    DTKV_SNAPSHOT_OPEN = 2,    // and that nobody guards
    DTKV_HEADER_BYTES = 48,
    DTKV_AGREED_BYTES = 24,  // of the header from DTKV_SNAPSHOT_AGREED on
    DTKV_FORGOTTEN_BYTES = 8, // behind that from DTKV_SNAPSHOT_ATTACHED on
    DTKV_REMOTES_BYTES = 8,  // behind that from DTKV_SNAPSHOT_VERSION on
    DTKV_MIGRATION_BYTES = 8, // behind that, in the same version
    DTKV_LEVEL_13_BYTES = 40, // behind that from DTKV_SNAPSHOT_LEVEL_13 on
    DTKV_NODE_BYTES = 92,    // before name and value
    DTKV_SESSION_BYTES = 40, // before the replies
    DTKV_OWNER_BYTES = 8,    // of a session that has one, behind that
    DTKV_OPENED_BYTES = 8,   // of one with a client-chosen id, behind that
    DTKV_IDENTITY_BYTES = 32, // of one with an identity, behind that
    DTKV_REPLY_BYTES = 24,   // before the body
    DTKV_END_BYTES = 16,
    DTKV_REPLY_BODY_CEILING = 256 * 1024 * 1024,
};

// The versions of a snapshot that modules ask for. A new kind of record needs a new one.
enum {
    DTKV_SNAPSHOT_ONE_TREE = 8,   // The same layout as 6, for a state that 0.3.0 cannot hold.
    DTKV_SNAPSHOT_MANY_RATES = 9, // The same, with more rates of keys than 0.4.0 can hold.
    DTKV_SNAPSHOT_LEVEL_13 =
        10, // With its own sessions-max or erasures, or just restored. The header is longer.
    DTKV_SNAPSHOT_LEVEL_14 = 11, // With the histories of teams.
    DTKV_SNAPSHOT_UNKNOWN, // Add new ones before this.
    DTKV_SNAPSHOT_NEWEST = DTKV_SNAPSHOT_UNKNOWN - 1,
};

// The number of revivals shares a word with the pages of an arrival. The tools of 0.3.0 refuse a
// further element, but accept any count of pages. Its nodes never open a group that was revived.
enum { DTKV_REVIVALS_SHIFT = 48 };

// What the stream begins with.
typedef struct {
    bool guarded; // there are rules of who may do what, or sessions that belong to somebody
    uint64_t applied_index;
    uint64_t cluster_time_ms;
    uint64_t nodes;    // the root not counted
    uint64_t sessions; // records that follow
    dtkv_agreed_t agreed;
    bool attached;      // nodes are attached to sessions, or sessions have a client-chosen id
    bool has_versions;  // Rows of kept versions follow the sessions.
    uint32_t required;  // The version that modules need, from DTKV_SNAPSHOT_ONE_TREE on; or 0.
    uint64_t forgotten; // up to which entry the history was dropped for good
    uint64_t restored_ms; // See dtkv_store_note_restore; 0 once the index has leapt.
    uint64_t spared;         // As in the tree.
    uint64_t erased;         // As in the tree.
    uint64_t erasures_bytes; // Of the erasures, which follow the header.
    uint64_t remotes_bytes; // of the remote records, which follow those
    uint64_t migration_bytes; // of the heads of the other modules, which follow those
} dtkv_header_t;

static inline void dtkv_header_require (dtkv_header_t *self, uint32_t version)
{
    self->required = version > self->required ? version : self->required;
}

static inline bool dtkv_header_is_one_tree (const dtkv_header_t *self)
{
    return self->required >= DTKV_SNAPSHOT_ONE_TREE;
}

// The fixed part of a session's record.
typedef struct {
    bool sound;       // the bytes that hold nothing are 0
    bool owned;       // whose it is follows it
    bool client_chosen;      // then when it was opened, which the id does not say
    bool identified;  // then its identity
    uint32_t replies; // that follow it
    uint64_t id;
    uint64_t ttl_ms;
    uint64_t deadline_ms;
    uint64_t ack;
} dtkv_session_record_t;

void dtkv_record_write_header (const dtkv_header_t *header, dt_buffer_t *out);
// Append a node's record. Its name and value have the lengths that the fields say.
void dtkv_record_write_fields (const dtkv_node_record_t *record, const uint8_t *name,
                               const uint8_t *value, dt_buffer_t *out);
// In a page of a move, mark the record of a timer for a time of day. Older releases then refuse the
// page, instead of taking the deadline for one in cluster time.
void dtkv_record_mark_wall (uint8_t *record);
void dtkv_record_write_session (const dtkv_session_t *session, dt_buffer_t *out);
void dtkv_record_write_end (uint64_t digest, dt_buffer_t *out);

// Whether a stream that begins with these bytes is a store's, of any version. It takes 8 to tell.
bool dtkv_record_has_magic (const uint8_t *data, size_t bytes);

// Read a header of which DTKV_HEADER_BYTES at least are there. How long it is, 0: not all of it is
// there yet, DT_ERR_CORRUPT or DT_ERR_NEWER_FORMAT.
int dtkv_record_read_header (const uint8_t *data, size_t bytes, dtkv_header_t *header);

// Read fixed parts, of the lengths above. The values are not judged.
void dtkv_record_read_node (const uint8_t *data, dtkv_node_record_t *record);
void dtkv_record_read_session (const uint8_t *data, dtkv_session_record_t *record);
uint64_t dtkv_record_read_word (const uint8_t *data); // an owner, or when it was opened
bool dtkv_record_read_identity (const uint8_t *data, dtkv_identity_t *identity); // false: invalid
void dtkv_record_read_reply (const uint8_t *data, dtkv_kept_reply_t *reply);
// DT_ERR_CORRUPT: the bytes that hold nothing are not 0.
int dtkv_record_read_end (const uint8_t *data, uint64_t *digest);

#endif // DTKV_RECORD_H
