// dtctl_token - the command token: tokens for the HTTP API (docs/operate/HTTPS.md).

#include <stdio.h>
#include <string.h>

#include "base/dt_calendar.h"
#include "base/dt_quantity.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/service/access/access_token.h"
#include "dtkv/service/service_retry.h"
#include "transport/security/key_file_posix.h"

#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
#define TTL_MAX_MS      (UINT64_C (3650) * 86400000)

static void s_show (dtctl_t *self, dt_bytes_t principal, const access_record_t *token,
                    const char *text)
{
    char moment[DT_CALENDAR_BYTES], name[2 * ACCESS_NAME_BYTES];
    const bool has_expired = token->expires_ms <= service_wall_ms ();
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

static void s_show_rule (void *self, dt_bytes_t principal, dt_bytes_t rule)
{
    access_record_t token;
    for (dt_bytes_t left = rule; access_token_next (rule, &left, &token);) {
        s_show (self, principal, &token, NULL);
    }
}

// End the work on a rule, which must exist. Returns the exit code.
static int s_end (access_rule_t *rule)
{
    if (access_rule_end (rule) == 0 && !rule->exists) {
        return service_refuse (rule->caller, SERVICE_NOT_FOUND,
                               "there is no principal %s; dtctl access add creates one",
                               (const char *) rule->name.data);
    }
    return rule->rc;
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
    if (strlen (name) > ACCESS_TOKEN_NAME_BYTES_MAX || name[strspn (name, NAME_CHARACTERS)]) {
        return dtctl_usage (self, "--name may have up to %d letters, digits, '-' and '_'",
                            ACCESS_TOKEN_NAME_BYTES_MAX);
    }
    if (strcmp (principal, DTKV_ACCESS_ANYONE) == 0) {
        return dtctl_usage (self, "token new: anyone stands for clients without a principal; "
                                  "create a principal with dtctl access add");
    }
    curve_key_t cluster = {0}, key;
    int rc = dtctl_shield_output ();
    rc = rc ? rc : dtctl_connect (self);
    rc = rc ? rc : s_cluster_key (self, &cluster);
    if (rc != 0) {
        return rc;
    }
    char text[ACCESS_TOKEN_TEXT_BYTES];
    access_record_t token = {.expires_ms = service_wall_ms () + ttl_ms};
    if (!access_token_create (&cluster, token.expires_ms, &key, text)) {
        return dtctl_usage (self, "token new: the key file has no usable cluster key");
    }
    snprintf (token.name, sizeof token.name, "%s", name);
    access_rule_t rule =
        access_rule (DTCTL_CALLER (self), DTKV_ACCESS_PATH_WHO, dt_text (principal));
    access_token_register (&rule, &key, &token);
    rc = s_end (&rule);
    if (rc == 0) {
        s_show (self, dt_text (principal), &token, text);
    }
    curve_wipe (text, sizeof text);
    return rc;
}

static int s_revoke (dtctl_t *self, const char *principal)
{
    const char *which = self->args.arguments[2];
    if (!*which || strlen (which) > ACCESS_TOKEN_NAME_BYTES_MAX) {
        return dtctl_usage (self, "token revoke: give the token's id or name, not the token "
                                  "itself; dtctl token ls lists them");
    }
    int rc = dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    dt_buffer_t removed = {0};
    access_rule_t rule =
        access_rule (DTCTL_CALLER (self), DTKV_ACCESS_PATH_WHO, dt_text (principal));
    access_token_revoke (&rule, which, &removed);
    rc = s_end (&rule);
    for (size_t at = 0; rc == 0 && at < removed.bytes; at += sizeof (access_record_t)) {
        access_record_t token;
        memcpy (&token, removed.data + at, sizeof token);
        dtctl_output_begin (self->out);
        dtctl_output_text (self->out, "revoked", token.id);
        dtctl_output_end (self->out);
        dtctl_output_simple (self->out, "revoked %s\n", token.id);
    }
    if (rc == 0 && removed.bytes == 0) {
        dtctl_complain ("token revoke: %s has no token with the id or name %s; dtctl token ls "
                        "lists them",
                        principal, which);
        rc = DTCTL_EXIT_NOT_FOUND;
    }
    dt_buffer_deinit (&removed);
    return rc;
}

static int s_list (dtctl_t *self, const char *principal)
{
    service_caller_t *caller = DTCTL_CALLER (self);
    if (!principal) {
        return access_each (caller, "token ls", DTKV_ACCESS_PATH_WHO, s_show_rule, self);
    }
    access_rule_t rule = access_rule (caller, DTKV_ACCESS_PATH_WHO, dt_text (principal));
    if (access_rule_read (&rule)) {
        s_show_rule (self, rule.name, dt_bytes (rule.text.data, rule.text.bytes));
    }
    return s_end (&rule);
}

static int dtctl_token (dtctl_t *self)
{
    const size_t count = self->args.arguments_count;
    const char *verb = self->args.arguments[0];
    const char *principal = count > 1 ? self->args.arguments[1] : NULL;
    if (principal &&
        (!*principal || strlen (principal) >= ACCESS_NAME_BYTES || strchr (principal, '.'))) {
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
    return rc ? rc : s_list (self, principal);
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
