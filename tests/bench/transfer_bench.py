#!/usr/bin/python3
"""Print the rates of backups, restores and a move over a slow link, beside a plain TCP copy.

Each time is that of the whole command, and each rate counts only the values' bytes. What arrives is compared with what
was stored. A command that outlasts --limit is stopped; its rate is then that of the link's bytes, and is marked.
"""

import argparse
import contextlib
import os
import re
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "e2e"))
import lib  # noqa: E402
from cluster import ProxiedCluster  # noqa: E402
from helpers.distance import Distance  # noqa: E402

EXPORT = ["export", "--format=json"]


class Bench:
    def __init__(self, workspace: lib.Workspace, options: argparse.Namespace) -> None:
        self.workspace, self.options = workspace, options
        self.link = options.round_trip_ms / 1000, options.mbit * 125_000
        self.bytes = options.mb * 1_000_000
        count = self.bytes // options.size
        self.values = [os.urandom(options.size // 2).hex() for _ in range(count)]
        self.base = 0.0  # The rate with which the next rows are compared.

    def show(self, name: str, rate: float, remark: str = "") -> None:
        self.base = self.base or rate
        print(f"{name:24} {rate / 1e6:6.2f} MB/s {rate / self.base:5.0%} {remark}", flush=True)

    def measure(self, name: str, size: int, carried: Callable[[], int], *words: str) -> bool:
        """Run dtctl. Returns whether it has finished."""
        command = [self.workspace.program("dtctl"), *words]
        before, start = carried(), time.monotonic()
        try:
            ran = subprocess.run(command, capture_output=True, timeout=self.options.limit)
        except subprocess.TimeoutExpired:
            self.show(name, (carried() - before) / self.options.limit, "(stopped, not checked)")
            return False
        lib.check(ran.returncode == 0, ran.stderr.decode())
        self.show(name, size / (time.monotonic() - start))
        return True

    def plain_copy(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as server:
            with contextlib.closing(Distance(server.getsockname()[1], *self.link)) as way:
                start = time.monotonic()
                with socket.create_connection(("127.0.0.1", way.port)) as reader:
                    with server.accept()[0] as writer:
                        threading.Thread(target=writer.sendall, args=[bytes(self.bytes)]).start()
                        lib.check_equal(len(reader.makefile("rb").read(self.bytes)), self.bytes)
                        self.show("plain TCP copy", self.bytes / (time.monotonic() - start))

    def put(self, node: lib.Node, path: str, values: list[str]) -> None:
        for first in range(0, len(values), 2000):
            some = enumerate(values[first : first + 2000], first)
            lines = "".join(f"put {path}.{number:07} {value}\n" for number, value in some)
            node.ctl("batch", "-p", "-", stdin=lines.encode())

    def verify(self, node: lib.Node, values: list[str], *words: str) -> None:
        found = re.findall(f"[0-9a-f]{{{len(values[0])},}}", node.ctl(*words).text)
        lib.check(found == values, f"{words}: other values")

    def save_and_restore(self, kind: str) -> None:
        node, saved = self.workspace.node(kind), f"{self.workspace.path}/{kind}.saved"
        if kind == "keys":
            self.put(node, "data", self.values)
        else:
            node.ctl("topic", "add", "data")
            node.ctl("publish", "data", stdin="\n".join(self.values).encode())
        with contextlib.closing(Distance(int(node.endpoint.split(":")[-1]), *self.link)) as way:

            def far(name: str, *words: str) -> bool:
                words = ("-e", f"tcp://{way.address}", "backup", *words)
                return self.measure(
                    name, self.bytes, lambda: sum(way.carried("client", "server")), *words
                )

            if not far(f"backup of {kind}", "save", saved):
                saved += ".near"
                node.ctl("backup", "save", saved)
            node.ctl("backup", "verify", saved)
            if far(f"restore of {kind}", "restore", saved, "data", "--to", "copy", "--yes"):
                self.verify(node, self.values, *(EXPORT if kind == "keys" else ["read"]), "copy")
            lib.check(min(way.carried("client", "server")) > 1_000_000, "the link was bypassed")
        node.kill()

    def moves(self) -> None:
        """From a group on node 1 to a group on node 2. A move rests, so it gets a quarter of the values."""
        values, self.base = self.values[: len(self.values) // 4], 0.0
        with contextlib.closing(ProxiedCluster(self.workspace).start()) as cluster:
            node, proxy = cluster.nodes[1], cluster.proxy
            for group, voter in ("2", "1"), ("3", "2"), ("4", "1"), ("5", "2"):
                cluster.ctl("group", "add", group, "--voters", voter)
            for path, group in ("near", "2"), ("far", "4"):
                cluster.ctl("mount", path, group)
                self.put(node, f"{path}.data", values)
            for path, group, round_trip_s in ("near", "3", 0), ("far", "5", self.link[0]):
                for ends in (1, 2), (2, 1):
                    proxy.shape(*ends, round_trip_s, self.link[1])
                if self.measure(
                    "move" if round_trip_s else "move without the delay",
                    self.bytes // 4,
                    lambda: proxy.carried(1, 2)[0],
                    *("-e", node.endpoint, "move-subtree", f"{path}.data", "--to", group),
                ):
                    self.verify(node, values, *EXPORT, f"{path}.data")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", help="the directory of any build")
    parser.add_argument("--round-trip-ms", type=int, default=80)
    parser.add_argument("--mbit", type=int, default=100, help="bandwidth in each direction (100)")
    parser.add_argument("--mb", type=int, default=64, help="megabytes of values (64)")
    parser.add_argument("--size", type=int, default=1000, help="bytes in a value (1000)")
    parser.add_argument("--limit", type=int, default=15, help="seconds for each command (15)")
    options = parser.parse_args()
    workspace = lib.Workspace(os.path.abspath(options.build))
    try:
        bench = Bench(workspace, options)
        bench.plain_copy()
        bench.save_and_restore("keys")
        bench.save_and_restore("messages")
        bench.moves()
    finally:
        workspace.close(False)


if __name__ == "__main__":
    main()
