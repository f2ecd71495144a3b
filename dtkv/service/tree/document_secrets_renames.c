// Finds the former names of secrets, where the log of kept versions does not show them.

#include "dtkv/client/wire/client_paths.h"
#include "dtkv/service/service_retry.h"
#include "dtkv/service/tree/document_names.h"
#include "dtkv/service/tree/document_secrets.h"

// Each view of another path may need a replay. Keys that were renamed to further paths are masked.
enum { OTHER_VIEWS_MAX = 4, DEPTH_MAX = 2, LOOKUPS_MAX = 100 };

typedef struct {
    document_secrets_t *secrets;
    document_secrets_t others[OTHER_VIEWS_MAX]; // Their `top` is borrowed from `secrets->renames`.
    size_t others_count;
    json_t *found; // Owned: the former names of secrets, each with whether the mark is certain.
} s_search_t;

// The new name of the directory that was renamed, or else of the key.
static dt_bytes_t s_renamed_top (dt_bytes_t from, dt_bytes_t to)
{
    while (document_prefix (from).bytes > 0 && document_prefix (to).bytes > 0 &&
           document_segment (from).bytes == document_segment (to).bytes &&
           memcmp (document_segment (from).data, document_segment (to).data,
                   document_segment (to).bytes) == 0) {
        from = document_directory (document_prefix (from));
        to = document_directory (document_prefix (to));
    }
    return to;
}

// NULL if no further view may be opened.
static document_secrets_t *s_other_view (s_search_t *self, dt_bytes_t top, dt_bytes_t to)
{
    const document_secrets_t *own = self->secrets;
    for (size_t i = 0; i < self->others_count; i++) {
        if (client_path_is_within (to, self->others[i].top)) {
            return &self->others[i];
        }
    }
    if (self->others_count == OTHER_VIEWS_MAX || own->depth == DEPTH_MAX) {
        return NULL;
    }
    document_secrets_t *other = &self->others[self->others_count++];
    *other = (document_secrets_t){
        .lookup.caller = own->lookup.caller, .top = top, .depth = own->depth + 1};
    document_secrets_recall (other, own->since);
    return other;
}

// A view that knows whether a key is secret under its new name; NULL if there is none. While the key exists,
// the present marks tell that.
static document_secrets_t *s_view_of (s_search_t *self, dt_bytes_t to, void *source)
{
    document_secrets_t *own = self->secrets;
    service_caller_t *caller = own->lookup.caller;
    if (to.bytes == 0) {
        return NULL;
    }
    if (client_path_is_within (to, own->top) || json_is_true (json_object_iter_value (source))) {
        return own;
    }
    document_secrets_t *other =
        s_other_view (self, s_renamed_top (document_map_name (source), to), to);
    if (other && !other->is_blind) {
        return other;
    }
    const dt_call_options_t options = caller->options (caller, DT_NO_VALUES);
    return dt_client_get (caller->client, to, &options, NULL) == DT_SUCCESS ? own : NULL;
}

// Note the names that a secret had before `path`, and the names before those.
static void s_spread (s_search_t *self, dt_bytes_t path, bool is_certain)
{
    json_t *waiting = json_pack ("[O]", document_map_get (self->secrets->renames, path));
    for (size_t i = 0; i < json_array_size (waiting); i++) {
        json_t *sources = json_array_get (waiting, i);
        for (void *at = json_object_iter (sources); at; at = json_object_iter_next (sources, at)) {
            const json_t *known = document_map_get (self->found, document_map_name (at));
            if (known && (json_is_true (known) || !is_certain)) {
                continue;
            }
            document_map_set (&self->found, document_map_name (at), json_boolean (is_certain));
            json_t *earlier = document_map_get (self->secrets->renames, document_map_name (at));
            if (earlier) {
                json_array_append (waiting, earlier);
            }
        }
    }
    json_decref (waiting);
}

// A revert takes a rename back by a removal and a put. So a name that is gone may have held the key that is
// now a secret under its former name. Returns whether that is so for a further name.
static bool s_follow_returns (document_secrets_t *self, json_t **returned)
{
    const size_t known = json_object_size (*returned);
    json_t *renames = self->renames;
    for (void *at = json_object_iter (renames); at; at = json_object_iter_next (renames, at)) {
        json_t *sources = json_object_iter_value (at);
        const dt_bytes_t to = document_map_name (at);
        for (void *from = json_object_iter (sources); from && !document_map_get (*returned, to);
             from = json_object_iter_next (sources, from)) {
            if (to.bytes > 0 && json_is_false (json_object_iter_value (from)) &&
                document_secrets_has (self, document_map_name (from))) {
                document_map_set (returned, to, json_true ());
                document_secrets_assume (self, to, false);
            }
        }
    }
    return json_object_size (*returned) > known;
}

void document_secrets_follow_renames (document_secrets_t *self)
{
    s_search_t search = {.secrets = self};
    json_t *renames = self->renames;
    for (void *at = json_object_iter (renames); at; at = json_object_iter_next (renames, at)) {
        document_secrets_want (self, document_map_name (at));
    }
    for (void *at = json_object_iter (renames); at; at = json_object_iter_next (renames, at)) {
        const dt_bytes_t to = document_map_name (at);
        document_secrets_t *view =
            s_view_of (&search, to, json_object_iter (json_object_iter_value (at)));
        if (!view || document_secrets_has (view, to)) {
            s_spread (&search, to, view && document_secrets_is_certain (view));
        }
    }
    json_t *found = search.found;
    for (void *at = json_object_iter (found); at; at = json_object_iter_next (found, at)) {
        document_secrets_assume (self, document_map_name (at),
                                 json_is_true (json_object_iter_value (at)));
    }
    json_t *returned = nullptr;
    while (s_follow_returns (self, &returned)) {
    }
    json_decref (returned);
    json_decref (found);
    for (size_t i = 0; i < search.others_count; i++) {
        document_secrets_deinit (&search.others[i]);
    }
}

// --- keys that have left a view of kept versions -------------------------------------------------

static void s_note_departure (void *user, const document_rename_t *rename)
{
    s_search_t *self = user;
    const dt_bytes_t top = self->secrets->top;
    if (client_path_is_within (rename->from, top) &&
        (rename->to.bytes == 0 || !client_path_is_within (rename->to, top))) {
        document_renames_add (self->found, rename);
        document_secrets_want (self->secrets, rename->to);
    }
}

// A view that knows the marks of a key which has gone from its new place too; or NULL. That of the directory
// with both names also follows further renames in there.
static document_secrets_t *s_kept_view (s_search_t *self, dt_bytes_t from, dt_bytes_t to)
{
    dt_bytes_t top = to;
    while (!client_path_is_within (from, top)) {
        top = document_directory (document_prefix (top));
    }
    document_secrets_t *view = top.bytes > 0 ? s_other_view (self, top, to) : nullptr;
    if (view) {
        document_secrets_recall (view, 0);
    }
    return view && !view->is_blind && document_secrets_is_kept (view) ? view : nullptr;
}

void document_secrets_follow_departures (document_secrets_t *self)
{
    service_caller_t *caller = self->lookup.caller;
    s_search_t search = {.secrets = self, .found = json_array ()};
    self->is_blind |=
        service_may_pass (document_names_each_kept (caller, self->top, s_note_departure, &search));
    for (size_t i = 0, lookups = 0; i < json_array_size (search.found); i++) {
        const document_rename_t departure = document_renames_at (search.found, i);
        const dt_bytes_t from = departure.from, to = departure.to;
        const dt_call_options_t options = caller->options (caller, DT_NO_VALUES);
        const bool exists = departure.is_there ||
                            (to.bytes > 0 && lookups++ < LOOKUPS_MAX &&
                             dt_client_get (caller->client, to, &options, nullptr) == DT_SUCCESS);
        document_secrets_t *view = exists ? self : s_kept_view (&search, from, to);
        if (!view || document_secrets_has (view, to)) {
            document_secrets_assume (self, from, view && document_secrets_is_certain (view));
        }
    }
    for (size_t i = 0; i < search.others_count; i++) {
        document_secrets_deinit (&search.others[i]);
    }
    json_decref (search.found);
}
