// document_past_log - reads the writes of a subtree since a moment, from the log that the nodes retain.
//
// As in document_typed_log.h, a change of a type is shown on its key, and secret values are masked.

#ifndef DOCUMENT_PAST_LOG_H
#define DOCUMENT_PAST_LOG_H

#include "dtkv/service/tree/document_typed_log.h"

// Call `each` for the changes of one page, newest write first. The range is from document_past_choose, and
// marked. range->to_index becomes the end of the next page; it is 0 if there is none, or if `each` has stopped.
// *before is set before each call, to the moment before that write (client_past_write_t).
int document_past_log_page (service_caller_t *caller, dt_bytes_t path, dt_diff_range_t *range,
                            uint64_t *before, document_typed_fn *each, void *user);

#endif // DOCUMENT_PAST_LOG_H
