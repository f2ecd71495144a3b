// cross_figures - the writes that wait for a group to renew its figures about quotas (docs/design/access.md).
//
// A principal has one line for each group. All writes in it share the next renewal, so the cost does not
// grow with the number of writes that a full quota refuses.

#ifndef CROSS_FIGURES_H
#define CROSS_FIGURES_H

#include "dtkv/cluster/crossing/group_service.h"
#include "transport/net/net_messages.h"

enum { CROSS_FIGURES_LINES_MAX = 64 };

typedef struct {
    struct cross_figures *figures; // NULL while the line is not used. Otherwise it has a fiber.
    uint32_t group;
    uint64_t principal;
    dt_buffer_t ids;  // Of the transactions that wait for the next renewal.
    dt_buffer_t path; // All that they write is at or below it,
    bool has_path;    // if that is set.
} cross_figures_line_t;

// Zero it, and set the first three fields. It holds nothing once the service's fibers have ended.
typedef struct cross_figures {
    const group_service_t *service;
    void *argument;
    void (*renewed) (void *argument, uint32_t group, uint64_t id);
    cross_figures_line_t lines[CROSS_FIGURES_LINES_MAX];
} cross_figures_t;

// As `renew` in cross_port_t. Returns false if the node or the principal has too many lines.
bool cross_figures_renew (cross_figures_t *self, uint32_t group, const net_request_t *request,
                          uint64_t id);

#endif // CROSS_FIGURES_H
