// dt_client_mirror - a local, typed copy of a subtree that follows the cluster write by write.
//
//     dt_mirror_new (&mirror, client, &(dt_mirror_options_t){.path = dt_text ("shop")});
//     dt_mirror_wait (mirror, 0, 5000);
//     dt_view_t *view = dt_mirror_view (mirror);
//     const char *host = dt_value_text (dt_view_get (view, dt_text ("db.host")));
//     dt_view_release (&view);
//
// A view is the subtree as it was after one write. It never changes, any thread may read it, and
// reading sends no request. Temporary keys are included. Locks, topics, paths that begin with `@`
// and the `%types` keys are not.
//
// A single key has its type only if the principal may also watch the key's directory.
//
// A mirror includes the subtrees that are mounted below its path. A view has all of a transaction or
// none, but other writes to different groups may reach it in any order.
// Its indexes belong to the group of its path.

#ifndef DT_CLIENT_MIRROR_H
#define DT_CLIENT_MIRROR_H

#include "dt_client.h"

#ifdef __cplusplus
extern "C" {
#endif

typedef struct dt_mirror dt_mirror_t;
typedef struct dt_view dt_view_t;
typedef struct dt_value dt_value_t;

// Any state can follow any other, except that ENDED is final. In every state, the mirror keeps its
// last valid view.
typedef enum {
    DT_MIRROR_AWAY,    // No node that has a leader serves it, as at the start. It keeps trying.
    DT_MIRROR_LOADING, // The whole subtree is arriving: at the start, or after missed changes.
    DT_MIRROR_LIVE,    // The view follows the writes.
    DT_MIRROR_INVALID, // The subtree has a malformed `%types` or two keys with the same name
                       // (DT_MALFORMED), or a mount point in place of its subtree
                       // (DT_MOVED). A later write can repair it.
    DT_MIRROR_ENDED,   // DT_DENIED, DT_CLOSED, a wrong path, DT_TOO_BIG (see bytes_max), or
                       // DT_CLIENT_REQ_ERROR: the endpoints now belong to another cluster.
} dt_mirror_state_t;

typedef struct {
    dt_mirror_state_t state;
    int code;          // The cause of AWAY, INVALID or ENDED; otherwise 0.
    uint64_t index;    // The view is known to be right up to this index. 0: there is no view.
    char message[512]; // The cause in words, safe for a terminal; empty if `code` is 0.
} dt_mirror_status_t;

// Runs on the client's I/O thread, under the rules of dt_client.h, for each new view and whenever
// the state or its cause changes. `view` is NULL if there is no new one. It is borrowed:
// dt_mirror_view returns the same view to keep. The callback may destroy the mirror.
typedef void (dt_mirror_callback_t) (void *user, dt_mirror_t *mirror, const dt_view_t *view,
                                     const dt_mirror_status_t *status);

typedef struct {
    dt_bytes_t path;                // It need not exist yet. Empty: the root.
    uint32_t group;                 // 0: the client's.
    uint32_t stale_ms;              // Leave a node that has had no leader for this long. 0: 3000.
    uint64_t bytes_max;             // The most memory for one view. 0: 1 GiB.
    dt_mirror_callback_t *callback; // May be NULL.
    void *user;                     // For the callback.
} dt_mirror_options_t;

// Start a mirror without waiting. It needs the permission `watch`. DT_INVALID: an option is wrong.
DT_PUBLIC int dt_mirror_new (dt_mirror_t **mirror_p, dt_client_t *client,
                             const dt_mirror_options_t *options);

// Stop and free it, before or after dt_client_close. No other thread may be in a call on it. The
// callback does not run after this returns. Views stay valid. Accepts a NULL mirror.
DT_PUBLIC void dt_mirror_destroy (dt_mirror_t **self_p);

// Wait until the mirror is live and includes the write at `index` (0: any). A mirror over several
// groups waits for all writes that were complete before the call, unless the index is 0.
// DT_TIMEOUT; DT_INVALID: called in a callback; otherwise the code of INVALID or ENDED.
DT_PUBLIC int dt_mirror_wait (dt_mirror_t *self, uint64_t index, uint32_t wait_ms);

DT_PUBLIC void dt_mirror_status (dt_mirror_t *self, dt_mirror_status_t *status);

// The latest view, which the caller releases. NULL before the first one, and in a forked child.
DT_PUBLIC dt_view_t *dt_mirror_view (dt_mirror_t *self);

// Release a view, and with it all values and texts that came from it. Accepts a NULL view.
DT_PUBLIC void dt_view_release (dt_view_t **self_p);

// The index at which the subtree was in this state.
DT_PUBLIC uint64_t dt_view_index (const dt_view_t *self);

// The value at a path in the stored form, relative to the mirror's. The empty path gives the whole
// subtree. NULL if there is no such value, or if the view is NULL.
DT_PUBLIC const dt_value_t *dt_view_get (const dt_view_t *self, dt_bytes_t path);

typedef enum {
    DT_VALUE_ABSENT, // The type of NULL, which all calls below accept.
    DT_VALUE_TEXT,
    DT_VALUE_BYTES, // Not UTF-8.
    DT_VALUE_NUMBER,
    DT_VALUE_BOOLEAN,
    DT_VALUE_NULL,
    DT_VALUE_DATETIME,
    DT_VALUE_MAP,
    DT_VALUE_LIST,
} dt_value_type_t;

DT_PUBLIC dt_value_type_t dt_value_type (const dt_value_t *self);

// The items of a map or list; NULL past the end. A map has the names of its stored order first
// (dtctl apply --keep-order), and then the others sorted by their stored names.
DT_PUBLIC size_t dt_value_count (const dt_value_t *self);
DT_PUBLIC const dt_value_t *dt_value_at (const dt_value_t *self, size_t position);

// The item with a name that is not escaped, such as `nginx.conf`, or NULL.
DT_PUBLIC const dt_value_t *dt_value_member (const dt_value_t *self, dt_bytes_t name);

// The name of an item, not escaped. A zero byte follows it.
DT_PUBLIC dt_bytes_t dt_value_name (const dt_value_t *self);

// A key's value as it is stored, whatever its type. Empty for a map, a list or NULL.
DT_PUBLIC dt_bytes_t dt_value_bytes (const dt_value_t *self);

// The same as a C string. NULL for a map, a list, NULL, or a value that contains a zero.
DT_PUBLIC const char *dt_value_text (const dt_value_t *self);

// Convert a key's value, also a text such as `dtctl put` writes. If it has another form or does
// not fit, these return false and leave the result alone, so that it can hold a default.
DT_PUBLIC bool dt_value_integer (const dt_value_t *self, int64_t *result);
DT_PUBLIC bool dt_value_double (const dt_value_t *self, double *result);
DT_PUBLIC bool dt_value_boolean (const dt_value_t *self, bool *result);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_MIRROR_H
