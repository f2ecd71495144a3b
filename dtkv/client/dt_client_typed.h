// dt_client_typed - set the type of a key, mark a secret, and list without the `%types` keys.
//
// A directory keeps types and marks in its `%types` keys. The two writes need the permissions `read`
// and `write` on those. They start again if another client changes them first, and return DT_BUSY if
// that lasts for the whole timeout. DT_MALFORMED: a `%types` key is malformed or too large.

#ifndef DT_CLIENT_TYPED_H
#define DT_CLIENT_TYPED_H

#include "dt_client_mirror.h"

#ifdef __cplusplus
extern "C" {
#endif

// Like dt_client_put, but the same write gives the key a type and, with `is_secret`, marks it as
// secret. DT_VALUE_ABSENT keeps the type, and a mark is never removed. The result is that of a
// transaction whose first operation is the put.
// DT_INVALID: the value does not fit the type, the path cannot have one, or DT_SEQUENTIAL is set.
DT_PUBLIC int dt_client_put_typed (dt_client_t *self, dt_bytes_t path, dt_bytes_t value,
                                   dt_value_type_t type, bool is_secret,
                                   const dt_call_options_t *options, dt_result_t **result_p);

// Mark an existing key, or a directory with all below it, so that logs, diffs and the console mask
// the values. DT_INVALID: the path cannot have a mark, as with a topic or a lock.
DT_PUBLIC int dt_client_mark_secret (dt_client_t *self, dt_bytes_t path,
                                     const dt_call_options_t *options, dt_result_t **result_p);

// Make a cursor leave out the `%types` keys.
DT_PUBLIC void dt_list_skip_types (dt_list_t *self);

// Read a cursor to its end, and count the items that it gives. Open it with DT_KEYS_ONLY.
DT_PUBLIC int dt_list_count (dt_list_t *self, uint64_t *count);

#ifdef __cplusplus
}
#endif

#endif // DT_CLIENT_TYPED_H
