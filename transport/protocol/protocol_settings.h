// protocol_settings - settings of a group (group_settings.h) as clients send them and people write
// them.
//
//     config_set's body     = [ [ name, number or nil ] ... ]    ; nil: as each node is set
//     config_get, settings  = [ [ name, number, given ] ... ]
//
// The names are those of a node's own settings. Pure.

#ifndef PROTOCOL_SETTINGS_H
#define PROTOCOL_SETTINGS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/dt_buffer.h"
#include "transport/protocol/group_settings.h"
#include "transport/protocol/msgpack_cursor.h"

enum { PROTOCOL_SETTING_NAME_BYTES = 9 };

// What is said when there is no such setting.
extern const char protocol_settings_rule[];

// What people write for GROUP_READ_LEASE_..., by number; NULL ends it.
extern const char *const protocol_read_leases[];

// The number of a setting; -1: there is none of that name.
int protocol_setting_find (const char *name, size_t bytes);

// The value of a setting that is a name; UINT64_MAX, which no setting may be: it cannot be one.
uint64_t protocol_setting_name_value (const char *name);

// The name again, with a NUL.
void protocol_setting_name_text (uint64_t value, char text[static PROTOCOL_SETTING_NAME_BYTES]);

// Append a change as config_set's body.
void protocol_settings_write (dt_buffer_t *body, const group_settings_t *settings);

// Read config_set's body. DT_ERR_MALFORMED: it is none. DT_ERR_BAD_CHANGE: no such setting, or out
// of its limits. *why: a static text that names the setting, the limit and the remedy.
int protocol_settings_read (msgpack_slice_t body, group_settings_t *settings, const char **why);

// Read one setting as people write it, "sleep-after=10s", and add it; "default" takes it back.
// DT_ERR_BAD_CHANGE: *why as above.
int protocol_settings_read_text (const char *text, group_settings_t *settings, const char **why);

// Append those in force (group_settings_in_force) as a part of config_get's reply.
void protocol_settings_write_list (dt_buffer_t *body, const group_settings_t *settings);

// Not a setting: config_set with this name alone and the value 1 raises the group's feature level.
#define PROTOCOL_RAISE_LEVEL "raise-level"

#endif // PROTOCOL_SETTINGS_H
