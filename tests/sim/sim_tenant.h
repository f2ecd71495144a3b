// sim_tenant - an application that watches with a principal's key, while an administrator gives it
// rights and takes them away (sim_rules.h).
//
// What must hold: it is told of a change only if it had the right to watch there when the change
// was made, or at some time since. A node judges when it sends, by the rules it has then: a right
// that was given back meanwhile counts. Who has which right is the naive model's word.

#ifndef SIM_TENANT_H
#define SIM_TENANT_H

#include "base/dt_random.h"
#include "tests/sim/sim_check.h"
#include "tests/sim/sim_port.h"

enum { SIM_TENANT_WATCHES = 6 };

typedef struct {
    dt_random_t random; // a stream of its own
    sim_check_t *check; // borrowed
    int64_t next_ns;    // when it acts; INT64_MAX: never
    uint64_t last_id;   // of its requests
    uint64_t open_id;   // of the one that opened its newest stream
    uint64_t stream;    // that one, while it is open and has no watches yet
    uint64_t
        allowed_at[SIM_TENANT_WATCHES]; // the last entry before or after which it had the right
    bool allowed[SIM_TENANT_WATCHES];   // it has it now
} sim_tenant_t;

// on: it acts at all; then the checker's stores have a history, and self stays where it is.
void sim_tenant_init (sim_tenant_t *self, uint64_t seed, bool on, sim_check_t *check);

// Let it act if it is time; port NULL: the node is down.
void sim_tenant_act (sim_tenant_t *self, int64_t now_ns, sim_port_t *port);

// A frame of replies to a client; those of strangers are ignored.
void sim_tenant_take (sim_tenant_t *self, uint32_t client, const uint8_t *data, size_t bytes);

#endif // SIM_TENANT_H
