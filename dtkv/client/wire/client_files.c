#include "dtkv/client/wire/client_files.h"

#include <sys/eventfd.h>
#include <unistd.h>

enum { FILES_MAX = 16 };

bool client_files_left (unsigned count)
{
    int files[FILES_MAX];
    unsigned opened = 0;
    while (opened < count && opened < FILES_MAX &&
           (files[opened] = eventfd (0, EFD_CLOEXEC)) >= 0) {
        opened++;
    }
    bool left = opened == count;
    while (opened > 0) {
        close (files[--opened]);
    }
    return left;
}
