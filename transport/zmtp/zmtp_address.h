// zmtp_address - an endpoint as the system's sockets want it.

#ifndef ZMTP_ADDRESS_H
#define ZMTP_ADDRESS_H

#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/un.h>

typedef union {
    struct sockaddr any;
    struct sockaddr_in ipv4;
    struct sockaddr_in6 ipv6;
    struct sockaddr_un path;
} zmtp_address_t;

// Read tcp://ADDRESS:PORT, where * is 0.0.0.0, or ipc://PATH. Its length; 0: it is neither, as with the name
// of a host or of an interface.
socklen_t zmtp_address_read (zmtp_address_t *self, const char *endpoint);

#endif // ZMTP_ADDRESS_H
