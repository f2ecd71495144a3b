// kv_readers - asserts that the reader of snapshots judges alike when it loads and when it only checks.

#ifndef KV_READERS_H
#define KV_READERS_H

#include <stdbool.h>

#include "base/dt_buffer.h"

// The verdict of the reader that only checks.
int kv_readers_check (const dt_buffer_t *stream);

// Give both a stream, in chunks of this size. If `mends_digest`, the stream's last record is replaced
// by an end with the right digest, so that other rules decide. Returns the verdict.
int kv_readers_compare (const uint8_t *data, size_t bytes, size_t chunk, bool mends_digest);

// The same for a good stream, and for `count` damaged copies of it. Returns how many of the copies
// were accepted.
unsigned kv_readers_compare_damaged (const dt_buffer_t *stream, uint64_t seed, unsigned count);

#endif // KV_READERS_H
