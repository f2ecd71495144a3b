"""Hosts by name: name servers that are slow, dead or wrong, and machines that move."""

import os
from concurrent.futures import ThreadPoolExecutor

import lib
from lib import Workspace, check

HANGS_MS = 60000
ELECTION_TIME = "2s"  # The leader must stay while dtctl cannot look up all names.


class Names:
    """What fake_names.c answers to every program started from here on."""

    def __init__(self, workspace: Workspace) -> None:
        self.path = workspace.file("names")
        self.answers: dict[str, str] = {}
        os.environ["FAKE_NAMES"] = self.path
        os.environ["LD_PRELOAD"] = workspace.program("tests/e2e/libfake_names.so")

    def answer(self, wait_ms: int = 0, **hosts: str) -> None:
        """Hosts without their .test, and the addresses that the server knows from now on."""
        self.answers.update(hosts)
        lines = [f"{host}.test {wait_ms} {addresses}\n" for host, addresses in self.answers.items()]
        with open(self.path + ".new", "w", encoding="ascii") as file:
            file.writelines(lines)
        os.rename(self.path + ".new", self.path)


class NamedCluster(lib.Cluster):
    """Nodes that know each other as n1.test, n2.test ... only. All use the same ports, at addresses of their own."""

    def _addresses(self, ports: list[int]) -> None:
        self.ports = ports[:2]
        self.peer = {i: f"tcp://n{i}.test:{ports[0]}" for i in self.peer}
        self.service = {i: f"tcp://n{i}.test:{ports[1]}" for i in self.peer}

    def _node(self, number: int, **settings: str) -> lib.Node:
        node: lib.Node = super()._node(number, **settings)
        self.move(node, number)
        return node

    def move(self, node: lib.Node, place: int) -> None:
        """Where the node listens when it starts next."""
        node.settings["replicate"] = f"tcp://127.0.0.{place}:{self.ports[0]}"
        node.endpoint = f"tcp://127.0.0.{place}:{self.ports[1]}"


def test_a_cluster_by_name_needs_no_name_server_once_it_runs(workspace: Workspace) -> None:
    names = Names(workspace)
    names.answer(n1="127.0.0.1", n2="127.0.0.2", n3="127.0.0.3")
    cluster = NamedCluster(workspace, election_time=ELECTION_TIME).start()
    cluster.ctl("put", "k", "before")
    names.answer(HANGS_MS)
    gone = cluster.leader()
    cluster.nodes[gone].stop()
    rest = cluster.nodes[cluster.leader(but=gone)]
    rest.ctl("--timeout", "10s", "put", "k", "while its links connect again")
    rest.wait_log(f"node {gone} .* ms: reconnecting")
    rest.ctl("--timeout", "10s", "put", "k", "with other links")
    names.answer()
    cluster.nodes[gone].start()
    cluster.settle()


def test_nodes_that_come_back_at_each_others_addresses_are_found(workspace: Workspace) -> None:
    names = Names(workspace)
    names.answer(n1="127.0.0.1", n2="127.0.0.2", n3="127.0.0.3")
    cluster = NamedCluster(workspace).start()
    cluster.ctl("put", "k", "v")
    two, three = cluster.nodes[2], cluster.nodes[3]
    two.stop()
    three.stop()
    cluster.move(two, 3)
    cluster.move(three, 2)
    names.answer(n2="127.0.0.3", n3="127.0.0.2")
    two.start(wait=False)
    three.start(wait=False)
    cluster.settle()


def test_dtctl_tells_unknown_hosts_and_waits_for_no_name_server(workspace: Workspace) -> None:
    names = Names(workspace)
    names.answer(n1="127.0.0.1", n2="127.0.0.2", n3="127.0.0.3", typo="")
    cluster = NamedCluster(workspace, election_time=ELECTION_TIME).start()
    dtctl = workspace.program("dtctl")
    port = cluster.ports[1]
    ran = lib.run([dtctl, "-e", f"typo.test:{port}", "-t", "300ms", "ping"], code=6)
    check("host 'typo.test' is unknown" in ran.err, ran.err)
    lib.run([dtctl, "-e", f"typo.test:{port},n1.test:{port}", "put", "k", "v"])
    leader = cluster.leader()
    asked = cluster.nodes[1 if leader != 1 else 2]
    names.answer(0, **{f"n{leader}": ""})
    with ThreadPoolExecutor() as pool:  # Each command may take its whole timeout.
        nodes = pool.submit(asked.ctl, "-t", "2s", "cluster", "-o", "json", code=6)
        groups = pool.submit(asked.ctl, "-t", "2s", "group", "ls", "-o", "json", code=None)
        ran = asked.ctl("-t", "2s", "put", "k", "v", code=None)
    rows = nodes.result().records()
    health = {row["id"]: row["health"] for row in rows}
    check(f"host 'n{leader}.test' is unknown" in health[leader], f"of its node: {health}")
    rows = groups.result().records()
    check(
        any(f"host 'n{leader}.test' is unknown" in row["detail"] for row in rows),
        f"of its groups: {rows}",
    )
    check(f"host 'n{leader}.test', which is unknown here" in ran.err, f"of the leader: {ran.err}")
    names.answer(HANGS_MS)
    ran = lib.run([dtctl, "-e", f"n1.test:{port}", "-t", "300ms", "ping"], code=6, wait_s=20)
    check("no name server answers" in ran.err, ran.err)


if __name__ == "__main__":
    lib.main(globals())
