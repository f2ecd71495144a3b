// dtctl_token - the command token: tokens for the HTTP API (docs/HTTPS.md).
//
// A token is registered as two lines of its principal's rule. The second one is only a record for this
// command: it names a role that does not exist, which nodes of every version ignore.
//
//     key PUBLIC-KEY
//     role token:ID:EXPIRY:NAME       ID: the key's first 16 digits. EXPIRY: ms since 1970.

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/dt_calendar.h"
#include "base/dt_quantity.h"
#include "dtkv/cli/access/dtctl_rules.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/core/tree/dtkv_access.h"
#include "dtkv/service/cluster/admin_token.h"
#include "transport/security/key_file_posix.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
#define TTL_MAX_MS      (UINT64_C (3650) * 86400000)

enum { ID_DIGITS = 16, NAME_BYTES_MAX = 64, LINE_BYTES = 300, TRIES = 10 };

typedef struct {
    char id[ID_DIGITS + 1];
    uint64_t expires_ms;
    char name[NAME_BYTES_MAX + 1]; // May be empty.
} s_token_t;

// What to do to a principal's rule.
typedef struct {
    const char *principal;
    const s_token_t *added; // NULL: none.
    const char *added_key;
    const char *revoked; // An id or a name. NULL: the tokens that have expired.
    dt_buffer_t removed; // Set to the s_token_t that were removed.
} s_change_t;

static uint64_t s_now_ms (void)
{
    struct timespec now;
    clock_gettime (CLOCK_REALTIME, &now);
    return (uint64_t) now.tv_sec * 1000 + (uint64_t) now.tv_nsec / 1000000;
}

// Take the next line of a rule. Lines that concern tokens are short, so others may be cut.
static bool s_next_line (dt_bytes_t *rule, char line[LINE_BYTES])
{
    if (rule->bytes == 0) {
        return false;
    }
    const char *from = rule->data, *end = memchr (from, '\n', rule->bytes);
    const size_t bytes = end ? (size_t) (end - from) : rule->bytes;
    snprintf (line, LINE_BYTES, "%.*s", (int) bytes, from);
    *rule = dt_bytes (from + bytes + (end != NULL), rule->bytes - bytes - (end != NULL));
    return true;
}

static bool s_read_token (const char *line, s_token_t *token)
{
    int id_end = 0;
    *token = (s_token_t){0};
    if (sscanf (line, "role token:%16[0-9a-f]:%n", token->id, &id_end) != 1 || id_end == 0 ||
        strlen (token->id) != ID_DIGITS) {
        return false;
    }
    const char *rest = line + id_end;
    if (dt_quantity_digits (&rest, UINT64_MAX, &token->expires_ms) != 0 || *rest != ':') {
        return false;
    }
    snprintf (token->name, sizeof token->name, "%s", rest + 1);
    return true;
}

static void s_show (dtctl_t *self, dt_bytes_t principal, const s_token_t *token, const char *text)
{
    char moment[DT_CALENDAR_BYTES], name[LINE_BYTES];
    const bool has_expired = token->expires_ms <= s_now_ms ();
    dt_calendar_write (token->expires_ms, moment);
    snprintf (name, sizeof name, "%.*s", (int) principal.bytes, (const char *) principal.data);
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "id", token->id);
    dtctl_output_text (self->out, "principal", name);
    dtctl_output_text (self->out, "name", token->name);
    dtctl_output_time (self->out, "expires", token->expires_ms);
    dtctl_output_bool (self->out, "expired", has_expired);
    if (text) {
        dtctl_output_text (self->out, "token", text);
    }
    dtctl_output_end (self->out);
    if (text) {
        dtctl_output_simple (self->out, "%s\n", text);
        dtctl_complain ("note: token %s expires at %.*s; it cannot be shown again", token->id,
                        DT_CALENDAR_BYTES, moment);
        return;
    }
    dtctl_output_simple (self->out, "%s\t", token->id);
    dtctl_output_simple_bytes (self->out, principal.data, principal.bytes);
    dtctl_output_simple (self->out, "\t%s %.*s\t", has_expired ? "expired" : "expires",
                         DT_CALENDAR_BYTES, moment);
    dtctl_output_simple_bytes (self->out, token->name, strlen (token->name));
    dtctl_output_simple (self->out, "\n");
}

// Returns whether the rule has a key that begins with `id`, and sets `line` to that line.
static bool s_find_key (dt_bytes_t rule, const char *id, char line[LINE_BYTES])
{
    while (s_next_line (&rule, line)) {
        if (strncmp (line, "key ", 4) == 0 && strncmp (line + 4, id, ID_DIGITS) == 0) {
            return true;
        }
    }
    return false;
}

static void s_show_rule (dtctl_t *self, dt_bytes_t principal, dt_bytes_t rule)
{
    char line[LINE_BYTES];
    s_token_t token;
    for (dt_bytes_t left = rule; s_next_line (&left, line);) {
        if (s_read_token (line, &token) && s_find_key (rule, token.id, line)) {
            s_show (self, principal, &token, NULL);
        }
    }
}

static void s_edit (dt_bytes_t rule, s_change_t *change, dt_buffer_t *edited)
{
    char line[LINE_BYTES];
    s_token_t token;
    dt_buffer_append (edited, rule.data, rule.bytes);
    dt_buffer_clear (&change->removed);
    for (dt_bytes_t left = rule; s_next_line (&left, line);) {
        if (s_read_token (line, &token) &&
            (change->revoked ? strcmp (change->revoked, token.id) == 0 ||
                                   strcmp (change->revoked, token.name) == 0
                             : token.expires_ms <= s_now_ms ())) {
            (void) dtctl_rules_remove (edited, line);
            bool has_key = true; // A rule that was edited by hand may repeat the line.
            while (has_key) {
                has_key = s_find_key (dt_bytes (edited->data, edited->bytes), token.id, line) &&
                          dtctl_rules_remove (edited, line);
            }
            dt_buffer_append (&change->removed, &token, sizeof token);
        }
    }
    if (change->added) {
        snprintf (line, sizeof line, "key %s", change->added_key);
        (void) dtctl_rules_add (edited, line);
        snprintf (line, sizeof line, "role token:%s:%" PRIu64 ":%s", change->added->id,
                  change->added->expires_ms, change->added->name);
        (void) dtctl_rules_add (edited, line);
    }
}

// Read a principal's rule. On success, the caller frees *result, into which *node points.
static int s_read_rule (dtctl_t *self, const char *principal, char path[LINE_BYTES],
                        dt_result_t **result, dt_node_t *node)
{
    snprintf (path, LINE_BYTES, DTKV_ACCESS_PATH_WHO ".%s", principal);
    const dt_call_options_t options = dtctl_call_options (self, DT_META);
    const int code = dt_client_get (self->client, dt_text (path), &options, result);
    if (code == DT_SUCCESS && dt_result_node (*result, node)) {
        return 0;
    }
    if (code != DT_NOT_FOUND) {
        return dtctl_fail_free ("token", dt_text (path), code, result);
    }
    dt_result_free (result);
    dtctl_complain ("token: there is no principal %s; dtctl access add creates one", principal);
    return DTCTL_EXIT_NOT_FOUND;
}

static int s_change (dtctl_t *self, s_change_t *change)
{
    for (int i = 0; i < TRIES; i++) {
        char path[LINE_BYTES];
        dt_result_t *result = NULL;
        dt_node_t node = {0};
        const int rc = s_read_rule (self, change->principal, path, &result, &node);
        if (rc != 0) {
            return rc;
        }
        dt_buffer_t rule = {0};
        s_edit (node.value, change, &rule);
        const dt_condition_t unchanged = {.compare = DT_COMPARE_INDEX,
                                          .number = node.meta.modify_index};
        dt_result_free (&result);
        const dt_bytes_t value = dt_bytes (rule.data, rule.bytes);
        const dt_call_options_t options = dtctl_call_options (self, 0);
        const int code = !change->added && change->removed.bytes == 0
                             ? DT_SUCCESS
                             : dt_client_compare_and_set (self->client, dt_text (path), &unchanged,
                                                          &value, &options, &result);
        dt_buffer_deinit (&rule);
        if (code != DT_CAS_MISMATCH && !dt_code_is_success (code)) {
            return dtctl_fail_free ("token", dt_text (path), code, &result);
        }
        dt_result_free (&result);
        if (code != DT_CAS_MISMATCH) {
            return 0;
        }
    }
    dtctl_complain ("token: other clients keep changing %s; try again", change->principal);
    return DTCTL_EXIT_PRECONDITION;
}

// The cluster's public key: from --cluster, or from the client key in use.
static int s_cluster_key (dtctl_t *self, curve_key_t *key)
{
    const char *path = dtctl_args_value (&self->args, "cluster");
    key_file_t named;
    key_file_complaint_t why;
    if (path && key_file_load (&named, path, KEY_FILE_UNKNOWN, &why) != 0) {
        return dtctl_usage (self, "%s", why.text);
    }
    const key_file_t *file = path ? &named : &self->secret.file;
    const bool is_cluster = path && file->kind == KEY_FILE_CLUSTER;
    const bool is_known = is_cluster || file->cluster_key_count > 0;
    *key = is_cluster ? file->own.pairs[0].public_key : file->cluster_keys[0];
    key_file_wipe (&named);
    const key_file_t *own = &self->secret.file;
    if (is_known && own->cluster_key_count > 0 &&
        curve_key_compare (key, &own->cluster_keys[0]) != 0 &&
        curve_key_compare (key, &own->cluster_keys[1]) != 0) {
        return dtctl_usage (self, "token new: %s belongs to another cluster than your client key",
                            path);
    }
    return is_known ? 0
                    : dtctl_usage (self, "token new: tokens need a cluster that has a cluster key; "
                                         "connect with --key, or give --cluster FILE");
}

static int s_new (dtctl_t *self, const char *principal)
{
    const char *ttl = dtctl_args_value (&self->args, "ttl");
    const char *name = dtctl_args_value (&self->args, "name");
    name = name ? name : "";
    uint64_t ttl_ms = 0;
    if (!ttl || dt_quantity_duration (ttl, &ttl_ms) != 0 || ttl_ms < 1000 || ttl_ms > TTL_MAX_MS) {
        return dtctl_usage (self, "token new: give --ttl, from 1s to 3650d, such as 12h or 30d");
    }
    if (strlen (name) > NAME_BYTES_MAX || name[strspn (name, NAME_CHARACTERS)]) {
        return dtctl_usage (self, "--name may have up to %d letters, digits, '-' and '_'",
                            NAME_BYTES_MAX);
    }
    if (strcmp (principal, DTKV_ACCESS_ANYONE) == 0) {
        return dtctl_usage (self, "token new: anyone stands for clients without a principal; "
                                  "create a principal with dtctl access add");
    }
    curve_key_t cluster = {0}, key;
    int rc = dtctl_connect (self);
    rc = rc ? rc : s_cluster_key (self, &cluster);
    if (rc != 0) {
        return rc;
    }
    char text[ADMIN_TOKEN_TEXT_BYTES], key_text[CURVE_KEY_TEXT_BYTES];
    s_token_t token = {.expires_ms = s_now_ms () + ttl_ms};
    if (!admin_token_create (&cluster, token.expires_ms, &key, text)) {
        return dtctl_usage (self, "token new: the key file has no usable cluster key");
    }
    memcpy (token.id, curve_key_text (&key, key_text), ID_DIGITS);
    snprintf (token.name, sizeof token.name, "%s", name);
    s_change_t change = {.principal = principal, .added = &token, .added_key = key_text};
    rc = s_change (self, &change);
    if (rc == 0) {
        s_show (self, dt_text (principal), &token, text);
    }
    curve_wipe (text, sizeof text);
    dt_buffer_deinit (&change.removed);
    return rc;
}

static int s_revoke (dtctl_t *self, const char *principal)
{
    s_change_t change = {.principal = principal, .revoked = self->args.arguments[2]};
    if (!*change.revoked || strlen (change.revoked) > NAME_BYTES_MAX) {
        return dtctl_usage (self, "token revoke: give the token's id or name, not the token "
                                  "itself; dtctl token ls lists them");
    }
    int rc = dtctl_connect (self);
    rc = rc ? rc : s_change (self, &change);
    for (size_t at = 0; rc == 0 && at < change.removed.bytes; at += sizeof (s_token_t)) {
        s_token_t token;
        memcpy (&token, change.removed.data + at, sizeof token);
        dtctl_output_begin (self->out);
        dtctl_output_text (self->out, "revoked", token.id);
        dtctl_output_end (self->out);
        dtctl_output_simple (self->out, "revoked %s\n", token.id);
    }
    if (rc == 0 && change.removed.bytes == 0) {
        dtctl_complain ("token revoke: %s has no token with the id or name %s; dtctl token ls "
                        "lists them",
                        principal, change.revoked);
        rc = DTCTL_EXIT_NOT_FOUND;
    }
    dt_buffer_deinit (&change.removed);
    return rc;
}

static int s_list_one (dtctl_t *self, const char *principal)
{
    char path[LINE_BYTES];
    dt_result_t *result = NULL;
    dt_node_t node = {0};
    const int rc = s_read_rule (self, principal, path, &result, &node);
    if (rc == 0) {
        s_show_rule (self, dt_text (principal), node.value);
        dt_result_free (&result);
    }
    return rc;
}

static int s_list_all (dtctl_t *self)
{
    const dt_bytes_t path = dt_text (DTKV_ACCESS_PATH_WHO);
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_list_t *list = dt_list_open (self->client, path, 0, &options);
    dt_list_item_t item;
    int code;
    while ((code = dt_list_next (list, &item)) == DT_SUCCESS) {
        s_show_rule (self, item.name, item.node.value);
    }
    const int rc = dt_list_done (list) || code == DT_NOT_FOUND
                       ? 0
                       : dtctl_fail ("token ls", path, code, dt_list_result (list));
    dt_list_close (&list);
    return rc;
}

static int dtctl_token (dtctl_t *self)
{
    const size_t count = self->args.arguments_count;
    const char *verb = self->args.arguments[0];
    const char *principal = count > 1 ? self->args.arguments[1] : NULL;
    if (principal &&
        (!*principal || strlen (principal) >= LINE_BYTES / 2 || strchr (principal, '.'))) {
        return dtctl_usage (self, "token %s: '%s' is not the name of a principal", verb, principal);
    }
    if (strcmp (verb, "new") == 0 && principal && count == 2) {
        return s_new (self, principal);
    }
    if (dtctl_args_has (&self->args, "ttl") || dtctl_args_has (&self->args, "name") ||
        dtctl_args_has (&self->args, "cluster")) {
        return dtctl_usage (self, "--ttl, --name and --cluster belong to token new PRINCIPAL");
    }
    if (strcmp (verb, "revoke") == 0 && principal && count == 3) {
        return s_revoke (self, principal);
    }
    if (strcmp (verb, "ls") != 0 || count > 2) {
        return dtctl_usage (self, "use token new PRINCIPAL --ttl DURATION, token ls [PRINCIPAL], "
                                  "or token revoke PRINCIPAL ID");
    }
    const int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    return principal ? s_list_one (self, principal) : s_list_all (self);
}

// clang-format off
static const dtctl_flag_t s_token_flags[] = {
    {"ttl", 0, "DURATION", "new: how long the token is valid, such as 12h or 30d", false},
    {"name", 0, "NAME", "new: a name that says what the token is for", false},
    {"cluster", 0, "FILE", "new: a key file of the cluster, if you use the admin socket", false},
    {0},
};

const dtctl_command_t dtctl_command_token = {
    "token", DTCTL_SECTION_SECURITY, "new|ls|revoke [PRINCIPAL] [ID]",
    "create, list or revoke tokens for the HTTP API and the console",
    "new PRINCIPAL        print a new token that has the principal's permissions. It needs --ttl. The\n"
    "                     principal's expired tokens are removed\n"
    "ls [PRINCIPAL]       list the id, principal, expiry and name of each token\n"
    "revoke PRINCIPAL ID  revoke the token with this id, or all its tokens with this name\n"
    "\n"
    "Send a token in the header Authorization: Bearer. new and revoke need the permission `admin` on\n"
    "@access.\n"
    "\n"
    "  dtctl token new shop --ttl 30d --name checkout > shop.token\n"
    "  dtctl token revoke shop checkout\n",
    s_token_flags, 1, 3, dtctl_token};
// clang-format on
