#include "dtkv/server/dtd/dtd_environment.h"

#include <regex.h>
#include <stddef.h>

#include "base/dt_assert.h"

// No setting has a name with SERVICE_HOST, SERVICE_PORT or PORT in it. DTD_PORT=9332 was written by
// somebody who thinks that one has.
static const char s_foreign[] =
    "^DTD_([A-Z0-9_]+_)?(SERVICE_HOST=|SERVICE_PORT(_[A-Z0-9_]+)?=|PORT=[a-z]+://|"
    "PORT_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?=)";

bool dtd_environment_is_foreign (const char *variable)
{
    regex_t pattern;
    int rc = regcomp (&pattern, s_foreign, REG_EXTENDED | REG_NOSUB);
    dt_assert (rc == 0);
    bool foreign = regexec (&pattern, variable, 0, NULL, 0) == 0;
    regfree (&pattern);
    return foreign;
}
