"""The journal that busy groups share: what a killed node has only there, and when a node uses it."""

from __future__ import annotations

import json
import shutil
from pathlib import Path

import lib
from helpers.journal import BEGINS, GROUPS, contents, kill_under_load, load
from lib import check, check_equal, until
from volume import CLOUD, volumes


def start(workspace: lib.Workspace) -> lib.Node:
    return workspace.node(groups=f"1-{GROUPS}", journal="always")


def test_a_start_a_restore_and_dtutl_see_the_journal(workspace: lib.Workspace) -> None:
    node = start(workspace)
    kill_under_load(node)
    tool = [workspace.program("storage/dtutl"), "--data-dir", node.data_dir, "-o", "json"]
    logs = [json.loads(line) for line in lib.run([*tool, "verify", "log"]).lines]
    log = next(each for each in logs if "last_index_in_journal" in each)
    dump = ["dump", "log", "--group", str(log["group"]), "--from", str(log["last_index"] + 1)]
    found = [json.loads(line) for line in lib.run([*tool, *dump]).lines]
    check_equal(
        [each["index"] for each in found if each.get("in_journal")],
        list(range(log["last_index"] + 1, log["last_index_in_journal"] + 1)),
    )
    restored = workspace.node("restored", start=False, groups=f"1-{GROUPS}")
    lib.run([workspace.program("dtd"), "--restore", node.data_dir, "--data-dir", restored.data_dir])
    check_equal(contents(restored.start()), contents(node.start(journal="never")))
    until(lambda: not Path(node.data_dir, "journal").exists(), "the journal is deleted")


def test_a_lost_journal_is_never_taken_for_an_empty_one(workspace: lib.Workspace) -> None:
    node = start(workspace)
    kill_under_load(node)
    shutil.rmtree(Path(node.data_dir, "journal"))
    lib.run(
        [workspace.program("storage/dtutl"), "--data-dir", node.data_dir, "verify", "log"], code=9
    )
    restored = workspace.node("restored", start=False, groups=f"1-{GROUPS}")
    restore = [
        workspace.program("dtd"),
        "--restore",
        node.data_dir,
        "--data-dir",
        restored.data_dir,
    ]
    ran = lib.run(restore, code=None)
    check(ran.code != 0 and "--salvage" in ran.err, ran)
    check("LOST" in lib.run([*restore, "--salvage"]).err, "it tells of the loss")
    restored.start()
    Path(node.data_dir, "journal").mkdir()
    node.start(wait=False).wait_log("may lack acknowledged entries", node.log_start)


def test_other_nodes_repair_what_a_lost_journal_had(workspace: lib.Workspace) -> None:
    cluster = lib.Cluster(workspace, groups=f"1-{GROUPS}", journal="always").start()
    node = cluster.nodes[cluster.leader()]
    kill_under_load(node)
    journal, aside = Path(node.data_dir, "journal"), Path(workspace.path, "aside")
    journal.rename(aside)
    node.start(wait=False).wait_log("journal is missing", node.log_start)
    check(node.process.wait(lib.WAIT_S) != 0, "it does not start without it")
    check("REPAIR" not in node.log(node.log_start), "so that it can still be put back")
    node.kill()
    journal.mkdir()
    node.start()
    until(lambda: node.log(node.log_start).count("REPAIR done") == GROUPS, "all are repaired")
    contents(node)


def test_only_several_groups_on_a_slow_disk_use_it(workspace: lib.Workspace) -> None:
    with volumes(workspace, "node") as (disk,):
        node = workspace.node(groups="1-10")
        disk.shape(**CLOUD)
        check_equal(load(node, 1, 3).wait(), 0)
        check(BEGINS not in node.log(), "one group syncs by itself")
        check_equal(load(node, 10, 3).wait(), 0)
        check(BEGINS in node.log(), "ten groups share")
        until(lambda: not Path(node.data_dir, "journal").exists(), "an idle journal is deleted")


if __name__ == "__main__":
    lib.main(globals())
