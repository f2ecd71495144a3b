// Checks all that clients were told about each job, in the order of the log.
//
// Every settlement is known, but a take that nobody has read and the end of a lease are not.

#include <inttypes.h>
#include <stdlib.h>

#include "tests/sim/sim_queues.h"

typedef struct {
    uint64_t token;    // The last one that was seen to hold it; 0 after that one has settled it.
    uint64_t attempts; // It has used at least so many.
    bool is_dead;
    bool is_finished;
} s_job_t;

const char *sim_job_kind_name (sim_job_kind_t kind)
{
    static const char *const names[] = {"acknowledged", "failed",   "rejected", "released",
                                        "discarded",    "redriven", "held",     "listed as dead"};
    return names[kind];
}

void sim_queues_note (sim_queues_user_t *self, sim_job_event_t event, uint64_t count)
{
    self->run->totals->events[event.kind] += count;
    for (; count > 0 && sim_is_fine (self->world); count--, event.offset++) {
        dt_buffer_append (&self->queue->events, &event, sizeof event);
    }
}

static int s_compare (const void *left, const void *right)
{
    const sim_job_event_t *a = left;
    const sim_job_event_t *b = right;
    return a->offset != b->offset ? (a->offset < b->offset ? -1 : 1)
           : a->index != b->index ? (a->index < b->index ? -1 : 1)
                                  : (int) a->kind - (int) b->kind;
}

// Returns NULL, or why the event is impossible.
static const char *s_objection (const s_job_t *job, const sim_job_event_t *event,
                                uint64_t attempts_max)
{
    if (job->is_finished) {
        return "it was finished";
    }
    if (event->token == 0 || event->token == job->token) {
        return NULL;
    }
    return job->is_dead                      ? "it was a dead letter"
           : event->kind != SIM_JOB_HELD     ? "the token was superseded"
           : event->attempt <= job->attempts ? "that attempt was used up"
           : event->attempt > attempts_max   ? "it had no attempt left"
                                             : NULL;
}

static s_job_t s_after (const sim_job_event_t *event)
{
    return (s_job_t){
        .token = event->kind == SIM_JOB_HELD ? event->token : 0,
        .attempts = event->attempt - (event->kind == SIM_JOB_RELEASED),
        .is_dead = event->kind == SIM_JOB_REJECTED || event->kind == SIM_JOB_DEAD,
        .is_finished = event->kind == SIM_JOB_ACKNOWLEDGED || event->kind == SIM_JOB_DISCARDED,
    };
}

void sim_queues_judge_history (sim_topics_t *world, sim_queue_t *queue)
{
    sim_job_event_t *events = (void *) queue->events.data;
    const size_t count = queue->events.bytes / sizeof *events;
    uint64_t acknowledged = 0;
    uint64_t dead = 0;
    size_t at = 0;
    if (count > 0) {
        qsort (events, count, sizeof *events, s_compare);
    }
    for (uint64_t offset = 0; offset < world->newest[SIM_TOPICS_LIMITED]->end; offset++) {
        s_job_t job = {0};
        for (; at < count && events[at].offset == offset; at++) {
            const char *why = s_objection (&job, &events[at], queue->attempts_max);
            if (why) {
                sim_fail (world, "job %" PRIu64 " of %s is %s at index %" PRIu64 ", but %s", offset,
                          queue->path, sim_job_kind_name (events[at].kind), events[at].index, why);
            }
            job = s_after (&events[at]);
            acknowledged += events[at].kind == SIM_JOB_ACKNOWLEDGED;
        }
        if (!job.is_finished && !job.is_dead) {
            sim_fail (world, "job %" PRIu64 " of %s is lost", offset, queue->path);
        }
        dead += job.is_dead;
    }
    sim_topics_expect (world, at == count);
    sim_topics_expect (world, acknowledged == queue->acknowledged);
    sim_topics_expect (world, dead == queue->dead.bytes / sizeof (uint64_t));
}
