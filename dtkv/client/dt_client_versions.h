// dt_client_versions - the kept versions of a subtree's keys (docs/use/VERSIONS.md).
//
// Unlike the history of dt_client_past.h, they are replicated and survive restarts.
// These calls take no flags. DT_NOT_FOUND means that no versions of the path are kept.
//
// Unless the options name a group, they cover the parts of the subtree that are in other groups, and fail
// if one does not answer. The indexes in a log then come from several groups, so they do not descend.

#ifndef DT_CLIENT_VERSIONS_H
#define DT_CLIENT_VERSIONS_H

#include "dt_client_past.h"

#ifdef __cplusplus
extern "C" {
#endif

// A version is dropped when it exceeds either limit. 0 is no limit.
typedef struct {
    uint64_t count;   // Earlier versions of each key, at most 1000000.
    uint64_t keep_ms; // From when the version was replaced; 1 second to 100 years.
} dt_versions_limits_t;

// Begin to keep versions at and below a path, or change the limits. If both limits are 0, stop, and
// delete the versions. DT_CAS_MISMATCH: a path above or below it keeps versions.
DT_PUBLIC int dt_client_versions_set (dt_client_t *self, dt_bytes_t path,
                                      dt_versions_limits_t limits, const dt_call_options_t *options,
                                      dt_result_t **result_p);

typedef struct {
    dt_bytes_t path;
    dt_versions_limits_t limits; // Both are 0 while the versions are being deleted.
    uint64_t oldest_index;       // No earlier state is kept.
    uint64_t versions;
    uint64_t bytes;
} dt_versions_info_t;

// List the subtrees at, above and below a path that keep versions, in the path's own group.
// *has_mounts says whether other groups are mounted below the path. Items point into the result.
// result->message holds a warning if a part of such a subtree could not be counted, or has other limits.
DT_PUBLIC int dt_client_versions_list (dt_client_t *self, dt_bytes_t path,
                                       const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC bool dt_result_versions (const dt_result_t *result, dt_iterator_t *iterator,
                                   bool *has_mounts);
DT_PUBLIC bool dt_versions_info_next (dt_iterator_t *iterator, dt_versions_info_t *info);

// Where a call continues. Pass zeros at first, and then the cursor of the last result until its index
// is 0. The path points into that result.
typedef struct {
    uint64_t index;
    dt_bytes_t path;
} dt_versions_cursor_t;

typedef enum {
    DT_STATE_ABSENT = 0,
    DT_STATE_KEY = 1,
    DT_STATE_DIRECTORY = 2,
    DT_STATE_ERASED = 3, // A key whose value was erased.
    DT_STATE_UNKNOWN = 4,
} dt_state_kind_t;

typedef struct {
    dt_state_kind_t kind;
    dt_bytes_t value; // Set for a key.
} dt_state_t;

// One change of one path. If `before` is unknown, it stands for a write that was too large to keep.
typedef struct {
    uint64_t index;
    uint64_t time_ms; // Since 1970.
    uint64_t writer;
    dt_bytes_t writer_name; // Empty without access rules.
    dt_bytes_t message;
    bool is_complete; // All other changes of this write in the subtree are kept too.
    dt_bytes_t path;
    dt_state_t before;
    dt_state_t after;
    dt_bytes_t moved_from; // The path from which the write moved it here; or empty.
} dt_version_t;

// Get a page of the changes at and below a path, newest write first. A page may be empty although more
// follow. A cursor with only an index begins with the newest write up to that index.
DT_PUBLIC int dt_client_versions_log (dt_client_t *self, dt_bytes_t path,
                                      dt_versions_cursor_t cursor, const dt_call_options_t *options,
                                      dt_result_t **result_p);
DT_PUBLIC bool dt_result_versions_log (const dt_result_t *result, dt_iterator_t *iterator,
                                       dt_versions_cursor_t *next);
DT_PUBLIC bool dt_version_next (dt_iterator_t *iterator, dt_version_t *version);

// Get the changes at and below a path from the log that the nodes retain, so no versions need to be kept.
// The ends of the range are indexes or DT_AT_TIME. Read the page with dt_result_versions_log. It has the
// newest writes; for older ones, pass its next.index as range->to_index, until that is 0. A page may exceed
// range->items_max, because it has all writes of its oldest millisecond. DT_KEYS_ONLY is allowed.
// A change whose two states are unknown stands for older ones of a path that has too many. A write
// across groups has one index and time. moved_from is "." if the caller may not read that path.
DT_PUBLIC int dt_client_past_log (dt_client_t *self, dt_bytes_t path, const dt_diff_range_t *range,
                                  const dt_call_options_t *options, dt_result_t **result_p);

enum {
    DT_VERSION_LOST = 1 << 15
}; // In the flags of a difference's `before`, which has no value then.

typedef struct {
    uint64_t index;
    bool is_undo;      // Compare only what the write at `index` changed, with the state before it.
    bool merges_types; // With is_undo: also return the `%types` keys that were changed again.
    bool
        reports_lost; // A path whose version is gone is an item with DT_VERSION_LOST, not a failure.
    dt_bytes_t after; // `next` of the page before; or empty.
} dt_versions_diff_t;

// Get a page of the differences between the state at an index and the present. Read it with
// dt_result_diff. Only the current state has metadata. DT_COMPACTED: a needed version is not kept.
// DT_CAS_MISMATCH: a key to undo was changed again. In both cases the result's message names the key.
DT_PUBLIC int dt_client_versions_diff (dt_client_t *self, dt_bytes_t path, dt_versions_diff_t diff,
                                       const dt_call_options_t *options, dt_result_t **result_p);

// Erase the next few earlier values at and below a path. The history of dt_client_past.h may still
// have them; dt_client_forget discards that.
DT_PUBLIC int dt_client_versions_forget (dt_client_t *self, dt_bytes_t path,
                                         dt_versions_cursor_t cursor,
                                         const dt_call_options_t *options, dt_result_t **result_p);
DT_PUBLIC bool dt_result_versions_forget (const dt_result_t *result, uint64_t *erased,
                                          dt_versions_cursor_t *next);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_VERSIONS_H
