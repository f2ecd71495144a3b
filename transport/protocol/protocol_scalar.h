// protocol_scalar - what the bytes of a key mean under its type (docs/design/store.md). Pure.
//
// Every reader in C uses this rule. tests/clients/test_values.py holds the other languages to it.

#ifndef PROTOCOL_SCALAR_H
#define PROTOCOL_SCALAR_H

#include "transport/protocol/protocol_types.h"

typedef struct {
    const char *data; // Static, or the start of the value. NULL if the value is read as text.
    size_t bytes;
} protocol_scalar_t;

// The plain form of a number, boolean, null or date, without the line ends that may follow it. `False`
// and `off` become `false`. A number keeps its spelling, which may be `.5` or `5.`, or have blanks around it.
protocol_scalar_t protocol_scalar_read (protocol_type_t type, const void *value, size_t bytes);

#endif // PROTOCOL_SCALAR_H
