// dtctl_settings - group set and group show: what a group does otherwise than its nodes are set.

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/dt_quantity.h"
#include "dtkv/cli/cluster/dtctl_group.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/text/dtctl_text.h"
#include "transport/protocol/protocol_settings.h"

// Warn if a valid NAME=VALUE, which turned `before` into `after`, is rounded or overrides another.
static void s_warn (const char *text, const group_settings_t *before, const group_settings_t *after)
{
    const size_t name_bytes = strcspn (text, "=");
    const int at = protocol_setting_find (text, name_bytes);
    const group_setting_row_t *row = &group_settings_table[at];
    if ((before->given | before->taken) & (1u << at) && !group_settings_equal (before, after)) {
        dtctl_complain ("warning: %s is given more than once; %s replaces the earlier value",
                        row->name, text);
    }
    if (row->kind == GROUP_SETTING_DURATION &&
        dt_quantity_duration_is_rounded (text + name_bytes + 1)) {
        dtctl_complain ("warning: %s is rounded down to %" PRIu64 "ms", text, after->values[at]);
    }
}

int dtctl_group_settings (dtctl_t *self, size_t from, dt_group_setting_t *wanted, uint32_t *count)
{
    group_settings_t settings = {0};
    for (size_t i = from; i < self->args.arguments_count; i++) {
        const char *why;
        const group_settings_t before = settings;
        if (protocol_settings_read_text (self->args.arguments[i], &settings, &why) != 0) {
            return dtctl_usage (self, "%s: %s; `default` removes the group's own value",
                                self->args.arguments[i], why);
        }
        s_warn (self->args.arguments[i], &before, &settings);
    }
    *count = 0;
    for (int i = 0; i < GROUP_SETTINGS; i++) {
        if ((settings.given | settings.taken) & (1u << i)) {
            wanted[(*count)++] = (dt_group_setting_t){
                .name = group_settings_table[i].name,
                .value = settings.values[i],
                .given = settings.given & (1u << i),
            };
        }
    }
    return 0;
}

int dtctl_group_set (dtctl_t *self)
{
    dt_group_setting_t wanted[DT_GROUP_SETTINGS_MAX];
    uint32_t count = 0;
    int rc = dtctl_group_settings (self, 2, wanted, &count);
    rc = rc ? rc : dtctl_connect (self);
    if (rc != 0) {
        return rc;
    }
    dt_result_t *result = NULL;
    admin_work_t work = dtctl_nodes_work (DTCTL_CALLER (self), self->group);
    int code = admin_replicas_set (&work, wanted, count, &result);
    rc = admin_work_finish (&work, "group set", code, &result);
    return rc ? rc : dtctl_group_show (self);
}

static void s_print_value (const group_setting_row_t *setting, uint64_t value, dt_buffer_t *text)
{
    if (setting->kind == GROUP_SETTING_NAME) {
        char name[PROTOCOL_SETTING_NAME_BYTES];
        protocol_setting_name_text (value, name);
        dt_buffer_printf (text, "%s", value ? name : "by id");
    } else if (setting->kind == GROUP_SETTING_LEASE && value <= setting->high) {
        dt_buffer_printf (text, "%s", protocol_read_leases[value]);
    } else if (setting->kind == GROUP_SETTING_SWITCH) {
        dt_buffer_printf (text, "%s", value ? "yes" : "no");
    } else if (setting->kind == GROUP_SETTING_SIZE) {
        dtctl_text_size (text, value);
    } else if (setting->kind == GROUP_SETTING_NUMBER) {
        dt_buffer_printf (text, "%" PRIu64, value);
    } else {
        dt_buffer_printf (text, value % 1000 ? "%" PRIu64 "ms" : "%" PRIu64 "s",
                          value % 1000 ? value : value / 1000);
    }
    dt_buffer_append (text, "", 1);
}

int dtctl_group_show (dtctl_t *self)
{
    int rc;
    dt_group_t *group = dtctl_group_config (self, &rc);
    for (uint32_t i = 0; rc == 0 && i < group->settings_count; i++) {
        const dt_group_setting_t *setting = &group->settings[i];
        const group_setting_row_t *row =
            &group_settings_table[protocol_setting_find (setting->name, strlen (setting->name))];
        const char *whose = setting->given ? "group" : "node";
        // No setting of a node decides these two.
        const bool is_default =
            !setting->given && (row == &group_settings_table[GROUP_SETTING_TRANSACTION_WORK_MAX] ||
                                row == &group_settings_table[GROUP_SETTING_SESSIONS_MAX]);
        dt_buffer_t value = {0};
        s_print_value (row, setting->value, &value);
        dtctl_output_simple (self->out, "%-20s %-10s %s %s\n", setting->name,
                             (const char *) value.data, is_default ? "by" : "of the",
                             is_default ? "default" : whose);
        dtctl_output_begin (self->out);
        dtctl_output_text (self->out, "setting", setting->name);
        if (row->kind == GROUP_SETTING_NAME) {
            dtctl_output_text (self->out, "value", (const char *) value.data);
        } else {
            dtctl_output_number (self->out, "value", setting->value);
        }
        dtctl_output_text (self->out, "of", whose);
        dtctl_output_end (self->out);
        dt_buffer_deinit (&value);
    }
    free (group);
    return rc;
}
