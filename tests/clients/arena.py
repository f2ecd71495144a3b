"""arena - a cluster that clients reach through a proxy, and what goes wrong with it, by name."""

import asyncio
import os
import signal
import time
from typing import Any, Callable

import lib
from proxy import Proxy

CLIENTS = "clients"  # whoever connects


class _ClientProxy(Proxy):
    """All who connect are clients: the runner, and what it may have started."""

    def source(self, writer: asyncio.StreamWriter) -> str:
        return CLIENTS


class Arena(lib.Cluster):
    """Three nodes. What they tell clients of each other leads through the proxy."""

    def __init__(self, workspace: lib.Workspace, **settings: Any) -> None:
        self.key_file = ""  # of clients; empty: they have none
        self.proxy = _ClientProxy(dict)
        self.bound: dict[int, str] = {}
        super().__init__(workspace, 3, **settings)
        self.ill = False
        self.faults: dict[str, Callable[[], Any]] = {
            "kill leader": lambda: self.nodes[self.leader()].kill(),
            "silence leader": lambda: self.nodes[self.leader()].pause(),
            "change leader": self._change_leader,
            "cut": self._cut,
            "part": lambda: self._links("cut"),
            "deafen": lambda: self._links("deaf"),
            "mend": self.mend,
            **{f"kill {number}": node.kill for number, node in self.nodes.items()},
        }

    def _addresses(self, ports: list[int]) -> None:
        for number in self.service:
            self.bound[number] = self.service[number]
            self.service[number] = f"tcp://127.0.0.1:{self.proxy.listen(number, ports[2 * number - 1])}"

    def _node(self, number: int, **settings: Any) -> lib.Node:
        node = super()._node(number, **settings)
        node.endpoint = self.bound[number]
        return node

    def _links(self, kind: str) -> None:
        for number in self.nodes:
            self.proxy.set(CLIENTS, number, kind)

    def _cut(self) -> None:
        self._links("cut")
        self._links("pass")

    def _change_leader(self) -> None:
        before = self.leader()
        other = next(number for number in self.nodes if number != before)
        self.nodes[before].ctl("transfer-leader", str(other), code=None)
        lib.until(lambda: self.leader() == other, f"node {other} leads")

    def mend(self) -> None:
        """Let everything run and reach each other; wait until somebody leads."""
        self.proxy.heal()
        for node in self.nodes.values():
            if node.alive():
                node.resume()
            else:
                node.process = None
                node.start()
        self.leader()
        self.ill = False

    def make_home(self, home: str) -> None:
        """An empty directory for a case."""
        self.ctl("rm", "-r", home, code=None)
        self.ctl("mkdir", home)

    def fault(self, name: str) -> None:
        self.ill = True
        self.faults[name]()

    def close(self) -> None:
        self.proxy.close()


class GuardedArena(Arena):
    """The nodes encrypt, and clients have a key that may do nothing but in the directory of their case."""

    def __init__(self, workspace: lib.Workspace) -> None:
        self.cluster_key, self.admin_key = (os.path.join(workspace.path, name) for name in ("cluster.key", "admin.key"))
        lib.run([workspace.program("dtctl"), "key", "new-cluster", self.cluster_key])
        super().__init__(workspace, cluster_key=self.cluster_key)
        self.key_file = os.path.join(workspace.path, "tenant.key")
        self.home = ""
        for key in (self.admin_key, self.key_file):
            lib.run([workspace.program("dtctl"), "key", "new", key, "--cluster", self.cluster_key])

    def _door(self, number: int, *arguments: str, **options: Any) -> lib.Ran:
        door = f"ipc://{self.nodes[number].data_dir}/admin.sock"
        return lib.run([self.workspace.program("dtctl"), "--endpoint", door, *arguments], **options)

    def status(self, number: int) -> Any:
        ran = self._door(number, "status", "-o", "json", "--timeout", "1s", code=None)
        return ran.record() if ran.code == 0 else {}

    def ctl(self, *arguments: str, code: Any = 0, timeout: str = "30s", **options: Any) -> Any:
        return super().ctl("--key", self.admin_key, *arguments, code=code, timeout=timeout, **options)

    def start(self) -> "GuardedArena":
        super().start()
        self._door(self.leader(), "access", "init", self.admin_key, "--cluster", self.cluster_key,
                   env={"HOME": self.workspace.path})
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
