// The keywords of JSON Schema, from draft 4 to 2020-12.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/service/config/config_decimal.h"
#include "dtkv/service/config/config_schema_private.h"

// Enough for a recursive schema on the deepest document.
#define NESTING_MAX (8 * (size_t) CONFIG_DEPTH_MAX)

// Note a mismatch unless the condition holds. A cause that ends in a space is followed by the rule.
static int s_require (config_checker_t *self, const config_value_t *rule,
                      const config_value_t *value, bool holds, const char *cause)
{
    if (holds) {
        return 0;
    }
    self->rule = rule;
    self->mismatch = value;
    self->cause = cause;
    return DT_ERR_INVALID;
}

static const config_value_t *s_sibling (const config_value_t *rule, const char *name)
{
    return config_value_get (rule->parent, name);
}

static bool s_is_true (const config_value_t *part)
{
    return part && part->type == CONFIG_BOOLEAN && part->text[0] == 't';
}

static bool s_has_type (const config_value_t *value, const char *type)
{
    static const char *const TYPES[] = {"string", "number", "boolean", "null",
                                        "string", "object", "array"};
    return strcmp (type, TYPES[value->type]) == 0 ||
           (strcmp (type, "integer") == 0 && config_decimal_is_valid (value) &&
            config_decimal_is_integer (value));
}

static int s_type (config_checker_t *self, const config_value_t *rule, const config_value_t *value)
{
    bool holds = s_has_type (value, rule->text);
    for (size_t i = 0; i < rule->count; i++) {
        holds |= s_has_type (value, rule->children[i]->text);
    }
    return s_require (self, rule, value, holds,
                      rule->count ? "must have one of the types " : "must have the type ");
}

// Append a text that only values have in common which JSON Schema calls equal.
static void s_canonical (const config_value_t *value, dt_buffer_t *out)
{
    if (config_decimal_is_valid (value)) {
        config_decimal_canonical (value, out);
    } else {
        dt_buffer_printf (
            out, "(%d %zu:", value->type == CONFIG_DATETIME ? CONFIG_TEXT : (int) value->type,
            value->bytes);
        dt_buffer_append (out, value->text, value->bytes);
    }
    if (value->count > 0) {
        const config_value_t **sorted = dt_memdup (value->children, value->count * sizeof *sorted);
        qsort (sorted, value->count, sizeof *sorted, config_compare_names);
        for (size_t i = 0; i < value->count; i++) {
            dt_buffer_printf (out, "%zu:", sorted[i]->name_bytes);
            dt_buffer_append (out, sorted[i]->name, sorted[i]->name_bytes);
            s_canonical (sorted[i], out);
        }
        free (sorted);
    }
    config_print (out, ")");
}

static config_span_t s_identity (config_checker_t *self, const config_value_t *value)
{
    dt_buffer_clear (&self->scratch);
    s_canonical (value, &self->scratch);
    return config_span (&self->scratch);
}

static int s_choice (config_checker_t *self, const config_value_t *rule,
                     const config_value_t *value)
{
    bool is_enum = strcmp (rule->name, "enum") == 0;
    config_value_t *set = config_value_find (self->choices, &rule, sizeof rule);
    if (!set) {
        set = config_value_put (self->choices, &rule, sizeof rule,
                                config_value_new (CONFIG_MAP, NULL, 0));
        for (size_t i = 0; i < (is_enum ? rule->count : 1); i++) {
            config_table_set (set, s_identity (self, is_enum ? rule->children[i] : rule), rule);
        }
    }
    const char *constant =
        config_value_is_container (rule) ? "must equal the constant" : "must be ";
    return s_require (self, rule, value, config_table_get (set, s_identity (self, value)) != NULL,
                      is_enum ? "must be one of " : constant);
}

static int s_unique (config_checker_t *self, const config_value_t *rule,
                     const config_value_t *value)
{
    config_value_t *set = config_value_new (CONFIG_MAP, NULL, 0);
    int rc = 0;
    for (size_t i = 0; rc == 0 && s_is_true (rule) && i < value->count; i++) {
        config_table_set (set, s_identity (self, value->children[i]), rule);
        rc = s_require (self, rule, value->children[i], set->count > i, "repeats an earlier item");
    }
    config_value_destroy (&set);
    return rc;
}

// In draft 4, exclusiveMinimum is a boolean that modifies minimum.
static int s_bound (config_checker_t *self, const config_value_t *rule, const config_value_t *value)
{
    static const char *const CAUSES[2][2] = {{"must be at most ", "must be less than "},
                                             {"must be at least ", "must be greater than "}};
    if (rule->type == CONFIG_BOOLEAN) {
        return 0;
    }
    if (!config_decimal_is_valid (value)) {
        return s_require (self, rule, value, false, "must be a finite number");
    }
    bool is_lower = config_is_one_of (config_name (rule), "minimum exclusiveMinimum");
    const config_value_t *exclusive =
        s_sibling (rule, is_lower ? "exclusiveMinimum" : "exclusiveMaximum");
    bool is_exclusive = exclusive == rule || s_is_true (exclusive);
    int order = config_decimal_compare (value, rule);
    return s_require (self, rule, value, order == 0 ? !is_exclusive : (order > 0) == is_lower,
                      CAUSES[is_lower][is_exclusive]);
}

static int s_multiple (config_checker_t *self, const config_value_t *rule,
                       const config_value_t *value)
{
    return s_require (self, rule, value,
                      config_decimal_is_valid (value) && config_decimal_is_multiple (value, rule),
                      "must be a multiple of ");
}

static int s_size (config_checker_t *self, const config_value_t *rule, const config_value_t *value)
{
    size_t size = value->count;
    for (size_t i = 0; i < value->bytes; i++) {
        size += (value->text[i] & 0xC0) != 0x80;
    }
    double limit = strtod (rule->text, NULL);
    if (strncmp (rule->name, "min", 3) == 0) {
        return s_require (self, rule, value, (double) size >= limit,
                          "must have a length of at least ");
    }
    return s_require (self, rule, value, (double) size <= limit, "must have a length of at most ");
}

// 1 if the text matches the pattern of `part`, 0 if not, or an error.
static int s_matches (config_checker_t *self, const config_value_t *part, config_span_t text)
{
    const pcre2_code *pattern = config_table_get (self->patterns, CONFIG_ADDRESS (part));
    int rc =
        pcre2_match (pattern, (PCRE2_SPTR) text.data, text.bytes, 0, 0, self->match, self->limits);
    // The codes down to this one mean no match, or text that is not UTF-8.
    return rc >= PCRE2_ERROR_UTF8_ERR21
               ? rc >= 0
               : CONFIG_BAD_SCHEMA (self, part, "the pattern needs too much time or memory");
}

static int s_pattern (config_checker_t *self, const config_value_t *rule,
                      const config_value_t *value)
{
    int rc = s_matches (self, rule, config_text (value));
    return rc < 0 ? rc : s_require (self, rule, value, rc == 1, "must match the pattern ");
}

static int s_format (config_checker_t *self, const config_value_t *rule,
                     const config_value_t *value)
{
    int rc = s_matches (self, rule, config_text (value));
    if (rc == 1 && config_is_one_of (config_text (rule), "date time date-time")) {
        dt_buffer_t *text = &self->scratch;
        dt_buffer_clear (text);
        dt_buffer_printf (text, "%s%s", strcmp (rule->text, "time") == 0 ? "2000-01-01T" : "",
                          value->text);
        rc = config_type_accepts (CONFIG_DATETIME, config_span (text).data, text->bytes);
    }
    return rc < 0 ? rc : s_require (self, rule, value, rc == 1, "must have the format ");
}

// Apply each schema in a map or list to the child with the same name or index.
static int s_properties (config_checker_t *self, const config_value_t *rule,
                         const config_value_t *value)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < value->count; i++) {
        const config_value_t *child = value->children[i];
        const config_value_t *schema = config_value_find (rule, child->name, child->name_bytes);
        rc = schema ? config_schema_apply (self, schema, child) : 0;
    }
    return rc;
}

static int s_items_from (config_checker_t *self, const config_value_t *rule,
                         const config_value_t *value, size_t first)
{
    int rc = 0;
    for (size_t i = first; rc == 0 && i < value->count; i++) {
        rc = config_schema_apply (self, rule, value->children[i]);
    }
    return rc;
}

static int s_items (config_checker_t *self, const config_value_t *rule, const config_value_t *value)
{
    const config_value_t *prefix = s_sibling (rule, "prefixItems");
    return rule->type == CONFIG_LIST ? s_properties (self, rule, value)
                                     : s_items_from (self, rule, value, prefix ? prefix->count : 0);
}

static int s_additional_items (config_checker_t *self, const config_value_t *rule,
                               const config_value_t *value)
{
    const config_value_t *items = s_sibling (rule, "items");
    return items && items->type == CONFIG_LIST ? s_items_from (self, rule, value, items->count) : 0;
}

static int s_contains (config_checker_t *self, const config_value_t *rule,
                       const config_value_t *value)
{
    double matches = 0;
    for (size_t i = 0; i < value->count; i++) {
        int rc = config_schema_apply (self, rule, value->children[i]);
        if (rc == DT_ERR_UNSUPPORTED) {
            return rc;
        }
        matches += rc == 0;
    }
    const config_value_t *least = s_sibling (rule, "minContains");
    const config_value_t *most = s_sibling (rule, "maxContains");
    int rc = s_require (self, rule, value, matches >= (least ? strtod (least->text, NULL) : 1),
                        "has too few items that match \"contains\"");
    return rc ? rc
              : s_require (self, rule, value, !most || matches <= strtod (most->text, NULL),
                           "has too many items that match \"contains\"");
}

static int s_required (config_checker_t *self, const config_value_t *rule,
                       const config_value_t *value)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < rule->count; i++) {
        const config_value_t *name = rule->children[i];
        rc = s_require (self, name, value,
                        config_value_find (value, name->text, name->bytes) != NULL,
                        "lacks the required key ");
    }
    return rc;
}

static int s_pattern_properties (config_checker_t *self, const config_value_t *rule,
                                 const config_value_t *value)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < value->count; i++) {
        for (size_t k = 0; rc == 0 && k < rule->count; k++) {
            rc = s_matches (self, rule->children[k], config_name (value->children[i]));
            rc = rc == 1 ? config_schema_apply (self, rule->children[k], value->children[i]) : rc;
        }
    }
    return rc;
}

static int s_additional_properties (config_checker_t *self, const config_value_t *rule,
                                    const config_value_t *value)
{
    const config_value_t *properties = s_sibling (rule, "properties");
    const config_value_t *patterns = s_sibling (rule, "patternProperties");
    int rc = 0;
    for (size_t i = 0; rc >= 0 && i < value->count; i++) {
        const config_value_t *child = value->children[i];
        rc = config_value_find (properties, child->name, child->name_bytes) != NULL;
        for (size_t k = 0; rc == 0 && patterns && k < patterns->count; k++) {
            rc = s_matches (self, patterns->children[k], config_name (child));
        }
        rc = rc ? rc : config_schema_apply (self, rule, child);
    }
    return rc < 0 ? rc : 0;
}

static int s_property_names (config_checker_t *self, const config_value_t *rule,
                             const config_value_t *value)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < value->count; i++) {
        const config_value_t *child = value->children[i];
        config_value_t *name = config_value_new (CONFIG_TEXT, child->name, child->name_bytes);
        rc = config_schema_apply (self, rule, name);
        config_value_destroy (&name);
        if (rc == DT_ERR_INVALID) {
            return s_require (self, rule, child, false,
                              "has a name that \"propertyNames\" does not allow");
        }
    }
    return rc;
}

static int s_dependencies (config_checker_t *self, const config_value_t *rule,
                           const config_value_t *value)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < rule->count; i++) {
        const config_value_t *part = rule->children[i];
        if (config_value_find (value, part->name, part->name_bytes)) {
            rc = part->type == CONFIG_LIST ? s_required (self, part, value)
                                           : config_schema_apply (self, part, value);
        }
    }
    return rc;
}

static int s_all (config_checker_t *self, const config_value_t *rule, const config_value_t *value)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < rule->count; i++) {
        rc = config_schema_apply (self, rule->children[i], value);
    }
    return rc;
}

static int s_alternatives (config_checker_t *self, const config_value_t *rule,
                           const config_value_t *value)
{
    size_t enough = strcmp (rule->name, "anyOf") == 0 ? 1 : 2;
    size_t matches = 0;
    for (size_t i = 0; matches < enough && i < rule->count; i++) {
        int rc = config_schema_apply (self, rule->children[i], value);
        if (rc == DT_ERR_UNSUPPORTED) {
            return rc;
        }
        matches += rc == 0;
    }
    return s_require (self, rule, value, matches == 1,
                      matches ? "matches more than one alternative of \"oneOf\""
                              : "matches none of the alternatives");
}

static int s_not (config_checker_t *self, const config_value_t *rule, const config_value_t *value)
{
    int rc = config_schema_apply (self, rule, value);
    return rc == DT_ERR_UNSUPPORTED
               ? rc
               : s_require (self, rule, value, rc != 0, "is forbidden by \"not\"");
}

static int s_if (config_checker_t *self, const config_value_t *rule, const config_value_t *value)
{
    int rc = config_schema_apply (self, rule, value);
    if (rc == DT_ERR_UNSUPPORTED) {
        return rc;
    }
    const config_value_t *branch = s_sibling (rule, rc == 0 ? "then" : "else");
    return branch ? config_schema_apply (self, branch, value) : 0;
}

static int s_reference (config_checker_t *self, const config_value_t *rule,
                        const config_value_t *value)
{
    return config_schema_apply (self, config_table_get (self->targets, CONFIG_ADDRESS (rule)),
                                value);
}

enum {
    NUMBERS = 1 << CONFIG_NUMBER,
    STRINGS = 1 << CONFIG_TEXT | 1 << CONFIG_DATETIME,
    LISTS = 1 << CONFIG_LIST,
    MAPS = 1 << CONFIG_MAP,
    ALL = 0xFF,
};

static const config_keyword_t KEYWORDS[] = {
    {"$schema $comment $anchor title description default examples deprecated readOnly writeOnly",
     CONFIG_SHAPE_ANY, 0, NULL},
    {"markdownDescription enumDescriptions deprecationMessage", CONFIG_SHAPE_ANY, 0, NULL},
    {"$id id", CONFIG_SHAPE_ID, 0, NULL},
    {"$defs definitions", CONFIG_SHAPE_SCHEMA_MAP, 0, NULL},
    {"$ref", CONFIG_SHAPE_REFERENCE, ALL, s_reference},
    {"type", CONFIG_SHAPE_TYPES, ALL, s_type},
    {"enum", CONFIG_SHAPE_LIST, ALL, s_choice},
    {"const", CONFIG_SHAPE_ANY, ALL, s_choice},
    {"allOf", CONFIG_SHAPE_SCHEMAS, ALL, s_all},
    {"anyOf oneOf", CONFIG_SHAPE_SCHEMAS, ALL, s_alternatives},
    {"not", CONFIG_SHAPE_SCHEMA, ALL, s_not},
    {"if", CONFIG_SHAPE_SCHEMA, ALL, s_if},
    {"then else", CONFIG_SHAPE_SCHEMA, 0, NULL},
    {"minimum maximum", CONFIG_SHAPE_NUMBER, NUMBERS, s_bound},
    {"exclusiveMinimum exclusiveMaximum", CONFIG_SHAPE_BOUND, NUMBERS, s_bound},
    {"multipleOf", CONFIG_SHAPE_DIVISOR, NUMBERS, s_multiple},
    {"minLength maxLength", CONFIG_SHAPE_COUNT, STRINGS, s_size},
    {"pattern", CONFIG_SHAPE_PATTERN, STRINGS, s_pattern},
    {"format", CONFIG_SHAPE_FORMAT, STRINGS, s_format},
    {"minItems maxItems", CONFIG_SHAPE_COUNT, LISTS, s_size},
    {"uniqueItems", CONFIG_SHAPE_BOOLEAN, LISTS, s_unique},
    {"items", CONFIG_SHAPE_ITEMS, LISTS, s_items},
    {"prefixItems", CONFIG_SHAPE_SCHEMAS, LISTS, s_properties},
    {"additionalItems", CONFIG_SHAPE_SCHEMA, LISTS, s_additional_items},
    {"contains", CONFIG_SHAPE_SCHEMA, LISTS, s_contains},
    {"minContains maxContains", CONFIG_SHAPE_COUNT, 0, NULL},
    {"minProperties maxProperties", CONFIG_SHAPE_COUNT, MAPS, s_size},
    {"required", CONFIG_SHAPE_NAMES, MAPS, s_required},
    {"properties", CONFIG_SHAPE_SCHEMA_MAP, MAPS, s_properties},
    {"patternProperties", CONFIG_SHAPE_PATTERN_MAP, MAPS, s_pattern_properties},
    {"additionalProperties", CONFIG_SHAPE_SCHEMA, MAPS, s_additional_properties},
    {"propertyNames", CONFIG_SHAPE_SCHEMA, MAPS, s_property_names},
    {"dependencies dependentRequired dependentSchemas", CONFIG_SHAPE_DEPENDENCIES, MAPS,
     s_dependencies},
};

const config_keyword_t *config_keyword_named (config_span_t name)
{
    static const config_keyword_t EXTENSION = {"", CONFIG_SHAPE_ANY, 0, NULL};
    for (size_t i = 0; i < sizeof KEYWORDS / sizeof *KEYWORDS; i++) {
        if (config_is_one_of (name, KEYWORDS[i].names)) {
            return &KEYWORDS[i];
        }
    }
    return strncmp (name.data, "x-", 2) == 0 ? &EXTENSION : NULL;
}

int config_schema_apply (config_checker_t *self, const config_value_t *rule,
                         const config_value_t *value)
{
    if (self->depth == NESTING_MAX || self->steps_left == 0) {
        return CONFIG_BAD_SCHEMA (self, rule,
                                  "the check takes too many steps; look for a cycle of references");
    }
    self->steps_left--;
    self->depth++;
    int rc = s_require (self, rule, value, rule->type == CONFIG_MAP || s_is_true (rule),
                        "is not allowed");
    for (size_t i = 0; rc == 0 && i < rule->count; i++) {
        const config_keyword_t *keyword =
            config_table_get (self->keywords, CONFIG_ADDRESS (rule->children[i]));
        if (keyword->types & 1U << value->type) {
            rc = keyword->apply (self, rule->children[i], value);
        }
    }
    self->depth--;
    return rc;
}
