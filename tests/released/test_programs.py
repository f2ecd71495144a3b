"""Programs and scripts written for the released version work with today's: its own end-to-end tests and demos are run
against mixtures of both versions."""

import os

import release
from lib import Workspace, check, run
from own_tests import copy_source, mixed_build, run_chosen, side_by_side
from packages import headers_in, install_libraries


# Files of released tests, and which of them; "" takes all. These work on one node, and no time runs out in them.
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
    "cross": "is_restored",
    "schedules": "refuse_alike",
    "team": "changing_an_amount",
    "tree_reads": "any_page_size|a_listing_describes|follows_a_mount",
    "types": "every_view",
    "backup_stream": "verified_and_restored",
    "first_use": "take_p",
    "zmq_api": "come_back|long_poll|happens_once",
    "undo": "lost_index|follows_moves|in_the_way|former_name|http_takes",
    "removals": "from_above|parent_has_gone",
}
# These run instead with DT_ALL.
MORE = {
    "dtctl_typed": "^(?!.*as_ls_prints_it)",
    "dtctl_topics": "bad_input|any_place|behind_mount|own_permissions|never_drop",
    "dtctl_queues": "dead_letters|commits_only|own_permissions|useful_reason",
    "dtctl_publishing": "set_moved|holds_up|repaired|all_partitions",
    "apply": "outside_the_file|refusal|mount_points",
    "versions": "survive|in_the_quota|need_permission|moves_keys_back",
    "backup_cluster": "encrypted",
    "http_tokens": "every_group",
    "etcd/api": "hash|merges|namespace|own_field",
    "etcd/snapshot": "restores_keys",
}
# These run in addition if the node is today's.
OF_NODES = {
    "http_openapi": "everything",
    "wire": "unless_checking|may_be_named",
    "zmq_repeats": "stored_forms",
}
MORE_OF_NODES = {
    "backup_cluster": "other_nodes|crosses_mount|encrypted",
    "http_keys": "never_overwrites|else_branch",
    "http_documents": "matches_dtctl|etag",
}


def _libraries(build: str) -> dict[str, str]:
    """An environment in which programs find the shared libraries of a build."""
    return {
        "LD_LIBRARY_PATH": ":".join(
            os.path.join(build, folder) for folder in ("dtkv/client", "dtkv/node")
        )
    }


def _run_demos(
    workspace: Workspace, mixture: str, programs: str, libraries: str, *names: str
) -> None:
    """The released scripts of demos, with programs and shared libraries of one version each."""
    env = {
        "BUILD_DIR": mixture,
        "DEMO_PROGRAMS": os.path.join(programs, "demos"),
        **_libraries(libraries),
    }
    source = copy_source(workspace)

    def work(name: str) -> None:
        ran = run([os.path.join(source, f"demos/{name}/{name}.sh")], env=env, code=None)
        check(ran.code == 0, f"demo {name}: exit code {ran.code}\n{ran.text[-1000:]}{ran.err}")

    side_by_side(work, names)


def test_released_scripts_work_with_todays_dtctl_and_a_released_node(workspace: Workspace) -> None:
    today = dict.fromkeys(("dtctl", "dtbench", "dtetcd"), workspace.build)
    mixture = mixed_build(workspace, release.BUILD, **today)
    run_chosen(workspace, mixture, MORE if release.ALL else SCRIPTS, "dtctl")


def test_released_dtctl_and_clients_in_python_work_with_todays_node(workspace: Workspace) -> None:
    chosen = MORE | MORE_OF_NODES if release.ALL else SCRIPTS | OF_NODES
    run_chosen(workspace, mixed_build(workspace, release.BUILD, dtd=workspace.build), chosen, "dtd")


@release.only_if(release.ALL)  # The demos wait for leases and elections.
def test_programs_built_for_the_released_libraries_run_with_todays(workspace: Workspace) -> None:
    _run_demos(
        workspace,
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


def test_a_released_program_with_a_node_in_it_runs(workspace: Workspace) -> None:
    install, program = install_libraries(workspace), os.path.join(workspace.path, "embedded")
    source = os.path.join(copy_source(workspace), "demos/embedded/embedded.c")
    libraries = (
        f"-L{install}/lib",
        f"-Wl,-rpath,{install}/lib",
        "-ldongting-node",
        "-ldongting-client",
    )
    run(["gcc", "-D_GNU_SOURCE", f"-I{headers_in(install)}", f"-o{program}", source, *libraries])
    run([program])


def test_a_program_with_the_released_library_in_it_works_with_todays_node(
    workspace: Workspace,
) -> None:
    run([os.path.join(release.BUILD, "dtkv/client/dt_client_example"), workspace.node().endpoint])


@release.only_if(release.ALL)  # The demos wait for leases and elections.
def test_todays_client_library_works_with_a_released_node(workspace: Workspace) -> None:
    _run_demos(
        workspace,
        mixed_build(workspace, release.BUILD),
        workspace.build,
        workspace.build,
        "kv",
        "lock",
        "watch",
    )


if __name__ == "__main__":
    release.main(globals())
