// sim_ledger - what must hold for the replicas of a group, whatever its entries mean.
//
// The ledger of a group outlives its nodes. It sees each entry that any replica applies, and each
// snapshot that any replica saves or loads. Unlike sim_check, it has no model, so it suits all operations.
//
// - Replicas agree: at the same index, they apply the same entry, with the same reply and digest.
// - Indexes and cluster time never fall.
// - A saved snapshot loads, has the digest of the state at its index, passes dtkv_store_check, and gives
//   the same bytes when it is saved again. All replicas save the same bytes.
// - Quotas and shares count what there is, and an operation raises only its pools (sim_pools.h).
// - No part of a transaction across groups fails after its group has voted for it.
// - An acknowledged write is an entry that has this reply.
// - Nothing happens under a permission that was revoked (sim_revoked.h).

#ifndef SIM_LEDGER_H
#define SIM_LEDGER_H

#include "dtkv/core/dtkv_store.h"
#include "tests/sim/sim_revoked.h"
#include "transport/protocol/protocol_reply.h"

// Called before and after an entry is applied for the first time.
typedef void (sim_ledger_entry_fn) (void *argument, const dtkv_store_t *store,
                                    const dt_entry_t *entry, bool is_applied);

// Set the first four fields, and leave the rest zero.
typedef struct {
    uint32_t group_id;
    dtkv_limits_t limits;          // Those with which the replicas' stores are created.
    sim_ledger_entry_fn *on_entry; // May be NULL.
    void *argument;
    dt_buffer_t records; // One for each entry, by index.
    sim_revoked_t revoked;
    uint64_t snapshots; // How many have been checked.
    char failure[300];  // The first thing found wrong; empty if there is none.
} sim_ledger_t;

void sim_ledger_deinit (sim_ledger_t *self);

// Watch a machine of dtkv_machine_new until it is destroyed, and return it.
dt_machine_t *sim_ledger_tap (sim_ledger_t *self, dt_machine_t *machine);

// The position in the log of the last entry that any replica has applied.
uint64_t sim_ledger_last (const sim_ledger_t *self);

// The group is revived from a replica that has committed this much. Returns the highest index that
// any replica has reached.
uint64_t sim_ledger_forget_after (sim_ledger_t *self, uint64_t position);

// A client has got this reply to a write.
void sim_ledger_acknowledged (sim_ledger_t *self, uint32_t operation,
                              const protocol_reply_t *reply);

#endif // SIM_LEDGER_H
