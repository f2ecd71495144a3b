// dtctl_main - reads the command line, and runs one command.

#include <ctype.h>
#include <errno.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_quantity.h"
#include "base/dt_streams_posix.h"
#include "base/dt_word.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_advice.h"
#include "dtkv/cli/dtctl_omission.h"
#include "dtkv/cli/shell/dtctl_guess.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/cli/text/dtctl_path.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "transport/protocol/protocol_endpoint_list.h"

#define S_ENDPOINT_DEFAULT "127.0.0.1"

enum { S_TIMEOUT_MS_MAX = 600000 };

static char *s_endpoints (const char *text)
{
    dt_buffer_t out = {0};
    size_t bytes;
    protocol_endpoint_list_read (
        &out, text, &(protocol_endpoint_defaults_t){"127.0.0.1", PROTOCOL_SERVICE_PORT});
    dt_buffer_append (&out, "", 1);
    return (char *) dt_buffer_detach (&out, &bytes);
}

// Give the global flags that a line of the shell left out the values that the shell was given.
static void s_take_shell (dtctl_t *self)
{
    for (const dtctl_flag_t *flag = dtctl_global_flags; self->shell && flag->name; flag++) {
        const char *value = dtctl_args_value (&self->shell->args, flag->name);
        if (value) {
            dtctl_args_default (&self->args, flag->name, value);
        }
    }
}

// A variable's value without what files for the environment leave around it: containers' runtimes
// keep the quotes, and Windows' editors add a carriage return. Free it.
static char *s_bare (const char *value)
{
    static const char blanks[] = " \t\r\n";
    value += strspn (value, blanks);
    size_t bytes = strlen (value);
    while (bytes > 0 && strchr (blanks, value[bytes - 1])) {
        bytes--;
    }
    bool quoted = bytes > 1 && (*value == '"' || *value == '\'') && value[bytes - 1] == *value;
    char *bare = dt_memdup (value + quoted, bytes - 2 * quoted + 1);
    bare[bytes - 2 * quoted] = 0;
    return bare;
}

// Give the global flags that the command line left out their values from the environment.
static int s_take_environment (dtctl_t *self)
{
    int rc = 0;
    for (const dtctl_flag_t *flag = dtctl_global_flags; rc == 0 && flag->name; flag++) {
        char name[64] = "DTCTL_";
        for (size_t i = 0; flag->name[i] && i < 40; i++) {
            name[6 + i] = flag->name[i] == '-' ? '_' : (char) toupper (flag->name[i]);
        }
        const char *value = getenv (name);
        if (!value && strcmp (flag->name, "endpoint") == 0) {
            value = getenv ("DTCTL_ENDPOINTS"); // as the flag may be written, too
        }
        char *bare = s_bare (value && strcmp (flag->name, "help") != 0 ? value : "");
        if (value && !*bare && strcmp (flag->name, "guard") == 0 &&
            !dtctl_args_has (&self->args, "guard")) {
            rc = dtctl_usage (self, "environment variable %s is empty: unset it, or set it to none",
                              name);
        } else if (*bare &&
                   (flag->value || strcmp (bare, "1") == 0 || strcmp (bare, "true") == 0)) {
            dtctl_args_default (&self->args, flag->name, bare);
        } else if (*bare && strcmp (bare, "0") != 0 && strcmp (bare, "false") != 0) {
            rc = dtctl_usage (self, "environment variable %s is '%s': give 1 or 0", name, bare);
        }
        free (bare);
    }
    return rc;
}

// Read a choice of three words; *choice is its place.
static int s_take_choice (dtctl_t *self, const char *flag, const char *const words[3],
                          uint32_t *choice)
{
    const char *text = dtctl_args_value (&self->args, flag);
    for (uint32_t i = 0; text && i < 3; i++) {
        if (strcmp (text, words[i]) == 0) {
            *choice = i;
            return 0;
        }
    }
    return text ? dtctl_usage (self, "--%s %s: give one of %s, %s, %s", flag, text, words[0],
                               words[1], words[2])
                : 0;
}

static int s_take_guards (dtctl_t *self)
{
    const char *text = dtctl_args_value (&self->args, "guard");
    text = text && strcmp (text, "none") == 0 ? NULL : text;
    dtctl_fail_set_context (self->command, text);
    for (const char *each = NULL; (each = dtctl_args_next (&self->args, "guard", each));) {
        if (!*each) {
            return dtctl_usage (
                self, "--guard is empty; give LOCK=TOKEN, or none to write without a guard");
        }
    }
    while (text && *text) {
        dt_guard_t guard;
        if (self->guard_count == DTCTL_GUARDS_MAX) {
            return dtctl_usage (self, "--guard can be given at most %d times", DTCTL_GUARDS_MAX);
        }
        if (dtctl_parse_guard (&text, &guard.path, &guard.token) != 0) {
            return dtctl_usage (self, "--guard %s: give LOCK=TOKEN, as in jobs.nightly=1234", text);
        }
        const char *path = guard.path.data;
        dtctl_path_trim (&path, &guard.path.bytes);
        guard.path.data = path;
        self->guards[self->guard_count++] = guard;
    }
    return 0;
}

// How old what is read may be: a mode of reads, or an age, which means stale ones.
static int s_take_consistency (dtctl_t *self)
{
    static const char *const modes[] = {"linearizable", "readindex", "stale"};
    const char *text = dtctl_args_value (&self->args, "max-age");
    uint64_t age_ms = 0;
    int rc = s_take_choice (self, "consistency", modes, &self->read_mode);
    if (rc != 0 || !text) {
        return rc;
    }
    if (dt_quantity_duration (text, &age_ms) != 0 || age_ms == 0 || age_ms > UINT32_MAX) {
        return dtctl_usage (
            self, "--max-age %s: give a duration from 1ms to 49d, such as 500ms or 5s", text);
    }
    if (dtctl_args_value (&self->args, "consistency") && self->read_mode != DT_READ_STALE) {
        return dtctl_usage (self, "--max-age applies only to stale reads: leave out --consistency");
    }
    self->read_mode = DT_READ_STALE;
    self->max_age_ms = (uint32_t) age_ms;
    return 0;
}

// Whether the command works without a node, and therefore without a client key.
static bool s_needs_no_node (const dtctl_t *self)
{
    const char *action = self->args.arguments_count > 0 ? self->args.arguments[0] : "";
    return self->offline || dtctl_is (self, "key") || dtctl_is (self, "audit") ||
           (dtctl_is (self, "snapshot") && strcmp (action, "status") == 0) ||
           (dtctl_is (self, "backup") && strcmp (action, "verify") == 0);
}

// The key that connections need, and where the nodes are: what --endpoint says, else the file of a
// key that was named. The user's own does not say so: it may be another cluster's than the node here.
static int s_take_secret (dtctl_t *self)
{
    key_file_complaint_t why;
    const char *endpoint = dtctl_args_value (&self->args, "endpoint");
    const char *named = s_needs_no_node (self) ? "none" : dtctl_args_value (&self->args, "key");
    if (named && self->shell && dtctl_has_key_of (self, self->shell)) {
        dtctl_secret_copy (&self->secret, &self->shell->secret);
    } else if (dtctl_secret_init (&self->secret, named, &why) != 0) {
        dtctl_complain ("%s", why.text);
        return DTCTL_EXIT_USAGE;
    }
    if (!endpoint && *self->secret.file.endpoints) {
        endpoint = self->secret.file.endpoints;
    }
    self->endpoints = s_endpoints (endpoint ? endpoint : S_ENDPOINT_DEFAULT);
    return *self->endpoints ? 0
                            : dtctl_usage (self, "--endpoint is empty: give the address of a node");
}

static int s_take_globals (dtctl_t *self, uint32_t *format)
{
    static const char *const formats[] = {"simple", "table", "json"};
    uint64_t group = 0;
    uint64_t timeout_ms = 5000;
    s_take_shell (self);
    int rc = s_take_environment (self);
    rc = rc ? rc : s_take_choice (self, "output", formats, format);
    rc = rc ? rc : s_take_consistency (self);
    rc = rc ? rc : dtctl_take_number (self, "group", UINT32_MAX, &group);
    rc = rc ? rc : dtctl_take_number (self, "min-index", UINT64_MAX, &self->min_index);
    rc = rc ? rc : dtctl_take_number (self, "session", UINT64_MAX, &self->owner_session);
    rc = rc ? rc : s_take_guards (self);
    const char *timeout = dtctl_args_value (&self->args, "timeout");
    if (rc == 0 && timeout &&
        (dt_quantity_duration (timeout, &timeout_ms) != 0 || timeout_ms == 0 ||
         timeout_ms > S_TIMEOUT_MS_MAX)) {
        rc = dtctl_usage (
            self, "--timeout %s: give a duration from 1ms to 10m, such as 500ms or 5s", timeout);
    }
    rc = rc ? rc : s_take_secret (self);
    self->group = (uint32_t) group;
    self->timeout_ms = (uint32_t) timeout_ms;
    self->hex = dtctl_args_has (&self->args, "hex");
    self->color_out =
        isatty (STDOUT_FILENO) && !getenv ("NO_COLOR") && !dtctl_args_has (&self->args, "no-color");
    if (dtctl_args_has (&self->args, "no-color")) {
        setenv ("DTCTL_NO_COLOR", "1", 1);
    }
    return rc;
}

const dtctl_command_t *dtctl_take_command (dtctl_t *self, const char *word, const char *next)
{
    const dtctl_guess_t *guess = dtctl_guess_find (word, next);
    const dtctl_command_t *command =
        dtctl_command_find (guess && guess->ours[0] ? guess->ours[0] : word);
    if (command) {
        return command;
    }
    const char *names[DTCTL_COMMANDS_MAX + 1] = {0};
    for (size_t i = 0; dtctl_commands ()[i].name; i++) {
        names[i] = dtctl_commands ()[i].name;
    }
    const char *nearest = dt_word_nearest (word, names);
    if (guess) {
        dtctl_usage (self, "there is no command %s; in dtctl: %s", word, guess->advice);
    } else if (nearest) {
        dtctl_usage (self, "there is no command %s; did you mean %s?", word, nearest);
    } else {
        dtctl_usage (self, "there is no command %s", word);
    }
    return NULL;
}

static int s_check_arguments (dtctl_t *self)
{
    size_t count = self->args.arguments_count;
    if (count < self->command->arguments_min) {
        return dtctl_usage (self, "%s needs more arguments: dtctl %s %s", self->command->name,
                            self->command->name, self->command->arguments);
    }
    if (count > self->command->arguments_max) {
        return dtctl_usage (self, "%s: too many arguments: %s; the form is dtctl %s %s",
                            self->command->name, self->args.arguments[self->command->arguments_max],
                            self->command->name, self->command->arguments);
    }
    if (dtctl_is (self, "import") && !dtctl_args_has (&self->args, "to")) {
        return dtctl_usage (self, "import needs --to PATH; --to . is the root");
    }
    return 0;
}

// Take an argument out.
static void s_drop (int place, int *count, char **arguments)
{
    --*count;
    memmove (&arguments[place], &arguments[place + 1],
             (size_t) (*count - place) * sizeof *arguments);
}

// Where a flag before the command asks for the version; -1: nowhere. Behind a command these flags
// are its own (cas --version, ls -v).
static int s_find_version (const dtctl_t *self, int command, char *const *arguments)
{
    for (int i = 0; i < command; i += dtctl_args_open_flag (&self->args, arguments[i]) ? 2 : 1) {
        if (strcmp (arguments[i], "--version") == 0 || strcmp (arguments[i], "-V") == 0 ||
            strcmp (arguments[i], "-v") == 0) {
            return i;
        }
    }
    return -1;
}

// Find the command and take it out, so that flags and arguments are left. Returns 0, or an exit
// code after complaining.
static int s_parse_command (dtctl_t *self, int *count, char **arguments,
                            const dtctl_guess_t **guess)
{
    int place = dtctl_args_find_command (&self->args, *count, arguments);
    int version = s_find_version (self, place, arguments);
    if (version >= 0) {
        *count = place; // as --version does elsewhere, whatever stands behind
        s_drop (version, count, arguments);
        self->command = dtctl_command_find ("version");
        self->offline = true;
        return 0;
    }
    if (place < *count) {
        const char *next = place + 1 < *count ? arguments[place + 1] : NULL;
        *guess = dtctl_guess_find (arguments[place], next);
        self->command = dtctl_take_command (self, arguments[place], next);
        if (!self->command) {
            return DTCTL_EXIT_USAGE;
        }
        dtctl_args_allow (&self->args, self->command->flags);
        s_drop (place, count, arguments);
    }
    if (*guess) {
        dtctl_guess_begin (self, *guess);
        if (strchr ((*guess)->theirs, ' ')) {
            s_drop (place, count, arguments);
        }
    }
    return 0;
}

// Read the command line. Returns 0 with self->command set, or an exit code after complaining.
static int s_parse (dtctl_t *self, int count, char **arguments)
{
    dt_buffer_t problem = {0};
    dtctl_args_allow (&self->args, dtctl_global_flags);
    const dtctl_guess_t *guess = NULL;
    int rc = s_parse_command (self, &count, arguments, &guess);
    if (rc != 0) {
        return rc;
    }
    if (dtctl_args_parse (&self->args, count, arguments, &problem) != 0) {
        static const char all[] = "unknown flag --all";
        if (self->command && dtctl_is (self, "snapshot") && problem.bytes > strlen (all) &&
            memcmp (problem.data, all, strlen (all)) == 0) {
            problem.bytes = strlen (all);
            dt_buffer_printf (&problem, "; to back up all groups, run dtctl backup save DIR");
        }
        rc = self->command ? dtctl_guess_check_prefix (self, arguments[count - 1]) : 0;
        rc = rc ? rc : dtctl_usage (self, "%.*s", (int) problem.bytes, (char *) problem.data);
    } else if (!self->command && !dtctl_args_has (&self->args, "help")) {
        rc = dtctl_help_everyday ();
    } else if (self->command) {
        rc = dtctl_omission_check (self, count, arguments);
    }
    if (rc == 0 && !dtctl_args_has (&self->args, "help")) {
        rc = dtctl_guess_check_prefix (self, NULL);
        rc = rc || !guess ? rc : dtctl_guess_check (self, guess);
    }
    dt_buffer_deinit (&problem);
    return rc;
}

static int s_run (dtctl_t *self, int count, char **arguments)
{
    uint32_t format = DTCTL_FORMAT_SIMPLE;
    int rc = s_parse (self, count, arguments);
    if (rc != 0) {
        return rc;
    }
    bool help = dtctl_args_has (&self->args, "help") || dtctl_is (self, "help") ||
                dtctl_is (self, "completion");
    rc = help ? 0 : s_take_globals (self, &format);
    if (rc == 0 && !dtctl_args_has (&self->args, "help")) {
        rc = s_check_arguments (self);
    }
    if (rc != 0) {
        return rc;
    }
    self->out = dtctl_output_new (STDOUT_FILENO, (dtctl_format_t) format, self->hex);
    return dtctl_args_has (&self->args, "help") ? dtctl_help (self) : self->command->run (self);
}

int dtctl_begin_line (dtctl_t *line, dtctl_t *self, int count, char *const *words)
{
    uint32_t format;
    dt_buffer_t problem = {0};
    *line = (dtctl_t){.shell = self};
    dtctl_args_init (&line->args);
    dtctl_args_allow (&line->args, dtctl_global_flags);
    int place = dtctl_args_find_command (&line->args, count, words);
    line->command = place < count ? dtctl_command_find (words[place]) : NULL;
    dtctl_args_allow (&line->args, line->command ? line->command->flags : NULL);
    dtctl_args_parse (&line->args, count, words, &problem);
    dt_buffer_deinit (&problem);
    return s_take_globals (line, &format);
}

void dtctl_end_line (dtctl_t *line)
{
    if (!line->shell || line->client != line->shell->client) {
        dt_client_close (&line->client);
    }
    dtctl_args_deinit (&line->args);
    json_decref (line->writers);
    free (line->endpoints);
    dtctl_secret_deinit (&line->secret);
}

// The exit code of a command whose last request found no node. "Nothing was changed" may be said
// only if no request before it changed anything: a subtree goes in many, and so does an import.
static int s_exit_unavailable (const dtctl_t *self, uint64_t writes_before)
{
    // These end with the code of what they ran.
    const bool runs_others = dtctl_is (self, "lock") || dtctl_is (self, "elect") ||
                             dtctl_is (self, "watch") || dtctl_is (self, "shell");
    if (runs_others || self->read_failed || !self->client ||
        dt_client_writes (self->client) == writes_before) {
        return DTCTL_EXIT_UNAVAILABLE;
    }
    dtctl_complain ("%s: any work that was completed before this error stays done",
                    self->command->name);
    return DTCTL_EXIT_UNKNOWN;
}

static bool s_is_dry_run (const dtctl_t *self)
{
    return dtctl_takes (self->command, "dry-run") && dtctl_args_has (&self->args, "dry-run");
}

int dtctl_run (dtctl_t *shell, int count, char **arguments)
{
    dtctl_t self = {.shell = shell};
    int error = 0;
    uint64_t writes_before = shell && shell->client ? dt_client_writes (shell->client) : 0;
    dtctl_args_init (&self.args);
    int rc = s_run (&self, count, arguments);
    const bool is_cut_off = rc == DTCTL_EXIT_UNAVAILABLE || rc == DTCTL_EXIT_UNKNOWN;
    if (is_cut_off && self.command && s_is_dry_run (&self)) {
        rc = DTCTL_EXIT_UNAVAILABLE; // Its requests may count as writes, but they change nothing.
    } else if (rc == DTCTL_EXIT_UNAVAILABLE && self.command) {
        rc = s_exit_unavailable (&self, writes_before);
    }
    dtctl_end_line (&self);
    // A reader that has enough is no failure.
    if (dtctl_output_destroy (&self.out, &error) != 0 && error != EPIPE) {
        dtctl_complain ("cannot write the output: %s", strerror (error));
        rc = rc ? rc : DTCTL_EXIT_ERROR;
    }
    return rc;
}

static void s_go_on (int number)
{
    (void) number;
}

int main (int count, char **arguments)
{
    dt_streams_open ();
    // Writing to a pipe that nobody reads fails instead of ending the program, which may be in the
    // middle of something. Commands run by this one have the signal as it was.
    struct sigaction action;
    if (sigaction (SIGPIPE, NULL, &action) == 0 && action.sa_handler == SIG_DFL) {
        action = (struct sigaction){.sa_handler = s_go_on, .sa_flags = SA_RESTART};
        sigaction (SIGPIPE, &action, NULL);
    }
    int rc = dtctl_run (NULL, count - 1, arguments + 1);
    dtctl_end_as_asked (rc);
    return rc;
}
