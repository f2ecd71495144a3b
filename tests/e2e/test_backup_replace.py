"""A new backup never silently destroys an old one that has more data."""

import shutil
from collections.abc import Iterable
from pathlib import Path

import lib
from lib import Cluster, Node, Workspace, check, check_equal, until

REFUSED = 4


def _fill(node: Node | Cluster, count: int = 20) -> None:
    for number in range(count):
        node.ctl("put", f"k{number}", "v")


def _empty(nodes: Iterable[Node]) -> None:
    for node in nodes:
        node.kill()
        shutil.rmtree(node.data_dir)
        node.is_new = True


def _names(folder: Path) -> list[str]:
    return sorted(path.name for path in folder.iterdir())


def _wait_for_directories(cluster: Cluster) -> None:
    leader = cluster.leader()
    until(lambda: cluster.status(leader).get("config_index", 0) > 2, "directories are recorded")
    cluster.settle()


def test_an_emptied_majority_does_not_replace_the_backup(workspace: Workspace) -> None:
    cluster = Cluster(workspace).start()
    _fill(cluster)
    _wait_for_directories(cluster)
    folder = Path(workspace.directory("all"))
    file = folder / "group-1.snapshot"
    cluster.ctl("snapshot", "save", str(file))
    good = file.read_bytes()
    cluster.nodes[1].kill()
    _empty(cluster.nodes[number] for number in (2, 3))
    for number in (2, 3):
        cluster.nodes[number].start(wait=False)
    node = cluster.nodes[2]
    until(lambda: node.ctl("put", "new", "1", code=None).code == 0, "the emptied nodes serve")

    ran = node.ctl("snapshot", "save", str(file), code=REFUSED)
    check("choose another file or remove the old one" in ran.err, ran.err)
    check_equal(_names(folder), [file.name])
    check(file.read_bytes() == good, "the old backup is unchanged")

    ran = node.ctl("snapshot", "save", str(file), "--consistency", "stale")
    check(f"{file.name}.kept-1" in ran.err, ran.err)
    check(Path(f"{file}.kept-1").read_bytes() == good, "a stale backup keeps the old one")
    check(file.read_bytes() != good, "the stale backup is saved")


def test_a_cluster_that_is_made_again_keeps_the_old_backup(workspace: Workspace) -> None:
    cluster = Cluster(workspace).start()
    folder = Path(workspace.directory("backups"))
    file = folder / "backup"
    _fill(cluster)
    _wait_for_directories(cluster)
    cluster.ctl("snapshot", "save", str(file))
    for number, writes in ((1, 8), (2, 30)):  # first a lower index, then a higher one
        old = file.read_bytes()
        _empty(cluster.nodes.values())
        cluster.start()
        _fill(cluster, writes)
        _wait_for_directories(cluster)
        ran = cluster.ctl("snapshot", "save", str(file))
        check(f"backup.kept-{number}" in ran.err, ran.err)
        check(Path(f"{file}.kept-{number}").read_bytes() == old, "the old backup is kept")
    check_equal(cluster.ctl("snapshot", "save", str(file)).err, "", "the next backup is ordinary")
    check_equal(_names(folder), ["backup", "backup.kept-1", "backup.kept-2"])


def test_other_and_restored_clusters_may_use_the_same_directory(workspace: Workspace) -> None:
    folder = Path(workspace.directory("all"))
    first, second = workspace.node("first"), workspace.node("second")
    _fill(first)
    first.ctl("snapshot", "save", str(folder / "group-1.snapshot"))
    ran = second.ctl("snapshot", "save", str(folder / "group-1.snapshot"))
    check("group-1.snapshot.kept-1" in ran.err, ran.err)

    restored = workspace.node("restored", start=False)
    lib.run([workspace.program("dtd"), "--restore", str(folder), "--data-dir", restored.data_dir])
    restored.start().ctl("get", "k0", code=3)  # the kept file was not restored
    ran = restored.ctl("snapshot", "save", str(folder / "group-1.snapshot"))
    check("it is a backup of group 1 of cluster" in ran.err, ran.err)
    check_equal(_names(folder), [f"group-1.snapshot{end}" for end in ("", ".kept-1", ".kept-2")])


if __name__ == "__main__":
    lib.main(globals())
