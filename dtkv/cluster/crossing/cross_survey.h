// cross_survey - follows session_close, session_get and session_nodes into other groups (docs/design/sharding.md).
//
// It asks the session's home, and then every group that is mounted below it, for the session's guests.
// Pure: no clock, no sockets, no fibers.

#ifndef CROSS_SURVEY_H
#define CROSS_SURVEY_H

#include "dtkv/cluster/crossing/cross_port.h"

typedef struct cross_survey cross_survey_t;

typedef struct {
    const cross_port_t *port;
    cross_survey_t *first; // Owned: a list of those that wait for groups.
} cross_surveys_t;

// Takes a batch of one request. `is_done`: its group has carried it out, and if it is a session_close,
// at the request's `min_index`. Otherwise it is a session_close for which the other groups have to check
// permissions first (dtkv_store_closing.h).
void cross_surveys_add (cross_surveys_t *self, net_requests_t *request, bool is_done);

// Answer the requests that have waited long enough. As cross_coordinator_tick.
void cross_surveys_tick (cross_surveys_t *self, int64_t now_ns);

// Answer all requests, because the node stops.
void cross_surveys_stop (cross_surveys_t *self);

// The port must not call back afterwards.
void cross_surveys_deinit (cross_surveys_t *self);

#endif // CROSS_SURVEY_H
