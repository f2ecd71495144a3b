// config_jq_source - the jq program that runs an expression by the rules of templates.
//
// libjq cannot register functions. The program passes a request [FUNCTION, VALUE] to `debug`, and
// gets the answer of config_jq.c from `input`. Its own input is [$root, $name, $_first, .].

#ifndef CONFIG_JQ_SOURCE_H
#define CONFIG_JQ_SOURCE_H

#include "base/dt_buffer.h"

// Append the program and a zero. The expression keeps its line numbers, and may be invalid.
void config_jq_source (const char *expression, dt_buffer_t *out);

#endif // CONFIG_JQ_SOURCE_H
