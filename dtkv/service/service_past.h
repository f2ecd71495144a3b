// service_past - how far back the past reaches, as the nodes' refusals tell it.

#ifndef SERVICE_PAST_H
#define SERVICE_PAST_H

#include "dtkv/service/service_caller.h"

// The time with which a refusal ends if the past is too short; otherwise 0.
uint64_t service_past_earliest_ms (const dt_result_t *result);

// Find out from when on the own past of a team has the subtree at a path. This needs no replay, and reports
// nothing. Returns a code of the client: DT_COMPACTED if the path is no team's.
int service_past_of_team (service_caller_t *caller, dt_bytes_t path, uint64_t *from_ms);

#endif // SERVICE_PAST_H
