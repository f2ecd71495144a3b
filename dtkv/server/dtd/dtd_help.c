#include "dtkv/server/dtd/dtd_help.h"

#include <fnmatch.h>
#include <stdio.h>

#include "base/dt_settings_posix.h"
#include "raft/engine/node_config.h"

enum { S_PATTERNS_MAX = 10 };

// A setting appears in the first section that has a pattern for its name, or else in the last.
static const struct {
    const char *title;
    const char *patterns[S_PATTERNS_MAX];
} s_sections[] = {
    {"basic settings", {"data-dir", "service", "pid-file"}},
    {"cluster",
     {"*-id", "replicate", "members", "observers", "*join", "seed", "groups", "zone",
      "advertise-*"}},
    {"security", {"cluster-key", "insecure", "allow-plain", "admin-socket", "audit-*"}},
    {"console and APIs", {"console*", "zmq-*"}},
    {"logs and monitoring", {"log-*", "metrics*", "slow-request"}},
    {"scheduled backups", {"backup-*"}},
    {"limits", {"*-max", "max-*", "history-*"}},
    {"storage", {"disk*", "segment-size", "snapshot-after"}},
    {"tuning", {NULL}},
};

enum { S_SECTIONS = sizeof s_sections / sizeof *s_sections };

static size_t s_section_of (const char *name)
{
    for (size_t section = 0; section < S_SECTIONS; section++) {
        const char *const *patterns = s_sections[section].patterns;
        for (size_t i = 0; i < S_PATTERNS_MAX && patterns[i]; i++) {
            if (fnmatch (patterns[i], name, 0) == 0) {
                return section;
            }
        }
    }
    return S_SECTIONS - 1;
}

// clang-format off
static const char s_opening[] =
    "usage: dtd [--config FILE] [--SETTING VALUE]...\n"
    "\nstart a node:\n"
    "  dtd --data-dir ./data      serves at 127.0.0.1:9332; try it with dtctl put greeting hello\n"
    "  dtd --config /etc/dongting/dtd.zpl --log-level debug\n"
    "  DTD_SERVICE=tcp://127.0.0.1:7000 dtd --data-dir ./a --groups 1,2\n"
    "\nprepare the first node of a new cluster, once, and then start it without --create:\n"
    "  dtd --create --node-id 1 --cluster-id 7 --data-dir ./1 --replicate tcp://127.0.0.1:9331 \\\n"
    "      --members \"1=tcp://127.0.0.1:9331,tcp://127.0.0.1:9332 "
    "2=tcp://127.0.0.1:9341,tcp://127.0.0.1:9342 ...\"\n\n"
    "A node of Dongting stores a tree of keys and values in data-dir and serves it to clients.\n"
    "On SIGTERM it answers the requests it has accepted, then exits.\n\n"
    "Precedence, highest first: flag, environment (DTD_DATA_DIR for data-dir), configuration\n"
    "file, default. The file has lines like `data-dir = ./data`. --print-config prints all\n"
    "settings in that format; --check-config only validates them. See docs/reference/SETTINGS.md.\n";

static const char s_ending[] =
    "\nother uses:\n"
    "  dtd --check-config | --print-config | --help | --version\n"
    "  dtd --create [--config FILE] [--SETTING VALUE]...\n"
    "  dtd --restore BACKUP [--until TIME] [--salvage] [--decrypt-with FILE] [--config FILE]\n"
    "      [--SETTING VALUE]...\n\n"
    "--create prepares data-dir, which must be empty, for a new cluster and exits. Run it once on\n"
    "each initial member, as the user of the node. Without it, a node that has other members and\n"
    "no data never creates a cluster. Do not put it into a script that starts the node. A new\n"
    "cluster needs a new cluster-id, or its clients cannot tell it from the old one.\n\n"
    "--restore fills data-dir, which must be empty, from a backup and exits. The result is a\n"
    "new cluster and needs a new cluster-id. BACKUP is a snapshot file, - for standard input,\n"
    "a directory of snapshots, or the data directory of a stopped node. All groups in a\n"
    "directory are restored, unless --groups lists only some. With --salvage, the data\n"
    "directory may be damaged: the data before the damage is restored. Without --salvage,\n"
    "a doubtful backup is restored too, but the exit code is 1. A directory from\n"
    "`dtctl backup save` is checked against its manifest first. If it is encrypted, give the\n"
    "key file with --decrypt-with. If BACKUP is a node's backup-dir, its latest moment is\n"
    "restored, or the one that --until names: 14:02, '20m ago' or 2027-01-06T14:02:30Z.\n"
    "See docs/operate/BACKUP.md.\n"
    "\nexit codes: 0 clean shutdown, 1 failure, 2 wrong usage or configuration,\n"
    "9 corrupt data, 10 data directory or address in use\n";
// clang-format on

void dtd_help (void)
{
    printf ("%s", s_opening);
    for (size_t section = 0; section < S_SECTIONS; section++) {
        printf ("\n%s:\n", s_sections[section].title);
        for (int i = 0; i < node_settings_count; i++) {
            if (s_section_of (node_setting_name (i)) == section) {
                dt_settings_print_help (node_setting_name (i), node_setting_preset (i),
                                        node_setting_help (i));
            }
        }
    }
    printf ("%s", s_ending);
}
