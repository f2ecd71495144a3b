// dtd_report - what the process tells operators who ask for it (`dtctl debug bundle`): settings,
// measurements, the last lines of its log. Each is made on a thread that lives no longer: a disk
// that hangs holds up nothing else.

#ifndef DTD_REPORT_H
#define DTD_REPORT_H

#include "dtkv/server/dtd/dtd_config.h"
#include "dtkv/server/dtd/dtd_log.h"
#include "dtkv/server/dtd/dtd_past.h"
#include "dtkv/server/dtd/dtd_settings.h"
#include "raft/engine/node.h"

typedef struct dtd_report dtd_report_t;

// All are borrowed.
dtd_report_t *dtd_report_new (const dtd_config_t *config, dtd_settings_t *settings, node_t *node,
                              dtd_log_t *log, dtd_past_t *past, const dt_env_t *env);

// Begin one if somebody has asked. To be called about once a second, by one thread.
void dtd_report_watch (dtd_report_t *self);

// Wait for the one that is being made. Accepts NULL.
void dtd_report_destroy (dtd_report_t **self_p);

#endif // DTD_REPORT_H
