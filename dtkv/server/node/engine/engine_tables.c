// engine_tables - the operations and modules of a store that only keeps sessions and access rules.
//
// The linker takes these definitions instead of those in dtkv/core. A module without state changes no
// digest or snapshot (dtkv_module.h), so its row can be empty. Moves keep their row, because it saves
// the index offset of a revived group.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/core/dtkv_store_private.h"
#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "dtkv/core/ops/dtkv_definitions.h"

DTKV_DEFINITIONS (PROTOCOL_SESSION_TABLE);

const bool dtkv_has_tree = false;

// The store looks into the states of these two modules directly, so they exist, and stay empty.
static void s_init_cross (dtkv_store_t *store, const dtkv_store_options_t *options)
{
    (void) options;
    store->tree.cross = dt_zalloc (1, sizeof *store->tree.cross);
}

static void s_deinit_cross (dtkv_store_t *store)
{
    free (store->tree.cross);
}

static void s_init_topics (dtkv_store_t *store, const dtkv_store_options_t *options)
{
    dtkv_topics_t *topics = store->tree.topics = dt_malloc (sizeof *topics);
    dtkv_topics_init (topics, options->outbox);
    topics->tree = &store->tree;
}

static void s_deinit_topics (dtkv_store_t *store)
{
    free (store->tree.topics);
}

const dtkv_module_t dtkv_cross_module = {
    .init = s_init_cross,
    .deinit = s_deinit_cross,
    .hooks = DTKV_NO_HOOKS,
};
const dtkv_module_t dtkv_topics_module = {
    .init = s_init_topics,
    .deinit = s_deinit_topics,
    .hooks = DTKV_NO_HOOKS,
};
const dtkv_module_t dtkv_versions_module = {.hooks = DTKV_NO_HOOKS};

DTKV_HOT_DUTIES (DTKV_DEFINE_HOT, cross)
DTKV_HOT_DUTIES (DTKV_DEFINE_HOT, topics)
DTKV_HOT_DUTIES (DTKV_DEFINE_HOT, versions)
