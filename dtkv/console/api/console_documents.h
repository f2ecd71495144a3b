// console_documents - the handlers for documents and kept versions (docs/HTTP_DOCUMENTS.md).

#ifndef CONSOLE_DOCUMENTS_H
#define CONSOLE_DOCUMENTS_H

#include "dtkv/console/api/console_call.h"

// /v1/documents/
void console_documents_get (console_call_t *call);
void console_documents_put (console_call_t *call);

// /v1/check
void console_check (console_call_t *call);

// /v1/log/
void console_log_get (console_call_t *call);
void console_log_post (console_call_t *call);

// Answer with the types in the call's directory.
void console_documents_get_types (console_call_t *call);

#endif // CONSOLE_DOCUMENTS_H
