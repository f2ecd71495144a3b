// budget - limits the time, steps, memory and stack that SQLite spends on one request.
//
// A command has no limit on time, because that differs between nodes. Its steps and memory differ a
// little too. So it gets twice as much as a query, and what has worked as a query is far from its limits.

#ifndef BUDGET_H
#define BUDGET_H

#include <stdbool.h>
#include <stdint.h>

// Put the budget before SQLite's allocator. Call it before any other use of SQLite, whose code it returns.
int budget_set_up (void);

// A budget belongs to the calling thread. `end` returns the limit that was exceeded, in words; or NULL.
void budget_begin (bool is_query);
const char *budget_end (void);

// Count steps of SQLite's virtual machine. False: the request has to end.
bool budget_spend (int64_t steps);

#endif // BUDGET_H
