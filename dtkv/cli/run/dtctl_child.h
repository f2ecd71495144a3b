// dtctl_child - a command that dtctl runs for somebody, as if it had been started without dtctl.
//
// It has the terminal, and standard input. Signals that dtctl is sent meanwhile are the command's:
// they are passed on, and dtctl goes on until the command has ended. Those of a terminal it gets by
// itself. Who asks dtctl to end a second time, later, means it: all that came from the command is
// killed.

#ifndef DTCTL_CHILD_H
#define DTCTL_CHILD_H

#include <signal.h>

#include "dtkv/cli/run/dtctl_supervisor.h"
#include "dtkv/cli/text/dtctl_args.h"

enum { DTCTL_CHILD_SIGNALS = 6 };

typedef struct {
    dtctl_supervisor_t supervisor;                // its fd: -1 while there is no command
    struct sigaction before[DTCTL_CHILD_SIGNALS]; // how dtctl took them
    uint64_t asked_ms;                            // when it was asked to end first; 0: it was not
    int ended_by;                                 // the last signal that ends programs; 0: none
} dtctl_child_t;

// Start the command whose words begin at an argument. input: its standard input; -1: dtctl's own.
// lease_ns, left_ns: as in dtctl_supervisor.h. Returns 0, or an exit code after complaining.
typedef struct {
    void (*prepare) (const void *user); // in the command's process: set its environment. NULL: none
    const void *user;
    const dtctl_args_t *args;
    size_t first;
    int input;
    int64_t lease_ns;
    int64_t left_ns;
} dtctl_child_options_t;
int dtctl_child_start (dtctl_child_t *self, const dtctl_child_options_t *options);

// Pass signals on, and see whether all have ended. Does not wait: the supervisor's fd is readable then.
// True only once.
bool dtctl_child_ended (dtctl_child_t *self, dtctl_supervisor_end_t *end);

// The exit code of a command as shells have it.
int dtctl_child_exit (const dtctl_supervisor_end_t *end);

#endif // DTCTL_CHILD_H
