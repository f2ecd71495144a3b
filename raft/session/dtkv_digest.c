#include "raft/session/dtkv_digest.h"

uint64_t dtkv_digest_words (uint64_t *words, size_t count, const void *data, size_t bytes)
{
    return dtkv_digest_in_place (words, count, dtkv_digest_value (data, bytes));
}

uint64_t dtkv_digest_agreed (const dtkv_agreed_t *agreed)
{
    const uint64_t first = (uint64_t) agreed->transaction_ms_max << 1 | agreed->quotas;
    uint64_t words[] = {first,
                        agreed->key_bytes_max,
                        agreed->value_bytes_max,
                        agreed->depth_max,
                        agreed->batch_items_max,
                        agreed->sessions_max};
    return dtkv_agreed_is_empty (agreed)
               ? 0
               : dtkv_digest_words (words, sizeof words / sizeof words[0], NULL, 0);
}

uint64_t dtkv_digest_state (uint64_t tree, uint64_t sessions, uint64_t applied_index,
                            uint64_t cluster_time_ms)
{
    uint64_t words[] = {tree, sessions, applied_index, cluster_time_ms, 0};
    return dtkv_digest_words (words, sizeof words / sizeof words[0], NULL, 0);
}
