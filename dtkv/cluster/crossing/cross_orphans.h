// cross_orphans - ends the transactions across groups whose coordinator has fallen silent (docs/design/sharding.md).
//
// A group's leader asks the home about each such hold. The home answers from its record, or else makes sure
// that the transaction never commits. In the home, the leader has the other groups commit, and then drops the
// record. All of this is safe while the coordinator still lives. Pure, like the coordinator.

#ifndef CROSS_ORPHANS_H
#define CROSS_ORPHANS_H

#include "base/dt_by_id.h"
#include "dtkv/cluster/crossing/cross_port.h"
#include "dtkv/core/modules/cross/dtkv_holds.h"

#define CROSS_ORPHANS_ROUND_NS (250 * INT64_C (1000000))

// Append the coordinator's node and the id of each hold that the next round would take for an orphan.
void cross_orphans_suspect (const dtkv_holds_t *holds, dt_buffer_t *suspects);

// The coordinators still work on this run of ids.
void cross_orphans_spare (dtkv_holds_t *holds, msgpack_slice_t ids);

// Call this once in each round, on the store's thread. It appends the holds that have been quiet for too long.
void cross_orphans_find (dtkv_holds_t *holds, dt_buffer_t *orphans);

// Begin to resolve those of a group. `open` starts empty, and lists the holds that wait for a reply. They are
// left out, or repeated questions would keep an overloaded home down. It and the port must outlive the work.
void cross_orphans_resolve (const cross_port_t *port, dt_by_id_t *open, uint32_t group,
                            const dt_buffer_t *orphans);

#endif // CROSS_ORPHANS_H
