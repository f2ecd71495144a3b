// Mounting and unmounting: a few requests, in an order that loses nothing wherever it ends.
//
// The directory is in the new group before anybody is sent there, and a group that a subtree leaves
// says so before its place in the tree changes: a client that remembers too much is never answered
// by a group that nobody else asks. In between the subtree cannot be used; it never is in two
// places.

#include <stdarg.h>
#include <stdio.h>

#include "dtkv/client/calls/client_handover.h"
#include "dtkv/client/calls/client_mount.h"
#include "dtkv/client/calls/client_sync.h"
#include "dtkv/client/calls/client_walk.h"
#include "dtkv/client/dt_client_mount.h"
#include "dtkv/client/dt_client_queue.h"
#include "dtkv/client/dt_client_txn.h"
#include "dtkv/client/request/client_refuse.h"
#include "dtkv/client/request/client_submit.h"
#include "dtkv/client/wire/client_body.h"

enum { HOPS_MAX = 8 }; // mount points below each other

typedef struct {
    dt_client_t *client;
    dt_bytes_t path;
    dt_call_options_t options; // of the caller
    uint32_t holder;           // group that holds the name; 0: the client's
    bool mounted;
    uint32_t mounted_on; // if so
    uint64_t made_index; // Of the request that has created the directory, or 0.
    dt_result_t *result; // of the last request
} s_mount_t;

typedef struct {
    uint8_t operation;
    uint32_t flags;
    bool has_group; // an argument
    uint32_t group;
    uint64_t former_index; // Of a mount that only makes the group skip ahead; otherwise 0.
} s_request_t;

// [ path, group ?, flags ?, former-index ? ]
static int s_submit (dt_client_t *client, dt_bytes_t path, const s_request_t *request,
                     const dt_call_options_t *options, dt_callback_t *callback, void *user)
{
    bool reads = request->operation == DT_OPERATION_GET;
    client_call_t call = {
        request->operation, reads ? SLOT_SAFE : SLOT_WRITE, options, callback, user, {0}};
    client_request_t writer;
    uint8_t *place;
    size_t room = 1 + client_room (path) + 3 * MSGPACK_HEADER_BYTES_MAX;
    int rc = client_request_begin (&writer, client, &call, room, &place);
    if (rc == 0) {
        bool flags = request->operation != DT_OPERATION_UNMOUNT;
        place = msgpack_put_array (place, 1 + request->has_group + flags + !!request->former_index);
        place = client_put_bytes (place, path);
        if (request->has_group) {
            place = msgpack_put_uint (place, request->group);
        }
        if (flags) {
            place = msgpack_put_uint (place, request->flags);
        }
        if (request->former_index) {
            place = msgpack_put_uint (place, request->former_index);
        }
        client_request_end (&writer, &call, place);
    }
    return rc;
}

// Ask one group.
static int s_ask (s_mount_t *self, uint32_t group, const s_request_t *request)
{
    dt_call_options_t options = self->options;
    options.group = group;
    options.flags = 0;
    options.no_session = true; // each step may be done twice
    if (request->operation == DT_OPERATION_GET) {
        options.guards = NULL;
        options.guard_count = 0;
    }
    dt_result_free (&self->result);
    client_waiter_t waiter;
    int rc = client_waiter_init (&waiter, self->client, &self->result);
    return rc ? rc
              : client_waiter_wait (&waiter, s_submit (self->client, self->path, request, &options,
                                                       client_waiter_done, &waiter));
}

// End with a code and a text of our own.
static int s_refuse (s_mount_t *self, int code, const char *format, ...)
    __attribute__ ((format (printf, 3, 4)));

static int s_refuse (s_mount_t *self, int code, const char *format, ...)
{
    char text[200];
    va_list arguments;
    va_start (arguments, format);
    vsnprintf (text, sizeof text, format, arguments);
    va_end (arguments);
    const dt_result_t result = {
        .code = code, .outcome = DT_OUTCOME_NOT_DONE, .message = dt_text (text)};
    dt_result_free (&self->result);
    self->result = client_result_copy (&result);
    return code;
}

// Find the group that holds the name, behind the mount points above it. 0, or a code.
static int s_find (s_mount_t *self)
{
    const s_request_t get = {.operation = DT_OPERATION_GET};
    self->holder = self->options.group;
    for (int hops = 0; hops < HOPS_MAX; hops++) {
        dt_bytes_t mount;
        uint32_t group;
        int code = s_ask (self, self->holder, &get);
        if (code != DT_MOVED) {
            return code == DT_SUCCESS || code == DT_NOT_FOUND ? 0 : code;
        }
        if (!dt_result_moved (self->result, &mount, &group)) {
            return DT_MALFORMED;
        }
        if (mount.bytes == self->path.bytes) {
            self->mounted = true;
            self->mounted_on = group;
            return 0;
        }
        if (group == 0) {
            break;
        }
        self->holder = group;
    }
    return s_refuse (
        self, DT_BAD_CHANGE,
        "a mount point above this path is being changed; finish that mount or unmount first");
}

static int s_begin (s_mount_t *self, dt_client_t *client, dt_bytes_t path,
                    const dt_call_options_t *options)
{
    *self = (s_mount_t){.client = client, .path = path};
    if (options) {
        self->options = *options;
    }
    return client_bytes_valid (path) && path.bytes
               ? s_find (self)
               : client_refuse (DT_INVALID, "the path of a mount point must not be empty");
}

static int s_end (s_mount_t *self, int code, dt_result_t **result_p)
{
    if (result_p) {
        *result_p = self->result;
        self->result = NULL;
    }
    dt_result_free (&self->result);
    return code;
}

// The number of the group that holds the name, which the client may know as its own only.
static int s_name_holder (s_mount_t *self, uint32_t *group)
{
    dt_iterator_t iterator;
    dt_status_item_t item;
    dt_call_options_t options = self->options;
    *group = self->holder;
    if (*group) {
        return 0;
    }
    options.group = 0;
    options.guards = NULL;
    options.guard_count = 0;
    dt_result_free (&self->result);
    int code = client_group_status (self->client, &options, &self->result);
    if (code) {
        return code;
    }
    bool read = dt_result_status (self->result, &iterator);
    while (read && dt_status_item_next (&iterator, &item)) {
        if (item.name.bytes == 5 && memcmp (item.name.data, "group", 5) == 0) {
            *group = (uint32_t) item.number;
        }
    }
    return *group ? 0 : DT_MALFORMED;
}

static int s_get_topic (s_mount_t *self, uint32_t group)
{
    const dt_call_options_t options = {.group = group, .timeout_ms = self->options.timeout_ms};
    dt_result_free (&self->result);
    return dt_client_topic_get (self->client, self->path, &options, &self->result);
}

// Have the directory, or a topic, in the group. *left: the group says that the subtree has left it.
static int s_prepare (s_mount_t *self, uint32_t group, bool *left)
{
    const s_request_t mkdir = {.operation = DT_OPERATION_MKDIR, .flags = DT_PARENTS};
    int code = s_ask (self, group, &mkdir);
    dt_bytes_t mount;
    uint32_t moved_to;
    self->made_index = code == DT_SUCCESS ? self->result->index : 0;
    if (code == DT_IS_TOPIC) {
        code = s_get_topic (self, group);
        return code == DT_NOT_FOUND || code == DT_NOT_TOPIC
                   ? s_refuse (self, DT_BAD_CHANGE, "in group %u, the path is inside a topic", group)
                   : code;
    }
    if (code != DT_MOVED) {
        return code == DT_DIR_EXISTS ? DT_SUCCESS : code;
    }
    if (!dt_result_moved (self->result, &mount, &moved_to)) {
        return DT_MALFORMED;
    }
    *left = mount.bytes == self->path.bytes && moved_to == 0;
    return *left ? DT_SUCCESS
                 : s_refuse (self, DT_BAD_CHANGE, "group %u already has a mount point at %.*s",
                             group, (int) (mount.bytes < 100 ? mount.bytes : 100),
                             (const char *) mount.data);
}

static bool s_may_live_in (s_mount_t *self, uint32_t group)
{
    self->mounted = false;
    return s_find (self) != 0 || (self->mounted ? self->mounted_on : self->holder) == group;
}

// Remove the directory if it is ours and empty. Returns whether it may be gone.
static bool s_remove_made (const s_mount_t *self, uint32_t group)
{
    const dt_call_options_t options = {
        .group = group, .timeout_ms = self->options.timeout_ms, .no_session = true};
    dt_txn_t *txn = dt_txn_new ();
    dt_txn_if_create_index (txn, self->path, self->made_index);
    dt_txn_remove (txn, self->path, 0);
    dt_result_t *result = NULL;
    dt_iterator_t results;
    bool has_held = false;
    const bool may_be_gone =
        dt_client_transaction (self->client, txn, &options, &result) == DT_SUCCESS
            ? dt_result_txn (result, &has_held, &results) && has_held
            : result && result->outcome == DT_OUTCOME_UNCERTAIN;
    dt_result_free (&result);
    dt_txn_destroy (&txn);
    return may_be_gone;
}

// Undo s_prepare after a refusal. A concurrent mount may rely on one of these directories. We look
// for a mount point after each removal, and a mount prepares again after it has made its mount point,
// so at least one of the two puts the directory back.
static void s_clean_up (const s_mount_t *refused, uint32_t group)
{
    s_mount_t self = *refused;
    self.result = NULL;
    while (self.path.bytes > 0 && !s_may_live_in (&self, group) && s_remove_made (&self, group)) {
        if (s_may_live_in (&self, group)) {
            bool left;
            (void) s_prepare (&self, group, &left);
            break;
        }
        const char *dot = memrchr (self.path.data, '.', self.path.bytes);
        self.path.bytes = dot ? (size_t) (dot - (const char *) self.path.data) : 0;
    }
    dt_result_free (&self.result);
}

// See s_clean_up. On success, the result stays that of the mount.
static int s_prepare_again (s_mount_t *self, uint32_t group)
{
    dt_result_t *mounted = self->result;
    bool left;
    self->result = NULL;
    const int code = s_prepare (self, group, &left);
    dt_result_free (code ? &mounted : &self->result);
    if (mounted) {
        self->result = mounted;
    } else if (self->result) {
        self->result->outcome = DT_OUTCOME_UNCERTAIN; // The mount point exists.
    }
    return code;
}

// Have the path's next group continue above the indexes of its former one.
static int s_skip_ahead (s_mount_t *self, uint32_t group, uint64_t former_index)
{
    return s_ask (self, group, &(s_request_t){DT_OPERATION_MOUNT, 0, true, group, former_index});
}

static bool s_has_mark_below (const s_mount_t *self, uint32_t group)
{
    const dt_call_options_t options = {.group = group, .timeout_ms = self->options.timeout_ms};
    client_walk_t walk = client_walk (self->client, self->path, options, CLIENT_WALK_DEPARTED);
    bool has_mark = false;
    while (!has_mark && client_walk_next (&walk)) {
        has_mark = walk.group == 0;
    }
    (void) client_walk_end (&walk);
    return has_mark;
}

static int s_mount (s_mount_t *self, uint32_t group)
{
    const uint64_t holder_index = self->result->index;
    uint32_t holder;
    bool left = false;
    if (self->mounted && self->mounted_on != group) {
        return DT_MOVED; // as the last result says
    }
    int code = s_name_holder (self, &holder);
    if (code) {
        return code;
    }
    if (holder == group) {
        return s_refuse (self, DT_BAD_CHANGE,
                         "the path already lives in group %u without a mount point, so there is no "
                         "need to mount that group there",
                         group);
    }
    if (!self->mounted && s_has_mark_below (self, group)) {
        return s_refuse (self, DT_BAD_CHANGE,
                         "a directory below this path has left group %u, which would still send "
                         "clients away from it; create the path, and use dtctl move-subtree",
                         group);
    }
    // This comes first, so that the directory has no index that the holder could have given out too.
    code = self->mounted ? 0 : s_skip_ahead (self, group, holder_index);
    code = code && code != DT_MOVED ? code : s_prepare (self, group, &left);
    if (code) {
        return code;
    }
    const s_request_t mount = {.operation = DT_OPERATION_MOUNT,
                               .flags = self->options.flags & (DT_PARENTS | DT_RECURSIVE),
                               .has_group = true,
                               .group = group};
    code = s_ask (self, self->holder, &mount);
    if (code && self->made_index && self->result && self->result->outcome == DT_OUTCOME_NOT_DONE) {
        s_clean_up (self, group);
    }
    if (code || !left) {
        return code ? code : s_prepare_again (self, group);
    }
    const s_request_t back = {.operation = DT_OPERATION_UNMOUNT, .has_group = true};
    code = s_ask (self, group, &back);
    return code == DT_DIR_EXISTS ? DT_SUCCESS : code;
}

int dt_client_mount (dt_client_t *self, dt_bytes_t path, uint32_t group,
                     const dt_call_options_t *options, dt_result_t **result_p)
{
    s_mount_t mount;
    int code = group ? s_begin (&mount, self, path, options)
                     : client_refuse (DT_INVALID, "the id of the group to mount must not be 0");
    if (!group) {
        mount.result = NULL;
    }
    return s_end (&mount, code ? code : s_mount (&mount, group), result_p);
}

static int s_hand_back (s_mount_t *self)
{
    uint32_t holder;
    int code = s_name_holder (self, &holder);
    if (code) {
        return code;
    }
    const client_handover_t handover = {.client = self->client,
                                        .path = self->path,
                                        .timeout_ms = self->options.timeout_ms,
                                        .from = self->mounted_on,
                                        .to = holder};
    uint64_t former = 0;
    dt_result_free (&self->result);
    code = client_handover_former_index (&handover, self->options.flags & DT_FORCE, &former);
    return code ? s_refuse (self, code, "cannot read the index of group %u", self->mounted_on)
                : s_skip_ahead (self, holder, former);
}

static int s_unmount (s_mount_t *self)
{
    uint32_t group = self->mounted_on;
    if (!self->mounted) {
        return self->result->code; // a directory: done; or nothing
    }
    const int refusal = group ? s_hand_back (self) : 0;
    if (refusal) {
        return refusal;
    }
    if (group && !(self->options.flags & DT_FORCE)) {
        const s_request_t leave = {.operation = DT_OPERATION_MOUNT,
                                   .flags = DT_PARENTS | (self->options.flags & DT_RECURSIVE),
                                   .has_group = true};
        int code = s_ask (self, group, &leave);
        // A mount point replaces only a permanent directory.
        if ((code == DT_VALUE_EXISTS || code == DT_IS_TEMP_NODE) && (leave.flags & DT_RECURSIVE)) {
            const s_request_t remove = {.operation = DT_OPERATION_REMOVE, .flags = DT_RECURSIVE};
            code = s_ask (self, group, &remove);
            code = code ? code : s_ask (self, group, &leave);
        }
        if (code) {
            return code;
        }
    }
    const s_request_t unmount = {
        .operation = DT_OPERATION_UNMOUNT, .has_group = true, .group = group};
    int code = s_ask (self, self->holder, &unmount);
    return code == DT_DIR_EXISTS ? DT_SUCCESS : code;
}

int dt_client_unmount (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                       dt_result_t **result_p)
{
    s_mount_t mount;
    int code = s_begin (&mount, self, path, options);
    return s_end (&mount, code ? code : s_unmount (&mount), result_p);
}

static int s_step (dt_client_t *client, dt_bytes_t path, const s_request_t *request,
                   const dt_call_options_t *options, dt_result_t **result_p)
{
    s_mount_t self = {.client = client, .path = path, .options = *options};
    return s_end (&self, s_ask (&self, options->group, request), result_p);
}

int client_mount_make (dt_client_t *self, dt_bytes_t path, uint32_t target,
                       const dt_call_options_t *options, dt_result_t **result_p)
{
    const s_request_t mount = {DT_OPERATION_MOUNT, options->flags, true, target, 0};
    return s_step (self, path, &mount, options, result_p);
}

int client_mount_remove (dt_client_t *self, dt_bytes_t path, const dt_call_options_t *options,
                         dt_result_t **result_p)
{
    const s_request_t unmount = {.operation = DT_OPERATION_UNMOUNT};
    return s_step (self, path, &unmount, options, result_p);
}

bool dt_node_group (const dt_node_t *node, uint32_t *group)
{
    const char *digits = node->value.data;
    uint64_t number = 0;
    if (!(node->flags & DT_NODE_MOUNT) || node->value.bytes == 0 || node->value.bytes > 10) {
        return false;
    }
    for (size_t i = 0; i < node->value.bytes; i++) {
        if (digits[i] < '0' || digits[i] > '9') {
            return false;
        }
        number = number * 10 + (uint64_t) (digits[i] - '0');
    }
    *group = (uint32_t) number;
    return number <= UINT32_MAX;
}
