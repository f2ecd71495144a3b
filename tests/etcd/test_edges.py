"""What random requests seldom meet: the revision of a compaction, one of 50 MB, hashes of the past, ids with a sign."""

from __future__ import annotations

from typing import Any

from etcd_lib import Etcd, Gateway, Server, gateways_of, program
from etcd_wire import Messages, Wire
import lib
from lib import Workspace, check, check_equal, until
from test_topics_http import Api


def both(workspace: Workspace) -> list[Server]:
    program(workspace)
    return [Etcd(workspace).start(), Gateway(workspace, workspace.node().endpoint).start()]


def put(server: Server, key: str, value: str) -> int:
    return int(server.json("put", key, value)["header"]["revision"])


def first_told(wire: Wire, start_revision: int) -> Any:
    """What a watch of "k" hears once it is created."""
    stream = wire.stream("/etcdserverpb.Watch/Watch")
    stream.send(
        wire.messages.etcdserverpb.WatchRequest(
            create_request={"key": b"k", "start_revision": start_revision}
        )
    )
    until(lambda: len(stream.answers) >= 2, "the watch is told something")
    stream.close()
    return stream.answers[1]


def test_a_watch_may_begin_at_the_revision_of_a_compaction(workspace: Workspace) -> None:
    messages = Messages(workspace)
    for server in both(workspace):
        wire = Wire(server, messages)
        put(server, "k", "old")
        revision = put(server, "k", "new")
        server.ctl("compaction", str(revision))
        check_equal(
            first_told(wire, revision - 1).compact_revision,
            revision,
            f"where {server.name} says to go on",
        )
        check_equal(
            [event.kv.value for event in first_told(wire, revision).events], [b"new"], server.name
        )
        wire.close()


def test_a_revision_larger_than_the_buffer_of_a_connection_arrives_whole(
    workspace: Workspace,
) -> None:
    program(workspace)
    node = workspace.node()
    node.ctl("group", "set", "1", "history-bytes-max=128MiB")
    server = Gateway(workspace, node.endpoint).start()
    wire = Wire(server, Messages(workspace))
    rpc = wire.messages.etcdserverpb
    for number in range(50):
        wire.call(
            "/etcdserverpb.KV/Put", rpc.PutRequest(key=b"k%d" % number, value=bytes(1_000_000))
        )
    stream = wire.stream("/etcdserverpb.Watch/Watch")
    stream.send(rpc.WatchRequest(create_request={"key": b"k", "range_end": b"l", "prev_kv": True}))
    until(lambda: stream.answers, "the watch is created")
    revision = server.json("del", "--prefix", "k")["header"]["revision"]
    until(lambda: len(stream.answers) == 2, "the watch is told something", wait_s=120)
    told = stream.answers[1]
    check_equal(
        sorted(
            (event.kv.key, event.kv.mod_revision, len(event.prev_kv.value)) for event in told.events
        ),
        sorted((b"k%d" % number, revision, 1_000_000) for number in range(50)),
    )
    put(server, "k", "later")
    until(lambda: len(stream.answers) == 3, "the watch continues")
    check_equal([event.kv.value for event in stream.answers[2].events], [b"later"])
    stream.close()


def test_a_negative_id_is_not_that_of_another_lease(workspace: Workspace) -> None:
    for server in both(workspace):
        server.call("/v3/lease/grant", {"ID": 2**63 - 1, "TTL": 600})
        check_equal(server.call("/v3/lease/timetolive", {"ID": -1})["TTL"], "-1", server.name)
        check(
            "lease not found" in server.ctl("put", "--lease=-1", "k", "v", code=1).err, server.name
        )


def test_members_have_one_hash_for_a_revision(workspace: Workspace) -> None:
    program(workspace)
    gateways = list(gateways_of(workspace, lib.Cluster(workspace).start()).values())

    def hashes(revision: int) -> set[int]:
        return {
            gateway.json("endpoint", "hashkv", "--rev", str(revision))[0]["HashKV"]["hash"]
            for gateway in gateways
        }

    for number in range(8):  # more than a page
        gateways[0].ctl("put", f"large{number}", stdin="v" * 900_000)
    first = put(gateways[0], "z", "1")
    then = hashes(0)
    check_equal(len(then), 1, "hashes of the present")
    second = put(gateways[1], "z", "2")
    check_equal(hashes(first), then, "hashes of the past")
    check(hashes(second).isdisjoint(then), "the last key counts, too")
    gateways[2].ctl("compaction", str(second))
    for revision, words in ((first, "has been compacted"), (second + 1000, "future revision")):
        check(
            words in gateways[0].ctl("endpoint", "hashkv", "--rev", str(revision), code=1).err,
            words,
        )


def test_the_gateway_treats_a_topic_as_a_directory(workspace: Workspace) -> None:
    program(workspace)
    node = workspace.node(console="tcp://127.0.0.1:*")
    server = Gateway(workspace, node.endpoint).start()
    api = Api(node)
    revision = put(server, "ka", "1")
    api.fill("etcd/k", 2, reader=1)
    topic = api(200, "GET topics/etcd/k")
    inside = Gateway(workspace, node.endpoint, "inside", "--root", "etcd.k").start()
    for gateway, command in (server, "put k v"), (inside, "put new 0"), (inside, "del reader"):
        said = gateway.ctl(*command.split(), code=1).err
        check("would change a topic" in said, f"{command}: {said}")
    check_equal(server.lines("get", "k"), [])
    check_equal(server.lines("get", "--prefix", "k"), ["ka", "1"])
    check_equal(server.lines("del", "--prefix", "k"), ["1"])
    check_equal(api(200, "GET topics/etcd/k"), topic)
    api(204, "DELETE topics/etcd/k")
    wire = Wire(server, Messages(workspace))
    (event,) = first_told(wire, revision).events
    check_equal(event.type, event.DELETE, "the only event, as for any directory")
    wire.close()


if __name__ == "__main__":
    lib.main(globals())
