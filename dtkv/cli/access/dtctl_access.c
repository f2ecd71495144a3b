// dtctl_access - the command access: who may do what (docs/operate/SECURITY.md).

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_calendar.h"
#include "base/dt_memory.h"
#include "dtkv/cli/access/dtctl_admin_socket.h"
#include "dtkv/cli/dtctl_advice.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/cli/dtctl_key_file.h"
#include "dtkv/cli/dtctl_revoked.h"
#include "dtkv/core/ops/dtkv_own.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/service/access/access_grants.h"
#include "dtkv/service/access/access_init.h"
#include "dtkv/service/access/access_revoke.h"
#include "dtkv/service/access/access_rule.h"
#include "dtkv/service/access/access_team.h"
#include "dtkv/service/access/access_token.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/protocol_operation.h"
#include "transport/security/curve_key_read.h"
#include "transport/security/key_file_posix.h"

enum { PATH_BYTES = 300, LINE_BYTES = 9000 };

// --- one rule ------------------------------------------------------------------------------------

int dtctl_check_principal (dtctl_t *self, const char *name)
{
    bool sound = *name && strlen (name) < ACCESS_NAME_BYTES;
    for (const char *at = name; *at; at++) {
        sound = sound && (unsigned char) *at > ' ' && *at != '.' && *at != 0x7f;
    }
    return sound ? 0
                 : dtctl_usage (self, "invalid name '%s': a name must not contain dots or spaces",
                                name);
}

static const char *s_directory (bool is_role)
{
    return is_role ? DTKV_ACCESS_PATH_ROLES : DTKV_ACCESS_PATH_WHO;
}

// A token is stored as a role that does not exist.
static void s_show_line (dtctl_t *self, dt_bytes_t line)
{
    char text[PATH_BYTES], moment[DT_CALENDAR_BYTES];
    access_record_t token;
    (void) snprintf (text, sizeof text, "%.*s", (int) line.bytes, (const char *) line.data);
    if (access_token_read_record (text, &token)) {
        dt_calendar_write (token.expires_ms, moment);
        (void) snprintf (text, sizeof text, "token %s%s%s, %s %.*s", token.id,
                         *token.name ? " " : "", token.name,
                         token.expires_ms <= service_wall_ms () ? "expired" : "expires",
                         DT_CALENDAR_BYTES, moment);
        line = dt_text (text);
    }
    dtctl_output_simple (self->out, "    ");
    dtctl_output_simple_bytes (self->out, line.data, line.bytes);
    dtctl_output_simple (self->out, "\n");
}

static void s_show_titled (dtctl_t *self, const char *title, dt_bytes_t name, dt_bytes_t text)
{
    text = dtctl_args_has (&self->args, "with-past") ? text : access_without_times (text);
    char shown[PATH_BYTES];
    (void) snprintf (shown, sizeof shown, "%s%.*s", title, (int) name.bytes,
                     (const char *) name.data);
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "name", shown);
    dtctl_output_bytes (self->out, "rules", text.data, text.bytes);
    dtctl_output_end (self->out);
    dtctl_output_simple (self->out, "%s\n", shown);
    for (dt_bytes_t line; access_next_line (&text, &line);) {
        if (line.bytes > 0) {
            s_show_line (self, line);
        }
    }
}

static void s_show_rule (void *self, dt_bytes_t name, dt_bytes_t text)
{
    s_show_titled (self, "", name, text);
}

static void s_show_role (void *self, dt_bytes_t name, dt_bytes_t text)
{
    s_show_titled (self, "role ", name, text);
}

typedef enum {
    S_REVOKE,
    S_GRANT,
    S_CREATE
} s_edit_t; // Only S_CREATE makes a rule that is missing.

// `line` may be NULL for S_CREATE.
static int s_edit (dtctl_t *self, const char *name, bool is_role, s_edit_t how, const char *line)
{
    access_rule_t rule = access_rule (DTCTL_CALLER (self), s_directory (is_role), dt_text (name));
    for (bool changes = true; changes && access_rule_change (&rule);) {
        if (!rule.exists && how != S_CREATE) {
            rule.rc = service_refuse (
                rule.caller, SERVICE_NOT_FOUND,
                "there is no %s %s; dtctl access show lists all principals and roles",
                is_role ? "role" : "principal", name);
            break;
        }
        changes = how == S_REVOKE ? access_rule_remove (&rule, line)
                  : line          ? access_rule_add (&rule, line)
                                  : !rule.exists;
        if (how != S_REVOKE && line && dtctl_args_has (&self->args, "with-past")) {
            dt_buffer_printf (&rule.text, "\nsince 0 %s", line);
            changes = true;
        }
        if (!changes && how == S_REVOKE) {
            dtctl_complain ("note: nothing was revoked: %s%s has no rule '%s'",
                            is_role ? "role " : "", name, line);
        }
    }
    return access_rule_end (&rule);
}

// Find out whether a rule exists, and if so pass it to `show`, which may be NULL.
static int s_read (dtctl_t *self, dt_bytes_t name, bool is_role, access_visit_fn *show,
                   bool *exists)
{
    access_rule_t rule = access_rule (DTCTL_CALLER (self), s_directory (is_role), name);
    rule.has_times = true;
    *exists = access_rule_read (&rule) && rule.exists;
    if (*exists && show) {
        show (self, name, dt_bytes (rule.text.data, rule.text.bytes));
    }
    return access_rule_end (&rule);
}

// --- keys ----------------------------------------------------------------------------------------

// The line for the public key in a file of any kind.
static int s_key_line_of_file (const char *path, char *line, size_t bytes)
{
    key_file_t file;
    key_file_complaint_t why;
    char text[CURVE_KEY_TEXT_BYTES];
    if (key_file_load (&file, path, KEY_FILE_UNKNOWN, &why) != 0) {
        dtctl_complain ("%s", why.text);
        return DTCTL_EXIT_USAGE;
    }
    (void) snprintf (line, bytes, "key %s", curve_key_text (&file.own.pairs[0].public_key, text));
    key_file_wipe (&file);
    return 0;
}

int dtctl_key_line (const char *from, char *line, size_t bytes)
{
    curve_key_t key;
    char text[CURVE_KEY_TEXT_BYTES];
    if (dtctl_key_file_is_meant (from) || curve_key_read (&key, from) != NULL) {
        return s_key_line_of_file (from, line, bytes);
    }
    (void) snprintf (line, bytes, "key %s", curve_key_text (&key, text));
    return 0;
}

// --- the first administrator ---------------------------------------------------------------------

// Find or make the key's file. *path is for the caller to free. Whoever names a file to all commands
// means it here, too, or they would be refused from now on.
// *is_found is set to whether the key is in a file that exists, and that this command was not given.
static int s_own_key (dtctl_t *self, const char *file, char *line, size_t bytes, char **path,
                      bool *is_found)
{
    const char *named = dtctl_args_value (&self->args, "key");
    named = file || !named || strcmp (named, "none") == 0 ? file : named;
    *path = named ? dt_strdup (named) : dtctl_key_file_own ();
    if (!*path) {
        return dtctl_usage (
            self, "access init: there is no home directory for the default key file; give a FILE");
    }
    const bool reuses = access (*path, F_OK) == 0 && !dtctl_args_has (&self->args, "force");
    const char *variable = getenv ("DTCTL_KEY"); // The flag --key has its value by default.
    *is_found = reuses && !file && (!named || (variable && strstr (variable, named)));
    int rc = reuses ? 0 : dtctl_key_make (self, *path);
    return rc ? rc : s_key_line_of_file (*path, line, bytes);
}

// How the commands that revoke older keys reach the cluster.
typedef struct {
    const char *endpoint; // NULL: the rules cannot be read here.
    const char *key_file; // NULL at an admin socket.
} s_way_t;

static void s_note_older_keys (dtctl_t *self, const char *new_line, s_way_t way);

static int s_init (dtctl_t *self, const char *file)
{
    char line[PATH_BYTES];
    char *key = NULL;
    bool is_found = false;
    dt_group_node_t leader = {0};
    const char *name = dtctl_args_value (&self->args, "name");
    access_init_t init = {.name = name ? name : "admin",
                          .key_line = line,
                          .opens = dtctl_args_has (&self->args, "open")};
    int rc = dtctl_check_principal (self, init.name);
    rc = rc ? rc : s_own_key (self, file, line, sizeof line, &key, &is_found);
    if (rc == 0) {
        dtctl_admin_socket_find (self);
        rc = dtctl_connect (self);
    }
    if (rc == 0) {
        init.found_in = is_found ? key : NULL;
        init.relays = dtctl_admin_socket_must_relay (self, &leader);
        rc = access_init (&init, DTCTL_CALLER (self));
    }
    if (rc == DTCTL_EXIT_DENIED) {
        dtctl_admin_socket_advise ();
    }
    const s_way_t way = init.relays ? (s_way_t){leader.id ? leader.service : NULL, key}
                                    : (s_way_t){self->endpoints, NULL};
    if (rc == 0) {
        s_show_rule (self, dt_text (init.name), dt_bytes (init.rule.data, init.rule.bytes));
        if (!init.opens) {
            dtctl_complain ("note: from now on, only principals (registered users) have access; to "
                            "set what all others may do, run dtctl access grant anyone VERB PATH");
        }
        s_note_older_keys (self, line, way);
    }
    if (rc == 0 && way.endpoint) {
        dtctl_revoked_note (self, NULL, dt_text ("all ."));
    }
    dt_buffer_deinit (&init.rule);
    free (key);
    return rc;
}

// --- reading -------------------------------------------------------------------------------------

static int s_show (dtctl_t *self, const char *name, bool is_role);

static bool s_may_see_all (dtctl_t *self)
{
    const dt_call_options_t options = dtctl_call_options (self, 0);
    return dt_client_get (self->client, dt_text (DTKV_ACCESS_PATH_WHO), &options, NULL) !=
           DT_DENIED;
}

// Show the rules of the calling principal and of its roles.
static int s_show_own (dtctl_t *self)
{
    dt_result_t *result;
    dt_node_t node;
    dt_call_options_t options = dtctl_call_options (self, 0);
    int code = dt_client_get (self->client, dt_text (DTKV_OWN_PATH), &options, &result);
    if (code != DT_SUCCESS || !dt_result_node (result, &node)) {
        return dtctl_fail_free ("access show", dt_text (DTKV_ACCESS_PATH_WHO), code, &result);
    }
    char name[PATH_BYTES];
    (void) snprintf (name, sizeof name, "%.*s", (int) node.value.bytes,
                     (const char *) node.value.data);
    dt_result_free (&result);
    int rc = s_show (self, name, false);
    access_rule_t own = access_rule (DTCTL_CALLER (self), DTKV_ACCESS_PATH_WHO, dt_text (name));
    rc = rc || access_rule_read (&own) ? rc : own.rc;
    dtkv_access_line_t line;
    dtkv_access_text_t text = {.left = {own.text.data, own.text.bytes}, .of_copy = true};
    while (rc == 0 && dtkv_access_text_next (&text, &DTKV_LIMITS_DEFAULT, &line)) {
        if (line.kind == DTKV_ACCESS_ROLE) {
            rc = s_read (self, dt_bytes (line.text.data, line.text.bytes), true, s_show_role,
                         &(bool){0});
        }
    }
    (void) access_rule_end (&own);
    return rc;
}

static int s_show (dtctl_t *self, const char *name, bool is_role)
{
    if (!name && !s_may_see_all (self)) {
        return s_show_own (self);
    }
    if (!name) {
        service_caller_t *caller = DTCTL_CALLER (self);
        int rc = access_each (caller, "access show", DTKV_ACCESS_PATH_ROLES, s_show_role, self);
        return rc ? rc
                  : access_each (caller, "access show", DTKV_ACCESS_PATH_WHO, s_show_rule, self);
    }
    bool exists;
    int rc = s_read (self, dt_text (name), is_role, s_show_rule, &exists);
    if (rc == 0 && !exists) {
        dtctl_complain ("access: there is no %s %s, so it has no permissions",
                        is_role ? "role" : "principal", name);
        return DTCTL_EXIT_NOT_FOUND;
    }
    return rc;
}

// The verb and path of a grant, read as the nodes read them. False: they are none.
static bool s_read_grant (const char *line, dtkv_access_line_t *grant, const char **why)
{
    dtkv_access_text_t text = {.left = {(const uint8_t *) line, strlen (line)}, .of_role = true};
    bool read = dtkv_access_text_next (&text, &DTKV_LIMITS_DEFAULT, grant);
    *why = text.why ? text.why : "no permission was given";
    return read;
}

static int s_check (dtctl_t *self, const char *name, const char *line)
{
    const char *why;
    dtkv_access_line_t wanted;
    if (!s_read_grant (line, &wanted, &why)) {
        return dtctl_usage (self, "%s", why);
    }
    uint32_t given = 0;
    access_rule_t rule = access_rule (DTCTL_CALLER (self), DTKV_ACCESS_PATH_WHO, dt_text (name));
    int rc = dtctl_check_principal (self, name);
    rc = rc || access_rule_read (&rule) ? rc : rule.rc;
    rc = rc ? rc
            : access_rights (rule.caller, dt_bytes (rule.text.data, rule.text.bytes), wanted.text,
                             &given);
    (void) access_rule_end (&rule);
    if (rc != 0) {
        return rc;
    }
    bool may = (given & wanted.rights) == wanted.rights;
    dtctl_output_simple (self->out, "%s\n", may ? "yes" : "no");
    dtctl_output_begin (self->out);
    dtctl_output_text (self->out, "name", name);
    dtctl_output_text (self->out, "grant", line);
    dtctl_output_text (self->out, "allowed", may ? "yes" : "no");
    dtctl_output_end (self->out);
    return may ? 0 : DTCTL_EXIT_DENIED;
}

// --- older keys of administrators ----------------------------------------------------------------

// Append a blank and a word, quoted if a shell would not take it as it is.
static void s_append_word (dt_buffer_t *command, const char *word)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.,:/@";
    const char *quote = word[strspn (word, plain)] ? "'" : "";
    dt_buffer_printf (command, " %s", quote);
    for (; *word; word++) {
        dt_buffer_append (command, *word == '\'' ? "'\\''" : word, *word == '\'' ? 4 : 1);
    }
    dt_buffer_printf (command, "%s", quote);
}

// Print the command that revokes each key of a principal, except for the new one.
static void s_note_keys_of (const char *name, dt_bytes_t rule, const char *new_line, s_way_t way,
                            bool *noted)
{
    dtkv_access_line_t line;
    dtkv_access_text_t text = {.left = {rule.data, rule.bytes}, .of_copy = true};
    while (dtkv_access_text_next (&text, &DTKV_LIMITS_DEFAULT, &line)) {
        curve_key_t key;
        char digits[CURVE_KEY_TEXT_BYTES];
        memcpy (key.bytes, line.key, sizeof key.bytes);
        if (line.kind != DTKV_ACCESS_KEY || strstr (new_line, curve_key_text (&key, digits))) {
            continue;
        }
        if (!*noted) {
            *noted = true;
            dtctl_complain ("note: older administrator keys stay valid. If one was lost or stolen, "
                            "revoke it with the matching command below:");
        }
        dt_buffer_t command = {0};
        dt_buffer_printf (&command, "dtctl --endpoint");
        s_append_word (&command, way.endpoint);
        if (way.key_file) {
            dt_buffer_printf (&command, " --key");
            s_append_word (&command, way.key_file);
        }
        dt_buffer_printf (&command, " access revoke");
        s_append_word (&command, name);
        dtctl_complain ("    %.*s key %s", (int) command.bytes, (const char *) command.data,
                        digits);
        dt_buffer_deinit (&command);
    }
}

// `access init` is what people run after a key was lost, and it takes no key away. An administrator
// is every principal with `admin .`, by a grant of its own or by a role.
static void s_note_older_keys (dtctl_t *self, const char *new_line, s_way_t way)
{
    dt_call_options_t options = dtctl_call_options (self, 0);
    dt_list_t *list = way.endpoint
                          ? dt_list_open (self->client, dt_text (DTKV_ACCESS_PATH_WHO), 0, &options)
                          : NULL;
    dt_list_item_t item;
    bool noted = false;
    int rc = way.endpoint ? 0 : DTCTL_EXIT_UNAVAILABLE;
    while (rc == 0 && dt_list_next (list, &item) == DT_SUCCESS) {
        char name[PATH_BYTES];
        (void) snprintf (name, sizeof name, "%.*s", (int) item.name.bytes,
                         (const char *) item.name.data);
        uint32_t given = 0;
        rc = access_rights (DTCTL_CALLER (self), item.node.value, (msgpack_slice_t){0}, &given);
        if (rc == 0 && (given & PROTOCOL_RIGHT_ADMIN)) {
            s_note_keys_of (name, item.node.value, new_line, way, &noted);
        }
    }
    if (rc != 0 || !dt_list_done (list)) {
        dtctl_complain (
            "note: older administrator keys stay valid, but dtctl could not list all of them. List "
            "them with dtctl access show, and revoke a key with dtctl access revoke NAME key KEY");
    }
    dt_list_close (&list);
}

// --- the verbs -----------------------------------------------------------------------------------

static int s_remove (dtctl_t *self, const char *name, bool is_role)
{
    char path[PATH_BYTES];
    (void) snprintf (path, sizeof path, "%s.%s", s_directory (is_role), name);
    const dt_call_options_t options = dtctl_call_options (self, 0);
    dt_result_t *before;
    dt_node_t rule;
    const bool is_read =
        dt_client_get (self->client, dt_text (path), &options, &before) == DT_SUCCESS &&
        dt_result_node (before, &rule);
    dt_result_t *result;
    const int code = dt_client_remove (self->client, dt_text (path), &options, &result);
    const int rc =
        dt_code_is_success (code) ? 0 : dtctl_fail ("access rm", dt_text (path), code, result);
    dt_result_free (&result);
    if (rc == 0) {
        dtctl_revoked_note (self, path, is_read ? rule.value : dt_text ("all ."));
    }
    dt_result_free (&before);
    if (rc != 0 || is_role) {
        return rc;
    }
    // A later principal with this name must not inherit the limits. An administrator who has just
    // removed itself is no longer allowed to look.
    (void) snprintf (path, sizeof path, DTKV_ACCESS_PATH_LIMITS ".%s", name);
    if (dt_client_get (self->client, dt_text (path), &options, NULL) == DT_SUCCESS &&
        !dt_code_is_success (dt_client_remove (self->client, dt_text (path), &options, NULL))) {
        dtctl_complain ("note: the limits of %s are still stored; remove them with dtctl limit rm",
                        name);
    }
    return 0;
}

// Ask the parser of the rules, so that there is only one list of permissions.
static bool s_is_permission (const char *word)
{
    char line[PATH_BYTES];
    const char *why;
    dtkv_access_line_t grant;
    (void) snprintf (line, sizeof line, "%s .", word);
    return s_read_grant (line, &grant, &why) || s_read_grant (word, &grant, &why);
}

// Join the words of a line: `read app.db`, `role billing`, `key FILE`.
static int s_join (dtctl_t *self, size_t from, char line[LINE_BYTES])
{
    const char *verb = self->args.arguments[from];
    const char *rest =
        from + 1 < self->args.arguments_count ? self->args.arguments[from + 1] : NULL;
    const char *why;
    dtkv_access_line_t grant;
    if (strcmp (verb, "key") == 0 && rest) {
        return dtctl_key_line (rest, line, LINE_BYTES);
    }
    if (snprintf (line, LINE_BYTES, "%s%s%s", verb, rest ? " " : "", rest ? rest : "") >=
        LINE_BYTES) {
        return dtctl_usage (self, "the path is too long");
    }
    bool role = strcmp (verb, "role") == 0 && rest && *rest;
    if (role || s_read_grant (line, &grant, &why)) {
        return 0;
    }
    if (strcmp (verb, "role") == 0 || strcmp (verb, "key") == 0) {
        return dtctl_usage (self, "the word `%s` must be followed by %s", verb,
                            strcmp (verb, "role") == 0 ? "the name of a role" : "a public key");
    }
    if (!strchr (verb, ' ') && !s_is_permission (verb)) {
        return dtctl_usage (self,
                            "%s is not a permission; use one of list, read, watch, write, lock, "
                            "all, publish, create, backup, admin or operate",
                            verb);
    }
    return dtctl_usage (self, "%s", why);
}

// A role may be granted before it is made, or misspelt.
static int s_note_role (dtctl_t *self, const char *name)
{
    bool exists = false;
    int rc = dtctl_check_principal (self, name);
    rc = rc ? rc : s_read (self, dt_text (name), true, NULL, &exists);
    if (rc == 0 && !exists) {
        dtctl_complain (
            "note: there is no role %s; create it with dtctl access grant --role %s VERB PATH",
            name, name);
    }
    return rc;
}

// Show a rule that was changed: perhaps by somebody who took the right to see it from himself, and
// must not take that for a refusal.
static int s_show_changed (dtctl_t *self, const char *name, bool is_role)
{
    if (!s_may_see_all (self)) {
        dtctl_complain ("note: you asked for a change and it is done, but you no longer have "
                        "permission to see all access rules; to create an administrator, run dtctl "
                        "access init FILE on a node's machine");
        return 0;
    }
    return s_show (self, name, is_role);
}

// Take a line out of a rule, or without one remove the rule. The change is made even if other rules keep
// the access, so that they can be revoked one by one.
static int s_revoke (dtctl_t *self, const access_revoke_t *revoke)
{
    dt_buffer_t left = {0};
    const bool checks =
        !dtctl_args_has (&self->args, "keep-others") && (revoke->line || !revoke->is_role);
    int rc = checks ? access_revoke_find_left (revoke, DTCTL_CALLER (self), &left) : 0;
    if (rc == 0) {
        rc = revoke->line ? s_edit (self, revoke->name, revoke->is_role, S_REVOKE, revoke->line)
                          : s_remove (self, revoke->name, revoke->is_role);
    }
    if (rc == 0 && revoke->line) {
        char path[PATH_BYTES];
        (void) snprintf (path, sizeof path, "%s.%s", s_directory (revoke->is_role), revoke->name);
        dtctl_revoked_note (self, path, dt_text (revoke->line));
        rc = s_show_changed (self, revoke->name, revoke->is_role);
    }
    if (rc == 0 && left.bytes > 0) {
        dtctl_complain ("access: the rules below still give some or all of that access. "
                        "Revoke them too, or add --keep-others if you mean to keep them:");
        for (dt_bytes_t rest = dt_bytes (left.data, left.bytes), line;
             access_next_line (&rest, &line);) {
            dtctl_complain ("    %.*s", (int) line.bytes, (const char *) line.data);
        }
        rc = DTCTL_EXIT_PRECONDITION;
    }
    dt_buffer_deinit (&left);
    return rc;
}

static int s_run (dtctl_t *self, const char *verb, const char *name, bool is_role)
{
    size_t count = self->args.arguments_count;
    char line[LINE_BYTES];
    bool adds = strcmp (verb, "add") == 0;
    int rc = 0;
    if (strcmp (verb, "show") == 0) {
        rc = dtctl_connect (self);
        rc = rc || !name ? rc : dtctl_check_principal (self, name);
        return rc ? rc : s_show (self, name, is_role);
    }
    if (!name || (count < 3 && !adds && strcmp (verb, "rm") != 0)) {
        return dtctl_usage (self,
                            "access %s: arguments are missing; give a NAME, and for grant, revoke "
                            "and check also a permission",
                            verb);
    }
    if (adds && count > 2) {
        rc = dtctl_key_line (self->args.arguments[2], line, sizeof line);
    } else if (count > 2 && strcmp (self->args.arguments[2], "backup") == 0) {
        (void) snprintf (line, sizeof line, "read " DTKV_PERMIT_BACKUP_PATH);
        rc = count > 3
                 ? dtctl_usage (self, "the permission backup covers everything, and takes no path")
                 : 0;
    } else if (count > 2) {
        rc = s_join (self, 2, line);
    }
    rc = rc ? rc : dtctl_connect (self);
    if (rc == 0 && strcmp (verb, "check") == 0) {
        return s_check (self, name, line);
    }
    rc = rc ? rc : dtctl_check_principal (self, name);
    const bool takes = strcmp (verb, "revoke") == 0;
    if (rc != 0 || takes || strcmp (verb, "rm") == 0) {
        return rc ? rc : s_revoke (self, &(access_revoke_t){name, is_role, takes ? line : NULL});
    }
    bool make = adds || is_role || strcmp (name, DTKV_ACCESS_ANYONE) == 0;
    bool existed = true;
    if (adds && !is_role && (rc = s_read (self, dt_text (name), false, NULL, &existed)) != 0) {
        return rc;
    }
    if (!make) {
        rc = access_team_check_grant (DTCTL_CALLER (self), self->group, name, line);
    }
    rc = rc ? rc : s_edit (self, name, is_role, make ? S_CREATE : S_GRANT, count > 2 ? line : NULL);
    rc = rc ? rc : s_show_changed (self, name, is_role);
    if (rc == 0 && !existed) {
        dtctl_complain ("note: without a limit on its work, one transaction of %s can hold up a "
                        "group for seconds; to set one, run dtctl limit set %s work-ms %d",
                        name, name, ACCESS_TEAM_WORK_MS);
    }
    const char *why;
    dtkv_access_line_t grant;
    if (rc == 0 && !adds && s_read_grant (line, &grant, &why)) {
        dtctl_note_slashes ((dt_bytes_t){grant.text.data, grant.text.bytes});
        dtctl_note_pattern (self, (dt_bytes_t){grant.text.data, grant.text.bytes});
    }
    bool roles = !adds && strcmp (self->args.arguments[2], "role") == 0;
    return rc || !roles ? rc : s_note_role (self, self->args.arguments[3]);
}

static bool s_concerns_past (const dtctl_args_t *args)
{
    static const char *const readers[] = {"list", "read", "watch", "all", "admin", "role"};
    const bool grants = strcmp (args->arguments[0], "grant") == 0 && args->arguments_count > 2;
    for (size_t i = 0; grants && i < sizeof readers / sizeof *readers; i++) {
        if (strcmp (args->arguments[2], readers[i]) == 0) {
            return true;
        }
    }
    return strcmp (args->arguments[0], "show") == 0;
}

static int dtctl_access (dtctl_t *self)
{
    static const char *const verbs[] = {"add", "grant", "revoke", "show", "rm", "check"};
    const char *verb = self->args.arguments[0];
    const char *name = self->args.arguments_count > 1 ? self->args.arguments[1] : NULL;
    if (dtctl_args_has (&self->args, "with-past") && !s_concerns_past (&self->args)) {
        return dtctl_usage (self, "--with-past is only for access show, and for a grant of list, "
                                  "read, watch, all or a role");
    }
    if (strcmp (verb, "init") == 0) {
        return s_init (self, name);
    }
    for (size_t i = 0; i < sizeof verbs / sizeof *verbs; i++) {
        if (strcmp (verb, verbs[i]) == 0) {
            return s_run (self, verb, name, dtctl_args_has (&self->args, "role"));
        }
    }
    return dtctl_usage (
        self, "access %s: unknown subcommand; use init, add, grant, revoke, show, rm or check",
        verb);
}

// clang-format off
static const dtctl_flag_t s_access_flags[] = {
    {"role", 0, NULL, "treat NAME as a role, not a principal", false},
    {"with-past", 0, NULL, "grant: also allow reading values that were replaced before the grant; show: say since when each permission reads", false},
    {"keep-others", 0, NULL, "revoke, rm: succeed even if other rules still give some of the access",
     false},
    {"open", 0, NULL, "init: give `all` on the whole tree to clients without a registered key",
     false},
    {"name", 0, "TEXT", "init: the administrator's name (default: admin)", false},
    {"cluster", 0, "FILE|KEY", "init: the cluster key to trust if a new client key file is created",
     false},
    {"force", 0, NULL, "init: replace the client key in FILE with a new one; the old key is lost",
     false},
    {0},
};

const dtctl_command_t dtctl_command_access = {
    "access", DTCTL_SECTION_SECURITY, "init|add|grant|revoke|show|rm|check [NAME] [VERB PATH]",
    "manage principals (users), roles and permissions",
    "A principal is a user or service, identified by its client keys. It has roles and permissions.\n"
    "A permission is a VERB on a subtree: list, read, watch, write, lock, all, publish, create or admin.\n"
    "The verb `all` stands for list, read, watch, write and lock. Use . as PATH for the whole tree.\n"
    "`publish` allows only publishing. `create` allows managing topics, queues and kept versions.\n"
    "The verb `operate` takes no path, and allows the principal to manage nodes and groups.\n"
    "`backup` takes none either, and allows only backups. It is shown as read @access.backup.\n"
    "\n"
    "init [FILE]              create the first administrator, or a new one if the client key was lost.\n"
    "                         Run it on any node's machine, as root or as the node's user.\n"
    "                         It uses the node's admin socket: --endpoint ipc://DIR/admin.sock.\n"
    "                         It takes the client key in FILE, or creates one there. Without FILE,\n"
    "                         it creates your own key file (default: ~/.config/dongting/key)\n"
    "add NAME [KEY|FILE]      create a principal with this public key. If the principal already\n"
    "                         exists, add the key to it\n"
    "grant NAME VERB PATH     grant a permission. To give a principal a role, use `grant NAME role ROLE`.\n"
    "                         To give a role a permission, use `grant --role ROLE VERB PATH`.\n"
    "                         It shows no value that was replaced before the grant, unless you add\n"
    "                         --with-past or the permission is admin\n"
    "revoke NAME VERB PATH    revoke a permission. To revoke a role or a client key, use\n"
    "                         `revoke NAME role ROLE` or `revoke NAME key KEY`. If other rules\n"
    "                         still give the access, it names them and exits with code 4\n"
    "show [NAME]              show all rules, or those of NAME. Without permission to see all rules,\n"
    "                         you see only your own rules\n"
    "rm NAME                  remove a principal and its limits, and end its sessions in every group\n"
    "check NAME VERB PATH     test a permission: prints yes, or prints no and exits with code 5\n"
    "\n"
    "  dtctl access init admin.key --cluster /etc/dongting/cluster.key\n"
    "  dtctl access add alice alice.key && dtctl access grant alice all app.billing\n"
    "  dtctl access grant anyone read app.common\n",
    s_access_flags, 1, 4, dtctl_access};
// clang-format on
