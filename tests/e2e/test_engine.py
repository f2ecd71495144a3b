"""Nodes that link libdongting-engine, alone and beside nodes that link libdongting-node."""

import json
import os
from pathlib import Path

import dongting_client as dongting
import lib
from helpers.access import DENIED, REFUSED, Guarded
from helpers.keys import key_files
from lib import check, check_equal
from operation_names import Op

ADD, LEASE, GET = 1, 2, 3  # tests/machine/tally.h
ADD_ONE = [ADD, b"\0\1"]
READ = [GET, b"\0"]
QUICK = {"election_time": "500ms", "heartbeat": "50ms"}


def link(node, library):
    """From its next start on, the node runs tests/node/tally_node.c with this library."""
    node.build = node.workspace.directory("with-" + library)
    program = Path(node.workspace.directory(f"with-{library}/dtkv"), "dtd")
    if not program.exists():
        program.symlink_to(node.workspace.program("tests/node/tally_" + library))
    return node


def cluster_of(workspace, *libraries, **settings):
    cluster = lib.Cluster(workspace, len(libraries), groups=2, **QUICK, **settings)
    for node, library in zip(cluster.nodes.values(), libraries):
        link(node, library)
    return cluster.start()


def join(cluster, number, **settings):
    """Start an engine that waits to be added. Returns the arguments that add it."""
    members = " ".join(f"{i}={cluster.peer[i]},{cluster.service[i]}" for i in cluster.nodes)
    node = cluster.nodes[number] = cluster._node(number, join="yes", members=members)
    node.settings.update(settings)
    link(node, "engine").start(wait=False)
    return [
        "member",
        "add",
        str(number),
        "--peer",
        cluster.peer[number],
        "--service",
        node.endpoint,
    ]


def connect(node):
    return dongting.Client(node.endpoint, group=2)


def count_in(reply):
    check_equal((reply.code, reply.body and reply.body[0]), (0, 0), "the codes of a reply")
    return int.from_bytes(reply.body[1], "little")


def read(node):
    return count_in(connect(node).call(Op.QUERY, READ))


def refusal(node, **settings):
    node.start(wait=False, **settings)
    check_equal(node.process.wait(lib.WAIT_S), 1, "exit code")
    node.process = None
    return node.log(node.log_start)


def test_engines_fail_over_and_fill_new_members_from_a_snapshot(workspace):
    cluster = cluster_of(workspace, "engine", "engine", "engine", spare=1, segment_size="64KiB")
    first = cluster.leader()
    session = dongting.Session(connect(cluster.nodes[first]), ttl_ms=300000)
    check_equal(count_in(session.send_once(Op.COMMAND, ADD_ONE, 1)), 1)
    for batch in range(1, 4):
        for sent in [session.client.send(Op.COMMAND, ADD_ONE) for _ in range(5000)]:
            count_in(session.client.wait(sent))
        for node in cluster.nodes.values():
            check_equal(read(node), 1 + 5000 * batch, f"a linearizable read at {node.name}")
            node.ctl("snapshot", "take")

    cluster.nodes[first].kill()
    cluster.leader()
    cluster.ctl(*join(cluster, 4), "--observer")
    cluster.settle()
    check_equal(cluster.ctl("members", "-o", "json").records()[-1]["role"], "observer")
    cluster.nodes[4].wait_log("snapshot installed")
    check_equal(read(cluster.nodes[4]), 15001)
    cluster.ctl("member", "remove", str(first))
    cluster.ctl("member", "promote", "4")
    cluster.ctl("transfer-leader", "4")
    check_equal(cluster.leader(), 4)
    session.client = connect(cluster.nodes[4])
    check_equal(count_in(session.send_once(Op.COMMAND, ADD_ONE, 1)), 1, "a repeated command")
    check_equal(read(cluster.nodes[4]), 15001)


def test_both_libraries_share_a_group_and_open_each_others_directories(workspace):
    cluster = cluster_of(workspace, "node", "engine", "node")
    client = connect(cluster.nodes[cluster.leader()])
    session = dongting.Session(client, ttl_ms=300000)
    session.send_once(Op.COMMAND, ADD_ONE, 1)
    dongting.Session(client, ttl_ms=1000).write(Op.COMMAND, [LEASE, b"\1\5"])
    lib.until(lambda: cluster.status(2).get("sessions") == 1, "the short session expires")
    cluster.settle()
    for node in cluster.nodes.values():
        node.ctl("snapshot", "take")
    session.send_once(Op.COMMAND, ADD_ONE, 2)
    for node, library in zip(cluster.nodes.values(), ("engine", "node", "engine")):
        link(node, library).kill()
    session.client = connect(cluster.nodes[cluster.start().leader()])
    for seq in 1, 2, 3:
        check_equal(count_in(session.send_once(Op.COMMAND, ADD_ONE, seq)), seq)
    cluster.settle()


def test_an_engine_continues_a_group_that_the_node_library_has_revived(workspace):
    cluster = cluster_of(workspace, "engine", "engine")
    connect(cluster.nodes[cluster.leader()]).call(Op.COMMAND, ADD_ONE)
    cluster.settle()
    cluster.nodes[2].kill()
    node = cluster.nodes[1].restart(wait=False)
    refused = node.ctl("group", "revive", "2", "--yes", code=4)
    check("libdongting-engine" in refused.err, refused.err)
    link(node, "node").restart(wait=False)
    node.ctl("group", "revive", "2", "--yes", "--timeout", "30s")
    cluster.leader()
    index = connect(node).call(Op.COMMAND, ADD_ONE).index
    for count in 3, 4:  # From the log, and then from a snapshot.
        reply = connect(link(node, "engine").restart()).call(Op.COMMAND, ADD_ONE)
        check_equal((count_in(reply), reply.index > index > 10**12), (count, True))
        node.ctl("snapshot", "take")


def test_dtctl_administers_engines_or_says_why_not(workspace):
    cluster = cluster_of(workspace, "engine", "engine", "engine")
    session = dongting.Session(connect(cluster.nodes[cluster.leader()]))
    session.write(Op.COMMAND, ADD_ONE)
    check_equal(cluster.status(1)["machine"], "tally")
    check(str(session.id) in cluster.ctl("session", "ls").text, "the session is listed")
    for command in (
        "members",
        "cluster",
        "usage",
        "group add 3",
        "group set 3 sleep-after=0s",
        "group restart 3 --on 2",
        "group add 20 machine=tally",
        "group ls",
        "group rm 3",
    ):
        cluster.ctl(*command.split())
    for command, reason in {
        "group add 21": "libdongting-engine has no tree",
        "group add 4 machine=tree": "libdongting-engine has no tree",
        "put a b": "custom state machine",
        "balance": "libdongting-engine",
    }.items():
        ran = cluster.ctl(*command.split(), code=None)
        check(ran.code != 0 and reason in ran.text + ran.err, f"{command}: {ran}")

    backup = os.path.join(workspace.path, "backup")
    cluster.ctl("snapshot", "save", backup)
    node = workspace.node("restored", start=False, groups=2)
    flags = ["--data-dir", node.data_dir, "--groups", "2", "--cluster-id", "9"]
    for library, code, text in ("engine", 1, "linked with libdongting-node"), ("node", 0, ""):
        program = workspace.program("tests/node/tally_" + library)
        ran = lib.run([program, *flags], code=code, env={"TALLY_RESTORE": backup})
        check(text in ran.text, ran.text)
    check_equal(read(link(node, "engine").start()), 1)


def test_an_engine_refuses_what_needs_the_store_and_leaves_a_tree_whole(workspace):
    node = link(workspace.node(start=False, groups=2), "engine")
    check("cannot host group 1" in refusal(node, groups="2,1"), node.log())
    check("audit-file: libdongting-engine" in refusal(node, audit_file=node.log_path), node.log())
    node.start().stop()  # The refused group was not recorded.

    for group, reason in (1, "cannot host group 1"), (2, "state machine"):
        tree = workspace.node(f"tree{group}", groups=group)
        tree.ctl("put", "a", "b")
        tree.ctl("snapshot", "take")
        link(tree, "engine").stop()
        check(reason in refusal(tree, groups=2), tree.log())
        tree.build = workspace.build
        check_equal(tree.start().ctl("get", "a").text, "b")


def test_a_node_with_the_store_audits_the_group_of_an_application(workspace):
    audit = Path(workspace.path, "audit")
    node = link(workspace.node(start=False, groups=2, audit_file=str(audit)), "node").start()
    session = dongting.Session(connect(node))
    session.write(Op.COMMAND, ADD_ONE)
    node.stop()
    lines = [json.loads(line) for line in audit.read_text().splitlines()]
    told = [(line["group"], line["operation"]) for line in lines if "operation" in line]
    check_equal(told, [(2, "session_open"), (2, "command")])


def test_encrypted_engines_serve_only_clients_that_know_the_public_key(workspace):
    cluster_key, key = key_files(workspace)
    cluster = cluster_of(workspace, "engine", "engine", cluster_key=cluster_key, insecure="yes")
    check(cluster.ctl("status", timeout="1s", code=None).code != 0, "a plain client is refused")
    cluster.ctl("--key", key, "transfer-leader", "1")
    dongting.use_key(key)
    dongting.Session(connect(cluster.nodes[1])).write(Op.COMMAND, ADD_ONE)
    check_equal(read(cluster.nodes[2]), 1)


def test_an_engine_enforces_the_access_rules_of_its_cluster_also_alone(workspace):
    guarded = Guarded(workspace, spare=1, **QUICK)
    cluster = guarded.cluster
    reader = guarded.add("reader", "read group:2")
    writer = guarded.add("writer", "write group:2")
    link(cluster.nodes[1], "node").restart()
    guarded.admin("group", "add", "2")
    guarded.admin("--group", "2", *join(cluster, 2, groups=2))
    guarded.admin("--group", "2", "member", "remove", "1")
    engine = cluster.nodes[2]

    def check_rights(count):
        lib.until(
            lambda: guarded.ask_locally(2, "status", "-o", "json").record()["role"] == "leader",
            "the engine leads",
        )
        dongting.use_key(writer)
        dongting.Session(connect(engine)).write(Op.COMMAND, ADD_ONE)
        dongting.use_key(reader)
        connect(engine).call(Op.COMMAND, ADD_ONE, expect=(REFUSED,))
        check_equal(read(engine), count)
        guarded.ask(writer, "snapshot", "take", node=2, code=DENIED)

    check_rights(1)
    guarded.ask_locally(2, "snapshot", "take")
    cluster.nodes[1].kill()
    engine.kill()
    Path(engine.data_dir, "access_rules").unlink()
    engine.start()
    check_rights(2)


if __name__ == "__main__":
    lib.main(globals())
