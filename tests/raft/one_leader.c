#include "tests/raft/one_leader.h"

#include "base/dt_assert.h"
#include "base/dt_level.h"
#include "tests/raft/raft_print.h"

enum { FOUND_LAST = 5, DIRECTORY = 10 }; // node n has the data directory DIRECTORY + n

leader_t leader;

raft_status_t leader_status (void)
{
    raft_status_t status;
    raft_core_status (core, &status);
    return status;
}

const raft_config_t *leader_config (void)
{
    return &raft_core_config (core)->config;
}

raft_node_list_t leader_list (leader_nodes_t nodes)
{
    raft_node_list_t list = {0};
    for (; nodes > 0; nodes /= 10) {
        raft_node_list_add (&list, nodes % 10);
    }
    return list;
}

static void s_note_message (const raft_message_t *message)
{
    if (message->kind == RAFT_MESSAGE_APPEND) {
        const raft_append_t *append = &message->append;
        if (append->round > leader.round) {
            leader.round = append->round;
            leader.round_ms = leader.now_ms;
        }
        if (append->batch && append->last > leader.sent[message->to]) {
            leader.sent[message->to] = append->last;
        }
        leader.revoked[message->to] = append->no_reads;
    } else if (message->kind == RAFT_MESSAGE_READ_REPLY) {
        leader.read_reply = message->read_reply;
    } else if (message->kind == RAFT_MESSAGE_VOTE_REPLY) {
        leader.vote_granted = message->vote_reply.granted;
    } else if (message->kind == RAFT_MESSAGE_TRANSFER) {
        leader.transfer_sent = true;
    }
}

// One step. Returns whether it asked for the hard state to be written.
static bool s_step (raft_event_t event)
{
    one_core_step_at (leader.now_ms, event);
    for (size_t i = 0; i < effects.count; i++) {
        const raft_effect_t *effect = &effects.items[i];
        if (effect->kind == RAFT_EFFECT_SEND) {
            s_note_message (effect->message);
        } else if (effect->kind == RAFT_EFFECT_REFUSE) {
            leader.refusal = effect->refuse.rc;
        } else if (effect->kind == RAFT_EFFECT_CONFIG_ANSWER) {
            leader.refusal = effect->config_answer.rc;
        } else if (effect->kind == RAFT_EFFECT_READ) {
            leader.reads_served += effect->read.rc == 0;
        }
    }
    return one_core_find (RAFT_EFFECT_PERSIST) != NULL;
}

void leader_step (raft_event_t event)
{
    bool persists = s_step (event);
    for (;;) {
        raft_status_t status = leader_status ();
        if (persists && !leader.disk_hangs) {
            event = (raft_event_t){.kind = RAFT_EVENT_HARD_STATE_DURABLE,
                                   .hard_state = status.hard_state};
        } else if (status.durable < status.last && !leader.disk_hangs) {
            event = (raft_event_t){.kind = RAFT_EVENT_APPENDED,
                                   .appended = {.index = status.last, .term = LEADER_TERM}};
        } else if (status.applied < status.handed) {
            event = (raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = status.handed}};
        } else {
            return;
        }
        persists = s_step (event);
    }
}

raft_message_t *leader_message (raft_node_id_t from, raft_message_kind_t kind)
{
    raft_message_t *message = raft_message_new (kind);
    message->from = from;
    message->to = 1;
    message->term = LEADER_TERM;
    return message;
}

void leader_hear (raft_message_t *message)
{
    leader_step ((raft_event_t){.kind = RAFT_EVENT_MESSAGE, .message = message});
}

void leader_reply (raft_node_id_t from, raft_append_reply_t reply)
{
    reply.round = reply.round ? reply.round : leader.round;
    reply.last = leader_status ().last;
    reply.match = reply.match ? reply.match : reply.last;
    reply.directory_id = (uint64_t) DIRECTORY + from;
    reply.level = leader.levels[from];
    reply.promise_ms = reply.promise_ms ? reply.promise_ms : LEADER_TIMEOUT_MS;
    reply.clock_ns = (uint64_t) leader.now_ms * (leader.fast_clock[from] ? 2000000 : 1000000);
    raft_message_t *message = leader_message (from, RAFT_MESSAGE_APPEND_REPLY);
    message->append_reply = reply;
    leader_hear (message);
}

void leader_ack (leader_nodes_t nodes)
{
    const raft_node_list_t list = leader_list (nodes);
    const raft_append_reply_t reply = {.round = leader.round, .match = leader_status ().last};
    for (uint32_t i = 0; i < list.count; i++) {
        leader_reply (list.ids[i], reply);
    }
}

void leader_pass (int64_t ms, leader_nodes_t nodes)
{
    while (ms > 0) {
        int64_t step_ms = ms < LEADER_HEARTBEAT_MS ? ms : LEADER_HEARTBEAT_MS;
        ms -= step_ms;
        leader.now_ms += step_ms;
        leader_step ((raft_event_t){.kind = RAFT_EVENT_TICK});
        leader_ack (nodes);
    }
}

static raft_config_t s_config (leader_nodes_t voters, leader_nodes_t observers, bool described)
{
    raft_config_t config = {.voters = leader_list (voters), .observers = leader_list (observers)};
    for (raft_node_id_t id = 1; described && id <= LEADER_NODES_MAX; id++) {
        if (raft_config_is_member (&config, id)) {
            raft_config_describe (&config, &(raft_node_info_t){.id = id, .peer = "tcp://n:1"});
        }
    }
    return config;
}

static void s_start (const leader_setup_t *setup)
{
    raft_config_at_t at = {1, s_config (setup->voters, setup->observers, !setup->undescribed)};
    raft_config_raise (&at.config, setup->level);
    for (uint32_t i = 0; i < at.config.nodes_count; i++) {
        raft_node_info_t *node = &at.config.nodes[i];
        node->directory_id = setup->founding ? 0 : DIRECTORY + node->id;
        node->succeeds = node->id == setup->successor ? setup->succeeds : 0;
    }
    const raft_term_run_t terms = {.first = 1, .term = 1};
    raft_core_options_t options = setup->options;
    options.node_id = 1;
    options.directory_id = DIRECTORY + 1;
    options.election_timeout_ms = LEADER_TIMEOUT_MS;
    options.recovered = (raft_recovered_t){.hard_state = {1, 0},
                                           .log_first = 1,
                                           .log_last = FOUND_LAST,
                                           .log_last_term = 1,
                                           .configs = &at,
                                           .configs_count = 1,
                                           .terms = &terms,
                                           .terms_count = 1,
                                           .noted = setup->options.recovered.noted};
    core = raft_core_new (&options);
    raft_effects_init (&effects);
    leader = (leader_t){.now_ms = 1};
    for (raft_node_id_t id = 1; id <= LEADER_NODES_MAX; id++) {
        leader.levels[id] = DT_LEVEL;
    }
    leader_step ((raft_event_t){.kind = RAFT_EVENT_START});
}

static void s_vote (const raft_node_list_t *voters, bool pre)
{
    for (uint32_t i = 1; i < voters->count; i++) {
        raft_node_id_t id = voters->ids[i];
        raft_message_t *message = leader_message (id, RAFT_MESSAGE_VOTE_REPLY);
        message->term = LEADER_TERM - pre;
        message->vote_reply = (raft_vote_reply_t){.campaign_term = LEADER_TERM,
                                                  .directory_id = (uint64_t) DIRECTORY + id,
                                                  .pre = pre,
                                                  .granted = true};
        leader_hear (message);
    }
}

void leader_elect (leader_setup_t setup)
{
    s_start (&setup);
    const raft_node_list_t voters = leader_list (setup.voters);
    if (voters.count > 1) {
        leader.now_ms = (int64_t) 5 * LEADER_TIMEOUT_MS; // its turn to campaign has come
        leader_step ((raft_event_t){.kind = RAFT_EVENT_TICK});
        s_vote (&voters, true);
        s_vote (&voters, false);
    }
    dt_assert (leader_status ().role == RAFT_LEADER);
}

void leader_open (leader_setup_t setup)
{
    leader_elect (setup);
    leader_ack (setup.voters); // the core ignores messages from itself
    leader_ack (setup.observers);
    dt_assert (leader_status ().ready);
}

int leader_propose (uint32_t level)
{
    leader.refusal = 0;
    leader_step ((raft_event_t){.kind = RAFT_EVENT_PROPOSE,
                                .propose = {.batch = raft_print_batch (1, 10), .level = level}});
    return leader.refusal;
}

int leader_change (raft_change_t change)
{
    leader.refusal = 0;
    leader_step ((raft_event_t){.kind = RAFT_EVENT_CONFIG_CHANGE, .config_change.change = change});
    return leader.refusal;
}

int leader_prepare (leader_nodes_t voters, leader_nodes_t observers, raft_change_t change)
{
    const raft_config_t target = s_config (voters, observers, true);
    change.kind = RAFT_CHANGE_PREPARE;
    change.target = &target;
    return leader_change (change);
}

void leader_transfer (raft_node_id_t to)
{
    leader_step ((raft_event_t){.kind = RAFT_EVENT_TRANSFER,
                                .transfer = {.target = to, .deadline_ns = RAFT_NEVER_NS}});
}
