#include "dtkv/console/api/console_status.h"

#include "transport/protocol/protocol_code.h"

int console_status (int code, dt_outcome_t outcome)
{
    const int status = protocol_code (code)->status;
    return outcome == DT_OUTCOME_UNCERTAIN ? 504 : status >= 400 ? status : 500;
}
