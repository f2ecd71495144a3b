// dtd_census - a node without data asks the other nodes whether it has been a member (docs/design/cluster.md).
//
// Meanwhile it tells them that it has no data, and tells its supervisor that it is alive.

#ifndef DTD_CENSUS_H
#define DTD_CENSUS_H

#include "raft/engine/node_config.h"

typedef struct {
    uint32_t node_id;         // The configured id if the node has never been a member.
    raft_node_info_t witness; // For any other id: a node that can be the seed.
} dtd_census_result_t;

// Wait without a time limit until the answers allow a start. SIGTERM and SIGINT must be blocked, and
// end the wait with DT_ERR_CANCELLED. For any other error, *why says what is wrong.
int dtd_census_take (const node_config_t *config, const dt_env_t *env, dtd_census_result_t *result,
                     node_complaint_t *why);

#endif // DTD_CENSUS_H
