// Kainjow Mustache builds the tree of sections and renders it, and asks s_context_t for values.
//
// It tells a context neither the line nor the kind of a tag, and it mishandles blank lines. So it
// gets an outline of the template, in which the text before each tag is a numbered variable:
// "a{{#b}}c{{/b}}" becomes "{{&0}}{{#n0}}{{&1}}{{/n0}}{{&2}}". The number identifies the next tag.
//
// Any text can be the name of a key. So a tag that looks like an expression is still a name wherever
// the document has that name.

#include <algorithm>
#include <cstring>
#include <deque>
#include <memory>
#include <mustache.hpp>
#include <string_view>

extern "C" {
#include "dtkv/service/config/config_jq.h"
#include "dtkv/service/config/config_layer.h"
#include "dtkv/service/config/config_output.h"
#include "dtkv/service/config/config_private.h"
#include "dtkv/service/config/config_template.h"
#include "transport/protocol/protocol_name.h"
}

namespace mustache = kainjow::mustache;

namespace {

constexpr size_t TEMPLATE_BYTES_MAX = 16 << 20;
constexpr size_t TAGS_MAX = 100000;
constexpr size_t STEPS_MAX = 50000000; // nested sections multiply the work, even without output
constexpr size_t NONE = std::string::npos;

struct s_tag_t {
    std::string before; // the literal text before the tag
    std::string name;
    char kind = '!'; // one of & # ^ / ! =
    uint32_t line = 1;
    size_t outline_end = 0; // where the tag ends in the outline

    std::string expression;   // empty if the tag can only be a name
    std::string first;        // the name with which the expression begins, or empty
    bool is_piped = false;    // a | follows that name, so its value is the input
    bool may_lack = false;    // that name may be missing
    bool is_doubtful = false; // the tag is a name if it does not compile, as "Q1 - sales" is
    std::shared_ptr<config_jq_t> program; // null until it is compiled, and if it is invalid
    std::string flaw;                     // why it is invalid
    uint32_t flaw_line = 0;
};

struct s_destroy_t {
    void operator() (config_value_t *value) const
    {
        config_value_destroy (&value);
    }
};
using s_results_t = std::unique_ptr<config_value_t, s_destroy_t>;

// Thrown within this file only.
struct s_failure_t {
    config_error_t error;
};

struct s_buffer_t : dt_buffer_t {
    ~s_buffer_t ()
    {
        dt_buffer_deinit (this);
    }
};

} // namespace

struct config_template {
    std::string file;
    config_format_t format = CONFIG_FORMAT_NONE; // of the output
    std::vector<s_tag_t> tags; // the last is an empty comment at the end of the file
    std::unique_ptr<mustache::mustache> engine; // null for a jq program, which is the only tag
    uint32_t untraced = 0;
    volatile uint32_t *trace = &untraced; // the line of the latest expression

    [[noreturn]] void fail (const s_tag_t &tag, const std::string &cause,
                            const config_value_t *value = nullptr) const
    {
        config_error_t error;
        config_error_set (&error, file.c_str (), tag.line, value, "%s", cause.c_str ());
        throw s_failure_t{error};
    }
};

namespace {

std::string s_shown (const std::string &text)
{
    return text.substr (0, config_shown (text.size ()));
}

bool s_starts_with (std::string_view text, std::initializer_list<std::string_view> words)
{
    return std::any_of (words.begin (), words.end (), [text] (std::string_view word) {
        return text.substr (0, word.size ()) == word;
    });
}

bool s_starts_with_variable (std::string_view text)
{
    return s_starts_with (text, {"$ENV", "$root", "$name"});
}

// Recognize `NAME | filter`, `NAME == value` and the like, and expressions that stand alone.
void s_find_expression (s_tag_t &tag)
{
    const std::string &name = tag.name;
    const size_t end = name.find_first_of (" \t\r\n|\"(");
    const size_t rest = name.find_first_not_of (" \t\r\n", end);
    const size_t open = name.find ('(');
    const bool starts_as_jq = config_is_in (name[0], ".([\"") || s_starts_with_variable (name);
    if (name == "." || name == ".*") {
        return;
    }
    const std::string_view after = starts_as_jq || rest == NONE ? "" : name.c_str () + rest;
    const bool is_marked = name.find_first_of ("|\"<=>$") != NONE || name.find (" .") != NONE;
    const bool computes = s_starts_with (after, {"+ ", "- ", "* ", "/ ", "% ", "and ", "or "});
    if (s_starts_with (after, {"|", "== ", "!= ", "< ", "<= ", "> ", ">= ", "// "}) ||
        (computes && (is_marked || tag.kind == '&'))) {
        tag.first = name.substr (0, end);
        tag.is_piped = after[0] == '|';
        tag.is_doubtful = computes && !is_marked;
        tag.may_lack = s_starts_with (after, {"// "});
        tag.expression = tag.is_piped ? "." : "$_first";
        // Other functions of jq, such as `type` and `max`, would hide a missing key.
        if (!tag.may_lack &&
            (tag.first == "now" || (!tag.is_piped && config_digit (name[0]) < 10 &&
                                    config_type_accepts (CONFIG_NUMBER, name.data (), end)))) {
            tag.expression = "(" + tag.expression + " // " + tag.first + ")";
            tag.may_lack = true;
        }
        tag.expression += name.substr (end);
    } else if (starts_as_jq || name.find_first_of ("|\"") != NONE || name.find (" .") != NONE ||
               (open != NONE && name[open - 1] != ' ')) {
        tag.expression = name;
    }
}

// Fill in the newest tag from the text after its opening delimiter. Return where the tag ends.
size_t s_read_tag (config_template_t &self, std::string_view text, size_t at,
                   mustache::delimiter_set<std::string> &delimiters)
{
    s_tag_t &tag = self.tags.back ();
    at += strspn (text.data () + at, " \t\r\n");
    const bool has_kind = at < text.size () && config_is_in (text[at], "&#^/!={><$") &&
                          !s_starts_with_variable (text.substr (at));
    char kind = has_kind ? text[at++] : '&';
    if (config_is_in (kind, "><$")) {
        self.fail (tag, "partials and template inheritance are not supported");
    }
    std::string close = (kind == '{' ? "}" : kind == '=' ? "=" : "") + delimiters.end;
    size_t end = text.find (close, at);
    if (end == NONE) {
        self.fail (tag, "the tag is not closed with " + s_shown (close));
    }
    tag.kind = kind == '{' ? '&' : kind;
    tag.name = mustache::trim (std::string (text.substr (at, end - at)));
    if (tag.name.empty () && !config_is_in (kind, "!/")) {
        self.fail (tag, "the tag has no name");
    }
    if (config_is_in (tag.kind, "&#^")) {
        s_find_expression (tag);
    }
    if (kind == '=') {
        std::istringstream words (tag.name);
        if (tag.name.size () > 100 || !(words >> delimiters.begin >> delimiters.end) ||
            !words.eof ()) {
            self.fail (tag, "expected two short delimiters, as in {{=<% %>=}}");
        }
    }
    return end + close.size ();
}

// Split a text that is followed by a zero. A line that has only a tag without output is left out.
void s_find_tags (config_template_t &self, std::string_view text)
{
    mustache::delimiter_set<std::string> delimiters;
    uint32_t line = 1;
    for (size_t at = 0;;) {
        size_t start = text.find (delimiters.begin, at);
        s_tag_t &tag = self.tags.emplace_back ();
        tag.before = text.substr (at, start - at);
        tag.line = line + std::count (tag.before.begin (), tag.before.end (), '\n');
        if (start == NONE) {
            return;
        }
        if (self.tags.size () > TAGS_MAX) {
            self.fail (tag, "the template has more than " + std::to_string (TAGS_MAX) + " tags");
        }
        size_t end = s_read_tag (self, text, start + delimiters.begin.size (), delimiters);
        size_t left = at + (tag.before.find_last_not_of (" \t") + 1);
        size_t right = text.find_first_not_of (" \t\r", end);
        if (tag.kind != '&' && (left == 0 || text[left - 1] == '\n') &&
            (right == NONE || text[right] == '\n')) {
            tag.before.resize (left - at);
            end = right == NONE ? text.size () : right + 1;
        }
        line = tag.line + std::count (text.begin () + start, text.begin () + end, '\n');
        at = end;
    }
}

void s_compile (config_template_t &self)
{
    std::unordered_map<std::string_view, size_t> names;
    std::string outline = ".";          // the library can drop output that is all blank
    std::vector<std::string_view> open; // the names of the open sections
    for (size_t i = 0; i < self.tags.size (); i++) {
        s_tag_t &tag = self.tags[i];
        if (config_is_in (tag.kind, "#^")) {
            open.push_back (tag.name);
        } else if (tag.kind == '/' && !open.empty ()) {
            tag.name = tag.name.empty () ? open.back () : tag.name;
            open.pop_back ();
        } else if (tag.kind == '/' && tag.name.empty ()) {
            self.fail (tag, "no section is open");
        }
        if (open.size () > CONFIG_DEPTH_MAX) {
            self.fail (tag,
                       "nested more than " + std::to_string (CONFIG_DEPTH_MAX) + " levels deep");
        }
        outline += "{{&" + std::to_string (i) + "}}";
        if (tag.kind != '=') {
            size_t name = names.emplace (tag.name, i).first->second;
            outline += std::string ("{{") + tag.kind + 'n' + std::to_string (name) + "}}";
        }
        tag.outline_end = outline.size ();
    }
    self.engine = std::make_unique<mustache::mustache> (outline);
    if (!self.engine->is_valid ()) {
        const std::string &message = self.engine->error_message (); // ends with an offset
        size_t offset = std::stoul (message.substr (message.rfind (' ')));
        auto tag =
            std::find_if (self.tags.begin (), self.tags.end () - 1,
                          [offset] (const s_tag_t &each) { return each.outline_end > offset; });
        self.fail (*tag, "the section " + s_shown (tag->name) +
                             (tag->kind == '/' ? " is not open" : " is not closed"));
    }
}

// The text "false" counts too, because `dtctl put` and .env files have no booleans.
bool s_is_false (const config_value_t *value)
{
    return !value || value->type == CONFIG_NULL || value->count + value->bytes == 0 ||
           config_is_one_of (config_text (value), "false");
}

bool s_has_name (const config_value_t *value, const dt_buffer_t &name)
{
    return config_value_find (value, name.data, name.bytes) ||
           std::any_of (value->children, value->children + value->count,
                        [&name] (const config_value_t *child) { return s_has_name (child, name); });
}

// Report an invalid expression even if its section is skipped, unless it is probably a name.
void s_check_expression (const config_template_t &self, const s_tag_t &tag,
                         const config_value_t *document)
{
    const size_t odd = tag.name.find_first_of (" \"");
    const size_t start = tag.name.rfind ('.', odd) + 1;
    const size_t end = std::min (tag.name.find ('.', odd), tag.name.size ());
    s_buffer_t name{};
    protocol_name_unescape (&name, tag.name.data () + start, end - start);
    if (!self.engine || tag.name[0] == '.' || (odd != NONE && !s_has_name (document, name))) {
        s_tag_t place;
        place.line = tag.line + tag.flaw_line - 1;
        self.fail (place, tag.flaw);
    }
}

// Shows a document to the library, one value at a time.
class s_context_t : public mustache::basic_context<std::string> {
  public:
    s_context_t (const config_template_t &parsed, const config_value_t *document)
        : source (parsed), tag (parsed.tags.data ())
    {
        scopes.push_back ({document, nullptr});
    }

    // Run the current tag's expression.
    s_results_t evaluate () const
    {
        const scope_t &scope = scopes.back ();
        const config_value_t *first = tag->first.empty () ? nullptr : find (tag->first);
        s_results_t name;
        if (scope.item && tag->first == "*") {
            name.reset (config_value_new (CONFIG_TEXT, scope.item->name, scope.item->name_bytes));
            first = name.get ();
        }
        if (!first && !tag->first.empty () && !tag->may_lack) {
            source.fail (*tag, s_shown (tag->first) + " is missing", scope.item);
        }
        *source.trace = source.engine ? tag->line : 0;
        if (!root) {
            root.reset (config_jq_root_new (scopes.front ().value), config_jq_root_destroy);
        }
        config_error_t error;
        s_results_t results (config_jq_run (tag->program.get (), root.get (),
                                            tag->is_piped ? first : scope.value,
                                            tag->is_piped ? nullptr : first, scope.item, &error));
        if (!results) {
            source.fail (source.engine ? *tag : source.tags.back (), error.text, scope.item);
        }
        return results;
    }

    // Fail unless the output is valid in its format, and has the printed values as they are.
    void check_output (std::string_view text) const
    {
        config_error_t error;
        const int rc = config_output_check (source.format, text.data (), text.size (),
                                            printed.data (), printed.size (), &error);
        if (rc != 0) {
            s_tag_t place;
            place.line = error.line;
            source.fail (place, error.text);
        }
    }

    void push (const mustache::data *data) override
    {
        const scope_t &outer = scopes.back ();
        if (outer.answer.is_list ()) {
            const config_value_t *item =
                outer.section->children[data - outer.answer.list_value ().data ()];
            scopes.push_back ({item, item});
        } else {
            scopes.push_back ({outer.section, outer.item});
        }
    }

    void pop () override
    {
        scopes.pop_back ();
    }

    const mustache::data *get (const std::string &name) const override
    {
        mustache::data &answer = scopes.back ().answer;
        if (name[0] == 'n') {
            answer = tag->kind == '&' ? mustache::data (variable ()) : section ();
        } else {
            tag = &source.tags[std::stoul (name)];
            answer = mustache::data (tag->before);
        }
        if (answer.is_string ()) {
            if (name[0] == 'n') {
                note_printed (answer.string_value ());
            }
            note_output (answer.string_value ());
            bytes += answer.string_value ().size ();
        }
        if (++steps > STEPS_MAX || bytes > CONFIG_FILE_BYTES_MAX) {
            source.fail (*tag, "the output needs more than " +
                                   std::to_string (CONFIG_FILE_BYTES_MAX >> 20) + " MiB or " +
                                   std::to_string (STEPS_MAX) + " steps");
        }
        return answer.is_false () ? nullptr : &answer;
    }

    const mustache::data *get_partial (const std::string &) const override
    {
        return nullptr;
    }

  private:
    struct scope_t {
        const config_value_t *value;
        const config_value_t *item;              // the current item of the innermost loop, or null
        const config_value_t *section = nullptr; // the value of the latest section in this scope
        mustache::data answer{false};            // the latest answer, which the library borrows
        s_results_t results{};                   // of that section's expression
    };

    // Only the first segment of a path is also looked for in the outer scopes.
    const config_value_t *lookup (std::string_view path) const
    {
        auto scope = scopes.rbegin ();
        const config_value_t *value = scope->value;
        for (size_t at = 0; path != "." && value && at <= path.size ();) {
            size_t end = std::min (path.find ('.', at), path.size ());
            dt_buffer_clear (&segment);
            protocol_name_unescape (&segment, path.data () + at, end - at);
            value = config_value_find (value, segment.data, segment.bytes);
            for (; !value && at == 0 && ++scope != scopes.rend (); steps++) {
                value = config_value_find (scope->value, segment.data, segment.bytes);
            }
            at = end + 1;
        }
        return value;
    }

    // As lookup, but the path may also lead through names that contain dots.
    const config_value_t *find (std::string_view path) const
    {
        const config_value_t *value = lookup (path);
        if (value || path.find ('.') == NONE) {
            return value;
        }
        dt_buffer_clear (&segment);
        protocol_name_unescape (&segment, path.data (), path.size ());
        for (auto scope = scopes.rbegin (); !value && scope != scopes.rend (); ++scope, steps++) {
            value = config_layer_seek (scope->value, segment.data, segment.bytes);
        }
        return value;
    }

    // Plain Mustache decides these sections in a way that their author hardly means.
    void check_section (const config_value_t *value, bool is_computed) const
    {
        const bool may_be_flag =
            value && (value->type == CONFIG_TEXT || (value->type == CONFIG_NUMBER && !is_computed));
        if (may_be_flag && !s_is_false (value) &&
            config_type_convert (CONFIG_BOOLEAN, value->text, value->bytes, &segment) &&
            *segment.data == 'f') {
            source.fail (*tag, s_shown (tag->name) + " " CONFIG_JQ_DOUBT, scopes.back ().item);
        }
        if (!value && (tag->name.find_first_of ("<>") != NONE || tag->name.find ("==") != NONE ||
                       tag->name.find ("!=") != NONE)) {
            source.fail (*tag, s_shown (tag->name) +
                                   " is missing; to compare, put spaces around the operator");
        }
    }

    // Note a value that the tag prints, unless that is meant to be syntax: an expression has escaped it,
    // or it is a block of lines, or a comment.
    void note_printed (const std::string &text) const
    {
        const bool is_block =
            source.format != CONFIG_FORMAT_JSON && source.format != CONFIG_FORMAT_JSONC;
        const bool is_escaped = tag->expression.find ("json") != NONE ||
                                tag->expression.find ("sub") != NONE ||
                                tag->expression.find ("@sh") != NONE;
        if (!is_escaped &&
            !(is_block && (line_start == 0 || line_start == '#' || line_start == ';')) &&
            config_output_is_risky (source.format, text.data (), text.size ())) {
            const std::string &kept = texts.emplace_back (text);
            printed.push_back ({kept.data (), kept.size (), tag->line});
        }
    }

    void note_output (const std::string &text) const
    {
        const size_t start = text.rfind ('\n') + 1, first = text.find_first_not_of (" \t", start);
        if (start > 0 || line_start == 0) {
            line_start = first == NONE ? '\0' : text[first];
        }
    }

    std::string variable () const
    {
        const config_value_t *item = scopes.back ().item;
        if (item && tag->name == "*") {
            return {item->name, item->name_bytes};
        }
        const config_value_t *value = find (tag->name);
        if (!value && tag->program) {
            return result ();
        }
        if (!value && tag->is_doubtful && find (tag->first)) {
            source.fail (*tag, tag->flaw, item);
        }
        if (value && value->type == CONFIG_MAP && config_value_get (value, "")) {
            value = config_value_get (value, "");
        }
        if (!value || config_value_is_container (value)) {
            source.fail (*tag,
                         s_shown (tag->name) +
                             (value ? " is a map or list, not a single value; use a section"
                                    : " is missing"),
                         item);
        }
        return {value->text, value->type == CONFIG_NULL ? 0 : value->bytes};
    }

    std::string result () const
    {
        const s_results_t results = evaluate ();
        const config_value_t *value = results->count ? results->children[0] : nullptr;
        if (results->count > 1 || (value && config_value_is_container (value))) {
            source.fail (*tag, "the result is not a single value; use join, tojson or a section",
                         scopes.back ().item);
        }
        return value && value->type != CONFIG_NULL ? std::string (value->text, value->bytes) : "";
    }

    // A boolean, or a list with a placeholder for each item of a loop.
    mustache::data section () const
    {
        std::string_view path = tag->name;
        bool is_loop = path == "*" || (path.size () > 1 && path.substr (path.size () - 2) == ".*");
        if (is_loop) {
            path = path.size () > 2 ? path.substr (0, path.size () - 2) : ".";
        }
        const config_value_t *value = find (path);
        const bool is_computed = !value && tag->program;
        if (is_computed) {
            const config_value_t *results = (scopes.back ().results = evaluate ()).get ();
            value = results->count == 1 ? results->children[0] : results;
            if (value->type == CONFIG_BOOLEAN) { // A condition keeps the current value.
                scopes.back ().section = scopes.back ().value;
                return !s_is_false (value);
            }
        }
        if (!value && is_loop && tag->kind == '#') {
            std::string name = s_shown (std::string (path));
            source.fail (*tag,
                         name + " is missing; if the map is optional, loop with {{#" + name +
                             "}}{{#*}}",
                         scopes.back ().item);
        }
        check_section (value, is_computed);
        if (s_is_false (value)) {
            return false;
        }
        if (is_loop && !config_value_is_container (value)) {
            source.fail (*tag, "a loop needs a map or list, not a single value", value);
        }
        scopes.back ().section = value;
        if (tag->kind == '#' && (is_loop || value->type == CONFIG_LIST)) {
            steps += value->count;
            return mustache::list (value->count, mustache::data (true));
        }
        return true;
    }

    // The library declares get as const.
    const config_template_t &source;
    mutable const s_tag_t *tag; // the tag that is being rendered
    mutable std::deque<scope_t> scopes;
    mutable std::shared_ptr<config_jq_root_t> root; // made for the first expression
    mutable s_buffer_t segment{};                   // scratch space
    mutable std::deque<std::string> texts;          // which `printed` points to
    mutable std::vector<config_printed_t> printed;
    mutable char line_start = 0; // the first byte of the output's last line that is not blank
    mutable size_t steps = 0;
    mutable size_t bytes = 0;
};

// A Mustache template may have any name, and jq has no use for two braces outside a string.
bool s_is_program (std::string_view file, std::string_view text)
{
    return file.size () > 3 && file.substr (file.size () - 3) == ".jq" && text.find ("{{") == NONE;
}

// As `jq --raw-output` does.
void s_run_program (const config_template_t &self, const s_context_t &context, dt_buffer_t *out)
{
    const s_results_t results = context.evaluate ();
    s_buffer_t text{};
    config_error_t error;
    if (results->count == 0) {
        self.fail (self.tags.back (), "the program has no result");
    }
    for (size_t i = 0; i < results->count; i++) {
        const config_value_t *value = results->children[i];
        if (value->type == CONFIG_TEXT) {
            dt_buffer_append (&text, value->text, value->bytes);
            config_print (&text, "\n");
        } else if (config_write (CONFIG_FORMAT_JSON, value, &text, &error) != 0) {
            self.fail (self.tags.back (), error.text);
        }
    }
    context.check_output ({config_span (&text).data, text.bytes});
    dt_buffer_append (out, text.data, text.bytes);
}

} // namespace

int config_template_new (const char *file, const void *data, size_t bytes,
                         config_template_t **self_p, config_error_t *error)
{
    if (bytes > TEMPLATE_BYTES_MAX) {
        return CONFIG_FAIL (error, file, 0, nullptr, "the template is larger than %zu MiB",
                            TEMPLATE_BYTES_MAX >> 20);
    }
    s_buffer_t text{};
    if (config_decode (file, data, bytes, &text, error) != 0) {
        return DT_ERR_INVALID;
    }
    try {
        auto self = std::make_unique<config_template_t> ();
        self->file = file;
        if (s_is_program (file, config_span (&text).data)) {
            self->tags.resize (2);
            self->tags.front ().expression = " " + std::string (config_span (&text).data);
            self->tags.back ().line = 0; // jq does not say where a running program has failed
        } else {
            s_find_tags (*self, config_span (&text).data);
            s_compile (*self);
        }
        *self_p = self.release ();
        return 0;
    } catch (const s_failure_t &failure) {
        *error = failure.error;
        return DT_ERR_INVALID;
    }
}

void config_template_destroy (config_template_t **self_p)
{
    delete *self_p;
    *self_p = nullptr;
}

void config_template_aim (config_template_t *self, const char *target)
{
    self->format = config_format_of_file (self->file.substr (0, self->file.rfind ('.')).c_str ());
    if (self->format == CONFIG_FORMAT_NONE) {
        self->format = config_format_of_file (target);
    }
}

bool config_template_has_expressions (const config_template_t *self)
{
    return std::any_of (self->tags.begin (), self->tags.end (),
                        [] (const s_tag_t &tag) { return !tag.expression.empty (); });
}

void config_template_trace (config_template_t *self, volatile uint32_t *line)
{
    self->trace = line;
}

void config_template_compile (config_template_t *self)
{
    for (s_tag_t &tag : self->tags) {
        if (tag.expression.empty () || tag.program || tag.flaw_line) {
            continue;
        }
        // In a section, a missing value is false.
        const bool is_section = config_is_in (tag.kind, "#^");
        const std::string text =
            is_section ? "(" + tag.expression + "\n) | values" : tag.expression;
        config_error_t error;
        *self->trace = tag.line;
        if (config_jq_t *program = config_jq_new (text.c_str (), &error)) {
            tag.program.reset (program, config_jq_destroy);
        } else {
            tag.flaw = error.text;
            tag.flaw_line = std::min<uint32_t> (
                error.line, 1 + std::count (tag.expression.begin (), tag.expression.end (), '\n'));
        }
    }
}

int config_template_render (config_template_t *self, const config_value_t *document,
                            dt_buffer_t *out, config_error_t *error)
{
    try {
        config_template_compile (self);
        for (const s_tag_t &tag : self->tags) {
            if (tag.flaw_line && !tag.is_doubtful) {
                s_check_expression (*self, tag, document);
            }
        }
        s_context_t context (*self, document);
        if (!self->engine) {
            s_run_program (*self, context, out);
            return 0;
        }
        std::ostringstream stream;
        stream.exceptions (std::ios::badbit); // without memory, end rather than cut the output
        std::string text = self->engine->render (context, stream).str ();
        context.check_output (std::string_view (text).substr (1));
        dt_buffer_append (out, text.data () + 1, text.size () - 1); // without the outline's dot
        return 0;
    } catch (const s_failure_t &failure) {
        *error = failure.error;
        return DT_ERR_INVALID;
    }
}
