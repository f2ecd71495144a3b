#include "raft/hosting/raft_hosts.h"

#include <stdlib.h>
#include <string.h>

#include "base/dt_error.h"
#include "base/dt_level.h"
#include "base/dt_memory.h"
#include "transport/protocol/msgpack_cursor.h"
#include "transport/protocol/msgpack_writer.h"

void raft_hosts_deinit (raft_hosts_t *self)
{
    for (uint32_t i = 0; i < self->count; i++) {
        free (self->nodes[i].groups);
    }
    free (self->nodes);
    *self = (raft_hosts_t){0};
}

void raft_hosts_write (dt_buffer_t *buffer, const char *service, const uint32_t *groups,
                       uint32_t count, const msgpack_slice_t *question)
{
    msgpack_write_array (buffer, question ? 4 : 2);
    msgpack_write_text (buffer, service);
    msgpack_write_array (buffer, count);
    for (uint32_t i = 0; i < count; i++) {
        msgpack_write_uint (buffer, groups[i]);
    }
    if (question) {
        msgpack_write_bin (buffer, question->data, (uint32_t) question->bytes);
        msgpack_write_uint (buffer, DT_LEVEL);
    }
}

static bool s_read_groups (msgpack_cursor_t *cursor, raft_host_t *host)
{
    uint32_t count = msgpack_cursor_array (cursor); // at most the bytes that are left
    if (cursor->rc != 0 || count > RAFT_HOSTS_GROUPS_MAX) {
        return false;
    }
    host->groups = dt_malloc (((size_t) count + 1) * sizeof *host->groups);
    for (uint32_t i = 0; i < count && cursor->rc == 0; i++) {
        host->groups[i] = (uint32_t) msgpack_cursor_uint_max (cursor, UINT32_MAX);
        if (i > 0 && host->groups[i] <= host->groups[i - 1]) {
            return false;
        }
        host->count++;
    }
    return cursor->rc == 0;
}

static bool s_read (const uint8_t *data, size_t bytes, raft_host_t *host)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    msgpack_slice_t service = msgpack_cursor_bytes (&cursor);
    if (elements < 2 || cursor.rc != 0 || service.bytes > RAFT_ENDPOINT_BYTES_MAX ||
        (service.bytes > 0 && memchr (service.data, 0, service.bytes))) {
        return false;
    }
    if (service.bytes > 0) {
        memcpy (host->service, service.data, service.bytes);
    }
    if (!s_read_groups (&cursor, host)) {
        return false;
    }
    for (uint32_t i = 2; i < elements && cursor.rc == 0; i++) {
        msgpack_cursor_t element = cursor;
        host->level = i == 3 ? (uint32_t) msgpack_cursor_uint (&element) : host->level;
        msgpack_cursor_skip (&cursor, 1);
    }
    return msgpack_cursor_finished (&cursor);
}

bool raft_hosts_question (const uint8_t *data, size_t bytes, msgpack_slice_t *question)
{
    msgpack_cursor_t cursor;
    msgpack_cursor_init (&cursor, data, bytes);
    uint32_t elements = msgpack_cursor_array (&cursor);
    msgpack_cursor_skip (&cursor, 1); // the service
    msgpack_cursor_skip (&cursor, 1); // the groups
    *question = msgpack_cursor_bytes (&cursor);
    return elements >= 3 && cursor.rc == 0;
}

static void s_drop (raft_hosts_t *self, uint32_t place)
{
    free (self->nodes[place].groups);
    self->count--;
    memmove (&self->nodes[place], &self->nodes[place + 1],
             (self->count - place) * sizeof *self->nodes);
}

// Where a node stands; self->count: it has told nothing.
static uint32_t s_place (const raft_hosts_t *self, uint32_t node_id)
{
    uint32_t place = 0;
    while (place < self->count && self->nodes[place].node_id != node_id) {
        place++;
    }
    return place;
}

bool raft_hosts_has_told (const raft_hosts_t *self, uint32_t node_id)
{
    return s_place (self, node_id) < self->count;
}

bool raft_hosts_is_below (const raft_hosts_t *self, uint32_t node_id, uint32_t level)
{
    const uint32_t place = s_place (self, node_id);
    return place < self->count && self->nodes[place].level < level;
}

int raft_hosts_take (raft_hosts_t *self, uint32_t node_id, const uint8_t *data, size_t bytes)
{
    raft_host_t host = {.node_id = node_id};
    if (!s_read (data, bytes, &host)) {
        free (host.groups);
        return DT_ERR_MALFORMED;
    }
    uint32_t place = s_place (self, node_id);
    if (place < self->count) {
        s_drop (self, place);
    } else if (self->count == RAFT_HOSTS_NODES_MAX) {
        s_drop (self, 0);
    }
    self->nodes = dt_realloc (self->nodes, (self->count + 1) * sizeof *self->nodes);
    self->nodes[self->count++] = host;
    return 0;
}

static int s_compare (const void *one, const void *other)
{
    uint32_t a = *(const uint32_t *) one;
    uint32_t b = *(const uint32_t *) other;
    return (a > b) - (a < b);
}

const raft_host_t *raft_hosts_find (raft_hosts_t *self, uint32_t group_id)
{
    for (uint32_t i = 0; i < self->count; i++) {
        const raft_host_t *host = &self->nodes[(self->turn + i) % self->count];
        if (host->count > 0 &&
            bsearch (&group_id, host->groups, host->count, sizeof group_id, s_compare)) {
            self->turn = (self->turn + i + 1) % self->count;
            return host;
        }
    }
    return NULL;
}
