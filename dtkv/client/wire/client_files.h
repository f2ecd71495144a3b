// client_files - whether the process may still open files.
//
// libzmq aborts the process when it gets no descriptor for one of its threads, and fails silently
// when it gets none for a connection. So the client checks first.

#ifndef CLIENT_FILES_H
#define CLIENT_FILES_H

#include <stdbool.h>

enum {
    CLIENT_FILES_OF_THREADS = 8,    // libzmq's own, before the first connection
    CLIENT_FILES_OF_CONNECTION = 5, // of one, with its monitor
};

#define CLIENT_NO_FILES "the process has no file descriptor left (ulimit -n)"

// Whether the process could open `count` more descriptors now.
bool client_files_left (unsigned count);

#endif // CLIENT_FILES_H
