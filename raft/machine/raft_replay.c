#include "raft/machine/raft_replay.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/dt_memory.h"
#include "storage/log/log_writer_actor.h"

enum {
    FEED_BYTES = 16 * 1024,
    READ_BYTES = 1024 * 1024,
    UNWRITTEN_NS = 5 * 1000 * 1000, // An entry can be applied before this node's disk has it.
    LARGE_BYTES = 8 * 1024 * 1024,  // So much memory is worth giving back to the system.
    LOADED_TIMES = 2, // A state takes at least so many times the size of its snapshot.
};

static void s_ask (raft_replay_t *self, actor_t *actor, actor_message_t *message)
{
    self->due_ns = FIBER_FOREVER;
    actor_answer (self->host->actor, actor, message);
}

static void s_release (raft_replay_t *self)
{
    raft_machine_host_t *host = self->host;
    if (self->machine) {
        host->talk.past->retire (host->machine, &self->machine);
    }
    if (self->piece) {
        self->piece->message.free_fn (&self->piece->message);
        self->piece = NULL;
    }
    log_batch_unref (&self->batch);
    host->frees_replay |= self->charged_bytes >= LARGE_BYTES && host->held_budget;
    (void) raft_held_budget_charge (host->held_budget, &self->charged_bytes, 0);
}

static void s_fail (raft_replay_t *self, int rc)
{
    s_release (self);
    self->state = RAFT_REPLAY_FAILED;
    self->failure = rc;
    self->due_ns = FIBER_FOREVER;
}

raft_replay_t *raft_replay_new (raft_machine_host_t *host, raft_past_start_t start)
{
    raft_replay_t *self = dt_zalloc (1, sizeof *self);
    self->host = host;
    self->machine = host->talk.past->new_replay (host->machine);
    self->serial = ++host->replays;
    self->start = start;
    machine_base_t *piece = raft_machine_message_new (MACHINE_BASE);
    piece->serial = self->serial;
    piece->start = start;
    s_ask (self, host->snapshot, &piece->message);
    return self;
}

void raft_replay_destroy (raft_replay_t **self_p)
{
    if (*self_p) {
        s_release (*self_p);
        free (*self_p);
        *self_p = NULL;
    }
}

void raft_replay_catch_up (raft_replay_t *self)
{
    const dt_machine_t *live = self->host->machine;
    self->target = live->ops->applied (live);
    self->target_digest = live->ops->digest (live);
    self->state = RAFT_REPLAY_APPLYING;
    self->due_ns = 0;
}

// --- the base ------------------------------------------------------------------------------------

static int s_finish_base (raft_replay_t *self)
{
    const raft_machine_talk_t *talk = &self->host->talk;
    const machine_base_t *piece = self->piece;
    const int rc = piece->index > 0 ? self->machine->ops->restore_finish (self->machine) : 0;
    if (rc == 0 && piece->index > 0) {
        talk->tell_level (self->machine, piece->level);
    }
    if (talk->tell_pacer) {
        talk->tell_pacer (self->machine, &self->host->pacer);
    }
    self->applied = piece->index;
    self->latest_ms = piece->latest_ms;
    self->next = MAX (piece->index, 1);
    self->piece->message.free_fn (&self->piece->message);
    self->piece = NULL;
    raft_replay_catch_up (self);
    return rc;
}

static int s_load (raft_replay_t *self)
{
    const dt_machine_ops_t *ops = self->machine->ops;
    machine_base_t *piece = self->piece;
    if (piece->rc != 0 || piece->bytes.bytes == 0) {
        return piece->rc ? piece->rc : s_finish_base (self);
    }
    const size_t bytes = MIN (FEED_BYTES, piece->bytes.bytes - self->fed_bytes);
    int rc = piece->offset + self->fed_bytes == 0 ? ops->restore_begin (self->machine) : 0;
    rc = rc ? rc : ops->restore_feed (self->machine, piece->bytes.data + self->fed_bytes, bytes);
    self->fed_bytes += bytes;
    if (rc == 0 && self->fed_bytes == piece->bytes.bytes) {
        piece->offset += self->fed_bytes;
        dt_buffer_clear (&piece->bytes);
        self->piece = NULL;
        s_ask (self, self->host->snapshot, &piece->message);
    }
    return rc;
}

// --- the log -------------------------------------------------------------------------------------

static void s_date (raft_replay_t *self, uint64_t wall_ms)
{
    if (self->latest_ms != 0 && wall_ms != 0) {
        self->host->talk.past->tell_start (self->machine, wall_ms);
        self->latest_ms = 0;
    }
}

static int s_compare (raft_replay_t *self)
{
    const raft_machine_host_t *host = self->host;
    s_date (self, raft_past_base_ms (self->latest_ms, 0));
    if (self->applied != self->target ||
        self->machine->ops->digest (self->machine) != self->target_digest) {
        dt_log_warn (
            host->env, actor_name (host->actor),
            "a replay of the past has not led to the state at entry %llu, so it is not used",
            (unsigned long long) self->target);
        return DT_ERR_FOREIGN;
    }
    self->state = RAFT_REPLAY_CURRENT;
    self->due_ns = FIBER_FOREVER;
    return 0;
}

static int s_apply (raft_replay_t *self)
{
    if (self->next > self->target) {
        return s_compare (self);
    }
    if (!self->batch) {
        log_writer_read_t *read = log_writer_message_new (LOG_WRITER_READ);
        read->first = self->next;
        read->last = self->target;
        read->bytes_max = READ_BYTES;
        read->cookie = self->serial;
        read->is_optional = true;
        read->reply_to = self->host->actor;
        s_ask (self, self->host->log_writer, &read->message);
        return 0;
    }
    dt_entry_t entry; // It is laid out as the log's, which raft_machine_actor.c asserts.
    memcpy (&entry, log_batch_entry (self->batch, self->next++), sizeof entry);
    s_date (self, entry.index == self->base ? entry.wall_ms
                                            : raft_past_base_ms (self->latest_ms, entry.wall_ms));
    int code = 0;
    if (entry.index > self->applied) {
        dt_buffer_clear (&self->host->body);
        code = self->machine->ops->apply (self->machine, &entry, &self->host->body);
        self->applied = entry.index;
    }
    if (entry.index == log_batch_last (self->batch)) {
        log_batch_unref (&self->batch);
    }
    return code == DT_MACHINE_STOP ? DT_ERR_CORRUPT : 0;
}

static void s_on_read (raft_replay_t *self, log_writer_read_done_t *done)
{
    const raft_machine_host_t *host = self->host;
    self->batch = done->batch;
    done->batch = NULL;
    self->due_ns = 0;
    if (done->rc == DT_ERR_NOT_FOUND && self->next == self->applied) {
        self->next++; // The log begins right after the base.
    } else if (done->rc == DT_ERR_NOT_FOUND && !done->is_compacted) {
        self->due_ns = host->env->now_ns (host->env) + UNWRITTEN_NS;
    } else if (done->rc != 0) {
        s_fail (self, done->rc);
    }
}

// --- steps ---------------------------------------------------------------------------------------

void raft_replay_take (raft_replay_t *self, actor_message_t *message)
{
    const bool is_base = message->type == MACHINE_BASE;
    const uint64_t serial = is_base ? ((machine_base_t *) message)->serial
                                    : ((log_writer_read_done_t *) message)->cookie;
    if (self && self->serial == serial && self->state != RAFT_REPLAY_FAILED) {
        if (is_base) {
            self->piece = (machine_base_t *) message;
            self->base = self->piece->index;
            self->is_oldest = self->piece->is_oldest;
            self->base_bytes = self->piece->total_bytes;
            self->fed_bytes = 0;
            self->due_ns = 0;
            return;
        }
        s_on_read (self, (log_writer_read_done_t *) message);
    }
    actor_message_free (&message);
}

static bool s_fits (raft_replay_t *self)
{
    const raft_machine_host_t *host = self->host;
    const uint64_t room = raft_held_budget_replay_room (host->held_budget, self->charged_bytes);
    const uint64_t least = self->state == RAFT_REPLAY_LOADING ? LOADED_TIMES * self->base_bytes : 0;
    const uint64_t bytes = host->talk.past->fit (host->machine, self->machine, room);
    self->needed_bytes = MAX (bytes, least);
    self->room_bytes = room;
    return self->needed_bytes <= room &&
           raft_held_budget_charge (host->held_budget, &self->charged_bytes, self->needed_bytes);
}

// Free what the entries have removed. Returns whether there is more of it.
static bool s_sweep (raft_replay_t *self)
{
    uint64_t deadline_ms;
    return self->machine->ops->stream_push (self->machine, 0, NULL, NULL, &deadline_ms);
}

void raft_replay_work (raft_replay_t *self)
{
    const dt_env_t *env = self->host->env;
    if (self->state == RAFT_REPLAY_FAILED) {
        return;
    }
    int rc = s_fits (self) ? 0 : DT_ERR_NO_MEMORY;
    int64_t now_ns = env->now_ns (env);
    const int64_t end_ns = now_ns + RAFT_MACHINE_SLICE_NS;
    raft_machine_begin_timing (self->host);
    if (rc == 0 && self->due_ns <= now_ns && s_sweep (self)) {
        now_ns = end_ns;
    }
    for (; rc == 0 && self->due_ns <= now_ns && now_ns < end_ns; now_ns = env->now_ns (env)) {
        rc = self->state == RAFT_REPLAY_LOADING ? s_load (self) : s_apply (self);
    }
    (void) raft_machine_end_timing (self->host);
    if (rc != 0) {
        s_fail (self, rc);
    }
}
