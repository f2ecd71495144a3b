// dtkv_schedule_limit - holds a principal's schedules to its limit on writes (docs/design/topics.md).
//
// Each replica counts what fires, but that count is not part of the state. A schedule that has fired above
// the limit is noted with the time of its next turn, and the leader proposes to pause it until then.

#ifndef DTKV_SCHEDULE_LIMIT_H
#define DTKV_SCHEDULE_LIMIT_H

#include "dtkv/core/modules/topics/dtkv_timer.h"

// Count an occurrence that has fired. A pause is noted in the tree's `pauses`, as DTKV_ZONE_SET has it:
// the path, nil, and the cluster time at which it ends.
void dtkv_schedule_count (dtkv_tree_t *tree, const dtkv_node_t *timer, const dtkv_path_t *path,
                          dtkv_occurrence_t occurrence, dtkv_topic_now_t now);

// Apply a pause, unless the schedule waits for longer or for another reason.
void dtkv_schedule_pause (dtkv_tree_t *tree, dtkv_node_t *timer, const dtkv_path_t *path,
                          uint64_t until_ms, const dtkv_change_t *change, uint64_t now_ms);

bool dtkv_schedule_is_paused (const dtkv_tree_t *tree, const dtkv_node_t *timer);

#endif // DTKV_SCHEDULE_LIMIT_H
