// core_bench - a store in this process, and what its benchmarks share.
//
// Keys are "benchmark.key" and digits, 24 bytes together, in one directory.

#ifndef CORE_BENCH_H
#define CORE_BENCH_H

#include "dtkv/core/dtkv_store.h"

typedef struct {
    dtkv_store_t *store;
    dt_buffer_t request; // body of the next request
    dt_buffer_t reply;   // of the last
    uint8_t *value;      // owned by the program
    uint64_t keys;
    uint64_t ops;
    uint32_t value_bytes;
    uint64_t index;   // last entry
    uint64_t session; // under which requests are applied; 0: none
} core_bench_t;

int64_t core_bench_now_ns (void);
uint64_t core_bench_resident_bytes (void);

// A new store with an empty directory; history_bytes 0: without history.
void core_bench_open (core_bench_t *self, uint64_t history_bytes);
void core_bench_close (core_bench_t *self);

// Apply what follows under a session, each entry with a seq of its own.
void core_bench_open_session (core_bench_t *self);

// Make the request that puts the value at a key; apply the request. The code.
void core_bench_make_put (core_bench_t *self, uint64_t key);
int core_bench_apply (core_bench_t *self, uint16_t operation);

void core_bench_print (const char *name, double ns);

// A number above 0 from the command line, or the end of the program.
uint64_t core_bench_number (const char *program, const char *text);

#endif // CORE_BENCH_H
