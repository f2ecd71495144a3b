// dtkv_level - what a request asks of the nodes that apply it, as a level (base/dt_level.h).

#ifndef DTKV_LEVEL_H
#define DTKV_LEVEL_H

#include <stddef.h>
#include <stdint.h>

// The level of a write's operation, or the highest in a transaction. The body has passed
// dtkv_operation_validate. Arguments that need no more than DT_LEVEL_MIN are not looked at.
uint32_t dtkv_operation_level (uint16_t operation, const uint8_t *body, size_t bytes);

#endif // DTKV_LEVEL_H
