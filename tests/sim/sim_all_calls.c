// How a user gets a request answered. As the libraries do, it repeats a write in the same group and with
// the same sequence number until that group has answered, and follows MOVED only then.

#include <inttypes.h>

#include "base/dt_hash.h"
#include "tests/sim/sim_all_internal.h"

#define MS SIM_CLUSTER_MS

enum { WAIT_MS = 1000, RETRY_MS = 100, ATTEMPTS = 8, REDIRECTS_MAX = 8, LOST_ONE_IN = 50 };

// --- what must hold for replies ------------------------------------------------------------------

typedef struct {
    uint64_t key; // A hash of what the number is of.
    uint64_t number;
    uint64_t attempts; // Of all users, when the number was told.
} floor_t;

// A number is at least as high as any that a user was told before this request began.
static void s_check_rise (sim_all_t *self, const sim_all_user_t *user, const char *what,
                          uint64_t key, uint64_t number)
{
    const floor_t *floors = (const floor_t *) self->floors.data;
    bool is_news = true;
    for (size_t i = self->floors.bytes / sizeof *floors; i-- > 0;) {
        if (floors[i].key == key && floors[i].number >= number) {
            is_news = false;
            if (floors[i].number > number && floors[i].attempts < user->first_attempt) {
                sim_fail (self, "%s of group %u tells %s %" PRIu64 ", after %" PRIu64,
                          protocol_operation_name (user->sent.operation), user->sent.group, what,
                          number, floors[i].number);
            }
        } else if (floors[i].key == key) {
            break;
        }
    }
    const floor_t news = {key, number, self->attempts};
    dt_buffer_append (&self->floors, &news, is_news ? sizeof news : 0);
}

static void s_check_reply (sim_all_t *self, const sim_all_user_t *user,
                           const protocol_reply_t *reply)
{
    const protocol_request_t *sent = &user->sent;
    const char *path = user->request.about.path;
    if (reply->code == -DT_ERR_MALFORMED) {
        sim_fail (self, "%s is refused as malformed: %.*s",
                  protocol_operation_name (sent->operation), (int) reply->message.bytes,
                  (const char *) reply->message.data);
    }
    if (reply->index == 0 || reply->code >= -DT_ERR_MALFORMED || sent->group > self->groups_count ||
        !(protocol_is (sent->operation, PROTOCOL_KIND_READ) ||
          protocol_is (sent->operation, PROTOCOL_KIND_WRITE))) {
        return;
    }
    if (dtkv_operation_writes ((uint16_t) sent->operation, sent->body.data, sent->body.bytes)) {
        sim_ledger_acknowledged (&self->groups[sent->group - 1].ledger, sent->operation, reply);
    }
    s_check_rise (self, user, "the index", sent->group, reply->index);
    msgpack_cursor_t cursor = sim_wire_fields (reply);
    const uint64_t first = msgpack_cursor_uint (&cursor);
    if (reply->code == DTKV_SUCCESS && sent->operation == PROTOCOL_LOCK) {
        s_check_rise (self, user, "the fencing token", dt_hash64 (path, strlen (path), 0), first);
    } else if (reply->code == DTKV_SUCCESS &&
               (sent->operation == PROTOCOL_TOPIC_GET || sent->operation == PROTOCOL_TOPIC_READ)) {
        const uint64_t topic = dt_hash64 (path, strlen (path), first);
        s_check_rise (self, user, "the first offset", topic, msgpack_cursor_uint (&cursor));
        s_check_rise (self, user, "the end", topic + 1, msgpack_cursor_uint (&cursor));
    }
}

// --- attempts ------------------------------------------------------------------------------------

void sim_all_user_begin (sim_all_t *self, sim_all_user_t *user, uint32_t attempts)
{
    user->sent = sim_generator_address (self->generator, &user->request);
    user->attempts_left = attempts;
    user->redirects = 0;
    user->wait_ms = WAIT_MS;
    user->first_attempt = self->attempts + 1;
    user->next_ns = self->cluster->director_ns = sim_cluster_now_ns (self->cluster);
}

static void s_end (sim_all_t *self, sim_all_user_t *user, const protocol_reply_t *reply)
{
    sim_request_t *request = &user->request;
    sim_cluster_say (self->cluster,
                     "user %u: %s %.80s at node %u, group %u: code %u, index %" PRIu64 " %.*s",
                     (unsigned) (user - self->users), protocol_operation_name (request->operation),
                     request->first_path ? request->first_path : "", user->node,
                     request->about.group, reply->code, reply->index, (int) reply->message.bytes,
                     reply->message.data ? (const char *) reply->message.data : "");
    request->about.node = user->node;
    sim_coverage_count (&self->totals->coverage, request->operation,
                        sim_generator_learn (self->generator, request, reply), request->about.group,
                        request->first_path);
    user->sent.operation = 0;
    user->next_ns = sim_cluster_now_ns (self->cluster) + 1 +
                    (int64_t) sim_all_below (self, (uint64_t) self->pause_ns);
    if (user == &self->users[SIM_ALL_TIMEKEEPER]) {
        sim_all_deadlines_take (self, user, reply);
    } else if (user == &self->users[SIM_ALL_ADMIN]) {
        dt_buffer_clear (&self->reply_body);
        dt_buffer_append (&self->reply_body, reply->body.data, reply->body.bytes);
        self->reply = (protocol_reply_t){.code = reply->code,
                                         .index = reply->index,
                                         .leader_node_id = reply->leader_node_id,
                                         .body = {self->reply_body.data, self->reply_body.bytes}};
    }
}

// Mostly the leader for a write, and any replica for a read. Now and then, any node at all.
static uint32_t s_choose_node (sim_all_t *self, const protocol_request_t *sent)
{
    const sim_cluster_t *cluster = self->cluster;
    raft_status_t status;
    const raft_core_t *leader = sim_cluster_leader (cluster, sent->group, &status);
    if (!leader || sim_all_below (self, 16) == 0) {
        return 1 + (uint32_t) sim_all_below (self, cluster->nodes_count);
    }
    const raft_node_list_t *voters = &raft_core_config (leader)->config.voters;
    return protocol_is (sent->operation, PROTOCOL_KIND_WRITE) || sim_all_below (self, 2) == 0
               ? status.leader
               : voters->ids[sim_all_below (self, voters->count)];
}

static void s_attempt (sim_all_t *self, sim_all_user_t *user)
{
    if (user->attempts_left-- == 0) {
        s_end (self, user, &(protocol_reply_t){.code = -DT_ERR_TIMEOUT});
        return;
    }
    const uint32_t wanted = user->request.about.node;
    user->node = wanted ? wanted : s_choose_node (self, &user->sent);
    user->sent.id = ++self->attempts;
    user->sent.timeout_ms = user->wait_ms * 3 / 4;
    const bool is_up = user->node <= self->cluster->nodes_count &&
                       sim_cluster_node_up (&self->cluster->nodes[user->node - 1]);
    user->next_ns = sim_cluster_now_ns (self->cluster) + MS (is_up ? user->wait_ms : RETRY_MS);
    if (is_up) {
        sim_cluster_send (&self->cluster->nodes[user->node - 1],
                          SIM_ALL_FIRST_CLIENT + user->request.about.user, &user->sent);
    }
}

int64_t sim_all_users_act (sim_all_t *self)
{
    const int64_t now_ns = sim_cluster_now_ns (self->cluster);
    int64_t next_ns = INT64_MAX;
    for (uint32_t number = 0; number < SIM_ALL_USERS; number++) {
        sim_all_user_t *user = &self->users[number];
        if (user->next_ns <= now_ns && user->sent.operation == 0) {
            user->next_ns = INT64_MAX;
            if (number == SIM_ALL_TIMEKEEPER) {
                sim_all_deadlines_draw (self, user);
            } else if (number < SIM_ALL_DRAWING && self->is_busy) {
                sim_generator_draw (self->generator, number, &user->request);
                sim_all_user_begin (self, user, ATTEMPTS);
            }
        }
        if (user->next_ns <= now_ns) {
            s_attempt (self, user);
        }
        next_ns = user->next_ns < next_ns ? user->next_ns : next_ns;
    }
    return next_ns;
}

static bool s_is_passing (uint32_t code)
{
    switch (-(int) code) {
    case DT_ERR_UNKNOWN_GROUP:
    case DT_ERR_NOT_LEADER:
    case DT_ERR_NOT_READY:
    case DT_ERR_BUSY:
    case DT_ERR_TIMEOUT:
    case DT_ERR_STOPPING:
    case DT_ERR_DISK_FAILED:
    case DT_ERR_OUTCOME_UNKNOWN:
    case DT_ERR_SNAPSHOT_BUSY:
        return true;
    default:
        return false;
    }
}

static void s_redirect (sim_all_t *self, sim_all_user_t *user, const protocol_reply_t *reply)
{
    sim_fact_t *about = &user->request.about;
    msgpack_cursor_t cursor = sim_wire_fields (reply);
    const sim_wire_moved_t to = sim_wire_read_moved (&cursor, self->groups_count);
    if (cursor.rc != 0) {
        sim_fail (self, "%s is answered with a malformed MOVED",
                  protocol_operation_name (user->sent.operation));
    }
    about->holder =
        to.group && about->path && strlen (about->path) == to.mount.bytes ? about->group : 0;
    about->group = to.group ? to.group : 1;
    user->sent = sim_generator_address (self->generator, &user->request);
    user->attempts_left++;
    user->next_ns =
        sim_cluster_now_ns (self->cluster) + (user->redirects++ < 3 ? 0 : MS (RETRY_MS));
}

void sim_all_user_take (sim_all_t *self, sim_all_user_t *user, const protocol_reply_t *reply)
{
    const bool is_admin = user == &self->users[SIM_ALL_ADMIN];
    if (user->sent.operation == 0 ||
        (!self->cluster->calm && sim_all_below (self, LOST_ONE_IN) == 0)) {
        return;
    }
    s_check_reply (self, user, reply);
    if (s_is_passing (reply->code) && user->attempts_left > 0) {
        user->next_ns = sim_cluster_now_ns (self->cluster) + MS (RETRY_MS);
    } else if (reply->code == DTKV_MOVED && !is_admin && !user->request.is_pinned &&
               user->redirects < REDIRECTS_MAX) {
        s_redirect (self, user, reply);
    } else {
        s_end (self, user, reply);
    }
    if (user->next_ns < self->cluster->director_ns) {
        self->cluster->director_ns = user->next_ns;
    }
}

// --- calls that wait -----------------------------------------------------------------------------

static uint32_t s_await_reply (sim_all_t *self, sim_all_user_t *admin)
{
    self->reply = (protocol_reply_t){.code = -DT_ERR_INTERRUPTED};
    for (int64_t step_ns = MS (1); admin->sent.operation != 0 && sim_is_fine (self);
         step_ns += MS (1)) {
        sim_cluster_pass (self->cluster, step_ns);
    }
    return self->reply.code;
}

uint32_t sim_all_call_once (sim_all_t *self, uint32_t wait_ms)
{
    sim_all_user_t *admin = &self->users[SIM_ALL_ADMIN];
    admin->request.about.user = SIM_ALL_ADMIN;
    sim_all_user_begin (self, admin, 1);
    admin->wait_ms = wait_ms;
    return s_await_reply (self, admin);
}

// A body replaces the one that the rule makes.
static msgpack_cursor_t s_call (sim_all_t *self, uint32_t operation, sim_fact_t about,
                                const char *rule, const dt_buffer_t *body)
{
    sim_all_user_t *admin = &self->users[SIM_ALL_ADMIN];
    sim_wait_t wait = sim_wait_begin (self->cluster, SIM_ALL_WITHIN_S);
    about.user = SIM_ALL_ADMIN;
    for (;;) {
        sim_generator_compose (self->generator, operation, about, rule, &admin->request);
        if (body) {
            dt_buffer_clear (&admin->request.body);
            dt_buffer_append (&admin->request.body, body->data, body->bytes);
        }
        sim_all_user_begin (self, admin, ATTEMPTS);
        if (s_await_reply (self, admin) < -DT_ERR_MALFORMED || !sim_is_fine (self)) {
            break;
        }
        sim_wait_step (&wait, MS (RETRY_MS), "group %u answers %s with code %u", about.group,
                       protocol_operation_name (operation), self->reply.code);
    }
    return sim_wire_cursor (self->reply.body.data, self->reply.body.bytes);
}

msgpack_cursor_t sim_all_call (sim_all_t *self, uint32_t operation, sim_fact_t about,
                               const char *rule)
{
    return s_call (self, operation, about, rule, NULL);
}

msgpack_cursor_t sim_all_call_with (sim_all_t *self, uint32_t operation, uint32_t group,
                                    const dt_buffer_t *body)
{
    return s_call (self, operation, (sim_fact_t){.group = group}, "nil", body);
}
