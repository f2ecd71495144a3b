#include "dtkv/client/wire/client_secret.h"

#include <stdbool.h>
#include <string.h>

void client_secret_take (client_secret_t *self, const key_file_t *file)
{
    self->own = file->own.pairs[0];
    self->count = file->cluster_key_count;
    memcpy (self->cluster_keys, file->cluster_keys, sizeof self->cluster_keys);
}

const char *client_secret_refusal (const client_secret_t *self, client_end_t end)
{
    bool encrypts = self->count > 0;
    switch (end) {
    case CLIENT_END_KEY:
        return encrypts ? "the key may be wrong: the cluster-key in the client's key file does not "
                          "match this node's"
                        : NULL;
    case CLIENT_END_REFUSED:
        return encrypts ? "the node does not know this client's key; ask an administrator to add "
                          "it (dtctl access add)"
                        : "the node does not allow this user to connect";
    case CLIENT_END_MECHANISM:
        return encrypts
                   ? "the node's connections are not encrypted; leave the key out when you connect"
                   : "the node's connections are encrypted; a key is needed";
    case CLIENT_END_MALFORMED:
    case CLIENT_END_ELSE:
        break;
    }
    return NULL;
}
