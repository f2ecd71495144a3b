#include "dtkv/service/access/access_revoke.h"

#include "dtkv/client/wire/client_paths.h"
#include "dtkv/core/ops/dtkv_permit.h"
#include "dtkv/service/access/access_grants.h"
#include "dtkv/service/access/access_rule.h"
#include "dtkv/service/access/access_token.h"
#include "dtkv/service/service_retry.h"
#include "transport/protocol/protocol_operation.h"

typedef struct {
    const access_revoke_t *revoke;
    service_caller_t *caller;
    dt_bytes_t kept;            // The rule that applies afterwards.
    const char *keeper;         // Its name.
    const access_grant_t *lost; // The grant that is being compared with that rule's grants.
    dt_buffer_t *left;
    int rc;
} s_search_t;

// What a verb stands for, without the weaker verbs that come with it. `all` stands for each of its parts.
static uint32_t s_own_rights (uint32_t rights)
{
    return rights & PROTOCOL_RIGHT_ADMIN   ? PROTOCOL_RIGHT_ADMIN
           : rights & PROTOCOL_RIGHT_WRITE ? rights & ~(uint32_t) PROTOCOL_RIGHT_PUBLISH
           : rights & PROTOCOL_RIGHT_WATCH ? PROTOCOL_RIGHT_WATCH
           : rights & PROTOCOL_RIGHT_READ  ? PROTOCOL_RIGHT_READ
                                           : rights;
}

static bool s_is_backup (dt_bytes_t path)
{
    return client_path_is_within (path, dt_text (DTKV_PERMIT_BACKUP_PATH));
}

static bool s_overlap (const access_grant_t *lost, const access_grant_t *kept)
{
    if (s_is_backup (lost->path)) { // `read` on a directory above does not include it.
        return s_is_backup (kept->path) ||
               (kept->rights & PROTOCOL_RIGHT_ADMIN && kept->path.bytes == 0);
    }
    return kept->rights & s_own_rights (lost->rights) &&
           (client_path_is_within (lost->path, kept->path) ||
            client_path_is_within (kept->path, lost->path));
}

static void s_name_once (s_search_t *self, dt_bytes_t line, const char *kind, dt_bytes_t name)
{
    dt_buffer_t text = {0}, *left = self->left;
    dt_buffer_printf (&text, "%s%.*s: %.*s\n", kind, (int) name.bytes, (const char *) name.data,
                      (int) line.bytes, (const char *) line.data);
    if (left->bytes == 0 || !memmem (left->data, left->bytes, text.data, text.bytes)) {
        dt_buffer_append (left, text.data, text.bytes);
    }
    dt_buffer_deinit (&text);
}

static void s_on_kept (void *user, const access_grant_t *kept)
{
    s_search_t *self = user;
    if (s_overlap (self->lost, kept)) {
        s_name_once (self, kept->line, kept->role.bytes || self->revoke->is_role ? "role " : "",
                     kept->role.bytes ? kept->role : dt_text (self->keeper));
    }
}

static void s_on_lost (void *user, const access_grant_t *lost)
{
    s_search_t *self = user;
    self->lost = lost;
    self->rc = self->rc ? self->rc : access_each_grant (self->caller, self->kept, s_on_kept, self);
}

static int s_compare (s_search_t *self, dt_bytes_t lost, const char *keeper,
                      const dt_buffer_t *kept)
{
    self->keeper = keeper;
    self->kept = dt_bytes (kept->data, kept->bytes);
    const int rc = access_each_grant (self->caller, lost, s_on_lost, self);
    return rc ? rc : self->rc;
}

static void s_on_principal (void *user, dt_bytes_t name, dt_bytes_t text)
{
    s_search_t *self = user;
    const char *line = self->revoke->line, *own = self->revoke->name;
    if (text.bytes > 0 && memmem (text.data, text.bytes, line, strlen (line)) &&
        (name.bytes != strlen (own) || memcmp (name.data, own, name.bytes) != 0)) {
        s_name_once (self, dt_text (line), "", name);
    }
}

// A client key without a principal has the permissions of `anyone`.
static int s_compare_with_anyone (s_search_t *self, const access_rule_t *rule)
{
    access_rule_t anyone =
        access_rule (self->caller, DTKV_ACCESS_PATH_WHO, dt_text (DTKV_ACCESS_ANYONE));
    if (access_rule_read (&anyone) && strcmp (self->revoke->name, DTKV_ACCESS_ANYONE) != 0) {
        anyone.rc = s_compare (self, dt_bytes (rule->text.data, rule->text.bytes),
                               DTKV_ACCESS_ANYONE, &anyone.text);
    }
    return access_rule_end (&anyone);
}

// Whoever had a key of the principal may have made its tokens, or been given them.
static void s_name_tokens (s_search_t *self, const access_rule_t *rule)
{
    const dt_bytes_t text = dt_bytes (rule->text.data, rule->text.bytes);
    access_record_t token;
    for (dt_bytes_t rest = text; access_token_next (text, &rest, &token);) {
        if (token.expires_ms > service_wall_ms ()) {
            dt_buffer_printf (self->left, "%s: token %s (see dtctl token revoke)\n",
                              self->revoke->name, token.id);
        }
    }
}

int access_revoke_find_left (const access_revoke_t *revoke, service_caller_t *caller,
                             dt_buffer_t *left)
{
    s_search_t self = {.revoke = revoke, .caller = caller, .left = left};
    access_rule_t rule =
        access_rule (caller, revoke->is_role ? DTKV_ACCESS_PATH_ROLES : DTKV_ACCESS_PATH_WHO,
                     dt_text (revoke->name));
    if (!access_rule_read (&rule) || !rule.exists) {
        return access_rule_end (&rule);
    }
    if (!revoke->line) {
        rule.rc = s_compare_with_anyone (&self, &rule);
    } else if (strncmp (revoke->line, "key ", 4) == 0) {
        rule.rc =
            access_each (caller, "access revoke", DTKV_ACCESS_PATH_WHO, s_on_principal, &self);
        rule.rc = rule.rc ? rule.rc : s_compare_with_anyone (&self, &rule);
        (void) access_rule_remove (&rule, revoke->line);
        s_name_tokens (&self, &rule);
    } else {
        (void) access_rule_remove (&rule, revoke->line);
        rule.rc = s_compare (&self, dt_text (revoke->line), revoke->name, &rule.text);
    }
    return access_rule_end (&rule);
}
