// The log is made up first, all of it; replica 0 then leads through it, entry by entry, and what it
// answers is noted for those that replay.

#include "raft/machine/dt_machine_check.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft/machine/dt_machine_scratch.h"
#include "raft/machine/dt_machine_world.h"
#include "raft/machine/raft_machine_lack.h"

enum {
    REPLICAS = 3, // 0 leads, 1 is restarted, 2 has snapshots read and is asked more
    LEADER = 0,
    RESTARTED = 1,
    BUSY = 2,
    ENTRIES_DEFAULT = 1000,
    ENTRIES_MAX = 1000000,
    IDLE_MAX = 100000,
    REPLAY_MAX = 500,             // entries replayed without a snapshot, at most
    PIECE_BYTES_MAX = 200,        // of a snapshot, where pieces are small
    FILE_PIECE_BYTES_MAX = 20000, // The same for a machine on disk.
    TOKEN_BYTES_MAX = 10000,
    QUESTIONS = 20, // Steps that are drawn after a restart, to ask their queries again.
};

// A request, and what it came to.
typedef struct {
    dt_entry_t entry; // of a query, payload and operation only
    uint8_t *payload; // owned
    bool query;       //
    int number;       // answered
    uint64_t reply;   // hash of the answer's bytes
    uint64_t digest;  //
} s_step_t;

// The files of a replica on disk.
typedef struct {
    char *directory;    // Owned; or NULL.
    bool is_open;       // The machine's `close` is due.
    dt_buffer_t *token; // Owned: that of the last commit.
    uint32_t steps;     // How many steps that commit has.
} s_files_t;

typedef struct {
    const dt_machine_check_t *options;
    uint64_t chance;
    s_step_t *steps; // owned
    uint32_t count;  //
    uint32_t at;     // the step being taken
    dt_machine_t *replicas[REPLICAS];
    dt_buffer_t *replies[REPLICAS];
    dt_machine_disk_t disk; // Its size is 0 unless the machine is on disk.
    s_files_t files[REPLICAS];
    dt_buffer_t *snapshot;          // the last one that was read to its end
    uint32_t snapshot_at;           // steps it contains; 0: there is none
    dt_machine_snapshot_t *reading; // of BUSY; NULL: none
    dt_buffer_t *read;              // of it so far
    dt_buffer_t *expected;          // the same snapshot, of LEADER, read at once
    uint32_t idle;                  // steps of a snapshot in a row that added nothing
    uint32_t reading_at;            //
    const char *what;               // the machine is being asked for
    char *error;
    size_t error_bytes;
    bool failed;
    bool has_copied_damage; // A snapshot of damaged files has succeeded.
} s_check_t;

static uint64_t s_random (s_check_t *self, uint64_t below)
{
    return machine_world_random (&self->chance) % below;
}

// The first difference is the one that counts.
static void s_fail (s_check_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

static void s_fail (s_check_t *self, const char *format, ...)
{
    if (self->failed) {
        return;
    }
    self->failed = true;
    if (self->error_bytes == 0) {
        return;
    }
    const s_step_t *step = &self->steps[self->at];
    char text[300];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (text, sizeof text, format, arguments);
    va_end (arguments);
    const char *asked = machine_world_asked ();
    snprintf (self->error, self->error_bytes, "seed %llu, step %u (%s %u, %u bytes): %s%s%s%s%s",
              (unsigned long long) self->options->seed, self->at,
              step->query                            ? "query"
              : step->entry.type == DT_ENTRY_COMMAND ? "command"
                                                     : "clock, operation",
              step->entry.operation, step->entry.payload_bytes, text,
              self->has_copied_damage ? "; a snapshot has copied a damaged file without an error"
                                      : "",
              asked ? "; the state machine called " : "", asked ? asked : "", asked ? " ()" : "");
}

// --- one call of a machine -----------------------------------------------------------------------

static void s_enter (s_check_t *self, unsigned replica)
{
    machine_world_enter (replica, machine_world_random (&self->chance));
}

static dt_machine_t *s_create (s_check_t *self, unsigned replica)
{
    s_enter (self, replica);
    self->disk.size = sizeof self->disk;
    dt_machine_t *machine =
        dt_machine_create (self->options->create, self->options->argument, 1, &self->disk);
    machine_world_leave ();
    return machine;
}

// Give a step to a machine, whose answer is appended to `reply`. The payload lies where nobody
// expects it, and is gone afterwards.
static int s_give (s_check_t *self, unsigned replica, dt_machine_t *machine, const s_step_t *step,
                   dt_buffer_t *reply)
{
    size_t bytes = step->entry.payload_bytes;
    uint8_t *place = malloc (bytes + 1);
    if (bytes > 0) {
        memcpy (place + 1, step->payload, bytes);
    }
    dt_entry_t entry = step->entry;
    entry.payload = place + 1;
    s_enter (self, replica);
    int number = step->query
                     ? machine->ops->query (machine, entry.operation, entry.payload, bytes, reply)
                     : machine->ops->apply (machine, &entry, reply);
    machine_world_leave ();
    memset (place, (int) (0xa1 + replica), bytes + 1);
    free (place);
    return number;
}

static uint64_t s_digest (s_check_t *self, unsigned replica, const dt_machine_t *machine)
{
    s_enter (self, replica);
    uint64_t digest = machine->ops->digest ? machine->ops->digest (machine) : 0;
    machine_world_leave ();
    return digest;
}

static uint64_t s_due_ms (s_check_t *self, unsigned replica, const dt_machine_t *machine)
{
    s_enter (self, replica);
    uint64_t due_ms = machine->ops->due_ms ? machine->ops->due_ms (machine) : UINT64_MAX;
    machine_world_leave ();
    return due_ms;
}

static uint64_t s_hash (const dt_buffer_t *buffer)
{
    size_t bytes;
    const uint8_t *data = dt_buffer_bytes (buffer, &bytes);
    return dt_digest (bytes ? (const void *) data : "", bytes, 0);
}

// Compare runs of bytes; true: equal.
static bool s_compare (s_check_t *self, const char *what, const dt_buffer_t *left,
                       const dt_buffer_t *right)
{
    size_t left_bytes, right_bytes, at = 0;
    const uint8_t *a = dt_buffer_bytes (left, &left_bytes);
    const uint8_t *b = dt_buffer_bytes (right, &right_bytes);
    while (at < left_bytes && at < right_bytes && a[at] == b[at]) {
        at++;
    }
    if (at < left_bytes || at < right_bytes) {
        s_fail (self, "%s differ starting at byte %zu (their sizes are %zu and %zu bytes)", what,
                at, left_bytes, right_bytes);
        return false;
    }
    return true;
}

// --- machines on disk ----------------------------------------------------------------------------

static void s_expect_success (s_check_t *self, const char *function, int rc)
{
    const char *why = dt_machine_failure ();
    if (rc != 0 || why) {
        s_fail (self, "%s has failed: %s", function, why ? why : "it has given no reason");
    }
}

static void s_close (s_check_t *self, unsigned replica)
{
    if (self->files[replica].is_open) {
        self->files[replica].is_open = false;
        s_enter (self, replica);
        self->disk.close (self->replicas[replica]);
        machine_world_leave ();
    }
}

// This takes the directory over. It is NULL if it could not be made.
static void s_open (s_check_t *self, unsigned replica, char *directory)
{
    s_files_t *files = &self->files[replica];
    if (!directory) {
        s_fail (self, "cannot prepare a directory below TMPDIR: %s", strerror (errno));
        return;
    }
    if (directory != files->directory) {
        machine_scratch_destroy (&files->directory);
        files->directory = directory;
    }
    dt_buffer_t *token = dt_buffer_new ();
    files->is_open = true;
    s_enter (self, replica);
    const int rc = self->disk.open (self->replicas[replica], directory, token);
    machine_world_leave ();
    machine_world_forget (); // Databases look at their host when they open their files.
    s_expect_success (self, "open", rc);
    s_compare (self, "the token of the last commit and the one from `open`", files->token, token);
    dt_buffer_destroy (&token);
}

static void s_open_empty (s_check_t *self, unsigned replica)
{
    if (self->disk.size > 0 && !self->failed) {
        s_close (self, replica);
        dt_buffer_empty (self->files[replica].token);
        self->files[replica].steps = 0;
        s_open (self, replica, machine_scratch_new ());
    }
}

static void s_commit (s_check_t *self, unsigned replica, uint32_t steps)
{
    s_files_t *files = &self->files[replica];
    if (self->disk.size == 0 || self->failed) {
        return;
    }
    dt_buffer_empty (files->token);
    for (uint64_t left = 1 + s_random (self, TOKEN_BYTES_MAX); left > 0; left--) {
        dt_buffer_write (files->token, &(uint8_t){(uint8_t) s_random (self, 256)}, 1);
    }
    files->steps = steps;
    size_t bytes;
    const uint8_t *token = dt_buffer_bytes (files->token, &bytes);
    s_enter (self, replica);
    const int rc = self->disk.commit (self->replicas[replica], token, bytes);
    machine_world_leave ();
    s_expect_success (self, "commit", rc);
}

static size_t s_piece_bytes_max (const s_check_t *self)
{
    return self->disk.size > 0 ? FILE_PIECE_BYTES_MAX : PIECE_BYTES_MAX;
}

// --- the log -------------------------------------------------------------------------------------

static void s_make_step (s_check_t *self, s_step_t *step, const s_step_t *before)
{
    dt_buffer_t *payload = dt_buffer_new ();
    uint16_t operation = 0;
    step->query = !self->options->make (self->options->argument,
                                        machine_world_random (&self->chance), &operation, payload);
    size_t bytes;
    const uint8_t *data = dt_buffer_bytes (payload, &bytes);
    step->payload = malloc (bytes + 1);
    if (bytes > 0) {
        memcpy (step->payload, data, bytes);
    }
    dt_buffer_destroy (&payload);
    // Sessions, for machines that keep them: their ids are indexes of early entries.
    bool in_session = self->at > 16 && s_random (self, 2) == 0;
    uint64_t seq = in_session ? s_random (self, 30) : 0;
    uint64_t passed_ms = s_random (self, 20) == 0 ? s_random (self, 100000) : s_random (self, 20);
    step->entry = (dt_entry_t){
        .index = (before ? before->entry.index : 0) + 1 + (s_random (self, 4) == 0),
        .term = 1 + self->at / 100,
        .cluster_time_ms = (before ? before->entry.cluster_time_ms : 1000) + passed_ms,
        .wall_ms = 1700000000000 + s_random (self, 1000000000),
        .principal = s_random (self, 5),
        .session_id = in_session ? self->steps[s_random (self, 16)].entry.index : 0,
        .session_seq = seq,
        .session_ack = seq / 2,
        .payload_bytes = (uint32_t) bytes,
        .operation = operation,
        .type = DT_ENTRY_COMMAND,
    };
}

static void s_make_log (s_check_t *self)
{
    self->steps = calloc (self->count, sizeof *self->steps);
    for (self->at = 0; self->at < self->count; self->at++) {
        s_make_step (self, &self->steps[self->at], self->at ? &self->steps[self->at - 1] : NULL);
    }
}

// If something ends by itself before the step, the step becomes the clock entry that ends it.
static void s_make_clock (s_check_t *self, s_step_t *step)
{
    if (s_due_ms (self, LEADER, self->replicas[LEADER]) <= step->entry.cluster_time_ms) {
        step->query = false;
        step->entry.type = DT_ENTRY_CLOCK;
        step->entry.operation = 0;
        step->entry.payload_bytes = 0;
    }
}

// --- what the replicas go through ----------------------------------------------------------------

static void s_take_step (s_check_t *self)
{
    s_step_t *step = &self->steps[self->at];
    uint64_t due_ms = 0;
    for (unsigned i = 0; i < REPLICAS && !self->failed; i++) {
        dt_buffer_empty (self->replies[i]);
        int number = s_give (self, i, self->replicas[i], step, self->replies[i]);
        uint64_t digest = s_digest (self, i, self->replicas[i]);
        uint64_t due = s_due_ms (self, i, self->replicas[i]);
        if (i == LEADER) {
            step->number = number;
            step->digest = digest;
            step->reply = s_hash (self->replies[LEADER]);
            due_ms = due;
            if (number == DT_MACHINE_STOP) {
                s_fail (self, "the state machine returned DT_MACHINE_STOP");
            }
        } else if (number != step->number) {
            s_fail (self, "the replicas returned different results, %d and %d", step->number,
                    number);
        } else if (s_compare (self, "replies", self->replies[LEADER], self->replies[i])) {
            if (digest != step->digest) {
                s_fail (self, "digests differ");
            } else if (due != due_ms) {
                s_fail (self, "due_ms differs");
            }
        }
    }
}

// Questions to one replica only: they must change nothing.
static void s_ask_more (s_check_t *self)
{
    const s_step_t *step = &self->steps[s_random (self, self->count)];
    if (step->query) {
        dt_buffer_empty (self->replies[BUSY]);
        s_give (self, BUSY, self->replicas[BUSY], step, self->replies[BUSY]);
    }
}

static void s_read_snapshot (s_check_t *self, unsigned replica, dt_machine_snapshot_t *snapshot,
                             size_t bytes_max, dt_buffer_t *out, bool *done)
{
    size_t before, after;
    dt_buffer_bytes (out, &before);
    s_enter (self, replica);
    self->replicas[replica]->ops->snapshot_next (snapshot, bytes_max, out, done);
    machine_world_leave ();
    s_expect_success (self, "snapshot_next", 0);
    dt_buffer_bytes (out, &after);
    self->idle = after == before ? self->idle + 1 : 0;
    if (self->idle > IDLE_MAX) {
        s_fail (self, "snapshot_next returned no data but did not report that it is done");
    }
}

static dt_machine_snapshot_t *s_begin_snapshot (s_check_t *self, unsigned replica)
{
    s_enter (self, replica);
    dt_machine_snapshot_t *snapshot =
        self->replicas[replica]->ops->snapshot_begin (self->replicas[replica]);
    machine_world_leave ();
    s_expect_success (self, "snapshot_begin", 0);
    return snapshot;
}

static void s_end_snapshot (s_check_t *self, unsigned replica, dt_machine_snapshot_t **snapshot)
{
    s_enter (self, replica);
    self->replicas[replica]->ops->snapshot_end (snapshot);
    machine_world_leave ();
}

static void s_read_at_once (s_check_t *self, unsigned replica, dt_buffer_t *out)
{
    dt_machine_snapshot_t *snapshot = s_begin_snapshot (self, replica);
    for (bool done = false; !done && !self->failed;) {
        s_read_snapshot (self, replica, snapshot, 65536, out, &done);
    }
    s_end_snapshot (self, replica, &snapshot);
}

// One replica's snapshot is read at once, the other's in pieces while the log goes on.
static void s_begin_snapshots (s_check_t *self)
{
    dt_buffer_empty (self->expected);
    dt_buffer_empty (self->read);
    self->reading_at = self->at + 1;
    (void) dt_machine_failure ();
    if (self->disk.size > 0) {
        s_commit (self, BUSY, self->reading_at);
        self->reading = self->failed ? NULL : s_begin_snapshot (self, BUSY);
        return;
    }
    s_read_at_once (self, LEADER, self->expected);
    self->reading = s_begin_snapshot (self, BUSY);
}

static void s_go_on_snapshot (s_check_t *self)
{
    bool done = false;
    s_read_snapshot (self, BUSY, self->reading, 1 + s_random (self, s_piece_bytes_max (self)),
                     self->read, &done);
    if (!done) {
        return;
    }
    s_end_snapshot (self, BUSY, &self->reading);
    if (self->disk.size > 0 ||
        s_compare (self,
                   "two snapshots of the same state (the second was read in pieces while further "
                   "entries were being applied)",
                   self->expected, self->read)) {
        dt_buffer_t *old = self->snapshot;
        self->snapshot = self->read;
        self->read = old;
        self->snapshot_at = self->reading_at;
    }
}

// A restore that `is_cut` ends somewhere before restore_finish.
static void s_restore (s_check_t *self, dt_machine_t *machine, bool is_cut)
{
    s_open_empty (self, RESTARTED);
    if (self->failed) {
        return;
    }
    size_t bytes;
    const uint8_t *data = dt_buffer_bytes (self->snapshot, &bytes);
    bytes = is_cut ? s_random (self, bytes + 1) : bytes;
    int rc = machine->ops->restore_begin (machine);
    while (rc == 0 && bytes > 0) {
        size_t piece = 1 + s_random (self, 2 * s_piece_bytes_max (self));
        piece = piece < bytes ? piece : bytes;
        uint8_t *copy = malloc (piece);
        memcpy (copy, data, piece);
        s_enter (self, RESTARTED);
        rc = machine->ops->restore_feed (machine, copy, piece);
        machine_world_leave ();
        free (copy);
        data += piece;
        bytes -= piece;
    }
    s_enter (self, RESTARTED);
    rc = rc == 0 && !is_cut ? machine->ops->restore_finish (machine) : rc;
    machine_world_leave ();
    if (rc != 0) {
        s_fail (self, "the state machine rejected its own snapshot with error %d", rc);
    }
}

// A digest that is stored with the data can be right although the data is not.
static void s_ask_again (s_check_t *self, const char *after)
{
    char what[128];
    snprintf (what, sizeof what, "after a restart %s, the replies to a query", after);
    for (int i = 0; i < QUESTIONS && !self->failed; i++) {
        const s_step_t *step = &self->steps[s_random (self, self->count)];
        for (unsigned replica = LEADER; step->query && replica <= RESTARTED; replica++) {
            dt_buffer_empty (self->replies[replica]);
            s_give (self, replica, self->replicas[replica], step, self->replies[replica]);
        }
        if (step->query) {
            s_compare (self, what, self->replies[LEADER], self->replies[RESTARTED]);
        }
    }
}

// Entries from `from` on once more, up to the last one taken; what they came to is known. Nobody
// asks the old questions again.
static void s_replay (s_check_t *self, uint32_t from, const char *after)
{
    dt_machine_t *machine = self->replicas[RESTARTED];
    for (uint32_t i = from; i <= self->at && !self->failed; i++) {
        const s_step_t *step = &self->steps[i];
        if (step->query) {
            continue;
        }
        dt_buffer_empty (self->replies[RESTARTED]);
        int number = s_give (self, RESTARTED, machine, step, self->replies[RESTARTED]);
        if (number != step->number || s_hash (self->replies[RESTARTED]) != step->reply ||
            s_digest (self, RESTARTED, machine) != step->digest) {
            s_fail (self, "after a restart %s, step %u gives a different reply or digest", after,
                    i);
        }
    }
    if (self->disk.size > 0) {
        s_ask_again (self, after);
    }
}

static void s_renew (s_check_t *self)
{
    dt_machine_t *old = self->replicas[RESTARTED];
    s_close (self, RESTARTED);
    old->ops->destroy (old);
    self->replicas[RESTARTED] = s_create (self, RESTARTED);
}

// A machine on disk is closed or killed, and a new one goes on from its last commit.
static void s_resume (s_check_t *self)
{
    const s_files_t *files = &self->files[RESTARTED];
    const bool is_killed = s_random (self, 2) == 0;
    char *directory = is_killed ? machine_scratch_copy (files->directory) : files->directory;
    s_renew (self);
    s_open (self, RESTARTED, directory);
    char after[80];
    snprintf (after, sizeof after, "from the files of a %s machine's commit before step %u",
              is_killed ? "killed" : "closed", files->steps);
    if (!self->failed && s_digest (self, RESTARTED, self->replicas[RESTARTED]) !=
                             self->steps[files->steps - 1].digest) {
        s_fail (self, "after a restart %s, the digest differs from that of the commit", after);
    }
    s_replay (self, files->steps, after);
}

// A killed machine finds a file damaged. It may fail, but a snapshot that succeeds must be right.
static void s_damage (s_check_t *self)
{
    const uint32_t steps = self->files[RESTARTED].steps;
    char *directory = machine_scratch_copy (self->files[RESTARTED].directory);
    if (directory) {
        machine_scratch_damage (directory, machine_world_random (&self->chance));
    }
    s_renew (self);
    s_open (self, RESTARTED, directory);
    s_commit (self, RESTARTED, steps);
    dt_buffer_empty (self->expected);
    if (!self->failed) {
        s_read_at_once (self, RESTARTED, self->expected);
    }
    if (!self->failed) {
        dt_buffer_t *old = self->snapshot;
        self->snapshot = self->expected;
        self->expected = old;
        self->snapshot_at = steps;
        self->has_copied_damage = true;
    } else if (self->error_bytes > 0) {
        self->error[0] = '\0';
    }
    self->failed = false;
    s_renew (self);
    s_restore (self, self->replicas[RESTARTED], false);
    s_commit (self, RESTARTED, self->snapshot_at);
    s_replay (self, self->snapshot_at, "with a damaged file");
}

// A new machine, or the old one thrown back to the snapshot, as a node that has fallen behind does.
static void s_restart (s_check_t *self)
{
    bool anew = self->snapshot_at == 0 || s_random (self, 2) == 0;
    bool whole = self->snapshot_at == 0 || (self->at < REPLAY_MAX && s_random (self, 4) == 0);
    if (whole && self->at >= REPLAY_MAX) {
        return;
    }
    if (anew || whole) {
        s_renew (self);
        s_open_empty (self, RESTARTED);
    }
    if (!whole && self->disk.size > 0 && s_random (self, 4) == 0) {
        s_restore (self, self->replicas[RESTARTED], true);
    }
    if (!whole) {
        s_restore (self, self->replicas[RESTARTED], false);
        s_commit (self, RESTARTED, self->snapshot_at);
    }
    char after[60] = "without a snapshot";
    if (!whole) {
        snprintf (after, sizeof after, "from the snapshot before step %u", self->snapshot_at);
    }
    s_replay (self, whole ? 0 : self->snapshot_at, after);
}

static void s_run (s_check_t *self)
{
    self->at = 0;
    (void) dt_machine_failure ();
    for (unsigned i = 0; i < REPLICAS; i++) {
        s_open_empty (self, i);
    }
    for (self->at = 0; self->at < self->count && !self->failed; self->at++) {
        machine_world_forget ();
        s_make_clock (self, &self->steps[self->at]);
        s_take_step (self);
        if (!self->failed && s_random (self, 4) == 0) {
            s_ask_more (self);
        }
        if (!self->failed && self->reading) {
            s_go_on_snapshot (self);
        } else if (!self->failed && s_random (self, 10) == 0) {
            s_begin_snapshots (self);
        }
        if (!self->failed && s_random (self, 30) == 0) {
            s_restart (self);
        }
        if (self->disk.size > 0 && s_random (self, 4) == 0) {
            s_commit (self, (unsigned) s_random (self, REPLICAS), self->at + 1);
        }
        if (!self->failed && self->files[RESTARTED].steps > 0 && s_random (self, 20) == 0) {
            s_resume (self);
        }
        if (!self->failed && self->files[RESTARTED].steps > 0 && self->snapshot_at > 0 &&
            s_random (self, 20) == 0) {
            s_damage (self);
        }
    }
}

int dt_machine_check (const dt_machine_check_t *check, char *error, size_t error_bytes)
{
    if (!check || !check->create || !check->make) {
        snprintf (error, error ? error_bytes : 0, "the check needs `create` and `make`");
        return 1;
    }
    uint32_t count = check->entries ? check->entries : ENTRIES_DEFAULT;
    s_check_t self = {
        .options = check,
        .chance = check->seed,
        .count = count < ENTRIES_MAX ? count : ENTRIES_MAX,
        .error = error,
        .error_bytes = error_bytes,
        .snapshot = dt_buffer_new (),
        .read = dt_buffer_new (),
        .expected = dt_buffer_new (),
    };
    s_make_log (&self);
    for (unsigned i = 0; i < REPLICAS; i++) {
        self.replies[i] = dt_buffer_new ();
        self.files[i].token = dt_buffer_new ();
        self.replicas[i] = s_create (&self, i);
    }
    const char *lack = raft_machine_lack (self.replicas[0], &self.disk);
    if (lack) {
        snprintf (error, error ? error_bytes : 0, "a node would refuse the machine: %s", lack);
        self.failed = true;
    } else {
        s_run (&self);
    }
    if (self.reading) {
        s_end_snapshot (&self, BUSY, &self.reading);
    }
    for (unsigned i = 0; i < REPLICAS; i++) {
        s_close (&self, i);
        machine_scratch_destroy (&self.files[i].directory);
        dt_buffer_destroy (&self.files[i].token);
        if (raft_machine_can_destroy (self.replicas[i])) {
            self.replicas[i]->ops->destroy (self.replicas[i]);
        }
        dt_buffer_destroy (&self.replies[i]);
    }
    for (uint32_t i = 0; i < self.count; i++) {
        free (self.steps[i].payload);
    }
    free (self.steps);
    dt_buffer_destroy (&self.snapshot);
    dt_buffer_destroy (&self.read);
    dt_buffer_destroy (&self.expected);
    return self.failed ? 1 : 0;
}
