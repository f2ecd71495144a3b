// dtkv_refusal - why a request is not even proposed.

#ifndef DTKV_REFUSAL_H
#define DTKV_REFUSAL_H

#include <stdint.h>

// What is wrong with a request that dtkv_operation_validate or dtkv_watch_validate refused with a
// code, the limit and the remedy. Static.
const char *dtkv_refusal_text (uint32_t operation, int code);

#endif // DTKV_REFUSAL_H
