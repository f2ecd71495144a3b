#include "dtkv/etcd/dtetcd_options.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/dt_env.h"
#include "base/dt_error.h"
#include "base/dt_memory.h"
#include "base/dt_quantity.h"
#include "base/dt_settings_posix.h"
#include "base/dt_word.h"
#include "transport/protocol/group_settings.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_endpoint.h"

static const struct {
    const char *name, *preset, *help;
    size_t offset; // in dtetcd_options_t
} s_settings[] = {
#define S_ROW(member, name, preset, help) {name, preset, help, offsetof (dtetcd_options_t, member)},
    DTETCD_SETTINGS (S_ROW)
#undef S_ROW
};

enum { ROOT_BYTES_MAX = 4096 }; // half of the default key-bytes-max

enum { REQUEST_BYTES_MIN = 1024 };

// The highest value of each setting of a group.
static const uint64_t s_group_maxima[] = {
#define S_MAXIMUM(NAME, name, kind, least, most, ...) [GROUP_SETTING_##NAME] = (most),
    GROUP_SETTINGS_TABLE (S_MAXIMUM)
#undef S_MAXIMUM
};

enum { SETTINGS = sizeof s_settings / sizeof *s_settings };

__attribute__ ((format (printf, 1, 2))) static int s_complain (const char *format, ...)
{
    va_list arguments;
    va_start (arguments, format);
    fputs ("dtetcd: ", stderr);
    vfprintf (stderr, format, arguments);
    fputc ('\n', stderr);
    va_end (arguments);
    return DT_ERR_USAGE;
}

static char **s_value (dtetcd_options_t *self, int row)
{
    return (char **) ((char *) self + s_settings[row].offset);
}

// The environment spells cert-key as CERT_KEY.
static int s_spell (char letter, dt_source_t source)
{
    return source != DT_SOURCE_ENVIRONMENT ? letter : letter == '-' ? '_' : toupper (letter);
}

static int s_find (const char *name, size_t bytes, dt_source_t source)
{
    for (int row = 0; row < SETTINGS; row++) {
        const char *known = s_settings[row].name;
        size_t same = 0;
        while (same < bytes && known[same] && name[same] == s_spell (known[same], source)) {
            same++;
        }
        if (same == bytes && !known[same]) {
            return row;
        }
    }
    return -1;
}

static const char *s_near (const char *name, size_t bytes)
{
    const char *names[SETTINGS + 1] = {0};
    for (int row = 0; row < SETTINGS; row++) {
        names[row] = s_settings[row].name;
    }
    char word[32];
    snprintf (word, sizeof word, "%.*s", (int) bytes, name);
    return dt_word_nearest (word, names);
}

// Sources are read strongest first, so a value stays. Only a later flag replaces an earlier one.
static int s_set (void *context, int row, const char *text, dt_source_t source)
{
    char **value = s_value (context, row);
    if (!*value || source == DT_SOURCE_FLAG) {
        free (*value);
        *value = dt_strdup (text);
    }
    return 0;
}

// Why a text is not the path of a directory for etcd's keys; NULL: it is.
static const char *s_refuse_root (const char *root)
{
    const size_t bytes = strlen (root);
    if (bytes == 0) {
        return "it is empty";
    }
    if (root[0] == '.' || root[bytes - 1] == '.' || strstr (root, "..")) {
        return "a path has dots only between its names, as in app.etcd";
    }
    if (bytes > ROOT_BYTES_MAX) {
        return "it is longer than 4096 bytes";
    }
    return root[0] == '@' ? "paths that begin with @ are reserved for the cluster" : NULL;
}

// Why clients could not connect to a URL; NULL: they could. The scheme may be left out.
static const char *s_refuse_url (const char *url)
{
    const size_t scheme = strncasecmp (url, "https://", 8) == 0  ? 8
                          : strncasecmp (url, "http://", 7) == 0 ? 7
                                                                 : 0;
    const char *address = url + scheme;
    const char *slash = strchr (address, '/');
    if (strpbrk (url, ", ")) {
        return "only one URL is allowed";
    }
    if (slash && slash[1]) {
        return scheme == 0 && slash[1] == '/' ? "it does not begin with http:// or https://"
                                              : "it has a path";
    }
    if (*address == ':' || *address == '*') {
        return "it has no host";
    }
    char endpoint[PROTOCOL_HOST_BYTES + 32];
    const char *why = protocol_endpoint_read (address, strlen (address), endpoint, sizeof endpoint);
    if (why && scheme > 0 && !strchr (address, ':')) { // The scheme implies a port.
        return *address ? NULL : "it has no host";
    }
    return why || strtoul (strrchr (endpoint, ':') + 1, NULL, 10) > 0
               ? why
               : "its port is not a number from 1 to 65535";
}

static bool s_parse_group (uint32_t *id, const char *text)
{
    const bool is_number = text[strspn (text, "0123456789")] == 0;
    const unsigned long long number = is_number ? strtoull (text, NULL, 10) : 0;
    *id = (uint32_t) number;
    return !*text || (number > 0 && number <= UINT32_MAX);
}

static uint64_t s_min (uint64_t one, uint64_t other)
{
    return one < other ? one : other;
}

// A limit above the cluster's is not refused, because such flags are often copied from etcd.
static int s_parse_limits (dtetcd_options_t *self)
{
    const char *rest = self->max_txn_ops;
    uint64_t operations = 0, bytes = 0;
    if (dt_quantity_digits (&rest, INT64_MAX, &operations) != 0 || *rest || operations == 0) {
        return s_complain ("max-txn-ops must be a number above 0, not '%.60s'", self->max_txn_ops);
    }
    if (dt_quantity_size (self->max_request_bytes, &bytes) != 0 || bytes < REQUEST_BYTES_MIN) {
        return s_complain ("max-request-bytes must be a size of at least %d bytes, not '%.60s'",
                           REQUEST_BYTES_MIN, self->max_request_bytes);
    }
    self->asked_txn_operations = operations;
    self->limits = (etcd_request_limits_t){
        .asked_bytes = s_min (bytes, INT32_MAX),
        .bytes = s_min (bytes, PROTOCOL_FRAME_BYTES_MAX),
        .value_bytes = s_min (bytes, s_group_maxima[GROUP_SETTING_VALUE_BYTES_MAX]),
        .txn_operations =
            s_min (operations, s_group_maxima[GROUP_SETTING_BATCH_ITEMS_MAX] / ETCD_TXN_LISTS),
    };
    return 0;
}

void dtetcd_options_warn (const dtetcd_options_t *self, const dt_env_t *env)
{
    const etcd_request_limits_t *limits = &self->limits;
    if (limits->asked_bytes > limits->value_bytes) {
        dt_log_warn (env, "dtetcd",
                     "max-request-bytes is %s, but the cluster takes at most %zu MiB in one value, "
                     "and just under %d MiB in one request; anything larger is refused with "
                     "`request is too large`",
                     self->max_request_bytes, limits->value_bytes >> 20,
                     PROTOCOL_FRAME_BYTES_MAX >> 20);
    }
    if (self->asked_txn_operations > limits->txn_operations) {
        dt_log_warn (
            env, "dtetcd",
            "max-txn-ops is %s, but the cluster takes at most %zu; a larger transaction is "
            "refused with `too many operations in txn request`",
            self->max_txn_ops, limits->txn_operations);
    }
}

static int s_parse_retention (dtetcd_options_t *self)
{
    const char *mode = self->auto_compaction_mode, *text = self->auto_compaction_retention;
    const bool counts = strcmp (mode, "revision") == 0;
    if (!counts && strcmp (mode, "periodic") != 0) {
        return s_complain ("auto-compaction-mode must be periodic or revision, not '%.60s'", mode);
    }
    if (counts ? etcd_retention_parse_changes (&self->retention, text)
               : etcd_retention_parse_age (&self->retention, text)) {
        return 0;
    }
    return s_complain ("auto-compaction-retention must be %s in the mode %s, not '%.60s'",
                       counts ? "a number of changes"
                              : "a whole number of hours or a duration like 30m or 1h30m",
                       mode, text);
}

static int s_check (dtetcd_options_t *self)
{
    const char *why = s_refuse_root (self->root);
    if (why) {
        return s_complain ("root: '%.60s' cannot hold etcd's keys: %s", self->root, why);
    }
    if (!s_parse_group (&self->group_id, self->group)) {
        return s_complain ("group must be an id that `dtctl group ls` shows, not '%.60s'",
                           self->group);
    }
    why = *self->advertise ? s_refuse_url (self->advertise) : NULL;
    if (why) {
        return s_complain ("advertise: '%.100s' is not a URL like https://db1:2379: %s",
                           self->advertise, why);
    }
    if (!*self->cert != !*self->cert_key) {
        return s_complain ("--cert and --cert-key must be given together");
    }
    if (*self->client_ca && !*self->cert) {
        return s_complain ("--client-ca requires --cert and --cert-key");
    }
    if (strcmp (self->insecure, "warn") != 0 && strcmp (self->insecure, "no") != 0 &&
        strcmp (self->insecure, "yes") != 0) {
        return s_complain ("insecure must be no or yes, not '%.60s'", self->insecure);
    }
    if (!etcd_version_parse (&self->reported, self->etcd_version)) {
        return s_complain ("etcd-version must be three numbers such as " ETCD_VERSION
                           ", at least 3.4.0 and below 4.0.0, not '%.60s'",
                           self->etcd_version);
    }
    if (strcmp (self->auth, "optional") != 0 && strcmp (self->auth, "required") != 0) {
        return s_complain ("auth must be optional or required, not '%.60s'", self->auth);
    }
    dt_log_level_t level;
    if (!dt_log_level_parse (self->log_level, &level)) {
        return s_complain ("log-level must be debug, info, warn or error, not '%.60s'",
                           self->log_level);
    }
    const int rc = s_parse_limits (self);
    return rc ? rc : s_parse_retention (self);
}

int dtetcd_options_read (dtetcd_options_t *self, int argc, char **argv)
{
    *self = (dtetcd_options_t){0};
    const char *file = getenv ("DTETCD_CONFIG");
    const dt_settings_flag_t flags[] = {
        {"--help", .on = &self->help},
        {"-h", .on = &self->help},
        {"--version", .on = &self->version},
        {"-v", .on = &self->version},
        {"-V", .on = &self->version},
        {"config", .value = &file},
        {0},
    };
    dt_settings_read_switches (flags, argc, argv);
    if (self->help || self->version) { // whatever the settings are
        return 0;
    }
    char error[1024];
    const dt_settings_t settings = {"dtetcd", s_find, s_near, s_set,
                                    NULL,     self,   error,  sizeof error};
    int rc = dt_settings_read_flags (&settings, flags, argc, argv);
    if (rc == 0) {
        rc = dt_settings_read_environment (&settings, "DTETCD_");
    }
    if (rc == 0 && file && *file) {
        rc = dt_settings_read_file (&settings, file);
    }
    for (int row = 0; row < SETTINGS; row++) {
        (void) s_set (self, row, s_settings[row].preset, DT_SOURCE_FILE);
    }
    return rc ? s_complain ("%s", error) : s_check (self);
}

void dtetcd_options_help (void)
{
    printf (
        "usage: dtetcd [--config FILE] [--SETTING VALUE]...\n"
        "       dtetcd --help | --version\n\n"
        "Serves etcd's v3 API (gRPC and JSON) from a Dongting cluster, so that programs written\n"
        "for etcd run unchanged (docs/use/ETCD.md). On SIGTERM it finishes its calls,\n"
        "then exits.\n\n"
        "Precedence, highest first: flag, environment (DTETCD_ROOT for root), configuration\n"
        "file, default. The file has lines like `root = etcd`. See docs/reference/SETTINGS.md.\n"
        "\nsettings:\n");
    for (int row = 0; row < SETTINGS; row++) {
        dt_settings_print_help (s_settings[row].name, s_settings[row].preset, s_settings[row].help);
    }
    printf (
        "\nexamples:\n"
        "  dtetcd\n"
        "  dtetcd --endpoint tcp://db1:9332,tcp://db2:9332 --key gateway.key\n"
        "  dtetcd --listen https://0.0.0.0:2379 --cert db1.pem --cert-key db1-key.pem --client-ca "
        "ca.pem\n"
        "\nexit codes: 0 stopped, 1 failed, 2 wrong arguments or settings, 10 address in use\n");
}

void dtetcd_options_deinit (dtetcd_options_t *self)
{
    for (int row = 0; row < SETTINGS; row++) {
        free (*s_value (self, row));
        *s_value (self, row) = NULL;
    }
}
