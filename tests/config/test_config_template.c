// Rendering templates.

#include <stdio.h>
#include <stdlib.h>

#include "dtkv/service/config/config_template.h"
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

static void s_check (const char *file, const char *yaml, const char *text, const char *result)
{
    config_value_t *document = document_of (yaml);
    config_value_put (document, "raw", 3, config_value_new (CONFIG_TEXT, "\xff", 1));
    config_template_t *parsed = NULL;
    config_error_t error = {0};
    dt_buffer_t out = {0};
    if (config_template_new (file, text, strlen (text), &parsed, &error) == 0) {
        config_template_aim (parsed, "out");
        (void) config_template_render (parsed, document, &out, &error);
    }
    dt_buffer_printf (&out, "%s", error.text);
    ck_assert_str_eq (text_of (&out), result);
    dt_buffer_deinit (&out);
    config_template_destroy (&parsed);
    config_value_destroy (&document);
}

START_TEST (a_template_gives_its_output_or_an_error)
{
    s_check (
        "t",
        "{t: <&>, n: ~, f: 'false', e: {}, l: [1, 2], m: {a.b: {p: 1}, c: {p: 2}}, o: {'': x}}",
        CASES[_i].text, CASES[_i].result);
}
END_TEST

#define MISSING "a value is missing or null; give a default with //, or allow null with | nullable"
#define DOUBT                                                                                      \
    "is a value such as off, no or 0, which may or may not mean false; store it with put --type "  \
    "boolean, or compare it with == true or != null"
#define INEXACT "a number has too many digits to compute with; it can only be passed on unchanged"

static const struct {
    const char *file;
    const char *text;
    const char *result;
} EXPRESSIONS[] = {
    {"t", "{{ l | join(\",\") }} {{.l|sort|join(\"\")}} {{gone // 80}}", "b,a ab 80"},
    {"t", "{{pw | tojson}} {{pw | @sh}} {{.pw | @uri}}", "\"a\\\" b&\" 'a\" b&' a%22%20b%26"},
    {"t", "{{#pw == \"x\"}}1{{/}}{{#m.z > 0}}{{l.0}}{{/}}{{^.gone}}3{{/.gone}}", "b3"},
    {"t", "{{#m.*}}{{* | ascii_upcase}}{{ \"\\($name)\\($root.l[0])\" }}{{/}}", "ZzbAabNnb"},
    {"t", "{{#.l[] | select(. < \"b\")}}{{.}}{{/}}{{#l | sort}}{{*}}{{.}}{{/}}", "a0a1b"},
    {"t", "{{m | tojson}} {{m.n | tojson}}", "{\"z\":1,\"a\":0.5,\"n\":null} null"},
    {"t", "{{a | b}} {{#c|d}}x{{/c|d}}{{#e (f)}}x{{/}}{{#$ref}}x{{/$ref}}{{#[::1]}}x{{/}}",
     "name "},
    {"t", "\n{{.gone}}", "t:2: " MISSING},
    {"t", "{{gone | length}}", "t:1: gone is missing"},
    {"t", "{{.gone | @sh}}", "t:1: " MISSING},
    {"t", "{{ \"x\\(.gone)\" }}", "t:1: " MISSING},
    {"t", "{{ \"x\" + .gone }}", "t:1: " MISSING},
    {"t", "{{ [.pw, .gone] | join(\",\") }}", "t:1: []: " MISSING},
    {"t", "{{.l[]}}", "t:1: the result is not a single value; use join, tojson or a section"},
    {"t", "{{#gone}}\n{{#.l[] |\n selct(.) | .pw}}{{/}}{{/}}", "t:3: selct/1 is not defined"},
    {"t", "{{/}}", "t:1: no section is open"},
    {"t", "{{.id}} {{[.id] | join(\"\")}} {{json | fromjson | tojson}}",
     "9007199254740993 9007199254740993 [9007199254740995,null]"},
    {"t", "{{.id + 1}}", "t:1: " INEXACT},
    {"t", "{{.id == 9007199254740993}}", "t:1: " INEXACT},
    {"t", "{{.id | tostring | tonumber % 10}}", "t:1: " INEXACT},
    {"t", "{{.raw | @base64}}", "t:1: a value is not UTF-8 text; print it with a plain tag"},
    {"t", "{{#three > 4}}a{{/}}{{#three == 3}}b{{/}}{{#three < \"10\"}}c{{/}}{{#pw != 3}}d{{/}}",
     "bcd"},
    {"t",
     "{{three + 1}} {{three * 2}} {{[10, .three, \"9\"] | sort | join(\",\")}} {{ssl == false}}",
     "4 6 3,9,10 true"},
    {"t", "{{#pw > 4}}{{/}}", "t:1: cannot compare a value of type string with one of type number"},
    {"t", "{{#.gone < 4}}{{/}}", "t:1: " MISSING},
    {"t", "{{m.n // .three}} {{#gone // .m.z}}T{{/}} {{max // 7}} {{2 * .m.z}} {{now | . > 0}}",
     "3 T 7 2 true"},
    {"t", "{{three + offset}}", "t:1: offset/0 is not defined"},
    {"t", "{{m.n // .gone}}", "t:1: " MISSING},
    {"t", "{{#gone != \"live\"}}{{/}}", "t:1: gone is missing"},
    {"t", "{{#Q - 1}}{{Q - sales}}{{/}}{{x.y.z}} {{x.y.z + 1}}", "5 6"},
    {"t", "{{#ssl}}on {{/}}", "t:1: ssl " DOUBT},
    {"t", "{{^ssl}}off{{/}}", "t:1: ssl " DOUBT},
    {"t", "{{#zero}}on{{/}}", "t:1: zero " DOUBT},
    {"t", "{{#ssl == true}}a{{/}}{{#zero != null}}b{{/}}{{#l | index(\"b\")}}{{.}}{{/}}", "b0"},
    {"t", "{{#three>1}}{{/}}",
     "t:1: three>1 is missing; to compare, put spaces around the operator"},
    {"t", "{{#x.y.z}}{{.}}{{/}}", "5"},
    {"t", "{{ tls // true }}",
     "t:1: // would replace the value false; write if . == null then DEFAULT else . end"},
    {"t", "{{ tls // false }} {{ gone // true }}", "false true"},
    {"t.jq", "# c\n{id, x: (.gone | nullable)}, .pw",
     "{\n  \"id\": 9007199254740993,\n  \"x\": null\n}\na\" b&\n"},
    {"t.jq", "{a: {b: .gone}}", "t.jq: .a.b: " MISSING},
    {"t.jq", "{a: 1,\n b: nope}", "t.jq:2: nope/0 is not defined"},
    {"t.jq", ".{{l.0}}", ".b"},
};

START_TEST (an_expression_gives_an_exact_result_or_an_error)
{
    s_check (EXPRESSIONS[_i].file,
             "{l: [b, a], pw: 'a\" b&', m: {z: 1, a: 0.5, n: ~}, id: 9007199254740993,"
             " json: '[9007199254740995, null]', a | b: name, three: '3', ssl: 'Off', x.y: {z: 5},"
             " zero: 0, tls: false}",
             EXPRESSIONS[_i].text, EXPRESSIONS[_i].result);
}
END_TEST

#define BINARY "a value is not UTF-8 text; print it with a plain tag"
#define CUT    "a long number, or a value that is not UTF-8, cannot be cut or joined"
#define JOINED                                                                                     \
    "t:1: texts that are numbers can be added or joined; use tonumber to add, or join to join"
#define UNORDERED                                                                                  \
    "t:1: texts such as 512M and 1G, or 1.9.0 and 1.10.0, have no order; convert them to numbers"
#define MIXED "text and a number can be added or joined; use tonumber to add, or tostring to join"

// The results are the items of a JSON list. An error begins with "t:".
static const struct {
    const char *expression;
    const char *results;
} READINGS[] = {
    {"(.f, .t) | select(.)", "[\"true\"]"},
    {"(.f | not), ([.f] | any), ([.t, .f] | all)", "[true,false,false]"},
    {"if .f then 1 elif .gone // .f then 2 else 3 end", "[3]"},
    {".f or .f, .t and .f, .a + 1 == 11 and .t, \"\\(.f and .t) or\"",
     "[false,false,true,\"false or\"]"},
    {".t and if .t then .f else 1 end, .t and reduce .f as $x (1; $x)", "[false,false]"},
    {"{if: 1, and: .f, end: (.f or .f)} | .and, .end", "[\"false\",false]"},
    {"[.f, .t] | del(.[] | select(. and true))", "[[\"false\"]]"},
    {".f // 1, .f == \"false\", .f == false, (.f | ascii_upcase)",
     "[\"false\",true,true,\"FALSE\"]"},
    {"\"off\" | select(.)", "t:1: a condition " DOUBT},
    {"(\"0\" | not)? // 1", "t:1: a condition " DOUBT},
    {"{f, g: .m.g, h: .f} | with_entries(select(.value))", "[{}]"},
    {".a + \".\" + .n", "t:1: " MIXED},
    {".a + .sep + .n", "t:1: " MIXED},
    {".n + (\".\" + .a)", "t:1: " MIXED},
    {"\"80\" + .n", "t:1: " MIXED},
    {".a + (\".\" + .b), .a + .sep + .b, .a + (.sep + .b), .a + (.n | tostring)",
     "[\"10.20\",\"10.20\",\"10.20\",\"105\"]"},
    {".n + 1 + .a, (.gone // \"1\") + 1, (.a | ltrimstr(\"x\") + 1), .a + 1 == \"11\"",
     "[16,2,11,true]"},
    {".a + (.b // \"1\")", JOINED},
    {"\"0\" * 3, 2 * \"0\", \"0\" * (5 - (.a | length)) + .a, \"0\" * 0 + .a, \" \" * -1",
     "[\"000\",\"00\",\"00010\",\"10\",\"\"]"},
    {"2 * \"3\"",
     "t:1: digits in quotes can be multiplied or repeated; remove the quotes to multiply"},
    {"(.a + .b)?", JOINED},
    {".ids[0] | ., tostring | tonumber? // .", "[999999999999999999,\"999999999999999999\"]"},
    {".ids[0] | . as $id | try tonumber catch $id", "t:1: " INEXACT},
    {"(.raw | tojson)? // \"binary\"", "t:1: " BINARY},
    {".ids[0] | tonumber? // 0", "t:1: " INEXACT},
    {"[.ids[] | tonumber?], .gone // \"x\"", "t:1: " INEXACT},
    {"{a: (.a | tonumber? // .), b: (.ids[0] + 1)}", "t:1: " INEXACT},
    {".ids[:1] | add", "[999999999999999999]"},
    {"\".25000000000000000001\" | tonumber", "t:1: " INEXACT},
    {".n * 1e16 / 1e15", "t:1: " INEXACT},
    {"\"512M\" > \"1G\"", UNORDERED},
    {"[\"9s\", \"10s\"] | max", UNORDERED},
    {"[\"1.9.0\", \"1.10.0\"] | sort", UNORDERED},
    {"([\"20s\", \"10s\"], [\"10.0.0.9\", \"10.0.0.10\"] | min), \"2025-02-01\" > \"2025-01\"",
     "[\"10s\",\"10.0.0.10\",true]"},
    {"\"0,\" * 2", "[\"0,0,\"]"},
    {"{a, sep} | [map_values((tonumber)? // .), walk(tonumber? // .), with_entries(.value |= "
     "(tonumber? // .))] | unique[]",
     "[{\"a\":10,\"sep\":\".\"}]"},
    {"{a, sep} | .[] |= (try tonumber catch \"x\") | .b //= (\"1\" | tonumber?)",
     "[{\"a\":10,\"sep\":\"x\",\"b\":1}]"},
    {"[1, 2, 3, 4] | (.[] |= empty), map_values(select(. > 2))", "[[],[3,4]]"},
    {"{a, n, b} | walk(select(. != 5))", "[{\"a\":\"10\",\"b\":\"20\"}]"},
    {"[.a, .b, .a, .b] | first(.[] | tonumber?), any(.[] | tonumber?; . > 1)", "[10,true]"},
    {"[1, 2] | del(first(.[])), ((.[5] // .[0]) |= 7), (. as {a: $x} ?// [$x] | $x)",
     "[[2],[7,2],1]"},
    {"nth(1; (.a, .b, .n) | (tonumber)?)", "[20]"},
    {"[(.a | tonumber? // .) | . + $root.gone]", "t:1: " MISSING},
    {"try (.third | floor) catch 0", "t:1: " INEXACT},
    {"(.raw | length)? // 0", "t:1: " BINARY},
    {"(.sep | tonumber?, fromjson?), (.gone + 1)? // 7", "[7]"},
    {"-.a, (\"1.5\" | floor), pow(.a; 2), [range(\"2\")], [range(\"9\"; .a)], (.a | todate)",
     "[-10,1,100,[0,1],[9],\"1970-01-01T00:00:10Z\"]"},
    {"\"=\" * .a", "[\"==========\"]"},
    {"-.third", "t:1: " INEXACT},
    {".third | keys",
     "t:1: a long number, or a value that is not UTF-8, cannot be used in this way"},
    {"$ENV.RAW", "t:1: " BINARY},
    {"env.RAW", "t:1: " BINARY},
    {"$ENV.PLAIN, env.PLAIN", "[\"a=b\",\"a=b\"]"},
    {".a + .b", JOINED},
    {".\"a\" + .\"b\"", JOINED},
    {"(.a += .b).a", JOINED},
    {"[.a, .b] | add", JOINED},
    {"\"\\(.a)\\(.b)\", .a + \".\" + .b, (.a | tostring) + .b, .tel + .a",
     "[\"1020\",\"10.20\",\"1020\",\"+4910\"]"},
    {".a + 1e+1, .b - .a, .a * .b, .b / .a, ([.a, .b, 1] | add), (.a += 1).a",
     "[20,10,200,2,31,11]"},
    {"\"3\" == 3, \"10\" < \"9\", 9 - \"3\", 1.10, 1e3", "[true,false,6,1.1,1000]"},
    {"(\"0755\", \"-07\", .tel, \" 1\") | tonumber", "[755,-7,49,1]"},
    {"[\"1.10\", \"10\", \"9\", 9, \"1.1\", \"09\"] | unique",
     "[[\"1.1\",\"1.10\",\"09\",\"9\",\"10\"]]"},
    {"[\"10\", \"9\"] | sort_by([.]), [.[0]] > [.[1]]", "[[\"9\",\"10\"],true]"},
    {"[.a] | . == [10], index(10), contains([10]), . - [10], (.[0] | IN(10))",
     "[true,0,true,[],true]"},
    {"[range(0; .b; .a)], [limit(\"0\"; 1)], (\"-5\" | abs)", "[[0,10],[],5]"},
    {".ids | max, min, (.[0] | type)", "[1000000000000000001,-1000000000000000001,\"number\"]"},
    {".ids[0] == \"999999999999999999\", .ids[0] == .ids[1]", "[true,false]"},
    {"[0.9, .third] | max", "[0.9]"},
    {".ids | index(10) // 0, index(\"1000000000000000000\")", "[0,2]"},
    {"\"512M\" * 2", "t:1: cannot multiply text such as 512M; remove its unit with rtrimstr"},
    {".ids | add", "t:1: " INEXACT},
    {".third | length", "t:1: " INEXACT},
    {".third[0:4]", "t:1: " CUT},
    {"4503599627370497 * 3 % 10", "t:1: " INEXACT},
    {".raw == \"\", (.raw | not)", "[false,false]"},
    {".raw | length", "t:1: " BINARY},
    {".raw | test(\"a\")", "t:1: " BINARY},
    {".raw[1:]", "t:1: " CUT},
    {"(\"YQ\", \"w6k=\\n\", \"\") | @base64d", "[\"a\",\"é\",\"\"]"},
    {"\"/w==\" | @base64d", "t:1: @base64d needs the base64 form of UTF-8 text"},
    {"\"a\\u0000\" | @sh", "t:1: @sh cannot hold a zero byte"},
    {"[55296] | implode", "t:1: implode needs Unicode code points"},
    {"\"é,a\" | .[:index(\",\")], ltrimstr(\"é\"), [scan(\"a\")]", "[\"é\",\",a\",[\"a\"]]"},
};

START_TEST (text_is_read_as_its_use_requires_and_never_damaged)
{
    setenv ("RAW", "\xff", 1);
    setenv ("PLAIN", "a=b", 1);
    char text[300];
    snprintf (text, sizeof text, "{{ [(%s) | tojson] | \"[\\(join(\",\"))]\" }}",
              READINGS[_i].expression);
    s_check ("t",
             "{a: '10', b: '20', f: 'false', t: 'true', tel: '+49', third: 0.33333333333333331,"
             " n: 5, sep: '.', m: {g: 'false'},"
             " ids: [999999999999999999, 1000000000000000001, 1000000000000000000,"
             " -1000000000000000000, -1000000000000000001]}",
             text, READINGS[_i].results);
}
END_TEST

#define ADVICE          "; write values as {{ NAME | tojson }}, without quotes around the tag"
#define CHANGED(format) "a reader of " format " would not get this value as it is stored" ADVICE
#define UNQUOTED(format)                                                                           \
    "a reader of " format " would not get this value as it is stored; put quotes around the tag, " \
    "or escape the value with tojson, @sh or gsub"

static const struct {
    const char *file;
    const char *text;
    const char *result;
} OUTPUTS[] = {
    {"a.json.t", "[\"{{word}}\", {{path | tojson}}, {{list}}]",
     "[\"on\", \"c:\\\\temp\", [\"a\"]]"},
    {"a.json.t", "[\n{{word}}]", "a.json.t: line 2 of the output is not valid JSON" ADVICE},
    {"a.json.t", "[1,]", "a.json.t: line 1 of the output is not valid JSON" ADVICE},
    {"a.json.jq", ".word", "a.json.jq: line 1 of the output is not valid JSON" ADVICE},
    {"a.jsonc.t", "[1,] // c", "[1,] // c"},
    {"a.json.t", "[\n\"{{path}}\"]", "a.json.t:2: " CHANGED ("JSON")},
    {"a.json.t", "{\"a\": \"{{inject}}\"}", "a.json.t:1: " CHANGED ("JSON")},
    {"a.toml.t", "a = \"{{path}}\"", "a.toml.t:1: " CHANGED ("TOML")},
    {"a.toml.t", "a = '{{path}}'", "a = 'c:\\temp'"},
    {"a.yaml.t", "a: {{hash}}", "a.yaml.t:1: " CHANGED ("YAML")},
    {"a.yaml.t", "a: '{{hash}}'\n{{pair}}\n# {{path}}", "a: 'x #y'\nb: c\n# c:\\temp"},
    {"a.yaml.t", "a: !Ref {{word}}", "a: !Ref on"},
    {"php.ini.t", "a={{semi}}", "php.ini.t:1: " UNQUOTED ("php")},
    {"php.ini.t", "a=\"{{semi}}\"\n; {{semi}}", "a=\"a;b\"\n; a;b"},
    {"a.env.t", "A={{lines}}", "a.env.t:1: " UNQUOTED ("env")},
    {"a.env.t", "A={{hash}}", "a.env.t:1: " UNQUOTED ("env")},
    {"a.env.t", "A={{hash | @sh}}\nB={{semi}}", "A='x #y'\nB=a;b"},
    {"a.properties.t", "a={{lines}}", "a.properties.t:1: " UNQUOTED ("properties")},
    {"a.properties.t", "a={{path}}", "a.properties.t:1: " UNQUOTED ("properties")},
    {"a.properties.t", "a={{hash}}\n{{lines}}", "a=x #y\nx\nADMIN=1"},
    {"a.ini.t", "[s]\na={{lines}}", "a.ini.t:2: " UNQUOTED ("ini")},
    {"a.service.t", "[Service]\nExecStart=/bin/x {{inject}}",
     "[Service]\nExecStart=/bin/x x\", \"admin\": \"1"},
    {"a.conf.t", "\"{{path}}", "\"c:\\temp"},
};

START_TEST (the_output_means_in_its_format_what_was_put_in)
{
    s_check (OUTPUTS[_i].file,
             "{word: 'on', path: 'c:\\temp', list: '[\"a\"]', inject: 'x\", \"admin\": \"1',"
             " hash: 'x #y', pair: 'b: c', semi: 'a;b', lines: \"x\\nADMIN=1\"}",
             OUTPUTS[_i].text, OUTPUTS[_i].result);
}
END_TEST

// Tasks from the manuals of consul-template and confd, with the functions that they use there.
static const struct {
    const char *yaml;
    const char *text;
    const char *result;
} PORTED[] = {
    // getvs, join
    {"{brokers: {k2: 'b:9092', k1: 'a:9092'}}",
     "bootstrap={{ brokers | [.[]] | sort | join(\",\") }}", "bootstrap=a:9092,b:9092"},
    // lsdir, gets, json
    {"{sites: {blog: {x: '{\"ip\": \"10.1.0.7\"}'}, wiki: {y: '{\"ip\": \"10.1.0.8\"}'}}}",
     "{{#sites.*}}\nupstream {{*}} {\n{{#*}}\n  server {{ . | fromjson | .ip "
     "}};\n{{/*}}\n}\n{{/}}\n",
     "upstream blog {\n  server 10.1.0.7;\n}\nupstream wiki {\n  server 10.1.0.8;\n}\n"},
    // service, byTag
    {"{web: [{at: a, tags: [new, eu]}, {at: b, tags: [eu]}]}",
     "{{#web | map({tag: .tags[], at}) | group_by(.tag)}}{{.[0].tag}}:{{#.}} {{at}}{{/}};{{/}}",
     "eu: a b;new: a;"},
    // index, or, contains
    {"{weights: {a: 5}, web: {a: {tags: [live]}, b: {tags: [live]}, c: {tags: [test]} } }",
     "{{#web.*}}{{#tags | any(. == \"live\")}}{{*}}={{$root.weights[$name] // 100}} {{/}}{{/}}",
     "a=5 b=100 "},
    // loop, parseInt, split, replaceAll, toUpper, base64Encode
    {"{pool: '2', db: 'db-main:5432', user: me}",
     "{{#pool | [range(tonumber)]}}{{db | split(\":\")[0] | gsub(\"-\"; \"_\") | "
     "ascii_upcase}}_{{.}} "
     "{{/}}{{user | @base64}}",
     "DB_MAIN_0 DB_MAIN_1 bWU="},
};

START_TEST (the_examples_of_other_tools_can_be_ported)
{
    s_check ("t", PORTED[_i].yaml, PORTED[_i].text, PORTED[_i].result);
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
    tcase_add_loop_test (tests, a_template_gives_its_output_or_an_error, 0, COUNT_OF (CASES));
    tcase_add_loop_test (tests, an_expression_gives_an_exact_result_or_an_error, 0,
                         COUNT_OF (EXPRESSIONS));
    tcase_add_loop_test (tests, the_examples_of_other_tools_can_be_ported, 0, COUNT_OF (PORTED));
    tcase_add_loop_test (tests, a_template_beyond_a_limit_is_refused, 0, COUNT_OF (LIMITS));
    tcase_add_loop_test (tests, text_is_read_as_its_use_requires_and_never_damaged, 0,
                         COUNT_OF (READINGS));
    tcase_add_loop_test (tests, the_output_means_in_its_format_what_was_put_in, 0,
                         COUNT_OF (OUTPUTS));
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
