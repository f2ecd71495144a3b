// config_jq - expressions in jq's language, run by libjq on documents (docs/reference/FORMATS.md).
//
// Unlike jq itself, it refuses to print a missing value, or a number whose digits may have changed.
// An expression can run for ever, exhaust the memory or crash, also while it is compiled. Use these
// functions in a process that can be killed.

#ifndef CONFIG_JQ_H
#define CONFIG_JQ_H

#include "dtkv/service/config/config_value.h"

#define CONFIG_JQ_DOUBT                                                                            \
    "is a value such as off, no or 0, which may or may not mean false; store it with put --type "  \
    "boolean, or compare it with == true or != null"

typedef struct config_jq config_jq_t;
typedef struct config_jq_root config_jq_root_t;

// Compile an expression. NULL: `error` has the cause without a place, and the line within the text.
config_jq_t *config_jq_new (const char *text, config_error_t *error);
void config_jq_destroy (config_jq_t *self);

// Convert a document, which must outlive the result, once for all expressions. It is their $root.
config_jq_root_t *config_jq_root_new (const config_value_t *document);
void config_jq_root_destroy (config_jq_root_t *self);

// Return a list of all results, which the caller owns. `input` is `.`, `first` is $_first, and the
// name of `item` is $name; each may be NULL. NULL: `error` has the cause without a place.
config_value_t *config_jq_run (config_jq_t *self, config_jq_root_t *root,
                               const config_value_t *input, const config_value_t *first,
                               const config_value_t *item, config_error_t *error);

#endif // CONFIG_JQ_H
