// dtctl_path_command - the command path: join any names into a path, and split a path into names.

#include <string.h>
#include <unistd.h>

#include "base/dt_assert.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_command.h"
#include "dtkv/client/dt_client_path.h"

// A script gets the exact bytes, because it passes them on as an argument.
static void s_print (dtctl_t *self, const char *field, dt_bytes_t text)
{
    if (self->hex || isatty (STDOUT_FILENO)) {
        dtctl_output_simple_bytes (self->out, text.data, text.bytes);
    } else {
        dtctl_output_simple_raw (self->out, text.data, text.bytes);
    }
    dtctl_output_simple_raw (self->out, dtctl_args_has (&self->args, "null") ? "" : "\n", 1);
    dtctl_output_begin (self->out);
    dtctl_output_bytes (self->out, field, text.data, text.bytes);
    dtctl_output_end (self->out);
}

// A line feed in a name would silently give a script other names than it asked for.
static int s_check_lines (dtctl_t *self, const char *text)
{
    if (strchr (text, '\n') && !self->hex && !dtctl_args_has (&self->args, "null") &&
        dtctl_output_format (self->out) == DTCTL_FORMAT_SIMPLE) {
        return dtctl_usage (self, "a name contains a line feed; give --null or -o json");
    }
    return 0;
}

static int s_join (dtctl_t *self)
{
    dt_bytes_t names[DTCTL_ARGUMENTS_MAX];
    const size_t count = self->args.arguments_count - 1;
    for (size_t i = 0; i < count; i++) {
        names[i] = dt_text (self->args.arguments[i + 1]);
    }
    dt_path_t *path;
    int rc = dt_path_join (dt_text (""), names, count, &path);
    dt_assert (rc == 0);
    rc = s_check_lines (self, path->path.data);
    if (rc == 0) {
        s_print (self, "path", path->path);
    }
    dt_path_free (&path);
    return rc;
}

static int s_split (dtctl_t *self, dt_bytes_t text)
{
    dt_path_t *path;
    int rc = dt_path_split (text, &path);
    dt_assert (rc == 0);
    rc = s_check_lines (self, path->path.data);
    for (size_t i = 0; rc == 0 && i < path->count; i++) {
        s_print (self, "name", path->names[i]);
    }
    dt_path_free (&path);
    return rc;
}

static int s_url (dtctl_t *self, dt_bytes_t path)
{
    static const char unreserved[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~";
    const uint8_t *data = path.data;
    dt_buffer_t url = {0};
    (void) dt_buffer_reserve (&url, path.bytes);
    for (size_t i = 0; i < path.bytes; i++) {
        if (strchr (unreserved, data[i])) {
            dt_buffer_printf (&url, "%c", data[i] == '.' ? '/' : data[i]);
        } else {
            dt_buffer_printf (&url, "%%%02X", data[i]);
        }
    }
    s_print (self, "url", dt_bytes (url.data, url.bytes));
    dt_buffer_deinit (&url);
    return DTCTL_EXIT_OK;
}

static int dtctl_path_command (dtctl_t *self)
{
    const char *verb = self->args.arguments[0];
    if (strcmp (verb, "join") == 0) {
        return s_join (self);
    }
    const bool splits = strcmp (verb, "split") == 0;
    if ((!splits && strcmp (verb, "url") != 0) || self->args.arguments_count != 2) {
        return dtctl_usage (self, "give join and names, or split or url and one path");
    }
    const char *text = self->args.arguments[1];
    dt_bytes_t path = dt_text ("");
    // Allowing the root here would make dtctl_take_path ask a node what `/` means.
    int rc = *text && strcmp (text, ".") != 0 ? dtctl_take_path (self, text, false, &path) : 0;
    if (rc != 0) {
        return rc;
    }
    return splits ? s_split (self, path) : s_url (self, path);
}

// clang-format off
static const dtctl_flag_t s_path_flags[] = {
    {"null", 0, NULL, "end each result with a NUL byte instead of a line feed", false},
    {0},
};

const dtctl_command_t dtctl_command_path = {
    "path", DTCTL_SECTION_KEYS, "join|split|url TEXT...", "build a path from names that contain dots, or split one",
    "join NAME...   print the path that consists of these names\n"
    "split PATH     print the names of a path, one on each line\n"
    "url PATH       print a path as it is written after /v1/keys/ in a URL\n"
    "\n"
    "In a path, a name's `.` is written %2E, its `%` is written %25, and the empty name is %-.\n"
    "Put -- before names that may begin with a dash. This command does not contact a node.\n"
    "\n"
    "  dtctl path join svc web 10.0.0.5:80\n"
    "  dtctl path split etc.nginx%2Econf\n"
    "  dtctl path url etc.nginx%2Econf\n",
    s_path_flags, 2, DTCTL_ARGUMENTS_MAX, dtctl_path_command};
// clang-format on
