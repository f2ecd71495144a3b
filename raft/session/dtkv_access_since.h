// dtkv_access_since - the times at which permissions began, which limit how much of the past they show.
//
// They are the last lines of a rule, and the node writes them whenever the rule is put:
//
//     since 2031-05-01T09:00:00.000Z            for all lines that have no time of their own
//     since 2031-06-12T14:30:00.000Z read app
//     since 0 role audit                        it has no limit
//
// Of the lines that a client sends, only those with the time 0 count. A permission without any time has no
// limit either, and nor has `admin`.

#ifndef DTKV_ACCESS_SINCE_H
#define DTKV_ACCESS_SINCE_H

#include "raft/session/dtkv_access.h"

// Since when a principal may read a path, or else list it. UINT64_MAX if it may do neither.
uint64_t dtkv_access_since (const dtkv_access_t *self, const dtkv_principal_t *who,
                            msgpack_slice_t path);

// Append the text that a principal or a role gets if it is written at this time. A permission that the rule
// has given so far keeps its time, but a revocation takes the whole past away from what remains at its path.
void dtkv_access_stamp (const dtkv_access_t *self, const dtkv_rule_t *written,
                        const dtkv_rule_reading_t *reading, uint64_t now_ms, dt_buffer_t *out);

// List the permissions that have no limit in a rule, and had one or were missing in these earlier rules.
void dtkv_access_list_unlimited (const dtkv_access_t *self, const dtkv_access_rule_t *rule,
                                 dt_buffer_t *out);

#endif // DTKV_ACCESS_SINCE_H
