#include "dtkv/server/dtd/dtd_extras.h"

#include <string.h>
#include <unistd.h>

#include "base/dt_env_muted.h"
#include "base/dt_path_posix.h"
#include "dtkv/server/dtd/dtd_pid_file.h"
#include "transport/tcp/tcp_listen.h"

// Returns whether the extra works, or is not wanted. `is_retry`: the log has the cause already.
typedef bool (s_tend_fn) (dtd_extras_t *self, bool is_retry);

static bool s_can_listen (const dtd_extras_t *self, const char *endpoint)
{
    dt_env_t muted;
    dt_env_muted_init (&muted, self->env);
    char address[TCP_ADDRESS_BYTES];
    int fd = -1;
    if (tcp_listen (&muted, "retry", endpoint, 1, &fd, address) != 0) {
        return false;
    }
    (void) close (fd);
    return true;
}

static bool s_tend_log (dtd_extras_t *self, bool is_retry)
{
    (void) is_retry;
    return !dtd_log_lacks_file (self->log);
}

static bool s_tend_backup (dtd_extras_t *self, bool is_retry)
{
    (void) is_retry;
    return !self->backup || !dtd_backup_state (self->backup).is_broken;
}

static bool s_tend_upload (dtd_extras_t *self, bool is_retry)
{
    (void) is_retry;
    return !self->backup || !dtd_backup_state (self->backup).lacks_upload;
}

static bool s_tend_shipping (dtd_extras_t *self, bool is_retry)
{
    (void) is_retry;
    return !self->backup || !dtd_backup_state (self->backup).is_log_behind;
}

static bool s_tend_metrics (dtd_extras_t *self, bool is_retry)
{
    const node_config_t *config = self->config;
    if (!*config->metrics || self->metrics) {
        return true;
    }
    return (!is_retry || s_can_listen (self, config->metrics)) &&
           dtd_metrics_start (&self->metrics, config, self->node, self->log, self->backup,
                              self->start_ms, self->env) == 0;
}

// Without its certificate there is no console, and never an unencrypted one.
static bool s_tend_console (dtd_extras_t *self, bool is_retry)
{
    const node_config_t *config = self->config;
    if (!*config->console || self->console.has_http) {
        return true;
    }
    node_complaint_t why;
    if (is_retry &&
        (!s_can_listen (self, config->console) || dtd_console_check (config, &why) != 0)) {
        return false;
    }
    return dtd_console_open_http (&self->console) == 0;
}

static bool s_tend_zmq_api (dtd_extras_t *self, bool is_retry)
{
    if (!*self->config->zmq_api || self->console.zmq) {
        return true;
    }
    return (!is_retry || s_can_listen (self, self->config->zmq_api)) &&
           dtd_console_open_zmq (&self->console, is_retry) == 0;
}

static bool s_tend_pid_file (dtd_extras_t *self, bool is_retry)
{
    const char *name = self->config->pid_file;
    int error = *name && !self->has_pid_file
                    ? dtd_pid_file_write (dt_path_follow (name, &self->resolved_pid_file))
                    : 0;
    if (error && !dtd_pid_file_is_file (name)) {
        dt_log_warn (self->env, "dtd",
                     "cannot write the process id to %s, which is not a regular file: %s", name,
                     strerror (error));
        error = 0;
    } else if (error && !is_retry) {
        dt_log_error (self->env, "dtd", "cannot write pid file %s: %s", name, strerror (error));
    }
    self->has_pid_file = error == 0;
    return self->has_pid_file;
}

// Scripts take the pid file as a sign that the ports are open, so it comes last.
static const struct {
    const char *setting;
    s_tend_fn *tend;
} s_extras[] = {
    {"log-file", s_tend_log},
    {"backup-dir", s_tend_backup},
    {"metrics", s_tend_metrics},
    {"console", s_tend_console},
    {"zmq-api", s_tend_zmq_api},
    {"backup-upload", s_tend_upload},
    {"backup-log-every", s_tend_shipping},
    {"pid-file", s_tend_pid_file},
};

void dtd_extras_watch (dtd_extras_t *self)
{
    for (size_t i = 0; i < sizeof s_extras / sizeof *s_extras; i++) {
        const char *setting = s_extras[i].setting;
        const bool was_raised = self->alarms >> i & 1;
        const bool is_raised = !s_extras[i].tend (self, was_raised);
        if (is_raised == was_raised) {
            continue;
        }
        self->alarms ^= 1U << i;
        node_set_setting_alarm (self->node, i, is_raised ? setting : NULL);
        if (is_raised && s_extras[i].tend == s_tend_shipping) {
            dt_log_error (self->env, "dtd",
                          "alarm: the log in backup-dir is behind (setting backup-log-every), so a "
                          "restore would lack recent writes. The node keeps trying");
        } else if (is_raised) {
            dt_log_error (self->env, "dtd",
                          "alarm: the setting %s %s, for the reason above. The node serves "
                          "anyway, and keeps trying",
                          setting,
                          s_extras[i].tend == s_tend_backup ? "asks for backups, but they fail"
                                                            : "cannot be used");
        } else {
            dt_log_info (self->env, "dtd", "the setting %s works now, so its alarm has ended",
                         setting);
        }
    }
}

void dtd_extras_stop (dtd_extras_t *self)
{
    dtd_console_stop (&self->console);
    dtd_metrics_stop (&self->metrics);
}
