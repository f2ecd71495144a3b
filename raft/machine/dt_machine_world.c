// Functions of the C library are defined here once more. The program's own definition goes before
// the library's for all that the program is linked of; outside of enter and leave they pass calls
// on.

#include "raft/machine/dt_machine_world.h"

#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h> // getentropy, in musl

enum {
    SHIFT_S = 1000003, // between the clocks of two replicas
    SIZES = 32,        // of blocks on the heap: 16, 32 ...
    BLOCKS = 12,       // of each size: more than the C library keeps at hand
};

static _Thread_local bool s_inside;
static _Thread_local unsigned s_replica;
static _Thread_local uint64_t s_chance;
static _Thread_local const char *s_asked;

uint64_t machine_world_random (uint64_t *state)
{
    uint64_t word = *state += 0x9e3779b97f4a7c15;
    word = (word ^ word >> 30) * 0xbf58476d1ce4e5b9;
    word = (word ^ word >> 27) * 0x94d049bb133111eb;
    return word ^ word >> 31;
}

// Leave free blocks of the usual sizes behind, in random order and with bytes of the replica's own.
static void s_stir_heap (void)
{
    void *blocks[SIZES * BLOCKS];
    size_t count = 0;
    for (size_t size = 1; size <= SIZES; size++) {
        for (size_t i = 0; i < BLOCKS; i++) {
            blocks[count] = malloc (size * 16 - 8);
            if (blocks[count]) {
                memset (blocks[count], (int) (0x51 + s_replica), size * 16 - 8);
            }
            count++;
        }
    }
    for (; count > 0; count--) {
        size_t at = machine_world_random (&s_chance) % count;
        free (blocks[at]);
        blocks[at] = blocks[count - 1];
    }
}

void machine_world_enter (unsigned replica, uint64_t chance)
{
    s_replica = replica;
    s_chance = chance + replica;
    if (machine_world_random (&s_chance) % 4 == 0) { // often enough, and most of the checker's time
        s_stir_heap ();
    }
    machine_place_stir_stack (replica);
    s_inside = true;
}

void machine_world_leave (void)
{
    s_inside = false;
}

void machine_world_return (void)
{
    s_inside = true;
}

MACHINE_WORLD_EARLY bool machine_world_asks (const char *name, unsigned *replica)
{
    *replica = s_replica;
    s_asked = s_inside ? name : s_asked;
    return s_inside;
}

const char *machine_world_asked (void)
{
    return s_asked;
}

void machine_world_forget (void)
{
    s_asked = NULL;
}

// --- functions of the C library ------------------------------------------------------------------

// The C library's own, looked up once.
#define REAL(name)                                                                                 \
    ({                                                                                             \
        static __typeof__ (&(name)) s_real;                                                        \
        if (!s_real) {                                                                             \
            s_real = (__typeof__ (&(name))) dlsym (RTLD_NEXT, #name);                              \
        }                                                                                          \
        s_real;                                                                                    \
    })

static uint64_t s_own_chance (const char *name)
{
    s_asked = name;
    return machine_world_random (&s_chance);
}

static time_t s_own_shift (const char *name)
{
    s_asked = name;
    return (time_t) (s_replica + 1) * SHIFT_S;
}

int clock_gettime (clockid_t which, struct timespec *now)
{
    int rc = REAL (clock_gettime) (which, now);
    if (s_inside && rc == 0) {
        now->tv_sec += s_own_shift ("clock_gettime");
    }
    return rc;
}

time_t time (time_t *place)
{
    time_t now = REAL (time) (NULL);
    if (s_inside) {
        now += s_own_shift ("time");
    }
    if (place) {
        *place = now;
    }
    return now;
}

int gettimeofday (struct timeval *restrict now, void *restrict zone)
{
    int rc = REAL (gettimeofday) (now, zone);
    if (s_inside && rc == 0) {
        now->tv_sec += s_own_shift ("gettimeofday");
    }
    return rc;
}

clock_t clock (void)
{
    return s_inside ? (clock_t) s_own_shift ("clock") : REAL (clock) ();
}

int rand (void)
{
    return s_inside ? (int) (s_own_chance ("rand") & RAND_MAX) : REAL (rand) ();
}

long random (void)
{
    return s_inside ? (long) (s_own_chance ("random") & RAND_MAX) : REAL (random) ();
}

double drand48 (void)
{
    return s_inside ? (double) (s_own_chance ("drand48") >> 11) / 9007199254740992.0
                    : REAL (drand48) ();
}

static void s_fill (const char *name, uint8_t *data, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++) {
        data[i] = (uint8_t) s_own_chance (name);
    }
}

ssize_t getrandom (void *data, size_t bytes, unsigned flags)
{
    if (!s_inside) {
        return REAL (getrandom) (data, bytes, flags);
    }
    s_fill ("getrandom", data, bytes);
    return (ssize_t) bytes;
}

int getentropy (void *data, size_t bytes)
{
    if (!s_inside) {
        return REAL (getentropy) (data, bytes);
    }
    s_fill ("getentropy", data, bytes);
    return 0;
}
