// fuzz_topic_scan - any bytes as the blocks of a message file whose checksums happen to be right, and
// as the list of files in a snapshot. Reading stays in bounds, and ends.

#include "base/dt_assert.h"
#include "storage/topic/topic_manifest.h"
#include "storage/topic/topic_scan.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

enum { BLOCKS = 4, GIVEN_BYTES = 96 }; // The input gives the beginning of each block.

static uint8_t s_blocks[BLOCKS][TOPIC_BLOCK_BYTES];

static const uint8_t *s_load (void *context, uint32_t number, bool reads_on)
{
    (void) context;
    (void) reads_on;
    dt_assert (number < BLOCKS);
    return s_blocks[number][TOPIC_BLOCK_HEADER_BYTES - 1] ? NULL : s_blocks[number];
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    topic_manifest_t manifest = {0};
    (void) topic_manifest_feed (&manifest, data, bytes);
    for (size_t i = 0; i < manifest.count; i++) {
        dt_assert (topic_manifest_at (&manifest, i).blocks > 0);
    }
    topic_manifest_deinit (&manifest);

    for (size_t i = 0; i < BLOCKS * GIVEN_BYTES; i++) {
        s_blocks[i / GIVEN_BYTES][i % GIVEN_BYTES] = i < bytes ? data[i] : 0;
    }
    topic_scan_t scan = {.load = s_load, .end = 100, .blocks = BLOCKS};
    const topic_target_t target = {bytes % 16, bytes / 16 % 4};
    dt_buffer_t out = {0};
    int rc = topic_scan_seek (&scan, target, 0);
    dt_assert (rc != 0 || (scan.offset >= target.offset && scan.time_ms >= target.time_ms));
    while (rc == 0 && topic_scan_copy (&scan, &out) == 0) {
        rc = topic_scan_next (&scan);
    }
    (void) topic_scan_end_of_damage (&scan);
    dt_assert (out.bytes <= sizeof s_blocks);
    dt_buffer_deinit (&out);
    return 0;
}
