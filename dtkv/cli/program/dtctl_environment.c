#include "dtkv/cli/program/dtctl_environment.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <unistd.h>

#include "dtkv/client/mirror/client_tree.h"
#include "dtkv/service/config/config_secrets.h"

// Linux refuses a longer variable, and with the default stack size 2 MiB for all variables and
// arguments. A restart would find that out only after it has stopped the program.
enum { S_VARIABLE_BYTES_MAX = 128 << 10, S_BYTES_MAX = 1 << 20 };

// Variables that choose which code a program loads, or whom it trusts.
// clang-format off
static const char *const s_protected[] = {
    "PATH", "HOME", "SHELL", "TMPDIR", "XDG_*", "EDITOR", "VISUAL", "PAGER", "BROWSER", "LESSOPEN", "LESSCLOSE",
    "LD_*", "GLIBC_*", "MALLOC_*", "GCONV_PATH", "LOCPATH", "NLSPATH", "TZDIR", "TERMINFO*", "*SAN_OPTIONS",
    "HOSTALIASES", "LOCALDOMAIN", "RES_OPTIONS", "RESOLV_*",
    "ENV", "BASH*", "SHELLOPTS", "IFS", "CDPATH", "GLOBIGNORE", "PS[0-4]", "PROMPT_COMMAND", "ZDOTDIR", "FPATH",
    "PYTHON*", "PERL*", "RUBY*", "GEM_*", "BUNDLE_*", "LUA_*", "TCLLIBPATH", "PHPRC", "PHP_INI_*", "ERL_*",
    "NODE_OPTIONS", "NODE_PATH", "NODE_EXTRA_CA_CERTS", "NODE_TLS_*", "NPM_CONFIG_*", "GODEBUG", "GOFLAGS",
    "JAVA_*", "_JAVA_*", "JDK_*", "JVM_OPTS", "CLASSPATH", "DOTNET_*", "CORECLR_*",
    "GIT_*", "SSH_ASKPASS*", "SSH_AUTH_SOCK", "SUDO_*", "KRB5*", "KUBECONFIG", "OPENSSL_*", "SSL_CERT_FILE",
    "SSL_CERT_DIR", "SSLKEYLOGFILE", "*_CA_BUNDLE", "HTTP_PROXY", "HTTPS_PROXY", "ALL_PROXY", "NO_PROXY",
    "NOTIFY_SOCKET", "LISTEN_FDS", "LISTEN_PID", "DTCTL_*", "DTD_*",
};
// clang-format on

typedef struct {
    const dtctl_environment_options_t *options;
    const dtctl_feed_t *feed;
    dtctl_notice_t *notice;
    dt_buffer_t name, path; // Of the value that is being visited.
    dt_buffer_t variables;  // An array of char *.
    size_t bytes;           // That the variables take in the program.
} s_walk_t;

static const char *s_text (dt_buffer_t *buffer)
{
    *dt_buffer_reserve (buffer, 1) = 0;
    return (const char *) buffer->data;
}

static bool s_is_listed (const char *list, const char *name)
{
    while (*list) {
        size_t bytes = strcspn (list, ",");
        if (bytes == strlen (name) && memcmp (list, name, bytes) == 0) {
            return true;
        }
        list += bytes + (list[bytes] == ',');
    }
    return false;
}

static const char *s_objection (const s_walk_t *self, const char *name, const char *value)
{
    if (!*name || (*name >= '0' && *name <= '9')) {
        return "that is not a valid name; give --prefix";
    }
    if (strlen (name) + 1 + strlen (value) >= S_VARIABLE_BYTES_MAX || self->bytes > S_BYTES_MAX) {
        return "a variable is limited to 128 KiB, and all together to 1 MiB";
    }
    if (s_is_listed (self->options->allowed, name)) {
        return NULL;
    }
    for (size_t i = 0; i < sizeof s_protected / sizeof *s_protected; i++) {
        if (fnmatch (s_protected[i], name, 0) == 0) {
            return "that variable controls how programs run; name it in --allow, or give --prefix";
        }
    }
    return getenv (name) ? "that variable is already set; name it in --allow, or give --prefix"
                         : NULL;
}

static bool s_add (s_walk_t *self, const config_value_t *value)
{
    const dtctl_origin_t origin = dtctl_feed_origin (self->feed, value, &self->path);
    const char *name = s_text (&self->name);
    const char *path = s_text (&self->path);
    const char *text = value->type == CONFIG_NULL ? "" : value->text;
    self->bytes += self->name.bytes + value->bytes + 2 + sizeof (char *);
    const char *objection = memchr (value->text, 0, value->bytes) ? "its value contains a zero byte"
                                                                  : s_objection (self, name, text);
    if (objection) {
        dtctl_notice (self->notice, "the key %.500s cannot set %.500s: %s", path, name, objection);
        return false;
    }
    dt_buffer_t variable = {0};
    dt_buffer_printf (&variable, "%s=%s%c%c%c%s%c", name, text, 0, origin.is_temporary ? 't' : 'p',
                      'a' + (int) origin.layer, path, 0);
    dt_buffer_append (&self->variables, &variable.data, sizeof variable.data);
    return true;
}

static void s_descend (s_walk_t *self, const config_value_t *value)
{
    const char *name = value->name;
    dt_buffer_append (&self->name, "_",
                      value->name_bytes > 0 && self->name.bytes > strlen (self->options->prefix));
    for (size_t i = 0; i < value->name_bytes; i++) {
        char letter = name[i] >= 'a' && name[i] <= 'z' ? (char) (name[i] - 'a' + 'A') : name[i];
        bool fits = (letter >= 'A' && letter <= 'Z') || (letter >= '0' && letter <= '9');
        dt_buffer_append (&self->name, fits ? &letter : "_", 1);
    }
}

static bool s_walk (s_walk_t *self, const config_value_t *directory)
{
    size_t name_bytes = self->name.bytes;
    bool valid = true;
    for (size_t i = 0; valid && i < directory->count; i++) {
        const config_value_t *item = directory->children[i];
        s_descend (self, item);
        valid = config_value_is_container (item) ? s_walk (self, item) : s_add (self, item);
        self->name.bytes = name_bytes;
    }
    return valid;
}

static bool s_is_temporary (const char *variable)
{
    return strchr (variable, 0)[1] == 't';
}

static int s_layer_of (const char *variable)
{
    return strchr (variable, 0)[2];
}

static const char *s_path_of (const char *variable)
{
    return strchr (variable, 0) + 3;
}

static dt_bytes_t s_name_of (const char *variable)
{
    return dt_bytes (variable, strcspn (variable, "="));
}

static int s_by_name (const void *one, const void *other)
{
    return client_tree_compare (s_name_of (*(char *const *) one),
                                s_name_of (*(char *const *) other));
}

static int s_by_name_and_layer (const void *one, const void *other)
{
    const int order = s_by_name (one, other);
    return order ? order : s_layer_of (*(char *const *) other) - s_layer_of (*(char *const *) one);
}

// Keep only the last layer's keys for each variable.
static void s_drop_overridden (dtctl_environment_t *self)
{
    size_t kept = 0;
    qsort (self->variables, self->count, sizeof *self->variables, s_by_name_and_layer);
    for (char **at = self->variables; at < self->variables + self->count; at++) {
        if (kept > 0 && s_by_name (&self->variables[kept - 1], at) == 0 &&
            s_layer_of (self->variables[kept - 1]) != s_layer_of (*at)) {
            free (*at);
        } else {
            self->variables[kept++] = *at;
        }
    }
    self->count = kept;
}

static void s_write_line (dt_buffer_t *out, const char *variable)
{
    size_t name_bytes = s_name_of (variable).bytes;
    dt_buffer_printf (out, "%.*s='", (int) name_bytes, variable);
    for (const char *at = variable + name_bytes + 1; *at; at++) {
        dt_buffer_append (out, *at == '\'' ? "'\\''" : at, *at == '\'' ? 4 : 1);
    }
    dt_buffer_append (out, "'\n", 2);
}

static bool s_finish (dtctl_environment_t *self, dtctl_notice_t *notice)
{
    s_drop_overridden (self);
    for (size_t i = 0; i < self->count; i++) {
        char *const *at = &self->variables[i];
        if (i > 0 && s_by_name (at - 1, at) == 0) {
            dtctl_notice (notice,
                          "the keys %.500s and %.500s would both set %.*s; rename one of them",
                          s_path_of (at[-1]), s_path_of (*at), (int) s_name_of (*at).bytes, *at);
            return false;
        }
        s_write_line (&self->script, *at);
    }
    return true;
}

bool dtctl_environment_init (dtctl_environment_t *self, dtctl_feed_t *feed,
                             const dtctl_environment_options_t *options, dtctl_notice_t *notice)
{
    const config_value_t *root = dtctl_feed_document (feed, notice, "");
    *self = (dtctl_environment_t){0};
    if (!root) {
        return false;
    }
    if (!config_value_is_container (root)) {
        dtctl_notice (notice, "--env needs a directory, but the path is a key");
        return false;
    }
    self->has_secrets = config_secrets_count (root) > 0;
    s_walk_t walk = {.options = options, .feed = feed, .notice = notice};
    dt_buffer_reserve (&walk.variables, 0);
    dt_buffer_printf (&walk.name, "%s", options->prefix);
    bool valid = s_walk (&walk, root);
    self->variables = (char **) walk.variables.data;
    self->count = walk.variables.bytes / sizeof (char *);
    dt_buffer_deinit (&walk.name);
    dt_buffer_deinit (&walk.path);
    return valid && s_finish (self, notice);
}

void dtctl_environment_deinit (dtctl_environment_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        free (self->variables[i]);
    }
    free (self->variables);
    dt_buffer_deinit (&self->script);
    *self = (dtctl_environment_t){0};
}

dtctl_environment_changes_t dtctl_environment_compare (const dtctl_environment_t *before,
                                                       const dtctl_environment_t *after,
                                                       bool ignores_temporary)
{
    dtctl_environment_changes_t changes = {0};
    for (size_t i = 0, j = 0; i < before->count || j < after->count;) {
        const int order = i == before->count ? 1
                          : j == after->count
                              ? -1
                              : s_by_name (&before->variables[i], &after->variables[j]);
        const char *old = order <= 0 ? before->variables[i++] : NULL;
        const char *fresh = order >= 0 ? after->variables[j++] : old;
        const char *path = s_path_of (fresh);
        const bool is_temporary = s_is_temporary (fresh) && (!old || s_is_temporary (old));
        if ((order != 0 || strcmp (old, fresh) != 0) && !(is_temporary && ignores_temporary)) {
            if (changes.count++ == 0) {
                changes.first = path;
                changes.shared_bytes = strlen (path);
            }
            while (strncmp (changes.first, path, changes.shared_bytes) != 0) {
                changes.shared_bytes--;
            }
            changes.has_permanent |= !is_temporary;
        }
    }
    return changes;
}

// One array, because putenv would take quadratic time.
void dtctl_environment_install (const void *environment)
{
    const dtctl_environment_t *self = environment;
    dt_buffer_t all = {0};
    char **inherited = environ;
    dt_buffer_append (&all, self->variables, self->count * sizeof *self->variables);
    do {
        if (!*inherited ||
            !bsearch (inherited, self->variables, self->count, sizeof *inherited, s_by_name)) {
            dt_buffer_append (&all, inherited, sizeof *inherited);
        }
    } while (*inherited++);
    environ = (char **) all.data;
}
