// client_key_file - the key file of a running client, which is read again when a node refuses it.

#ifndef CLIENT_KEY_FILE_H
#define CLIENT_KEY_FILE_H

#include <limits.h>

#include "dtkv/client/wire/client_secret.h"

// All zero: the client got its key as text, or has none.
typedef struct {
    char path[PATH_MAX];    // absolute, because the program may change its directory; "": no file
    bool cluster_keys_only; // the file is another client's: this client keeps its own pair
} client_key_file_t;

typedef enum {
    CLIENT_KEY_SAME,        // nothing has changed, or there is no file that can be read twice
    CLIENT_KEY_UNUSABLE,    // the file is missing, incomplete or open to others
    CLIENT_KEY_NEW_CLUSTER, // the cluster keys have changed
    CLIENT_KEY_NEW_CLIENT,  // the client key has changed, and perhaps the cluster keys
} client_key_change_t;

// Remember a file. Symbolic links are not resolved, since a key may be renewed by changing a link.
void client_key_file_init (client_key_file_t *self, const char *path, bool cluster_keys_only);

// Read the file and put its keys into *secret. With CLIENT_KEY_UNUSABLE, *secret stays as it was and
// *why names the cause.
client_key_change_t client_key_file_read (const client_key_file_t *self, client_secret_t *secret,
                                          key_file_complaint_t *why);

#endif // CLIENT_KEY_FILE_H
