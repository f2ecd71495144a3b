#include "storage/log/log_entry.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "storage/storage_bytes.h"

log_batch_t *log_batch_new (uint32_t capacity)
{
    log_batch_t *self = dt_malloc (sizeof *self + capacity * sizeof self->entries[0]);
    atomic_init (&self->references, 1);
    self->count = 0;
    self->capacity = capacity;
    self->blob = NULL;
    self->origin = NULL;
    self->origin_free = NULL;
    return self;
}

log_batch_t *log_batch_ref (log_batch_t *self)
{
    atomic_fetch_add_explicit (&self->references, 1, memory_order_relaxed);
    return self;
}

void log_batch_unref (log_batch_t **self_p)
{
    log_batch_t *self = *self_p;
    *self_p = NULL;
    if (!self || atomic_fetch_sub_explicit (&self->references, 1, memory_order_acq_rel) > 1) {
        return;
    }
    if (self->origin) {
        self->origin_free (self->origin);
    }
    dt_blob_unref (&self->blob);
    free (self);
}

size_t log_batch_payload_bytes (const log_batch_t *self)
{
    size_t bytes = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        bytes += self->entries[i].payload_bytes;
    }
    return bytes;
}

uint8_t *log_entry_encode (uint8_t *place, const log_entry_t *entry)
{
    bytes_put_u64 (place, entry->term);
    bytes_put_u64 (place + 8, entry->cluster_time_ms);
    bytes_put_u64 (place + 16, entry->wall_ms);
    bytes_put_u64 (place + 24, entry->principal);
    bytes_put_u64 (place + 32, entry->session_id);
    bytes_put_u64 (place + 40, entry->session_seq);
    bytes_put_u64 (place + 48, entry->session_ack);
    bytes_put_u32 (place + 56, entry->payload_bytes);
    bytes_put_u32 (place + 60, (uint32_t) entry->proven << 24 | (uint32_t) entry->type << 16 |
                                   entry->operation);
    place += LOG_ENTRY_HEADER_BYTES;
    if (entry->payload_bytes > 0) {
        memcpy (place, entry->payload, entry->payload_bytes);
    }
    return place + entry->payload_bytes;
}

bool log_entry_decode (const uint8_t **place, size_t *left, log_entry_t *entry)
{
    if (*left < LOG_ENTRY_HEADER_BYTES) {
        return false;
    }
    const uint8_t *header = *place;
    uint32_t kind = bytes_get_u32 (header + 60);
    *entry = (log_entry_t){
        .term = bytes_get_u64 (header),
        .cluster_time_ms = bytes_get_u64 (header + 8),
        .wall_ms = bytes_get_u64 (header + 16),
        .principal = bytes_get_u64 (header + 24),
        .session_id = bytes_get_u64 (header + 32),
        .session_seq = bytes_get_u64 (header + 40),
        .session_ack = bytes_get_u64 (header + 48),
        .payload_bytes = bytes_get_u32 (header + 56),
        .operation = (uint16_t) kind,
        .type = (uint8_t) (kind >> 16),
        .proven = (uint8_t) (kind >> 24),
        .payload = header + LOG_ENTRY_HEADER_BYTES,
    };
    *left -= LOG_ENTRY_HEADER_BYTES;
    if (entry->payload_bytes > *left || entry->payload_bytes > LOG_ENTRY_PAYLOAD_BYTES_MAX) {
        return false;
    }
    *left -= entry->payload_bytes;
    *place += LOG_ENTRY_HEADER_BYTES + entry->payload_bytes;
    return true;
}
