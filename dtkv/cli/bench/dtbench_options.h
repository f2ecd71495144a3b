// dtbench_options - what is to be measured.

#ifndef DTBENCH_OPTIONS_H
#define DTBENCH_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

typedef enum {
    DTBENCH_PUT,
    DTBENCH_GET,
    DTBENCH_MIXED, // puts and gets
    DTBENCH_LIST,  // pages of the keys' directory, with values
    DTBENCH_WATCH, // a put, until all connections know of it
} dtbench_op_t;

typedef struct {
    const char *endpoint;
    const char *key; // file; NULL: connections are plain
    uint32_t group;
    uint32_t groups; // that are written to in turn, from `group` on
    dtbench_op_t op;
    uint32_t reads;      // gets in a hundred requests of DTBENCH_MIXED
    uint32_t list_items; // of a page
    uint32_t value_bytes;
    uint32_t key_count;
    uint32_t pending_max; // over all clients
    uint32_t clients;
    uint32_t threads; // of sync mode, over all clients
    bool shared; // the clients share one connection and I/O thread
    bool sync;
    bool plain;           // one request per message, without the library
    uint32_t connections; // of plain mode, each with one request in flight; 0: one with all of them
    bool session;
    double duration_s;
    double warmup_s;
    double rate;          // requests a second, open loop; 0: closed loop
    double rate_wanted;   // at least, or the run has failed; 0: any
    double p99_ms_wanted; // at most; 0: any
    uint32_t timeout_ms;
    uint64_t seed;
    uint32_t preload; // keys written first; 0: key_count before gets, else none
    bool no_preload;  // not even before gets
    int pid;          // of the node; 0: not known
    bool json;
    bool probe; // measure the machine in the same run
    bool probe_only;
    const char *directory; // where the probe writes
    double probe_s;        // length of each of its parts
    bool bystander;            // The command is `dtbench bystander`.
    const char *job;           // Its only job; NULL selects all.
    const char *bystander_key; // The bystander's key file. It is NULL if `key` is.
} dtbench_options_t;

// Read the command line. 0, 1: help was printed, -1: it is wrong and the reason was printed.
int dtbench_options_parse (dtbench_options_t *self, int argc, char **argv);

// As --op takes it.
const char *dtbench_op_name (dtbench_op_t op);

#endif // DTBENCH_OPTIONS_H
