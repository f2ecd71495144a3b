// tcp_renewal - when a TLS server replaces its certificates. The server's TLS library parses them.
//
// - The server has its files read again before each new connection.
// - Contents are compared, not times, so it does not matter how a file is replaced: in place, by a
//   rename, or by a symbolic link.
// - Files that cannot be read, are half written, do not match or are not valid now are logged once,
//   and never replace those in use. A pair that is not valid yet is used as soon as it is.
// - The first pair is used whatever its dates, so that an expiry cannot keep a server from starting.
//
// Not thread safe.

#ifndef TCP_RENEWAL_H
#define TCP_RENEWAL_H

#include <stdbool.h>

#include "base/dt_buffer.h"
#include "base/dt_env.h"

enum { TCP_RENEWAL_WHY_BYTES = 1024 };

typedef struct {
    char *path;          // Owned. NULL: there is no such file.
    dt_buffer_t text;    // The contents that were read last, followed by a zero.
    const char *problem; // Why `text` is of no use; NULL: the file was read and is not empty.
    bool is_pipe;        // It could be read only once, so `text` never changes.
} tcp_renewal_file_t;

typedef struct {
    int64_t begins_ms, expires_ms; // A certificate is valid in between.
} tcp_renewal_dates_t;

typedef struct tcp_renewal tcp_renewal_t;

typedef struct {
    const dt_env_t *env; // Borrowed.
    const char *part;    // In log lines; static.
    bool takes_pipes;    // At the start, a file may be a pipe, which is then waited for.
    // Parse the files and put them to use, a pair only if tcp_renewal_admits it. False: nothing has
    // changed, and that function or tcp_renewal_refuse has recorded why.
    bool (*load) (void *server, tcp_renewal_t *renewal);
    void *server;
} tcp_renewal_options_t;

struct tcp_renewal {
    tcp_renewal_options_t options;
    tcp_renewal_file_t certificates,
        key;                             // Without a key, the certificates are those of client CAs.
    tcp_renewal_dates_t offered, in_use; // Of the pair that was parsed last, and of the one in use.
    bool has_started;                    // Something is in use.
    bool is_waiting;                     // The files were refused only for their dates.
    bool has_warned;                     // The log says that the pair in use is not valid.
    char why[TCP_RENEWAL_WHY_BYTES];     // Why the files were refused.
};

// Read and load the files for the first time, and log nothing. Their names are copied, and `key` may
// be NULL. False: `why` names the file and the cause. In both cases, call tcp_renewal_deinit.
bool tcp_renewal_start (tcp_renewal_t *self, const tcp_renewal_options_t *options,
                        const char *certificates, const char *key);

// Read the files again, load them if they have changed, and log the outcome. Also log, once, that the
// pair in use is not valid.
void tcp_renewal_check (tcp_renewal_t *self);

// This and tcp_renewal_check accept a zeroed object that was never started.
void tcp_renewal_deinit (tcp_renewal_t *self);

// For `load`: may a matching pair with these dates be used now?
bool tcp_renewal_admits (tcp_renewal_t *self, tcp_renewal_dates_t dates);

// For `load`: record why the files cannot be used. Returns false.
bool tcp_renewal_refuse (tcp_renewal_t *self, const char *format, ...)
    __attribute__ ((format (printf, 2, 3)));

// The same, for a key that does not belong to the certificate.
bool tcp_renewal_refuse_key (tcp_renewal_t *self);

#endif // TCP_RENEWAL_H
