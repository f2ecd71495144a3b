// What the target's leader does: drop a copy that its source has given up, and follow the sessions that
// its guests represent. It only asks, so a source keeps no record of what it has given away.

#include <inttypes.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "dtkv/cluster/crossing/migrator_internal.h"
#include "dtkv/core/modules/migration/dtkv_migrate.h"
#include "dtkv/core/modules/migration/dtkv_migration.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_operation.h"

#define ASK_NS CLUSTER_MS (500) // A moved key outlives its session by up to this time.

enum { STRANDED_MAX = 64 }; // Guests in one round. Each is compared with every session.

typedef struct {
    migrator_job_t *job;
    dtkv_arrival_t arrival; // Without `top`.
    dt_buffer_t guests;     // An array of dtkv_guest_t, ordered by home group.
    group_route_t *routes;  // Owned.
    size_t routes_count;
    bool can_recognize; // The group's level has DTKV_STEP_RECOGNIZE.

    // While neither this group nor a home applies an entry, the guests need no other look.
    bool is_settled;     // All homes have answered in the last round, and there was nothing to do.
    uint64_t index;      // Of this group, in that round.
    dt_buffer_t answers; // An array of s_answer_t, from that round.
} s_target_t;

typedef struct {
    uint64_t group, index;
} s_answer_t;

// Some guests of one home group.
typedef struct {
    dtkv_guest_t *items;
    size_t count;
} s_guests_t;

static void s_visit_look (void *argument, dtkv_store_t *store)
{
    s_target_t *self = argument;
    const dtkv_sessions_t *sessions = dtkv_store_session_table (store);
    self->is_settled &= self->index == dtkv_store_applied_index (store);
    if (self->is_settled) {
        return;
    }
    self->index = dtkv_store_applied_index (store);
    self->arrival = dtkv_store_tree (store)->migration->arrival;
    self->arrival.top = (dt_buffer_t){0};
    self->can_recognize = dtkv_store_mover (store)->agreed->has_level_11;
    dt_buffer_clear (&self->guests);
    const dtkv_session_t *session =
        sessions->guests > 0 ? dtkv_sessions_behind (sessions, 0) : NULL;
    for (; session; session = dtkv_sessions_next (session)) {
        if (dtkv_session_is_guest (session) && session->deadline_ms == UINT64_MAX) {
            const dtkv_guest_t guest = {
                .id = session->id,
                .principal = session->principal,
                .identity = *session->identity,
                .heir = dtkv_guest_heir_at_home (dtkv_store_mover (store), session)};
            dt_buffer_append (&self->guests, &guest, sizeof guest);
        }
    }
}

static group_route_t *s_route (s_target_t *self, uint32_t group_id)
{
    for (size_t i = 0; i < self->routes_count; i++) {
        if (self->routes[i].id == group_id) {
            return &self->routes[i];
        }
    }
    self->routes = dt_realloc (self->routes, (self->routes_count + 1) * sizeof *self->routes);
    self->routes[self->routes_count] = (group_route_t){.id = group_id};
    return &self->routes[self->routes_count++];
}

// The slices of the status point into the job's reply.
static bool s_ask_status (s_target_t *self, group_route_t *route, s_guests_t guests,
                          protocol_subtree_status_t *status)
{
    dt_buffer_t body = {0};
    msgpack_write_array (&body, 1);
    msgpack_write_array (&body, (uint32_t) guests.count);
    for (size_t i = 0; i < guests.count; i++) {
        msgpack_write_array (&body, 2);
        msgpack_write_uint (&body, guests.items[i].identity.home_id);
        msgpack_write_uint (&body, guests.items[i].identity.home_opened);
    }
    const int code = migrator_call (self->job, route, PROTOCOL_SUBTREE_STATUS, &body);
    const dt_buffer_t *answer = &self->job->reply.body;
    dt_buffer_deinit (&body);
    return code == 0 &&
           protocol_subtree_status_read (status, (msgpack_slice_t){answer->data, answer->bytes}) &&
           status->ended.bytes == guests.count;
}

static void s_check_arrival (s_target_t *self)
{
    dt_assert (self->arrival.attempt != 0);
    const dtkv_arrival_t *arrival = &self->arrival;
    const group_service_t *service = &self->job->migrator->service;
    group_route_t *source = s_route (self, arrival->source);
    protocol_subtree_status_t status;
    bool is_over;
    if (s_ask_status (self, source, (s_guests_t){0}, &status)) {
        is_over = !protocol_subtree_is_running (status.departure.phase) ||
                  status.departure.attempt != arrival->attempt;
    } else {
        // A source that has got a last page through may have switched, and then needs this copy.
        is_over = migrator_is_abandoned (self->job, source->id) ||
                  (!arrival->is_complete && group_service_is_gone (service, source));
    }
    const dtkv_step_t step = {
        .kind = DTKV_STEP_DISCARD, .attempt = arrival->attempt, .page = arrival->pages};
    if (is_over && !dt_planted (DT_PLANTED_SUBTREE_COPY_KEPT) &&
        migrator_step (self->job, NULL, &step) == 0) {
        dt_log_info (service->env, "moves",
                     "group %" PRIu32
                     ": deleting the unfinished copy of a subtree of group %" PRIu32,
                     self->job->group_id, arrival->source);
    }
}

// Find the session that each guest's client has in this group, if there is exactly one.
static void s_visit_heirs (void *argument, dtkv_store_t *store)
{
    const s_guests_t *guests = argument;
    uint32_t found[STRANDED_MAX] = {0};
    const dtkv_session_t *session = dtkv_sessions_behind (dtkv_store_session_table (store), 0);
    for (; session; session = dtkv_sessions_next (session)) {
        for (size_t i = 0; session->sender >= DTKV_CLIENT_ID_MIN && i < guests->count; i++) {
            dtkv_guest_t *guest = &guests->items[i];
            if (guest->identity.client_id == session->sender &&
                guest->principal == session->principal) {
                guest->heir = found[i]++ == 0 ? session->id : 0;
            }
        }
    }
}

// Record the client ids that the home group has learned since the guests arrived.
static void s_recognize (s_target_t *self, s_guests_t guests, msgpack_slice_t clients)
{
    msgpack_cursor_t cursor;
    dt_buffer_t named = {0};
    msgpack_cursor_init (&cursor, clients.data, clients.bytes);
    for (size_t i = 0; self->can_recognize && clients.bytes > 0 && i < guests.count; i++) {
        dtkv_guest_t guest = guests.items[i];
        guest.identity.client_id = msgpack_cursor_uint (&cursor);
        if (cursor.rc == 0 && guest.identity.client_id != 0 &&
            guests.items[i].identity.client_id == 0) {
            dtkv_guest_write (&guest, &named);
        }
    }
    if (named.bytes > 0) { // If this fails, the next round repeats it.
        self->is_settled = false;
        (void) migrator_step (
            self->job, NULL,
            &(dtkv_step_t){.kind = DTKV_STEP_RECOGNIZE, .guests = {named.data, named.bytes}});
    }
    dt_buffer_deinit (&named);
}

static void s_check_guests (s_target_t *self, s_guests_t guests)
{
    const group_service_t *service = &self->job->migrator->service;
    group_route_t *home = s_route (self, guests.items[0].identity.home_group);
    protocol_subtree_status_t status;
    dt_buffer_t named = {0};
    const bool has_answered = s_ask_status (self, home, guests, &status);
    if (has_answered) {
        const s_answer_t answer = {home->id, self->job->reply.index};
        dt_buffer_append (&self->answers, &answer, sizeof answer);
        for (size_t i = 0, returns = 0; i < guests.count; i++) {
            const bool has_ended =
                status.ended.data[i] && !dt_planted (DT_PLANTED_SUBTREE_GUEST_STAYS);
            if (guests.items[i].heir ? returns++ < STRANDED_MAX : has_ended) {
                dtkv_guest_write (&guests.items[i], &named);
            }
        }
        s_recognize (self, guests, status.clients);
    } else if (group_service_is_gone (service, home)) {
        guests.count = guests.count < STRANDED_MAX ? guests.count : STRANDED_MAX;
        (void) migrator_visit (self->job, s_visit_heirs, &guests);
        for (size_t i = 0; i < guests.count; i++) {
            dtkv_guest_write (&guests.items[i], &named);
        }
    }
    self->is_settled &= has_answered && named.bytes == 0;
    const dtkv_step_t step = {.kind = has_answered ? DTKV_STEP_END : DTKV_STEP_STRAND,
                              .guests = {named.data, named.bytes}};
    if (named.bytes > 0 && migrator_step (self->job, NULL, &step) == 0 && !has_answered) {
        dt_log_warn (
            service->env, "moves",
            "group %" PRIu32 ": %zu sessions of group %" PRIu32 ", which no longer exists, "
            "own keys here; those expire unless their clients have a session in this group",
            self->job->group_id, guests.count, home->id);
    }
    dt_buffer_deinit (&named);
}

static int s_compare_homes (const void *a, const void *b)
{
    const dtkv_identity_t *one = &((const dtkv_guest_t *) a)->identity;
    const dtkv_identity_t *other = &((const dtkv_guest_t *) b)->identity;
    if (one->home_group != other->home_group) {
        return one->home_group < other->home_group ? -1 : 1;
    }
    return (one->home_opened > other->home_opened) - (one->home_opened < other->home_opened);
}

static bool s_are_homes_unchanged (s_target_t *self)
{
    const s_answer_t *answers = (const void *) self->answers.data;
    for (size_t i = 0; i < self->answers.bytes / sizeof *answers; i++) {
        protocol_subtree_status_t status;
        if (!s_ask_status (self, s_route (self, (uint32_t) answers[i].group), (s_guests_t){0},
                           &status) ||
            self->job->reply.index != answers[i].index) {
            return false;
        }
    }
    return true;
}

static void s_check_all_guests (s_target_t *self)
{
    if (self->is_settled && s_are_homes_unchanged (self)) {
        return;
    }
    self->is_settled = true;
    dt_buffer_clear (&self->answers);
    dtkv_guest_t *all = (dtkv_guest_t *) self->guests.data;
    const size_t count = self->guests.bytes / sizeof *all;
    qsort (all, count, sizeof *all, s_compare_homes);
    for (size_t first = 0, end = 0; first < count; first = end) {
        while (end < count && end - first < PROTOCOL_SUBTREE_SESSIONS_MAX &&
               all[end].identity.home_group == all[first].identity.home_group) {
            end++;
        }
        s_check_guests (self, (s_guests_t){all + first, end - first});
    }
}

void migrator_ask_sources (migrator_job_t *job)
{
    s_target_t self = {.job = job};
    while (migrator_leads (job) && migrator_visit (job, s_visit_look, &self) &&
           (self.arrival.attempt != 0 || self.guests.bytes > 0)) {
        if (self.arrival.attempt != 0) {
            s_check_arrival (&self);
        }
        if (self.guests.bytes > 0) {
            s_check_all_guests (&self);
        }
        migrator_pause (job, ASK_NS);
    }
    dt_buffer_deinit (&self.guests);
    dt_buffer_deinit (&self.answers);
    free (self.routes);
}

// If this fails, the clients' next tries ask for it again.
void migrator_identify (migrator_job_t *job)
{
    const dtkv_step_t step = {.kind = DTKV_STEP_IDENTIFY,
                              .guests = {job->sessions.data, job->sessions.bytes}};
    (void) migrator_step (job, NULL, &step);
}
