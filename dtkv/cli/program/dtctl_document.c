#include "dtkv/cli/program/dtctl_document.h"

#include "dtkv/service/config/config_keys.h"

typedef struct {
    dt_buffer_t path;          // Of the directory that is being updated.
    config_builder_t *builder; // While an entry of that directory is built.
    config_error_t *error;
} s_walk_t;

static void s_descend (s_walk_t *self, dt_bytes_t path)
{
    dt_buffer_append (&self->path, ".", self->path.bytes > 0);
    dt_buffer_append (&self->path, path.data, path.bytes);
}

static void s_add_key (void *user, dt_bytes_t path, const dt_node_t *node)
{
    s_walk_t *self = user;
    size_t parent_bytes = self->path.bytes;
    s_descend (self, path);
    config_builder_add (self->builder,
                        &(config_key_t){.path = (const char *) self->path.data,
                                        .path_bytes = self->path.bytes,
                                        .is_directory = node->flags & DT_NODE_DIRECTORY,
                                        .value = node->value.data,
                                        .value_bytes = node->value.bytes});
    self->path.bytes = parent_bytes;
}

// The document has the directories above the source too, so that limits and errors are the same
// as for the whole view.
static int s_build (s_walk_t *self, const dt_value_t *source, config_value_t **document)
{
    self->builder = config_builder_new ();
    client_view_each (&(dt_view_t){.root = *source}, s_add_key, self);
    return config_builder_finish (&self->builder, document, self->error);
}

static int s_rebuild (s_walk_t *self, config_value_t *value, const dt_value_t *source)
{
    config_value_t *document;
    int rc = s_build (self, source, &document);
    if (rc) {
        return rc;
    }
    config_value_t *built = document;
    for (const config_value_t *above = value->parent; above; above = above->parent) {
        built = built->children[0];
    }
    config_value_replace (built, config_value_new (CONFIG_MAP, NULL, 0));
    config_value_replace (value, built);
    config_value_destroy (&value);
    config_value_destroy (&document);
    return 0;
}

static void s_replace_key (config_value_t *value, const dt_value_t *source)
{
    static const config_type_t types[] = {
        [DT_VALUE_TEXT] = CONFIG_TEXT,     [DT_VALUE_BYTES] = CONFIG_TEXT,
        [DT_VALUE_NUMBER] = CONFIG_NUMBER, [DT_VALUE_BOOLEAN] = CONFIG_BOOLEAN,
        [DT_VALUE_NULL] = CONFIG_NULL,     [DT_VALUE_DATETIME] = CONFIG_DATETIME,
    };
    dt_bytes_t text = source->entry->value;
    config_value_t *fresh = config_key_value (types[source->type], text.data, text.bytes);
    fresh->marks = value->marks;
    config_value_replace (value, fresh);
    config_value_destroy (&value);
}

// Whether both are directories with the same segments and the same `%types`.
static bool s_has_same_shape (const client_entry_t *old, const client_entry_t *fresh)
{
    bool same = client_entry_is_directory (old) && old->type == fresh->type &&
                old->children.count == fresh->children.count;
    for (size_t i = 0; same && i < fresh->children.count; i++) {
        const dt_value_t *before = client_children_at (&old->children, i);
        const dt_value_t *now = client_children_at (&fresh->children, i);
        same = before->entry == now->entry ||
               (now->type != DT_VALUE_ABSENT &&
                client_tree_compare (before->entry->segment, now->entry->segment) == 0);
    }
    return same;
}

static int s_update (s_walk_t *self, config_value_t *directory, const client_entry_t *old,
                     const client_entry_t *fresh)
{
    size_t parent_bytes = self->path.bytes;
    int rc = 0;
    s_descend (self, fresh->segment);
    for (size_t i = 0; rc == 0 && i < fresh->item_count; i++) {
        const client_entry_t *before = client_entry_item (old, i)->entry;
        const dt_value_t *item = client_entry_item (fresh, i);
        const client_entry_t *now = item->entry;
        if (before == now) {
            continue;
        }
        config_value_t *value =
            fresh->type == DT_VALUE_LIST
                ? directory->children[i]
                : config_value_find (directory, now->name.data, now->name.bytes);
        if (!client_entry_is_directory (now)) {
            s_replace_key (value, item);
        } else if (s_has_same_shape (before, now)) {
            rc = s_update (self, value, before, now);
        } else {
            rc = s_rebuild (self, value, item);
        }
    }
    self->path.bytes = parent_bytes;
    return rc;
}

void dtctl_document_deinit (dtctl_document_t *self)
{
    config_value_destroy (&self->root);
    client_entry_release (self->source);
    self->source = NULL;
}

int dtctl_document_update (dtctl_document_t *self, const dt_view_t *view, config_error_t *error)
{
    s_walk_t walk = {.error = error};
    client_entry_t *source = view->root.entry;
    int rc;
    dt_buffer_reserve (&walk.path, 0);
    if (self->root && s_has_same_shape (self->source, source)) {
        rc = s_update (&walk, self->root, self->source, source);
    } else {
        config_value_destroy (&self->root);
        rc = s_build (&walk, &view->root, &self->root);
    }
    dt_buffer_deinit (&walk.path);
    atomic_fetch_add (&source->references, 1);
    client_entry_release (self->source);
    self->source = source;
    if (rc) {
        dtctl_document_deinit (self);
    }
    return rc;
}
