// node_metrics_names - every metric of a node: what it is called and what it says. Pure.
//
// Names have base units and counters end in _total, as `promtool check metrics` wants it. Those of
// the first release that do not are served as well, for the dashboards that ask for them.

#ifndef NODE_METRICS_NAMES_H
#define NODE_METRICS_NAMES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// What a metric says, for people; name is without "dongting_". Never NULL: those that an
// application's state machine tells are in no table.
const char *metrics_help (const char *name);

// What a number of a group's `status` is called as a metric.
typedef struct {
    const char *item;   // in the status
    const char *metric; // without "dongting_"
    double scale;       // to the base unit
    bool plainly;       // it also stands as group_<item>, as the first release had it
    bool may_lack;      // 0 says that there is none
} metrics_item_t;

// NULL: it stands as group_<item>, and only so.
const metrics_item_t *metrics_item (const uint8_t *item, size_t bytes);

#endif // NODE_METRICS_NAMES_H
