// dtd_pid_file - the file that tells others the process id.

#ifndef DTD_PID_FILE_H
#define DTD_PID_FILE_H

#include <stdbool.h>

// Whether the name is of a file, or free for one. Another thing (/dev/null, a pipe, a socket)
// stands there for who wants none, or for somebody who may not listen: it may refuse the process
// id.
bool dtd_pid_file_is_file (const char *name);

// Write the process id to a file, or to whatever else has the name: /dev/null, a pipe with a
// reader. 0 or an errno.
int dtd_pid_file_write (const char *name);

// Remove it if it is a file, and still this process's.
void dtd_pid_file_remove (const char *name);

#endif // DTD_PID_FILE_H
