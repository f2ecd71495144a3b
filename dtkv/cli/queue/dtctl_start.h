// dtctl_start - a place in a topic as people write it: first, last, end, an offset, a time or an age.
//
// Both functions return 0, or an exit code after complaining.

#ifndef DTCTL_START_H
#define DTCTL_START_H

#include "dtkv/cli/dtctl_topics.h"

// Set start->from and start->number. An age is measured by this machine's clock.
int dtctl_start_parse (dtctl_t *self, const char *text, dt_topic_read_t *start);

// Set position->offset to that place in position->topic. If a node had to be asked, set
// position->topic_id too, so that the offset is not applied to a later topic at the same path.
int dtctl_start_find (dtctl_t *self, const char *text, dt_position_t *position);

#endif // DTCTL_START_H
