// The counter on Dongting, with its default settings unless the environment chooses others.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raft/engine/dt_replica.h"
#include "tests/bench/counter_bench.h"
#include "tests/created_server.h"
#include "tests/node/counter_machine.h"

static dt_replica_t *s_replica;
static bool s_is_quick; // Replies arrive on the node's thread, as they do in the C raft library.

static void s_on_reply (void *argument, int error, const dt_replica_reply_t *reply)
{
    (void) argument;
    uint64_t count;
    counter_bench_require (error == 0 && reply->bytes == sizeof count, reply->data);
    memcpy (&count, reply->data, sizeof count);
    counter_bench_on_reply (count);
}

void counter_bench_submit (void)
{
    static const char command[COUNTER_BENCH_COMMAND_BYTES];
    const dt_replica_request_t request = {
        .payload = command, .bytes = sizeof command, .is_done_quick = s_is_quick};
    counter_bench_require (dt_replica_submit (s_replica, &request, s_on_reply, NULL) == 0,
                           "a command was refused");
}

static void s_begin (void *argument, int error, const dt_replica_reply_t *reply)
{
    (void) argument;
    counter_bench_require (error == 0, reply->data);
    counter_bench_on_leading ();
}

// The load begins with a reply, so that all of it runs on one thread.
static void s_on_leadership (void *argument, uint64_t term)
{
    (void) argument;
    const dt_replica_request_t read = {.kind = DT_REPLICA_READ, .is_done_quick = s_is_quick};
    counter_bench_require (term == 0 || dt_replica_submit (s_replica, &read, s_begin, NULL) == 0,
                           "a read was refused");
}

void counter_bench_serve (int id, const char *directory, char *const *addresses)
{
    s_is_quick = getenv ("COUNTER_BENCH_QUICK") != NULL;
    char number[16], peer[80], service[80], members[512], error[512] = "";
    snprintf (number, sizeof number, "%d", id);
    snprintf (peer, sizeof peer, "tcp://%.60s", addresses[id - 1]);
    snprintf (service, sizeof service, "ipc://@counter-%.60s", addresses[id - 1]);
    for (int i = 0, at = 0; i < COUNTER_BENCH_NODES; i++) {
        at += snprintf (members + at, sizeof members - (size_t) at,
                        "%d=tcp://%.60s,ipc://@counter-%.60s ", i + 1, addresses[i], addresses[i]);
    }
    const dt_server_setting_t settings[] = {
        {"data-dir", directory},
        {"node-id", number},
        {"cluster-id", "1"},
        {"replicate", peer},
        {"service", service},
        {"members", members},
        {"machine-thread", getenv ("COUNTER_BENCH_SHARED") ? "shared" : "own"},
    };
    static counter_machine_t counter;
    static const dt_server_machine_t machine = {1, "counter", counter_machine_create, &counter, 0};
    const dt_server_options_t options = {settings, sizeof settings / sizeof *settings,
                                         .machines = &machine, .machines_count = 1};
    dt_server_t *node;
    counter_bench_require (created_server_start (&node, &options, error, sizeof error) == 0, error);
    counter_bench_require (dt_replica_open (&s_replica, node, 1) == 0 &&
                               dt_replica_on_leadership (s_replica, s_on_leadership, NULL) == 0,
                           "cannot open the replica");
    while (dt_server_check (node) == 0) {
        sleep (1);
    }
}
