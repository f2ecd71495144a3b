"""Rights as clients meet them that stay connected: new rules, full disks, groups that sleep."""

from __future__ import annotations

import os
import time
from typing import Any

import lib
from lib import check, check_equal, until
from helpers.access import DENIED, REFUSED, Guarded, code, connect, connect_to_all
from helpers.bodies import BODIES, PATH, operations
from operation_names import Op

import msgpack
import dongting_client as dongting

OVER_QUOTA = 46
NO_SPACE = 72
NOT_LEADER = 68


def served(clients: list[Any]) -> list[bool]:
    """Whose reads and writes are carried out? A follower sends writers to its leader."""
    found = []
    for client in clients:
        codes = {code(client, dongting.GET, b"app"), code(client, dongting.PUT, b"app", b"1")} - {
            NOT_LEADER
        }
        check(
            codes <= {dongting.SUCCESS, dongting.OVERWRITTEN} or codes == {REFUSED},
            f"codes {codes}",
        )
        found.append(REFUSED not in codes)
    return found


def test_new_rules_hold_on_connections_that_are_open(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, 3)
    key = guarded.add("alice", "all app")
    guarded.admin("put", "app", "0")
    clients = connect_to_all(guarded, key)
    check_equal(served(clients), [True] * 3, "with the right to")
    guarded.admin("access", "revoke", "alice", "all", "app")
    check_equal(served(clients), [False] * 3, "without the right")
    guarded.admin("access", "grant", "alice", "all", "app")
    check_equal(served(clients), [True] * 3, "with the right again")
    # A new key in three steps: at no time is there a client that may not.
    new_key = os.path.join(workspace.path, "new.key")
    guarded.run("key", "new", new_key, "--cluster", guarded.cluster_key)
    guarded.admin("access", "add", "alice", new_key)
    changed = connect_to_all(guarded, new_key)
    check_equal(served(clients + changed), [True] * 6, "with either key")
    guarded.admin("access", "revoke", "alice", "key", key)
    check_equal(served(clients + changed), [False] * 3 + [True] * 3, "the old key is revoked")
    for client in clients + changed:
        client.close()


def test_who_is_at_work_gets_a_name_without_a_gap(workspace: lib.Workspace) -> None:
    """As the manual says it for clients of a cluster that had no rules."""
    guarded = Guarded(workspace)
    guarded.admin("put", "app", "0")
    guarded.admin("access", "grant", "anyone", "all", ".")
    key = os.path.join(workspace.path, "alice.key")
    guarded.run("key", "new", key, "--cluster", guarded.cluster_key)
    client = connect(guarded, key)
    session = dongting.Session(client)
    check_equal(served([client]), [True], "as anyone")
    for step in (["add", "alice"], ["grant", "alice", "all", "app"]):
        guarded.admin("access", *step)
    check_equal(
        code(client, dongting.SESSION_KEEPALIVE, session.id), dongting.SUCCESS, "his session"
    )
    guarded.admin("access", "add", "alice", key)
    check_equal(served([client]), [True], "as alice")
    check_equal(
        code(client, dongting.SESSION_KEEPALIVE, session.id),
        dongting.SESSION_UNKNOWN,
        "the session of anyone",
    )
    guarded.admin("access", "revoke", "anyone", "all", ".")
    check_equal(served([client]), [True], "by his own right")
    client.close()


def test_what_covers_more_than_the_grant_is_refused_whole(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    for path in ("app.mine.x", "app.theirs.x"):
        guarded.admin("put", "-p", path, "1")
    alice = guarded.add("alice", "all app.mine")
    index = str(guarded.ask_locally(1, "status", "-o", "json").record()["applied_index"])
    guarded.admin("put", "app.mine.x", "2")
    commands: tuple[list[str], ...] = (
        ["ls", "-R", "app"],
        ["diff", "app", index],
        ["watch", "-i", "app"],
        ["rm", "-r", "--yes", "app"],
    )
    for command in commands:
        ran = guarded.ask(alice, *command, code=None)
        check_equal((ran.code, ran.text), (DENIED, ""), f"{' '.join(command)}: {ran.err}")
        if command[0] != "watch":  # it would not end
            guarded.ask(alice, *[word.replace("app", "app.mine") for word in command])
    check_equal(guarded.admin("get", "app.theirs.x").text, "1")


def test_ranges_and_attached_values_obey_rights_and_quotas_and_are_audited(
    workspace: lib.Workspace,
) -> None:
    audit = os.path.join(workspace.path, "audit.log")
    guarded = Guarded(workspace, audit_file=audit)
    for path in ("app.a", "app.b", "app.c", "secret.a"):
        guarded.admin("put", "-p", path, "1")
    guarded.admin("quota", "set", "app", "--keys", "4")
    alice, bob = guarded.add("alice", "all app"), guarded.add("bob", "write app", "list app")
    session = guarded.ask(alice, "session", "open", "--id", "7", "--ttl", "1h").text.strip()
    index = str(guarded.ask_locally(1, "status", "-o", "json").record()["applied_index"])
    commands: tuple[list[str], ...] = (
        ["ls", "@", "--prefix", "a"],
        ["ls", "@", "--at", index],
        ["rm", "@", "--from", "x", "--yes"],
        ["watch", "@", "--prefix", "a"],
        ["txn", "if version --children @ > 0", "then get app.a"],
        ["put", "--attach", session, "@.d", "1"],
    )
    for command in commands:
        guarded.ask(alice, *[word.replace("@", "secret") for word in command], code=DENIED)
        if command[0] != "watch":  # it would not end
            guarded.ask(alice, *[word.replace("@", "app") for word in command])
    guarded.ask(alice, "forget", index, code=DENIED)
    check(
        "4 of 4 keys" in guarded.ask(alice, "put", "--attach", session, "app.e", "1", code=8).err,
        "the quota",
    )
    nested = msgpack.packb([[], [[dongting.PUT, [b"app.e", b"1"]]]])
    client = connect(guarded, alice)
    check_equal(
        code(client, Op.TRANSACTION, [], [[Op.TRANSACTION, nested]]),
        OVER_QUOTA,
        "in a transaction within another",
    )
    client.close()
    guarded.ask(
        bob, "rm", "app", "--from", "b", "--to", "c", "--yes"
    )  # he need not read what he removes
    guarded.ask(alice, "session", "close", session)
    guarded.ask(bob, "session", "close", guarded.ask(bob, "session", "open").text.strip())
    guarded.cluster.nodes[1].stop()
    told = {
        name: [line.split("\t")[1:3] for line in guarded.run("audit", "app." + name, audit).lines]
        for name in "bcd"
    }
    check_equal(
        told,
        {
            "b": [["admin", "put"], ["bob", "range_remove"]],
            "c": [["admin", "put"]],
            "d": [["alice", "put_attached"], ["alice", "session_close"]],
        },
        "who did what to which key",
    )


def test_rules_hold_on_a_full_disk(workspace: lib.Workspace) -> None:
    disk = workspace.directory("node1")
    lib.mount_small(disk, 24)
    try:
        guarded = Guarded(workspace, segment_size="1MiB", snapshot_after="1GiB")
        node = guarded.cluster.nodes[1]
        alice, bob = guarded.add("alice", "all app"), guarded.add("bob", "read app.open")
        guarded.admin("put", "-p", "app.open", "1")
        may, may_not = connect(guarded, alice), connect(guarded, bob)
        with open(f"{disk}/filler", "wb") as file:
            file.write(bytes(12 << 20))
        number, last = 0, 0
        while last in (dongting.SUCCESS, dongting.OVERWRITTEN) and number < 4000:
            last = code(may, dongting.PUT, b"app.k%d" % number, bytes(8192))
            number += 1
        check_equal(last, NO_SPACE, f"the disk after {number} puts")
        check_equal(code(may_not, dongting.GET, b"app.open"), dongting.SUCCESS)
        check_equal(code(may_not, dongting.GET, b"app.k1"), REFUSED, "reads without the right")
        # Until the reserve is given up there is no room for removals either.
        lib.until(
            lambda: code(may, dongting.REMOVE, b"app.k1") == dongting.SUCCESS,
            "removals are let through",
        )
        check_equal(
            code(may_not, dongting.REMOVE, b"app.open"), REFUSED, "a removal without the right"
        )
        check_equal(code(may, dongting.GET, b"app.open"), dongting.SUCCESS)
        check_equal(
            code(may_not, dongting.GET, b"@access.who.alice"), REFUSED, "the rules themselves"
        )
        node.kill()
        os.remove(f"{disk}/filler")
        node.start()
        check_equal(
            guarded.ask(bob, "put", "app.open", "2", code=None).code, DENIED, "after the restart"
        )
        check_equal(guarded.ask(alice, "get", "app.open").text, "1")
    finally:
        for each in workspace.nodes:
            if each.alive():
                each.kill()
        lib.run(["umount", disk], code=None)


def test_new_rules_wake_no_group_and_hold_in_each(workspace: lib.Workspace) -> None:
    groups = range(2, 202)
    guarded = Guarded(workspace, groups="1-201", sleep_after="300ms")
    alice = connect(guarded, guarded.add("alice", "all app"))
    admin = connect(guarded, os.path.join(guarded.home, ".config/dongting/key"))

    def asleep() -> list[int]:
        """The last index of each group; none while one is awake."""
        found = []
        for admin.group in groups:
            found.append(admin.status())
        return (
            [each["last_index"] for each in found] if all(each["asleep"] for each in found) else []
        )

    before = until(asleep, "all groups sleep")
    guarded.admin("access", "revoke", "alice", "all", "app")
    time.sleep(1)
    check_equal(asleep(), before, "the last index of groups that sleep")
    for alice.group in (2, 101, 201):
        check_equal(
            code(alice, dongting.PUT, b"app", b"1"), REFUSED, f"a write in group {alice.group}"
        )
    for client in (alice, admin):
        client.close()


def test_a_refusal_does_not_tell_what_is_there(workspace: lib.Workspace) -> None:
    """Whole replies to who may nothing there, about a node that is there and about one that is not."""
    guarded = Guarded(workspace)
    guarded.admin("put", "-p", "secret.a", "1")
    client = connect(guarded, guarded.add("alice", "all app"))
    cases: tuple[tuple[int, list[Any]], ...] = (
        (dongting.GET, []),
        (dongting.PUT, [b"2"]),
        (dongting.PUT, [b"2", dongting.PREVIOUS]),
        (dongting.REMOVE, []),
        (dongting.MKDIR, []),
        (dongting.LIST, [0, 10, 1000]),
        (dongting.COMPARE_AND_SET, [dongting.BY_VALUE, b"1", b"2"]),
        (dongting.LOCK, [0, 0]),
    )
    for operation, rest in cases:
        replies = [
            client.wait(client.send(operation, [path, *rest]))
            for path in (b"secret.a", b"secret.b")
        ]
        check_equal([reply.code for reply in replies], [REFUSED] * 2, f"operation {operation}")
        there, missing = (
            (reply.body, repr(reply.extras).replace("secret.b", "secret.a")) for reply in replies
        )
        check_equal(there, missing, f"answers to operation {operation}")
    check_equal(guarded.admin("ls", "-R", "secret").text, "a\n", "what is there")
    client.close()


def test_what_was_written_before_there_were_rules_gives_nobody_a_right(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, insecure="yes")
    mallory = guarded.add("mallory", "admin .")
    own = guarded.admin("get", "@access.who.mallory").text
    guarded.ask_locally(1, "rm", "-r", "--yes", "@access")
    guarded.ask(mallory, "put", "-p", "@access.who.mallory", own)  # everybody may do everything
    guarded.ask(mallory, "put", "@access.who.anyone", "admin .")
    guarded.init(os.path.join(guarded.home, ".config/dongting/key"))
    for key in (mallory, "none"):
        check_equal(guarded.ask(key, "ls", code=None).code, DENIED, key)
    check("mallory" not in guarded.admin("access", "show").text, "who is a principal")


def test_a_session_stays_its_principals_alone_over_a_restart(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    alice, bob = [connect(guarded, guarded.add(name, "all app")) for name in ("alice", "bob")]
    alice.put(b"app", b"0")
    session = dongting.Session(alice)
    write = [b"app", b"1", dongting.PREVIOUS]
    first = session.send_once(dongting.PUT, write, session.begin())
    check_equal(first.code, dongting.OVERWRITTEN)
    for _ in range(2):
        for operation, body in (
            (dongting.SESSION_KEEPALIVE, [session.id]),
            (dongting.SESSION_CLOSE, [session.id]),
        ):
            check_equal(
                code(bob, operation, *body),
                dongting.SESSION_UNKNOWN,
                f"operation {operation} of another's session",
            )
        for seq in (1, 2):  # the one whose reply is kept, and a new one
            reply = bob.wait(bob.send(dongting.PUT, write, {1: seq, 2: session.id}))
            check_equal(
                (reply.code, reply.body),
                (dongting.SESSION_UNKNOWN, None),
                f"write {seq} under another's session",
            )
        again = session.send_once(dongting.PUT, write, 1)
        check_equal(
            (again.code, again.body), (first.code, first.body), "the kept reply, for who asked"
        )
        guarded.cluster.nodes[1].restart()
    session.close()
    for client in (alice, bob):
        client.close()


# What others than 76 answer. Close, keepalive, remove and ack are about a session or a stream that is not the asker's.
ANYBODYS = {
    "ping": 0,
    "hello": 0,
    "group_list": 0,
    "status": 0,
    "config_get": 0,
    "session_open": 0,
    "session_open_as": 0,
    "watch_open": 0,
    "watch_add": 0,
    "command": 66,
    "query": 66,
    "session_get": dongting.SESSION_UNKNOWN,
    "session_close": dongting.SESSION_UNKNOWN,
    "session_keepalive": dongting.SESSION_UNKNOWN,
    "watch_remove": 40,
    "watch_ack": 40,
}


def test_no_operation_works_where_nothing_was_granted(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    guarded.admin("put", "-p", "secret.a", "1")
    client = connect(guarded, guarded.add("alice", "all app"))
    replies = {
        name: client.wait(client.send(number, BODIES.get(name, [PATH])))
        for number, name in operations().items()
    }
    check(len(replies) > 50, f"operations of the protocol: {len(replies)}")
    check_equal(
        {name: reply.code for name, reply in replies.items()},
        {name: ANYBODYS.get(name, REFUSED) for name in replies},
        "codes",
    )
    check_equal(replies["watch_add"].body, [[1, REFUSED]], "the watch")
    check_equal(guarded.admin("ls", "-R", "secret").text, "a\n", "what is there")
    check_equal(guarded.admin("get", "secret.a").text, "1")
    client.close()


def test_an_rpc_takes_the_right_to_write_at_the_root(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace)
    (rpc,) = [number for number, name in operations().items() if name == "rpc"]
    for who, grant, expected in ("alice", "read .", REFUSED), ("bob", "write .", 66):
        client = connect(guarded, guarded.add(who, grant))
        check_equal(client.wait(client.send(rpc, BODIES["rpc"])).code, expected, grant)
        client.close()


if __name__ == "__main__":
    lib.main(globals())
