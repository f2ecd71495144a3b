// Checking against JSON Schemas. Schemas and documents are given as YAML.

#include "dtkv/service/config/config_schema.h"
#include "tests/config/documents.h"
#include "tests/run_suite.h"

static int s_check (const char *schema_text, const char *document_text, config_error_t *error)
{
    config_value_t *schema = document_of (schema_text);
    config_value_t *document = document_of (document_text);
    int rc = config_schema_check (schema, "s", document, error);
    config_value_destroy (&document);
    config_value_destroy (&schema);
    return rc;
}

static const struct {
    const char *schema;
    const char *valid;
    const char *invalid;
    const char *error;
} RULES[] = {
    {"properties: {a: {type: integer}}", "a: 1.0", "a: \"1\"", "a: must have the type integer"},
    {"required: [a]", "a: 1", "{}", "lacks the required key a"},
    {"enum: [x, {a: 1, b: 2}]", "{b: 2.0, a: 1}", "y", "must be one of x, ..."},
    {"const: 10", "1e1", "\"10\"", "must be 10"},
    {"maximum: 9007199254740992", "9007199254740992", "9007199254740993", "at most"},
    {"exclusiveMinimum: -0.05", "-0.049", "-5e-2", "greater than"},
    {"{minimum: 1, exclusiveMinimum: true}", "2", "1", "greater than 1"},
    {"minimum: 0", "0", ".nan", "finite"},
    {"multipleOf: 0.1", "0.3", "0.35", "multiple"},
    {"maxLength: 1", "\"\\xe9\"", "ab", "at most 1"},
    {"minItems: 1", "[1]", "[]", "at least 1"},
    {"pattern: ^\\d+$", "\"1\"", "\"1\\n\"", "pattern"},
    {"format: ipv6", "\"::ffff:1.2.3.4\"", "\"1::2::3\"", "ipv6"},
    {"format: date", "2024-02-29", "2023-02-29", "date"},
    {"uniqueItems: true", "[1, \"1\"]", "[1, 1.0]", "1: repeats"},
    {"{prefixItems: [true], items: false}", "[1]", "[1, 2]", "1: is not allowed"},
    {"{items: [true], additionalItems: false}", "[1]", "[1, 2]", "1: is not allowed"},
    {"{contains: {const: 1}, maxContains: 1}", "[1, 2]", "[1, 1]", "too many"},
    {"{patternProperties: {^a: true}, additionalProperties: false}", "ab: 1", "b: 1",
     "b: is not allowed (s:1)"},
    {"propertyNames: {maxLength: 1}", "a: 1", "ab: 1", "ab: has a name"},
    {"dependentRequired: {a: [b]}", "b: 1", "a: 1", "required key b"},
    {"oneOf: [{minimum: 1}, {minimum: 2}]", "1", "2", "more than one"},
    {"anyOf: [{const: 1}, {const: 2}]", "2", "3", "none"},
    {"allOf: [true, {not: {const: 1}}]", "2", "1", "forbidden"},
    {"{if: {const: 1}, else: false, x-note: a}", "1", "2", "not allowed"},
    {"{$defs: {a/b: {type: array, items: {$ref: \"#\"}}}, $ref: \"#/$defs/a~1b\"}", "[[]]", "[[1]]",
     "0.0: must"},
};

START_TEST (each_keyword_accepts_and_refuses)
{
    config_error_t error;
    ck_assert_int_eq (s_check (RULES[_i].schema, RULES[_i].valid, &error), 0);
    ck_assert_int_eq (s_check (RULES[_i].schema, RULES[_i].invalid, &error), DT_ERR_INVALID);
    ck_assert_msg (strstr (error.text, RULES[_i].error) != NULL, "%s", error.text);
}
END_TEST

static const struct {
    const char *schema;
    const char *error;
} UNUSABLE[] = {
    {"properties:\n  a: {requird: [b]}", "s:2: properties.a.requird: unknown"},
    {"unevaluatedProperties: false", "unsupported keyword"},
    {"$ref: other.json", "cannot resolve"},
    {"{$ref: \"#/x-a\", x-a: {typ: 1}}", "x-a.typ: unknown"},
    {"not: {$ref: \"#\"}", "too many steps"},
    {"items: {$id: a.json}", "top level"},
    {"format: colour", "not supported"},
    {"pattern: (", "invalid pattern"},
    {"type: text", "expected string"},
    {"multipleOf: 0", "above 0"},
    {"[]", "expected a schema"},
};

START_TEST (no_part_of_a_schema_is_ignored)
{
    config_error_t error;
    ck_assert_int_eq (s_check (UNUSABLE[_i].schema, "{}", &error), DT_ERR_UNSUPPORTED);
    ck_assert_msg (strstr (error.text, UNUSABLE[_i].error) != NULL, "%s", error.text);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("config_schema");
    TCase *tests = tcase_create ("schema");
    tcase_add_loop_test (tests, each_keyword_accepts_and_refuses, 0, COUNT_OF (RULES));
    tcase_add_loop_test (tests, no_part_of_a_schema_is_ignored, 0, COUNT_OF (UNUSABLE));
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
