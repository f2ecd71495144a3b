#include "transport/tcp/tcp_renewal.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/dt_calendar.h"
#include "base/dt_memory.h"

enum { FILE_BYTES_MAX = 16 * 1024 * 1024, KEY_BYTES = 16 * 1024 };

static void s_wipe (dt_buffer_t *text)
{
    if (text->data) {
        explicit_bzero (text->data, text->bytes);
    }
    dt_buffer_deinit (text);
}

// Returns the problem, or NULL.
static const char *s_read_all (int fd, dt_buffer_t *text)
{
    dt_buffer_reserve (text, KEY_BYTES); // Growing would leave a copy of a key in freed memory.
    ssize_t got = 0;
    do {
        uint8_t *end = dt_buffer_reserve (text, 1);
        got = read (fd, end, text->capacity - text->bytes);
        text->bytes += got > 0 ? (size_t) got : 0;
    } while (got > 0 && text->bytes <= FILE_BYTES_MAX);
    if (got != 0) {
        return strerror (got < 0 ? errno : EFBIG);
    }
    text->data[text->bytes] = 0;
    return text->bytes == 0 ? "the file is empty" : NULL;
}

// Returns whether the contents or the problem have changed.
static bool s_read (tcp_renewal_file_t *self, bool takes_pipe)
{
    if (!self->path || self->is_pipe) {
        return false;
    }
    dt_buffer_t text = {0};
    const char *problem = "it is not a regular file";
    struct stat status;
    const int fd = open (self->path, O_RDONLY | O_CLOEXEC | (takes_pipe ? 0 : O_NONBLOCK));
    if (fd < 0 || fstat (fd, &status) != 0) {
        problem = strerror (errno);
    } else if (takes_pipe || S_ISREG (status.st_mode)) {
        self->is_pipe = !S_ISREG (status.st_mode);
        problem = s_read_all (fd, &text);
    }
    if (fd >= 0) {
        close (fd);
    }
    const bool is_same = problem == self->problem && text.bytes == self->text.bytes &&
                         (text.bytes == 0 || memcmp (text.data, self->text.data, text.bytes) == 0);
    s_wipe (&self->text);
    self->text = text;
    self->problem = problem;
    return !is_same;
}

static bool s_read_both (tcp_renewal_t *self, bool takes_pipes)
{
    const bool has_new_certificates = s_read (&self->certificates, takes_pipes);
    return s_read (&self->key, takes_pipes) || has_new_certificates;
}

bool tcp_renewal_refuse (tcp_renewal_t *self, const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (self->why, sizeof self->why, format, arguments);
    va_end (arguments);
    return false;
}

bool tcp_renewal_refuse_key (tcp_renewal_t *self)
{
    return tcp_renewal_refuse (self, "%s is not the key of the first certificate in %s",
                               self->key.path, self->certificates.path);
}

// If not, this records why.
static bool s_is_valid_now (tcp_renewal_t *self, tcp_renewal_dates_t dates)
{
    const int64_t now_ms = self->options.env->wall_ms (self->options.env);
    const bool is_early = now_ms < dates.begins_ms;
    if (!is_early && now_ms <= dates.expires_ms) {
        return true;
    }
    char moment[DT_CALENDAR_BYTES];
    dt_calendar_write ((uint64_t) (is_early ? dates.begins_ms : dates.expires_ms), moment);
    return tcp_renewal_refuse (self, "the certificate from %s %s %.*s", self->certificates.path,
                               is_early ? "is not valid before" : "expired at", DT_CALENDAR_BYTES,
                               moment);
}

bool tcp_renewal_admits (tcp_renewal_t *self, tcp_renewal_dates_t dates)
{
    self->offered = dates;
    self->is_waiting = self->has_started && !s_is_valid_now (self, dates);
    return !self->is_waiting;
}

static bool s_load (tcp_renewal_t *self)
{
    self->is_waiting = false;
    if (!self->options.load (self->options.server, self)) {
        return false;
    }
    self->in_use = self->offered;
    self->has_started = true;
    return true;
}

bool tcp_renewal_start (tcp_renewal_t *self, const tcp_renewal_options_t *options,
                        const char *certificates, const char *key)
{
    *self = (tcp_renewal_t){.options = *options,
                            .certificates.path = dt_strdup (certificates),
                            .key.path = key ? dt_strdup (key) : NULL};
    (void) s_read_both (self, options->takes_pipes);
    return s_load (self);
}

void tcp_renewal_check (tcp_renewal_t *self)
{
    const dt_env_t *env = self->options.env;
    const char *part = self->options.part;
    const bool is_pair = self->key.path != NULL;
    if (s_read_both (self, false) || (self->is_waiting && s_is_valid_now (self, self->offered))) {
        if (s_load (self)) {
            dt_log_info (env, part, "using the new %s in %s",
                         is_pair ? "certificate" : "client CAs", self->certificates.path);
        } else {
            dt_log_error (env, part, "%s; the current %s in use", self->why,
                          is_pair ? "certificate stays" : "client CAs stay");
        }
    }
    const bool is_invalid = is_pair && !s_is_valid_now (self, self->in_use);
    if (is_invalid && !self->has_warned) {
        dt_log_error (env, part, "%s; it is in use, so clients will refuse to connect", self->why);
    }
    self->has_warned = is_invalid;
}

void tcp_renewal_deinit (tcp_renewal_t *self)
{
    s_wipe (&self->certificates.text);
    s_wipe (&self->key.text);
    free (self->certificates.path);
    free (self->key.path);
}
