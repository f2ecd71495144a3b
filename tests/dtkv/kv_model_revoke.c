// What a session loses with its principal's permissions. The rules are read from the model's own keys.

#include <stdio.h>

#include "raft/session/dtkv_access.h"
#include "tests/dtkv/kv_model_internal.h"

static bool s_is_below (const kv_model_node_t *node, const char *path)
{
    return kv_model_below (node, (const uint8_t *) path, strlen (path));
}

bool kv_model_revokes (const kv_model_t *self)
{
    bool has_rules = false;
    for (size_t i = 0; self->agreed.has_level_11 && !has_rules && i < self->count; i++) {
        has_rules = s_is_below (&self->nodes[i], DTKV_ACCESS_PATH) &&
                    self->nodes[i].writer == DTKV_ACCESS_LOCAL;
    }
    return has_rules;
}

static bool s_may (const kv_model_t *self, uint64_t principal, const char *verb, const char *path)
{
    access_model_t rules = {0};
    char who[sizeof rules.who->name] = DTKV_ACCESS_ANYONE;
    for (const kv_model_node_t *node = self->nodes; node < self->nodes + self->count; node++) {
        const bool is_role = s_is_below (node, DTKV_ACCESS_PATH_ROLES);
        if (node->directory || (!is_role && !s_is_below (node, DTKV_ACCESS_PATH_WHO))) {
            continue;
        }
        char name[sizeof who];
        char text[ACCESS_MODEL_TEXT];
        const size_t skip = kv_model_parent_bytes (node->path, node->path_bytes) + 1;
        snprintf (name, sizeof name, "%.*s", (int) (node->path_bytes - skip), node->path + skip);
        snprintf (text, sizeof text, "%.*s", (int) node->value_bytes, node->value);
        access_model_set (is_role ? rules.roles : rules.who, name, text);
        if (!is_role && node->create_index == principal) {
            memcpy (who, name, sizeof who);
        }
    }
    return access_model_may (&rules, who, verb, path);
}

bool kv_model_has_lost (const kv_model_t *self, const kv_model_node_t *node)
{
    const kv_model_session_t *session = self->sessions;
    while (session < self->sessions + self->session_count && session->id != node->owner) {
        session++;
    }
    if (!node->owner || node->attached || !kv_model_revokes (self) ||
        (session->principal ? session->principal : node->writer) == DTKV_ACCESS_LOCAL) {
        return false;
    }
    char path[ACCESS_MODEL_TEXT];
    const size_t bytes =
        node->lock ? kv_model_parent_bytes (node->path, node->path_bytes) : node->path_bytes;
    snprintf (path, sizeof path, "%.*s", (int) bytes, node->path);
    return !s_may (self, session->principal, node->lock ? "lock" : "write", path);
}

void kv_model_review (kv_model_t *self)
{
    bool is_due = self->entry->type == DT_ENTRY_NOOP || self->entry->type == DT_ENTRY_CONFIG;
    for (size_t i = 0; self->agreed.has_level_11 && i < self->count; i++) {
        is_due |= self->nodes[i].modify_index == self->entry->index &&
                  s_is_below (&self->nodes[i], DTKV_ACCESS_PATH);
    }
    for (kv_model_node_t *node = self->nodes; is_due && node < self->nodes + self->count; node++) {
        const uint64_t grace_ms = node->lock && !node->holds ? 1 : 60000;
        if (node->deadline_ms > self->time_ms + grace_ms && kv_model_has_lost (self, node)) {
            kv_model_set_lifetime (self, node, node->owner, 1);
        }
    }
}
