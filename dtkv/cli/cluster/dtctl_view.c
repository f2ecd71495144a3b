#include "dtkv/cli/cluster/dtctl_view.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dtkv/cli/text/dtctl_text.h"

int dtctl_view_get (dtctl_t *self, uint32_t flags, admin_cluster_t *view)
{
    const int rc = self->client ? 0 : dtctl_connect (self);
    return rc ? rc : admin_cluster_see (view, DTCTL_CALLER (self), flags);
}

const char *dtctl_plural (uint64_t count)
{
    return count == 1 ? "" : "s";
}

void dtctl_view_output_ids (dtctl_output_t *out, const char *name, const cluster_ids_t *ids)
{
    dt_buffer_t list = {0};
    dt_buffer_append (&list, "[", 1);
    for (uint32_t i = 0; i < ids->count; i++) {
        dt_buffer_printf (&list, "%s%" PRIu32, i ? "," : "", ids->ids[i]);
    }
    dt_buffer_append (&list, "]", 1);
    dtctl_output_json (out, name, list.data, list.bytes);
    dt_buffer_deinit (&list);
}

static void s_format_line (dt_buffer_t *line, const char *format, va_list args)
{
    char *text;
    int bytes = vasprintf (&text, format, args);
    if (bytes >= 0) {
        dtctl_text_controls (line, text, (size_t) bytes);
        free (text);
    }
    dt_buffer_append (line, "\n", 1);
}

void dtctl_view_print (dtctl_t *self, const char *format, ...)
{
    dt_buffer_t line = {0};
    va_list args;
    va_start (args, format);
    s_format_line (&line, format, args);
    va_end (args);
    dtctl_output_simple_raw (self->out, line.data, line.bytes);
    dt_buffer_deinit (&line);
}

void dtctl_view_remark (const char *format, ...)
{
    dt_buffer_t line = {0};
    va_list args;
    va_start (args, format);
    s_format_line (&line, format, args);
    va_end (args);
    fprintf (stderr, "%.*s", (int) line.bytes, (const char *) line.data);
    dt_buffer_deinit (&line);
}

static bool s_takes_flag (const dtctl_verb_t *verb, const char *name)
{
    for (size_t i = 0; verb->flags[i]; i++) {
        if (strcmp (verb->flags[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static int s_refuse_verb (dtctl_t *self, const dtctl_verb_t *verbs)
{
    dt_buffer_t names = {0};
    for (const dtctl_verb_t *verb = verbs; verb->name; verb++) {
        dt_buffer_printf (&names, "%s%s",
                          verb == verbs  ? ""
                          : verb[1].name ? ", "
                                         : " or ",
                          verb->name);
    }
    int rc = dtctl_usage (self, "%s %s: unknown subcommand; use %.*s", self->command->name,
                          self->args.arguments[0], (int) names.bytes, (const char *) names.data);
    dt_buffer_deinit (&names);
    return rc;
}

int dtctl_verb_run (dtctl_t *self, const dtctl_verb_t *verbs)
{
    const char *command = self->command->name;
    const dtctl_verb_t *verb = verbs;
    while (verb->name && strcmp (verb->name, self->args.arguments[0]) != 0) {
        verb++;
    }
    if (!verb->name) {
        return s_refuse_verb (self, verbs);
    }
    const size_t count = self->args.arguments_count - 1;
    if (count < verb->arguments_min || count > verb->arguments_max) {
        return dtctl_usage (self, "wrong number of arguments; use %s %s%s%s", command, verb->name,
                            *verb->arguments ? " " : "", verb->arguments);
    }
    for (const dtctl_flag_t *flag = self->command->flags; flag->name; flag++) {
        if (dtctl_args_has (&self->args, flag->name) && !s_takes_flag (verb, flag->name)) {
            return dtctl_usage (self, "%s %s takes no --%s", command, verb->name, flag->name);
        }
    }
    int rc = verb->takes_group ? 0 : dtctl_verb_refuse_group (self);
    return rc ? rc : verb->run (self);
}

int dtctl_verb_refuse_group (dtctl_t *self)
{
    if (self->group == 0) {
        return 0;
    }
    return dtctl_usage (self, "this command covers all groups: leave out --group, and unset "
                              "DTCTL_GROUP. To change one group, use dtctl member");
}

int dtctl_verb_refuse_both (dtctl_t *self, const char *flag, const char *other)
{
    if (dtctl_args_has (&self->args, flag) && dtctl_args_has (&self->args, other)) {
        return dtctl_usage (self, "--%s and --%s cannot be combined", flag, other);
    }
    return 0;
}
