#include "dtkv/server/dtd/dtd_reach.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

void dtd_reach (const char *listens, char endpoint[DTD_REACH_BYTES])
{
    bool anywhere =
        strstr (listens, "//0.0.0.0:") || strstr (listens, "//*:") || strstr (listens, "//[::]:");
    if (anywhere) {
        snprintf (endpoint, DTD_REACH_BYTES, "tcp://127.0.0.1%s", strrchr (listens, ':'));
    } else {
        snprintf (endpoint, DTD_REACH_BYTES, "%s", listens);
    }
}
