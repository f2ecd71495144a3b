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
PLAIN_BYTES_MAX = 32 << 20


def connect(endpoint, mechanism):
    """A connection that has sent ZMTP's greeting."""
    connection = socket.create_connection(("127.0.0.1", int(endpoint.rsplit(":", 1)[1])), timeout=lib.WAIT_S)
    connection.sendall(b"\xff" + bytes(8) + b"\x7f\x03\x00" + mechanism.ljust(20, b"\0") + bytes(32))
    return connection


def send_unfinished(connection, flags):
    """Send a frame without its last byte."""
    try:
        connection.sendall(struct.pack(">BQ", flags, FRAME_BYTES + 1) + bytes(FRAME_BYTES))
    except (BrokenPipeError, ConnectionResetError):
        pass


def is_open(connection):
    try:
        while select.select([connection], [], [], 0)[0]:
            if not connection.recv(4096):
                return False
    except ConnectionResetError:
        return False
    return True


def check_bounded(workspace, mechanism, bytes_max, **settings):
    """libzmq's handshake timeout closes connections too, but only the limit is reported in the log."""
    for port in ("service", "peer"):
        cluster = lib.Cluster(workspace, 1, io_threads=1, **settings).start()
        node = cluster.nodes[1]
        connections = []
        for _ in range(CONNECTIONS):
            connections.append(connect(getattr(cluster, port)[1], mechanism))
            send_unfinished(connections[-1], 0x06)
        node.wait_log("closing connections that send too much data without finishing their handshake")
        lib.until(lambda each=connections: sum(map(is_open, each)) * FRAME_BYTES <= bytes_max, "connections are closed", wait_s=2)
        lib.run([workspace.program("dtctl"), "--endpoint", f"ipc://{node.data_dir}/admin.sock", "put", "a", port])
        node.stop()
        for connection in connections:
            connection.close()
        os.rename(node.data_dir, node.data_dir + port)
        os.remove(node.log_path)


def test_oversized_handshakes_are_closed_at_encrypted_ports(workspace):
    key = os.path.join(workspace.path, "cluster.key")
    lib.run([workspace.program("dtctl"), "key", "new-cluster", key])
    check_bounded(workspace, b"CURVE", 0, cluster_key=key)


def test_oversized_handshakes_are_closed_at_plain_ports(workspace):
    check_bounded(workspace, b"NULL", PLAIN_BYTES_MAX)


def test_large_first_messages_are_not_taken_for_handshakes(workspace):
    node = workspace.node(io_threads=1)
    silent = connect(node.endpoint, b"NULL")  # one handshake really is unfinished
    ready = b"\x05READY\x0bSocket-Type" + struct.pack(">I", 6) + b"DEALER"
    connections = []
    for _ in range(CONNECTIONS // 2):
        connection = connect(node.endpoint, b"NULL")
        greeting = b""
        while b"READY" not in greeting:
            greeting += connection.recv(4096)
        connection.sendall(bytes([0x04, len(ready)]) + ready)
        send_unfinished(connection, 0x02)
        connections.append(connection)
    node.ctl("put", "a", "1")
    check_equal(sum(map(is_open, connections)), len(connections), "open connections")
    check("closing connections" not in node.log(), node.log())
    for connection in (silent, *connections):
        connection.close()


if __name__ == "__main__":
    lib.main(globals())
