// client_versions_parts - kept versions of a subtree that is in several groups (docs/design/sharding.md). It is not
// exported from the shared library.
//
// Each group answers for its own part, and names the mount points below the path. These functions follow
// them, and make the result that one group would have given. They take the arguments of the calls in
// dt_client_versions.h, and replace *result_p, which has the first group's answer to that call.

#ifndef CLIENT_VERSIONS_PARTS_H
#define CLIENT_VERSIONS_PARTS_H

#include "dtkv/client/dt_client_versions.h"

int client_versions_set (dt_client_t *client, dt_bytes_t path, dt_versions_limits_t limits,
                         const dt_call_options_t *options, dt_result_t **result_p);
int client_versions_list (dt_client_t *client, const dt_call_options_t *options,
                          dt_result_t **result_p);
int client_versions_log (dt_client_t *client, dt_bytes_t path, dt_versions_cursor_t cursor,
                         const dt_call_options_t *options, dt_result_t **result_p);
// This one fails if the subtree has always been in one group. The clocks may differ by `margin_ms`.
int client_versions_diff (dt_client_t *client, dt_bytes_t path, dt_versions_diff_t diff,
                          uint64_t margin_ms, const dt_call_options_t *options,
                          dt_result_t **result_p);
int client_versions_forget (dt_client_t *client, dt_bytes_t path, dt_versions_cursor_t cursor,
                            const dt_call_options_t *options, dt_result_t **result_p);

// The mode of a request for these differences.
static inline uint32_t client_versions_mode (dt_versions_diff_t diff)
{
    return (diff.is_undo ? 1u + diff.merges_types : 0) + (diff.reports_lost ? 4 : 0);
}

// As dt_version_next. *stamp orders the writes of a subtree, which their indexes do only within a group.
// It can be passed in place of the index, and so can the number before it, for the state before the write.
bool client_version_next (dt_iterator_t *iterator, dt_version_t *version, uint64_t *stamp);

// As dt_versions_info_next. *oldest_stamp is 0 if the subtree has always been in one group.
bool client_versions_info_next (dt_iterator_t *iterator, dt_versions_info_t *info,
                                uint64_t *oldest_stamp);

#endif // CLIENT_VERSIONS_PARTS_H
