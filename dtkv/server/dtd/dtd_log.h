// dtd_log - where the log lines of dtd go: standard error, or a file that can be reopened.
//
// A thread of its own opens and writes (base/dt_log_queue_posix.h): a disk that hangs, a pipe that
// nobody reads or a terminal after Ctrl-S holds up nothing else.

#ifndef DTD_LOG_H
#define DTD_LOG_H

#include "base/dt_buffer.h"
#include "base/dt_env.h"
#include "raft/engine/node_config.h"

typedef struct dtd_log dtd_log_t;

// Have `env`, the real one, log as the settings say. Both are borrowed. While the log file cannot be
// opened, the lines go to standard error. A file that takes long to open is waited for in the
// background.
dtd_log_t *dtd_log_open (const node_config_t *config, dt_env_t *env);

// Whether the log file cannot be opened or created again, as was logged. Any thread.
bool dtd_log_lacks_file (const dtd_log_t *self);

// Somebody has moved the log file away: go on in a new one. Does nothing without a file.
void dtd_log_reopen (dtd_log_t *self);

// Call about once a second: a log file that was deleted, replaced or moved is then created again
// even while nothing is logged. Does not wait for the disk.
void dtd_log_watch (dtd_log_t *self);

// How many lines were lost so far, since nobody took them or they could not be written. Any thread.
uint64_t dtd_log_lost (const dtd_log_t *self);

// Append the last lines, 64 KiB at most. Any thread.
void dtd_log_tail (dtd_log_t *self, dt_buffer_t *text);

// Give the last lines two seconds to get out. Nothing may log through the env any more. Accepts
// NULL.
void dtd_log_close (dtd_log_t **self_p);

#endif // DTD_LOG_H
