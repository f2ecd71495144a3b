// Compiled into each model. It plants the bug that DT_PLANTED names (planted.pml), and reports
// which branches the search has taken.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { BRANCHES = 4096 }; // Far more than the models have.

static unsigned char branch_taken[BRANCHES];

static int is_planted (const char *name)
{
    const char *chosen = getenv ("DT_PLANTED");
    return chosen && strcmp (name, chosen) == 0;
}

__attribute__ ((destructor)) static void s_report (void)
{
    for (int i = 0; i < BRANCHES; i++) {
        if (branch_taken[i]) {
            printf ("taken: %d\n", i);
        }
    }
}
