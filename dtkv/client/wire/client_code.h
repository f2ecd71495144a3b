// client_code - which failures pass by themselves.

#ifndef CLIENT_CODE_H
#define CLIENT_CODE_H

#include <stdbool.h>

// Whether the code says that a node or session has failed, or is short of resources for now.
bool client_code_is_transient (int code);

#endif // CLIENT_CODE_H
