// dtctl_mirror_limits - finds what the destination would refuse, before anything is copied.

#ifndef DTCTL_MIRROR_LIMITS_H
#define DTCTL_MIRROR_LIMITS_H

#include "dtkv/cli/etcd/dtctl_mirror.h"

// Read all keys and leases of the source, and name those that are over a limit of the destination on
// standard error. The destination must have the service Move. Notes in the mirror what the destination takes.
// Returns 0, DTCTL_ETCD_EXHAUSTED if something is over a limit, or another code of gRPC; mirror_error
// then says why.
int mirror_check_limits (mirror_t *mirror);

#endif // DTCTL_MIRROR_LIMITS_H
