// document_diff - reads what became of the nodes of a subtree, page after page.

#ifndef DOCUMENT_DIFF_H
#define DOCUMENT_DIFF_H

#include <jansson.h>

#include "dtkv/client/dt_client_versions.h"
#include "dtkv/service/service_caller.h"

#define DOCUMENT_BACKWARDS "the second index is lower than the first"

// Take one difference. A result other than 0 ends the reading, and is returned.
typedef int (document_diff_fn) (void *user, const dt_diff_item_t *item);

// What a diff does about the subtrees in other groups. Set `is_exact`, and leave the rest zero.
typedef struct {
    // Fail if a write may be on either side of an end of the range. Otherwise its subtree is left out.
    bool is_exact;
    // Owned; NULL while it is empty. For each subtree that is missing, the reason as a string.
    json_t *left_out;
} document_reach_t;

// Read the history of the groups that hold the subtree. range->to_index is set if it was 0.
int document_diff_each (service_caller_t *caller, dt_bytes_t path, uint32_t flags,
                        dt_diff_range_t *range, document_reach_t *reach, document_diff_fn *each,
                        void *user);

// The same, but if the history does not reach back that far and the range ends at the present, read the
// kept versions instead, with a note. Their old nodes have no metadata. The versions of a divided subtree
// help with any range, because its log has the indexes of several groups, which do not ascend.
// This is for showing, so secret values are masked. The ends may be times, as in document_past.h.
int document_diff_each_known (service_caller_t *caller, dt_bytes_t path, uint32_t flags,
                              dt_diff_range_t *range, document_reach_t *reach,
                              document_diff_fn *each, void *user);

// Note each subtree that was left out. Returns false if there is one.
bool document_reach_say (const document_reach_t *self, service_caller_t *caller);

// A watch's cursor with a single index says nothing about the subtrees that were mounted below the path then.
// If there are some, and none has changed since, add them and return true. The cursor ends with a zero.
bool document_diff_complete_cursor (service_caller_t *caller, dt_bytes_t path, dt_buffer_t *cursor);

// Not failures: the versions cannot answer, but the node's history may.
enum {
    DOCUMENT_NONE_KEPT = -1, // The path keeps no versions.
    DOCUMENT_SOME_LOST = -2, // It does, but one that is needed is gone.
    DOCUMENT_SKIP_LOST = -3, // Likewise, and the history cannot help. See `may_skip`.
};

// Read the kept versions, up to the present. After a negative result nothing was reported, and what
// `each` has got must be thrown away. With `may_skip`, the caller can do without the keys whose
// versions are gone.
int document_diff_each_kept (service_caller_t *caller, dt_bytes_t path, dt_versions_diff_t diff,
                             bool may_skip, document_diff_fn *each, void *user);

#endif // DOCUMENT_DIFF_H
