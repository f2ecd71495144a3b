// fuzz_dtkv_cross - a step of a transaction across groups, and the holds in a snapshot, as any bytes.
//
// Whatever they are, the groups stay sound, keep their votes and survive a snapshot.
// Holds that are accepted are written again in a form that gives the same table.

#include <stdlib.h>

#include "base/dt_assert.h"
#include "dtkv/core/modules/cross/dtkv_holds.h"
#include "raft/session/dtkv_helpers.h"
#include "tests/dtkv/cross_world.h"
#include "tests/dtkv/kv_move.h"
#include "transport/protocol/protocol_operation.h"

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes);

// The bytes are what the bin has in it.
static void s_read_holds (msgpack_slice_t input)
{
    dt_buffer_t encoded = {0};
    dtkv_holds_t holds = {0}, again = {0};
    msgpack_write_bin (&encoded, input.data, (uint32_t) input.bytes);
    if (dtkv_holds_read (&holds, &(msgpack_slice_t){encoded.data, encoded.bytes}, UINT64_MAX)) {
        dtkv_holds_check (&holds);
        dt_buffer_clear (&encoded);
        dtkv_holds_write (&holds, &encoded);
        const bool is_read =
            dtkv_holds_read (&again, &(msgpack_slice_t){encoded.data, encoded.bytes}, UINT64_MAX);
        dt_assert (is_read && dtkv_holds_digest (&again) == dtkv_holds_digest (&holds));
        for (const dtkv_hold_t *hold; (hold = dtkv_holds_at (&again, 0));) {
            (void) dtkv_holds_is_turn (&holds, hold->claims, hold->ticket);
            free (dtkv_holds_take (&again, hold->id, &encoded));
        }
    }
    dtkv_holds_deinit (&holds);
    dtkv_holds_deinit (&again);
    dt_buffer_deinit (&encoded);
}

static int s_apply (kv_fixture_t *group, const dtkv_cross_step_t *step)
{
    dt_buffer_clear (&group->body);
    dtkv_cross_step_write (step, &group->body);
    return kv_apply (group, DTKV_CROSS);
}

static void s_read (kv_fixture_t *group, dtkv_cross_step_t step, uint8_t choice)
{
    step.kind = choice & 4 ? DTKV_CROSS_READ : DTKV_CROSS_CHECK;
    step.operation = choice & 8 ? PROTOCOL_LIST : step.operation;
    step.seen = step.votes;
    dt_buffer_clear (&group->body);
    dtkv_cross_step_write (&step, &group->body);
    (void) dtkv_store_read (group->store, DTKV_CROSS, group->body.data, group->body.bytes,
                            &group->reply);
}

// Chance makes few whole steps. So the bytes also replace one field of a real decision.
static void s_apply_as_field (cross_world_t *world, uint8_t choice, msgpack_slice_t input)
{
    dtkv_cross_step_t step = world->messages[0]->step;
    msgpack_slice_t *const fields[] = {&step.body, &step.places, &step.votes, &step.forgotten};
    *fields[choice % 4] = input;
    (void) s_apply (&world->groups[1], &step);
    step.places.bytes = choice % 4 == 1 ? input.bytes : 0;
    s_read (&world->groups[2], step, choice);
    step.id++;
    step.round = 1;
    step.flags = choice / 4;
    step.kind = DTKV_CROSS_PREPARE;
    step.kind = s_apply (&world->groups[2], &step) == 0 ? DTKV_CROSS_COMMIT : DTKV_CROSS_RELEASE;
    (void) s_apply (&world->groups[2], &step);
}

int LLVMFuzzerTestOneInput (const uint8_t *data, size_t bytes)
{
    const msgpack_slice_t input = {data, bytes};
    dtkv_verdict_t verdict;
    (void) dtkv_verdict_read (&verdict, input);
    s_read_holds (input);

    cross_world_t *world = cross_world_new ();
    (void) cross_world_do (world, PROTOCOL_BATCH_GET, "[['a' 'b']]");
    cross_world_send (
        world, 1,
        cross_world_call (world, PROTOCOL_TRANSACTION,
                          "[[[1 'b.k']] [[PUT ['a.k' '1']] [PUT ['b.k' '1']]] [[GET ['b.k']]]]"));
    cross_world_run (world, DTKV_CROSS_DECIDE);
    if (bytes > 0) {
        s_apply_as_field (world, data[0], (msgpack_slice_t){data + 1, bytes - 1});
    }
    for (uint32_t id = 1; id <= 2; id++) {
        kv_fixture_t *group = &world->groups[id];
        dtkv_buffer_set (&group->body, data, bytes);
        (void) kv_apply (group, DTKV_CROSS);
        kv_clock (group, 100000);
        kv_move_check_snapshot (group->store);
    }
    // A forged hold may name any group and node, so the world cannot settle it.
    for (uint32_t id = 1; id <= 2; id++) {
        dtkv_holds_deinit (dtkv_store_visit_holds (world->groups[id].store));
    }
    cross_world_destroy (&world);
    return 0;
}
