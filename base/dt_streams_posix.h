// dt_streams - standard input, output and error as every program expects them: open.

#ifndef DT_STREAMS_POSIX_H
#define DT_STREAMS_POSIX_H

#include <stdbool.h>

// Open what the caller has closed (`2>&-`, some supervisors) on /dev/null. Otherwise the next file
// to be opened gets the number, and whatever is printed goes into that file. First thing in main.
void dt_streams_open (void);

// Whether dt_streams_open found standard output closed, so that what is printed is discarded.
bool dt_streams_output_was_closed (void);

// Write out what was printed. False, after saying so, if not all of it is where it should be: on a
// full disk a file that looks complete may not be.
bool dt_streams_finish (const char *program);

#endif // DT_STREAMS_POSIX_H
