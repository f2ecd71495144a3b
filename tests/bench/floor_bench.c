// The command line and the client.

#include "tests/bench/floor_bench.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <zmq.h>

static const char s_usage[] = "the arguments are either node 0|1|2 FILE PORT0 PORT1 PORT2 PORT, "
                              "or put|get PORT BATCH WINDOW SECONDS";

typedef struct {
    floor_link_t link;
    floor_head_t sent; // The last request.
    uint64_t window;   // Messages in flight.
} floor_client_t;

void floor_require (bool condition, const char *message)
{
    if (!condition) {
        fprintf (stderr, "floor_bench: %s\n", message);
        _Exit (1);
    }
}

static double s_seconds (clockid_t clock)
{
    struct timespec now;
    clock_gettime (clock, &now);
    return (double) now.tv_sec + (double) now.tv_nsec / 1e9;
}

// Keep the window full for a while, and wait for all replies. Returns the number of operations.
static double s_load (floor_client_t *self, double seconds)
{
    const size_t batch = self->sent.batch;
    const size_t request_bytes = batch * (self->sent.is_get ? FLOOR_GET_BYTES : FLOOR_VALUE_BYTES);
    const size_t reply_bytes = batch * (self->sent.is_get ? FLOOR_VALUE_BYTES : FLOOR_DONE_BYTES);
    const double end = s_seconds (CLOCK_MONOTONIC) + seconds;
    const uint64_t before = self->sent.number;
    uint64_t answered = before;
    bool is_sending = true;
    while (is_sending || answered < self->sent.number) {
        while (is_sending && self->sent.number < answered + self->window) {
            self->sent.number++;
            floor_link_send (&self->link, self->sent, request_bytes);
        }
        floor_head_t reply;
        const size_t bytes = floor_link_receive (&self->link, &reply, 0);
        answered++;
        floor_require (bytes == reply_bytes && reply.number == answered,
                       "a reply is missing or wrong");
        is_sending = s_seconds (CLOCK_MONOTONIC) < end;
    }
    return (double) ((answered - before) * batch);
}

static void s_measure (floor_client_t *self, double seconds)
{
    const double warmup_calls = s_load (self, seconds / 4);
    const double start = s_seconds (CLOCK_MONOTONIC);
    const double processor = s_seconds (CLOCK_PROCESS_CPUTIME_ID);
    const double calls = s_load (self, seconds);
    printf ("{\"calls\": %.0f, \"per_second\": %f, \"client_us\": %f}\n", warmup_calls + calls,
            calls / (s_seconds (CLOCK_MONOTONIC) - start),
            1e6 * (s_seconds (CLOCK_PROCESS_CPUTIME_ID) - processor) / calls);
}

int main (int argc, char **argv)
{
    if (argc == 8 && strcmp (argv[1], "node") == 0) {
        const long id = strtol (argv[2], NULL, 10);
        floor_require (id >= 0 && id <= 2, s_usage);
        floor_node_run ((int) id, argv[3], argv + 4);
    }
    floor_require (argc == 6, s_usage);
    const bool is_get = strcmp (argv[1], "get") == 0;
    floor_require (is_get || strcmp (argv[1], "put") == 0, s_usage);
    const long batch = strtol (argv[3], NULL, 10), window = strtol (argv[4], NULL, 10);
    floor_require (batch >= 1 && window >= 1 && window <= FLOOR_IN_FLIGHT_MAX / batch,
                   "from 1 to 4096 operations can be in flight");
    floor_client_t client = {
        .link = floor_link_open (ZMQ_DEALER, argv[2], FLOOR_CLIENT_THREAD),
        .sent = {.batch = (uint32_t) batch, .is_get = is_get},
        .window = (uint64_t) window,
    };
    s_measure (&client, strtod (argv[5], NULL));
    return 0;
}
