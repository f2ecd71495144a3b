// sim_rules - an administrator who changes who may do what while clients write and everything else
// goes wrong.

#ifndef SIM_RULES_H
#define SIM_RULES_H

#include "base/dt_random.h"
#include "tests/sim/sim_check.h"
#include "tests/sim/sim_port.h"

enum { SIM_RULES_NUMBER = 2000 };        // his, among clients; those from 1000 on may do everything
enum { SIM_RULES_TENANT_NUMBER = 2001 }; // but for this one, a principal (sim_tenant.h)

typedef struct {
    dt_random_t random;
    sim_check_t *check; // borrowed
    int64_t next_ns;    // when he acts; INT64_MAX: never
    uint64_t count;     // requests
    bool finishing;
} sim_rules_t;

// on: he acts at all; then clients have principals (sim_rules_who).
void sim_rules_init (sim_rules_t *self, uint64_t seed, bool on, sim_check_t *check);

// What the connection of a client proves. For sim_port_prove.
uint64_t sim_rules_who (uint32_t client);

// Let him act if it is time; port NULL: the node is down.
void sim_rules_act (sim_rules_t *self, int64_t now_ns, sim_port_t *port);

#endif // SIM_RULES_H
