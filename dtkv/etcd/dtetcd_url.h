// dtetcd_url - chooses the URL under which a gateway appears in the member list without --advertise.

#ifndef DTETCD_URL_H
#define DTETCD_URL_H

#include "dtkv/etcd/dtetcd_listen.h"

// Whether only this machine reaches a socket.
bool dtetcd_url_is_near (int socket);

// Improve listen->url, which names the first socket. The first socket that other machines can reach is
// preferred. If that listens on all addresses, the URL has the address of the interface with the default
// route, as in etcd. With https, it has an address or the host's name for which the certificate is valid.
void dtetcd_url_choose (dtetcd_listen_t *listen, const dtetcd_options_t *options);

#endif // DTETCD_URL_H
