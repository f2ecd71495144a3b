// console_options - the settings of the HTTP port.

#ifndef CONSOLE_OPTIONS_H
#define CONSOLE_OPTIONS_H

#include "dtkv/server/console/api/console_trends.h"
#include "transport/client_accounts.h"
#include "transport/security/curve_key.h"
#include "transport/security/plain_access.h"

typedef struct {
    const char *node; // endpoint of the node for its clients, as reached from here
    bool needs_key;   // that takes no client without a key
    const plain_access_t
        *plain;         // Borrowed; may be NULL. While it allows clients, a key is optional.
    const char *prefix; // Borrowed. Empty, or a path that URLs may begin with, such as "/dongting".
    const char *hosts;  // Borrowed. Names for the header Host, with commas between them.
    client_accounts_t *accounts; // Borrowed. The node's, with the sizes of the HTTP port's pools.
    console_trends_t *trends;    // Borrowed.
    unsigned watches_max;        // Of one principal.
} console_options_t;

#endif // CONSOLE_OPTIONS_H
