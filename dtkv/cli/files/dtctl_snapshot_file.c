#include "dtkv/cli/files/dtctl_snapshot_file.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_env_posix.h"
#include "base/dt_error.h"
#include "dtkv/backup/backup_foreign.h"
#include "storage/vfs/vfs_posix.h"

static int s_read_all (snapshot_reader_t *reader, dtctl_snapshot_fn *take, void *argument,
                       const char **damage)
{
    const uint8_t *data;
    size_t bytes = 0;
    int rc;
    do {
        rc = snapshot_reader_next (reader, &data, &bytes);
        *damage = rc ? ": its content does not match its checksums"
                     : ": its checksums are correct so far, but its content cannot be loaded";
        if (rc == 0 && bytes > 0 && take) {
            rc = take (argument, data, bytes);
        }
    } while (rc == 0 && bytes > 0 && !dtctl_interrupted ());
    return rc;
}

// Standard input in a file without a name: the reader wants to know the size, and to seek. NULL
// after complaining, or after a signal.
static FILE *s_copy_input (const char *action)
{
    char piece[65536];
    FILE *copy = tmpfile ();
    bool good = copy != NULL;
    while (good && !feof (stdin) && !dtctl_interrupted ()) {
        const size_t bytes = fread (piece, 1, sizeof piece, stdin);
        good = !ferror (stdin) && fwrite (piece, 1, bytes, copy) == bytes;
    }
    if (good && !dtctl_interrupted () && fflush (copy) == 0) {
        return copy;
    }
    if (!dtctl_interrupted ()) {
        dtctl_complain ("%s: cannot copy standard input to /tmp: %s", action, strerror (errno));
    }
    if (copy) {
        (void) fclose (copy); // nothing of it is wanted
    }
    return NULL;
}

int dtctl_snapshot_read (const char *action, const char *file, dtctl_snapshot_fn *take,
                         void *argument, snapshot_info_t *info, storage_identity_t *identity)
{
    char place[32];
    FILE *copy = NULL;
    if (strcmp (file, "-") == 0) {
        copy = s_copy_input (action);
        if (!copy) {
            return dtctl_interrupted () ? DTCTL_EXIT_SIGNAL : DTCTL_EXIT_ERROR;
        }
        snprintf (place, sizeof place, "/proc/self/fd/%d", fileno (copy));
        file = "standard input";
    }
    dt_env_t env;
    vfs_posix_t *disk = NULL;
    snapshot_reader_t *reader = NULL;
    const char *damage = ": it is not a snapshot, or its beginning or end is damaged or missing";
    dt_env_posix_init (&env, -1, DT_LOG_ERROR); // what goes wrong is said below
    int rc = vfs_posix_new (".", &env, &disk);
    if (rc == 0) {
        rc = snapshot_reader_open_copy (vfs_posix_vfs (disk), &env, copy ? place : file, &reader,
                                        info, identity);
    }
    if (rc == 0) {
        rc = s_read_all (reader, take, argument, &damage);
        snapshot_reader_close (&reader);
    }
    vfs_posix_destroy (&disk);
    const char *advice = rc == DT_ERR_CORRUPT ? backup_foreign_advice (copy ? place : file) : NULL;
    if (copy) {
        (void) fclose (copy); // it was flushed, and goes
    }
    if (dtctl_interrupted ()) {
        return DTCTL_EXIT_SIGNAL;
    }
    if (rc != 0) {
        dtctl_complain ("%s: %s: %s%s", action, file, advice ? advice : dt_error_text (rc),
                        rc == DT_ERR_CORRUPT && !advice ? damage : "");
        return rc == DT_ERR_CORRUPT ? DTCTL_EXIT_CORRUPT : DTCTL_EXIT_ERROR;
    }
    return 0;
}
