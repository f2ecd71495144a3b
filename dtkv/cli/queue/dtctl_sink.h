// dtctl_sink - sends the messages of `publish` as its flags say, and reports what became of them.
//
// An int result is 0 or an exit code. After a failure, only close the sink.

#ifndef DTCTL_SINK_H
#define DTCTL_SINK_H

#include "dtkv/cli/dtctl_topics.h"

typedef struct dtctl_sink dtctl_sink_t;

// Read the path, --delay, --at and --producer, and connect. With `has_lines`, reports call the
// messages lines. *self_p is set only on success.
int dtctl_sink_open (dtctl_sink_t **self_p, dtctl_t *dtctl, bool has_lines);

// The message is copied, and may wait for others.
int dtctl_sink_add (dtctl_sink_t *self, const dt_message_t *message);

// No input is ready: send what waits, and look for a failure.
int dtctl_sink_idle (dtctl_sink_t *self);

// Send the messages that were added before `rc` ended the input, report, and free the sink. Returns
// the command's exit code.
int dtctl_sink_close (dtctl_sink_t **self_p, int rc);

#endif // DTCTL_SINK_H
