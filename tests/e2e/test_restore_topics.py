"""dtctl backup restore brings topics back into a running cluster."""

import os
import re
from pathlib import Path
from typing import Any

import lib
from lib import Node, Workspace, check, check_equal
from helpers.topics import HOUR_MS, NOT_FOUND, Topic
from operation_names import Op

REJECT = 2
TOPICS = ("app.jobs", "app.events.0", "app.events.1")


def _state(node: Node, path: str) -> list[Any]:
    """All that a restore keeps exactly."""
    shown = node.ctl("topic", "show", path, "-ojson").record()
    kept = ("first", "end", "time_ms", "max_messages", "timers", "producers")
    consumers = [(each["name"], each["position"], each["dead"]) for each in shown["consumers"]]
    read = node.ctl("read", path, "-ojson").records()
    messages = [{**each, "topic": None, "topic_id": None} for each in read]
    return [[shown[name] for name in kept], consumers, messages]


def _fill(node: Node) -> None:
    lines = b"".join(b"%d %s\n" % (number, b"x" * 3000) for number in range(200))
    node.ctl("topic", "add", "app.jobs", "--max-messages", "1000")
    node.ctl("publish", "app.jobs", "--producer", "p", stdin=lines)
    node.ctl("topic", "trim", "app.jobs", "--before", "3")
    node.ctl("position", "set", "app.jobs", "reader", "50")
    node.ctl("timer", "set", "app.jobs", "later", "--delay", "1h", "wake up")
    topic = Topic(node)
    topic.call(Op.PUBLISH, ["app.jobs", [[None, b"key", b"header", b"1"]]])
    token = topic.call(Op.TAKE, ["app.jobs.q", 2, 0, HOUR_MS])[1]
    topic.call(Op.SETTLE, ["app.jobs.q", token, REJECT, 3])
    node.ctl("topic", "add", "app.events", "--partitions", "2", "--groups", "1,2")
    node.ctl("publish", "app.events", stdin=b"a\nb\nc\nd\n")
    node.ctl("topic", "add", "app.feed", "--source", "app.key")
    node.ctl("put", "app.key", "saved")


def test_topics_come_back_and_survive_a_restart_and_a_backup(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    _fill(node)
    saved = [_state(node, path) for path in TOPICS]
    folder, key = os.path.join(workspace.path, "backup"), os.path.join(workspace.path, "key")
    node.ctl("key", "new", key)
    node.ctl("backup", "save", folder, "--encrypt-to", key)
    restore = ("backup", "restore", folder, "--decrypt-with", key)

    # A removed topic needs no confirmation, and its partitions return to their groups.
    node.ctl("topic", "rm", "app.events", "--yes")
    node.ctl(*restore, "app.events")
    check("app.events.1" in node.ctl("mounts").text, "the partition is mounted again")
    check_equal(node.ctl("get", "app.events.partitions").text, "2")

    # A topic that exists is replaced only on request, and only from intact files.
    old_id = Topic(node).call(Op.TOPIC_GET, ["app.jobs"])[0]
    node.ctl("publish", "app.jobs", stdin=b"newer\nnewest\n")
    dry = node.ctl(*restore, "app.jobs", "--dry-run", "-ojson").record()
    check_equal([dry["action"], dry["messages"], dry["discarded_messages"]], ["set", 198, 2])
    check("discards 2 messages" in node.ctl(*restore, "app.jobs", code=2).err, "the warning")
    node.ctl(*restore, "app.jobs", "--keep-new")
    (file,) = Path(folder).glob("*.msg*")
    intact = file.read_bytes()
    file.write_bytes(intact[:-1] + bytes([intact[-1] ^ 1]))
    node.ctl(*restore, "app.jobs", "--yes", code=9)
    file.write_bytes(intact)
    check_equal(Topic(node).call(Op.TOPIC_GET, ["app.jobs"])[:3], [old_id, 3, 203])

    # A restore that stops halfway leaves nothing that looks finished, and can be repeated.
    node.ctl("group", "set", "1", "value-bytes-max=1KiB")
    check("dtctl topic rm" in node.ctl(*restore, "app", "--yes", code=8).err, "a topic was begun")
    for path in TOPICS:
        check("being restored" in node.ctl("read", path, code=4).err, path)
    check("restore not finished" in node.ctl("topic", "list", "app.jobs").text, "the list")
    file_of_keys = folder + ".snapshot"
    for code, *command in (
        (6, "backup", "save", folder, "--encrypt-to", key),
        (6, "backup", "verify", folder, "--decrypt-with", key),
        (0, "snapshot", "save", file_of_keys, "--keys-only", "-g1", "--consistency=stale"),
        (4, "snapshot", "status", file_of_keys, "--keys-only"),  # It has mount points.
    ):
        said = node.ctl(*command, code=code).err
        check("the topic app.jobs cannot be restored" in said, said)
    check("lacks 4 topics" in node.ctl("backup", "verify", folder, code=6).err, "without the key")

    # The backup that the restore needs has been kept, and only that one.
    node.ctl("backup", "save", folder, "--encrypt-to", key, code=6)
    (kept,) = Path(folder).glob("kept-*")
    restore = ("backup", "restore", str(kept), "--decrypt-with", key)
    node.restart()
    node.ctl("group", "set", "1", "value-bytes-max=default")
    report = node.ctl(*restore, "app", "-ojson").record()
    check_equal([report["topics"], report["messages"]], [4, 203])
    check_equal(
        Topic(node).ask(Op.TOPIC_READ, ["app.jobs", 0, 201, 0, 0, 0, old_id]).code, NOT_FOUND
    )

    # A topic that was restored has another id, but nothing that is newer than the backup.
    again = node.ctl(*restore, "app.jobs", "--yes", "-ojson")
    check("also replaces 198 messages" in again.err, again.err)
    check_equal([again.record()[f"{how}_messages"] for how in ("discarded", "replaced")], [0, 198])

    node.ctl(*restore, "app", "--to", "copy")
    node.ctl("put", "copy.key", "changed")
    check_equal(node.ctl("read", "copy.feed").lines, ["saved", "", "changed"])
    node.ctl("mount", "far", "2")
    node.ctl(*restore, "app.feed", "--to", "far.feed")
    check_equal(
        node.ctl("topic", "show", "far.feed", "-o", "json").record()["source"]["text"], "app.key"
    )
    node.ctl("snapshot", "take")
    node.restart()
    check_equal([_state(node, path) for path in TOPICS], saved)
    check_equal([_state(node, path.replace("app", "copy")) for path in TOPICS], saved)
    job = node.ctl("work", "app.jobs", "--consumer", "q", "-n1", "--", "cut", "-c1-2")
    check_equal(job.lines, ["4 "], "the job that was held")
    node.ctl("backup", "save", folder + "2")
    check_equal(node.ctl("backup", "verify", folder + "2").err, "")


def test_a_topic_that_is_being_moved_stops_a_restore_at_once(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    node.ctl("topic", "add", "app.jobs")
    folder = os.path.join(workspace.path, "backup")
    node.ctl("backup", "save", folder)
    node.ctl("put", "app.key", "new")
    node.ctl("group", "set", "2", "read-only=yes")  # So the move waits.
    node.ctl("move-subtree", "app", "--to", "2", "--wait", "1ms", code=7)
    said = node.ctl("backup", "restore", folder, "app", "--yes", code=4).err
    check("being moved" in said and "nothing was done" in said and "topic rm" not in said, said)
    check_equal(node.ctl("get", "app.key").text, "new")


def test_a_restore_that_cannot_fit_its_quota_changes_nothing(workspace: Workspace) -> None:
    node = workspace.node(groups="1,2")
    _fill(node)
    node.ctl("topic", "set", "app.feed", "--max-bytes", "64KiB")
    lib.until(
        lambda: re.search(
            r'"copied_bytes": ?[1-9]', node.ctl("queue", "show", "app.jobs", "q", "-ojson").text
        ),
        "the dead letter is copied, which counts for the quota",
    )
    folder = os.path.join(workspace.path, "backup")
    node.ctl("backup", "save", folder)
    restore = ("backup", "restore", folder, "app")
    node.ctl(*restore, "--to", "copy")
    node.ctl("quota", "set", "copy", "--disk", "1GiB")
    used = node.ctl("quota", "show", "copy", "-ojson").record()
    node.ctl("topic", "rm", "copy.jobs", "--yes")
    node.ctl("topic", "add", "copy.jobs")
    node.ctl("publish", "copy.jobs", "live")
    node.ctl("put", "copy.key", "a longer value")
    node.ctl("put", "copy.new", "removed by the restore")
    node.ctl("topic", "rm", "copy.feed", "--yes")
    before = _state(node, "copy.jobs")

    needs = {}
    for limit in ("keys", "bytes", "disk"):
        node.ctl("quota", "rm", "copy")
        node.ctl("quota", "set", "copy", f"--{limit}", str(used[limit] * 9 // 10))
        for how in ("--dry-run", "--yes"):
            said = node.ctl(*restore, "--to", "copy", how, code=8).err
            (needs[limit],) = re.findall(rf"needs (\d+); raise it .* --{limit},", said)
        # A producer's epoch and the feed's message about its reload are not in the backup.
        slack = {"keys": 0, "bytes": 8, "disk": 100}[limit]
        check(abs(int(needs[limit]) - used[limit]) <= slack, f"{needs}, but it took {used}")
    check_equal([_state(node, "copy.jobs"), node.ctl("get", "copy.new").code], [before, 0])

    node.ctl("quota", "set", "copy", *(f"--{limit}={need}" for limit, need in needs.items()))
    node.ctl(*restore, "--to", "copy", "--yes")

    # The queue of a topic that is half restored does not run.
    node.ctl("quota", "rm", "copy")
    node.ctl("timer", "set", "app.jobs", "large", "--delay", "1h", "x" * 20000)
    node.ctl("backup", "save", folder)
    node.ctl("group", "set", "1", "value-bytes-max=4KiB")
    node.ctl(*restore, "--to", "copy", "--yes", code=8)
    check_equal(node.ctl("queue", "ls", "copy", "-ojson").record()["state"], "restoring")


if __name__ == "__main__":
    lib.main(globals())
