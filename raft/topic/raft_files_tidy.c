// raft_files_tidy - the chores of a group with topics: watch the free space, take quiet files out of
// memory, and remove the files that the state has dropped.

#include "base/dt_memory.h"
#include "base/dt_planted.h"
#include "raft/topic/raft_files_internal.h"

#define ROUND_NS     FILES_SECOND_NS
#define LOW_ROUND_NS (FILES_SECOND_NS / 4)
#define QUIET_NS     (5 * FILES_SECOND_NS)
#define UNNAMED_NS   (60 * FILES_SECOND_NS)
#define PIN_NS       (30 * FILES_SECOND_NS)

// A snapshot is taken only to free files: soon if that frees more than it writes, and otherwise late.
#define SNAPSHOT_SOON_NS (2 * FILES_SECOND_NS)
#define SNAPSHOT_LATE_NS (600 * FILES_SECOND_NS)

enum { FILES_PER_SLICE = 2048 };

typedef struct {
    bool has_work;       // Something is left for a later round.
    uint64_t held_bytes; // Of the dropped files that only the newest snapshot keeps.
    bool has_unnamed;    // A file was found at the start that no snapshot names.
} s_round_t;

void raft_files_pin (raft_files_t *self, uint64_t index)
{
    raft_files_pin_until (self, index, fiber_now_ns () + PIN_NS);
}

void raft_files_pin_until (raft_files_t *self, uint64_t index, int64_t until_ns)
{
    if (self->table.count == 0) {
        return;
    }
    self->pins = self->pins ? self->pins : dt_zalloc (FILES_PINS_MAX, sizeof *self->pins);
    files_pin_t *pin = self->pins;
    for (size_t i = 0; i < FILES_PINS_MAX && pin->index != index; i++) {
        if (self->pins[i].index == index || self->pins[i].until_ns < pin->until_ns) {
            pin = &self->pins[i];
        }
    }
    *pin = (files_pin_t){index, until_ns};
}

void raft_files_keep_unnamed (raft_files_t *self)
{
    self->unnamed_until_ns = fiber_now_ns () + UNNAMED_NS;
}

void raft_files_report_gone (raft_files_t *self, const raft_file_t *file)
{
    if (file->named_first > 0 && file->named_first <= self->base &&
        self->base <= file->named_last) {
        self->is_base_incomplete = true;
        raft_files_tidy (self, false);
    }
}

static bool s_is_pinned (const raft_files_t *self, const raft_file_t *file, int64_t now_ns)
{
    for (size_t i = 0; self->pins && i < FILES_PINS_MAX; i++) {
        const files_pin_t *pin = &self->pins[i];
        if (pin->until_ns > now_ns && file->named_first <= pin->index &&
            pin->index <= file->named_last) {
            return true;
        }
    }
    return false;
}

// A full disk may be unable to take the snapshot that would release a file. The file can go all the same:
// the entry that dropped it is committed, so a restart drops it again. Only a transfer of the old
// snapshot fails. A file that was fetched for a newer snapshot has not been dropped, and stays.
static bool s_is_sacrificed (const raft_files_t *self, const raft_file_t *file)
{
    const disk_reserve_t *reserve = self->options.reserve;
    const bool is_full = self->is_full || (reserve && disk_reserve_is_short (reserve));
    return file->written > 0 && (is_full || dt_planted (DT_PLANTED_TOPIC_REMOVED_EARLY));
}

static void s_tidy_dropped (raft_files_t *self, raft_file_t *file, s_round_t *round)
{
    // An idle group takes no further snapshot, so a file that none names cannot wait for one. Without
    // a leader it stays: a transfer may continue, or the node may have lost the snapshot that names it.
    const bool is_unnamed = file->named_first == 0 && file->named_last > 0;
    const bool has_expired =
        is_unnamed && self->has_leader && fiber_now_ns () >= self->unnamed_until_ns;
    const bool is_named = file->named_last > 0 && file->named_last >= self->base && !has_expired;
    round->has_unnamed |= is_unnamed;
    if ((is_named || s_is_pinned (self, file, fiber_now_ns ())) && !s_is_sacrificed (self, file)) {
        round->held_bytes += is_named ? (uint64_t) file->written * TOPIC_BLOCK_BYTES + 1 : 0;
        round->has_work = true;
        return;
    }
    if (!raft_file_is_idle (file) || file->needed > 0) {
        round->has_work = true;
        return;
    }
    raft_files_report_gone (self, file);
    const uint64_t named_last = file->named_last;
    if (file->is_on_disk) {
        raft_files_unlink (self, file);
    }
    if (!file->is_live && !file->is_on_disk && file->named_last == named_last &&
        raft_file_is_idle (file)) {
        raft_file_forget (&self->table, file);
    }
    round->has_work = true; // The free space has changed.
}

static s_round_t s_tidy_files (raft_files_t *self)
{
    s_round_t round = {0};
    topic_file_id_t cursor = {0};
    size_t visited = 0;
    for (raft_file_t *file; !self->ended_rc && (file = raft_file_next (&self->table, &cursor));) {
        if (file->ahead.wanted_ns && fiber_now_ns () - file->ahead.wanted_ns >= QUIET_NS) {
            raft_file_set_ahead (&self->table, file, (raft_read_ahead_t){0});
        }
        round.has_work |= file->ahead.count > 0;
        if (!file->is_live) {
            s_tidy_dropped (self, file, &round);
        } else if (file->memory.bytes > 0) {
            round.has_work = true;
            if (fiber_now_ns () - file->used_ns >= QUIET_NS) {
                raft_file_evict (&self->table, file, 0);
                raft_files_write (self, file);
            }
        }
        if (++visited % FILES_PER_SLICE == 0) {
            fiber_yield ();
        }
    }
    return round;
}

static void s_watch_space (raft_files_t *self)
{
    const bool is_low = raft_files_lack_space (self) || self->is_full;
    if (is_low != self->is_low) {
        dt_log (self->options.env, is_low ? DT_LOG_WARN : DT_LOG_INFO,
                actor_name (self->options.actor),
                is_low ? "the disk of %s is nearly full, so publishes need a quorum without this "
                         "node; trim or remove a topic, or add disk space"
                       : "the disk of %s has space for messages again",
                self->directory);
    }
    self->is_low = is_low;
    if (is_low) {
        raft_files_announce_low (self);
    }
}

static void s_watch_leader (raft_files_t *self)
{
    (void) raft_files_others (self);
    if (!self->has_leader) {
        raft_files_keep_unnamed (self);
    }
}

static void s_run (void *argument)
{
    raft_files_t *self = argument;
    uint64_t base = self->base;
    int64_t held_since_ns = fiber_now_ns ();
    while (self->is_tidy_due && !self->ended_rc) {
        self->is_tidy_due = false;
        self->unchecked_blocks = 0;
        s_watch_space (self);
        const s_round_t round = s_tidy_files (self);
        if (round.has_unnamed) {
            s_watch_leader (self);
        }
        const int64_t now_ns = fiber_now_ns ();
        const bool is_worth_it =
            round.held_bytes > self->base_bytes || self->is_low || self->is_base_incomplete;
        if ((round.held_bytes == 0 && !self->is_base_incomplete) || base != self->base) {
            base = self->base;
            held_since_ns = now_ns;
        } else if (now_ns - held_since_ns >= (is_worth_it ? SNAPSHOT_SOON_NS : SNAPSHOT_LATE_NS)) {
            held_since_ns = now_ns;
            raft_files_tell_group (self, FILES_WANT_SNAPSHOT, sizeof (actor_message_t));
        }
        if (self->is_full) {
            self->is_full = false;
            raft_files_write_all (self);
        }
        raft_files_relieve (self);
        self->is_tidy_due |= round.has_work || self->is_low || self->is_base_incomplete;
        if (!self->ended_rc) {
            (void) fiber_condition_wait (self->alarm,
                                         now_ns + (self->is_low ? LOW_ROUND_NS : ROUND_NS));
        }
    }
    raft_files_end_task (self, FILES_TIDY);
}

void raft_files_tidy (raft_files_t *self, bool at_once)
{
    self->is_tidy_due = true;
    if (self->fibers[FILES_TIDY] == 0 && !self->ended_rc) {
        raft_files_start_task (self, FILES_TIDY, s_run, self);
    } else if (at_once) {
        fiber_condition_signal_all (self->alarm);
    }
}
