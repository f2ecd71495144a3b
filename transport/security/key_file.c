#include "transport/security/key_file.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_error.h"
#include "base/dt_text.h"
#include "base/dt_zpl.h"
#include "transport/security/curve_key_read.h"

// Where the reading of a file stands.
typedef struct {
    key_file_t *file;
    key_file_complaint_t *why;
    unsigned line;
    size_t pair; // whose keys are read; CURVE_KEYRING_PAIRS: a part's that is not ours
    bool has_public[CURVE_KEYRING_PAIRS], has_secret[CURVE_KEYRING_PAIRS];
} reading_t;

static const char *const s_pair_names[CURVE_KEYRING_PAIRS] = {"curve", "curve-old"};

int key_file_complain (key_file_complaint_t *why, const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    (void) vsnprintf (why->text, sizeof why->text, format, arguments);
    va_end (arguments);
    return DT_ERR_INVALID;
}

void key_file_wipe (key_file_t *self)
{
    curve_wipe (self, sizeof *self);
}

static int s_read_text (const reading_t *self, char *text, size_t room, const char *name,
                        const char *value)
{
    size_t bytes = strlen (value) + 1;
    if (bytes > room || strchr (value, '"')) {
        return key_file_complain (self->why,
                                  "line %u: %s contains a quote or is longer than %zu bytes",
                                  self->line, name, room - 1);
    }
    memcpy (text, value, bytes);
    return 0;
}

// The client library wants no blanks between endpoints; people like them.
static void s_join_endpoints (char *text)
{
    char *end = text;
    for (const char *from = text; *from; from++) {
        size_t blanks = strspn (from, " \t");
        bool is_beside = end == text || end[-1] == ',' || from[blanks] == ',' || from[blanks] == 0;
        if (blanks == 0 || !is_beside) {
            *end++ = *from;
        }
    }
    *end = 0;
}

static int s_read_kind (const reading_t *self, const char *value)
{
    self->file->kind = strcmp (value, "cluster") == 0  ? KEY_FILE_CLUSTER
                       : strcmp (value, "client") == 0 ? KEY_FILE_CLIENT
                                                       : KEY_FILE_UNKNOWN;
    return self->file->kind != KEY_FILE_UNKNOWN
               ? 0
               : key_file_complain (self->why, "line %u: kind must be cluster or client",
                                    self->line);
}

const char *key_file_step_name (key_file_step_t step)
{
    static const char *const names[] = {"", "announced", "switched"};
    return names[step];
}

static int s_read_step (const reading_t *self, const char *value)
{
    for (key_file_step_t step = KEY_FILE_ANNOUNCED; step <= KEY_FILE_SWITCHED; step++) {
        if (strcmp (value, key_file_step_name (step)) == 0) {
            self->file->step = step;
            return 0;
        }
    }
    return key_file_complain (self->why, "line %u: rotation-step must be announced or switched",
                              self->line);
}

static int s_read_key (const reading_t *self, curve_key_t *key, bool is_there, const char *name,
                       const char *value)
{
    curve_key_t read;
    const char *wrong = curve_key_read (&read, value);
    if (!wrong && is_there && curve_key_compare (key, &read) != 0) {
        wrong =
            "this field has a different value earlier in the file; were two files concatenated?";
    }
    if (!wrong) {
        *key = read;
    }
    curve_wipe (&read, sizeof read);
    return wrong ? key_file_complain (self->why, "line %u: %s: %s", self->line, name, wrong) : 0;
}

static int s_read_cluster_keys (const reading_t *self, const char *name, const char *value)
{
    key_file_t *file = self->file;
    for (;;) {
        value += strspn (value, ", \t");
        size_t bytes = strcspn (value, ", \t");
        if (bytes == 0) {
            return 0;
        }
        if (file->cluster_key_count == CURVE_KEYRING_PAIRS) {
            return key_file_complain (self->why, "line %u: %s: more than %d keys are listed",
                                      self->line, name, CURVE_KEYRING_PAIRS);
        }
        char text[CURVE_KEY_TEXT_BYTES + 1]; // one more, to see that it is too long
        (void) snprintf (text, sizeof text, "%.*s", (int) bytes, value);
        int rc = s_read_key (self, &file->cluster_keys[file->cluster_key_count], false, name, text);
        if (rc != 0) {
            return rc;
        }
        file->cluster_key_count++;
        value += bytes;
    }
}

static void s_begin_part (reading_t *self, const char *name)
{
    self->pair = CURVE_KEYRING_PAIRS;
    for (size_t i = 0; i < CURVE_KEYRING_PAIRS; i++) {
        self->pair = strcmp (name, s_pair_names[i]) == 0 ? i : self->pair;
    }
}

// A key of the part that was begun last.
static int s_read_own_key (reading_t *self, const char *name, const char *value)
{
    bool is_secret = strcmp (name, "secret-key") == 0;
    if (self->pair == CURVE_KEYRING_PAIRS || (!is_secret && strcmp (name, "public-key") != 0)) {
        return 0; // zcert's files may say more
    }
    curve_pair_t *pair = &self->file->own.pairs[self->pair];
    bool *is_there = is_secret ? &self->has_secret[self->pair] : &self->has_public[self->pair];
    int rc = s_read_key (self, is_secret ? &pair->secret_key : &pair->public_key, *is_there, name,
                         value);
    *is_there = true;
    return rc;
}

// Only the pairs need their part: lines of the metadata are known wherever they were put.
static int s_read_line (reading_t *self, const char *name, const char *value)
{
    key_file_t *file = self->file;
    if (strcmp (name, "kind") == 0) {
        return s_read_kind (self, value);
    }
    if (strcmp (name, "rotation-step") == 0) {
        return s_read_step (self, value);
    }
    if (strcmp (name, "name") == 0) {
        return s_read_text (self, file->name, sizeof file->name, name, value);
    }
    if (strcmp (name, "endpoints") == 0) {
        int rc = s_read_text (self, file->endpoints, sizeof file->endpoints, name, value);
        s_join_endpoints (file->endpoints);
        return rc;
    }
    if (strcmp (name, "cluster-key") == 0) {
        return s_read_cluster_keys (self, name, value);
    }
    return s_read_own_key (self, name, value);
}

static int s_finish (const reading_t *self)
{
    curve_keyring_t *own = &self->file->own;
    for (size_t i = 0; i < CURVE_KEYRING_PAIRS; i++) {
        if (self->has_secret[i] && !self->has_public[i]) {
            return key_file_complain (self->why, "%s has a secret-key but no public-key",
                                      s_pair_names[i]);
        }
        own->count += self->has_public[i] && own->count == i;
    }
    if (own->count == 0) {
        return key_file_complain (self->why, self->has_public[1]
                                                 ? "it has an old key pair but no new one"
                                                 : "there is no key in it");
    }
    // A copy that ends after the new pair would otherwise look like a finished rotation.
    if (self->file->step != KEY_FILE_NO_STEP && own->count == 1) {
        return key_file_complain (self->why,
                                  "it has a rotation-step line but no old key pair (curve-old); "
                                  "copy the whole file again, or remove the rotation-step line");
    }
    self->file->is_public = !self->has_secret[0];
    if (own->count > 1 && self->has_secret[0] != self->has_secret[1]) {
        return key_file_complain (self->why, "only one of its two key pairs has a secret-key");
    }
    return 0;
}

// Whether a value is a list of keys in Z85, where "#" is a digit.
static bool s_is_z85_list (const char *name, const char *text)
{
    const char *suffix = strrchr (name, '-');
    while (suffix && strcmp (suffix, "-key") == 0 &&
           strcspn (text, ", \t") == CURVE_KEY_Z85_BYTES - 1) {
        text += CURVE_KEY_Z85_BYTES - 1;
        if (*text != ',') {
            return *text == 0;
        }
        text += 1 + strspn (text + 1, " ");
    }
    return false;
}

static int s_read_lines (reading_t *self, char *text, size_t bytes)
{
    dt_zpl_t lines;
    const char *wrong = dt_zpl_begin (&lines, text, bytes);
    lines.is_whole_value = s_is_z85_list;
    while (!wrong && dt_zpl_next (&lines, &wrong)) {
        self->line = lines.line;
        if (dt_zpl_is_part (&lines)) {
            s_begin_part (self, lines.name);
            continue;
        }
        const int rc = s_read_line (self, lines.name, lines.value);
        if (rc != 0) {
            return rc;
        }
    }
    return !wrong       ? s_finish (self)
           : lines.line ? key_file_complain (self->why, "line %u: %s", lines.line, wrong)
                        : key_file_complain (self->why, "%s", wrong);
}

int key_file_parse (key_file_t *self, const void *data, size_t bytes, key_file_complaint_t *why)
{
    memset (self, 0, sizeof *self);
    if (bytes > KEY_FILE_BYTES_MAX) {
        return key_file_complain (why,
                                  "it is larger than %d bytes, which is too large for a key file",
                                  KEY_FILE_BYTES_MAX);
    }
    dt_text_t decoder = {0};
    dt_buffer_t text = {0};
    // UTF-16 grows by half at most. A buffer that grows leaves secrets behind.
    dt_buffer_reserve (&text, 2 * bytes + 16);
    int rc = dt_text_decode (&decoder, data, bytes, &text);
    rc = rc ? rc : dt_text_end (&decoder, &text);
    if (rc != 0) {
        rc = key_file_complain (why, "unknown text encoding; save it as UTF-8, "
                                     "or as UTF-16 with a byte order mark");
    } else {
        reading_t reading = {.file = self, .why = why};
        rc = s_read_lines (&reading, (char *) text.data, text.bytes);
    }
    curve_wipe (text.data, text.capacity);
    dt_buffer_deinit (&text);
    if (rc != 0) {
        key_file_wipe (self);
    }
    return rc;
}

int key_file_check (const key_file_t *self, key_file_kind_t wanted, key_file_complaint_t *why)
{
    if (wanted == KEY_FILE_UNKNOWN) {
        return 0;
    }
    if (wanted == KEY_FILE_CLIENT && self->kind == KEY_FILE_CLUSTER) {
        return key_file_complain (why, "it is a cluster key, which only nodes may have; create a "
                                       "client key with: dtctl key new FILE --cluster KEY");
    }
    if (wanted == KEY_FILE_CLUSTER && self->kind == KEY_FILE_CLIENT) {
        return key_file_complain (why, "it is the key of a client, but a cluster key is needed; "
                                       "create one with: dtctl key new-cluster FILE");
    }
    if (self->is_public) {
        return key_file_complain (why, "it is the public half of a key: it has no secret-key");
    }
    if (wanted == KEY_FILE_CLIENT && self->cluster_key_count == 0) {
        return key_file_complain (why,
                                  "it has no cluster-key, which is needed to authenticate the "
                                  "nodes; to get it, run dtctl key show on the cluster key file");
    }
    return 0;
}

static void s_format_pair (const key_file_t *self, size_t at, dt_buffer_t *out)
{
    char text[CURVE_KEY_Z85_BYTES];
    const curve_pair_t *pair = &self->own.pairs[at];
    dt_buffer_printf (out, "%s\n    public-key = \"%s\"\n", s_pair_names[at],
                      curve_key_z85 (&pair->public_key, text));
    if (!self->is_public) {
        dt_buffer_printf (out, "    secret-key = \"%s\"\n",
                          curve_key_z85 (&pair->secret_key, text));
    }
    curve_wipe (text, sizeof text);
}

static void s_format_metadata (const key_file_t *self, dt_buffer_t *out)
{
    static const char *const kinds[] = {NULL, "cluster", "client"};
    dt_buffer_printf (out, "metadata\n");
    if (kinds[self->kind]) {
        dt_buffer_printf (out, "    kind = \"%s\"\n", kinds[self->kind]);
    }
    if (self->step != KEY_FILE_NO_STEP) {
        dt_buffer_printf (out, "    rotation-step = \"%s\"\n", key_file_step_name (self->step));
    }
    if (*self->name) {
        dt_buffer_printf (out, "    name = \"%s\"\n", self->name);
    }
    for (size_t i = 0; i < self->cluster_key_count; i++) {
        char text[CURVE_KEY_Z85_BYTES];
        dt_buffer_printf (out, "%s%s", i == 0 ? "    cluster-key = \"" : ",",
                          curve_key_z85 (&self->cluster_keys[i], text));
    }
    dt_buffer_printf (out, "%s", self->cluster_key_count > 0 ? "\"\n" : "");
    if (*self->endpoints) {
        dt_buffer_printf (out, "    endpoints = \"%s\"\n", self->endpoints);
    }
}

void key_file_format (const key_file_t *self, dt_buffer_t *out)
{
    size_t count = self->own.count;
    dt_assert (count <= CURVE_KEYRING_PAIRS);
    // A buffer that grows leaves secrets behind.
    dt_buffer_reserve (out, KEY_FILE_BYTES_MAX);
    dt_buffer_printf (out, "# %s\n",
                      self->is_public ? "The public half of a key: it is safe to share."
                      : self->kind == KEY_FILE_CLUSTER
                          ? "Secret: anyone with this file can act as a node and read all data."
                          : "Secret: anyone with this file can act as its owner. Keep it private.");
    s_format_metadata (self, out);
    for (size_t i = 0; i < count; i++) {
        s_format_pair (self, i, out);
    }
}
