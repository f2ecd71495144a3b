#include "dtkv/service/service_ids.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/dt_buffer.h"

void service_ids_add (service_ids_t *self, uint32_t id)
{
    if (self->count < sizeof self->ids / sizeof *self->ids) {
        self->ids[self->count] = id;
    }
    self->count++;
}

const char *service_ids_text (service_ids_t *self, const char *noun)
{
    const uint32_t room = sizeof self->ids / sizeof *self->ids;
    dt_buffer_t text = {0};
    dt_buffer_printf (&text, "%s%s", noun, self->count == 1 ? "" : "s");
    for (uint32_t i = 0; i < self->count && i < room; i++) {
        const char *before = i == 0 ? " " : i + 1 == self->count ? " and " : ", ";
        dt_buffer_printf (&text, "%s%" PRIu32, before, self->ids[i]);
    }
    if (self->count > room) {
        dt_buffer_printf (&text, " and %" PRIu32 " more", self->count - room);
    }
    snprintf (self->text, sizeof self->text, "%.*s", (int) text.bytes, (const char *) text.data);
    dt_buffer_deinit (&text);
    return self->text;
}
