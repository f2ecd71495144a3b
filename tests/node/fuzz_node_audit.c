// What a crash, a disk or a person may leave of an audit file: it is read the same whatever the
// pieces, and what is written behind it is found.

#include <stdint.h>
#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/core/ops/dtkv_audit.h"
#include "dtkv/server/audit/node_audit_progress.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static void s_check_same (const node_audit_progress_t *one, const node_audit_progress_t *other)
{
    dt_assert (one->count == other->count);
    dt_assert (one->lines == other->lines);
    dt_assert (one->sound == other->sound);
    dt_assert (one->directory_id == other->directory_id);
    for (size_t i = 0; i < one->count; i++) {
        dt_assert (one->places[i].group_id == other->places[i].group_id);
        dt_assert (one->places[i].index == other->places[i].index);
        dt_assert (i == 0 || one->places[i - 1].group_id < one->places[i].group_id);
    }
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    node_audit_progress_t whole = {0};
    node_audit_progress_t pieces = {0};
    node_audit_progress_t next = {0};
    dt_buffer_t line = {0};
    node_audit_progress_feed (&whole, data, bytes);
    for (size_t i = 0; i < bytes; i++) {
        node_audit_progress_feed (&pieces, data + i, 1);
    }
    dt_assert (whole.sound <= bytes);
    s_check_same (&whole, &pieces);
    // A new file knows what the old one held.
    node_audit_progress_begin (&whole, 1, whole.directory_id, 0, &line);
    node_audit_progress_feed (&next, line.data, line.bytes);
    dt_assert (next.count == whole.count);
    for (size_t i = 0; i < next.count; i++) {
        dt_assert (next.places[i].index == whole.places[i].index);
    }
    dt_buffer_deinit (&line);
    node_audit_progress_deinit (&whole);
    node_audit_progress_deinit (&pieces);
    node_audit_progress_deinit (&next);
    return 0;
}
