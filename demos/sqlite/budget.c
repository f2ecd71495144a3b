// One step can work on megabytes, and the parser takes none. But both allocate memory, so the
// allocator checks the limits too, and counts large blocks as steps.

#include "budget.h"

#include <sqlite3.h>
#include <stddef.h>
#include <time.h>

enum { QUERY_MS = 10000, QUERY_STEPS = 200 * 1000 * 1000, QUERY_BYTES = 256 * 1024 * 1024 };
enum { STACK_BYTES = 1024 * 1024, LARGE_BYTES = 16 * 1024, BYTES_PER_STEP = 64 };

static sqlite3_mem_methods s_plain;

static _Thread_local struct {
    const char *stack; // Where the request began; NULL outside of one.
    bool is_query;
    int64_t deadline_ms;
    int64_t steps, bytes; // What is left.
    const char *exceeded;
} s_budget;

static int64_t s_clock_ms (void)
{
    struct timespec now;
    clock_gettime (CLOCK_MONOTONIC_COARSE, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

// The first limit is the one that is reported.
static bool s_exceed (const char *of_query, const char *of_command)
{
    if (!s_budget.exceeded) {
        s_budget.exceeded = s_budget.is_query ? of_query : of_command;
    }
    return false;
}

bool budget_spend (int64_t steps)
{
    if (!s_budget.stack) {
        return true;
    }
    s_budget.steps -= steps;
    if (s_budget.steps < 0) {
        return s_exceed ("the SQL needs more than 200 million steps; split the work",
                         "the SQL needs more than 400 million steps; split the work");
    }
    if (s_budget.is_query && s_clock_ms () > s_budget.deadline_ms) {
        return s_exceed ("the SQL needs more than ten seconds; split the work", NULL);
    }
    return !s_budget.exceeded;
}

static bool s_may_allocate (int bytes)
{
    static const char too_deep[] = "the SQL is nested too deeply";
    if (!s_budget.stack) {
        return true;
    }
    if (bytes > s_budget.bytes) {
        return s_exceed ("the SQL needs more than 256 MiB of memory; split the work",
                         "the SQL needs more than 512 MiB of memory; split the work");
    }
    if (s_budget.stack - (const char *) __builtin_frame_address (0) > STACK_BYTES) {
        return s_exceed (too_deep, too_deep);
    }
    return budget_spend (bytes < LARGE_BYTES ? 0 : bytes / BYTES_PER_STEP);
}

static void *s_allocate (int bytes)
{
    void *block = s_may_allocate (bytes) ? s_plain.xMalloc (bytes) : NULL;
    s_budget.bytes -= block ? s_plain.xSize (block) : 0;
    return block;
}

static void *s_resize (void *old, int bytes)
{
    const int old_bytes = s_plain.xSize (old);
    void *block = s_may_allocate (bytes - old_bytes) ? s_plain.xRealloc (old, bytes) : NULL;
    s_budget.bytes -= block ? s_plain.xSize (block) - old_bytes : 0;
    return block;
}

static void s_free (void *block)
{
    s_budget.bytes += s_plain.xSize (block);
    s_plain.xFree (block);
}

int budget_set_up (void)
{
    const int code = sqlite3_config (SQLITE_CONFIG_GETMALLOC, &s_plain);
    sqlite3_mem_methods limited = s_plain;
    limited.xMalloc = s_allocate;
    limited.xRealloc = s_resize;
    limited.xFree = s_free;
    return code ? code : sqlite3_config (SQLITE_CONFIG_MALLOC, &limited);
}

void budget_begin (bool is_query)
{
    const int64_t times = is_query ? 1 : 2;
    s_budget.stack = __builtin_frame_address (0);
    s_budget.is_query = is_query;
    s_budget.deadline_ms = is_query ? s_clock_ms () + QUERY_MS : 0;
    s_budget.steps = times * QUERY_STEPS;
    s_budget.bytes = times * QUERY_BYTES;
    s_budget.exceeded = NULL;
}

const char *budget_end (void)
{
    s_budget.stack = NULL;
    return s_budget.exceeded;
}
