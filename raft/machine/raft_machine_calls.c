#include "raft/machine/raft_machine_calls.h"

#include "actors/fiber/fiber.h"

typedef struct {
    dt_machine_t *(*create) (void *argument);
    void *argument;
    uint32_t group;
    dt_machine_disk_t *disk;
    dt_machine_t *machine;
} s_create_t;

static void s_create (void *argument)
{
    s_create_t *call = argument;
    call->machine = dt_machine_create (call->create, call->argument, call->group, call->disk);
}

dt_machine_t *raft_machine_create (dt_machine_t *(*create) (void *argument), void *argument,
                                   uint32_t group, dt_machine_disk_t *disk)
{
    s_create_t call = {create, argument, group, disk, NULL};
    fiber_on_thread_stack (s_create, &call);
    return call.machine;
}

static void s_destroy (void *argument)
{
    dt_machine_t *machine = argument;
    machine->ops->destroy (machine);
}

void raft_machine_destroy (dt_machine_t *machine)
{
    fiber_on_thread_stack (s_destroy, machine);
}

typedef struct {
    const dt_machine_t *machine;
    uint32_t operation;
    const uint8_t *payload;
    size_t bytes;
    bool *writes;
    const char **text;
    int code;
} s_check_t;

static void s_check (void *argument)
{
    s_check_t *call = argument;
    call->code = call->machine->ops->check (call->machine, call->operation, call->payload,
                                            call->bytes, call->writes, call->text);
}

int raft_machine_check (const dt_machine_t *machine, uint32_t operation, const uint8_t *payload,
                        size_t bytes, bool *writes, const char **text)
{
    s_check_t call = {machine, operation, payload, bytes, writes, text, 0};
    fiber_on_thread_stack (s_check, &call);
    return call.code;
}
