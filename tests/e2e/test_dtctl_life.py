"""dtctl says how long things still live, and what a session owns."""

import os
import time

import lib
from lib import Cluster, Workspace, check, check_equal
from terminal import Terminal

import dongting_client as dongting


def about(found: int, most: int, since: float, what: str) -> None:
    """Check the time left in ms of a life of `most` ms that began after the moment `since`."""
    least = most - 1000 * (time.monotonic() - since) - 1000
    check(least < found <= most, f"{what}: {found} ms are left of {most}")


def test_how_long_keys_still_live_is_shown(workspace: Workspace) -> None:
    node = workspace.node()
    began = time.monotonic()
    node.ctl("put", "--ttl", "60s", "key", "v")
    node.ctl("put", "for-ever", "v")
    first = node.ctl("get", "-o", "json", "key").record()["left_ms"]
    about(first, 60000, began, "get")
    time.sleep(0.2)  # nothing is written meanwhile
    later = node.ctl("get", "-o", "json", "key").record()["left_ms"]
    check(later <= first - 200, f"{later} after {first}")
    for_ever, key = node.ctl("ls", "-o", "json").records()
    about(key["left_ms"], 60000, began, "ls")
    check_equal(for_ever["left_ms"], None, "a permanent key")
    for arguments in (["get", "-l", "key"], ["ls", "-l"]):
        line = node.ctl(*arguments).lines[-1]
        check(
            line.split()[5] == "key" and line.endswith(" key"),
            f"scripts find the name at the end: {line}",
        )
        dtctl = [workspace.program("dtctl"), "-e", str(node.endpoint)]
        people = Terminal(
            workspace,
            ["sh", "-c", '"$@"; echo "the end"', "sh", *dtctl, *arguments],
            {**os.environ, "NO_COLOR": "1"},
        )
        check("s left)" in people.wait("the end"), "people see how long it lives")
    began = time.monotonic()
    node.ctl("ttl", "key", "1h")
    check(node.ctl("ttl", "key").text.startswith("59m5"), "ttl prints it")
    renewed = node.ctl("ttl", "-o", "json", "key").record()["left_ms"]
    about(renewed, 3600000, began, "after a renewal")
    check("permanent" in node.ctl("ttl", "for-ever", code=4).err, "ttl of a permanent key")
    node.ctl("ttl", "nothing", code=3)


def test_how_long_a_lock_still_lives_is_shown(workspace: Workspace) -> None:
    node = workspace.node()
    began = time.monotonic()
    shown = node.ctl(
        "lock",
        "jobs",
        "--lease",
        "20s",
        "--",
        workspace.program("dtctl"),
        "-e",
        str(node.endpoint),
        "-o",
        "json",
        "lock",
        "--list",
        "jobs",
    ).record()
    about(shown["left_ms"], 20000, began, "lock --list")
    line = node.ctl(
        "lock",
        "jobs",
        "--lease",
        "20s",
        "--value",
        "me",
        "--",
        workspace.program("dtctl"),
        "-e",
        str(node.endpoint),
        "lock",
        "--list",
        "jobs",
    ).text
    check(
        line.split()[4] == "me" and line.endswith(" me\n"),
        f"scripts find the value at the end: {line}",
    )


def test_every_node_tells_the_same(workspace: Workspace) -> None:
    cluster = Cluster(workspace).start()
    cluster.leader()
    began = time.monotonic()
    cluster.ctl("put", "--ttl", "60s", "key", "v")
    time.sleep(1.5)  # followers hear the time by heartbeats only, which may be late
    left = [
        node.ctl("get", "-o", "json", "key").record()["left_ms"] for node in cluster.nodes.values()
    ]
    stale = [
        node.ctl("get", "-o", "json", "--consistency", "stale", "key").record()["left_ms"]
        for node in cluster.nodes.values()
    ]
    for found in left + stale:
        about(found, 59000, began + 1, f"{left}, {stale}")


def test_sessions_are_listed_with_what_they_own(workspace: Workspace) -> None:
    node = workspace.node()
    check_equal(node.ctl("session", "ls").text, "")
    began = time.monotonic()
    session = node.ctl("session", "open", "--ttl", "90s").text.strip()
    other = node.ctl("session", "open").text.strip()
    node.ctl("mkdir", "up")
    for key in ("up.b", "up.a", "new\nline"):
        node.ctl("put", "--session", session, "--owned", key, "v")
    listed = node.ctl("session", "ls", "-o", "json").records()
    check_equal([str(record["session"]) for record in listed], [session, other])
    check_equal([record["owned"] for record in listed], [3, 0])
    about(listed[0]["left_ms"], 90000, began, "session ls")
    keys = node.ctl("session", "ls", "-o", "json", session).record()["keys"]
    check_equal([key["text"] for key in keys], ["new\nline", "up.a", "up.b"])
    check_equal(node.ctl("session", "ls", "-l").lines[1:4], ["\tnew\\nline", "\tup.a", "\tup.b"])
    check_equal(len(node.ctl("session", "ls", "--limit", "1").lines), 1)
    node.ctl("session", "close", session)
    check("has ended" in node.ctl("session", "ls", session, code=3).err, "one that has ended")
    for wrong in (["keepalive", other, "-l"], ["ls", "x"], ["list"]):
        node.ctl("session", *wrong, code=2)


def test_many_sessions_are_listed_whole(workspace: Workspace) -> None:
    node = workspace.node()
    client = dongting.Client(node.endpoint)
    sent = [client.send(dongting.SESSION_OPEN, [60000]) for _ in range(2100)]
    client.flush()
    ids = sorted(client.wait(number).body[0] for number in sent)
    check_equal([int(line.split()[0]) for line in node.ctl("session", "ls").lines], ids)
    check_equal(len(node.ctl("session", "ls", "--limit", "1500").lines), 1500)


def test_keys_are_attached_to_a_session_with_a_client_chosen_id(workspace: Workspace) -> None:
    node = workspace.node()
    session = node.ctl("session", "open", "--id", "4711", "--ttl", "720h").text.strip()
    check("open" in node.ctl("session", "open", "--id", "4711", code=4).err, "there is one")
    node.ctl("put", "--attach", session, "a", "1")
    node.ctl("put", "--attach", session, "b", "1")
    node.ctl("put", "a", "mine")  # by nobody in particular, and it is taken out
    check_equal(node.ctl("session", "ls", "-o", "json", session).record()["owned"], 1)
    listed, key = (
        node.ctl("session", "ls", "-o", "json").record(),
        node.ctl("get", "-l", "-o", "json", "b").record(),
    )
    check_equal(
        (listed["session"], listed["session_id"], key["owner_session"], key["owner_session_id"]),
        (int(session), session) * 2,
    )
    node.ctl(
        "txn",
        f"if owner b {session}",
        "version --children . > 0",
        f"then put --attach={session} c 1",
        code=0,
    )
    node.ctl("txn", "if version b > 1", "then put b 2", code=10)
    check_equal(session, node.ctl("session", "ls").text.split()[0], "the list")
    node.ctl("session", "close", session)
    check_equal(node.ctl("ls").text, "a\n", "what was attached is gone")
    check(
        "has ended" in node.ctl("put", "--attach", session, "d", "1", code=3).err,
        "the session has ended",
    )


def test_the_past_is_forgotten(workspace: Workspace) -> None:
    node = workspace.node()
    first = node.ctl("put", "-o", "json", "a", "1").record()["index"]
    second = node.ctl("put", "-o", "json", "a", "2").record()["index"]
    check_equal(node.ctl("get", "--at", str(first), "a").text, "1")
    node.ctl("forget", str(second))
    node.ctl("get", "--at", str(first), "a", code=1)
    check_equal(node.ctl("forget", str(second)).text, f"forgotten before, up to index {second}\n")
    check("is in the future" in node.ctl("forget", str(second + 1000), code=2).err, "no index yet")


if __name__ == "__main__":
    lib.main(globals())
