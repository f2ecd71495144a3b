// config_schema_private - what the two passes of a schema check share.
//
// config_schema.c first examines the whole schema, so that a fault is found even in a part that
// the document does not reach. config_schema_rules.c then applies it, and relies on its shape.

#ifndef CONFIG_SCHEMA_PRIVATE_H
#define CONFIG_SCHEMA_PRIVATE_H

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "dtkv/service/config/config_private.h"

// What the value of a keyword must be.
typedef enum {
    CONFIG_SHAPE_ANY,
    CONFIG_SHAPE_BOOLEAN,
    CONFIG_SHAPE_NUMBER,
    CONFIG_SHAPE_BOUND,
    CONFIG_SHAPE_DIVISOR,
    CONFIG_SHAPE_COUNT,
    CONFIG_SHAPE_LIST,
    CONFIG_SHAPE_NAMES,
    CONFIG_SHAPE_TYPES,
    CONFIG_SHAPE_PATTERN,
    CONFIG_SHAPE_FORMAT,
    CONFIG_SHAPE_REFERENCE,
    CONFIG_SHAPE_ID,
    CONFIG_SHAPE_SCHEMA,
    CONFIG_SHAPE_SCHEMAS,
    CONFIG_SHAPE_ITEMS,
    CONFIG_SHAPE_SCHEMA_MAP,
    CONFIG_SHAPE_PATTERN_MAP,
    CONFIG_SHAPE_DEPENDENCIES,
} config_shape_t;

// The state of one check. The tables are by the address of a part of the schema.
typedef struct {
    const config_value_t *root;
    const char *file;
    config_value_t *schemas;  // the set of schemas that were examined
    config_value_t *keywords; // the config_keyword_t of each keyword
    config_value_t *targets;  // the schema to which each $ref leads
    config_value_t *patterns; // the pcre2_code of each pattern and format; owned
    config_value_t *choices;  // for each enum and const, the set of its canonical texts
    pcre2_match_data *match;
    pcre2_match_context *limits;
    dt_buffer_t scratch;
    size_t depth;                   // schemas being applied
    size_t steps_left;              // schemas that may still be applied
    const config_value_t *rule;     // the latest mismatch: the part of the schema,
    const config_value_t *mismatch; // the value,
    const char *cause;              // and the words that the rule's text completes
    config_error_t *error;
} config_checker_t;

// Apply a keyword, whose name and value are `rule`. Returns as config_schema_check.
typedef int config_rule_fn (config_checker_t *self, const config_value_t *rule,
                            const config_value_t *value);

typedef struct {
    const char *names; // separated by spaces
    config_shape_t shape;
    unsigned types;        // the values to which it applies, as 1 << type
    config_rule_fn *apply; // NULL for an annotation, or if another keyword reads this one
} config_keyword_t;

#define CONFIG_ADDRESS(pointer) ((config_span_t) {(const char *) &(pointer), sizeof (void *)})

#define CONFIG_BAD_SCHEMA(self, part, ...)                                                         \
    (config_error_set ((self)->error, (self)->file, (part)->line, part, __VA_ARGS__),              \
     DT_ERR_UNSUPPORTED)

// NULL if the keyword is not supported.
const config_keyword_t *config_keyword_named (config_span_t name);

// Apply a whole schema. A mismatch is noted in the checker, not yet in its error.
config_rule_fn config_schema_apply;

#endif // CONFIG_SCHEMA_PRIVATE_H
