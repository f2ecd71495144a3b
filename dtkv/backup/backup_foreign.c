#include "dtkv/backup/backup_foreign.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

static const char s_etcd[] =
    "this is a snapshot of etcd, not of Dongting; to import it, start a cluster "
    "and the gateway dtetcd, and run: dtctl import-etcd FILE --to GATEWAY";
static const char s_compressed[] = "it is compressed; decompress it first, or give - as the file "
                                   "and pipe the decompressed data in";

static const struct {
    size_t offset;
    const char *magic;
    const char *advice;
} s_formats[] = {
    {16, "\xed\xda\x0c\xed", s_etcd},      // After the header of the database's first page.
    {0, "\x1f\x8b", s_compressed},         // gzip
    {0, "\x28\xb5\x2f\xfd", s_compressed}, // zstd
    {0, "\3757zXZ", s_compressed},         // xz
    {0, "BZh", s_compressed},              // bzip2
};

const char *backup_foreign_advice (const char *path)
{
    const int fd = open (path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0) {
        return NULL;
    }
    char head[32] = "";
    const ssize_t bytes = pread (fd, head, sizeof head, 0);
    close (fd);
    for (size_t i = 0; bytes > 0 && i < sizeof s_formats / sizeof *s_formats; i++) {
        const char *magic = s_formats[i].magic;
        if (memcmp (head + s_formats[i].offset, magic, strlen (magic)) == 0) {
            return s_formats[i].advice;
        }
    }
    return NULL;
}
