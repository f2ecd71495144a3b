#include "dtkv/cli/program/dtctl_layers.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_error.h"
#include "base/dt_escape.h"
#include "dtkv/cli/dtctl_advice.h"
#include "dtkv/cli/dtctl_caller.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/mirror/client_view.h"
#include "dtkv/service/config/config_layer.h"
#include "dtkv/service/config/config_repeats.h"
#include "dtkv/service/tree/document_secrets.h"

typedef struct {
    char text[24];
} s_number_t;

typedef struct {
    client_tree_t tree;
    s_number_t layer;
    dt_buffer_t path;
    bool is_too_deep;
} s_stack_t;

static s_number_t s_number (size_t layer)
{
    s_number_t self;
    snprintf (self.text, sizeof self.text, "%zu", layer);
    return self;
}

// To tell the root from a key that is named `/`, dtctl_take_path would need a connection.
static int s_take_path (dtctl_t *ctl, const char *text, dt_bytes_t *path)
{
    return dtctl_take_path (ctl, strcmp (text, "/") == 0 ? "." : text, true, path);
}

static int s_take_optional (dtctl_layers_t *self, dtctl_t *ctl, const char *flag)
{
    size_t optional = 0;
    for (const char *text = NULL; (text = dtctl_args_next (&ctl->args, "optional", text));) {
        dt_bytes_t path;
        int rc = s_take_path (ctl, text, &path);
        size_t i = 0;
        while (!rc && i < self->count && client_tree_compare (self->items[i].path, path) != 0) {
            i++;
        }
        if (rc || i == self->count) {
            return rc ? rc : dtctl_usage (ctl, "--optional %s: also give it with --%s", text, flag);
        }
        dtctl_note_pattern (ctl, path);
        optional += !self->items[i].is_optional;
        self->items[i].is_optional = true;
    }
    return optional < self->count ? 0
                                  : dtctl_usage (ctl, "at least one layer must not be --optional");
}

int dtctl_layers_init (dtctl_layers_t *self, dtctl_t *ctl, const char *flag)
{
    *self = (dtctl_layers_t){0};
    for (const char *text = NULL; (text = dtctl_args_next (&ctl->args, flag, text));) {
        if (self->count == DTCTL_LAYERS_MAX) {
            return dtctl_usage (ctl, "give --%s at most %d times", flag, DTCTL_LAYERS_MAX);
        }
        dtctl_layer_t *layer = &self->items[self->count++];
        // An unset shell variable must not add the whole tree.
        int rc = *text ? s_take_path (ctl, text, &layer->path)
                       : dtctl_usage (ctl, "--%s has an empty path; the whole tree is .", flag);
        if (rc) {
            return rc;
        }
        layer->shown = layer->path.bytes ? text : "the whole tree";
    }
    if (self->count == 0) {
        self->items[self->count++].shown = "the whole tree";
    }
    self->shown = self->items->shown;
    return s_take_optional (self, ctl, flag);
}

void dtctl_layers_name (const dtctl_layers_t *self, dt_buffer_t *out)
{
    for (size_t i = 0; i < self->count; i++) {
        dt_buffer_append (out, "", i > 0);
        dt_buffer_append (out, ".", self->items[i].is_optional);
        dt_buffer_append (out, self->items[i].path.data, self->items[i].path.bytes);
    }
}

int dtctl_layers_open (dtctl_layers_t *self, dt_client_t *client, dt_mirror_callback_t *callback,
                       void *user)
{
    int code = DT_SUCCESS;
    self->client = client;
    for (size_t i = 0; code == DT_SUCCESS && i < self->count; i++) {
        dt_mirror_options_t options = {
            .path = self->items[i].path, .callback = callback, .user = user};
        code = dt_mirror_new (&self->items[i].mirror, client, &options);
    }
    return code;
}

void dtctl_layers_close (dtctl_layers_t *self)
{
    for (size_t i = 0; i < self->count; i++) {
        dt_mirror_destroy (&self->items[i].mirror);
        dt_view_release (&self->items[i].seen);
    }
    dt_view_release (&self->view);
    self->client = NULL;
}

static bool s_refuse (dt_mirror_status_t *status, dt_mirror_state_t state, int code,
                      const char *message)
{
    *status = (dt_mirror_status_t){.state = state, .code = code, .index = status->index};
    snprintf (status->message, sizeof status->message, "%s", message);
    return false;
}

// Set the worst status of all layers, with the highest index. True: all are live.
static bool s_are_live (dtctl_layers_t *self, dt_mirror_status_t *status)
{
    static const int ranks[] = {[DT_MIRROR_LIVE] = 0,
                                [DT_MIRROR_LOADING] = 1,
                                [DT_MIRROR_INVALID] = 2,
                                [DT_MIRROR_AWAY] = 3,
                                [DT_MIRROR_ENDED] = 4};
    uint64_t index = 0;
    *status = (dt_mirror_status_t){.state = DT_MIRROR_LIVE};
    for (size_t i = 0; i < self->count; i++) {
        dt_mirror_status_t each;
        dt_mirror_status (self->items[i].mirror, &each);
        index = each.index > index ? each.index : index;
        if (ranks[each.state] > ranks[status->state]) {
            *status = each;
            self->shown = self->items[i].shown;
        }
    }
    status->index = index;
    return status->state == DT_MIRROR_LIVE;
}

// True: a mirror has a new view.
static bool s_look (dtctl_layers_t *self)
{
    bool changed = false;
    for (size_t i = 0; i < self->count; i++) {
        dt_view_t *view = dt_mirror_view (self->items[i].mirror);
        changed |= view != self->items[i].seen;
        dt_view_release (&self->items[i].seen);
        self->items[i].seen = view;
    }
    return changed;
}

// A misspelt path, or an empty cluster at the old address, must not blank a configuration.
static bool s_are_present (dtctl_layers_t *self, dt_mirror_status_t *status)
{
    for (const dtctl_layer_t *layer = self->items; layer < self->items + self->count; layer++) {
        const dt_value_t *root = dt_view_get (layer->seen, dt_text (""));
        if (root ? self->count > 1 && !client_entry_is_directory (root->entry)
                 : !layer->is_optional) {
            self->shown = layer->shown;
            return s_refuse (status, DT_MIRROR_INVALID, root ? DT_MALFORMED : DT_NOT_FOUND,
                             root              ? "a layer must be a directory"
                             : self->count > 1 ? "it does not exist; to allow that, give --optional"
                                               : "it does not exist");
        }
    }
    return true;
}

// A write that one seen view has was complete before this call. So if no mirror has a new view after
// all have caught up, the other views have that write too.
static bool s_are_whole (dtctl_layers_t *self, dt_mirror_status_t *status)
{
    enum { WAIT_MS = 3000 };
    const dt_call_options_t options = {.flags = DT_RECURSIVE | DT_COUNT_ONLY,
                                       .timeout_ms = WAIT_MS};
    for (const dtctl_layer_t *layer = self->items; layer < self->items + self->count; layer++) {
        // Unlike a watch, a read waits for this group's part of a transaction across groups.
        int code = dt_client_list (self->client, layer->path, NULL, &options, NULL);
        if (dtctl_exit_of (code, DT_OUTCOME_NOT_DONE) != DTCTL_EXIT_UNAVAILABLE) {
            code = dt_mirror_wait (layer->mirror, CLIENT_MIRROR_NOW, WAIT_MS);
        }
        if (code) {
            return s_refuse (status, DT_MIRROR_AWAY, DT_NOT_READY, dt_code_text (code));
        }
    }
    return !s_look (self) || s_refuse (status, DT_MIRROR_AWAY, DT_BUSY,
                                       "the layers change faster than they can be read together");
}

static void s_stack_key (void *user, dt_bytes_t path, const dt_node_t *node)
{
    s_stack_t *self = user;
    dt_buffer_clear (&self->path);
    dt_buffer_printf (&self->path, "%s%s", self->layer.text, path.bytes ? "." : "");
    dt_buffer_append (&self->path, path.data, path.bytes);
    self->is_too_deep |=
        !client_tree_set (&self->tree, dt_bytes (self->path.data, self->path.bytes), node);
}

static dt_view_t *s_stack (const dtctl_layers_t *self, dt_mirror_status_t *status)
{
    s_stack_t stack = {0};
    dt_view_t *view = NULL;
    for (size_t i = 0; i < self->count; i++) {
        stack.layer = s_number (i);
        client_view_each (self->items[i].seen, s_stack_key, &stack);
    }
    if (stack.is_too_deep) {
        s_refuse (status, DT_MIRROR_INVALID, DT_MALFORMED, "a layer is nested too deeply");
    } else {
        view = client_view_new (&stack.tree, status->index, dt_text (""), status);
    }
    client_tree_deinit (&stack.tree);
    dt_buffer_deinit (&stack.path);
    return view;
}

dt_view_t *dtctl_layers_view (dtctl_layers_t *self, dt_mirror_status_t *status)
{
    if (!s_are_live (self, status)) {
        return NULL;
    }
    if (s_look (self)) {
        dt_view_release (&self->view);
    }
    if (self->count > 1 && !self->view && s_are_present (self, status) &&
        s_are_whole (self, status)) {
        self->view = s_stack (self, status);
    }
    dt_view_t *view = self->count > 1                ? self->view
                      : s_are_present (self, status) ? self->items->seen
                                                     : NULL;
    if (view) {
        atomic_fetch_add (&view->references, 1);
    }
    return view;
}

int dtctl_layers_merge (const dtctl_layers_t *self, const config_value_t *document,
                        config_value_t **merged_p, config_error_t *error)
{
    config_value_t *merged = NULL;
    dt_buffer_t misfits = {0}, shown = {0};
    for (size_t i = 0; self->count > 1 && i < self->count; i++) {
        const config_value_t *layer = config_value_get (document, s_number (i).text);
        if (layer && merged && layer->type == CONFIG_MAP && merged->type == CONFIG_MAP) {
            config_value_t *marked = config_value_copy (layer);
            config_repeats_share_secrets (marked, merged);
            config_repeats_drop (merged, marked);
            config_layer_merge (merged, marked, self->is_flat, &misfits);
            config_value_destroy (&marked);
        } else if (layer) {
            const uint8_t secret = merged ? merged->marks & PROTOCOL_MARK_SECRET : 0;
            config_value_destroy (&merged);
            merged = config_value_copy (layer);
            merged->marks |= secret;
        }
    }
    if (misfits.bytes) {
        dt_escape (&shown, misfits.data + 2, misfits.bytes - 2, "");
        (void) snprintf (error->text, sizeof error->text,
                         "a layer replaces a boolean with text that is neither true nor false: "
                         "%.*s; correct the text, or change the type with dtctl put --type text",
                         (int) (shown.bytes < 800 ? shown.bytes : 800), (char *) shown.data);
        config_value_destroy (&merged);
    }
    const int rc = misfits.bytes ? DT_ERR_INVALID : 0;
    dt_buffer_deinit (&misfits);
    dt_buffer_deinit (&shown);
    *merged_p = merged;
    return rc;
}

// Find the key behind a value of the layer `top`, and append its path there.
static const dt_value_t *s_find (const dt_value_t *root, const config_value_t *top,
                                 const config_value_t *value, dt_buffer_t *path, bool *is_temporary)
{
    const dt_value_t *found = root;
    if (value != top) {
        found = s_find (root, top, value->parent, path, is_temporary);
        found = value->parent->type == CONFIG_LIST
                    ? dt_value_at (found, strtoul (value->name, NULL, 10))
                    : dt_value_member (found, dt_bytes (value->name, value->name_bytes));
    }
    if (found && value != top) {
        dt_buffer_append (path, ".", path->bytes > 0);
        dt_buffer_append (path, found->entry->segment.data, found->entry->segment.bytes);
    }
    *is_temporary |= found && found->entry->is_temporary;
    return found;
}

dtctl_origin_t dtctl_layers_origin (const dtctl_layers_t *self, const dt_view_t *view,
                                    const config_value_t *document, const config_value_t *value,
                                    dt_buffer_t *path)
{
    dtctl_origin_t origin = {.layer = self->count};
    for (const config_value_t *found = NULL; !found && origin.layer > 0;) {
        const dt_bytes_t start = self->items[--origin.layer].path;
        const s_number_t number = s_number (origin.layer);
        const char *name = self->count > 1 ? number.text : "";
        const config_value_t *top = *name ? config_value_get (document, name) : document;
        dt_buffer_clear (path);
        dt_buffer_append (path, start.data, start.bytes);
        if ((found = config_layer_find (top, value))) {
            s_find (dt_view_get (view, dt_text (name)), top, found, path, &origin.is_temporary);
        }
    }
    return origin;
}

static void s_read_past (dtctl_secrecy_t *self, service_caller_t *caller, dt_bytes_t path)
{
    document_secrets_t secrets = {.lookup.caller = caller, .top = path};
    document_secrets_recall (&secrets, 0);
    json_t *removed = secrets.marked ? secrets.removed : NULL;
    for (void *at = json_object_iter (removed); at && !self->has_removed;
         at = json_object_iter_next (removed, at)) {
        self->has_removed = document_secrets_covers (&secrets, document_map_name (at));
    }
    const dt_call_options_t options = caller->options (caller, 0);
    dt_result_t *result = NULL;
    self->is_past_lost |=
        secrets.is_blind || secrets.is_divided ||
        dt_client_get_at (caller->client, path, 1, &options, &result) == DT_COMPACTED;
    dt_result_free (&result);
    document_secrets_deinit (&secrets);
}

static void s_read_past_of_layer (dtctl_secrecy_t *self, service_caller_t *caller, dt_bytes_t path)
{
    s_read_past (self, caller, path);
    client_walk_t walk =
        client_walk (caller->client, path, caller->options (caller, DT_KEYS_ONLY), 0);
    while (!self->has_removed && client_walk_next (&walk)) {
        s_read_past (self, caller, walk.path);
        client_walk_enter (&walk, caller->group);
    }
    self->is_past_lost |= client_walk_end (&walk) != DT_SUCCESS;
}

dtctl_secrecy_t dtctl_layers_secrecy (const dtctl_layers_t *self, dtctl_t *ctl, bool with_past)
{
    dtctl_caller_t caller = dtctl_caller (ctl);
    caller.base.client = self->client;
    document_secrets_t secrets = {.lookup.caller = &caller.base};
    dtctl_secrecy_t secrecy = {.is_whole = !self->items->seen}; // Nobody can be asked.
    for (size_t i = 0; !secrecy.is_whole && i < self->count; i++) {
        secrecy.is_whole = document_secrets_has (&secrets, self->items[i].path);
        if (with_past) {
            s_read_past_of_layer (&secrecy, &caller.base, self->items[i].path);
        }
    }
    document_secrets_deinit (&secrets);
    return secrecy;
}
