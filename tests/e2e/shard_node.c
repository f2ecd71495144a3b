// A node for test_shards.py, which links it with the code of docs/use/SHARDS.md. The arguments are
// settings. Each line of input is VERB GROUP NUMBER TEXT, and its answer is a line of numbers.

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raft/engine/dt_replica.h"
#include "raft/machine/dt_machine_simple.h"

int host (dt_server_t *node, uint32_t shard, const char *members);
int move (dt_replica_t *shard, const char *from, const char *to);
int drop (dt_server_t *node, uint32_t shard);
void even_out (dt_server_t *node);

enum { WAIT_MS = 20000, LOAD_MS = 300000, SETTINGS_MAX = 32 };

static dt_server_t *s_node;
static dt_server_options_t s_options;
static atomic_int s_succeeded, s_unknown, s_in_flight;
static atomic_bool s_is_loaded, s_hangs, s_fails;
static char s_why[256];
static const dt_replica_request_t s_command = {.timeout_ms = LOAD_MS};

static void s_save (const void *count, dt_buffer_t *out)
{
    dt_buffer_write (out, count, sizeof (int));
}

static int s_load (void *count, const uint8_t *data, size_t bytes)
{
    memcpy (count, data, bytes);
    return 0;
}

static int s_add (void *count, const dt_entry_t *entry, dt_buffer_t *reply)
{
    (void) entry;
    (void) reply;
    while (s_hangs) {
        usleep (1000);
    }
    return s_fails ? DT_MACHINE_STOP : ++*(int *) count;
}

static int s_get (const void *count, uint16_t operation, const uint8_t *data, size_t bytes,
                  dt_buffer_t *reply)
{
    (void) operation;
    (void) data;
    (void) bytes;
    (void) reply;
    return *(const int *) count;
}

static void s_again (void *replica, int error, const dt_replica_reply_t *reply)
{
    s_succeeded += reply && error == 0;
    s_unknown += error == DT_REPLICA_OUTCOME_UNKNOWN;
    if (error != 0 || !s_is_loaded ||
        dt_replica_submit (replica, &s_command, s_again, replica) != 0) {
        s_in_flight--;
    }
}

static void s_ignore (void *argument, int error, const dt_replica_reply_t *reply)
{
    (void) argument;
    (void) error;
    (void) reply;
}

#define IS(name) (strcmp (verb, name) == 0)

// Prints the results, and returns the error.
static int s_obey (const char *verb, uint32_t group, const char *word, const char *text)
{
    const uint32_t number = (uint32_t) strtoul (word, NULL, 10);
    dt_replica_t *replica; // It stays open, for the load.
    int error = dt_replica_open (&replica, s_node, group);
    if (IS ("write") || IS ("read")) {
        static char payload[DT_REPLICA_PAYLOAD_BYTES_MAX];
        const dt_replica_request_t request = {IS ("read"), 0, payload, number, WAIT_MS, false};
        dt_replica_reply_t reply;
        error = dt_replica_call (replica, &request, &reply);
        printf ("%d ", reply.result);
        free (reply.data);
    } else if (IS ("load")) {
        s_is_loaded = number > 0;
        for (uint32_t i = 0; i < number; i++) {
            s_in_flight++;
            s_again (replica, 0, NULL);
        }
    } else if (IS ("flood")) {
        const dt_replica_request_t request = {number, .timeout_ms = LOAD_MS};
        while (dt_replica_submit (replica, &request, s_ignore, NULL) == 0) {
        }
    } else if (IS ("tally")) {
        const int in_flight = s_in_flight;
        printf ("%d %d %d ", s_succeeded, s_unknown, in_flight);
    } else if (IS ("leader")) {
        uint32_t leader = 0;
        error = dt_replica_leader (replica, &leader);
        printf ("%u ", leader);
    } else if (IS ("hang")) {
        s_hangs = number;
    } else if (IS ("fail")) {
        s_fails = number;
    } else if (IS ("said")) {
        printf ("%d ", strstr (s_why, word) != NULL);
    } else if (IS ("erase")) {
        error = dt_server_group_remove (s_node, group, NULL, 0);
        error = error ? error : dt_server_group_discard (s_node, group, NULL, 0);
    } else if (IS ("drop")) {
        printf ("%d ", drop (s_node, group));
    } else if (IS ("even")) {
        even_out (s_node);
    } else if (IS ("cycle")) {
        error = dt_server_stop (&s_node, WAIT_MS);
        error = error ? error : dt_server_start (&s_node, &s_options, NULL, 0);
    } else {
        error = IS ("host")      ? host (s_node, group, text)
                : IS ("move")    ? move (replica, word, text)
                : IS ("restart") ? dt_server_group_restart (s_node, group, NULL, 0)
                : IS ("lead")    ? dt_replica_transfer_leader (replica, number, WAIT_MS, NULL, 0)
                : IS ("join")    ? dt_replica_set_member (replica, text, DT_REPLICA_VOTER, number,
                                                          s_why, sizeof s_why)
                : IS ("leave")
                    ? dt_replica_set_member (replica, word, DT_REPLICA_REMOVED, WAIT_MS, NULL, 0)
                    : DT_SERVER_USAGE;
    }
    return error;
}

int main (int count, char **words)
{
    static dt_machine_simple_t counter = {
        .state_bytes = sizeof (int), s_add, s_get, s_save, s_load};
    static dt_server_machine_t machine = {0, "counter", dt_machine_simple_new, &counter, 0};
    static dt_server_setting_t settings[SETTINGS_MAX];
    s_options = (dt_server_options_t){settings, .machines = &machine, .machines_count = 1};
    for (int i = 1; i < count; i += 2) {
        settings[s_options.settings_count++] = (dt_server_setting_t){words[i], words[i + 1]};
    }
    char line[1000];
    if (dt_server_start (&s_node, &s_options, line, sizeof line) != 0) {
        fprintf (stderr, "%s\n", line);
        return 1;
    }
    setlinebuf (stdout);
    while (fgets (line, sizeof line, stdin)) {
        char verb[20], group[20], word[20], text[900] = "";
        if (sscanf (line, "%19s %19s %19s %899[^\n]", verb, group, word, text) >= 3) {
            printf ("%d\n", s_obey (verb, (uint32_t) strtoul (group, NULL, 10), word, text));
        }
    }
    return 0;
}
