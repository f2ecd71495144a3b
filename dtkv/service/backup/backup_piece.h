// backup_piece - one file of the log that is shipped after a backup. It does no I/O.
//
//      0  "DTLOGPCE"
//      8  u32 version      little-endian
//     12  u32 head_bytes   up to the end of the checksum
//     16  the head, a msgpack array of the stored fields of backup_piece_t in their order
//         the BLAKE2b-256 of all bytes before
//         the content of each section, in their order
//
// The head is never encrypted, so a log can be checked and continued without a secret key. The node keeps
// no key across a restart, so each piece has its own, and each section is encrypted by itself.

#ifndef BACKUP_PIECE_H
#define BACKUP_PIECE_H

#include "dtkv/service/backup/backup_cipher.h"
#include "dtkv/service/backup/backup_group.h"

enum {
    BACKUP_PIECE_VERSION = 1,
    BACKUP_PIECE_START_BYTES = 16,
    BACKUP_PIECE_BYTES_MAX = 256 * 1024 * 1024, // That a reader accepts for a head or a section.
};

// The numbers are stored.
typedef enum {
    BACKUP_SECTION_ENTRIES, // Committed entries, as log_entry_encode writes them.
    BACKUP_SECTION_LATE,    // The same, from the second pass of a round (backup_ship.h).
    BACKUP_SECTION_REMOVAL, // The group no longer exists, and its last entries may be missing.
    BACKUP_SECTION_CATALOG, // The cluster's catalog has changed.
    BACKUP_SECTION_KINDS,
} backup_section_kind_t;

typedef struct {
    uint32_t kind; // A backup_section_kind_t.
    uint32_t group;
    uint64_t first, last; // The entries' positions in the log.
    uint64_t term;        // Of the last entry.
    backup_stored_t stored;
    uint64_t offset; // Of the content in the file. It is not stored.
} backup_section_t;

// All zero is empty.
typedef struct {
    uint64_t cluster_id, base_ms; // The cluster_id and started_ms of the backup that it follows.
    uint64_t number;              // From 1.
    uint64_t began_ms;            // When its round began.
    uint64_t ended_ms;            // When that ended. 0 unless the piece completes the round.
    uint32_t sessions_max;        // The node's setting, which counts below feature level 13.
    dt_buffer_t recipients;       // An array of backup_recipient_t; empty if it is not encrypted.
    dt_buffer_t sections;         // An array of backup_section_t.

    uint64_t file_bytes; // Set by backup_piece_read.
    dt_buffer_t content; // Filled by backup_piece_add.
    backup_key_t key;    // Set by backup_piece_lock and backup_piece_unlock.
} backup_piece_t;

void backup_piece_deinit (backup_piece_t *self);

static inline backup_section_t *backup_piece_sections (const backup_piece_t *self, size_t *count)
{
    *count = self->sections.bytes / sizeof (backup_section_t);
    return (backup_section_t *) (void *) self->sections.data;
}

// Have an empty piece encrypted to these valid public keys, if there are any.
void backup_piece_lock (backup_piece_t *self, const curve_key_t *recipients, size_t count);

// Add a section. Its `stored` and `offset` are ignored.
void backup_piece_add (backup_piece_t *self, backup_section_t section, const dt_buffer_t *content);

// Append all of the file but `content`, which follows.
void backup_piece_write (backup_piece_t *self, dt_buffer_t *out);

// How many bytes backup_piece_read needs, from the first BACKUP_PIECE_START_BYTES. 0: it is not a piece.
size_t backup_piece_head_bytes (const uint8_t *start);

// Fill an empty piece from the start of a file that is not trusted. DT_ERR_CORRUPT, DT_ERR_NEWER_FORMAT.
// Deinit it in any case.
int backup_piece_read (backup_piece_t *self, const uint8_t *data, size_t bytes);

// DT_ERR_PERMISSION: the piece is encrypted, and the keyring does not open it.
int backup_piece_unlock (backup_piece_t *self, const curve_keyring_t *keyring);

// Check what the file has for a section, and replace it by its content if `decrypts`. DT_ERR_CORRUPT.
int backup_piece_open (const backup_piece_t *self, size_t section, bool decrypts,
                       dt_buffer_t *data);

#endif // BACKUP_PIECE_H
