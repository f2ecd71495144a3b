#include "raft/session/dtkv_access.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_memory.h"
#include "raft/session/dtkv_access_text.h"
#include "raft/session/dtkv_cost.h"
#include "raft/session/dtkv_path.h"
#include "transport/security/curve_key.h"

static const dtkv_principal_t s_local = {
    .number = DTKV_ACCESS_LOCAL,
    .name = (const uint8_t *) "the local administrator",
    .name_bytes = 23,
};

static const dtkv_principal_t s_nobody = {
    .name = (const uint8_t *) DTKV_ACCESS_ANYONE,
    .name_bytes = sizeof DTKV_ACCESS_ANYONE - 1,
};

void dtkv_access_deinit (dtkv_access_t *self)
{
    dtkv_access_map_release (&self->rules);
    dtkv_access_map_release (&self->keys);
    dtkv_access_map_release (&self->numbers);
    dtkv_access_map_release (&self->holders);
    *self = (dtkv_access_t){0};
}

void dtkv_access_copy (dtkv_access_t *copy, const dtkv_access_t *self)
{
    *copy = *self;
    dtkv_access_map_hold (copy->rules);
    dtkv_access_map_hold (copy->keys);
    dtkv_access_map_hold (copy->numbers);
    dtkv_access_map_hold (copy->holders);
}

// --- names ---------------------------------------------------------------------------------------

bool dtkv_access_name_below (const dtkv_path_t *path, const char *directory, msgpack_slice_t *name)
{
    size_t bytes = strlen (directory);
    if (path->parent_bytes != bytes || memcmp (path->data, directory, bytes) != 0) {
        return false;
    }
    *name = (msgpack_slice_t){path->data + bytes + 1, path->bytes - bytes - 1};
    return true;
}

const char *dtkv_access_directory (dtkv_rule_kind_t kind)
{
    static const char *const directories[DTKV_RULE_KINDS] = {
        DTKV_ACCESS_PATH_LIMITS, DTKV_ACCESS_PATH_ROLES, DTKV_ACCESS_PATH_WHO};
    return directories[kind];
}

bool dtkv_access_name_rule (msgpack_slice_t path, dtkv_rule_t *named)
{
    dtkv_path_t parsed;
    const bool is_path = dtkv_path_parse (&parsed, path.data, path.bytes, &DTKV_LIMITS_WIDEST) == 0;
    for (dtkv_rule_kind_t kind = 0; is_path && kind < DTKV_RULE_KINDS; kind++) {
        *named = (dtkv_rule_t){.kind = kind};
        if (dtkv_access_name_below (&parsed, dtkv_access_directory (kind), &named->name)) {
            return true;
        }
    }
    return false;
}

dtkv_access_rule_t *dtkv_access_find (const dtkv_access_t *self, const dtkv_rule_t *named)
{
    return dtkv_access_map_find (self->rules, dtkv_rule_hash (named->kind, named->name), named);
}

static dtkv_access_rule_t *s_find (const dtkv_access_t *self, dtkv_rule_kind_t kind,
                                   msgpack_slice_t name)
{
    return dtkv_access_find (self, &(dtkv_rule_t){.kind = kind, .name = name});
}

// NULL: there is no such role.
static const dtkv_principal_t *s_role (const dtkv_access_t *self, const dtkv_role_name_t *role)
{
    const dtkv_access_rule_t *rule = dtkv_access_map_find (
        self->rules, role->hash, &(dtkv_rule_t){.kind = DTKV_RULE_ROLE, .name = role->name});
    return rule ? &rule->who : NULL;
}

// --- changes -------------------------------------------------------------------------------------

static void s_list (dtkv_access_editor_t *self, dtkv_access_map_t **map, uint64_t number,
                    dtkv_access_rule_t *rule, bool enters)
{
    if (enters) {
        dtkv_access_map_put (map, number, rule);
    } else {
        dtkv_access_map_remove (map, number, &rule->written);
    }
    raft_pacer_charge (self->reading.pacer, DTKV_COST_ITEM_NS);
}

// Enter a rule in the maps and the totals, or take it out. The caller holds it.
static void s_account (dtkv_access_editor_t *self, dtkv_access_rule_t *rule, bool enters)
{
    dtkv_access_t *access = self->access;
    const uint64_t sign = enters ? 1 : UINT64_MAX;
    const uint64_t bytes = rule->written.name.bytes + rule->written.text.bytes;
    const bool is_principal = rule->written.kind == DTKV_RULE_PRINCIPAL;
    const uint64_t entries = UINT64_C (1) + is_principal + rule->keys_count + rule->named_count;
    access->count += sign;
    access->memory_bytes += sign * (rule->memory_bytes + entries * DTKV_ACCESS_MAP_ENTRY_BYTES);
    if (rule->written.kind == DTKV_RULE_LIMITS) {
        const uint64_t *values = rule->who.limits->values;
        access->limits_bytes += sign * bytes;
        access->limits_kept_bytes += sign * (values[PROTOCOL_POOL_KEPT_BYTES] > 0);
        access->limits_rates +=
            sign * (values[PROTOCOL_POOL_IN_FLIGHT] > 0 || values[PROTOCOL_POOL_WRITES] > 0);
    } else {
        access->bytes += sign * bytes;
    }
    s_list (self, &access->rules, rule->hash, rule, enters);
    if (is_principal) {
        s_list (self, &access->numbers, rule->who.number, rule, enters);
    }
    for (uint32_t i = 0; i < rule->keys_count; i++) {
        s_list (self, &access->keys, curve_key_number (rule->keys[i]), rule, enters);
    }
    for (uint32_t i = 0; i < rule->named_count; i++) {
        s_list (self, &access->holders, rule->who.roles[i].hash, rule, enters);
    }
}

// Give a new principal its limits, and find out which of its roles exist.
static void s_link (const dtkv_access_t *self, dtkv_access_rule_t *rule)
{
    dtkv_principal_t *who = &rule->who;
    const dtkv_access_rule_t *limits = s_find (self, DTKV_RULE_LIMITS, rule->written.name);
    who->limits = limits ? dt_memdup (limits->who.limits, sizeof *who->limits) : NULL;
    for (uint32_t i = 0; i < rule->named_count; i++) {
        const dtkv_role_name_t role = who->roles[i];
        if (s_role (self, &role)) {
            who->roles[i] = who->roles[who->roles_count];
            who->roles[who->roles_count++] = role;
        }
    }
}

// Either may be NULL. `written` may point into `before`.
static void s_replace (dtkv_access_editor_t *self, dtkv_access_rule_t *before,
                       const dtkv_rule_t *written)
{
    dtkv_access_rule_t *after = written ? dtkv_access_rule_new (written, &self->reading) : NULL;
    if (before) {
        s_account (self, dtkv_access_rule_hold (before), false);
        dtkv_access_rule_release (&before);
    }
    if (after) {
        if (after->written.kind == DTKV_RULE_PRINCIPAL) {
            s_link (self->access, after);
        }
        s_account (self, after, true);
        dtkv_access_rule_release (&after);
    }
}

static bool s_outdate (void *context, dtkv_access_rule_t *none, dtkv_access_rule_t *principal)
{
    (void) none;
    dtkv_access_editor_t *self = context;
    s_list (self, &self->outdated, principal->hash, principal, true);
    return true;
}

// Principals look up the grants of their roles when they are judged, so a role that only changes
// concerns none of them.
static void s_outdate_dependants (dtkv_access_editor_t *self, const dtkv_rule_t *named,
                                  bool comes_or_goes)
{
    if (named->kind == DTKV_RULE_ROLE && comes_or_goes) {
        const uint64_t hash = dtkv_rule_hash (named->kind, named->name);
        dtkv_access_map_compare (NULL, self->access->holders, (dtkv_numbers_t){hash, hash},
                                 s_outdate, self);
    } else if (named->kind == DTKV_RULE_LIMITS) {
        dtkv_access_rule_t *principal = s_find (self->access, DTKV_RULE_PRINCIPAL, named->name);
        if (principal) {
            s_outdate (self, NULL, principal);
        }
    }
}

void dtkv_access_put (dtkv_access_editor_t *self, const dtkv_rule_t *written)
{
    dtkv_access_rule_t *before = dtkv_access_find (self->access, written);
    if (!before || before->written.number != written->number ||
        dtkv_bytes_compare (before->written.text.data, before->written.text.bytes,
                            written->text.data, written->text.bytes) != 0) {
        s_outdate_dependants (self, written, !before);
        s_replace (self, before, written);
    }
}

void dtkv_access_remove (dtkv_access_editor_t *self, const dtkv_rule_t *named)
{
    dtkv_access_rule_t *before = dtkv_access_find (self->access, named);
    if (before) {
        s_outdate_dependants (self, named, true);
        s_replace (self, before, NULL);
    }
}

static bool s_read_again (void *context, dtkv_access_rule_t *none, dtkv_access_rule_t *outdated)
{
    (void) none;
    dtkv_access_editor_t *self = context;
    dtkv_access_rule_t *rule = dtkv_access_find (self->access, &outdated->written);
    if (rule) {
        s_replace (self, rule, &rule->written);
    }
    return true;
}

void dtkv_access_finish (dtkv_access_editor_t *self)
{
    dtkv_access_t *access = self->access;
    dtkv_access_map_compare (NULL, self->outdated, DTKV_NUMBERS_ALL, s_read_again, self);
    dtkv_access_map_release (&self->outdated);
    const msgpack_slice_t name = {s_nobody.name, s_nobody.name_bytes};
    const dtkv_access_rule_t *anyone = s_find (access, DTKV_RULE_PRINCIPAL, name);
    const dtkv_access_rule_t *limits = s_find (access, DTKV_RULE_LIMITS, name);
    access->has_anyone = anyone != NULL;
    access->anyone = anyone ? anyone->who : s_nobody;
    access->anyone.number = DTKV_ACCESS_NOBODY;
    access->anyone.limits = limits ? limits->who.limits : NULL;
}

void dtkv_access_put_stored (dtkv_access_editor_t *self, dtkv_rule_t rule, msgpack_slice_t value,
                             uint64_t create_index)
{
    rule.text = value;
    rule.number = rule.kind == DTKV_RULE_PRINCIPAL ? create_index : 0;
    dtkv_access_line_t line;
    dtkv_access_text_t text = {.left = rule.text, .of_copy = true};
    if (rule.kind == DTKV_RULE_PRINCIPAL && self->reading.of_copy &&
        dtkv_access_text_next (&text, self->reading.limits, &line) &&
        line.kind == DTKV_ACCESS_NUMBER) {
        rule.number = line.number;
        rule.text = text.left;
    }
    dtkv_access_put (self, &rule);
}

void dtkv_access_read_origin (dtkv_access_t *self, msgpack_slice_t value, uint64_t index)
{
    char text[40] = ""; // "GROUP INDEX", perhaps followed by " partial"
    if (value.bytes < sizeof text) {
        char *rest;
        memcpy (text, value.data, value.bytes);
        self->source = (uint32_t) strtoul (text, &rest, 10);
        self->source_index = strtoull (rest, &rest, 10);
        self->is_partial = strcmp (rest, " partial") == 0;
        self->copied_at = index;
    }
}

static bool s_put_again (void *editor, dtkv_access_rule_t *none, dtkv_access_rule_t *rule)
{
    (void) none;
    dtkv_access_put (editor, &rule->written);
    return true;
}

void dtkv_access_copy_whole (dtkv_access_t *copy, const dtkv_access_t *self,
                             const dtkv_limits_t *limits)
{
    if (limits->unknown_rights == 0) {
        dtkv_access_copy (copy, self);
        return;
    }
    dtkv_limits_t all = *limits;
    all.unknown_rights = 0;
    *copy = (dtkv_access_t){.in_force = self->in_force,
                            .is_partial = self->is_partial,
                            .source = self->source,
                            .source_index = self->source_index,
                            .copied_at = self->copied_at,
                            .built_from = self->built_from};
    dtkv_access_editor_t editor = {.access = copy, .reading = {&all, self->source != 0, NULL}};
    dtkv_access_map_compare (NULL, self->rules, DTKV_NUMBERS_ALL, s_put_again, &editor);
    dtkv_access_finish (&editor);
}

// --- use -----------------------------------------------------------------------------------------

uint64_t dtkv_access_growth (const dtkv_access_t *self, const dtkv_path_t *path, size_t value_bytes)
{
    dtkv_rule_t named;
    if (!dtkv_access_name_rule ((msgpack_slice_t){path->data, path->bytes}, &named)) {
        return 0;
    }
    const dtkv_access_rule_t *rule = dtkv_access_find (self, &named);
    if (!rule) {
        return DTKV_ACCESS_RULE_BYTES + named.name.bytes + value_bytes;
    }
    return value_bytes > rule->written.text.bytes ? value_bytes - rule->written.text.bytes : 0;
}

// Whether a text has all lines of another one at its beginning. Their times do not count.
static bool s_continues (msgpack_slice_t text, msgpack_slice_t start)
{
    text = dtkv_access_text_head (text);
    start = dtkv_access_text_head (start);
    start.bytes -= start.bytes > 0 && start.data[start.bytes - 1] == '\n';
    return start.bytes == 0 ||
           (text.bytes >= start.bytes && memcmp (text.data, start.data, start.bytes) == 0 &&
            (text.bytes == start.bytes || text.data[start.bytes] == '\n'));
}

static bool s_takes_nothing (void *context, dtkv_access_rule_t *before, dtkv_access_rule_t *after)
{
    const dtkv_access_t *former = context;
    if ((after ? after : before)->written.kind == DTKV_RULE_LIMITS) {
        return true;
    }
    if (!after || (before && (before->who.number != after->who.number ||
                              !s_continues (after->written.text, before->written.text)))) {
        return false;
    }
    // A client loses what it could do as somebody else when its key is registered.
    for (uint32_t i = before ? before->keys_count : 0; i < after->keys_count; i++) {
        const dtkv_principal_t *who = dtkv_access_who (former, curve_key_number (after->keys[i]));
        if (dtkv_access_may_anything (who)) {
            return false;
        }
    }
    return true;
}

bool dtkv_access_has_lost (const dtkv_access_t *before, const dtkv_access_t *after)
{
    return before->in_force != after->in_force || before->is_partial || after->is_partial ||
           !dtkv_access_map_compare (before->rules, after->rules, DTKV_NUMBERS_ALL, s_takes_nothing,
                                     (void *) before);
}

bool dtkv_access_admits (const dtkv_access_t *self, const uint8_t key[DTKV_ACCESS_KEY_BYTES])
{
    const uint64_t number = curve_key_number (key);
    const dtkv_access_rule_t *owner = dtkv_access_map_find (self->keys, number, NULL);
    for (uint32_t i = 0; owner && i < owner->keys_count; i++) {
        if (memcmp (owner->keys[i], key, DTKV_ACCESS_KEY_BYTES) == 0) {
            return true;
        }
    }
    return !owner && number > DTKV_ACCESS_LOCAL &&
           (!self->in_force || dtkv_access_may_anything (&self->anyone));
}

// A key that two have is the first one's, in the order of names.
const dtkv_principal_t *dtkv_access_who (const dtkv_access_t *self, uint64_t key)
{
    if (key == DTKV_ACCESS_LOCAL) {
        return &s_local;
    }
    if (self->is_partial) {
        return &s_nobody;
    }
    const dtkv_access_rule_t *owner =
        key != DTKV_ACCESS_NOBODY ? dtkv_access_map_find (self->keys, key, NULL) : NULL;
    return owner ? &owner->who : &self->anyone;
}

static bool s_take_first (void *first, dtkv_access_rule_t *none, dtkv_access_rule_t *rule)
{
    (void) none;
    *(dtkv_access_rule_t **) first = rule;
    return false;
}

const dtkv_principal_t *dtkv_access_next (const dtkv_access_t *self, uint64_t *index)
{
    dtkv_access_rule_t *rule = NULL;
    dtkv_access_map_compare (NULL, self->numbers, (dtkv_numbers_t){*index, UINT64_MAX},
                             s_take_first, &rule);
    if (!rule) {
        return NULL;
    }
    *index = rule->who.number;
    return rule->who.name == self->anyone.name ? &self->anyone : &rule->who;
}

const dtkv_principal_t *dtkv_access_numbered (const dtkv_access_t *self, uint64_t number)
{
    if (number == DTKV_ACCESS_LOCAL || number == DTKV_ACCESS_NOBODY) {
        return dtkv_access_who (self, number);
    }
    const dtkv_access_rule_t *rule = dtkv_access_map_find (self->numbers, number, NULL);
    return rule ? &rule->who : NULL;
}

bool dtkv_access_may_anything (const dtkv_principal_t *who)
{
    return who == &s_local || who->grants_count > 0 || who->roles_count > 0;
}

bool dtkv_access_may (const dtkv_access_t *self, const dtkv_principal_t *who, uint32_t rights,
                      const uint8_t *path, size_t bytes)
{
    if (who == &s_local) {
        return true;
    }
    uint32_t missing = rights & ~dtkv_access_rule_given (who, path, bytes);
    for (uint32_t i = 0; missing != 0 && i < who->roles_count; i++) {
        const dtkv_principal_t *role = s_role (self, &who->roles[i]);
        dt_assert (role);
        missing &= ~dtkv_access_rule_given (role, path, bytes);
    }
    return missing == 0;
}

void dtkv_access_each_grant (const dtkv_access_t *self, const dtkv_principal_t *who,
                             dtkv_access_grant_fn *fn, void *context)
{
    for (uint32_t at = 0; at <= who->roles_count; at++) {
        const dtkv_principal_t *owner = at == 0 ? who : s_role (self, &who->roles[at - 1]);
        dt_assert (owner);
        for (uint32_t i = 0; i < owner->grants_count; i++) {
            fn (context, &owner->grants[i]);
        }
    }
}
