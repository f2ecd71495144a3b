// raft_snapshot_past - the snapshots that stay as bases for replays of the past (docs/design/history.md).
//
// This actor offers the log writer a list of bases, which is bounded by age and by number. The log writer
// chooses the oldest one that it can afford to keep the log for, and the older ones are then removed.
// The empty state counts as a base with the index 0.
//
// A replaced value is in the log and the snapshots before the next base. Those go once that base is too old.

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "raft/snapshot/raft_snapshot_internal.h"
#include "transport/protocol/protocol_stamp.h"

enum {
    LISTED_MAX = 64,
    BUDGET_PART = 4, // Bases take at most this part of the budget, unless there are only two.
};

// --- choosing ------------------------------------------------------------------------------------

static void s_remove (raft_base_t *bases, uint32_t *count, uint32_t at)
{
    memmove (bases + at, bases + at + 1, (--*count - at) * sizeof *bases);
}

static void s_drop_oldest (raft_past_t *past)
{
    past->has_unneeded |= past->bases[0].log.bytes > 0;
    s_remove (past->bases, &past->count, 0);
}

// A node that is being sent a snapshot needs the log after it, so a base lasts at least for one period.
static uint64_t s_lifetime_ms (const raft_snapshots_t *self)
{
    const raft_past_gauge_t *gauge = self->options.past;
    return MAX (gauge->budget->age_ms, atomic_load (&gauge->period_ms));
}

// When the next base becomes too old. If all are, when the earlier values in the last one are; or 0.
static uint64_t s_expiry_ms (const raft_snapshots_t *self)
{
    const raft_past_t *past = &self->past;
    const uint32_t next = past->bases[0].log.index <= past->expired;
    return next < past->count ? past->bases[next].created_ms + s_lifetime_ms (self)
                              : atomic_load (&self->options.past->stale_ms);
}

// Fill `bases` with the usable ones, oldest first. Those that would be kept anyway cost nothing.
static uint32_t s_list (raft_snapshots_t *self, raft_base_t bases[static LISTED_MAX + 1])
{
    snapshot_info_t *names = dt_malloc (LISTED_MAX * sizeof *names);
    const int listed = snapshot_store_list (self->store, names, LISTED_MAX);
    uint32_t count = self->past.floor == 0;
    const unsigned keep = raft_snapshots_lack_room (self) ? 1 : self->options.keep;
    raft_past_gauge_t *gauge = self->options.past;
    bases[0] = (raft_base_t){0};
    for (int i = listed < LISTED_MAX ? listed : LISTED_MAX; i-- > 0;) {
        snapshot_info_t info = names[i];
        snapshot_reader_t *reader = NULL;
        if (info.index >= self->past.floor && info.index <= self->base &&
            snapshot_reader_open (self->store, info.index, info.term, &reader, &info) == 0) {
            const uint64_t bytes = (unsigned) i < keep ? 0 : info.file_bytes;
            bases[count++] = (raft_base_t){{info.index, info.term, bytes}, info.created_ms};
            atomic_store (&gauge->period_ms, raft_past_period_ms (gauge->budget, info.file_bytes));
        }
        snapshot_reader_close (&reader);
    }
    free (names);
    return count;
}

// The position of the base whose loss leaves the shortest gap; or 0 if there are few enough. A long time
// without a base is the last resort, because the values of that time can only go together.
static uint32_t s_find_surplus (const raft_snapshots_t *self, const raft_base_t *bases,
                                uint32_t count, uint64_t bytes_max)
{
    uint32_t found = 0, costly = bases[0].log.bytes > 0;
    uint64_t bytes = bases[0].log.bytes, shortest = UINT64_MAX;
    for (uint32_t i = 1; i + 1 < count && bases[i].log.bytes > 0; i++) {
        const uint64_t since_ms = bases[i - (bases[i - 1].log.index > 0)].created_ms;
        const bool is_long = bases[i + 1].created_ms > since_ms + s_lifetime_ms (self) / 2;
        const uint64_t gap =
            bases[i + 1].log.index - bases[i - 1].log.index + (is_long ? UINT64_MAX / 2 : 0);
        found = gap <= shortest ? i : found;
        shortest = gap <= shortest ? gap : shortest;
        bytes += bases[i].log.bytes;
        costly++;
    }
    return count > LOG_BASES_MAX || (costly > 2 && bytes > bytes_max) ? found : 0;
}

static uint64_t s_bases_bytes (const raft_past_t *past)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < past->count; i++) {
        bytes += past->bases[i].log.bytes;
    }
    return bytes;
}

static uint64_t s_bytes_limit (const raft_snapshots_t *self, uint64_t wanted)
{
    const uint64_t on_disk = raft_snapshots_lack_room (self) ? self->options.past->budget->bytes_min
                             : self->past.disk_bytes_max     ? self->past.disk_bytes_max
                                                             : UINT64_MAX;
    return MIN (wanted, on_disk);
}

// Snapshots that are over the limit by themselves go at once, because the next one may need their space.
static void s_drop_unwanted (raft_snapshots_t *self, uint64_t bytes_limit)
{
    raft_past_t *past = &self->past;
    const uint64_t now_ms = (uint64_t) self->env->wall_ms (self->env);
    while (past->count > 1 &&
           (past->bases[0].log.index < past->floor || s_bases_bytes (past) > bytes_limit ||
            past->bases[1].created_ms + s_lifetime_ms (self) <= now_ms)) {
        s_drop_oldest (past);
    }
}

static void s_offer (raft_snapshots_t *self, uint64_t bytes_limit)
{
    raft_past_t *past = &self->past;
    bytes_limit = s_bytes_limit (self, bytes_limit);
    s_drop_unwanted (self, bytes_limit);
    if (past->count == 0) {
        return;
    }
    log_writer_retain_t *retain = log_writer_message_new (LOG_WRITER_RETAIN);
    retain->reply_to = self->actor;
    retain->bytes_limit = bytes_limit;
    retain->expired = past->expired;
    for (; retain->count < past->count; retain->count++) {
        retain->bases[retain->count] = past->bases[retain->count].log;
    }
    actor_answer (self->actor, self->options.log_writer, &retain->message);
}

void raft_snapshot_past_review (raft_snapshots_t *self)
{
    if (!self->options.past || self->base == 0) {
        return;
    }
    const uint64_t bytes_max = s_bytes_limit (self, raft_past_bytes_max (self->options.past));
    raft_base_t *bases = dt_malloc ((LISTED_MAX + 1) * sizeof *bases);
    uint32_t count = s_list (self, bases);
    for (uint32_t at;
         count > 0 && (at = s_find_surplus (self, bases, count, bytes_max / BUDGET_PART));) {
        s_remove (bases, &count, at);
    }
    const uint32_t first = count > LOG_BASES_MAX ? count - LOG_BASES_MAX : 0;
    self->past.count = count - first;
    memcpy (self->past.bases, bases + first, self->past.count * sizeof *bases);
    free (bases);
    s_offer (self, bytes_max);
}

// --- trimming ------------------------------------------------------------------------------------

static void s_free_message (actor_message_t *message)
{
    free (message);
}

// The snapshot can fail, so the next period looks again.
static void s_renew (raft_snapshots_t *self)
{
    raft_past_gauge_t *gauge = self->options.past;
    actor_answer (self->actor, self->options.log_writer, log_writer_message_new (LOG_WRITER_SEAL));
    if (atomic_load (&gauge->applied) > self->base) {
        atomic_store (&gauge->written_ms, (uint64_t) self->env->wall_ms (self->env));
        const actor_message_t want = {.type = FILES_WANT_SNAPSHOT, .free_fn = s_free_message};
        actor_answer (self->actor, self->group, dt_memdup (&want, sizeof want));
    }
}

// A backup that has yet to fetch an older snapshot comes first. The last base is replaced only when the others
// have gone, because the new file has a new time.
static void s_expire (raft_snapshots_t *self)
{
    raft_past_t *past = &self->past;
    const uint64_t oldest = past->bases[0].log.index, expiry_ms = s_expiry_ms (self);
    const uint64_t kept = fiber_now_ns () < self->kept.until_ns ? self->kept.index : UINT64_MAX;
    if (oldest == 0 || expiry_ms == 0 || expiry_ms > (uint64_t) self->env->wall_ms (self->env)) {
        return;
    }
    if (oldest > past->expired && kept >= oldest) {
        snapshot_erase_t *expire = raft_snapshots_message_new (SNAPSHOT_EXPIRE);
        expire->index = past->expired = oldest;
        raft_snapshot_disk_take (self->disk, &expire->message);
    } else if (oldest <= past->expired && past->count == 1 && kept > oldest) {
        snapshot_erase_t *stale = raft_snapshots_message_new (SNAPSHOT_STALE);
        stale->index = oldest;
        atomic_store (&self->options.past->stale_ms, 0);
        actor_answer (self->actor, self->group, &stale->message);
    }
}

// As on the node's own disk, the past leaves at least as much space free as it takes.
static void s_run_measure (void *argument)
{
    raft_snapshots_t *self = argument;
    vfs_t *vfs = self->options.vfs;
    uint64_t free_bytes;
    if (vfs->ops->free_bytes (vfs, self->directory, &free_bytes) == 0) {
        self->past.disk_bytes_max = (free_bytes + atomic_load (&self->options.past->bytes)) / 2 + 1;
        s_offer (self, raft_past_bytes_max (self->options.past));
    }
    self->past.is_measuring = false;
    raft_snapshots_fiber_ended (self);
}

void raft_snapshot_past_trim (raft_snapshots_t *self, const snapshot_trim_t *trim)
{
    if (trim->renews) {
        s_renew (self);
    }
    s_drop_unwanted (self, UINT64_MAX);
    s_expire (self);
    s_offer (self, trim->bytes_limit);
    if (self->is_elsewhere && !self->past.is_measuring) {
        self->past.is_measuring = true;
        raft_snapshots_fiber_start (self, "measure", s_run_measure, self);
    }
}

void raft_snapshot_past_end (raft_snapshots_t *self, uint64_t index)
{
    self->past.floor = index > self->past.floor ? index : self->past.floor;
}

// --- what the log writer has chosen --------------------------------------------------------------

static void s_run_prune (void *argument)
{
    raft_snapshots_see_error (argument, raft_snapshots_prune (argument));
    raft_snapshots_fiber_ended (argument);
}

// A snapshot is written after its entry, but by this node's clock instead of the leader's.
static uint64_t s_latest_ms (const raft_snapshots_t *self, const raft_base_t *base)
{
    return base->log.index == 0 ? UINT64_MAX
                                : base->created_ms + (self->peers ? PROTOCOL_SKEW_MS : 0);
}

// The time of a base is that of its own entry. If the log begins later, see raft_past_base_ms.
static void s_ask_time (raft_snapshots_t *self, uint64_t base, uint64_t index)
{
    log_writer_read_t *read = log_writer_message_new (LOG_WRITER_READ);
    read->first = read->last = index;
    read->cookie = base;
    read->is_optional = true;
    read->reply_to = self->actor;
    actor_answer (self->actor, self->options.log_writer, &read->message);
}

void raft_snapshot_past_on_read (raft_snapshots_t *self, const log_writer_read_done_t *done)
{
    const uint64_t wall_ms = done->batch ? done->batch->entries[0].wall_ms : 0;
    const raft_base_t *base = self->past.bases;
    if (done->cookie != atomic_load (&self->options.past->index) ||
        done->cookie != base->log.index) {
        return;
    }
    if (wall_ms == 0 && (done->batch || done->first == done->cookie)) {
        s_ask_time (self, done->cookie, done->first + 1);
    } else {
        const uint64_t latest_ms = s_latest_ms (self, base);
        atomic_store (&self->options.past->wall_ms, done->first == done->cookie
                                                        ? wall_ms
                                                        : raft_past_base_ms (latest_ms, wall_ms));
    }
}

void raft_snapshot_past_on_retained (raft_snapshots_t *self, const log_writer_retained_t *retained)
{
    raft_past_t *past = &self->past;
    raft_past_gauge_t *gauge = self->options.past;
    raft_snapshot_past_end (self, retained->index);
    while (past->count > 1 && past->bases[0].log.index < past->floor) {
        s_drop_oldest (past);
    }
    if (atomic_exchange (&gauge->index, retained->index) != retained->index) {
        atomic_store (&gauge->wall_ms, 0);
    }
    if (atomic_load (&gauge->wall_ms) == 0) {
        s_ask_time (self, retained->index, retained->index);
    }
    atomic_store (&gauge->expires_ms, s_expiry_ms (self));
    const uint64_t growth = retained->bytes - atomic_exchange (&gauge->bytes, retained->bytes);
    atomic_fetch_add (&gauge->budget->disk_bytes, self->is_elsewhere ? 0 : growth);
    if (past->has_unneeded) {
        past->has_unneeded = false;
        raft_snapshots_fiber_start (self, "prune", s_run_prune, self);
    }
}

// --- reading -------------------------------------------------------------------------------------

typedef struct {
    raft_snapshots_t *snapshots;
    machine_base_t *piece; // Owned.
} s_reading_t;

static int s_read (raft_snapshots_t *self, machine_base_t *piece)
{
    snapshot_reader_t *reader = NULL;
    snapshot_info_t info;
    const uint8_t *data;
    size_t bytes;
    int rc = snapshot_reader_open (self->store, piece->index, piece->term, &reader, &info);
    if (rc == 0 && piece->offset > info.total_bytes) {
        rc = DT_ERR_NOT_FOUND; // Another file has taken its name.
    }
    if (rc == 0) {
        snapshot_reader_seek (reader, piece->offset);
        rc = snapshot_reader_next (reader, &data, &bytes);
    }
    if (rc == 0) {
        dt_buffer_append (&piece->bytes, data, bytes);
        piece->total_bytes = info.total_bytes;
        piece->level = raft_snapshots_level (reader);
    }
    snapshot_reader_close (&reader);
    return rc;
}

static void s_run_read (void *argument)
{
    const s_reading_t reading = *(s_reading_t *) argument;
    raft_snapshots_t *self = reading.snapshots;
    free (argument);
    reading.piece->rc = reading.piece->index > 0 ? s_read (self, reading.piece) : 0;
    actor_answer (self->actor, self->machine, &reading.piece->message);
    raft_snapshots_fiber_ended (self);
}

static void s_choose (const raft_snapshots_t *self, machine_base_t *piece)
{
    const raft_past_t *past = &self->past;
    uint32_t at = past->count > 0 ? past->count - 1 : 0;
    while (at > 0 && (past->bases[at].created_ms > piece->start.wall_ms ||
                      past->bases[at].log.index > piece->start.index)) {
        at--;
    }
    piece->index = past->bases[at].log.index;
    piece->term = past->bases[at].log.term;
    const raft_past_gauge_t *gauge =
        self->options.past; // It may have seen an entry that has gone since.
    const uint64_t known_ms = piece->index > 0 && atomic_load (&gauge->index) == piece->index
                                  ? atomic_load (&gauge->wall_ms)
                                  : 0;
    piece->latest_ms = known_ms ? known_ms : s_latest_ms (self, &past->bases[at]);
    piece->is_oldest = at == 0;
}

void raft_snapshot_past_read (raft_snapshots_t *self, machine_base_t *piece)
{
    if (piece->offset == 0) {
        s_choose (self, piece);
    }
    const s_reading_t reading = {self, piece};
    raft_snapshots_fiber_start (self, "base", s_run_read, dt_memdup (&reading, sizeof reading));
}
