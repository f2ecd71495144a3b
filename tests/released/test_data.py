"""What the released version stored opens whole with today's, and what today's stores with the last release."""

import glob
import os
import time

import release
from cluster import Load
from contents import GROUPS, SMALL, TOPIC_IDS, Contents, check_replayed_alike, check_same
from lib import Node, Workspace, check, check_equal, free_ports, run, until
from test_import_export import differences, source_tree


def _in_turn(workspace: Workspace) -> list[tuple[str, str]]:
    """Pairs of a build that writes and one that reads."""
    forward = (release.BUILD, workspace.build)
    return [forward, forward[::-1]]


def _check_closed(node: Node) -> None:
    """Both versions find the files of a stopped node whole, and the same state in them."""
    for build in (node.workspace.build, release.BUILD):
        run([os.path.join(build, "storage/dtutl"), "verify", "all", "--data-dir", node.data_dir])
    check_replayed_alike(node.workspace, node.data_dir)


def _check_went_round(node: Node) -> None:
    """The load was enough for snapshots, and for log segments that are used again."""
    group = os.path.join(node.data_dir, "groups/1")
    snapshots = glob.glob(os.path.join(group, "snapshots/*.snapshot"))
    check(len(snapshots) == 2, "an old and a new snapshot")
    segments = [name for name in os.listdir(os.path.join(group, "log")) if name.endswith(".log")]
    check(min(segments) > f"{5:020d}", f"the first segments were recycled: {sorted(segments)}")


def test_data_closed_in_order_opens_whole_and_back_again(workspace: Workspace) -> None:
    node = release.node(workspace, groups="1,5", past_age="0", **SMALL)
    contents = Contents(node)
    contents.fill()
    contents.load()
    before = contents.tell()
    node.stop()
    _check_went_round(node)
    _check_closed(node)

    node.build = workspace.build
    node.start()
    check_same(contents.tell(), before, "today's after the released one")
    contents.check_alive()
    contents.use("today")
    contents.load()
    before = contents.tell()
    node.stop()
    _check_closed(node)

    node.build = release.BUILD
    node.start()
    check_same(contents.tell(), before, "the released one after today's")
    contents.check_alive()
    node.stop()


def test_data_of_killed_nodes_opens_whole_in_both_directions(workspace: Workspace) -> None:
    node = release.node(workspace, groups="1,5", **SMALL)
    contents = Contents(node)
    contents.fill()
    before = contents.tell()
    load = Load(workspace, node.endpoint, 600)
    for _, build in _in_turn(workspace):
        time.sleep(1)  # the load is what passes the time
        node.kill()
        node.build = build
        node.start()
        check_same(contents.tell(without="lin"), before, f"{build} after kill -9")
    load.finish(writes_min=200)
    node.kill()
    _check_closed(node)


def test_snapshots_restore_in_both_directions(workspace: Workspace) -> None:
    for made_by, restored_by in _in_turn(workspace):
        name = "released" if made_by == release.BUILD else "today"
        old = workspace.node(f"{name}-old", start=False, groups="1,5")
        old.build = (
            release.BUILD
        )  # groups that today's version founds are at a level that a release may lack
        contents = Contents(old.start())
        contents.fill()
        old.stop()
        old.build = made_by
        old.start()
        saved = workspace.directory(f"{name}-saved")
        contents.save(saved, made_by)
        before = contents.tell()
        before.pop(TOPIC_IDS, None)
        old.stop()
        new = workspace.node(f"{name}-new", start=False, groups=",".join(GROUPS))
        new.build = restored_by
        run(
            [
                workspace.program("dtd", restored_by),
                "--restore",
                saved,
                "--data-dir",
                new.data_dir,
                "--groups",
                ",".join(GROUPS),
            ]
        )
        contents.node = new.start()
        check_same(contents.tell(), before, f"restored from {name}")
        contents.ctl("session", "keepalive", contents.session, code=3)  # A restore ends sessions.
        new.stop()


def test_exports_import_in_both_directions(workspace: Workspace) -> None:
    node = workspace.node()
    tree = source_tree(workspace)
    for name, builds in zip("ab", _in_turn(workspace)):
        imports, exports = (workspace.program("dtctl", build) for build in builds)
        out = os.path.join(workspace.path, name)
        run([imports, "--endpoint", node.endpoint, "import", tree, "--to", name])
        run([exports, "--endpoint", node.endpoint, "export", name, out])
        check_equal(
            differences(tree, out, "--no-dereference"),
            [],
            f"what {exports} made of what {imports} stored",
        )


def test_the_data_of_an_application_opens_with_either_version_of_the_library(
    workspace: Workspace,
) -> None:
    node = workspace.node("queue", start=False, snapshot_after="64KiB")
    node.endpoint = f"tcp://127.0.0.1:{free_ports(1)[0]}"
    messages: list[str] = []
    for build in (release.BUILD, *(reader for _, reader in _in_turn(workspace))):
        queue = os.path.join(build, "demos/queue/dtqueue")
        node.build = workspace.directory(f"build{len(messages)}")
        os.chmod(
            workspace.file(f"{node.build}/dtkv/dtd", f'#!/bin/sh\nexec {queue} serve "$@"\n'), 0o755
        )
        node.start(wait=False)
        until(
            lambda queue=queue: run([queue, "-e", node.endpoint, "create", "jobs"], code=None).code
            == 0,
            "the queue serves",
            period_s=0.1,
        )
        check_equal(
            run([queue, "-e", node.endpoint, "consume", "jobs"]).lines,
            messages,
            f"messages found by {queue}",
        )
        more = [f"message {len(messages) + number}" for number in range(5000)]
        run([queue, "-e", node.endpoint, "produce", "jobs"], stdin="\n".join(more + [""]).encode())
        messages += more
        node.kill()
    check(
        os.listdir(os.path.join(node.data_dir, "groups/1/snapshots")) != [],
        "the state was saved, too",
    )


if __name__ == "__main__":
    release.main(globals())
