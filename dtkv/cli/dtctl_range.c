#include "dtkv/cli/dtctl_range.h"

#include <string.h>

#include "dtkv/cli/text/dtctl_path.h"

int dtctl_range_take (dtctl_range_t *self, dtctl_t *ctl, bool ends)
{
    const char *prefix = dtctl_args_value (&ctl->args, "prefix");
    const char *from = ends ? dtctl_args_value (&ctl->args, "from") : NULL;
    const char *to = ends ? dtctl_args_value (&ctl->args, "to") : NULL;
    self->given = prefix || from || to;
    self->range.from = dt_range_all ().from;
    self->range.to_end = !to;
    if (prefix && (from || to)) {
        return dtctl_usage (ctl, "--prefix cannot be combined with --from or --to");
    }
    if (from) {
        self->range.from = dt_text (from);
    }
    if (to) {
        self->range.to = dt_text (to);
    }
    if (prefix && strchr (prefix, '*')) {
        dtctl_complain ("note: the * in --prefix %s is taken literally, not as a wildcard", prefix);
    }
    if (prefix) {
        self->range.from = dt_text (prefix);
        self->range.to_end = !dtctl_path_prefix_end (&self->end, prefix, strlen (prefix));
        self->range.to = dt_bytes (self->end.data, self->end.bytes);
    }
    return 0;
}

void dtctl_range_deinit (dtctl_range_t *self)
{
    dt_buffer_deinit (&self->end);
}
