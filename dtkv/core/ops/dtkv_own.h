// dtkv_own - what every principal may read of the rules: his own.
//
// These are his values below `@access.who` and `@access.limits`, and those of his roles. A refusal
// tells him to look there. `@access.self`, which is no node of the tree, reads as his name: a client
// knows its key only.

#ifndef DTKV_OWN_H
#define DTKV_OWN_H

#include <stdbool.h>
#include <stdint.h>

#include "dtkv/core/ops/dtkv_permit.h"

#define DTKV_OWN_PATH DTKV_ACCESS_PATH ".self"

// A get of this path is denied unless the principal may read or change something, anywhere. A get of
// `@access.may.PATH` is denied unless it may change something at PATH. Neither path exists.
#define DTKV_OWN_MAY_PATH DTKV_ACCESS_PATH ".may"

// Is this his rule, there or not?
bool dtkv_own_rule (const dtkv_permit_t *permit, const dtkv_path_t *path);

// Answer a get of `@access.self` or `@access.writer.NUMBER`. False, and nothing is appended: the
// request is another one.
bool dtkv_own_name (const dtkv_permit_t *permit, uint16_t operation, const dtkv_request_t *request,
                    dt_buffer_t *reply);

// Judge a get at or below DTKV_OWN_MAY_PATH, as dtkv_permit does. False: the request is another one.
bool dtkv_own_may (const dtkv_permit_t *permit, uint16_t operation, const dtkv_request_t *request,
                   int *code);

#endif // DTKV_OWN_H
