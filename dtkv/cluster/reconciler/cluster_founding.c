#include "dtkv/cluster/reconciler/cluster_founding.h"

#include <stdio.h>

#include "base/dt_assert.h"
#include "transport/protocol/protocol_catalog.h"

static bool s_may_vote (const cluster_sighting_t *sighting)
{
    return sighting->has_answered && sighting->welcome.takes_requests;
}

static uint32_t s_max (uint32_t one, uint32_t other)
{
    return one > other ? one : other;
}

// A generation is used only once, so that two raft groups that began with different members never
// exchange messages.
static cluster_founding_t s_begin (const cluster_survey_t *survey)
{
    cluster_founding_t founding = {0};
    uint32_t used = 0;
    for (size_t i = 0; i < survey->count; i++) {
        const cluster_welcome_t *welcome = &survey->sightings[i].welcome;
        if (survey->sightings[i].has_answered) {
            used = s_max (used, s_max (welcome->stamp.generation, welcome->hosted_generation));
            founding.reconciler = s_max (founding.reconciler, welcome->reconciler);
        }
    }
    founding.generation = used < PROTOCOL_CATALOG_GENERATION_MAX ? used + 1 : 0;
    return founding;
}

cluster_founding_t cluster_founding_first (const cluster_survey_t *survey,
                                           const cluster_ids_t *voters)
{
    cluster_founding_t founding = s_begin (survey);
    uint32_t answered = 0;
    bool exists = false;
    for (size_t i = 0; i < survey->count; i++) {
        const cluster_sighting_t *sighting = &survey->sightings[i];
        exists = exists || (sighting->has_answered && sighting->welcome.stamp.generation != 0);
        if (s_may_vote (sighting) && cluster_ids_has (voters, sighting->node_id) &&
            ++answered <= CLUSTER_FOUNDERS_MAX) {
            (void) cluster_ids_add (&founding.voters, sighting->node_id);
        }
    }
    // Any two majorities share a node, so a later leader learns of this attempt.
    if (exists || answered <= voters->count / 2 || founding.generation == 0) {
        founding.voters = (cluster_ids_t){0};
    }
    founding.is_hasty = answered < voters->count || founding.generation > 1;
    return founding;
}

// A node that was removed while it was away still finds itself in its own copy. It must not found a
// second cluster, and can tell only by the nodes that know more and no longer trust it.
static uint32_t s_find_informed (const cluster_survey_t *survey)
{
    const cluster_sighting_t *newest = NULL;
    for (int pass = 0; pass < 2; pass++) {
        for (size_t i = 0; i < survey->count; i++) {
            const cluster_sighting_t *sighting = &survey->sightings[i];
            if (sighting->has_answered && s_may_vote (sighting) == (pass == 0) &&
                (!newest ||
                 cluster_stamp_supersedes (&sighting->welcome.stamp, &newest->welcome.stamp))) {
                newest = sighting;
            }
        }
    }
    return newest && !s_may_vote (newest) ? newest->node_id : 0;
}

cluster_founding_t cluster_founding_again (const cluster_survey_t *survey,
                                           const cluster_catalog_t *known)
{
    cluster_founding_t founding = s_begin (survey);
    founding.informed = s_find_informed (survey);
    for (int pass = 0; pass < 2 && founding.generation != 0 && founding.voters.count == 0; pass++) {
        for (size_t i = 0; i < survey->count && founding.voters.count < CLUSTER_FOUNDERS_MAX; i++) {
            const cluster_node_t *node = cluster_catalog_node (known, survey->sightings[i].node_id);
            bool is_fit = node && (pass == 0 ? node->state == CLUSTER_NODE_ACTIVE
                                             : cluster_trust_has (known, node));
            if (is_fit && s_may_vote (&survey->sightings[i])) {
                (void) cluster_ids_add (&founding.voters, node->id);
            }
        }
    }
    return founding;
}

void cluster_founding_seed (cluster_catalog_t *catalog, const cluster_seed_t *seed)
{
    dt_assert (seed->generation >= catalog->generation);
    if (catalog->generation == 0) {
        catalog->created_ms = seed->now_ms;
    }
    catalog->cluster_id = seed->cluster_id;
    catalog->generation = seed->generation;
    catalog->founding_id = seed->founding_id;
    catalog->version = 0;
    catalog->first_group = catalog->first_group ? catalog->first_group : seed->first_group;
    catalog->group = (cluster_group_t){.id = protocol_catalog_group (seed->generation)};
    catalog->tending = (cluster_step_t){0};
    for (size_t i = 0; i < catalog->plans_count; i++) {
        // The copy may lack steps that had begun, so the plan cannot be resumed safely. The steps
        // that the copy has are finished or undone before the plan ends.
        cluster_plan_t *plan = &catalog->plans[i];
        if (!cluster_plan_has_ended (plan)) {
            bool has_begun = plan->state != CLUSTER_PLAN_QUEUED;
            plan->state = has_begun ? CLUSTER_PLAN_CANCELLING : CLUSTER_PLAN_FAILED;
            plan->has_failed = has_begun;
            plan->ended_ms = has_begun ? 0 : seed->now_ms;
            snprintf (plan->message, sizeof plan->message,
                      "the catalog was rebuilt before the plan had ended; submit the plan again");
        }
    }
}
