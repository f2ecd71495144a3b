// document_order - finds out whether the clocks can order the kept writes of different groups (docs/design/sharding.md).
//
// A node judges the times that its group has seen. This adds how far the nodes' clocks differ.

#ifndef DOCUMENT_ORDER_H
#define DOCUMENT_ORDER_H

#include "dtkv/service/tree/document_log.h"

// Fail if the clocks differ so much that a kept change at a path may be on either side of an index.
int document_order_check (service_caller_t *caller, dt_bytes_t path, uint64_t index);

// Note it if a log that has not been read yet begins at an index whose place in it is uncertain.
void document_order_note_start (const document_log_t *log);

// Follows the entries of a log. All zero is the start.
typedef struct {
    uint64_t index, stamp, time_ms; // Of the previous entry.
    uint64_t margin_ms;
    bool has_margin, has_noted;
} document_order_t;

// Take the change that a log is at. The first two entries whose order is uncertain get a note.
void document_order_follow (document_order_t *self, const document_log_t *log,
                            const dt_version_t *version);

#endif // DOCUMENT_ORDER_H
