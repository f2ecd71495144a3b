// document_type_log - finds the kept writes that changed only the type of one key.
//
// Such a write changes `%types` beside the key, so the key's own log does not have it.

#ifndef DOCUMENT_TYPE_LOG_H
#define DOCUMENT_TYPE_LOG_H

#include "dtkv/service/tree/document_types.h"

typedef struct document_type_log document_type_log_t;

typedef struct {
    dt_version_t version; // Both states are the same value.
    protocol_type_t before, after;
} document_type_change_t;

// Read the changes up to an index, or all if it is 0. There are none if the path is a directory, or if
// the versions of its directory are not kept or may not be read. The path is borrowed. Destroy *self_p
// in any case.
int document_type_log_open (service_caller_t *caller, dt_bytes_t path, uint64_t index,
                            document_type_log_t **self_p);

// Accepts NULL.
void document_type_log_destroy (document_type_log_t **self_p);

// Take the newest remaining change after an index. *change_p is NULL if there is none, and otherwise
// valid until the next call.
int document_type_log_next (document_type_log_t *self, uint64_t index,
                            const document_type_change_t **change_p);

// Set both states of a version from its path and index. A state is unknown unless it is a kept value.
// The values point into the two results, which are replaced, and which the caller frees.
int document_type_log_states (service_caller_t *caller, dt_version_t *version,
                              dt_result_t *results[2]);

#endif // DOCUMENT_TYPE_LOG_H
