#include "dtkv/service/backup/backup_piece.h"

#include <sodium.h>
#include <stdio.h>

#include "base/dt_error.h"
#include "storage/storage_bytes.h"
#include "transport/protocol/msgpack_codec.h"

static const char s_magic[8] = {'D', 'T', 'L', 'O', 'G', 'P', 'C', 'E'};

enum { VERSION_AT = 8, HEAD_BYTES_AT = 12 };

void backup_piece_deinit (backup_piece_t *self)
{
    dt_buffer_deinit (&self->recipients);
    dt_buffer_deinit (&self->sections);
    dt_buffer_deinit (&self->content);
    curve_wipe (self, sizeof *self);
}

static void s_hash (const uint8_t *data, size_t bytes, uint8_t checksum[BACKUP_CHECKSUM_BYTES])
{
    backup_cipher_init ();
    (void) crypto_generichash (checksum, BACKUP_CHECKSUM_BYTES, data, bytes, NULL, 0);
}

static bool s_has_checksum (const uint8_t *data, size_t bytes, const uint8_t *expected)
{
    uint8_t checksum[BACKUP_CHECKSUM_BYTES];
    s_hash (data, bytes, checksum);
    return memcmp (checksum, expected, sizeof checksum) == 0;
}

// --- the head ------------------------------------------------------------------------------------

static void s_code_fixed (msgpack_codec_t codec, void *data, size_t bytes)
{
    if (codec.out) {
        msgpack_write_bin (codec.out, data, (uint32_t) bytes);
        return;
    }
    const msgpack_slice_t found = msgpack_cursor_bytes (codec.in);
    msgpack_codec_require (codec, found.bytes == bytes);
    if (found.bytes == bytes) {
        memcpy (data, found.data, bytes);
    }
}

static void s_code_recipient (msgpack_codec_t codec, void *item)
{
    backup_recipient_t *self = item;
    const uint32_t rest = msgpack_codec_enter (codec, 2, 0);
    s_code_fixed (codec, self->public_key.bytes, sizeof self->public_key.bytes);
    s_code_fixed (codec, self->sealed_key, sizeof self->sealed_key);
    msgpack_codec_leave (codec, rest);
}

static void s_code_section (msgpack_codec_t codec, void *item)
{
    backup_section_t *self = item;
    const uint32_t rest = msgpack_codec_enter (codec, 7, 0);
    msgpack_codec_u32 (codec, &self->kind);
    msgpack_codec_u32 (codec, &self->group);
    msgpack_codec_u64 (codec, &self->first);
    msgpack_codec_u64 (codec, &self->last);
    msgpack_codec_u64 (codec, &self->term);
    msgpack_codec_u64 (codec, &self->stored.bytes);
    s_code_fixed (codec, self->stored.checksum, sizeof self->stored.checksum);
    msgpack_codec_require (codec,
                           self->kind < BACKUP_SECTION_KINDS && self->first <= self->last &&
                               self->last <= INT64_MAX &&
                               (self->group == 0) == (self->kind == BACKUP_SECTION_CATALOG) &&
                               self->stored.bytes <= BACKUP_PIECE_BYTES_MAX);
    msgpack_codec_leave (codec, rest);
}

static void s_code_array (msgpack_codec_t codec, dt_buffer_t *items, size_t item_bytes,
                          void (*code) (msgpack_codec_t codec, void *item))
{
    const uint32_t count = msgpack_codec_enter (codec, 0, (uint32_t) (items->bytes / item_bytes));
    for (uint32_t i = 0; i < count && (codec.out || codec.in->rc == 0); i++) {
        if (codec.in) {
            memset (dt_buffer_reserve (items, item_bytes), 0, item_bytes);
            items->bytes += item_bytes;
        }
        code (codec, items->data + i * item_bytes);
    }
}

static int s_code_head (msgpack_codec_t codec, backup_piece_t *self)
{
    const uint32_t rest = msgpack_codec_enter (codec, 8, 0);
    msgpack_codec_u64 (codec, &self->cluster_id);
    msgpack_codec_u64 (codec, &self->base_ms);
    msgpack_codec_u64 (codec, &self->number);
    msgpack_codec_u64 (codec, &self->began_ms);
    msgpack_codec_u64 (codec, &self->ended_ms);
    msgpack_codec_u32 (codec, &self->sessions_max);
    s_code_array (codec, &self->recipients, sizeof (backup_recipient_t), s_code_recipient);
    s_code_array (codec, &self->sections, sizeof (backup_section_t), s_code_section);
    return msgpack_codec_finish (codec, rest);
}

void backup_piece_write (backup_piece_t *self, dt_buffer_t *out)
{
    const size_t start = out->bytes;
    dt_buffer_append (out, (uint8_t[BACKUP_PIECE_START_BYTES]){0}, BACKUP_PIECE_START_BYTES);
    (void) s_code_head (msgpack_writing (out), self);
    uint8_t *checksum = dt_buffer_reserve (out, BACKUP_CHECKSUM_BYTES);
    uint8_t *head = out->data + start;
    out->bytes += BACKUP_CHECKSUM_BYTES;
    memcpy (head, s_magic, sizeof s_magic);
    bytes_put_u32 (head + VERSION_AT, BACKUP_PIECE_VERSION);
    bytes_put_u32 (head + HEAD_BYTES_AT, (uint32_t) (out->bytes - start));
    s_hash (head, (size_t) (checksum - head), checksum);
}

size_t backup_piece_head_bytes (const uint8_t *start)
{
    const size_t bytes = bytes_get_u32 (start + HEAD_BYTES_AT);
    const bool fits =
        bytes > BACKUP_PIECE_START_BYTES + BACKUP_CHECKSUM_BYTES && bytes <= BACKUP_PIECE_BYTES_MAX;
    return fits && memcmp (start, s_magic, sizeof s_magic) == 0 ? bytes : 0;
}

int backup_piece_read (backup_piece_t *self, const uint8_t *data, size_t bytes)
{
    self->file_bytes = bytes >= BACKUP_PIECE_START_BYTES ? backup_piece_head_bytes (data) : 0;
    if (self->file_bytes == 0 || self->file_bytes > bytes) {
        return DT_ERR_CORRUPT;
    }
    const size_t end = self->file_bytes - BACKUP_CHECKSUM_BYTES;
    if (!s_has_checksum (data, end, data + end)) {
        return DT_ERR_CORRUPT;
    }
    if (bytes_get_u32 (data + VERSION_AT) > BACKUP_PIECE_VERSION) {
        return DT_ERR_NEWER_FORMAT;
    }
    const int rc = s_code_head (
        MSGPACK_READING (data + BACKUP_PIECE_START_BYTES, end - BACKUP_PIECE_START_BYTES), self);
    size_t count;
    backup_section_t *sections = backup_piece_sections (self, &count);
    for (size_t i = 0; i < count; i++) {
        sections[i].offset = self->file_bytes;
        self->file_bytes += sections[i].stored.bytes;
    }
    return rc ? DT_ERR_CORRUPT : 0;
}

// --- sections ------------------------------------------------------------------------------------

void backup_piece_lock (backup_piece_t *self, const curve_key_t *recipients, size_t count)
{
    backup_cipher_init ();
    backup_key_generate (&self->key);
    for (size_t i = 0; i < count; i++) {
        backup_recipient_t recipient;
        const int rc = backup_key_seal (&self->key, &recipients[i], &recipient);
        dt_assert (rc == 0);
        dt_buffer_append (&self->recipients, &recipient, sizeof recipient);
    }
}

int backup_piece_unlock (backup_piece_t *self, const curve_keyring_t *keyring)
{
    const size_t count = self->recipients.bytes / sizeof (backup_recipient_t);
    return count > 0 ? backup_key_unseal (&self->key, (const void *) self->recipients.data, count,
                                          keyring)
                     : 0;
}

static void s_derive_key (const backup_piece_t *self, size_t section, backup_key_t *key)
{
    char name[32];
    (void) snprintf (name, sizeof name, "section-%zu", section);
    backup_key_derive (&self->key, name, key);
}

void backup_piece_add (backup_piece_t *self, backup_section_t section, const dt_buffer_t *content)
{
    const size_t start = self->content.bytes;
    (void) dt_buffer_reserve (&self->content, content->bytes + 1);
    if (self->recipients.bytes > 0 && content->bytes > 0) {
        backup_key_t key;
        s_derive_key (self, self->sections.bytes / sizeof section, &key);
        backup_key_encrypt (&key, content, &self->content);
        curve_wipe (&key, sizeof key);
    } else {
        dt_buffer_append (&self->content, content->data, content->bytes);
    }
    section.stored.bytes = self->content.bytes - start;
    s_hash (self->content.data + start, section.stored.bytes, section.stored.checksum);
    dt_buffer_append (&self->sections, &section, sizeof section);
}

int backup_piece_open (const backup_piece_t *self, size_t section, bool decrypts, dt_buffer_t *data)
{
    size_t count;
    const backup_stored_t *stored = &backup_piece_sections (self, &count)[section].stored;
    if (data->bytes != stored->bytes ||
        !s_has_checksum (data->data, data->bytes, stored->checksum)) {
        return DT_ERR_CORRUPT;
    }
    if (!decrypts || self->recipients.bytes == 0 || data->bytes == 0) {
        return 0;
    }
    backup_key_t key;
    dt_buffer_t content = {0};
    s_derive_key (self, section, &key);
    const int rc = backup_key_decrypt (&key, data, &content);
    curve_wipe (&key, sizeof key);
    dt_buffer_deinit (data);
    *data = content;
    return rc;
}
