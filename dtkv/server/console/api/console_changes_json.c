#include "dtkv/server/console/api/console_changes_json.h"

#include "dtkv/service/tree/document_secrets.h"

static json_t *s_value (dt_state_t state)
{
    return state.kind == DT_STATE_KEY && !document_is_masked (state.value)
               ? console_json_bytes (state.value)
               : json_null ();
}

static const char *s_kind (dt_state_t state)
{
    static const char *const names[] = {"absent", "key", "directory", "erased"};
    return state.kind < DT_STATE_UNKNOWN ? names[state.kind] : "unknown";
}

json_t *console_changes_add (console_changes_t *self, dt_bytes_t path, dt_state_t before,
                             dt_state_t after)
{
    const bool is_created = before.kind == DT_STATE_ABSENT;
    const bool is_removed = !is_created && after.kind == DT_STATE_ABSENT;
    self->created += is_created;
    self->removed += is_removed;
    self->changed += !is_created && !is_removed;
    if (json_array_size (self->items) == CONSOLE_CHANGES_MAX ||
        self->bytes >= CONSOLE_CHANGES_BYTES) {
        self->has_more = true;
        return NULL;
    }
    const bool is_directory = (is_removed ? before : after).kind == DT_STATE_DIRECTORY;
    json_t *item = json_pack ("{s:o, s:s, s:o, s:o, s:s, s:s}", "path",
                              console_json_path (path, is_directory), "change",
                              is_created   ? "create"
                              : is_removed ? "remove"
                                           : "change",
                              "before", s_value (before), "after", s_value (after), "before_kind",
                              s_kind (before), "after_kind", s_kind (after));
    if (document_is_masked (before.value) || document_is_masked (after.value)) {
        json_object_set_new (item, "secret", json_true ());
    }
    self->items = self->items ? self->items : json_array ();
    json_array_append_new (self->items, console_json_with_params (item));
    self->bytes += path.bytes + before.value.bytes + after.value.bytes;
    return item;
}

void console_changes_set_types (json_t *item, const char *before, const char *after)
{
    if (item && (before || after)) {
        json_object_set_new (item, "before_type", before ? json_string (before) : json_null ());
        json_object_set_new (item, "after_type", after ? json_string (after) : json_null ());
    }
}

void console_changes_move (console_changes_t *self, json_t *object)
{
    json_object_set_new (object, "changes", self->items ? self->items : json_array ());
    json_object_set_new (object, "more", json_boolean (self->has_more));
    *self = (console_changes_t){0};
}

json_t *console_changes_answer (console_changes_t *self, uint64_t index)
{
    json_t *answer = json_pack (
        "{s:o, s:o, s:o, s:o}", "index", index ? console_json_number (index) : json_null (),
        "created", console_json_number (self->created), "changed",
        console_json_number (self->changed), "removed", console_json_number (self->removed));
    console_changes_move (self, answer);
    return answer;
}
