"""What random requests seldom meet: the revision of a compaction, one of 50 MB, hashes of the past, ids with a sign."""

from __future__ import annotations

import threading
from typing import Any

from etcd_lib import Etcd, Gateway, Server, gateways_of, program
from etcd_wire import Messages, Wire
import lib
from lib import Workspace, check, check_equal, until
from helpers.http_api import Api
from http_lib import encode, fetch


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


def test_a_removal_that_is_recorded_later_is_watched_and_saved_whole(workspace: Workspace) -> None:
    program(workspace)
    node = workspace.node()
    node.ctl("group", "set", "1", "history-bytes-max=128MiB")
    server = Gateway(workspace, node.endpoint).start()
    wire = Wire(server, Messages(workspace))
    rpc = wire.messages.etcdserverpb
    keys = [b"k%04d" % number for number in range(9000)]
    for first in range(0, len(keys), 125):
        puts = [{"request_put": {"key": key, "value": key}} for key in keys[first : first + 125]]
        then = wire.call("/etcdserverpb.KV/Txn", rpc.TxnRequest(success=puts)).header.revision
    stream = wire.stream("/etcdserverpb.Watch/Watch")
    stream.send(rpc.WatchRequest(create_request={"key": b"k", "range_end": b"l", "prev_kv": True}))
    until(lambda: stream.answers, "the watch is created")
    wire.call("/etcdserverpb.KV/DeleteRange", rpc.DeleteRangeRequest(key=b"k", range_end=b"l"))
    wire.call("/etcdserverpb.KV/Put", rpc.PutRequest(key=b"k"))

    def previous_values() -> list[bytes]:
        return [event.prev_kv.value for answer in stream.answers for event in answer.events]

    until(lambda: len(previous_values()) > len(keys), "the watch gets all events")
    check(previous_values() == [*keys, b""], "the removals come in order, and then the put")
    stream.close()
    node.ctl("snapshot", "take")
    node.restart()
    check_equal(server.lines("get", "k4500", "--rev", str(then)), ["k4500", "k4500"])


def with_more_than_the_history(workspace: Workspace) -> Server:
    """A gateway with the keys Y0 to Y5, each with its digit a million times."""
    program(workspace)
    node = workspace.node()
    node.ctl("group", "set", "1", "history-bytes-max=1MiB")
    server = Gateway(workspace, node.endpoint).start()
    for digit in "012345":
        server.ctl("put", f"Y{digit}", stdin=digit * 1_000_000)
    return server


def test_a_transaction_returns_the_large_range_that_it_deletes(workspace: Workspace) -> None:
    server = with_more_than_the_history(workspace)
    words = server.ctl("txn", stdin="\nget Y --prefix\ndel Y --prefix\n\n\n").text.split()
    pairs = [word for digit in "012345" for word in (f"Y{digit}", digit * 1_000_000)]
    check(words == ["SUCCESS", *pairs, "6"], [word[:9] for word in words])
    check_equal(server.lines("get", "Y", "--prefix"), [])


def test_a_large_range_shows_earlier_writes_but_not_later_ones(workspace: Workspace) -> None:
    # The rest of this range comes from the history, so all writes must fit in it.
    program(workspace)
    server = Gateway(workspace, workspace.node().endpoint).start()
    for key in ("Y0", "Y1"):
        server.ctl("put", key, stdin="v" * 600_000)
    put(server, "Y6", "old")
    put(server, "Y7", "old")
    ran = server.ctl("txn", stdin="\nput Y6 new\nget Y --prefix\nput Y7 new\n\n\n")
    check_equal(ran.text.split()[-5:], ["Y6", "new", "Y7", "old", "OK"])


def test_a_large_range_shows_the_writes_of_other_clients(workspace: Workspace) -> None:
    program(workspace)
    server = Gateway(workspace, workspace.node().endpoint).start()
    wire = Wire(server, Messages(workspace))
    rpc = wire.messages.etcdserverpb
    for key in (b"Y0", b"Y1"):
        wire.call("/etcdserverpb.KV/Put", rpc.PutRequest(key=key, value=bytes(600_000)))
    done = threading.Event()

    def change() -> None:
        while not done.is_set():
            for method in ("put", "put", "deleterange"):
                server.call(f"/v3/kv/{method}", {"key": "WTk="})  # Y9

    operations = [
        {"request_range": {"key": "WQ==", "range_end": "Wg=="}},  # Y to Z
        {"request_range": {"key": "WTk="}},
        {"request_delete_range": {"key": "WTg="}},  # Y8
    ]
    writer = threading.Thread(target=change)
    writer.start()
    try:
        for _ in range(50):
            whole, one, _ = server.call("/v3/kv/txn", {"success": operations})["responses"]
            check_equal(whole["response_range"]["kvs"][2:], one["response_range"].get("kvs", []))
    finally:
        done.set()
        writer.join()
        wire.close()


def test_a_lost_response_says_that_the_transaction_was_applied(workspace: Workspace) -> None:
    server = with_more_than_the_history(workspace)
    ran = server.ctl("txn", stdin="\ndel Y0\nget Y --prefix\ndel Y --prefix\n\n\n", code=None)
    check("was applied at revision" in ran.err and "history-bytes-max" in ran.err, ran.err)
    until(lambda: "was applied at revision" in server.log(), "the error is logged")
    check_equal(server.lines("get", "Y", "--prefix"), [])


def test_previous_values_may_exceed_a_reply_and_the_history(workspace: Workspace) -> None:
    server = with_more_than_the_history(workspace)
    pairs = [word for digit in "012345" for word in (f"Y{digit}", digit * 1_000_000)]
    gets = "".join(f"get Y{digit}\n" for digit in "012345")
    check(server.ctl("txn", stdin=f"\n{gets}\n\n").text.split() == ["SUCCESS", *pairs], "gets")
    between = "get Y0 Y2\n" * 6
    ran = server.ctl("txn", stdin=f"\nput Y1 v\n{between}del Y --from-key\n\n\n", code=None)
    check("between a put and a delete of the same key" in ran.err, ran.err)
    check(server.lines("del", "Y", "--prefix", "--prev-kv") == ["6", *pairs], "previous values")
    check_equal(server.lines("get", "Y", "--prefix"), [])


def test_a_large_batch_of_gets_has_one_revision(workspace: Workspace) -> None:
    program(workspace)
    server = Gateway(workspace, workspace.node().endpoint).start()
    server.ctl("put", "large", stdin="v" * 900_000)
    put(server, "hot", "")
    done = threading.Event()

    def change() -> None:
        while not done.is_set():
            server.call("/v3/kv/put", {"key": encode("hot")})

    gets = [{"request_range": {"key": encode(key)}} for key in ["hot", "large"] * 5]
    swap = {"request_put": {"key": encode("hot"), "prev_kv": True}}
    writer = threading.Thread(target=change)
    writer.start()
    try:
        for writes in [[], [swap]] * 3:
            answers = server.call("/v3/kv/txn", {"success": gets + writes})["responses"]
            seen = [each["response_range"]["kvs"][0] for each in answers[:10:2]]
            seen += [each["response_put"]["prev_kv"] for each in answers[10:]]
            check_equal(seen, seen[:1] * len(seen))
    finally:
        done.set()
        writer.join()


def test_a_transaction_compares_at_most_a_million_keys(workspace: Workspace) -> None:
    program(workspace)
    node = workspace.node()
    node.ctl("batch", "-p", "-", stdin=b"".join(b"put etcd.k%d v\n" % n for n in range(10_000)))
    server = Gateway(workspace, node.endpoint).start()
    keys = {"key": encode("k"), "range_end": encode("l")}
    all_exist = [{**keys, "target": "VERSION", "result": "GREATER", "version": 0}] * 100

    def compare_and_put(key: str) -> tuple[int, str]:
        write = [{"request_put": {"key": encode(key)}}]
        request = {"compare": all_exist, "success": write, "failure": write}
        return fetch(server.url + "/v3/kv/txn", request)

    status, body = compare_and_put("k-one-more")
    check(status == 200 and '"succeeded":true' in body, f"exactly a million: {body}")
    status, body = compare_and_put("refused")
    check(status == 400 and "etcdserver: request is too large" in body, body)
    check(
        "kvs" not in server.call("/v3/kv/range", {"key": encode("refused")}), "nothing is written"
    )


def test_a_refusal_names_transaction_work_max(workspace: Workspace) -> None:
    program(workspace)
    node = workspace.node()
    node.ctl("batch", "-p", "-", stdin=b"".join(b"put etcd.k%d v\n" % n for n in range(1000)))
    node.ctl("group", "set", "1", "transaction-work-max=1ms")
    server = Gateway(workspace, node.endpoint).start()
    ran = server.ctl("txn", stdin="\n" + "get k --prefix\n" * 30 + "\n\n", code=None)
    check("transaction-work-max" in ran.err, ran.err)
    until(lambda: "transaction-work-max of 1 ms" in server.log(), "the refusal is logged")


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
    for name, delay_ms in ("pending", 3600000), ("fired", 0):
        api(201, f"PUT timers/etcd/k/{name}", {"delay_ms": delay_ms, "messages": {"value": ""}})
    check_equal(api.offsets("etcd/k?from=2&wait_ms=60000"), [2])
    api(200, "POST producers/etcd/k/p", {"do": "open"})
    check_equal(server.lines("lease", "list"), ["found 0 leases"])
    topic = api(200, "GET topics/etcd/k")
    inside = Gateway(workspace, node.endpoint, "inside", "--root", "etcd.k").start()
    timers = Gateway(workspace, node.endpoint, "timers", "--root", "etcd.k.@timers").start()
    for gateway, command in (
        (server, "put k v"),
        (inside, "put new 0"),
        (inside, "del reader"),
        (inside, "put @source a"),
        (timers, "put pending 0"),
        (timers, "del --prefix p"),
    ):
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
