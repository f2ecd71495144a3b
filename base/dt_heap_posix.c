#include "base/dt_heap_posix.h"

#include <stdlib.h> // tells whether this is glibc

#ifdef __GLIBC__
#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <sys/mman.h>
#include <sys/resource.h>

#ifndef MADV_POPULATE_WRITE
#define MADV_POPULATE_WRITE 23 // Linux 5.14; older ones refuse it.
#endif

enum { HUGE_PAGE_BYTES = 2 * 1024 * 1024, AHEAD_BYTES = 12 * HUGE_PAGE_BYTES };
enum { KEPT_BYTES = 256 * 1024 * 1024, LARGE_BLOCK_BYTES = 128 * 1024 };

static atomic_bool s_keeps;      // Large blocks come from the heap, and stay in it when freed.
static atomic_bool s_populating; // A thread is in s_populate.

void dt_heap_keep (void)
{
    atomic_store (&s_keeps, true);
    mallopt (M_MMAP_THRESHOLD, 64 * 1024 * 1024);
    mallopt (M_TRIM_THRESHOLD, KEPT_BYTES);
    // Each arena reserves 64 MiB of address space, and a thread that starts may get a new one. Under
    // `ulimit -v` a few threads would leave nothing for the program, so allow one arena for each GiB.
    struct rlimit limit;
    if (getrlimit (RLIMIT_AS, &limit) == 0 && limit.rlim_cur >> 30 < 1024) {
        mallopt (M_ARENA_MAX, limit.rlim_cur >> 30 > 0 ? (int) (limit.rlim_cur >> 30) : 1);
    }
}

void dt_heap_trim (void)
{
    malloc_trim (0);
}

// glibc shortens such a heap only when a large block of it is freed while the threshold allows it.
void dt_heap_trim_thread (void)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    if (atomic_load (&s_keeps)) {
        pthread_mutex_lock (&lock);
        mallopt (M_TRIM_THRESHOLD, LARGE_BLOCK_BYTES);
        void *volatile block = malloc (LARGE_BLOCK_BYTES);
        free (block);
        mallopt (M_TRIM_THRESHOLD, KEPT_BYTES);
        pthread_mutex_unlock (&lock);
    }
}

// The block is in use by others by now. None of these calls changes its content.
static void *s_populate (void *block)
{
    pthread_detach (pthread_self ()); // In glibc, detaching a thread while it ends can crash.
    // Page by page, so that the process's memory map is never locked for long.
    for (size_t at = 0; at < AHEAD_BYTES; at += HUGE_PAGE_BYTES) {
        (void) madvise ((uint8_t *) block + at, HUGE_PAGE_BYTES, MADV_POPULATE_WRITE);
    }
    // The huge pages stay, but the kernel does not fill in again what is trimmed from them later.
    (void) madvise (block, AHEAD_BYTES, MADV_NOHUGEPAGE);
    atomic_store (&s_populating, false);
    return NULL;
}

// A large block is cut from the end of the heap, and the next small ones from the same place.
void dt_heap_grow (bool ahead)
{
    uint8_t *memory = atomic_load (&s_keeps) ? malloc (AHEAD_BYTES + HUGE_PAGE_BYTES) : NULL;
    if (!memory) {
        return;
    }
    uint8_t *block = memory + (0 - (uintptr_t) memory) % HUGE_PAGE_BYTES;
    pthread_t thread;
    if (!ahead) {
        (void) madvise (block, AHEAD_BYTES, MADV_DONTNEED);
    } else if (!atomic_exchange (&s_populating, true)) {
        (void) madvise (block, AHEAD_BYTES, MADV_HUGEPAGE);
        if (pthread_create (&thread, NULL, s_populate, block) != 0) {
            atomic_store (&s_populating, false);
        }
    }
    free (memory);
}

#else

void dt_heap_keep (void)
{
}

void dt_heap_trim (void)
{
}

void dt_heap_trim_thread (void)
{
}

void dt_heap_grow (bool ahead)
{
    (void) ahead;
}

#endif
