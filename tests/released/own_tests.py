"""Runs a release's own tests with a mixture of its programs and today's."""

import os
import re
import shutil
import sys
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor

import release
from lib import Failure, Workspace, check, run

# A node serves even if its metrics port is in use.
METRICS_PORT_IN_USE = (
    "metrics",
    "check_equal(other.process.wait(lib.WAIT_S), 10)",
    'other.wait_log("cannot listen on"); other.kill()',
)
NEW_FIELDS = (
    "http_openapi",  # The description tells clients to ignore new fields.
    "from openapi import Client, Description",
    "import openapi; from openapi import Client, Description; _strict = openapi.strict; "
    "openapi.strict = lambda schema: {name: value for name, value in _strict(schema).items() "
    'if name != "additionalProperties" or name in schema}',
)
# Requests that were refused, and are now understood.
LENIENT = (
    ("console", '400,\n            "a tag without quotes"', '412, "a tag without quotes"'),
    (
        "http_keys",
        'api(400, "POST keys/far/k", {"do": "renew", "ttl_ms": None})',
        'api(200, "POST keys/far/k", {"do": "renew", "ttl_ms": None})',
    ),
)
# Where a release was wrong: by release and by today's program that is right, (file, what its test expects, what is right).
CORRECTED: dict[str, dict[str, tuple[tuple[str, str, str], ...]]] = {
    "0.1.0": {
        "dtctl": (
            ("dtctl", '(2, ["get", "--timeout", "5", "k"]), ', ""),  # a number alone is seconds
            (
                "import_export",
                'node.ctl("export", "t", out, code=1)',
                'node.ctl("export", "t", out)',
            ),  # every name has a file
            ("shell", '("get with.", ""),', ""),  # names with blanks are completed, too
            (
                "shell",
                '("im", "import ")',
                '("im", "import  import-etcd ")',
            ),  # new commands are offered, too
            (
                "import_export",
                'check(set(os.listdir(out)) <= {"door"}',
                "check(not os.listdir(victim)",
            ),
        ),
        "dtd": (
            (
                "metrics",
                "for line in text.splitlines():",  # Prometheus also has explanations and histograms
                r'for line in re.findall(r"^(?!# HELP |\w+_(?:bucket|sum|count)\b).+", text, re.M):',
            ),
            METRICS_PORT_IN_USE,
            # The released dtbench fails if one slow sync outlasts its measurement.
            ("dtctl", '"--duration", "0.3"', '"--duration", "2"'),
        ),
    },
    "0.2.0": {
        "dtctl": (
            (
                "dtctl_output",
                "(2**53, 2**53 + 2**62))",
                "(2**53, str(2**53 + 2**62)))",
            ),  # a string again, as in 0.1.0
        ),
        "dtd": (
            (
                "access",  # Other groups get new rules only within a second.
                'alice = guarded.add("alice", "read sensors")',
                'alice = guarded.add("alice", "read sensors"); lib.until(lambda: all('
                'guarded.ask(alice, "get", "sensors.a", node=node, code=None).code == 0 '
                'for node in (1, 2, 3)), "every node knows alice")',
            ),
            # The released dtctl took a path of 40 characters for a public key, unless it had a `_`.
            ("console", 'guarded.add("boss", "admin .")', 'guarded.add("the_boss", "admin .")'),
            METRICS_PORT_IN_USE,
            # As in today's test: the measured time includes starting dtctl at least four times.
            ("access", "[change_twice] * 3", "[change_twice] * 20"),
        ),
    },
    "0.3.0": {
        "dtd": (
            METRICS_PORT_IN_USE,
            (
                "versions",  # Versions move with their subtree, or with a part of it.
                '_says(_run(node, "move-subtree t --to 2", 4), "t.a keeps versions")',
                '_run(node, "mkdir t.a.d"); _run(node, "move-subtree t.a.d --to 2")',
            ),
            (
                "dtctl_publishing",  # A feed may have its source in another group.
                'says(run(node, "topic add f --source far.x", 4), "has been removed")',
                'run(node, "topic add g --source far.x"); run(node, "topic rm -y g")',
            ),
            NEW_FIELDS,
            *LENIENT,
            # Documents, copies and moves cross mount points.
            (
                "http_documents",
                'says(api.put("s", {"z": 2}, 409), "s.m is a mount point")',
                'api.put("s", {"m": [False], "z": "1"})',
            ),
            ("http_keys", '("top/far/y", "move", "SPANS_GROUPS"),', ""),
            ("http_keys", '("top", "copy", "MOUNT_POINT"),', ""),
            (
                "dtctl_publishing",  # So does a transaction, which used to be refused.
                'node.ctl("txn", *(f"publish -k {key} e 4" for key in keys.values()), code=4)',
                "",
            ),
        ),
    },
    "0.4.0": {
        # A put notes that it changes the spelling of a boolean, and does not convert a number.
        "dtctl": (
            (
                "types",
                r"""b"False\n").err, "")""",
                r"""b"False\n").err.count("is a boolean"), 1)""",
            ),
        ),
        "dtd": (("types", r'b" 0x10\n"', r'b"16\n"'), NEW_FIELDS),
    },
    "0.5.0": {"dtd": (NEW_FIELDS,)},
}
# Messages that were reworded since a release: by release and by today's program, (file, old wording, new wording).
REWORDED: dict[str, dict[str, tuple[tuple[str, str, str], ...]]] = {
    "0.1.0": {
        "dtctl": (
            ("dtctl", "it is rm here", "in dtctl: rm"),
            ("dtctl", "root is no key", "root is not a key"),
            ("dtctl", "still to come", "is in the future"),
            ("groups", "removed nowhere", "not removed from any node"),
        ),
        "dtd": (
            ("start_stop", "the log goes on here", "the log continues here"),
            (
                "cluster",
                r"given voters 1,2,3, observers none; by entry \d+ of the log, which counts,",
                r"this node has voters 1,2,3, observers none, but log entry \d+ has",
            ),
        ),
    },
    "0.2.0": {
        "dtctl": (
            ("dtctl", "it is rm here", "in dtctl: rm"),
            ("dtctl", "root is no key", "root is not a key"),
            ("dtctl", "still to come", "is in the future"),
            ("dtctl", "it is not needed here", "in dtctl: forget"),  # about compact
            ("dtctl_life", "still to come", "is in the future"),
            ("access", "added nowhere", "not added on any node"),
        ),
        "dtd": (("metrics", "state machine tells", "reported by the group's state machine"),),
    },
}
# The tests of 0.1.0 that write in bulk. Their released node must be one of full_segments.py.
BULK_WRITERS = ("import_export", "dtctl")


def mixed_build(workspace: Workspace, others: str, **builds: str) -> str:
    """A build directory whose programs come from several: dtd=BUILD."""
    place = workspace.directory("build")
    for program in (
        "dtkv/dtd",
        "dtkv/cli/dtctl",
        "dtkv/bench/dtbench",
        "storage/dtutl",
        "dtkv/etcd/dtetcd",
        "demos",
    ):
        path = os.path.join(place, program)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        os.symlink(os.path.join(builds.get(os.path.basename(program), others), program), path)
    return place


def side_by_side(work: Callable[[str], object], names: Iterable[str]) -> None:
    """They mostly wait. One failure does not hide the others."""
    with ThreadPoolExecutor(4) as pool:
        runs = [pool.submit(work, name) for name in names]
    failures = [f"{type(error).__name__}: {error}" for each in runs if (error := each.exception())]
    check(not failures, "\n".join(failures))


def corrections_for(*programs: str) -> list[tuple[str, str, str]]:
    """What must change in the released tests if these programs are today's."""
    return [
        correction
        for table in (CORRECTED, REWORDED)
        for program in programs
        for correction in table.get(release.VERSION, {}).get(program, ())
    ]


def run_chosen(
    workspace: Workspace,
    mixture: str,
    chosen: dict[str, str],
    corrections: list[tuple[str, str, str]],
    has_released_node: bool,
    wait_s: int = 250,
) -> None:
    source = os.path.join(workspace.path, "source")
    run(["cp", "-r", release.SOURCE, source])
    shutil.copy(os.path.join(release.HERE, "full_segments.py"), os.path.join(source, "tests/e2e"))
    release.steady_clusters(source)

    def work(name: str) -> None:
        folder, _, stem = name.rpartition("/")
        path = os.path.join(source, f"tests/{folder or 'e2e'}/test_{stem}.py")
        with open(path, encoding="utf-8") as file:
            text = file.read()
        for _, expected, right in (
            correction for correction in corrections if correction[0] == name
        ):
            check(expected in text, f"test_{name}.py holds {expected}")
            text = text.replace(expected, right)
        if release.VERSION == "0.1.0" and has_released_node and name in BULK_WRITERS:
            check("workspace.node()" in text, f"test_{name}.py starts nodes")
            text = "import full_segments\n" + text.replace(
                "workspace.node()", "full_segments.node(workspace)"
            )
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        tests = [
            test
            for test in re.findall(r"^def (test_\w+)", text, re.M)
            if re.search(chosen[name], test)
        ]
        check(tests, f"test_{name}.py has tests that match {chosen[name]}")
        ran = run([sys.executable, "-B", path, mixture, *tests], code=None, wait_s=wait_s)
        if ran.code != 0:
            failures = re.findall(
                r"^(?:FAILED: |Traceback ).*?(?=^---|^test_)", ran.text, re.M | re.S
            ) or [ran.text[-3000:] + ran.err]
            raise Failure(
                f"test_{name}.py of the released version; where that one was wrong, correct it in CORRECTED:\n"
                + "\n".join(failures)
            )
        print(f"  {name}: {ran.lines[-1]}", flush=True)

    side_by_side(work, chosen)
