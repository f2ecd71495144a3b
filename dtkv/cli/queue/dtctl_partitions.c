#include "dtkv/cli/queue/dtctl_partitions.h"

#include "base/dt_assert.h"
#include "dtkv/cli/text/dtctl_path.h"
#include "dtkv/client/wire/client_code.h"
#include "dtkv/service/service_retry.h"

enum { S_RETRY_MS = 200, S_REMIND_MS = 60000 };

// Returns the code of an outage, or 0.
static int s_open (dtctl_partitions_t *self, dtctl_t *dtctl, dt_bytes_t path,
                   dt_result_t **result_p)
{
    const dt_call_options_t options = dtctl_call_options (dtctl, 0);
    *self = (dtctl_partitions_t){.path = path};
    const int code = dtctl_partitioned_open (dtctl, path, &options, &self->partitioned, result_p);
    self->count = code ? 1 : dt_partitioned_count (self->partitioned);
    if (dtctl_exit_of (code, DT_OUTCOME_NOT_DONE) == DTCTL_EXIT_UNAVAILABLE ||
        client_result_is_hidden_outage (*result_p)) {
        return code;
    }
    dt_result_free (result_p);
    return 0;
}

int dtctl_partitions_open (dtctl_partitions_t *self, dtctl_t *dtctl, dt_bytes_t path)
{
    dt_result_t *result;
    const int code = s_open (self, dtctl, path, &result);
    return code ? dtctl_fail_free (dtctl->command->name, path, code, &result) : 0;
}

int dtctl_partitions_await (dtctl_partitions_t *self, dtctl_t *dtctl, dt_bytes_t path)
{
    dtctl_catch_signals ();
    dtctl->spent_ms = 0; // Otherwise a slow start would be reported as an outage.
    const service_retry_t retry = service_retry (UINT64_MAX, S_RETRY_MS, dtctl_interrupted);
    for (uint64_t remind_ms = 0;; (void) service_retry_wait (&retry)) {
        dt_result_t *result;
        const int code = s_open (self, dtctl, path, &result);
        const bool is_over = code == 0 || dtctl_interrupted ();
        if (!is_over && dtctl_now_ms () >= remind_ms) {
            const dt_bytes_t why = client_result_cause (code, result);
            dtctl_complain ("%s %.*s: %.*s; still trying", dtctl->command->name, (int) path.bytes,
                            (const char *) path.data, (int) why.bytes, (const char *) why.data);
            remind_ms = dtctl_now_ms () + S_REMIND_MS;
        }
        dt_result_free (&result);
        if (is_over) {
            return dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : 0;
        }
    }
}

void dtctl_partitions_close (dtctl_partitions_t *self)
{
    dt_partitioned_close (&self->partitioned);
}

dt_bytes_t dtctl_partitions_path (const dtctl_partitions_t *self, uint32_t number)
{
    dt_assert (number < self->count);
    return self->partitioned ? dt_partitioned_path (self->partitioned, number) : self->path;
}

int dtctl_partitions_each (const dtctl_partitions_t *self, dtctl_t *dtctl, dtctl_partition_fn *run,
                           void *user)
{
    int first = 0;
    uint32_t failed = 0;
    for (uint32_t i = 0; i < self->count; i++) {
        const int rc = run (dtctl, dtctl_partitions_path (self, i), i, user);
        first = first ? first : rc;
        failed += rc != 0;
    }
    if (failed > 0 && failed < self->count) {
        dtctl_complain ("%s: %u of %u partitions have failed; it is safe to run the command again",
                        dtctl->command->name, failed, self->count);
    }
    return first;
}

void dtctl_partitions_label (dtctl_t *dtctl, dt_bytes_t path, const char *after)
{
    dt_assert (dtctl->args.arguments_count > 1);
    const char *typed = dtctl->args.arguments[1];
    size_t bytes = strlen (typed);
    dtctl_path_trim (&typed, &bytes);
    if (path.bytes > bytes) {
        dtctl_output_simple_bytes (dtctl->out, path.data, path.bytes);
        dtctl_output_simple (dtctl->out, "%s", after);
    }
}
