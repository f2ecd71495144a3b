#include "dtkv/client/request/client_refuse.h"

#include "dtkv/client/dt_client.h"

static _Thread_local const char *s_why = "";

void client_note_why (const char *why)
{
    s_why = why;
}

const char *dt_client_why (void)
{
    return s_why;
}
