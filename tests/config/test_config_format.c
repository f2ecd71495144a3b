// Reading and writing each format. Documents are given as YAML.

#include "dtkv/service/config/config_format.h"
#include "tests/config/documents.h"
#include "tests/run_suite.h"

static void s_assert_begins (config_error_t *error, const char *start)
{
    ck_assert_msg (strncmp (error->text, start, strlen (start)) == 0, "%s", error->text);
}

static void s_assert_refused (const char *format, const char *text, const char *start)
{
    config_value_t *document = NULL;
    config_error_t error;
    int rc =
        config_read (config_format_named (format), "f", text, strlen (text), &document, &error);
    ck_assert_int_eq (rc, DT_ERR_INVALID);
    s_assert_begins (&error, start);
}

static void s_assert_read (config_format_t format, const char *data, size_t bytes, const char *yaml)
{
    config_value_t *document = NULL;
    config_value_t *expected = document_of (yaml);
    config_error_t error = {0};
    ck_assert_msg (config_read (format, "f", data, bytes, &document, &error) == 0, "%s",
                   error.text);
    ck_assert (documents_equal (expected, document));
    ck_assert (survives_format (document, format));
    assert_round_trips (document);
    config_value_destroy (&expected);
    config_value_destroy (&document);
}

static const struct {
    const char *format;
    const char *text;
    const char *document;
} FILES[] = {
    {"json",
     "\357\273\277{\"a\": [20, \"20\", null, true, {}, []],\r\n\"\": \"\\ud83d\\ude00\\u0000\"}",
     "{a: [20, \"20\", ~, true, {}, []], \"\": \"\\U0001F600\\0\"}"},
    {"json", "[123456789012345678901234567890, 1.10, -0, 1e999]",
     "[123456789012345678901234567890, 1.10, -0, 1e999]"},
    {"json", "[-100.000E+99999999999,\"\\\"1234   \\\\\",1234]",
     "[-100.000E+99999999999, '\"1234   \\', 1234]"},
    {"yaml", "on: [no, Yes, 0755, 1:30, inf, !!str 1]",
     "'on': ['no', 'Yes', '0755', '1:30', 'inf', '1']"},
    {"yaml", "[0xFFFFFFFFFFFFFFFFF, 0o17, +.5, 1., True, !!float 2, -.Inf]",
     "[295147905179352825855, 15, 0.5, 1.0, true, 2.0, -.inf]"},
    {"yaml", "a: &a {x: 1, y: 1}\nb: {<<: [*a, {y: 3, z: 3}], x: 2}\n\"<<\": *a",
     "{a: {x: 1, y: 1}, b: {x: 2, y: 1, z: 3}, '<<': {x: 1, y: 1}}"},
    {"yaml", "---\na: |\r\n  x\r\n\r\n   y\r\nb:\nc: !!binary aGk=\n---\n",
     "{a: \"x\\n\\n y\\n\", b: null, c: hi}"},
    {"yaml", "\342\202\254: {? a : b&c:d}\n?e: '[?x]'",
     "{\"\\u20ac\": {a: 'b&c:d'}, '?e': '[?x]'}"},
    {"toml", "a.b = 1_000 # c\n[t.u]\n[t]\n\"x.y\" = [0b11, {z = -nan},\n]\n[[l]]\n[[l]]\n[l.m]",
     "{a: {b: 1000}, t: {u: {}, x.y: [3, {z: .nan}]}, l: [{}, {m: {}}]}"},
    {"toml", "a = \"\"\"\nx\\\n  y\"\"\"\"\nb = '\\n'\nc = 2024-02-29 10:00:00Z",
     "a: xy\"\nb: \\n\nc: 2024-02-29 10:00:00Z"},
    {"env", "# c\r\nexport A=b c # d\r\nB=\"x\\n\\\"\ny\"\nC='$A #'\nD=\nexport=#1",
     "{A: b c, B: \"x\\n\\\"\\ny\", C: \"$A #\", D: \"\", export: \"#1\"}"},
    {"env", "Q='it'\\''s'\nR=''\\'''\\'''\n", "{Q: it's, R: \"''\"}"},
    {"yaml", "{a: b, \"\\ufeffc\": \"d\\n\\ufeffe\"}", "{a: b, \"\\ufeffc\": \"d\\n\\ufeffe\"}"},
    {"properties", "! c\na.b=1\na.b.c : x\\\n  y\nd\\ e \\u00e9\nf.\n.g..h=",
     "{a: {b: {\"\": \"1\", c: xy}}, d e: \"\\xe9\", f.: \"\", .g: {.h: \"\"}}"},
    {"properties", "a.b=\351\ra=x", "a: {\"\": x, b: \"\\xe9\"}"},
    {"ini", "t = #fff\n[a.b] ; c\n x: 1 ; c\n y = \" ; \"\n flag\n z =\n   p>=1\n[e]",
     "{t: \"#fff\", a.b: {x: \"1\", y: \" ; \", flag: ~, z: \"\\np>=1\"}, e: {}}"},
    {"ini", "a = sh -c \"x ; y\" ; c\n!include /f", "{a: 'sh -c \"x ; y\"', '!include': /f}"},
    {"ini", "[Unit]\nA=\"x\" ; y\nA=", "Unit: {A: ['\"x\" ; y', '']}"},
    {"php", "a = \"\\\\\\\"\\$\n\";c\nb[]=1\nb[]='\\'\nc=\"D:\\\"\nd = A & ~B\n[s]\n[s]",
     "{a: \"\\\\\\\"$\\n\", 'b[]': ['1', \\], c: 'D:\\', d: A & ~B, s: {}, s~2: {}}"},
    {"mysql", "[m]\na=\"x#\\ty\" #c\n b=1;2#c\na\na=\\s\\q\n!includedir /d",
     "m: {a: \"x#\\ty\", b: 1;2, a~2: [~, ' \\q'], '!includedir': /d}"},
    {"systemd", "[S]\nA=x \\\n#c\n y\\\\\nB=z\\ \nA=1\nB=2\nA=3",
     "S: {A: 'x   y\\\\', B: z\\, A~2: '1', B~2: '2', A~3: '3'}"},
    {"jsonc", "{/* a\n*/\"a\": [\"//,]\", 1, // c\n],}//", "a: ['//,]', 1]"},
    {"yaml", "a: 1\n---\n[b]\n--- c", "[{a: 1}, [b], c]"},
    {"properties", "a=1\n#---\nspring.config.activate.on-profile=p\na=2",
     "[{a: '1'}, {spring: {config: {activate: {on-profile: p}}}, a: '2'}]"},
    {"properties", "a=1\n#---\nb=2", "{a: '1', b: '2'}"},
    {"consul",
     "[{\"key\":\"a/\",\"flags\":0,\"value\":\"\"},{\"key\":\"b/c.d\",\"value\":\"/"
     "w==\"},{\"key\":\"b\"}]",
     "{a: {}, b: {c.d: !!binary /w==, \"\": \"\"}}"},
    {"etcd", "{\"header\":{},\"kvs\":[{\"key\":\"L2EvYg==\",\"version\":2,\"value\":\"MQ==\"}]}",
     "/a: {b: \"1\"}"},
};

START_TEST (files_are_read_and_survive_round_trips)
{
    s_assert_read (config_format_named (FILES[_i].format), FILES[_i].text, strlen (FILES[_i].text),
                   FILES[_i].document);
}
END_TEST

START_TEST (utf16_is_read)
{
    s_assert_read (CONFIG_FORMAT_ENV, "\377\376A\0=\0b\0\r\0\n\0", 12, "A: b");
}
END_TEST

static const struct {
    const char *format;
    const char *text;
    const char *error;
} FAULTS[] = {
    {"json", "{\"a\":1,\n\"a\":2}", "f:2: a: duplicate key, first defined on line 1"},
    {"yaml", "a: 1\na:\n  b: 2", "f:2: a: duplicate key, first defined on line 1"},
    {"toml", "[a]\n[a]", "f:2: a: duplicate key, first defined on line 1"},
    {"toml", "a = {}\na.b = 1", "f:2: a: duplicate key, first defined on line 1"},
    {"env", "a=1\r\na=2", "f:2: a: duplicate key, first defined on line 1"},
    {"properties", "a=1\na=2", "f:2: a: duplicate key, first defined on line 1"},
    {"ini", "a=1\na=2\n\n", "f:2: a: duplicate key, first defined on line 1"},
    {"consul", "[{\"key\":\"a\"},\n{\"key\":\"a\"}]",
     "f:2: a: duplicate key, first defined on line 1"},
    {"yaml", "a:\302\240b\nc: 1", "f:1: column 3 has a no-break space (U+00A0)"},
    {"toml", "a = '\302\240'\n\342\200\213b = 2", "f:2: column 1 has an invisible character"},
    {"toml", "a = 1\nb\342\200\211= 2", "f:2: column 2 has a Unicode space (U+2009)"},
    {"json", "[\"\302\240\",]", "f:1: JSON does not allow a comma"},
    {"json", "[1,\n]", "f:2: JSON does not allow a comma"},
    {"json", "", "f:1: expected a JSON value, but the file ends"},
    {"json", "{} \"a", "f:1: expected the end"},
    {"json", "[1", "f:1: expected the rest"},
    {"json", "[\f]", "f:1: JSON does not allow this control"},
    {"json", "[1,\n// c\n2]", "f:2: JSON does not allow comments"},
    {"json", "[1\n2]", "f:2: expected ',' or ']' after a value"},
    {"json", "[0123]", "f:1: expected ',' or ']' after a value"},
    {"json", "{\n\n\na: 1}", "f:4: a word is not valid in JSON"},
    {"json", "{1: 1}", "f:1: syntax error while parsing object key"},
    {"json", "{'a': 1}", "f:1: a word is not valid in JSON"},
    {"json", "[1, NaN]", "f:1: a word is not valid in JSON"},
    {"json", "```json\n{}\n```", "f:1: a word is not valid in JSON"},
    {"json", "{\342\200\234a", "f:1: JSON does not allow the character U+201C (a curly quote)"},
    {"json", "[1\302\240]", "f:1: JSON does not allow the character U+00A0"},
    {"json", "{}\n\302\240", "f:2: JSON does not allow the character U+00A0"},
    {"json", "[\n\"C:\\users\"]", "f:2: a Unicode escape needs 4"},
    {"json", "\357\273\277\357\273\2771", "f:1: the file begins with two byte order marks"},
    {"json", "{\"\\ud800\\u0041\":1}", "f:1: U+D800 is not"},
    {"json", "{}\n{}", "f:2: expected the end"},
    {"json", "\"\\ud800\"", "f:1: U+D800 is not"},
    {"json", "\n\"\377\"", "f:2: byte 0xFF"},
    {"json", "{\"\\u001b\":1,\"\\u001b\":1}", "f:1: \\x1b: duplicate"},
    {"jsonc", "[1,\n/* c", "f:2: the comment has no closing"},
    {"jsonc", "[/*\n*/,]", "f:2: "},
    {"php", "a = b=c", "f:1: PHP needs quotes"},
    {"php", "\na = \"b\n", "f:2: the closing quote"},
    {"systemd", "a~2=b", "f:1: a name cannot end"},
    {"env", "source ./base.env", "f:1: the directive source ./base.env"},
    {"yaml", "", "f:1: the file has no YAML"},
    {"yaml", "a: &a [*a]", "f:1: the alias *a refers"},
    {"yaml", "a: *b", "f:1: the alias has no anchor"},
    {"yaml", "a: !Ref b", "f:1: the tag is not supported"},
    {"yaml", "a: {{ b }}", "f:1: a name must be text"},
    {"yaml", "a: \342\202\254\nb: [?x ]", "f:2: inside [] or {}, put text"},
    {"yaml", "# \342\202\254\na: &an:chor b", "f:2: the name of an anchor"},
    {"yaml", "<<: 1", "f:1: the merge key"},
    {"yaml", "a:\n\tb: 1", "f:2: found character"},
    {"yaml", "a:\n b\001", "f:2: control characters"},
    {"toml", "a = 2023-02-29", "f:1: expected a valid"},
    {"toml", "\na = \"\"\"\n\n", "f:2: the closing quote"},
    {"env", "A=\"x\nB=1", "f:1: the closing quote"},
    {"env", "A=\"x\"y", "f:1: unexpected text"},
    {"env", "A='x'\\''", "f:1: the closing quote"},
    {"properties", "a=1\n\357\273\277b=2", "f:2: the line begins with a byte order mark"},
    {"properties", "a=\351\n\357\273\277b=2", "f:2: the line begins with a byte order mark"},
    {"ini", "a=1\r\n\357\273\277[b]", "f:2: the line begins with a byte order mark"},
    {"yaml", "a: 1\n\357\273\277b: 2", "f:2: the line begins with a byte order mark"},
    {"env", "A", "f:1: expected NAME=value"},
    {"properties", "a=C:\\users", "f:1: a Unicode escape"},
    {"ini", "a=1\n b=2", "f:2: this indented line"},
    {"ini", "[a", "f:1: expected ']'"},
    {"consul", "[{\"key\":\"a\",\"flags\":4}]", "f:1: a: its \"flags\""},
    {"consul", "[{\"key\":\"a\",\"value\":\"?\"}]", "f:1: a: the value is not"},
    {"etcd", "{\"kvs\":[{\"key\":\"YQ==\",\"lease\":7}]}", "f:1: a: its \"lease\""},
    {"etcd", "{\"kvs\":[],\"more\":true}", "f:1: the dump is incomplete"},
    {"etcd", "{}", "f:1: this is not the output"},
};

START_TEST (faults_in_files_have_a_line_and_a_cause)
{
    s_assert_refused (FAULTS[_i].format, FAULTS[_i].text, FAULTS[_i].error);
}
END_TEST

static const struct {
    const char *format;
    const char *document;
    const char *error;
} UNFIT[] = {
    {"json", "a: [.inf]", "a.0: the json format"},
    {"json", "a: !!binary /w==", "a: the json format"},
    {"toml", "a: {b: ~}", "a.b: the toml format"},
    {"toml", "[]", "the toml format needs a map"},
    {"env", "a: 1", "a: the env format"},
    {"env", "{a: x, b: {}}", "b: the env format"},
    {"env", "a b: x", "a b: the env format"},
    {"properties", "{a.b: x, a: {b: y}}", "a.b: another key"},
    {"properties", "a: x\n---\nb: y", "the properties format holds several"},
    {"systemd", "a: \" x\"", "a: the systemd format"},
    {"mysql", "a: [[x]]", "a.0: the mysql format"},
    {"ini", "a: {b: {}}", "a.b: the ini format"},
    {"ini", "a=b: x", "a=b: the ini format"},
    {"consul", "a/b: x", "a/b: this format"},
    {"etcd", "a: {\"\": x}", "a: this format"},
};

START_TEST (writers_name_the_key_that_they_cannot_hold)
{
    config_value_t *document = document_of (UNFIT[_i].document);
    dt_buffer_t out = {0};
    config_error_t error;
    ck_assert_int_eq (config_write (config_format_named (UNFIT[_i].format), document, &out, &error),
                      DT_ERR_INVALID);
    ck_assert_uint_eq (out.bytes, 0);
    s_assert_begins (&error, UNFIT[_i].error);
    dt_buffer_deinit (&out);
    config_value_destroy (&document);
}
END_TEST

static const struct {
    const char *format;
    const char *document;
    const char *text;
} OUTPUTS[] = {
    {"json", "a: [1.10, \"\\e\\u202e\"]",
     "{\n  \"a\": [\n    1.10,\n    \"\\u001B\\u202E\"\n  ]\n}\n"},
    {"yaml", "'on': ['no', {a: \"x\\ny\", b: 1}]",
     "\"on\":\n  - \"no\"\n  - a: |-\n      x\n      y\n    b: 1\n"},
    {"yaml", "on: [no, 0755, 1:30]\n---\n80: 1.2.3",
     "on:\n  - no\n  - 0755\n  - 1:30\n---\n80: \"1.2.3\"\n"},
    {"json", "a: 2020-01-01", "{\n  \"a\": \"2020-01-01\"\n}\n"},
    {"properties", "a: {b.c: [1, {d: true}], e: ~, f: []}",
     "a.b.c[0]=1\na.b.c[1].d=true\na.e=\na.f=\n"},
    {"ini", "a: 'b#c'", "a = \"b#c\"\n"},
    {"php", "{a: E_ALL & ~E_NOTICE, b: a&$b, c: [1, 2]}",
     "a = E_ALL & ~E_NOTICE\nb = \"a&\\$b\"\nc = 1\nc = 2\n"},
    {"toml", "{t: {a: x}, b: [1]}", "b = [1]\n\n[t]\na = \"x\"\n"},
    {"env", "{A: $b, B: \"'`c`\"}", "A='$b'\nB=\"'\\`c\\`\"\n"},
};

START_TEST (output_is_quoted_for_other_readers)
{
    config_value_t *document = document_of (OUTPUTS[_i].document);
    dt_buffer_t out = {0};
    config_error_t error;
    ck_assert_int_eq (
        config_write (config_format_named (OUTPUTS[_i].format), document, &out, &error), 0);
    ck_assert_str_eq (text_of (&out), OUTPUTS[_i].text);
    dt_buffer_deinit (&out);
    config_value_destroy (&document);
}
END_TEST

// These files come out as they went in, in the order of their lines.
static const struct {
    const char *format;
    const char *text;
} KEPT[] = {
    {"ini", "a = #fff\nb = \"On\"\nc = 'x'\nd = A & ~B\ne =\n"},
    {"php", "a = On\nb = \"On\"\nc = \"${D}/x\"\nd = DIR \"/x\"\n"},
    {"mysql", "[m]\nb = 1\na\nb = 2\n!includedir /d\n\n[c]\n\n[m]\na = \"x\"\n"},
    {"systemd", "[Socket]\nListenStream=1\nListenDatagram=2\nListenStream=\nListenStream=3\n"},
    {"yaml", "a: !!binary aGk=\nb: hi\nc: !!binary \"\"\n"},
    {"env", "B=\"${A:-$C} it's\"\nA='$B'\n"},
};

START_TEST (spelling_and_order_are_kept)
{
    const config_format_t format = config_format_named (KEPT[_i].format);
    const char *text = KEPT[_i].text;
    config_value_t *document = NULL;
    dt_buffer_t out = {0};
    config_error_t error;
    ck_assert_int_eq (config_read (format, "f", text, strlen (text), &document, &error), 0);
    ck_assert_int_eq (config_write (format, document, &out, &error), 0);
    ck_assert_str_eq (text_of (&out), text);
    dt_buffer_deinit (&out);
    config_value_destroy (&document);
}
END_TEST

START_TEST (an_invisible_character_in_the_place_of_a_space_is_noted)
{
    static const char text[] =
        "db:\n\302\240\302\240port: 1\n\303\251: a\302\240b\nl:\n  -\302\240a";
    dt_buffer_t notes = {0};
    config_value_t *document = NULL;
    config_error_t error;
    ck_assert_int_eq (config_load (NULL, &(config_options_t){.notes = &notes}, CONFIG_FORMAT_YAML,
                                   "f", text, strlen (text), &document, &error),
                      0);
#define NOTE                                                                                       \
    ": a no-break space (U+00A0) is not white space, so it is stored in a name or a value\n"
    ck_assert_str_eq (text_of (&notes), "f:2" NOTE "f:5" NOTE);
    dt_buffer_deinit (&notes);
    config_value_destroy (&document);
}
END_TEST

#define PROFILES                                                                                   \
    "a: {b: 1, l: [1, 2]}\nc: 1\n---\nspring.config.activate.on-profile: p & !(q | r)\na.b: 2\n"   \
    "a: {l: [3]}\n---\nspring: {profiles: [q, s]}\nc: 3"

// With profiles, the text is YAML. Without, it is a .env file that is expanded.
static const struct {
    const char *profiles;
    const char *text;
    const char *document; // NULL: refused
    const char *said;     // the start of the notes or of the error
} OPTIONS[] = {
    {"default", PROFILES, "{a: {b: 1, l: [1, 2]}, c: 1}", ""},
    {"p", PROFILES, "{a: {b: 2, l: [3]}, c: 1}", ""},
    {"p,q,x", PROFILES, "{a: {b: 1, l: [1, 2]}, c: 3}", "no document names the profile x\n"},
    {"default", "x: 1\n---\nspring.config.activate.onProfile: p\nx: 2", "x: 1", ""},
    {"default", "max-size: 1\ns.port: 1\n---\nmaxSize: 2\ns: {PORT: 2}", "{max-size: 2, s.port: 2}",
     ""},
    {"default", "a: {b: 1}\n---\na: x\n---\na: {b: 2}", "a: {b: 2}", ""},
    {"default", "spring.config.import: m.yml", "spring.config.import: m.yml",
     "spring.config.import on line 1 is stored, but m.yml is not read"},
    {"default", "v: @project.version@", NULL,
     "f:1: found character that cannot start any token; put a value that begins with @ in"},
    {"p", "spring.profiles: (p", NULL, "spring%2Eprofiles: expected profiles"},
    {"default", "a: ${B:secret}", "a: ${B:secret}", "f:1: a: the reference ${B...} is stored"},
    {NULL, "A=\nB=${A:-x}${A-y}${A+z}${N:+w}\nC=\"${N:-$B.}\\$B\"\nD='$B'",
     "{A: '', B: xz, C: xz.$B, D: $B}", "f:3: C: has an escape"},
    {NULL, "P=/a\nP=$P:/b", "P: /a:/b", ""},
    {NULL, "P=/a\nQ=1\nP=$Q", NULL, "f:3: P: duplicate key"},
    {NULL, "A=~/x", "A: ~/x", "f:1: A: has a ~"},
    {NULL, "A=a\\ b", "A: a\\ b", "f:1: A: has a space"},
    {NULL, "export A=1 B=2", "A: 1 B=2", "f:1: A: has a space"},
    {NULL, "A=\"a\\nb\"", "A: \"a\\nb\"", "f:1: A: has an escape"},
    {NULL, "A='a\\\\b'", "A: a\\\\b", "f:1: A: has an escape"},
    {NULL, "A=pa$$", "A: pa$$", "f:1: A: has a $"},
    {NULL, "A=ab$cd", NULL, "f:1: the variable after '$' has no value"},
    {NULL, "A=$(id)", "A: $(id)", "f:1: A: a command"},
};

START_TEST (profiles_are_merged_and_references_expanded)
{
    const char *profiles = OPTIONS[_i].profiles, *text = OPTIONS[_i].text, *said = OPTIONS[_i].said;
    dt_buffer_t notes = {0};
    const config_options_t options = {.profiles = profiles, .expands = !profiles, .notes = &notes};
    config_value_t *document = NULL;
    config_error_t error;
    const int rc = config_load (NULL, &options, profiles ? CONFIG_FORMAT_YAML : CONFIG_FORMAT_ENV,
                                "f", text, strlen (text), &document, &error);
    if (OPTIONS[_i].document) {
        config_value_t *expected = document_of (OPTIONS[_i].document);
        ck_assert_msg (rc == 0, "%s", error.text);
        ck_assert (documents_equal (expected, document));
        ck_assert_msg (strncmp (text_of (&notes), said, strlen (said) + !*said) == 0, "%s",
                       text_of (&notes));
        config_value_destroy (&expected);
    } else {
        ck_assert_int_eq (rc, DT_ERR_INVALID);
        s_assert_begins (&error, said);
    }
    dt_buffer_deinit (&notes);
    config_value_destroy (&document);
}
END_TEST

START_TEST (the_expansion_of_references_is_bounded)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "A0=x\n");
    for (int i = 0; i < 60; i++) {
        dt_buffer_printf (&text, "A%d=$A%d$A%d\n", i + 1, i, i);
    }
    const config_limits_t limits = {.values_max = 1000, .expansion_mib_max = 1};
    config_value_t *document = NULL;
    config_error_t error;
    ck_assert_int_eq (config_load (&limits, &(config_options_t){.expands = true}, CONFIG_FORMAT_ENV,
                                   "f", text.data, text.bytes, &document, &error),
                      DT_ERR_TOO_BIG);
    dt_buffer_deinit (&text);
}
END_TEST

static const struct {
    const char *format;
    const char *text;
} LEVELS[] = {
    {"json", "["},   {"yaml", "["},  {"yaml", "{<<: "},
    {"toml", "a={"}, {"toml", "a."}, {"properties", "a."},
};

START_TEST (deep_nesting_is_refused)
{
    dt_buffer_t text = {0};
    for (int i = 0; i < 100000; i++) {
        dt_buffer_printf (&text, "%s", LEVELS[_i].text);
    }
    s_assert_refused (LEVELS[_i].format, text_of (&text), "f:1: nested more than 128");
    dt_buffer_deinit (&text);
}
END_TEST

START_TEST (the_expansion_of_aliases_is_bounded)
{
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "[&0 '%10000s'", "");
    for (int i = 0; i < 60; i++) {
        dt_buffer_printf (&text, ", &%d [*%d, *%d]", i + 1, i, i);
    }
    dt_buffer_printf (&text, "]");
    config_value_t *document = NULL;
    config_error_t error;
    int rc = config_read (CONFIG_FORMAT_YAML, "f", text.data, text.bytes, &document, &error);
    ck_assert_int_eq (rc, DT_ERR_TOO_BIG);
    ck_assert_str_eq (error.text, "f:1: aliases expand to more than 128 MiB");
    const config_limits_t limits = {.values_max = 1000, .expansion_mib_max = 1};
    rc = config_read_within (&limits, CONFIG_FORMAT_YAML, "f", text.data, text.bytes, &document,
                             &error);
    ck_assert_int_eq (rc, DT_ERR_TOO_BIG);
    ck_assert_str_eq (error.text, "f:1: aliases expand to more than 1 MiB");
    dt_buffer_deinit (&text);
}
END_TEST

// Reading each of these files makes four values.
static const struct {
    const char *format;
    const char *text;
} FOUR_VALUES[] = {
    {"json", "[1, [2]]"},
    {"yaml", "[&a 1, *a]"},
    {"toml", "a.b.c = 1"},
    {"env", "A=1\nB=2\nC=3"},
    {"properties", "a.b.c=1"},
    {"ini", "[a]\nb=1\nc=2"},
    {"consul", "[{\"key\": \"a\", \"value\": \"\"}]"},
    {"consul", "[{\"key\": \"a/b/c\", \"value\": \"\"}]"},
};

START_TEST (the_caller_limits_the_number_of_values)
{
    const config_format_t format = config_format_named (FOUR_VALUES[_i].format);
    const char *text = FOUR_VALUES[_i].text;
    config_limits_t limits = {.values_max = 3, .expansion_mib_max = 1};
    config_value_t *document = NULL;
    config_error_t error;
    int rc = config_read_within (&limits, format, "f", text, strlen (text), &document, &error);
    ck_assert_int_eq (rc, DT_ERR_TOO_BIG);
    ck_assert_ptr_nonnull (strstr (error.text, "the file has more than 3 values"));
    limits.values_max = 4;
    rc = config_read_within (&limits, format, "f", text, strlen (text), &document, &error);
    ck_assert_int_eq (rc, 0);
    config_value_destroy (&document);
}
END_TEST

static const struct {
    const char *text;
    uint32_t line;
    bool is_cause;
} TABS[] = {
    {"a:\n\tb: 1", 2, true},
    {"\ta: 1", 1, true},
    {"a:\r\n  b: x\r\n  \tc: 2", 3, true},
    {"a:\n  - 1\n\t- 2", 3, true},
    {"a: [\n\t1, }", 2, false},
    {"a: \"\t\"\nb: @", 2, false},
};

START_TEST (a_tab_in_the_indentation_of_yaml_is_named)
{
    const char *text = TABS[_i].text;
    config_value_t *document = NULL;
    config_error_t error;
    int rc = config_read (CONFIG_FORMAT_YAML, "f", text, strlen (text), &document, &error);
    ck_assert_int_eq (rc, DT_ERR_INVALID);
    ck_assert_uint_eq (error.line, TABS[_i].line);
    ck_assert_msg ((strstr (error.text, "indented with a tab") != NULL) == TABS[_i].is_cause, "%s",
                   error.text);
}
END_TEST

START_TEST (a_file_name_gives_the_format)
{
    ck_assert_int_eq (config_format_of_file ("a.json/b.YML"), CONFIG_FORMAT_YAML);
    ck_assert_int_eq (config_format_of_file (".env"), CONFIG_FORMAT_ENV);
    ck_assert_int_eq (config_format_of_file ("a/.env.local"), CONFIG_FORMAT_ENV);
    ck_assert_int_eq (config_format_of_file (".env.toml"), CONFIG_FORMAT_TOML);
    ck_assert_int_eq (config_format_of_file ("a.json/json"), CONFIG_FORMAT_NONE);
    ck_assert_int_eq (config_format_of_file ("a.etcd"), CONFIG_FORMAT_NONE);
    ck_assert_int_eq (config_format_of_file ("a/php.ini-production"), CONFIG_FORMAT_PHP);
    ck_assert_int_eq (config_format_of_file ("/a.service.d/b.conf"), CONFIG_FORMAT_SYSTEMD);
    ck_assert_int_eq (config_format_of_file ("a/.my.cnf"), CONFIG_FORMAT_MYSQL);
    ck_assert_int_eq (config_format_of_file ("a/openssl.cnf"), CONFIG_FORMAT_NONE);
    ck_assert_int_eq (config_format_of_file ("tsconfig.base.json"), CONFIG_FORMAT_JSONC);
    ck_assert_int_eq (config_format_of_file (".env.container"), CONFIG_FORMAT_ENV);
}
END_TEST

int main (void)
{
    Suite *suite = suite_create ("config_format");
    TCase *tests = tcase_create ("format");
    tcase_add_loop_test (tests, files_are_read_and_survive_round_trips, 0, COUNT_OF (FILES));
    tcase_add_test (tests, utf16_is_read);
    tcase_add_test (tests, an_invisible_character_in_the_place_of_a_space_is_noted);
    tcase_add_loop_test (tests, faults_in_files_have_a_line_and_a_cause, 0, COUNT_OF (FAULTS));
    tcase_add_loop_test (tests, writers_name_the_key_that_they_cannot_hold, 0, COUNT_OF (UNFIT));
    tcase_add_loop_test (tests, output_is_quoted_for_other_readers, 0, COUNT_OF (OUTPUTS));
    tcase_add_loop_test (tests, spelling_and_order_are_kept, 0, COUNT_OF (KEPT));
    tcase_add_loop_test (tests, profiles_are_merged_and_references_expanded, 0, COUNT_OF (OPTIONS));
    tcase_add_test (tests, the_expansion_of_references_is_bounded);
    tcase_add_loop_test (tests, deep_nesting_is_refused, 0, COUNT_OF (LEVELS));
    tcase_add_test (tests, the_expansion_of_aliases_is_bounded);
    tcase_add_loop_test (tests, the_caller_limits_the_number_of_values, 0, COUNT_OF (FOUR_VALUES));
    tcase_add_loop_test (tests, a_tab_in_the_indentation_of_yaml_is_named, 0, COUNT_OF (TABS));
    tcase_add_test (tests, a_file_name_gives_the_format);
    suite_add_tcase (suite, tests);
    return run_suite (suite);
}
