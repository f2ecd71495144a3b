#include "dtkv/core/modules/topics/dtkv_queue_export.h"

#include "dtkv/core/modules/topics/dtkv_queue_record.h"
#include "dtkv/core/modules/topics/dtkv_topic_import.h"

static const dtkv_queue_t *s_queue (const dtkv_topic_t *topic, size_t at)
{
    return topic && at < topic->queue_count ? topic->queues[at] : NULL;
}

static const dtkv_job_t *s_job (const dtkv_queue_t *queue, size_t at)
{
    return queue && at < queue->jobs.end - queue->jobs.begin
               ? &queue->jobs.items[queue->jobs.begin + at]
               : NULL;
}

// Versions of a job share their blobs, so the pointers can be compared.
static bool s_is_equal (const dtkv_job_t *a, const dtkv_job_t *b)
{
    return a->token == b->token && a->session == b->session && a->name == b->name &&
           a->due_ms == b->due_ms && a->started_ms == b->started_ms && a->time_ms == b->time_ms &&
           a->key == b->key && a->copy == b->copy && a->reason == b->reason &&
           a->attempts == b->attempts && a->lease_ms == b->lease_ms && a->state == b->state &&
           a->cause == b->cause;
}

// Takes the record.
static void s_write_record (dt_buffer_t *record, dt_buffer_t *out)
{
    msgpack_write_bin (out, record->data, (uint32_t) record->bytes);
    dt_buffer_deinit (record);
}

static void s_write_head (const dtkv_queue_t *queue, bool keeps_rates, dt_buffer_t *out)
{
    dtkv_queue_t head = *queue;
    dt_buffer_t record = {0};
    head.take_count = head.flow.wake_ms = 0;
    head.flow.limited = keeps_rates ? (dtkv_key_rates_t){0} : head.flow.limited;
    dtkv_queue_record_write_queue (&head, &record);
    msgpack_write_uint (out, keeps_rates ? DTKV_IMPORT_LARGE_QUEUE : DTKV_IMPORT_QUEUE);
    s_write_record (&record, out);
}

dtkv_job_t dtkv_queue_export_job (const dtkv_job_t *job, const dtkv_sessions_t *sessions)
{
    const dtkv_session_t *session =
        job->session ? dtkv_sessions_find (sessions, job->session, 0) : NULL;
    dtkv_job_t sent = *job;
    sent.session = session ? DTKV_HOLDER_PRINCIPAL | session->principal : job->session;
    return sent;
}

static void s_write_job (const dtkv_job_t *old, dtkv_job_t job, dt_buffer_t *out)
{
    const bool keeps_copy = old && old->copy == job.copy;
    dt_buffer_t record = {0};
    job.copy = keeps_copy ? NULL : job.copy;
    dtkv_queue_record_write_job (&job, &record);
    msgpack_write_uint (out, DTKV_IMPORT_JOB);
    msgpack_write_bool (out, keeps_copy);
    s_write_record (&record, out);
}

// Deal with the next job of either version. False if there is none.
static bool s_compare_next (dtkv_queue_export_t *self, const dtkv_queue_t *old_queue,
                            const dtkv_queue_t *queue, dt_buffer_t *out)
{
    const dtkv_job_t *old = s_job (old_queue, self->old_jobs);
    const dtkv_job_t *job = s_job (queue, self->jobs);
    if (old && (!job || old->offset != job->offset)) {
        // After a seek or a reread, a new job can lie before old ones. The target only appends, so those go too.
        const uint64_t last = job && old->offset < job->offset ? job->offset - 1 : UINT64_MAX;
        msgpack_write_uint (out, DTKV_IMPORT_JOBS_GONE);
        msgpack_write_uint (out, old->offset);
        msgpack_write_uint (out, last);
        while (old && old->offset <= last) {
            old = s_job (old_queue, ++self->old_jobs);
        }
        return true;
    }
    if (job && !(old && s_is_equal (old, job))) {
        s_write_job (old, dtkv_queue_export_job (job, self->sessions), out);
    }
    self->old_jobs++;
    self->jobs++;
    return job != NULL;
}

static void s_compare_rates (dtkv_facts_t old, dtkv_facts_t rows, dt_buffer_t *out)
{
    for (size_t i = 0, j = 0; i < old.count || j < rows.count;) {
        if (j == rows.count || (i < old.count && old.items[i].id < rows.items[j].id)) {
            msgpack_write_uint (out, DTKV_IMPORT_RATE_GONE);
            msgpack_write_uint (out, old.items[i++].id);
            continue;
        }
        const dtkv_fact_t row = rows.items[j++];
        const dtkv_fact_t *was =
            i < old.count && old.items[i].id == row.id ? &old.items[i++] : NULL;
        if (!was || was->at != row.at || was->count != row.count) {
            msgpack_write_uint (out, DTKV_IMPORT_RATE);
            msgpack_write_uint (out, row.id);
            msgpack_write_uint (out, row.at);
            msgpack_write_uint (out, row.count);
        }
    }
}

// False if `out` has reached `end` bytes before the queue is finished.
static bool s_write_queue (dtkv_queue_export_t *self, const dtkv_queue_t *old,
                           const dtkv_queue_t *queue, size_t end, dt_buffer_t *out)
{
    // Each page repeats the head. Its tables can be large, and must leave space for jobs.
    const dtkv_key_rates_t *rates = &queue->flow.limited;
    const bool is_large = dtkv_key_rates_is_large (rates);
    end += (dtkv_flow_rows (&queue->flow) - (is_large ? rates->count : 0)) * sizeof (dtkv_fact_t);
    s_write_head (queue, is_large, out);
    while (is_large && self->rate_parts < DTKV_KEY_RATES_PARTS) {
        const size_t part = self->rate_parts++;
        s_compare_rates (old ? dtkv_key_rates_part (&old->flow.limited, part) : (dtkv_facts_t){0},
                         dtkv_key_rates_part (rates, part), out);
        if (out->bytes >= end) {
            return false;
        }
    }
    while (s_compare_next (self, old, queue, out)) {
        if (out->bytes >= end) {
            return false;
        }
    }
    return true;
}

bool dtkv_queue_export (dtkv_queue_export_t *self, const dtkv_topic_t *old,
                        const dtkv_topic_t *topic, size_t bytes_max, dt_buffer_t *out)
{
    for (const size_t end = out->bytes + bytes_max; out->bytes < end;) {
        const dtkv_queue_t *old_queue = s_queue (old, self->old_queues);
        const dtkv_queue_t *queue = s_queue (topic, self->queues);
        // New queues come after all old ones, so another id means that the old queue has been removed.
        if (old_queue && (!queue || old_queue->id != queue->id)) {
            msgpack_write_uint (out, DTKV_IMPORT_QUEUE_GONE);
            msgpack_write_uint (out, old_queue->id);
            self->old_queues++;
        } else if (!queue) {
            return true;
        } else if (old_queue == queue || s_write_queue (self, old_queue, queue, end, out)) {
            self->old_queues++;
            self->queues++;
            self->old_jobs = self->jobs = self->rate_parts = 0;
        }
    }
    return false;
}
