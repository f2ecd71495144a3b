// A type belongs to its key: a key that stays keeps it, a moved key takes it along, and a removed key
// leaves none behind. An entry that names a `%types` key may do as it likes.
// A key that leaves a secret directory becomes secret itself.
//
// This reads the generator's lists of types by itself, so it shares no code with the node.

#include <stdio.h>

#include "dtkv/core/modules/tracks/dtkv_tracks.h"
#include "dtkv/core/ops/dtkv_request.h"
#include "dtkv/core/tree/dtkv_walk.h"
#include "tests/sim/sim_all_internal.h"
#include "transport/protocol/protocol_operation.h"

enum { PATH_BYTES = 120, TEXT_BYTES = 1000 };

// A typed key before an entry.
typedef struct {
    char path[PATH_BYTES];
    char type;                // The last letter of its name.
    uint64_t create_index;    // Of the key.
    uint64_t directory_index; // The modify index of its directory.
    bool inherits_mark;
} s_key_t;

static const dtkv_node_t *s_find (const dtkv_tree_t *tree, const char *path, size_t bytes)
{
    return dtkv_tree_find (tree, (const uint8_t *) path, bytes);
}

static size_t s_parent_bytes (const char *path)
{
    const char *dot = strrchr (path, '.');
    return dot ? (size_t) (dot - path) : 0;
}

// The type that is listed for a path; '-' if none is, and 0 if the directory's types are not ours.
static char s_type (const dtkv_tree_t *tree, const char *path)
{
    const size_t bytes = s_parent_bytes (path);
    char text[TEXT_BYTES], name[PATH_BYTES + 8];
    snprintf (name, sizeof name, "%.*s.%%types", (int) bytes, path);
    const dtkv_node_t *types = s_find (tree, name, strlen (name));
    if (bytes == 0 || path[0] == '@' ||
        dtkv_tracks_find (tree->tracks, protocol_changed_id (path, bytes)).index > 0 ||
        (types && (types->flags || types->value_bytes >= sizeof text))) {
        return 0;
    }
    if (!types) {
        return '-';
    }
    snprintf (text, sizeof text, "%.*s", (int) types->value_bytes, dtkv_node_value (types));
    if (!strstr (text, "\":[\"") && !strstr (text, "\"later\"")) {
        return 0;
    }
    char *marks = strstr (text, "\"secret\":["); // This member comes last.
    if (marks) {
        *marks = '\0';
    }
    snprintf (name, sizeof name, "\"%s\"", path + bytes + 1);
    char *listed = strstr (text, name);
    return listed ? ((char *) memrchr (text, '[', (size_t) (listed - text)))[-3] : '-';
}

// Whether the directory of a path lists a name as secret.
static bool s_is_marked (const dtkv_tree_t *tree, const char *path, const char *name)
{
    char text[TEXT_BYTES], quoted[PATH_BYTES + 8];
    snprintf (text, sizeof text, "%.*s.%%types", (int) s_parent_bytes (path), path);
    const dtkv_node_t *types = s_find (tree, text, strlen (text));
    if (!types) {
        return false;
    }
    snprintf (text, sizeof text, "%.*s", (int) types->value_bytes, dtkv_node_value (types));
    snprintf (quoted, sizeof quoted, "\"%s\"", name);
    const char *marks = strstr (text, "\"secret\":[");
    return marks && strstr (marks, quoted);
}

static void s_collect (dt_buffer_t *keys, const dtkv_tree_t *tree)
{
    dtkv_walk_t walk;
    dtkv_walk_init (&walk, tree->root, NULL, 0);
    for (const dtkv_node_t *node; (node = dtkv_walk_next (&walk));) {
        if (walk.path.bytes >= PATH_BYTES ||
            (node->flags & ~(DTKV_NODE_TEMPORARY | DTKV_NODE_ATTACHED))) {
            continue;
        }
        s_key_t key = {.create_index = node->create_index,
                       .directory_index = node->parent->node.modify_index};
        memcpy (key.path, walk.path.data, walk.path.bytes);
        key.type = s_type (tree, key.path);
        if (key.type && key.type != '-') {
            key.inherits_mark = s_is_marked (tree, key.path, ".");
            dt_buffer_append (keys, &key, sizeof key);
        }
    }
    dtkv_walk_deinit (&walk);
}

static void s_expect (sim_all_t *all, const dtkv_tree_t *tree, const char *path, char wanted)
{
    const char type = s_type (tree, path);
    if (type && type != wanted) {
        sim_fail (all, "the types list '%s' as '%c', not as '%c'", path, type, wanted);
    }
}

static void s_check (sim_all_t *all, const dtkv_tree_t *tree, const dt_entry_t *entry,
                     const s_key_t *key)
{
    const dtkv_node_t *directory = s_find (tree, key->path, s_parent_bytes (key->path));
    const dtkv_node_t *node = s_find (tree, key->path, strlen (key->path));
    if (!directory || directory->modify_index != key->directory_index) {
        return;
    }
    const bool stays = node && node->create_index == key->create_index;
    dtkv_request_t move;
    if (!node && entry->operation == PROTOCOL_MOVE &&
        dtkv_request_decode (&move, entry->operation, entry->payload, entry->payload_bytes,
                             &DTKV_LIMITS_WIDEST) == 0 &&
        move.to.bytes < PATH_BYTES) {
        char to[PATH_BYTES] = {0};
        memcpy (to, move.to.data, move.to.bytes);
        s_expect (all, tree, to, key->type);
        const bool has_left = strncmp (to, key->path, s_parent_bytes (key->path) + 1) != 0;
        if (key->inherits_mark && has_left && s_type (tree, to) &&
            !s_is_marked (tree, to, to + s_parent_bytes (to) + 1)) {
            sim_fail (all, "'%s' has left a secret directory without a mark", to);
        }
    }
    // A transaction can move another key here.
    const bool is_simple =
        entry->operation != PROTOCOL_TRANSACTION && entry->operation != PROTOCOL_GUARDED;
    if (!node || is_simple) {
        s_expect (all, tree, key->path, stays ? key->type : '-');
    }
}

void sim_all_types_see_entry (void *argument, const dtkv_store_t *store, const dt_entry_t *entry,
                              bool is_applied)
{
    sim_all_group_t *group = argument;
    const dtkv_tree_t *tree = dtkv_store_tree (store);
    for (size_t at = 0; is_applied && at < group->typed.bytes; at += sizeof (s_key_t)) {
        s_check (group->all, tree, entry, (const s_key_t *) (group->typed.data + at));
    }
    dt_buffer_clear (&group->typed);
    if (!is_applied && entry->operation < PROTOCOL_ROWS &&
        (entry->payload_bytes == 0 ||
         !memmem (entry->payload, entry->payload_bytes, "%types", 6))) {
        s_collect (&group->typed, tree);
    }
}
