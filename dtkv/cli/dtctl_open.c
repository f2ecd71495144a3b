#include "dtkv/cli/dtctl_open.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/dt_memory.h"
#include "dtkv/cli/dtctl_key_file.h"
#include "dtkv/client/open/client_open.h"
#include "transport/security/key_file_posix.h"

int dtctl_secret_init (dtctl_secret_t *self, const char *named, key_file_complaint_t *why)
{
    *self = (dtctl_secret_t){.is_named = named != NULL};
    if (!named) {
        self->path = dtctl_key_file_own ();
        if (self->path && access (self->path, F_OK) != 0) {
            free (self->path);
            self->path = NULL;
        }
        return 0;
    }
    if (strcmp (named, "none") == 0) {
        self->is_plain = true;
        return 0;
    }
    self->path = dt_strdup (named);
    int rc = key_file_load (&self->file, named, KEY_FILE_CLIENT, why);
    self->is_loaded = rc == 0;
    return rc;
}

void dtctl_secret_copy (dtctl_secret_t *self, const dtctl_secret_t *other)
{
    *self = *other;
    self->path = other->path ? dt_strdup (other->path) : NULL;
}

void dtctl_secret_deinit (dtctl_secret_t *self)
{
    free (self->path);
    key_file_wipe (&self->file);
    *self = (dtctl_secret_t){0};
}

// Do all endpoints begin with one of these?
static bool s_are (const char *endpoints, const char *const *beginnings)
{
    while (*endpoints) {
        const char *const *one = beginnings;
        while (*one && strncmp (endpoints, *one, strlen (*one)) != 0) {
            one++;
        }
        if (!*one) {
            return false;
        }
        endpoints += strcspn (endpoints, ",");
        endpoints += *endpoints == ',';
    }
    return true;
}

static int s_load (dtctl_secret_t *self, key_file_complaint_t *why)
{
    int rc = self->is_loaded ? 0 : key_file_load (&self->file, self->path, KEY_FILE_CLIENT, why);
    self->is_loaded = rc == 0;
    return rc;
}

const char *dtctl_secret_of_others (dtctl_secret_t *self)
{
    key_file_complaint_t why;
    bool is_own = self->path && !self->is_named;
    return is_own && s_load (self, &why) == 0 && *self->file.endpoints ? self->path : NULL;
}

static int s_open_with_key (dtctl_secret_t *self, dt_client_t **client,
                            const dt_client_options_t *options, uint32_t timeout_ms, char *error,
                            size_t error_bytes)
{
    key_file_complaint_t why;
    if (s_load (self, &why) != 0) {
        snprintf (error, error_bytes, "%s", why.text);
        return DT_DENIED;
    }
    dt_buffer_t text = {0};
    key_file_format (&self->file, &text);
    const client_open_key_t key = {
        .text = dt_bytes (text.data, text.bytes), .file = self->path, .patience_ms = timeout_ms};
    int code = client_open_following (client, options, &key, error, error_bytes);
    curve_wipe (text.data, text.capacity);
    dt_buffer_deinit (&text);
    return code;
}

int dtctl_open (dtctl_secret_t *self, dt_client_t **client, const dt_client_options_t *options,
                uint32_t timeout_ms, char *error, size_t error_bytes)
{
    static const char *const files[] = {"ipc://", NULL};
    static const char *const here[] = {"ipc://", "tcp://127.",
                                       "tcp://localhost:", "tcp://[::1]:", NULL};
    bool has_key = !self->is_plain && self->path;
    bool is_file = s_are (options->endpoints, files);
    bool may_be_plain =
        is_file || (!self->is_named && !self->is_in_use && s_are (options->endpoints, here));
    if (!has_key || may_be_plain) {
        const client_open_key_t none = {.is_plain = true, .patience_ms = timeout_ms};
        int code = client_open_following (client, options, &none, error, error_bytes);
        if (code != DT_DENIED || !has_key) {
            // A node's admin socket is never encrypted, even if its other sockets are.
            self->is_plain |= code == DT_SUCCESS && !is_file;
            return code;
        }
    }
    int code = s_open_with_key (self, client, options, timeout_ms, error, error_bytes);
    self->is_in_use |= code == DT_SUCCESS;
    return code;
}
