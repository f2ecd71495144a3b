// dtctl_commands - the table of commands: names, arguments, help.

#include <string.h>

#include "dtkv/cli/cluster/dtctl_level.h"
#include "dtkv/cli/cluster/dtctl_nodes.h"
#include "dtkv/cli/dtctl.h"
#include "dtkv/cli/shell/dtctl_flags.h"
#include "transport/protocol/protocol_settings.h"

static const char s_keys[] = "Keys";
static const char s_many[] = "Many keys at once";
static const char s_node[] = "Nodes";
static const char s_self[] = "This program";

#define SETTING_LINE(id, name, kind, low, high, preset, reader, level, rule)                       \
    "  " name ": " rule "\n"

const dtctl_command_t dtctl_commands[] = {
    {"put", s_keys, "KEY VALUE | KEY - | KEY --file FILE", "set a value",
     "VALUE may be empty (''); - reads standard input; both take any bytes.\n"
     "\n"
     "  dtctl put -p app.db.url postgres://db/app\n"
     "  dtctl put app.logo --file logo.png\n"
     "  date | dtctl put app.started -\n"
     "  dtctl put -s queue.job- work       creates queue.job-00000000000000000042, prints it\n"
     "  dtctl put --ttl 30s services.web.10-0-0-7 up\n",
     dtctl_put_flags, 1, 2, dtctl_put},
    {"ttl", s_keys, "KEY [DURATION]",
     "how long a temporary key still lives; or let it live so long",
     "Without a DURATION it prints how long the key or directory lives if nobody renews it. With\n"
     "one it lives so long from now on; that is no change: version and index stay.\n"
     "\n"
     "  dtctl ttl services.web.10-0-0-7\n"
     "  dtctl ttl services.web.10-0-0-7 30s\n",
     NULL, 1, 2, dtctl_ttl},
    {"lock", s_keys, "PATH [-- COMMAND...]", "run a command while holding a lock",
     "Waits for its turn, runs the command with DONGTING_LOCK_PATH and DONGTING_LOCK_TOKEN in its\n"
     "environment, and releases the lock when the command ends; its exit code is the command's.\n"
     "DTCTL_GUARD is there too, so that what dtctl writes in the command is refused (exit code 4)\n"
     "once the lock has passed on; --guard '' writes all the same.\n"
     "The lease is renewed meanwhile. If that fails the command and all that it has started are\n"
     "asked to end (SIGTERM) when a third of the lease is left and killed when a tenth is; if the\n"
     "lock is lost, at once: exit code 11. It is 4 if the lock was not had in time.\n"
     "What the command leaves working when it ends (`rsync ... &`) keeps the lock until it ends, "
     "too;\n"
     "a process that detached on purpose (nohup, setsid, ssh-agent) runs on without the lock.\n"
     "So does a shell that only waits for such a process. Detach a pipeline as a whole:\n"
     "setsid sh -c 'server | logger' &. A detached server inherits DTCTL_GUARD, so its own dtctl\n"
     "writes fail once the lock is released: start it with env -u DTCTL_GUARD setsid server &.\n"
     "A guarded write also fails if its key is in another group than the lock (dtctl mounts).\n"
     "The token rises with each grant: have what the command changes refuse lower ones. Without\n"
     "a command it prints the token and holds the lock until it is interrupted.\n"
     "\n"
     "  dtctl lock jobs.nightly -- ./backup.sh\n"
     "  dtctl lock jobs.nightly --wait 0ms --lease 30s -- ./backup.sh --all\n"
     "  dtctl lock gpu --semaphore 4 --value $(hostname) -- ./train\n"
     "  dtctl lock --list jobs.nightly\n",
     dtctl_lock_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_lock},
    {"elect", s_keys, "PATH [-- COMMAND...]", "stand for election, and run a command while leading",
     "As dtctl lock, with the candidate's name for others to read. --observe prints the token and\n"
     "value of the leader and of each new one, token 0 for none.\n"
     "\n"
     "  dtctl elect scheduler --value $(hostname) -- ./scheduler\n"
     "  dtctl elect scheduler --observe -o json\n",
     dtctl_elect_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_elect},
    {"session", s_keys, "open|ls|keepalive|close [ID]", "sessions, as other programs use them",
     "open prints the id of a new session. It ends when neither a keepalive nor a write of it "
     "came\n"
     "for its time to live, or by close; all that it owns goes with it. Exit code 3: it has "
     "ended.\n"
     "It belongs to one group: for what lives behind a mount point give --group to each command.\n"
     "ls shows the group's sessions, how long each still lives and how many keys it owns; with "
     "-l,\n"
     "or of one ID, those keys too.\n"
     "Session 0 means no session. In JSON, session and owner_session are numbers, which jq and\n"
     "JavaScript may round; session_id and owner_session_id are the exact ids as strings.\n"
     "\n"
     "  id=$(dtctl session open --ttl 30s)\n"
     "  dtctl put --session $id --owned services.web.7 up\n"
     "  dtctl session keepalive $id\n"
     "  dtctl session ls $id\n"
     "  dtctl session close $id\n"
     "  id=$(dtctl session open --id 4711 --ttl 720h)   the same $id again, once it has ended\n"
     "  dtctl put --attach $id app.banner 'all is well'\n",
     dtctl_session_flags, 1, 2, dtctl_session},
    {"unlock", s_keys, "PATH", "end the grant of whoever holds a lock",
     "Whoever runs under it is told at its next renewal; its guarded writes are refused at once.\n"
     "\n"
     "  dtctl unlock jobs.nightly --force\n"
     "  dtctl unlock jobs.nightly --force --token 1234\n",
     dtctl_unlock_flags, 1, 1, dtctl_unlock},
    {"get", s_keys, "KEY", "print a value",
     "Writes the bytes of the value and nothing else. On a terminal control characters are\n"
     "escaped and a newline is added.\n"
     "\n"
     "  dtctl get app.db.url\n"
     "  dtctl get app.logo > logo.png\n"
     "  dtctl get -o json app.db.url\n"
     "  dtctl get -l app.db.url            its size, version, index, time\n"
     "  dtctl get --at 1234 app.db.url     what it was\n",
     dtctl_get_flags, 1, 1, dtctl_get},
    {"rm", s_keys, "KEY", "remove a value or a directory",
     "A directory that is not empty needs -r, and -y or an answer on the terminal. A subtree\n"
     "larger than the node's batch_items_max goes in several steps. With --prefix, --from or --to\n"
     "KEY stays, and of its children the values that have such names go.\n"
     "\n"
     "  dtctl rm app.db.url\n"
     "  dtctl rm -rn app                   how many would go?\n"
     "  dtctl rm -ry app\n"
     "  dtctl rm app.jobs --to 2026-01-01 -y\n",
     dtctl_remove_flags, 1, 1, dtctl_remove},
    {"incr", s_keys, "KEY [NUMBER]", "add to a number",
     "The value is a decimal number; NUMBER (1) may be negative. A missing key counts as 0.\n"
     "Prints the sum. Exit code 4 if the value is no number, or the sum would be out of range.\n"
     "\n"
     "  dtctl incr app.visits\n"
     "  dtctl incr -p app.stock.bolts 500\n"
     "  dtctl incr app.stock.bolts -12\n",
     dtctl_parents_flags, 1, 2, dtctl_increment},
    {"mv", s_keys, "KEY NEW-KEY", "move a value or a directory with all that is below it",
     "At once, whatever reads meanwhile. NEW-KEY must be free (exit code 4), and not below KEY. At "
     "most\n"
     "the node's batch_items_max keys (exit code 8); locks and temporary keys do not move.\n"
     "\n"
     "  dtctl mv app.next app.current\n"
     "  dtctl mv -p app archive.2026.app\n",
     dtctl_parents_flags, 2, 2, dtctl_move},
    {"mkdir", s_keys, "PATH", "create a directory",
     "With -p the directories above it too, and it is fine if it is there.\n"
     "\n"
     "  dtctl mkdir -p app.db\n",
     dtctl_mkdir_flags, 1, 1, dtctl_mkdir},
    {"ls", s_keys, "[PATH]", "list a directory",
     "Names in byte order, directories with a dot behind. Control characters and bytes that\n"
     "are no UTF-8 are escaped. Without PATH the root.\n"
     "\n"
     "  dtctl ls\n"
     "  dtctl ls -lR app\n"
     "  dtctl ls -Rv app                   names and values, separated by a tab\n"
     "  dtctl ls -R --count-only app       a mount point counts as one\n"
     "  dtctl ls -o json app | jq -r .name.text\n"
     "  dtctl ls app.users --prefix adm\n"
     "  dtctl ls app.jobs --from 2026-01-31 --to 2026-02 --reverse --limit 10\n",
     dtctl_list_flags, 0, 1, dtctl_list},
    {"tree", s_keys, "[PATH]", "draw a directory",
     "  dtctl tree app\n"
     "  dtctl tree -L 2\n",
     dtctl_tree_flags, 0, 1, dtctl_tree},
    {"mount", s_keys, "PATH GROUP", "let a subtree live in another raft group",
     "Its keys keep their names; clients find them. PATH must be free or an empty directory, "
     "unless\n"
     "--replace is given; what the group holds there already is seen from then on. If it fails "
     "half\n"
     "way, the same command finishes it. One request cannot change keys of two groups.\n"
     "\n"
     "  dtctl mount sensors 102\n"
     "  dtctl mount -p eu.orders 103\n",
     dtctl_mount_flags, 2, 2, dtctl_mount},
    {"unmount", s_keys, "PATH", "let a subtree live in the group of its parent again",
     "It must be empty, unless --remove is given, and is an empty directory afterwards.\n"
     "\n"
     "  dtctl export sensors /tmp/sensors && dtctl unmount --remove sensors\n"
     "  dtctl import /tmp/sensors --to sensors\n",
     dtctl_unmount_flags, 1, 1, dtctl_unmount},
    {"mounts", s_keys, "", "which subtrees live in which groups",
     "A line for each: path, tab, group. Group 0: the subtree has left the group that --group "
     "names.\n"
     "\n"
     "  dtctl mounts\n"
     "  dtctl mounts -o table\n",
     NULL, 0, 0, dtctl_mounts},
    {"quota", s_keys, "set|show|rm [PATH]", "how much may stand below a path",
     "set     says all that holds: what is not given is not limited. `.` is the whole group.\n"
     "show    a line for each quota at and below PATH: path, tab, ok, near or full, what is used.\n"
     "rm      takes the limit away, and no key.\n"
     "Quotas may lie within each other; all of them hold. Writes that would go over one are "
     "refused\n"
     "with exit code 8. What makes nothing larger always works.\n"
     "\n"
     "  dtctl quota set app.billing --keys 100000 --bytes 64MiB\n"
     "  dtctl quota set . --bytes 2GiB --warn 70\n"
     "  dtctl quota show --near\n"
     "  dtctl quota rm app.billing\n",
     dtctl_quota_flags, 1, 2, dtctl_quota},
    {"watch", s_keys, "PATH [-- COMMAND...]", "follow changes as they happen",
     "A line for each: index, put or remove, path (a directory with a dot behind), value. Nothing\n"
     "need be at PATH. It goes on over restarts and changes of nodes, each change once; give the\n"
     "last index printed to --from to go on later. Exit code 12: no node remembers that far back.\n"
     "A command runs once for each change, one after the other, with DONGTING_WATCH_INDEX, "
     "_CHANGE,\n"
     "_PATH, _VALUE (at most 64 KiB) and _COUNT in its environment and the value on its standard\n"
     "input. If it fails the watch ends with its exit code.\n"
     "A watch covers one group. It reports nothing behind a mount point below PATH, not even with\n"
     "--initial: watch each such mount point separately. A note on standard error names those that\n"
     "exist when the watch begins, if you may list PATH.\n"
     "\n"
     "  dtctl watch app\n"
     "  dtctl watch -i app.db -o json | jq -r .path.text\n"
     "  dtctl watch app --from 1234 --only remove\n"
     "  dtctl watch app.users --prefix adm\n"
     "  dtctl watch app.flag -n 1 -w 30s             wait for a change\n"
     "  dtctl watch -i services.web --together -- ./reload.sh\n"
     "  dtctl watch --list -o table\n",
     dtctl_watch_flags, 0, DTCTL_ARGUMENTS_MAX, dtctl_watch},
    {"diff", s_keys, "PATH FROM [TO]", "what changed below a path between two indexes",
     "A line for each node that is not as it was: + created, - removed, ~ changed, its path (a\n"
     "directory with a dot behind), the values before and after. Without TO up to now. What was\n"
     "created and removed in between is left out. A node remembers its last changes only.\n"
     "\n"
     "  dtctl diff app 1234\n"
     "  dtctl diff -o json . 1234 2000\n",
     dtctl_diff_flags, 2, 3, dtctl_diff},
    {"forget", s_keys, "INDEX", "drop what nodes remember of the time up to an index",
     "On all nodes of the group. get --at, diff and watches that ask for an older state are told\n"
     "that it is gone. What is there now stays, of course.\n"
     "\n"
     "  dtctl forget 123456\n",
     NULL, 1, 1, dtctl_forget},
    {"audit", s_keys, "PATH FILE...", "who changed a key, or removed it",
     "Reads audit files of a node, rotated and zipped ones too, in any order; - is standard input. "
     "No\n"
     "node is asked. A line for each path that was written at or below PATH, the newest last: "
     "when,\n"
     "who, what, path, how it ended. The removal of a directory is also that of all below it; "
     "what\n"
     "ended by itself is `expire`. Exit code 12 if lines of that time are missing in the files.\n"
     "Administrative acts have details in a sixth column. Those without a path, such as changes "
     "of\n"
     "members and groups, are shown for the PATH . and are in the file of the node that answered.\n"
     "\n"
     "  dtctl audit app.db.url --file /var/log/dongting/audit.log*\n"
     "  dtctl audit app --since 2h --who alice audit.log\n"
     "  dtctl audit . --operation remove -o json audit.log audit.log.1\n",
     dtctl_audit_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_audit},
    {"revert", s_keys, "PATH INDEX", "bring a subtree back to what it was at an index",
     "All of it at once, unless something below PATH changes meanwhile: then nothing happens "
     "(exit\n"
     "code 4). At most the node's batch_items_max keys (8). Locks and temporary keys are left as "
     "they\n"
     "are. A node remembers its last changes only. What revert did can be reverted, too.\n"
     "\n"
     "  dtctl revert -n app 1234           what would be done?\n"
     "  dtctl revert app 1234\n",
     dtctl_revert_flags, 2, 2, dtctl_revert},
    {"cas", s_keys, "KEY CONDITION NEW | --remove", "set or remove a key if a condition holds",
     "One CONDITION: --value V, --version N, --index N or --absent. Exit code 4 if it does not\n"
     "hold; nothing is changed then.\n"
     "\n"
     "  dtctl cas app.leader --absent node-1\n"
     "  dtctl cas app.leader --value node-1 node-2\n"
     "  dtctl cas app.leader --version 7 --remove\n",
     dtctl_cas_flags, 1, 2, dtctl_cas},
    {"batch", s_many, "FILE | -", "carry out puts, removals and reads from a file",
     "A line is `put KEY VALUE`, `rm KEY` or `get KEY`; # begins a comment. Words with blanks\n"
     "stand in quotes: '...' as it is, \"...\" with \\\\ \\\" \\n \\r \\t \\0 \\xNN.\n"
     "Or the file is a table as spreadsheets save it, with the columns put, KEY, VALUE. Text is\n"
     "UTF-8 or UTF-16.\n"
     "Each line has its own result; the exit code is that of the first failure.\n"
     "\n"
     "  printf 'put app.a 1\\nput app.b \"two words\"\\nget app.a\\n' | dtctl batch -p -\n"
     "  dtctl batch --atomic changes.txt\n",
     dtctl_batch_flags, 1, 1, dtctl_batch},
    {"txn", s_many, "LINE... | -", "conditions, then or else: all of it at once, or nothing",
     "Lines: `if CONDITION`, `then OPERATION`, `else OPERATION`; further ones of the same kind "
     "need\n"
     "no word in front. CONDITION: exists KEY, absent KEY, value KEY VALUE, version KEY N,\n"
     "index KEY N, create-index KEY N, owner KEY SESSION, child-version KEY N, lock KEY TOKEN;\n"
     "before VALUE, N and SESSION may stand =, !=, < or >, for which a missing key has N 0, and\n"
     "--children before KEY asks it of all children. OPERATION: get KEY,\n"
     "ls [-r] KEY, put [-p] [--previous] [--attach=ID] KEY VALUE, rm [-r] [--previous] KEY,\n"
     "mkdir [-p] KEY, mv [-p] FROM TO, incr [-p] KEY [N]. Quotes and comments as in batch. Or "
     "JSON:\n"
     "{\"if\": [...], \"then\": [...], \"else\": [...]}, items such as {\"verb\": \"put\",\n"
     "\"path\": \"a\", \"value\": {\"base64\": \"AA==\"}}, and \"number\", \"to\", \"parents\"...\n"
     "Exit code 0: the conditions held; 10: they did not, `else` was carried out.\n"
     "\n"
     "  dtctl txn 'if version app.db 7' 'then put app.db new' 'else get app.db'\n"
     "  dtctl txn 'if absent app.old' 'then put -p app.a \"two words\"' 'incr app.count'\n"
     "  dtctl txn 'if version --children app.jobs < 2' 'then put app.state new'\n"
     "  dtctl txn -f change.txt\n"
     "  dtctl txn -o json - < change.json\n",
     dtctl_transaction_flags, 0, DTCTL_ARGUMENTS_MAX, dtctl_transaction},
    {"import", s_many, "DIR --to PATH", "store the files of a directory",
     "Files become values, directories directories. In a name `.` becomes %2E and `%` %25. A\n"
     "symbolic link becomes a value that holds its target, under its name and %@; a relative\n"
     "target outside of DIR is stored from the root. Modes, owners and times are not kept.\n"
     "Skipped, with a message: devices, sockets, pipes, what cannot be read, files over the "
     "limit.\n"
     "All other files are taken, those of editors (foo~) too. Of a ConfigMap or Secret that\n"
     "Kubernetes has mounted its files are taken, whatever --links says.\n"
     "Running it again is harmless and completes what was cut off. Keys that are no longer in\n"
     "DIR stay.\n"
     "\n"
     "  dtctl import /etc --to etc\n"
     "  dtctl import conf --to app.conf --links follow --max-file-size 64KiB\n",
     dtctl_import_flags, 1, 1, dtctl_import},
    {"import-etcd", s_many, "FROM [--to ENDPOINT]",
     "copy a running etcd, and follow it until you switch over",
     "Keys, values and leases of FROM go to the gateway dtetcd, or to whatever speaks etcd's v3\n"
     "API: the other way round it leads back. Changes follow as they happen, each transaction as\n"
     "one. It says when both are equal, goes on when a side was away, and ends with Ctrl-C: exit\n"
     "code 0 if both were equal then. Versions and revisions count anew.\n"
     "An ENDPOINT is [http[s]://][USER:PASSWORD@]HOST:PORT, or several by comma.\n"
     "\n"
     "  dtctl import-etcd old1:2379,old2:2379 --to http://127.0.0.1:2379\n"
     "  dtctl import-etcd 127.0.0.1:2379 --to old1:2379 --replace       back again\n",
     dtctl_import_etcd_flags, 1, 1, dtctl_import_etcd},
    {"export", s_many, "PATH DIR", "write a subtree into files",
     "The reverse of import, for every key. DIR is created if missing; files there are replaced\n"
     "and keep their rights, others stay. New ones are for you only: values may be secrets.\n"
     "Names never lead out of DIR. A name that no file can have gets one that ends with .dtkey,\n"
     "URL-encoded: /app/host is in %2Fapp%2Fhost.dtkey, for import to find.\n"
     "Skipped, with a message: keys in whose place is a directory, pipe or device.\n"
     "\n"
     "  dtctl export etc /tmp/etc-copy && diff -r /etc /tmp/etc-copy\n",
     dtctl_export_flags, 2, 2, dtctl_export},
    {"ping", s_node, "", "measure the way to a node and back",
     "  dtctl ping\n"
     "  dtctl -e db1:9332 ping -c 5\n",
     dtctl_ping_flags, 0, 0, dtctl_ping},
    {"status", s_node, "", "what a node says of itself",
     "  dtctl status\n"
     "  dtctl status -o json\n",
     NULL, 0, 0, dtctl_status},
    {"slow", s_node, "", "the requests that took longest, and where their time went",
     "Asks each node of the group for the slowest requests of each minute of the last hour. A "
     "line\n"
     "for each, the slowest first: when, how long, at which node, what, milliseconds in each "
     "stage.\n"
     "Those that went the same way together have one line. Disk and quorum begin at the same "
     "time.\n"
     "Of all groups, or of that which --group names.\n"
     "\n"
     "  dtctl slow\n"
     "  dtctl slow -o json | jq 'select(.took_us > 100000)'\n",
     dtctl_slow_flags, 0, 0, dtctl_slow},
    {"info", s_node, "", "version, cluster, groups and limits of a node",
     "  dtctl info\n"
     "  dtctl info -o json | jq .value_bytes_max\n",
     NULL, 0, 0, dtctl_info},
    {"node", s_node, "settings [NAME...] | set NAME VALUE...",
     "what a node is set to; change it while it runs",
     "settings  a line for each: name, value, where it is from; `live`: set can change it.\n"
     "set       holds at once, until the node starts again; with --keep from then on, too.\n"
     "          It beats what flags, environment and file say; with `default` those hold again.\n"
     "\n"
     "  dtctl node settings\n"
     "  dtctl node set log-level debug slow-request 20ms\n"
     "  dtctl node set --all --keep client-writes-max 5000\n"
     "  dtctl node set log-level default\n",
     dtctl_node_flags, 1, DTCTL_ARGUMENTS_MAX, dtctl_node},
    {"members", s_node, "", "the nodes of the group, who leads, how far each is",
     "A leader's view if one answers; without one, who belongs to the group.\n"
     "\n"
     "  dtctl members -o table\n",
     NULL, 0, 0, dtctl_members},
    {"member", s_node, "ls | add|promote|demote|remove|replace ID",
     "change who belongs to the group",
     "add has a node become a voter: it is an observer until it has caught up, with --observer "
     "for\n"
     "good. The group sees to that by itself, whether dtctl waits for it or not; members shows "
     "how\n"
     "far it is, config abort ends it. Start a new node with --join yes before; one that runs is\n"
     "given the group, and needs no --peer and --service if another group has it. replace OLD NEW\n"
     "does so for NEW and takes OLD out in the same change, be it alive or dead. Each prints the\n"
     "configuration before and after and how many failures it tolerates. What would leave no live\n"
     "quorum is refused unless forced. Repeating what is done is no error; add with another "
     "--peer\n"
     "or --service tells the group that the node has moved there.\n"
     "\n"
     "  dtctl member add 4 --peer tcp://10.0.0.4:9331 --service tcp://10.0.0.4:9332 -t 5m\n"
     "  dtctl member replace 2 4 --peer tcp://10.0.0.4:9331 --service tcp://10.0.0.4:9332 -t 5m\n"
     "  dtctl member remove 2 --dry-run\n",
     dtctl_member_flags, 1, 3, dtctl_member},
    {"group", s_node,
     "ls | rm|status|restart|show ID | add ID [KEY=VALUE...] | set ID KEY=VALUE...",
     "raft groups that come and go while nodes run",
     "One command does it on all nodes, each asked for itself. Nodes are those of the group that\n"
     "--group names, and those of --node. If one does not answer, run the same command again: "
     "what\n"
     "is done stays done.\n"
     "\n"
     "add     makes a new group, with settings as set takes them, and waits until it has a "
     "leader.\n"
     "        machine=NAME: with this state machine of the nodes' program. An id is never used "
     "twice.\n"
     "rm      takes the group from all its nodes: refuses new requests, answers those accepted, "
     "and\n"
     "        says where the data is kept. With --on 3 only from node 3, which was taken out of "
     "it.\n"
     "restart starts a group again where it has failed, after its disk was mended; with --on 3 "
     "on\n"
     "        node 3, whatever its state.\n"
     "set     changes settings of the group, on all its nodes and while it serves; all but "
     "machine.\n"
     "        `default`: as each node is set.\n"
     "show    tells the settings in force.\n"
     "status  shows one group, ls all of them: which node has it, who leads, what has failed.\n"
     "\n"
     "Settings:\n" GROUP_SETTINGS_TABLE (
         SETTING_LINE) "\n"
                       "  dtctl group add 103 --voters 1,2,3 history-bytes-max=1MiB\n"
                       "  dtctl --group 103 put greeting hello\n"
                       "  dtctl group set 103 sleep-after=0s history-bytes-max=default\n"
                       "  dtctl group rm 103 --dry-run\n",
     dtctl_group_flags, 1, 2 + GROUP_SETTINGS, dtctl_groups},
    {"cluster", s_node, "", "every node of the group: role, indexes, lag, disk",
     "Asks each node itself. The exit code is 6 if one does not answer or is not well.\n"
     "Also shows each node's version, and the oldest version that it can go back to with all\n"
     "the groups that it hosts.\n"
     "\n"
     "  dtctl cluster -o table\n",
     NULL, 0, 0, dtctl_cluster},
    {"level", s_node, "show|raise", "show the feature level of all groups, or finish an upgrade",
     "After an upgrade a group keeps its feature level until a request needs a higher one. That\n"
     "request is refused while a member is down, so raise the level once you want to keep the\n"
     "new version. Afterwards nodes cannot go back to a version that lacks the level.\n"
     "\n"
     "Covers every group on the nodes that can be found through the groups' members. The exit\n"
     "code is 6 if a node does not answer or a group was not raised; the output says why.\n"
     "\n"
     "  dtctl level show\n"
     "  dtctl level raise\n",
     dtctl_level_flags, 1, 1, dtctl_level},
    {"config", s_node, "commit|abort", "finish or undo a change that was left half done",
     "One that was prepared only, see member --prepare, or whose leader failed. abort also has "
     "nodes\n"
     "stay observers that were to vote once they have caught up.\n"
     "\n"
     "  dtctl member remove 3 --prepare\n"
     "  dtctl config commit --dry-run\n"
     "  dtctl config abort\n",
     dtctl_config_flags, 1, 1, dtctl_config},
    {"transfer-leader", s_node, "[ID]", "have another node lead: ID, or whoever is fit",
     "  dtctl transfer-leader 2\n", NULL, 0, 1, dtctl_transfer},
    {"snapshot", s_node, "take | save FILE | save --all DIR | status FILE | restore FILE PATH",
     "have the node take a snapshot; save it here: a backup; verify that; bring back a subtree",
     "save brings all of the group, as it is now, into FILE, while others write; with --all each\n"
     "group of the node into a file in DIR. `dtd --restore` makes a new cluster of either.\n"
     "A backup has every write acknowledged before it began, so it fails at a node that is cut\n"
     "off or behind; --consistency stale saves what that node has.\n"
     "A file is there whole or as it was before, and for its owner to read; - is standard output.\n"
     "status reads a saved file, without a node: exit code 9 if it is damaged.\n"
     "For status and restore - is standard input, which takes room in /tmp while it is read.\n"
     "restore makes the subtree at PATH what it was, in the running cluster: by writes, at once if "
     "a\n"
     "node takes that much, else in steps; run it again if it ends half way. Locks, temporary "
     "keys\n"
     "and mount points are left out, and left as they are. It takes memory for all of the backup.\n"
     "\n"
     "  dtctl snapshot save monday.snapshot --timeout 5m\n"
     "  dtctl snapshot save - | gzip > monday.snapshot.gz\n"
     "  dtctl snapshot status monday.snapshot\n"
     "  zcat monday.snapshot.gz | dtctl snapshot status -\n"
     "  dtctl snapshot restore monday.snapshot app.db --dry-run\n"
     "  dtctl snapshot restore monday.snapshot app.db --to old.db\n",
     dtctl_snapshot_flags, 1, 3, dtctl_snapshot},
    {"debug", s_node, "bundle [FILE]", "what a maintainer needs to know of every node, in a text",
     "Status, members, settings, measurements, slow requests and the last lines of the log of "
     "each\n"
     "node of the group, and which do not answer. No keys of the tree, no values, no secrets; "
     "names\n"
     "of machines, addresses and paths of files are in there. Look through it before you pass it "
     "on.\n"
     "FILE is dongting-DATE-TIME.txt if none is named; - is standard output.\n"
     "\n"
     "  dtctl debug bundle\n"
     "  dtctl debug bundle - | less\n",
     dtctl_debug_flags, 1, 2, dtctl_debug},
    {"key", s_node, "new-cluster|new|show|trust|rotate [FILE...]", "keys for encrypted connections",
     "Works with files and asks no node. It shows public keys only; the secret ones stay in files\n"
     "that nobody but their owner can read.\n"
     "\n"
     "new-cluster FILE    the cluster's key, to be copied to every node and to nobody else\n"
     "new [FILE]          a client's key (~/.config/dongting/key)\n"
     "show [FILE]         what is in a file, without its secrets\n"
     "trust FILE CLUSTER  have a client's file know the cluster's key, or its new one: CLUSTER is\n"
     "                    the cluster's file, or its public key, or both as NEW,OLD\n"
     "rotate FILE         change the cluster key in three steps. After each step, copy the file\n"
     "                    to all nodes and reload them. Without a flag: add a new key. With\n"
     "                    --switch, once all clients trust the new key: present it. With\n"
     "                    --finish: remove the old key\n"
     "\n"
     "  dtctl key new-cluster cluster.key\n"
     "  dtctl key new alice.key --name alice --cluster cluster.key -e db1,db2,db3\n"
     "  dtctl --key alice.key ls\n",
     dtctl_key_flags, 1, 3, dtctl_key},
    {"access", s_node, "init|add|grant|revoke|show|rm|check [NAME] [VERB PATH]", "who may do what",
     "A principal has keys, roles and grants. A grant is a verb for a subtree: list, read, watch,\n"
     "write, lock, all (of these), admin; . is everything. operate, without a path, is about "
     "nodes\n"
     "and groups.\n"
     "\n"
     "init [FILE]              the first administrator, or another when the key was lost: on a\n"
     "                         node's machine, as root or the node's user. FILE is made if it is\n"
     "                         not there (~/.config/dongting/key)\n"
     "add NAME [KEY|FILE]      a principal with this public key; one more key, if he is there\n"
     "grant NAME VERB PATH     also grant NAME role ROLE, grant --role ROLE VERB PATH\n"
     "revoke NAME VERB PATH    also revoke NAME role ROLE, revoke NAME key KEY\n"
     "show [NAME]              all rules, or one; who may not see all: his own\n"
     "rm NAME                  remove a principal and end its sessions in every group\n"
     "check NAME VERB PATH     yes, or no and exit code 5; nothing is done\n"
     "\n"
     "  dtctl access init --cluster /etc/dongting/cluster.key\n"
     "  dtctl access add alice alice.key && dtctl access grant alice all app.billing\n"
     "  dtctl access grant anyone read app.common\n",
     dtctl_access_flags, 1, 4, dtctl_access},
    {"help", s_self, "[COMMAND]", "show help",
     "  dtctl help\n"
     "  dtctl help import\n",
     NULL, 0, DTCTL_ARGUMENTS_MAX, dtctl_help},
    {"version", s_self, "", "version of this program, and of the node if one answers",
     "`dtctl --version` asks no node.\n"
     "\n"
     "  dtctl version\n",
     NULL, 0, 0, dtctl_version},
    {"shell", s_self, "", "take command lines one after the other",
     "Lines as after `dtctl`, with the quotes and comments of batch. Global flags given to the "
     "shell\n"
     "hold for each line that does not give its own. On a terminal lines can be edited, found "
     "again\n"
     "(~/.dtctl_history, or the file that DTCTL_HISTORY names; not those that begin with a blank)\n"
     "and completed with Tab, keys of the tree included. From a file or a pipe it stops at the "
     "first\n"
     "line that fails, with its exit code.\n"
     "\n"
     "  dtctl shell\n"
     "  dtctl shell -o json < commands.txt\n",
     NULL, 0, 0, dtctl_shell},
    {"completion", s_self, "bash|zsh|fish",
     "print a script that has a shell complete command lines",
     "  source <(dtctl completion bash)\n"
     "  source <(dtctl completion zsh)     after compinit\n"
     "  dtctl completion fish | source\n",
     NULL, 1, 1, dtctl_completion_script},
    {"complete", s_self, "-- WORDS... | --line LINE",
     "print how a command line may go on, for those scripts",
     "One possibility a line; a blank behind it says that the word is complete. The last of WORDS "
     "is\n"
     "the one begun, perhaps ''.\n"
     "\n"
     "  dtctl complete -- get app.\n",
     dtctl_complete_flags, 0, DTCTL_ARGUMENTS_MAX, dtctl_complete},
    {0},
};

const dtctl_command_t *dtctl_command_find (const char *name)
{
    const dtctl_command_t *command = dtctl_commands;
    while (command->name && strcmp (command->name, name) != 0) {
        command++;
    }
    return command->name ? command : NULL;
}
