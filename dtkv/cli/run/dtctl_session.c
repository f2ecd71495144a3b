// dtctl_session - the command session: open, keepalive, close; ls is in dtctl_session_list.c.

#include <inttypes.h>
#include <string.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_command.h"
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

static int dtctl_session (dtctl_t *self)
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

// clang-format off
static const dtctl_flag_t s_session_flags[] = {
    {"ttl", 0, "DURATION",
     "open: the session expires after this long without a keepalive (default: 60s)", false},
    {"id", 0, "NUMBER",
     "open: derive the session id from this number; fail if that session is open", false},
    {"long", 'l', NULL, "ls: show the keys that each session owns", false},
    {"limit", 0, "NUMBER", "ls: show at most this many sessions", false},
    {0},
};

const dtctl_command_t dtctl_command_session = {
    "session", DTCTL_SECTION_LOCKS, "open|ls|keepalive|close [ID]",
    "open, list, renew or close sessions (etcd: leases)",
    "open        start a session and print its id\n"
    "ls [ID]     list the group's sessions, with the time left and the number of keys owned. With\n"
    "            an ID or with -l, also list those keys. Only an ID includes the keys in other groups\n"
    "keepalive   renew a session\n"
    "close       end a session\n"
    "\n"
    "A session expires if it receives no keepalive or write within its time to live. When a\n"
    "session ends, the keys it owns are removed. The exit code is 3 if the session has already\n"
    "ended.\n"
    "A session can own keys in every group. If you open it with --group, give that group in each\n"
    "command that names the session.\n"
    "\n"
    "Session 0 means no session. The JSON fields session and owner_session are numbers, which jq and\n"
    "JavaScript may round. The fields session_id and owner_session_id have the exact ids as strings.\n"
    "\n"
    "  id=$(dtctl session open --ttl 30s)\n"
    "  dtctl put --session $id --owned services.web.7 up\n"
    "  dtctl put --session $id --take-over services.web.7 up    even if an earlier run still owns it\n"
    "  dtctl session keepalive $id\n"
    "  dtctl session ls $id\n"
    "  dtctl session close $id\n"
    "  id=$(dtctl session open --id 4711 --ttl 720h)   --id 4711 always gives the same $id\n"
    "  dtctl put --attach $id app.banner 'all is well'\n",
    s_session_flags, 1, 2, dtctl_session};
// clang-format on
