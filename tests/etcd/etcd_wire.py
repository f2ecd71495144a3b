"""etcd_wire - etcd's API from Python by gRPC, with messages made of the gateway's own .proto files.

Needs what Debian has: python3-grpcio, python3-protobuf and protoc.
"""

from __future__ import annotations

import importlib
import os
import queue
import shutil
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator
from typing import Any

import grpc
from etcd_lib import Server
from lib import ROOT, Skipped, Workspace

Message = Any  # of the modules that protoc makes
Metadata = tuple[tuple[str, str], ...]
FILES = ("authpb", "etcdserverpb", "healthpb", "mvccpb", "v3electionpb", "v3lockpb")


class Messages:
    """The modules protoc made: messages.etcdserverpb.PutRequest."""

    etcdserverpb: Any
    healthpb: Any
    mvccpb: Any
    v3electionpb: Any
    v3lockpb: Any

    def __init__(self, workspace: Workspace) -> None:
        if not shutil.which("protoc"):
            raise Skipped("protoc is not installed")
        subprocess.run(
            [
                "protoc",
                f"-I{ROOT}",
                f"--python_out={workspace.path}",
                *(os.path.join(ROOT, f"dtkv/service/etcd/proto/{name}.proto") for name in FILES),
            ],
            check=True,
        )
        sys.path.insert(0, workspace.path)
        for name in FILES:
            setattr(self, name, importlib.import_module(f"dtkv.service.etcd.proto.{name}_pb2"))


class Stream:
    """A call with any number of requests and answers. Answers are gathered as they come."""

    def __init__(self, method: grpc.StreamStreamMultiCallable, metadata: Metadata) -> None:
        self.requests: queue.Queue[Message | None] = queue.Queue()
        self.answers: list[Any] = []
        self.error: grpc.RpcError | None = None
        self.reads = threading.Event()
        self.reads.set()
        self.call = method(self._say(), metadata=metadata)
        self.thread = threading.Thread(target=self._hear, daemon=True)
        self.thread.start()

    def _say(self) -> Iterator[Message]:
        while (request := self.requests.get()) is not None:
            yield request

    def _hear(self) -> None:
        try:
            for answer in self.call:
                self.answers.append(answer)
                self.reads.wait()
        except grpc.RpcError as error:
            self.error = error

    def send(self, request: Message) -> None:
        self.requests.put(request)

    def end(self) -> None:
        """There is nothing more to say."""
        self.requests.put(None)

    def pause(self) -> None:
        """Take no more answers than one."""
        self.reads.clear()

    def go_on(self) -> None:
        self.reads.set()

    def close(self) -> None:
        self.call.cancel()
        self.reads.set()
        self.end()
        self.thread.join()


class Wire:
    """One connection to a server."""

    def __init__(self, server: Server, messages: Messages) -> None:
        self.messages = messages
        self.channel = grpc.insecure_channel(
            server.address, options=[("grpc.max_receive_message_length", -1)]
        )

    def _types(self, path: str) -> tuple[Callable[[Message], bytes], Callable[[bytes], Message]]:
        package, method = path.strip("/").split("/")
        module = getattr(
            self.messages, package.split(".")[0] if not package.startswith("grpc") else "healthpb"
        )
        service = {"Observe": "Leader", "Check": "HealthCheck"}.get(method, method)
        request = getattr(module, f"{service}Request")
        return request.SerializeToString, getattr(module, f"{service}Response").FromString

    def call(
        self, path: str, request: Message, timeout_s: float = 20, metadata: Metadata = ()
    ) -> Any:
        """A call that is answered once; raises grpc.RpcError."""
        serialize, parse = self._types(path)
        method = self.channel.unary_unary(
            path, request_serializer=serialize, response_deserializer=parse
        )
        return method(request, timeout=timeout_s, metadata=metadata)

    def stream(self, path: str, metadata: Metadata = ()) -> Stream:
        serialize, parse = self._types(path)
        return Stream(
            self.channel.stream_stream(
                path, request_serializer=serialize, response_deserializer=parse
            ),
            metadata,
        )

    def close(self) -> None:
        self.channel.close()
