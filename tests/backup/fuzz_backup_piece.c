// Any bytes as a piece of a shipped log, and as the head of one with a good checksum. What is accepted can be
// written again, and its sections can be checked.

#include <sodium.h>

#include "base/dt_assert.h"
#include "dtkv/service/backup/backup_piece.h"
#include "storage/log/log_entry.h"
#include "storage/storage_bytes.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static void s_read_entries (const uint8_t *place, size_t left)
{
    const uint8_t *end = place + left;
    for (log_entry_t entry; log_entry_decode (&place, &left, &entry);) {
        dt_assert (entry.payload + entry.payload_bytes <= end);
    }
}

static void s_open_sections (const backup_piece_t *piece, const uint8_t *data, size_t bytes)
{
    size_t count;
    const backup_section_t *sections = backup_piece_sections (piece, &count);
    for (size_t i = 0; i < count && sections[i].offset + sections[i].stored.bytes <= bytes; i++) {
        dt_buffer_t content = {0};
        (void) dt_buffer_reserve (&content, 1);
        dt_buffer_append (&content, data + sections[i].offset, sections[i].stored.bytes);
        (void) backup_piece_open (piece, i, true, &content);
        dt_buffer_deinit (&content);
    }
}

static void s_read (const uint8_t *data, size_t bytes)
{
    backup_piece_t piece = {0}, again = {0};
    dt_buffer_t head = {0};
    if (backup_piece_read (&piece, data, bytes) == 0) {
        s_open_sections (&piece, data, bytes);
        backup_piece_write (&piece, &head);
        dt_assert (backup_piece_read (&again, head.data, head.bytes) == 0);
        dt_assert (again.number == piece.number && again.sections.bytes == piece.sections.bytes);
    }
    dt_buffer_deinit (&head);
    backup_piece_deinit (&piece);
    backup_piece_deinit (&again);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    s_read (data, bytes);
    s_read_entries (data, bytes);
    uint8_t start[BACKUP_PIECE_START_BYTES] = "DTLOGPCE\1", checksum[BACKUP_CHECKSUM_BYTES];
    bytes_put_u32 (start + 12, (uint32_t) (sizeof start + bytes + sizeof checksum));
    dt_buffer_t file = {0};
    dt_buffer_append (&file, start, sizeof start);
    dt_buffer_append (&file, data, bytes);
    backup_cipher_init ();
    (void) crypto_generichash (checksum, sizeof checksum, file.data, file.bytes, NULL, 0);
    dt_buffer_append (&file, checksum, sizeof checksum);
    s_read (file.data, file.bytes);
    dt_buffer_deinit (&file);
    return 0;
}
