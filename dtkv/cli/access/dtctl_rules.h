// dtctl_rules - the lines of a rule (dtkv/core/tree/dtkv_access_text.h), as dtctl access changes them.
// Pure.

#ifndef DTCTL_RULES_H
#define DTCTL_RULES_H

#include <stdbool.h>
#include <stddef.h>

#include "base/dt_buffer.h"

// Add a line to a text, at its end. False: it is there already.
bool dtctl_rules_add (dt_buffer_t *text, const char *line);

// Take a line out, wherever it stands. False: it is not there.
bool dtctl_rules_remove (dt_buffer_t *text, const char *line);

#endif // DTCTL_RULES_H
