// dtd_metrics_topics - the metrics that name individual topics and consumers.
//
// They come from stale reads at the leader, which do not wake a sleeping group.

#ifndef DTD_METRICS_TOPICS_H
#define DTD_METRICS_TOPICS_H

#include "dtkv/dtd/dtd_metrics_groups.h"

// Add at most `series_max` series for the topics of groups->topic_groups. Returns false if any were left
// out because of a limit, the deadline or a failed request.
bool metrics_add_topics (metrics_text_t *text, const metrics_groups_t *groups, uint32_t series_max);

#endif // DTD_METRICS_TOPICS_H
