#include "dtkv/backup/backup_foreign.h"

#include <fcntl.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

// etcd's database has this number after the header of its first page.
static const unsigned char s_etcd_magic[] = {0xed, 0xda, 0x0c, 0xed};
enum { ETCD_MAGIC_OFFSET = 16 };

const char *backup_foreign_advice (const char *path)
{
    const int fd = open (path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        return NULL;
    }
    unsigned char found[sizeof s_etcd_magic];
    const bool is_of_etcd = pread (fd, found, sizeof found, ETCD_MAGIC_OFFSET) == sizeof found &&
                            memcmp (found, s_etcd_magic, sizeof found) == 0;
    close (fd);
    return is_of_etcd
               ? "this is a snapshot of etcd, not of Dongting; to import it, start a cluster "
                 "and the gateway dtetcd, and run: dtctl import-etcd FILE --to GATEWAY"
               : NULL;
}
