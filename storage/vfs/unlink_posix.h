// unlink_posix - remove a file without holding up the syncs of other files.
//
// A file system frees all blocks of a file in one journal transaction, and may discard them too. With a
// log segment, a snapshot or a backup, every log on that disk would wait tens of milliseconds.

#ifndef UNLINK_POSIX_H
#define UNLINK_POSIX_H

// Like unlinkat without flags: returns 0, or -1 with errno set. The name goes first. A large file is then
// freed in small steps, unless it has another name or someone still has it open. Blocks until that is done.
int unlink_posix (int directory_fd, const char *path);

// Like rename. The file that is replaced is freed in the same way.
int unlink_posix_replace (const char *from, const char *to);

#endif // UNLINK_POSIX_H
