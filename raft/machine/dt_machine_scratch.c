#include "raft/machine/dt_machine_scratch.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "raft/machine/dt_machine.h"

enum { DESCRIPTORS_MAX = 16, ATTEMPTS_MAX = 100 };

// nftw passes no argument. The checker runs on one thread at a time.
static struct {
    size_t from_bytes; // The length of the path that is copied.
    const char *to;
    uint64_t digest;
    uint64_t chance, best; // For damage: the file whose name hashes highest is the victim.
    char victim[PATH_MAX];
} s_walk;

char *machine_scratch_new (void)
{
    char path[PATH_MAX];
    const char *temporary = getenv ("TMPDIR");
    (void) snprintf (path, sizeof path, "%s/dt-machine-check-XXXXXX",
                     temporary && *temporary ? temporary : "/tmp");
    return mkdtemp (path) ? realpath (path, NULL) : NULL;
}

static int s_remove (const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void) status, (void) kind, (void) place;
    return remove (path);
}

void machine_scratch_destroy (char **directory_p)
{
    if (*directory_p) {
        (void) nftw (*directory_p, s_remove, DESCRIPTORS_MAX, FTW_DEPTH | FTW_PHYS);
        free (*directory_p);
        *directory_p = NULL;
    }
}

static int s_copy (const char *path, const struct stat *status, int kind, struct FTW *place)
{
    char target[PATH_MAX];
    (void) snprintf (target, sizeof target, "%s%s", s_walk.to, path + s_walk.from_bytes);
    if (kind == FTW_D) {
        return place->level == 0 ? 0 : mkdir (target, 0700);
    }
    if (kind != FTW_F || !S_ISREG (status->st_mode)) {
        return link (path, target);
    }
    const int from = open (path, O_RDONLY | O_CLOEXEC);
    if (from < 0) {
        return -1;
    }
    const int to = open (target, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    ssize_t sent = to < 0 ? -1 : 1;
    while (sent > 0) {
        sent = sendfile (to, from, NULL, INT_MAX);
    }
    (void) close (from);
    return to >= 0 && close (to) == 0 && sent == 0 ? 0 : -1;
}

static int s_hash (const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void) kind, (void) place;
    s_walk.digest +=
        dt_digest (path, strlen (path), (uint64_t) (status->st_size + status->st_mtim.tv_nsec));
    return 0;
}

static uint64_t s_digest (const char *directory)
{
    s_walk.digest = 0;
    (void) nftw (directory, s_hash, DESCRIPTORS_MAX, FTW_PHYS);
    return s_walk.digest;
}

// A database may work on its files in the background, so a copy counts only if they stood still.
char *machine_scratch_copy (const char *directory)
{
    for (int i = 0; i < ATTEMPTS_MAX; i++) {
        const uint64_t before = s_digest (directory);
        errno = EBUSY;
        char *copy = machine_scratch_new ();
        s_walk.from_bytes = strlen (directory);
        s_walk.to = copy;
        if (!copy || (nftw (directory, s_copy, DESCRIPTORS_MAX, FTW_PHYS) == 0 &&
                      s_digest (directory) == before)) {
            return copy;
        }
        machine_scratch_destroy (&copy);
    }
    return NULL;
}

static int s_choose (const char *path, const struct stat *status, int kind, struct FTW *place)
{
    const uint64_t rank =
        dt_digest (path + place->base, strlen (path + place->base), s_walk.chance);
    if (kind == FTW_F && S_ISREG (status->st_mode) && status->st_size > 0 && rank >= s_walk.best) {
        s_walk.best = rank;
        (void) snprintf (s_walk.victim, sizeof s_walk.victim, "%s", path);
    }
    return 0;
}

void machine_scratch_damage (const char *directory, uint64_t chance)
{
    s_walk.chance = chance;
    s_walk.best = 0;
    s_walk.victim[0] = '\0';
    (void) nftw (directory, s_choose, DESCRIPTORS_MAX, FTW_PHYS);
    const int fd = open (s_walk.victim, O_RDWR | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    const off_t at = (off_t) ((chance >> 8) % (uint64_t) lseek (fd, 0, SEEK_END));
    uint8_t byte;
    if (chance % 4 == 0) {
        (void) !ftruncate (fd, at);
    } else if (pread (fd, &byte, 1, at) == 1) {
        byte ^= 1;
        (void) !pwrite (fd, &byte, 1, at);
    }
    (void) close (fd);
}
