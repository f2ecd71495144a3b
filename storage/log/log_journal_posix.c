#include "storage/log/log_journal_actor.h"

#include <stdlib.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"

enum {
    CROWD_GROUPS = 3,
    CROWD_LASTS_NS = 50 * 1000 * 1000, // One sync ends the waits of all groups at once.
    SLOW_NS = 1000 * 1000,
    SLOW_FLUSHES = 200, // So many in a second start the journal. A burst does not.
    SECOND_NS = 1000 * 1000 * 1000,
};

int log_journal_open (vfs_t *vfs, const dt_env_t *env, const data_dir_identity_t *identity,
                      log_journal_use_t use, log_journal_t **self_p)
{
    // A repair could not be undone if the directory turned up again.
    if (identity->version == DATA_DIR_VERSION_JOURNAL && !log_journal_exists (vfs)) {
        dt_log_error (env, "log",
                      "the directory " LOG_JOURNAL_DIRECTORY
                      " is missing, and has the last writes before the node ended. Put it back. If "
                      "it is lost, see docs/operate/TROUBLESHOOTING.md");
        *self_p = NULL;
        return DT_ERR_CORRUPT;
    }
    log_journal_t *self = dt_zalloc (1, sizeof *self);
    self->env = env;
    self->use = use;
    self->identity = *identity;
    pthread_mutex_init (&self->lock, NULL);
    const bool is_left = identity->version == DATA_DIR_VERSION_JOURNAL || log_journal_exists (vfs);
    self->state = is_left ? LOG_JOURNAL_DRAINING : LOG_JOURNAL_OFF;
    const int rc = log_tails_read (vfs, env, identity, &self->tails);
    if (rc != 0) {
        dt_log_error (env, "log",
                      "cannot read the directory " LOG_JOURNAL_DIRECTORY
                      ", which has the last writes before the node ended: %s",
                      dt_error_text (rc));
        log_journal_destroy (&self);
    }
    *self_p = self;
    return rc;
}

void log_journal_destroy (log_journal_t **self_p)
{
    log_journal_t *self = *self_p;
    *self_p = NULL;
    if (self) {
        log_journal_actor_destroy (&self->own);
        dt_by_id_deinit (&self->tails, log_tail_destroy);
        pthread_mutex_destroy (&self->lock);
        free (self);
    }
}

// --- when it is used -----------------------------------------------------------------------------

static void s_free_message (actor_message_t *message)
{
    log_batch_unref (&((log_journal_record_t *) message)->record);
    free (message);
}

static void s_send (log_journal_t *self, actor_t *writer, uint16_t type, log_batch_t *record)
{
    log_journal_record_t *message = dt_zalloc (1, sizeof *message);
    message->message = (actor_message_t){.type = type, .free_fn = s_free_message};
    message->record = record;
    actor_answer (writer, self->actor, &message->message);
}

static bool s_is_crowded (const log_journal_t *self, int64_t now_ns)
{
    return self->use == LOG_JOURNAL_ALWAYS ||
           (self->use == LOG_JOURNAL_AUTO && now_ns < self->crowded_ns);
}

void log_journal_count_waiting (log_journal_t *self, int change, int64_t now_ns)
{
    const int before = atomic_fetch_add_explicit (&self->waiting, change, memory_order_relaxed);
    dt_assert (before + change >= 0);
    if (before >= CROWD_GROUPS) {
        atomic_store_explicit (&self->crowded_ns, now_ns + CROWD_LASTS_NS, memory_order_relaxed);
    }
}

void log_journal_note_flush (log_journal_t *self, actor_t *writer, int64_t taken_ns, int64_t now_ns)
{
    const bool is_eager = self->use == LOG_JOURNAL_ALWAYS;
    if (self->state != LOG_JOURNAL_OFF || !s_is_crowded (self, now_ns) ||
        (taken_ns < SLOW_NS && !is_eager)) {
        return;
    }
    pthread_mutex_lock (&self->lock);
    if (now_ns > self->counted_ns + SECOND_NS) {
        self->counted_ns = now_ns;
        self->slow_flushes = 0;
    }
    if (self->state == LOG_JOURNAL_OFF && now_ns >= self->counted_ns &&
        (++self->slow_flushes >= SLOW_FLUSHES || is_eager)) {
        self->state = LOG_JOURNAL_STARTING;
        s_send (self, writer, LOG_JOURNAL_WANTED, NULL);
    }
    pthread_mutex_unlock (&self->lock);
}

bool log_journal_is_inviting (const log_journal_t *self, int64_t now_ns)
{
    return self->state == LOG_JOURNAL_ON && s_is_crowded (self, now_ns);
}

void log_journal_change (log_journal_t *self, log_journal_state_t from, log_journal_state_t to)
{
    pthread_mutex_lock (&self->lock);
    self->state = self->state == from ? to : self->state;
    pthread_mutex_unlock (&self->lock);
}

void log_journal_turn_off (log_journal_t *self, int64_t restart_ns)
{
    pthread_mutex_lock (&self->lock);
    self->state = LOG_JOURNAL_OFF;
    self->generation++;
    self->counted_ns = restart_ns;
    self->slow_flushes = 0;
    pthread_mutex_unlock (&self->lock);
}

bool log_journal_purge (log_journal_t *self, uint64_t *ticket)
{
    pthread_mutex_lock (&self->lock);
    if (*ticket == 0 && self->state >= LOG_JOURNAL_ON) {
        *ticket = self->generation + 1;
        self->state = LOG_JOURNAL_DRAINING;
    }
    const bool is_done = self->generation >= *ticket;
    pthread_mutex_unlock (&self->lock);
    return is_done;
}

// --- tails ---------------------------------------------------------------------------------------

bool log_journal_send (log_journal_t *self, actor_t *writer, log_batch_t *record)
{
    pthread_mutex_lock (&self->lock);
    const bool is_on = self->state == LOG_JOURNAL_ON;
    if (is_on) {
        log_tail_t *tail = log_tail_of (&self->tails, log_tail_record_head (record).group_id);
        tail->writer = writer;
        log_tail_add (tail, log_batch_ref (record));
    }
    pthread_mutex_unlock (&self->lock);
    if (is_on) {
        s_send (self, writer, LOG_JOURNAL_RECORD, record);
    } else {
        log_batch_unref (&record);
    }
    return is_on;
}

void log_journal_answer (log_journal_t *self, log_journal_record_t *record, int rc)
{
    record->rc = rc;
    pthread_mutex_lock (&self->lock);
    const log_tail_t *tail =
        dt_by_id_find (&self->tails, log_tail_record_head (record->record).group_id);
    if (tail && tail->writer) {
        actor_answer (self->actor, tail->writer, &record->message);
    } else {
        s_free_message (&record->message);
    }
    pthread_mutex_unlock (&self->lock);
}

void log_journal_release (log_journal_t *self, uint32_t group_id, uint64_t index)
{
    pthread_mutex_lock (&self->lock);
    log_tail_t *tail = dt_by_id_find (&self->tails, group_id);
    if (tail && log_tail_last (tail) <= index) {
        log_tail_destroy (dt_by_id_take (&self->tails, group_id));
    } else if (tail) {
        log_tail_drop (tail, index);
    }
    pthread_mutex_unlock (&self->lock);
}

void log_journal_leave (log_journal_t *self, uint32_t group_id)
{
    pthread_mutex_lock (&self->lock);
    log_tail_t *tail = dt_by_id_find (&self->tails, group_id);
    if (tail) {
        tail->writer = NULL;
    }
    pthread_mutex_unlock (&self->lock);
}

const log_tail_t *log_journal_tail (log_journal_t *self, uint32_t group_id)
{
    pthread_mutex_lock (&self->lock);
    const log_tail_t *tail = dt_by_id_find (&self->tails, group_id);
    pthread_mutex_unlock (&self->lock);
    return tail;
}

bool log_journal_has_tails (log_journal_t *self)
{
    pthread_mutex_lock (&self->lock);
    const bool has = self->tails.count > 0;
    pthread_mutex_unlock (&self->lock);
    return has;
}

// A record that is still on its way has no index yet.
uint64_t log_journal_first_needed (log_journal_t *self, uint64_t next)
{
    pthread_mutex_lock (&self->lock);
    for (size_t i = 0; i < self->tails.count; i++) {
        const uint64_t index = log_batch_first (log_tail_record (dt_by_id_at (&self->tails, i), 0));
        next = index > 0 && index < next ? index : next;
    }
    pthread_mutex_unlock (&self->lock);
    return next;
}
