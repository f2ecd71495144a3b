// dtsim - the simulator: its presets, and the totals that each of them prints.

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/sim_access.h"
#include "tests/sim/sim_all.h"
#include "tests/sim/sim_moves.h"
#include "tests/sim/sim_plans.h"
#include "tests/sim/sim_publishing.h"
#include "tests/sim/sim_queues.h"
#include "tests/sim/sim_schedules.h"
#include "tests/sim/sim_store.h"
#include "tests/sim/sim_world.h"

static void s_print_node (const void *argument)
{
    const sim_totals_t *totals = argument;
    printf ("lives %" PRIu64 ", entries %" PRIu64 ", requests %" PRIu64 ", answered %" PRIu64
            ", retried %" PRIu64 ", given up %" PRIu64 ", refused %" PRIu64 "\n",
            totals->lives, totals->applied, totals->clients.sent, totals->clients.answered,
            totals->clients.retried, totals->clients.given_up, totals->clients.refused);
    printf ("lost replies %" PRIu64 ", duplicates %" PRIu64 ", garbage %" PRIu64
            ", disk failed %" PRIu64 ", not allowed %" PRIu64 ", rotten disks refused %" PRIu64
            "\n",
            totals->clients.lost, totals->clients.duplicated, totals->clients.garbage,
            totals->clients.disk_failed, totals->clients.denied, totals->refusals);
    sim_watchers_print (&totals->watchers);
    for (int i = 0; i < SIM_FAULTS; i++) {
        printf ("%s %" PRIu64 "%s", sim_fault_name ((sim_fault_t) i), totals->faults[i],
                i + 1 < SIM_FAULTS ? ", " : "\n");
    }
}

static void s_print_access (const void *argument)
{
    const sim_access_totals_t *totals = argument;
    printf ("changes of the rules %" PRIu64 ", starts %" PRIu64 ", restores %" PRIu64
            "; requests served %" PRIu64 ", denied %" PRIu64 ", not ready %" PRIu64 "\n",
            totals->changes, totals->starts, totals->restores, totals->served, totals->denied,
            totals->not_ready);
}

static void s_print_cluster (const void *argument)
{
    const sim_cluster_totals_t *totals = argument;
    printf ("lives %" PRIu64 ", leaders %" PRIu64 ", sleeps %" PRIu64 ", readers %" PRIu64
            ", entries %" PRIu64 ", requests %" PRIu64 ", answered %" PRIu64 ", retried %" PRIu64
            ", given up %" PRIu64 ", refused %" PRIu64 "\n",
            totals->lives, totals->leaders, totals->sleeps, totals->readers, totals->applied,
            totals->clients.sent, totals->clients.answered, totals->clients.retried,
            totals->clients.given_up, totals->clients.refused);
    printf ("operator: asked %" PRIu64 ", done %" PRIu64 "; guests taken %" PRIu64
            ", let go %" PRIu64 ", groups started again %" PRIu64 "; settings taken %" PRIu64 "; ",
            totals->operations, totals->operations_done, totals->guests_came, totals->guests_gone,
            totals->group_restarts, totals->settings);
    printf ("operations judged %" PRIu64 ", histories undecided %" PRIu64 "; logs rotted %" PRIu64
            "; slowest to come to rest %.1f s\n",
            totals->judged, totals->undecided, totals->rots, (double) totals->slowest_ns / 1e9);
    sim_watchers_print (&totals->watchers);
    for (int i = 0; i < SIM_CLUSTER_FAULTS; i++) {
        printf ("%s%s %" PRIu64, i ? ", " : "", sim_cluster_fault_name ((sim_cluster_fault_t) i),
                totals->faults[i]);
    }
    for (int i = 0; i < SIM_NET_FAULTS; i++) {
        printf ("%s%s %" PRIu64, i ? ", " : "\nnetwork: ", sim_net_fault_name ((sim_net_fault_t) i),
                totals->net_faults[i]);
    }
    printf ("\n");
}

// The totals that all presets with a cluster have.
static void s_print_lives (const sim_cluster_totals_t *totals)
{
    printf ("lives %" PRIu64 ", leaders %" PRIu64 ", operations judged %" PRIu64
            ", histories undecided %" PRIu64 "; slowest to come to rest %.1f s\n",
            totals->lives, totals->leaders, totals->judged, totals->undecided,
            (double) totals->slowest_ns / 1e9);
}

static void s_print_plans (const void *argument)
{
    const sim_plans_totals_t *totals = argument;
    printf ("plans: refused %" PRIu64, totals->refusals);
    for (uint32_t state = CLUSTER_PLAN_DONE; state <= CLUSTER_PLAN_CANCELLED; state++) {
        printf (", %s %" PRIu64, cluster_plan_state_name (state), totals->ends[state]);
    }
    for (uint32_t kind = CLUSTER_PLAN_ADD; kind <= CLUSTER_PLAN_SUBTREE; kind++) {
        printf ("%s%s %" PRIu64, kind == CLUSTER_PLAN_ADD ? "; done: " : ", ",
                cluster_plan_kind_name (kind), totals->plans[kind]);
    }
    printf ("\nchanges of voters %" PRIu64 ", operations by hand %" PRIu64 ", reconcilers %" PRIu64
            ", faults aimed at steps %" PRIu64 ", machines lost %" PRIu64 ", rebuilds %" PRIu64
            ", untrusted calls refused %" PRIu64 "\n",
            totals->voters_changed, totals->by_hand, totals->reconcilers, totals->aimed,
            totals->cluster.faults[SIM_CLUSTER_FAULT_lose_machine], totals->rebuilds,
            totals->intrusions);
    printf ("slowest to come to order %.1f s; ", (double) totals->slowest_ns / 1e9);
    s_print_lives (&totals->cluster);
}

static void s_print_moves (const void *argument)
{
    const sim_moves_totals_t *totals = argument;
    printf ("moves: done %" PRIu64 ", failed %" PRIu64 ", cancelled %" PRIu64 ", refused %" PRIu64
            "; onward %" PRIu64 ", back %" PRIu64 "; faults aimed at them %" PRIu64
            "; snapshots of them: recovered %" PRIu64 ", installed %" PRIu64 "\n",
            totals->ends[PROTOCOL_SUBTREE_DONE], totals->ends[PROTOCOL_SUBTREE_FAILED],
            totals->ends[PROTOCOL_SUBTREE_CANCELLED], totals->refusals, totals->onward,
            totals->back, totals->aimed, totals->recovered, totals->installed);
    printf ("arrivals: in a left area %" PRIu64 ", around a part %" PRIu64 "\n", totals->enclaves,
            totals->joins);
    printf ("redirects %" PRIu64 "; locks and temporary keys: moved %" PRIu64
            ", taken over %" PRIu64 ", queued again %" PRIu64 "; watches: events %" PRIu64
            ", continued %" PRIu64 ", told of a gap %" PRIu64 "; messages of feeds %" PRIu64 "\n",
            totals->redirects, totals->claims_moved, totals->takeovers, totals->self_waits,
            totals->events, totals->watches_continued, totals->watches_told, totals->fed);
    sim_cross_print (&totals->cross);
    s_print_lives (&totals->cluster);
}

static void s_print_watches (const void *argument)
{
    const sim_moves_totals_t *totals = argument;
    s_print_moves (totals);
    printf ("merged watches: changes %" PRIu64 ", resumed %" PRIu64 ", told of a gap %" PRIu64 "\n",
            totals->merged_changes, totals->merged_resumes, totals->merged_gaps);
}

static bool s_cover_moves (const void *totals, bool lists_pairs)
{
    (void) lists_pairs;
    return sim_cross_covers (&((const sim_moves_totals_t *) totals)->cross);
}

static void s_print_topics (const void *argument)
{
    const sim_topics_totals_t *totals = argument;
    printf ("messages: acknowledged %" PRIu64 ", refused %" PRIu64 ", read %" PRIu64
            "; files: damaged %" PRIu64 ", pieces sent %" PRIu64 "; disks inspected %" PRIu64 "\n",
            totals->acknowledged, totals->refused, totals->read, totals->damages, totals->pieces,
            totals->inspections);
    s_print_lives (&totals->cluster);
}

static void s_print_queues (const void *argument)
{
    const sim_queues_totals_t *totals = argument;
    printf ("jobs:");
    for (sim_job_kind_t kind = 0; kind < SIM_JOB_KINDS; kind++) {
        printf (" %s %" PRIu64 ",", sim_job_kind_name (kind), totals->events[kind]);
    }
    printf (" read from copies %" PRIu64 "; takes served after a wait %" PRIu64
            ", tokens refused %" PRIu64 "\n",
            totals->copies, totals->waits, totals->fenced);
    s_print_lives (&totals->topics.cluster);
}

static void s_print_publishing (const void *argument)
{
    const sim_publishing_totals_t *totals = argument;
    printf ("timers: fired %" PRIu64 ", moved %" PRIu64 ", cancelled or replaced %" PRIu64,
            totals->fired, totals->moved, totals->cancelled);
    printf ("; batches: published %" PRIu64 ", duplicate %" PRIu64 ", fenced %" PRIu64,
            totals->produced, totals->duplicates, totals->fenced);
    printf ("; feeds: changes %" PRIu64 ", expiries %" PRIu64 ", comparisons %" PRIu64 "\n",
            totals->changes, totals->expiries, totals->comparisons);
    s_print_lives (&totals->topics.cluster);
}

static void s_print_schedules (const void *argument)
{
    const sim_schedules_totals_t *totals = argument;
    printf ("schedules: set %" PRIu64 ", fired %" PRIu64 ", after a gap %" PRIu64 "\n",
            totals->sets, totals->fired, totals->gaps);
    s_print_lives (&totals->topics.cluster);
}

static void s_print_all (const void *argument)
{
    const sim_all_totals_t *totals = argument;
    s_print_plans (&totals->plans);
    printf ("snapshots checked %" PRIu64 ", subtrees moved %" PRIu64 ", deadlines timed %" PRIu64
            ", addresses changed %" PRIu64 ", backups restored %" PRIu64
            ", topics restored in place %" PRIu64 "\n",
            totals->snapshots, totals->switches, totals->deadlines, totals->addresses,
            totals->backups, totals->topics);
    sim_cross_print (&totals->cross);
}

static bool s_cover_all (const void *totals, bool lists_pairs)
{
    return sim_coverage_print (&((const sim_all_totals_t *) totals)->coverage, sim_all_serves,
                               lists_pairs);
}

static void s_print_store (const void *argument)
{
    const sim_store_totals_t *totals = argument;
    printf ("entries %" PRIu64 ", snapshots checked %" PRIu64 "\n", totals->entries,
            totals->snapshots);
}

static bool s_cover_store (const void *totals, bool lists_pairs)
{
    return sim_coverage_print (&((const sim_store_totals_t *) totals)->coverage, sim_store_serves,
                               lists_pairs);
}

int main (int argc, char **argv)
{
    static const sim_preset_t presets[] = {
        {"all", sizeof (sim_all_totals_t), sim_all_run, s_print_all, s_cover_all},
        {"store", sizeof (sim_store_totals_t), sim_store_run, s_print_store, s_cover_store},
        {"node", sizeof (sim_totals_t), sim_world_run, s_print_node, NULL},
        {"cluster", sizeof (sim_cluster_totals_t), sim_cluster_run, s_print_cluster, NULL},
        {"access", sizeof (sim_access_totals_t), sim_access_run, s_print_access, NULL},
        {"plans", sizeof (sim_plans_totals_t), sim_plans_run, s_print_plans, NULL},
        {"moves", sizeof (sim_moves_totals_t), sim_moves_run, s_print_moves, s_cover_moves},
        {"watches", sizeof (sim_moves_totals_t), sim_moves_run_watches, s_print_watches, NULL},
        {"topics", sizeof (sim_topics_totals_t), sim_topics_run, s_print_topics, NULL},
        {"queues", sizeof (sim_queues_totals_t), sim_queues_run, s_print_queues, NULL},
        {"publishing", sizeof (sim_publishing_totals_t), sim_publishing_run, s_print_publishing, NULL},
        {"schedules", sizeof (sim_schedules_totals_t), sim_schedules_run, s_print_schedules, NULL},
        {0},
    };
    return sim_main (presets, argc, argv);
}
