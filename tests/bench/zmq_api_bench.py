#!/usr/bin/python3
"""Compare the simple ZeroMQ interface with HTTP and with the native protocol, on three nodes.

usage: zmq_api_bench.py BUILD [--rounds 7] [--seconds 1]

Each caller is a bare socket with one request in flight, so that no client library is measured. The
interfaces take turns, every reply is checked, and the medians are printed. The data is in TMPDIR, which
should be on a disk. Native requests go to the leader; the others go there or to a follower.

It also compares the nodes' processor time for a numbered put with that for a plain one.
"""

from __future__ import annotations

import argparse
import socket
import statistics
import sys
import time
import uuid
from pathlib import Path

import msgpack
import zmq

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))

import lib  # noqa: E402
from helpers.zmq_api import PORT, endpoint  # noqa: E402
from https import console_url  # noqa: E402
from report_usage import processor_us  # noqa: E402

VALUE = b"v" * 256
GET, PUT, PARENTS = 5, 6, 1


class Native:
    def __init__(self, node, key, writes):
        self.writes = writes
        self.socket = zmq.Context.instance().socket(zmq.DEALER)
        self.socket.linger = 0
        address, request = self.plan(node, key)
        self.socket.connect(address)
        self.request = msgpack.packb(request)

    def plan(self, node, key):
        body = [key, VALUE, PARENTS] if self.writes else [key]
        return node.endpoint, [1, PUT if self.writes else GET, 0, 5000, body]

    def is_right(self, reply):
        return reply[1] in (0, 3) if self.writes else reply[3][1] == VALUE

    def receive(self):
        reply = msgpack.unpackb(self.socket.recv(), strict_map_key=False)
        lib.check(self.is_right(reply), reply)


class Simple(Native):
    def plan(self, node, key):
        request = {"method": "PUT", "body": VALUE} if self.writes else {"method": "GET"}
        return endpoint(node), {"path": f"keys/{key}", **request}

    def is_right(self, reply):
        return reply["status"] in (201, 204) if self.writes else reply["body"] == VALUE


class Numbered(Simple):
    def plan(self, node, key):
        address, request = super().plan(node, key)
        self.fields = {**request, "once": f"once/{uuid.uuid4()}", "sequence": 1}
        return address, self.fields

    def receive(self):
        super().receive()
        self.fields["sequence"] += 1
        self.request = msgpack.packb(self.fields)


class Http:
    def __init__(self, node, key, writes):
        self.socket = socket.create_connection(console_url(node)[len("http://") :].split(":"))
        body, self.end = (VALUE, b"\r\n\r\n") if writes else (b"", VALUE)
        line = f"{'PUT' if writes else 'GET'} /v1/keys/{key} HTTP/1.1"
        head = f"{line}\r\nHost: localhost\r\nContent-Length: {len(body)}\r\n\r\n"
        self.request = head.encode() + body

    def receive(self):
        reply = self.socket.recv(4096)
        lib.check(reply.startswith(b"HTTP/1.1 20") and reply.endswith(self.end), reply)


def rate(callers, seconds):
    """Requests per second. Each caller sends again when it has its reply."""
    for caller in callers:
        caller.socket.send(caller.request)
    start, count = time.monotonic(), 0
    while time.monotonic() < start + seconds:
        for caller in callers:
            caller.receive()
            caller.socket.send(caller.request)
        count += len(callers)
    took_s = time.monotonic() - start
    for caller in callers:
        caller.receive()
    return count / took_s


def compare(leader, node, writes, count, arguments):
    def connect(kind, target):
        return [kind(target, f"bench.k{i}", writes) for i in range(count)]

    kinds = {
        "native": connect(Native, leader),
        "HTTP": connect(Http, node),
        "simple": connect(Simple, node),
    }
    if count > 1:  # All requests share one socket.
        kinds["shared"] = kinds["simple"][:1] * count
    rounds = [
        {name: rate(callers, arguments.seconds) for name, callers in kinds.items()}
        for _ in range(arguments.rounds + 1)
    ][1:]
    print(
        f"{'put' if writes else 'get'}, {count} at once,",
        "at the leader:" if node is leader else "at a follower:",
    )
    for name, callers in kinds.items():
        own, to_http, to_native = (
            statistics.median(each[name] / each.get(base, 1) for each in rounds)
            for base in ("", "HTTP", "native")
        )
        print(
            f"  {name:7}{own:8.0f} a second, {to_http:5.2f} of HTTP's rate,"
            f" {1 / to_native:5.2f} of the native latency",
            flush=True,
        )
        for caller in callers:
            caller.socket.close()


def compare_numbered(cluster, leader, count, arguments):
    pids = [node.process.pid for node in cluster.nodes.values()]

    def cost_us(callers):
        before, start = processor_us(pids), time.monotonic()
        puts = rate(callers, arguments.seconds) * (time.monotonic() - start)
        return (processor_us(pids) - before) / puts

    kinds = [
        [kind(leader, f"bench.k{i}", True) for i in range(count)] for kind in (Simple, Numbered)
    ]
    rounds = [list(map(cost_us, kinds)) for _ in range(arguments.rounds + 1)][1:]
    plain, numbered = map(statistics.median, zip(*rounds))
    ratio = statistics.median(second / first for first, second in rounds)
    print(
        f"processor time of a put, {count} at once: plain {plain:.0f} us,",
        f"numbered {numbered:.0f} us, {ratio:.2f} times",
    )


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build")
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=float, default=1)
    arguments = parser.parse_args()

    def test_speed(workspace):
        cluster = lib.Cluster(workspace, zmq_api=PORT, console=PORT).start()
        number = cluster.leader()
        leader, follower = cluster.nodes[number], cluster.nodes[number % 3 + 1]
        compare(leader, follower, True, 1, arguments)
        for writes, count in (True, 1), (True, 64), (False, 64):
            compare(leader, leader, writes, count, arguments)
        for count in 1, 64:
            compare_numbered(cluster, leader, count, arguments)

    sys.argv[1:] = [arguments.build]
    lib.main({"test_speed": test_speed})


if __name__ == "__main__":
    main()
