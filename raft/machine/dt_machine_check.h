// dt_machine_check - run a state machine as several replicas, and find where they differ.
//
// A checker for the rules of dt_machine.h, to be run in the machine's own tests. It makes up a log
// and gives it to three replicas in one thread. One is restarted again and again, from snapshots
// and without; one is asked much and has its snapshots read while entries are applied. Each has
// clocks, random numbers and a heap of its own: other times, other addresses, other bytes in fresh
// memory, including struct padding. Each replica also appears to run in a different process and
// thread, on a different host, with different environment variables. Replies, digests, due times
// and snapshots must be equal, byte for byte.
//
// Replicas of a machine on disk (dt_machine_disk.h) get directories below TMPDIR, and commit at
// different moments. One is also closed, or killed, between commits and in the middle of restores. It
// must come back with the state and the token of its last commit, as its answers to queries show.
// Snapshots are restored, and not compared. A kill keeps all that was written to files, so a missing
// fsync is not found. Sometimes a file loses its end, or has a wrong bit. Then `open`, `commit` or the
// snapshot may fail, but a snapshot that succeeds must have the right state.
//
//     static bool make (void *argument, uint64_t chance, uint16_t *operation, dt_buffer_t *payload)
//     {
//         uint8_t amount = chance >> 8;
//         dt_buffer_write (payload, &amount, 1);
//         *operation = chance % 3;
//         return *operation != 2; // 2 is a query
//     }
//
//     char error[400];
//     for (uint64_t seed = 1; seed <= 100; seed++) {
//         dt_machine_check_t check = {.create = my_machine_new, .make = make, .seed = seed};
//         if (dt_machine_check (&check, error, sizeof error) != 0) ...
//
// Link the program (not a library) with `pkg-config --libs dongting-machine-check`, or
// find_package (dongting-node) and dongting::machine-check. For the engine, the names are
// dongting-engine-check and dongting::engine-check. It puts itself between the whole
// program and the C library's functions for all of the above. Outside the machine's functions, they
// are as ever. With AddressSanitizer or valgrind, which have heaps of their own, order of addresses
// and bytes nobody wrote are found by them or not at all.

#ifndef DT_MACHINE_CHECK_H
#define DT_MACHINE_CHECK_H

#include "dt_machine.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct {
    dt_machine_t *(*create) (void *argument); // as in dt_server_machine_t
    // Make up a request out of `chance`, 64 random bits, and nothing else. True: a command; false:
    // a query. Wrong ones are welcome.
    bool (*make) (void *argument, uint64_t chance, uint16_t *operation, dt_buffer_t *payload);
    void *argument;   // of both
    uint64_t seed;    // another log for each; the same one again for the same
    uint32_t entries; // of the log, at most 1 000 000; 0: 1000
} dt_machine_check_t;

// 0: no difference. 1: `error` says in at most error_bytes - 1 bytes what differed, after which
// entry, and whether the machine asked for the time, for random numbers, or about its process, host
// or environment. Call it from one thread at a time.
int dt_machine_check (const dt_machine_check_t *check, char *error, size_t error_bytes);

#ifdef __cplusplus
}
#endif

#endif // DT_MACHINE_CHECK_H
