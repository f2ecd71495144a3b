// dtctl_layers - the subtrees that render or exec reads, as one view.
//
// Each layer has a mirror of its own, so it needs no permission on a common ancestor. A single layer's
// view is its mirror's. With several, the view is a directory with the layers under 0, 1, 2 and so on.

#ifndef DTCTL_LAYERS_H
#define DTCTL_LAYERS_H

#include "dtkv/cli/dtctl.h"
#include "dtkv/client/dt_client_mirror.h"
#include "dtkv/service/config/config_value.h"

enum { DTCTL_LAYERS_MAX = 16 };

typedef struct {
    const char *shown;   // The path as it was typed.
    dt_bytes_t path;     // Borrowed from the command line.
    bool is_optional;    // It is empty while it does not exist.
    dt_mirror_t *mirror; // NULL while the layers are closed.
    dt_view_t *seen;     // The mirror's view when it was last looked at.
} dtctl_layer_t;

typedef struct {
    dtctl_layer_t items[DTCTL_LAYERS_MAX]; // Later ones win.
    size_t count;
    bool is_flat;        // As in config_layer_merge.
    dt_client_t *client; // Borrowed while they are open.
    dt_view_t *view;     // Made of the seen views, or NULL if these may hold half of a write.
    const char *shown;   // The layer that the last status is about.
} dtctl_layers_t;

// About the key behind a merged value.
typedef struct {
    size_t layer;
    bool is_temporary;
} dtctl_origin_t;

// Read the paths of `flag`, and --optional. Returns 0, or an exit code after complaining.
int dtctl_layers_init (dtctl_layers_t *self, dtctl_t *ctl, const char *flag);

// Append what identifies the layers. For a single one, that is its path.
void dtctl_layers_name (const dtctl_layers_t *self, dt_buffer_t *out);

// Start the mirrors, and return a code of the client library. Close them in any case.
int dtctl_layers_open (dtctl_layers_t *self, dt_client_t *client, dt_mirror_callback_t *callback,
                       void *user);
void dtctl_layers_close (dtctl_layers_t *self);

// Return the present view, which the caller releases; or NULL, and `status` says why. After a change
// to one of several layers, this waits for the cluster, so that the view has only whole writes.
dt_view_t *dtctl_layers_view (dtctl_layers_t *self, dt_mirror_status_t *status);

// Merge the layers in the document of such a view. *merged_p is a new document, or NULL for a single layer.
// DT_ERR_INVALID: see `error`.
int dtctl_layers_merge (const dtctl_layers_t *self, const config_value_t *document,
                        config_value_t **merged_p, config_error_t *error);

// Set `path` to the full path of the key behind a value that was merged from this view and its document.
dtctl_origin_t dtctl_layers_origin (const dtctl_layers_t *self, const dt_view_t *view,
                                    const config_value_t *document, const config_value_t *value,
                                    dt_buffer_t *path);

// What no view says about the secrets of the layers.
typedef struct {
    bool is_whole;     // A directory above a layer makes the whole layer secret.
    bool has_removed;  // A secret has been removed.
    bool is_past_lost; // The history does not show all removals.
} dtctl_secrecy_t;

// Without `with_past`, only `is_whole` is found out.
dtctl_secrecy_t dtctl_layers_secrecy (const dtctl_layers_t *self, dtctl_t *ctl, bool with_past);

#endif // DTCTL_LAYERS_H
