// dtctl_key_file - key files on the user's disk: where the default one is, and how they are written.

#ifndef DTCTL_KEY_FILE_H
#define DTCTL_KEY_FILE_H

#include <stdbool.h>

#include "dtkv/cli/dtctl.h"
#include "transport/security/key_file.h"

// The file of the user's own key: ~/.config/dongting/key. Free it; NULL: there is no home directory.
char *dtctl_key_file_own (void);

// Whether an argument that may be a public key or a key file names a file. It does if the file
// exists, or if it is plainly a path. Any 40 characters of a path may also be a key in Z85.
bool dtctl_key_file_is_meant (const char *text);

// Read the public keys that a flag lists, each as a key or a key file, separated by commas. Returns 0, or an
// exit code after complaining.
int dtctl_key_file_take_public (dtctl_t *self, const char *flag, curve_key_t *keys, size_t keys_max,
                                size_t *count);

// Returns 0, or an exit code after complaining.
int dtctl_key_file_make_pair (curve_pair_t *pair);

// Make the directories above a file, for its owner only. 0 or an errno value.
int dtctl_key_file_make_folders (const char *path);

// Write a file that only its owner can read; it is there whole or not at all. Without `replace` what
// is there stays. Returns 0, or an exit code after complaining.
int dtctl_key_file_save (const key_file_t *file, const char *path, bool replace);

#endif // DTCTL_KEY_FILE_H
