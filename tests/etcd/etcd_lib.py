"""etcd_lib - what the tests of the gateway for etcd's API share: servers that speak it, and etcdctl.

The programs under test are those that people run. They ask the gateway; with TEST_PEER=etcd in the
environment a real etcd instead, which shows that the tests themselves are right.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import urllib.request
from typing import Any

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "e2e"))

import lib  # noqa: E402 (it stands in the folder just named)
from cluster import sanitized  # noqa: E402
from lib import Failure, Ran, Workspace, until  # noqa: E402

GO_SOURCES = "/usr/share/gocode"  # golang-etcd-server-dev

# Before a fork, gRPC waits for its threads, and may hang if a channel is just connecting. The tests fork only to start
# other programs, so they do not need that. gRPC reads the variable when it opens its first channel.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"


def peer_is_etcd() -> bool:
    """Is it etcd itself that is asked?"""
    return os.environ.get("TEST_PEER") == "etcd"


def need(program: str) -> str:
    """The path of a program; skips the test if it is not installed."""
    found = shutil.which(program)
    if not found:
        raise lib.Skipped(f"{program} is not installed")
    return found


class Server:
    """Something that speaks etcd's API at 127.0.0.1:port, and etcdctl to ask it."""

    def __init__(self, workspace: Workspace, name: str, port: int) -> None:
        self.workspace = workspace
        self.name = name
        self.port = port
        self.log_path = os.path.join(workspace.path, f"{name}.log")
        self.process: subprocess.Popen[bytes] | None = None

    @property
    def address(self) -> str:
        return f"127.0.0.1:{self.port}"

    @property
    def url(self) -> str:
        return f"http://{self.address}"

    def arguments(self) -> list[str]:
        """Its command line."""
        raise NotImplementedError

    def start(self) -> Server:
        with open(self.log_path, "ab") as log:
            # pylint: disable=consider-using-with
            self.process = subprocess.Popen(
                self.arguments(), stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        self.workspace.processes.append(self.process)
        until(self.answers, f"{self.name} answers at {self.address}", period_s=0.02)
        return self

    def log(self) -> str:
        with open(self.log_path, encoding="utf-8", errors="replace") as log:
            return log.read()

    def answers(self) -> bool:
        """Is it well, as it says itself?"""
        assert self.process
        if self.process.poll() is not None:
            raise Failure(
                f"{self.name} ended with code {self.process.returncode}:\n{self.log()[-3000:]}"
            )
        try:
            with urllib.request.urlopen(f"{self.url}/health", timeout=5) as answer:
                return json.load(answer).get("health") == "true"
        except (OSError, ValueError):
            return False

    def kill(self) -> None:
        """kill -9, and wait until it is gone."""
        assert self.process
        self.process.kill()
        self.process.wait()

    def calls(self, how: str, method: str) -> int:
        """How many of a method were "started" or "handled", by its metrics."""
        with urllib.request.urlopen(f"{self.url}/metrics", timeout=10) as answer:
            return sum(
                map(
                    int,
                    re.findall(
                        rf'^grpc_server_{how}_total{{.*grpc_method="{method}".*}} (\d+)$',
                        answer.read().decode(),
                        re.M,
                    ),
                )
            )

    def memory_kib(self) -> int:
        """What it has resident."""
        assert self.process
        with open(f"/proc/{self.process.pid}/status", encoding="ascii") as status:
            return int(re.findall(r"VmRSS:\s+(\d+)", status.read())[0])

    def call(self, path: str, request: dict[str, Any]) -> Any:
        """One call in the JSON form."""
        with urllib.request.urlopen(
            f"{self.url}{path}", json.dumps(request).encode(), timeout=10
        ) as answer:
            return json.load(answer)

    def command(self, *arguments: str) -> list[str]:
        """The command line of etcdctl for this server."""
        return [
            need("etcdctl"),
            "--endpoints",
            self.address,
            "--dial-timeout",  # It also limits a login, and is 2 seconds by default.
            "10s",
            "--command-timeout",
            "10s",
            *arguments,
        ]

    def ctl(self, *arguments: str, code: int | None = 0, stdin: str = "") -> Ran:
        """Run etcdctl to its end; fail unless it ends with this exit code (None: any)."""
        return lib.run(self.command(*arguments), code=code, stdin=stdin.encode())

    def lines(self, *arguments: str, stdin: str = "") -> list[str]:
        """What etcdctl prints, line by line."""
        return list(self.ctl(*arguments, stdin=stdin).lines)

    def json(self, *arguments: str) -> Any:
        """The same command with `-w json`."""
        return json.loads(self.ctl(*arguments, "-w", "json").text)

    def ctl_start(
        self, *arguments: str, stdin: int = subprocess.DEVNULL
    ) -> subprocess.Popen[bytes]:
        """Start etcdctl and leave it running; its output is a pipe."""
        # pylint: disable=consider-using-with
        process = subprocess.Popen(
            self.command(*arguments), stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE
        )
        self.workspace.processes.append(process)
        return process


class Etcd(Server):
    """A real etcd of one member, in a folder of the test."""

    def __init__(self, workspace: Workspace, name: str = "etcd", *flags: str) -> None:
        need("etcd")
        self.flags = flags
        port, self.peer = lib.free_ports(2)
        super().__init__(workspace, name, port)

    def arguments(self) -> list[str]:
        peer = f"http://127.0.0.1:{self.peer}"
        return [
            "etcd",
            "--name",
            self.name,
            "--data-dir",
            os.path.join(self.workspace.path, self.name),
            "--listen-client-urls",
            self.url,
            "--advertise-client-urls",
            self.url,
            "--listen-peer-urls",
            peer,
            "--initial-advertise-peer-urls",
            peer,
            "--initial-cluster",
            f"{self.name}={peer}",
            *self.flags,
        ]


class Gateway(Server):
    """dtetcd, in front of a node or of a whole cluster."""

    def __init__(
        self, workspace: Workspace, endpoints: str, name: str = "dtetcd", *flags: str
    ) -> None:
        super().__init__(workspace, name, lib.free_ports(1)[0])
        self.endpoints = endpoints
        self.flags = flags
        if sanitized(workspace.build):
            workspace.last_checks.append(self._check_sanitizers)

    def _check_sanitizers(self) -> None:
        """Stop the gateway in order, because leaks are reported only then, and look for reports."""
        if not self.process:
            return
        # SIGCONT must come first. LeakSanitizer stops the process at its exit, and a SIGCONT at that
        # moment cancels the stop, so that LeakSanitizer waits for it for ever.
        self.process.send_signal(signal.SIGCONT)
        self.process.terminate()
        try:
            self.process.wait(120)
        except subprocess.TimeoutExpired:
            raise Failure(f"{self.name} did not exit; its log ends: {self.log()[-500:]}") from None
        for each in (self, *self.workspace.nodes):
            if not os.path.exists(each.log_path):
                continue
            report = re.search(r"(ERROR: \w+Sanitizer|runtime error: ).{0,6000}", each.log(), re.S)
            if report:
                raise Failure(f"{each.name}: {report[0]}")

    def arguments(self) -> list[str]:
        return [
            program(self.workspace),
            "--endpoint",
            self.endpoints,
            "--listen",
            self.url,
            *self.flags,
        ]


def program(workspace: Workspace) -> str:
    """The gateway that was built; skips the test if it was not."""
    path = os.path.join(workspace.build, "dtkv/etcd/dtetcd")
    if not os.path.exists(path):
        raise lib.Skipped("dtetcd was not built: its libraries are missing")
    return path


def go_program(workspace: Workspace, folder: str) -> str:
    """The program in a folder of the project, built offline with Debian's sources of etcd's client.

    Go keeps what it compiled in the build directory: 20 s of a processor's time go once."""
    if not os.path.isdir(os.path.join(GO_SOURCES, "src/go.etcd.io/etcd/clientv3")):
        raise lib.Skipped("golang-etcd-server-dev is not installed")
    path = os.path.join(workspace.path, os.path.basename(folder))
    lib.run(
        [need("go"), "build", "-o", path, "."],
        cwd=os.path.join(lib.ROOT, folder),
        wait_s=600,
        env={
            "GO111MODULE": "off",
            "GOPATH": GO_SOURCES,
            "GOFLAGS": "",
            "GOCACHE": os.path.join(workspace.build, "go-cache"),
        },
    )
    return path


def gateways_of(workspace: Workspace, cluster: lib.Cluster) -> dict[int, Server]:
    """A gateway beside each node, started."""

    def endpoints(own: int) -> str:
        return ",".join(
            cluster.service[number]
            for number in sorted(cluster.nodes, key=lambda number: number != own)
        )

    return {
        number: Gateway(workspace, endpoints(number), f"dtetcd{number}").start()
        for number in cluster.nodes
    }


def serve(workspace: Workspace) -> Server:
    """What a test asks: a node with a gateway, or a real etcd."""
    if peer_is_etcd():
        return Etcd(workspace).start()
    program(workspace)
    return Gateway(workspace, workspace.node().endpoint).start()


def line_of(process: subprocess.Popen[bytes]) -> str:
    """The next line that a program prints."""
    assert process.stdout
    return process.stdout.readline().decode().rstrip("\n")


def lines_of(process: subprocess.Popen[bytes], count: int) -> list[str]:
    return [line_of(process) for _ in range(count)]
