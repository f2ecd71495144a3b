// jq compiles "\(x)", @sh and a + b to calls of `format` and `_plus`, so definitions in front of an
// expression can replace them like any builtin. It compiles `if`, `and` and `or` to jumps, so for
// those, calls are inserted into the expression.

#include <algorithm>
#include <cstring>
#include <sstream>
#include <string>
#include <vector>

extern "C" {
#include "dtkv/service/config/config_jq_source.h"
#include "dtkv/service/config/config_private.h"
}

namespace {

// config_jq_value.h explains sealed values. _term wraps an operand together with the sides of its
// operator that the expression has made itself (s_side_t).
const char BASICS[] = R"jq(
    def _call($f): [$f, .] | debug | input;
    def _fail($cause): $cause | _call("fail");
    def _retract: select(true | _call("retract"));
    def _as($f): if type == "string" then _call($f) else . end;
    def _is_sealed: . >= "\ufdd0" and . < "\ufdf0";
    def _type: if . >= "\ufde1" and . < "\ufde2" then "number" else type end;
    def _unsealed: if _is_sealed then _call("refuse") else . end;
    def _is_huge: type == "number" and fabs >= 9007199254740992;
    def _exact: if _is_huge then _call("refuse") else . end;
    def _truth: _as("truth");
    def _not_false: if . == false then
        _fail("// would replace the value false; write if . == null then DEFAULT else . end") else . end;
    def _is_amount: _as("number") | _type == "number";
    def _operands: if .[0] == null or .[1] == null then null | _call("refuse")
        elif map(type) == ["number", "number"] then .
        elif (.[0] | _is_amount) and (.[1] | _is_amount) then map(_as("number") | _unsealed)
        else map(_unsealed) end;
    def _number: _as("number") | _unsealed;
    def _term($made): {"\ufdd0": ., made: $made};
    def _is_term: type == "object" and has("\ufdd0");
    def _bare: if _is_term then .["\ufdd0"] else . end;
    def _joined: if all(_is_amount and .[:1] != "+") then
        _fail("texts that are numbers can be added or joined; use tonumber to add, or join to join") else . end;
    def _summands($made): if map(type) == ["string", "string"] then
            if $made == 0 then _joined else . end
        elif ($made % 2 == 1 and (.[0] | type) == "string" or $made > 1 and (.[1] | type) == "string")
            and all(_is_amount) then
            _fail("text and a number can be added or joined; use tonumber to add, or tostring to join")
        else . end;
    def _add($a; $b): [$a, $b] | if ($b | _is_term) and ($b | _bare) == "\ufdef" then $a | _term($b.made)
        elif $a | _is_term then map(_bare) | _summands($a.made) | _add(.[0]; .[1])
        elif $b | _is_term then _add($a | _term($b.made); $b | _bare)
        elif map(type) == ["string", "string"] then ($a | _unsealed) + ($b | _unsealed)
        elif $a >= [] or $b >= [] then $a + $b
        else _operands | .[0] + .[1] | _exact end;
    def _find($x): [., $x] | _call("find");
    def _same($a; $b): [$a] | _find($b) != [];
)jq";

// Compiling is slow, so a row is used only if the expression contains one of its words. A row sees
// the definitions above it, which is why `type` and the operators come last.
const struct {
    const char *words;
    const char *text;
} DEFINITIONS[] = {
    {"env ENV", R"jq((true | _call("env")) as $ENV | def env: $ENV;)jq"},
    // In libjq 1.6, a `try` in f catches the `break` that should end f, and `|= empty` skips items.
    {"|= += -= *= /= %= map_values walk limit first nth isempty any all IN", R"jq(
        def limit(n; f): (n | _number) as $n | if $n < 0 then f elif $n == 0 then empty
            else label $out | foreach f as $x ($n; . - 1;
                (select(. > -1) | $x), (select(. <= 0) | break $out)) end;
        def first(f): limit(1; f); def isempty(f): [first(f)] == [];
        def _nth($n; f): nth($n; limit($n + 1; f)); def nth(n; f): _nth(n | _number; f);
        def _modify(paths; f): reduce [path(paths)][] as $p ([., []];
                [first(.[0] | getpath($p) | f)] as $new
                | if $new == [] then setpath([1, (.[1] | length)]; $p) else setpath([0] + $p; $new[0]) end)
            | .[1] as $gone | .[0] | delpaths($gone);
        def map_values(f): .[] |= f;
        def walk(f): def w: if type == "array" then map(w)
            elif type == "object" then [{}, (to_entries[] | {(.key): first(.value | w)})] | add
            else . end | f; w;
        def any(g; f): isempty(g | select(f | _truth)) | not;
        def all(g; f): isempty(g | select(f | _truth | not));
        def any(f): any(.[]; f); def any: any(.); def all(f): all(.[]; f); def all: all(.);)jq"},
    {"nullable", R"jq(def nullable: (.. | nulls) |= (true | _call("null"));)jq"},
    {"tonumber abs", R"jq(
        def tonumber: _unsealed | _as("number") | if type == "number" then _exact
            elif _is_sealed then _call("refuse")
            else error("\(type) (\(tojson)) cannot be parsed as a number") end;
        def abs: tonumber | fabs;)jq"},
    // The order of bytes is not that of amounts such as 512M and 1G, or of versions.
    {"sort min max group_by unique < >", R"jq(
        def _comparable: [.[] | strings | select(test("^v?[0-9]"))] as $all
            | if any($all[]; test("^v?[0-9]+([.][0-9]+){2}$|^[0-9.]+ ?[A-Za-z%]{1,3}$"))
                and ($all | length) == length and ($all | map(gsub("[0-9]"; "0")) | unique | length) > 1
              then _fail("texts such as 512M and 1G, or 1.9.0 and 1.10.0, have no order; convert them to numbers")
              else . end;)jq"},
    {"sort min max group_by unique", R"jq(
        def _ranks(f): map([f]) | (map(.[0]) | _comparable) as $_ | map(_call("rank"));
        def sort_by(f): _sort_by_impl(_ranks(f)); def sort: sort_by(.);
        def min_by(f): _min_by_impl(_ranks(f)); def min: min_by(.);
        def max_by(f): _max_by_impl(_ranks(f)); def max: max_by(.);
        def group_by(f): _group_by_impl(map([f] | _call("identity")));
        def unique_by(f): group_by(f) | map(.[0]); def unique: unique_by(.);)jq"},
    {"bsearch", R"jq(
        def _bsearch($x): bsearch($x);
        def bsearch($x): map(_call("rank")) | _bsearch($x | _call("rank"));)jq"},
    {"add", R"jq(
        def _concatenate: add;
        def add: map(values) | if any(numbers) then reduce .[] as $x (0; _add(.; $x))
            elif length > 1 then map(_unsealed) | _joined | _concatenate else .[0] end;
        def add(f): [f] | add;)jq"},
    {"index indices", R"jq(
        def _indices($x): indices($x);
        def indices($x): if type == "string" then _unsealed | explode | .[$x | _unsealed | explode]
            elif type == "array" and $x != [] then . as $all | ($x | arrays // [.]) as $part
                | _find($part[0]) | map(select(_same($all[.:. + ($part | length)]; $part)))
            else _indices($x) end;
        def index($x): indices($x)[0]; def rindex($x): indices($x)[-1];)jq"},
    {"contains inside", R"jq(
        def _holds($x): . as $all | if _type != ($x | _type) then _same(.; $x)
            elif type == "array" then all($x[]; . as $part | $all | _find($part) != []
                or any($all[]; _holds($part)))
            elif type == "object" then
                all($x | keys[]; . as $key | $all | has($key) and (.[$key] | _holds($x[$key])))
            elif _type == "string" then _unsealed | contains($x) else _same(.; $x) end;
        def _contains($x): if _type == ($x | _type) then _holds($x)
            else _unsealed | contains($x | _unsealed) end;
        def contains($x): _contains($x); def inside($all): . as $x | $all | _contains($x);)jq"},
    {"IN", R"jq(
        def IN(f; s): [s] as $all | any(f as $x | $all | _find($x); . != []);
        def IN(s): IN(.; s);)jq"},
    {"implode", R"jq(
        def _implode: if all(. >= 0 and . < 55296 or . > 57343 and . < 1114112) then implode
            else _fail("implode needs Unicode code points") end;
        def implode: _implode;)jq"},
    {"\\( @ format", R"jq(
        def _format($f): format($f) as $result
            | if $f == "base64d" and ($result | @base64 | rtrimstr("=") | rtrimstr("="))
                != (tostring | sub("=[=\\s]*$"; ""))
              then _fail("@base64d needs the base64 form of UTF-8 text")
              elif ($f == "sh" or $f == "csv" or $f == "tsv" or $f == "html")
                and any(.. | strings | explode | .[[0]]; . != [])
              then _fail("@" + $f + " cannot hold a zero byte") else $result end;
        def format($f): if $f == "json" or $f == "text" then _call($f)
            else _call("plain") | _format($f) end;)jq"},
    {"json tostring", R"jq(
        def tojson: _call("json"); def fromjson: _call("parse"); def tostring: _call("text");)jq"},
    {"select not", R"jq(
        def select(f): if f | _truth then . else empty end;
        def not: if _truth then false else true end;)jq"},
    {"type numbers strings", R"jq(
        def type: _type;
        def numbers: select(type == "number"); def strings: select(type == "string");)jq"},
    {"- * / %", R"jq(
        def _compute(a; b; f): b as $b | a | [., $b] | _operands | f | _exact;
        def _difference: if map(type) != ["array", "array"] then .[0] - .[1]
            else .[1] as $gone | .[0] | map(select(. as $x | $gone | _find($x) == [])) end;
        def _product: map(_number)
            | if map(strings | select(test("^[0-9].*[\\w%]$"))) == [] then .[0] * .[1] // ""
            else _fail("cannot multiply text such as 512M; remove its unit with rtrimstr") end;
        def _quotient: .[0] / .[1];
        def _remainder: map(_exact) | .[0] % .[1];
        def _minus(a; b): _compute(a; b; _difference); def _mod(a; b): _compute(a; b; _remainder);
        def _factor: if test("^0+$") then _term(0)
            else _fail("digits in quotes can be multiplied or repeated; remove the quotes to multiply") end;
        def _zeros($count): _bare * ($count | _number | floor) // "";
        def _multiply(a; b): b as $b | a as $a | if $a | _is_term then $a | _zeros($b)
            elif $b | _is_term then $b | _zeros($a) else _compute($a; $b; _product) end;
        def _opposite: -(_number); def _negate: _opposite;
        def _divide(a; b): _compute(a; b; _quotient);)jq"},
    {"< >", R"jq(
        def _order(a; b): b as $b | a | [., $b] | _operands | _comparable
            | if any(type == "boolean") then map(_as("boolean")) else . end | map(type) as [$s, $t]
            | if $s != $t then error("cannot compare a value of type \($s) with one of type \($t)")
              elif .[0] >= [] then map(_call("rank")) else . end
            | if .[0] < .[1] then -1 elif .[0] > .[1] then 1 else 0 end;
        def _less(a; b): _order(a; b) == -1; def _lesseq(a; b): _order(a; b) != 1;
        def _greater(a; b): _order(a; b) == 1; def _greatereq(a; b): _order(a; b) != -1;)jq"},
    {"== !=", "def _equal(a; b): _same(b; a); def _notequal(a; b): _same(b; a) | not;"},
    {"+ \\(", "def _plus(a; b): b as $b | _add(a; $b);"},
};

// Builtins whose input goes through a filter. The arguments A, B and C are numbers, and T is a
// condition. Not every libjq has all of them.
const struct {
    const char *filter;
    const char *calls;
} WRAPPED[] = {
    {"_unsealed", "length utf8bytelength explode ascii_downcase ascii_upcase trim ltrim rtrim "
                  "trimstr(a) startswith(a) endswith(a) split(a) split(a;b) splits(a) splits(a;b) "
                  "test(a) test(a;b) match(a) match(a;b) capture(a) capture(a;b) scan(a) scan(a;b) "
                  "sub(a;b) sub(a;b;c) gsub(a;b) gsub(a;b;c)"},
    {"_number",
     "floor ceil round trunc rint nearbyint fabs sqrt cbrt exp exp2 exp10 expm1 log log2 "
     "log10 log1p logb sin cos tan asin acos atan sinh cosh tanh asinh acosh atanh modf "
     "frexp todate todateiso8601 gmtime localtime strftime(a) strflocaltime(a)"},
    {"_call(\"plain\")", "join(a)"},
    {".", "range(A) range(A;B) range(A;B;C) pow(A;B) fmin(A;B) fmax(A;B) fmod(A;B) atan2(A;B) "
          "hypot(A;B) ldexp(A;B) nth(A) flatten(A) while(T;f) until(T;f) recurse(f;T)"},
};

// The sides of a + that are a string literal, or the result of `tostring` or of another +.
enum s_side_t { S_LEFT = 1, S_RIGHT = 2 };

// An open bracket, string or `if`, and the operand that is being read in it. Here, an operand is
// whatever binds more tightly than `and`.
struct s_level_t {
    std::string opener;
    std::string before;           // the token before the opener
    size_t start = 0;             // of the operand, in the output
    const char *filter = nullptr; // through which the operand must go
    bool is_made = false;         // it has a string literal, `tostring` or +
    size_t sides_at = 0;          // the digit in the output that has the s_side_t of its latest +
    bool is_choice = false;       // it follows // or a comma, so it is not the level's only result
    bool awaits_as = false;       // after `reduce` or `foreach`
};

bool s_is (const std::string &token, const char *words)
{
    return config_is_one_of ({token.data (), token.size ()}, words);
}

size_t s_token_bytes (const char *at, bool is_in_string)
{
    if (is_in_string) {
        return *at == '\\' && at[1] ? 2 : 1;
    }
    if (*at == '#') {
        return strcspn (at, "\n");
    }
    if (isdigit ((unsigned char) at[*at == '.'])) {
        char *end;
        (void) strtod (at, &end);
        return end - at;
    }
    size_t bytes = config_is_in (*at, ".$@");
    while (isalnum ((unsigned char) at[bytes]) || at[bytes] == '_') {
        bytes++;
    }
    if (bytes > 0) {
        return bytes;
    }
    bytes = strncmp (at, "?//", 3) == 0 ? 3 : strncmp (at, "//", 2) == 0 ? 2 : 1;
    return bytes + (config_is_in (*at, "+-*/%<>=!|") && at[bytes] == '=');
}

void s_note_made (s_level_t &level, std::string &out)
{
    level.is_made = true;
    if (level.sides_at) {
        out[level.sides_at] |= S_RIGHT;
    }
}

void s_end_operand (s_level_t &level, std::string &out)
{
    if (level.filter) {
        out.insert (level.start, " (");
        out += std::string ("|") + level.filter;
        out += strcmp (level.filter, "_term") != 0 ? ")" : level.is_made ? "(2))" : "(0))";
    }
    level.filter = nullptr;
    level.is_made = false;
    level.sides_at = 0;
}

// Append the closing quote. `next` begins the following token.
void s_end_string (const s_level_t &level, char next, std::string &out)
{
    const bool is_digits = out.size () > level.start &&
                           out.find_first_not_of ("0123456789", level.start) == std::string::npos;
    out += '"';
    if (level.before == ".") {
        return; // the name of a field
    }
    if (is_digits && (next == '*' || level.before == "*")) {
        out.insert (level.start - 1, "(");
        out += "|_factor)";
    } else if (config_is_in (next, "+-*/%<>=!") ||
               s_is (level.before, "+ - * / % < <= > >= == !=")) {
        // From 1.7 on, jq computes with two constants while it compiles, by its own rules.
        out += "[0:]";
    }
}

// Whether a level that ends before `next` gives a result that the expression has made.
bool s_gives_made (const s_level_t &level, char next)
{
    if (level.opener == "\"") {
        return level.before != ".";
    }
    const bool is_call = isalpha ((unsigned char) level.before[0]) &&
                         !s_is (level.before, "if then elif else and or try catch");
    return level.opener == "(" && level.is_made && !level.is_choice && !is_call &&
           !config_is_in (next, ".[");
}

// Append a token that neither opens nor closes a level.
void s_append_token (s_level_t &level, const std::string &token, std::string &out)
{
    const bool is_logic = s_is (token, "and or");
    if (is_logic || s_is (token, ", | ; : // = |= += -= *= /= %= //= then elif else") ||
        (token == "as" && !level.awaits_as)) {
        level.filter = is_logic ? "_truth" : level.filter;
        s_end_operand (level, out);
        out += token == "then" ? "|_truth then" : token;
        level.start = out.size ();
        level.is_choice = s_is (token, "// ,");
        level.filter = is_logic ? "_truth" : token == "+=" ? "_term" : nullptr;
        return;
    }
    out += token;
    if (token == "+") {
        // Adding this term wraps the left side. The + of "\(a)\(b)" does not get it.
        out += R"(("\ufdef"|_term()";
        level.sides_at = out.size ();
        out += std::to_string (level.is_made ? S_LEFT : 0) + "))+";
        level.is_made = true;
    } else if (token == "tostring") {
        s_note_made (level, out);
    } else if (s_is (token, "< <= > >= == !=")) {
        level.is_made = false;
        level.sides_at = 0;
    }
    level.awaits_as = s_is (token, "reduce foreach") || (level.awaits_as && token != "as");
}

std::string s_insert_calls (const std::string &expression)
{
    std::string out, last;
    std::vector<s_level_t> levels (1);
    for (const char *at = expression.c_str (); *at;) {
        s_level_t &level = levels.back ();
        const bool is_in_string = level.opener == "\"";
        const std::string token (at, s_token_bytes (at, is_in_string));
        at += token.size ();
        if (is_in_string ? !s_is (token, "\" \\(") : config_is_in (token[0], " \t\r\n#")) {
            out += token;
            continue;
        }
        const char next = at[strspn (at, " \t\r\n")];
        // Only the value itself may replace a refused operation. Anything else would pass for its result.
        if (last == "//" && token == ".") {
            out += "(_retract | empty) // ";
        }
        const char *after = at + strspn (at, " \t\r\n");
        if (token == "//" && !level.filter &&
            (next == '"' || isdigit ((unsigned char) next) || strncmp (after, "true", 4) == 0)) {
            level.filter = "_not_false"; // A default is for what is missing.
        }
        if (level.opener == "{" && s_is (last, "{ ,") && isalpha ((unsigned char) token[0])) {
            out += token; // a field may be named like a keyword
        } else if (is_in_string ? token == "\"" : s_is (token, ") ] } end") && levels.size () > 1) {
            const bool is_made = s_gives_made (level, next);
            if (is_in_string) {
                s_end_string (level, next, out);
            } else {
                s_end_operand (level, out);
                out += token;
            }
            levels.pop_back ();
            if (is_made) {
                s_note_made (levels.back (), out);
            }
        } else if (isdigit ((unsigned char) token[0]) && config_is_in (next, "+-*/%")) {
            out += "(" + token + "|_unsealed)"; // not a constant either
        } else if (token == "tonumber" && next == '?') {
            out += " ([tonumber?])[]"; // or libjq 1.6 hides later errors too
        } else if (s_is (token, "( [ { \" \\( if")) {
            out += token;
            levels.push_back ({token, last, out.size ()});
        } else {
            s_append_token (level, token, out);
        }
        last = token;
    }
    return out;
}

// The words or calls of a list that the expression may use.
std::vector<std::string> s_used (const char *expression, const char *list)
{
    std::vector<std::string> used;
    std::istringstream words (list);
    for (std::string word; words >> word;) {
        if (strstr (expression, word.substr (0, word.find ('(')).c_str ())) {
            used.push_back (word);
        }
    }
    return used;
}

void s_wrap (const std::string &call, const char *filter, dt_buffer_t *out)
{
    dt_buffer_printf (out, "def _jq_%s: %s | ", call.c_str (), filter);
    for (const char letter : call) {
        dt_buffer_printf (out, "%c%s", letter,
                          config_is_in (letter, "ABC") ? "|_number"
                          : letter == 'T'              ? "|_truth"
                                                       : "");
    }
    dt_buffer_printf (out, "; def %s: _jq_%s;", call.c_str (), call.c_str ());
}

} // namespace

void config_jq_source (const char *expression, dt_buffer_t *out)
{
    const size_t start = out->bytes;
    config_print (out, BASICS);
    for (const auto &row : WRAPPED) {
        for (const std::string &call : s_used (expression, row.calls)) {
            s_wrap (call, row.filter, out);
        }
    }
    for (const auto &row : DEFINITIONS) {
        config_print (out, s_used (expression, row.words).empty () ? "" : row.text);
    }
    std::replace (out->data + start, out->data + out->bytes, '\n', ' ');
    dt_buffer_printf (out, " . as [$root, $name, $_first] | .[3] | %s%c",
                      s_insert_calls (std::string ("(") + expression + "\n)").c_str (), 0);
}
