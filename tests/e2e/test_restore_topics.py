"""dtctl backup restore brings topics back into a running cluster."""

import os
from pathlib import Path
from typing import Any

import lib
from lib import Node, Workspace, check, check_equal
from test_queues import HOUR_MS, SETTLE, TAKE
from test_topics import GET, NOT_FOUND, PUBLISH, READ, Topic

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
    topic.call(PUBLISH, ["app.jobs", [[None, b"key", b"header", b"1"]]])
    token = topic.call(TAKE, ["app.jobs.q", 2, 0, HOUR_MS])[1]
    topic.call(SETTLE, ["app.jobs.q", token, REJECT, 3])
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
    old_id = Topic(node).call(GET, ["app.jobs"])[0]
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
    check_equal(Topic(node).call(GET, ["app.jobs"])[:3], [old_id, 3, 203])

    # A restore that stops halfway leaves nothing that looks finished, and can be repeated.
    node.ctl("quota", "set", "app.jobs", "--disk", "100KiB")
    node.ctl(*restore, "app", "--yes", code=8)
    for path in TOPICS:
        check("being restored" in node.ctl("read", path, code=4).err, path)
    check("restore not finished" in node.ctl("topic", "list", "app.jobs").text, "the list")
    file_of_keys = folder + ".snapshot"
    for command in (
        ("backup", "save", folder + "1"),
        ("backup", "verify", folder + "1"),
        ("snapshot", "save", file_of_keys, "--keys-only"),
        ("snapshot", "status", file_of_keys, "--keys-only"),
    ):
        check("the topic app.jobs cannot be restored" in node.ctl(*command).err, str(command))
    node.restart()
    node.ctl("quota", "rm", "app.jobs")
    report = node.ctl(*restore, "app", "-ojson").record()
    check_equal([report["topics"], report["messages"]], [4, 203])
    check_equal(Topic(node).ask(READ, ["app.jobs", 0, 201, 0, 0, 0, old_id]).code, NOT_FOUND)

    # A topic that was restored has another id, but nothing that is newer than the backup.
    again = node.ctl(*restore, "app.jobs", "--yes", "-ojson")
    check("also replaces 198 messages" in again.err, again.err)
    check_equal([again.record()[f"{how}_messages"] for how in ("discarded", "replaced")], [0, 198])

    node.ctl(*restore, "app", "--to", "copy")
    node.ctl("put", "copy.key", "changed")
    check_equal(node.ctl("read", "copy.feed").lines, ["saved", "", "changed"])
    node.ctl("mount", "far", "2")
    said = node.ctl(*restore, "app.feed", "--to", "far.feed", code=1).err
    check("left out: the source app.key" in said, said)
    node.ctl("snapshot", "take")
    node.restart()
    check_equal([_state(node, path) for path in TOPICS], saved)
    check_equal([_state(node, path.replace("app", "copy")) for path in TOPICS], saved)
    job = node.ctl("work", "app.jobs", "--consumer", "q", "-n1", "--", "cut", "-c1-2")
    check_equal(job.lines, ["4 "], "the job that was held")
    node.ctl("backup", "save", folder + "2")
    check_equal(node.ctl("backup", "verify", folder + "2").err, "")


if __name__ == "__main__":
    lib.main(globals())
