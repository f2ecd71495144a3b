#include "storage/node/disk_reserve_actor.h"

#include <stdlib.h>

#include "actors/actor_host.h"
#include "base/dt_memory.h"

#define RETRY_NS (1000 * INT64_C (1000000))
#define YIELD_NS (100 * INT64_C (1000000))

struct disk_keeper {
    actor_t *actor;          // owned by its host
    disk_reserve_t *reserve; // borrowed
};

static void s_run (void *argument)
{
    disk_keeper_t *self = argument;
    while (!actor_stopping (self->actor)) {
        // A reserve that cannot be made is missed only once the disk is full.
        (void) disk_reserve_keep (self->reserve);
        bool waits = disk_reserve_is_short (self->reserve);
        actor_message_t *message;
        (void) actor_receive (self->actor, &message,
                              waits ? fiber_now_ns () + RETRY_NS : FIBER_FOREVER); // nobody writes
        // The call that has released the reserve is being repeated. If the reserve were restored at
        // once, it would take the space away from that call, every time.
        (void) fiber_sleep_unless_stopping (fiber_now_ns () + YIELD_NS);
    }
}

disk_keeper_t *disk_keeper_new (actor_host_t *host, disk_reserve_t *reserve)
{
    disk_keeper_t *self = dt_zalloc (1, sizeof *self);
    self->reserve = reserve;
    self->actor =
        actor_new (host, &(actor_options_t){.name = "reserve", .run = s_run, .argument = self});
    return self;
}

void disk_keeper_destroy (disk_keeper_t **self_p)
{
    free (*self_p);
    *self_p = NULL;
}

actor_t *disk_keeper_actor (disk_keeper_t *self)
{
    return self->actor;
}

static void s_wake (void *argument)
{
    actor_wake (argument);
}

bool disk_keeper_make_room (disk_keeper_t *self, vfs_t *vfs, bool waits)
{
    bool made = disk_reserve_give (self->reserve, vfs);
    actor_host_call (actor_host_of (self->actor), s_wake, self->actor);
    return made || (waits && fiber_sleep_unless_stopping (fiber_now_ns () + RETRY_NS) == 0);
}
