#include "dtkv/service/config/config_schema.h"

#include "base/dt_assert.h"
#include "base/dt_url.h"
#include "dtkv/service/config/config_decimal.h"
#include "dtkv/service/config/config_schema_private.h"

// References can make a short schema take exponential time.
#define STEPS_BASE      1000000
#define STEPS_PER_VALUE 500

#define PATTERN_MEMORY_KIB_MAX (64 << 10)

#define OCTET  "(25[0-5]|2[0-4]\\d|1\\d\\d|[1-9]?\\d)"
#define IPV4   OCTET "(\\." OCTET "){3}"
#define GROUP  "[0-9a-f]{1,4}"
#define GROUPS "(" GROUP "(:" GROUP ")*)?"
#define LABEL  "[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?"
#define HOST   "(?=.{1,253}$)" LABEL "(\\." LABEL ")*"
#define ATOM   "[\\w!#$%&'*+/=?^`{|}~-]+"
#define URI    "([\\w.~:/?#\\[\\]@!$&'()*+,;=-]|%[0-9a-f]{2})*+"
#define DATE   "\\d{4}-\\d\\d-\\d\\d"
#define TIME   "[\\d:.]{8,}(z|[+-]\\d\\d:\\d\\d)"

// Each pattern must match the whole text, in upper or lower case.
static const struct {
    const char *name;
    const char *pattern;
} FORMATS[] = {
    {"date", DATE},
    {"time", TIME},
    {"date-time", DATE "[t ]" TIME},
    {"email", ATOM "(\\." ATOM ")*@" HOST},
    {"hostname", HOST},
    {"ipv4", IPV4},
    {"ipv6", "(" GROUP ":){6}(" GROUP ":" GROUP "|" IPV4 ")|(?!(:*\\w++){8})" GROUPS "::" GROUPS
             "|(?!(:*\\w++){7})" GROUPS "::(" GROUP ":)*" IPV4},
    {"uri", "[a-z][a-z0-9+.-]*:" URI},
    {"uri-reference", URI},
    {"uuid", "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"},
};

static int s_compile (config_checker_t *self, const config_value_t *part, config_span_t pattern,
                      uint32_t options)
{
    if (config_table_get (self->patterns, CONFIG_ADDRESS (part))) {
        return 0;
    }
    int code;
    size_t offset;
    options |= PCRE2_UTF | PCRE2_DOLLAR_ENDONLY | PCRE2_ALT_BSUX | PCRE2_ALLOW_EMPTY_CLASS |
               PCRE2_NEVER_BACKSLASH_C;
    pcre2_code *compiled =
        pcre2_compile ((PCRE2_SPTR) pattern.data, pattern.bytes, options, &code, &offset, NULL);
    if (!compiled) {
        PCRE2_UCHAR cause[160];
        pcre2_get_error_message (code, cause, sizeof cause);
        return CONFIG_BAD_SCHEMA (self, part, "invalid pattern: %s", cause);
    }
    config_table_set (self->patterns, CONFIG_ADDRESS (part), compiled);
    return 0;
}

static int s_examine_format (config_checker_t *self, const config_value_t *rule)
{
    for (size_t i = 0; i < sizeof FORMATS / sizeof *FORMATS; i++) {
        if (config_is_one_of (config_text (rule), FORMATS[i].name)) {
            config_span_t pattern = {FORMATS[i].pattern, strlen (FORMATS[i].pattern)};
            return s_compile (self, rule, pattern,
                              PCRE2_CASELESS | PCRE2_ANCHORED | PCRE2_ENDANCHORED);
        }
    }
    return CONFIG_BAD_SCHEMA (
        self, rule, "the format \"%.100s\" is not supported; use a pattern instead", rule->text);
}

// Follow a JSON pointer in the fragment of a URI [RFC 6901 6].
static const config_value_t *s_follow (const config_value_t *part, const char *at,
                                       dt_buffer_t *name)
{
    dt_buffer_t escaped = {0};
    while (*at == '/') {
        dt_buffer_clear (&escaped);
        for (at++; *at && *at != '/'; at++) {
            char byte = *at;
            if (byte == '~' && config_is_in (at[1], "01")) {
                byte = *++at == '0' ? '~' : '/';
            }
            dt_buffer_append (&escaped, &byte, 1);
        }
        dt_buffer_clear (name);
        (void) dt_url_decode (name, (const char *) escaped.data, escaped.bytes, '/');
        part = config_value_find (part, name->data, name->bytes);
    }
    dt_buffer_deinit (&escaped);
    return *at ? NULL : part;
}

static int s_examine_reference (config_checker_t *self, const config_value_t *rule)
{
    const config_value_t *target =
        rule->text[0] == '#' ? s_follow (self->root, rule->text + 1, &self->scratch) : NULL;
    if (!target) {
        return CONFIG_BAD_SCHEMA (
            self, rule,
            "cannot resolve \"%.200s\"; a reference must point into this file, as in #/$defs/name",
            rule->text);
    }
    config_table_set (self->targets, CONFIG_ADDRESS (rule), target);
    return 0;
}

static bool s_is_names (const config_value_t *part)
{
    bool is_valid = part->type == CONFIG_LIST;
    for (size_t i = 0; is_valid && i < part->count; i++) {
        is_valid = part->children[i]->type == CONFIG_TEXT;
    }
    return is_valid;
}

static bool s_is_types (const config_value_t *part)
{
    bool is_list = part->type == CONFIG_LIST && part->count > 0;
    bool is_valid = true;
    for (size_t i = 0; is_valid && i < (is_list ? part->count : 1); i++) {
        is_valid = config_is_one_of (config_text (is_list ? part->children[i] : part),
                                     "string number integer boolean null object array");
    }
    return is_valid;
}

// What the value should have been, or NULL if it has the shape.
static const char *s_expected (const config_value_t *rule, config_shape_t shape)
{
    bool is_number = config_decimal_is_valid (rule);
    switch (shape) {
    case CONFIG_SHAPE_BOOLEAN:
        return rule->type == CONFIG_BOOLEAN ? NULL : "true or false";
    case CONFIG_SHAPE_NUMBER:
    case CONFIG_SHAPE_BOUND:
        return is_number || (shape == CONFIG_SHAPE_BOUND && rule->type == CONFIG_BOOLEAN)
                   ? NULL
                   : "a number";
    case CONFIG_SHAPE_DIVISOR:
        return is_number && config_decimal_is_divisor (rule)
                   ? NULL
                   : "a number above 0 with at most 18 digits";
    case CONFIG_SHAPE_COUNT:
        return is_number && config_decimal_is_integer (rule) && rule->text[0] != '-'
                   ? NULL
                   : "an integer that is not negative";
    case CONFIG_SHAPE_LIST:
    case CONFIG_SHAPE_SCHEMAS:
        return rule->type == CONFIG_LIST ? NULL : "a list";
    case CONFIG_SHAPE_NAMES:
        return s_is_names (rule) ? NULL : "a list of names";
    case CONFIG_SHAPE_TYPES:
        return s_is_types (rule)
                   ? NULL
                   : "string, number, integer, boolean, null, object, array, or a list of these";
    case CONFIG_SHAPE_PATTERN:
        return rule->type == CONFIG_TEXT ? NULL : "text";
    case CONFIG_SHAPE_SCHEMA_MAP:
    case CONFIG_SHAPE_PATTERN_MAP:
    case CONFIG_SHAPE_DEPENDENCIES:
        return rule->type == CONFIG_MAP ? NULL : "a map";
    default:
        return NULL;
    }
}

static int s_examine (config_checker_t *self, const config_value_t *schema);

static int s_examine_children (config_checker_t *self, const config_value_t *rule,
                               config_shape_t shape)
{
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < rule->count; i++) {
        const config_value_t *child = rule->children[i];
        if (shape == CONFIG_SHAPE_PATTERN_MAP) {
            rc = s_compile (self, child, config_name (child), 0);
        }
        if (rc == 0 && !(shape == CONFIG_SHAPE_DEPENDENCIES && s_is_names (child))) {
            rc = s_examine (self, child);
        }
    }
    return rc;
}

static int s_examine_rule (config_checker_t *self, const config_value_t *rule)
{
    const config_keyword_t *keyword = config_keyword_named (config_name (rule));
    if (!keyword) {
        return CONFIG_BAD_SCHEMA (
            self, rule, "unknown or unsupported keyword; remove it, or put x- before its name");
    }
    const char *expected = s_expected (rule, keyword->shape);
    if (expected) {
        return CONFIG_BAD_SCHEMA (self, rule, "expected %s", expected);
    }
    config_table_set (self->keywords, CONFIG_ADDRESS (rule), keyword);
    switch (keyword->shape) {
    case CONFIG_SHAPE_PATTERN:
        return s_compile (self, rule, config_text (rule), 0);
    case CONFIG_SHAPE_FORMAT:
        return s_examine_format (self, rule);
    case CONFIG_SHAPE_REFERENCE:
        return s_examine_reference (self, rule);
    case CONFIG_SHAPE_ID:
        // It would change the meaning of the references below it.
        return rule->parent == self->root || rule->text[0] == '#'
                   ? 0
                   : CONFIG_BAD_SCHEMA (self, rule, "supported only at the top level");
    case CONFIG_SHAPE_SCHEMA:
        return s_examine (self, rule);
    case CONFIG_SHAPE_ITEMS:
        return rule->type == CONFIG_LIST ? s_examine_children (self, rule, keyword->shape)
                                         : s_examine (self, rule);
    case CONFIG_SHAPE_SCHEMAS:
    case CONFIG_SHAPE_SCHEMA_MAP:
    case CONFIG_SHAPE_PATTERN_MAP:
    case CONFIG_SHAPE_DEPENDENCIES:
        return s_examine_children (self, rule, keyword->shape);
    default:
        return 0;
    }
}

static int s_examine (config_checker_t *self, const config_value_t *schema)
{
    if (schema->type != CONFIG_MAP && schema->type != CONFIG_BOOLEAN) {
        return CONFIG_BAD_SCHEMA (self, schema, "expected a schema: a map, true or false");
    }
    if (config_table_get (self->schemas, CONFIG_ADDRESS (schema))) {
        return 0;
    }
    config_table_set (self->schemas, CONFIG_ADDRESS (schema), schema);
    int rc = 0;
    for (size_t i = 0; rc == 0 && i < schema->count; i++) {
        rc = s_examine_rule (self, schema->children[i]);
    }
    return rc;
}

static size_t s_count (const config_value_t *value)
{
    size_t count = 1;
    for (size_t i = 0; i < value->count; i++) {
        count += s_count (value->children[i]);
    }
    return count;
}

// The message shows the rule but not the value, which may be a secret.
static void s_explain (config_checker_t *self)
{
    const config_value_t *rule = self->rule;
    dt_buffer_t *text = &self->scratch;
    dt_buffer_clear (text);
    config_print (text, self->cause);
    if (text->data[text->bytes - 1] == ' ') {
        config_print (text, rule->text);
        for (size_t i = 0; i < rule->count; i++) {
            const config_value_t *item = rule->children[i];
            dt_buffer_printf (text, "%s%s", i ? ", " : "",
                              config_value_is_container (item) ? "..." : item->text);
        }
    }
    config_error_set (self->error, NULL, self->mismatch->line, self->mismatch, "%s%.*s%s (%s:%u)",
                      self->mismatch->parent ? "" : "the document ", config_shown (text->bytes),
                      config_span (text).data,
                      (size_t) config_shown (text->bytes) < text->bytes ? "..." : "", self->file,
                      rule->line);
}

int config_schema_check (const config_value_t *schema, const char *schema_file,
                         const config_value_t *document, config_error_t *error)
{
    config_checker_t self = {
        .root = schema,
        .file = schema_file,
        .match = pcre2_match_data_create (1, NULL),
        .limits = pcre2_match_context_create (NULL),
        .steps_left = STEPS_BASE + STEPS_PER_VALUE * s_count (document),
        .error = error,
    };
    dt_assert (self.match != NULL);
    dt_assert (self.limits != NULL);
    pcre2_set_heap_limit (self.limits, PATTERN_MEMORY_KIB_MAX);
    config_value_t **tables[] = {&self.schemas, &self.keywords, &self.targets, &self.patterns,
                                 &self.choices};
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        *tables[i] = config_value_new (CONFIG_MAP, NULL, 0);
    }
    int rc = s_examine (&self, schema);
    for (size_t i = 0; rc == 0 && i < self.targets->count; i++) {
        rc = s_examine (&self,
                        config_table_get (self.targets, config_name (self.targets->children[i])));
    }
    if (rc == 0) {
        rc = config_schema_apply (&self, schema, document);
        if (rc == DT_ERR_INVALID) {
            s_explain (&self);
        }
    }
    for (size_t i = 0; i < self.patterns->count; i++) {
        pcre2_code_free (
            config_table_get (self.patterns, config_name (self.patterns->children[i])));
    }
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        config_value_destroy (tables[i]);
    }
    pcre2_match_context_free (self.limits);
    pcre2_match_data_free (self.match);
    dt_buffer_deinit (&self.scratch);
    return rc;
}
