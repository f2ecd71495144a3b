// raft_files_scrub - finds damaged files and has them repaired.
//
// After a start, the last block of each file is checked, which finds files that are missing or cut
// short. Readers report the damage that they meet. A slow pass over all files finds the rest.

#include "base/dt_error.h"
#include "raft/topic/raft_files_internal.h"

#define FIRST_PASS_NS (600 * FILES_SECOND_NS)
#define PASS_NS       (86400 * FILES_SECOND_NS)
#define RETRY_NS      (5 * FILES_SECOND_NS)

// A node without other replicas can only see whether an operator has put the file back. That reads
// the whole file, so it takes only this part of the time.
enum { RETRY_PART = 20 };

static void s_log (const raft_files_t *self, const raft_file_t *file, dt_log_level_t level,
                   const char *what)
{
    char name[TOPIC_FILE_NAME_BYTES];
    topic_file_name (file->id, name);
    dt_log (self->options.env, level, actor_name (self->options.actor), "message file %s/%s %s",
            self->directory, name, what);
}

static void s_suspect (raft_files_t *self, raft_file_t *file)
{
    if (file->health < RAFT_FILE_SUSPECT) {
        s_log (self, file, DT_LOG_WARN,
               "is damaged or missing; repairing it from the other replicas");
        raft_file_set_health (&self->table, file, RAFT_FILE_SUSPECT);
        raft_files_scrub (self);
    }
}

bool raft_files_report_damage (raft_files_t *self, topic_file_id_t id, uint32_t number)
{
    raft_file_t *file = raft_file_find (&self->table, id);
    if (!file || !file->is_live || number >= file->written) {
        return false;
    }
    s_suspect (self, file);
    return file->health == RAFT_FILE_DAMAGED;
}

// DT_ERR_CANCELLED also means that the file was dropped or replaced meanwhile.
static int s_mend (raft_files_t *self, raft_file_t *file, files_mend_t *mend)
{
    const uint32_t generation = file->generation;
    mend->extent = (topic_extent_t){file->id, file->written, file->checksum};
    file->users++;
    int rc = raft_files_mend (self, mend);
    rc = rc == 0 && mend->fetched > 0 ? raft_files_sync_directory (self) : rc;
    file->users--;
    atomic_fetch_add (&self->options.gate->repaired_blocks, mend->fetched);
    return generation != file->generation || !file->is_live || self->ended_rc ? DT_ERR_CANCELLED
                                                                              : rc;
}

// Verify without asking other nodes. False if that was interrupted.
static bool s_check (raft_files_t *self, raft_file_t *file, files_mend_t mend)
{
    static const raft_node_list_t nobody;
    mend.sources = &nobody;
    const int rc = s_mend (self, file, &mend);
    if (rc == 0 && file->health == RAFT_FILE_UNCHECKED) {
        raft_file_set_health (&self->table, file, RAFT_FILE_SOUND);
    } else if (rc != 0 && rc != DT_ERR_CANCELLED) {
        s_suspect (self, file);
        file->is_foreign |= mend.was_foreign;
    }
    return rc != DT_ERR_CANCELLED;
}

static void s_repair (raft_files_t *self, raft_file_t *file)
{
    const int64_t begun_ns = fiber_now_ns ();
    const int rc = s_mend (self, file, &(files_mend_t){0});
    if (rc == DT_ERR_CANCELLED) {
        return;
    }
    if (rc == 0) {
        s_log (self, file, DT_LOG_INFO, "has been repaired");
    } else if (file->health != RAFT_FILE_DAMAGED) {
        s_log (self, file, DT_LOG_ERROR,
               rc == DT_ERR_NO_SPACE
                   ? "cannot be repaired until the disk has space"
                   : "cannot be repaired: no other replica that answers has the damaged blocks. "
                     "The node keeps "
                     "trying. A read of the affected messages fails and names their offsets");
    }
    raft_file_set_health (&self->table, file, rc == 0 ? RAFT_FILE_SOUND : RAFT_FILE_DAMAGED);
    const int64_t rest_ns = self->others.count == 0 ? RETRY_PART * (fiber_now_ns () - begun_ns) : 0;
    file->repair_ns = fiber_now_ns () + RETRY_NS + rest_ns;
}

// Returns when a damaged file is to be tried again.
static int64_t s_treat_all (raft_files_t *self)
{
    int64_t due_ns = FIBER_FOREVER;
    topic_file_id_t cursor = {0};
    for (raft_file_t *file; !self->ended_rc && (file = raft_file_next (&self->table, &cursor));) {
        if (file->health == RAFT_FILE_UNCHECKED) {
            (void) s_check (self, file, (files_mend_t){.from = file->written - 1});
        }
        if (file->health == RAFT_FILE_SUSPECT ||
            (file->health == RAFT_FILE_DAMAGED && file->repair_ns <= fiber_now_ns ())) {
            s_repair (self, file);
        }
        if (file->health == RAFT_FILE_DAMAGED && file->repair_ns < due_ns) {
            due_ns = file->repair_ns;
        }
    }
    return due_ns;
}

// Verify the file after the cursor. A repair goes first, and the file is then verified again. False at
// the end of the pass.
static bool s_scrub_next (raft_files_t *self, topic_file_id_t *cursor)
{
    topic_file_id_t next = *cursor;
    raft_file_t *file = raft_file_next (&self->table, &next);
    const files_mend_t slowly = {.is_cancelled = &self->is_scrub_due,
                                 .pace = &self->options.gate->budget->scrub};
    if (!file || !file->is_live || file->written == 0 || s_check (self, file, slowly)) {
        *cursor = file ? next : (topic_file_id_t){0};
    }
    return file != NULL;
}

static void s_run (void *argument)
{
    raft_files_t *self = argument;
    topic_file_id_t cursor = {0};
    int64_t pass_ns = fiber_now_ns () + FIRST_PASS_NS;
    int64_t retry_ns = FIBER_FOREVER;
    while (!self->ended_rc && self->table.count > 0) {
        const int64_t now_ns = fiber_now_ns ();
        if (self->is_scrub_due || now_ns >= retry_ns) {
            self->is_scrub_due = false;
            retry_ns = s_treat_all (self);
        } else if (now_ns < pass_ns) {
            (void) fiber_condition_wait (self->alarm, pass_ns < retry_ns ? pass_ns : retry_ns);
        } else if (!s_scrub_next (self, &cursor)) {
            pass_ns = now_ns + PASS_NS;
        }
    }
    raft_files_end_task (self, FILES_SCRUB);
}

void raft_files_scrub (raft_files_t *self)
{
    self->is_scrub_due = true;
    if (self->fibers[FILES_SCRUB] == 0 && !self->ended_rc) {
        raft_files_start_task (self, FILES_SCRUB, s_run, self);
    } else {
        fiber_condition_signal_all (self->alarm);
    }
}
