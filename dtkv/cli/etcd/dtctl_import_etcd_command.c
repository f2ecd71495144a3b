// dtctl_import_etcd_command - the flags and the help of import-etcd, which every build has.

#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/dtctl_command.h"

// clang-format off
static const dtctl_flag_t s_import_etcd_flags[] = {
    {"to", 0, "ENDPOINT", "the destination (default: http://127.0.0.1:2379)", false},
    {"replace", 0, NULL,
     "allow a non-empty destination, and remove any keys there that the source lacks", false},
    {"renumber", 0, NULL,
     "allow a destination whose revisions or versions are lower, such as etcd; you must then restart "
     "all programs when you switch them over", false},
    {"without-auth", 0, NULL,
     "allow a destination without authentication, although the source has it enabled", false},
    {"once", 0, NULL, "exit as soon as the destination has caught up with the source", false},
    {"ca", 0, "FILE", "trust only these CA certificates (default: the system's)", false},
    {"cert", 0, "FILE", "client certificate, for servers that require one", false},
    {"cert-key", 0, "FILE",
     "private key of the client certificate (default: read from the --cert file)", false},
    {"from-ca", 0, "FILE", "like --ca, for the source only", false},
    {"from-cert", 0, "FILE", "like --cert, for the source only", false},
    {"from-cert-key", 0, "FILE", "private key of --from-cert", false},
    {"to-ca", 0, "FILE", "like --ca, for the destination only", false},
    {"to-cert", 0, "FILE", "like --cert, for the destination only", false},
    {"to-cert-key", 0, "FILE", "private key of --to-cert", false},
    {0},
};

const dtctl_command_t dtctl_command_import_etcd = {
    "import-etcd", DTCTL_SECTION_BACKUP, "FROM [--to ENDPOINT]",
    "copy a running etcd cluster, and mirror its changes until you switch over",
    "Copies the keys, values and leases of the etcd at FROM to the gateway dtetcd, or to any server\n"
    "with etcd's v3 API. It then mirrors each change, and keeps transactions atomic. FROM may also be\n"
    "a file from etcdctl snapshot save. A gateway also gets the keys' versions. Users are not copied.\n"
    "\n"
    "Before it copies to a gateway, dtctl checks the limits, and raises the revision far above the\n"
    "source's. Programs that resume a watch there are then told to list again. To migrate back to\n"
    "etcd, swap the two endpoints and give --renumber, because dtctl cannot raise the revision of etcd.\n"
    "\n"
    "dtctl reports its lag and when it has caught up, and resumes after either side was unreachable.\n"
    "Stop the writers, press Ctrl-C, and wait for exit code 0 before you switch the writers over.\n"
    "The import first copies the changes that the source has made until then.\n"
    "Keys that programs have changed at the destination stay as they are; the last line counts them.\n"
    "If the source has changed such a key too, the import names it and exits with code 1.\n"
    "FROM and ENDPOINT have the form [http[s]://][USER:PASSWORD@]HOST:PORT. Separate several\n"
    "addresses with commas.\n"
    "\n"
    "  dtctl import-etcd old1:2379,old2:2379 --to http://127.0.0.1:2379\n"
    "  dtctl import-etcd snapshot.db --to http://127.0.0.1:2379\n"
    "  dtctl import-etcd 127.0.0.1:2379 --to old1:2379 --replace --renumber      migrate back\n",
    s_import_etcd_flags, 1, 1, dtctl_import_etcd};
// clang-format on
