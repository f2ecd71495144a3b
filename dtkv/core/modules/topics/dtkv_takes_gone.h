// dtkv_takes_gone - ends the takes of workers that are gone (docs/design/topics.md).
//
// The state machine knows no connections. So the leader judges the takes, and proposes the entry
// DTKV_TAKES_GONE: a run of [ topic-path, queue-id, token, raft_take_verdict_t ].

#ifndef DTKV_TAKES_GONE_H
#define DTKV_TAKES_GONE_H

#include "dtkv/core/modules/topics/dtkv_topics.h"
#include "raft/machine/raft_takes.h"
#include "raft/session/dtkv_internal.h"

// Have every take judged that waits or holds jobs, and append the payload if some are to end.
void dtkv_takes_gone_plan (dtkv_topics_t *topics, raft_take_judge_fn *judge, void *argument,
                           dt_buffer_t *payload);

// Apply the entry. Takes that have ended meanwhile are ignored. False if it is malformed.
bool dtkv_takes_gone_apply (dtkv_topics_t *topics, const uint8_t *payload, size_t bytes,
                            dtkv_topic_now_t now);

#endif // DTKV_TAKES_GONE_H
