// backup_rights - passes a file's permissions on to the file that replaces it.

#ifndef BACKUP_RIGHTS_H
#define BACKUP_RIGHTS_H

#include <sys/types.h>

// Give `fd`, which only its owner can access so far, the owner, group, mode and ACL of the file `name` in
// a directory, but no bit of the mode beyond `allowed`. If the group or the ACL cannot be kept, nobody
// gains access. Returns 0, or an errno value if the file had an ACL that is now lost.
int backup_rights_keep (int fd, int directory_fd, const char *name, mode_t allowed);

#endif // BACKUP_RIGHTS_H
