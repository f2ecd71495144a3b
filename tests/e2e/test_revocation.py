"""What ends when a permission or a principal is taken away: watches, sessions, locks, feeds, timers."""

from __future__ import annotations

import os
import re
from typing import Any, Sequence

import lib
from lib import check, check_equal, until
from helpers.access import DENIED, REFUSED, Guarded, code, connect, connect_to_all
from operation_names import Op

import dongting_client as dongting

GROUPS = (1, 2)
ENDED, CHANGES = 6, (1, 2)
HOUR_MS = 3_600_000


class Watcher:
    """One connection with two streams. Each has two watches on each of three directories."""

    WATCHES = dict(enumerate([b"a", b"a", b"b", b"open", b"b", b"open"], 1))

    def __init__(self, guarded: Guarded, key: str, node: int, group: int) -> None:
        self.client = connect(guarded, key, node)
        self.client.group = group
        self.socket = self.client._socket  # pushes are replies that nobody waits for
        self.pushed: list[Any] = []
        self.streams = []
        for _ in range(2):
            opened = self.ask(dongting.WATCH_OPEN, None)
            added = self.ask(
                dongting.WATCH_ADD,
                [opened.body[1], [list(watch) for watch in self.WATCHES.items()]],
            )
            check_equal(
                added.body, [[watch, 0] for watch in self.WATCHES], "watches that were added"
            )
            self.streams.append((opened.id, opened.body[1]))

    def ask(self, operation: int, body: Any) -> Any:
        number = self.client.send(operation, body)
        self.client.flush()
        answer = until(
            lambda: [reply for reply in self.receive() if reply.id == number], "an answer"
        )[0]
        self.pushed.remove(answer)
        return answer

    def receive(self) -> list[Any]:
        while self.socket.poll(0):
            self.pushed += dongting.unpack_replies(self.socket.recv())
        return self.pushed

    def keep_alive(self) -> None:
        for _, stream in self.streams:
            self.ask(dongting.WATCH_ACK, [stream, 0])

    def items(self, request: int, kinds: Sequence[int]) -> list[Any]:
        return [
            item
            for reply in self.receive()
            if reply.id == request and reply.body[0] in kinds
            for item in reply.body[2]
        ]

    def fates(self) -> list[tuple[list[int], list[int]]]:
        """For each stream: the watches that were denied, and those that saw a change."""
        return [
            (
                sorted(item[0] for item in self.items(request, [ENDED]) if item[1] == REFUSED),
                sorted(item[0] for item in self.items(request, CHANGES)),
            )
            for request, _ in self.streams
        ]


def admin_of(guarded: Guarded) -> Any:
    return connect(guarded, os.path.join(guarded.home, ".config/dongting/key"))


def test_revocation_ends_exactly_the_watches_that_lost_their_permission(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, groups="1-2")
    everything = ("watch a", "watch b", "watch open")
    for grant in ("a", "b"):
        guarded.admin("access", "grant", "--role", "viewer", "watch", grant)
    keys = {
        "alice": guarded.add("alice", *everything),
        "bob": guarded.add("bob", *everything),
        "carol": guarded.add("carol", "role viewer", "watch open"),
        "dave": guarded.add("dave", *everything),
    }
    lost: dict[str, set[bytes]] = {
        "alice": {b"a"},
        "bob": set(),
        "carol": {b"b"},
        "dave": {b"a", b"b", b"open"},
    }
    watchers = [
        (name, Watcher(guarded, key, 1, group))
        for _ in range(2)
        for group in GROUPS
        for name, key in keys.items()
    ]
    admin = admin_of(guarded)
    for _, watcher in watchers:
        watcher.keep_alive()
    # One entry changes all rules, so every stream has a single occasion to be judged.
    rule = admin.get(b"@access.who.alice").replace(b"watch a\n", b"")
    admin.call(
        Op.TRANSACTION,
        [
            [],
            [
                [dongting.PUT, [b"@access.who.alice", rule]],
                [dongting.PUT, [b"@access.roles.viewer", b"watch a"]],
                [dongting.REMOVE, [b"@access.who.dave"]],
            ],
        ],
    )
    for admin.group in GROUPS:
        for path in (b"a", b"b", b"open"):
            admin.put(path, b"after the revocation")
    for name, watcher in watchers:
        ended = [watch for watch, path in Watcher.WATCHES.items() if path in lost[name]]
        served = [watch for watch in Watcher.WATCHES if watch not in ended]
        until(
            lambda: all(
                len(denied + changed) >= len(Watcher.WATCHES) for denied, changed in watcher.fates()
            ),
            f"news for all watches of {name}",
        )
        check_equal(
            watcher.fates(),
            [(ended, served)] * 2,
            f"denied and served watches of {name} in group {watcher.client.group}",
        )
        watcher.client.close()
    admin.close()


def occupy(client: Any, name: bytes, sessions: int) -> list[int]:
    """Open sessions that live for an hour. The last one holds a lock and a key. Returns their ids."""
    ids = []
    for _ in range(sessions):
        session = dongting.Session(client, HOUR_MS)
        ids.append(session.id)
    check(dongting.Lock(session, name + b"-lock", HOUR_MS).acquire(), "the lock is taken")
    client.call(Op.PUT_ATTACHED, [name + b"-key", b"1", session.id])
    return ids


def test_removing_a_principal_ends_its_sessions_in_every_group(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, groups="1-2", sleep_after="300ms")
    guarded.admin("access", "grant", "anyone", "all", ".")
    stranger = os.path.join(workspace.path, "stranger.key")
    guarded.run("key", "new", stranger, "--cluster", guarded.cluster_key)
    keys = {
        b"alice": guarded.add("alice", "all ."),
        b"bob": guarded.add("bob", "all ."),
        b"anyone": stranger,
    }
    clients = {name: connect(guarded, key) for name, key in keys.items()}
    admin = admin_of(guarded)
    ids = {}
    for name, client in clients.items():
        for client.group in GROUPS:
            ids[name, client.group] = occupy(
                client, name, 70 if name == b"alice" else 2
            )  # more than one round

    def owners(group: int) -> dict[bytes, int]:
        admin.group = group
        live = {session[0] for session in admin.call(Op.SESSION_LIST, []).body[0]}
        return {name: len(live & set(ids[name, group])) for name in keys}

    guarded.admin("access", "revoke", "bob", "all", ".")  # only removal ends sessions
    for removed, left in (
        (b"alice", {b"alice": 0, b"bob": 2, b"anyone": 2}),
        (b"anyone", {b"alice": 0, b"bob": 2, b"anyone": 0}),
    ):
        guarded.admin("access", "rm", removed.decode(), "--keep-others")
        for group in GROUPS:  # nothing is written to group 2 meanwhile
            until(
                lambda: owners(group)[removed] == 0,
                f"the sessions of {removed.decode()} end in group {group}",
            )
            check_equal(owners(group), left, f"sessions in group {group}")
            check_equal(
                (
                    code(admin, dongting.GET, removed + b"-key"),
                    code(admin, dongting.GET, b"bob-key"),
                ),
                (dongting.NOT_FOUND, 0),
            )
            check(
                dongting.Lock(dongting.Session(admin), removed + b"-lock").acquire(0),
                "the lock is free",
            )
    guarded.cluster.nodes[1].wait_log(
        rf"session_close, group 2: done: session {ids[b'alice', 2][-1]} of principal \d+, which was removed"
    )
    for client in (admin, *clients.values()):
        client.close()


def test_a_new_leader_ends_the_sessions_that_the_old_one_could_not(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, 3, groups="1-2")
    session = guarded.ask(
        guarded.add("alice", "all ."), "--group", "2", "session", "open", "--ttl", "1h"
    ).text.strip()

    def is_open() -> bool:
        return session in [
            line.split()[0] for line in guarded.admin("--group", "2", "session", "ls").lines
        ]

    until(
        lambda: guarded.admin("group", "set", "2", "read-only=yes", code=None).code == 0,
        "the group is read-only",
    )
    guarded.admin("access", "rm", "alice", "--keep-others")
    check(is_open(), "a read-only group keeps the session")
    leader = int(guarded.admin("--group", "2", "status", "-o", "json").record()["leader"])
    guarded.cluster.nodes[leader].kill()
    until(
        lambda: guarded.admin("group", "set", "2", "read-only=no", code=None).code == 0,
        "the group takes writes again",
    )
    until(lambda: not is_open(), "the session ends")


def test_revocation_ends_feeds_timers_and_waits_in_a_quiet_group(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, groups="1-2")
    guarded.admin("mount", "far", "2")
    guarded.admin("put", "-p", "far.secret.x", "old")
    alice = guarded.add("alice", "admin far.own", "watch far.secret", "all far.jobs")

    def messages(topic: str) -> str:
        return guarded.admin("read", topic, "--from", "first", "-o", "json").text

    def status(field: str) -> int:
        return int(guarded.admin("--group", "2", "status", "-o", "json").record()[field])

    def is_held() -> bool:
        return (
            guarded.admin("get", "far.jobs.@timers.t", "-l", "-o", "json").record()["ttl_ms"] == 1
        )

    guarded.admin("topic", "add", "far.jobs")
    reader = guarded.cluster.nodes[1].ctl_start(
        "--key", alice, "read", "far.jobs", "--follow", env={**os.environ, "HOME": guarded.home}
    )
    until(lambda: status("topic_waiting_reads") == 1, "the read waits")
    # Nothing but the timer is in the group, so only its CLOCK entry brings the new rules.
    guarded.ask(alice, "timer", "set", "far.jobs", "t", "--delay", "4s", "reminder")
    said = guarded.admin("access", "revoke", "alice", "all", "far.jobs").err
    check("1 timers of far.jobs are held" in said, said)
    reader.communicate(timeout=30)
    check_equal(reader.returncode, DENIED)
    until(is_held, "the timer is due and held")
    check("held" in guarded.admin("timer", "list", "far.jobs").text, "the listing says so")
    check_equal(messages("far.jobs"), "")
    check_equal(guarded.admin("timer", "resume", "far.jobs").lines, ["1 timers resumed"])
    until(lambda: "reminder" in messages("far.jobs"), "the timer fires")

    guarded.admin("access", "grant", "alice", "publish", "far.jobs")
    each_second = ("--cron", "* * * * * *", "--zone", "Asia/Tokyo")
    guarded.ask(alice, "timer", "set", "far.jobs", "t", *each_second, "tick")
    until(lambda: "tick" in messages("far.jobs"), "the schedule fires, and stays alice's")
    guarded.admin("access", "revoke", "alice", "publish", "far.jobs")
    until(is_held, "the schedule is held")
    until(lambda: status("topic_timers_held") == 1, "the status counts it")
    before = messages("far.jobs")
    check_equal(guarded.admin("timer", "resume", "far.jobs").lines, ["1 timers resumed"])
    until(lambda: messages("far.jobs") != before, "the schedule continues")
    until(lambda: status("topic_timers_held") == 0, "the status no longer counts it")
    guarded.admin("timer", "cancel", "far.jobs", "t")

    guarded.ask(alice, "topic", "add", "far.own.copy", "--source", "far.secret")
    said = guarded.admin("access", "revoke", "alice", "watch", "far.secret").err
    check("the change feed far.own.copy is stopped" in said, said)
    logged = "feed_stopped, group 2: done: far.own.copy: the principal"
    until(lambda: logged in guarded.cluster.nodes[1].log(), "the node logs it")
    until(lambda: status("topic_feeds_stopped") == 1, "the status counts it")
    guarded.admin("access", "grant", "alice", "read", "elsewhere")
    check_equal(guarded.admin("access", "revoke", "alice", "read", "elsewhere").err, "")
    check("may no longer watch" in guarded.ask(alice, "topic", "show", "far.own.copy").text, "why")
    shown = guarded.admin("topic", "show", "far.own.copy").lines
    check(f"{'owner':18}alice" in shown, shown)
    guarded.admin("put", "far.secret.x", "hidden")
    guarded.admin("topic", "set", "far.own.copy", "--source", "far.secret")
    guarded.admin("put", "far.secret.x", "shown")
    words = re.findall("stop|reload|hidden|shown", messages("far.own.copy"))
    check_equal(words, ["stop", "reload", "shown"])


def test_a_restore_undoes_no_revocation(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, groups="1-2")
    admin = guarded.admin
    admin("mount", "far", "2")
    admin("put", "-p", "far.secret", "old")
    alice = guarded.add("alice", "admin far.own", "watch far.secret")
    bob = guarded.add("bob", "admin far", "read .", "operate")
    guarded.ask(alice, "topic", "add", "far.own.feed", "--source", "far.secret")
    guarded.ask(alice, "topic", "add", "far.own.jobs")
    guarded.ask(alice, "timer", "set", "far.own.jobs", "t", "--delay", "1h", "reminder")
    folder = os.path.join(workspace.path, "backup")
    admin("backup", "save", folder)
    restore = ("backup", "restore", folder, "far.own", "--yes")

    def is_fed(word: str, topic: str = "far.own.feed") -> bool:
        admin("put", "far.secret", word)
        return word in admin("read", topic, "--from", "first", "-o", "json").text

    check("is stopped" not in admin(*restore).err and is_fed("allowed"), "the feed runs")
    admin("access", "revoke", "alice", "watch", "far.secret")
    check(not is_fed("hidden"), "a later revocation stops it")
    admin("topic", "rm", "far.own.feed", "--yes")
    check("far.own.feed is stopped" in admin(*restore).err, "the restore says so")
    check(not is_fed("hidden"), "an earlier one stops it too")
    admin("backup", "restore", folder, "far.own.feed", "--to", "far.own.copy")
    check(not is_fed("hidden", "far.own.copy"), "also at another path")

    said = admin("access", "rm", "alice").err
    check("1 timers of far.own.jobs are held" in said, said)
    check("is stopped" in admin(*restore).err and not is_fed("hidden"), "its principal is gone")
    check("held" in admin("timer", "list", "far.own.jobs").text, "the timer is held")

    admin("access", "add", "alice", alice)
    admin("access", "grant", "alice", "admin", "far.own")
    admin("access", "grant", "alice", "watch", "far.secret")
    said = guarded.ask(bob, *restore).err
    check("is stopped" in said and not is_fed("hidden"), "bob may not act for alice")
    admin(*restore)
    check(is_fed("again"), "the principal is found by its name")
    check("held" not in admin("timer", "list", "far.own.jobs").text, "the timer runs")


def test_a_removed_principal_ends_alike_after_a_move(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, 3)
    guarded.admin("topic", "add", "far.jobs")
    guarded.admin("publish", "far.jobs", "job")
    guarded.admin("put", "app", "read by connect_to_all")
    key = guarded.add("alice", "all far")
    clients = connect_to_all(guarded, key)
    worker = clients[guarded.leader() - 1]
    session = dongting.Session(worker, HOUR_MS)
    session.write(Op.TAKE, [b"far.jobs.q", 1, 0, HOUR_MS])
    check_equal(guarded.admin("queue", "jobs", "far.jobs", "q").lines, ["0\theld\t1\tnone\t"])
    guarded.admin("move-subtree", "far", "--to", "new")
    guarded.admin("access", "rm", "alice")
    until(
        lambda: guarded.admin("queue", "jobs", "far.jobs", "q").lines == ["0\tready\t0\tnone\t"],
        "the job is back, and has lost no attempt",
    )
    # No node would let the key in again, so none refers its client to another one.
    for client in clients:
        for client.group in (2, 77):
            until(lambda: code(client, dongting.SESSION_OPEN, HOUR_MS) == REFUSED, "DENIED")
        client.close()


if __name__ == "__main__":
    lib.main(globals())
