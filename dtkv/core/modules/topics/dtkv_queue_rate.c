// dtkv_queue_rate - the rate limits of a queue and of its keys (docs/design/topics.md).
//
// A job may start while the last period has had fewer starts than the rate. Two numbers bound those starts
// from above. One counts them. The other is the last start's place in an even schedule, which lowers the
// count as time passes (the generic cell rate algorithm). So a batch below the rate starts at once, and a
// backlog is spread evenly. The schedule's period is PROTOCOL_RATE_SLACK_MS longer than the real one, so
// that a late CLOCK entry does not delay all later starts.

#include "base/dt_assert.h"
#include "dtkv/core/modules/topics/dtkv_job_index.h"
#include "dtkv/core/modules/topics/dtkv_queue.h"

enum {
    NS_PER_MS = 1000000,
    KEYS_REMEMBERED = 1000, // With so many, keys that may start a job share one row: that of key 0.
    HELD_MAX = 256,         // A start looks through no more held jobs.
};

// The upper half of a row's `count` has the token of the last start, and this bit. It says that the
// lower half counts each held job that the rate applies to.
#define COUNTS_HELD (UINT64_C (1) << 63)
#define TOKEN_MASK  UINT64_C (0x7fffffff)

typedef struct {
    uint64_t count;
    uint64_t period_ns;
    uint64_t interval_ns; // Of the schedule.
    uint64_t now_ns;
} s_rate_t;

// `setting` is one of the two rates. Its period follows it.
static s_rate_t s_rate (const dtkv_queue_t *self, protocol_queue_setting_t setting,
                        uint64_t cluster_ms)
{
    const uint64_t count = self->settings[setting];
    const uint64_t period_ns = self->settings[setting + 1] * NS_PER_MS;
    dt_assert (count > 0);
    return (s_rate_t){count, period_ns,
                      (period_ns + PROTOCOL_RATE_SLACK_MS * NS_PER_MS + count - 1) / count,
                      cluster_ms * NS_PER_MS};
}

// 0 if that time has come. It can be negative after a move.
static uint64_t s_ns_until (const s_rate_t *rate, uint64_t time_ns)
{
    return (int64_t) (time_ns - rate->now_ns) > 0 ? time_ns - rate->now_ns : 0;
}

static uint64_t s_ms_after (const s_rate_t *rate, uint64_t left_ns)
{
    return (rate->now_ns + left_ns + NS_PER_MS - 1) / NS_PER_MS;
}

// The last period has had at most so many starts.
static uint64_t s_recent (const s_rate_t *rate, dtkv_fact_t starts)
{
    const uint64_t left_ns = s_ns_until (rate, starts.at + rate->period_ns);
    return dtkv_least ((uint32_t) starts.count,
                       (left_ns + rate->interval_ns - 1) / rate->interval_ns);
}

static uint64_t s_wait (s_rate_t rate, dtkv_fact_t starts)
{
    const uint64_t free_ns = starts.at + rate.period_ns - (rate.count - 1) * rate.interval_ns;
    return s_recent (&rate, starts) < rate.count ? 0
                                                 : s_ms_after (&rate, s_ns_until (&rate, free_ns));
}

// Key 0 stands for any.
static bool s_may_hold (const dtkv_queue_t *self, uint64_t key)
{
    uint64_t left = self->jobs.sums.counts[PROTOCOL_JOB_HELD];
    if (left == 0 || left > HELD_MAX || key == 0) {
        return left > 0;
    }
    const dtkv_job_t *job = dtkv_jobs_find (&self->jobs, PROTOCOL_JOB_HELD, 0);
    for (; left > 0 && (job->state != PROTOCOL_JOB_HELD || job->key != key); job++) {
        left -= job->state == PROTOCOL_JOB_HELD;
    }
    return left > 0;
}

static dtkv_fact_t s_with_start (const dtkv_queue_t *self, s_rate_t rate, dtkv_fact_t starts,
                                 uint64_t key, uint64_t token)
{
    const uint64_t recent = s_recent (&rate, starts);
    const uint64_t early_ns = recent ? s_ns_until (&rate, starts.at + rate.interval_ns) : 0;
    dt_assert (recent < rate.count);
    const bool counts_held = (starts.count & COUNTS_HELD && recent == (uint32_t) starts.count) ||
                             !s_may_hold (self, key);
    return (dtkv_fact_t){key, rate.now_ns + early_ns,
                         (counts_held ? COUNTS_HELD : 0) | (token & TOKEN_MASK) << 32 |
                             (recent + 1)};
}

// After a start by another take, the schedule goes back only as far as if the others had all started now.
static dtkv_fact_t s_without_start (s_rate_t rate, dtkv_fact_t starts, uint64_t token)
{
    const uint64_t count = (uint32_t) starts.count;
    const bool is_last = (starts.count >> 32 & TOKEN_MASK) == (token & TOKEN_MASK);
    if (count == 0 || !(is_last || starts.count & COUNTS_HELD)) {
        return starts;
    }
    const uint64_t batch_ns = dtkv_least (dtkv_left (count, 2), rate.count) * rate.interval_ns;
    starts.at -= is_last ? rate.interval_ns : dtkv_left (s_ns_until (&rate, starts.at), batch_ns);
    starts.count--;
    return starts;
}

static dtkv_fact_t s_starts_of (const dtkv_queue_t *self, uint64_t key)
{
    const dtkv_fact_t *row = dtkv_key_rates_find (&self->flow.limited, key);
    row = row ? row : dtkv_key_rates_find (&self->flow.limited, 0);
    return row ? *row : (dtkv_fact_t){0};
}

uint64_t dtkv_queue_rate_wait (const dtkv_queue_t *self, uint64_t cluster_ms)
{
    return self->settings[PROTOCOL_QUEUE_RATE]
               ? s_wait (s_rate (self, PROTOCOL_QUEUE_RATE, cluster_ms), self->flow.starts)
               : 0;
}

bool dtkv_queue_limits_all_keys (const dtkv_queue_t *self, dtkv_queue_space_t space)
{
    const uint64_t most = space.has_many_rates ? DTKV_KEY_RATES_MAX : PROTOCOL_LIMITED_KEYS_MAX;
    return self->flow.limited.count >= (space.jobs_left ? most : PROTOCOL_QUEUE_JOBS_ASSURED);
}

// A key that cannot be remembered waits until another one is forgotten.
uint64_t dtkv_queue_key_rate_wait (const dtkv_queue_t *self, uint64_t key,
                                   const dtkv_queue_context_t *context)
{
    if (!self->settings[PROTOCOL_QUEUE_KEY_RATE] || key == 0) {
        return 0;
    }
    if (dtkv_queue_limits_all_keys (self, dtkv_queue_space (context)) &&
        !dtkv_key_rates_find (&self->flow.limited, key)) {
        return UINT64_MAX;
    }
    return s_wait (s_rate (self, PROTOCOL_QUEUE_KEY_RATE, context->cluster_ms),
                   s_starts_of (self, key));
}

typedef struct {
    s_rate_t rate;
    uint64_t kept_ns;    // How long a row stays after its last start.
    uint64_t counted_ns; // For how long the starts of the removed rows still count.
} s_forgetting_t;

static bool s_is_kept (void *context, dtkv_fact_t *row)
{
    s_forgetting_t *self = context;
    const uint64_t left_ns = s_ns_until (&self->rate, row->at + self->kept_ns);
    if (left_ns == 0) {
        self->counted_ns =
            dtkv_most (self->counted_ns, s_ns_until (&self->rate, row->at + self->rate.period_ns));
    }
    return left_ns > 0;
}

uint64_t dtkv_queue_forget_rates (dtkv_queue_t *self, const dtkv_queue_context_t *context)
{
    dtkv_key_rates_t *limited = &self->flow.limited;
    const s_rate_t rate = s_rate (self, PROTOCOL_QUEUE_KEY_RATE, context->cluster_ms);
    s_forgetting_t forgetting = {rate, rate.period_ns, 0};
    if (limited->count >= KEYS_REMEMBERED ||
        dtkv_queue_limits_all_keys (self, dtkv_queue_space (context))) {
        forgetting.kept_ns = dtkv_least (rate.interval_ns, rate.period_ns);
    }
    dtkv_key_rates_revise_old (limited, rate.now_ns - forgetting.kept_ns, s_is_kept, &forgetting);
    uint64_t next_ms = UINT64_MAX;
    if (limited->count > 0) {
        const uint64_t end_ns = dtkv_key_rates_oldest (limited) + forgetting.kept_ns;
        next_ms = s_ms_after (&rate, dtkv_most (s_ns_until (&rate, end_ns), 1));
    }
    const dtkv_fact_t *shared = dtkv_key_rates_find (limited, 0);
    if (forgetting.counted_ns > (shared ? s_ns_until (&rate, shared->at + rate.period_ns) : 0)) {
        const uint64_t at = rate.now_ns + forgetting.counted_ns - rate.period_ns;
        dtkv_key_rates_put (limited, (dtkv_fact_t){0, at, UINT32_MAX});
    }
    return next_ms;
}

void dtkv_queue_count_start (dtkv_queue_t *self, uint64_t key, uint64_t token, uint64_t cluster_ms)
{
    dtkv_flow_t *flow = &self->flow;
    if (self->settings[PROTOCOL_QUEUE_RATE]) {
        flow->starts = s_with_start (self, s_rate (self, PROTOCOL_QUEUE_RATE, cluster_ms),
                                     flow->starts, 0, token);
    }
    if (self->settings[PROTOCOL_QUEUE_KEY_RATE] && key != 0) {
        dtkv_key_rates_put (&flow->limited,
                            s_with_start (self, s_rate (self, PROTOCOL_QUEUE_KEY_RATE, cluster_ms),
                                          s_starts_of (self, key), key, token));
        dt_assert (flow->limited.count <= (size_t) 2 * DTKV_KEY_RATES_MAX);
    }
}

void dtkv_queue_uncount_start (dtkv_queue_t *self, const dtkv_job_t *job, uint64_t cluster_ms)
{
    dtkv_flow_t *flow = &self->flow;
    if (self->settings[PROTOCOL_QUEUE_RATE]) {
        flow->starts = s_without_start (s_rate (self, PROTOCOL_QUEUE_RATE, cluster_ms),
                                        flow->starts, job->token);
    }
    const dtkv_fact_t *row = job->key ? dtkv_key_rates_find (&flow->limited, job->key) : NULL;
    if (row) {
        dtkv_key_rates_put (
            &flow->limited,
            s_without_start (s_rate (self, PROTOCOL_QUEUE_KEY_RATE, cluster_ms), *row, job->token));
    }
}

// A batch puts the schedule up to a period ahead. That must not outlast a new, shorter period.
static bool s_shorten (void *context, dtkv_fact_t *starts)
{
    const s_rate_t *rate = context;
    starts->at -= dtkv_left (s_ns_until (rate, starts->at), (rate->count - 1) * rate->interval_ns +
                                                                PROTOCOL_RATE_SLACK_MS * NS_PER_MS);
    return true;
}

void dtkv_queue_follow_settings (dtkv_queue_t *self, uint64_t cluster_ms)
{
    dtkv_flow_t *flow = &self->flow;
    flow->turn = self->settings[PROTOCOL_QUEUE_FAIR] ? flow->turn : 0;
    flow->wake_ms = flow->is_stalled = 0; // The next take finds them again.
    dtkv_job_index_destroy (
        &self->jobs.index); // It may be needless now. A new one also renews the review.
    if (self->settings[PROTOCOL_QUEUE_RATE]) {
        s_rate_t rate = s_rate (self, PROTOCOL_QUEUE_RATE, cluster_ms);
        (void) s_shorten (&rate, &flow->starts);
    } else {
        flow->starts = (dtkv_fact_t){0};
    }
    if (self->settings[PROTOCOL_QUEUE_KEY_RATE]) {
        s_rate_t rate = s_rate (self, PROTOCOL_QUEUE_KEY_RATE, cluster_ms);
        dtkv_key_rates_revise (&flow->limited, s_shorten, &rate);
    } else {
        dtkv_key_rates_clear (&flow->limited);
    }
}
