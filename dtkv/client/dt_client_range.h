// dt_client_range - the children of one directory between two names: listed in order or from the
// last one back, removed together, watched.
//
//     // All that begins with `user-`: from there to before the first name that begins otherwise.
//     dt_range_t range = {.from = dt_text ("user-"), .to = dt_text ("user.")};
//
// Names are compared byte by byte. The ends of a range may be any bytes, whether or not a child has
// such a name.

#ifndef DT_CLIENT_RANGE_H
#define DT_CLIENT_RANGE_H

#include "dt_client.h"
#include "dt_client_watch.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct {
    dt_bytes_t from;    // the first name that may be in it; no bytes: from the start
    dt_bytes_t to;      // the first one behind it: it and what follows are not in it
    bool to_end;        // to the end; `to` is not looked at
    bool reverse;       // list: the last child first
    uint64_t index;     // list: the children as they were once this entry was applied; 0: now
    uint32_t items_max; // list: of the page; 0: the node's limit (10 000)
    uint32_t bytes_max; // list: the same; 0: 1 MiB
} dt_range_t;

// A page of the children of the directory at `path` that are in the range; a directory among them
// shows as one. Read it with dt_result_list and dt_list_item_next: `count` is how many there are in
// the range in all, and `next`, if it has bytes, what to put into range.from for the next page, into
// range.to with `reverse`. To have all pages of one moment, put the first result's index into
// range.index; DT_COMPACTED: the node does not remember that index any more.
//
// Flags: DT_KEYS_ONLY, DT_META, DT_COUNT_ONLY (an empty page, with `count`), DT_ABSENT_OK (a
// directory that is not there is empty, instead of DT_NOT_FOUND).
DT_PUBLIC int dt_client_range_list_async (dt_client_t *self, dt_bytes_t path,
                                          const dt_range_t *range, const dt_call_options_t *options,
                                          dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_range_list (dt_client_t *self, dt_bytes_t path, const dt_range_t *range,
                                    const dt_call_options_t *options, dt_result_t **result_p);

// The same page by page: a cursor as of dt_list_open, to be read with dt_list_next (dt_client.h).
DT_PUBLIC dt_list_t *dt_list_range_open (dt_client_t *self, dt_bytes_t path,
                                         const dt_range_t *range, const dt_call_options_t *options);

// Remove the values among them, all or none; directories stay. dt_result_list gives how many they
// were as `count`, and with DT_PREVIOUS the nodes as they were. None is no failure.
// DT_BATCH_TOO_LARGE: there are more than a million, and nothing happened. DT_ABSENT_OK as
// above.
DT_PUBLIC int dt_client_range_remove_async (dt_client_t *self, dt_bytes_t path,
                                            const dt_range_t *range,
                                            const dt_call_options_t *options,
                                            dt_callback_t *callback, void *user);
DT_PUBLIC int dt_client_range_remove (dt_client_t *self, dt_bytes_t path, const dt_range_t *range,
                                      const dt_call_options_t *options, dt_result_t **result_p);

// The same in a transaction (dt_client.h), where range.index is 0.
DT_PUBLIC void dt_txn_range_list (dt_txn_t *self, dt_bytes_t path, const dt_range_t *range,
                                  uint32_t flags);
DT_PUBLIC void dt_txn_range_remove (dt_txn_t *self, dt_bytes_t path, const dt_range_t *range,
                                    uint32_t flags);

// As dt_watch_new (dt_client_watch.h), of the children of options->path in the range only, with what
// is below them; with DT_WATCH_CHILDREN without. The node at the path itself is not watched. Of the
// range only `from`, `to` and `to_end` count.
DT_PUBLIC int dt_watch_range_new (dt_watch_t **watch_p, dt_client_t *client,
                                  const dt_watch_options_t *options, const dt_range_t *range);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_RANGE_H
