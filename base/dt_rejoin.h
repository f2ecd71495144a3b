// dt_rejoin - the ids of nodes that have rejoined after losing their disks (docs/design/cluster.md).

#ifndef DT_REJOIN_H
#define DT_REJOIN_H

enum { DT_REJOIN_STEP = 1000000 }; // Each loss adds this to the node's id.

#endif // DT_REJOIN_H
