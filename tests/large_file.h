// large_file - tells whether a file that loses its name is freed in steps (unlink_posix.h).

#ifndef LARGE_FILE_H
#define LARGE_FILE_H

#include <check.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

enum { LARGE_FILE_BYTES = 20 * 1024 * 1024 };

// Enlarge a file. The descriptor cannot read, so it does not count as a user of the file.
static inline int large_file_observe (const char *path)
{
    ck_assert_int_eq (truncate (path, LARGE_FILE_BYTES), 0);
    return open (path, O_PATH);
}

// Closes the descriptor.
static inline void large_file_assert_shrunk (int fd)
{
    struct stat st;
    ck_assert_int_eq (fstat (fd, &st), 0);
    close (fd);
    ck_assert_uint_eq (st.st_nlink, 0);
    ck_assert_int_lt (st.st_size, LARGE_FILE_BYTES / 2);
}

#endif // LARGE_FILE_H
