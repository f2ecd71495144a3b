// Checks what workers were told by a queue with order by key, in the order of the log.
//
// Nobody sees a job die when its last lease ends, but every redrive is known. So a job that runs after a
// later job of its key must have been redriven since that job's take, whose index is its token.

#include <inttypes.h>

#include "base/dt_memory.h"
#include "tests/sim/sim_queues.h"

typedef struct {
    uint32_t key;           // Or 0.
    uint64_t token;         // The last one that was seen to hold it.
    uint64_t redrive_index; // Or 0.
} s_job_t;

// Of two jobs that one reply shows, the earlier one then comes too late.
static int s_compare (const void *left, const void *right)
{
    const sim_job_event_t *a = left;
    const sim_job_event_t *b = right;
    return a->index != b->index ? (a->index < b->index ? -1 : 1)
           : a->kind != b->kind ? (int) a->kind - (int) b->kind
                                : (a->offset < b->offset) - (a->offset > b->offset);
}

static bool s_is_overtaken (const s_job_t *job, const s_job_t *end)
{
    for (const s_job_t *later = job + 1; later < end; later++) {
        if (later->key == job->key && later->token > job->redrive_index) {
            return true;
        }
    }
    return false;
}

void sim_queues_judge_order (sim_topics_t *world, sim_queue_t *queue)
{
    const sim_topic_t *topic = world->newest[SIM_TOPICS_LIMITED];
    const uint32_t *serials = (const void *) topic->serials.data;
    sim_job_event_t *events = (void *) queue->events.data;
    const size_t count = queue->events.bytes / sizeof *events;
    const s_job_t *last_held[SIM_TOPICS_KEYS] = {0};
    s_job_t *jobs = dt_zalloc (topic->end, sizeof *jobs);
    qsort (events, count, sizeof *events, s_compare);
    for (const sim_job_event_t *event = events; event < events + count; event++) {
        s_job_t *job = &jobs[event->offset];
        job->key = sim_topics_key (serials[event->offset]);
        job->redrive_index = event->kind == SIM_JOB_REDRIVEN ? event->index : job->redrive_index;
        if (!job->key || !event->token) {
            continue;
        }
        const bool overlaps = event->token == job->token && last_held[job->key] != job;
        if (overlaps || s_is_overtaken (job, jobs + topic->end)) {
            sim_fail (world, "job %" PRIu64 " of %s is held at index %" PRIu64 " %s job of its key",
                      event->offset, queue->path, event->index,
                      overlaps ? "together with another" : "after a later");
        }
        job->token = event->token;
        last_held[job->key] = job;
    }
    free (jobs);
}
