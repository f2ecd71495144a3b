// Transactions: conditions and operations, packed as they are added.

#include <stdlib.h>

#include "base/dt_memory.h"
#include "dtkv/client/calls/client_txn.h"
#include "dtkv/client/dt_client_lease.h"
#include "dtkv/client/dt_client_lock.h"
#include "dtkv/client/dt_client_range.h"
#include "dtkv/client/dt_client_txn.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_route.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_removal.h"
#include "dtkv/client/wire/client_timer_body.h"
#include "dtkv/client/wire/client_work_body.h"
#include "transport/protocol/msgpack_writer.h"
#include "transport/protocol/protocol_explain.h"

// Kinds of conditions, docs/internals/PROTOCOL.md section 4.
enum {
    IF_EXISTS = 0,
    IF_ABSENT = 1,
    IF_VERSION = 2,
    IF_MODIFY_INDEX = 3,
    IF_VALUE = 4,
    IF_LOCK = 5,
    IF_CHILD_VERSION = 6,
    IF_CREATE_INDEX = 7,
    IF_COMPARE = 8,
    IF_ALL_COMPARE = 9,
    IF_TOPIC_END = 10,
    IF_POSITION = 11,
};

typedef struct {
    dt_buffer_t packed;
    uint32_t count;
} s_list_t;

// One of the paths a transaction is about.
typedef struct {
    uint32_t bytes;
    bool entry; // client_route_add
} s_path_t;

struct dt_txn {
    s_list_t conditions;
    s_list_t branches[2]; // then, else
    dt_buffer_t paths;    // s_path_t, each with its path behind it
    unsigned branch;      // being added to
    unsigned nested;      // how deep transactions stand in it
    bool writes;          // one of the operations is a write
    bool attaches;        // One of them attaches a key to a session.
    bool invalid;         // an argument was none
    bool lacks_bound; // of a removal
};

dt_txn_t *dt_txn_new (void)
{
    return dt_zalloc (1, sizeof (dt_txn_t));
}

void dt_txn_destroy (dt_txn_t **self_p)
{
    dt_txn_t *self = *self_p;
    if (!self) {
        return;
    }
    *self_p = NULL;
    dt_buffer_deinit (&self->paths);
    dt_buffer_deinit (&self->conditions.packed);
    dt_buffer_deinit (&self->branches[0].packed);
    dt_buffer_deinit (&self->branches[1].packed);
    free (self);
}

bool dt_txn_writes (const dt_txn_t *self)
{
    return self->writes;
}

static void s_add_bytes (dt_txn_t *self, dt_buffer_t *packed, dt_bytes_t bytes)
{
    if ((!bytes.data && bytes.bytes) || bytes.bytes > UINT32_MAX) {
        self->invalid = true;
        return;
    }
    msgpack_write_bin (packed, bytes.data, (uint32_t) bytes.bytes);
}

static void s_add_path (dt_txn_t *self, dt_buffer_t *packed, dt_bytes_t path, bool entry)
{
    s_add_bytes (self, packed, path);
    if (!self->invalid) {
        const s_path_t head = {(uint32_t) path.bytes, entry};
        dt_buffer_append (&self->paths, &head, sizeof head);
        dt_buffer_append (&self->paths, path.data, path.bytes);
    }
}

static void s_route (dt_client_t *client, const dt_txn_t *self, client_route_t *route)
{
    const uint8_t *place = self->paths.data;
    route->attaches = self->attaches;
    while (place < self->paths.data + self->paths.bytes) {
        s_path_t head;
        memcpy (&head, place, sizeof head);
        place += sizeof head;
        client_route_add (client, route, dt_bytes (place, head.bytes), head.entry);
        place += head.bytes;
    }
}

// [ kind, path, operand ? ]: the operand is for the caller to append.
static dt_buffer_t *s_condition (dt_txn_t *self, unsigned kind, dt_bytes_t path)
{
    dt_buffer_t *packed = &self->conditions.packed;
    self->conditions.count++;
    msgpack_write_array (packed, kind > IF_ABSENT ? 3 : 2);
    msgpack_write_uint (packed, kind);
    s_add_path (self, packed, path, false);
    return packed;
}

static void s_condition_number (dt_txn_t *self, unsigned kind, dt_bytes_t path, uint64_t number)
{
    msgpack_write_uint (s_condition (self, kind, path), number);
}

void dt_txn_if_exists (dt_txn_t *self, dt_bytes_t path)
{
    s_condition (self, IF_EXISTS, path);
}

void dt_txn_if_absent (dt_txn_t *self, dt_bytes_t path)
{
    s_condition (self, IF_ABSENT, path);
}

void dt_txn_if_value (dt_txn_t *self, dt_bytes_t path, dt_bytes_t value)
{
    s_add_bytes (self, s_condition (self, IF_VALUE, path), value);
}

void dt_txn_if_version (dt_txn_t *self, dt_bytes_t path, uint64_t version)
{
    s_condition_number (self, IF_VERSION, path, version);
}

void dt_txn_if_modify_index (dt_txn_t *self, dt_bytes_t path, uint64_t index)
{
    s_condition_number (self, IF_MODIFY_INDEX, path, index);
}

void dt_txn_if_create_index (dt_txn_t *self, dt_bytes_t path, uint64_t index)
{
    s_condition_number (self, IF_CREATE_INDEX, path, index);
}

void dt_txn_if_child_version (dt_txn_t *self, dt_bytes_t path, uint64_t version)
{
    s_condition_number (self, IF_CHILD_VERSION, path, version);
}

void dt_txn_if_lock (dt_txn_t *self, dt_bytes_t path, uint64_t token)
{
    s_condition_number (self, IF_LOCK, path, token);
}

void dt_txn_if_topic_end (dt_txn_t *self, dt_bytes_t path, uint64_t offset)
{
    s_condition_number (self, IF_TOPIC_END, path, offset);
}

void dt_txn_if_position (dt_txn_t *self, dt_bytes_t path, dt_bytes_t consumer, uint64_t offset)
{
    dt_buffer_t joined = {0};
    self->invalid |= !client_consumer_path (&joined, path, consumer);
    s_condition_number (self, IF_POSITION, dt_bytes (joined.data, joined.bytes), offset);
    dt_buffer_deinit (&joined);
}

// [ what, relation, number or value ], and what the caller appends for a range.
static void s_comparison (dt_txn_t *self, dt_buffer_t *packed, const dt_comparison_t *comparison,
                          uint32_t elements)
{
    msgpack_write_array (packed, elements);
    msgpack_write_uint (packed, (uint64_t) comparison->what);
    msgpack_write_uint (packed, (uint64_t) comparison->relation);
    if (comparison->what == DT_TXN_VALUE) {
        s_add_bytes (self, packed, comparison->value);
    } else {
        msgpack_write_uint (packed, comparison->number);
    }
}

void dt_txn_compare (dt_txn_t *self, dt_bytes_t path, const dt_comparison_t *comparison)
{
    s_comparison (self, s_condition (self, IF_COMPARE, path), comparison, 3);
}

// [ ..., from, to or nil ]
static void s_add_range (dt_txn_t *self, dt_buffer_t *packed, const dt_range_t *range)
{
    s_add_bytes (self, packed, range->from);
    if (range->to_end) {
        msgpack_write_nil (packed);
    } else {
        s_add_bytes (self, packed, range->to);
    }
}

void dt_txn_compare_range (dt_txn_t *self, dt_bytes_t path, const dt_range_t *range,
                           const dt_comparison_t *comparison)
{
    dt_buffer_t *packed = s_condition (self, IF_ALL_COMPARE, path);
    s_comparison (self, packed, comparison, 5);
    s_add_range (self, packed, range);
}

// [ operation, [ path, ... ] ]: the rest of `elements` is for the caller to append.
static dt_buffer_t *s_operation (dt_txn_t *self, dt_operation_t operation, uint32_t elements,
                                 dt_bytes_t path, uint32_t flags)
{
    s_list_t *branch = &self->branches[self->branch];
    branch->count++;
    self->writes |= protocol_is (operation, PROTOCOL_KIND_WRITE);
    msgpack_write_array (&branch->packed, 2);
    msgpack_write_uint (&branch->packed, (uint64_t) operation);
    msgpack_write_array (&branch->packed, elements);
    s_add_path (self, &branch->packed, path, protocol_names_entry (operation, flags));
    return &branch->packed;
}

void dt_txn_get (dt_txn_t *self, dt_bytes_t path, uint32_t flags)
{
    msgpack_write_uint (s_operation (self, DT_OPERATION_GET, 2, path, flags), flags);
}

void dt_txn_list (dt_txn_t *self, dt_bytes_t path, uint32_t flags)
{
    msgpack_write_uint (s_operation (self, DT_OPERATION_LIST, 2, path, flags), flags);
}

void dt_txn_put (dt_txn_t *self, dt_bytes_t path, dt_bytes_t value, uint32_t flags)
{
    dt_buffer_t *packed = s_operation (self, DT_OPERATION_PUT, 3, path, flags);
    s_add_bytes (self, packed, value);
    msgpack_write_uint (packed, flags);
}

void dt_txn_put_attached (dt_txn_t *self, dt_bytes_t path, dt_bytes_t value, uint64_t session_id,
                          uint32_t flags)
{
    dt_buffer_t *packed = s_operation (self, DT_OPERATION_PUT_ATTACHED, 4, path, flags);
    s_add_bytes (self, packed, value);
    self->attaches |= session_id != 0;
    msgpack_write_uint (packed, session_id);
    msgpack_write_uint (packed, flags);
}

void client_txn_put_imported (dt_txn_t *self, const client_imported_t *key)
{
    dt_buffer_t *packed = s_operation (self, DT_OPERATION_PUT_IMPORTED, 5, key->path, key->flags);
    s_add_bytes (self, packed, key->value);
    self->attaches |= key->session_id != 0;
    msgpack_write_uint (packed, key->session_id);
    msgpack_write_uint (packed, key->version);
    msgpack_write_uint (packed, key->flags);
}

void dt_txn_put_temp (dt_txn_t *self, dt_bytes_t path, dt_bytes_t value, uint64_t ttl_ms,
                      uint32_t flags)
{
    dt_buffer_t *packed = s_operation (self, DT_OPERATION_PUT_TEMP, 4, path, flags);
    s_add_bytes (self, packed, value);
    msgpack_write_uint (packed, ttl_ms);
    msgpack_write_uint (packed, flags);
}

void dt_txn_mkdir_temp (dt_txn_t *self, dt_bytes_t path, uint64_t ttl_ms, uint32_t flags)
{
    dt_buffer_t *packed = s_operation (self, DT_OPERATION_MKDIR_TEMP, 3, path, flags);
    msgpack_write_uint (packed, ttl_ms);
    msgpack_write_uint (packed, flags);
}

void dt_txn_update_ttl (dt_txn_t *self, dt_bytes_t path, uint64_t ttl_ms)
{
    msgpack_write_uint (s_operation (self, DT_OPERATION_UPDATE_TTL, 2, path, 0), ttl_ms);
}

void dt_txn_remove (dt_txn_t *self, dt_bytes_t path, uint32_t flags)
{
    msgpack_write_uint (s_operation (self, DT_OPERATION_REMOVE, 2, path, flags), flags);
}

void dt_txn_mkdir (dt_txn_t *self, dt_bytes_t path, uint32_t flags)
{
    msgpack_write_uint (s_operation (self, DT_OPERATION_MKDIR, 2, path, flags), flags);
}

void dt_txn_move (dt_txn_t *self, dt_bytes_t from, dt_bytes_t to, uint32_t flags)
{
    dt_buffer_t *packed = s_operation (self, DT_OPERATION_MOVE, 3, from, flags);
    s_add_path (self, packed, to, false);
    msgpack_write_uint (packed, flags);
}

void dt_txn_increment (dt_txn_t *self, dt_bytes_t path, int64_t delta, uint32_t flags)
{
    dt_buffer_t *packed = s_operation (self, DT_OPERATION_INCREMENT, 3, path, flags);
    msgpack_write_int (packed, delta);
    msgpack_write_uint (packed, flags);
}

// [ path, from or nil, to or nil, flags, items-max ?, bytes-max ? ]
static dt_buffer_t *s_range (dt_txn_t *self, dt_operation_t operation, uint32_t elements,
                             dt_bytes_t path, const dt_range_t *range, uint32_t flags)
{
    dt_buffer_t *packed = s_operation (self, operation, elements, path, flags);
    s_add_range (self, packed, range);
    msgpack_write_uint (packed, flags);
    return packed;
}

void dt_txn_range_list (dt_txn_t *self, dt_bytes_t path, const dt_range_t *range, uint32_t flags)
{
    self->invalid |= range->index != 0; // replicas remember different pasts
    flags |= range->reverse ? DT_REVERSE : 0;
    dt_buffer_t *packed = s_range (self, DT_OPERATION_RANGE_LIST, 6, path, range, flags);
    msgpack_write_uint (packed, range->items_max);
    msgpack_write_uint (packed, range->bytes_max);
}

void dt_txn_range_remove (dt_txn_t *self, dt_bytes_t path, const dt_range_t *range, uint32_t flags)
{
    self->lacks_bound |= !client_removal_is_bounded (range);
    (void) s_range (self, DT_OPERATION_RANGE_REMOVE, 4, path, range, flags);
}

void dt_txn_publish (dt_txn_t *self, dt_bytes_t path, const dt_message_t *messages, size_t count)
{
    dt_buffer_t *packed = s_operation (self, DT_OPERATION_PUBLISH, 2, path, 0);
    self->invalid |= !client_write_messages (packed, messages, count);
}

static void s_timer (dt_txn_t *self, dt_bytes_t path, const dt_timer_set_t *timer, bool moves)
{
    dt_buffer_t *packed =
        s_operation (self, DT_OPERATION_TIMER_SET, 1 + CLIENT_TIMER_ELEMENTS, path, 0);
    self->invalid |= client_write_timer (packed, timer, moves) != NULL;
}

void dt_txn_timer_set (dt_txn_t *self, dt_bytes_t path, const dt_timer_set_t *timer)
{
    s_timer (self, path, timer, false);
}

void dt_txn_schedule_set (dt_txn_t *self, dt_bytes_t path, const dt_timer_set_t *timer,
                          const dt_schedule_t *schedule)
{
    dt_buffer_t *packed =
        s_operation (self, DT_OPERATION_TIMER_SET, 1 + CLIENT_SCHEDULE_ELEMENTS, path, 0);
    self->invalid |= client_write_schedule (packed, timer, schedule) != NULL;
}

void dt_txn_publish_later (dt_txn_t *self, dt_bytes_t path, const dt_message_t *messages,
                           size_t count, dt_due_t due)
{
    s_timer (self, path, &(dt_timer_set_t){.messages = messages, .count = count, .due = due},
             false);
}

void dt_txn_timer_move (dt_txn_t *self, dt_bytes_t path, dt_bytes_t name, dt_due_t due)
{
    s_timer (self, path, &(dt_timer_set_t){.name = name, .due = due}, true);
}

void dt_txn_timer_cancel (dt_txn_t *self, dt_bytes_t path, dt_bytes_t name)
{
    s_add_bytes (self, s_operation (self, DT_OPERATION_TIMER_CANCEL, 2, path, 0), name);
}

static void s_position (dt_txn_t *self, const dt_position_t *position, bool removes)
{
    dt_buffer_t path = {0};
    if (!position || !client_consumer_path (&path, position->topic, position->consumer)) {
        self->invalid = true;
        return;
    }
    dt_buffer_t *packed =
        s_operation (self, DT_OPERATION_POSITION_SET, 3, dt_bytes (path.data, path.bytes), 0);
    if (removes) {
        msgpack_write_nil (packed);
    } else {
        msgpack_write_uint (packed, position->offset);
    }
    msgpack_write_uint (packed, position->topic_id);
    dt_buffer_deinit (&path);
}

void dt_txn_position_set (dt_txn_t *self, const dt_position_t *position)
{
    s_position (self, position, false);
}

void dt_txn_position_remove (dt_txn_t *self, const dt_position_t *position)
{
    s_position (self, position, true);
}

void dt_txn_topic_get (dt_txn_t *self, dt_bytes_t path)
{
    (void) s_operation (self, DT_OPERATION_TOPIC_GET, 1, path, 0);
}

void dt_txn_settle (dt_txn_t *self, const dt_queue_name_t *queue, const dt_settle_t *settle)
{
    uint8_t elements[CLIENT_SETTLE_BYTES_MAX];
    const uint8_t *end = client_put_settle (elements, settle);
    dt_buffer_t path = {0};
    if (!end || !queue || !client_consumer_path (&path, queue->topic, queue->consumer)) {
        self->invalid = true;
        return;
    }
    dt_buffer_t *packed = s_operation (self, DT_OPERATION_SETTLE, 1 + CLIENT_SETTLE_ELEMENTS,
                                       dt_bytes (path.data, path.bytes), 0);
    dt_buffer_append (packed, elements, (size_t) (end - elements));
    dt_buffer_deinit (&path);
}

static dt_buffer_t s_copy (const dt_buffer_t *buffer)
{
    dt_buffer_t copy = {0};
    dt_buffer_append (&copy, buffer->data, buffer->bytes);
    return copy;
}

dt_txn_t *client_txn_reopen (const dt_txn_t *txn)
{
    dt_txn_t *self = dt_memdup (txn, sizeof *txn);
    self->conditions.packed = s_copy (&txn->conditions.packed);
    self->branches[0].packed = s_copy (&txn->branches[0].packed);
    self->branches[1].packed = s_copy (&txn->branches[1].packed);
    self->paths = s_copy (&txn->paths);
    self->branch = 0;
    return self;
}

void dt_txn_else (dt_txn_t *self)
{
    self->invalid |= self->branch != 0;
    self->branch = 1;
}

static uint8_t *s_put_list (uint8_t *place, const s_list_t *list)
{
    place = msgpack_put_array (place, list->count);
    if (list->packed.bytes) {
        memcpy (place, list->packed.data, list->packed.bytes);
    }
    return place + list->packed.bytes;
}

static size_t s_room (const dt_txn_t *self)
{
    return 1 + 3 * MSGPACK_HEADER_BYTES_MAX + self->conditions.packed.bytes +
           self->branches[0].packed.bytes + self->branches[1].packed.bytes;
}

static uint8_t *s_put_body (uint8_t *place, const dt_txn_t *self)
{
    const bool has_else = self->branch || self->branches[1].count > 0;
    place = msgpack_put_array (place, has_else ? 3 : 2);
    place = s_put_list (place, &self->conditions);
    place = s_put_list (place, &self->branches[0]);
    return has_else ? s_put_list (place, &self->branches[1]) : place;
}

void dt_txn_nested (dt_txn_t *self, const dt_txn_t *nested)
{
    s_list_t *branch = &self->branches[self->branch];
    self->nested = self->nested > nested->nested ? self->nested : nested->nested + 1;
    self->invalid |= nested->invalid;
    self->lacks_bound |= nested->lacks_bound;
    self->writes |= nested->writes;
    self->attaches |= nested->attaches;
    branch->count++;
    dt_buffer_t body = {0};
    const uint8_t *end = s_put_body (dt_buffer_reserve (&body, s_room (nested)), nested);
    msgpack_write_array (&branch->packed, 2);
    msgpack_write_uint (&branch->packed, DT_OPERATION_TRANSACTION);
    s_add_bytes (self, &branch->packed, dt_bytes (body.data, (size_t) (end - body.data)));
    dt_buffer_append (&self->paths, nested->paths.data, nested->paths.bytes);
    dt_buffer_deinit (&body);
}

int dt_client_transaction_async (dt_client_t *self, const dt_txn_t *txn,
                                 const dt_call_options_t *options, dt_callback_t *callback,
                                 void *user)
{
    if (!txn || txn->invalid) {
        return client_refuse (
            DT_INVALID,
            "the transaction is NULL, or an invalid condition or operation was added to it");
    }
    if (txn->nested > PROTOCOL_TRANSACTION_NESTED_MAX) {
        return client_refuse (DT_INVALID, PROTOCOL_TRANSACTION_TOO_DEEP);
    }
    if (txn->lacks_bound) {
        return client_refuse (DT_INVALID, CLIENT_NO_BOUND);
    }
    // One that only reads is a read: not numbered, and sent again freely.
    client_call_t call = {DT_OPERATION_TRANSACTION,
                          txn->writes ? SLOT_WRITE : SLOT_SAFE,
                          options,
                          callback,
                          user,
                          {0}};
    s_route (self, txn, &call.route);
    client_request_t request;
    uint8_t *place;
    int rc = client_request_begin (&request, self, &call, s_room (txn), &place);
    if (rc == 0) {
        client_request_end (&request, &call, s_put_body (place, txn));
    }
    return rc;
}
