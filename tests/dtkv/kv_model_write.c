#include "raft/session/dtkv_access_since.h"
#include "tests/dtkv/kv_model_internal.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_memory.h"
#include "dtkv/core/ops/dtkv_operation.h"
#include "raft/session/dtkv_path.h"
#include "raft/session/dtkv_result.h"
#include "tests/dtkv/kv_model_txn.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol.h"
#include "transport/protocol/protocol_index.h"

int kv_model_make_room (kv_model_t *self, msgpack_slice_t path, uint64_t flags)
{
    size_t parent = kv_model_parent_bytes (path.data, path.bytes);
    size_t have = parent;
    size_t missing = 0;
    while (!kv_model_find (self, path.data, have)) {
        have = kv_model_parent_bytes (path.data, have);
        missing++;
    }
    if (missing && !(flags & PROTOCOL_FLAG_PARENTS)) {
        return DTKV_PARENT_DIR_NOT_EXISTS;
    }
    if (!kv_model_find (self, path.data, have)->directory) {
        return DTKV_PARENT_NOT_DIR;
    }
    if (kv_model_find (self, path.data, have)->lock) {
        return DTKV_PARENT_IS_LOCK;
    }
    const kv_model_node_t *temporary = kv_model_temporary_above (self, path.data, have);
    if (temporary && self->creates_temporary) {
        return DTKV_UNDER_TEMP_DIR;
    }
    if (temporary &&
        kv_model_count_below (self, temporary->path, temporary->path_bytes) + missing + 1 >
            self->limits.batch_items_max) {
        return DTKV_BATCH_TOO_LARGE;
    }
    if (missing > self->parents_left) {
        return DTKV_BATCH_TOO_LARGE;
    }
    self->parents_left -= missing;
    for (size_t i = have + 1; i <= parent; i++) {
        if (path.data[i] == '.') {
            kv_model_add (self, path.data, i, true, (msgpack_slice_t){0});
        }
    }
    return 0;
}

// As the request says.
static void s_begin_life (kv_model_t *self, kv_model_node_t *node)
{
    kv_model_set_lifetime (self, node, self->owner, self->ttl_ms);
    node->attached = self->attaches;
}

// Whether a directory above a path has ever lost a child.
static bool s_has_removal_above (const kv_model_t *self, const uint8_t *path, size_t bytes)
{
    bool has = false;
    while (bytes > 0) {
        bytes = kv_model_parent_bytes (path, bytes);
        uint64_t children = 0;
        for (size_t i = 0; i < self->count; i++) {
            const kv_model_node_t *node = &self->nodes[i];
            children += node->path_bytes > 0 && kv_model_below (node, path, bytes) &&
                        kv_model_parent_bytes (node->path, node->path_bytes) == bytes;
        }
        has |= kv_model_find (self, path, bytes)->child_version > children;
    }
    return has;
}

static uint64_t s_last_number (const kv_model_t *self, msgpack_slice_t base, size_t parent)
{
    const kv_model_node_t *directory = kv_model_find (self, base.data, parent);
    uint64_t last = directory->child_version;
    if (!self->agreed.has_level_14) {
        return last;
    }
    if (last < directory->create_index && s_has_removal_above (self, base.data, parent)) {
        last = directory->create_index;
    }
    if (last + 1 + PROTOCOL_INDEX_LEAP / 2 <= self->entry->index) {
        last = self->entry->index;
    }
    for (size_t i = 0; i < self->count; i++) {
        const kv_model_node_t *node = &self->nodes[i];
        char digits[21] = "";
        if (node->path_bytes == base.bytes + 20 && memcmp (node->path, base.data, base.bytes) == 0) {
            memcpy (digits, node->path + base.bytes, 20);
        }
        const uint64_t number = strspn (digits, "0123456789") == 20 ? strtoull (digits, NULL, 10) : 0;
        last = number > last && number < UINT64_C (1) << 53 ? number : last;
    }
    return last;
}

// Put or mkdir (value NULL) under a name made of the parent's child version.
static int s_sequential (kv_model_t *self, msgpack_slice_t base, const msgpack_slice_t *value,
                         uint64_t flags, dt_buffer_t *body)
{
    if (base.bytes == 0 || base.bytes + 20 > self->limits.key_bytes_max) {
        return kv_model_nil (body, base.bytes == 0 ? DTKV_INVALID_KEY : DTKV_KEY_TOO_LONG);
    }
    int code = kv_model_make_room (self, base, flags);
    if (code) {
        return kv_model_nil (body, code);
    }
    size_t parent = kv_model_parent_bytes (base.data, base.bytes);
    const uint64_t next = s_last_number (self, base, parent) + 1;
    uint64_t number = next;
    uint8_t path[DTKV_KEY_BYTES_CEILING];
    memcpy (path, base.data, base.bytes);
    for (size_t i = 20; i-- > 0; number /= 10) {
        path[base.bytes + i] = (uint8_t) ('0' + number % 10);
    }
    size_t bytes = base.bytes + 20;
    const kv_model_node_t *there = kv_model_find (self, path, bytes);
    if (there) {
        return kv_model_nil (body, there->directory ? DTKV_DIR_EXISTS : DTKV_VALUE_EXISTS);
    }
    kv_model_add (self, path, bytes, !value, value ? *value : (msgpack_slice_t){0});
    s_begin_life (self, kv_model_find (self, path, bytes));
    kv_model_find (self, base.data, parent)->child_version = next;
    msgpack_write_bin (body, path, (uint32_t) bytes);
    return DTKV_SUCCESS;
}

static int s_put (kv_model_t *self, msgpack_slice_t path, msgpack_slice_t value, uint64_t flags,
                  dt_buffer_t *body)
{
    if (self->agreed.has_level_13 && (flags & PROTOCOL_FLAG_KEEP_TTL) && !self->owner &&
        !self->ttl_ms) {
        if (flags & (PROTOCOL_FLAG_CONVERT | PROTOCOL_FLAG_SEQUENTIAL)) {
            return kv_model_nil (body, DTKV_CLIENT_REQ_ERROR);
        }
        if (!kv_model_find (self, path.data, path.bytes)) {
            return kv_model_nil (body, DTKV_NOT_FOUND);
        }
    }
    if (flags & PROTOCOL_FLAG_SEQUENTIAL) {
        return s_sequential (self, path, &value, flags, body);
    }
    if (!kv_model_may_stand (self, path, value)) {
        return kv_model_nil (body, DTKV_INVALID_VALUE);
    }
    kv_model_node_t *node = kv_model_find (self, path.data, path.bytes);
    if (!node) {
        int code = kv_model_make_room (self, path, flags);
        if (!code) {
            kv_model_add (self, path.data, path.bytes, false, value);
            s_begin_life (self, kv_model_find (self, path.data, path.bytes));
        }
        return kv_model_nil (body, code);
    }
    if (node->lock) {
        return kv_model_nil (body, DTKV_IS_LOCK_NODE);
    }
    if (node->directory) {
        return kv_model_nil (body, DTKV_DIR_EXISTS);
    }
    if (kv_model_temporary (node) && !node->attached) {
        if (!(flags & (PROTOCOL_FLAG_KEEP_TTL | PROTOCOL_FLAG_CONVERT))) {
            return kv_model_nil (body, DTKV_IS_TEMP_NODE);
        }
        if (!kv_model_may_change (self, node)) {
            return kv_model_nil (body, DTKV_NOT_OWNER);
        }
    }
    if (!kv_model_previous (self, node, flags, body)) {
        return kv_model_nil (body, DTKV_BATCH_TOO_LARGE);
    }
    free (node->value);
    node->value = dt_memdup (value.data, value.bytes);
    node->value_bytes = value.bytes;
    kv_model_stamp (self, node);
    const bool keep = (flags & PROTOCOL_FLAG_KEEP_TTL) || !(node->attached || self->attaches);
    if ((flags & PROTOCOL_FLAG_CONVERT) || !keep) {
        s_begin_life (self, node);
    }
    return DTKV_SUCCESS_OVERWRITE;
}

// The model knows when a rule gets times. Which ones it gets is the subject of test_dtkv_since.c.
int kv_model_put (kv_model_t *self, msgpack_slice_t path, msgpack_slice_t value, uint64_t flags,
                  dt_buffer_t *body)
{
    dtkv_rule_t rule;
    dt_buffer_t text = {0};
    if (self->agreed.has_level_14 && self->guard && self->guard->access && value.bytes > 0 &&
        dtkv_access_name_rule (path, &rule) && rule.kind != DTKV_RULE_LIMITS) {
        rule.text = value;
        dtkv_access_stamp (self->guard->access, &rule, &(dtkv_rule_reading_t){.limits = &self->limits},
                           self->entry->wall_ms, &text);
        value = (msgpack_slice_t){text.data, text.bytes};
    }
    const int code = s_put (self, path, value, flags, body);
    dt_buffer_deinit (&text);
    return code;
}

int kv_model_mkdir (kv_model_t *self, msgpack_slice_t path, uint64_t flags, dt_buffer_t *body)
{
    if (flags & PROTOCOL_FLAG_SEQUENTIAL) {
        return s_sequential (self, path, NULL, flags, body);
    }
    kv_model_node_t *node = kv_model_find (self, path.data, path.bytes);
    if (node && node->lock) {
        return kv_model_nil (body, DTKV_IS_LOCK_NODE);
    }
    if (node && node->directory && kv_model_temporary (node)) {
        if (!(flags & PROTOCOL_FLAG_CONVERT)) {
            return kv_model_nil (body, DTKV_IS_TEMP_NODE);
        }
        if (!kv_model_may_change (self, node)) {
            return kv_model_nil (body, DTKV_NOT_OWNER);
        }
        kv_model_stamp (self, node);
        kv_model_set_lifetime (self, node, 0, 0);
        return kv_model_nil (body, DTKV_SUCCESS_OVERWRITE);
    }
    if (node) {
        return kv_model_nil (body, node->directory ? DTKV_DIR_EXISTS : DTKV_VALUE_EXISTS);
    }
    int code = kv_model_make_room (self, path, flags);
    if (!code) {
        kv_model_add (self, path.data, path.bytes, true, (msgpack_slice_t){0});
        kv_model_set_lifetime (self, kv_model_find (self, path.data, path.bytes), self->owner,
                               self->ttl_ms);
    }
    return kv_model_nil (body, code);
}

int kv_model_judge_tested (const kv_model_t *self, msgpack_slice_t path, size_t below, bool moves)
{
    const kv_model_tested_t *items = (const void *) self->tested.data;
    bool is_tested = false, has_children = false;
    uint64_t known = 0, newest = 0;
    for (size_t i = 0; i < self->tested.bytes / sizeof *items; i++) {
        if (dtkv_bytes_compare (items[i].path.data, items[i].path.bytes, path.data, path.bytes) == 0) {
            is_tested |= !moves || items[i].is_bound;
            has_children |= items[i].has_children;
            known = items[i].index > known ? items[i].index : known;
        }
    }
    if (!is_tested || below > self->limits.range_items_max) {
        return is_tested ? DTKV_BATCH_TOO_LARGE : 0;
    }
    for (const kv_model_node_t *node = self->nodes + 1; node < self->nodes + self->count; node++) {
        if (kv_model_below (node, path.data, path.bytes) &&
            node->modify_index != self->entry->index) {
            const bool is_child = kv_model_parent_bytes (node->path, node->path_bytes) == path.bytes;
            newest = node->modify_index > newest ? node->modify_index : newest;
            known = has_children && is_child && node->create_index > known ? node->create_index : known;
        }
    }
    const bool is_lost = known != newest &&
                         known > kv_model_find (self, path.data, path.bytes)->modify_index &&
                         known + PROTOCOL_INDEX_LEAP / 2 <= self->entry->index;
    return newest > known || is_lost ? DTKV_CAS_MISMATCH : 0;
}

int kv_model_remove (kv_model_t *self, msgpack_slice_t path, uint64_t flags, dt_buffer_t *body)
{
    if (path.bytes == 0) {
        return kv_model_nil (body, DTKV_INVALID_KEY);
    }
    const kv_model_node_t *node = kv_model_find (self, path.data, path.bytes);
    if (!node) {
        return kv_model_nil (body, flags & PROTOCOL_FLAG_ABSENT_OK ? DTKV_SUCCESS : DTKV_NOT_FOUND);
    }
    if (node->lock) {
        return kv_model_nil (body, DTKV_IS_LOCK_NODE);
    }
    if (kv_model_mount_below (self, path)) {
        const bool has_children = self->agreed.has_level_11 && !node->mount &&
                                  !(flags & PROTOCOL_FLAG_RECURSIVE);
        return kv_model_nil (body, has_children ? DTKV_HAS_CHILDREN : DTKV_MOUNT_POINT);
    }
    if (!kv_model_may_change (self, node)) {
        return kv_model_nil (body, DTKV_NOT_OWNER);
    }
    size_t below = kv_model_count_below (self, path.data, path.bytes);
    if (below && !(flags & PROTOCOL_FLAG_RECURSIVE)) {
        return kv_model_nil (body, DTKV_HAS_CHILDREN);
    }
    uint64_t cost = below && !self->agreed.large_removals ? below + 1 : 0;
    if (cost <= self->removals_left && kv_model_lock_below (self, path)) {
        return kv_model_nil (body, DTKV_IS_LOCK_NODE);
    }
    const int code = cost <= self->removals_left ? kv_model_judge_tested (self, path, below, false) : 0;
    if (code) {
        return kv_model_nil (body, code);
    }
    if (cost > self->removals_left || !kv_model_previous (self, node, flags, body)) {
        return kv_model_nil (body, DTKV_BATCH_TOO_LARGE);
    }
    self->removals_left -= cost;
    kv_model_cut (self, path.data, path.bytes);
    return DTKV_SUCCESS;
}

int kv_model_increment (kv_model_t *self, msgpack_slice_t path, int64_t delta, uint64_t flags,
                        dt_buffer_t *body)
{
    const kv_model_node_t *node = kv_model_find (self, path.data, path.bytes);
    __int128 number = 0;
    if (node && (node->lock || node->directory)) {
        return kv_model_nil (body, node->lock ? DTKV_IS_LOCK_NODE : DTKV_DIR_EXISTS);
    }
    if (node) {
        size_t sign = node->value_bytes > 0 && node->value[0] == '-';
        bool fits = node->value_bytes > sign;
        for (size_t i = sign; i < node->value_bytes && fits; i++) {
            number = number * 10 + (node->value[i] - '0');
            fits = node->value[i] >= '0' && node->value[i] <= '9' && number <= (__int128) 1 << 63;
        }
        number = sign ? -number : number;
        if (!fits || number > INT64_MAX) {
            return kv_model_nil (body, DTKV_NOT_A_COUNTER);
        }
    }
    number += delta;
    if (number > INT64_MAX || number < INT64_MIN) {
        return kv_model_nil (body, DTKV_NOT_A_COUNTER);
    }
    dt_buffer_t text = {0};
    dt_buffer_t ignored = {0};
    dt_buffer_printf (&text, "%lld", (long long) number);
    int code = DTKV_VALUE_TOO_LONG;
    if (text.bytes <= self->limits.value_bytes_max) {
        code = kv_model_put (self, path, (msgpack_slice_t){text.data, text.bytes}, flags & 257,
                             &ignored);
    }
    if (code == DTKV_SUCCESS || code == DTKV_SUCCESS_OVERWRITE) {
        code = DTKV_SUCCESS;
        msgpack_write_array (body, 1);
        msgpack_write_int (body, (int64_t) number);
    } else {
        msgpack_write_nil (body);
    }
    dt_buffer_deinit (&text);
    dt_buffer_deinit (&ignored);
    return code;
}
