// dt_client_past - reading what was: a node at an older index, and what changed between two
// indexes.
//
// A node keeps its last changes in memory, as its settings history-bytes-max and -total say;
// DT_COMPACTED: it does not reach back so far. History is a node's own: another one may reach
// further back (ask it with DT_READ_STALE). An index still to come is DT_CLIENT_REQ_ERROR; the
// option min_index waits for it.
//
// With DT_AT_TIME or DT_AT_INDEX, a node also answers from the log that it retains, by default for a day.
// It may have to replay that first. The calls that wait do so for up to a minute, unless the options set a
// timeout, and they ask other replicas if one does not reach back far enough (DT_REASON_BEFORE_PAST).

#ifndef DT_CLIENT_PAST_H
#define DT_CLIENT_PAST_H

#include "dt_client.h"

#ifdef __cplusplus
extern "C" {
#endif

// Pass one of these as the index of get_at, of a range, or of a diff. A time is in milliseconds since 1970, by
// the leader's clock, and stands for the state after all writes of that millisecond.
#define DT_AT_TIME(time_ms) ((uint64_t) (time_ms) | UINT64_C (1) << 62)
#define DT_AT_INDEX(index)  ((uint64_t) (index) | UINT64_C (1) << 61)

// The node at a path as it was once the entry `index` was applied; DT_NOT_FOUND if there was none.
// Read it with dt_result_node. DT_META is allowed; a directory's child version is not kept.
DT_PUBLIC int dt_client_get_at_async (dt_client_t *self, dt_bytes_t path, uint64_t index,
                                      const dt_call_options_t *options, dt_callback_t *callback,
                                      void *user);
DT_PUBLIC int dt_client_get_at (dt_client_t *self, dt_bytes_t path, uint64_t index,
                                const dt_call_options_t *options, dt_result_t **result_p);

// Between which indexes diff looks, and where its page begins.
typedef struct {
    uint64_t from_index;
    uint64_t to_index;  // 0: now
    uint32_t items_max; // of the page; 0: the node's limit
    dt_bytes_t after;   // `next` of the page before; no bytes: from the start
} dt_diff_range_t;

typedef enum {
    DT_DIFF_CREATED = 1,
    DT_DIFF_REMOVED = 2,
    DT_DIFF_CHANGED = 3,
} dt_diff_kind_t;

typedef struct {
    dt_diff_kind_t kind;
    dt_bytes_t path;
    bool has_before; // false: created
    bool has_after;  // false: removed
    dt_node_t before;
    dt_node_t after;
} dt_diff_item_t;

// What became of each node at and below a path, in path order. DT_META and DT_KEYS_ONLY (nodes come
// without values) are allowed. A node that is the same at both ends is left out, whatever was
// written in between. With DT_META it is listed if it exists, because its metadata differs.
//
// dt_client_diff also covers mounted subtrees and moves. It fails if the past
// of one subtree is not known. dt_client_diff_async covers one group, and needs its own cursors.
// A page up to the present is of one moment, unless its result has a message that says otherwise.
DT_PUBLIC int dt_client_diff_async (dt_client_t *self, dt_bytes_t path,
                                    const dt_diff_range_t *range, const dt_call_options_t *options,
                                    dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_diff (dt_client_t *self, dt_bytes_t path, const dt_diff_range_t *range,
                              const dt_call_options_t *options, dt_result_t **result_p);

// Items of a page of diff, as those of a list: dt_result_diff starts, dt_diff_item_next gives one
// after the other until false; then iterator->malformed tells a broken body from the end.
// next (may be NULL): what to pass as dt_diff_range_t.after for the next page, no bytes at the end.
DT_PUBLIC bool dt_result_diff (const dt_result_t *result, dt_iterator_t *iterator,
                               dt_bytes_t *next);
DT_PUBLIC bool dt_diff_item_next (dt_iterator_t *iterator, dt_diff_item_t *item);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_PAST_H
