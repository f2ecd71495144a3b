// console - a cluster by HTTP: a page for the browser, and an interface for curl (docs/HTTP.md).
//
// It asks the cluster as any client does, on threads of its own, and has only the permissions of
// the caller.

#ifndef CONSOLE_H
#define CONSOLE_H

#include "base/dt_env.h"
#include "transport/http/http_tls.h"
#include "transport/security/curve_key.h"
#include "transport/security/plain_access.h"

typedef struct console console_t;

typedef struct {
    const char *endpoint; // where to listen
    const char *node;     // endpoint of the node for its clients, as reached from here
    bool needs_key;       // that takes no client without a key
    const plain_access_t
        *plain;           // Borrowed; may be NULL. While it allows clients, a key is optional.
    http_tls_files_t tls; // Empty names mean plain HTTP.
    const char *prefix; // Borrowed. Empty, or a path that URLs may begin with, such as "/dongting".
    const char *hosts;  // Borrowed. Names for the header Host, with commas between them.
    unsigned watches_max; // Of open watches.
} console_options_t;

// Errors of tcp_listen and http_tls_new, logged. env is borrowed.
int console_start (console_t **self_p, const console_options_t *options, const dt_env_t *env);

// Set the keys that open tokens; they are copied. Until then, tokens are refused.
void console_set_cluster_keys (console_t *self, const curve_keyring_t *keys);

// Accepts NULL.
void console_stop (console_t **self_p);

#endif // CONSOLE_H
