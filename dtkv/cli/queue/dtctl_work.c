// dtctl_work - the command work. Each of the parallel commands has two threads, each with its own
// worker. The second one takes over while the first waits to report a failure.

#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <sys/wait.h>
#include <time.h>

#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/queue/dtctl_job.h"
#include "dtkv/cli/queue/dtctl_message.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/service/service_retry.h"

enum {
    S_PARALLEL_MAX = 256,
    S_THREADS_MAX = 2 * S_PARALLEL_MAX,
    S_POLL_MS = 50,
    S_ECHO_MS = 50000, // Within this time, an equal notice is taken for another worker's copy.
};

typedef struct {
    uint64_t number;
    uint64_t until_ms;
} s_notice_t;

typedef struct {
    dtctl_partitions_t topics;
    dt_queue_name_t queues[DT_PARTITIONS_MAX]; // Those of `topics`, and then those of --then.
    uint32_t queue_count;
    dtctl_job_options_t options;
    dt_queue_settings_t declared;
    dt_queue_flow_t declared_flow;
    uint64_t parallel;
    uint64_t threads;
    uint64_t grace_ms;
    uint64_t count; // Of the jobs to run.
    // Each queue's counter when the drain began, or 0 if it could not be read.
    uint64_t missed[DT_PARTITIONS_MAX];
    dt_worker_t *workers[S_THREADS_MAX];
    _Atomic (uint64_t) started_threads;
    _Atomic (uint64_t) ended_threads;
    sem_t ends;                 // Each thread that ends wakes the main thread.
    _Atomic (uint64_t) claimed; // A thread claims a part of `count` before it asks for a job.

    pthread_mutex_t lock; // It guards the output and the fields below.
    int exit_code;        // Of the first failure that stops the work.
    uint64_t results[DTCTL_JOB_RESULTS];
    s_notice_t notices[DT_PARTITIONS_MAX][DT_NOTICE_DAMAGED + 1]; // The last one of each kind.
} s_work_t;

static atomic_int s_signal; // The last one that the main thread has not seen yet, or 0.

static void s_on_signal (int number)
{
    atomic_store (&s_signal, number);
}

static void s_stop (s_work_t *self, void (*stop) (dt_worker_t *))
{
    atomic_store (&self->options.is_stopping, true);
    for (size_t i = 0; i < self->threads; i++) {
        stop (self->workers[i]);
    }
}

static uint32_t s_partition (const s_work_t *self, dt_bytes_t topic)
{
    for (uint32_t i = 1; i < self->queue_count; i++) {
        const dt_bytes_t path = self->queues[i].topic;
        if (path.bytes == topic.bytes && memcmp (path.data, topic.data, path.bytes) == 0) {
            return i;
        }
    }
    return 0;
}

static void s_notice (void *user, const dt_notice_t *notice)
{
    s_work_t *self = user;
    pthread_mutex_lock (&self->lock);
    s_notice_t *last = &self->notices[s_partition (self, notice->topic)][notice->kind];
    if (last->number != notice->number || last->until_ms <= dtctl_now_ms ()) {
        last->number = notice->number;
        last->until_ms = dtctl_now_ms () + S_ECHO_MS;
        dtctl_complain ("work %.*s: %s", (int) notice->topic.bytes,
                        (const char *) notice->topic.data, notice->text);
    }
    pthread_mutex_unlock (&self->lock);
}

static void s_report (s_work_t *self, const dt_job_t *job, const dtctl_job_end_t *end)
{
    static const char *const words[DTCTL_JOB_RESULTS][2] = {
        [DTCTL_JOB_ACKNOWLEDGED] = {"acknowledged", NULL},
        [DTCTL_JOB_FAILED] = {"failed", "failed and will be retried"},
        [DTCTL_JOB_DEAD] = {"dead", "is now a dead letter"},
        [DTCTL_JOB_RELEASED] = {"released", "was given back"},
        [DTCTL_JOB_LOST] = {"lost", "was lost (it was cancelled, or another worker may run it)"},
        [DTCTL_JOB_UNKNOWN] = {"unknown", "may or may not have been settled"},
    };
    dtctl_output_t *out = self->options.dtctl->out;
    if (end->result != DTCTL_JOB_ACKNOWLEDGED) {
        dtctl_complain ("work: %s (attempt %" PRIu64 ") %s%s%s", end->name, job->attempt,
                        words[end->result][1], *end->reason ? ": " : "", end->reason);
    }
    dtctl_output_begin (out);
    dtctl_output_bytes (out, "topic", job->topic.data, job->topic.bytes);
    dtctl_output_number (out, "offset", job->message.offset);
    dtctl_output_number (out, "attempt", job->attempt);
    dtctl_output_text (out, "result", words[end->result][0]);
    dtctl_message_field (out, "reason", dt_text (end->reason), !*end->reason);
    dtctl_output_end (out);
    dtctl_output_flush (out);
    self->results[end->result]++;
    self->exit_code = self->exit_code ? self->exit_code : end->exit_code;
    // After `dtctl work | head`, SIGPIPE would turn the whole queue into dead letters.
    if (self->exit_code == 0 && dtctl_output_is_unread (out)) {
        dtctl_complain ("work: stopping, because nobody reads the output");
        self->exit_code = DTCTL_EXIT_ERROR;
    }
}

// False if the work is over: a thread ends only when there is no job left for any other.
static bool s_take_slot (s_work_t *self)
{
    while (sem_wait (self->options.slots) != 0) {
        // A signal has interrupted it.
    }
    return atomic_load (&self->ended_threads) == 0;
}

// After a signal, give the jobs back while the main thread still watches the grace period.
static void s_give_back (s_work_t *self, dt_worker_t *worker)
{
    pthread_mutex_lock (&self->lock);
    const bool is_signalled = atomic_load (&self->options.is_stopping) && self->exit_code == 0;
    pthread_mutex_unlock (&self->lock);
    if (is_signalled) {
        const dt_job_t *none;
        dt_worker_stop_gracefully (worker);
        (void) dt_worker_next (worker, &none);
    }
}

static void *s_thread (void *user)
{
    s_work_t *self = user;
    dt_worker_t *worker = self->workers[atomic_fetch_add (&self->started_threads, 1)];
    if (self->count == UINT64_MAX) { // Otherwise this job may be the last.
        dt_worker_take_ahead (worker);
    }
    dtctl_job_runner_t runner = {.options = &self->options, .supervisor.fd = -1};
    bool goes_on = s_take_slot (self);
    while (goes_on && atomic_fetch_add (&self->claimed, 1) < self->count) {
        const dt_job_t *job;
        const int code = dt_worker_next (worker, &job);
        const dtctl_job_end_t end = code ? (dtctl_job_end_t){0} : dtctl_job_run (&runner, job);
        pthread_mutex_lock (&self->lock);
        if (code == DT_SUCCESS) {
            s_report (self, job, &end);
        } else if (code != DT_NO_MESSAGE && self->exit_code == 0) {
            const dt_queue_name_t queue = dt_worker_queue (worker);
            self->exit_code = dtctl_queue_fail ("work", &queue, code, dt_worker_failure (worker));
        }
        if (self->exit_code) {
            s_stop (self, dt_worker_stop);
        }
        pthread_mutex_unlock (&self->lock);
        goes_on = code == DT_SUCCESS && (!end.has_left_slot || s_take_slot (self));
    }
    s_give_back (self, worker);
    atomic_fetch_add (&self->ended_threads, 1);
    sem_post (self->options.slots);
    sem_post (&self->ends);
    dtctl_job_runner_deinit (&runner);
    return NULL;
}

// Handle signals until all threads have ended. Returns whether one came.
static bool s_wait (s_work_t *self, size_t threads)
{
    uint64_t signalled_ms = 0;
    while (atomic_load (&self->ended_threads) < threads) {
        struct timespec due;
        clock_gettime (CLOCK_MONOTONIC, &due);
        due.tv_nsec += S_POLL_MS * 1000000L;
        due = (struct timespec){due.tv_sec + due.tv_nsec / 1000000000, due.tv_nsec % 1000000000};
        (void) sem_clockwait (&self->ends, CLOCK_MONOTONIC, &due);
        while (waitpid (-1, NULL, WNOHANG) > 0) {
            // The first process of a container inherits the daemons that commands leave behind.
        }
        const int number = atomic_exchange (&s_signal, 0);
        dtctl_note_signal (number);
        if (number && signalled_ms == 0) {
            signalled_ms = dtctl_now_ms ();
            s_stop (self, dt_worker_stop_gracefully);
            dtctl_complain ("work: finishing the running jobs; a second signal stops them");
        } else if (number && dtctl_now_ms () - signalled_ms >= DTCTL_AGAIN_MS) {
            atomic_store (&self->options.is_aborting, true);
            s_stop (self, dt_worker_stop);
        }
        if (signalled_ms && dtctl_now_ms () - signalled_ms >= self->grace_ms) {
            atomic_store (&self->options.is_late, true);
            s_stop (self, dt_worker_stop);
        }
    }
    return signalled_ms != 0;
}

static int s_run_threads (s_work_t *self)
{
    const struct sigaction action = {.sa_handler = s_on_signal, .sa_flags = SA_RESTART};
    struct sigaction interrupt, terminate;
    atomic_store (&s_signal, 0);
    sigaction (SIGINT, &action, &interrupt);
    sigaction (SIGTERM, &action, &terminate);
    if (dtctl_interrupted ()) { // It came just before the handler changed.
        s_on_signal (SIGINT);
    }
    sem_t slots;
    sem_init (&slots, 0, (unsigned) self->parallel);
    sem_init (&self->ends, 0, 0);
    self->options.slots = &slots;
    pthread_t threads[S_THREADS_MAX];
    size_t count = 0;
    while (count < self->threads && pthread_create (&threads[count], NULL, s_thread, self) == 0) {
        count++;
    }
    if (count < self->threads) {
        dtctl_complain ("work: cannot start enough threads; lower --parallel");
        s_stop (self, dt_worker_stop);
    }
    const bool was_signalled = s_wait (self, count);
    for (size_t i = 0; i < count; i++) {
        pthread_join (threads[i], NULL);
    }
    if (was_signalled) {
        s_stop (self, dt_worker_stop);
    }
    self->options.slots = NULL;
    sem_destroy (&slots);
    sem_destroy (&self->ends);
    sigaction (SIGINT, &interrupt, NULL);
    sigaction (SIGTERM, &terminate, NULL);
    return self->exit_code         ? self->exit_code
           : count < self->threads ? DTCTL_EXIT_ERROR
           : was_signalled         ? DTCTL_EXIT_SIGNAL
                                   : 0;
}

static int s_judge_drain (const s_work_t *self, uint32_t partition)
{
    const dt_queue_name_t queue = self->queues[partition];
    const dt_bytes_t path = queue.topic;
    dtctl_t *dtctl = self->options.dtctl;
    const dt_call_options_t options = {.group = dtctl->group};
    dt_consumer_t consumer;
    const int code = dt_client_queue_get (dtctl->client, &queue, &options, &consumer, NULL);
    if (code) {
        return dtctl_queue_fail ("work", &queue, code, NULL);
    }
    if (consumer.queue.dead > 0) {
        dtctl_complain ("work %.*s: the queue is drained, except for its dead letters (%" PRIu64
                        "); dtctl queue dead lists them",
                        (int) path.bytes, (const char *) path.data, consumer.queue.dead);
    }
    if (consumer.queue.missed > self->missed[partition]) {
        dtctl_complain ("work %.*s: the queue is drained, but it has missed %" PRIu64
                        " messages, which were deleted unfinished",
                        (int) path.bytes, (const char *) path.data,
                        consumer.queue.missed - self->missed[partition]);
        return DTCTL_EXIT_GAP;
    }
    return consumer.queue.dead > 0 ? DTCTL_EXIT_ERROR : 0;
}

// The exit code after --count was reached, or the queue was drained.
static int s_verdict (const s_work_t *self)
{
    uint64_t jobs = 0;
    for (size_t i = 0; i < DTCTL_JOB_RESULTS; i++) {
        jobs += self->results[i];
    }
    if (jobs == self->count) {
        return jobs == self->results[DTCTL_JOB_ACKNOWLEDGED] ? 0 : DTCTL_EXIT_ERROR;
    }
    int rc = 0;
    for (uint32_t i = 0; i < self->queue_count; i++) {
        const int each = s_judge_drain (self, i);
        rc = each > rc ? each : rc; // Missed messages outweigh dead letters.
    }
    return rc;
}

// A partition that is down must not hold up the others for long, so later requests get less time.
static void s_note_missed (s_work_t *self)
{
    dtctl_t *dtctl = self->options.dtctl;
    dt_call_options_t options = {.group = dtctl->group};
    for (uint32_t i = 0; i < self->queue_count; i++) {
        const dt_queue_name_t queue = self->queues[i];
        dt_consumer_t consumer;
        const int code = dt_client_queue_get (dtctl->client, &queue, &options, &consumer, NULL);
        if (code == DT_SUCCESS) {
            self->missed[i] = consumer.queue.missed;
        } else if (code != DT_NOT_FOUND) {
            options.timeout_ms = dtctl->timeout_ms / self->queue_count + S_POLL_MS;
        }
    }
}

// Append the flags that the queue contradicts. Appends nothing if the queue cannot be read.
static void s_list_differences (const s_work_t *self, const dt_queue_name_t *queue,
                                dt_buffer_t *text)
{
    dtctl_t *dtctl = self->options.dtctl;
    const dt_call_options_t options = {.group = dtctl->group};
    dt_consumer_t consumer;
    if (dt_client_queue_get (dtctl->client, queue, &options, &consumer, NULL) != DT_SUCCESS) {
        return;
    }
    const dt_queue_settings_t *has = &consumer.queue.settings, *wants = &self->declared;
    const struct {
        const char *flag;
        uint64_t has, wants;
        enum { NUMBER, DURATION, YES_NO } kind;
    } rows[] = {
        {"max-attempts", has->max_attempts, wants->max_attempts, NUMBER},
        {"backoff", has->backoff_ms, wants->backoff_ms, DURATION},
        {"max-backoff", has->max_backoff_ms, wants->max_backoff_ms, DURATION},
        {"max-open", has->max_open, wants->max_open, NUMBER},
        {"order-by-key", has->order_by_key, wants->order_by_key, YES_NO},
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (rows[i].wants == DT_UNCHANGED || rows[i].wants == rows[i].has) {
            continue;
        }
        dt_buffer_printf (text, "--%s is ", rows[i].flag);
        if (rows[i].kind == YES_NO) {
            dt_buffer_printf (text, "%s", rows[i].has ? "yes" : "no");
        } else if (rows[i].kind == NUMBER) {
            dt_buffer_printf (text, "%" PRIu64, rows[i].has);
        } else { // It is not rounded, so that it can be copied.
            const bool is_whole = rows[i].has % 1000 == 0;
            dt_buffer_printf (text, "%" PRIu64 "%s", rows[i].has / (is_whole ? 1000 : 1),
                              is_whole ? "s" : "ms");
        }
        dt_buffer_printf (text, ", not %s; ", dtctl_args_value (&dtctl->args, rows[i].flag));
    }
}

static int s_declare (dtctl_t *dtctl, dt_bytes_t path, uint32_t number, void *user)
{
    const s_work_t *self = user;
    const dt_queue_name_t queue = self->queues[number];
    const dt_call_options_t options = {.group = dtctl->group};
    dt_result_t *result;
    const int code =
        dt_client_queue_configure (dtctl->client, &queue, DT_QUEUE_DECLARE, &self->declared,
                                   &self->declared_flow, NULL, &options, &result);
    int rc = DTCTL_EXIT_PRECONDITION;
    dt_buffer_t flags = {0};
    if (code == DT_VALUE_EXISTS) {
        s_list_differences (self, &queue, &flags);
    }
    if (flags.bytes > 0) {
        dtctl_complain ("work %.*s: the queue already exists with other settings: %.*schange the "
                        "flags, or the queue (see dtctl queue set)",
                        (int) path.bytes, (const char *) path.data, (int) flags.bytes,
                        (const char *) flags.data);
    } else if (code == DT_VALUE_EXISTS) { // The general advice is about keys.
        dtctl_complain ("work %.*s: %.*s", (int) path.bytes, (const char *) path.data,
                        (int) result->message.bytes, (const char *) result->message.data);
    } else {
        rc = dt_code_is_success (code) ? 0 : dtctl_queue_fail ("work", &queue, code, result);
    }
    dt_buffer_deinit (&flags);
    dt_result_free (&result);
    return rc;
}

static int s_take_flags (s_work_t *self, dt_worker_options_t *how)
{
    dtctl_t *dtctl = self->options.dtctl;
    const dt_bytes_t consumer = dt_text (dtctl_args_value (&dtctl->args, "consumer"));
    if (!consumer.data) {
        return dtctl_usage (dtctl, "work needs --consumer NAME, the name of the queue");
    }
    if (dtctl->args.before_dashes > 1) {
        return dtctl_usage (dtctl,
                            "work takes only the topic's path before --, but '%s' follows it",
                            dtctl->args.arguments[1]);
    }
    if (dtctl->owner_session) {
        return dtctl_usage (dtctl, "work opens its own session: leave out --session");
    }
    if (dtctl_output_format (dtctl->out) == DTCTL_FORMAT_TABLE) {
        return dtctl_usage (dtctl, "a table is printed only at the end: use -o json");
    }
    int rc = dtctl_check_consumer (dtctl, "--consumer", consumer);
    rc = rc ? rc : dtctl_take_number (dtctl, "parallel", S_PARALLEL_MAX, &self->parallel);
    rc = rc ? rc : dtctl_take_number (dtctl, "count", UINT64_MAX, &self->count);
    rc = rc ? rc : dtctl_queue_take_settings (dtctl, &self->declared);
    rc = rc ? rc : dtctl_queue_take_flow (dtctl, &self->declared_flow);
    rc = rc ? rc : dtctl_queue_take_duration (dtctl, "job-timeout", 1, &self->options.timeout_ms);
    rc = rc ? rc : dtctl_queue_take_duration (dtctl, "grace", 0, &self->grace_ms);
    if (rc == 0 && (self->parallel == 0 || self->count == 0)) {
        rc = dtctl_usage (dtctl, "--%s must be at least 1", self->count ? "parallel" : "count");
    }
    self->queues->consumer = consumer;
    // The lease is this worker's own, and is not declared.
    how->lease_ms = dtctl_args_has (&dtctl->args, "lease") ? (uint32_t) self->declared.lease_ms : 0;
    self->declared.lease_ms = DT_UNCHANGED;
    how->drain = dtctl_args_has (&dtctl->args, "drain");
    return rc;
}

static int s_add_queue (s_work_t *self, const char *text)
{
    dtctl_t *dtctl = self->options.dtctl;
    if (self->topics.partitioned || self->queue_count == DT_PARTITIONS_MAX) {
        return dtctl_usage (dtctl, "--then needs topics without partitions, and at most %d of them",
                            (int) DT_PARTITIONS_MAX);
    }
    dt_bytes_t path;
    const int rc = dtctl_take_path (dtctl, text, false, &path);
    const char *dot = rc ? NULL : memrchr (path.data, '.', path.bytes);
    if (!dot) {
        return rc ? rc : dtctl_usage (dtctl, "--then takes TOPIC.CONSUMER, not '%s'", text);
    }
    const size_t bytes = (size_t) (dot - (const char *) path.data);
    dt_queue_name_t *queue = &self->queues[self->queue_count++];
    *queue =
        (dt_queue_name_t){dt_bytes (path.data, bytes), dt_bytes (dot + 1, path.bytes - bytes - 1)};
    self->options.topic = dt_text ("");
    return dtctl_check_consumer (dtctl, "--then", queue->consumer);
}

static int s_list_queues (s_work_t *self)
{
    for (uint32_t i = 0; i < self->topics.count; i++) {
        self->queues[self->queue_count++] =
            (dt_queue_name_t){dtctl_partitions_path (&self->topics, i), self->queues->consumer};
    }
    const dtctl_args_t *args = &self->options.dtctl->args;
    int rc = 0;
    for (const char *text = NULL; rc == 0 && (text = dtctl_args_next (args, "then", text));) {
        rc = s_add_queue (self, text);
    }
    return rc;
}

static int dtctl_work (dtctl_t *dtctl)
{
    s_work_t self = {
        .options.dtctl = dtctl, .parallel = 1, .grace_ms = UINT64_MAX, .count = UINT64_MAX};
    dt_worker_options_t how = {.notice = s_notice, .user = &self};
    dtctl->session_ttl_ms = DTCTL_QUEUE_SESSION_MS;
    int rc = s_take_flags (&self, &how);
    rc = rc ? rc : dtctl_job_check_command (dtctl->args.arguments[1]);
    rc = rc ? rc : dtctl_connect_when_writable (dtctl);
    rc = rc ? rc : dtctl_take_path (dtctl, dtctl->args.arguments[0], false, &self.options.topic);
    rc = rc ? rc : dtctl_partitions_await (&self.topics, dtctl, self.options.topic);
    rc = rc ? rc : s_list_queues (&self);
    if (rc == 0 && !dtctl_queue_is_unchanged (&self.declared, &self.declared_flow)) {
        rc = dtctl_partitions_each (&self.topics, dtctl, s_declare, &self);
        for (uint32_t i = self.topics.count; rc == 0 && i < self.queue_count; i++) {
            rc = s_declare (dtctl, self.queues[i].topic, i, &self);
        }
    }
    if (rc == 0 && how.drain) {
        s_note_missed (&self);
    }
    if (rc || dtctl_interrupted ()) {
        dtctl_partitions_close (&self.topics);
        return rc ? rc : DTCTL_EXIT_SIGNAL;
    }
    const dt_call_options_t options = {.group = dtctl->group};
    self.options.ack_options = dtctl_write_options (dtctl, 0);
    self.options.ack_options.timeout_ms = dtctl->timeout_ms;
    pthread_mutex_init (&self.lock, NULL);
    self.threads = 2 * self.parallel;
    for (size_t i = 0; i < self.threads; i++) {
        self.workers[i] = self.topics.partitioned
                              ? dt_partitioned_work (self.topics.partitioned, self.queues->consumer,
                                                     &how, &options)
                              : dt_worker_open_by_priority (dtctl->client, self.queues,
                                                            self.queue_count, &how, &options);
    }
    rc = s_run_threads (&self);
    bool may_hold = false;
    for (size_t i = 0; i < self.threads; i++) {
        may_hold |= dt_worker_close (&self.workers[i]) != 0;
    }
    if (may_hold && rc == DTCTL_EXIT_SIGNAL) {
        dtctl_complain (
            "work: the cluster has not confirmed the stop, so any jobs that this worker "
            "holds may lose an attempt");
    }
    pthread_mutex_destroy (&self.lock);
    rc = rc ? rc : s_verdict (&self);
    dtctl_partitions_close (&self.topics);
    return rc;
}

// clang-format off
static const dtctl_flag_t s_work_flags[] = {
    {"consumer", 0, "NAME", "the name of the queue (required)", false},
    {"then", 0, "TOPIC.CONSUMER", "work on this queue while those before it have no job", true},
    {"parallel", 0, "NUMBER", "run up to this many commands at once (default: 1)", false},
    {"lease", 0, "DURATION", "use this lease instead of the queue's", false},
    {"max-attempts", 0, "NUMBER", "declare the attempts of a job; 0: no limit", false},
    {"backoff", 0, "DURATION", "declare the first retry delay", false},
    {"max-backoff", 0, "DURATION", "declare the longest retry delay", false},
    {"max-open", 0, "NUMBER", "declare the most jobs that are open at once", false},
    {"order-by-key", 0, "yes|no", "declare whether the jobs of each key run in order", false},
    {"fair", 0, "yes|no", "declare whether the keys take turns", false},
    {"jitter", 0, "PERCENT", "declare by how much a retry delay may be shorter", false},
    {"rate", 0, "N/PERIOD", "declare the most jobs that start, such as 100/s", false},
    {"rate-per-key", 0, "N/PERIOD", "declare the same for each key", false},
    {"job-timeout", 0, "DURATION", "stop a command after this time, and fail its job", false},
    {"grace", 0, "DURATION", "after a signal, give running jobs back after this time", false},
    {"drain", 0, NULL, "exit when the queue has no unfinished message", false},
    {"count", 'n', "NUMBER", "exit after running the command this many times", false},
    {"json-input", 0, NULL, "pass the whole message, as dtctl read -o json prints it", false},
    {"txn", 0, NULL, "commit the command's output together with the acknowledgement", false},
    {0},
};

const dtctl_command_t dtctl_command_work = {
    "work", DTCTL_SECTION_TOPICS, "PATH -- COMMAND...",
    "run a command for each job of a work queue",
    "Workers with the same --consumer share the topic's messages. The first one creates the queue. The\n"
    "command gets the value on standard input. Its environment has DONGTING_JOB_TOPIC, _CONSUMER,\n"
    "_OFFSET, _ATTEMPT and _TIME_MS, and DONGTING_JOB_KEY if the message has a key without NUL bytes.\n"
    "The job of a schedule also has DONGTING_JOB_OCCURRENCE, and after an outage _MISSED_SINCE.\n"
    "\n"
    "A new queue gets the settings that you declare. If an existing queue differs in one of them, dtctl\n"
    "names the difference and exits with code 4.\n"
    "\n"
    "Exit code 0 acknowledges the job, and 65 makes it a dead letter at once. Any other code fails it,\n"
    "so that it is retried. The queue keeps the end of the command's error output as the reason. If the\n"
    "command cannot be started, the job is given back without losing an attempt, and dtctl exits with\n"
    "126 or 127.\n"
    "\n"
    "With --txn, the command prints a transaction (see dtctl txn --help) without an else section. It\n"
    "takes effect exactly once. If it is invalid or fails, or a condition does not hold, the job fails.\n"
    "So does a command that prints more than a transaction may have (32 MiB by default). If a topic,\n"
    "quota, disk or memory is full, dtctl keeps the job and retries the transaction. It fails that job\n"
    "at --job-timeout, and gives it back after a signal.\n"
    "\n"
    "dtctl extends the lease while the command runs, and keeps trying while the cluster is down. After\n"
    "SIGINT or SIGTERM, it finishes the running jobs. A job loses no attempt if that signal also ends\n"
    "its command, or if the command is stopped at the end of --grace. Another signal, at least a second\n"
    "later, ends the grace period at that moment. A command is also stopped if its job is lost or\n"
    "dtctl is killed. It and its child processes then get SIGTERM, and SIGKILL after 5 seconds.\n"
    "\n"
    "dtctl exits with 1 if --drain ends with dead letters in the queue, or if --count is reached and\n"
    "one of the jobs was not acknowledged. --drain exits with 12 if unfinished messages were deleted\n"
    "while it ran. Earlier losses are reported, but do not change the exit code.\n"
    "\n"
    "In a partitioned topic, jobs come from all partitions, and DONGTING_JOB_TOPIC is the partition.\n"
    "\n"
    "With -o json, dtctl prints a record for each job, and the command's output goes to standard error.\n"
    "\n"
    "  dtctl work jobs.resize --consumer thumbnails --parallel 8 --grace 20s -- ./resize.sh\n"
    "  dtctl work mail.urgent --consumer send --then mail.bulk.send -- ./send.sh\n"
    "  dtctl work jobs.resize --consumer counter --drain --txn -- echo incr jobs.count\n",
    s_work_flags, 2, DTCTL_ARGUMENTS_MAX, dtctl_work};
// clang-format on
