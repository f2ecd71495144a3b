// Which questions a write raises. This runs on the threads of the groups, before every write.

#include <string.h>

#include "dtkv/cluster/crossing/home_internal.h"
#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "dtkv/core/modules/cross/dtkv_piece.h"
#include "dtkv/core/ops/dtkv_definition.h"
#include "dtkv/core/ops/dtkv_reach.h"
#include "dtkv/core/ops/dtkv_route.h"
#include "dtkv/core/ops/dtkv_visit.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/protocol/protocol_quota.h"

enum {
    WAITS_MAX = 16, // A write begins so many inquiries at a time.
    // The rights that change nothing at a path.
    PASSIVE =
        PROTOCOL_RIGHT_LIST | PROTOCOL_RIGHT_READ | PROTOCOL_RIGHT_WATCH | PROTOCOL_RIGHT_OPERATE,
};

typedef struct {
    home_guard_t *guard;
    const net_requests_t *writes;
    const dtkv_access_t *access;
    const dtkv_principal_t *who;
    uint16_t operation;       // Of the write, without its guards.
    bool only_removes;        // The write adds no data.
    bool is_first_group;      // Every path that it holds is at home.
    msgpack_slice_t admitted; // A subtree that is known to be admitted, if its data is set.
    msgpack_slice_t rooted;   // The same for removals below it.
    raft_refusal_t *refusal;
    uint32_t waits; // Questions of this write that have no verdict yet.
} s_judge_t;

static bool s_may (const s_judge_t *self, uint32_t rights, const uint8_t *path, size_t bytes)
{
    return dtkv_access_may (self->access, self->who, rights, path, bytes);
}

// If not, the group denies the write, and the client learns nothing about the path.
static bool s_may_change (const s_judge_t *self, msgpack_slice_t path)
{
    for (uint32_t right = 1; right <= UINT16_MAX; right <<= 1) {
        if (!(right & PASSIVE) && s_may (self, right, path.data, path.bytes)) {
            return true;
        }
    }
    return false;
}

static bool s_is_team (const s_judge_t *self, msgpack_slice_t path)
{
    return dtkv_route_is_team (self->access, self->who, path);
}

// The length of the highest path at or above this one that the principal administers; or HOME_NONE.
static uint32_t s_scope (const s_judge_t *self, msgpack_slice_t path)
{
    for (uint32_t bytes = 0; bytes <= path.bytes; bytes++) {
        if ((bytes == 0 || bytes == path.bytes || path.data[bytes] == '.') &&
            s_may (self, PROTOCOL_RIGHT_ADMIN, path.data, bytes)) {
            return bytes;
        }
    }
    return HOME_NONE;
}

static void s_consult (const s_judge_t *self, home_question_t question, home_verdict_t *verdict)
{
    question.group = self->writes->group_id;
    home_guard_consult (self->guard, &question, self->who->number, self->writes->taken_ns,
                        self->writes->by_node == 0, verdict);
}

static void s_follow (s_judge_t *self, const home_verdict_t *verdict)
{
    self->waits += verdict->refusal.rc == DT_ERR_AGAIN;
    if (verdict->refusal.rc != 0) {
        *self->refusal = verdict->refusal;
    }
}

// A principal that could remove the quota gains nothing by getting around it.
static bool s_is_waived (const home_verdict_t *verdict, uint32_t scope_bytes)
{
    return verdict->refusal.rc != DT_ERR_AGAIN && verdict->quota_bytes != HOME_NONE &&
           scope_bytes <= verdict->quota_bytes;
}

static void s_judge_path (s_judge_t *self, msgpack_slice_t path, bool is_quota)
{
    home_verdict_t verdict;
    if (!s_may_change (self, path)) {
        return;
    }
    s_consult (self, (home_question_t){.kind = HOME_WRITE, .path = path}, &verdict);
    if (verdict.is_blind && s_is_team (self, path)) {
        verdict.refusal = (raft_refusal_t){
            DT_ERR_NOT_READY, "a team's write to this group cannot be checked against its quota, "
                              "because the first group does not answer; try again"};
    }
    if (verdict.lasts && verdict.subtree_bytes != HOME_NONE && !verdict.is_blind && !is_quota) {
        self->admitted = (msgpack_slice_t){path.data, verdict.subtree_bytes};
    }
    if (verdict.refusal.rc == DT_ERR_DENIED && (is_quota || self->operation == PROTOCOL_MKDIR)) {
        const uint32_t scope = s_scope (self, path);
        if (s_is_waived (&verdict, scope)) {
            return;
        }
        if (!is_quota && scope != HOME_NONE) {
            s_consult (self,
                       (home_question_t){.kind = HOME_PREPARE, .scope_bytes = scope, .path = path},
                       &verdict);
        }
    }
    s_follow (self, &verdict);
}

static bool s_is_below (msgpack_slice_t path, const char *top)
{
    return dtkv_path_is_below (path.data, path.bytes, (const uint8_t *) top, strlen (top));
}

// A take stores only who holds a job, and lets a worker finish what is there. A full group
// accepts versions_set, because it can free space, but it can also take a slot and keep data.
static bool s_adds (uint16_t operation)
{
    return operation == PROTOCOL_VERSIONS_SET ||
           (protocol_row (operation)->space != PROTOCOL_SPACE_NONE && operation != PROTOCOL_TAKE &&
            operation != PROTOCOL_GUARDED && operation != PROTOCOL_TRANSACTION);
}

static bool s_is_inside (msgpack_slice_t path, msgpack_slice_t top)
{
    return top.data && path.bytes > top.bytes &&
           dtkv_path_is_below (path.data, path.bytes, top.data, top.bytes);
}

static bool s_uproots (uint16_t operation)
{
    return dtkv_operation_has (operation, DTKV_UPROOTS | DTKV_REACHES_BELOW);
}

static void s_judge_uproot (s_judge_t *self, const dtkv_place_t *place)
{
    const msgpack_slice_t path = {place->path.data, place->path.bytes};
    // A piece of a mounted directory is carried out together with the removal of its mount point.
    const bool is_harmless =
        dtkv_piece_role (place->operation, place->request) == DTKV_PIECE_MOUNTED ||
        (place->operation == PROTOCOL_MOVE && place->creates) ||
        dtkv_reach_spares_directory (place);
    if (is_harmless || s_is_inside (path, self->rooted) || !s_is_team (self, path)) {
        return;
    }
    const home_kind_t kind =
        dtkv_operation_has (place->operation, DTKV_UPROOTS) ? HOME_UPROOT : HOME_PRUNE;
    home_verdict_t verdict;
    s_consult (self, (home_question_t){.kind = kind, .path = path}, &verdict);
    if (verdict.is_mounted && place->operation == PROTOCOL_TOPIC_REMOVE && !place->is_inside) {
        // The client then forgets its route, and comes to the group that has the mount point.
        verdict.refusal = (raft_refusal_t){
            DTKV_SPANS_GROUPS,
            "the topic is mounted, so a team must remove it together with its mount point; "
            "do that without naming a group"};
    } else if (verdict.is_mounted && place->operation == PROTOCOL_MKDIR_TEMP) {
        verdict.refusal = (raft_refusal_t){DT_ERR_DENIED, DTKV_TTL_SPANS_GROUPS};
    }
    if (verdict.lasts) {
        self->rooted = (msgpack_slice_t){path.data, verdict.subtree_bytes};
    }
    s_follow (self, &verdict);
}

static bool s_is_settled (const s_judge_t *self)
{
    return (self->refusal->rc != 0 && self->refusal->rc != DT_ERR_AGAIN) ||
           self->waits >= WAITS_MAX;
}

static void s_judge_place (void *argument, const dtkv_place_t *place)
{
    s_judge_t *self = argument;
    const msgpack_slice_t path = {place->path.data, place->right_bytes};
    const msgpack_slice_t admitted = self->admitted;
    if (s_uproots (place->operation) && !s_is_settled (self) && path.data) {
        s_judge_uproot (self, place);
    }
    if (s_is_settled (self) || self->only_removes || !path.data || !s_adds (place->operation) ||
        (admitted.data &&
         dtkv_path_is_below (path.data, path.bytes, admitted.data, admitted.bytes)) ||
        s_is_below (path, DTKV_ACCESS_PATH)) {
        return;
    }
    const size_t name_at = sizeof PROTOCOL_QUOTA_PATH;
    if (!s_is_below (path, PROTOCOL_QUOTA_PATH)) {
        if (!s_may (self, place->rights, NULL, 0)) {
            s_judge_path (self, path, false);
        }
        return;
    }
    dt_buffer_t limited = {0};
    if (path.bytes > name_at &&
        protocol_quota_name_read (path.data + name_at, path.bytes - name_at, &limited) &&
        limited.bytes > 0) {
        s_judge_path (self, (msgpack_slice_t){limited.data, limited.bytes}, true);
    }
    dt_buffer_deinit (&limited);
}

static void s_judge_mount (s_judge_t *self, const dtkv_request_t *request)
{
    home_question_t question = {HOME_UNMOUNT, .path = {request->path.data, request->path.bytes}};
    const uint32_t scope = s_scope (self, question.path);
    if (scope == HOME_NONE || question.path.bytes == 0) {
        return;
    }
    if (self->operation == PROTOCOL_MOUNT) {
        if (request->subtree.former_index > 0 &&
            request->subtree.target == self->writes->group_id) {
            return; // It only makes the group skip ahead of the path's former one.
        }
        question.kind = HOME_MOUNT;
        question.target = request->subtree.target;
        question.scope_bytes = scope;
    }
    home_verdict_t verdict;
    s_consult (self, question, &verdict);
    if (!s_is_waived (&verdict, scope)) {
        s_follow (self, &verdict);
    }
}

// Most writes have one path, with which their body begins. This saves decoding them.
static bool s_is_beside_the_last (const s_judge_t *self, msgpack_slice_t body)
{
    if (!self->admitted.data || protocol_row (self->operation)->paths != PROTOCOL_PATHS_ONE ||
        s_uproots (self->operation)) {
        return false;
    }
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, body.data, body.bytes);
    (void) msgpack_cursor_array (&cursor);
    return s_is_inside (msgpack_cursor_bytes (&cursor), self->admitted);
}

static void s_judge_write (s_judge_t *self, const net_request_t *write)
{
    msgpack_slice_t body = {write->body, write->body_bytes};
    const protocol_row_t *row = protocol_row (write->operation);
    if (!row || row->paths == PROTOCOL_PATHS_NONE) {
        return;
    }
    self->operation = write->operation;
    dtkv_request_unguard (&self->operation, &body);
    const bool mounts = self->operation == PROTOCOL_MOUNT || self->operation == PROTOCOL_UNMOUNT;
    if (!mounts && (self->is_first_group || self->operation == PROTOCOL_COMMAND ||
                    s_is_beside_the_last (self, body))) {
        return;
    }
    self->who = dtkv_access_who (self->access, write->proven ? write->principal : 0);
    dtkv_request_t request;
    if (s_may (self, mounts ? PROTOCOL_RIGHT_OPERATE : PROTOCOL_RIGHT_WRITE, NULL, 0) ||
        dtkv_request_decode (&request, self->operation, body.data, body.bytes,
                             &DTKV_LIMITS_WIDEST) != 0) {
        return;
    }
    if (mounts) {
        s_judge_mount (self, &request);
    } else if (!request.only_removes || s_uproots (self->operation)) {
        self->only_removes = request.only_removes;
        dtkv_visit (self->operation, &request, &DTKV_LIMITS_WIDEST, s_judge_place, self);
    }
}

// A part of a transaction across groups is judged as if its client had sent it.
static void s_judge_step (s_judge_t *self, const net_request_t *entry)
{
    dtkv_cross_step_t step;
    if (dtkv_cross_step_read (&step, (msgpack_slice_t){entry->body, entry->body_bytes}) &&
        step.kind == DTKV_CROSS_PREPARE && step.needs != RAFT_ROOM_NONE &&
        step.home != self->writes->group_id) {
        s_judge_write (self, &(net_request_t){.principal = step.principal,
                                              .proven = step.flags & DTKV_CROSS_PROVEN,
                                              .operation = (uint16_t) step.operation,
                                              .body = step.body.data,
                                              .body_bytes = (uint32_t) step.body.bytes});
    }
}

uint32_t home_writes_judge (void *argument, const net_requests_t *writes, uint32_t from,
                            raft_refusal_t *refusal)
{
    home_guard_t *guard = argument;
    rules_edition_t *rules = NULL;
    rules_board_take (guard->rules, &rules);
    uint32_t at = writes->count;
    if (rules && rules->access.in_force) {
        const uint32_t first = atomic_load_explicit (&guard->first_group, memory_order_relaxed);
        s_judge_t judge = {
            .guard = guard,
            .writes = writes,
            .access = &rules->access,
            .is_first_group = writes->group_id == (first ? first : rules->version.group),
            .refusal = refusal,
        };
        refusal->rc = 0;
        for (at = from; at < writes->count; at++) {
            const net_request_t *write = &writes->items[at];
            (write->operation == DTKV_CROSS ? s_judge_step : s_judge_write) (&judge, write);
            if (refusal->rc != 0) {
                break;
            }
        }
    }
    rules_edition_release (&rules);
    return at;
}
