// config_jq_value - how expressions read, order and compare the values of libjq.
//
// A value that jq would change is sealed: it becomes a string of the characters U+FDD0 to U+FDEF,
// which Unicode reserves for a program's internal use. The first is its type, two follow for each
// byte, and the last marks the end. So no part of it can pass for a value.

#ifndef CONFIG_JQ_VALUE_H
#define CONFIG_JQ_VALUE_H

#include <jv.h>

#include "dtkv/service/config/config_private.h"

#define CONFIG_JQ_EXACT_END 9007199254740992.0
#define CONFIG_JQ_INEXACT                                                                          \
    "a number has too many digits to compute with; it can only be passed on unchanged"

// Borrows the string.
config_span_t config_jq_span (jv string);

// Whether the text has any of the reserved characters.
bool config_jq_has_seal (config_span_t text);

jv config_jq_seal (config_type_t type, config_span_t text);

// NULL: the text is not a whole sealed value of this type.
config_value_t *config_jq_unseal (config_type_t type, config_span_t text);

// Borrows the value. From 1.7 on, jq would print a literal such as 1e3 in a form of its own.
jv config_jq_dump (jv value);

// NULL: the text cannot be read as this type. Leading zeros count for nothing, as in jq.
config_value_t *config_jq_read (config_type_t type, config_span_t given);

// Consume a value, and return one that jq orders correctly. `spells`: the texts 1.1 and 1.10 differ.
jv config_jq_rank (jv value, bool spells);

// Consumes [LIST, VALUE], and returns the indexes at which the list has the value.
jv config_jq_find (jv request);

#endif // CONFIG_JQ_VALUE_H
