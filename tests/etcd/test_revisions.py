"""The revision rises only when a key changes, is the same at all gateways, and can always be read and watched."""

from __future__ import annotations

import os
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import grpc
from etcd_lib import Gateway, Server, gateways_of, program
from etcd_wire import Messages, Stream, Wire
import lib
from lib import Cluster, Failure, Workspace, check, check_equal, until

FUTURE = "etcdserver: mvcc: required revision is a future revision"
COMPACTED = "etcdserver: mvcc: required revision has been compacted"


class Client:
    """A connection to one gateway."""

    def __init__(self, server: Server, messages: Messages) -> None:
        self.wire = Wire(server, messages)
        self.rpc = messages.etcdserverpb

    def call(self, service: str, method: str, **fields: Any) -> Any:
        if method == "Compact":
            return self.wire.channel.unary_unary(
                "/etcdserverpb.KV/Compact",
                self.rpc.CompactionRequest.SerializeToString,
                self.rpc.CompactionResponse.FromString,
            )(self.rpc.CompactionRequest(**fields), timeout=20)
        request = getattr(self.rpc, f"{method}Request")(**fields)
        return self.wire.call(f"/etcdserverpb.{service}/{method}", request)

    def error(self, service: str, method: str, **fields: Any) -> str:
        try:
            self.call(service, method, **fields)
        except grpc.RpcError as error:
            return str(error.details())
        raise Failure(f"{method} {fields} has succeeded")

    def put(self, key: bytes, value: bytes = b"v", **fields: Any) -> int:
        return int(self.call("KV", "Put", key=key, value=value, **fields).header.revision)

    def revision(self) -> int:
        """The current revision, once the cluster answers."""

        def read() -> int:
            try:
                return int(self.call("KV", "Range", key=b"absent").header.revision)
            except grpc.RpcError:
                return 0

        return int(until(read, "a read succeeds"))

    def watch(self, key: bytes, **fields: Any) -> Stream:
        stream = self.wire.stream("/etcdserverpb.Watch/Watch")
        create = self.rpc.WatchCreateRequest(key=key, **fields)
        stream.send(self.rpc.WatchRequest(create_request=create))
        until(lambda: stream.answers, "the watch is created")
        return stream


def start(workspace: Workspace) -> tuple[lib.Node, Client, Client]:
    """A node with two gateways, whose root is tracked."""
    program(workspace)
    messages = Messages(workspace)
    node = workspace.node()
    one, other = (
        Client(Gateway(workspace, node.endpoint, name).start(), messages) for name in ("one", "two")
    )
    one.revision()
    one.put(b"first")
    return node, one, other


def changes(stream: Stream, count: int) -> list[int]:
    """The revisions of the first events."""

    def events() -> list[int]:
        answers = list(stream.answers)
        check(not any(answer.canceled for answer in answers), f"the watch has ended: {answers}")
        return [event.kv.mod_revision for answer in answers for event in answer.events]

    until(lambda: len(events()) >= count, f"{count} events come")
    return events()


def test_requests_that_change_nothing_keep_the_revision(workspace: Workspace) -> None:
    node, client, other = start(workspace)
    rpc = client.rpc
    revision = client.put(b"k")
    put = rpc.RequestOp(request_put=rpc.PutRequest(key=b"k", value=b"never"))
    read = rpc.RequestOp(request_range=rpc.RangeRequest(key=b"k"))
    unleased = rpc.RequestOp(request_put=rpc.PutRequest(key=b"l", lease=404))
    false = rpc.Compare(key=b"k", target=rpc.Compare.VERSION, version=9)
    node.ctl("put", "outside", "1")
    client.error("KV", "Txn", success=[put, unleased])  # The first put is taken back.
    requests: list[tuple[str, str, dict[str, Any]]] = [
        ("Lease", "LeaseGrant", {"ID": 1, "TTL": 100}),
        ("Lease", "LeaseTimeToLive", {"ID": 1}),
        ("Lease", "LeaseLeases", {}),
        ("Lease", "LeaseRevoke", {"ID": 1}),
        ("Lease", "LeaseGrant", {"ID": 2, "TTL": 100}),
        ("KV", "DeleteRange", {"key": b"x", "range_end": b"y"}),
        ("KV", "Txn", {"compare": [false], "success": [put], "failure": [read]}),
        ("KV", "Txn", {"success": [read]}),
        ("KV", "Compact", {"revision": revision}),
        ("KV", "Range", {"key": b"a", "range_end": b"z", "serializable": True}),
        ("Maintenance", "Status", {}),
        ("Maintenance", "HashKV", {}),
        ("Cluster", "MemberList", {}),
    ]
    for service, method, fields in requests:
        answer = client.call(service, method, **fields)
        check_equal(answer.header.revision, revision, f"revision of {method}")
        check_equal(getattr(answer, "hash_revision", revision), revision, "revision of the hash")
        for response in getattr(answer, "responses", []):
            check_equal(response.response_range.header.revision, revision, "that of its range")
        check_equal(other.revision(), revision, f"revision at the other gateway after {method}")
    renewals = client.wire.stream("/etcdserverpb.Lease/LeaseKeepAlive")
    renewals.send(rpc.LeaseKeepAliveRequest(ID=2))
    until(lambda: renewals.answers, "the lease is renewed")
    check_equal(renewals.answers[0].header.revision, revision, "revision of a keep-alive")

    leased = client.put(b"leased", lease=2)
    revoked = client.call("Lease", "LeaseRevoke", ID=2).header.revision
    check(revision < leased < revoked, f"changes have revisions {revision}, {leased}, {revoked}")
    node.ctl("put", "etcd.native", "1")
    status = other.call("Maintenance", "Status").header.revision
    check_equal(
        status, client.call("KV", "Range", key=b"native").kvs[0].mod_revision, "after dtctl"
    )


def test_the_revision_after_the_current_one_is_in_the_future(workspace: Workspace) -> None:
    node, client, _ = start(workspace)
    ahead = client.put(b"k") + 1
    for _ in range(3):
        node.ctl("put", "outside", "1")
    read = client.rpc.RangeRequest(key=b"k", revision=ahead)
    requests: list[tuple[str, str, dict[str, Any]]] = [
        ("KV", "Range", {"key": b"k", "revision": ahead}),
        ("KV", "Range", {"key": b"a", "range_end": b"z", "revision": ahead}),
        ("KV", "Txn", {"success": [client.rpc.RequestOp(request_range=read)]}),
        ("KV", "Compact", {"revision": ahead}),
        ("Maintenance", "HashKV", {"revision": ahead}),
    ]
    for service, method, fields in requests:
        check_equal(client.error(service, method, **fields), FUTURE, method)


def test_the_current_revision_outlives_the_history(workspace: Workspace) -> None:
    node, client, other = start(workspace)
    older = client.put(b"k", b"old")
    revision = client.put(b"k", b"new")
    node.ctl("put", "outside", "1")
    index = node.ctl("put", "outside", "2", "-o", "json").record()["index"]
    node.ctl("forget", str(index))
    streams = [other.watch(b"k"), other.watch(b"k", start_revision=revision + 1)]
    later = []
    for _ in range(2):
        for end in (b"", b"l"):
            found = other.call("KV", "Range", key=b"k", range_end=end, revision=revision)
            check_equal([kv.value for kv in found.kvs], [b"new"], "values")
        check_equal(other.error("KV", "Range", key=b"k", revision=older), COMPACTED)
        later.append(client.put(b"k"))
    streams.append(client.watch(b"k", start_revision=revision + 1))
    for stream in streams:
        check_equal(changes(stream, 2), later, "events")


def test_progress_reaches_the_revision_of_a_read_and_no_more(workspace: Workspace) -> None:
    node, client, other = start(workspace)
    stream = client.watch(b"quiet")
    revision = other.put(b"k")
    node.ctl("put", "outside", "1")
    stream.send(client.rpc.WatchRequest(progress_request=client.rpc.WatchProgressRequest()))
    told = until(lambda: stream.answers[1:], "progress is told")
    check_equal([answer.header.revision for answer in told], [revision], "requested progress")


def test_the_revision_of_a_delete_survives_elections_and_restarts(workspace: Workspace) -> None:
    """No key is left that has this revision."""
    program(workspace)
    messages = Messages(workspace)
    cluster = Cluster(workspace).start()
    leader = cluster.leader()
    clients = [Client(server, messages) for server in gateways_of(workspace, cluster).values()]
    clients[0].revision()
    clients[0].put(b"k")
    revision = clients[0].call("KV", "DeleteRange", key=b"k").header.revision
    cluster.caught_up()
    for node in cluster.nodes.values():
        node.ctl("snapshot", "take")
    cluster.nodes[leader].kill()
    cluster.leader(but=leader)
    check_equal([client.revision() for client in clients], [revision] * 3, "after an election")
    for node in cluster.nodes.values():
        if node.alive():
            node.kill()
    cluster.start().leader()
    clients.append(Client(Gateway(workspace, cluster.endpoints, "new").start(), messages))
    check_equal([client.revision() for client in clients], [revision] * 4, "after a restart")
    found = clients[3].call("KV", "Range", key=b"a", range_end=b"z", revision=revision)
    check_equal(found.count, 0, "keys")


def test_a_restored_cluster_is_ahead_of_the_one_that_was_saved(workspace: Workspace) -> None:
    node, client, _ = start(workspace)
    backup = os.path.join(workspace.path, "backup")
    node.ctl("snapshot", "save", backup)
    lost = client.put(b"lost")
    restored = workspace.node("restored", start=False)
    lib.run([workspace.program("dtd"), "--restore", backup, "--data-dir", restored.data_dir])
    gateway = Gateway(workspace, restored.start().endpoint, "restored-gateway").start()
    revision = Client(gateway, client.wire.messages).revision()
    check(revision > lost, f"the revision went from {lost} to {revision}")


def test_a_raised_revision_lasts_and_hides_all_older_ones(workspace: Workspace) -> None:
    node, client, _ = start(workspace)
    old = client.put(b"k")
    raised = 10**9
    node.ctl("raise-index", str(raised))
    node.ctl("put", "outside", "1")

    def check_raised(when: str) -> None:
        check_equal(client.revision(), raised, f"revision {when}")
        found = client.call("KV", "Range", key=b"k", revision=raised)
        check_equal([kv.mod_revision for kv in found.kvs], [old], f"keys {when}")
        for revision in (old, raised - 1):
            check_equal(client.error("KV", "Range", key=b"k", revision=revision), COMPACTED, when)

    check_raised("at first")
    node.kill()
    node.start()
    check_raised("after a replay of the log")
    node.ctl("snapshot", "take")
    node.kill()
    node.start()
    check_raised("after a start from a snapshot")
    stream = client.watch(b"k", start_revision=raised + 1)
    later = client.put(b"k")
    check_equal(changes(stream, 1), [later], "events")


def test_a_range_before_a_write_has_the_revision_before_it(workspace: Workspace) -> None:
    _, client, _ = start(workspace)
    before = client.put(b"k")
    client.call("Lease", "LeaseGrant", TTL=600)
    read = {"request_range": {"key": b"k"}}
    answer = client.call("KV", "Txn", success=[read, {"request_put": {"key": b"k"}}, read])
    early, _, late = (each.response_range.header.revision for each in answer.responses)
    check(before <= early < late == answer.header.revision, answer)
    check_equal(changes(client.watch(b"k", start_revision=early + 1), 1), [late])


def test_a_branch_that_cannot_run_is_never_skipped(workspace: Workspace) -> None:
    """Another client changes the condition between the gateway's attempts."""
    _, client, other = start(workspace)
    request = {
        "compare": [{"key": b"flag", "target": "VALUE", "value": b"1"}],
        "success": [{"request_put": {"key": b"k"}}],
        "failure": [{"request_range": {"key": b"k", "revision": 10**12}}],
    }
    with ThreadPoolExecutor() as threads:
        flips = threads.submit(lambda: [other.put(b"flag", b"%d" % (i % 2)) for i in range(300)])
        applied = 0
        is_last = False
        while not is_last:
            is_last = flips.done()  # The flag ends as 1.
            try:
                check(client.call("KV", "Txn", **request).succeeded, "the other branch has run")
                applied += 1
            except grpc.RpcError as error:
                check_equal(error.details(), FUTURE)
                check(not is_last, "the condition holds")
    check_equal(client.call("KV", "Range", key=b"k").kvs[0].version, applied)


if __name__ == "__main__":
    lib.main(globals())
