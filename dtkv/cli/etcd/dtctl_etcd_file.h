// dtctl_etcd_file - opens a snapshot of etcd that the command line names.

#ifndef DTCTL_ETCD_FILE_H
#define DTCTL_ETCD_FILE_H

#include "dtkv/cli/etcd/dtctl_etcd_db.h"

// A zeroed one is closed.
typedef struct {
    bolt_slice_t mapped; // The whole file, read-only.
    etcd_db_t db;
} etcd_file_t;

// Whether an argument names a file rather than a list of endpoints.
bool etcd_file_is_meant (const char *argument);

// Returns 0, or an exit code after complaining. Call etcd_file_close in both cases.
int etcd_file_open (etcd_file_t *self, const char *path);
void etcd_file_close (etcd_file_t *self);

#endif // DTCTL_ETCD_FILE_H
