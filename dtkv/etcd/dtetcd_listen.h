// dtetcd_listen - the sockets that the settings of dtetcd ask for.

#ifndef DTETCD_LISTEN_H
#define DTETCD_LISTEN_H

#include <stddef.h>

#include "base/dt_env.h"
#include "dtkv/etcd/dtetcd_options.h"

enum { DTETCD_LISTEN_MAX = 4, DTETCD_URL_BYTES = 512 };

typedef struct {
    int sockets[DTETCD_LISTEN_MAX]; // the caller's
    bool secure[DTETCD_LISTEN_MAX]; // https
    size_t count;
    bool is_exposed;            // Other machines can connect without a client certificate.
    const char *setting;        // that gave the URLs
    char url[DTETCD_URL_BYTES]; // where clients reach the first one
} dtetcd_listen_t;

// Open them all, or none and say why: DT_ERR_IN_USE, DT_ERR_INVALID; DT_ERR_USAGE: a URL is wrong, or
// a certificate would not be used.
int dtetcd_listen (dtetcd_listen_t *self, const dtetcd_options_t *options, const dt_env_t *env);

// The same for the setting listen-metrics, which may be empty.
int dtetcd_listen_metrics (dtetcd_listen_t *self, const dtetcd_options_t *options,
                           const dt_env_t *env);

#endif // DTETCD_LISTEN_H
