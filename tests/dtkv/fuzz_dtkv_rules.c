// fuzz_dtkv_rules - rules of another group, as any bytes that a node may send.
//
// Whatever comes, the store stays sound, and what it then says of its rules can be taken over again.

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "raft/session/dtkv_rules.h"
#include "tests/dtkv/kv_request.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static int s_take (kv_fixture_t *kv, const uint8_t *data, size_t bytes)
{
    dt_buffer_clear (&kv->body);
    dt_buffer_append (&kv->body, data, bytes);
    return kv_apply (kv, DTKV_RULES_COPY);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    kv_fixture_t kv;
    dt_buffer_t written = {0};
    kv_fixture_init (&kv, &DTKV_LIMITS_DEFAULT);
    for (int i = 0; i < 2; i++) { // the second time on what the first has left
        int code = s_take (&kv, data, bytes);
        dt_assert (code == DTKV_SUCCESS || code == DTKV_CLIENT_REQ_ERROR);
        dtkv_store_check (kv.store);
    }
    const dtkv_access_t *own = dtkv_store_own_access (kv.store);
    dtkv_rules_write (&(dtkv_rules_writing_t){.access = own, .group = 9, .index = UINT64_MAX},
                      &written);
    dtkv_rules_t rules;
    if (dtkv_rules_read (&rules, data, bytes)) { // As a node takes them.
        dtkv_access_t access;
        dtkv_access_copy (&access, own);
        (void) dtkv_rules_apply (&rules, &access);
        dtkv_access_map_check (access.rules);
        dtkv_access_deinit (&access);
    }
    kv_fixture_deinit (&kv);
    kv_fixture_init (&kv, &DTKV_LIMITS_DEFAULT);
    dt_assert (s_take (&kv, written.data, written.bytes) == DTKV_SUCCESS);
    dtkv_store_check (kv.store);
    kv_fixture_deinit (&kv);
    dt_buffer_deinit (&written);
    return 0;
}
