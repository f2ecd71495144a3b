// dtctl_changes_show - prints a difference between a subtree and a document.

#ifndef DTCTL_CHANGES_SHOW_H
#define DTCTL_CHANGES_SHOW_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/service/tree/document_changes.h"

// Print the change at the whole path `path`. The command must have the flag --keys-only.
void dtctl_change_show (dtctl_t *dtctl, dt_bytes_t path, const document_change_t *change);

#endif // DTCTL_CHANGES_SHOW_H
