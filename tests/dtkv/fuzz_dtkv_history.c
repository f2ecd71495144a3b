// fuzz_dtkv_history - any bytes as the saved history of a store that was restored at index 4.
//
// The loader either refuses them, or leaves a history that can be read and saved again.

#include <stdint.h>

#include "base/dt_assert.h"
#include "dtkv/core/dtkv_history_stream.h"
#include "tests/dtkv/kv_request.h"
#include "transport/protocol/protocol_operation.h"

enum { INDEX = 4 };

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

// Replace the store by one that is restored from its snapshot, and load streams into that.
static int s_restart (kv_fixture_t *kv, const uint8_t *data, size_t bytes)
{
    dt_buffer_t snapshot = {0};
    kv_snapshot (kv->store, 4096, &snapshot);
    dtkv_store_destroy (&kv->store);
    dtkv_restore_t *restore = dtkv_restore_new (
        &(dtkv_store_options_t){.limits = DTKV_LIMITS_DEFAULT, .history_bytes_max = 65536});
    int rc = dtkv_restore_feed (restore, snapshot.data, snapshot.bytes);
    rc = rc ? rc : dtkv_restore_finish (restore, &kv->store);
    dt_assert (rc == 0);
    dtkv_restore_destroy (&restore);
    dt_buffer_deinit (&snapshot);
    dtkv_history_loader_t *loader = dtkv_history_loader_new (kv->store);
    (void) dtkv_history_loader_feed (loader, data, bytes / 2); // The finish reports any error.
    (void) dtkv_history_loader_feed (loader, bytes ? data + bytes / 2 : data, bytes - bytes / 2);
    rc = dtkv_history_loader_finish (loader);
    dtkv_history_loader_destroy (&loader);
    dtkv_store_check (kv->store);
    return rc;
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    kv_fixture_t kv;
    kv_fixture_init (&kv, &DTKV_LIMITS_DEFAULT);
    for (int i = 0; i < INDEX; i++) {
        kv_put (&kv, "a", "value", 0);
    }
    if (s_restart (&kv, data, bytes) == 0) {
        kv_read_text (&kv, PROTOCOL_GET_AT, "['a' 1]");
        kv_read_text (&kv, PROTOCOL_DIFF, "['' 1 4]");
        dt_buffer_t again = {0};
        dtkv_history_writer_t *writer = dtkv_history_writer_new (kv.store, 0, INDEX);
        const bool is_complete = dtkv_history_writer_next (writer, SIZE_MAX, &again);
        dt_assert (is_complete);
        dtkv_history_writer_destroy (&writer);
        const int rc = s_restart (&kv, again.data, again.bytes);
        dt_assert (rc == 0);
        dt_buffer_deinit (&again);
    }
    kv_fixture_deinit (&kv);
    return 0;
}
