#include "dtkv/cli/files/dtctl_source.h"

#include <inttypes.h>

#include "base/dt_pause_posix.h"
#include "dtkv/cli/dtctl_reach.h"
#include "dtkv/cli/files/dtctl_backup.h"
#include "dtkv/service/service_retry.h"

enum { USUAL_FIRST_GROUP = 1, BUSY_WAIT_MS = 10 * 60 * 1000 };

static bool s_pause (void *context, uint32_t duration_ms)
{
    (void) context;
    if (duration_ms > 0) {
        dt_pause_ms (duration_ms);
    }
    return !dtctl_interrupted ();
}

static void s_note (void *context, const char *text)
{
    dtctl_progress_clear (&((dtctl_source_t *) context)->progress);
    dtctl_complain ("note: %s", text);
}

static void s_count (void *context, size_t bytes)
{
    dtctl_source_t *self = context;
    self->bytes += bytes;
    dtctl_progress_show (&self->progress, 0, self->bytes);
}

// Returns the exit code.
static int s_explain (const dtctl_source_t *self, save_fault_t fault, const admin_link_t *link,
                      const char *text)
{
    const char *action = self->action;
    switch (fault) {
    case SAVE_REQUEST_FAILED:
        return dtctl_fail (action, dt_bytes (NULL, 0), link->result.code, link->reply);
    case SAVE_NOT_CURRENT:
        dtctl_complain (
            "%s: nothing is saved, because the backup could lack acknowledged writes: %s", action,
            text);
        dtctl_complain (
            "%s: name another node with --endpoint (dtctl cluster shows them), wait longer "
            "with --timeout, or save this node's old data with --consistency stale",
            action);
        return DTCTL_EXIT_UNAVAILABLE;
    case SAVE_STILL_BUSY:
        dtctl_complain ("%s: the node is still writing another snapshot after %" PRIu64
                        " ms; use --timeout to wait longer",
                        action, self->save.port.busy_wait_ms);
        return DTCTL_EXIT_UNAVAILABLE;
    case SAVE_INTERRUPTED:
        dtctl_complain ("%s: %s", action, text);
        return DTCTL_EXIT_SIGNAL;
    default:
        return dtctl_fail_answer (action);
    }
}

// After a survey, another member can be tried, so the failure of one node is not printed here.
static bool s_fail (void *context, save_fault_t fault, const admin_link_t *link, const char *text)
{
    dtctl_source_t *self = context;
    const int code = link->result.code;
    const bool is_request = fault == SAVE_REQUEST_FAILED && code != DT_DENIED;
    const bool prints =
        self->save.view.catalog.groups_count == 0 || !(is_request || fault == SAVE_NOT_CURRENT);
    dtctl_progress_clear (&self->progress);
    int rc = DTCTL_EXIT_UNAVAILABLE;
    if (prints) {
        rc = s_explain (self, fault, link, text);
    } else if (is_request && code != DT_UNKNOWN_GROUP && code != DT_OUTCOME_UNKNOWN) {
        rc = dtctl_exit_of (code, DT_OUTCOME_NOT_DONE);
    }
    if (self->exit_code == 0 || rc == DTCTL_EXIT_DENIED || rc == DTCTL_EXIT_SIGNAL) {
        self->exit_code = rc ? rc : DTCTL_EXIT_ERROR;
    }
    return prints;
}

void dtctl_source_init (dtctl_source_t *self, dtctl_t *ctl, const char *action)
{
    *self = (dtctl_source_t){.ctl = ctl, .action = action};
    dtctl_backup_env (&self->env, action);
    dtctl_progress_init (&self->progress, "saved");
    const save_port_t port = {
        .cluster = dtctl_view_source (ctl, 0),
        .env = &self->env,
        .options = {.timeout_ms = ctl->timeout_ms,
                    .read_mode = ctl->read_mode,
                    .max_age_ms = ctl->max_age_ms,
                    .min_index = ctl->min_index},
        .busy_wait_ms = dtctl_args_has (&ctl->args, "timeout") ? ctl->timeout_ms : BUSY_WAIT_MS,
        .first_group = USUAL_FIRST_GROUP,
        .context = self,
        .pause = s_pause,
        .note = s_note,
        .count = s_count,
        .fail = s_fail,
    };
    save_source_init (&self->save, &port);
}

void dtctl_source_deinit (dtctl_source_t *self)
{
    save_source_deinit (&self->save);
}

int dtctl_source_survey (dtctl_source_t *self)
{
    backup_why_t why;
    if (save_source_survey (&self->save, &why) != 0) {
        dtctl_complain ("%s: cannot list the groups of the cluster: %s", self->action, why.text);
        return DTCTL_EXIT_UNAVAILABLE;
    }
    return 0;
}
