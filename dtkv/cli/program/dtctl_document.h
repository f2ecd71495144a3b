// dtctl_document - the document that templates read, kept up to date from a mirror's views. Pure.
//
// Views share what has not changed. So a new value replaces only that value, and only a directory
// whose names or `%types` have changed is built again.

#ifndef DTCTL_DOCUMENT_H
#define DTCTL_DOCUMENT_H

#include "dtkv/client/mirror/client_view.h"
#include "dtkv/service/config/config_value.h"

// A zeroed document is empty.
typedef struct {
    config_value_t *root;   // NULL before the first update, and after one that failed.
    client_entry_t *source; // What the root was made from. Holds a reference.
} dtctl_document_t;

void dtctl_document_deinit (dtctl_document_t *self);

// Make the root equal to the view, whose path must exist. DT_ERR_INVALID: `error` says why.
int dtctl_document_update (dtctl_document_t *self, const dt_view_t *view, config_error_t *error);

#endif // DTCTL_DOCUMENT_H
