#include "dtkv/cli/run/dtctl_supervisor.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "dtkv/cli/run/dtctl_family.h"

#define S_MS INT64_C (1000000)

enum {
    S_LOOK_MS = 200,      // at the clock, which may jump when the machine was asleep
    S_KILLING_MS = 10,    // between two rounds of killing
    S_HALT_MS = 3000,     // for those who hang in the kernel
    S_PATIENCE_MS = 1000, // before it is worth a line that others work on
};

typedef struct {
    dtctl_supervisor_word_t word;
    int number; // of the signal
    int64_t lease_end_ns;
} s_message_t;

// The descriptors that come with a job. The last one is optional.
typedef union {
    struct cmsghdr header;
    char space[CMSG_SPACE (sizeof (dtctl_supervisor_files_t))];
} s_control_t;

// What the supervisor knows.
typedef struct {
    const dtctl_supervisor_options_t *options;
    int fd;        // to dtctl; -1: it is gone
    int signals;   // readable when a child has ended
    pid_t session; // of dtctl
    pid_t command;
    int status;           // of the command, once it has ended
    int64_t ended_ns;     // when that was; 0: it runs
    int64_t lease_end_ns; //
    int64_t kill_ns;      // The end of a stopped job's grace period, or 0.
    bool is_stop_wanted;  // dtctl has sent DTCTL_SUPERVISOR_STOP.
    bool has_lease;       //
    bool has_rest;        // what the command leaves behind is waited for
    bool asked;           // all were, because of the lease
    bool killing;         // until nothing is left
    bool lost;            // for the lease's sake
    int passed;           // the last signal that was passed on to the command; 0: none
    bool stopping;        // somebody wants it to end, and what it leaves behind
    bool said;            // that others work on
    int quiet;            // looks in a row that found nobody to wait for
    bool under_nohup;     // dtctl or the command ignores SIGHUP, so every process inherits that
    uint64_t shells;      // a checksum of the waiting shells at the last look; 0: there were none
    dtctl_family_t told;  // who was left when the command had ended, and was asked to end
} s_supervisor_t;

// A clock that goes on while the machine sleeps, as leases do.
static int64_t s_now_ns (void)
{
    struct timespec now;
    clock_gettime (CLOCK_BOOTTIME, &now);
    return (int64_t) now.tv_sec * 1000000000 + now.tv_nsec;
}

// --- the supervisor's process --------------------------------------------------------------------

// Close what only dtctl uses: a node must not take a connection for alive that nobody serves.
static void s_close_others (const int *keep)
{
    DIR *folder = opendir ("/proc/self/fd");
    struct dirent *entry;
    while (folder && (entry = readdir (folder))) {
        int fd = atoi (entry->d_name);
        int flags = fd > STDERR_FILENO && fd != dirfd (folder) ? fcntl (fd, F_GETFD) : 0;
        if (flags > 0 && (flags & FD_CLOEXEC) && fd != keep[0] && fd != keep[1]) {
            close (fd);
        }
    }
    if (folder) {
        closedir (folder);
    }
}

// Wait for one child that has ended, as waitpid with WNOHANG does. How the command treats SIGHUP
// can be read only until it has been waited for.
static pid_t s_reap_one (s_supervisor_t *self, int *status)
{
    siginfo_t ended = {0};
    if (waitid (P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) != 0) {
        return -1;
    }
    if (ended.si_pid == 0) {
        return 0;
    }
    if (ended.si_pid == self->command) {
        self->under_nohup |= dtctl_process_ignores_hangup (ended.si_pid);
    }
    return waitpid (ended.si_pid, status, 0);
}

// Take over from children that have ended. False: there are no others, so nothing comes from the
// command any more.
static bool s_reap (s_supervisor_t *self)
{
    int status = 0;
    pid_t ended;
    while ((ended = s_reap_one (self, &status)) > 0) {
        if (ended == self->command) {
            self->status = status;
            self->ended_ns = s_now_ns ();
            self->stopping |= WIFSIGNALED (status) && WTERMSIG (status) == self->passed;
            // Who kills it may be killing dtctl as well, whose end shows later: nobody keeps the
            // lock.
            self->killing |=
                self->has_lease && WIFSIGNALED (status) && WTERMSIG (status) == SIGKILL;
        }
    }
    return ended == 0 || errno != ECHILD;
}

// How long all may take to stand still. On a busy machine that is a while; with a lease there must
// be time left for what they are told.
static int64_t s_patience_ms (const s_supervisor_t *self)
{
    int64_t left_ns = self->lease_end_ns - s_now_ns () - self->options->lease_ns / 10;
    return self->has_lease && left_ns / 2 < S_HALT_MS * S_MS ? left_ns / 2 / S_MS : S_HALT_MS;
}

// Hold the time that is left against the lease.
static void s_check_lease (s_supervisor_t *self)
{
    int64_t left_ns = self->has_lease ? self->lease_end_ns - s_now_ns () : INT64_MAX;
    if (left_ns <= self->options->lease_ns / 10) {
        self->killing = self->lost = true;
    } else if ((left_ns <= self->options->lease_ns / 3 || self->fd < 0) && !self->asked) {
        self->options->say (self->fd < 0
                                ? "the main dtctl process is gone: asking the command to exit"
                                : "the lock cannot be renewed: asking the command to exit");
        self->asked = self->lost = true;
        dtctl_family_tell (SIGTERM, s_patience_ms (self));
    }
}

static void s_check_job (s_supervisor_t *self)
{
    if ((self->is_stop_wanted || self->fd < 0) && !self->asked) {
        self->asked = self->lost = true;
        dtctl_family_tell (SIGTERM, s_patience_ms (self));
        self->kill_ns = s_now_ns () + self->options->grace_ns;
    }
    self->killing |= self->asked && s_now_ns () >= self->kill_ns;
}

static void s_say_who (s_supervisor_t *self, const dtctl_process_t *process, const char *what)
{
    char text[512];
    snprintf (text, sizeof text,
              "the command has ended, but a program that it started, %s (process %ld), %s",
              process->name, (long) process->pid, what);
    self->options->say (text);
}

// Has a process detached on purpose? `daemons` are those found so far, its parent included.
static bool s_is_daemon (const s_supervisor_t *self, const dtctl_process_t *process,
                         const dtctl_family_t *daemons)
{
    if (process->session != self->session && process->session != self->command) {
        return true;
    }
    // A server that a daemon runs may have its own handler for SIGHUP.
    for (size_t i = 0; i < daemons->count; i++) {
        if (daemons->items[i].pid == process->parent) {
            return true;
        }
    }
    // Under nohup an ordinary background job ignores SIGHUP too, and it must keep the lock.
    return (!self->under_nohup && dtctl_process_ignores_hangup (process->pid)) ||
           dtctl_process_came_from_nohup (process->pid);
}

// Are all workers shells that only wait for daemons, like the subshell of `cd /srv && nohup server &`?
// A look at the family can miss a short-lived child of a shell's loop. So the shells must also have
// slept since the previous look: then they started nothing while the family was read.
static bool s_only_shells_wait (s_supervisor_t *self, const dtctl_family_t *family, size_t workers)
{
    uint64_t before = self->shells;
    uint64_t sum = 0;
    self->shells = 0;
    if (workers == 0 || workers == family->count) {
        return false;
    }
    for (size_t i = 0; i < workers; i++) {
        uint64_t switches;
        if (!dtctl_process_is_waiting_shell (family->items[i].pid, &switches)) {
            return false;
        }
        sum += ((uint64_t) family->items[i].pid << 32) + switches;
    }
    self->shells = sum;
    return sum == before;
}

// The worker to name as the reason for waiting: not a shell that only waits for another worker.
static const dtctl_process_t *s_culprit (const dtctl_family_t *family, size_t workers)
{
    size_t i = 0;
    uint64_t switches;
    while (i + 1 < workers && dtctl_process_is_waiting_shell (family->items[i].pid, &switches)) {
        i++;
    }
    return &family->items[i];
}

// The command has ended by itself: is there anybody to wait for? Daemons stand behind the others.
static bool s_has_left (s_supervisor_t *self, dtctl_family_t *family, size_t *workers)
{
    if (self->stopping) {
        dtctl_family_halt (family, s_patience_ms (self));
    } else {
        dtctl_family_find (family);
    }
    *workers = 0;
    for (size_t i = 0; i < family->count; i++) {
        dtctl_process_t process = family->items[i];
        dtctl_family_t daemons = {family->items + *workers, i - *workers};
        if (!s_is_daemon (self, &process, &daemons)) {
            family->items[i] = family->items[*workers];
            family->items[(*workers)++] = process;
        }
    }
    if (s_only_shells_wait (self, family, *workers)) {
        *workers = 0;
    }
    // One look may miss a process whose parent ended meanwhile.
    self->quiet = *workers > 0 ? 0 : self->quiet + 1;
    return self->quiet < 2;
}

static bool s_check_remaining (s_supervisor_t *self)
{
    dtctl_family_t family;
    size_t workers;
    bool going = s_has_left (self, &family, &workers);
    dtctl_family_signal_again (&self->told, SIGTERM);
    if (self->stopping) {
        self->stopping = workers == 0;
        dtctl_family_signal (&(dtctl_family_t){family.items, workers}, SIGTERM);
        dtctl_family_signal (&(dtctl_family_t){family.items + workers, family.count - workers},
                             SIGCONT);
        if (workers > 0) {
            dtctl_family_deinit (&self->told);
            self->told = (dtctl_family_t){family.items, workers};
            return going;
        }
    } else if (workers > 0 && !self->said && s_now_ns () - self->ended_ns > S_PATIENCE_MS * S_MS) {
        self->said = true;
        s_say_who (self, s_culprit (&family, workers),
                   self->has_lease
                       ? "is still running: the lock is held until that ends. To let a program run "
                         "without the lock, start it with setsid. For a pipeline or a list of "
                         "commands, apply setsid to the whole: setsid sh -c 'server | logger' &"
                   : self->options->grace_ns
                       ? "is still running: the job is held until that ends. To detach a program, "
                         "start it with setsid"
                       : "is still running although it was asked to exit");
    }
    for (size_t i = 0; !going && self->has_lease && i < family.count; i++) {
        s_say_who (self, &family.items[i], "keeps running as a daemon, without the lock");
    }
    dtctl_family_deinit (&family);
    return going;
}

static void s_pass_on (s_supervisor_t *self, int number)
{
    // Those of a terminal go to everybody: a shell that got one alone would wait for its child.
    bool for_all = number == SIGINT || number == SIGQUIT;
    self->passed = number;
    self->stopping |= for_all || number == SIGTERM;
    if (for_all) {
        dtctl_family_tell (number, s_patience_ms (self));
    } else if (!self->ended_ns) {
        kill (self->command, number);
    }
}

static void s_take_word (s_supervisor_t *self, const s_message_t *message)
{
    switch (message->word) {
    case DTCTL_SUPERVISOR_LEASE:
        // Who was asked to end has the time that was left then, whatever the cluster says later.
        self->lease_end_ns = self->asked ? self->lease_end_ns : message->lease_end_ns;
        break;
    case DTCTL_SUPERVISOR_LOST:
        self->killing = self->lost = true;
        break;
    case DTCTL_SUPERVISOR_INTERRUPT:
        self->stopping |= self->ended_ns != 0;
        break;
    case DTCTL_SUPERVISOR_SIGNAL:
        s_pass_on (self, message->number);
        break;
    case DTCTL_SUPERVISOR_STOP:
        self->is_stop_wanted = true;
        break;
    case DTCTL_SUPERVISOR_KILL:
        self->killing = true;
        break;
    }
}

// Wait for news: of dtctl, or of a child's end.
static void s_listen (s_supervisor_t *self)
{
    struct pollfd polled[2] = {{self->signals, POLLIN, 0}, {self->fd, POLLIN, 0}};
    int64_t lease_ms = self->options->lease_ns / S_MS;
    int64_t left_ms = self->has_lease ? (self->lease_end_ns - s_now_ns ()) / S_MS : S_LOOK_MS;
    int64_t due_ms = left_ms - (self->asked ? lease_ms / 10 : lease_ms / 3);
    int wait_ms = self->killing ? S_KILLING_MS : due_ms < S_LOOK_MS ? (int) due_ms : S_LOOK_MS;
    if (self->ended_ns && wait_ms > S_KILLING_MS && self->quiet > 0) {
        wait_ms = S_KILLING_MS;
    }
    poll (polled, 2, wait_ms > 0 ? wait_ms : 0);
    struct signalfd_siginfo child;
    while (read (self->signals, &child, sizeof child) > 0) {
    }
    s_message_t message;
    ssize_t bytes = 0;
    while (self->fd >= 0 && (bytes = recv (self->fd, &message, sizeof message, MSG_DONTWAIT)) > 0) {
        s_take_word (self, &message);
    }
    if (self->fd >= 0 && (bytes == 0 || (errno != EAGAIN && errno != EINTR))) {
        close (self->fd);
        self->fd = -1;
    }
}

// Returns whether the supervisor stays for another job.
static bool s_supervise (s_supervisor_t *self)
{
    bool has_children;
    while ((has_children = s_reap (self))) {
        (self->options->grace_ns ? s_check_job : s_check_lease) (self);
        self->has_rest |= self->stopping;
        if (self->killing) {
            dtctl_family_kill ();
        } else if (self->ended_ns && !self->asked &&
                   (!self->has_rest || !s_check_remaining (self))) {
            break;
        }
        s_listen (self);
    }
    sigset_t pending;
    sigpending (&pending);
    const bool was_signalled = sigismember (&pending, SIGTERM) || sigismember (&pending, SIGINT);
    const dtctl_supervisor_end_t end = {self->status, self->lost, was_signalled,
                                        self->options->grace_ns && self->fd >= 0 && !has_children &&
                                            !was_signalled};
    send (self->fd, &end, sizeof end, MSG_NOSIGNAL);
    dtctl_family_deinit (&self->told);
    return end.stays;
}

// Take signals as a new program does. One that came before the command runs is not lost in a
// handler of dtctl's.
static void s_forget_handlers (void)
{
    for (int number = 1; number < NSIG; number++) {
        // A shell's background job ignores SIGINT; a command that is asked to end by it must not.
        bool ends = number == SIGINT || number == SIGTERM;
        struct sigaction action;
        if (sigaction (number, NULL, &action) == 0 && (ends || action.sa_handler != SIG_IGN)) {
            signal (number, SIG_DFL);
        }
    }
}

// In the command's process. `files` is NULL unless the command is a job.
static int s_become_command (const dtctl_supervisor_options_t *options, pid_t supervisor,
                             const dtctl_supervisor_files_t *files, const sigset_t *before)
{
    prctl (PR_SET_PDEATHSIG, SIGKILL);
    if (getppid () != supervisor) {
        return 0; // it was killed before that
    }
    if (files) {
        setpgid (0, 0); // Its `kill -9 0` must not reach the supervisor.
        if (dup2 (files->input, STDIN_FILENO) < 0 || dup2 (files->errors, STDERR_FILENO) < 0 ||
            (files->output >= 0 && dup2 (files->output, STDOUT_FILENO) < 0) ||
            fcntl (files->extra, F_SETFD, 0) != 0) {
            return 126;
        }
    }
    s_forget_handlers ();
    if (dtctl_process_is_nohup (getenv ("_"))) {
        unsetenv ("_"); // that nohup started dtctl, not a process of the command
    }
    sigprocmask (SIG_SETMASK, before, NULL);
    return options->command (options->user);
}

static void s_start_command (s_supervisor_t *self, const dtctl_supervisor_files_t *files,
                             const sigset_t *before)
{
    const pid_t supervisor = getpid ();
    // Not vfork: the supervisor could not stop a command that hangs in execve.
    self->command = fork ();
    if (self->command == 0) {
        _exit (s_become_command (self->options, supervisor, files, before));
    }
    if (self->command < 0) {
        self->options->say ("cannot start a process");
        self->status = 126 << 8;
    }
}

// Wait for a job, and drop the messages that came too late for the last one. False: no job follows.
static bool s_await_job (int fd, dtctl_supervisor_files_t *files)
{
    for (;;) {
        s_control_t control;
        struct msghdr message = {.msg_iov = &(struct iovec){&(s_message_t){}, sizeof (s_message_t)},
                                 .msg_iovlen = 1,
                                 .msg_control = &control,
                                 .msg_controllen = sizeof control};
        if (recvmsg (fd, &message, MSG_CMSG_CLOEXEC) <= 0 || message.msg_flags & MSG_CTRUNC) {
            return false;
        }
        if (message.msg_controllen > 0) {
            files->output = -1;
            memcpy (files, CMSG_DATA (&control.header), control.header.cmsg_len - CMSG_LEN (0));
            return true;
        }
    }
}

static void s_run_jobs (const s_supervisor_t *idle, const sigset_t *before)
{
    dtctl_supervisor_files_t files;
    for (bool stays = true; stays && s_await_job (idle->fd, &files);) {
        s_supervisor_t job = *idle;
        s_start_command (&job, &files, before);
        close (files.input);
        close (files.errors);
        close (files.extra);
        if (files.output >= 0) {
            close (files.output);
        }
        stays = s_supervise (&job);
    }
}

// Start the command. All signals are blocked here, and only here: who stops or ends the group by
// them means the command, and this process has to outlive it.
static void s_be_supervisor (const dtctl_supervisor_options_t *options, int fd,
                             const sigset_t *before)
{
    sigset_t child;
    sigemptyset (&child);
    sigaddset (&child, SIGCHLD);
    signal (SIGCHLD, SIG_DFL); // or their ends are not kept for us
    s_supervisor_t self = {.options = options, .fd = fd, .session = getsid (0)};
    self.has_lease = self.has_rest = options->lease_ns > 0;
    self.lease_end_ns = s_now_ns () + options->left_ns;
    self.under_nohup = dtctl_process_ignores_hangup (getpid ());
    self.signals = signalfd (-1, &child, SFD_CLOEXEC | SFD_NONBLOCK);
    prctl (PR_SET_CHILD_SUBREAPER, 1);
    if (options->grace_ns) {
        self.session = setsid ();
        self.has_rest = true;
        s_close_others ((int[2]){fd, self.signals});
        s_run_jobs (&self, before);
        return;
    }
    s_start_command (&self, NULL, before);
    setsid (); // who kills dtctl's group, as `timeout -s KILL` does, must not get this one
    s_close_others ((int[2]){fd, self.signals});
    s_supervise (&self);
}

// --- dtctl's process -----------------------------------------------------------------------------

int dtctl_supervisor_start (dtctl_supervisor_t *self, const dtctl_supervisor_options_t *options)
{
    int ends[2];
    sigset_t all;
    sigset_t before;
    if (socketpair (AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        return errno;
    }
    // If the supervisor is killed, the processes that it supervised are ours.
    prctl (PR_SET_CHILD_SUBREAPER, options->lease_ns > 0);
    sigfillset (&all);
    pthread_sigmask (SIG_SETMASK, &all, &before);
    pid_t pid = fork ();
    int error = errno;
    if (pid == 0) {
        close (ends[0]);
        s_be_supervisor (options, ends[1], &before);
        _exit (0);
    }
    pthread_sigmask (SIG_SETMASK, &before, NULL);
    close (ends[1]);
    if (pid < 0) {
        close (ends[0]);
        return error;
    }
    *self = (dtctl_supervisor_t){.pid = pid, .fd = ends[0], .is_job = options->grace_ns > 0};
    return 0;
}

static int s_send_job (const dtctl_supervisor_t *self, const dtctl_supervisor_files_t *files)
{
    const size_t bytes = sizeof *files - (files->output < 0 ? sizeof files->output : 0);
    s_control_t control = {};
    control.header = (struct cmsghdr){
        .cmsg_len = CMSG_LEN (bytes), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
    memcpy (CMSG_DATA (&control.header), files, bytes);
    const struct msghdr message = {.msg_iov = &(struct iovec){"", 1},
                                   .msg_iovlen = 1,
                                   .msg_control = &control,
                                   .msg_controllen = CMSG_SPACE (bytes)};
    return sendmsg (self->fd, &message, MSG_NOSIGNAL) < 0 ? errno : 0;
}

int dtctl_supervisor_start_job (dtctl_supervisor_t *self, const dtctl_supervisor_options_t *options,
                                const dtctl_supervisor_files_t *files)
{
    if (self->fd >= 0 && s_send_job (self, files) == 0) {
        return 0;
    }
    dtctl_supervisor_dismiss (self); // It may have been killed while it waited.
    const int error = dtctl_supervisor_start (self, options);
    return error ? error : s_send_job (self, files);
}

void dtctl_supervisor_dismiss (dtctl_supervisor_t *self)
{
    if (self->fd < 0) {
        return;
    }
    // If it was killed long ago, its number may belong to another supervisor by now.
    const bool is_alive = poll (&(struct pollfd){self->fd, POLLIN, 0}, 1, 0) == 0;
    shutdown (self->fd, SHUT_RDWR);
    waitpid (self->pid, NULL, is_alive ? 0 : WNOHANG);
    close (self->fd);
    self->fd = -1;
}

static void s_send (dtctl_supervisor_t *self, const s_message_t *message)
{
    // A supervisor that takes nothing stands still, and looks at the clock when it goes on.
    send (self->fd, message, sizeof *message, MSG_NOSIGNAL | MSG_DONTWAIT);
}

void dtctl_supervisor_lease (dtctl_supervisor_t *self, int64_t left_ns)
{
    int64_t end_ns = s_now_ns () + left_ns;
    if (llabs (end_ns - self->lease_end_ns) >= S_MS) {
        self->lease_end_ns = end_ns;
        s_send (self, &(s_message_t){DTCTL_SUPERVISOR_LEASE, 0, end_ns});
    }
}

void dtctl_supervisor_tell (dtctl_supervisor_t *self, dtctl_supervisor_word_t word)
{
    s_send (self, &(s_message_t){word, 0, 0});
}

void dtctl_supervisor_signal (dtctl_supervisor_t *self, int number)
{
    s_send (self, &(s_message_t){DTCTL_SUPERVISOR_SIGNAL, number, 0});
}

bool dtctl_supervisor_ended (dtctl_supervisor_t *self, dtctl_supervisor_end_t *end)
{
    ssize_t bytes = recv (self->fd, end, sizeof *end, MSG_DONTWAIT);
    if (bytes < 0 && errno == ECONNRESET) {
        // It ended without having read all of ours, which is told before what it said.
        bytes = recv (self->fd, end, sizeof *end, MSG_DONTWAIT);
    }
    if (bytes < 0 && (errno == EAGAIN || errno == EINTR)) {
        return false;
    }
    if (bytes == sizeof *end && end->stays) {
        return true;
    }
    waitpid (self->pid, NULL, 0);
    if (bytes != sizeof *end) {
        *end =
            (dtctl_supervisor_end_t){.status = SIGKILL}; // it was killed, and the command with it
        while (self->is_job && dtctl_family_kill_session (self->pid)) {
            poll (NULL, 0, S_KILLING_MS);
        }
        while (!self->is_job && waitpid (-1, NULL, WNOHANG) >= 0) {
            dtctl_family_kill ();
            poll (NULL, 0, S_KILLING_MS);
        }
    }
    prctl (PR_SET_CHILD_SUBREAPER, 0);
    close (self->fd);
    self->fd = -1;
    return true;
}
