// The calls that machines make. Compiled into the shared library itself, which shows them.

#include "raft/machine/dt_machine.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/dt_buffer.h"
#include "base/dt_hash.h"
#include "base/dt_memory.h"
#include "raft/machine/dt_machine_disk.h"
#include "transport/protocol/protocol_hello.h"

// The signatures of a machine's functions cannot change, so these travel beside their arguments.
typedef struct {
    uint32_t group;
    dt_machine_disk_t disk;
} s_creation_t;

static _Thread_local s_creation_t s_creation;
static _Thread_local char s_failure[256];
static _Thread_local bool s_has_failed;

static void s_copy_disk (dt_machine_disk_t *to, const dt_machine_disk_t *from, size_t size)
{
    memcpy (to, from, size < sizeof *to ? size : sizeof *to);
}

dt_machine_t *dt_machine_create (dt_machine_t *(*create) (void *argument), void *argument,
                                 uint32_t group, dt_machine_disk_t *disk)
{
    const s_creation_t outer = s_creation;
    s_creation = (s_creation_t){.group = group};
    dt_machine_t *machine = create (argument);
    s_copy_disk (disk, &s_creation.disk, disk->size);
    s_creation = outer;
    return machine;
}

uint32_t dt_machine_group (void)
{
    return s_creation.group;
}

void dt_machine_use_disk (const dt_machine_disk_t *disk)
{
    if (disk) {
        s_copy_disk (&s_creation.disk, disk, disk->size);
    }
    s_creation.disk.size = sizeof s_creation.disk;
}

void dt_machine_fail (const char *why)
{
    if (why != s_failure) {
        (void) snprintf (s_failure, sizeof s_failure, "%s", why ? why : "it has given no reason");
    }
    s_has_failed = true;
}

const char *dt_machine_failure (void)
{
    const bool has_failed = s_has_failed;
    s_has_failed = false;
    return has_failed ? s_failure : NULL;
}

void dt_buffer_write (dt_buffer_t *self, const void *data, size_t bytes)
{
    dt_buffer_append (self, data, bytes);
}

void dt_status_add (dt_buffer_t *map, const char *name, uint64_t number)
{
    protocol_status_add_uint (map, name, number);
}

uint64_t dt_digest (const void *data, size_t bytes, uint64_t seed)
{
    return dt_hash64 (data, bytes, seed);
}

dt_buffer_t *dt_buffer_new (void)
{
    return dt_zalloc (1, sizeof (dt_buffer_t));
}

void dt_buffer_destroy (dt_buffer_t **self_p)
{
    if (*self_p) {
        dt_buffer_deinit (*self_p);
        free (*self_p);
        *self_p = NULL;
    }
}

const uint8_t *dt_buffer_bytes (const dt_buffer_t *self, size_t *bytes)
{
    *bytes = self->bytes;
    return self->data;
}

void dt_buffer_empty (dt_buffer_t *self)
{
    dt_buffer_clear (self);
}
