// script - divides the input of dtsql into requests.
//
// A request ends with a line that leaves no statement and no transaction open. BEGIN and COMMIT are
// taken out, because each request is a transaction. ROLLBACK takes out everything since its BEGIN.

#ifndef SCRIPT_H
#define SCRIPT_H

#include <stdio.h>

typedef enum {
    SCRIPT_SQL,
    SCRIPT_COMMAND, // A line that begins with a dot.
    SCRIPT_ERROR,   // The text says what was not run, and why.
    SCRIPT_END,
} script_kind_t;

typedef struct {
    script_kind_t kind;
    const char *text; // It ends with a zero byte, and is valid until the next call.
    size_t bytes;
} script_request_t;

// Read the next request, and no byte beyond its line. Only one thread may use it.
script_request_t script_read (FILE *input);

#endif // SCRIPT_H
