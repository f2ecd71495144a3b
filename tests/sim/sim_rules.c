#include "tests/sim/sim_rules.h"

#include <stdio.h>
#include <string.h>

#include "raft/session/dtkv_access.h"
#include "tests/sim/sim_wire.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_operation.h"

#define PAUSE_NS_MAX (INT64_C (1500) * 1000000)

enum { REQUEST_MS = 2000, FIRST_BUT_CLIENTS = 1000, KINDS = 3 };

// By what sim_rules_who says, minus 1 for those that have a key.
static const char *const s_names[KINDS] = {DTKV_ACCESS_ANYONE, "ann", "bob"};
static const char *const s_verbs[] = {"list", "read", "write", "lock", "all", "all", "admin"};
static const char *const s_paths[] = {".", ".", "n0", "n1", "n0.n1", "lock"};

#define PICK(random, array) ((array)[dt_random_below (random, sizeof (array) / sizeof *(array))])

void sim_rules_init (sim_rules_t *self, uint64_t seed, bool on, sim_check_t *check)
{
    *self = (sim_rules_t){.check = check, .next_ns = on ? 0 : INT64_MAX};
    dt_random_init_stream (&self->random, seed, "rules");
}

uint64_t sim_rules_who (uint32_t client)
{
    if (client == SIM_RULES_TENANT_NUMBER) {
        client = 1;
    }
    if (client >= FIRST_BUT_CLIENTS) {
        return DTKV_ACCESS_LOCAL;
    }
    return client % KINDS ? client % KINDS + 1 : DTKV_ACCESS_NOBODY;
}

static void s_write_rule (sim_rules_t *self, dt_buffer_t *body)
{
    char path[40];
    char text[200] = "";
    size_t bytes = 0;
    size_t who = dt_random_below (&self->random, KINDS);
    if (who) {
        bytes = (size_t) snprintf (text, sizeof text, "key %016zx%048d\n", who + 1, 0);
    }
    // In the end everybody may do everything: what is outstanding has to come to an end.
    for (uint64_t i = dt_random_below (&self->random, 4); i && !self->finishing; i--) {
        bytes += (size_t) snprintf (text + bytes, sizeof text - bytes, "%s %s\n",
                                    PICK (&self->random, s_verbs), PICK (&self->random, s_paths));
    }
    snprintf (path, sizeof path, DTKV_ACCESS_PATH_WHO ".%s", s_names[who]);
    msgpack_write_array (body, 3);
    msgpack_write_bin (body, path, (uint32_t) strlen (path));
    msgpack_write_bin (body, text, (uint32_t) strlen (text));
    msgpack_write_uint (body, PROTOCOL_FLAG_PARENTS);
}

void sim_rules_act (sim_rules_t *self, int64_t now_ns, sim_port_t *port)
{
    if (now_ns < self->next_ns || !port) {
        return;
    }
    dt_buffer_t body = {0};
    self->next_ns = now_ns + 1 + (int64_t) dt_random_below (&self->random, PAUSE_NS_MAX);
    s_write_rule (self, &body);
    const protocol_request_t request = {
        .id = ++self->count,
        .operation = PROTOCOL_PUT,
        .timeout_ms = REQUEST_MS,
        .body = {body.data, body.bytes},
    };
    sim_check_sent (self->check, &request);
    sim_wire_send (port, SIM_RULES_NUMBER, &request);
    dt_buffer_deinit (&body);
}
