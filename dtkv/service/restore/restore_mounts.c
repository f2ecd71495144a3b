// Removes the mounted directories that a backup lacks, and the directories that stayed only for them.
//
// The plan of a part keeps every mount point, because it cannot know what stays behind one. The part behind
// it only empties the directory. Both are removed after all other keys have been written, each by itself,
// so that a group that refuses does not hold up the restore.

#include "base/dt_assert.h"
#include "dtkv/service/restore/restore_internal.h"
#include "dtkv/service/tree/document_revert_parts.h"
#include "dtkv/service/tree/document_types.h"

static void s_keep (json_t **kept, dt_bytes_t path)
{
    for (; !document_map_get (*kept, path); path = document_directory (document_prefix (path))) {
        document_map_set (kept, path, json_true ());
    }
}

// The paths of what has to stay, and of the directories above it.
static json_t *s_find_kept (restore_t *self, const json_t *unsaved)
{
    json_t *kept = NULL;
    for (const restore_part_t *part = self->parts; part < self->parts + self->parts_count; part++) {
        for (size_t i = 0; i < part->plan.count; i++) {
            const restore_step_t *step = &part->plan.steps[i];
            const dt_bytes_t path = restore_step_path (self, part, step);
            const bool may_go = step->is_mount && document_map_get (unsaved, path);
            if (step->replaces || (step->stays && !may_go)) {
                s_keep (&kept, path);
            }
        }
        if (!part->is_unsaved) { // Another group's own tree may have the same paths.
            s_keep (&kept, restore_bytes (&part->path));
        }
    }
    return kept;
}

static void s_mark (restore_t *self, const json_t *unsaved)
{
    json_t *kept = s_find_kept (self, unsaved);
    for (const restore_part_t *part = self->parts; part < self->parts + self->parts_count; part++) {
        for (size_t i = 0; i < part->plan.count; i++) {
            restore_step_t *step = &part->plan.steps[i];
            const dt_bytes_t path = restore_step_path (self, part, step);
            step->goes_last = step->kind == RESTORE_NOTHING &&
                              (step->is_mount || step->directory) && !document_map_get (kept, path);
            self->removed += step->goes_last;
            self->same -= step->goes_last && json_is_true (document_map_get (unsaved, path));
        }
    }
    json_decref (kept);
}

void restore_mounts_plan (restore_t *self)
{
    json_t *unsaved =
        NULL; // For each such directory, whether its part has counted it as unchanged.
    for (const restore_part_t *part = self->parts; part < self->parts + self->parts_count; part++) {
        if (part->is_unsaved) {
            document_map_set (&unsaved, restore_bytes (&part->path),
                              json_boolean (part->plan.same > 0));
        }
    }
    if (unsaved) {
        s_mark (self, unsaved);
    }
    json_decref (unsaved);
}

static void s_remove (restore_t *self, const restore_part_t *part, const restore_step_t *step)
{
    dt_assert (step->kind == RESTORE_NOTHING);
    const dt_bytes_t path = restore_step_path (self, part, step);
    const dt_call_options_t options = restore_write_options (self, part->group);
    dt_result_t *result = NULL;
    const int code = dt_client_remove (self->caller->client, path, &options, &result);
    if (dt_code_is_success (code) || code == DT_NOT_FOUND) {
        self->done++;
    } else {
        const dt_bytes_t why =
            result && result->message.bytes ? result->message : dt_text (dt_code_text (code));
        service_note (self->caller, "%.*s is not in the backup, but could not be removed: %.*s",
                      (int) path.bytes, (const char *) path.data, (int) why.bytes,
                      (const char *) why.data);
        self->removed--;
        self->is_incomplete = true;
    }
    dt_result_free (&result);
}

int restore_mounts_remove (restore_t *self)
{
    int rc = 0;
    for (size_t i = self->parts_count; i-- > 0;) {
        const restore_part_t *part = &self->parts[i];
        for (size_t j = part->plan.count; j-- > 0;) {
            if (part->plan.steps[j].goes_last && (rc = restore_interruption (self)) == 0) {
                s_remove (self, part, &part->plan.steps[j]);
            }
        }
    }
    return rc;
}
