#include "tests/sim/sim_pools.h"

#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/modules/tracks/dtkv_tracks.h"
#include "dtkv/core/modules/versions/dtkv_versions.h"
#include "raft/session/dtkv_session_shared.h"
#include "transport/protocol/protocol_operation.h"

static void s_add_queue (uint64_t *used, const dtkv_queue_t *queue)
{
    uint64_t jobs = queue->take_count;
    for (dtkv_job_t *job = dtkv_jobs_from (&queue->jobs, 0); job;
         job = dtkv_jobs_next (&queue->jobs, job)) {
        jobs++;
        used[PROTOCOL_POOL_COPIES] += job->copy ? dt_blob_bytes (job->copy) : 0;
        used[PROTOCOL_POOL_TOPIC_MEMORY] += job->reason ? dt_blob_bytes (job->reason) : 0;
    }
    used[PROTOCOL_POOL_QUEUES]++;
    used[PROTOCOL_POOL_JOBS] += jobs;
    used[PROTOCOL_POOL_TOPIC_MEMORY] += 192 * (jobs > 100 ? jobs : 100);
    used[PROTOCOL_POOL_TOPIC_MEMORY] += 24 * dtkv_flow_rows (&queue->flow);
}

static sim_pools_t s_count_topics (const dtkv_topics_t *topics, const uint8_t *top, size_t bytes)
{
    sim_pools_t pools = {0};
    for (size_t i = 0; i < topics->count; i++) {
        const dtkv_topic_t *topic = dtkv_topics_at (topics, i);
        if (topic->is_hidden || !dtkv_path_is_below (topic->path, topic->path_bytes, top, bytes)) {
            continue;
        }
        pools.used[PROTOCOL_POOL_TOPICS]++;
        pools.used[PROTOCOL_POOL_DISK] += topic->bytes;
        pools.used[PROTOCOL_POOL_TOPIC_MEMORY] += 4608 + topic->path_bytes;
        for (size_t j = 0; j < topic->queue_count; j++) {
            s_add_queue (pools.used, topic->queues[j]);
        }
    }
    return pools;
}

sim_pools_t sim_pools_count (const dtkv_store_t *store)
{
    const dtkv_tree_t *tree = dtkv_store_tree (store);
    sim_pools_t pools = s_count_topics (tree->topics, NULL, 0);
    uint64_t *used = pools.used;
    used[PROTOCOL_POOL_JOBS] = used[PROTOCOL_POOL_TOPIC_MEMORY] = 0;
    used[PROTOCOL_POOL_KEYS] = tree->root->descendants;
    used[PROTOCOL_POOL_MOUNTS] = tree->mounts.count;
    used[PROTOCOL_POOL_TRACKS] = dtkv_tracks_count (tree->tracks, (msgpack_slice_t){0});
    used[PROTOCOL_POOL_FEEDS] = tree->topics->feeds.count;
    dtkv_scope_t scope;
    for (bool has = dtkv_scope_first (tree->versions, NULL, 0, &scope); has;
         has = dtkv_scope_next (tree->versions, 0, &scope)) {
        used[PROTOCOL_POOL_VERSIONED]++;
    }
    for (const dtkv_session_t *session = dtkv_sessions_behind (dtkv_store_session_table (store), 0);
         session; session = dtkv_sessions_next (session)) {
        used[dtkv_principal_is_shared (session->principal) ? PROTOCOL_POOL_LEASES
                                                           : PROTOCOL_POOL_SESSIONS]++;
    }
    return pools;
}

static const char *s_judge_directory (const dtkv_tree_t *tree, const uint8_t *path, size_t bytes)
{
    // The only mount point above a topic is that of a subtree which arrives around the topic.
    const dtkv_node_t *node = dtkv_tree_find (tree, path, bytes);
    const dtkv_directory_t *directory =
        dtkv_node_is_mount (node) ? tree->hidden.top : dtkv_node_directory (node);
    const sim_pools_t counted = s_count_topics (tree->topics, path, bytes);
    const uint64_t sums[PROTOCOL_POOLS] = {
        [PROTOCOL_POOL_DISK] = directory->disk_bytes,
        [PROTOCOL_POOL_COPIES] = directory->topic_use.copied_bytes,
        [PROTOCOL_POOL_TOPIC_MEMORY] = directory->topic_use.memory,
        [PROTOCOL_POOL_TOPICS] = directory->topic_use.topics,
        [PROTOCOL_POOL_QUEUES] = directory->topic_use.queues,
        [PROTOCOL_POOL_JOBS] = directory->topic_use.jobs,
    };
    for (protocol_pool_t pool = 0; pool < PROTOCOL_POOLS; pool++) {
        if (sums[pool] != counted.used[pool]) {
            return protocol_ledger[pool].name;
        }
    }
    return NULL;
}

// Entries take turns in which topic's directories they check.
static const char *s_judge_sums (const dtkv_tree_t *tree, uint64_t turn)
{
    const dtkv_topics_t *topics = tree->topics;
    const dtkv_topic_t *topic =
        topics->count > 0 ? dtkv_topics_at (topics, turn % topics->count) : NULL;
    const char *wrong = s_judge_directory (tree, NULL, 0);
    for (size_t bytes = 1; !wrong && topic && !topic->is_hidden && bytes <= topic->path_bytes;
         bytes++) {
        if (bytes == topic->path_bytes || topic->path[bytes] == '.') {
            wrong = s_judge_directory (tree, topic->path, bytes);
        }
    }
    return wrong;
}

const char *sim_pools_judge (const dtkv_store_t *store, const dt_entry_t *entry,
                             const sim_pools_t *before)
{
    const protocol_row_t *row =
        entry->type == DT_ENTRY_COMMAND ? protocol_row (entry->operation) : NULL;
    const sim_pools_t after = sim_pools_count (store);
    const protocol_charge_t by_feeds = before->used[PROTOCOL_POOL_FEEDS] ? PROTOCOL_IN (DISK) : 0;
    for (protocol_pool_t pool = 0; row && pool < PROTOCOL_POOLS; pool++) {
        if (after.used[pool] > before->used[pool] && !((row->charge | by_feeds) >> pool & 1)) {
            return protocol_ledger[pool].name;
        }
    }
    return s_judge_sums (dtkv_store_tree (store), entry->index);
}
