"""Data that the released version wrote, and that is kept here, opens whole."""

import json
import os
from functools import partial
from pathlib import Path
from typing import Any

import gateway
import kept
import kept_level_12
import kept_outside
import kept_sharded
import kept_undo
import release
from contents import GONE, GROUPS, NOT_FOUND, PRODUCED, RENAMES, TOPIC_IDS
from contents import Contents, check_enforced, digests
from helpers import journal
from helpers.backups import restored_node
from lib import Node, Skipped, Workspace, check, check_equal, leave_out, main, run, until

# Today's restore ends sessions, and marks the lost indexes in kept versions. These digests differ from the releases' own
# by that alone. Before you change one, check that the others still match without your change to the restore.
RESTORED_TODAY: dict[str, dict[str, str]] = {
    "0.1.0": {"node 1": "7e33a13f180d9c8f", "saved 1": "87536746e6fabf8c"},
    "0.2.0": {"node 1": "9bc04b55ae01bad8", "saved 1": "11b6f5fe70638a90"},
    "0.3.0": {
        "node 1": "31377ef737cd8f7b",
        "node 103": "6a086d404356d08b",
        "saved 1": "ed2b92abfde767fb",
        "saved 103": "064a848cd984c097",
    },
    "0.4.0": {
        "node 1": "19d808eb9028efa3",
        "node 103": "8d6d0c971cf60b1e",
        "saved 1": "16c90aa2107e588c",
        "saved 103": "16ca7cedb06844b6",
    },
    "0.5.0": {
        "node 1": "a2b866b195cd198f",
        "node 103": "922cbf4f88a1c02d",
        "saved 1": "caec1eb9d1bec378",
        "saved 103": "ccd0ca0604667c4c",
    },
    "0.6.0": {
        "node 1": "5225e1c7cfaed8c0",
        "node 103": "cc953a6e500d19d5",
        "saved 1": "1fd0e8916386cbc2",
        "saved 103": "17818cde7deb4eef",
    },
    "0.7.0": {},
}


@release.only_if("DT_KEPT" not in os.environ)
def test_kept_data_and_backups_are_whole(workspace: Workspace) -> None:
    told = kept.unpack(workspace) | RESTORED_TODAY[release.VERSION]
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


@release.only_if(release.since("0.6.0"))
def test_kept_numbered_markers_still_protect_their_requests(workspace: Workspace) -> None:
    kept.unpack(workspace)
    node = kept_outside.start(workspace)
    for name in ("early", "late"):
        check(kept_outside.count(node, name, 7).json()["repeated"], f"{name} is recognized")
        check_equal(kept_outside.count(node, name, 6).status, 409, "a number that was passed")
        check_equal(kept_outside.count(node, name, 8).status, 200, "the next number")
        check_equal(node.ctl("get", name).text, "2", name)


@release.only_if(release.since("0.6.0"))
def test_a_state_machine_resumes_from_its_kept_files(workspace: Workspace) -> None:
    kept.unpack(workspace)
    rows, log = kept_outside.run_sql(workspace, "SELECT text FROM notes;")
    check_equal(rows, ["early", "late"])
    check("resumes from its own files" in log, log)


@release.only_if(release.since("0.6.0"))
def test_a_kept_attribute_decides_whether_render_shows_old_lines(workspace: Workspace) -> None:
    kept.unpack(workspace)
    node = kept_outside.start(workspace)
    index = node.ctl("put", "public.value", "new", "-o", "json").record()["index"]

    def shows(name: str, old: str, word: str) -> list[bool]:
        """Whether a dry run without secrets shows the old line, without the file's attribute and with it."""
        file = Path(workspace.path, kept_outside.FOLDER, name)
        dry_run = partial(kept_outside.render, node, "public", name, "--dry-run", word=word)
        without = dry_run().text
        try:
            os.setxattr(file, kept_outside.ATTRIBUTE, file.with_suffix(".attribute").read_bytes())
        except OSError as error:
            raise Skipped(f"cannot set an extended attribute: {error}") from error
        return [old in without, old in dry_run().text]

    check_equal(shows("secret", "hunter2", "value"), [True, False], "a file that had a secret")
    node.ctl("forget", str(index))
    check_equal(
        shows("public", "value old", "other"), [False, True], "a file whose past is forgotten"
    )


@release.only_if(release.since("0.7.0"))
def test_the_kept_past_and_the_shipped_log_have_each_moment(workspace: Workspace) -> None:
    moments = kept.unpack(workspace)["moments"]
    node, backups = kept_undo.start(workspace), Path(workspace.path, kept_undo.FOLDER, "backups")
    for value, moment in moments.items():
        check_equal(node.ctl("get", "--at", moment, "shop.k").text, value)
        restored, _ = restored_node(workspace, backups, "--until", moment)
        check_equal(restored.ctl("get", "shop.k").text, value, "restored")
    check("hunter2" not in node.ctl("log", "secret", code=None).text, "the erasure holds")
    rows = node.ctl("group", "show", "1", "-o", "json").records()
    (limit,) = [row["value"] for row in rows if row["setting"] == "sessions-max"]
    check_equal(int(limit), kept_undo.SESSIONS_MAX, "the group's own limit")


@release.only_if(release.since("0.7.0"))
def test_kept_markers_still_have_their_results(workspace: Workspace) -> None:
    kept.unpack(workspace)
    node = kept_undo.start(workspace)
    for name in ("early", "late"):
        answer = kept_outside.count(node, name, 7).json()
        check_equal((answer["repeated"], answer["results"]), (True, [{"sum": 1}]), name)


@release.only_if(release.since("0.7.0"))
def test_a_kept_journal_and_an_interrupted_commit_lose_nothing(workspace: Workspace) -> None:
    kept.unpack(workspace)
    journal.contents(kept_undo.start_journal(workspace))
    rows, log = kept_outside.run_sql(workspace, "SELECT text FROM notes;", folder=kept_undo.FOLDER)
    check_equal(rows, ["committed"])
    check("resumes from its own files" in log, log)


if __name__ == "__main__":
    main(release.applicable(globals()))
