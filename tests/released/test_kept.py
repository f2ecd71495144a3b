"""Data that the released version wrote, and that is kept here, opens whole."""

import json
import os
from pathlib import Path
from typing import Any

import gateway
import kept
import kept_level_12
import kept_sharded
import release
from contents import GONE, GROUPS, NOT_FOUND, PRODUCED, RENAMES, TOPIC_IDS
from contents import Contents, check_enforced, digests
from lib import Node, Workspace, check, check_equal, leave_out, main, run, until


def test_kept_data_and_backups_are_whole(workspace: Workspace) -> None:
    told = kept.unpack(workspace)
    for source in kept.SOURCES:
        found = digests(workspace, os.path.join(workspace.path, source), workspace.build)
        for group in GROUPS:
            check_equal(
                found[int(group)][1],
                told[f"{source} {group}"],
                f"digest of group {group} in {source}",
            )


def _check_0_2_0(node: Node, told: dict[str, str]) -> None:
    """Rules, quotas, attached values and etcd's keys still work."""
    if gateway.is_built(node.build):
        with gateway.running(node.workspace, node.build, node.endpoint) as running:
            check_equal(running.keys(), json.loads(told["etcd's keys"]), "etcd's keys")
    else:
        leave_out(
            "keys written through the gateway", "dtetcd was not built: its libraries are missing"
        )
    for name in ("released", "later"):  # from a snapshot, and from the log
        check_enforced(node, name)
        node.ctl(
            "session",
            "close",
            node.ctl("get", "-o", "json", f"{name}.attached").record()["owner_session_id"],
        )
        node.ctl("get", f"{name}.attached", code=NOT_FOUND)


def _check_covers(found: Any, told: Any, where: str) -> None:
    """Today's dtctl prints all that the released one printed. Its records may have more fields."""
    if isinstance(told, dict) and isinstance(found, dict):
        for name, inner in told.items():
            check(name in found, f"{where} has {name}")
            _check_covers(found[name], inner, f"{where}: {name}")
    elif isinstance(told, list) and isinstance(found, list):
        check_equal(len(found), len(told), f"the number of {where}")
        for number, pair in enumerate(zip(found, told)):
            _check_covers(*pair, f"{where} [{number}]")
    else:
        check_equal(found, told, where)


def _check_holds(node: Node, told: dict[str, list[Any]]) -> None:
    """The node has every key, version, message and job that the released node had."""
    contents = Contents(node)
    contents.build = node.build
    contents.groups.append(RENAMES)
    found = kept.shortened(contents.tell())
    for group in contents.groups:  # There may be more settings today.
        topic = f"settings of {group}"
        names = {row["setting"] for row in told[topic]}
        found[topic] = [row for row in found[topic] if row["setting"] in names]
        # A listing has the metadata of the directory that a mount point leads to, and not its own.
        for row in told[f"keys of {group}"]:
            if row["kind"] == "mount point":
                for name in set(row) - {"path", "kind", "value", "bytes"}:
                    del row[name]
    if not gateway.is_built(node.build):
        del told["etcd's keys"]
    _check_covers(found, told, node.name)


def _check_0_3_0(node: Node) -> None:
    """Versions, feeds, producers, timers and dead letters still work."""
    for name, renamed in (("released", "primary"), ("later", "later")):
        path = f"shop.database.{renamed}"
        index = node.ctl("--group", RENAMES, "log", path, "-o", "json").records()[0]["index"]
        node.ctl("--group", RENAMES, "revert", path, str(index), "--undo")
        check_equal(node.ctl("--group", RENAMES, "get", f"{path}.hostname").text, "db1")

        node.ctl("put", f"{name}.config.port", "fed")
        check_equal(node.ctl("read", f"{name}.feed", "--from", "last").text, "fed\n", "the feed")

        topic = f"{name}.topic"
        end = str(node.ctl("topic", "show", topic, "-o", "json").record()["end"])
        node.ctl("publish", topic, "--producer", "import", stdin=PRODUCED + b"more\n")
        node.ctl("timer", "move", topic, "reminder", "--delay", "1ms")
        until(
            lambda: node.ctl("timer", "show", topic, "reminder", code=None).code == NOT_FOUND,
            "the timer fires",
        )
        check_equal(node.ctl("read", topic, "--from", end).lines, ["more", "due"], "new messages")

        node.ctl("queue", "redrive", f"{name}.jobs", "workers", "--all")
        work = ("work", f"{name}.jobs", "--consumer", "workers", "-n", "2", "--", "cat")
        check_equal(
            node.ctl(*work).text, "15", "the dead letter, and the first job that was never taken"
        )


def test_a_node_goes_on_from_kept_data(workspace: Workspace) -> None:
    told = kept.unpack(workspace)
    data_dir = os.path.join(workspace.path, "node")
    run([workspace.program("storage/dtutl"), "verify", "all", "--data-dir", data_dir])
    node = workspace.node(groups="1,5")
    if release.since("0.3.0"):
        _check_holds(node, told["node"])
        _check_0_3_0(node)
    node.ctl("session", "keepalive", told["session"])
    check_equal(
        node.ctl("get", "eu.orders.a.b").text,
        "in the other group",
        "what lives behind a mount point",
    )
    check_equal(
        len(node.ctl("lock", "--list", "released.lock").lines), 2, "who holds a lock, and who waits"
    )
    check(
        node.ctl("group", "add", str(GONE), code=None).code != 0,
        f"group {GONE} is never taken again",
    )
    if release.since("0.2.0"):
        _check_0_2_0(node, told)


@release.only_if(release.VERSION == "0.3.0")
def test_revert_keeps_to_one_group_at_the_released_level(workspace: Workspace) -> None:
    kept.unpack(workspace)
    node = workspace.node(groups="1,5")
    index = node.ctl("put", "eu.name", "good", "-o", "json").record()["index"]
    for key in "eu.name", "eu.orders.a.b":
        node.ctl("put", key, "bad")
    said = node.ctl("revert", "eu", str(index), code=1).err
    check("eu.orders is left out" in said and "level 11" in said, said)
    check_equal(node.ctl("get", "eu.name").text, "good")


@release.only_if(release.since("0.3.0"))
def test_a_kept_backup_restores_everything(workspace: Workspace) -> None:
    told = kept.unpack(workspace)["saved"]
    saved = os.path.join(workspace.path, "saved")
    verified = run([workspace.program("dtctl"), "backup", "verify", saved]).text
    check_equal(verified.count("verified"), len(GROUPS) + 1, verified)
    node = workspace.node("restored", start=False, groups="1,5")
    run([workspace.program("dtd"), "--restore", saved, "--data-dir", node.data_dir])
    del told[TOPIC_IDS]
    _check_holds(node.start(), told)


def _check_sharded(node: Node, name: str, told: dict[str, Any]) -> None:
    """The node has what the released node had, and its feed, its versions and its queue still work."""
    _check_covers(kept_sharded.tell(node, name), told[name], name)
    node.ctl("txn", f"then put {name}.db.n today", f"put {name}.web.n today")
    until(lambda: node.ctl("read", f"{name}-feed").lines.count("today") == 2, "the feed continues")
    check_equal(node.ctl("log", name).text.count("today"), 2, "the new versions")
    work = ("work", f"{name}-jobs", "--consumer", "w", "-n", "2", "--", "cat")
    check_equal(node.ctl(*work).text, "13", "the jobs that were not cancelled")


@release.only_if(release.since("0.4.0"))
def test_a_kept_sharded_tree_its_cursor_and_its_backup_still_work(workspace: Workspace) -> None:
    told = kept.unpack(workspace)["sharded"]
    node = workspace.node(kept_sharded.NODE, groups="1-3")
    resumed = node.ctl("watch", "early", "--from", told["cursor"], "-n", "2").text
    check_equal(resumed.count("resumed"), 2, resumed)
    for name in ("early", "late"):
        _check_sharded(node, name, told)
    restored = workspace.node("restored", start=False, groups="1-3")
    backup = os.path.join(workspace.path, kept_sharded.BACKUP)
    run([workspace.program("dtd"), "--restore", backup, "--data-dir", restored.data_dir])
    _check_sharded(restored.start(), "early", told)


def _check_level_12(node: Node, *markers: str) -> None:
    for name in markers:
        check(kept_level_12.count_once(node, name)["repeated"], f"the marker {name} is recognized")
        check_equal(node.ctl("get", name).text, "1", name)
    for key in ("0", str(kept_level_12.KEYS - 1), "new"):
        node.ctl("publish", "mail", "-k", key, key)
    job = node.ctl("work", "mail", "--consumer", "send", "-n", "1", "--", "cat").text
    check_equal(job, "new", "the only key that has not used up its rate")


@release.only_if(release.since("0.5.0"))
def test_kept_markers_rates_and_a_tar_stream_still_work(workspace: Workspace) -> None:
    kept.unpack(workspace)
    _check_level_12(workspace.node(kept_level_12.NODE, **kept_level_12.SETTINGS), "early", "late")
    restored = workspace.node("restored", start=False, **kept_level_12.SETTINGS)
    stream = Path(workspace.path, kept_level_12.STREAM).read_bytes()
    run([workspace.program("dtd"), "--restore", "-", "--data-dir", restored.data_dir], stdin=stream)
    _check_level_12(restored.start(), "early")


if __name__ == "__main__":
    main(release.applicable(globals()))
