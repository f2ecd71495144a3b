"""A node that does not know the access rules yet lets nobody in: when it starts, joins, or is restored."""

from __future__ import annotations

import os
import shutil
import time
from typing import Any
from pathlib import Path

import zmq

import lib
from lib import check, check_equal, until
from helpers.access import DENIED, Guarded, add_group_to_joiner, start_joiner
from helpers.monitoring import page
from operation_names import Op

import dongting_client as dongting

REFUSED = 76
NOT_READY = 69

# Otherwise a node that wrongly believes that there are no rules would still serve nobody.
OPEN: dict[str, Any] = {"insecure": "yes"}


def own_key(guarded: Guarded) -> str:
    return os.path.join(guarded.home, ".config/dongting/key")


def stranger(guarded: Guarded) -> str:
    """A key that belongs to nobody."""
    path = os.path.join(guarded.workspace.path, "stranger.key")
    guarded.run("key", "new", path, "--cluster", guarded.cluster_key)
    return path


def exit_code(guarded: Guarded, key: str, node: int, *arguments: str) -> int:
    return int(guarded.ask(key, "--timeout", "1s", *arguments, node=node, code=None).code)


def check_denied(guarded: Guarded, key: str, *arguments: str) -> None:
    guarded.ask(key, "--timeout", "30s", *arguments, node=2, code=DENIED)


def saved_rules(node: lib.Node) -> bytes:
    """The node's file of rules. The node writes it in the background, so wait until it exists."""
    path = Path(node.data_dir, "access_rules")
    until(path.exists, f"{node.name} saves the rules")
    return path.read_bytes()


def reads(guarded: Guarded, key: str) -> bool:
    """Whether node 2 lets a key read. A node that has not answered yet has neither allowed nor denied it."""

    def decision() -> str | None:
        code = exit_code(guarded, key, 2, "--group", "103", "get", "far.password")
        return {0: "allowed", DENIED: "denied"}.get(code)

    return bool(until(decision, "node 2 allows or denies the read") == "allowed")


def test_a_node_that_starts_serves_no_stranger(workspace: lib.Workspace) -> None:
    """The stranger asks from before the start, with and without the file in which the node remembers the rules."""
    guarded = Guarded(workspace, **OPEN)
    guarded.admin(
        "access", "grant", "anyone", "read", "public"
    )  # so that the handshake lets it through
    guarded.admin("mkdir", "fill")
    guarded.run(
        "--endpoint",
        guarded.cluster.endpoints,
        "--timeout",
        "60s",
        "batch",
        "-",
        stdin=b"".join(b"put fill.%d value\n" % number for number in range(30000)),
    )
    node = guarded.cluster.nodes[1]
    dongting.use_key(stranger(guarded))
    for forgets in (False, True):
        node.stop()
        if forgets:
            os.remove(os.path.join(node.data_dir, "access_rules"))
        client = dongting.Client(node.endpoint, timeout=30)
        node.start(wait=False)
        # This operation needs the permission `operate`.
        while (code := client.wait(client.send(Op.SLOW, [])).code) == NOT_READY:
            pass
        check_equal(code, REFUSED, "the first answer that is not NOT_READY")
        client.close()


def test_a_node_without_groups_gets_the_rules_and_every_change(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, spare=1, **OPEN)
    alice, nobody = guarded.add("alice", "read far"), stranger(guarded)
    start_joiner(guarded, "none")
    check_denied(guarded, nobody, "node", "settings")
    add_group_to_joiner(guarded)
    check(reads(guarded, alice) and not reads(guarded, nobody), "only Alice reads")
    guarded.admin("access", "revoke", "alice", "read", "far")
    until(lambda: not reads(guarded, alice), "the node hears that she may not")
    # Rules of the largest size arrive, too.
    for number in range(20):
        guarded.run(
            "--endpoint",
            guarded.cluster.endpoints,
            "put",
            "-p",
            f"@access.roles.r{number}",
            "".join(f"read some.long.path.{line}\n" for line in range(1800)),
        )
    guarded.admin("access", "grant", "alice", "read", "far")
    until(lambda: reads(guarded, alice), "the node hears that she may again")


def test_a_node_without_groups_asks_its_members_though_it_is_among_them(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, spare=1, **OPEN)
    cluster, nobody = guarded.cluster, stranger(guarded)
    members = " ".join(
        f"{number}={cluster.peer[number]},{cluster.service[number]}" for number in (1, 2)
    )
    cluster.nodes[2] = cluster._node(2, groups="none", members=members).start()
    add_group_to_joiner(guarded)
    check(not reads(guarded, nobody), "the stranger does not read")


def test_a_node_among_its_members_hears_them_though_it_shares_a_group_with_another(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, spare=2, **OPEN)
    cluster, alice = guarded.cluster, guarded.add("alice", "read far")
    places = {
        number: f"{number}={cluster.peer[number]},{cluster.service[number]}" for number in (1, 2, 3)
    }
    for number in (2, 3):
        cluster.nodes[number] = cluster._node(
            number, groups="none", members=f"{places[1]} {places[number]}"
        ).start()
    guarded.admin(
        "group", "add", "103", "--voters", "2,3", "--node", places[2], "--node", places[3]
    )
    guarded.admin("mount", "far", "103")
    guarded.admin("put", "far.password", "secret")
    check(reads(guarded, alice), "Alice reads")
    guarded.admin("access", "revoke", "alice", "read", "far")
    until(lambda: not reads(guarded, alice), "the node hears that she may not")


def test_a_node_follows_the_rules_when_all_its_members_are_replaced(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, spare=2, **OPEN)
    cluster, alice = guarded.cluster, guarded.add("alice", "read far")
    node = start_joiner(guarded, "none")
    add_group_to_joiner(guarded)
    cluster.nodes[3] = cluster._node(
        3, join="yes", members=f"1={cluster.peer[1]},{cluster.service[1]}"
    )
    cluster.nodes[3].start(wait=False)
    guarded.admin(
        "--timeout",
        "30s",
        "member",
        "replace",
        "1",
        "3",
        "--peer",
        cluster.peer[3],
        "--service",
        cluster.service[3],
    )
    until(
        lambda: cluster.peer[3].encode() in saved_rules(node),
        "the node hears of the new member",
    )
    cluster.nodes.pop(1).stop()
    until(
        lambda: exit_code(guarded, alice, 3, "get", "far.password") == 0,
        "the new node knows who hosts the group",
    )
    guarded.admin("access", "revoke", "alice", "read", "far")
    until(lambda: not reads(guarded, alice), "the node hears that she may not")
    node.stop()
    guarded.admin("access", "grant", "alice", "read", "far")
    node.start()
    until(lambda: reads(guarded, alice), "the node remembers whom to ask")


def test_a_node_ignores_the_rules_of_a_founder_that_lost_its_disk(workspace: lib.Workspace) -> None:
    """The founder creates its group again. The new rules let everyone in, and have a higher index than the real ones."""
    guarded = Guarded(workspace, spare=1, **OPEN)
    founder, alice, nobody = (
        guarded.cluster.nodes[1],
        guarded.add("alice", "read far"),
        stranger(guarded),
    )
    node = start_joiner(guarded, "none")
    add_group_to_joiner(guarded)
    until(
        lambda: guarded.cluster.peer[1].encode() in saved_rules(node),
        "the node knows the members",
    )
    founder.stop()
    os.rename(founder.data_dir, founder.data_dir + ".real")
    lib.run([workspace.program("dtd"), "--create", "--data-dir", founder.data_dir])
    founder.start()
    for number in range(30):
        guarded.ask_locally(1, "put", f"key{number}", "1")
    guarded.init(own_key(guarded), "--open")
    node.wait_log("ignoring the access rules of node 1")
    for restarts in (False, True):
        if restarts:
            node.restart()
        time.sleep(1.5)  # three times as long as a change of the rules takes to arrive
        until(lambda: reads(guarded, alice), "Alice reads")
        check(not reads(guarded, nobody), "the stranger does not read")
    founder.stop()
    shutil.rmtree(founder.data_dir)
    os.rename(founder.data_dir + ".real", founder.data_dir)
    founder.start()
    guarded.admin("access", "revoke", "alice", "read", "far")
    until(lambda: not reads(guarded, alice), "the node follows the real rules again")


def test_a_former_member_follows_the_rules_after_a_restart(workspace: lib.Workspace) -> None:
    """The other members knew it by its node key, which they no longer accept."""
    guarded = Guarded(workspace, 3, **OPEN)
    cluster, alice = guarded.cluster, guarded.add("alice", "read far")
    add_group_to_joiner(guarded)
    until(
        lambda: any("note key of node=2" in node.log() for node in cluster.nodes.values()),
        "node 2 has a node key",
    )
    guarded.admin("--timeout", "20s", "member", "remove", "2")
    cluster.nodes[2].stop()
    guarded.admin("access", "revoke", "alice", "read", "far")
    time.sleep(8)  # a removed node is still trusted for two link timeouts of 3 s
    cluster.nodes[2].start(wait=False)
    until(
        lambda: exit_code(guarded, alice, 2, "--group", "103", "get", "far.password") == DENIED,
        "the node hears that she may not",
    )
    guarded.admin("access", "grant", "alice", "read", "far")
    until(lambda: reads(guarded, alice), "the node hears that she may again")


def test_founders_without_groups_do_not_wait_for_rules(workspace: lib.Workspace) -> None:
    """With this election time, waiting for them would take a minute."""
    cluster = lib.Cluster(workspace, 2, spare=1, groups="none", election_time="20s")
    for node in cluster.nodes.values():
        node.start(wait=False)
    cluster.join(3)
    for node in cluster.nodes.values():
        node.ctl("--timeout", "30s", "node", "settings")


def test_a_node_that_joins_and_is_told_nothing_serves_only_its_admin_socket(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, spare=1, election_time="150ms", **OPEN)
    nobody = stranger(guarded)
    guarded.cluster.nodes[1].stop()
    node = start_joiner(guarded, "103", wait=False)
    for restarts in (False, True):
        if restarts:
            node.stop()
            node.start(wait=False)
        until(
            lambda: guarded.ask_locally(2, "node", "settings", code=None).code == 0,
            "the admin socket is served",
        )
        time.sleep(1)  # longer than a node that remembers something waits for others
        for command in (("node", "settings"), ("--group", "103", "status")):
            ran = guarded.ask(nobody, "--timeout", "2s", *command, node=2, code=None)
            check(ran.code != 0 and "access rules" in ran.err, f"{command}: {ran.code}: {ran.err}")
    # A group of its own would look like a sign that there are no rules.
    with zmq.Context.instance().socket(zmq.DEALER) as admin:
        admin.connect(f"ipc://{node.data_dir}/admin.sock")
        places = [[2, guarded.cluster.peer[2], guarded.cluster.service[2]]]
        admin.send(dongting.pack_request(1, Op.GROUP_ADD, [[2], [], places], 105, 5000, None))
        check(
            admin.poll(10000) and b"cannot create a group" in admin.recv(), "the group is refused"
        )
    guarded.cluster.nodes[1].start()
    until(lambda: exit_code(guarded, nobody, 2, "node", "settings") == DENIED, "the node is told")


def test_a_founder_with_an_empty_disk_is_operated_by_no_stranger(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, 3, **OPEN)
    nobody, node = stranger(guarded), guarded.cluster.nodes[3]
    for each in guarded.cluster.nodes.values():
        each.stop()
    shutil.rmtree(node.data_dir)
    node.is_new = True
    for _ in range(2):
        node.start(wait=False, election_time="300ms")
        until(lambda: exit_code(guarded, nobody, 3, "status") == 0, "the node says how it is")
        time.sleep(1.5)  # longer than a node that remembers something waits for others
        ran = guarded.ask(
            nobody, "--timeout", "2s", "node", "set", "slow-request", "777ms", node=3, code=None
        )
        check(ran.code != 0 and "access rules" in ran.err, f"{ran.code}: {ran.err}")
        node.stop()


def test_a_node_that_restarts_alone_goes_by_the_rules_it_had(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, spare=1, election_time="150ms", **OPEN)
    node = start_joiner(guarded, "none")
    add_group_to_joiner(guarded)
    alice, nobody = guarded.add("alice", "read far"), stranger(
        guarded
    )  # The group's log lacks her.
    remembered = os.path.join(node.data_dir, "access_rules")
    until(lambda: b"read far" in open(remembered, "rb").read(), "the node has saved the rules")
    guarded.cluster.nodes[1].stop()
    node.restart()
    check(reads(guarded, alice) and not reads(guarded, nobody), "only Alice reads")
    check_denied(guarded, alice, "node", "settings")
    node.wait_log("no node in the setting `members` has answered")
    # A damaged file opens nothing: the group has a copy of older rules.
    node.stop()
    with open(remembered, "r+b") as file:
        file.seek(40)
        file.write(b"rot")
    node.start()
    node.wait_log("access_rules cannot be used")
    check(not reads(guarded, nobody), "the stranger does not read")
    check_denied(guarded, nobody, "node", "settings")


def test_a_group_that_is_restored_by_itself_keeps_its_rules(workspace: lib.Workspace) -> None:
    guarded = Guarded(workspace, **OPEN)
    alice, nobody = guarded.add("alice", "read far"), stranger(guarded)
    guarded.admin("group", "add", "103")
    guarded.admin("mount", "far", "103")
    guarded.admin("put", "far.password", "secret")
    backup, stolen = os.path.join(workspace.path, "backup"), os.path.join(workspace.path, "stolen")
    guarded.admin("--group", "103", "snapshot", "save", backup)
    node = guarded.cluster.nodes[2] = workspace.node(
        "restored", start=False, groups=103, cluster_key=guarded.cluster_key, **OPEN
    )
    lib.run(
        [
            workspace.program("dtd"),
            "--restore",
            backup,
            "--data-dir",
            node.data_dir,
            "--groups",
            "103",
        ]
    )
    guarded.cluster.service[2] = node.start().endpoint
    check(reads(guarded, alice) and not reads(guarded, nobody), "only Alice reads")
    for key in (alice, nobody):
        check_denied(guarded, key, "snapshot", "save", stolen)
    guarded.run("--endpoint", node.endpoint, "snapshot", "save", stolen)
    # The manual's way to rules of its own.
    guarded.ask_locally(2, "rm", "-r", "--yes", "@access")
    guarded.ask_locally(
        2,
        "access",
        "init",
        f"{guarded.home}/.config/dongting/key",
        "--cluster",
        guarded.cluster_key,
    )
    for _ in range(2):
        check(not reads(guarded, alice), "the old rules are gone")
        check_denied(guarded, nobody, "node", "settings")
        guarded.run("--endpoint", node.endpoint, "put", "a", "1")
        node.restart()


def restore_directory(guarded: Guarded, source: str, name: str, *flags: str) -> str:
    """Restore a data directory, and start the new node in the place of node 2. Returns the restore's log."""
    node = guarded.cluster.nodes[2] = guarded.workspace.node(
        name, start=False, groups=103, cluster_key=guarded.cluster_key, **OPEN
    )
    dtd = guarded.workspace.program("dtd")
    ran = lib.run([dtd, "--restore", source, "--data-dir", node.data_dir, *flags])
    guarded.cluster.service[2] = node.start().endpoint
    return ran.err


def test_a_restored_directory_has_the_newest_rules_that_its_node_knew(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, spare=1, election_time="300ms", **OPEN)
    alice, bob = guarded.add("alice", "read far"), guarded.add("bob", "read far")
    old = start_joiner(guarded, "none")
    add_group_to_joiner(guarded)
    check(reads(guarded, bob), "Bob reads")
    guarded.admin("access", "rm", "bob")
    remembered = os.path.join(old.data_dir, "access_rules")
    until(lambda: b"who.bob" not in saved_rules(old), "the node saves the change")
    old.stop()
    guarded.cluster.nodes[1].stop()

    restore = [
        workspace.program("dtd"),
        "--restore",
        old.data_dir,
        "--data-dir",
        f"{workspace.path}/all",
    ]
    check("group 1 is left out" in lib.run(restore, code=1).err, "the node lacks the first group")
    said = restore_directory(guarded, old.data_dir, "named", "--groups", "103")
    check("gets the access rules from the file access_rules" in said, said)
    check(reads(guarded, alice) and not reads(guarded, bob), "only Alice reads")
    node = guarded.cluster.nodes[2]
    node.stop()
    os.remove(os.path.join(node.data_dir, "access_rules"))
    node.start()
    check(reads(guarded, alice) and not reads(guarded, bob), "the group itself has the rules")
    # The manual's way to rules of its own.
    guarded.ask_locally(2, "rm", "-r", "--yes", "@access")
    guarded.ask_locally(
        2,
        "access",
        "init",
        f"{guarded.home}/.config/dongting/key",
        "--cluster",
        guarded.cluster_key,
    )
    for _ in range(2):
        check(not reads(guarded, alice) and not reads(guarded, bob), "the old rules are gone")
        guarded.run("--endpoint", node.endpoint, "put", "a", "1")
        node.restart()

    with open(remembered, "r+b") as file:
        file.seek(40)
        file.write(b"rot")
    said = restore_directory(guarded, old.data_dir, "damaged", "--groups", "103")
    check("access_rules cannot be used" in said, said)


def test_a_restored_directory_has_rules_that_were_made_after_the_last_write(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, spare=1, election_time="300ms", **OPEN)
    guarded.ask_locally(1, "rm", "-r", "--yes", "@access")
    old = start_joiner(guarded, "none")
    add_group_to_joiner(guarded)
    guarded.init(own_key(guarded))
    alice, nobody = guarded.add("alice", "read far"), stranger(guarded)
    remembered = os.path.join(old.data_dir, "access_rules")
    until(lambda: b"read far" in open(remembered, "rb").read(), "the node saves the rules")
    old.stop()
    restore_directory(guarded, old.data_dir, "restored", "--groups", "103")
    check(reads(guarded, alice) and not reads(guarded, nobody), "only Alice reads")


def test_a_node_that_nobody_answers_reports_that_its_rules_are_stale(
    workspace: lib.Workspace,
) -> None:
    guarded = Guarded(workspace, spare=1, metrics="tcp://127.0.0.1:*", **OPEN)
    node = start_joiner(guarded, "none")
    add_group_to_joiner(guarded)

    def ask(*arguments: str, code: int = 0) -> lib.Ran:
        return guarded.run(
            "--endpoint", node.endpoint, "--group", "103", *arguments, "-o", "json", code=code
        )

    check_equal(ask("cluster").record()["health"], "ok")
    guarded.cluster.nodes[1].stop()
    until(lambda: ask("status").record()["rules_stale"], "the status shows it", period_s=0.5)
    check("\ndongting_rules_stale 1\n" in page(node), "the metric shows it")
    ran = ask("cluster", code=6)
    check_equal(ran.record()["health"], "stale rules")
    check("unhealthy: the access rules of node 2" in ran.err and "quorum" not in ran.err, ran.err)
    guarded.cluster.nodes[1].start()
    until(lambda: not ask("status").record()["rules_stale"], "an answer ends it", period_s=0.5)


def test_a_node_without_groups_accepts_one_while_its_referral_leads_nowhere(workspace):
    guarded = Guarded(workspace, spare=1, **OPEN)
    start_joiner(guarded, "none")
    own = f"2={guarded.cluster.peer[2]},{guarded.cluster.service[2]}"
    guarded.cluster.nodes[1].pause()
    add = ("group", "add", "2", "--dry-run", "--voters", "2", "--node", own)
    shown = guarded.ask_locally(2, "--timeout", "1s", *add).text
    guarded.cluster.nodes[1].resume()
    check_equal(shown.split(), "group 2 node 2 can take it".split())


if __name__ == "__main__":
    lib.main(globals())
