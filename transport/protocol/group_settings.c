#include "transport/protocol/group_settings.h"

#include <string.h>

const group_setting_row_t group_settings_table[GROUP_SETTINGS] = {
#define ROW(id, name, kind, low, high, preset, reader, level, rule)                                \
    {name,   GROUP_SETTING_##kind,       low,   high,                                              \
     preset, GROUP_SETTING_FOR_##reader, level, name " is " rule},
    GROUP_SETTINGS_TABLE (ROW)
#undef ROW
};

_Static_assert (GROUP_SETTINGS <= 32, "a bit for each");

group_settings_t group_settings_one (group_setting_t setting, uint64_t value)
{
    group_settings_t settings = {0};
    group_settings_give (&settings, setting, value);
    return settings;
}

void group_settings_give (group_settings_t *self, group_setting_t setting, uint64_t value)
{
    self->given |= 1u << setting;
    self->taken &= ~(1u << setting);
    self->values[setting] = value;
}

void group_settings_take (group_settings_t *self, group_setting_t setting)
{
    self->given &= ~(1u << setting);
    self->values[setting] = 0;
}

bool group_settings_has (const group_settings_t *self, group_setting_t setting)
{
    return self->given & (1u << setting);
}

void group_settings_change (group_settings_t *self, const group_settings_t *change)
{
    for (int i = 0; i < GROUP_SETTINGS; i++) {
        if (group_settings_has (change, (group_setting_t) i)) {
            group_settings_give (self, (group_setting_t) i, change->values[i]);
        } else if (change->taken & (1u << i)) {
            group_settings_take (self, (group_setting_t) i);
        }
    }
}

group_settings_t group_settings_in_force (const group_settings_t *self,
                                          const group_settings_t *presets)
{
    group_settings_t all = *self;
    for (int i = 0; i < GROUP_SETTINGS; i++) {
        if (!group_settings_has (self, (group_setting_t) i)) {
            all.values[i] = group_settings_has (presets, (group_setting_t) i)
                                ? presets->values[i]
                                : group_settings_table[i].preset;
        }
    }
    return all;
}

group_settings_t group_settings_for (const group_settings_t *self, group_setting_reader_t reader)
{
    group_settings_t part = *self;
    for (int i = 0; i < GROUP_SETTINGS; i++) {
        if (group_settings_table[i].reader != reader) {
            group_settings_take (&part, (group_setting_t) i);
            part.taken &= ~(1u << i);
        }
    }
    return part;
}

uint32_t group_settings_level (const group_settings_t *self)
{
    uint32_t level = DT_LEVEL_FIRST;
    for (int i = 0; i < GROUP_SETTINGS; i++) {
        if (group_settings_has (self, (group_setting_t) i) &&
            group_settings_table[i].level > level) {
            level = group_settings_table[i].level;
        }
    }
    return level;
}

bool group_settings_are_valid (const group_settings_t *self)
{
    for (int i = 0; i < GROUP_SETTINGS; i++) {
        if (!group_settings_has (self, (group_setting_t) i) && self->values[i] != 0) {
            return false;
        }
    }
    return self->given < UINT64_C (1) << GROUP_SETTINGS && self->taken == 0;
}

bool group_settings_equal (const group_settings_t *self, const group_settings_t *other)
{
    return self->given == other->given &&
           memcmp (self->values, other->values, sizeof self->values) == 0;
}
