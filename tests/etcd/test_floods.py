"""A client that asks for much gets it; if it takes nothing, it costs the gateway what one connection may hold, and no more."""

from __future__ import annotations

import signal
from concurrent.futures import ThreadPoolExecutor

from etcd_frames import deaf_client
from etcd_lib import Gateway, Server, program
from etcd_wire import Messages, Wire
import lib
from cluster import check_memory_use
from lib import Workspace, check, check_equal, until

MIB = 1024 * 1024
LINK_MIB = 256  # ETCD_LINK_BYTES_MAX


def check_memory(workspace: Workspace, gateway: Server, asked_mib: int) -> None:
    taken_mib = gateway.memory_kib() // 1024
    print(f"  {taken_mib} MiB for {asked_mib} MiB that are not read")
    # Buffers double as they grow, and answers on their way from the nodes are not counted yet.
    check_memory_use(workspace.build, taken_mib < 4 * LINK_MIB, f"the gateway has {taken_mib} MiB")


def test_answers_that_nobody_takes(workspace: Workspace) -> None:
    program(workspace)
    messages = Messages(workspace)
    rpc = messages.etcdserverpb
    gateway = Gateway(workspace, workspace.node().endpoint).start()
    other = Wire(gateway, messages)
    other.call("/etcdserverpb.KV/Put", rpc.PutRequest(key=b"k", value=b"x" * (MIB // 4)))
    with deaf_client(
        gateway, "/etcdserverpb.KV/Range", rpc.RangeRequest(key=b"k").SerializeToString(), 8000
    ):
        until(lambda: gateway.calls("handled", "Range") >= 8000, "all calls have ended", 60, 0.1)
        check_memory(workspace, gateway, 2000)
        check_equal(
            other.call("/etcdserverpb.KV/Range", rpc.RangeRequest(key=b"k")).count,
            1,
            "others are served",
        )


def test_many_long_answers_at_once(workspace: Workspace) -> None:
    """They are more than a node keeps for the gateway, which takes none of them for a moment."""
    program(workspace)
    messages = Messages(workspace)
    rpc = messages.etcdserverpb
    node = workspace.node()
    gateway = Gateway(workspace, node.endpoint).start()
    wire = Wire(gateway, messages)
    value = b"x" * (MIB // 2)
    wire.call("/etcdserverpb.KV/Put", rpc.PutRequest(key=b"k", value=value))
    before = gateway.calls("started", "Range")
    node.pause()
    with ThreadPoolExecutor(80) as threads:
        calls = [
            threads.submit(wire.call, "/etcdserverpb.KV/Range", rpc.RangeRequest(key=b"k"))
            for _ in range(80)
        ]
        until(lambda: gateway.calls("started", "Range") == before + 80, "all calls have begun")
        assert gateway.process
        gateway.process.send_signal(signal.SIGSTOP)
        node.resume()
        for _ in range(2):  # the first may overtake them
            node.ctl("ls", "etcd")
        gateway.process.send_signal(signal.SIGCONT)
        check(all(each.result().kvs[0].value == value for each in calls), "all have the value")


def test_streams_that_nobody_reads(workspace: Workspace) -> None:
    program(workspace)
    messages = Messages(workspace)
    rpc = messages.etcdserverpb
    gateway = Gateway(workspace, workspace.node().endpoint).start()
    other = Wire(gateway, messages)
    create = rpc.WatchRequest(create_request=rpc.WatchCreateRequest(key=b"k", start_revision=1))
    with deaf_client(gateway, "/etcdserverpb.Watch/Watch", create.SerializeToString(), 1500):
        until(lambda: gateway.calls("started", "Watch") == 1500, "all streams are open", 60, 0.1)
        heard = other.stream("/etcdserverpb.Watch/Watch")
        heard.send(create)
        until(lambda: heard.answers, "the last watch is made")
        for _ in range(32):
            other.call("/etcdserverpb.KV/Put", rpc.PutRequest(key=b"k", value=b"x" * (MIB // 16)))
        until(lambda: len(heard.answers) == 33, "who reads is told all", 60)
        check_memory(workspace, gateway, 3000)


def test_watches_without_end(workspace: Workspace) -> None:
    """While the cluster does not answer, what a stream asks for waits in the gateway."""
    program(workspace)
    messages = Messages(workspace)
    rpc = messages.etcdserverpb
    node = workspace.node()
    gateway = Gateway(workspace, node.endpoint).start()
    node.pause()
    stream = Wire(gateway, messages).stream("/etcdserverpb.Watch/Watch")
    request = rpc.WatchRequest(create_request=rpc.WatchCreateRequest(key=b"k" * MIB))
    for _ in range(8 * LINK_MIB):
        stream.send(request)
    ended = until(lambda: stream.error and [stream.error], "the stream is ended", 120)[0]
    check_equal(ended.details(), "etcdserver: too many requests")
    check_memory(workspace, gateway, 8 * LINK_MIB)


if __name__ == "__main__":
    lib.main(globals())
