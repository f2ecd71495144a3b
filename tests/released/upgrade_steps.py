"""upgrade_steps - the changelog's upgrade steps, applied to a copy of the last release's tests and demos.

Each step is taken where those start their nodes or call a library. Empty STEPS after a release.
"""

from pathlib import Path

from lib import check

DOCUMENT_TEST = "dtkv/client/js/test/document.test.js"
CREATE_IN_TESTS = """\
        given = {**self.settings, **settings}
        dtd = self.workspace.program("dtd", self.build)
        if "/build/released/" not in os.path.realpath(dtd):
            has_data = os.path.isdir(self.data_dir) and set(os.listdir(self.data_dir)) - {"lost+found"}
            is_founder = given.get("members") and given.get("join") != "yes"
            if is_founder and not has_data and not hasattr(self, "has_started"):
                run([*self.workspace.node_prefix, self.workspace.program("dtd"), "--create", "--data-dir", self.data_dir])
            if "cluster_key" in given and not {"insecure", "initial_admin"} & set(given):
                arguments += ["--insecure", "yes"]
        self.has_started = True
"""
CREATE_IN_DEMOS = """\
    if [[ $* == *--members* && $* != *--join* && ! -e $place/$id && ! -e $place/$id.log &&
        $(realpath "$dtd") != */build/released/* ]]; then
        "$dtd" --create --data-dir "$place/$id" > /dev/null
    fi
"""
CREATE_IN_MANUAL = """\
    for number in (1, 2, 3):
        page.shell(f"dtd --create --data-dir node{number}")
"""
NO_TYPES = """\
        if operation in (Op.GET, Op.BATCH_GET) and "%types" in repr(body):
            self._socket.send_multipart([*route, msgpack.packb([number, 2, 0, None])])
            return True
"""
STAND_IN_LOGS = "        if operation != Op.HELLO:\n"
# It refuses a directory that has data.
CREATE_IN_C = "    (void) dt_server_create (&options, error, sizeof error);\n"
# The bound of dt_range_all, which the released headers lack.
ALL_IN_C = """\
static inline dt_range_t *all_if_open (dt_range_t *range)
{
    range->from = range->from.bytes ? range->from : (dt_bytes_t){"", 1};
    return range;
}
#define REMOVAL(range) all_if_open ((dt_range_t[]){range})
"""
CREATE_ENGINE = """\
            lib.run([workspace.program("dtd"), "--create", f"--data-dir={workspace.path}/data{node}"])
"""
ENGINES_START = "        self.processes = {}\n        for node in NODES:\n"
CREATE_IN_OWN_DEMO = 'for id in 1 2 3; do "$dtd" --create --data-dir "$place/$id"; done\n'
OWN_DEMO_STARTS = "for id in 1 2 3; do node $id; done"
NODE_STARTS = "        self.log_start = os.path.getsize("
DEMO_STARTS = '    "$dtd" --node-id "$id" --cluster-id 7 '

# By what is today's: (file, released text, text after the step).
STEPS: dict[str, tuple[tuple[str, str, str], ...]] = {
    # A new cluster needs `dtd --create`, and an encrypted one without access rules `insecure = yes`.
    "nodes": (
        ("tests/e2e/lib.py", NODE_STARTS, CREATE_IN_TESTS + NODE_STARTS),
        ("demos/lib.sh", DEMO_STARTS, CREATE_IN_DEMOS + DEMO_STARTS),
        ("demos/queue/queue.sh", OWN_DEMO_STARTS, CREATE_IN_OWN_DEMO + OWN_DEMO_STARTS),
        ("demos/sqlite/sqlite.sh", OWN_DEMO_STARTS, CREATE_IN_OWN_DEMO + OWN_DEMO_STARTS),
        (
            "docs/use/EMBED.md",
            "    if (dt_server_start (",
            CREATE_IN_C + "    if (dt_server_start (",
        ),
        (
            "demos/embedded/embedded.c",
            "    if (dt_server_start (",
            CREATE_IN_C + "    if (dt_server_start (",
        ),
    ),
    # The same for the tests that start nodes by themselves. A plain node on a network needs `insecure = yes` too.
    "other nodes": (
        ("tests/e2e/test_shards.py", ENGINES_START, ENGINES_START + CREATE_ENGINE),
        ("tests/e2e/test_encrypt.py", '"log-level = info', '"insecure = yes\\nlog-level = info'),
        ("tests/e2e/test_manual.py", "9332' {flags}", "9332' --insecure yes {flags}"),
        ("tests/e2e/test_manual.py", "dtd {own} {QUICK}", "dtd {own} {QUICK} --insecure yes"),
        (
            "tests/e2e/test_manual.py",
            "def cluster(page):\n",
            "def cluster(page):\n" + CREATE_IN_MANUAL,
        ),
    ),
    # A group that still has sessions is removed only with --yes.
    "groups": (("tests/clients/cases/subtrees.json", '"rm", "6"]', '"rm", "6", "--yes"]'),),
    # No program takes this step: the test uses a class that the package does not export.
    "internals": (
        (DOCUMENT_TEST, "import { Document }", "import { Document, valueOf }"),
        (DOCUMENT_TEST, "return document.render();", "return valueOf(document.render());"),
        (DOCUMENT_TEST, "keys(document.render())", "keys(valueOf(document.render()))"),
    ),
    # A file in UTF-16 needs a byte order mark.
    "encodings": (
        ("tests/clients/cases/key_files.json", '"utf-16-le"}', '"utf-16"}'),
        (
            "tests/clients/cases/key_files.json",
            '"utf-16-be"}',
            r'"utf-16-be", "replace": {"metadata": "\ufeffmetadata"}}',
        ),
    ),
    # The path of a DELETE does not end with a slash.
    "removals": (
        ("tests/console/team.js", "etc/vault/?recursive", "etc/vault?recursive"),
        ("tests/e2e/test_front_ends.py", 'DELETE keys/$/d/"', 'DELETE keys/$/d"'),
        ("tests/e2e/test_front_ends.py", "DELETE keys/$/d/?", "DELETE keys/$/d?"),
        ("tests/e2e/test_topics_http.py", "DELETE keys/a/?", "DELETE keys/a?"),
        ("tests/e2e/test_topics_http.py", 'DELETE topics/a/"', 'DELETE topics/a"'),
        ("tests/e2e/test_zmq_repeats.py", 'DELETE keys/app/d/"', 'DELETE keys/app/d"'),
    ),
    # The stand-in for a node passed for one before 0.3.0, which is not asked for types. Such a node must be upgraded.
    "stand-in": (("tests/e2e/stand_in.py", STAND_IN_LOGS, NO_TYPES + STAND_IN_LOGS),),
    # A gateway must be able to read etcd's users.
    "gateways": (
        (
            "tests/e2e/helpers/access.py",
            "        for grant in grants:\n",
            '        for grant in (*grants, *["read etcd-auth"] * (name == "gateway")):\n',
        ),
    ),
    # Removing all keys has its own spelling, and bounds and guards that a program lacks are left out.
    "libraries": (
        (
            "tests/clients/cases/ranges.json",
            '"range": {"to": ""}, "gives": {"count"',
            '"range": {"to": "a"}, "gives": {"count"',
        ),
        (
            "tests/clients/runner_calls.c",
            "dt_client_range_remove (self->client, path, &range,",
            "dt_client_range_remove (self->client, path, REMOVAL (range),",
        ),
        (
            "tests/clients/runner_txn.c",
            "range_remove (txn, path, &range,",
            "range_remove (txn, path, REMOVAL (range),",
        ),
        (
            "tests/clients/runner.h",
            "#endif",
            ALL_IN_C + "#endif",
        ),
        (
            "tests/python_client/runner.py",
            'Range(data(ends.get("from", "")), data(ends.get("to")))',
            'Range(**{{"from": "start", "to": "stop"}[end]: data(ends[end]) for end in ends})',
        ),
        (
            "tests/python_client/runner.py",
            "remove_range(data(subject), within(operand))",
            "remove_range(data(subject), within(operand) if operand else Range.all())",
        ),
        (
            "tests/python_client/runner.py",
            '  within(call["range"]),\n                    missing_ok',
            '  within(call["range"]) if call["range"] else Range.all(),\n missing_ok',
        ),
        (
            "tests/python_client/runner.py",
            "within=within(ends[0]) if ends else None",
            '**({"within": within(ends[0])} if ends else {})',
        ),
        (
            "dtkv/client/js/test/runner.js",
            "removeRange(bytes(path), within(range)",
            "removeRange(bytes(path), Object.keys(range).length ? within(range) : 'all'",
        ),
        (
            "dtkv/client/js/test/runner.js",
            "removeRange(path, within(range)",
            "removeRange(path, Object.keys(range).length ? within(range) : 'all'",
        ),
        (
            "dtkv/client/js/test/runner.js",
            "  topicId: call.topic_id,\n});",
            "  ...('topic_id' in call && { topicId: call.topic_id }),\n});",
        ),
    ),
}


def take(source: str | Path, *parts: str) -> None:
    """Take the steps for these keys of STEPS in a copy of the released source."""
    for name, old, new in (step for part in parts for step in STEPS[part]):
        file = Path(source, name)
        text = file.read_text("utf-8")
        check(text.count(old) == 1, f"the released {name} has this once: {old}")
        file.write_text(text.replace(old, new), "utf-8")
