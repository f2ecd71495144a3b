// How a keeper sees to it that its node knows the access rules (transport/net/net_guard.h).
//
// Changes also arrive with the cluster's catalog. These messages remain for nodes that are not sure
// of the rules yet, and for a catalog without a quorum.
//
// Each message that says what a node hosts carries a question, which names the rules that the node is
// sure of. The answer is empty unless the other node is sure and has something better. Large rules
// take several questions and answers.
// Questions are repeated, because messages get lost and because a hub has no link on which it could
// push news to a node that shares no group with it.
//
// The node's file holds [ record, seeds ], two bins: what the guard has, and raft_seeds.h.

#include <inttypes.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_hash.h"
#include "base/dt_planted.h"
#include "raft/hosting/raft_keeper_internal.h"
#include "storage/node/record_file.h"
#include "transport/protocol/msgpack_writer.h"

#define MS(n) (INT64_C (1000000) * (n))

#define ASK_PAGE_NS   MS (2)     // After a page of large rules.
#define ASK_UNSURE_NS MS (100)   // Clients wait meanwhile.
#define ASK_HUBS_NS   MS (500)   // So that a change holds everywhere within a second.
#define ASK_NEAR_NS   MS (2000)  // These nodes push their news, so this only repairs a loss.
#define ASK_RARELY_NS MS (30000) // The catalog repairs losses of rules, but not those of seeds.
#define WARN_NS       MS (10000) // Then the log says that the node still waits.
#define UNANSWERED_NS MS (10000) // Then the log says that the rules may be outdated.
#define WARN_AGAIN_NS MS (600000)
#define SAVE_AGAIN_NS MS (10000)
#define FOUND_NS      MS (3000) // A new group waits so long for the node to learn the rules.

enum {
    ELECTION_TIMEOUT_MS_DEFAULT = 1000,
    GRACE_TIMEOUTS = 3, // A cluster that starts has a leader after two election timeouts at most.
    DEFAULT_GROUP = 1,
    // A large file rests so long for each byte, so that writing it takes a fixed share of the time.
    LARGE_FILE_BYTES = 64 * 1024,
    REST_NS_PER_BYTE = 250,
};

static const net_guard_t *s_guard (const raft_keeper_t *self)
{
    return &self->options->guard;
}

static bool s_is_catalog_current (const raft_keeper_t *self)
{
    const raft_node_cluster_view_t *view = &self->options->cluster_view;
    return view->has_current_rules && view->has_current_rules (view->argument);
}

static int64_t s_earlier (int64_t one_ns, int64_t other_ns)
{
    return one_ns < other_ns ? one_ns : other_ns;
}

// --- the file ------------------------------------------------------------------------------------

// Take the seeds from what the file holds, and find the guard's record in it.
static int s_read_file (raft_keeper_t *self, const dt_buffer_t *file, msgpack_slice_t *record)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, file->data, file->bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    msgpack_slice_t found = msgpack_cursor_bytes (&cursor);
    msgpack_slice_t seeds = msgpack_cursor_bytes (&cursor);
    if (elements != 2 || !msgpack_cursor_finished (&cursor) ||
        !raft_seeds_read (&self->seeds, seeds.data, seeds.bytes)) {
        self->seeds = (raft_seeds_t){0};
        return DT_ERR_CORRUPT;
    }
    *record = found;
    return 0;
}

// Nothing is appended while the guard is not sure.
static void s_write_file (const raft_keeper_t *self, dt_buffer_t *out)
{
    const net_guard_t *guard = s_guard (self);
    dt_buffer_t part = {0};
    guard->write_record (guard->argument, fiber_yield, &part);
    if (part.bytes > 0) {
        msgpack_write_array (out, 2);
        msgpack_write_bin (out, part.data, (uint32_t) part.bytes);
        dt_buffer_clear (&part);
        raft_seeds_write (&self->seeds, &part);
        msgpack_write_bin (out, part.data, (uint32_t) part.bytes);
    }
    dt_buffer_deinit (&part);
}

void raft_keeper_recall_rules (raft_keeper_t *self)
{
    const net_guard_t *guard = s_guard (self);
    raft_keeper_rules_t *rules = &self->rules;
    rules->save_ns = FIBER_FOREVER;
    if (!guard->recall) {
        return;
    }
    dt_buffer_t file = {0};
    int rc = record_file_load (&rules_file, self->vfs, self->options->cluster_id, &file);
    msgpack_slice_t record = {0};
    rc = rc ? rc : s_read_file (self, &file, &record);
    rules->saved = rc == 0 ? dt_hash64 (file.data, file.bytes, 0) : 0;
    if (rc != 0 && rc != DT_ERR_NOT_FOUND) {
        dt_log_warn (self->env, actor_name (self->actor),
                     "%s/" RULES_FILE_NAME
                     " cannot be used (%s). The node will get the access rules from its groups or "
                     "from other nodes and rewrite the file",
                     self->options->data_name, dt_error_text (rc));
    }
    rules->is_recalled = true;
    guard->recall (guard->argument, record.data, record.bytes);
    dt_buffer_deinit (&file);
    raft_keeper_review_hubs (self);
}

static void s_save (void *argument)
{
    raft_keeper_t *self = argument;
    raft_keeper_rules_t *rules = &self->rules;
    dt_buffer_t record = {0};
    s_write_file (self, &record);
    const uint64_t hash =
        record.bytes > 0 ? dt_hash64 (record.data, record.bytes, 0) : rules->saved;
    if (hash != rules->saved) {
        rules->saved = 0;
        int rc = record_file_save (&rules_file, self->vfs, self->options->cluster_id, &record);
        if (rc == 0) {
            rules->saved = hash;
        } else {
            dt_log_warn (self->env, actor_name (self->actor),
                         "%s/" RULES_FILE_NAME " cannot be written (%s); trying again soon",
                         self->options->data_name, dt_error_text (rc));
            rules->save_ns = s_earlier (rules->save_ns, fiber_now_ns () + SAVE_AGAIN_NS);
        }
    }
    if (record.bytes > LARGE_FILE_BYTES) {
        rules->rest_ns = fiber_now_ns () + (int64_t) record.bytes * REST_NS_PER_BYTE;
    }
    dt_buffer_deinit (&record);
    rules->is_saving = false;
    actor_wake (self->actor);
}

static int64_t s_save_if_due (raft_keeper_t *self, int64_t now_ns)
{
    raft_keeper_rules_t *rules = &self->rules;
    rules->save_ns = rules->save_ns > rules->rest_ns ? rules->save_ns : rules->rest_ns;
    if (!rules->is_saving && now_ns >= rules->save_ns) {
        rules->is_saving = fiber_start (actor_group (self->actor), "rules", s_save, self, NULL);
        rules->save_ns = rules->is_saving ? FIBER_FOREVER : now_ns + SAVE_AGAIN_NS;
    }
    return rules->is_saving ? FIBER_FOREVER : rules->save_ns;
}

// --- other nodes ---------------------------------------------------------------------------------

static void s_write_rules (const raft_keeper_t *self, net_telling_t telling, dt_buffer_t *rules)
{
    const net_guard_t *guard = s_guard (self);
    if (guard->tell && raft_node_knows_rules (self->node)) {
        guard->tell (guard->argument, telling, rules);
    }
}

static void s_send_rules (raft_keeper_t *self, uint32_t node_id, const dt_buffer_t *rules)
{
    if (rules->bytes > 0) {
        peer_message_t *message = raft_keeper_message (node_id, RAFT_KEEPER_TELLS_RULES);
        dt_buffer_append (&message->head, rules->data, rules->bytes);
        actor_answer (self->actor, self->peers, &message->message);
    }
}

void raft_keeper_tell_rules (raft_keeper_t *self, uint32_t node_id)
{
    dt_buffer_t rules = {0};
    s_write_rules (self, NET_TELL_VERSION, &rules);
    s_send_rules (self, node_id, &rules);
    dt_buffer_deinit (&rules);
}

void raft_keeper_on_rules (raft_keeper_t *self)
{
    self->rules.save_ns = 0;
    dt_buffer_t news = {0};
    s_write_rules (self, NET_TELL_NEWS, &news);
    for (uint32_t i = 0; news.bytes > 0 && i < self->near_count; i++) {
        s_send_rules (self, self->near[i].node_id, &news);
    }
    dt_buffer_deinit (&news);
    raft_node_pass_on_rules (self->node, self->actor);
}

void raft_keeper_write_question (const raft_keeper_t *self, dt_buffer_t *question)
{
    const net_guard_t *guard = s_guard (self);
    if (guard->write_question) {
        guard->write_question (guard->argument, question);
    }
}

// Pages that arrive together lead to one question, and nobody else is asked while they keep coming.
// Otherwise each repeated question would start a further stream of pages.
static void s_ask_for_more (raft_keeper_t *self, const peer_message_t *told, net_heard_t heard)
{
    raft_keeper_rules_t *rules = &self->rules;
    if (heard == NET_HEARD_PAGE) {
        fiber_yield ();
    }
    const int64_t now_ns = fiber_now_ns ();
    if (heard == NET_HEARD_PAGE) {
        rules->ahead = told->node_id;
        rules->ask_ahead_ns = now_ns + ASK_PAGE_NS;
        rules->ask_near_ns = rules->ask_hubs_ns = now_ns + ASK_HUBS_NS;
        rules->replayed_ns = 0; // A node that is being answered does not fall back on its memory.
    } else if (heard == NET_HEARD_GAP && rules->ahead == 0) {
        rules->ahead = told->node_id;
    } else if (heard == NET_HEARD_ALL && told->kind == RAFT_KEEPER_ANSWERS && told->bytes > 0) {
        rules->ask_ahead_ns = s_earlier (rules->ask_ahead_ns, now_ns + ASK_UNSURE_NS);
    }
}

static int64_t s_ask_ahead_if_due (raft_keeper_t *self, int64_t now_ns)
{
    raft_keeper_rules_t *rules = &self->rules;
    if (rules->ahead != 0 && now_ns >= rules->ask_ahead_ns) {
        raft_keeper_tell_hosted (self, rules->ahead);
        rules->ahead = 0;
        rules->ask_ahead_ns = now_ns + ASK_HUBS_NS;
    }
    return rules->ahead != 0 ? rules->ask_ahead_ns : FIBER_FOREVER;
}

static void s_answer (raft_keeper_t *self, uint32_t node_id, const msgpack_slice_t *question)
{
    const net_guard_t *guard = s_guard (self);
    peer_message_t *message = raft_keeper_message (node_id, RAFT_KEEPER_ANSWERS);
    message->is_answer = true;
    guard->write_answer (guard->argument, question->data, question->bytes, &message->head);
    // Even an empty answer tells the other node that it would hear of a change.
    actor_answer (self->actor, self->peers, &message->message);
    raft_keeper_tell_seeds (self, node_id);
}

// The indexes of a group that was founded again may be higher than those of the real one, so its
// rules would replace the real rules and outlast the recovery.
static bool s_is_from_wrong_directory (raft_keeper_t *self, const peer_message_t *told)
{
    if (!raft_seeds_disown (&self->seeds, told->node_id, told->directory_id)) {
        return false;
    }
    int64_t now_ns = fiber_now_ns ();
    if (now_ns >= self->rules.warn_directory_ns) {
        self->rules.warn_directory_ns = now_ns + WARN_AGAIN_NS;
        dt_log_error (self->env, actor_name (self->actor),
                      "ignoring the access rules of node %u: it is running with a different data "
                      "directory from the one that group %u has recorded for it. Stop that node",
                      told->node_id, self->seeds.group_id);
    }
    return true;
}

bool raft_keeper_doubts (const raft_keeper_t *self, uint32_t node_id, uint64_t directory_id)
{
    return (s_guard (self)->recall && !self->rules.is_recalled) ||
           raft_seeds_disown (&self->seeds, node_id, directory_id);
}

void raft_keeper_hear_rules (raft_keeper_t *self, const peer_message_t *told)
{
    const net_guard_t *guard = s_guard (self);
    msgpack_slice_t question;
    if (!self->rules.is_recalled) {
        return;
    }
    bool is_hub = raft_keeper_is_hub (self, told->node_id);
    // A hub need not be a member of any group here. Other strangers only say what they host.
    if (told->kind != RAFT_KEEPER_TELLS_HOSTED &&
        ((told->stranger && !is_hub) || s_is_from_wrong_directory (self, told))) {
        return;
    }
    if (told->kind == RAFT_KEEPER_TELLS_RULES) {
        s_ask_for_more (self, told, guard->hear (guard->argument, told->data, told->bytes));
    } else if (told->kind == RAFT_KEEPER_TELLS_SEEDS) {
        raft_keeper_hear_seeds (self, told);
    } else if (told->kind == RAFT_KEEPER_ANSWERS) {
        if (is_hub) {
            self->rules.answered_ns = fiber_now_ns ();
        }
        s_ask_for_more (self, told, guard->hear_record (guard->argument, told->data, told->bytes));
    } else if (told->kind == RAFT_KEEPER_TELLS_HOSTED &&
               raft_hosts_question (told->data, told->bytes, &question)) {
        s_answer (self, told->node_id, &question);
    }
}

// A node that does not host the group where the rules are made depends on the catalog or on its
// hubs, which may all have been replaced while it was down.
static void s_warn_if_unanswered (raft_keeper_t *self, int64_t now_ns)
{
    raft_keeper_rules_t *rules = &self->rules;
    const net_guard_t *guard = s_guard (self);
    if (rules->answered_ns == 0 || s_is_catalog_current (self) ||
        raft_keeper_hosts (self, guard->source (guard->argument))) {
        rules->answered_ns = now_ns;
    }
    bool is_stale = now_ns - rules->answered_ns >= UNANSWERED_NS;
    raft_node_set_rules_stale (self->node, is_stale);
    if (is_stale && now_ns >= rules->warn_ns) {
        rules->warn_ns = now_ns + WARN_AGAIN_NS;
        dt_log_warn (self->env, actor_name (self->actor),
                     "no node in the setting `members` has answered for %" PRId64
                     " s, so this node may not learn of new or changed access rules. Add to "
                     "`members` a reachable node",
                     (now_ns - rules->answered_ns) / MS (1000));
    }
}

static int64_t s_ask_if_due (raft_keeper_t *self, int64_t now_ns)
{
    raft_keeper_rules_t *rules = &self->rules;
    bool is_sure = raft_node_knows_rules (self->node);
    if (!self->peers || (is_sure && dt_planted (DT_PLANTED_RULES_ASKED_ONCE))) {
        return FIBER_FOREVER;
    }
    if (now_ns >= rules->ask_near_ns) {
        raft_keeper_review_hubs (self);
        if (!is_sure || !s_is_catalog_current (self) ||
            now_ns - rules->asked_near_ns >= ASK_RARELY_NS) {
            rules->asked_near_ns = now_ns;
            for (uint32_t i = 0; i < self->near_count; i++) {
                raft_keeper_tell_hosted (self, self->near[i].node_id);
            }
        }
        rules->ask_near_ns = now_ns + (is_sure ? ASK_NEAR_NS : ASK_UNSURE_NS);
    }
    if (self->hubs_count == 0) {
        raft_node_set_rules_stale (self->node, false);
        return rules->ask_near_ns;
    }
    if (now_ns >= rules->ask_hubs_ns) {
        raft_keeper_tell_hubs (self);
        if (is_sure && rules->is_recalled) {
            s_warn_if_unanswered (self, now_ns);
        }
        rules->ask_hubs_ns = now_ns + (is_sure ? ASK_HUBS_NS : ASK_UNSURE_NS);
    }
    return s_earlier (rules->ask_near_ns, rules->ask_hubs_ns);
}

// --- when nobody answers -------------------------------------------------------------------------

// Without any group there is no place where rules could have been made.
static bool s_nobody_hosts_a_group (const raft_keeper_t *self, const raft_node_replay_t *replay)
{
    bool is_empty = replay->groups == 0 && raft_keeper_all_have_told (self);
    for (uint32_t i = 0; is_empty && i < self->hosts.count; i++) {
        is_empty = self->hosts.nodes[i].count == 0;
    }
    return is_empty;
}

// How long other nodes are waited for; 0: none could know more.
static int64_t s_grace_ns (const raft_keeper_t *self, const raft_node_replay_t *replay)
{
    uint32_t timeout_ms = self->options->election_timeout_ms;
    return !self->peers || s_nobody_hosts_a_group (self, replay)
               ? 0
               : GRACE_TIMEOUTS * MS (timeout_ms ? timeout_ms : ELECTION_TIMEOUT_MS_DEFAULT);
}

static void s_stop_waiting_if_due (raft_keeper_t *self, int64_t now_ns)
{
    raft_keeper_rules_t *rules = &self->rules;
    const net_guard_t *guard = s_guard (self);
    const raft_node_replay_t replay = raft_node_replay (self->node);
    if (!replay.is_done) {
        return; // The logs may hold newer rules than the file.
    }
    rules->replayed_ns = rules->replayed_ns ? rules->replayed_ns : now_ns;
    int64_t grace_ns = s_grace_ns (self, &replay);
    if (now_ns - rules->replayed_ns < grace_ns) {
        return;
    }
    uint32_t default_group = self->options->default_group;
    const net_memory_t memory = {
        .default_group = default_group ? default_group : DEFAULT_GROUP,
        .has_entries = replay.has_entries,
        .is_alone = grace_ns == 0,
    };
    if (guard->go_by_memory (guard->argument, &memory)) {
        if (grace_ns > 0) {
            dt_log_info (self->env, actor_name (self->actor),
                         "no other node has confirmed the access rules; until one does, this node "
                         "uses the rules from its own disk and groups");
        }
    } else if (!rules->has_warned && now_ns - self->begun_ns >= WARN_NS) {
        rules->has_warned = true;
        dt_log_warn (self->env, actor_name (self->actor),
                     "this node has not yet learned from another node whether there are access "
                     "rules, so it serves clients only through its admin socket. Check that a node "
                     "in the setting `members` is reachable");
    }
}

// When nobody answers, a node takes a group with entries and without rules as a sign that there are
// no rules. That would be wrong for a group which it began without ever having been told.
int raft_keeper_may_found (raft_keeper_t *self, const raft_keeper_request_t *request,
                           const raft_config_t *config, const char **text)
{
    uint32_t me = self->options->node_id;
    const raft_config_t *contacts = self->options->contacts;
    // A program that embeds a founder may add its first groups before the other founders run.
    bool is_founding = request->question && (!contacts || raft_config_is_member (contacts, me));
    if (!self->peers || is_founding || !raft_config_is_member (config, me)) {
        return 0;
    }
    // Clients try again by themselves. The program around the node asks only once.
    int64_t deadline_ns = fiber_now_ns () + (request->question ? FOUND_NS : 0);
    while (!raft_node_knows_rules (self->node)) {
        if (fiber_now_ns () >= deadline_ns ||
            fiber_sleep_until (fiber_now_ns () + ASK_UNSURE_NS) != 0) {
            *text = "this node cannot create a group until it knows whether there are access "
                    "rules; check that it can reach a node in its setting `members`";
            return DT_ERR_NOT_READY;
        }
    }
    return 0;
}

int64_t raft_keeper_follow_rules (raft_keeper_t *self)
{
    int64_t now_ns = fiber_now_ns ();
    int64_t next_ns = s_ask_if_due (self, now_ns);
    next_ns = s_earlier (next_ns, s_ask_ahead_if_due (self, now_ns));
    if (!self->rules.is_recalled) {
        return next_ns;
    }
    if (!raft_node_knows_rules (self->node)) {
        s_stop_waiting_if_due (self, now_ns);
        next_ns = s_earlier (next_ns, now_ns + ASK_UNSURE_NS);
    }
    return s_earlier (next_ns, s_save_if_due (self, now_ns));
}
