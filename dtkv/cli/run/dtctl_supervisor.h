// dtctl_supervisor - a command that must end before a lease does, with all that it starts.
//
//     dtctl --- supervisor --- command --- what it runs --- ...
//
// The supervisor is a process of its own between dtctl and the command. It hears from dtctl how far the
// lease reaches, and ends the command and everything that comes from it in time, also what made
// itself a session of its own, and also when dtctl stands still or was killed. If the supervisor is
// killed, dtctl ends them at once. The command stays in dtctl's process group, so that it has the
// terminal as if it had been started without dtctl; the supervisor leaves it, so that who kills the
// group does not kill both.
//
// When a third of the lease is left all are asked to end (SIGTERM), when a tenth is left they are
// killed. If dtctl is gone they are asked at once.
//
// A command that has ended by itself may have left others behind. Ordinary background jobs
// (`rsync ... &`) still work for it, so the supervisor waits for them. A process that detached on
// purpose is a daemon and may stay for ever; it is named and left alone, with its children. A daemon
// has a session of its own (setsid, ssh-agent) or was started with nohup. nohup leaves two traces:
// SIGHUP is ignored, which means nothing if dtctl or the command ignores it too, and some shells
// name it in the environment. A process that shows neither trace keeps the lock.
// A shell that only waits for daemons (`cd /srv && nohup server &`) counts as a daemon itself.
//
// Without a lease nothing has to end in time, and only the command is waited for, unless somebody
// wants it to end: then all that it started is asked, too, also when dtctl is gone.
//
// A job is a command with a grace period instead of a lease. Several can run at once. It runs in its
// supervisor's session, out of reach of the terminal's signals, and its background processes are
// waited for. When it is stopped or dtctl is gone, all get SIGTERM, and SIGKILL after the grace period.
// Forking dtctl, with its many threads, takes longer than a short job, so a supervisor stays for the next job if nothing is
// left of the last one.

#ifndef DTCTL_SUPERVISOR_H
#define DTCTL_SUPERVISOR_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

typedef struct {
    // Become the command, in its process. Returns an exit code if that cannot be.
    int (*command) (void *user);
    // Tell people what is going on, a line without a newline.
    void (*say) (const char *text);
    void *user;
    int64_t lease_ns; // its length; 0: there is none
    int64_t left_ns;  // how much of it is left
    int64_t grace_ns; // Above 0 for a job.
} dtctl_supervisor_options_t;

typedef struct {
    pid_t pid;
    int fd; // readable when all have ended; -1: there is no supervisor
    int64_t lease_end_ns;
    bool is_job;
} dtctl_supervisor_t;

// How it ended.
typedef struct {
    int status; // of the command, as waitpid has it
    bool lost;  // it was asked to end, or killed, because of the lease or DTCTL_SUPERVISOR_STOP
    bool was_signalled; // SIGTERM or SIGINT was sent to the supervisor too.
    bool stays;         // The supervisor waits for another job.
} dtctl_supervisor_end_t;

typedef enum {
    DTCTL_SUPERVISOR_LEASE,     // how far the lease reaches; dtctl_supervisor_lease sends it
    DTCTL_SUPERVISOR_LOST,      // the lock is lost: kill all at once
    DTCTL_SUPERVISOR_INTERRUPT, // Ctrl-C, of which a terminal has told the command too
    DTCTL_SUPERVISOR_SIGNAL,    // somebody sent dtctl one; dtctl_supervisor_signal passes it on
    DTCTL_SUPERVISOR_KILL,      // and asked to end again: kill all
    DTCTL_SUPERVISOR_STOP,      // Stop a job.
} dtctl_supervisor_word_t;

// Start the command under a supervisor. 0, or an errno value: no process could be started.
int dtctl_supervisor_start (dtctl_supervisor_t *self, const dtctl_supervisor_options_t *options);

// The descriptors that a job's command gets.
typedef struct {
    int input;
    int errors;
    int extra;  // It stays open in the command, under any number.
    int output; // -1: that of dtctl.
} dtctl_supervisor_files_t;

// Start a job under the supervisor that has stayed, or under a new one; self->fd is -1 at first. The
// options must be the same each time. `command` sees dtctl's memory as it was when the supervisor
// started, except for shared mappings. Returns 0 or an errno.
int dtctl_supervisor_start_job (dtctl_supervisor_t *self, const dtctl_supervisor_options_t *options,
                                const dtctl_supervisor_files_t *files);

// End the supervisor that has stayed, if there is one.
void dtctl_supervisor_dismiss (dtctl_supervisor_t *self);

// Say how much of the lease is left, whenever it may have changed.
void dtctl_supervisor_lease (dtctl_supervisor_t *self, int64_t left_ns);

// Pass a signal on to the command, SIGINT and SIGQUIT to all that came from it. If that ends the
// command, what it leaves behind is asked to end.
void dtctl_supervisor_signal (dtctl_supervisor_t *self, int number);

// Say something else.
void dtctl_supervisor_tell (dtctl_supervisor_t *self, dtctl_supervisor_word_t word);

// Have all ended? Does not wait. True only once; nothing of the supervisor is left then, unless it stays.
bool dtctl_supervisor_ended (dtctl_supervisor_t *self, dtctl_supervisor_end_t *end);

#endif // DTCTL_SUPERVISOR_H
