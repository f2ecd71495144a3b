#!/usr/bin/env python3
"""Handshakes that never finish hold little memory in the nodes that these tests start."""

from __future__ import annotations

import os
import select
import socket
import struct

import lib
from lib import check, check_equal

CONNECTIONS = 40
FRAME_BYTES = 4 << 20
LONG, COMMAND = 0x02, 0x04  # flags of a ZMTP frame


class Connection:
    """A connection that has sent ZMTP's greeting."""

    def __init__(self, endpoint: str, mechanism: bytes) -> None:
        self.socket = socket.create_connection(
            ("127.0.0.1", int(endpoint.rsplit(":", 1)[1])), timeout=lib.WAIT_S
        )
        self.socket.sendall(
            b"\xff" + bytes(8) + b"\x7f\x03\x00" + mechanism.ljust(20, b"\0") + bytes(32)
        )
        self.was_reset = False

    def finish_plain_handshake(self) -> None:
        greeting = b""
        while b"READY" not in greeting:
            piece = self.socket.recv(4096)
            check(piece, "the node has closed the connection")
            greeting += piece
        ready = b"\x05READY\x0bSocket-Type" + struct.pack(">I", 6) + b"DEALER"
        self.socket.sendall(bytes([COMMAND, len(ready)]) + ready)

    def send_unfinished(self, flags: int) -> None:
        """Send a large frame without its last byte."""
        try:
            self.socket.sendall(
                struct.pack(">BQ", flags | LONG, FRAME_BYTES + 1) + bytes(FRAME_BYTES)
            )
        except (BrokenPipeError, ConnectionResetError):
            self.was_reset = True

    def is_reset(self) -> bool:
        """The limit resets a connection. The handshake timeout closes it in the orderly way."""
        try:
            while select.select([self.socket], [], [], 0)[0] and self.socket.recv(4096):
                pass
        except ConnectionResetError:
            self.was_reset = True
        return self.was_reset


def check_limit(workspace: lib.Workspace, mechanism: bytes, resets: int, **settings: str) -> None:
    cluster = lib.Cluster(workspace, 1, io_threads=1, **settings).start()
    node = cluster.nodes[1]
    for endpoint in (cluster.service[1], cluster.peer[1]):
        connections = []
        for _ in range(CONNECTIONS):
            connections.append(Connection(endpoint, mechanism))
            connections[-1].send_unfinished(COMMAND)
        lib.until(
            lambda: sum(each.is_reset() for each in connections) >= resets,
            f"connections to {endpoint} are reset",
        )
        for connection in connections:
            connection.socket.close()
    node.wait_log("closing connections that send too much data without finishing their handshake")
    lib.run(
        [
            workspace.program("dtctl"),
            "--endpoint",
            f"ipc://{node.data_dir}/admin.sock",
            "put",
            "a",
            "1",
        ]
    )


def test_oversized_handshakes_are_closed_at_encrypted_ports(workspace: lib.Workspace) -> None:
    key = os.path.join(workspace.path, "cluster.key")
    lib.run([workspace.program("dtctl"), "key", "new-cluster", key])
    check_limit(workspace, b"CURVE", CONNECTIONS, cluster_key=key, insecure="yes")


def test_oversized_handshakes_are_closed_at_plain_ports(workspace: lib.Workspace) -> None:
    """Eight of these frames fit the limit. On a slow machine a few more time out first."""
    check_limit(workspace, b"NULL", CONNECTIONS // 2)


def test_large_first_messages_are_not_taken_for_handshakes(workspace: lib.Workspace) -> None:
    node = workspace.node(io_threads=1)
    silent = Connection(node.endpoint, b"NULL")  # one handshake really is unfinished
    connections = []
    for _ in range(CONNECTIONS // 2):
        connections.append(Connection(node.endpoint, b"NULL"))
        connections[-1].finish_plain_handshake()
        connections[-1].send_unfinished(0)
    node.ctl("put", "a", "1")
    check_equal(sum(each.is_reset() for each in connections), 0, "connections that were reset")
    for connection in (silent, *connections):
        connection.socket.close()


if __name__ == "__main__":
    lib.main(globals())
