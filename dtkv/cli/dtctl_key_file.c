#include "dtkv/cli/dtctl_key_file.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/dt_memory.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/text/dtctl_target.h"
#include "transport/security/curve_key_read.h"
#include "transport/security/curve_zmq.h"
#include "transport/security/key_file_posix.h"

char *dtctl_key_file_own (void)
{
    const char *home = getenv ("HOME");
    if (!home || !*home) {
        return NULL;
    }
    dt_buffer_t path = {0};
    size_t bytes;
    dt_buffer_printf (&path, "%s/.config/dongting/key%c", home, 0);
    return (char *) dt_buffer_detach (&path, &bytes);
}

// Keys in Z85 have slashes and dots too, so those prove nothing. But a random key nearly always has
// other punctuation, and about twelve capitals. Fewer than one key in ten million passes for a path.
static bool s_looks_like_path (const char *text)
{
    enum { CAPITALS_MAX = 7 };
    size_t capitals = 0;
    bool is_plain = true;
    for (const char *at = text; *at; at++) {
        capitals += isupper ((unsigned char) *at) != 0;
        is_plain = is_plain && (isalnum ((unsigned char) *at) || strchr ("./-", *at));
    }
    const char *extension = strrchr (text, '.');
    return (extension && (strcmp (extension, ".key") == 0 || strcmp (extension, ".pub") == 0)) ||
           (is_plain && capitals <= CAPITALS_MAX && strpbrk (text, "./-"));
}

static bool s_is_in_a_folder (const char *text)
{
    enum { FOLDER_BYTES_MIN = 4 }; // a key may well begin with "/" or "./"
    const char *slash = strrchr (text, '/');
    if (!slash || slash - text < FOLDER_BYTES_MIN) {
        return false;
    }
    struct stat status;
    char *folder = dt_strdup (text);
    folder[slash - text] = 0;
    bool exists = stat (folder, &status) == 0 && S_ISDIR (status.st_mode);
    free (folder);
    return exists;
}

bool dtctl_key_file_is_meant (const char *text)
{
    struct stat status;
    return lstat (text, &status) == 0 || s_looks_like_path (text) || s_is_in_a_folder (text);
}

static int s_take_public (dtctl_t *self, const char *flag, const char *text, curve_key_t *key)
{
    if (!dtctl_key_file_is_meant (text)) {
        return curve_key_read (key, text) == NULL
                   ? 0
                   : dtctl_usage (self, "--%s: give a public key or an existing key file", flag);
    }
    key_file_t file;
    key_file_complaint_t why;
    if (key_file_load (&file, text, KEY_FILE_UNKNOWN, &why) != 0) {
        return dtctl_usage (self, "--%s: %s", flag, why.text);
    }
    *key = file.own.pairs[0].public_key;
    key_file_wipe (&file);
    return 0;
}

int dtctl_key_file_take_public (dtctl_t *self, const char *flag, curve_key_t *keys, size_t keys_max,
                                size_t *count)
{
    const char *given = dtctl_args_value (&self->args, flag);
    char *list = given ? dt_strdup (given) : NULL;
    int rc = 0;
    for (char *rest = list; rc == 0 && rest;) {
        rc = *count < keys_max ? s_take_public (self, flag, strsep (&rest, ","), &keys[(*count)++])
                               : dtctl_usage (self, "--%s: give at most %zu keys", flag, keys_max);
    }
    free (list);
    return rc;
}

int dtctl_key_file_make_pair (curve_pair_t *pair)
{
    if (curve_zmq_exists () && curve_zmq_make_pair (pair) == 0) {
        return 0;
    }
    dtctl_complain ("the installed libzmq cannot encrypt, because it was built without CURVE "
                    "support; install a libzmq that was built with libsodium");
    return DTCTL_EXIT_ERROR;
}

int dtctl_key_file_make_folders (const char *path)
{
    char *folder = dt_strdup (path);
    int error = 0;
    for (char *slash = strchr (folder + 1, '/'); slash && !error; slash = strchr (slash + 1, '/')) {
        *slash = 0;
        error = mkdir (folder, 0700) == 0 || errno == EEXIST ? 0 : errno;
        *slash = '/';
    }
    free (folder);
    return error;
}

static int s_write (const key_file_t *file, const char *path, bool replace)
{
    dtctl_target_t target;
    int error = dtctl_target_open_secret (&target, path, replace);
    if (error) {
        return error;
    }
    dt_buffer_t text = {0};
    key_file_format (file, &text);
    error = dtctl_target_write (&target, text.data, text.bytes);
    curve_wipe (text.data, text.capacity);
    dt_buffer_deinit (&text);
    if (error) {
        dtctl_target_abandon (&target);
        return error;
    }
    return dtctl_target_finish (&target);
}

int dtctl_key_file_save (const key_file_t *file, const char *path, bool replace)
{
    int error = s_write (file, path, replace);
    if (error == EEXIST) {
        dtctl_complain ("%s already exists, and the key in it would be lost: name another file, or "
                        "give --force",
                        path);
        return DTCTL_EXIT_PRECONDITION;
    }
    if (error) {
        dtctl_complain ("cannot write the key to %s: %s", path,
                        error == EINVAL ? "it is not a regular file" : strerror (error));
        return error == ENOSPC ? DTCTL_EXIT_LIMIT : DTCTL_EXIT_ERROR;
    }
    return 0;
}
