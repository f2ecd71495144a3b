// dtkv_level - what a request asks of the nodes that apply it, as a level (base/dt_level.h).

#ifndef DTKV_LEVEL_H
#define DTKV_LEVEL_H

#include <stddef.h>
#include <stdint.h>

// What a write may do instead of what was asked for, if its group's level is too low.
enum {
    DTKV_FALLBACK_RENEWED = 1, // put_temp has ignored KEEP_TTL.
    DTKV_FALLBACK_DELAY = 2,   // timer_set has turned a time of day into a delay.
};

// The level a node must know to carry out a write as this version does. The body passed
// dtkv_operation_validate; of another one the level may be any.
uint32_t dtkv_operation_level (uint16_t operation, const uint8_t *body, size_t bytes);

// The same with who asks for it, as his connection proved (DTKV_ACCESS_NOBODY, DTKV_ACCESS_LOCAL or
// a key's number): only the local administrator can put rules in force, by writing at `@access`.
uint32_t dtkv_request_level (uint64_t who, uint16_t operation, const uint8_t *body, size_t bytes);

#endif // DTKV_LEVEL_H
