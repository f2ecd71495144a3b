// client_plan - who belongs to a group, between the values of dt_client_group.h and the bodies of
// transport/protocol/protocol_admin.h.

#ifndef CLIENT_PLAN_H
#define CLIENT_PLAN_H

#include "base/dt_buffer.h"
#include "dtkv/client/dt_client_group.h"
#include "transport/protocol/msgpack_cursor.h"

// Read config_get's reply. False: it is none.
bool client_plan_read (msgpack_slice_t body, dt_group_t *group);

// Append the body of prepare or group_add. The plan's counts and texts are sound.
void client_plan_write (dt_buffer_t *body, const dt_group_plan_t *plan);

// Append config_set's body. Names are the node's to judge: it may be of a later version.
void client_plan_write_settings (dt_buffer_t *body, const dt_group_setting_t *settings,
                                 size_t count);

#endif // CLIENT_PLAN_H
