#include "dtkv/cli/dtctl_caller.h"

#include "dtkv/cli/dtctl_reach.h"
#include "dtkv/service/tree/document_entries.h"

static dtctl_t *s_dtctl (service_caller_t *base)
{
    return ((dtctl_caller_t *) base)->dtctl;
}

// Returns the words with which the message begins.
static const char *s_begin_message (service_caller_t *base)
{
    const dtctl_caller_t *self = (dtctl_caller_t *) base;
    if (self->progress) {
        dtctl_progress_clear (self->progress);
    }
    return self->action ? self->action : self->dtctl->command->name;
}

static dt_call_options_t s_options (service_caller_t *base, uint32_t flags)
{
    return dtctl_call_options (s_dtctl (base), flags);
}

static dt_call_options_t s_write_options (service_caller_t *base)
{
    return dtctl_write_options (s_dtctl (base), 0);
}

static int s_fail (service_caller_t *base, dt_bytes_t path, int code, const dt_result_t *result)
{
    return dtctl_fail (s_begin_message (base), path, code, result);
}

static int s_refuse (service_caller_t *base, service_fault_t fault, const char *why)
{
    static const int exit_codes[] = {
        [SERVICE_INVALID] = DTCTL_EXIT_USAGE,        [SERVICE_IN_THE_WAY] = DTCTL_EXIT_PRECONDITION,
        [SERVICE_CHANGED] = DTCTL_EXIT_PRECONDITION, [SERVICE_TOO_BIG] = DTCTL_EXIT_LIMIT,
        [SERVICE_UNSTEADY] = DTCTL_EXIT_UNAVAILABLE, [SERVICE_BAD_TYPES] = DTCTL_EXIT_ERROR,
        [SERVICE_NOT_FOUND] = DTCTL_EXIT_NOT_FOUND,
    };
    const dtctl_caller_t *self = (dtctl_caller_t *) base;
    const char *action = s_begin_message (base);
    switch (fault) {
    case SERVICE_BAD_RANGE:
        return dtctl_usage (self->dtctl, "%s", why);
    case SERVICE_BAD_REPLY:
        return dtctl_fail_answer (action);
    case SERVICE_BAD_CONFIRMATION:
        return dtctl_fail_written (action);
    default:
        dtctl_complain ("%s%s%s: %s", action, self->subject ? " " : "",
                        self->subject ? self->subject : "", why);
        return exit_codes[fault];
    }
}

static void s_note (service_caller_t *base, const char *text)
{
    dtctl_complain ("%s: %s", s_begin_message (base), text);
}

static dt_client_t *s_open (service_caller_t *base, const char *endpoint)
{
    enum { CONNECT_MS = 2000 };
    dt_client_options_t options;
    dt_client_options_init (&options);
    options.endpoints = endpoint;
    options.name = "dtctl";
    options.connect_timeout_ms = CONNECT_MS;
    dt_client_t *client = NULL;
    char why[ADMIN_WHY_BYTES];
    const int code = dtctl_reach (s_dtctl (base), &client, &options, why);
    return code == DT_SUCCESS ? client : NULL;
}

static void s_close (service_caller_t *base, dt_client_t *client)
{
    (void) base;
    dt_client_close (&client);
}

dtctl_caller_t dtctl_caller (dtctl_t *dtctl)
{
    return (dtctl_caller_t){.base = {.client = dtctl->client,
                                     .limits = dtctl->limits,
                                     .room = &document_room_largest,
                                     .is_interrupted = dtctl_interrupted,
                                     .options = s_options,
                                     .write_options = s_write_options,
                                     .fail = s_fail,
                                     .refuse = s_refuse,
                                     .note = s_note,
                                     .open = s_open,
                                     .close = s_close},
                            .dtctl = dtctl};
}
