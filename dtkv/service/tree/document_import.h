// document_import - keeps types right while single writes bring keys into directories that have others.
//
// A key that is written gets the type that the source's `%types` keys give it, and every other key
// keeps its own. So do all keys of a directory for which the source has none. The steps, in their order:
//
//     document_import_look     for each directory and key of the source
//     document_import_begin
//     document_import_hold     before each write, and document_import_wrote after it
//     document_import_finish

#ifndef DOCUMENT_IMPORT_H
#define DOCUMENT_IMPORT_H

#include "dtkv/service/service_caller.h"

typedef struct document_import document_import_t;

// The caller is borrowed.
document_import_t *document_import_new (service_caller_t *caller);
void document_import_destroy (document_import_t **self_p);

// Ask, without waiting, whether types have to be merged for this path. False after a failure.
bool document_import_look (document_import_t *self, dt_bytes_t path, bool is_directory);

// Wait for the answers. The result is as in service_caller.h.
int document_import_begin (document_import_t *self);

// True if this is a `%types` key that must not be written, because it is merged at the end.
bool document_import_hold (document_import_t *self, dt_bytes_t path, dt_bytes_t value);

// A key has been written. Any thread may call this.
void document_import_wrote (document_import_t *self, dt_bytes_t path);

// Merge the types, once no write is in flight. Each held key is passed to `done` when it has been merged.
// The result is as in service_caller.h. If one directory fails, the others are still tried.
typedef void (document_import_done_fn) (void *user, dt_bytes_t path, size_t value_bytes);
int document_import_finish (document_import_t *self, document_import_done_fn *done, void *user);

#endif // DOCUMENT_IMPORT_H
