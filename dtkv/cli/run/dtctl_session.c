// dtctl_session - the command session: open, keepalive, close; ls is in dtctl_session_list.c.

#include <inttypes.h>
#include <string.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/client/dt_client_lease.h"

enum { S_TTL_MS = 60000, S_TTL_MS_MIN = 1000, S_TTL_MS_MAX = 86400000 };

static void s_report (dtctl_t *self, uint64_t id, uint64_t ttl_ms)
{
    dtctl_output_simple (self->out, "%" PRIu64 "\n", id);
    dtctl_output_begin (self->out);
    dtctl_output_session (self->out, "session", id);
    dtctl_output_number (self->out, "ttl_ms", ttl_ms);
    dtctl_output_end (self->out);
}

static int s_open (dtctl_t *self)
{
    uint64_t id = 0, ttl_ms = S_TTL_MS;
    const char *text = dtctl_args_value (&self->args, "ttl");
    const bool wished = dtctl_args_has (&self->args, "id");
    if (self->args.arguments_count > 1) {
        return dtctl_usage (
            self,
            "session open takes no ID argument: the node assigns the id, or derives it from --id");
    }
    if (text && (dt_quantity_duration (text, &ttl_ms) != 0 || ttl_ms < S_TTL_MS_MIN ||
                 (ttl_ms > S_TTL_MS_MAX && !wished))) {
        return dtctl_usage (
            self, "--ttl %s: give a duration from 1s to 24h; a longer duration requires --id",
            text);
    }
    int rc = dtctl_take_number (self, "id", UINT64_MAX, &id);
    rc = rc == 0 ? dtctl_connect (self) : rc;
    if (rc != 0) {
        return rc;
    }
    dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    int code = wished ? dt_client_session_open_as (self->client, id, ttl_ms, &options, &result)
                      : dt_client_session_open (self->client, (uint32_t) ttl_ms, &options, &result);
    if (code) {
        return dtctl_fail_free ("session open", dt_bytes (NULL, 0), code, &result);
    }
    rc = dt_result_session (result, &id, &ttl_ms) ? 0 : dtctl_fail_written ("session open");
    if (rc == 0) {
        s_report (self, id, ttl_ms);
    }
    dt_result_free (&result);
    return rc;
}

static int s_keep_or_close (dtctl_t *self, bool close)
{
    uint64_t id;
    const char *text = self->args.arguments_count > 1 ? self->args.arguments[1] : "";
    if (dtctl_args_has (&self->args, "ttl")) {
        return dtctl_usage (self, "--ttl is only for session open");
    }
    if (dtctl_args_has (&self->args, "id")) {
        return dtctl_usage (self, "--id is only for session open; to name an existing session, "
                                  "give its id as an argument");
    }
    if (dtctl_parse_number (text, UINT64_MAX, &id) != 0 || id == 0) {
        return dtctl_usage (
            self, "'%s' is not a session id: give the number that session open printed", text);
    }
    int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    int code = close ? dt_client_session_close (self->client, id, &options, &result)
                     : dt_client_session_keepalive (self->client, id, &options, &result);
    if (code == DT_SESSION_UNKNOWN) {
        dtctl_complain ("session %" PRIu64 " has ended or never existed", id);
        dt_result_free (&result);
        return DTCTL_EXIT_NOT_FOUND;
    }
    if (code) {
        return dtctl_fail_free (close ? "session close" : "session keepalive", dt_bytes (NULL, 0),
                                code, &result);
    }
    dt_result_free (&result);
    return DTCTL_EXIT_OK;
}

int dtctl_session (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    bool lists = dtctl_args_has (&self->args, "long") || dtctl_args_has (&self->args, "limit");
    if (lists && strcmp (verb, "ls") != 0) {
        return dtctl_usage (self, "--long and --limit are only for session ls");
    }
    if (strcmp (verb, "open") == 0) {
        return s_open (self);
    }
    if (strcmp (verb, "keepalive") == 0 || strcmp (verb, "close") == 0) {
        return s_keep_or_close (self, strcmp (verb, "close") == 0);
    }
    if (strcmp (verb, "ls") == 0) {
        return dtctl_session_list (self);
    }
    return dtctl_usage (self, "session %s: unknown subcommand; use open, ls, keepalive or close",
                        verb);
}
