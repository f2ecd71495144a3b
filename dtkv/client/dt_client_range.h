// dt_client_range - range operations on the children of one directory: list them (forward or in
// reverse), delete them together, or watch them.
//
//     // All names that begin with `user-`. In byte order, '.' follows '-'.
//     dt_range_t range = {.from = dt_text ("user-"), .to = dt_text ("user.")};
//
// Names are compared byte by byte. The bounds of a range may be any bytes; no child needs to have
// such a name.

#ifndef DT_CLIENT_RANGE_H
#define DT_CLIENT_RANGE_H

#include "dt_client.h"
#include "dt_client_watch.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct {
    dt_bytes_t from;    // lower bound, inclusive; empty: from the first child
    dt_bytes_t to;      // upper bound, exclusive
    bool to_end;        // there is no upper bound; `to` is ignored
    bool reverse;       // list: the last child first
    uint64_t index;     // list: read the state as of this log index; 0: the current state
    uint32_t items_max; // list: most items in a page; 0: the node's limit (10 000)
    uint32_t bytes_max; // list: most bytes in a page; 0: 1 MiB
} dt_range_t;

// All children. A removal takes this, and refuses a range that merely has no bounds.
static inline dt_range_t dt_range_all (void)
{
    const dt_range_t all = {{"", 1}, {NULL, 0}, true, false, 0, 0, 0}; // No name is lower.
    return all;
}

// List one page of the children of the directory `path` that are in the range. A subdirectory
// appears as one item. Read the page with dt_result_list and dt_list_item_next. `count` is the
// number of children in the whole range. If `next` is not empty, put it into range.from to get the
// next page, or into range.to with `reverse`. To read all pages from the same state, put the first
// result's index into range.index. DT_COMPACTED: the node no longer has the history for that index.
//
// Flags: DT_KEYS_ONLY, DT_META, DT_NO_VALUES, DT_COUNT_ONLY (an empty page, with `count`),
// DT_ABSENT_OK (a missing directory counts as empty, instead of DT_NOT_FOUND).
//
// range.index may be DT_AT_TIME or DT_AT_INDEX (dt_client_past.h). The call that waits then also follows
// moves, and with DT_RECURSIVE lists the whole subtree. For both it holds the whole range in memory, and
// fails with DT_TOO_BIG beyond range.bytes_max, or 512 MiB if that is 0.
DT_PUBLIC int dt_client_range_list_async (dt_client_t *self, dt_bytes_t path,
                                          const dt_range_t *range, const dt_call_options_t *options,
                                          dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_range_list (dt_client_t *self, dt_bytes_t path, const dt_range_t *range,
                                    const dt_call_options_t *options, dt_result_t **result_p);

// The same as a cursor over all pages, like dt_list_open. Read it with dt_list_next (dt_client.h).
DT_PUBLIC dt_list_t *dt_list_range_open (dt_client_t *self, dt_bytes_t path,
                                         const dt_range_t *range, const dt_call_options_t *options);

// Delete the keys in the range atomically; subdirectories stay. dt_result_list gives the number of
// deleted keys as `count` and, with DT_PREVIOUS, the keys as they were. An empty range is not an
// error. DT_BATCH_TOO_LARGE: there are more than a million, and nothing was deleted. DT_ABSENT_OK
// works as above. DT_INVALID: `from` is "", `to` is empty without `to_end`, or there is no bound.
DT_PUBLIC int dt_client_range_remove_async (dt_client_t *self, dt_bytes_t path,
                                            const dt_range_t *range,
                                            const dt_call_options_t *options,
                                            dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_range_remove (dt_client_t *self, dt_bytes_t path, const dt_range_t *range,
                                      const dt_call_options_t *options, dt_result_t **result_p);

// The same in a transaction (dt_client.h). range.index must be 0.
DT_PUBLIC void dt_txn_range_list (dt_txn_t *self, dt_bytes_t path, const dt_range_t *range,
                                  uint32_t flags);
DT_PUBLIC void dt_txn_range_remove (dt_txn_t *self, dt_bytes_t path, const dt_range_t *range,
                                    uint32_t flags);

// Like dt_watch_new (dt_client_watch.h), but watches only the children of options->path that are in
// the range, and everything below them. With DT_WATCH_CHILDREN it watches only those children. The
// directory itself is not watched. Only `from`, `to` and `to_end` of the range are used.
DT_PUBLIC int dt_watch_range_new (dt_watch_t **watch_p, dt_client_t *client,
                                  const dt_watch_options_t *options, const dt_range_t *range);

// The same, after a cursor of a watch with the same range, as with dt_watch_resume.
DT_PUBLIC int dt_watch_range_resume (dt_watch_t **watch_p, dt_client_t *client,
                                     const dt_watch_options_t *options, const dt_range_t *range,
                                     const char *cursor);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_RANGE_H
