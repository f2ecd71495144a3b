// dtd_pipeline - warns of a command in backup-upload whose failure the node would not notice.

#ifndef DTD_PIPELINE_H
#define DTD_PIPELINE_H

#include "base/dt_env.h"

// Log a warning if the shell command has a pipeline without pipefail. Script files are not read.
void dtd_pipeline_warn (const char *command, const dt_env_t *env);

#endif // DTD_PIPELINE_H
