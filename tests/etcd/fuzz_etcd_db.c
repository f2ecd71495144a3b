// Any bytes as a snapshot of etcd: they are refused, or their keys come sorted and once each.

#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/service/etcd/etcd_db.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

static void s_check_keys (const etcd_db_t *db)
{
    Mvccpb__KeyValue *last = NULL;
    for (size_t i = 0; i < db->keys; i++) {
        Mvccpb__KeyValue *kv = etcd_db_key (db, i);
        dt_assert (kv->key.len > 0);
        if (last) {
            const size_t common = last->key.len < kv->key.len ? last->key.len : kv->key.len;
            const int order = memcmp (last->key.data, kv->key.data, common);
            dt_assert (order < 0 || (order == 0 && last->key.len < kv->key.len));
        }
        mvccpb__key_value__free_unpacked (last, NULL);
        last = kv;
    }
    mvccpb__key_value__free_unpacked (last, NULL);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    etcd_db_t db;
    if (!etcd_db_init (&db, (bolt_slice_t){data, bytes})) {
        dt_assert (db.revision >= 1);
        s_check_keys (&db);
    }
    etcd_db_deinit (&db);
    return 0;
}
