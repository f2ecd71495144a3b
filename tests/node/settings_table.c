// Prints the tables of settings for scripts/make-reference, one row per line, separated by tabs:
// table (dtd, dtetcd or group), name, default, whether it can change at run time, text.

#include <inttypes.h>
#include <stdio.h>

#include "dtkv/etcd/dtetcd_options.h"
#include "raft/engine/node_config.h"
#include "transport/protocol/group_settings.h"

static void s_row (const char *table, const char *name, const char *preset, bool live,
                   const char *text)
{
    printf ("%s\t%s\t%s\t%s\t%s\n", table, name, preset, live ? "yes" : "no", text);
}

int main (void)
{
    for (int i = 0; i < node_settings_count; i++) {
        s_row ("dtd", node_setting_name (i), node_setting_preset (i), node_setting_is_live (i),
               node_setting_help (i));
    }
#define S_ROW(member, name, preset, help) s_row ("dtetcd", name, preset, false, help);
    DTETCD_SETTINGS (S_ROW)
    for (int i = 0; i < GROUP_SETTINGS; i++) {
        const group_setting_row_t *row = &group_settings_table[i];
        char preset[32];
        if (row->kind == GROUP_SETTING_SWITCH) {
            snprintf (preset, sizeof preset, "%s", row->preset ? "yes" : "no");
        } else if (row->kind == GROUP_SETTING_NAME) {
            *preset = 0;
        } else if (row->kind == GROUP_SETTING_SIZE && row->preset % 1024 == 0) {
            bool mib = row->preset % (1 << 20) == 0;
            snprintf (preset, sizeof preset, "%" PRIu64 "%s", row->preset >> (mib ? 20 : 10),
                      mib ? "MiB" : "KiB");
        } else {
            snprintf (preset, sizeof preset, "%" PRIu64, row->preset);
        }
        s_row ("group", row->name, preset, row->reader != GROUP_SETTING_FOR_BIRTH, row->rule);
    }
    return 0;
}
