"""Calls of gRPC as plain frames of HTTP/2, for clients that misbehave."""

from __future__ import annotations

import socket
import struct

from etcd_lib import Server

DATA, HEADERS, SETTINGS, END_STREAM, END_HEADERS = 0, 1, 4, 1, 4


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream) + payload


def call(stream: int, path: str, message: bytes) -> bytes:
    """A call of gRPC with a short request. Headers are literals, which needs no table."""
    pairs = {
        ":method": "POST",
        ":scheme": "http",
        ":path": path,
        ":authority": "test",
        "content-type": "application/grpc",
    }
    head = b"".join(
        bytes([0, len(name)]) + name.encode() + bytes([len(value)]) + value.encode()
        for name, value in pairs.items()
    )
    return frame(HEADERS, END_HEADERS, stream, head) + frame(
        DATA, END_STREAM, stream, struct.pack(">BI", 0, len(message)) + message
    )


def deaf_client(gateway: Server, path: str, message: bytes, count: int) -> socket.socket:
    """It has made so many calls, and opens no window for their answers."""
    connection = socket.create_connection(("127.0.0.1", gateway.port))
    connection.sendall(
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
        + frame(SETTINGS, 0, 0, b"")
        + b"".join(call(2 * number + 1, path, message) for number in range(count))
    )
    return connection
