"""A node or client from before the last release gets one refusal, which says what to do."""

import contextlib
import pathlib
import subprocess
import sys

import msgpack
import zmq

import lib
from lib import check, check_equal, run
from operation_names import Op
from stand_in import StandIn

TOO_OLD = "is older than 0.7.0, the oldest supported version: upgrade it"
PROTOCOL_VERSION = 65
CLIENTS = f"{lib.ROOT}/dtkv/client"
PYTHON = "import sys, dongting; dongting.connect(sys.argv[1], timeout=1).get('k')"
JAVASCRIPT = """
    import { connect } from './src/index.js';
    await (await connect(process.argv[1], { timeout: 1000 })).get('k');"""


def test_every_client_refuses_old_nodes(workspace):
    nodes = [StandIn(lambda *_: None, version="0.6.0") for _ in range(2)]
    with contextlib.closing(nodes[0]), contextlib.closing(nodes[1]):
        for folder, command in (
            (".", [workspace.program("dtctl"), "--timeout", "1s", "get", "k", "--endpoint"]),
            ("python", [sys.executable, "-B", "-c", PYTHON]),
            ("js", ["node", "--input-type=module", "-e", JAVASCRIPT]),
        ):
            for count in 1, 2:
                endpoints = ",".join(node.endpoint for node in nodes[:count])
                ran = run([*command, endpoints], code=None, cwd=f"{CLIENTS}/{folder}")
                check(ran.code != 0 and f"the node {TOO_OLD}" in ran.err, ran)
        check_equal([node.requests for node in nodes], [[], []], "what the nodes were asked")


def test_a_gateway_logs_that_its_node_is_too_old(workspace):
    with contextlib.closing(StandIn(lambda *_: None, version="0.6.0")) as node:
        log = pathlib.Path(workspace.file("gateway.log"))
        flags = [
            "--endpoint",
            node.endpoint,
            "--listen",
            f"http://127.0.0.1:{lib.free_ports(1)[0]}",
        ]
        with log.open("w") as file:
            gateway = [workspace.program("dtkv/etcd/dtetcd"), *flags]
            workspace.processes.append(subprocess.Popen(gateway, stderr=file))
        lib.until(lambda: TOO_OLD in log.read_text(), "the gateway names the cause", period_s=0.1)


def test_a_member_that_is_too_old_is_not_taken_for_lost(workspace):
    cluster = lib.Cluster(workspace, count=2).start()
    cluster.ctl("put", "k", "1")
    cluster.nodes[2].kill()
    with contextlib.closing(StandIn(lambda *_: None, "0.4.0", cluster.service[2])):
        refusal = f"dtctl: the node at {cluster.service[2]} {TOO_OLD}\n"
        check_equal(cluster.nodes[1].ctl("cluster", code=6).err, refusal, "all that is said")
        check(refusal in cluster.nodes[1].ctl("level", "show", code=6).err, "level says it too")


def test_a_node_refuses_the_hello_of_an_old_c_library(workspace):
    with zmq.Context.instance().socket(zmq.DEALER) as socket:
        socket.connect(workspace.node().endpoint)
        socket.send(msgpack.packb({1: 7}) + msgpack.packb([2**64 - 1, Op.HELLO, 0, 5000, [1, 0]]))
        check(socket.poll(30000), "the node answers")
        reply = socket.recv()
    check_equal(msgpack.unpackb(reply, strict_map_key=False)[1], PROTOCOL_VERSION)
    check(f"this client {TOO_OLD}".encode() in reply, reply)


if __name__ == "__main__":
    lib.main(globals())
