// dtctl_commands - the table of commands: names, arguments, help.

#include <string.h>

#include "base/dt_assert.h"
#include "dtkv/cli/cluster/dtctl_level.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/cluster/dtctl_plan.h"
#include "dtkv/cli/cluster/dtctl_subtree.h"
#include "dtkv/cli/shell/dtctl_commands.h"
#include "dtkv/cli/shell/dtctl_flags.h"
#include "transport/protocol/protocol_settings.h"

// Headings in the help. The commands of one heading must be adjacent in the table.
static const char s_locks[] = "Locks and sessions";
static const char s_backup[] = "Backup and migration";
static const char s_monitoring[] = "Monitoring and troubleshooting";
static const char s_cluster[] = "Cluster administration";
static const char s_groups[] = "Raft groups and sharding";
static const char s_security[] = "Security and quotas";
static const char s_self[] = "Help and shell";

#define SETTING_LINE(id, name, kind, low, high, preset, reader, level, rule)                       \
    "  " name ": " rule "\n"

// Each line of help is one line here, which the formatter would split.
// clang-format off
static const dtctl_command_t s_other_commands[] = {
    {"lock", s_locks, "PATH [-- COMMAND...]", "run a command while holding a lock",
     "Waits for the lock, runs the command, and releases the lock when the command exits. Without a\n"
     "command, it prints the lock's fencing token and holds the lock until you interrupt it.\n"
     "dtctl exits with the command's exit code, with 4 if --wait expired, or with 11 if the lock\n"
     "was lost.\n"
     "\n"
     "The command's environment has DONGTING_LOCK_PATH and DONGTING_LOCK_TOKEN. The token increases\n"
     "each time the lock is granted, so other systems can reject writes that carry an older token.\n"
     "The environment also has DTCTL_GUARD, which makes dtctl writes inside the command fail with exit\n"
     "code 4 once the lock is no longer held. These writes also fail if the key is in a different\n"
     "group than the lock (see dtctl mounts). Give --guard '' to write without this check.\n"
     "\n"
     "dtctl renews the lease while the command runs. If renewal fails, the command and all processes\n"
     "that it started get SIGTERM when a third of the lease is left, and SIGKILL when a tenth is left.\n"
     "If a renewal shows that the lock is lost, these processes are killed immediately. If someone runs\n"
     "`dtctl unlock --force`, the command keeps running until the next renewal.\n"
     "\n"
     "Background jobs of the command (`rsync ... &`) keep the lock until they exit. A process that\n"
     "detaches (nohup, setsid, ssh-agent) does not keep the lock. A shell that is only waiting\n"
     "for a detached process does not keep the lock either. To detach a whole pipeline, use\n"
     "setsid sh -c 'server | logger' &.\n"
     "If dtctl itself runs under nohup, use setsid to detach processes, because dtctl may not\n"
     "recognize a process that was detached with nohup.\n"
     "A detached server inherits DTCTL_GUARD, so its own dtctl writes fail once the lock is released.\n"
     "To avoid that, start it with env -u DTCTL_GUARD setsid server &.\n"
     "\n"
     "  dtctl lock jobs.nightly -- ./backup.sh\n"
     "  dtctl lock jobs.nightly --wait 0ms --lease 30s -- ./backup.sh --all\n"
     "  dtctl lock gpu --semaphore 4 --value $(hostname) -- ./train\n"
     "  dtctl lock --list jobs.nightly\n",
     dtctl_lock_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_lock},
    {"unlock", s_locks, "PATH", "force the release of a lock that another client holds",
     "As soon as the lock is released, the former holder's guarded writes (see --guard) fail. The\n"
     "former holder learns that it has lost the lock when it next renews its lease.\n"
     "\n"
     "  dtctl unlock jobs.nightly --force\n"
     "  dtctl unlock jobs.nightly --force --token 1234\n",
     dtctl_unlock_flags, 1, 1, dtctl_unlock},
    {"elect", s_locks, "PATH [-- COMMAND...]",
     "join a leader election, and run a command while elected",
     "Works like dtctl lock, and also publishes the candidate's name to other clients.\n"
     "A candidate must give that name with --value.\n"
     "With --observe, it prints the fencing token and name of the current leader and of each new one.\n"
     "Token 0 means that there is no leader.\n"
     "\n"
     "  dtctl elect scheduler --value $(hostname) -- ./scheduler\n"
     "  dtctl elect scheduler --observe -o json\n",
     dtctl_elect_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_elect},
    {"session", s_locks, "open|ls|keepalive|close [ID]",
     "open, list, renew or close sessions (etcd: leases)",
     "open        start a session and print its id\n"
     "ls [ID]     list the group's sessions, with the time left and the number of keys owned. With\n"
     "            an ID or with -l, also list those keys\n"
     "keepalive   renew a session\n"
     "close       end a session\n"
     "\n"
     "A session expires if it receives no keepalive or write within its time to live. When a\n"
     "session ends, the keys it owns are removed. The exit code is 3 if the session has already\n"
     "ended.\n"
     "A session belongs to one group. To use a session for keys in a mounted subtree, give that\n"
     "subtree's group with --group in each command.\n"
     "\n"
     "Session 0 means no session. The JSON fields session and owner_session are numbers, which jq and\n"
     "JavaScript may round. The fields session_id and owner_session_id have the exact ids as strings.\n"
     "\n"
     "  id=$(dtctl session open --ttl 30s)\n"
     "  dtctl put --session $id --owned services.web.7 up\n"
     "  dtctl put --session $id --take-over services.web.7 up    even if an earlier run still owns it\n"
     "  dtctl session keepalive $id\n"
     "  dtctl session ls $id\n"
     "  dtctl session close $id\n"
     "  id=$(dtctl session open --id 4711 --ttl 720h)   --id 4711 always gives the same $id\n"
     "  dtctl put --attach $id app.banner 'all is well'\n",
     dtctl_session_flags, 1, 2, dtctl_session},
    {"backup", s_backup, "save DIR | verify DIR | restore DIR [PATH]",
     "back up the whole cluster; verify or restore a backup",
     "save DIR             back up every group, on whichever nodes it lives, into DIR\n"
     "verify DIR           check a backup without contacting a node; exit code 9 if it is damaged\n"
     "restore DIR [PATH]   put all keys, or the subtree at PATH, back into the running cluster\n"
     "\n"
     "A backup contains every write that was acknowledged before it began. The groups are saved one\n"
     "after another, so they are not from the same instant. If a group cannot be saved, the command\n"
     "names it and fails, and an earlier backup in DIR stays as it was.\n"
     "\n"
     "--encrypt-to takes a public key or a key file, such as one from `dtctl key new`, and can be\n"
     "repeated. Without the secret key, `verify` checks only completeness and checksums.\n"
     "\n"
     "`restore` uses ordinary writes and follows mount points. It removes keys that are not in the\n"
     "backup, after asking. It does not change access rules, quotas, locks, temporary keys, groups or\n"
     "mount points. If it is interrupted, run it again. To restore everything into a new cluster, run\n"
     "`dtd --restore DIR` on each new node instead. See docs/BACKUP.md.\n"
     "\n"
     "`restore` also brings back topics, with their offsets, consumers, queues, timers and producers.\n"
     "It asks before it replaces a topic, and says how many messages that discards. A partition\n"
     "that was removed with its mount point is mounted again. Topics that the backup lacks are kept.\n"
     "\n"
     "  dtctl backup save monday\n"
     "  dtctl backup save monday --encrypt-to backup.key\n"
     "  dtctl backup verify monday --decrypt-with backup.key\n"
     "  dtctl backup restore monday app.db --dry-run\n",
     dtctl_backup_flags, 2, 3, dtctl_backup},
    {"snapshot", s_backup, "take | save FILE | save --all DIR | status FILE | restore FILE PATH",
     "take, save, verify or restore a snapshot",
     "take                make the node write a snapshot to its own disk\n"
     "save FILE           back up the group to FILE while writes continue; - is standard output\n"
     "save --all DIR      back up every group of the cluster, with one file per group in DIR\n"
     "status FILE         verify a backup without contacting a node; exit code 9 if it is damaged\n"
     "restore FILE PATH   restore the subtree at PATH from a backup into the running cluster\n"
     "\n"
     "A backup contains every write that was acknowledged before the backup began. For that reason,\n"
     "`snapshot save` fails on a node that is lagging or cut off from the others. To save that node's\n"
     "data anyway, give --consistency stale.\n"
     "FILE is replaced atomically and only its owner can read it. To create a new cluster from FILE\n"
     "or DIR, use `dtd --restore`. If the backup does not contain group 1, also pass --groups\n"
     "to dtd, with the ids of the groups in the backup.\n"
     "\n"
     "If FILE already holds a backup of the same group with a higher index than the new backup, the\n"
     "cluster may have lost data. In that case, dtctl either fails with exit code 4 or keeps the old\n"
     "file as FILE.kept-N. Its message tells you which of the two happened.\n"
     "\n"
     "If `snapshot save --all` cannot save a group, it saves the other groups, reports the group that\n"
     "failed, and exits with an error. `dtctl backup save` instead saves all groups or none.\n"
     "With a directory from either command as FILE, `status` and `restore` work like `backup verify`\n"
     "and `backup restore`.\n"
     "\n"
     "`snapshot restore` uses ordinary writes. It splits the changes into several transactions if they\n"
     "do not fit in one. If the restore is interrupted, run it again. It does not restore or change\n"
     "locks, temporary keys or mount points. It loads the whole backup into memory.\n"
     "If FILE is -, `status` and `restore` first copy standard input to a file in /tmp and read that.\n"
     "\n"
     "A snapshot file cannot hold the messages of topics; use `dtctl backup save` for those. Without\n"
     "--keys-only, `save`, `status` and `restore` fail with exit code 4 rather than leave them out.\n"
     "\n"
     "  dtctl snapshot save monday.snapshot --timeout 5m\n"
     "  dtctl snapshot save - | gzip > monday.snapshot.gz\n"
     "  dtctl snapshot status monday.snapshot\n"
     "  zcat monday.snapshot.gz | dtctl snapshot status -\n"
     "  dtctl snapshot restore monday.snapshot app.db --dry-run\n"
     "  dtctl snapshot restore monday.snapshot app.db --to old.db\n",
     dtctl_snapshot_flags, 1, 3, dtctl_snapshot},
    {"apply", s_backup, "FILE --to PATH", "make a subtree match a configuration file, atomically",
     "Compares FILE with the subtree, and writes what differs in one atomic write. FILE can also be a\n"
     "directory of files, or - for standard input. The formats are json, yaml, toml, env, properties,\n"
     "ini, consul (from consul kv export) and etcd (from etcdctl get -w json).\n"
     "\n"
     "Keys that the file does not have stay unless you give --prune, but a list is always replaced as\n"
     "a whole. Temporary keys, locks and topics are left alone. If the subtree changes while apply\n"
     "runs, nothing is written and the exit code is 4.\n"
     "\n"
     "  dtctl apply shop.yaml --to shop --prune --dry-run\n"
     "  dtctl apply shop.yaml --to shop --prune -m 'use the new database'\n",
     dtctl_apply_flags, 1, 1, dtctl_apply},
    {"import", s_backup, "DIR --to PATH", "copy a directory of files into the store",
     "Each file becomes a key, and the directory structure is kept. In names, `.` becomes %2E and\n"
     "`%` becomes %25. File modes, owners and times are not stored. A symbolic link becomes a key\n"
     "named NAME%@ whose value is the link's target. A relative target outside DIR is made absolute.\n"
     "\n"
     "Devices, sockets, pipes, unreadable files and files over the size limit are skipped with a\n"
     "message. All other files are imported, including editor backups such as foo~. If DIR is a\n"
     "mounted Kubernetes ConfigMap or Secret, its files are imported regardless of --links.\n"
     "\n"
     "It is safe to run import again, for example after an interruption. It does not remove keys\n"
     "whose files no longer exist.\n"
     "\n"
     "  dtctl import /etc --to etc\n"
     "  dtctl import conf --to app.conf --links follow --max-file-size 64KiB\n",
     dtctl_import_flags, 1, 1, dtctl_import},
    {"export", s_backup, "PATH DIR | PATH --format FORMAT",
     "copy a subtree into a directory of files, or print it as a document",
     "The reverse of import. DIR is created if it is missing. A file that already exists for a key is\n"
     "overwritten and keeps its permissions; other files are not touched. New files are readable\n"
     "only by you, because values may be secrets. Nothing is ever written outside DIR.\n"
     "\n"
     "A name that is not a valid file name is URL-encoded and gets the suffix .dtkey. For example, the\n"
     "key /app/host is written to %2Fapp%2Fhost.dtkey, and import restores the original name.\n"
     "If a key's file name is taken by a directory, pipe or device, the key is skipped with a message.\n"
     "Topics are skipped with a message too; save their messages with dtctl read -o json.\n"
     "\n"
     "With --format, export is the reverse of apply: it prints the subtree as it was at one moment.\n"
     "\n"
     "  dtctl export shop --format yaml > shop.yaml\n"
     "  dtctl export etc /tmp/etc-copy && diff -r /etc /tmp/etc-copy\n",
     dtctl_export_flags, 1, 2, dtctl_export},
    {"import-etcd", s_backup, "FROM [--to ENDPOINT]",
     "copy a running etcd cluster, and mirror its changes until you switch over",
     "Copies the keys, values and leases of the etcd at FROM to the gateway dtetcd, or to any server\n"
     "with etcd's v3 API. It then mirrors each change, and keeps transactions atomic. FROM may also be\n"
     "a file from etcdctl snapshot save. A gateway also gets the keys' versions. Users are not copied.\n"
     "\n"
     "Before it copies to a gateway, dtctl checks the limits, and raises the revision far above the\n"
     "source's. Programs that resume a watch there are then told to list again. To migrate back to\n"
     "etcd, swap the two endpoints; dtctl cannot raise the revision of etcd, and says what to do.\n"
     "\n"
     "dtctl reports when it has caught up, and resumes after either side has been unreachable.\n"
     "Stop it with Ctrl-C. The exit code is 0 if every change of the source had been copied by then.\n"
     "Keys that programs have changed at the destination may still differ; the last line counts them.\n"
     "FROM and ENDPOINT have the form [http[s]://][USER:PASSWORD@]HOST:PORT. Separate several\n"
     "addresses with commas.\n"
     "\n"
     "  dtctl import-etcd old1:2379,old2:2379 --to http://127.0.0.1:2379\n"
     "  dtctl import-etcd snapshot.db --to http://127.0.0.1:2379\n"
     "  dtctl import-etcd 127.0.0.1:2379 --to old1:2379 --replace       migrate back\n",
     dtctl_import_etcd_flags, 1, 1, dtctl_import_etcd},
    {"cluster", s_monitoring, "",
     "check the health of every node and group",
     "Contacts each node directly. Prints one line per member of the group: its role, indexes, lag and\n"
     "health, its version, and the oldest version to which the node can be downgraded and still run\n"
     "all the groups that it hosts. The exit code is 6 if a member does not answer or is unhealthy.\n"
     "\n"
     "Without --group, it also checks all other groups. It names the groups in trouble on standard\n"
     "error, and says there how many more nodes may fail. The exit code is then also 6 if any group is\n"
     "degraded or unavailable. In JSON, the fields that begin with cluster_ cover all groups.\n"
     "\n"
     "  dtctl cluster -o table\n"
     "  dtctl cluster --group 103\n",
     NULL, 0, 0, dtctl_cluster},
    {"status", s_monitoring, "", "show the current state of one node",
     "  dtctl status\n"
     "  dtctl status -o json\n",
     NULL, 0, 0, dtctl_status},
    {"info", s_monitoring, "", "show a node's version, cluster id, groups and limits",
     "  dtctl info\n"
     "  dtctl info -o json | jq .value_bytes_max\n",
     NULL, 0, 0, dtctl_info},
    {"ping", s_monitoring, "", "measure the round-trip time to a node",
     "  dtctl ping\n"
     "  dtctl -e db1:9332 ping -c 5\n",
     dtctl_ping_flags, 0, 0, dtctl_ping},
    {"slow", s_monitoring, "", "show the slowest recent requests, with the latency of each stage",
     "Asks each node of the cluster for its slowest requests in each minute of the last hour. Prints\n"
     "one line per request, slowest first: the time, the latency, the node, the operation, and the\n"
     "milliseconds spent in each stage. Requests that were processed together share one line.\n"
     "The stages add up to the time in the node. With --group, only that group and its nodes count.\n"
     "\n"
     "  dtctl slow\n"
     "  dtctl slow -o json | jq 'select(.took_us > 100000)'\n",
     dtctl_slow_flags, 0, 0, dtctl_slow},
    {"usage", s_monitoring, "[NAME]", "show what each principal uses of the nodes, and its limits",
     "Asks every node and group. Prints one line for each principal, pool and node or group: the\n"
     "amount in use, and the limit. The limit is the principal's share at this moment, or its own\n"
     "limit (see dtctl limit) if that is lower. A principal appears only in the pools that it uses or\n"
     "has a limit for. With NAME, only that principal is shown.\n"
     "\n"
     "It needs the permission `operate`. If a node or group cannot be asked, the command names it,\n"
     "prints the rest, and exits with code 6.\n"
     "\n"
     "  dtctl usage\n"
     "  dtctl usage alice -o json\n",
     NULL, 0, 1, dtctl_show_usage},
    {"debug", s_monitoring, "bundle [FILE]",
     "collect diagnostics from every node into a text file for a bug report",
     "Collects the status, members, settings, metrics, slow requests and recent log lines of each\n"
     "node of the cluster, and lists the nodes that do not answer. With --group, it asks only that\n"
     "group's nodes. The file contains no keys, values or secrets. It does contain host names,\n"
     "addresses and file paths, so read it before you share it.\n"
     "The default FILE is dongting-DATE-TIME.txt; - is standard output.\n"
     "\n"
     "  dtctl debug bundle\n"
     "  dtctl debug bundle - | less\n",
     dtctl_debug_flags, 1, 2, dtctl_debug},
    {"node", s_cluster, "ls|add|drain|remove|replace|settings|set [ID...|NAME...]",
     "list, add, drain, remove or replace whole nodes, or change their settings",
     "ls                 list all nodes, with their state, replicas, leaders, version and zone\n"
     "add ID             admit a node that is running, and give it its share of the replicas. Prints\n"
     "                   the node's address and node key; use --dry-run to check them first\n"
     "drain ID           move all replicas off a node. The node stays in the cluster, and `node add`\n"
     "                   puts it back into service\n"
     "remove ID          move all replicas off a node, and remove the node for good. It may be down\n"
     "replace OLD NEW    admit NEW, move all replicas of OLD to it, and remove OLD. OLD may be down\n"
     "settings [NAME...] print each setting's name, value and source. Settings marked `live` can be\n"
     "                   changed at run time\n"
     "set NAME VALUE...  change settings immediately. A change lasts until the node restarts. With\n"
     "                   --keep, it is permanent. It overrides flags, environment variables and the\n"
     "                   configuration file. The value `default` removes the override\n"
     "\n"
     "Start a new node with `dtd --seed ENDPOINT`, the peer address of any node, before you admit it.\n"
     "add, drain, remove and replace act on all groups. Each starts a plan and shows its progress. The\n"
     "cluster carries out the plan even if dtctl exits; see dtctl plan --help, also for the exit codes.\n"
     "A group's fault tolerance is never lowered on the way, unless you give --shrink.\n"
     "\n"
     "  dtctl node ls\n"
     "  dtctl node add 4 --dry-run\n"
     "  dtctl node replace 2 5\n"
     "  dtctl node remove 3 --shrink\n"
     "  dtctl node set log-level debug slow-request 20ms\n"
     "  dtctl node set --all --keep client-writes-max 5000\n"
     "  dtctl node set log-level default\n",
     dtctl_node_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_node},
    {"balance", s_cluster, "", "spread replicas and leaders evenly over the nodes and zones",
     "Starts a plan and shows its progress; see dtctl plan --help. Only --shrink can lower a group's\n"
     "fault tolerance. To balance continuously, run `dtctl catalog set balance yes`.\n"
     "\n"
     "  dtctl balance --dry-run\n"
     "  dtctl balance --leaders-only\n"
     "  dtctl balance --replicas 3         also give three voters to each group that has fewer\n",
     dtctl_balance_flags, 0, 0, dtctl_balance},
    {"plan", s_cluster, "ls|show|follow|cancel [ID]",
     "list, follow or cancel the plans that move replicas and subtrees",
     "ls            list the recent plans: id, state, steps done, time of creation and goal\n"
     "show [ID]     show a plan, who asked for it, and the steps in progress\n"
     "follow [ID]   show the progress of a plan until it ends\n"
     "cancel ID     finish or undo the steps in progress, and begin no others. Completed steps stay\n"
     "\n"
     "Without an ID, show and follow take the oldest plan that has not ended, or else the latest one.\n"
     "Ctrl-C stops only dtctl, not the plan.\n"
     "\n"
     "A command that follows a plan exits with code 0 if the plan is done, 1 if it has failed, 4 if it\n"
     "was refused or cancelled, and 7 if dtctl stopped waiting before the plan ended.\n"
     "\n"
     "  dtctl plan ls\n"
     "  dtctl plan follow 12 --wait 10m\n"
     "  dtctl plan cancel 12\n",
     dtctl_plan_flags, 1, 2, dtctl_plan},
    {"catalog", s_cluster, "show|set|rebuild [NAME VALUE...]",
     "show or change the settings of the whole cluster, or rebuild its catalog",
     "The catalog is the replicated list of the cluster's nodes, groups, plans and settings.\n"
     "\n"
     "show               show the settings, the catalog's voters, and the node that runs the plans\n"
     "set NAME VALUE...  change settings. The value `default` restores a setting's default\n"
     "rebuild            create a new catalog on the nodes that are left, if a majority of the\n"
     "                   catalog's voters is lost for good. It does not touch the data of any group\n"
     "\n"
     "Settings:\n"
     "  balance: yes or no (default). Whether the cluster balances itself continuously\n"
     "  moves-max: 1 to 16 (default: 2). How many replicas may move at a time\n"
     "  leader-zone: the zone in which balancing places the leaders (default: none)\n"
     "\n"
     "  dtctl catalog show\n"
     "  dtctl catalog set balance yes moves-max 4\n"
     "  dtctl catalog rebuild --dry-run\n",
     dtctl_catalog_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_catalog},
    {"members", s_cluster, "",
     "list the members of the group, with their roles and replication lag",
     "The information comes from the leader. If no leader answers, dtctl shows only which nodes are\n"
     "members.\n"
     "\n"
     "  dtctl members -o table\n",
     NULL, 0, 0, dtctl_members},
    {"member", s_cluster, "ls | add|promote|demote|remove|replace ID",
     "add, remove, promote, demote or replace a member of the group",
     "ls                list the members, like dtctl members\n"
     "add ID            add a node. It is an observer (etcd: learner) until it has caught up, and then\n"
     "                  becomes a voter. With --observer, it stays an observer\n"
     "promote ID        make an observer a voter\n"
     "demote ID         make a voter an observer\n"
     "remove ID         remove a node from the group\n"
     "replace OLD NEW   add NEW and, once it has caught up, replace OLD with NEW in one change.\n"
     "                  OLD may be down\n"
     "\n"
     "This command changes one group. To change all groups of a node, use dtctl node.\n"
     "\n"
     "Start a new node with --join yes before you add it. A node that already hosts another group gets\n"
     "this group automatically, and needs no --peer or --service. A node announces a new address itself.\n"
     "For an existing member, --peer and --service record another address, such as that of a proxy.\n"
     "\n"
     "The group promotes a new node even if dtctl stops waiting. Use dtctl members to see the progress,\n"
     "and dtctl config abort to cancel the promotion.\n"
     "\n"
     "Each change prints the old and new membership and how many failures the group tolerates. A change\n"
     "that would leave no quorum of live nodes needs --force. Repeating a change is not an error.\n"
     "\n"
     "  dtctl member add 4 --peer tcp://10.0.0.4:9331 --service tcp://10.0.0.4:9332 -t 5m\n"
     "  dtctl member replace 2 4 --peer tcp://10.0.0.4:9331 --service tcp://10.0.0.4:9332 -t 5m\n"
     "  dtctl member remove 2 --dry-run\n",
     dtctl_member_flags, 1, 3, dtctl_member},
    {"config", s_cluster, "commit|abort", "commit or abort an unfinished membership change",
     "A membership change is left unfinished if you start it with `dtctl member --prepare`, or if the\n"
     "leader fails during the change. `config commit` completes the change, and `config abort` undoes\n"
     "it. `config abort` also cancels pending promotions, so observers that are catching up do not\n"
     "become voters.\n"
     "\n"
     "  dtctl member remove 3 --prepare\n"
     "  dtctl config commit --dry-run\n"
     "  dtctl config abort\n",
     dtctl_config_flags, 1, 1, dtctl_config},
    {"transfer-leader", s_cluster, "[ID]",
     "transfer leadership to node ID, or to any suitable voter",
     "  dtctl transfer-leader 2\n",
     NULL, 0, 1, dtctl_transfer},
    {"level", s_cluster, "show|raise",
     "show the feature level of all groups, or raise it to finish an upgrade",
     "A group's feature level determines which features the group may use.\n"
     "After an upgrade, a group keeps its feature level until a request needs a higher level. Such a\n"
     "request is refused while any member is down, so raise the level as soon as you decide to keep\n"
     "the new version. Once the level is raised, nodes cannot be downgraded to a version that does not\n"
     "support that level.\n"
     "\n"
     "dtctl finds nodes through the groups' member lists, and covers every group on those nodes.\n"
     "The exit code is 6 if a node does not answer or a group's level could not be raised. The output\n"
     "gives the reason.\n"
     "\n"
     "  dtctl level show\n"
     "  dtctl level raise\n",
     dtctl_level_flags, 1, 1, dtctl_level},
    {"group", s_groups,
     "ls | rm|status|restart|show|revive ID | add ID [KEY=VALUE...] | set ID KEY=VALUE...",
     "add, remove, inspect or configure raft groups",
     "ls        list all groups: the nodes that host them, their leaders, and any failures\n"
     "status    show the nodes, the leader and any failures of one group\n"
     "show      show a group's current settings\n"
     "add       create a group with the given settings, and wait until it has a leader. A group id\n"
     "          can never be reused. machine=NAME selects a state machine built into the node program\n"
     "set       change a group's settings on all its nodes at run time. The setting `machine` cannot\n"
     "          be changed. The value `default` makes each node use its own setting\n"
     "rm        remove a group from all its nodes. The group refuses new requests and finishes those\n"
     "          it has accepted, and dtctl prints where the data is kept. With --on 3, remove only\n"
     "          the replica that is left on node 3 after that node has left the group. With --force,\n"
     "          give up a group that has lost its quorum for good, and its data\n"
     "restart   restart a group on the nodes where it has failed, once you have repaired the disk.\n"
     "          With --on 3, restart the group on node 3 even if it has not failed there\n"
     "revive    continue a group that has lost its quorum for good from its best surviving replica.\n"
     "          The latest writes may be lost; --dry-run says which. It needs the permission `admin`.\n"
     "          With --all in place of ID, revive every group that has no quorum. The exit code is 6\n"
     "          also if the group was revived, but a subtree still needs the repair that is printed\n"
     "\n"
     "dtctl contacts each node directly, and learns the addresses from the cluster. Use --node for a\n"
     "node that the cluster does not know. With --group, `group ls` lists only that group's nodes. If a\n"
     "node does not answer, run the same command again to finish the job.\n"
     "\n"
     "Settings:\n"
     GROUP_SETTINGS_TABLE (SETTING_LINE)
     "\n"
     "  dtctl group add 103 --voters 1,2,3 history-bytes-max=1MiB\n"
     "  dtctl --group 103 put greeting hello\n"
     "  dtctl group set 103 sleep-after=0s history-bytes-max=default\n"
     "  dtctl group revive --all --dry-run\n"
     "  dtctl group rm 103 --dry-run\n",
     dtctl_group_flags, 1, 2 + GROUP_SETTINGS, dtctl_groups},
    {"mount", s_groups, "PATH GROUP", "store a subtree in another raft group (shard)",
     "The keys keep their paths, and clients find the right group automatically. PATH must not exist\n"
     "or must be an empty directory, unless you give --replace. Keys that GROUP already has under PATH\n"
     "become visible. If mount fails partway, run the same command again to finish it.\n"
     "One request cannot change keys in two groups. For a directory that has keys, use move-subtree.\n"
     "\n"
     "Use --repair when `dtctl mounts` advises it after a revival or a restore. It removes the other\n"
     "copy with its topics and locks, redirects running clients to GROUP, and keeps tokens rising.\n"
     "Stop the clients of PATH first: it refuses if that copy was written in the last 10 seconds.\n"
     "\n"
     "  dtctl mount sensors 102\n"
     "  dtctl mount -p eu.orders 103\n",
     dtctl_mount_flags, 2, 2, dtctl_mount},
    {"unmount", s_groups, "PATH", "return a mounted subtree to the group of its parent directory",
     "The subtree must be empty, unless you give --remove. Afterwards, PATH is an empty directory.\n"
     "To keep the keys, use `dtctl move-subtree PATH --to parent` instead.\n"
     "\n"
     "  dtctl unmount sensors\n",
     dtctl_unmount_flags, 1, 1, dtctl_unmount},
    {"mounts", s_groups, "", "list the mount points and their groups",
     "Prints one line per mount point: the path, a tab, and the group. If a line shows group 0,\n"
     "that subtree is no longer stored in the group that dtctl queried (see --group).\n"
     "If you have the permission `operate`, moves that are running are listed on standard error.\n"
     "So are subtrees about which groups disagree after a revival or a restore; the exit code is then 6.\n"
     "\n"
     "  dtctl mounts\n"
     "  dtctl mounts -o table\n",
     NULL, 0, 0, dtctl_mounts},
    {"move-subtree", s_groups, "PATH", "move a subtree to another raft group while it is in use",
     "Copies the directory PATH in the background, pauses writes to it briefly, and mounts the target\n"
     "group there. Values, versions, times to live, owned keys, locks and quotas arrive. Afterwards, one\n"
     "request cannot use keys on both sides of PATH, and a watch above PATH does not cover it.\n"
     "Topics arrive with their messages and queues. PATH can also be a topic, such as one partition.\n"
     "\n"
     "Ctrl-C stops only dtctl, not the move. Run the same command again to follow it. Nothing is done if\n"
     "the subtree is already in that group, or, with `--to new`, already has a group to itself.\n"
     "In a cluster, the move is a plan. The exit codes are those in dtctl plan --help.\n"
     "\n"
     "  dtctl move-subtree sensors --to 103 --dry-run\n"
     "  dtctl move-subtree sensors --to new --voters 4,5,6\n"
     "  dtctl move-subtree sensors --to parent\n"
     "  dtctl move-subtree sensors --cancel\n",
     dtctl_move_subtree_flags, 1, 1, dtctl_move_subtree},
    {"key", s_security, "new-cluster|new|show|trust|rotate [FILE...]",
     "create and rotate the client keys and cluster keys that encrypt connections",
     "Works on local files and does not contact a node. It prints only public keys. Secret keys stay\n"
     "in files that only their owner can read.\n"
     "\n"
     "new-cluster FILE    create the cluster key. Copy the file to every node, and nowhere else\n"
     "new [FILE]          create a client key (default: ~/.config/dongting/key)\n"
     "show [FILE]         print the contents of a key file, without the secrets\n"
     "trust FILE CLUSTER  make the client key file FILE trust a cluster key. CLUSTER is the cluster key\n"
     "                    file, its public key, or two public keys as NEW,OLD during a rotation\n"
     "rotate FILE         change the cluster key in three steps. After each step, copy the file\n"
     "                    to all nodes and reload them. First, run it without a flag to add a new key.\n"
     "                    Once all clients trust the new key, run it with --switch to start using that\n"
     "                    key. Finally, run it with --finish to remove the old key\n"
     "\n"
     "  dtctl key new-cluster cluster.key\n"
     "  dtctl key new alice.key --name alice --cluster cluster.key -e db1,db2,db3\n"
     "  dtctl --key alice.key ls\n",
     dtctl_key_flags, 1, 3, dtctl_key},
    {"access", s_security, "init|add|grant|revoke|show|rm|check [NAME] [VERB PATH]",
     "manage principals (users), roles and permissions",
     "A principal is a user or service, identified by its client keys. It has roles and permissions.\n"
     "A permission is a VERB on a subtree: list, read, watch, write, lock, admin or all.\n"
     "The verb `all` stands for list, read, watch, write and lock. Use . as PATH for the whole tree.\n"
     "The verb `operate` takes no path, and allows the principal to manage nodes and groups.\n"
     "\n"
     "init [FILE]              create the first administrator, or a new one if the client key was lost.\n"
     "                         Run it on a node's machine, as root or as the node's user. It creates\n"
     "                         the key file FILE if needed (default: ~/.config/dongting/key).\n"
     "                         It uses the node's admin socket: --endpoint ipc://DIR/admin.sock.\n"
     "                         If the node is a follower, init first tries to make it the leader\n"
     "add NAME [KEY|FILE]      create a principal with this public key. If the principal already\n"
     "                         exists, add the key to it\n"
     "grant NAME VERB PATH     grant a permission. To give a principal a role, use `grant NAME role ROLE`.\n"
     "                         To give a role a permission, use `grant --role ROLE VERB PATH`\n"
     "revoke NAME VERB PATH    revoke a permission. To revoke a role or a client key, use\n"
     "                         `revoke NAME role ROLE` or `revoke NAME key KEY`\n"
     "show [NAME]              show all rules, or those of NAME. Without permission to see all rules,\n"
     "                         you see only your own rules\n"
     "rm NAME                  remove a principal and its limits, and end its sessions in every group\n"
     "check NAME VERB PATH     test a permission: prints yes, or prints no and exits with code 5\n"
     "\n"
     "  dtctl access init --cluster /etc/dongting/cluster.key\n"
     "  dtctl access add alice alice.key && dtctl access grant alice all app.billing\n"
     "  dtctl access grant anyone read app.common\n",
     dtctl_access_flags, 1, 4, dtctl_access},
    {"audit", s_security, "PATH FILE...", "search audit files for who changed or removed a key",
     "Reads a node's audit files, including rotated and gzipped ones. You can give the files in any\n"
     "order, and - means standard input. The command does not contact a node.\n"
     "\n"
     "It prints one line per write at or below PATH, oldest first: the time,\n"
     "the principal, the operation, the path and the result. Removing a directory counts as removing\n"
     "everything in it. Keys that expired are shown with the operation `expire`.\n"
     "The exit code is 12 if the files have gaps in the requested period.\n"
     "\n"
     "A sixth column gives details of administrative actions. To see actions that have no path, such as\n"
     "changes to members and groups, use . as PATH, and read the audit file of the node that\n"
     "handled the request.\n"
     "\n"
     "  dtctl audit app.db.url --file /var/log/dongting/audit.log*\n"
     "  dtctl audit app --since 2h --who alice audit.log\n"
     "  dtctl audit . --operation remove -o json audit.log audit.log.1\n",
     dtctl_audit_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_audit},
    {"quota", s_security, "set|show|rm [PATH]", "limit the number of keys or bytes in a subtree",
     "set     set or replace the quota on PATH. If you omit --keys, --bytes or --disk, that amount is not\n"
     "        limited. Use . as PATH for the whole tree\n"
     "show    print each quota at or below PATH: the path, the state (ok, near or full) and the usage.\n"
     "        It follows mount points, and fails if it cannot ask one of the mounted groups. A\n"
     "        quota above PATH that is near or full is noted on standard error\n"
     "rm      remove the quota on PATH. No keys are removed\n"
     "\n"
     "Quotas can be nested, and all of them apply. A write that would exceed a quota fails with exit\n"
     "code 8. A write that does not increase the usage is always allowed.\n"
     "\n"
     "  dtctl quota set app.billing --keys 100000 --bytes 64MiB\n"
     "  dtctl quota set . --bytes 2GiB --warn 70\n"
     "  dtctl quota show --near\n"
     "  dtctl quota rm app.billing\n",
     dtctl_quota_flags, 1, 2, dtctl_quota},
    {"limit", s_security, "set|show|rm [NAME] [LIMIT VALUE]...",
     "limit the connections, memory and request rate of one principal",
     "set NAME LIMIT VALUE...  set limits, and keep the principal's other limits\n"
     "show [NAME]              print the limits of all principals, or those of NAME\n"
     "rm NAME [LIMIT]...       lift these limits, or all limits of NAME\n"
     "\n"
     "The limits are stored with the access rules, and apply on each node of the cluster:\n"
     "\n"
     "connections              open connections\n"
     "request-bytes            size of the large requests that wait for an answer\n"
     "reply-bytes              size of the replies that the principal has not read\n"
     "watch-bytes              memory for its watches\n"
     "kept-bytes               unacknowledged replies that its sessions keep, in each group\n"
     "in-flight                number of unanswered requests\n"
     "writes                   writes per second\n"
     "\n"
     "  dtctl limit set alice connections 100 watch-bytes 16MiB\n"
     "  dtctl limit rm alice connections\n",
     NULL, 1, 16, dtctl_limit},
    {"token", s_security, "new|ls|revoke [PRINCIPAL] [ID]",
     "create, list or revoke tokens for the HTTP API and the console",
     "new PRINCIPAL        print a new token that has the principal's permissions. It needs --ttl. The\n"
     "                     principal's expired tokens are removed\n"
     "ls [PRINCIPAL]       list the id, principal, expiry and name of each token\n"
     "revoke PRINCIPAL ID  revoke the token with this id, or all its tokens with this name\n"
     "\n"
     "Send a token in the header Authorization: Bearer. new and revoke need the permission `admin` on\n"
     "@access.\n"
     "\n"
     "  dtctl token new shop --ttl 30d --name checkout > shop.token\n"
     "  dtctl token revoke shop checkout\n",
     dtctl_token_flags, 1, 3, dtctl_token},
    {"help", s_self, "[COMMAND]", "show the list of commands, or the help of one command",
     "  dtctl help\n"
     "  dtctl help import\n",
     NULL, 0, DTCTL_ARGUMENTS_MAX, dtctl_help},
    {"version", s_self, "", "show the version of dtctl, and of the node if one answers",
     "`dtctl --version` does not contact a node.\n"
     "\n"
     "  dtctl version\n",
     NULL, 0, 0, dtctl_version},
    {"shell", s_self, "", "run commands interactively or from a script",
     "Type commands without the leading `dtctl`. Quotes and comments work as in dtctl batch. Global\n"
     "flags given to the shell apply to every line, unless the line overrides them.\n"
     "\n"
     "On a terminal you get line editing, history, and Tab completion of commands and keys. The history\n"
     "is saved in ~/.dtctl_history, or in the file named by DTCTL_HISTORY. Lines that begin with a\n"
     "space are not saved. When it reads a file or a pipe, the shell stops at the first line that\n"
     "fails, and exits with that line's exit code.\n"
     "\n"
     "  dtctl shell\n"
     "  dtctl shell -o json < commands.txt\n",
     NULL, 0, 0, dtctl_shell},
    {"completion", s_self, "bash|zsh|fish", "print a Tab completion script for bash, zsh or fish",
     "  source <(dtctl completion bash)\n"
     "  source <(dtctl completion zsh)     run this after compinit\n"
     "  dtctl completion fish | source\n",
     NULL, 1, 1, dtctl_completion_script},
    {"complete", s_self, "-- WORDS... | --line LINE",
     "print the completions of a command line (used by the completion scripts)",
     "Prints one candidate per line. A trailing space means that the word is complete. The last of\n"
     "WORDS is the word being typed, and may be empty ('').\n"
     "\n"
     "  dtctl complete -- get app.\n",
     dtctl_complete_flags, 0, DTCTL_ARGUMENTS_MAX, dtctl_complete},
    {0},
};
// clang-format on

const dtctl_command_t *dtctl_commands (void)
{
    static dtctl_command_t all[DTCTL_COMMANDS_MAX + 1];
    if (all[0].name) {
        return all;
    }
    const dtctl_command_t *parts[] = {dtctl_data_commands, dtctl_program_commands, dtctl_topic_commands, s_other_commands,
                                      NULL};
    for (size_t i = 0, count = 0; parts[i]; i++) {
        for (const dtctl_command_t *command = parts[i]; command->name; command++) {
            dt_assert (count < DTCTL_COMMANDS_MAX);
            all[count++] = *command;
        }
    }
    return all;
}

const dtctl_command_t *dtctl_command_find (const char *name)
{
    const dtctl_command_t *command = dtctl_commands ();
    while (command->name && strcmp (command->name, name) != 0) {
        command++;
    }
    return command->name ? command : NULL;
}
