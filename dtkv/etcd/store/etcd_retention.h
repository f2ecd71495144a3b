// etcd_retention - how much history automatic compaction keeps, read from etcd's two flags. It does no I/O.

#ifndef ETCD_RETENTION_H
#define ETCD_RETENTION_H

#include <stdbool.h>
#include <stdint.h>

// At most one field is set. If none is, automatic compaction is off.
typedef struct {
    int64_t age_ms;   // The mode `periodic`.
    uint64_t changes; // The mode `revision`. A request that changes several keys counts once.
} etcd_retention_t;

// Read a retention of the mode `periodic`: a whole number of hours, or a duration as Go writes it, such
// as 1h30m. An empty text counts as 0. False: the text is neither.
bool etcd_retention_parse_age (etcd_retention_t *self, const char *text);

// Read a retention of the mode `revision`: a whole number. Otherwise as above.
bool etcd_retention_parse_changes (etcd_retention_t *self, const char *text);

// The time between two compactions.
int64_t etcd_retention_interval_ms (const etcd_retention_t *self);

#endif // ETCD_RETENTION_H
