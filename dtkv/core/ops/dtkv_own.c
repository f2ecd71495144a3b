#include "dtkv/core/ops/dtkv_own.h"

#include <stdlib.h>
#include <string.h>

#include "dtkv/core/ops/dtkv_ops.h"
#include "dtkv/core/tree/dtkv_access_tree.h"
#include "raft/session/dtkv_access_text.h"
#include "raft/session/dtkv_helpers.h"
#include "transport/protocol/protocol_operation.h"

static bool s_equal (msgpack_slice_t name, const void *data, size_t bytes)
{
    return name.bytes == bytes && memcmp (name.data, data, bytes) == 0;
}

static bool s_names_role (const dtkv_permit_t *permit, msgpack_slice_t role)
{
    dt_buffer_t path = {0};
    dt_buffer_printf (&path, DTKV_ACCESS_PATH_WHO ".");
    dt_buffer_append (&path, permit->who->name, permit->who->name_bytes);
    const dtkv_node_t *node = dtkv_tree_find (permit->tree, path.data, path.bytes);
    dt_buffer_deinit (&path);
    dtkv_access_line_t line;
    dtkv_access_text_t text = {.of_copy = true};
    if (node && dtkv_access_is_rule (node)) {
        text.left = (msgpack_slice_t){dtkv_node_value (node), node->value_bytes};
    }
    while (dtkv_access_text_next (&text, permit->limits, &line)) {
        if (line.kind == DTKV_ACCESS_ROLE && s_equal (line.text, role.data, role.bytes)) {
            return true;
        }
    }
    return false;
}

bool dtkv_own_rule (const dtkv_permit_t *permit, const dtkv_path_t *path)
{
    msgpack_slice_t name;
    const dtkv_principal_t *who = permit->who;
    return ((dtkv_access_name_below (path, DTKV_ACCESS_PATH_WHO, &name) ||
             dtkv_access_name_below (path, DTKV_ACCESS_PATH_LIMITS, &name)) &&
            s_equal (name, who->name, who->name_bytes)) ||
           (dtkv_access_name_below (path, DTKV_ACCESS_PATH_ROLES, &name) &&
            s_names_role (permit, name));
}

// It has no name if there is no such principal, or if the client may not list the principals.
static const dtkv_principal_t *s_writer (const dtkv_permit_t *permit, msgpack_slice_t name)
{
    static const dtkv_principal_t unknown = {.name = (const uint8_t *) ""};
    char digits[24] = "";
    memcpy (digits, name.data, name.bytes < sizeof digits ? name.bytes : 0);
    const uint64_t number = strtoull (digits, NULL, 10);
    const dtkv_principal_t *who = number ? dtkv_access_numbered (permit->access, number) : NULL;
    return who && dtkv_access_may (permit->access, permit->who, PROTOCOL_RIGHT_LIST,
                                   (const uint8_t *) DTKV_ACCESS_PATH_WHO,
                                   strlen (DTKV_ACCESS_PATH_WHO))
               ? who
               : &unknown;
}

bool dtkv_own_name (const dtkv_permit_t *permit, uint16_t operation, const dtkv_request_t *request,
                    dt_buffer_t *reply)
{
    if (operation != PROTOCOL_GET) {
        return false;
    }
    const dtkv_principal_t *who = permit->who;
    msgpack_slice_t name = {request->path.data, request->path.bytes};
    if (dtkv_access_name_below (&request->path, DTKV_ACCESS_PATH_WRITER, &name)) {
        who = s_writer (permit, name);
    } else if (!s_equal (name, DTKV_OWN_PATH, strlen (DTKV_OWN_PATH))) {
        return false;
    }
    dtkv_node_t *node = dtkv_node_new_value ("self", strlen ("self"), who->name, who->name_bytes);
    dtkv_reply_node (reply, node, request->flags);
    dtkv_node_destroy (&node);
    return true;
}

static void s_add_rights (void *rights, const dtkv_grant_t *grant)
{
    *(uint32_t *) rights |= grant->rights;
}

bool dtkv_own_may (const dtkv_permit_t *permit, uint16_t operation, const dtkv_request_t *request,
                   int *code)
{
    enum {
        TOP_BYTES = sizeof DTKV_OWN_MAY_PATH - 1,
        SEES_NO_VALUE = PROTOCOL_RIGHT_LIST | PROTOCOL_RIGHT_OPERATE,
        CHANGES_NO_KEY = SEES_NO_VALUE | PROTOCOL_RIGHT_READ | PROTOCOL_RIGHT_WATCH,
    };
    if (operation != PROTOCOL_GET ||
        !dtkv_path_is_below (request->path.data, request->path.bytes,
                             (const uint8_t *) DTKV_OWN_MAY_PATH, TOP_BYTES)) {
        return false;
    }
    const dtkv_principal_t *who = permit->who;
    uint32_t anywhere = who->number == DTKV_ACCESS_LOCAL ? PROTOCOL_RIGHT_WRITE : 0;
    dtkv_access_each_grant (permit->access, who, s_add_rights, &anywhere);
    if (request->path.bytes == TOP_BYTES) {
        *code = dtkv_permit_anything (permit);
        if (*code == 0 && !(anywhere & ~(uint32_t) SEES_NO_VALUE)) {
            *code = dtkv_refuse (permit->why, PROTOCOL_REASON_NO_PERMISSION,
                                 "this client may not read or change any key (dtctl access show)");
        }
        return true;
    }
    const uint8_t *path = request->path.data + TOP_BYTES + 1;
    const size_t bytes = request->path.bytes - TOP_BYTES - 1;
    uint32_t rights = anywhere & ~(uint32_t) CHANGES_NO_KEY;
    while (rights && !dtkv_access_may (permit->access, who, rights & -rights, path, bytes)) {
        rights &= rights - 1;
    }
    *code = rights ? 0 : dtkv_permit_path (permit, PROTOCOL_RIGHT_WRITE, path, bytes);
    return true;
}
