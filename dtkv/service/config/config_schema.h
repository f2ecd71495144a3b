// config_schema - checking a document against a JSON Schema (docs/reference/FORMATS.md). Pure.

#ifndef CONFIG_SCHEMA_H
#define CONFIG_SCHEMA_H

#include "dtkv/service/config/config_value.h"

// Check a document against a schema that config_read has read from `schema_file`.
// DT_ERR_INVALID: the document does not match; `error` names the first key and the rule.
// DT_ERR_UNSUPPORTED: the schema is malformed, uses an unsupported keyword or a reference to
// another file, or takes too many steps.
int config_schema_check (const config_value_t *schema, const char *schema_file,
                         const config_value_t *document, config_error_t *error);

#endif // CONFIG_SCHEMA_H
