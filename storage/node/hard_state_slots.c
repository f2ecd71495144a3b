#include "storage/node/hard_state_slots.h"

#include <endian.h>
#include <stddef.h>
#include <string.h>

#include "base/dt_crc32c.h"
#include "base/dt_error.h"
#include "base/dt_planted.h"

#define HARD_STATE_MAGIC 0x5453445241485444ull // "DTHARDST"

enum {
    HARD_STATE_VERSION = 2,
    COPY_BYTES = 96,
    COPY_DISTANCE = 2048,
};

typedef struct {
    uint64_t magic;
    uint32_t version;
    uint32_t crc;
    uint64_t cluster_id;
    uint32_t group_id;
    uint32_t node_id;
    uint64_t generation;
    uint64_t term;
    uint64_t commit;
    uint32_t vote;
    uint32_t has_twin;
    uint64_t repair_until;
    uint64_t zeros[3];
} disk_copy_t;

_Static_assert (sizeof (disk_copy_t) == COPY_BYTES, "no padding");
_Static_assert (offsetof (disk_copy_t, crc) == 12, "crc");
_Static_assert (offsetof (disk_copy_t, vote) == 56, "vote");
_Static_assert (offsetof (disk_copy_t, repair_until) == 64, "repair_until");

uint32_t hard_state_slot_of (uint64_t generation)
{
    return generation % HARD_STATE_MAIN_SLOTS;
}

// --- format --------------------------------------------------------------------------------------

static uint32_t s_crc (const uint8_t *copy)
{
    static const uint8_t zeros[4];
    uint32_t crc = dt_crc32c (0, copy, offsetof (disk_copy_t, crc));
    crc = dt_crc32c (crc, zeros, sizeof zeros);
    size_t rest = offsetof (disk_copy_t, crc) + sizeof zeros;
    return dt_crc32c (crc, copy + rest, COPY_BYTES - rest);
}

void hard_state_slot_encode (const storage_identity_t *identity, const hard_state_slot_t *slot,
                             uint8_t *data)
{
    const hard_state_value_t *value = &slot->value;
    disk_copy_t disk = {
        .magic = htole64 (HARD_STATE_MAGIC),
        .version = htole32 (value->repair_until ? HARD_STATE_VERSION : 1),
        .cluster_id = htole64 (identity->cluster_id),
        .group_id = htole32 (identity->group_id),
        .node_id = htole32 (identity->node_id),
        .generation = htole64 (slot->generation),
        .term = htole64 (value->term),
        .commit = htole64 (value->commit),
        .vote = htole32 (value->vote),
        .has_twin = htole32 (slot->has_twin),
        .repair_until = htole64 (value->repair_until),
    };
    memset (data, 0, HARD_STATE_SLOT_BYTES);
    memcpy (data, &disk, sizeof disk);
    disk.crc = htole32 (s_crc (data));
    memcpy (data, &disk, sizeof disk);
    memcpy (data + COPY_DISTANCE, &disk, sizeof disk);
}

// Take one copy of a slot into account.
static int s_decode (const storage_identity_t *identity, const uint8_t *copy, uint32_t number,
                     hard_state_slot_t *slot)
{
    disk_copy_t disk;
    memcpy (&disk, copy, sizeof disk);
    if (le64toh (disk.magic) != HARD_STATE_MAGIC || le32toh (disk.crc) != s_crc (copy)) {
        return 0;
    }
    if (le32toh (disk.version) > HARD_STATE_VERSION) {
        return DT_ERR_NEWER_FORMAT;
    }
    if (le64toh (disk.cluster_id) != identity->cluster_id ||
        le32toh (disk.group_id) != identity->group_id ||
        le32toh (disk.node_id) != identity->node_id) {
        return DT_ERR_FOREIGN;
    }
    uint64_t generation = le64toh (disk.generation);
    if (hard_state_slot_of (generation) != number % HARD_STATE_MAIN_SLOTS || generation == 0 ||
        generation == UINT64_MAX) {
        return 0; // of the other slot: a misdirected write
    }
    if (generation > slot->generation) {
        slot->state = HARD_STATE_SLOT_GOOD;
        slot->generation = generation;
        slot->has_twin = le32toh (disk.has_twin) == 1;
        slot->value = (hard_state_value_t){
            .term = le64toh (disk.term),
            .vote = le32toh (disk.vote),
            .commit = le64toh (disk.commit),
            .repair_until = le64toh (disk.repair_until),
        };
    }
    return 0;
}

static bool s_all_zero (const uint8_t *data)
{
    for (size_t i = 0; i < HARD_STATE_SLOT_BYTES; i++) {
        if (data[i]) {
            return false;
        }
    }
    return true;
}

int hard_state_slot_decode (const storage_identity_t *identity, const uint8_t *data,
                            uint32_t number, hard_state_slot_t *slot)
{
    hard_state_slot_t found = {
        .state = s_all_zero (data) ? HARD_STATE_SLOT_EMPTY : HARD_STATE_SLOT_BAD,
    };
    int rc = s_decode (identity, data, number, &found);
    if (rc == 0) {
        rc = s_decode (identity, data + COPY_DISTANCE, number, &found);
    }
    if (rc == 0) {
        *slot = found;
    }
    return rc;
}

// --- the verdict ---------------------------------------------------------------------------------

// The newest of two slots; -1: both are bad or empty.
static int s_newer (const hard_state_slot_t *slots, int first)
{
    if (slots[first].generation == 0 && slots[first + 1].generation == 0) {
        return -1;
    }
    return slots[first].generation > slots[first + 1].generation ? first : first + 1;
}

// The first value of all went to the second slot of each two, and nothing replaced it yet.
static bool s_only_first (const hard_state_slot_t *two)
{
    return two[0].state == HARD_STATE_SLOT_EMPTY && two[1].generation == 1;
}

int hard_state_slots_newest (const hard_state_slot_t slots[HARD_STATE_SLOTS])
{
    const hard_state_slot_t *twins = slots + HARD_STATE_MAIN_SLOTS;
    int newest = s_newer (slots, 0);
    if (newest < 0) {
        // Both are lost, and the twins may be older, unless there never was a second value.
        bool first = slots[0].state == HARD_STATE_SLOT_EMPTY && s_only_first (twins);
        return first ? HARD_STATE_MAIN_SLOTS + 1 : -1;
    }
    if (dt_planted (DT_PLANTED_OLDER_VOTE_BELIEVED)) {
        return newest;
    }
    int twin = s_newer (slots, HARD_STATE_MAIN_SLOTS);
    uint64_t known = slots[newest].generation;
    if (twin >= 0 && slots[twin].generation > known) {
        return twin;
    }
    uint32_t other = hard_state_slot_of (known + 1);
    if (slots[other].state == HARD_STATE_SLOT_GOOD || s_only_first (slots)) {
        return newest;
    }
    bool in_step = slots[newest].has_twin || twins[hard_state_slot_of (known)].generation == known;
    return in_step && twins[other].state != HARD_STATE_SLOT_BAD ? newest : -1;
}
