"""A node or client from before the last release gets one refusal, which says what to do."""

import contextlib
import sys

import msgpack
import zmq

import lib
from lib import check, check_equal, run
from operation_names import Op
from stand_in import StandIn

TOO_OLD = "is older than 0.6.0, the oldest supported version: upgrade it"
PROTOCOL_VERSION = 65
CLIENTS = f"{lib.ROOT}/dtkv/client"
PYTHON = "import sys, dongting; dongting.connect(sys.argv[1], timeout=1).get('k')"
JAVASCRIPT = """
    import { connect } from './src/index.js';
    await (await connect(process.argv[1], { timeout: 1000 })).get('k');"""


def test_every_client_refuses_an_old_node(workspace):
    with contextlib.closing(StandIn(lambda *_: None, version="0.5.0")) as node:
        for folder, command in (
            (".", [workspace.program("dtctl"), "--timeout", "1s", "get", "k", "--endpoint"]),
            ("python", [sys.executable, "-B", "-c", PYTHON]),
            ("js", ["node", "--input-type=module", "-e", JAVASCRIPT]),
        ):
            ran = run([*command, node.endpoint], code=None, cwd=f"{CLIENTS}/{folder}")
            check(ran.code != 0 and f"the node {TOO_OLD}" in ran.err, ran)
        check_equal(node.requests, [], "what the node was asked")


def test_a_member_that_is_too_old_is_not_taken_for_lost(workspace):
    cluster = lib.Cluster(workspace, count=2).start()
    cluster.ctl("put", "k", "1")
    cluster.nodes[2].kill()
    with contextlib.closing(StandIn(lambda *_: None, "0.4.0", cluster.service[2])):
        said = cluster.nodes[1].ctl("cluster", code=6).err
    check(f"{cluster.service[2]} {TOO_OLD}" in said and "revive" not in said, said)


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
