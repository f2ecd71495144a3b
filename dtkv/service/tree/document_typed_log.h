// document_typed_log - reads a log as document_log does, and shows each change of a type on its key.
// Secret values are masked.

#ifndef DOCUMENT_TYPED_LOG_H
#define DOCUMENT_TYPED_LOG_H

#include "dtkv/service/tree/document_order.h"
#include "dtkv/service/tree/document_secrets.h"

// Of the keys whose type alone one write has changed, at most so many are shown.
enum { DOCUMENT_RETYPED_MAX = 1000 };

// Returns false to stop.
typedef bool (document_typed_fn) (void *user, const dt_version_t *version,
                                  document_retype_t retype);

typedef struct document_own_type document_own_type_t;

// Set `each`, `user`, and the members of `log` other than its own `each` and `user`.
typedef struct {
    document_log_t log;
    document_typed_fn *each;
    void *user;
    document_own_type_t *own; // Owned. If the path is a key: the changes of its type, newest first.
    size_t own_count, own_next;
    bool has_part; // The `%types` key that is being read for `own` exists, or has versions.
    document_retypes_t retypes; // Those of `write`.
    dt_version_t write;         // The last write that has changed a `%types` key.
    uint64_t stamp;             // Of `write`.
    dt_buffer_t texts;          // Its writer's name and its message.
    document_secrets_t secrets;
    document_order_t order;
    bool is_stopped; // This page was not read to its end.
    int rc;          // The first failure.
} document_typed_log_t;

// As document_log_page.
int document_typed_log_page (document_typed_log_t *self);

void document_typed_log_deinit (document_typed_log_t *self);

#endif // DOCUMENT_TYPED_LOG_H
