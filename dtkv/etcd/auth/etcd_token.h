// etcd_token - the tokens that etcd's users get when they log in. Pure.
//
// A token is ETCD_USER_TOKEN_PREFIX and then, in base64: a signature, the time of the login, and the
// user's name. The signature is a BLAKE2b hash that is keyed with the table's token key, and also covers
// the revision of the user's password. So every gateway can check a token without storing it, and a token
// ends when the password changes, the user is deleted or authentication is disabled.

#ifndef ETCD_TOKEN_H
#define ETCD_TOKEN_H

#include "dtkv/etcd/auth/etcd_users.h"
#include "dtkv/etcd/rpc/etcd_token_uses.h"

// Append a token and a zero byte. Authentication must be enabled. Times are those of the wall clock.
void etcd_token_write (const etcd_users_t *users, const etcd_user_t *user, int64_t now_s,
                       dt_buffer_t *out);

// The user of a token that begins with the prefix. NULL: the token is not valid.
// `uses` is as for etcd_token_uses_renew.
const etcd_user_t *etcd_token_user (const etcd_users_t *users, const char *token,
                                    etcd_token_uses_t *uses, int64_t now_s);

#endif // ETCD_TOKEN_H
