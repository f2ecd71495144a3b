#include "dtkv/service/restore/restore_internal.h"

#include <stdlib.h>

#include "base/dt_error.h"

void restore_join (dt_buffer_t *out, dt_bytes_t path, dt_bytes_t name)
{
    dt_buffer_append (out, path.data, path.bytes);
    dt_buffer_append (out, ".", path.bytes && name.bytes);
    dt_buffer_append (out, name.data, name.bytes);
}

dt_call_options_t restore_read_options (const restore_t *self, uint32_t group, uint32_t flags)
{
    dt_call_options_t options = self->caller->options (self->caller, flags);
    options.group = group;
    return options;
}

dt_call_options_t restore_write_options (const restore_t *self, uint32_t group)
{
    dt_call_options_t options = self->caller->write_options (self->caller);
    options.group = group;
    return options;
}

int restore_interruption (const restore_t *self)
{
    return self->caller->is_interrupted && self->caller->is_interrupted () ? DT_ERR_INTERRUPTED : 0;
}

int restore_refuse (const restore_t *self, service_fault_t fault, dt_bytes_t path,
                    const char *problem)
{
    const dt_bytes_t shown = path.bytes ? path : dt_text (".");
    return service_refuse (self->caller, fault, "nothing was done: %.*s %s", (int) shown.bytes,
                           (const char *) shown.data, problem);
}

void restore_deinit (restore_t *self)
{
    for (size_t i = 0; i < self->parts_count; i++) {
        restore_plan_deinit (&self->parts[i].plan);
        dt_buffer_deinit (&self->parts[i].path);
        dt_buffer_deinit (&self->parts[i].values);
    }
    for (size_t i = 0; i < self->count; i++) {
        restore_topic_deinit (&self->items[i]);
    }
    free (self->parts);
    free (self->items);
    dt_buffer_deinit (&self->path);
}
