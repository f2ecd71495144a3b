// What topics and change feeds do when their subtree moves to another group.

#include "base/dt_assert.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "dtkv/core/modules/topics/dtkv_feed_span.h"
#include "dtkv/core/modules/topics/dtkv_timer.h"
#include "dtkv/core/modules/topics/dtkv_topic_export.h"
#include "dtkv/core/modules/topics/dtkv_topic_import.h"
#include "dtkv/core/modules/topics/dtkv_topic_lookup.h"
#include "dtkv/core/modules/topics/dtkv_topic_move.h"
#include "dtkv/core/modules/topics/dtkv_topics_duties.h"

int dtkv_topics_admit_move (const dtkv_tree_t *tree, const dtkv_path_t *path, dt_buffer_t *why)
{
    if (dtkv_topic_is_unfinished_below (tree, path)) {
        return dtkv_refuse (
            why, DTKV_BAD_CHANGE,
            "a topic there is being restored; finish the restore, or remove the topic");
    }
    return dtkv_feed_judge_leaving (tree, path, DTKV_BAD_CHANGE, why);
}

const char *dtkv_topics_obstacle (const dtkv_tree_t *tree, const dtkv_path_t *path,
                                  const dtkv_mounts_t *enclaves, bool returns)
{
    (void) enclaves;
    (void) returns;
    return dtkv_feed_judge_leaving (tree, path, DTKV_BAD_CHANGE, NULL)
               ? "has a change feed or its source at the path"
               : NULL;
}

// --- pages -----------------------------------------------------------------------------------------

// Topics travel in the appendix, after all first passes.
void dtkv_topics_begin_page (dtkv_store_t *store, dtkv_export_page_t *page)
{
    dtkv_topics_t *self = store->tree.topics;
    if (!self->export) {
        self->export = dtkv_topic_export_new (self, &store->sessions, page->top);
    }
    if (page->is_scanning || page->is_taken) {
        page->is_behind = page->is_stale = dtkv_topic_move_span (self, page->top).count > 0;
    } else if (dtkv_topic_export_fill (self->export, page->bytes_max, page->request)) {
        const dtkv_topic_page_t made = dtkv_topic_export_take_page (self->export);
        page->appendix = made.records;
        page->is_stale = !made.is_current;
        page->is_behind = made.is_behind;
        page->is_gaining = made.is_gaining;
    } else {
        page->needs_read = true;
    }
}

void dtkv_topics_take_reply (dtkv_store_t *store, msgpack_slice_t reply)
{
    if (store->tree.topics->export) {
        dtkv_topic_export_add_messages (store->tree.topics->export, reply);
    }
}

// Only a page that may be the last one needs the digest.
void dtkv_topics_export (dtkv_store_t *store, dtkv_export_page_t *page)
{
    if (dtkv_migration_is_frozen (store->tree.migration) && page->changed == 0 && !page->is_stale) {
        dt_assert (store->tree.topics->export);
        page->appendix_digest =
            dtkv_topic_move_digest (store->tree.topics, &store->sessions, page->top);
    }
}

void dtkv_topics_end_export (dtkv_store_t *store)
{
    if (store->tree.topics->export) {
        dtkv_topic_export_destroy (&store->tree.topics->export);
    }
}

bool dtkv_topics_is_malformed (const dtkv_node_t *node)
{
    return dtkv_node_is_timer (node) && !dtkv_timer_is_sound (node);
}

// Unlike nodes, these records cannot be applied twice. So they come after all that can be BUSY.
static int s_take_topics (dtkv_stepping_t *self)
{
    dtkv_tree_t *tree = self->mover->tree;
    const dtkv_step_t *step = &self->step;
    uint64_t index = self->context.change.index;
    const int code = step->appendix.bytes > 0
                         ? dtkv_topic_import (tree, step->appendix,
                                              dtkv_topics_max (self->mover->agreed->has_level_11),
                                              &index, self->context.why)
                         : 0;
    dtkv_stepping_exceed (self, index - 1);
    if (code != 0 || !step->is_last) {
        return code;
    }
    if (dtkv_topic_move_digest (tree->topics, NULL, &tree->hidden.path) != step->appendix_digest ||
        !dtkv_topic_move_is_whole (tree)) {
        return dtkv_refuse (self->context.why, DTKV_BAD_CHANGE,
                            "the copy of the topics differs from the source");
    }
    const size_t feeds = dtkv_topic_move_count_feeds (tree);
    if (feeds > 0 && feeds + tree->topics->feeds.count > PROTOCOL_FEEDS_MAX) {
        return dtkv_refuse (self->context.why, DTKV_BAD_CHANGE,
                            "the target would have more than %d change feeds", PROTOCOL_FEEDS_MAX);
    }
    return 0;
}

void dtkv_topics_end_page (dtkv_stepping_t *stepping, int *code)
{
    *code = *code ? *code : s_take_topics (stepping);
}

uint64_t dtkv_topics_hidden_disk_bytes (const dtkv_tree_t *tree)
{
    return dtkv_topic_move_bytes (tree->topics, &tree->hidden.path);
}

// --- the switch ------------------------------------------------------------------------------------

bool dtkv_topics_is_incomplete (const dtkv_tree_t *tree, const dtkv_node_record_t *top)
{
    const dt_buffer_t *path = &tree->hidden.path;
    const bool is_topic = top->flags & DTKV_NODE_TOPIC;
    return is_topic != (dtkv_topics_find (tree->topics, path->data, path->bytes) != NULL) ||
           !dtkv_topic_move_is_whole (tree);
}

static dtkv_handover_t s_handover (const dtkv_departure_t *departure)
{
    const bool is_frozen = departure->phase == PROTOCOL_SUBTREE_FROZEN;
    return (dtkv_handover_t){dtkv_slice_of (&departure->path), DTKV_ERRAND_MOVE, departure->target,
                             departure->holder, is_frozen ? departure->frozen_index : 0};
}

int dtkv_topics_admit_switch (dtkv_stepping_t *stepping)
{
    const dtkv_handover_t handover = s_handover (&stepping->context.tree->migration->departure);
    return stepping->mover->agreed->has_level_11
               ? dtkv_feeds_hand_over (&stepping->context, &handover)
               : 0;
}

void dtkv_topics_switching (dtkv_stepping_t *stepping, const dt_buffer_t *top, bool arrives)
{
    dtkv_tree_t *tree = stepping->context.tree;
    if (!arrives) {
        dt_assert (!tree->topics->export);
        const dtkv_handover_t handover = s_handover (&tree->migration->departure);
        dtkv_feeds_handed_over (tree, &handover);
        dtkv_topic_move_hide (tree, top);
    } else if (dtkv_topics_find (tree->topics, top->data, top->bytes)) {
        tree->hidden.top->node.flags |= DTKV_NODE_TOPIC;
    }
}

void dtkv_topics_switched (dtkv_stepping_t *stepping, const dt_buffer_t *top, bool arrives)
{
    const dtkv_context_t *context = &stepping->context;
    if (arrives) {
        dtkv_topic_move_reveal (context->tree, top, context->now_ms - stepping->step.source_ms);
        dtkv_taps_announce (context->tree, dtkv_slice_of (top), context->change.index);
    }
    const dtkv_topics_t *topics = context->tree->topics;
    const dtkv_topic_span_t span = dtkv_topic_move_span (topics, top);
    for (size_t i = 0; i < span.count; i++) { // Only one of the two groups serves each topic.
        dt_assert (dtkv_topics_at (topics, span.first + i)->is_hidden == !arrives);
    }
}
