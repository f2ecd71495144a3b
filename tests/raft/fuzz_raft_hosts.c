// fuzz_raft_hosts - hostile bytes as what a node says it hosts; what is accepted must be found
// again and encode to something that is accepted too.

#include "base/dt_assert.h"
#include "raft/hosting/raft_hosts.h"
#include "raft/hosting/raft_seeds.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    static raft_seeds_t seeds;
    if (raft_seeds_read (&seeds, data, bytes)) {
        dt_buffer_t written = {0};
        raft_seeds_write (&seeds, &written);
        dt_assert (raft_seeds_read (&seeds, written.data, written.bytes));
        dt_buffer_deinit (&written);
    }
    raft_hosts_t hosts = {0};
    msgpack_slice_t question;
    if (raft_hosts_question (data, bytes, &question)) {
        dt_assert (question.bytes <= bytes);
    }
    if (raft_hosts_take (&hosts, 1, data, bytes) == 0) {
        const raft_host_t *host = &hosts.nodes[0];
        for (uint32_t i = 0; i < host->count; i++) {
            dt_assert (raft_hosts_find (&hosts, host->groups[i]) == host);
        }
        dt_buffer_t again = {0};
        raft_hosts_write (&again, host->service, host->groups, host->count, NULL);
        dt_assert (raft_hosts_take (&hosts, 2, again.data, again.bytes) == 0);
        dt_buffer_deinit (&again);
    }
    raft_hosts_deinit (&hosts);
    return 0;
}
