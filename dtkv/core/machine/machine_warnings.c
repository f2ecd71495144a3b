#include "dtkv/core/machine/machine_warnings.h"

#include <inttypes.h>

#include "base/dt_escape.h"
#include "dtkv/core/modules/cross/dtkv_cross.h"
#include "dtkv/core/modules/topics/dtkv_topics.h"

enum { QUIET_MS = 60000, SHOWN_BYTES = 200 };

static const char s_part[] = "groups";

void machine_warnings_init (machine_warnings_t *self, const dt_env_t *env, uint32_t group_id)
{
    *self = (machine_warnings_t){
        .env = env,
        .group_id = group_id,
        .started_ms = (uint64_t) env->wall_ms (env),
    };
}

static void s_warn_of_losses (machine_warnings_t *self, dtkv_topics_t *topics, uint64_t wall_ms)
{
    if (wall_ms >= self->started_ms) {
        dt_buffer_t path = {0};
        dt_escape (&path, topics->lost_path.data, dtkv_least (topics->lost_path.bytes, SHOWN_BYTES),
                   "");
        dt_log_warn (self->env, s_part,
                     "group %" PRIu32 " has lost %" PRIu64 " dead letters or unfinished jobs, most "
                     "recently in %.*s, because retention or a trim deleted messages of which the "
                     "queue had no copy (see `missed` in dtctl queue ls)",
                     self->group_id, topics->lost_jobs, (int) path.bytes, (const char *) path.data);
        dt_buffer_deinit (&path);
        self->quiet_ms = wall_ms + QUIET_MS;
    }
    topics->lost_jobs = 0;
}

void machine_warnings_of_schedule (machine_warnings_t *self, const dt_buffer_t *text,
                                   uint64_t now_ms)
{
    if (now_ms >= self->schedule_quiet_ms) {
        dt_log_warn (self->env, s_part, "group %" PRIu32 ": %.*s", self->group_id,
                     (int) text->bytes, (const char *) text->data);
        self->schedule_quiet_ms = now_ms + 10 * QUIET_MS;
    }
}

void machine_warnings_of_pauses (machine_warnings_t *self, const dt_buffer_t *pauses,
                                 uint64_t now_ms)
{
    if (!self->env || pauses->bytes == 0 || now_ms < self->pause_quiet_ms) {
        return;
    }
    msgpack_cursor_t cursor = dtkv_cursor_of (pauses->data, pauses->bytes);
    const msgpack_slice_t path = msgpack_cursor_bytes (&cursor);
    (void) msgpack_cursor_take_nil (&cursor);
    if (msgpack_cursor_uint (&cursor) <= now_ms) { // It was noted under an earlier leader.
        return;
    }
    dt_buffer_t shown = {0};
    dt_escape (&shown, path.data, dtkv_least (path.bytes, SHOWN_BYTES), "");
    dt_log_warn (self->env, s_part,
                 "group %" PRIu32 ": schedules such as %.*s exceed their principal's limit on "
                 "writes, so they take turns; cancel some, or raise the limit with dtctl limit set",
                 self->group_id, (int) shown.bytes, (const char *) shown.data);
    dt_buffer_deinit (&shown);
    self->pause_quiet_ms = now_ms + 10 * QUIET_MS;
}

void machine_warnings_see (machine_warnings_t *self, dtkv_store_t *store, const dt_entry_t *entry)
{
    dtkv_topics_t *topics = dtkv_store_tree (store)->topics;
    if (topics->lost_jobs > 0 && entry->wall_ms >= self->quiet_ms) {
        s_warn_of_losses (self, topics, entry->wall_ms);
    }
    if (entry->operation == DTKV_CROSS &&
        dtkv_store_broken_promises (store) > self->broken_promises) {
        self->broken_promises = dtkv_store_broken_promises (store);
        dt_log_error (self->env, s_part,
                      "group %" PRIu32 " could not carry out its part of a committed transaction "
                      "in log entry %" PRIu64 ", so only the other groups have applied it. This "
                      "is a bug: keep the data directory, and report it",
                      self->group_id, entry->index);
    }
}
