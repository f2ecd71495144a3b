// How much of the log stays for the sake of the past, although the owner no longer needs it.

#include <sys/param.h>

#include "storage/log/log_writer_actor_internal.h"

static bool s_continues (const log_store_t *store, const log_base_t *base)
{
    uint64_t term;
    return log_store_term (store, base->index, &term) == 0 && term == base->term;
}

// What it takes to keep the bases from a position on, and the log between them.
static uint64_t s_bytes_from (const log_store_t *store, const log_writer_retain_t *retain,
                              uint32_t from)
{
    const log_base_t *newest = &retain->bases[retain->count - 1];
    uint64_t bytes = log_store_bytes_between (store, retain->bases[from].index, newest->index);
    for (uint32_t i = from; i < retain->count; i++) {
        bytes += retain->bases[i].bytes;
    }
    return bytes;
}

void log_writer_compact (log_writer_t *self)
{
    const uint64_t index =
        self->options.keeps_past ? MIN (self->unneeded, self->unretained) : self->unneeded;
    const uint64_t erased = self->erasure.stage == LOG_ERASURE_COVERED ? self->erasure.last : 0;
    const int rc = log_store_truncate_prefix (self->store, MAX (index, erased));
    if (rc != 0) {
        log_writer_fail (self, rc);
    }
}

void log_writer_retain (log_writer_t *self)
{
    const log_writer_retain_t *retain = self->retain;
    if (!retain || !self->store || self->failed) {
        return;
    }
    log_writer_retained_t *retained = log_writer_message_new (LOG_WRITER_RETAINED);
    retained->index = self->unretained = retain->bases[retain->count - 1].index;
    for (uint32_t i = 0; i + 1 < retain->count; i++) {
        const log_base_t *base = &retain->bases[i];
        const uint64_t bytes = s_bytes_from (self->store, retain, i);
        if (bytes < retain->bytes_limit && s_continues (self->store, base)) {
            retained->index = base->index;
            retained->bytes = bytes;
            // The base's own entry has its time.
            self->unretained = base->index - (base->index > retain->expired);
            break;
        }
    }
    log_writer_seal (self, retain->expired);
    log_writer_compact (self);
    actor_answer (self->actor, retain->reply_to, &retained->message);
}
