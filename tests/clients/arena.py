"""arena - a cluster that clients reach through a proxy, and what goes wrong with it, by name."""

import asyncio
import contextlib
import os
import signal
import time
from typing import Any, Callable

import key_files
import lib
from proxy import PIECE, Proxy

CLIENTS = "clients"  # whoever connects
TUNNEL = 100  # added to a node's number: the proxy's destination for a tunnel to that node
PEER = 200  # likewise, for the other nodes' connections to it


class ClientProxy(Proxy):
    """All who connect are clients: the runner, and what it may have started."""

    def __init__(self) -> None:
        super().__init__(dict)
        self.answers_pass = self._run(self._new_gate())
        self.detour = (
            0  # if set, the port to which new connections go, unless they come through a tunnel
        )

    def source(self, writer: asyncio.StreamWriter) -> str:
        return CLIENTS

    async def _serve(
        self,
        destination: int,
        target_port: int,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
    ) -> None:
        if self.detour and destination < TUNNEL:
            target_port = self.detour
        await super()._serve(destination, target_port, reader, writer)

    def listen_ipv6(self, destination: int, target_port: int) -> int:
        """Take connections to a destination at ::1; returns the port."""

        async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            task = asyncio.current_task()
            self.tasks.add(task)
            with contextlib.suppress(asyncio.CancelledError):  # by close()
                await self._serve(destination, target_port, reader, writer)
            self.tasks.discard(task)

        server = self._run(asyncio.start_server(serve, "::1", 0))
        self.servers.append(server)
        return int(server.sockets[0].getsockname()[1])

    def hold_answers(self, hold: bool) -> None:
        """Keep back what nodes send, or deliver it."""

        async def change() -> None:
            if hold:
                self.answers_pass.clear()
            else:
                self.answers_pass.set()

        self._run(change())

    @staticmethod
    async def _new_gate() -> asyncio.Event:
        gate = asyncio.Event()
        gate.set()
        return gate

    async def _backward(self, connection: Any) -> None:
        while piece := await connection.target[0].read(PIECE):
            await self.answers_pass.wait()
            if connection.link.fault.kind != "deaf":
                connection.source[1].write(piece)
                await connection.source[1].drain()
        connection.source[1].close()


class Arena(lib.Cluster):
    """Three nodes. What they tell clients of each other leads through the proxy."""

    def __init__(
        self, workspace: lib.Workspace, proxies_peers: bool = False, **settings: Any
    ) -> None:
        self.proxies_peers = proxies_peers
        self.peer_bound: dict[int, str] = {}
        self.key_file = ""  # of clients; empty: they have none
        self.proxy = ClientProxy()
        self.bound: dict[int, str] = {}
        super().__init__(workspace, 3, **settings)
        self.ill = False
        self.groups = {1}
        self.faults: dict[str, Callable[[], Any]] = {
            "kill leader": lambda: self.nodes[self.leader()].kill(),
            "silence leader": lambda: self.nodes[self.leader()].pause(),
            "change leader": self._change_leader,
            "cut": self._cut,
            "part": lambda: self._links("cut"),
            "swallow": lambda: self._links("hold"),
            "mislead": self._mislead,
            "deafen": lambda: self._links("deaf"),
            "hold answers": lambda: self.proxy.hold_answers(True),
            "answer late": self._answer_late,
            "mend": self.mend,
            **{f"kill {number}": node.kill for number, node in self.nodes.items()},
            **{f"silence {number}": node.pause for number, node in self.nodes.items()},
        }

    def _addresses(self, ports: list[int]) -> None:
        for number in self.service:
            self.bound[number] = self.service[number]
            self.service[
                number
            ] = f"tcp://127.0.0.1:{self.proxy.listen(number, ports[2 * number - 1])}"
            if self.proxies_peers:
                self.peer_bound[number] = self.peer[number]
                port = self.proxy.listen(PEER + number, ports[2 * number - 2])
                self.peer[number] = f"tcp://127.0.0.1:{port}"

    def _node(self, number: int, **settings: Any) -> lib.Node:
        node = super()._node(number, **settings)
        node.endpoint = self.bound[number]
        if self.proxies_peers:
            node.settings.update(
                replicate=self.peer_bound[number], advertise_peer=self.peer[number]
            )
        return node

    def slow(self, link: str, rate: int = 0, round_trip_ms: int = 0) -> None:
        """Limit the links of the "clients" or the "peers" to each node."""
        self.ill = True
        for number in self.nodes:
            destination = number + {"clients": 0, "peers": PEER}[link]
            self.proxy.shape(CLIENTS, destination, round_trip_ms / 1000, rate)

    def traffic(self) -> int:
        """The bytes that clients have sent and received."""
        return sum(sum(self.proxy.carried(CLIENTS, number)) for number in self.nodes)

    def _links(self, kind: str) -> None:
        for number in self.nodes:
            self.proxy.set(CLIENTS, number, kind)

    def _cut(self) -> None:
        self._links("cut")
        self._links("pass")

    def _port(self, number: int) -> int:
        """Where a node listens, behind the proxy."""
        return int(self.bound[number].rpartition(":")[2])

    def _mislead(self) -> None:
        leader = self.leader()
        self.proxy.detour = self._port(next(number for number in self.nodes if number != leader))
        self._cut()

    def _answer_late(self) -> None:
        self._links("hold")
        self.proxy.hold_answers(False)

    def endpoint(self, wanted: Any) -> str:
        """The endpoint that a case means: a node's number, or an object with `node` and `host` or `tunnel`."""
        if isinstance(wanted, int):
            return str(self.service[wanted])
        number = wanted["node"]
        if wanted.get("tunnel"):
            return f"tcp://127.0.0.1:{self.proxy.listen(TUNNEL + number, self._port(number))}"
        port = int(self.service[number].rpartition(":")[2])
        if wanted.get("ipv6"):
            try:
                port = self.proxy.listen_ipv6(number, self._port(number))
            except OSError as error:
                raise lib.Skipped(f"this machine has no ::1: {error}") from error
        return f"tcp://{wanted['host']}:{port}"

    def wait_until_free(self, lock: str) -> None:
        """Wait until the cluster has no holder of a lock. Asks past the proxy, and so past its faults."""
        leader = self.nodes[self.leader()]

        def free() -> bool:
            ran = leader.ctl("ls", "-k", lock, code=None)
            return not ran.lines and (ran.code == 0 or "not found" in ran.err)

        lib.until(free, f"{lock} is free", period_s=0.02)

    def move_subtree(self, path: str, group: int, voters: str = "") -> None:
        """Move a directory to a group, which is created when a case first needs it."""
        if group not in self.groups:
            members = ["--voters", voters] if voters else []
            self.ctl("group", "add", str(group), *members, timeout="60s")
            self.groups.add(group)
        self.ctl("move-subtree", path, "--to", str(group), timeout="60s")

    def _change_leader(self) -> None:
        before = self.leader()
        other = next(number for number in self.nodes if number != before)

        def has_changed() -> bool:
            leader = self.leader()
            if leader != other:  # a leader abandons a transfer that a slow disk delays
                self.nodes[leader].ctl("transfer-leader", str(other), code=None)
            return bool(leader == other)

        lib.until(has_changed, f"node {other} leads")

    def mend(self) -> None:
        """Let everything run and reach each other; wait until somebody leads."""
        self.proxy.hold_answers(False)
        self.proxy.heal()
        self.slow("clients")
        self.slow("peers")
        if self.proxy.detour:
            self.proxy.detour = 0
            self._cut()
        for node in self.nodes.values():
            if node.alive():
                node.resume()
            else:
                node.process = None
                node.start(wait=False)  # a node is not ready before a quorum runs
        lib.until(
            lambda: all(self.status(number).get("ready") for number in self.nodes),
            "all nodes are ready",
            period_s=0.05,
        )
        self.leader()
        self.ill = False

    def make_home(self, home: str) -> None:
        """An empty directory for a case."""
        self.ctl("mkdir", home)

    def before_step(self, is_still: bool = False) -> None:
        """For arenas that rearrange the tree."""

    def fault(self, name: str) -> None:
        self.ill = True
        self.faults[name]()

    def close(self) -> None:
        self.proxy.close()


class HttpArena(Arena):
    """Clients get the nodes' HTTP ports. Only those lead through the proxy."""

    def _addresses(self, ports: list[int]) -> None:
        direct = dict(self.service)
        super()._addresses(ports)
        self.service = direct
        self.console = dict(zip(direct, lib.free_ports(len(direct))))
        self.urls = {n: f"http://127.0.0.1:{self.proxy.listen(n, self._port(n))}" for n in direct}

    def _node(self, number: int, **settings: Any) -> lib.Node:
        return super()._node(number, console=f"tcp://127.0.0.1:{self._port(number)}", **settings)

    def _port(self, number: int) -> int:
        return self.console[number]

    def endpoint(self, wanted: Any) -> str:
        if isinstance(wanted, int):
            return self.urls[wanted]
        if not wanted.get("tunnel") and not wanted.get("ipv6"):
            return self.urls[wanted["node"]].replace("127.0.0.1", wanted["host"])
        return super().endpoint(wanted).replace("tcp://", "http://")


class GuardedArena(Arena):
    """The nodes encrypt, and clients have a key that may do nothing but in the directory of their case."""

    def __init__(self, workspace: lib.Workspace, proxies_peers: bool = False) -> None:
        self.cluster_key, self.admin_key = (
            os.path.join(workspace.path, name) for name in ("cluster.key", "admin.key")
        )
        lib.run([workspace.program("dtctl"), "key", "new-cluster", self.cluster_key])
        super().__init__(workspace, proxies_peers, cluster_key=self.cluster_key)
        self.key_file = os.path.join(workspace.path, "tenant.key")
        self.home = ""
        for key in (self.admin_key, self.key_file):
            self._key("new", key, "--cluster", self.cluster_key)
        self.next_cluster_key, self.next_key_file = (
            self.cluster_key + ".next",
            self.key_file + ".next",
        )
        self._key("new-cluster", self.next_cluster_key)
        self._key("new", self.next_key_file, "--cluster", self.cluster_key)
        self.faults.update(
            {
                "change cluster key": self._change_cluster_key,
                "add client key": self._add_client_key,
                "revoke client key": self._revoke_client_key,
            }
        )

    def _key(self, *arguments: str) -> None:
        lib.run([self.workspace.program("dtctl"), "key", *arguments])

    def keys(self) -> dict[str, str]:
        """What the placeholders in a case's key file stand for."""
        keys = {
            "cluster": key_files.pair(self.cluster_key)[0],
            "next cluster": key_files.pair(self.next_cluster_key)[0],
        }
        keys["public"], keys["secret"] = key_files.pair(self.key_file)
        keys["next public"], keys["next secret"] = key_files.pair(self.next_key_file)
        return keys

    def _change_cluster_key(self) -> None:
        for node in self.nodes.values():
            node.stop()
        os.rename(self.next_cluster_key, self.cluster_key)
        self._key("new-cluster", self.next_cluster_key)
        for key in (self.admin_key, self.key_file, self.next_key_file):
            self._key("trust", key, self.cluster_key)
        self.mend()

    def _add_client_key(self) -> None:
        self.ctl("access", "add", "tenant", self.next_key_file)
        self.caught_up()

    def _revoke_client_key(self) -> None:
        self.ctl("access", "revoke", "tenant", "key", key_files.as_hex(self.keys()["public"]))
        os.rename(self.next_key_file, self.key_file)
        self._key("new", self.next_key_file, "--cluster", self.cluster_key)
        self.caught_up()

    def _ask_locally(self, number: int, *arguments: str, **options: Any) -> lib.Ran:
        admin_socket = f"ipc://{self.nodes[number].data_dir}/admin.sock"
        return lib.run(
            [self.workspace.program("dtctl"), "--endpoint", admin_socket, *arguments], **options
        )

    def status(self, number: int) -> Any:
        ran = self._ask_locally(number, "status", "-o", "json", "--timeout", "1s", code=None)
        return ran.record() if ran.code == 0 else {}

    def ctl(self, *arguments: str, code: Any = 0, timeout: str = "30s", **options: Any) -> Any:
        return super().ctl(
            "--key", self.admin_key, *arguments, code=code, timeout=timeout, **options
        )

    def start(self) -> "GuardedArena":
        super().start()
        self._ask_locally(
            self.leader(),
            "access",
            "init",
            self.admin_key,
            "--cluster",
            self.cluster_key,
            env={"HOME": self.workspace.path},
        )
        self.ctl("access", "add", "tenant", self.key_file)
        return self

    def make_home(self, home: str) -> None:
        super().make_home(home)
        self.ctl("access", "grant", "tenant", "all", home)
        if self.home:
            self.ctl("access", "revoke", "tenant", "all", self.home)
        self.home = home


def freeze(pid: int, milliseconds: int) -> None:
    """A process gets no time meanwhile."""
    os.kill(pid, signal.SIGSTOP)
    time.sleep(milliseconds / 1000)
    os.kill(pid, signal.SIGCONT)
