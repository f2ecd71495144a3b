// dtctl_open - opens clients: with the key that --key names, else with the user's own where nodes
// want one, else plainly.
//
// A node on this machine is asked plainly first, unless a key was named: whoever has the key of some
// cluster can still use a private node that has none. So are sockets that are files, where the
// system says who asks. Nodes elsewhere are never talked to without encryption by somebody who has a
// key, as anybody on the way could ask for that; --key none does it.

#ifndef DTCTL_OPEN_H
#define DTCTL_OPEN_H

#include <stdbool.h>

#include "dtkv/client/dt_client.h"
#include "transport/security/key_file.h"

typedef struct {
    char *path;     // owned: of the key in use, or of the user's own, if it is there; NULL: neither
    bool is_named;  // by --key
    bool is_plain;  // connections are, whatever there is
    bool is_in_use; // a node wanted it
    bool is_loaded; //
    key_file_t file;
} dtctl_secret_t;

// Read the file that --key names; NULL: none was named. DT_ERR_*: *why says what is wrong with it.
int dtctl_secret_init (dtctl_secret_t *self, const char *named, key_file_complaint_t *why);

// The same as another one, whose file may have been a pipe.
void dtctl_secret_copy (dtctl_secret_t *self, const dtctl_secret_t *other);

// Wipe it.
void dtctl_secret_deinit (dtctl_secret_t *self);

// The file of the user's own key, if that was not named and knows where nodes are; NULL: there is none.
const char *dtctl_secret_of_others (dtctl_secret_t *self);

// As dt_client_open. What the first client that comes about needed holds for those after it.
// DT_DENIED, too: the user's own key is needed and cannot be used. `timeout_ms` is that of the command,
// which also governs the steps that have a briefer one (client_open_set_patience).
int dtctl_open (dtctl_secret_t *self, dt_client_t **client, const dt_client_options_t *options,
                uint32_t timeout_ms, char *error, size_t error_bytes);

#endif // DTCTL_OPEN_H
