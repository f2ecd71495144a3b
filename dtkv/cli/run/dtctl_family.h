// dtctl_family - the processes that come from this one: its children, theirs, and so on.
//
// Read from /proc. If this process is a subreaper (PR_SET_CHILD_SUBREAPER), what was orphaned or
// made itself a session of its own belongs to the family too, however often it forked.

#ifndef DTCTL_FAMILY_H
#define DTCTL_FAMILY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

// A process, as /proc/PID/stat has it.
typedef struct {
    pid_t pid;
    pid_t parent;
    pid_t session;
    unsigned long long born; // clock ticks since the start of the system: tells it from a later one
    char name[32];           // of its program, cut off
    char state;              // 'R': it runs, 'T': it stands still, ...
    bool is_fork;            // it has not run a program of its own yet
} dtctl_process_t;

typedef struct {
    dtctl_process_t *items; // owned
    size_t count;
} dtctl_family_t;

// Read the text of a /proc/PID/stat. False: it is malformed, or the process has ended.
bool dtctl_process_read (const char *text, dtctl_process_t *process);

// Does a process ignore SIGHUP, as nohup makes it and its children do? This also works for a process
// that has ended and has not been waited for. False if the process is gone.
bool dtctl_process_ignores_hangup (pid_t pid);

// Is this the value that bash and zsh give the environment variable `_` when they run nohup?
bool dtctl_process_is_nohup (const char *program);

// Does the environment of a process show that a shell started it with nohup? Unlike an ignored
// SIGHUP, this stays visible when a server installs its own handler. dash leaves no such trace.
bool dtctl_process_came_from_nohup (pid_t pid);

// Is a process a shell that is asleep until one of its children ends? Then *switches is its number of
// context switches: if two calls give the same number, the shell has not run between them. False also
// if the kernel does not say.
bool dtctl_process_is_waiting_shell (pid_t pid, uint64_t *switches);

// Is a process just being started by another (vfork, which waits until the new program runs)?
bool dtctl_family_is_starting (const dtctl_family_t *self, const dtctl_process_t *process);

// Keep those of the processes that come from `ancestor`, parents before their children.
void dtctl_family_select (dtctl_family_t *self, pid_t ancestor);

// Find the family of the calling process. It may have changed by the time this returns.
void dtctl_family_find (dtctl_family_t *self);

// Find the family and have all of it stand still, so that nobody starts another one who would miss
// what is sent to the rest. Who is just being started gets as far as its own program first,
// and a shell that is about to fork does so first. dtctl_family_signal has them go on. Not waited
// for longer than patience_ms: some hang in the kernel.
void dtctl_family_halt (dtctl_family_t *self, int64_t patience_ms);

// Free what a family holds.
void dtctl_family_deinit (dtctl_family_t *self);

// Send a signal to each, and have those that are stopped go on, so that it reaches them.
void dtctl_family_signal (const dtctl_family_t *self, int number);

// Send a signal once more to those who were forks when they got it and run a program of their own by
// now: a fork takes signals as the shell does that it comes from, and may have forgotten this one.
// They leave the family.
void dtctl_family_signal_again (dtctl_family_t *self, int number);

// Halt the family of the calling process and send it a signal.
void dtctl_family_tell (int number, int64_t patience_ms);

// Kill the family of the calling process. Who is just being forked may be left: repeat it until
// there are no children.
void dtctl_family_kill (void);

// Kill the processes of a session. Repeat it until it returns false: none was left to kill.
bool dtctl_family_kill_session (pid_t session);

#endif // DTCTL_FAMILY_H
