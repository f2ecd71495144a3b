#include "dtkv/core/tree/dtkv_access.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_assert.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "dtkv/core/tree/dtkv_access_limits.h"
#include "dtkv/core/tree/dtkv_access_text.h"
#include "dtkv/core/tree/dtkv_cost.h"
#include "dtkv/core/tree/dtkv_path.h"
#include "dtkv/core/tree/dtkv_tree.h"
#include "transport/protocol/protocol_operation.h"

enum { SLOTS_MIN = 8 };

typedef dtkv_access_slot_t s_slot_t;

static const dtkv_principal_t s_local = {
    .number = DTKV_ACCESS_LOCAL,
    .name = (const uint8_t *) "the local administrator",
    .name_bytes = 23,
};

void dtkv_access_deinit (dtkv_access_t *self)
{
    free (self->text);
    free (self->grants);
    free (self->roles);
    free (self->principals);
    free (self->keys);
    free (self->rules);
    free (self->limits);
    *self = (dtkv_access_t){0};
}

// --- building ------------------------------------------------------------------------------------

typedef struct {
    msgpack_slice_t name;
    dtkv_span_t grants;
    uint32_t named_by; // the principal read last that has it; from 1
} s_role_t;

// What grows while the rules are read.
typedef struct {
    dtkv_access_t *self;
    const dtkv_limits_t *limits;
    uint32_t grants_capacity;
    uint32_t roles_capacity;

    uint32_t keys;
    s_role_t *known; // owned: all roles, by name
    uint32_t known_count;
    size_t text;           // bytes used
    uint32_t limits_count; // Of self->limits, read so far.
    raft_pacer_t *pacer;   // Of the tree.
} s_build_t;

// The directory at a path; NULL: there is none that can hold rules.
static const dtkv_directory_t *s_directory (const dtkv_tree_t *tree, const char *path)
{
    const dtkv_node_t *node = dtkv_tree_find (tree, (const uint8_t *) path, strlen (path));
    return node && dtkv_node_is_directory (node) ? dtkv_node_directory (node) : NULL;
}

// Clients of an open node cannot claim to be the local administrator, so they cannot lock everybody
// out by making this directory.
static bool s_in_force (const dtkv_tree_t *tree)
{
    const dtkv_directory_t *top = s_directory (tree, DTKV_ACCESS_PATH);
    return top && top->node.writer == DTKV_ACCESS_LOCAL && !dtkv_node_is_temporary (&top->node);
}

static msgpack_slice_t s_copy (s_build_t *build, const void *data, size_t bytes)
{
    uint8_t *copy = build->self->text + build->text;
    if (bytes) {
        memcpy (copy, data, bytes);
    }
    build->text += bytes;
    return (msgpack_slice_t){copy, bytes};
}

static void s_add_grant (s_build_t *build, const dtkv_access_line_t *line)
{
    dtkv_access_t *self = build->self;
    if (self->grants_count == build->grants_capacity) {
        build->grants_capacity = build->grants_capacity ? 2 * build->grants_capacity : 16;
        self->grants = dt_realloc (self->grants, build->grants_capacity * sizeof self->grants[0]);
    }
    self->grants[self->grants_count++] =
        (dtkv_grant_t){line->text.data, (uint32_t) line->text.bytes, line->rights};
}

static int s_compare_role (const void *name, const void *role)
{
    const msgpack_slice_t *a = name;
    const msgpack_slice_t *b = &((const s_role_t *) role)->name;
    return dtkv_bytes_compare (a->data, a->bytes, b->data, b->bytes);
}

// A role that is not there grants nothing; one that is named twice counts once.
static void s_add_role (s_build_t *build, const msgpack_slice_t *name)
{
    dtkv_access_t *self = build->self;
    s_role_t *role = build->known_count > 0 ? bsearch (name, build->known, build->known_count,
                                                       sizeof *role, s_compare_role)
                                            : NULL;
    if (!role || role->named_by == self->principals_count + 1) {
        return;
    }
    role->named_by = self->principals_count + 1;
    if (self->roles_count == build->roles_capacity) {
        build->roles_capacity = build->roles_capacity ? 2 * build->roles_capacity : 16;
        self->roles = dt_realloc (self->roles, build->roles_capacity * sizeof self->roles[0]);
    }
    self->roles[self->roles_count++] = role->grants;
}

static s_slot_t *s_slot (const dtkv_access_t *self, uint64_t key)
{
    uint32_t mask = self->keys_capacity - 1;
    uint32_t at = (uint32_t) dt_hash_mix (key) & mask;
    while (self->keys[at].key && self->keys[at].key != key) {
        at = (at + 1) & mask;
    }
    return &self->keys[at];
}

static void s_grow_keys (dtkv_access_t *self)
{
    s_slot_t *old = self->keys;
    uint32_t old_capacity = self->keys_capacity;
    self->keys_capacity = old_capacity ? old_capacity * 2 : SLOTS_MIN;
    self->keys = dt_zalloc (self->keys_capacity, sizeof self->keys[0]);
    for (uint32_t i = 0; i < old_capacity; i++) {
        if (old[i].key) {
            *s_slot (self, old[i].key) = old[i];
        }
    }
    free (old);
}

// A key that two have is the first one's, in the order of names.
static void s_add_key (s_build_t *build, uint64_t key)
{
    dtkv_access_t *self = build->self;
    if (2 * (build->keys + 1) > self->keys_capacity) {
        s_grow_keys (self);
    }
    s_slot_t *slot = s_slot (self, key);
    if (!slot->key) {
        *slot = (s_slot_t){key, self->principals_count};
        build->keys++;
    }
}

// Read a value's lines; who NULL: of a role. What is behind a line that cannot be read is not believed either.
static dtkv_span_t s_read (s_build_t *build, const dtkv_node_t *node, msgpack_slice_t name,
                           dtkv_principal_t *who)
{
    dtkv_span_t grants = {build->self->grants_count, build->self->grants_count};
    dtkv_access_line_t line;
    dtkv_access_text_t text = {
        .left = s_copy (build, dtkv_node_value (node), node->value_bytes),
        .of_role = !who,
        .of_copy = who && build->self->source != 0,
    };
    build->self->rules[build->self->rules_count++] =
        (dtkv_access_rule_t){name, text.left, !who, false};
    while (dtkv_access_text_next (&text, build->limits, &line)) {
        raft_pacer_charge (build->pacer, DTKV_COST_NODE_NS + line.text.bytes);
        switch (line.kind) {
        case DTKV_ACCESS_GRANT:
            s_add_grant (build, &line);
            break;
        case DTKV_ACCESS_ROLE:
            s_add_role (build, &line.text);
            break;
        case DTKV_ACCESS_KEY:
            s_add_key (build, line.number);
            break;
        case DTKV_ACCESS_NUMBER:
            dt_assert (who); // roles have none
            who->number = line.number;
            break;
        }
    }
    grants.to = build->self->grants_count;
    return grants;
}

bool dtkv_access_is_rule (const dtkv_node_t *node)
{
    return !dtkv_node_is_directory (node) && !dtkv_node_is_mount (node) &&
           !(node->flags & DTKV_NODE_LOCK);
}

bool dtkv_access_name_below (const dtkv_path_t *path, const char *directory, msgpack_slice_t *name)
{
    size_t bytes = strlen (directory);
    if (path->parent_bytes != bytes || memcmp (path->data, directory, bytes) != 0) {
        return false;
    }
    *name = (msgpack_slice_t){path->data + bytes + 1, path->bytes - bytes - 1};
    return true;
}

static void s_read_role (s_build_t *build, const dtkv_node_t *node)
{
    const msgpack_slice_t name = s_copy (build, dtkv_node_name (node), node->name_bytes);
    build->known[build->known_count++] = (s_role_t){name, s_read (build, node, name, NULL), 0};
}

static void s_read_principal (s_build_t *build, const dtkv_node_t *node)
{
    dtkv_access_t *self = build->self;
    const msgpack_slice_t name = s_copy (build, dtkv_node_name (node), node->name_bytes);
    dtkv_principal_t who = {
        .number = node->create_index,
        .name = name.data,
        .name_bytes = (uint32_t) name.bytes,
        .roles = {self->roles_count, self->roles_count},
    };
    who.grants = s_read (build, node, name, &who);
    who.roles.to = self->roles_count;
    self->principals[self->principals_count++] = who;
    if (name.bytes == strlen (DTKV_ACCESS_ANYONE) &&
        memcmp (name.data, DTKV_ACCESS_ANYONE, name.bytes) == 0) {
        who.number = DTKV_ACCESS_NOBODY;
        self->anyone = who;
        self->has_anyone = true;
    }
}

static int s_compare_principal (const void *name, const void *principal)
{
    const msgpack_slice_t *a = name;
    const dtkv_principal_t *b = principal;
    return dtkv_bytes_compare (a->data, a->bytes, b->name, b->name_bytes);
}

// Limits for a name that no principal has are kept, but limit nobody.
static void s_read_limits (s_build_t *build, const dtkv_node_t *node)
{
    dtkv_access_t *self = build->self;
    const msgpack_slice_t name = s_copy (build, dtkv_node_name (node), node->name_bytes);
    const msgpack_slice_t text = s_copy (build, dtkv_node_value (node), node->value_bytes);
    self->rules[self->rules_count++] = (dtkv_access_rule_t){name, text, false, true};
    protocol_own_limits_t *limits = &self->limits[build->limits_count++];
    uint32_t line;
    (void) dtkv_access_limits_read (limits, text, &line);
    self->limits_kept_bytes |= limits->values[PROTOCOL_POOL_KEPT_BYTES] > 0;
    dtkv_principal_t *who =
        bsearch (&name, self->principals, self->principals_count, sizeof *who, s_compare_principal);
    if (who) {
        who->limits = limits;
    }
    if (s_compare_principal (&name, &self->anyone) == 0) {
        self->anyone.limits = limits;
    }
}

typedef void (s_read_fn) (s_build_t *build, const dtkv_node_t *node);

static void s_read_all (s_build_t *build, const dtkv_directory_t *directory, s_read_fn *read)
{
    dtkv_position_t position = {0};
    const dtkv_node_t *node;
    while (directory && (node = dtkv_order_at (&directory->children, position))) {
        if (dtkv_access_is_rule (node)) {
            read (build, node);
            raft_pacer_charge (build->pacer, DTKV_COST_NODE_NS);
        }
        position = dtkv_order_next (&directory->children, position);
    }
}

// `@access.copy` says "GROUP INDEX".
static void s_read_source (dtkv_access_t *self, const dtkv_tree_t *tree)
{
    char text[40] = "";
    const dtkv_node_t *node = dtkv_tree_find (tree, (const uint8_t *) DTKV_ACCESS_PATH_COPY,
                                              strlen (DTKV_ACCESS_PATH_COPY));
    if (node && node->value_bytes < sizeof text) {
        unsigned long long index = 0;
        memcpy (text, dtkv_node_value (node), node->value_bytes);
        sscanf (text, "%u %llu", &self->source, &index);
        self->source_index = index;
    }
}

static uint64_t s_measure (const dtkv_directory_t *directory)
{
    uint64_t bytes = 0;
    dtkv_position_t position = {0};
    const dtkv_node_t *node;
    while (directory && (node = dtkv_order_at (&directory->children, position))) {
        bytes += dtkv_access_is_rule (node) ? node->name_bytes + node->value_bytes : 0;
        position = dtkv_order_next (&directory->children, position);
    }
    return bytes;
}

static void s_build (dtkv_access_t *self, const dtkv_tree_t *tree, const dtkv_limits_t *limits)
{
    s_read_source (self, tree);
    const dtkv_directory_t *roles = s_directory (tree, DTKV_ACCESS_PATH_ROLES);
    const dtkv_directory_t *who = s_directory (tree, DTKV_ACCESS_PATH_WHO);
    self->bytes = s_measure (roles) + s_measure (who);
    const dtkv_directory_t *limited = s_directory (tree, DTKV_ACCESS_PATH_LIMITS);
    const size_t limited_count = limited ? limited->children.nodes : 0;
    self->limits_bytes = s_measure (limited);
    self->limits = dt_zalloc (limited_count + 1, sizeof self->limits[0]);
    self->text = dt_malloc (self->bytes + self->limits_bytes + 1);
    s_build_t build = {.self = self, .limits = limits, .pacer = tree->pacer};
    build.known = dt_zalloc ((roles ? roles->children.nodes : 0) + 1, sizeof *build.known);
    self->principals = dt_zalloc ((who ? who->children.nodes : 0) + 1, sizeof self->principals[0]);
    self->rules = dt_zalloc ((size_t) (roles ? roles->children.nodes : 0) +
                                 (who ? who->children.nodes : 0) + limited_count + 1,
                             sizeof self->rules[0]);
    s_read_all (&build, roles, s_read_role);
    s_read_all (&build, who, s_read_principal);
    s_read_all (&build, limited, s_read_limits);
    free (build.known);
}

void dtkv_access_build (dtkv_access_t *self, const dtkv_tree_t *tree, const dtkv_limits_t *limits)
{
    dtkv_access_t fresh = {
        .built_from = tree->access_changes,
        .anyone.name = (const uint8_t *) DTKV_ACCESS_ANYONE,
        .anyone.name_bytes = (uint32_t) strlen (DTKV_ACCESS_ANYONE),
        .in_force = s_in_force (tree),
    };
    if (fresh.in_force) {
        s_build (&fresh, tree, limits);
    }
    dtkv_access_deinit (self);
    *self = fresh;
}

static void *s_duplicate (const void *items, size_t count, size_t size)
{
    return count > 0 ? dt_memdup (items, count * size) : NULL;
}

void dtkv_access_copy (dtkv_access_t *copy, const dtkv_access_t *self)
{
    *copy = (dtkv_access_t){
        .in_force = self->in_force,
        .built_from = self->built_from,
        .bytes = self->bytes,
        .text = s_duplicate (self->text, self->bytes, 1),
        .grants_count = self->grants_count,
        .roles_count = self->roles_count,
        .grants = s_duplicate (self->grants, self->grants_count, sizeof *self->grants),
        .roles = s_duplicate (self->roles, self->roles_count, sizeof *self->roles),
        .principals =
            s_duplicate (self->principals, self->principals_count, sizeof *self->principals),
        .principals_count = self->principals_count,
        .keys = s_duplicate (self->keys, self->keys_capacity, sizeof *self->keys),
        .keys_capacity = self->keys_capacity,
        .anyone = self->anyone,
        .has_anyone = self->has_anyone,
    };
    for (uint32_t i = 0; i < self->grants_count; i++) {
        const dtkv_grant_t *grant = &self->grants[i];
        copy->grants[i].path = copy->text + (grant->path_bytes > 0 ? grant->path - self->text : 0);
    }
    for (uint32_t i = 0; i < self->principals_count; i++) {
        copy->principals[i].name = copy->text + (self->principals[i].name - self->text);
    }
    copy->anyone.name = (const uint8_t *) DTKV_ACCESS_ANYONE;
}

void dtkv_access_each_key (const dtkv_tree_t *tree, const dtkv_limits_t *limits,
                           dtkv_access_key_fn *fn, void *context)
{
    const dtkv_directory_t *who = s_directory (tree, DTKV_ACCESS_PATH_WHO);
    dtkv_position_t position = {0};
    const dtkv_node_t *node;
    while (who && (node = dtkv_order_at (&who->children, position))) {
        dtkv_access_line_t line;
        dtkv_access_text_t text = {
            .left = {dtkv_node_value (node), node->value_bytes},
            .of_copy = true,
        };
        while (dtkv_access_is_rule (node) && dtkv_access_text_next (&text, limits, &line)) {
            if (line.kind == DTKV_ACCESS_KEY) {
                fn (context, line.key);
            }
        }
        position = dtkv_order_next (&who->children, position);
    }
}

// --- use -----------------------------------------------------------------------------------------

const dtkv_principal_t *dtkv_access_who (const dtkv_access_t *self, uint64_t key)
{
    if (key == DTKV_ACCESS_LOCAL) {
        return &s_local;
    }
    if (key == DTKV_ACCESS_NOBODY || !self->in_force) {
        return &self->anyone;
    }
    const s_slot_t *slot = self->keys_capacity > 0 ? s_slot (self, key) : NULL;
    return slot && slot->key ? &self->principals[slot->who] : &self->anyone;
}

const dtkv_principal_t *dtkv_access_numbered (const dtkv_access_t *self, uint64_t number)
{
    if (number == DTKV_ACCESS_LOCAL || number == DTKV_ACCESS_NOBODY) {
        return dtkv_access_who (self, number);
    }
    for (uint32_t i = 0; i < self->principals_count; i++) {
        if (self->principals[i].number == number) {
            return &self->principals[i];
        }
    }
    return NULL;
}

void dtkv_access_each_grant (const dtkv_access_t *self, const dtkv_principal_t *who,
                             dtkv_access_grant_fn *fn, void *context)
{
    for (uint32_t role = who->roles.from; role <= who->roles.to; role++) {
        const dtkv_span_t grants = role < who->roles.to ? self->roles[role] : who->grants;
        for (uint32_t i = grants.from; i < grants.to; i++) {
            fn (context, &self->grants[i]);
        }
    }
}

const dtkv_principal_t *dtkv_access_principal_at (const dtkv_access_t *self, uint64_t position)
{
    const dtkv_principal_t *who =
        position < self->principals_count ? &self->principals[position] : NULL;
    const msgpack_slice_t anyone = {self->anyone.name, self->anyone.name_bytes};
    return who && s_compare_principal (&anyone, who) == 0 ? &self->anyone : who;
}

bool dtkv_access_may_anything (const dtkv_principal_t *who)
{
    return who == &s_local || who->grants.from < who->grants.to || who->roles.from < who->roles.to;
}

// The rights among `wanted` that some grants give on a path.
static uint32_t s_given (const dtkv_access_t *self, dtkv_span_t grants, uint32_t wanted,
                         const uint8_t *path, size_t bytes)
{
    uint32_t given = 0;
    for (uint32_t i = grants.from; i < grants.to; i++) {
        const dtkv_grant_t *grant = &self->grants[i];
        if ((grant->rights & wanted) &&
            dtkv_path_is_below (path, bytes, grant->path, grant->path_bytes)) {
            given |= grant->rights;
        }
    }
    return given & wanted;
}

bool dtkv_access_may (const dtkv_access_t *self, const dtkv_principal_t *who, uint32_t rights,
                      const uint8_t *path, size_t bytes)
{
    if (who == &s_local) {
        return true;
    }
    uint32_t given = s_given (self, who->grants, rights, path, bytes);
    for (uint32_t i = who->roles.from; given != rights && i < who->roles.to; i++) {
        given |= s_given (self, self->roles[i], rights, path, bytes);
    }
    return given == rights;
}
