// dtctl_caller - lets dtkv/service work for a command. Its functions then return exit codes.

#ifndef DTCTL_CALLER_H
#define DTCTL_CALLER_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_progress.h"
#include "dtkv/service/service_caller.h"

typedef struct {
    service_caller_t base;
    dtctl_t *dtctl;
    const char *subject;        // Follows the command's name in refusals, unless it is NULL.
    dtctl_progress_t *progress; // Its line is cleared before each message. May be NULL.
} dtctl_caller_t;

// Make the caller, after dtctl_connect. It owns nothing.
dtctl_caller_t dtctl_caller (dtctl_t *dtctl);

// The same as a pointer, which is valid until the end of the enclosing block.
#define DTCTL_CALLER(dtctl) (&(dtctl_caller_t[]) {dtctl_caller (dtctl)}->base)

// For the commands that show changes. A command that shows no values also needs no masking.
#define DTCTL_FLAG_REVEAL {"reveal", 0, NULL, "show the values that are marked as secret", false}
bool dtctl_reveals (const dtctl_t *dtctl);

// Add the field `secret` to a JSON record if one of its values is masked.
void dtctl_record_masked (dtctl_output_t *out, dt_bytes_t one, dt_bytes_t other);

#endif // DTCTL_CALLER_H
