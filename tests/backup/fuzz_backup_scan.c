// Any bytes as a snapshot file, and as the state in a file with good checksums. Whenever the store
// loads such a state, the scan has found the same mount points.

#include "base/dt_assert.h"
#include "dtkv/core/dtkv_snapshot.h"
#include "dtkv/service/backup/backup_scan.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static int s_scan (const uint8_t *data, size_t bytes, backup_group_t *found)
{
    backup_scan_t *scan = backup_scan_new (bytes, NULL);
    for (size_t at = 0; at < bytes; at += 61) {
        (void) backup_scan_feed (scan, data + at, bytes - at < 61 ? bytes - at : 61);
    }
    int rc = backup_scan_finish (scan, found);
    dt_assert ((rc == 0) == (backup_scan_why (scan) == NULL));
    backup_scan_destroy (&scan);
    return rc;
}

static void s_wrap (const uint8_t *state, size_t bytes, dt_buffer_t *file)
{
    snapshot_header_t header = {.identity = {1, 1, 1}, .meta = {.index = 1, .term = 1}};
    snapshot_header_encode (&header, file);
    const size_t rest = SNAPSHOT_CHUNK_HEADER_BYTES + bytes + SNAPSHOT_TRAILER_BYTES;
    uint8_t *chunk = dt_buffer_reserve (file, rest);
    file->bytes += rest;
    memcpy (chunk + SNAPSHOT_CHUNK_HEADER_BYTES, state, bytes);
    snapshot_chunk_seal (chunk, 0, 0, (uint32_t) bytes);
    const snapshot_trailer_t trailer = {.total_bytes = bytes,
                                        .content_digest = snapshot_digest_step (0, state, bytes),
                                        .file_bytes = file->bytes,
                                        .chunks = 1,
                                        .header_crc = header.crc};
    snapshot_trailer_encode (&trailer, 0, chunk + rest - SNAPSHOT_TRAILER_BYTES);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    backup_group_t found = {0};
    (void) s_scan (data, bytes, &found);
    backup_group_deinit (&found);
    if (bytes == 0 || bytes > SNAPSHOT_CHUNK_BYTES) {
        return 0;
    }
    dt_buffer_t file = {0};
    dtkv_store_t *store = NULL;
    dtkv_restore_t *restore =
        dtkv_restore_new (&(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT});
    s_wrap (data, bytes, &file);
    int rc = s_scan (file.data, file.bytes, &found);
    if (dtkv_restore_feed (restore, data, bytes) == 0 &&
        dtkv_restore_finish (restore, &store) == 0) {
        const dtkv_mounts_t *mounts = &dtkv_store_tree (store)->mounts;
        dt_assert (rc == 0);
        dt_assert (found.mounts.count == mounts->count);
        for (uint32_t i = 0; i < mounts->count; i++) {
            dt_assert (backup_group_has_mount (&found, dtkv_mounts_at (mounts, i)));
        }
    }
    dtkv_store_destroy (&store);
    dtkv_restore_destroy (&restore);
    backup_group_deinit (&found);
    dt_buffer_deinit (&file);
    return 0;
}
