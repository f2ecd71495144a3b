// node_tzif - reads the offsets of a time zone from the content of its file [RFC 8536].

#ifndef NODE_TZIF_H
#define NODE_TZIF_H

#include "base/dt_buffer.h"
#include "dtkv/core/modules/topics/dtkv_zone.h"

// As dtkv_zone_read_fn. It refuses a file that is damaged, is of version 1, or counts leap seconds.
bool node_tzif_read (const dt_buffer_t *file, int64_t from_s, int64_t to_s, dtkv_zone_t *zone);

#endif // NODE_TZIF_H
