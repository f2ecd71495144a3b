// The row of topics, queues and change feeds in the table of modules.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/topics/dtkv_feed_span.h"
#include "dtkv/core/modules/topics/dtkv_job_copy.h"
#include "dtkv/core/modules/topics/dtkv_queues.h"
#include "dtkv/core/modules/topics/dtkv_schedule_ops.h"
#include "dtkv/core/modules/topics/dtkv_takes_gone.h"
#include "dtkv/core/modules/topics/dtkv_topic_move.h"
#include "dtkv/core/modules/topics/dtkv_topics_duties.h"

static dtkv_topic_now_t s_now (const dtkv_store_t *store, const dt_entry_t *entry)
{
    return (dtkv_topic_now_t){entry->wall_ms, store->cluster_time_ms};
}

static void s_init (dtkv_store_t *store, const dtkv_store_options_t *options)
{
    dtkv_topics_t *self = store->tree.topics = dt_malloc (sizeof *self);
    dtkv_topics_init (self, options->outbox);
    self->tree = &store->tree;
}

static void s_deinit (dtkv_store_t *store)
{
    dt_assert (!store->tree.topics->saving);
    dtkv_topics_end_export (store);
    dtkv_topics_drop_loading (store);
    dtkv_topics_deinit (store->tree.topics);
    free (store->tree.topics);
}

static void s_check (const dtkv_store_t *store)
{
    dtkv_topics_check (store->tree.topics, &store->tree);
    dtkv_taps_check (&store->tree.topics->taps);
}

static uint64_t s_digest (const dtkv_store_t *store)
{
    return store->tree.topics->sums.digest + dtkv_taps_digest (&store->tree.topics->taps);
}

static uint64_t s_memory (const dtkv_store_t *store)
{
    const dtkv_topics_t *self = store->tree.topics;
    return self->sums.memory + (self->taps.count > 0 ? dtkv_taps_memory (&self->taps) : 0);
}

static void s_next_deadline (const dtkv_store_t *store, uint64_t *due_ms)
{
    const dtkv_topics_t *self = store->tree.topics;
    *due_ms = dtkv_least (*due_ms, dtkv_least (self->due_ms, dtkv_queues_due_ms (self)));
}

static void s_expire (dtkv_store_t *store, const dt_entry_t *entry)
{
    dtkv_queues_expire (store->tree.topics, s_now (store, entry));
    dtkv_topics_open_expired (store->tree.topics, store->cluster_time_ms);
}

static int s_code (bool is_valid)
{
    return is_valid ? DTKV_SUCCESS : DTKV_CLIENT_REQ_ERROR;
}

static int s_reschedule (dtkv_store_t *store, const dt_entry_t *entry)
{
    if (dtkv_migration_is_frozen (store->tree.migration)) {
        return DTKV_BUSY; // The subtree must stay as it is. The leader proposes the entry again.
    }
    const dtkv_change_t change = {entry->index, entry->wall_ms, entry->principal};
    const msgpack_slice_t payload = {entry->payload, entry->payload_bytes};
    const uint64_t now_ms = store->cluster_time_ms;
    return s_code (entry->operation == DTKV_REWIND
                       ? dtkv_schedule_rewind_all (&store->tree, payload, &change, now_ms)
                       : dtkv_schedule_set_zones (&store->tree, payload, &change, now_ms));
}

static bool s_apply (dtkv_store_t *store, const dt_entry_t *entry, dt_buffer_t *body, int *code)
{
    dtkv_topics_t *self = store->tree.topics;
    const dtkv_topic_now_t now = s_now (store, entry);
    switch (entry->operation) {
    case DTKV_JOB_COPY:
        *code = s_code (dtkv_job_copy_apply (self, entry->payload, entry->payload_bytes, now));
        break;
    case DTKV_TAKES_GONE:
        *code = s_code (dtkv_takes_gone_apply (self, entry->payload, entry->payload_bytes, now));
        break;
    case DTKV_ZONE_SET:
    case DTKV_REWIND:
        *code = s_reschedule (store, entry);
        break;
    default:
        return false;
    }
    msgpack_write_nil (body);
    return true;
}

static void s_end_review (dtkv_store_t *store, const dt_entry_t *entry)
{
    dtkv_topics_t *self = store->tree.topics;
    dtkv_topics_settle (self, &store->tree, s_now (store, entry));
    // Nothing is left over for the next entry.
    dt_assert (self->open.bytes == 0);
    dt_assert (self->staged.bytes == 0);
    dt_assert (self->settlements.bytes == 0);
    dt_assert (self->feeds.index == 0);
}

// No job goes out before a review has ended the takes that lost their permission.
static __attribute__ ((noinline)) void s_commit (dtkv_store_t *store, const dt_entry_t *entry)
{
    dtkv_queues_commit (store->tree.topics, s_now (store, entry));
    if (!dtkv_store_will_review (store)) {
        s_end_review (store, entry);
    }
}

static void s_end_entry (dtkv_store_t *store, const dt_entry_t *entry)
{
    if ((store->tree.topics->open.bytes | store->tree.topics->feeds.index) != 0) {
        s_commit (store, entry);
    }
}

// The worker of an expired session may only be busy, so from feature level 11 on it keeps its leases.
static uint64_t s_end_session (dtkv_tree_t *tree, const dtkv_ending_t *ending)
{
    const dtkv_session_t *session = ending->session;
    const uint64_t heir =
        tree->rules && ending->has_expired ? DTKV_HOLDER_PRINCIPAL | session->principal : 0;
    return dtkv_queues_end_session (tree->topics, session->id, heir,
                                    (dtkv_topic_now_t){ending->wall_ms, ending->now_ms});
}

// Offsets are given out again, so a reader that names the former id must be refused. An unfinished
// topic has no id, and would become usable if it got one.
static void s_revive (dtkv_store_t *store, uint64_t index, uint64_t rise)
{
    dtkv_topics_t *topics = store->tree.topics;
    for (size_t i = 0; i < topics->count; i++) {
        if (!dtkv_topics_at (topics, i)->is_hidden &&
            !dtkv_topic_is_unfinished (dtkv_topics_at (topics, i))) {
            dtkv_topic_t *topic = dtkv_topics_edit (topics, dtkv_topics_at (topics, i));
            dt_assert (topic->references == 1); // A snapshot keeps the former id.
            dtkv_topics_end_waits (topics, topic);
            dtkv_topic_charge (topic, topics->tree);
            topic->id += rise;
            dtkv_topics_keep (topics, topic);
        }
    }
    dtkv_taps_restart (&store->tree, index, true);
}

static bool s_needs_leader (const dtkv_tree_t *tree)
{
    return dtkv_taps_have_work (&tree->topics->taps);
}

static bool s_take_news (dtkv_tree_t *tree)
{
    const bool has_news = tree->topics->taps.has_news;
    tree->topics->taps.has_news = false;
    return has_news;
}

static const dtkv_hooks_t s_hooks = {
    .apply = s_apply,
    .admit_mount = dtkv_feeds_admit_mount,
    .end_review = s_end_review,
    .write_preface = dtkv_topics_write_preface,
    .read_preface = dtkv_topics_read_preface,
    .write_head = dtkv_topics_write_head,
    .head_bytes_max = dtkv_topics_head_bytes_max,
    .read_head = dtkv_topics_read_head,
    .count_node = dtkv_topics_count_node,
    .needs_node = dtkv_topics_needs_node,
    .admit_move = dtkv_topics_admit_move,
    .admit_switch = dtkv_topics_admit_switch,
    .begin_page = dtkv_topics_begin_page,
    .take_reply = dtkv_topics_take_reply,
    .obstacle = dtkv_topics_obstacle,
    .is_malformed = dtkv_topics_is_malformed,
    .end_page = dtkv_topics_end_page,
    .is_incomplete = dtkv_topics_is_incomplete,
    .hidden_disk_bytes = dtkv_topics_hidden_disk_bytes,
    .switching = dtkv_topics_switching,
    .needs_leader = s_needs_leader,
    .take_news = s_take_news,
    .step = dtkv_topics_step,
};

// clang-format off
DTKV_MODULE (topics, {
    .init = s_init,
    .deinit = s_deinit,
    .check = s_check,
    .digest = s_digest,
    .memory = s_memory,
    .listen = dtkv_feeds_listen,
    .next_deadline = s_next_deadline,
    .expire = s_expire,
    .end_entry = s_end_entry,
    .end_session = s_end_session,
    .revoke = dtkv_topics_revoke,
    .has_grants = dtkv_topics_has_grants,
    .revive = s_revive,
    .format = dtkv_topics_format,
    .begin_save = dtkv_topics_begin_save,
    .save = dtkv_topics_save,
    .end_save = dtkv_topics_end_save,
    .load = dtkv_topics_load,
    .end_load = dtkv_topics_end_load,
    .export = dtkv_topics_export,
    .end_export = dtkv_topics_end_export,
    .import = NULL, // `end_page` takes its records from the appendix.
    .moved_bytes = NULL, // The groups compare the digest of the appendix.
    .switched = dtkv_topics_switched,
    .discard = dtkv_topic_move_purge,
    .hooks = &s_hooks,
});
// clang-format on
