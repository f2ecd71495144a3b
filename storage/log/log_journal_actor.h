// log_journal_actor - what log_journal_posix.c shares with the journal's actor.

#ifndef LOG_JOURNAL_ACTOR_H
#define LOG_JOURNAL_ACTOR_H

#include <pthread.h>
#include <stdatomic.h>

#include "storage/log/log_journal.h"

typedef enum {
    LOG_JOURNAL_OFF,
    LOG_JOURNAL_STARTING,
    LOG_JOURNAL_ON,
    LOG_JOURNAL_DRAINING,
} log_journal_state_t;

struct log_journal {
    const dt_env_t *env;
    log_journal_use_t use;
    data_dir_identity_t identity; // The actor's: with the version that the disk may have.
    actor_t *actor;
    struct log_journal_actor *own; // Owned: the rest of the actor's state.

    _Atomic int waiting;               // Groups that wait for the disk.
    _Atomic int64_t crowded_ns;        // Until then, they count as many.
    _Atomic log_journal_state_t state; // It changes under the lock.

    pthread_mutex_t lock; // For what follows.
    dt_by_id_t tails;
    uint64_t generation; // How often it has been turned off.
    int64_t counted_ns;  // Since when slow flushes are counted; none are before.
    unsigned slow_flushes;
};

// Change the state if it is `from`.
void log_journal_change (log_journal_t *self, log_journal_state_t from, log_journal_state_t to);

// The first index of the journal that a tail needs, or `next` if that is lower. Only the actor calls this.
uint64_t log_journal_first_needed (log_journal_t *self, uint64_t next);

bool log_journal_has_tails (log_journal_t *self);

// Its files are gone. It does not start again before that time.
void log_journal_turn_off (log_journal_t *self, int64_t restart_ns);

// Send a record back, unless its writer has ended or no longer needs it.
void log_journal_answer (log_journal_t *self, log_journal_record_t *record, int rc);

// log_journal_actor.c
void log_journal_actor_destroy (struct log_journal_actor **self_p);

#endif // LOG_JOURNAL_ACTOR_H
