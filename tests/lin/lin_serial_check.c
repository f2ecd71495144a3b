// lin_serial_check - judges the transactions on standard input with lin_serial.
//
// Each line is one transaction, in decimal numbers: CALL RETURN, and KEY SEEN WRITTEN for each access.
// The exit code is 0 if they are strictly serializable. Otherwise it prints the reason, and exits with 1.

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_assert.h"
#include "tests/lin/lin_serial.h"

static uint64_t s_take_number (char **text)
{
    const char *start = *text;
    const uint64_t number = strtoull (start, text, 10);
    dt_assert (*text != start);
    return number;
}

static void s_add (lin_serial_t *history, char *line)
{
    dt_buffer_t accesses = {0};
    const uint64_t call = s_take_number (&line);
    const uint64_t ret = s_take_number (&line);
    while (*line == ' ') {
        lin_access_t access;
        access.key = s_take_number (&line);
        access.seen = s_take_number (&line);
        access.written = s_take_number (&line);
        dt_buffer_append (&accesses, &access, sizeof access);
    }
    lin_serial_add (history, call, ret, (const lin_access_t *) accesses.data,
                    accesses.bytes / sizeof (lin_access_t));
    dt_buffer_deinit (&accesses);
}

int main (void)
{
    lin_serial_t history = {0};
    char *line = NULL;
    size_t capacity = 0;
    while (getline (&line, &capacity, stdin) > 0) {
        s_add (&history, line);
    }
    dt_buffer_t why = {0};
    const bool is_sound = lin_serial_judge (&history, &why);
    if (!is_sound) {
        printf ("%.*s\n", (int) why.bytes, (const char *) why.data);
    }
    dt_buffer_deinit (&why);
    lin_serial_deinit (&history);
    free (line);
    return is_sound ? 0 : 1;
}
