// What must hold for the steps in the logs, and the crashes that follow them.

#include <inttypes.h>

#include "dtkv/core/modules/cross/dtkv_cross_state.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "tests/sim/sim_cross_internal.h"

#define MS SIM_CLUSTER_MS

enum { LATER_WITHIN_MS = 4, DOWN_WITHIN_MS = 1500, PAUSE_WITHIN_MS = 1500 };

static const char *const s_steps[DTKV_CROSS_KINDS] = {NULL,     "prepare",  "touch", "decide",
                                                      "commit", "release",  "ask",   "doubt",
                                                      "forget", "describe", "survey"};
static const char *const s_victims[SIM_CROSS_VICTIMS] = {"coordinator", "home's leader",
                                                         "other leader"};

// --- crashes ---------------------------------------------------------------------------------------

// 0 if there is no such node now.
static uint32_t s_find_victim (const sim_cross_t *self, const sim_cross_known_t *known,
                               sim_cross_victim_t victim)
{
    raft_status_t status;
    const uint32_t group = victim == SIM_CROSS_HOME_LEADER ? known->home : known->other;
    return victim == SIM_CROSS_COORDINATOR                      ? known->node
           : sim_cluster_leader (self->cluster, group, &status) ? status.leader
                                                                : 0;
}

// A crash at once hits before the step is answered. A later one hits while the next step is on its way.
static void s_tempt (sim_cross_t *self, uint64_t kind, const sim_cross_known_t *known)
{
    if (kind == DTKV_CROSS_DECIDE && self->is_source[known->other] && self->crashes_in_moves > 0) {
        self->crashes_in_moves--; // The hold is then still there when the subtree wants to switch.
        self->cluster->director_ns = sim_cluster_now_ns (self->cluster);
        self->crash = (sim_cross_crash_t){known->node, self->cluster->director_ns, kind,
                                          SIM_CROSS_COORDINATOR};
        return;
    }
    const sim_cross_victim_t victim =
        (sim_cross_victim_t) sim_cross_below (self, SIM_CROSS_VICTIMS);
    if (!self->wants_crash[kind][victim] ||
        (!sim_cross_is_rare (kind) && sim_cross_below (self, 8) != 0)) {
        return;
    }
    const uint64_t delay_ns =
        sim_cross_below (self, 2) * sim_cross_below (self, MS (LATER_WITHIN_MS));
    self->cluster->director_ns = sim_cluster_now_ns (self->cluster);
    self->crash =
        (sim_cross_crash_t){s_find_victim (self, known, victim),
                            self->cluster->director_ns + (int64_t) delay_ns, kind, victim};
}

int64_t sim_cross_crash (sim_cross_t *self)
{
    const sim_cross_crash_t crash = self->crash;
    if (crash.node == 0 || crash.due_ns > sim_cluster_now_ns (self->cluster)) {
        return crash.node ? crash.due_ns : INT64_MAX;
    }
    sim_cluster_node_t *node = &self->cluster->nodes[crash.node - 1];
    self->crash.node = 0;
    if (self->cluster->calm || !node->node) {
        return INT64_MAX;
    }
    const uint64_t way = sim_cross_below (self, 4);
    sim_say (self, "node %u, the %s, %s after %s", node->id, s_victims[crash.victim],
             way == 0 ? "stands still" : "crashes", s_steps[crash.kind]);
    if (way == 0) { // It continues its transactions when the others have given them up.
        node->resume_ns = crash.due_ns + (int64_t) dt_random_between (&self->random, MS (600),
                                                                      MS (PAUSE_WITHIN_MS));
        return INT64_MAX;
    }
    sim_cluster_node_end (node, way == 1 ? sim_node_kill : sim_node_crash, MS (DOWN_WITHIN_MS));
    self->wants_crash[crash.kind][crash.victim] = false;
    self->options.totals->crashes[crash.kind][crash.victim]++;
    return INT64_MAX;
}

// --- the operator ----------------------------------------------------------------------------------

static void s_note_decision (sim_cross_known_t *known, const dtkv_hold_t *record)
{
    msgpack_cursor_t cursor = sim_wire_cursor (record->body.data, record->body.bytes);
    while (msgpack_cursor_left (&cursor) > 0) {
        const uint64_t group = msgpack_cursor_uint (&cursor);
        const uint64_t ticket = msgpack_cursor_uint (&cursor);
        known->ticket = group == known->other ? ticket : known->ticket;
    }
}

// The operator knows that the home has committed, and says so to a group that is in doubt.
void sim_cross_end_doubt (sim_cross_t *self)
{
    raft_status_t status;
    const sim_cross_known_t doubted = self->doubted;
    self->doubted.id = 0;
    if (doubted.id == 0 || self->options.never_forces ||
        !sim_cluster_leader (self->cluster, doubted.other, &status) ||
        !sim_cluster_node_up (&self->cluster->nodes[status.leader - 1])) {
        return;
    }
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 2);
    msgpack_write_uint (&body, doubted.id);
    msgpack_write_uint (&body, 1);
    self->end_id = ++self->serial << 8 | SIM_CROSS_SENDER;
    sim_cluster_send (&self->cluster->nodes[status.leader - 1], self->options.client,
                      &(protocol_request_t){.id = self->end_id,
                                            .operation = PROTOCOL_TRANSACTION_END,
                                            .group = doubted.other,
                                            .body = {body.data, body.bytes}});
    dt_buffer_deinit (&body);
}

// --- entries ---------------------------------------------------------------------------------------

static void s_see_step (sim_cross_t *self, uint32_t group, const dtkv_holds_t *holds,
                        const dtkv_cross_step_t *step)
{
    msgpack_cursor_t forgotten = sim_wire_cursor (step->forgotten.data, step->forgotten.bytes);
    const uint64_t id =
        step->kind == DTKV_CROSS_FORGET ? msgpack_cursor_uint (&forgotten) : step->id;
    sim_cross_known_t *known = &self->known[id % SIM_CROSS_RECENT];
    sim_say (self, "group %u applies %s of %016" PRIx64, group, s_steps[step->kind], id);
    self->options.totals->steps[step->kind]++;
    if (step->kind == DTKV_CROSS_PREPARE && step->home != group) {
        *known = (sim_cross_known_t){id, (uint32_t) step->node, (uint32_t) step->home, group, 0};
    }
    const dtkv_hold_t *hold = known->id == id ? dtkv_holds_find (holds, id) : NULL;
    if (hold && hold->state == DTKV_HOLD_DECIDED) {
        s_note_decision (known, hold);
    } else if (hold && hold->state == DTKV_HOLD_DOUBTFUL && group == known->other &&
               hold->ticket == known->ticket) {
        self->doubted = *known;
        self->cluster->director_ns = sim_cluster_now_ns (self->cluster);
    }
    if (known->id == id && self->crash.node == 0 && !self->cluster->calm) {
        s_tempt (self, step->kind, known);
    }
}

void sim_cross_see_entry (sim_cross_t *self, uint32_t group, const dtkv_store_t *store,
                          const dt_entry_t *entry)
{
    self->is_source[group] =
        dtkv_departure_is_copying (&dtkv_store_tree (store)->migration->departure);
    if (entry->type != DT_ENTRY_COMMAND) {
        return;
    }
    const dtkv_session_t *session = entry->operation == PROTOCOL_SESSION_OPEN
                                        ? dtkv_sessions_find (dtkv_store_session_table (store),
                                                              dtkv_store_applied_index (store), 0)
                                        : NULL;
    if (session && session->ttl_ms == SIM_CROSS_SESSION_MS) {
        dt_buffer_append (&self->opened, &(sim_cross_opened_t){group, session->id},
                          sizeof (sim_cross_opened_t));
    }
    dtkv_cross_step_t step;
    if (entry->operation == DTKV_CROSS &&
        dtkv_cross_step_read (&step, (msgpack_slice_t){entry->payload, entry->payload_bytes})) {
        s_see_step (self, group, &dtkv_store_tree (store)->cross->holds, &step);
    }
}

// --- totals ----------------------------------------------------------------------------------------

void sim_cross_print (const sim_cross_totals_t *totals)
{
    printf ("across groups: requests judged %" PRIu64 ", guarded %" PRIu64 ", jobs %" PRIu64
            ", committed by the operator %" PRIu64 "\n",
            totals->judged, totals->guarded, totals->jobs, totals->ended);
    printf ("steps (crashes of the coordinator, the home's leader, another leader):");
    for (size_t kind = 1; kind < DTKV_CROSS_KINDS; kind++) {
        const uint64_t *crashes = totals->crashes[kind];
        printf (" %s %" PRIu64 " (%" PRIu64 " %" PRIu64 " %" PRIu64 ")", s_steps[kind],
                totals->steps[kind], crashes[0], crashes[1], crashes[2]);
    }
    printf ("\n");
}

bool sim_cross_covers (const sim_cross_totals_t *totals)
{
    bool covers = totals->ended > 0;
    if (!covers) {
        printf ("transaction_end has never succeeded\n");
    }
    for (size_t kind = 1; kind <= DTKV_CROSS_FORGET; kind++) { // The later ones decide nothing.
        for (size_t victim = 0; victim < SIM_CROSS_VICTIMS; victim++) {
            if (totals->crashes[kind][victim] == 0) {
                printf ("the %s has never crashed after %s\n", s_victims[victim], s_steps[kind]);
                covers = false;
            }
        }
    }
    return covers;
}
