// dtd_environment - which variables that begin with DTD_ are not for dtd. Pure.

#ifndef DTD_ENVIRONMENT_H
#define DTD_ENVIRONMENT_H

#include <stdbool.h>

// Whether Kubernetes, or Docker for linked containers, sets such a variable ("NAME=VALUE") to tell
// where a service is: beside one that is called dtd, each container has
// DTD_PORT=tcp://10.0.0.5:9332 and more of them.
bool dtd_environment_is_foreign (const char *variable);

#endif // DTD_ENVIRONMENT_H
