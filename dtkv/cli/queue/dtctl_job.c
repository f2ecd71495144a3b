#include "dtkv/cli/queue/dtctl_job.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <sysexits.h>
#include <unistd.h>

#include "base/dt_pause_posix.h"
#include "dtkv/cli/data/dtctl_txn.h"
#include "dtkv/cli/queue/dtctl_job_errors.h"
#include "dtkv/cli/queue/dtctl_message.h"
#include "dtkv/cli/queue/dtctl_queue.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/service/service_retry.h"

#define S_GRACE_NS INT64_C (5000000000) // From SIGTERM to SIGKILL.

enum {
    S_POLL_MS = 50,
    S_RETRY_MS = 200,
    S_SIGNAL_MS = 1000, // A signal to a whole service may reach dtctl so much later than a command.
    S_DOUBT_MS =
        400, // Any other failure of a command that has run for longer waits so long for one.
    S_SPACE_RETRY_MS_MAX = 3200,
    S_REMIND_MS = 60000,
    S_EXIT_NOT_EXECUTABLE = 126,
    S_EXIT_NO_COMMAND = 127,
    S_VARIABLES = 8,
    S_VARIABLE_BYTES = 128 * 1024 + 1, // One more than execve accepts, so it refuses a cut value.
};

typedef struct {
    const char *name;
    bool is_set;
    char text[S_VARIABLE_BYTES]; // NAME=VALUE.
} s_variable_t;

struct dtctl_job_shared {
    int start_error; // The errno that kept the command from running.
    s_variable_t variables[S_VARIABLES];
};

typedef struct {
    const dtctl_job_options_t *options;
    dtctl_job_runner_t *runner;
    const dt_job_t *job;
    int input;
    int output; // -1 without --txn.
    dtctl_job_errors_t errors;
    dt_txn_t *txn;                 // What the command has printed, with --txn.
    dtctl_statements_t statements; // Those of `txn`.
    uint64_t started_ms;
    dt_settle_action_t action;
    dtctl_job_end_t end;
} s_job_t;

__attribute__ ((format (printf, 3, 4))) static void
s_decide (s_job_t *self, dt_settle_action_t action, const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    (void) vsnprintf (self->end.reason, sizeof self->end.reason, format, arguments);
    va_end (arguments);
    self->action = action;
}

// The command's process --------------------------------------------------------------------------

// Returns 0 or an errno.
static int s_check_file (const char *path)
{
    struct stat file;
    return stat (path, &file) != 0 || eaccess (path, X_OK) != 0 ? errno
           : S_ISREG (file.st_mode)                             ? 0
                                                                : EACCES;
}

static int s_search_path (const char *command)
{
    const char *list = getenv ("PATH");
    int error = list ? ENOENT : 0; // Only execvp knows the default.
    while (list && error) {
        const int bytes = (int) strcspn (list, ":");
        char path[PATH_MAX];
        (void) snprintf (path, sizeof path, "%.*s%s%s", bytes, list, bytes ? "/" : "", command);
        const int found = s_check_file (path);
        error = found == 0 || found == EACCES ? found : error;
        list = list[bytes] ? list + bytes + 1 : NULL;
    }
    return error;
}

int dtctl_job_check_command (const char *command)
{
    const int error = strchr (command, '/') ? s_check_file (command) : s_search_path (command);
    if (error == 0) {
        return 0;
    }
    dtctl_complain ("work: cannot run %s: %s", command, strerror (error));
    return error == ENOENT ? S_EXIT_NO_COMMAND : S_EXIT_NOT_EXECUTABLE;
}

static void s_set_bytes (s_variable_t *variable, const char *name, dt_bytes_t value)
{
    variable->name = name;
    variable->is_set = value.data && !memchr (value.data, 0, value.bytes);
    if (variable->is_set) {
        (void) snprintf (variable->text, sizeof variable->text, "%s=%.*s", name, (int) value.bytes,
                         (const char *) value.data);
    }
}

static dt_bytes_t s_header (const dt_message_t *message, const char *name)
{
    dt_bytes_t value = {0};
    for (uint32_t i = 0; i < message->header_count; i++) {
        const dt_header_t *header = &message->headers[i];
        if (header->name.bytes == strlen (name) &&
            memcmp (header->name.data, name, header->name.bytes) == 0) {
            value = header->value;
        }
    }
    return value;
}

static void s_set_number (s_variable_t *variable, const char *name, uint64_t number)
{
    char text[24];
    (void) snprintf (text, sizeof text, "%" PRIu64, number);
    s_set_bytes (variable, name, dt_text (text));
}

static void s_set_variables (s_variable_t variables[static S_VARIABLES], const dt_job_t *job)
{
    const dt_message_t *message = &job->message;
    s_set_bytes (&variables[0], "DONGTING_JOB_TOPIC", job->topic);
    s_set_bytes (&variables[1], "DONGTING_JOB_CONSUMER", dt_worker_queue (job->worker).consumer);
    s_set_bytes (&variables[2], "DONGTING_JOB_KEY", message->key);
    s_set_number (&variables[3], "DONGTING_JOB_OFFSET", message->offset);
    s_set_bytes (&variables[4], "DONGTING_JOB_OCCURRENCE", s_header (message, "occurrence"));
    s_set_bytes (&variables[5], "DONGTING_JOB_MISSED_SINCE", s_header (message, "missed-since"));
    s_set_number (&variables[6], "DONGTING_JOB_TIME_MS", message->time_ms);
    s_set_number (&variables[7], "DONGTING_JOB_ATTEMPT", job->attempt);
}

static int s_become_command (void *user)
{
    const dtctl_job_runner_t *runner = user;
    const dtctl_args_t *args = &runner->options->dtctl->args;
    const char *words[DTCTL_ARGUMENTS_MAX] = {NULL};
    memcpy (words, args->arguments + 1, (args->arguments_count - 1) * sizeof *words);
    for (size_t i = 0; i < S_VARIABLES; i++) {
        s_variable_t *variable = &runner->shared->variables[i];
        (void) (variable->is_set ? putenv (variable->text) : unsetenv (variable->name));
    }
    runner->shared->start_error = 0;
    execvp (args->arguments[1], (char *const *) words);
    runner->shared->start_error = errno;
    return S_EXIT_NOT_EXECUTABLE;
}

// Running ----------------------------------------------------------------------------------------

// Files instead of pipes: the command need not read its input. Returns 0 or an errno.
static int s_open_files (s_job_t *self)
{
    const dtctl_t *dtctl = self->options->dtctl;
    const dt_message_t *message = &self->job->message;
    if (dtctl_args_has (&dtctl->args, "txn")) {
        self->output = memfd_create ("transaction", MFD_CLOEXEC | MFD_ALLOW_SEALING);
        // Without the seal, `echo > /dev/stdout` would silently erase the earlier statements.
        if (self->output < 0 || fcntl (self->output, F_ADD_SEALS, F_SEAL_SHRINK) != 0 ||
            fcntl (self->output, F_SETFL, O_APPEND) != 0) {
            return errno;
        }
    }
    self->input = memfd_create ("message", MFD_CLOEXEC);
    if (self->input < 0) {
        return errno;
    }
    const bool is_json = dtctl_args_has (&dtctl->args, "json-input");
    dtctl_output_t *out = dtctl_output_new (
        self->input, is_json ? DTCTL_FORMAT_JSON : DTCTL_FORMAT_SIMPLE, dtctl->hex);
    dtctl_output_simple_raw (out, message->value.data, message->value.bytes);
    dtctl_message_record (out, message, dtctl->hex);
    int error = 0;
    return dtctl_output_destroy (&out, &error) ? error
           : lseek (self->input, 0, SEEK_SET)  ? errno
                                               : 0;
}

static void s_say (const char *text)
{
    dtctl_complain ("%s", text);
}

static bool s_is_overdue (const s_job_t *self)
{
    const uint64_t timeout_ms = self->options->timeout_ms;
    return timeout_ms && dtctl_now_ms () - self->started_ms >= timeout_ms;
}

// Whether the output is too long. It is then sealed, because the command may ignore SIGTERM.
static bool s_cap_output (const s_job_t *self)
{
    struct stat file;
    if (self->output < 0 || fstat (self->output, &file) != 0 ||
        (uint64_t) file.st_size <= dtctl_txn_text_max (self->options->dtctl)) {
        return false;
    }
    (void) fcntl (self->output, F_ADD_SEALS, F_SEAL_GROW);
    return true;
}

static const char s_late[] = "the command was stopped at the end of the grace period";
static const char s_aborted[] = "the command was stopped together with its worker";

static const char *s_why_stop (const s_job_t *self)
{
    if (!dt_job_held (self->job)) {
        return "the command was stopped, because the job is no longer held";
    }
    if (s_is_overdue (self)) {
        return "the command was stopped at the job timeout";
    }
    return atomic_load (&self->options->is_aborting) ? s_aborted
           : atomic_load (&self->options->is_late)   ? s_late
                                                     : NULL;
}

// Whether a signal to all processes of the service has made the command fail. The supervisor is one of them,
// so it also tells of a command that has caught the signal. If the signal reaches the command's child first,
// nothing tells. Such a failure waits while the next job runs. Quick failures do not, or they would pile up.
static bool s_is_shut_down (s_job_t *self, const dtctl_supervisor_end_t *end, bool was_stopping)
{
    const int number =
        WIFSIGNALED (end->status) ? WTERMSIG (end->status) : WEXITSTATUS (end->status) - 128;
    const bool is_likely = number == SIGTERM || number == SIGINT || end->was_signalled;
    if (end->status == 0 || (WIFEXITED (end->status) && WEXITSTATUS (end->status) == EX_DATAERR) ||
        (!is_likely && (was_stopping || dtctl_now_ms () - self->started_ms <= S_DOUBT_MS))) {
        return false;
    }
    if (!is_likely) {
        self->end.has_left_slot = true;
        sem_post (self->options->slots);
    }
    const service_retry_t pause =
        service_retry (is_likely ? S_SIGNAL_MS : S_DOUBT_MS, S_POLL_MS, NULL);
    while (!atomic_load (&self->options->is_stopping) && !service_retry_is_over (&pause)) {
        (void) service_retry_wait (&pause);
    }
    return atomic_load (&self->options->is_stopping);
}

static void s_wait (s_job_t *self, dtctl_supervisor_t *supervisor)
{
    self->started_ms = dtctl_now_ms ();
    const char *why = NULL;
    dtctl_supervisor_end_t end;
    bool was_stopping = false; // While the command still ran.
    while (!dtctl_supervisor_ended (supervisor, &end)) {
        was_stopping = atomic_load (&self->options->is_stopping);
        why = why ? why : s_why_stop (self);
        if (s_cap_output (self) || why) {
            dtctl_supervisor_tell (supervisor, DTCTL_SUPERVISOR_STOP);
        }
        struct pollfd polled[] = {{supervisor->fd, POLLIN, 0},
                                  dtctl_job_errors_pass (&self->errors)};
        (void) poll (polled, 2, S_POLL_MS);
    }
    if (s_cap_output (self)) {
        s_decide (self, DT_SETTLE_FAIL,
                  "the command's output is over the limit of %" PRIu64 " bytes for a transaction",
                  dtctl_txn_text_max (self->options->dtctl));
    } else if (why && end.lost) {
        // A command that was asked to stop may exit with 0 although its work is not done.
        s_decide (self, why == s_late || why == s_aborted ? DT_SETTLE_RELEASE : DT_SETTLE_FAIL,
                  "%s", why);
        self->runner->shared->start_error = 0;
    } else if (s_is_shut_down (self, &end, was_stopping)) {
        s_decide (self, DT_SETTLE_RELEASE, "the signal that stops dtctl has ended the command too");
        self->runner->shared->start_error = 0;
    } else if (WIFSIGNALED (end.status)) {
        s_decide (self, DT_SETTLE_FAIL, "killed by signal %d", WTERMSIG (end.status));
    } else if (WEXITSTATUS (end.status) != 0) {
        s_decide (self, WEXITSTATUS (end.status) == EX_DATAERR ? DT_SETTLE_REJECT : DT_SETTLE_FAIL,
                  "exit code %d", WEXITSTATUS (end.status));
    }
}

// Returns 0, or the errno that kept the command from starting.
static int s_run (s_job_t *self)
{
    dtctl_job_runner_t *runner = self->runner;
    if (!runner->shared) {
        void *shared = mmap (NULL, sizeof *runner->shared, PROT_READ | PROT_WRITE,
                             MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        if (shared == MAP_FAILED) {
            return errno;
        }
        runner->shared = shared;
    }
    runner->shared->start_error = EAGAIN; // It stays if the supervisor cannot fork.
    s_set_variables (runner->shared->variables, self->job);
    int error = s_open_files (self);
    error = error ? error : dtctl_job_errors_open (&self->errors);
    const bool is_json = dtctl_output_format (self->options->dtctl->out) == DTCTL_FORMAT_JSON;
    dtctl_supervisor_files_t files = {
        .input = self->input, .output = self->output < 0 && is_json ? STDERR_FILENO : self->output};
    dtctl_job_errors_attach (&self->errors, &files);
    const dtctl_supervisor_options_t options = {
        .command = s_become_command, .say = s_say, .user = runner, .grace_ns = S_GRACE_NS};
    error = error ? error : dtctl_supervisor_start_job (&runner->supervisor, &options, &files);
    if (self->input >= 0) {
        close (self->input);
    }
    if (error == 0) {
        s_wait (self, &runner->supervisor);
        error = runner->shared->start_error;
    }
    dtctl_job_errors_close (&self->errors);
    return error;
}

void dtctl_job_runner_deinit (dtctl_job_runner_t *self)
{
    dtctl_supervisor_dismiss (&self->supervisor);
    if (self->shared) {
        munmap (self->shared, sizeof *self->shared);
    }
}

// Settling ---------------------------------------------------------------------------------------

static int s_send (const s_job_t *self, dt_result_t **result_p)
{
    const dt_call_options_t *options = &self->options->ack_options;
    char text[DT_REASON_BYTES_MAX + 1];
    const dt_bytes_t reason = dtctl_job_errors_explain (&self->errors, self->end.reason, text);
    switch (self->action) {
    case DT_SETTLE_ACK:
        return self->txn ? dt_worker_commit (self->job->worker, self->txn, options, result_p)
                         : dt_job_ack (self->job, options, result_p);
    case DT_SETTLE_FAIL:
        return dt_job_fail (self->job, DT_BACKOFF, reason, result_p);
    case DT_SETTLE_REJECT:
        return dt_job_reject (self->job, reason, result_p);
    default:
        return dt_job_release (self->job, 0, result_p);
    }
}

// Send until a node answers. Repeating is safe, because a job can be settled only once.
static int s_insist (s_job_t *self, dt_result_t **result_p, bool *is_uncertain)
{
    for (uint64_t remind_ms = 0;; dt_pause_ms (S_RETRY_MS)) {
        dt_result_free (result_p);
        const int code = s_send (self, result_p);
        const int rc = dtctl_exit_of (code, *result_p ? (*result_p)->outcome : DT_OUTCOME_NOT_DONE);
        *is_uncertain |= rc == DTCTL_EXIT_UNKNOWN;
        if (rc != DTCTL_EXIT_UNKNOWN && rc != DTCTL_EXIT_UNAVAILABLE &&
            code != DT_SESSION_UNKNOWN && code != DT_READ_ONLY) {
            return code;
        }
        if (atomic_load (&self->options->is_aborting) || atomic_load (&self->options->is_late)) {
            if (!*self->end.reason) {
                s_decide (self, self->action, "the cluster was unavailable until dtctl stopped");
            }
            return DT_NOT_HELD; // The worker tries to release the job.
        }
        if (dtctl_now_ms () >= remind_ms) {
            const bool names_limit = code == DT_BUSY && *result_p && (*result_p)->message.bytes > 0;
            const dt_bytes_t why =
                names_limit ? (*result_p)->message : client_result_cause (code, *result_p);
            dtctl_complain ("work: %s is not settled yet: %.*s; still trying", self->end.name,
                            (int) why.bytes, (const char *) why.data);
            remind_ms = dtctl_now_ms () + S_REMIND_MS;
        }
    }
}

// Report a refused acknowledgement, and note it as the job's reason. Returns the exit code.
static int s_explain (s_job_t *self, int code, const dt_result_t *result)
{
    char statement[160] = "", action[340];
    dtctl_txn_blame (&self->statements.txn, result, statement, sizeof statement);
    (void) snprintf (self->end.reason, sizeof self->end.reason, "the %s failed%s%s: %s",
                     self->txn ? "transaction" : "acknowledgement", *statement ? " at " : "",
                     statement, dt_code_text (code));
    (void) snprintf (action, sizeof action, "work: %s%s%s", self->end.name, *statement ? ", " : "",
                     statement);
    return dtctl_fail (action, dt_bytes (NULL, 0), code, result);
}

static bool s_lacks_space (int code)
{
    return code == DT_TOPIC_FULL || code == DT_OVER_QUOTA || code == DT_NO_SPACE ||
           code == DT_NO_MEMORY;
}

// Sleep, unless the job must be given up first; its action is then no longer to acknowledge.
static void s_pause (s_job_t *self, uint64_t pause_ms)
{
    const service_retry_t pause = service_retry (pause_ms, S_POLL_MS, NULL);
    do {
        (void) service_retry_wait (&pause);
        if (atomic_load (&self->options->is_stopping) || !dt_job_held (self->job)) {
            self->action = DT_SETTLE_RELEASE;
        } else if (s_is_overdue (self)) {
            self->action = DT_SETTLE_FAIL;
        }
    } while (self->action == DT_SETTLE_ACK && !service_retry_is_over (&pause));
}

// A lack of space would hit every job, so failing them would turn the backlog into dead letters.
static int s_insist_on_space (s_job_t *self, dt_result_t **result_p, bool *is_uncertain)
{
    int code = s_insist (self, result_p, is_uncertain);
    uint64_t pause_ms = S_POLL_MS, remind_ms = 0;
    while (self->action == DT_SETTLE_ACK && s_lacks_space (code)) {
        if (dtctl_now_ms () >= remind_ms) {
            (void) s_explain (self, code, *result_p);
            dtctl_complain ("work: %s waits for space; still trying", self->end.name);
            remind_ms = dtctl_now_ms () + S_REMIND_MS;
        }
        s_pause (self, pause_ms);
        pause_ms *= pause_ms < S_SPACE_RETRY_MS_MAX ? 2 : 1;
        code = s_insist (self, result_p, is_uncertain);
    }
    if (self->action == DT_SETTLE_ACK && remind_ms > 0) { // It has waited for space.
        *self->end.reason = 0;
    }
    return code;
}

// If the acknowledgement was refused, decide to fail the job instead.
static bool s_is_refused (s_job_t *self, int code, const dt_result_t *result)
{
    bool has_held = true;
    dt_iterator_t results;
    if (code == DT_SUCCESS && self->txn && dt_result_txn (result, &has_held, &results) &&
        !has_held) {
        s_decide (self, DT_SETTLE_FAIL, "the conditions of the transaction do not hold");
    } else if (code != DT_SUCCESS && code != DT_NOT_HELD) {
        const int rc = s_explain (self, code, result);
        self->action = DT_SETTLE_FAIL;
        // The next job's transaction may well succeed, but the other refusals would hit every job.
        self->end.exit_code = !self->txn || code == DT_FENCED ? rc : 0;
    }
    return self->action != DT_SETTLE_ACK;
}

static dtctl_job_result_t s_settle (s_job_t *self)
{
    dt_result_t *result = NULL;
    bool is_uncertain = false;
    int code = s_insist_on_space (self, &result, &is_uncertain);
    if (self->action == DT_SETTLE_ACK &&
        dtctl_txn_route (self->options->dtctl, &self->statements.txn, result, &self->txn)) {
        code = s_insist_on_space (self, &result, &is_uncertain);
    }
    if (self->action == DT_SETTLE_ACK && s_is_refused (self, code, result)) {
        code = s_insist (self, &result, &is_uncertain);
    }
    if (code != DT_SUCCESS && code != DT_NOT_HELD && self->end.exit_code == 0) {
        const dt_queue_name_t queue = dt_worker_queue (self->job->worker);
        self->end.exit_code = dtctl_queue_fail ("work", &queue, code, result);
    }
    uint64_t dead = 0;
    const bool is_dead = code == DT_SUCCESS && dt_result_count (result, &dead) && dead > 0;
    dt_result_free (&result);
    if (code != DT_SUCCESS) {
        return is_uncertain ? DTCTL_JOB_UNKNOWN : DTCTL_JOB_LOST;
    }
    return self->action == DT_SETTLE_ACK       ? DTCTL_JOB_ACKNOWLEDGED
           : self->action == DT_SETTLE_RELEASE ? DTCTL_JOB_RELEASED
           : is_dead                           ? DTCTL_JOB_DEAD
                                               : DTCTL_JOB_FAILED;
}

static void s_name (s_job_t *self)
{
    const dt_bytes_t topic = self->job->topic;
    const size_t parent = self->options->topic.bytes ? self->options->topic.bytes + 1 : 0;
    const size_t digits = topic.bytes > parent ? topic.bytes - parent : 0;
    (void) snprintf (self->end.name, sizeof self->end.name, "job %" PRIu64 "%s%.*s",
                     self->job->message.offset,
                     !digits  ? ""
                     : parent ? " of partition "
                              : " of ",
                     (int) digits, (const char *) topic.data + topic.bytes - digits);
}

dtctl_job_end_t dtctl_job_run (dtctl_job_runner_t *runner, const dt_job_t *job)
{
    const dtctl_job_options_t *options = runner->options;
    s_job_t self = {.options = options,
                    .runner = runner,
                    .job = job,
                    .input = -1,
                    .output = -1,
                    .errors = DTCTL_JOB_ERRORS_NONE,
                    .action = DT_SETTLE_ACK};
    s_name (&self);
    dtctl_statements_init (&self.statements);
    const int error = s_run (&self);
    if (error) {
        s_decide (&self, DT_SETTLE_RELEASE, "cannot run %.300s: %s",
                  options->dtctl->args.arguments[1], strerror (error));
        self.end.exit_code = error == ENOENT ? S_EXIT_NO_COMMAND : S_EXIT_NOT_EXECUTABLE;
    }
    if (self.output >= 0) {
        if (self.action == DT_SETTLE_ACK &&
            (lseek (self.output, 0, SEEK_SET) != 0 ||
             dtctl_txn_read (options->dtctl, self.output, "the command's output", &self.statements,
                             &self.txn) != 0)) {
            s_decide (&self, DT_SETTLE_FAIL, "the command's output is not a valid transaction");
        }
        close (self.output);
    }
    self.end.result = s_settle (&self);
    dt_txn_destroy (&self.txn);
    dtctl_statements_deinit (&self.statements);
    return self.end;
}
