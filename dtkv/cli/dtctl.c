// dtctl - the connection of a command, and the options of its calls.

#include "dtkv/cli/dtctl.h"

#include <string.h>

#include "base/dt_pause_posix.h"
#include "dtkv/client/open/client_open.h"
#include "dtkv/service/service_retry.h"

enum { S_RETRY_MS = 500, S_REMIND_MS = 60000, S_READ_ONLY = -1 };

bool dtctl_is (const dtctl_t *self, const char *name)
{
    return self->command && strcmp (self->command->name, name) == 0;
}

bool dtctl_has_key_of (const dtctl_t *self, const dtctl_t *other)
{
    const char *own = dtctl_args_value (&self->args, "key");
    const char *others = dtctl_args_value (&other->args, "key");
    return own && others ? strcmp (own, others) == 0 : own == others;
}

// A command of the shell that wants no session of its own works with the shell's connection.
static bool s_may_share (const dtctl_t *self)
{
    return self->shell && self->session_ttl_ms == 0 && self->group == self->shell->group &&
           strcmp (self->endpoints, self->shell->endpoints) == 0 &&
           dtctl_has_key_of (self, self->shell);
}

static bool s_is_access_init (const dtctl_t *self)
{
    return dtctl_is (self, "access") && self->args.arguments_count > 0 &&
           strcmp (self->args.arguments[0], "init") == 0;
}

// Nodes turned us away, or the user's own key cannot be used.
static int s_fail_key (const dtctl_t *self, const char *error)
{
    const dtctl_secret_t *secret = &self->secret;
    if (s_is_access_init (self) && !secret->is_named) {
        dtctl_complain ("%s", error); // the command adds its own advice: use the admin socket
    } else if (!secret->path) {
        dtctl_complain ("%s: give --key FILE; dtctl key new creates a client key", error);
    } else if (secret->is_named) {
        dtctl_complain ("%s (using the client key in %s)", error, secret->path);
    } else {
        dtctl_complain (
            "%s (using the client key in %s; give --key FILE for another key, or --key none)",
            error, secret->path);
    }
    return DTCTL_EXIT_DENIED;
}

bool dtctl_is_telling (int code)
{
    return code == DT_DENIED || dtctl_is_over_connections (code) ||
           (code != DT_SUCCESS && dt_client_open_reason () == DT_REASON_UNKNOWN_HOST);
}

// With `may_wait`, a read-only group gives S_READ_ONLY and no complaint.
static int s_connect (dtctl_t *self, bool may_wait)
{
    if (s_may_share (self)) {
        int rc = self->shell->client ? 0 : dtctl_connect (self->shell);
        self->client = self->shell->client;
        self->limits = self->shell->limits;
        if (rc == 0) {
            client_open_set_patience (self->client, self->timeout_ms);
        }
        return rc;
    }
    dt_client_options_t options;
    char error[DTCTL_ERROR_BYTES] = "";
    dt_client_options_init (&options);
    options.endpoints = self->endpoints;
    options.name = "dtctl";
    options.group = self->group;
    options.timeout_ms = self->timeout_ms;
    options.connect_timeout_ms = self->timeout_ms;
    options.session = self->session_ttl_ms > 0;
    options.session_ttl_ms = self->session_ttl_ms;
    uint64_t start_ms = dtctl_now_ms ();
    int code =
        dtctl_open (&self->secret, &self->client, &options, self->timeout_ms, error, sizeof error);
    self->spent_ms = (uint32_t) (dtctl_now_ms () - start_ms);
    if (code == DT_SUCCESS) {
        code = dt_client_limits (self->client, &self->limits);
    }
    if (code == DT_SUCCESS) {
        return 0;
    }
    if (code == DT_READ_ONLY && may_wait) {
        return S_READ_ONLY;
    }
    if (code == DT_DENIED) {
        return s_fail_key (self, error);
    }
    if (dtctl_is_over_connections (code)) {
        dtctl_complain ("%s; " DTCTL_CONNECTIONS_REMEDY, error);
        return DTCTL_EXIT_UNAVAILABLE;
    }
    if (code == DT_TIMEOUT && dt_client_open_reason () == DT_REASON_OVER_SHARE) {
        dtctl_complain ("%s; try again, or give a longer --timeout", error);
        return DTCTL_EXIT_UNAVAILABLE;
    }
    if (dtctl_is_telling (code) || dt_client_open_reason () == DT_REASON_UNREACHABLE) {
        dtctl_complain ("%s; use --endpoint to choose another node", error);
        return DTCTL_EXIT_UNAVAILABLE;
    }
    if (code == DT_TIMEOUT && dt_client_open_reason () == DT_REASON_NO_SESSION) {
        return dtctl_fail ("open a session", dt_bytes (NULL, 0), code, NULL);
    }
    if (code == DT_TIMEOUT || code == DT_NOT_READY) {
        const char *key = dtctl_args_value (&self->args, "endpoint")
                              ? NULL
                              : dtctl_secret_of_others (&self->secret);
        dtctl_complain ("no node answered at %s within %u ms; check that a node is running at this "
                        "address, or choose another address with --endpoint%s%s%s",
                        self->endpoints, self->timeout_ms,
                        dtctl_args_has (&self->args, "timeout")
                            ? "; a distant node needs a --timeout of ten round trips"
                            : "",
                        key ? "; to use the nodes listed in your key file, give --key " : "",
                        key ? key : "");
        return DTCTL_EXIT_UNAVAILABLE;
    }
    dtctl_complain ("cannot connect to %s: %s%s%s", self->endpoints, dt_code_text (code),
                    *error ? ": " : "", error);
    return dtctl_exit_of (code, DT_OUTCOME_NOT_DONE);
}

int dtctl_connect (dtctl_t *self)
{
    return s_connect (self, false);
}

int dtctl_connect_when_writable (dtctl_t *self)
{
    int rc = s_connect (self, true);
    if (rc == S_READ_ONLY) {
        dtctl_catch_signals ();
    }
    // Once a node has answered, the address is known to be right, so an outage is waited for too.
    for (uint64_t remind_ms = 0;
         rc == S_READ_ONLY || (remind_ms > 0 && rc == DTCTL_EXIT_UNAVAILABLE);) {
        if (rc == S_READ_ONLY && dtctl_now_ms () >= remind_ms) {
            dtctl_complain ("%s: %s; still trying", self->command->name,
                            dt_code_text (DT_READ_ONLY));
            remind_ms = dtctl_now_ms () + S_REMIND_MS;
        }
        dt_pause_ms (S_RETRY_MS);
        rc = s_connect (self, true);
        rc = dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : rc;
    }
    return rc;
}

dt_call_options_t dtctl_call_options (dtctl_t *self, uint32_t flags)
{
    uint32_t timeout_ms = self->timeout_ms > self->spent_ms ? self->timeout_ms - self->spent_ms : 1;
    self->spent_ms = 0;
    return (dt_call_options_t){.group = self->group,
                               .timeout_ms = timeout_ms,
                               .flags = flags,
                               .read_mode = self->read_mode,
                               .min_index = self->min_index,
                               .max_age_ms = self->max_age_ms};
}

dt_call_options_t dtctl_write_options (dtctl_t *self, uint32_t flags)
{
    dt_call_options_t options = dtctl_call_options (self, flags);
    options.session = self->owner_session;
    options.guards = self->guard_count ? self->guards : NULL;
    options.guard_count = self->guard_count;
    return options;
}
