// live_threads - how many threads this process has.

#ifndef LIVE_THREADS_H
#define LIVE_THREADS_H

#include <dirent.h>
#include <stdio.h>

// pthread_join returns a moment before the kernel removes the thread from /proc. The thread has the
// flag PF_EXITING by then, and is not counted.
static inline int live_threads (void)
{
    enum { PF_EXITING = 4 };
    DIR *folder = opendir ("/proc/self/task");
    int count = 0;
    for (const struct dirent *entry; folder && (entry = readdir (folder));) {
        char path[300];
        snprintf (path, sizeof path, "/proc/self/task/%s/stat", entry->d_name);
        FILE *file = entry->d_name[0] == '.' ? NULL : fopen (path, "r");
        if (file) {
            unsigned flags;
            count += fscanf (file, "%*[^)]) %*c %*d %*d %*d %*d %*d %u", &flags) == 1 &&
                     !(flags & PF_EXITING);
            fclose (file);
        }
    }
    if (folder) {
        closedir (folder);
    }
    return count;
}

#endif // LIVE_THREADS_H
