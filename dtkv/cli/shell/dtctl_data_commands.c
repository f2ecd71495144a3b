// dtctl_data_commands - the part of the command table for keys, transactions and history.

#include "dtkv/cli/data/dtctl_raise_index.h"
#include "dtkv/cli/data/dtctl_versions.h"
#include "dtkv/cli/shell/dtctl_commands.h"
#include "dtkv/cli/shell/dtctl_flags.h"

static const char s_keys[] = "Read and write keys";
static const char s_transactions[] = "Transactions and batches";
static const char s_history[] = "Watches and history";

static const dtctl_flag_t s_versions_flags[] = {
    {"count", 0, "NUMBER", "keep at most this many earlier versions of each key; 0: no limit",
     false},
    {"age", 0, "DURATION", "keep a version at most this long after it was replaced; 0: no limit",
     false},
    {"off", 0, NULL, "stop keeping versions, and delete them", false},
    {"yes", 'y', NULL, "do not ask for confirmation", false},
    {0},
};
static const dtctl_flag_t s_log_flags[] = {
    {"count", 'n', "NUMBER", "show only this many writes", false},
    {"keys-only", 0, NULL, "do not show values", false},
    {0},
};
static const dtctl_flag_t s_forget_flags[] = {
    {"versions", 0, NULL, "take a path instead of INDEX, and also erase its kept values", false},
    {0},
};

static const dtctl_flag_t s_raise_index_flags[] = {
    {"by", 0, NULL, "add NUMBER to the present index, instead of raising the index to NUMBER",
     false},
    {0},
};

// clang-format off
const dtctl_command_t dtctl_data_commands[] = {
    {"get", s_keys, "KEY", "print the value of a key",
     "Writes the exact bytes of the value and nothing else. On a terminal, it escapes control\n"
     "characters and adds a newline.\n"
     "\n"
     "  dtctl get app.db.url\n"
     "  dtctl get app.logo > logo.png\n"
     "  dtctl get -o json app.db.url\n"
     "  dtctl get -l app.db.url            show its size, version, index and time\n"
     "  dtctl get --at 1234 app.db.url     show the value that it had at index 1234\n",
     dtctl_get_flags, 1, 1, dtctl_get},
    {"put", s_keys, "KEY VALUE | KEY - | KEY --file FILE", "set the value of a key",
     "A key is a path of names joined by dots, such as app.db.url. VALUE may be empty ('').\n"
     "Use - to read the value from standard input. Standard input and --file accept any bytes.\n"
     "\n"
     "If a temporary key has expired, --keep-ttl creates a permanent key in its place. To prevent\n"
     "that, add --ttl or --owned, which then apply only to a new key (from feature level 11).\n\n"
     "  dtctl put -p app.db.url postgres://db/app\n"
     "  dtctl put app.logo --file logo.png\n"
     "  date | dtctl put app.started -\n"
     "  dtctl put -s queue.job- work       create queue.job-00000000000000000042 and print that key\n"
     "  dtctl put --ttl 30s services.web.10-0-0-7 up\n",
     dtctl_put_flags, 1, 2, dtctl_put},
    {"ls", s_keys, "[PATH]", "list a directory",
     "Lists names in byte order. The name of a directory ends with a dot. Control characters and\n"
     "bytes that are not valid UTF-8 are escaped. Without PATH, it lists the root directory.\n"
     "With -l, a topic has the type q, and its consumers have the type c. Inside a topic, @timers,\n"
     "@producers and @source hold its timers, its named producers and the source of its change feed.\n"
     "\n"
     "  dtctl ls\n"
     "  dtctl ls -lR app\n"
     "  dtctl ls -Rv app                   print names and values, separated by a tab\n"
     "  dtctl ls -R --count-only app       count the entries; a mount point counts as one entry\n"
     "  dtctl ls -o json app | jq -r .name.text\n"
     "  dtctl ls app.users --prefix adm\n"
     "  dtctl ls app.jobs --from 2026-01-31 --to 2026-02 --reverse --limit 10\n",
     dtctl_list_flags, 0, 1, dtctl_list},
    {"rm", s_keys, "KEY", "remove a key or a directory",
     "To remove a directory that is not empty, give -r, and confirm on the terminal or with -y.\n"
     "A subtree with more temporary entries than batch_items_max (see dtctl info) is removed in\n"
     "several steps. Below feature level 10, permanent entries count too.\n"
     "If the subtree contains a topic, nothing is removed; use dtctl topic rm first.\n"
     "With --prefix, --from or --to, KEY names a directory. Only the matching keys in that directory\n"
     "are removed. The directory itself and its subdirectories are kept.\n"
     "\n"
     "  dtctl rm app.db.url\n"
     "  dtctl rm -rn app                   count what would be removed\n"
     "  dtctl rm -ry app\n"
     "  dtctl rm app.jobs --to 2026-01-01 -y\n",
     dtctl_remove_flags, 1, 1, dtctl_remove},
    {"tree", s_keys, "[PATH]", "show a directory and its contents as a tree",
     "  dtctl tree app\n"
     "  dtctl tree -L 2\n",
     dtctl_tree_flags, 0, 1, dtctl_tree},
    {"mkdir", s_keys, "PATH", "create a directory",
     "With -p, it also creates missing parent directories, and succeeds if the directory exists.\n"
     "\n"
     "  dtctl mkdir -p app.db\n",
     dtctl_mkdir_flags, 1, 1, dtctl_mkdir},
    {"mv", s_keys, "KEY NEW-KEY", "move or rename a key or a directory",
     "The move is atomic: readers see either the old or the new state. NEW-KEY must not exist (exit\n"
     "code 4) and must not be inside KEY. A move of more than batch_items_max keys (see dtctl info)\n"
     "fails with exit code 8. Locks and temporary keys cannot be moved.\n"
     "\n"
     "  dtctl mv app.next app.current\n"
     "  dtctl mv -p app archive.2026.app\n",
     dtctl_parents_flags, 2, 2, dtctl_move},
    {"incr", s_keys, "KEY [NUMBER]", "add to a counter",
     "Adds NUMBER (default: 1; may be negative) to the decimal number stored in KEY, and prints the\n"
     "sum. A missing key counts as 0. The exit code is 4 if the stored value is not a number or the\n"
     "sum would overflow.\n"
     "\n"
     "  dtctl incr app.visits\n"
     "  dtctl incr -p app.stock.bolts 500\n"
     "  dtctl incr app.stock.bolts -12\n",
     dtctl_parents_flags, 1, 2, dtctl_increment},
    {"ttl", s_keys, "KEY [DURATION]", "show or renew the time to live of a temporary key",
     "Without DURATION, it prints the time left until the key or directory expires. With DURATION,\n"
     "it sets the time left. A renewal does not change the key's version or index.\n"
     "\n"
     "  dtctl ttl services.web.10-0-0-7\n"
     "  dtctl ttl services.web.10-0-0-7 30s\n",
     NULL, 1, 2, dtctl_ttl},
    {"path", s_keys, "join|split|url TEXT...", "build a path from names that contain dots, or split one",
     "join NAME...   print the path that consists of these names\n"
     "split PATH     print the names of a path, one on each line\n"
     "url PATH       print a path as it is written after /v1/keys/ in a URL\n"
     "\n"
     "In a path, a name's `.` is written %2E, its `%` is written %25, and the empty name is %-.\n"
     "Put -- before names that may begin with a dash. This command does not contact a node.\n"
     "\n"
     "  dtctl path join svc web 10.0.0.5:80\n"
     "  dtctl path split etc.nginx%2Econf\n"
     "  dtctl path url etc.nginx%2Econf\n",
     dtctl_path_flags, 2, DTCTL_ARGUMENTS_MAX, dtctl_path_command},
    {"cas", s_transactions, "KEY CONDITION NEW | --remove",
     "compare and swap: set or remove a key if a condition holds",
     "Give exactly one CONDITION: --value V, --version N, --index N or --absent. If the condition\n"
     "does not hold, nothing is changed and the exit code is 4.\n"
     "\n"
     "  dtctl cas app.leader --absent node-1\n"
     "  dtctl cas app.leader --value node-1 node-2\n"
     "  dtctl cas app.leader --version 7 --remove\n",
     dtctl_cas_flags, 1, 2, dtctl_cas},
    {"txn", s_transactions, "LINE... | -",
     "run an atomic if/then/else transaction",
     "Each line is `if CONDITION`, `then OPERATION` or `else OPERATION`. A line without one of these\n"
     "words continues the current section. Quotes and comments work as in dtctl batch.\n"
     "\n"
     "Conditions:\n"
     "  exists KEY           absent KEY             value KEY VALUE\n"
     "  version KEY N        index KEY N            create-index KEY N\n"
     "  owner KEY SESSION    child-version KEY N    lock KEY TOKEN\n"
     "  topic-end TOPIC OFFSET                      position TOPIC CONSUMER OFFSET\n"
     "To compare, write =, !=, < or > before VALUE, N or SESSION. In a comparison with N, a missing\n"
     "key counts as 0. Write --children before KEY to test all children of a directory.\n"
     "\n"
     "Operations:\n"
     "  get KEY              put [-p] [--previous] [--attach=ID] KEY VALUE\n"
     "  ls [-r] KEY          rm [-r] [--previous] KEY\n"
     "  mkdir [-p] KEY       mv [-p] FROM TO        incr [-p] KEY [N]\n"
     "  publish [DUE] [-k MESSAGE-KEY] TOPIC VALUE  position TOPIC CONSUMER OFFSET\n"
     "  timer-set DUE [-k MESSAGE-KEY] [--keep-existing] TOPIC NAME VALUE\n"
     "  timer-move DUE [-k MESSAGE-KEY] TOPIC NAME  timer-cancel [-k MESSAGE-KEY] TOPIC NAME\n"
     "In a partitioned topic, -k selects the partition, which must be in the group of the other paths.\n"
     "DUE is --delay DURATION or --at TIME. A missing timer fails timer-move, but not timer-cancel.\n"
     "\n"
     "`ls` returns one page: at most 10,000 keys, or 1 MiB with their values. If there are more,\n"
     "dtctl says so on standard error, and the JSON field `truncated` is true.\n"
     "\n"
     "The transaction may also be JSON: {\"if\": [...], \"then\": [...], \"else\": [...]}. An item looks\n"
     "like {\"verb\": \"put\", \"path\": \"a\", \"value\": {\"base64\": \"AA==\"}}. Other fields of an item include\n"
     "\"number\", \"to\", \"consumer\", \"parents\", \"name\", \"key\", \"delay\", \"at\" and \"keep_existing\".\n"
     "\n"
     "The exit code is 0 if the conditions held, and 10 if they did not and the `else` section ran.\n"
     "\n"
     "  dtctl txn 'if version app.db 7' 'then put app.db new' 'else get app.db'\n"
     "  dtctl txn 'if absent app.old' 'then put -p app.a \"two words\"' 'incr app.count'\n"
     "  dtctl txn 'if version --children app.jobs < 2' 'then put app.state new'\n"
     "  dtctl txn -f change.txt\n"
     "  dtctl txn -o json - < change.json\n",
     dtctl_transaction_flags, 0, DTCTL_ARGUMENTS_MAX, dtctl_transaction},
    {"batch", s_transactions, "FILE | -", "run many put, rm and get operations from a file",
     "Each line is `put KEY VALUE`, `rm KEY` or `get KEY`. A # starts a comment. Quote words that\n"
     "contain spaces: '...' is taken literally, and \"...\" allows the escapes \\\\ \\\" \\n \\r \\t \\0 \\xNN.\n"
     "The file may also be a table saved by a spreadsheet, with the columns put, KEY and VALUE.\n"
     "The file's encoding must be UTF-8 or UTF-16.\n"
     "\n"
     "Each line succeeds or fails separately. The exit code is that of the first failure.\n"
     "\n"
     "  printf 'put app.a 1\\nput app.b \"two words\"\\nget app.a\\n' | dtctl batch -p -\n"
     "  dtctl batch --atomic changes.txt\n",
     dtctl_batch_flags, 1, 1, dtctl_batch},
    {"watch", s_history, "PATH [-- COMMAND...]", "print changes as they happen",
     "Prints one line per change: the index, the kind of change (put or remove), the path, and the\n"
     "value. The path of a directory ends with a dot. PATH does not have to exist. The watch survives\n"
     "restarts and failovers, and reports each change exactly once. To resume later, pass the last\n"
     "printed index to --from. The exit code is 12 if no node's history reaches back that far.\n"
     "\n"
     "If you give a COMMAND, it runs once per change, one run at a time, with the value on its\n"
     "standard input. Its environment has DONGTING_WATCH_INDEX, DONGTING_WATCH_CHANGE,\n"
     "DONGTING_WATCH_PATH, DONGTING_WATCH_VALUE (at most 64 KiB) and DONGTING_WATCH_COUNT.\n"
     "If the command fails, dtctl exits with the command's exit code.\n"
     "\n"
     "A watch covers one group. It reports nothing from subtrees that are mounted below PATH, not even\n"
     "with --initial, so watch each mount point separately. If you have permission to list PATH, a\n"
     "note on standard error names the mount points that exist when the watch begins.\n"
     "\n"
     "  dtctl watch app\n"
     "  dtctl watch -i app.db -o json | jq -r .path.text\n"
     "  dtctl watch app --from 1234 --only remove\n"
     "  dtctl watch app.users --prefix adm\n"
     "  dtctl watch app.flag -n 1 -w 30s             wait up to 30 seconds for one change\n"
     "  dtctl watch -i services.web --together -- ./reload.sh\n"
     "  dtctl watch --list -o table\n",
     dtctl_watch_flags, 0, DTCTL_ARGUMENTS_MAX, dtctl_watch},
    {"diff", s_history, "PATH FROM [TO] | PATH --file FILE",
     "show what changed between two indexes, or compare with a file",
     "An index is the position of a write in the group's log, like a revision in etcd. Without TO,\n"
     "diff compares the state at FROM with the current state. Nodes keep only recent history.\n"
     "\n"
     "Prints one line per key or directory that differs: + (created), - (removed) or ~ (changed), the\n"
     "path, and the old and new values. The path of a directory ends with a dot. A key that was\n"
     "created and removed again between the two indexes is not shown.\n"
     "\n"
     "With --file, diff shows what apply --prune would change, and exits with 4 if anything differs.\n"
     "\n"
     "  dtctl diff shop --file shop.yaml\n"
     "  dtctl diff app 1234\n"
     "  dtctl diff -o json . 1234 2000\n",
     dtctl_diff_flags, 1, 3, dtctl_diff},
    {"versions", s_history, "PATH", "keep earlier versions of a subtree's keys, or show the setting",
     "Versions are replicated, survive restarts, and count towards quotas. A version is dropped when\n"
     "it exceeds either limit. A limit that you do not give stays as it is.\n"
     "\n"
     "  dtctl versions app --count 20 --age 30d\n"
     "  dtctl versions .                   show the subtrees of this group that keep versions\n",
     s_versions_flags, 1, 1, dtctl_versions},
    {"log", s_history, "PATH [INDEX]", "show who changed what, when and why",
     "PATH must be in a subtree that keeps versions (see dtctl versions). The newest write comes\n"
     "first, or the newest one up to INDEX. Each change is shown as + (created), - (removed) or\n"
     "~ (changed), with the old and the new value.\n"
     "\n"
     "  dtctl log app.db -n 5\n",
     s_log_flags, 1, 2, dtctl_log},
    {"revert", s_history, "PATH INDEX", "roll a subtree back to its state at an earlier index",
     "The rollback is atomic. If the subtree changes while revert runs, nothing is written and the\n"
     "exit code is 4. A rollback of more than batch_items_max keys (see dtctl info) fails with exit\n"
     "code 8. Locks and temporary keys are not touched. INDEX must be recent enough to be in the\n"
     "history. You can undo a revert with another revert.\n"
     "Subtrees mounted below PATH are left out. The exit code is 1 if they may have changed.\n"
     "In a subtree that keeps versions, INDEX can be any kept index, and the limit is 200000 keys.\n"
     "Topics, their consumers, timers and producers, and the directories above them stay as they are.\n"
     "\n"
     "  dtctl revert -n app 1234           show what would change\n"
     "  dtctl revert --undo app 1240       take back one write that dtctl log shows\n"
     "  dtctl revert app 1234\n",
     dtctl_revert_flags, 2, 2, dtctl_revert},
    {"forget", s_history, "INDEX", "discard the history up to an index (etcd: compact)",
     "Applies to all nodes of the group. Afterwards, get --at, diff and watch fail if they ask for an\n"
     "older state. Current keys and values are not affected.\n"
     "Kept versions stay. To erase a secret, replace it and use --versions with its path. That\n"
     "erases all earlier values at and below the path, and discards the history up to now.\n"
     "\n"
     "  dtctl forget --versions app.db.password\n"
     "  dtctl forget 123456\n",
     s_forget_flags, 1, 1, dtctl_forget},
    {"raise-index", s_history, "NUMBER", "raise the index, and discard the history (etcd: bump revision)",
     "Raises the index of the group to at least NUMBER, and discards all history before the new index.\n"
     "A client that resumes a watch from an older index is told to read everything again. Use this\n"
     "when clients may remember higher indexes than the group has, for example after you have loaded\n"
     "older data under a running Kubernetes. Keys and values are not affected. An index can never be\n"
     "lowered again. The command needs the permission admin.\n"
     "\n"
     "  dtctl raise-index 5000000000\n"
     "  dtctl raise-index --by 1000000000\n",
     s_raise_index_flags, 1, 1, dtctl_raise_index},
    {0},
};
// clang-format on
