#include "dtkv/cli/run/dtctl_child.h"

#include <errno.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dtkv/cli/dtctl.h"

enum {
    S_EXIT_NOT_EXECUTABLE = 126,
    S_EXIT_NO_COMMAND = 127,
};

// --- signals -------------------------------------------------------------------------------------

static const int s_signals[DTCTL_CHILD_SIGNALS] = {SIGINT, SIGQUIT, SIGTERM,
                                                   SIGHUP, SIGUSR1, SIGUSR2};

// How they came.
enum { S_SENT = 1, S_FROM_TERMINAL = 2 };
static volatile sig_atomic_t s_came[NSIG];

static void s_on_signal (int number, siginfo_t *info, void *context)
{
    (void) context;
    // A terminal that goes tells only who leads its session, and that may be dtctl alone.
    bool from_terminal = info->si_code == SI_KERNEL && number != SIGHUP;
    s_came[number] = s_came[number] | (from_terminal ? S_FROM_TERMINAL : S_SENT);
}

static void s_catch (dtctl_child_t *self)
{
    struct sigaction action = {.sa_sigaction = s_on_signal, .sa_flags = SA_SIGINFO};
    sigemptyset (&action.sa_mask);
    for (size_t i = 0; i < DTCTL_CHILD_SIGNALS; i++) {
        s_came[s_signals[i]] = 0;
        sigaction (s_signals[i], NULL, &self->before[i]);
        if (self->before[i].sa_handler != SIG_IGN) { // nohup
            sigaction (s_signals[i], &action, NULL);
        }
    }
    if (dtctl_interrupted ()) {
        s_came[SIGTERM] = S_SENT; // just before this
    }
}

static void s_restore (const dtctl_child_t *self)
{
    for (size_t i = 0; i < DTCTL_CHILD_SIGNALS; i++) {
        sigaction (s_signals[i], &self->before[i], NULL);
    }
}

static bool s_asks (int number)
{
    return number == SIGINT || number == SIGQUIT || number == SIGTERM;
}

// Remember that dtctl was sent a signal, too.
static void s_note (dtctl_child_t *self, int number)
{
    dtctl_note_signal (number);
    self->ended_by = s_asks (number) || number == SIGHUP ? number : self->ended_by;
}

static void s_pass (dtctl_child_t *self, int number, int how)
{
    uint64_t now_ms = dtctl_now_ms ();
    bool asks = s_asks (number);
    bool again = asks && self->asked_ms;
    bool same = again && number == self->ended_by;
    s_note (self, number);
    if (how == S_FROM_TERMINAL) {
        dtctl_supervisor_tell (&self->supervisor, DTCTL_SUPERVISOR_INTERRUPT);
    } else if (again && now_ms - self->asked_ms >= DTCTL_AGAIN_MS) {
        dtctl_supervisor_tell (&self->supervisor, DTCTL_SUPERVISOR_KILL);
    } else if (!same) {
        self->asked_ms = asks && !self->asked_ms ? now_ms : self->asked_ms;
        dtctl_supervisor_signal (&self->supervisor, number);
    }
}

// --- the command ---------------------------------------------------------------------------------

// In its process.
static int s_become_command (void *user)
{
    const dtctl_child_options_t *options = user;
    const dtctl_args_t *args = options->args;
    const char *words[DTCTL_ARGUMENTS_MAX + 1] = {NULL};
    memcpy (words, args->arguments + options->first,
            (args->arguments_count - options->first) * sizeof *words);
    if (options->input >= 0) {
        dup2 (options->input, STDIN_FILENO);
        close (options->input);
    }
    if (options->prepare) {
        options->prepare (options->user);
    }
    execvp (words[0], (char *const *) words);
    int error = errno;
    dtctl_complain ("cannot run %s: %s", words[0], strerror (error));
    return error == ENOENT ? S_EXIT_NO_COMMAND : S_EXIT_NOT_EXECUTABLE;
}

static void s_say (const char *text)
{
    dtctl_complain ("%s", text);
}

int dtctl_child_start (dtctl_child_t *self, const dtctl_child_options_t *options)
{
    *self = (dtctl_child_t){.supervisor.fd = -1};
    s_catch (self);
    int error = dtctl_supervisor_start (&self->supervisor,
                                        &(dtctl_supervisor_options_t){.command = s_become_command,
                                                                      .say = s_say,
                                                                      .user = (void *) options,
                                                                      .lease_ns = options->lease_ns,
                                                                      .left_ns = options->left_ns});
    if (error) {
        s_restore (self);
        dtctl_complain ("cannot start a process: %s", strerror (error));
        return DTCTL_EXIT_ERROR;
    }
    return 0;
}

bool dtctl_child_ended (dtctl_child_t *self, dtctl_supervisor_end_t *end)
{
    for (size_t i = 0; i < DTCTL_CHILD_SIGNALS; i++) {
        int how = s_came[s_signals[i]];
        if (how) {
            s_came[s_signals[i]] = 0;
            s_pass (self, s_signals[i], how);
        }
    }
    if (!dtctl_supervisor_ended (&self->supervisor, end)) {
        return false;
    }
    s_restore (self);
    for (size_t i = 0; i < DTCTL_CHILD_SIGNALS; i++) {
        if (s_came[s_signals[i]]) {
            s_note (self, s_signals[i]); // too late for the command, not for dtctl
        }
    }
    while (waitpid (-1, NULL, WNOHANG) > 0) {
        // The first process of a container gets all that nobody else waits for.
    }
    return true;
}

int dtctl_child_exit (const dtctl_supervisor_end_t *end)
{
    return WIFEXITED (end->status) ? WEXITSTATUS (end->status) : 128 + WTERMSIG (end->status);
}
