// etcd_password - bcrypt hashes of passwords, as etcd stores them, computed by libxcrypt.
//
// A hash takes about 60 ms, so worker threads compute it. They start with the first job. All functions and
// callbacks run on the loop's thread.

#ifndef ETCD_PASSWORD_H
#define ETCD_PASSWORD_H

#include <stddef.h>

#include "transport/tcp/tcp_loop.h"

enum {
    ETCD_PASSWORD_BYTES_MAX = 72, // bcrypt ignores any further bytes
    ETCD_PASSWORD_JOBS_MAX = 1024,
};

typedef struct etcd_passwords etcd_passwords_t;
typedef struct etcd_password_job etcd_password_job_t;

etcd_passwords_t *etcd_passwords_new (tcp_loop_t *loop);

// All jobs must have ended or been cancelled. Accepts NULL.
void etcd_passwords_destroy (etcd_passwords_t **self_p);

// Whether a text is a bcrypt hash with a cost of at most 14, which takes about a second.
bool etcd_password_is_hash (const char *text);

// `hash` is borrowed. NULL: the password does not match, or no hash could be computed.
typedef void (etcd_password_done_t) (void *user, const char *hash);

// Compare a password with a hash, or make a new hash if `hash` is NULL. Both are copied. Returns NULL if
// too many jobs are waiting, or no thread can be started. The job is valid until `done` is called.
// `name` is that of the user who logs in, or empty. Names take turns, and each has a share of the jobs.
etcd_password_job_t *etcd_password_hash (etcd_passwords_t *self, const char *name,
                                         const char *password, const char *hash,
                                         etcd_password_done_t *done, void *user);

// The number of jobs that wait or run.
size_t etcd_passwords_jobs (const etcd_passwords_t *self);

// `done` will not be called, and a job that has not begun is skipped.
void etcd_password_cancel (etcd_password_job_t *job);

#endif // ETCD_PASSWORD_H
