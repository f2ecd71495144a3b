// service_retry - repeats something until a deadline.
//
//     service_retry_t retry = service_retry (timeout_ms, PAUSE_MS, caller->is_interrupted);
//     do {
//         dt_result_free (&result);
//         code = dt_client_... (..., &result);
//     } while (service_retry_again (&retry, &code, result));

#ifndef SERVICE_RETRY_H
#define SERVICE_RETRY_H

#include "dtkv/client/dt_client.h"

typedef struct {
    uint64_t deadline_ms; // By service_now_ms.
    uint32_t pause_ms;
    bool (*is_interrupted) (void); // May be NULL.
    bool is_in_doubt;              // One of the attempts may have been carried out.
} service_retry_t;

// Milliseconds that only go forward.
uint64_t service_now_ms (void);

// Milliseconds since 1970, by this machine's clock.
uint64_t service_wall_ms (void);

// Begin. A timeout of UINT64_MAX never ends.
service_retry_t service_retry (uint64_t timeout_ms, uint32_t pause_ms,
                               bool (*is_interrupted) (void));

// Whether the deadline has passed, or the user has interrupted.
bool service_retry_is_over (const service_retry_t *self);

// Pause before the next attempt. Returns false at once if there is to be none.
bool service_retry_wait (const service_retry_t *self);

// Whether a request that has failed with this code may succeed later without a change by the user.
bool service_may_pass (int code);

// Judge an attempt of a request that is safe to repeat. Returns true, after a pause, if it is to be
// repeated. If time runs out after an attempt that may have been carried out, *code becomes
// DT_OUTCOME_UNKNOWN. `result` may be NULL.
bool service_retry_again (service_retry_t *self, int *code, const dt_result_t *result);

#endif // SERVICE_RETRY_H
