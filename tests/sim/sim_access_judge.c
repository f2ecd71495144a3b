#include "tests/sim/sim_access_judge.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_assert.h"
#include "raft/session/dtkv_access.h"

enum { FIRST_KEY = 2, PERMISSION_SETS = 32 };

uint64_t sim_access_who (uint32_t client)
{
    if (client == SIM_ACCESS_LOCAL) {
        return DTKV_ACCESS_LOCAL;
    }
    return client == SIM_ACCESS_KEYLESS ? DTKV_ACCESS_NOBODY : FIRST_KEY + client;
}

void sim_access_judge_change (sim_access_judge_t *self, dt_random_t *random)
{
    dt_assert (self->acknowledged == self->sent);
    dt_assert (self->sent + 1 < SIM_ACCESS_VERSIONS_MAX);
    uint32_t who = (uint32_t) dt_random_below (random, SIM_ACCESS_PRINCIPALS);
    unsigned granted = (unsigned) dt_random_below (random, PERMISSION_SETS);
    self->sent++;
    self->changed = who;
    memcpy (self->permissions[self->sent], self->permissions[self->sent - 1],
            SIM_ACCESS_PRINCIPALS);
    self->permissions[self->sent][who] = (uint8_t) granted;
    self->writes[who]++;
    snprintf (self->rules[who], sizeof self->rules[who],
              "key %016" PRIx64 "%048d\nlist v%" PRIu32 "\n%s%s%s%s%s", sim_access_who (who), 0,
              self->sent, granted & SIM_ACCESS_PUBLISH ? "publish topic\n" : "",
              granted & SIM_ACCESS_CREATE ? "create topic\n" : "",
              granted & SIM_ACCESS_READ ? "read .\n" : "",
              granted & SIM_ACCESS_WRITE ? "write .\n" : "",
              granted & SIM_ACCESS_OPERATE ? "operate\n" : "");
}

bool sim_access_judge_allows (const sim_access_judge_t *self, uint32_t oldest, uint32_t client,
                              unsigned permission)
{
    dt_assert (oldest <= self->sent);
    bool allows = oldest == 0;
    for (uint32_t version = oldest; version <= self->sent; version++) {
        allows = allows || (client < SIM_ACCESS_PRINCIPALS &&
                            (self->permissions[version][client] & permission) != 0);
    }
    return allows;
}
