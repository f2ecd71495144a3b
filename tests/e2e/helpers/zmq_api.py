"""A client of the simple ZeroMQ interface."""

from __future__ import annotations

import json
from typing import Any

import lib
import msgpack
import zmq
from lib import check_equal

PORT = "tcp://127.0.0.1:*"


def endpoint(node: lib.Node) -> str:
    """Of the node's first start."""
    return node.wait_log(r"simple ZeroMQ interface at (\S+)")[1]


class Simple:
    """Checks the status of each reply, and returns its body."""

    def __init__(self, address: str, codec=msgpack, kind=zmq.REQ, key=None, token=None) -> None:
        self.codec = codec
        self.token = token
        self.headers: dict[str, str] = {}
        self.socket = zmq.Context.instance().socket(kind)
        self.socket.linger = 0
        self.socket.rcvtimeo = int(lib.WAIT_S * 1000)
        if key:
            self.socket.curve_publickey, self.socket.curve_secretkey = zmq.curve_keypair()
            self.socket.curve_serverkey = key
        self.socket.connect(address)

    def encode(self, line: str, body: Any = None, headers: Any = None, **options: Any) -> bytes:
        method, path = line.split(" ", 1)
        fields = {"body": body, "options": options, "headers": headers, "token": self.token}
        frame = self.codec.dumps({"method": method, "path": path, **fields})
        return frame.encode() if self.codec is json else frame

    def send(self, line: str, body: Any = None, **options: Any) -> None:
        self.socket.send(self.encode(line, body, **options))

    def receive(self, status: int) -> Any:
        reply = self.codec.loads(self.socket.recv())
        check_equal(reply["status"], status, str(reply)[:400])
        self.headers = reply["headers"]
        return reply["body"]

    def __call__(self, status: int, line: str, body: Any = None, **options: Any) -> Any:
        self.send(line, body, **options)
        return self.receive(status)
