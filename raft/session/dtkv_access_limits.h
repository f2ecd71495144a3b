// dtkv_access_limits - the text of `@access.limits.NAME`, which holds the limits of one principal.
//
//     connections 100
//     watch-bytes 1048576
//
// Each line has the name of a pool (protocol_usage.h), one space and a decimal number. The limits are
// not lines of `@access.who.NAME`, because version 0.2.0 ignores all rules after a line that it does
// not know, whereas it copies other directories below `@access` without reading them.
//
// Version 0.3.0 stops reading at `work-ms`. That line must be the last, so that all versions find the
// same other limits.

#ifndef DTKV_ACCESS_LIMITS_H
#define DTKV_ACCESS_LIMITS_H

#include "transport/protocol/protocol_usage.h"

#define DTKV_ACCESS_LIMIT_MAX (UINT64_C (1) << 50)

// Read a text. Returns NULL, or a static text that says what is wrong with line number *line. Then
// `limits` has the lines before that one.
const char *dtkv_access_limits_read (protocol_own_limits_t *limits, msgpack_slice_t text,
                                     uint32_t *line);

// Append the text. Nothing is appended if no limit is set.
void dtkv_access_limits_write (const protocol_own_limits_t *limits, dt_buffer_t *out);

#endif // DTKV_ACCESS_LIMITS_H
