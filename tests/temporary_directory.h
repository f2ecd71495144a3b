// temporary_directory - where a test that runs real nodes keeps their files.
//
// scripts/test points TMPDIR to memory, so that such tests do not depend on the speed of the disk.

#ifndef TEMPORARY_DIRECTORY_H
#define TEMPORARY_DIRECTORY_H

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

// Create an empty directory and write its path to `path`. The caller removes it. If TMPDIR is too
// long for the buffer, the directory is in /tmp.
static inline void temporary_directory (char *path, size_t path_bytes)
{
    const char *parent = getenv ("TMPDIR");
    if (!parent || !*parent ||
        (size_t) snprintf (path, path_bytes, "%s/dt-XXXXXX", parent) >= path_bytes) {
        snprintf (path, path_bytes, "/tmp/dt-XXXXXX");
    }
    ck_assert_ptr_nonnull (mkdtemp (path));
}

#endif // TEMPORARY_DIRECTORY_H
