// console_credential - turns the header Authorization into the client key with which the console asks.
//
// The header is "Bearer " followed by a token (access_token.h), or by a client key file in base64.

#ifndef CONSOLE_CREDENTIAL_H
#define CONSOLE_CREDENTIAL_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client.h"
#include "transport/security/curve_key.h"

enum { CONSOLE_ERROR_BYTES = 512 };

#define CONSOLE_REVOKED_TEXT "the token has been revoked, or is too new for this node to know it"

typedef struct {
    dt_buffer_t key_file; // The text of a client key file.
    uint64_t expires_ms;  // Of a token; 0 for a key file.
    uint64_t who;         // The number of the client key; 0 if the key file cannot be parsed.
} console_credential_t;

// Read a header, which may be NULL. `cluster` has the keys that open tokens. Returns false, with the
// reason in `error`, if there is no credential, or a token is invalid or has expired at now_ms.
// Call console_credential_deinit in either case.
bool console_credential_read (console_credential_t *self, const char *authorization,
                              const curve_keyring_t *cluster, int64_t now_ms,
                              char error[CONSOLE_ERROR_BYTES]);

// Whether a client that was opened with a token is known to have no principal any more. The store
// would treat it as `anyone`, but the caller must learn that it is no longer signed in.
bool console_credential_is_revoked (dt_client_t *client);

// Wipe and free the key.
void console_credential_deinit (console_credential_t *self);

#endif // CONSOLE_CREDENTIAL_H
