#include "dtkv/service/cluster/admin_states.h"

bool admin_states_differ (const admin_state_t *states, size_t count, size_t node)
{
    size_t agree = 0;
    size_t differ = 0;
    for (size_t i = 0; i < count; i++) {
        if (states[i].index == states[node].index) {
            agree += states[i].digest == states[node].digest;
            differ += states[i].digest != states[node].digest;
        }
    }
    return states[node].index > 0 && differ >= agree;
}
