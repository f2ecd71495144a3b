// node_audit_file - opens an audit file and finds where it ends, be it that logrotate has just taken
// the last one away.

#ifndef NODE_AUDIT_FILE_H
#define NODE_AUDIT_FILE_H

#include "base/dt_env.h"
#include "dtkv/server/audit/node_audit_progress.h"

// Open or make a file to append lines to, which nobody else writes to meanwhile. The descriptor, or
// the error; *why says what is wrong.
int node_audit_file_open (const char *path, const char **why);

// Is the open file still what has this name?
bool node_audit_file_is_at (int fd, const char *path);

// Read what stands there and cut a last line that a crash has left half written. If there is
// nothing, read the newest of the rotated files beside it, zipped or not, that is of this data
// directory. *progress is empty at first. 0, or the error; *why says what is wrong.
int node_audit_file_read (int fd, const char *path, uint64_t directory_id, const dt_env_t *env,
                          node_audit_progress_t *progress, const char **why);

#endif // NODE_AUDIT_FILE_H
