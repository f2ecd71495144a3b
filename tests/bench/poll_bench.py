#!/usr/bin/python3
"""Measure what a long poll costs a node, and how long a GET takes beside many pollers.

usage: poll_bench.py BUILD [OTHER_BUILD ...] [--pollers 2000] [--polls 4000] [--rounds 5]

Each build runs one node, and they take turns. Each poller has a ZeroMQ socket of its own. Every reply is
checked, and the medians are printed. All times are the node's processor time.

    empty   nothing has changed, and the poll does not wait
    behind  one change is there already
    woken   the polls wait, and one put ends them all; the put's time is included
"""

from __future__ import annotations

import argparse
import resource
import statistics
import sys
import time
import urllib.request
from pathlib import Path

import zmq
from report_usage import processor_us

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))

import lib  # noqa: E402
from helpers.monitoring import address_of  # noqa: E402
from helpers.zmq_api import PORT, Simple, endpoint  # noqa: E402


class Subject:
    def __init__(self, node: lib.Node, pollers: int) -> None:
        self.node = node
        self.url = address_of(node, "console") + "v1/keys/app/k"
        address = endpoint(node)
        self.client = Simple(address)
        self.client(201, "PUT keys/app/k", "0")
        self.value = b"0"
        self.pollers = [Simple(address) for _ in range(pollers)]
        self.cursor = self.client(200, "GET watch/app")["next"]

    def put(self) -> None:
        self.value = b"%d" % (int(self.value) + 1)
        self.client(204, "PUT keys/app/k", self.value)

    def send(self, count: int, wait_ms: int) -> None:
        frame = self.client.encode("GET watch/app", after=self.cursor, wait_ms=wait_ms)
        for poller in self.pollers[:count]:
            poller.socket.send(frame)

    def receive(self, count: int, values: list[bytes]) -> str:
        for poller in self.pollers[:count]:
            page = poller.receive(200)
            lib.check_equal([item["value"] for item in page["items"]], values)
        return str(page["next"])

    def poll_us(self, kind: str, count: int, polls: int) -> float:
        waves = max(1, polls // count)
        if kind == "behind":
            self.put()
        start = processor_us([self.node.process.pid])
        for _ in range(waves):
            self.send(count, 0 if kind == "empty" else 20000)
            if kind == "woken":
                time.sleep(count / 4000)
                self.put()
            cursor = self.receive(count, [] if kind == "empty" else [self.value])
            self.cursor = self.cursor if kind == "behind" else cursor
        self.cursor = cursor
        return (processor_us([self.node.process.pid]) - start) / (waves * count)

    def get_ms(self, interface: str) -> float:
        """The node's processor time until it answers a GET that follows a poll of each poller."""
        self.send(len(self.pollers), 0)
        start = processor_us([self.node.process.pid])
        if interface == "HTTP":
            with urllib.request.urlopen(self.url) as answer:
                value = answer.read()
        else:
            value = self.client(200, "GET keys/app/k")
        took_us = processor_us([self.node.process.pid]) - start
        lib.check_equal(value, self.value)
        self.receive(len(self.pollers), [])
        return took_us / 1000


def show(title: str, unit: str, rounds: list[list[float]]) -> None:
    """The first round is a warm-up."""
    medians = (statistics.median(column) for column in zip(*rounds[1:]))
    print(f"{title:24}", *(f"{each:8.1f} {unit}" for each in medians), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("builds", nargs="+")
    parser.add_argument("--pollers", type=int, default=2000)
    parser.add_argument("--polls", type=int, default=4000)
    parser.add_argument("--rounds", type=int, default=5)
    arguments = parser.parse_args()
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    zmq.Context.instance().set(zmq.MAX_SOCKETS, (arguments.pollers + 1) * len(arguments.builds))

    def test_speed(workspace: lib.Workspace) -> None:
        subjects = []
        for number, build in enumerate(arguments.builds):
            node = workspace.node(f"node{number}", start=False, zmq_api=PORT, console=PORT)
            node.build = build
            subjects.append(Subject(node.start(), arguments.pollers))
        rounds = range(arguments.rounds + 1)
        print("columns:", *arguments.builds)
        for count, polls in (1, arguments.polls // 20), (arguments.pollers, arguments.polls):
            for kind in "empty", "behind", "woken":
                times = [[each.poll_us(kind, count, polls) for each in subjects] for _ in rounds]
                show(f"{kind}, {count} at once", "us", times)
        for interface in "ZeroMQ", "HTTP":
            times = [[each.get_ms(interface) for each in subjects] for _ in rounds]
            show(f"a GET over {interface}", "ms", times)

    sys.argv[1:] = arguments.builds[:1]
    lib.main({"test_speed": test_speed})


if __name__ == "__main__":
    main()
