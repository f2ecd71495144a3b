// sim_access_judge - the history of the access rules in a simulated cluster, and whether a request
// may have been served. It shares no code with the rules that it judges.

#ifndef SIM_ACCESS_JUDGE_H
#define SIM_ACCESS_JUDGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_random.h"

// Clients by number. The first SIM_ACCESS_PRINCIPALS have principals.
enum { SIM_ACCESS_ANN, SIM_ACCESS_BOB, SIM_ACCESS_STRANGER, SIM_ACCESS_KEYLESS, SIM_ACCESS_LOCAL };

enum {
    SIM_ACCESS_PRINCIPALS = 2,
    SIM_ACCESS_CLIENTS = 4, // all but the local administrator
    SIM_ACCESS_VERSIONS_MAX = 64,
    SIM_ACCESS_RULE_BYTES = 200,
};

// Permissions, as bits.
enum {
    SIM_ACCESS_READ = 1,
    SIM_ACCESS_WRITE = 2,
    SIM_ACCESS_OPERATE = 4,
    SIM_ACCESS_PUBLISH = 8,
    SIM_ACCESS_CREATE = 16,
};

// Version 0 is the time before there were any rules. Each later one changes one principal.
typedef struct {
    uint8_t permissions[SIM_ACCESS_VERSIONS_MAX][SIM_ACCESS_PRINCIPALS];
    uint32_t sent;         // The newest version that may be committed.
    uint32_t acknowledged; // The newest one that certainly is; `sent` or the one before.
    uint32_t changed;      // The principal that version `sent` changes,
    char rules[SIM_ACCESS_PRINCIPALS][SIM_ACCESS_RULE_BYTES]; // and its rule in that version.
    uint64_t writes[SIM_ACCESS_PRINCIPALS]; // How many versions have changed each rule.
} sim_access_judge_t;                       // all zero: there are no rules

// What the connection of a client proves. For sim_port_prove.
uint64_t sim_access_who (uint32_t client);

// Make up the next version. The last one must be acknowledged.
void sim_access_judge_change (sim_access_judge_t *self, dt_random_t *random);

// Whether some version from `oldest` on gives a client one of these permissions.
bool sim_access_judge_allows (const sim_access_judge_t *self, uint32_t oldest, uint32_t client,
                              unsigned permission);

#endif // SIM_ACCESS_JUDGE_H
