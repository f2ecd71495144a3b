// dtd_permit - the file that lets a node create its cluster once (the setting `create-permit`, ADR 0165).

#ifndef DTD_PERMIT_H
#define DTD_PERMIT_H

#include "dtkv/node/node_config.h"

// DT_ERR_USAGE if the setting could not protect the cluster, or names a file that is not a permit.
int dtd_permit_check (const node_config_t *config, node_complaint_t *why);

// Whether the node needs a permit, and has none.
bool dtd_permit_is_missing (const node_config_t *config);

// Call this once the node has data. It deletes the permit, or warns that the node needs none.
void dtd_permit_use_up (const node_config_t *config, const dt_env_t *env);

#endif // DTD_PERMIT_H
