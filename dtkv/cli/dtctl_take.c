// dtctl_take - what the command line, files and the terminal give to a command.

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_env_posix.h"
#include "dtkv/cli/dtctl_advice.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_path.h"
#include "dtkv/cli/text/dtctl_text.h"

#define VALUE_LIMIT "; dtctl group set can raise value-bytes-max"

// Does `/` mean the root, as it does elsewhere? Not if there is a key of that name: other programs'
// keys may have been imported as they are.
static bool s_slash_is_root (dtctl_t *self)
{
    dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *result;
    int code = dt_client_get (self->client, dt_text ("/"), &options, &result);
    dt_result_free (&result);
    return code == DT_NOT_FOUND;
}

int dtctl_take_path (dtctl_t *self, const char *text, bool root_allowed, dt_bytes_t *path)
{
    size_t bytes = strlen (text);
    dtctl_path_trim (&text, &bytes);
    switch (dtctl_path_check (text, bytes, self->limits.key_bytes_max, self->limits.depth_max)) {
    case DTCTL_PATH_EMPTY_SEGMENT:
        return dtctl_usage (
            self, "%s: a path must consist of names joined by single dots, such as app.db.url",
            text);
    case DTCTL_PATH_TOO_LONG:
        dtctl_complain ("%.40s...: the path has %zu bytes, but the node allows at most %" PRIu64,
                        text, bytes, self->limits.key_bytes_max);
        return DTCTL_EXIT_LIMIT;
    case DTCTL_PATH_TOO_DEEP:
        dtctl_complain ("%.40s...: the path has %zu segments, but the node allows at most %" PRIu64,
                        text, dtctl_path_depth (text, bytes), self->limits.depth_max);
        return DTCTL_EXIT_LIMIT;
    case DTCTL_PATH_OK:
        break;
    }
    if (bytes == 0 && !root_allowed) {
        return dtctl_usage (self, "the root is not a key; give a path such as app.db.url");
    }
    bool root = bytes == 0 || (root_allowed && strcmp (text, "/") == 0 && s_slash_is_root (self));
    *path = root ? dt_bytes (NULL, 0) : dt_bytes (text, bytes);
    if (self->client) {
        dtctl_note_pattern (self, *path);
    }
    return 0;
}

int dtctl_take_scope (dtctl_t *self, const char *text, dt_bytes_t *path)
{
    return *text ? dtctl_take_path (self, text, true, path)
                 : dtctl_usage (self, "the path is empty; for the whole tree, give . as the path");
}

int dtctl_check_target (dtctl_t *self, const char *text, dt_bytes_t path)
{
    if (path.bytes == 0 || path.bytes == strlen (text)) {
        return 0;
    }
    return dtctl_usage (self,
                        "%s: a name is missing beside the dot; for all of %.*s, leave out the dot",
                        text, (int) path.bytes, (const char *) path.data);
}

int dtctl_check_key (dtctl_t *self, const char *where, dt_bytes_t key, bool root_allowed)
{
    const dt_limits_t *limits = &self->limits;
    bool root = key.bytes == 0 || (key.bytes == 1 && *(const char *) key.data == '.');
    switch (dtctl_path_check (key.data, key.bytes, limits->key_bytes_max, limits->depth_max)) {
    case DTCTL_PATH_OK:
        return !root || root_allowed ? 0 : dtctl_usage (self, "%s: the root is not a key", where);
    case DTCTL_PATH_EMPTY_SEGMENT:
        return dtctl_usage (self, "%s: a key must consist of names joined by single dots", where);
    case DTCTL_PATH_TOO_LONG:
        dtctl_complain ("%s: the key has %zu bytes, but the node allows at most %" PRIu64, where,
                        key.bytes, limits->key_bytes_max);
        break;
    case DTCTL_PATH_TOO_DEEP:
        dtctl_complain ("%s: the key has %zu segments, but the node allows at most %" PRIu64, where,
                        dtctl_path_depth (key.data, key.bytes), limits->depth_max);
        break;
    }
    return DTCTL_EXIT_LIMIT;
}

int dtctl_check_value (dtctl_t *self, const char *where, dt_bytes_t value)
{
    if (value.bytes > self->limits.value_bytes_max) {
        dtctl_complain ("%s: the value has %zu bytes, but the node allows at most %" PRIu64, where,
                        value.bytes, self->limits.value_bytes_max);
        return DTCTL_EXIT_LIMIT;
    }
    return 0;
}

int dtctl_read_all (int fd, const char *name, uint64_t limit, const char *allowed,
                    dt_buffer_t *buffer)
{
    for (;;) {
        uint8_t *place = dt_buffer_reserve (buffer, 64 * 1024);
        ssize_t got = read (fd, place, 64 * 1024);
        if (got == 0) {
            return 0;
        }
        if (got < 0 && errno == EINTR) {
            continue;
        }
        if (got < 0) {
            dtctl_complain ("cannot read %s: %s", name, strerror (errno));
            return DTCTL_EXIT_ERROR;
        }
        buffer->bytes += (size_t) got;
        if (buffer->bytes > limit) {
            dtctl_complain ("%s has more than the %" PRIu64 " bytes that %s", name, limit, allowed);
            return DTCTL_EXIT_LIMIT;
        }
    }
}

static int s_add_to_lines (int fd, const char *name, dtctl_lines_t *lines)
{
    char text[64 * 1024];
    ssize_t got = read (fd, text, sizeof text);
    if (got < 0 && errno == EINTR) {
        return dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : 0;
    }
    if (got < 0) {
        dtctl_complain ("cannot read %s: %s", name, strerror (errno));
        return DTCTL_EXIT_ERROR;
    }
    if ((got > 0 ? dtctl_lines_add (lines, text, (size_t) got) : dtctl_lines_end (lines)) != 0) {
        dtctl_complain ("%s, after line %" PRIu64 ": %s", name, lines->number,
                        DTCTL_LINES_ENCODING);
        return DTCTL_EXIT_USAGE;
    }
    return 0;
}

int dtctl_read_line (int fd, const char *name, dtctl_lines_t *lines, const char **line,
                     size_t *bytes)
{
    int rc = 0;
    *line = NULL;
    while (rc == 0) {
        if (dtctl_lines_next (lines, line, bytes) != 0) {
            dtctl_complain ("%s, line %" PRIu64
                            ": it has more than %zu bytes, which is too long for any command",
                            name, lines->number, lines->line_bytes_max);
            return DTCTL_EXIT_LIMIT;
        }
        if (*line || lines->is_complete) {
            return 0;
        }
        rc = s_add_to_lines (fd, name, lines);
    }
    return rc;
}

int dtctl_read_file (const char *name, uint64_t limit, const char *allowed, dt_buffer_t *buffer)
{
    int fd = open (name, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        dtctl_complain ("cannot open %s: %s", name, strerror (errno));
        return DTCTL_EXIT_ERROR;
    }
    int rc = dtctl_read_all (fd, name, limit, allowed, buffer);
    close (fd);
    return rc;
}

int dtctl_take_value (dtctl_t *self, size_t argument, dt_buffer_t *buffer, dt_bytes_t *value)
{
    const char *file = dtctl_args_value (&self->args, "file");
    const char *text =
        argument < self->args.arguments_count ? self->args.arguments[argument] : NULL;
    uint64_t limit = self->limits.value_bytes_max;
    if (file && text) {
        return dtctl_usage (self, "the value is given twice, by --file and as an argument");
    }
    if (!file && !text) {
        return dtctl_usage (self, "the value is missing: give it as an argument ('' for an empty "
                                  "value), use --file FILE, or give - to read standard input");
    }
    static const char allowed[] = "the node allows for a value" VALUE_LIMIT;
    int rc = 0;
    if (text && strcmp (text, "-") == 0) {
        rc = dtctl_read_all (STDIN_FILENO, "standard input", limit, allowed, buffer);
    } else if (file) {
        rc = dtctl_read_file (file, limit, allowed, buffer);
    } else if (strlen (text) > limit) {
        dtctl_complain ("the value has %zu bytes, but the node allows at most %" PRIu64 VALUE_LIMIT,
                        strlen (text), limit);
        return DTCTL_EXIT_LIMIT;
    } else {
        *value = dt_text (text);
        return 0;
    }
    if (rc == 0) {
        *value = dt_bytes (buffer->data, buffer->bytes);
    }
    return rc;
}

int dtctl_take_number (dtctl_t *self, const char *flag, uint64_t max, uint64_t *number)
{
    const char *text = dtctl_args_value (&self->args, flag);
    // As get -l and ls -l show them: v2 @14.
    bool marked = text && (*text == '@' || (*text == 'v' && strcmp (flag, "version") == 0));
    if (text && dtctl_parse_number (text + marked, max, number) != 0) {
        return dtctl_usage (self, "--%s %s: give a whole number of at most %" PRIu64, flag, text,
                            max);
    }
    return 0;
}

const void *dtctl_take_action (dtctl_t *self, const void *rows, size_t row_bytes, const char *advice,
                               const char *refusal)
{
    const char *command = self->command->name, *name = self->args.arguments[0];
    const dtctl_action_t *action = rows;
    while (action->name && strcmp (action->name, name) != 0) {
        action = (const void *) ((const char *) action + row_bytes);
    }
    if (!action->name) {
        (void) dtctl_usage (self, "%s %s: %s", command, name, advice);
        return NULL;
    }
    for (const dtctl_flag_t *flag = self->command->flags; action->flags && flag->name; flag++) {
        if (dtctl_args_has (&self->args, flag->name) && !strstr (action->flags, flag->name)) {
            (void) dtctl_usage (self, "%s %s %s --%s", command, name, refusal, flag->name);
            return NULL;
        }
    }
    return action;
}

bool dtctl_confirm (const char *question)
{
    if (!isatty (STDIN_FILENO) || !isatty (STDERR_FILENO)) {
        return false;
    }
    dt_buffer_t shown = {0};
    dtctl_text_controls (&shown, question, strlen (question));
    fprintf (stderr, "%.*s [y/N] ", (int) shown.bytes, (const char *) shown.data);
    dt_buffer_deinit (&shown);
    char answer[16] = "";
    if (!fgets (answer, sizeof answer, stdin)) {
        return false;
    }
    return strcasecmp (answer, "y\n") == 0 || strcasecmp (answer, "yes\n") == 0;
}

static volatile sig_atomic_t s_signalled;
static volatile uint64_t s_signalled_ms; // for the handler alone
static volatile sig_atomic_t s_terminated;

static void s_on_signal (int number)
{
    uint64_t now_ms = dtctl_now_ms ();
    dtctl_note_signal (number);
    if (!s_signalled) {
        s_signalled_ms = now_ms;
        s_signalled = 1;
    } else if (now_ms - s_signalled_ms >= DTCTL_AGAIN_MS) {
        signal (number, SIG_DFL); // the work hangs
        raise (number);
    }
}

void dtctl_note_signal (int number)
{
    if (number == SIGTERM) {
        s_terminated = 1;
    }
}

void dtctl_end_as_asked (int exit_code)
{
    if (s_terminated && (exit_code == DTCTL_EXIT_SIGNAL || exit_code == 128 + SIGTERM)) {
        signal (SIGTERM, SIG_DFL);
        raise (SIGTERM); // does nothing to the first process of a container
    }
}

bool dtctl_interrupted (void)
{
    return s_signalled != 0;
}

void dtctl_catch_signals (void)
{
    struct sigaction action = {.sa_handler = s_on_signal};
    s_signalled = 0;
    sigemptyset (&action.sa_mask);
    sigaction (SIGINT, &action, NULL);
    sigaction (SIGTERM, &action, NULL);
}

int64_t dtctl_now_ns (void)
{
    dt_env_t env;
    dt_env_posix_init (&env, -1, DT_LOG_ERROR);
    return env.now_ns (&env);
}

uint64_t dtctl_now_ms (void)
{
    return (uint64_t) dtctl_now_ns () / 1000000;
}
