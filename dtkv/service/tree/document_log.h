// document_log - reads the kept changes of a subtree, newest write first.

#ifndef DOCUMENT_LOG_H
#define DOCUMENT_LOG_H

#include "dtkv/client/dt_client_versions.h"
#include "dtkv/service/service_caller.h"
#include "transport/protocol/protocol_stamp.h"

// Set the first members, and leave the rest zero.
typedef struct {
    service_caller_t *caller;
    dt_bytes_t path;
    bool (*each) (void *user, const dt_version_t *version); // Returns false to stop.
    void *user;
    bool may_keep_none;          // It is no failure if the path keeps no versions.
    bool may_be_hidden;          // Nor is it one if the caller may not read them.
    bool is_silent;              // Return a failure as a code of the client, and do not report it.
    dt_versions_cursor_t cursor; // Where the next page begins. It may be set between pages.
    uint64_t stamp;              // Of the write that `each` is given (client_version_next).
    bool is_kept;                // The path keeps versions.
    bool has_noted;              // The message of a page has been passed on.
    bool has_more;               // Another page follows, and `each` has not stopped the reading.
    dt_result_t *result; // The last page, into which the cursor points. The caller frees it.
} document_log_t;

// The index for the state just before a write that is being shown. It is 0 if the subtree has been in several
// groups, where only the index of the next older write stands for that.
static inline uint64_t document_log_before (const document_log_t *self, const dt_version_t *version)
{
    return self->stamp & PROTOCOL_STAMP_GIVEN ? 0 : version->index - 1;
}

// Read the next page, which may be empty.
int document_log_page (document_log_t *self);

#endif // DOCUMENT_LOG_H
