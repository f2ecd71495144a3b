// client_plan - converts a group's members and settings between the structs of dt_client_group.h
// and the bodies of transport/protocol/protocol_admin.h.

#ifndef CLIENT_PLAN_H
#define CLIENT_PLAN_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client_group.h"
#include "transport/protocol/msgpack_cursor.h"

// Read config_get's reply. False: it is malformed.
bool client_plan_read (msgpack_slice_t body, dt_group_t *group);

// Append the body of prepare or group_add. The plan's counts and texts are sound.
void client_plan_write (dt_buffer_t *body, const dt_group_plan_t *plan);

// Append config_set's body. The node checks the names, since a later version may know more.
void client_plan_write_settings (dt_buffer_t *body, const dt_group_setting_t *settings,
                                 size_t count);

#endif // CLIENT_PLAN_H
