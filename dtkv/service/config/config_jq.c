// jq has only doubles and valid UTF-8, and gives null for what is missing. So:
//
// - A number or text that jq would change enters sealed (config_jq_value.h). The number becomes a
//   number again on the way out. The text cannot get out.
// - A null gets out only under a name that has a null in the document, or sealed.
// - The functions that make text send their input the same way out (config_jq_source.h).

#include "dtkv/service/config/config_jq.h"

#include <jq.h>
#include <math.h>
#include <stdlib.h>

#include "base/dt_memory.h"
#include "base/dt_text.h"
#include "dtkv/service/config/config_jq_source.h"
#include "dtkv/service/config/config_jq_value.h"
#include "dtkv/service/config/config_private.h"

#define S_MISSING                                                                                  \
    "a value is missing or null; give a default with //, or allow null with | nullable"

#define S_NOT_JSON "fromjson needs JSON text"

extern char **environ;

struct config_jq_root {
    const config_value_t *document;
    jv value;
    jv null_names; // An object with the names that have a null. Items of lists have the empty name.
    bool has_secrets;
};

struct config_jq {
    jq_state *state;
    jv message;             // The first error of the compiler, or the prelude's latest request.
    jv refusal;             // The first error of the run that `try` must not hide, or null.
    config_jq_root_t *root; // During a run.
    bool has_null_input;    // The run's input is a stored null, and not a missing value.
    bool may_retract;       // The refusal is the answer to the latest request.
};

// On the way out of jq.
typedef struct {
    jv null_names;     // Borrowed.
    dt_buffer_t path;  // Of the value that is being converted.
    const char *cause; // Of the failure.
} s_exit_t;

static jv s_string (config_span_t text)
{
    return dt_utf8_is_valid (text.data, text.bytes) && !config_jq_has_seal (text)
               ? jv_string_sized (text.data, (int) text.bytes)
               : config_jq_seal (CONFIG_TEXT, text);
}

static jv s_number (const config_value_t *value, bool seals)
{
    const double number = strtod (value->text, NULL);
    size_t digits = 0;
    for (const char *at = value->text; *at && *at != 'e' && *at != 'E'; at++) {
        digits += *at <= '9' && *at >= (digits ? '0' : '1');
    }
    jv shown = jv_dump_string (jv_number (number), 0);
    const bool is_exact = fabs (number) < CONFIG_JQ_EXACT_END &&
                          (isnormal (number) || digits == 0) &&
                          (digits <= 15 || strcmp (jv_string_value (shown), value->text) == 0);
    jv_free (shown);
    return is_exact ? jv_number (number)
           : seals  ? config_jq_seal (CONFIG_NUMBER, config_text (value))
                    : jv_string (value->text);
}

static jv s_environment (void)
{
    jv result = jv_object ();
    for (char **entry = environ; *entry; entry++) {
        const char *sign = strchr (*entry, '=');
        if (sign) {
            result =
                jv_object_set (result, s_string ((config_span_t){*entry, (size_t) (sign - *entry)}),
                               s_string ((config_span_t){sign + 1, strlen (sign + 1)}));
        }
    }
    return result;
}

static jv s_enter (config_jq_root_t *root, const config_value_t *value, bool seals)
{
    root->has_secrets |= (value->marks & PROTOCOL_MARK_SECRET) != 0;
    if (!config_value_is_container (value)) {
        return value->type == CONFIG_NUMBER    ? s_number (value, seals)
               : value->type == CONFIG_BOOLEAN ? jv_bool (*value->text == 't')
               : value->type == CONFIG_NULL    ? jv_null ()
                                               : s_string (config_text (value));
    }
    const bool is_map = value->type == CONFIG_MAP;
    jv result = is_map ? jv_object () : jv_array ();
    for (size_t i = 0; i < value->count; i++) {
        const config_value_t *child = value->children[i];
        jv name = s_string (is_map ? config_name (child) : CONFIG_EMPTY);
        if (child->type == CONFIG_NULL) {
            root->null_names = jv_object_set (root->null_names, jv_copy (name), jv_true ());
        }
        jv item = s_enter (root, child, seals);
        result =
            is_map ? jv_object_set (result, jv_copy (name), item) : jv_array_append (result, item);
        jv_free (name);
    }
    return result;
}

static config_value_t *s_refuse (s_exit_t *self, const char *cause)
{
    self->cause = cause;
    return NULL;
}

static config_value_t *s_leave_string (s_exit_t *self, config_span_t text)
{
    if (!config_jq_has_seal (text)) {
        return config_value_new (CONFIG_TEXT, text.data, text.bytes);
    }
    config_value_t *value = config_jq_unseal (CONFIG_NUMBER, text);
    if (value || (value = config_jq_unseal (CONFIG_NULL, text))) {
        return value;
    }
    value = config_jq_unseal (CONFIG_TEXT, text);
    const char *cause =
        value ? "a value is not UTF-8 text; print it with a plain tag"
              : "a long number, or a value that is not UTF-8, cannot be cut or joined";
    config_value_destroy (&value);
    return s_refuse (self, cause);
}

static config_value_t *s_leave_scalar (s_exit_t *self, jv value, bool may_be_null)
{
    const jv_kind kind = jv_get_kind (value);
    if (kind == JV_KIND_STRING) {
        return s_leave_string (self, config_jq_span (value));
    }
    if (kind == JV_KIND_NULL && !may_be_null) {
        return s_refuse (self, S_MISSING);
    }
    if (kind == JV_KIND_NUMBER && !(fabs (jv_number_value (value)) < CONFIG_JQ_EXACT_END)) {
        return s_refuse (self, CONFIG_JQ_INEXACT);
    }
    jv text = config_jq_dump (value);
    config_value_t *result =
        config_value_new (kind == JV_KIND_NUMBER ? CONFIG_NUMBER
                          : kind == JV_KIND_NULL ? CONFIG_NULL
                                                 : CONFIG_BOOLEAN,
                          config_jq_span (text).data, config_jq_span (text).bytes);
    jv_free (text);
    return result;
}

// Borrows the value. NULL: see `cause`.
static config_value_t *s_leave (s_exit_t *self, jv value, bool may_be_null, int depth)
{
    const bool is_map = jv_get_kind (value) == JV_KIND_OBJECT;
    if (!is_map && jv_get_kind (value) != JV_KIND_ARRAY) {
        return s_leave_scalar (self, value, may_be_null);
    }
    if (depth > CONFIG_DEPTH_MAX) {
        return s_refuse (self, "the result is nested too deeply");
    }
    config_value_t *result = config_value_new (is_map ? CONFIG_MAP : CONFIG_LIST, NULL, 0);
    const size_t path_bytes = self->path.bytes;
    jv keys = jv_keys_unsorted (jv_copy (value));
    for (int i = 0; !self->cause && i < jv_array_length (jv_copy (keys)); i++) {
        jv key = jv_array_get (jv_copy (keys), i);
        jv item = jv_get (jv_copy (value), jv_copy (key));
        const config_span_t name = is_map ? config_jq_span (key) : CONFIG_EMPTY;
        const bool is_listed = jv_object_has (jv_copy (self->null_names), s_string (name));
        self->path.bytes = path_bytes;
        dt_buffer_printf (&self->path, is_map ? ".%.100s" : "[]%s", name.data);
        config_value_t *child = config_jq_has_seal (name)
                                    ? s_refuse (self, "a name is not UTF-8 text")
                                    : s_leave (self, item, is_listed, depth + 1);
        if (child && is_map) {
            config_value_put (result, name.data, name.bytes, child);
        } else if (child) {
            config_value_append (result, child);
        }
        jv_free (key);
        jv_free (item);
    }
    jv_free (keys);
    if (self->cause) {
        config_value_destroy (&result);
    }
    return result;
}

// Consumes the value. NULL: `failure` is an error of jq.
static config_value_t *s_take (const config_jq_t *self, jv value, jv *failure)
{
    s_exit_t way = {.null_names = self->root->null_names};
    config_value_t *result = s_leave (&way, value, self->has_null_input, 0);
    if (!result) {
        *failure = jv_invalid_with_msg (jv_string_fmt ("%.*s%s%s", config_shown (way.path.bytes),
                                                       config_span (&way.path).data,
                                                       way.path.bytes ? ": " : "", way.cause));
    }
    dt_buffer_deinit (&way.path);
    jv_free (value);
    return result;
}

static jv s_parse (config_jq_t *self, const config_value_t *text)
{
    config_value_t *parsed;
    config_error_t error;
    if (config_read (CONFIG_FORMAT_JSON, NULL, text->text, text->bytes, &parsed, &error) != 0) {
        return jv_invalid_with_msg (jv_string_fmt (S_NOT_JSON " (%s)", error.text));
    }
    jv result = s_enter (self->root, parsed, true);
    config_value_destroy (&parsed);
    return result;
}

// Answer "number", "boolean" or "truth". Consumes the string, which may be sealed.
static jv s_answer_string (config_jq_t *self, const char *function, jv string)
{
    const config_span_t text = config_jq_span (string);
    config_value_t *value =
        config_jq_read (*function == 'n' ? CONFIG_NUMBER : CONFIG_BOOLEAN, text);
    const bool is_doubtful =
        *function == 't' && value && *value->text == 'f' && !config_is_one_of (text, "false");
    jv result = is_doubtful ? jv_invalid_with_msg (jv_string ("a condition " CONFIG_JQ_DOUBT))
                : value     ? s_enter (self->root, value, true)
                            : jv_copy (string);
    config_value_destroy (&value);
    jv_free (string);
    return result;
}

static jv s_answer (config_jq_t *self, const char *function, const config_value_t *value)
{
    if (strcmp (function, "parse") == 0) {
        return s_parse (self, value);
    }
    if (strcmp (function, "env") == 0) {
        return s_environment ();
    }
    if (strcmp (function, "fail") == 0) {
        return jv_invalid_with_msg (jv_string (value->text));
    }
    if (strcmp (function, "retract") == 0) {
        if (self->may_retract) {
            jv_free (self->refusal);
            self->refusal = jv_null ();
        }
        return jv_bool (self->may_retract);
    }
    if (strcmp (function, "null") == 0) {
        return config_jq_seal (CONFIG_NULL, (config_span_t){"null", 4});
    }
    if (strcmp (function, "plain") == 0) {
        return s_enter (self->root, value, false);
    }
    if (strcmp (function, "refuse") == 0) {
        return jv_invalid_with_msg (
            jv_string (value->type == CONFIG_NULL ? S_MISSING : CONFIG_JQ_INEXACT));
    }
    if (strcmp (function, "text") == 0 && !config_value_is_container (value)) {
        return s_string (config_text (value));
    }
    dt_buffer_t json = {0};
    jv result = config_json_write_line (value, &json, &(config_error_t){0}) == 0
                    ? s_string (config_span (&json))
                    : jv_invalid_with_msg (jv_string ("JSON cannot hold inf or nan"));
    dt_buffer_deinit (&json);
    return result;
}

static void s_on_debug (void *user, jv request)
{
    config_jq_t *self = user;
    jv_free (self->message);
    self->message = request;
}

// Borrows the failure. Templates use `try` to test for a missing value or for JSON.
static void s_keep_refusal (config_jq_t *self, jv failure)
{
    jv message = jv_invalid_get_msg (jv_copy (failure));
    if (jv_is_valid (self->refusal) && !strstr (jv_string_value (message), S_MISSING) &&
        !strstr (jv_string_value (message), S_NOT_JSON)) {
        self->refusal = jv_copy (failure);
        self->may_retract = true;
    }
    jv_free (message);
}

static jv s_on_input (jq_state *state, void *user)
{
    config_jq_t *self = user;
    jv function = jv_get (jv_copy (self->message), jv_number (0));
    jv argument = jv_get (jv_copy (self->message), jv_number (1));
    const config_span_t name =
        jv_get_kind (function) == JV_KIND_STRING ? config_jq_span (function) : CONFIG_EMPTY;
    jv result;
    (void) state;
    if (name.bytes == 0) {
        jv_free (argument);
        result = jv_invalid_with_msg (jv_string ("a template has no further input"));
    } else if (config_is_one_of (name, "find")) {
        result = config_jq_find (argument);
    } else if (config_is_one_of (name, "rank identity")) {
        result = config_jq_rank (argument, *name.data == 'i');
    } else if (config_is_one_of (name, "number boolean truth") &&
               jv_get_kind (argument) == JV_KIND_STRING) {
        result = s_answer_string (self, name.data, argument);
    } else {
        config_value_t *value = s_take (self, argument, &result);
        result = value ? s_answer (self, name.data, value) : result;
        config_value_destroy (&value);
    }
    self->may_retract = false;
    if (name.bytes > 0 && !jv_is_valid (result)) {
        s_keep_refusal (self, result);
    }
    jv_free (function);
    s_on_debug (self, jv_null ());
    return result;
}

static void s_on_error (void *user, jv message)
{
    config_jq_t *self = user;
    if (jv_get_kind (self->message) == JV_KIND_NULL && jv_get_kind (message) == JV_KIND_STRING) {
        self->message = message;
    } else {
        jv_free (message);
    }
}

// The compiler says "jq: error: CAUSE (Unix shell quoting issues?) at <top-level>, line 1:", and
// then quotes the prelude.
static void s_explain (const char *message, const char *text, config_error_t *error)
{
    static const char start[] = "jq: error: ", place[] = " at <top-level>, line ";
    message += strncmp (message, start, strlen (start)) ? 0 : strlen (start);
    const char *at = strstr (message, place);
    const char *hint = strstr (message, " (Unix shell");
    const char *end = hint ? hint : at ? at : strchr (message, 0);
    const unsigned long line = at ? strtoul (at + strlen (place), NULL, 10) : 1;
    snprintf (error->text, sizeof error->text, "%.*s", (int) (end - message), message);
    for (error->line = 1; error->line < line && (text = strchr (text, '\n')) && *++text;) {
        error->line++;
    }
}

config_jq_t *config_jq_new (const char *text, config_error_t *error)
{
    config_jq_t *self = dt_zalloc (1, sizeof *self);
    self->state = jq_init ();
    self->message = jv_null ();
    jq_set_nomem_handler (self->state, NULL, NULL); // jq_init leaves it uninitialised.
    jq_set_error_cb (self->state, s_on_error, self);
    jq_set_debug_cb (self->state, s_on_debug, self);
    jq_set_input_cb (self->state, s_on_input, self);
    dt_buffer_t program = {0};
    config_jq_source (text, &program);
    if (!jq_compile (self->state, config_span (&program).data)) {
        s_on_error (self, jv_string ("invalid expression"));
        s_explain (jv_string_value (self->message), text, error);
        config_jq_destroy (self);
        self = NULL;
    }
    dt_buffer_deinit (&program);
    return self;
}

void config_jq_destroy (config_jq_t *self)
{
    jq_teardown (&self->state);
    jv_free (self->message);
    free (self);
}

config_jq_root_t *config_jq_root_new (const config_value_t *document)
{
    config_jq_root_t *self = dt_zalloc (1, sizeof *self);
    self->document = document;
    self->null_names = jv_object ();
    self->value = s_enter (self, document, true);
    return self;
}

void config_jq_root_destroy (config_jq_root_t *self)
{
    jv_free (self->value);
    jv_free (self->null_names);
    free (self);
}

// Consumes the failure. jq's messages quote values, in parentheses or quotes.
static void s_report (const config_jq_t *self, jv failure, config_error_t *error)
{
    jv message = jv_invalid_get_msg (failure);
    message = jv_get_kind (message) == JV_KIND_STRING ? message : jv_dump_string (message, 0);
    const char *text =
        config_jq_has_seal (config_jq_span (message))
            ? "a long number, or a value that is not UTF-8, cannot be used in this way"
            : jv_string_value (message);
    const size_t bytes = strcspn (text, self->root->has_secrets ? "(\"'" : "");
    snprintf (error->text, sizeof error->text, "%.*s%s", (int) bytes, text,
              text[bytes] ? "... (the rest could show a secret value)" : "");
    error->line = 0;
    jv_free (message);
}

config_value_t *config_jq_run (config_jq_t *self, config_jq_root_t *root,
                               const config_value_t *input, const config_value_t *first,
                               const config_value_t *item, config_error_t *error)
{
    self->root = root;
    self->may_retract = false;
    self->refusal = jv_null ();
    self->has_null_input = input && input->type == CONFIG_NULL;
    jv name = item ? s_string (config_name (item)) : jv_null ();
    jv head = first ? s_enter (root, first, true) : jv_null ();
    jv dot = input == root->document ? jv_copy (root->value)
             : input                 ? s_enter (root, input, true)
                                     : jv_null ();
    jq_start (self->state, JV_ARRAY (jv_copy (root->value), name, head, dot), 0);
    config_value_t *results = config_value_new (CONFIG_LIST, NULL, 0);
    config_value_t *result;
    jv next;
    while (jv_is_valid (next = jq_next (self->state)) && (result = s_take (self, next, &next))) {
        config_value_append (results, result);
    }
    if (jq_halted (self->state)) {
        jv_free (next);
        next = jv_invalid_with_msg (jv_string ("the expression has halted"));
    }
    if (!jv_is_valid (self->refusal)) {
        jv_free (next);
        next = self->refusal;
    }
    if (jv_invalid_has_msg (jv_copy (next))) {
        s_report (self, next, error);
        config_value_destroy (&results);
    }
    return results;
}
