"""A gateway that a test calls through gRPC."""

from __future__ import annotations

import contextlib
import socket
import threading
from collections.abc import Callable, Iterator
from typing import Any

import grpc

import lib
from etcd_lib import Gateway, program
from etcd_wire import Message, Messages, Stream, Wire
from lib import Workspace, until

KIB = 1024
MIB = 1 << 20


class Served:
    """A node with a gateway, and a connection to the gateway."""

    def __init__(self, workspace: Workspace, *flags: str, **settings: str) -> None:
        program(workspace)
        messages = Messages(workspace)
        self.rpc = messages.etcdserverpb
        self.node = workspace.node(history_bytes_max="128MiB", **settings)
        self.gateway = Gateway(workspace, self.node.endpoint, "dtetcd", *flags).start()
        # A slow gateway serves before it has raised the limits.
        until(lambda: "has its own limit" in self.gateway.log(), "the limits are settled")
        self.wire = Wire(self.gateway, messages)
        # With a fixed window, gRPC buffers little for a stream that is not being read.
        self.downloads = grpc.insecure_channel(self.gateway.address, [("grpc.http2.bdp_probe", 0)])

    def put(self, key: bytes, value: bytes = b"") -> int:
        request = self.rpc.PutRequest(key=key, value=value)
        return int(self.wire.call("/etcdserverpb.KV/Put", request).header.revision)

    def fill(self, count: int, value_bytes: int) -> None:
        """Put the keys k000, k001 and so on."""
        for number in range(count):
            self.put(b"k%03d" % number, bytes([number % 256]) * value_bytes)

    def stream(self, request: Message) -> Any:
        method = self.downloads.unary_stream(
            "/etcdserverpb.KV/RangeStream",
            request_serializer=self.rpc.RangeRequest.SerializeToString,
            response_deserializer=self.rpc.RangeStreamResponse.FromString,
        )
        return method(request, timeout=120)

    def parts(self, **fields: Any) -> Iterator[Message]:
        return (answer.range_response for answer in self.stream(self.rpc.RangeRequest(**fields)))


def error_of(action: Callable[[], object]) -> tuple[str, str]:
    try:
        action()
    except grpc.RpcError as error:
        return error.code().name, error.details()
    raise lib.Failure("the call succeeded")


def create(served: Served, stream: Stream, **fields: Any) -> None:
    rpc = served.rpc
    stream.send(rpc.WatchRequest(create_request=rpc.WatchCreateRequest(**fields)))


class Relay:
    """Stands between a gateway and a node, and counts the bytes that come from the node.

    `on_connect` is called for each new connection, before anything is passed on."""

    def __init__(self, endpoint: str, on_connect: Callable[[], None] = lambda: None) -> None:
        self.on_connect = on_connect
        self.target = ("127.0.0.1", int(endpoint.rsplit(":", 1)[1]))
        self.received = 0
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.endpoint = f"tcp://127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.listener.accept()
                self.on_connect()
                node = socket.create_connection(self.target)
                for ends in ((client, node, False), (node, client, True)):
                    threading.Thread(target=self._copy, args=ends, daemon=True).start()

    def _copy(self, source: socket.socket, sink: socket.socket, counts: bool) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(MIB):
                if counts:
                    self.received += len(data)
                sink.sendall(data)
