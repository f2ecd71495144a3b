// client_diff - a page of a diff over all groups below a path. It is not exported from the shared library.

#ifndef CLIENT_DIFF_H
#define CLIENT_DIFF_H

#include "dtkv/client/dt_client_past.h"

typedef struct {
    // How near to either end of the diff a write in `group` may be before it counts as uncertain, if
    // the index is one of `first_group`.
    uint64_t (*margin_ms) (void *user, uint32_t first_group, uint32_t group);
    // A subtree below the path is missing from the page. Several pages may report the same one.
    void (*left_out) (void *user, dt_bytes_t path, int code, dt_bytes_t why);
    void *user;
    // Fail instead of leaving a subtree out because the order of its writes is uncertain. The caller checks
    // that the present has not changed meanwhile.
    bool is_exact;
    // Set this if the flags ask for other items: secret marks, or each write (PROTOCOL.md). It gets the
    // groups' replies, and only the cursor of the merged page has a meaning.
    void (*take_reply) (void *user, const dt_result_t *reply);
} client_diff_hooks_t;

// The message of a page that has succeeded, but is not of one moment.
#define CLIENT_DIFF_UNSTEADY                                                                       \
    "the subtree kept changing while its groups were read, so the diff may show only a part of a " \
    "transaction; give an end index"

// dt_client_diff is this with NULL for `hooks`. Without `left_out`, a subtree that cannot be read fails the
// call. Without `margin_ms`, the clocks are taken to agree.
int client_diff (dt_client_t *self, dt_bytes_t path, const dt_diff_range_t *range,
                 const dt_call_options_t *options, const client_diff_hooks_t *hooks,
                 dt_result_t **result_p);

// A subtree is in this group, and has not changed up to this index there.
typedef void (client_quiet_fn) (void *user, dt_bytes_t path, uint32_t group, uint64_t index);

// Whether the subtrees that were mounted below a path at an index are known not to have changed since.
// If so, `each` has been called for all their parts. Of the hooks, only the margin is used.
bool client_diff_is_quiet (dt_client_t *client, dt_bytes_t path, uint64_t index,
                           const dt_call_options_t *options, const client_diff_hooks_t *hooks,
                           client_quiet_fn *each, void *user);

// Returns < 0, 0 or > 0. In the order of paths, a directory's contents follow it directly.
int client_compare_paths (dt_bytes_t one, dt_bytes_t other);

#endif // CLIENT_DIFF_H
