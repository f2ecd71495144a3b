// client_files - whether the process may still open files.
//
// libzmq ends the process when it finds no descriptor for a thread of its own, and says nothing when
// it finds none for a connection. So they are looked for first.

#ifndef CLIENT_FILES_H
#define CLIENT_FILES_H

#include <stdbool.h>

enum {
    CLIENT_FILES_OF_THREADS = 8,    // libzmq's own, before the first connection
    CLIENT_FILES_OF_CONNECTION = 5, // of one, with its monitor
};

#define CLIENT_NO_FILES "the process has no file descriptor left (ulimit -n)"

// Could it open so many more, at this moment?
bool client_files_left (unsigned count);

#endif // CLIENT_FILES_H
