"""Programs and scripts written for the released version work with today's: its own end-to-end tests and demos are run
against mixtures of both versions."""

import os

import release
from lib import Workspace, check, run
from own_tests import corrections_for, mixed_build, run_chosen, side_by_side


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
# What 0.5.0 added.
SCRIPTS_0_5_0 = {
    "backup_stream": "verified_and_restored",
    "first_use": "take_p",
    "zmq_api": "come_back|long_poll|happens_once",
}
CHOSEN["0.5.0"] = {
    program: {**chosen, **SCRIPTS_0_5_0} for program, chosen in CHOSEN["0.4.0"].items()
}

# The demos wait for leases and elections. Since 0.3.0, test_clients.py has a released C program that does not.
RUNS_DEMOS = release.ALL or not release.since("0.3.0")


def _run_tests(workspace: Workspace, today: str, mixture: str) -> None:
    """The released tests against a mixture in which one program is today's."""
    chosen = CHOSEN[release.VERSION][today]
    run_chosen(workspace, mixture, chosen, corrections_for(today), has_released_node=today != "dtd")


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

    side_by_side(work, names)


def test_released_scripts_work_with_todays_dtctl_and_a_released_node(workspace: Workspace) -> None:
    today = dict.fromkeys(("dtctl", "dtbench", "dtetcd"), workspace.build)
    mixture = mixed_build(workspace, release.BUILD, **today)
    _run_tests(workspace, "dtctl", mixture)


def test_released_dtctl_and_clients_in_python_work_with_todays_node(workspace: Workspace) -> None:
    _run_tests(workspace, "dtd", mixed_build(workspace, release.BUILD, dtd=workspace.build))


@release.only_if(RUNS_DEMOS)
def test_programs_built_for_the_released_libraries_run_with_todays(workspace: Workspace) -> None:
    _run_demos(
        mixed_build(workspace, release.BUILD, dtd=workspace.build),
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
        mixed_build(workspace, release.BUILD),
        workspace.build,
        workspace.build,
        "kv",
        "lock",
        "watch",
    )


if __name__ == "__main__":
    release.main(globals())
