// fuzz_dtkv_remote - the records about quotas in other groups, as any bytes that a node may send.
//
// Whatever they are, the store stays sound, judges writes, and survives a snapshot.

#include "base/dt_assert.h"
#include "dtkv/core/modules/quotas/dtkv_exchange.h"
#include "tests/dtkv/kv_request.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    kv_fixture_t kv;
    kv_fixture_init (&kv, &DTKV_LIMITS_DEFAULT);
    dtkv_store_agree (kv.store, &(dtkv_agreed_t){.quotas = true});
    msgpack_write_array (&kv.body, 1);
    msgpack_write_bin (&kv.body, data, (uint32_t) bytes);
    int code = kv_apply (&kv, DTKV_REMOTE_SET);
    dt_assert (code == DTKV_SUCCESS || code == DTKV_CLIENT_REQ_ERROR);
    code = kv_put (&kv, "a.b.c", "value", PROTOCOL_FLAG_PARENTS);
    dt_assert (code == DTKV_SUCCESS || code == DTKV_OVER_QUOTA);
    dtkv_store_check (kv.store);

    dt_buffer_t out = {0};
    dtkv_store_t *restored = NULL;
    kv_snapshot (kv.store, 100, &out);
    code = kv_restore (&out, 100, &DTKV_LIMITS_DEFAULT, &restored);
    dt_assert (code == 0);
    dtkv_exchange_t exchange;
    dtkv_exchange_init (&exchange, dtkv_store_tree (restored), &(dtkv_exchange_turn_t){0}, NULL, 0);
    for (uint32_t i = 0; i < exchange.count; i++) {
        dtkv_question_take (&exchange.questions[i], (msgpack_slice_t){data, bytes});
    }
    (void) dtkv_exchange_finish (&exchange, &out);
    dtkv_exchange_deinit (&exchange);
    dtkv_store_destroy (&restored);
    dt_buffer_deinit (&out);
    kv_fixture_deinit (&kv);
    return 0;
}
