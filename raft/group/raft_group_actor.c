#include "raft/group/raft_group_actor.h"

#include <stdlib.h>

#include "actors/actor_host.h"
#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/group/raft_group_internal.h"
#include "raft/ttl/raft_ttl_actor.h"

enum {
    MAILBOX_MAX = 4096,     // batches of requests, and messages of other nodes
    EVENTS_PER_ROUND = 256, // before effects are carried out
};

#define LOG_WRITE_SLOW_NS (10 * INT64_C (1000000))

uint64_t raft_group_catch_up_rate (const raft_group_t *self)
{
    const raft_pace_t *pace = self->options.pace;
    return pace ? atomic_load_explicit (&pace->bytes_per_second, memory_order_relaxed) : 0;
}

static raft_room_t s_memory_room (const raft_group_t *self)
{
    return self->options.memory ? raft_memory_room (self->options.memory, self->memory_room)
                                : RAFT_ROOM_ANY;
}

static raft_room_t s_disk_room (const raft_group_t *self)
{
    return self->options.reserve && disk_reserve_is_short (self->options.reserve) ? RAFT_ROOM_SMALL
                                                                                  : RAFT_ROOM_ANY;
}

// The core's view of the memory and the reserve is outdated while the group sleeps.
const char *raft_group_sickness (const raft_group_t *self)
{
    if (!self->core) {
        return NULL;
    }
    raft_status_t status;
    raft_core_status (self->core, &status);
    const raft_topic_gate_t *gate = self->options.topic_gate;
    const bool is_log_full = status.disk_full && self->disk_room == RAFT_ROOM_ANY;
    const bool is_low = gate && self->env->now_ns (self->env) < atomic_load (&gate->low_until_ns);
    return status.failed_rc != 0                                ? "replica failed"
           : is_log_full || s_disk_room (self) != RAFT_ROOM_ANY ? "disk full"
           : status.disk_stalls                                 ? "disk stalled"
           : self->watched.is_stalled                           ? "machine stalled"
           : status.astray > 0                                  ? "state differs"
           : s_memory_room (self) != RAFT_ROOM_ANY              ? "memory full"
           : is_low                                             ? "disk nearly full"
                                                                : NULL;
}

void raft_group_step (raft_group_t *self, raft_event_t *event)
{
    event->now_ns = self->env->now_ns (self->env);
    if (dt_planted (DT_PLANTED_CLOCK_OF_THE_TIMER) &&
        event->now_ns > self->effects.next_deadline_ns) {
        event->now_ns = self->effects.next_deadline_ns; // the time it should be
    }
    event->suspended_ns = dt_env_suspended_ns (self->env);
    event->wall_ms = raft_group_wall_ms (self, event->now_ns + event->suspended_ns);
    event->memory_room = self->memory_room = s_memory_room (self);
    event->disk_room = self->disk_room = s_disk_room (self);
    raft_core_trace_from (self->core, dt_env_log_level (self->env));
    raft_core_catch_up_at (self->core, raft_group_catch_up_rate (self));
    raft_core_step (self->core, event, &self->effects);
    raft_group_compare_clocks (self, event->now_ns, event->kind == RAFT_EVENT_APPLIED);
}

// --- requests ------------------------------------------------------------------------------------

static uint32_t s_level (const raft_group_t *self, const net_request_t *request)
{
    return self->options.level (request->operation, request->body, request->body_bytes);
}

// Refuse what a member does not know yet, and leave the rest. What is left may ask for `level`.
static uint32_t s_refuse_newer (raft_group_t *self, net_requests_t *requests)
{
    uint32_t highest = 0;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < requests->count; i++) {
        uint32_t level = self->options.level ? s_level (self, &requests->items[i]) : 0;
        raft_node_id_t node = 0;
        int rc = level > highest ? raft_core_judge_level (self->core, level, &node) : 0;
        if (rc != 0) {
            raft_group_refuse_newer (self, requests, i, rc, node);
            continue;
        }
        highest = level > highest ? level : highest;
        if (kept != i) {
            requests->items[kept] = requests->items[i];
        }
        kept++;
    }
    requests->count = kept;
    return highest;
}

static void s_propose_all (raft_group_t *self, net_requests_t *requests, raft_room_t needs)
{
    uint32_t level = s_refuse_newer (self, requests);
    if (requests->count == 0) {
        net_requests_free (requests);
        return;
    }
    log_batch_t *batch = log_batch_new (requests->count);
    batch->count = requests->count;
    batch->blob = dt_blob_ref (requests->blob);
    batch->origin = requests;
    batch->origin_free = net_requests_free;
    for (uint32_t i = 0; i < requests->count; i++) {
        const net_request_t *request = &requests->items[i];
        batch->entries[i] = (log_entry_t){
            .principal = request->principal,
            .session_id = request->session_id,
            .session_seq = request->session_seq,
            .session_ack = request->session_ack,
            .payload = request->body,
            .payload_bytes = request->body_bytes,
            .operation = request->operation,
            .type = LOG_ENTRY_COMMAND,
            .proven = request->proven,
        };
    }
    raft_group_step (self,
                     &(raft_event_t){.kind = RAFT_EVENT_PROPOSE,
                                     .propose = {.batch = batch, .level = level, .needs = needs}});
}

typedef struct {
    raft_needs_fn *needs;
    raft_room_t room;
} s_wanted_t;

static bool s_is_content (void *argument, const net_request_t *request)
{
    const s_wanted_t *wanted = argument;
    return wanted->needs (request->operation, request->body, request->body_bytes) >= wanted->room;
}

static void s_let_machine_judge (raft_group_t *self, net_requests_t *requests, bool is_memory_full)
{
    uint32_t kept = 0;
    for (uint32_t at = 0; at < requests->count; at++) {
        const char *text = NULL;
        const int rc = self->options.judge (self->options.judged_machine, &requests->items[at],
                                            is_memory_full, &text);
        if (rc != 0) {
            raft_group_refuse (self, requests, at, at + 1, rc, text);
        } else if (kept++ != at) {
            requests->items[kept - 1] = requests->items[at];
        }
    }
    requests->count = kept;
}

// A batch is refused or taken whole. Where there is not room for everything, those writes of it
// that there is room for go on their own.
static void s_propose (raft_group_t *self, net_requests_t *requests)
{
    // Other groups may have filled the node since this one's last event.
    if (self->memory_room != s_memory_room (self) || self->disk_room != s_disk_room (self)) {
        raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_TICK});
    }
    if (!raft_group_renew_rules (self, false)) {
        raft_group_refuse_all (self, requests, DT_ERR_NOT_READY,
                               "the group's access rules are being updated; try again soon");
        return;
    }
    raft_group_admit (self, requests);
    raft_bound_t bound;
    raft_core_bound (self->core, &bound);
    if (self->options.judge && self->leader == self->options.node_id) {
        s_let_machine_judge (self, requests, bound.rc == DT_ERR_NO_MEMORY);
    }
    if (self->options.relay.divert && self->leader == self->options.node_id) {
        self->options.relay.divert (self->options.relay.argument, requests);
    }
    raft_group_hold_publishes (self, requests);
    if (requests->count == 0) {
        net_requests_free (requests);
        return;
    }
    bound.room = bound.is_read_only ? RAFT_ROOM_NONE : bound.room;
    if (bound.room != RAFT_ROOM_ANY && self->options.needs) {
        s_wanted_t wanted = {self->options.needs, bound.room};
        net_requests_t *content = net_requests_split (requests, s_is_content, &wanted);
        if (content) {
            s_propose_all (self, content, bound.room);
        }
        if (requests->count == 0) {
            net_requests_free (requests);
            return;
        }
    }
    s_propose_all (self, requests, RAFT_ROOM_ANY);
}

static void s_on_requests (raft_group_t *self, net_requests_t *requests)
{
    requests->taken_ns = self->env->now_ns (self->env);
    if (!self->core) {
        raft_group_refuse_all (self, requests, DT_ERR_NOT_READY,
                               "the group is recovering; try again soon");
    } else if (raft_group_is_out_of_service (self, requests)) {
        raft_group_refuse_all (self, requests, DT_ERR_NOT_LEADER,
                               "the group was revived without this node's replica; ask another node");
    } else if (raft_group_refuse_for_old_members (self, requests)) {
        return;
    } else if (requests->message.type == NET_WRITE) {
        s_propose (self, requests);
    } else if (requests->message.type == NET_READ && self->watched.is_stalled &&
               self->leader != self->options.node_id) {
        raft_group_refuse_all (self, requests, DT_ERR_NOT_READY,
                               "this node's state machine is stalled; ask another node");
    } else if (requests->message.type == NET_READ) {
        self->tally.reads += requests->count;
        if (requests->min_index != 0 && self->sharded_index != 0) {
            net_requests_replace_far_indexes (requests, self->sharded_index);
        }
        raft_group_step (self, &(raft_event_t){
                                   .kind = RAFT_EVENT_READ,
                                   .read = {.request = requests,
                                            .mode = (raft_read_mode_t) requests->read_mode,
                                            .min_index = requests->min_index,
                                            .deadline_ns = requests->deadline_ns,
                                            .age_ms_max = requests->age_ms_max},
                               });
    } else {
        raft_group_on_admin (self, requests);
    }
}

// --- what the disk and the machine say -----------------------------------------------------------

static void s_set_snapshot_alarm (raft_group_t *self, bool is_raised)
{
    if (self->options.snapshot_alarms && is_raised != self->tally.is_snapshot_rejected) {
        atomic_fetch_add (self->options.snapshot_alarms, is_raised ? 1u : -1u);
        const uint32_t id = self->options.group_id;
        raft_alarmed_replace (self->options.alarmed, is_raised ? 0 : id, is_raised ? id : 0);
    }
    self->tally.is_snapshot_rejected = is_raised;
}

static void s_on_snapshot_saved (raft_group_t *self, const snapshot_saved_t *saved)
{
    if (saved->rc == 0) {
        s_set_snapshot_alarm (self, false);
        self->tally.snapshot_taken_ms = (uint64_t) self->env->wall_ms (self->env);
        raft_group_step (self, &(raft_event_t){
                                   .kind = RAFT_EVENT_SNAPSHOT_SAVED,
                                   .snapshot_saved = {saved->index, saved->term, saved->bytes},
                               });
    } else {
        self->backups.held_index = saved->index;
        self->backups.held_bytes = saved->held_bytes;
        raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_FAILED,
                                               .failed = {saved->rc, saved->is_rejected}});
    }
}

static void s_on_appended (raft_group_t *self, const log_writer_appended_t *appended)
{
    self->tally.log_writes++;
    self->tally.log_writes_slow += appended->taken_ns > LOG_WRITE_SLOW_NS;
    self->tally.log_write_ns += appended->taken_ns;
    if (self->options.measures) {
        dt_histogram_add_shared (&self->options.measures->log_writes,
                                 (uint64_t) appended->taken_ns);
    }
    raft_group_step (self, &(raft_event_t){
                               .kind = RAFT_EVENT_APPENDED,
                               .appended = {appended->index, appended->term, appended->cuts},
                           });
}

static void s_on_persisted (raft_group_t *self, const log_writer_persist_t *persisted)
{
    raft_group_step (self, &(raft_event_t){
                               .kind = RAFT_EVENT_HARD_STATE_DURABLE,
                               .hard_state = {persisted->value.term, persisted->value.vote},
                           });
}

static void s_on_applied (raft_group_t *self, const machine_applied_t *applied)
{
    if (self->install_index > 0 || !self->core) {
        return; // of the state that is being replaced, or that the core is still to be told of
    }
    if (applied->stopped && applied->is_on_disk) {
        raft_group_fail (self, DT_ERR_IO,
                         "the group's state machine has stopped; remove the cause that it has "
                         "logged, and restart the group");
        return;
    }
    if (applied->stopped) {
        raft_group_fail (self, DT_ERR_FOREIGN,
                         "the group's state machine cannot apply a log entry; check that this node "
                         "runs the same state machine and version as the other nodes");
        return;
    }
    self->applied = applied->index;
    self->sharded_index = applied->is_sharded ? applied->index + applied->index_offset : 0;
    uint64_t due_ms = applied->due_ms == UINT64_MAX ? 0 : applied->due_ms;
    uint64_t wall_due_ms = applied->wall_due_ms == UINT64_MAX ? 0 : applied->wall_due_ms;
    raft_group_note_wall_timers (self, applied->wall_due_ms != UINT64_MAX);
    raft_group_step (
        self, &(raft_event_t){
                  .kind = RAFT_EVENT_APPLIED,
                  .applied = {applied->index, due_ms, {applied->mark_index, applied->mark_digest},
                              applied->index_offset, wall_due_ms},
              });
    raft_group_tell_leadership (self);
    raft_group_replay_more (self);
    raft_group_see_erasure (self, applied->erasure);
    raft_orphans_on_applied (self);
    if (applied->may_want_copies) {
        raft_copies_ask (self, applied->may_want_copies == RAFT_COPIES_URGENT);
    }
}

// The deadline may be one that an earlier group with the same id has left behind.
static void s_on_due (raft_group_t *self)
{
    self->ttl_due_ns = RAFT_NEVER_NS;
    if (self->core) {
        raft_group_propose_clock (self);
        raft_group_compare_clocks (self, self->env->now_ns (self->env), false);
    }
}

static void s_send_deadline (raft_group_t *self)
{
    const bool may_propose = self->core && !raft_group_awaits_clocks (self);
    const int64_t clock_ns = may_propose ? raft_core_clock_due_ns (self->core) : RAFT_NEVER_NS;
    const int64_t wall_ns = raft_group_wall_due_ns (self);
    const int64_t due_ns = wall_ns < clock_ns ? wall_ns : clock_ns;
    if (due_ns < self->ttl_due_ns) {
        self->ttl_due_ns = due_ns;
        raft_ttl_send_deadline (self->actor, self->options.ttl, self->options.group_id, due_ns);
    }
}

static void s_on_log_failed (raft_group_t *self, int rc)
{
    self->log_failed = true;
    raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_DISK_FAILED, .failed.rc = rc});
    raft_group_lose_replay (self);
    raft_group_lose_install (self);
    raft_group_refuse_log_reads (self, DT_ERR_DISK_FAILED);
}

static void s_on_read_done (raft_group_t *self, log_writer_read_done_t *done)
{
    if (done->cookie == RAFT_GROUP_COOKIE_REPLAY) {
        raft_group_on_replay_read (self, done);
    } else if (done->cookie == RAFT_GROUP_COOKIE_LOG_READ) {
        raft_group_answer_log_read (self, done);
    } else {
        raft_group_on_fetched (self, done);
    }
}

// --- the fiber -----------------------------------------------------------------------------------

// Messages that go on as they are; true: the message is gone.
static bool s_forward (raft_group_t *self, actor_message_t *message)
{
    switch (message->type) {
    case NET_WRITE:
    case NET_READ:
    case NET_ADMIN:
        s_on_requests (self, (net_requests_t *) message);
        return true;
    case FILES_MEMBERS:
        raft_group_name_others (self, (files_members_t *) message);
        return true;
    case PEER_MESSAGE:
        raft_group_on_peer (self, (peer_message_t *) message);
        return true;
    case SNAPSHOT_LOADED:
        if (!self->core) {
            raft_group_on_loaded (self, (snapshot_loaded_t *) message);
            return self->loaded != NULL;
        }
        raft_group_on_install_loaded (self, (snapshot_loaded_t *) message);
        return false;
    default:
        return false;
    }
}

static void s_handle (raft_group_t *self, actor_message_t *message)
{
    if (s_forward (self, message)) {
        return;
    }
    switch (message->type) {
    case SNAPSHOT_LOADED:
        break;
    case LOG_WRITER_OPENED:
        raft_group_on_opened (self, (log_writer_opened_t *) message);
        break;
    case LOG_WRITER_APPENDED:
        s_on_appended (self, (log_writer_appended_t *) message);
        break;
    case LOG_WRITER_PERSISTED:
        s_on_persisted (self, (log_writer_persist_t *) message);
        break;
    case LOG_WRITER_READ_DONE:
        s_on_read_done (self, (log_writer_read_done_t *) message);
        break;
    case LOG_WRITER_RESET_DONE:
        raft_group_on_reset (self);
        break;
    case LOG_WRITER_SEALED:
        raft_group_on_sealed (self, ((log_writer_index_t *) message)->index);
        break;
    case SNAPSHOT_ERASED:
        raft_group_on_snapshots_erased (self, ((snapshot_erase_t *) message)->index);
        break;
    case LOG_WRITER_FULL:
        raft_group_step (self, &(raft_event_t){
                                   .kind = RAFT_EVENT_DISK_FULL,
                                   .disk_full.on = ((log_writer_full_t *) message)->on,
                               });
        break;
    case LOG_WRITER_STALLED:
        raft_group_step (self, &(raft_event_t){
                                   .kind = RAFT_EVENT_DISK_STALLED,
                                   .disk_stalled.on = ((log_writer_stalled_t *) message)->on,
                               });
        break;
    case LOG_WRITER_FAILED:
        s_on_log_failed (self, ((log_writer_failed_t *) message)->rc);
        break;
    case MACHINE_APPLIED:
        s_on_applied (self, (machine_applied_t *) message);
        break;
    case RAFT_TTL_DUE:
        s_on_due (self);
        break;
    case MACHINE_STATUS:
        raft_group_on_machine_status (self, (machine_status_t *) message);
        break;
    case MACHINE_ORPHANS:
        raft_orphans_close (self, (machine_orphans_t *) message);
        break;
    case MACHINE_RULES:
        (void) raft_group_renew_rules (self, false);
        break;
    case MACHINE_COPY:
        raft_copies_propose (self, (machine_copy_t *) message);
        break;
    case MACHINE_PROPOSE:
        raft_copies_propose_entry (self, (machine_copy_t *) message, RAFT_ROOM_REMOVALS);
        break;
    case SNAPSHOT_SAVED:
        s_on_snapshot_saved (self, (snapshot_saved_t *) message);
        break;
    case FILES_WANT_SNAPSHOT:
        if (self->core) {
            raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_SNAPSHOT_TAKE});
        }
        break;
    case SNAPSHOT_STALE:
        raft_group_step (self, &(raft_event_t){
                                   .kind = RAFT_EVENT_SNAPSHOT_TAKE,
                                   .snapshot_take.bad_index = ((snapshot_erase_t *) message)->index,
                               });
        break;
    case SNAPSHOT_UNUSABLE:
        raft_group_on_snapshot_unusable (self, (snapshot_reuse_t *) message);
        break;
    case SNAPSHOT_BACKED_UP:
        raft_group_on_backed_up (self, (snapshot_backed_up_t *) message);
        break;
    case SNAPSHOT_SENT:
        raft_group_on_snapshot_sent (self, (snapshot_sent_t *) message);
        break;
    case SNAPSHOT_DISK_FAILED:
        if (!self->core) {
            raft_group_fail (self, DT_ERR_DISK_FAILED, "its message files cannot be written");
            break;
        }
        raft_group_step (
            self, &(raft_event_t){.kind = RAFT_EVENT_DISK_FAILED, .failed.rc = DT_ERR_DISK_FAILED});
        break;
    case SNAPSHOT_REJECTED:
        s_set_snapshot_alarm (self, true);
        break;
    case SNAPSHOT_RECEIVED:
        s_set_snapshot_alarm (self, false);
        self->tally.snapshot_taken_ms = (uint64_t) self->env->wall_ms (self->env);
        raft_group_on_snapshot_received (self, (snapshot_received_t *) message);
        break;
    case PEER_REACHED:
        raft_group_on_reached (self, (peer_reached_t *) message);
        break;
    case RAFT_GROUP_RULES:
        raft_group_on_rules (self);
        raft_orphans_seek (self);
        if (!self->stop_told) {
            actor_answer (self->actor, self->machine, raft_machine_message_new (MACHINE_RULES));
        }
        break;
    case PEER_LOST:
        raft_group_on_lost (self, (peer_reached_t *) message);
        break;
    case PEER_MOVED:
        raft_group_on_moved (self, (peer_nodes_t *) message);
        break;
    case PEER_RENEWS:
        raft_group_on_renews (self, (peer_renews_t *) message);
        break;
    default:
        dt_unreachable ();
    }
    actor_message_free (&message);
}

static void s_on_idle (raft_group_t *self, int rc)
{
    self->stop_told = self->stop_told || rc == DT_ERR_CLOSED;
    // A thread that fails stops all its actors at once, so the answers for a drain may never come.
    self->lost |= fiber_dispatcher_failure (fiber_group_dispatcher (actor_group (self->actor))) != 0;
    if (rc == DT_ERR_CLOSED && self->core) {
        raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_STOP});
    } else if (rc == DT_ERR_CLOSED) {
        self->drained = true;
    } else if (rc == DT_ERR_TIMEOUT && self->core) {
        raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_TICK});
    } else if (rc == DT_ERR_TIMEOUT) {
        raft_group_leave_recovery (self);
    }
}

// A steady stream of mail must not keep the core from its deadlines.
static void s_tick_if_due (raft_group_t *self)
{
    if (self->core && self->env->now_ns (self->env) >= self->effects.next_deadline_ns) {
        raft_group_step (self, &(raft_event_t){.kind = RAFT_EVENT_TICK});
    }
}

// --- failing -------------------------------------------------------------------------------------

void raft_group_warn_hidden (const raft_group_t *self, int rc, const char *why)
{
    dt_log_warn (actor_host_env (actor_host_of (self->actor)), actor_name (self->actor),
                 "this node's replica of the cluster's catalog has failed: %s (%s). The node's "
                 "groups are not affected. The cluster replaces the replica if the catalog still "
                 "has a quorum",
                 why, dt_error_text (rc));
}

void raft_group_fail (raft_group_t *self, int rc, const char *why)
{
    if (self->failed_rc != 0) {
        return;
    }
    self->lost = true;
    self->failed_rc = rc;
    self->failed_why = why;
    atomic_store (&self->failure, rc);
    if (self->options.is_hidden) {
        raft_group_warn_hidden (self, rc, why);
        return;
    }
    bool is_last = !self->options.alive || atomic_fetch_sub (self->options.alive, 1) == 1;
    if (self->options.closing && atomic_load (self->options.closing)) {
        return; // Closing itself makes a log fail that is waiting for space on the disk.
    }
    if (is_last) {
        self->fatal = true;
        fiber_fatal (rc, why); // nothing is left to serve
        return;
    }
    dt_log_error (self->env, actor_name (self->actor),
                  "group %u has failed: %s (%s); this node's other groups keep running. Fix the "
                  "cause logged above, then run: dtctl group restart %u",
                  self->options.group_id, why, dt_error_text (rc), self->options.group_id);
}

// Answer whoever waits for the core, or for a replay. What was written may have been written to
// other nodes, too, and happen; reads go to another node, as those do that come later.
static void s_let_go (raft_group_t *self)
{
    raft_group_refuse_held (self);
    raft_group_step (self,
                     &(raft_event_t){.kind = RAFT_EVENT_DISK_FAILED, .failed.rc = DT_ERR_STOPPING});
    raft_group_carry_out (self);
    // What is committed behind a replay is handed over only when that is done. It never will be.
    raft_status_t status;
    raft_core_status (self->core, &status);
    while (status.applied < status.handed) {
        raft_group_step (
            self, &(raft_event_t){.kind = RAFT_EVENT_APPLIED, .applied = {.index = status.handed}});
        raft_group_carry_out (self);
        raft_core_status (self->core, &status);
    }
}

// What comes after the failure is refused, until the node stops: administrators are told why,
// others to go to another node.
static void s_refuse_failed (raft_group_t *self, net_requests_t *requests)
{
    if (requests->message.type == NET_ADMIN) {
        raft_group_refuse_all (self, requests, self->failed_rc, self->failed_why);
    } else {
        raft_group_refuse_all (self, requests, DT_ERR_STOPPING,
                               "the group has failed on this node; see the group's status or the "
                               "node's log for the cause");
    }
}

static void s_refuse_until_stop (raft_group_t *self)
{
    actor_message_t *message;
    int rc = 0;
    // CLOSED is told once, and may have been told before the failure.
    while (self->stop_told ? rc != DT_ERR_AGAIN : rc != DT_ERR_CLOSED) {
        rc = self->stop_told ? actor_try_receive (self->actor, &message)
                             : actor_receive (self->actor, &message, FIBER_FOREVER);
        if (rc != 0) {
            continue;
        }
        if (message->type == NET_WRITE || message->type == NET_READ || message->type == NET_ADMIN) {
            s_refuse_failed (self, (net_requests_t *) message);
        } else {
            actor_message_free (&message);
        }
    }
}

static void s_run (void *argument)
{
    raft_group_t *self = argument;
    raft_group_recover (self);
    while (!self->drained && !self->lost) {
        int64_t rules_ns = raft_group_follow_rules (self);
        int64_t deadline_ns = self->core ? self->effects.next_deadline_ns : self->recovery_end_ns;
        deadline_ns = rules_ns < deadline_ns ? rules_ns : deadline_ns;
        const int64_t waiting_ns = raft_group_waiting_due_ns (self);
        deadline_ns = waiting_ns < deadline_ns ? waiting_ns : deadline_ns;
        const int64_t machine_ns = raft_group_machine_due_ns (self);
        deadline_ns = machine_ns < deadline_ns ? machine_ns : deadline_ns;
        actor_message_t *message;
        int rc = actor_receive (self->actor, &message, deadline_ns);
        raft_group_watch_machine (self, rc == 0);
        if (rc != 0) {
            s_on_idle (self, rc);
        }
        for (int left = EVENTS_PER_ROUND; rc == 0; left--) {
            s_handle (self, message);
            rc = left > 1 && !self->lost ? actor_try_receive (self->actor, &message) : DT_ERR_AGAIN;
        }
        raft_group_resume_waiting (self, self->lost ? NULL : s_propose);
        s_tick_if_due (self);
        raft_group_carry_out (self);
        s_send_deadline (self);
        raft_group_tell_time (self, false);
    }
    raft_group_resume_waiting (self, NULL);
    raft_group_expire_status (self, FIBER_FOREVER);
    raft_group_refuse_log_reads (self, DT_ERR_STOPPING);
    raft_group_leave_recovery (self);
    if (self->lost && self->core) {
        s_let_go (self);
    }
    raft_group_tell_time (self, true);
    atomic_store (&self->ready, false);
    raft_group_tell_leadership (self);
    atomic_store (&self->settled, self->failed_rc != 0 && !self->fatal);
    if (self->failed_rc != 0) {
        s_refuse_until_stop (self);
    }
    atomic_store (&self->ended, true);
}

raft_group_t *raft_group_new (actor_host_t *host, const raft_group_options_t *options)
{
    raft_group_t *self = dt_zalloc (1, sizeof *self);
    self->env = options->env ? options->env : actor_host_env (host);
    self->opened_ns = self->env->now_ns (self->env);
    self->options = *options;
    self->bootstrap =
        options->bootstrap ? dt_memdup (options->bootstrap, sizeof *self->bootstrap) : NULL;
    self->held_tail = &self->held;
    self->replay_next = 1;
    atomic_init (&self->member_index, UINT64_MAX);
    self->recovery_end_ns = FIBER_FOREVER;
    self->ttl_due_ns = RAFT_NEVER_NS;
    raft_effects_init (&self->effects);
    self->actor = actor_new (host, &(actor_options_t){
                                       .name = options->name,
                                       .mailbox_max = MAILBOX_MAX,
                                       .run = s_run,
                                       .argument = self,
                                   });
    return self;
}

void raft_group_connect (raft_group_t *self, actor_t *log_writer, actor_t *machine,
                         actor_t *snapshot, actor_t *net, actor_t *peers, actor_t *keeper)
{
    self->log_writer = log_writer;
    self->machine = machine;
    self->snapshot = snapshot;
    self->net = net;
    self->peers = peers;
    self->keeper = keeper;
}

void raft_group_destroy (raft_group_t **self_p)
{
    raft_group_t *self = *self_p;
    *self_p = NULL;
    if (!self) {
        return;
    }
    s_set_snapshot_alarm (self, false);
    while (self->held) {
        actor_message_t *message = self->held;
        self->held = message->next;
        actor_message_free (&message);
    }
    if (self->loaded) {
        actor_message_t *message = &self->loaded->message;
        actor_message_free (&message);
    }
    raft_core_destroy (&self->core);
    raft_effects_deinit (&self->effects);
    raft_wire_cache_deinit (&self->wire);
    free (self->bootstrap);
    free (self->nodes.items);
    free (self->nodes_before.items);
    free (self);
}

actor_t *raft_group_actor (raft_group_t *self)
{
    return self->actor;
}

const raft_core_t *raft_group_core (const raft_group_t *self)
{
    return self->core;
}

uint64_t raft_group_reads (const raft_group_t *self)
{
    return self->tally.reads;
}

bool raft_group_ready (const raft_group_t *self)
{
    return atomic_load (&self->ready);
}

raft_index_t raft_group_member_index (const raft_group_t *self, raft_term_t *term)
{
    raft_index_t index = atomic_load (&self->member_index);
    *term = atomic_load (&self->member_term);
    return index == UINT64_MAX && raft_group_failure (self) != 0 ? 0 : index;
}

raft_term_t raft_group_term (const raft_group_t *self)
{
    return atomic_load (&self->term);
}

int raft_group_failure (const raft_group_t *self)
{
    return atomic_load (&self->failure);
}

int raft_group_trouble (const raft_group_t *self)
{
    int rc = atomic_load (&self->failure);
    return rc ? rc : atomic_load (&self->disk_failure);
}

bool raft_group_settled (const raft_group_t *self)
{
    return atomic_load (&self->settled);
}

bool raft_group_takes_part (const raft_group_t *self)
{
    return atomic_load (&self->waits) || raft_group_settled (self);
}

bool raft_group_replayed (const raft_group_t *self)
{
    return atomic_load (&self->replayed) || raft_group_trouble (self) != 0;
}

bool raft_group_has_entries (const raft_group_t *self)
{
    return atomic_load (&self->has_entries);
}

bool raft_group_retired (const raft_group_t *self)
{
    return atomic_load (&self->retired);
}

bool raft_group_ended (const raft_group_t *self)
{
    return atomic_load (&self->ended);
}
