// fiber_frame - switches between stacks, for the dispatcher and for other event loops.

#ifndef FIBER_FRAME_H
#define FIBER_FRAME_H

#include "actors/fiber/fiber_sanitizer.h"
#include "actors/fiber/fiber_switch.h"

// A stack that can be switched to: a fiber's or the thread's.
typedef struct {
    fiber_context_t context;
    fiber_sanitizer_t sanitizer;
} fiber_frame_t;

// Leave one stack for another.
void fiber_frame_switch (fiber_frame_t *from, fiber_frame_t *to, int ending);

#endif // FIBER_FRAME_H
