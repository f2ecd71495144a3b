"""logs_edges - writes whose outcome a later feature level has changed. A release refuses those that it does not know."""

import contextlib
import json
import time
from collections.abc import Iterator
from typing import Any

import release
from contents import admin_socket
from lib import Cluster, until
from operation_names import Op

import dongting_client as dongting

PARENTS, PREVIOUS, RECURSIVE, KEEP_TTL = 1, 2, 4, 256
LASTS_MS = 10**11
YEAR_2099_MS = 4070908800000
ACK = 0

# dtctl's arguments, and after a bar its input.
COMMANDS = (
    # Types and secret marks: levels 11 to 13.
    'apply - --format json --to edge.typed|{"port": 1, "on": true, "a": {"n": 2, "m": 3}}',
    "versions edge.typed --count 10",
    "secret edge.typed.a",
    "put --secret edge.typed.pw 1",
    "txn -|then rm edge.typed.pw\nput edge.typed.pw 2",
    # Topics that are sharded, and subtrees that move: level 11.
    "topic add edge.feed --source edge.fed",
    "put -p edge.fed.k 1",
    "put -p edge.moved.deep.k 1",
    "put -p edge.moved.other.k 1",
    "move-subtree edge.moved.deep --to 5",
    "txn -|then put edge.moved.deep.k 2\nput edge.moved.other.k 2",
    "move-subtree edge.moved --to 5",
    "put -p edge.versioned.k 1",
    "versions edge.versioned --count 5",
    "put edge.versioned.k 2",
    "move-subtree edge.versioned --to 5",
    "mount -p edge.mounted.here 5",
    "put edge.mounted.here.k 1",
    "rm -r edge.mounted.here.k",
    "unmount edge.mounted.here --force",
    "rm -r edge.moved",
    # Sequential names, and erasures through renames: level 14.
    f"put -p edge.numbered.n-{50:020} 1",
    "put -s edge.numbered.n- 2",
    "put -p edge.renamed.old 1",
    "versions edge.renamed --count 5",
    "put --secret edge.renamed.old 2",
    "mv edge.renamed.old edge.renamed.new",
    "put edge.renamed.new 3",
)


def _requests() -> Iterator[tuple[int, list[Any]]]:
    # Before level 4, a quota is a key like any other.
    yield Op.PUT, ["@quota.edge/full", "keys 1", PARENTS]
    for name in "ab":
        yield Op.PUT, [f"edge.full.{name}", "1", PARENTS]
    # Before level 10, a removal has a limit.
    for first in range(0, 10100, 5050):
        yield Op.BATCH_PUT, [[[f"edge.many.{first + i}", ""] for i in range(5050)], PARENTS]
    yield Op.REMOVE, ["edge.many", RECURSIVE]
    # Before level 11, KEEP_TTL renews, and a time of day is a delay. Before 13, it creates a key.
    yield Op.PUT_TEMP, ["edge.kept", "1", LASTS_MS]
    yield Op.PUT_TEMP, ["edge.kept", "2", 2 * LASTS_MS, KEEP_TTL]
    yield Op.PUT, ["edge.missing", "1", KEEP_TTL]
    yield Op.TOPIC_SET, ["edge.topic", 0, []]
    yield Op.TIMER_SET, ["edge.topic", "day", [["due"]], 0, YEAR_2099_MS]
    # Before level 11, types stay behind. Before 12, a secret mark does. Before 13, a value need not fit.
    yield Op.MOVE, ["edge.typed.a.n", "edge.typed.out"]
    yield Op.REMOVE, ["edge.typed.a.m"]
    yield Op.REMOVE, ["edge.typed.on"]
    yield Op.PUT, ["edge.typed.port", "text"]
    if release.since("0.7.0"):  # Before level 14, an erasure does not follow renames.
        yield Op.FORGET, [0, "edge.renamed.new"]


def _keep_replies(client: dongting.Client) -> None:
    """Before level 10, large replies can fill all the space for kept replies."""
    client.call(Op.PUT, ["edge.large", b"v" * 900000])
    sessions = [client.call(Op.SESSION_OPEN, [60000]).body[0] for _ in range(240)]
    for session in sessions:
        body = [[], [[Op.INCREMENT, ["edge.kept-replies", 1]], [Op.GET, ["edge.large"]]]]
        client.wait(client.send(Op.TRANSACTION, body, {1: 1, 2: session, 3: 1}))
    for session in sessions:
        client.call(Op.SESSION_CLOSE, [session])
    client.call(Op.REMOVE, ["edge.large"])


def _use_rates(client: dongting.Client, cluster: Cluster) -> None:
    """Before level 12, a queue with a rate for each key stops at 20,000 keys."""
    cluster.ctl("topic", "add", "edge.mail")
    cluster.ctl("queue", "add", "edge.mail", "send", "--rate-per-key", "1/h")
    for first in range(0, 21000, 1000):
        client.call(Op.PUBLISH, ["edge.mail", [[b"", b"%d" % (first + i)] for i in range(1000)]])
        taken = client.call(Op.TAKE, ["edge.mail.send", 1000, 0, LASTS_MS // 10**5]).body
        if taken[2]:
            client.call(Op.SETTLE, ["edge.mail.send", taken[1], ACK, first, taken[2]])
    cluster.ctl("queue", "rm", "edge.mail", "send", code=None)


def _restore_types(cluster: Cluster) -> None:
    """A restore that removes thousands of typed keys: see s_is_restore_step."""
    many = {f"{start}{number}": number for start in "!k" for number in range(800)}
    apply = ("apply", "-", "--format", "json", "--to", "edge-restored", "--prune")
    cluster.ctl(*apply, stdin=json.dumps({"a": {"n": 1}, "b": many, "d": 1}).encode())
    cluster.ctl("snapshot", "save", "edge.snapshot")
    cluster.ctl(*apply, stdin=json.dumps({"a": {"n": 1, **many}, "c": many, "d": many}).encode())
    cluster.ctl("snapshot", "restore", "edge.snapshot", "edge-restored", "--yes")


def fire_timers(cluster: Cluster) -> None:
    """Before level 12, principals take no turns when many timers are due. It needs access rules."""
    due_ms = int(time.time() * 1000) + 20000
    for writer, endpoint in enumerate((cluster.service[1], admin_socket(cluster.nodes[1]))):
        with contextlib.closing(dongting.Client(endpoint, timeout=20)) as client:
            for number in range(400):
                name = f"{writer}-{number}"
                client.call(Op.TIMER_SET, ["edge.topic", name, [[name]], 0, due_ms])
    until(lambda: len(cluster.ctl("read", "edge.topic").lines) == 800, "they fire", 60, 1)


def steps(cluster: Cluster) -> Iterator[None]:
    """Yields after each step. Node 1 leads."""
    with contextlib.closing(dongting.Client(cluster.service[1], timeout=20)) as client:
        client.call(Op.MKDIR, ["edge"])
        if release.since("0.3.0"):
            yield _restore_types(cluster)
        yield _keep_replies(client)
        for line in COMMANDS if release.since("0.3.0") else ():
            words, _, text = line.partition("|")
            cluster.ctl(*words.split(), stdin=text.encode(), code=None)
            yield
        for operation, body in _requests():
            client.wait(client.send(operation, body))
            yield
        if release.VERSION == "0.4.0":
            yield _use_rates(client, cluster)
