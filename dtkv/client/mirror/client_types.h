// client_types - reads a `%types` key, and checks values against types (docs/FORMATS.md). Pure.
//
// The client library builds without a JSON library, so this file reads the one shape that it needs.

#ifndef CLIENT_TYPES_H
#define CLIENT_TYPES_H

#include "dtkv/client/dt_client_mirror.h"

// True for `%types`, `%types2` and so on.
bool client_types_is_segment (dt_bytes_t segment);

// Gets each listed segment, and DT_VALUE_LIST without a segment if the directory is a list.
typedef void (client_types_fn) (void *user, dt_value_type_t type, dt_bytes_t segment);

// False: the text is malformed. `each` may have been called by then.
bool client_types_read (dt_bytes_t json, client_types_fn *each, void *user);

// Whether a text is a number, a boolean, null or a datetime.
bool client_types_accepts (dt_value_type_t type, dt_bytes_t text);

#endif // CLIENT_TYPES_H
