"""Watches miss nothing and repeat nothing, whatever breaks, and a client that does not read costs little."""

from __future__ import annotations

import threading
import time
from typing import Any

import grpc
from etcd_lib import Gateway, program
from etcd_wire import Messages, Metadata, Stream, Wire
from cluster import check_memory_use
import lib
from lib import Cluster, Workspace, check, check_equal, until

KIB = 1024


class Writer:
    """Puts numbers into keys, one after the other, and remembers the revisions of those that were acknowledged."""

    def __init__(self, wire: Wire) -> None:
        self.wire = wire
        self.put = wire.messages.etcdserverpb.PutRequest
        self.revisions: dict[int, bytes] = {}  # values
        self.stopped = threading.Event()
        self.thread = threading.Thread(target=self._write, daemon=True)
        self.thread.start()

    def _write(self) -> None:
        number = 0
        while not self.stopped.is_set():
            number += 1
            value = b"%d" % number
            try:
                answer = self.wire.call(
                    "/etcdserverpb.KV/Put", self.put(key=b"k%d" % (number % 10), value=value)
                )
                self.revisions[answer.header.revision] = value
            except grpc.RpcError:
                time.sleep(0.01)  # perhaps it was done; then the watches tell of it

    def stop(self) -> None:
        self.stopped.set()
        self.thread.join()


def watch(wire: Wire, start: int = 0, metadata: Metadata = (), **fields: Any) -> Stream:
    """A stream with one watch of all that the writer writes; returns once it is made."""
    rpc = wire.messages.etcdserverpb
    stream = wire.stream("/etcdserverpb.Watch/Watch", metadata)
    create = rpc.WatchCreateRequest(key=b"k", range_end=b"l", start_revision=start, **fields)
    stream.send(rpc.WatchRequest(create_request=create))
    until(lambda: stream.answers, "the watch is made")
    return stream


def events(stream: Stream) -> list[tuple[int, bytes]]:
    return [
        (event.kv.mod_revision, event.kv.value)
        for answer in list(stream.answers)
        for event in answer.events
    ]


def test_nothing_is_missed(workspace: Workspace) -> None:
    """Nodes are killed, paused and come back; every acknowledged write is told once, in order, to each watch."""
    program(workspace)
    messages = Messages(workspace)
    cluster = Cluster(workspace).start()
    cluster.leader()
    gateway = Gateway(workspace, cluster.endpoints).start()
    wire = Wire(gateway, messages)
    streams = [watch(wire) for _ in range(3)]
    starts = [0, 0, 0]
    writer = Writer(Wire(gateway, messages))
    for number in (1, 2, 3):
        until(lambda: len(writer.revisions) > 100 * number, "writes go on", wait_s=60)
        cluster.nodes[number].kill()
        time.sleep(0.5)
        # From the middle of what was: it comes from another node than the rest, perhaps.
        starts.append(sorted(writer.revisions)[50])
        streams.append(watch(wire, start=starts[-1]))
        cluster.nodes[number].start()
    until(lambda: len(writer.revisions) > 400, "writes go on", wait_s=60)
    writer.stop()
    last = max(writer.revisions)
    for start, stream in zip(starts, streams, strict=True):
        until(lambda: events(stream) and events(stream)[-1][0] >= last, "the last write is told")
        told = events(stream)
        revisions = [revision for revision, _ in told]
        check_equal(revisions, sorted(set(revisions)), "revisions, each once and in order")
        wanted = {
            revision: value for revision, value in writer.revisions.items() if revision >= start
        }
        check(wanted.items() <= dict(told).items(), f"missed {wanted.items() - dict(told).items()}")


def test_who_needs_a_leader_hears_that_there_is_none(workspace: Workspace) -> None:
    """As with Go's WithRequireLeader. Other watches wait, and go on with the cluster."""
    program(workspace)
    messages = Messages(workspace)
    cluster = Cluster(workspace).start()
    cluster.leader()
    wire = Wire(Gateway(workspace, cluster.endpoints).start(), messages)
    needs = (("hasleader", "true"),)
    needy, patient = watch(wire, metadata=needs), watch(wire)

    def put() -> str:
        try:
            wire.call(
                "/etcdserverpb.KV/Put", messages.etcdserverpb.PutRequest(key=b"k"), metadata=needs
            )
        except grpc.RpcError as error:
            return f"{error.code().name}: {error.details()}"
        return "done"

    cluster.nodes[2].kill()
    cluster.nodes[3].kill()
    ended = until(
        lambda: needy.error and [needy.error], "the watch that needs a leader ends", wait_s=60
    )[0]
    check_equal((ended.code().name, ended.details()), ("UNAVAILABLE", "etcdserver: no leader"))
    check_equal(put(), "UNAVAILABLE: etcdserver: no leader")
    cluster.nodes[2].start()
    until(lambda: put() == "done", "who needs a leader is served again", wait_s=60, period_s=0.1)
    until(lambda: events(patient), "the other watch goes on", wait_s=60)


def test_a_slow_reader_costs_little(workspace: Workspace) -> None:
    """Many MB that a client does not take wait in the nodes, not in the gateway; then they come, each once."""
    program(workspace)
    messages = Messages(workspace)
    gateway = Gateway(workspace, workspace.node(history_bytes_max="100MiB").endpoint).start()
    writer = Wire(gateway, messages)
    put = messages.etcdserverpb.PutRequest
    reader = Wire(gateway, messages)
    slow, quick = watch(reader), watch(writer)
    slow.pause()
    writer.call("/etcdserverpb.KV/Put", put(key=b"k", value=b"x" * KIB))
    before = gateway.memory_kib()
    for number in range(400):
        writer.call("/etcdserverpb.KV/Put", put(key=b"k%d" % number, value=b"x" * 100 * KIB))
    until(lambda: len(events(quick)) == 401, "who reads is told at once")
    grown = gateway.memory_kib() - before
    check_memory_use(
        workspace.build,
        grown < 16 * KIB,
        f"the gateway grew by {grown} KiB for 40 MB that are not read",
    )
    slow.go_on()
    until(lambda: len(events(slow)) == 401, "who reads again is told all")
    check_equal(events(slow), events(quick), "what both are told")


def watch_many(wire: Wire, keys: list[bytes]) -> Stream:
    """One stream with a watch for each of the keys. Their ids count from 0."""
    rpc = wire.messages.etcdserverpb
    stream = wire.stream("/etcdserverpb.Watch/Watch")
    for key in keys:
        stream.send(rpc.WatchRequest(create_request=rpc.WatchCreateRequest(key=key)))
    until(lambda: len(stream.answers) == len(keys), "the watches are made")
    return stream


def test_a_node_sends_a_change_once_for_all_paused_watches(workspace: Workspace) -> None:
    """The watches of a full stream get a change from the gateway, even if the node has stopped since."""
    program(workspace)
    messages = Messages(workspace)
    node = workspace.node()
    gateway = Gateway(workspace, node.endpoint).start()
    writer = Wire(gateway, messages)
    slow, quick = watch_many(Wire(gateway, messages), [b"k"] * 40), watch_many(writer, [b"k"])
    slow.pause()
    value = b"x" * 900 * KIB
    writer.call("/etcdserverpb.KV/Put", messages.etcdserverpb.PutRequest(key=b"k", value=value))
    until(lambda: events(quick), "the gateway has the change")
    node.pause()
    slow.go_on()
    until(lambda: len(slow.answers) == 80, "each watch has the change", wait_s=60)
    node.resume()
    check_equal(sorted(answer.watch_id for answer in slow.answers[40:]), list(range(40)))
    check(events(slow) == events(quick) * 40, "all watches have the same event")


def test_paused_watches_miss_nothing(workspace: Workspace) -> None:
    """Watches of `k` fall out of their feed's backlog, those of `l` do not, and one is canceled meanwhile."""
    program(workspace)
    messages = Messages(workspace)
    rpc = messages.etcdserverpb
    gateway = Gateway(workspace, workspace.node(history_bytes_max="100MiB").endpoint).start()
    writer = Wire(gateway, messages)
    keys = [b"k", b"l"] * 5
    stream = watch_many(Wire(gateway, messages), keys)
    stream.pause()
    written: dict[bytes, list[int]] = {b"k": [], b"l": []}
    for number in range(120):
        key = b"l" if number % 4 == 0 else b"k"
        put = rpc.PutRequest(key=key, value=b"x" * 100 * KIB)
        written[key].append(writer.call("/etcdserverpb.KV/Put", put).header.revision)
        if number == 100:
            stream.send(rpc.WatchRequest(cancel_request=rpc.WatchCancelRequest(watch_id=9)))
            stream.go_on()
    stream.send(rpc.WatchRequest(progress_request=rpc.WatchProgressRequest()))
    until(lambda: stream.answers[-1].watch_id == -1, "progress follows all events", wait_s=60)
    for watch_id, key in enumerate(keys):
        answers = [answer for answer in stream.answers if answer.watch_id == watch_id]
        revisions = [event.kv.mod_revision for answer in answers for event in answer.events]
        check_equal(answers[-1].canceled, watch_id == 9, "only the last watch is canceled")
        count = len(revisions) if watch_id == 9 else None
        check_equal(revisions, written[key][:count], f"the revisions of watch {watch_id}")


def test_a_compacted_watch_does_not_end_others_of_its_key(workspace: Workspace) -> None:
    """The later watches join the feed of the first one before a node has said that its start is gone."""
    program(workspace)
    messages = Messages(workspace)
    rpc = messages.etcdserverpb
    node = workspace.node()
    gateway = Gateway(workspace, node.endpoint).start()
    wire = Wire(gateway, messages)

    def put() -> int:
        return int(wire.call("/etcdserverpb.KV/Put", rpc.PutRequest(key=b"k")).header.revision)

    revisions = [put() for _ in range(5)]
    gateway.call("/v3/kv/compaction", {"revision": revisions[3]})
    stream = wire.stream("/etcdserverpb.Watch/Watch")
    node.pause()  # The requests behind the first one are then carried out together.
    stream.send(rpc.WatchRequest(progress_request=rpc.WatchProgressRequest()))
    for start in (revisions[0], revisions[1], revisions[4], 0):
        create = rpc.WatchCreateRequest(key=b"k", start_revision=start)
        stream.send(rpc.WatchRequest(create_request=create))
    time.sleep(0.2)
    node.resume()
    until(lambda: sum(answer.created for answer in stream.answers) == 4, "the watches are made")
    last = put()

    def canceled() -> list[int]:
        return sorted(answer.watch_id for answer in list(stream.answers) if answer.canceled)

    until(lambda: len(canceled()) + len(events(stream)) >= 5 or 3 in canceled(), "all is told")
    check_equal(canceled(), [0, 1], "the watches that begin before the compaction")
    check_equal(sorted(revision for revision, _ in events(stream)), [revisions[4], last, last])


if __name__ == "__main__":
    lib.main(globals())
