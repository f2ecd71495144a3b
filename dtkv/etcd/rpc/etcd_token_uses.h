// etcd_token_uses - decides when a token expires. Pure.
//
// A token is valid at every gateway for a day after the login. From then on, it is valid at a gateway until
// it has not been used there for five minutes, as at a member of etcd. So only the uses of tokens that are
// nearly a day old, or older, take memory.

#ifndef ETCD_TOKEN_USES_H
#define ETCD_TOKEN_USES_H

#include <stdbool.h>
#include <stdint.h>

enum {
    ETCD_TOKEN_SECONDS = 24 * 3600,
    ETCD_TOKEN_IDLE_SECONDS = 5 * 60,
    // So many tokens can outlast their day. One owner gets half of what the others leave.
    ETCD_TOKEN_USES_MAX = 100000,
};

// A token whose signature has been checked.
typedef struct {
    const char *text;
    uint64_t owner;   // A hash of its user or client key.
    int64_t issued_s; // By the wall clock of some gateway, which may be ahead of this one's.
} etcd_token_t;

typedef struct etcd_token_uses etcd_token_uses_t;

etcd_token_uses_t *etcd_token_uses_new (void);

// Accepts NULL.
void etcd_token_uses_destroy (etcd_token_uses_t **self_p);

// Note that a token is used now. False: it has expired. If `self` is NULL, only its age counts.
bool etcd_token_uses_renew (etcd_token_uses_t *self, const etcd_token_t *token, int64_t now_s);

#endif // ETCD_TOKEN_USES_H
