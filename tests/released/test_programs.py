"""Programs and scripts written for the released version work with today's: its own end-to-end tests and demos are run
against mixtures of both versions."""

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
            (
                "http_openapi",  # The description tells clients to ignore new fields.
                "from openapi import Client, Description",
                "import openapi; from openapi import Client, Description; _strict = openapi.strict; "
                "openapi.strict = lambda schema: {name: value for name, value in _strict(schema).items() "
                'if name != "additionalProperties" or name in schema}',
            ),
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
        "dtd": (("types", r'b" 0x10\n"', r'b"16\n"'),),
    },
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

# Files of released tests, and which of them; "" takes all. Those left out wait long, or need more programs. What the
# first release already had is not run in full again for the next.
LOCK = "^(?!.*(survive|silent|paused|killed))"
SESSIONS = "what_they_own|attached|forgotten"
QUOTAS = "over_a_quota|explained|come_back"
# Scripts for 0.3.0 that work on one node, and in which no time runs out.
SCRIPTS = {
    "dtctl": "byte_for_byte|json_tells|each_failure|flags_come|cas_goes|batch_has|atomic_batch|the_branch|the_past|between",
    "dtctl_output": "keeps_its_type|beyond",
    "dtctl_topics": "is_added|lines_become|json_copies|moves_a_consumer",
    "dtctl_queues": "is_added|gets_the_message",
    "dtctl_publishing": "part_of_transactions|continues_only|feed_starts|selects_the_partition",
    "dtctl_programs": "replaced_only",
    "apply": "reviewed|round_trip",
    "versions": "undoes_one_write|type_goes_back",
    "etcd/etcdctl": "put_got|has_versions|one_thing|each_change",
}
# These run instead with DT_ALL.
MORE = {
    "dtctl_typed": "",
    "dtctl_topics": "bad_input|any_place|behind_mount|own_permissions|never_drop",
    "dtctl_queues": "dead_letters|commits_only|own_permissions|useful_reason",
    "dtctl_publishing": "set_moved|holds_up|repaired|all_partitions",
    "apply": "outside_the_file|refusal|mount_points",
    "versions": "survive|in_the_quota|need_permission|moves_keys_back",
    "backup_cluster": "other_nodes|crosses_mount|encrypted",
    "http_tokens": "every_group",
    "etcd/api": "hash|merges|namespace|own_field",
    "etcd/snapshot": "restores_keys",
}
CHOSEN = {
    "0.3.0": {
        "dtctl": MORE if release.ALL else SCRIPTS,
        "dtd": (
            {
                **MORE,
                "http_keys": "never_overwrites|else_branch",
                "http_documents": "matches_dtctl|etag",
            }
            if release.ALL
            else {**SCRIPTS, "http_openapi": "everything", "wire": "unless_checking|may_be_named"}
        ),
    },
    "0.1.0": {
        "dtctl": {
            "dtctl": "",
            "lock": LOCK,
            "backup": "",
            "dtctl_watch": "",
            "shell": "",
            "import_export": "^(?!.*kill_9)",
            "cluster": "changes_that_cannot",
            "groups": "by_one_command|settings_that|no_other_endpoint|flags_that",
        },
        "dtd": {
            "dtctl": "",
            "lock": LOCK,
            "python_demo": "",
            "temporary": "",
            "watch": "^(?!.*costs_its_window)",
            "metrics": "",
            "start_stop": "",
            "cluster": "members_come_and_go",
            "groups": "by_one_command",
            "mounts": "plain_client",
        },
    },
    "0.2.0": {
        "dtctl": {
            "dtctl": "",
            "dtctl_output": "",
            "dtctl_typed": "",
            "dtctl_life": SESSIONS,
            "quota": QUOTAS,
            "restore": "",
            "access": "refused|own_rules|is_named",
            "lock": "has_started|others_work|terminal",
        },
        "dtd": {
            "console": "^(?!.*(quick|bounded|large|slow|leader))",
            "dtctl_life": SESSIONS,
            "quota": QUOTAS,
            "access": "refused|own_rules|other_groups|in_backups",
            "metrics": "tells_how|against_the_names|many_ways",
        },
    },
}
# What 0.4.0 added.
SCRIPTS_0_4_0 = {
    "cross": "is_restored",
    "schedules": "refuse_alike",
    "team": "changing_an_amount",
    "tree_reads": "any_page_size|a_listing_describes|follows_a_mount",
    "types": "read_as_the_type|every_view",
}
CHOSEN["0.4.0"] = {
    program: {**chosen, **SCRIPTS_0_4_0} for program, chosen in CHOSEN["0.3.0"].items()
}

# The demos wait for leases and elections. Since 0.3.0, test_clients.py has a released C program that does not.
RUNS_DEMOS = release.ALL or not release.since("0.3.0")

# The tests of 0.1.0 that write in bulk. Their released node must be one of full_segments.py.
BULK_WRITERS = ("import_export", "dtctl")


def _mixture(workspace: Workspace, others: str, **builds: str) -> str:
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


def _side_by_side(work: Callable[[str], object], names: Iterable[str]) -> None:
    """They mostly wait. One failure does not hide the others."""
    with ThreadPoolExecutor(4) as pool:
        runs = [pool.submit(work, name) for name in names]
    failures = [f"{type(error).__name__}: {error}" for each in runs if (error := each.exception())]
    check(not failures, "\n".join(failures))


def _corrections(*programs: str) -> list[tuple[str, str, str]]:
    """What must change in the released tests if these programs are today's."""
    return [
        correction
        for table in (CORRECTED, REWORDED)
        for program in programs
        for correction in table.get(release.VERSION, {}).get(program, ())
    ]


def _run_tests(workspace: Workspace, today: str, mixture: str) -> None:
    """The released tests against a mixture in which one program is today's."""
    chosen = CHOSEN[release.VERSION][today]
    _run_chosen(workspace, mixture, chosen, _corrections(today), has_released_node=today != "dtd")


def _run_chosen(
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

    _side_by_side(work, chosen)


def _libraries(build: str) -> dict[str, str]:
    """An environment in which programs find the shared libraries of a build."""
    return {
        "LD_LIBRARY_PATH": ":".join(
            os.path.join(build, folder) for folder in ("dtkv/client", "dtkv/node")
        )
    }


def _run_demos(mixture: str, programs: str, libraries: str, *names: str) -> None:
    """The released scripts of demos, with programs and shared libraries of one version each."""
    env = {
        "BUILD_DIR": mixture,
        "DEMO_PROGRAMS": os.path.join(programs, "demos"),
        **_libraries(libraries),
    }
    source = os.path.join(mixture, "source")
    run(["cp", "-r", release.SOURCE, source])
    # The released script took the line "cannot renew, leads for 900 ms more", which a slow election causes, for a token.
    run(
        [
            "sed",
            "-i",
            r"/^token ()/s/\.\* leads /^[a-z]* leads /",
            os.path.join(source, "demos/election/election.sh"),
        ]
    )
    # One slow sync could outlast the lives of these keys before the script had used them.
    run(
        [
            "sed",
            "-i",
            "-E",
            "s/--ttl (1s|500ms) /--ttl 3s /",
            os.path.join(source, "demos/kv/kv.sh"),
        ]
    )
    # One slow sync could also end a leadership, and with it a write of dtctl, or cost a holder its lock.
    for name, script in (
        ("lock", "s/--lease 5s /--lease 15s /; s/--lease 2s /--lease 4s /"),
        ("queue", "s/--election-time 500ms/--election-time 1500ms/"),
        *(
            (name, "/^for id in 1 2 3; do node /s/; done$/ --election-time 1500ms; done/")
            for name in ("lock", "watch", "discovery")
        ),
    ):
        run(["sed", "-i", script, os.path.join(source, f"demos/{name}/{name}.sh")])

    def work(name: str) -> None:
        ran = run([os.path.join(source, f"demos/{name}/{name}.sh")], env=env, code=None)
        check(ran.code == 0, f"demo {name}: exit code {ran.code}\n{ran.text[-1000:]}{ran.err}")

    _side_by_side(work, names)


def test_released_scripts_work_with_todays_dtctl_and_a_released_node(workspace: Workspace) -> None:
    today = dict.fromkeys(("dtctl", "dtbench", "dtetcd"), workspace.build)
    mixture = _mixture(workspace, release.BUILD, **today)
    _run_tests(workspace, "dtctl", mixture)


def test_released_dtctl_and_clients_in_python_work_with_todays_node(workspace: Workspace) -> None:
    _run_tests(workspace, "dtd", _mixture(workspace, release.BUILD, dtd=workspace.build))


@release.only_if(RUNS_DEMOS)
def test_programs_built_for_the_released_libraries_run_with_todays(workspace: Workspace) -> None:
    _run_demos(
        _mixture(workspace, release.BUILD, dtd=workspace.build),
        release.BUILD,
        workspace.build,
        "kv",
        "lock",
        "watch",
        "election",
        "discovery",
        "queue",
    )


def test_a_released_program_with_a_node_in_it_runs_with_todays_libraries(
    workspace: Workspace,
) -> None:
    run(
        [os.path.join(release.BUILD, "demos/embedded/demo_embedded")],
        env=_libraries(workspace.build),
    )


def test_a_program_with_the_released_library_in_it_works_with_todays_node(
    workspace: Workspace,
) -> None:
    run([os.path.join(release.BUILD, "dtkv/client/dt_client_example"), workspace.node().endpoint])


@release.only_if(RUNS_DEMOS)
def test_todays_client_library_works_with_a_released_node(workspace: Workspace) -> None:
    _run_demos(
        _mixture(workspace, release.BUILD), workspace.build, workspace.build, "kv", "lock", "watch"
    )


if __name__ == "__main__":
    release.main(globals())
