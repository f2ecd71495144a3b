// etcd_grpc - what gRPC puts around messages and into headers [gRPC PROTOCOL-HTTP2.md]. Pure.
//
//     message:  compressed (1 byte, 0 here) | length (4, big-endian) | protobuf

#ifndef ETCD_GRPC_H
#define ETCD_GRPC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/dt_buffer.h"

enum { ETCD_GRPC_PREFIX_BYTES = 5 };

// Write the prefix of a message of `bytes`.
void etcd_grpc_write_prefix (uint8_t prefix[ETCD_GRPC_PREFIX_BYTES], uint32_t bytes);

// Length of the message behind a prefix.
uint32_t etcd_grpc_read_prefix (const uint8_t prefix[ETCD_GRPC_PREFIX_BYTES], bool *compressed);

// A grpc-timeout like "5S" or "4989136u" in milliseconds, rounded up. -1: it is none.
int64_t etcd_grpc_timeout_ms (const char *text, size_t bytes);

// Append a text as grpc-message has it: what is not printable ASCII, and '%', as %XX.
void etcd_grpc_write_text (dt_buffer_t *out, const char *text);

// True for application/grpc, also with +proto or parameters.
bool etcd_grpc_is_type (const char *type, size_t bytes);

#endif // ETCD_GRPC_H
