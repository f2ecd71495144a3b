// Rendering templates.

#include "dtkv/config/config_template.h"
#include "tests/config/documents.h"
#include "tests/run_suite.h"

static const struct {
    const char *text;
    const char *result;
} CASES[] = {
    {"{{t}} {{{t}}} {{& t }}{{n}}{{! c }} {{o}}", "<&> <&> <&> x"},
    {"{{m.a%2Eb.p}} {{l.1}}", "1 2"},
    {" {{#m.*}}\r\n{{*}}={{p}}{{o}}\r\n{{/m.*}}\r\n", "a.b=1x\r\nc=2x\r\n"},
    {"{{#m}}{{#*}}{{*}};{{/*}}{{/m}}{{#l}}{{*}}:{{.}};{{/l}}", "a.b;c;0:1;1:2;"},
    {"{{#f}}1{{/f}}{{^e.*}}2{{/e.*}}{{^gone}}3{{/gone}}{{^t}}4{{/t}}", "23"},
    {"{{=<% %>=}}{{t}}<%t%>", "{{t}}<&>"},
    {"", ""},
    {"{{#q.*}}x{{/q.*}}", "t:1: q is missing; if the map is optional, loop with {{#q}}{{#*}}"},
    {"{{#q}}{{#*}}x{{/*}}{{/q}}{{#e.*}}x{{/e.*}}{{#n.*}}x{{/n.*}}{{^q.*}}none{{/q.*}}", "none"},
    {"x\n{{m.t}}", "t:2: m.t is missing"},
    {"{{#m.*}}{{q}}{{/m.*}}", "t:1: m.a%2Eb: q is missing"},
    {"{{l}}", "t:1: l is a map or list, not a single value; use a section"},
    {"{{#t.*}}{{/t.*}}", "t:1: t: a loop needs a map or list, not a single value"},
    {"{{#l}}\n\n", "t:1: the section l is not closed"},
    {"{{#l}}\n{{/m}}", "t:1: the section l is not closed"},
    {"\n{{/m}}", "t:2: the section m is not open"},
    {"a\n{{#f}}\nx\n{{/f}}\n{{! c }}\n\n{{#l}}{{n}}\n{{/l}}", "a\n\n\n\n"},
    {"{{#l}} {{/l}}", "  "},
    {"{{t", "t:1: the tag is not closed with }}"},
    {"{{>p}}", "t:1: partials and template inheritance are not supported"},
};

START_TEST (a_template_gives_its_output_or_an_error)
{
    config_value_t *document = document_of (
        "{t: <&>, n: ~, f: 'false', e: {}, l: [1, 2], m: {a.b: {p: 1}, c: {p: 2}}, o: {'': x}}");
    config_template_t *parsed = NULL;
    config_error_t error;
    dt_buffer_t out = {0};
    int rc = config_template_new ("t", CASES[_i].text, strlen (CASES[_i].text), &parsed, &error);
    rc = rc ? rc : config_template_render (parsed, document, &out, &error);
    dt_buffer_printf (&out, "%s", rc ? error.text : "");
    ck_assert_str_eq (text_of (&out), CASES[_i].result);
    dt_buffer_deinit (&out);
    config_template_destroy (&parsed);
    config_value_destroy (&document);
}
END_TEST

static const struct {
    const char *tag;
    const char *error;
} LIMITS[] = {
    {"{{#a}}", "t:1: nested more than 128 levels deep"},
    {"{{a}}{{a}}", "t:1: the template has more than 100000 tags"},
};

START_TEST (a_template_beyond_a_limit_is_refused)
{
    dt_buffer_t text = {0};
    for (int i = 0; i < 60000; i++) {
        dt_buffer_printf (&text, "%s", LIMITS[_i].tag);
    }
    config_template_t *parsed = NULL;
    config_error_t error;
    ck_assert_int_eq (config_template_new ("t", text.data, text.bytes, &parsed, &error),
                      DT_ERR_INVALID);
    ck_assert_str_eq (error.text, LIMITS[_i].error);
    dt_buffer_deinit (&text);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("config_template");
    TCase *tests = tcase_create ("template");
    tcase_set_timeout (tests, 100);
    tcase_add_loop_test (tests, a_template_gives_its_output_or_an_error, 0, COUNT_OF (CASES));
    tcase_add_loop_test (tests, a_template_beyond_a_limit_is_refused, 0, COUNT_OF (LIMITS));
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
