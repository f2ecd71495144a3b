#include "dtkv/cli/dtctl_moment.h"

#include <time.h>
#include <unistd.h>

#include "base/dt_moment_posix.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/text/dtctl_parse.h"
#include "dtkv/client/calls/client_past.h"

enum { PATIENCE_MS = 600000 };

int dtctl_take_moment (dtctl_t *self, const char *text, uint64_t *index)
{
    if (!text) {
        return 0;
    }
    if (dtctl_parse_number (text + (*text == '@'), UINT64_MAX, index) == 0) {
        return protocol_past_is_marked (*index)
                   ? dtctl_usage (self, "%s: that index is in the future", text)
                   : 0;
    }
    struct timespec now;
    (void) clock_gettime (CLOCK_REALTIME, &now);
    dt_moment_t moment;
    if (!dt_moment_parse (text, (uint64_t) now.tv_sec * 1000 + (uint64_t) now.tv_nsec / 1000000,
                          false, &moment)) {
        return dtctl_usage (self, "%s: %s; an index must be a whole number, as shown by get -l",
                            text, moment.text);
    }
    dtctl_complain ("%s: using the moment %s", self->command->name, moment.text);
    *index = DT_AT_TIME (moment.time_ms);
    return 0;
}

static void s_say_waiting (void)
{
    dtctl_complain ("waiting for the node to replay its log");
}

void dtctl_await_replays (dtctl_t *self)
{
    client_past_set_patience (self->client,
                              dtctl_args_has (&self->args, "timeout") ? 0 : PATIENCE_MS,
                              isatty (STDERR_FILENO) ? s_say_waiting : NULL);
}

int dtctl_choose_past (dtctl_t *self, dt_bytes_t path, document_past_use_t use, uint64_t *index)
{
    dtctl_await_replays (self);
    dtctl_caller_t caller = dtctl_caller (self);
    return document_past_choose (&caller.base, path, use, index, NULL);
}
