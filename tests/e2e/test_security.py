#!/usr/bin/env python3
"""Who is let in at a node's ports, who is told why not, and what a network sees."""

from __future__ import annotations

import base64
import os
import re
import shutil
import signal
import stat
import threading
import time
import urllib.error
import urllib.request
from typing import Any

import zmq

import lib
from lib import check, check_equal
from helpers import zmq_api
from helpers.commands import ask
from helpers.keys import key_files
from helpers.tap import Tap

import dongting_client

SECRET = b"a text that no network may show"


Pair = tuple[bytes, bytes]


def write_key(path: str, *pairs: Pair) -> None:
    """A file with a cluster's key, in place at once; the first pair is the one to be shown."""
    text = b'metadata\n    kind = "cluster"\n'
    for name, (public, secret) in zip((b"curve", b"curve-old"), pairs):
        text += b'%s\n    public-key = "%s"\n    secret-key = "%s"\n' % (name, public, secret)
    with open(path + ".new", "wb") as file:
        os.chmod(path + ".new", 0o600)
        file.write(text)
    os.rename(path + ".new", path)


def make_key(workspace: lib.Workspace, name: str = "cluster.key") -> tuple[str, bytes]:
    """A file with a cluster's key, and its public half."""
    pair = zmq.curve_keypair()
    path = os.path.join(workspace.path, name)
    write_key(path, pair)
    return path, pair[0]


class KeyContext(zmq.Context):
    """Makes sockets that speak to the owner of a key only."""

    server: bytes = b""

    def socket(self, *arguments: Any, **options: Any) -> Any:
        made = super().socket(*arguments, **options)
        made.curve_publickey, made.curve_secretkey = zmq.curve_keypair()
        made.curve_serverkey = self.server
        return made


def connect(endpoint: str, key: bytes) -> Any:
    """A client that has the cluster's public key."""
    context = KeyContext()
    context.server = key
    return dongting_client.Client(endpoint, context=context, timeout=10.0)


def tapped_cluster(workspace: lib.Workspace, **settings: str) -> tuple[lib.Cluster, list[Tap]]:
    """Three nodes that reach each other, and are reached, by taps only."""
    cluster = lib.Cluster(workspace, **settings)
    ports = [
        (int(cluster.peer[i].split(":")[2]), int(cluster.service[i].split(":")[2]))
        for i in cluster.nodes
    ]
    taps = [(Tap(peer), Tap(service)) for peer, service in ports]
    members = " ".join(
        f"{i}={taps[i - 1][0].endpoint},{taps[i - 1][1].endpoint}" for i in cluster.nodes
    )
    for node in cluster.nodes.values():
        node.settings["members"] = members
    return cluster.start(), [tap for pair in taps for tap in pair]


def leader(workspace: lib.Workspace, cluster: lib.Cluster) -> int:
    def look() -> int:
        for number, node in cluster.nodes.items():
            ran = ask(workspace, node, "status", "-o", "json", "--timeout", "1s", code=None)
            if ran.code == 0 and ran.record().get("role") == "leader":
                return number
        return 0

    return lib.until(look, "somebody leads")


def test_what_encrypted_nodes_say_no_network_sees(workspace: lib.Workspace) -> None:
    key, public = make_key(workspace)
    cases: tuple[tuple[dict[str, str], bool], ...] = (
        ({}, True),
        ({"cluster_key": key, "insecure": "yes"}, False),
    )
    for settings, shown in cases:
        cluster, taps = tapped_cluster(workspace, **settings)
        first = leader(workspace, cluster)
        ask(workspace, cluster.nodes[first], "ls")  # dtctl waits until the new leader serves
        service = taps[2 * first - 1].endpoint
        client = (
            connect(service, public) if settings else dongting_client.Client(service, timeout=10.0)
        )
        client.put("secret", SECRET)
        check_equal(client.get("secret"), SECRET)
        client.close()
        for node in cluster.nodes.values():  # each has it, so it went over the network
            lib.until(
                lambda node=node: ask(
                    workspace, node, "--consistency", "stale", "get", "secret", code=None
                ).out
                == SECRET,
                "a node has it",
            )
        for node in cluster.nodes.values():
            node.stop()
            shutil.rmtree(node.data_dir)
        check(all(tap.seen for tap in taps[::2]), "nodes reach each other by the taps")
        check_equal(
            SECRET in b"".join(bytes(tap.seen) for tap in taps),
            shown,
            f"seen on the network with {settings}",
        )


def test_a_node_has_an_admin_socket(workspace: lib.Workspace) -> None:
    """Whoever may read the data directory reaches the node by it, whatever port it serves."""
    node = workspace.node()
    socket_path = os.path.join(node.data_dir, "admin.sock")
    ctl = workspace.program("dtctl")
    lib.run([ctl, "--endpoint", f"ipc://{socket_path}", "put", "a", "1"])
    check_equal(node.ctl("get", "a").text, "1")
    check_equal(
        stat.S_IMODE(os.stat(node.data_dir).st_mode),
        0o700,
        "who else may look into the data directory",
    )
    node.kill()
    check(os.path.exists(socket_path), "what a killed node leaves")
    node.start()
    lib.run([ctl, "--endpoint", f"ipc://{socket_path}", "get", "a"])
    node.stop()
    check(not os.path.exists(socket_path), "the admin socket of a node that was stopped")


def test_an_admin_socket_that_cannot_be_made_is_logged_and_a_setting_helps(
    workspace: lib.Workspace,
) -> None:
    deep = workspace.directory("/".join(["folder" * 5] * 4))
    node = workspace.node(os.path.relpath(deep, workspace.path) + "/node", start=False)
    node.log_path = os.path.join(workspace.path, "node.log")
    node.start()
    node.wait_log("warn .*cannot create the admin socket.*admin-socket")
    socket_path = os.path.join(workspace.path, "other.sock")
    node.restart(admin_socket=socket_path)
    lib.run([workspace.program("dtctl"), "--endpoint", f"ipc://{socket_path}", "put", "a", "1"])
    node.stop()
    # A place where no socket can be is no reason not to serve.
    node.start(admin_socket="/proc/admin.sock")
    check_equal(node.ctl("get", "a").text, "1")
    node.stop()


def test_an_open_endpoint_without_a_key_is_refused_unless_it_is_meant(
    workspace: lib.Workspace,
) -> None:
    data = os.path.join(workspace.path, "none")
    dtd = [workspace.program("dtd"), "--data-dir", data]
    port = lib.free_ports(1)[0]
    saved = workspace.file("dtd.zpl", 'insecure = "warn"\n')
    cases: tuple[list[str], ...] = ([], ["--check-config"], ["--config", saved])
    for flags in cases:
        for setting in ("--service", "--replicate"):
            ran = lib.run([*dtd, setting, f"tcp://0.0.0.0:{port}", *flags], code=2)
            for remedy in ("--cluster-key", "--insecure yes", "dtctl key new-cluster"):
                check(remedy in ran.err, ran.err)
    check(not os.path.exists(data), "a node that did not start leaves no data directory")
    for endpoint in ("tcp://127.0.0.7:*", "tcp://[::1]:*", "ipc://" + workspace.path + "/clients"):
        lib.run([*dtd, "--check-config", "--service", endpoint])
    node = workspace.node(max_clients=100, service="tcp://0.0.0.0:*", insecure="yes")
    check_equal(len(re.findall("info .*whoever reaches", node.log())), 1)
    check("warn" not in re.sub(".*it is held in memory.*", "", node.log()), node.log())
    node.ctl("put", "a", "1")


def test_an_encrypted_cluster_without_rules_serves_only_its_admin_socket(
    workspace: lib.Workspace,
) -> None:
    cluster_key, stranger = key_files(workspace)
    console, metrics = (f"127.0.0.1:{port}" for port in lib.free_ports(2))
    node = workspace.node(
        cluster_key=cluster_key,
        insecure="warn",
        console=f"tcp://{console}",
        metrics=f"tcp://{metrics}",
        zmq_api=zmq_api.PORT,
    )
    local = [workspace.program("dtctl"), "--endpoint", f"ipc://{node.data_dir}/admin.sock"]
    with open(stranger, "rb") as file:
        token = base64.b64encode(file.read())
    bearer = {"Authorization": b"Bearer " + token}
    shown = node.ctl("key", "show", cluster_key, "-o", "json").record()
    public = bytes.fromhex(shown["public_key"])
    simple, writer = (
        zmq_api.Simple(zmq_api.endpoint(node), key=public, token=token.decode()) for _ in range(2)
    )

    def status(url: str) -> int:
        try:
            with urllib.request.urlopen(urllib.request.Request(url, headers=bearer)) as answer:
                return int(answer.status)
        except urllib.error.HTTPError as error:
            return error.code

    def check_refusal(code: int, detail: str) -> None:
        check("dtctl access init" in detail, detail)
        # The node asks again too, and its time can be up while an attempt has no answer yet.
        check_equal(code, 504 if "the last reply was" in detail else 503, detail)

    def check_closed() -> None:
        for command in (["get", "a"], ["put", "a", "2"], ["snapshot", "take"], ["status"]):
            ran = node.ctl("--key", stranger, "-t", "500ms", *command, code=None)
            # dtctl asks again until its time is up, so the last attempt of a write may lack its answer.
            check(ran.code in ((6,) if command[0] in ("get", "status") else (6, 7)), ran)
            check("dtctl access init" in ran.err, ran.err)
        check_equal(lib.run([*local, "get", "a"]).text, "1")
        try:
            urllib.request.urlopen(
                urllib.request.Request(f"http://{console}/v1/keys/a", headers=bearer)
            )
            check(False, "the console refuses")
        except urllib.error.HTTPError as error:
            check_refusal(error.code, error.read().decode())
        check_equal(status(f"http://{metrics}/readyz"), 503)

    lib.run([*local, "put", "a", "1"])
    node.wait_log("serves only its admin socket.* access init")
    simple.send("GET keys/a")
    writer.send("PUT keys/a", "2")
    check_closed()
    for each in (simple, writer):
        reply = each.codec.loads(each.socket.recv())
        check_refusal(reply["status"], reply["body"]["detail"])
    admin = os.path.join(workspace.path, "admin.key")
    lib.run([*local, "access", "init", admin, "--cluster", cluster_key])
    check_equal(node.ctl("--key", admin, "get", "a").text, "1")
    node.ctl("--key", stranger, "get", "a", code=5)
    lib.until(lambda: status(f"http://{metrics}/readyz") == 200, "the node is ready")
    lib.run([*local, "rm", "-r", "--yes", "@access"])
    lib.until(lambda: status(f"http://{metrics}/readyz") == 503, "the node is closed again")
    check_closed()


def test_a_key_that_cannot_be_used_is_told(workspace: lib.Workspace) -> None:
    key, _ = make_key(workspace)
    other = workspace.file("other.key", b"nonsense")
    os.chmod(other, 0o600)
    dtd = workspace.program("dtd")
    lib.run([dtd, "--check-config", "--cluster-key", key])
    for path in (other, workspace.path + "/missing", workspace.path):
        ran = lib.run([dtd, "--data-dir", workspace.path + "/none", "--cluster-key", path], code=2)
        check("cluster-key" in ran.err and path in ran.err, ran.err)
    os.chmod(key, 0o644)
    check(
        "chmod 600" in lib.run([dtd, "--check-config", "--cluster-key", key], code=2).err,
        "a key that all can read",
    )


def test_a_libzmq_that_cannot_encrypt_is_told(workspace: lib.Workspace) -> None:
    key, _ = make_key(workspace)
    dtd = [workspace.program("dtd"), "--data-dir", workspace.path + "/node", "--cluster-key", key]
    plain = {"LD_PRELOAD": workspace.program("tests/e2e/libfake_plain.so")}
    check("cannot encrypt" in lib.run(dtd, code=2, env=plain).err, "what is missing")


def test_only_who_has_the_key_is_served(workspace: lib.Workspace) -> None:
    key, public = make_key(workspace)
    _, another = make_key(workspace, "another.key")
    port = lib.free_ports(1)[0]
    node = workspace.node(cluster_key=key, insecure="yes", metrics=f"tcp://127.0.0.1:{port}")
    client = connect(node.endpoint, public)
    client.put("a", b"1")
    for stranger in (
        dongting_client.Client(node.endpoint, timeout=0.5),
        connect(node.endpoint, another),
    ):
        stranger.timeout, stranger._socket.sndtimeo = 0.5, 300
        try:
            stranger.put("a", b"2")
            check(False, "a stranger is served")
        except dongting_client.NoAnswer:
            pass
        stranger.close()
    check_equal(client.get("a"), b"1")
    client.close()
    node.wait_log("warn .*connections ended before they were encrypted")
    with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=10) as page:
        text = page.read().decode()  # through the admin socket: it has no client key
    check('\ndongting_connections_refused_total{at="clients"} 0\n' in text, text)
    check(re.search(r"\ndongting_connections_unencrypted_total [1-9]", text), text)
    node.stop()


class Writer(threading.Thread):
    """Writes all the time, with whatever key and node works; as a client that has both public keys."""

    def __init__(self, endpoints: list[str], keys: list[bytes]) -> None:
        super().__init__(daemon=True)
        self.places = [(endpoint, key) for key in keys for endpoint in endpoints]
        self.ends = False
        self.written = 0
        self.longest_s = 0.0

    def _write(self, client: Any) -> bool:
        try:
            client.put(f"k{self.written}", b"%d" % self.written)
        except (dongting_client.NoAnswer, dongting_client.DongtingError):
            return False
        return True

    def run(self) -> None:
        at, client, last = 0, None, time.monotonic()
        while not self.ends:
            if client is None:
                client = connect(*self.places[at % len(self.places)])
                client.timeout, client._socket.sndtimeo = 0.2, 200
            if self._write(client):
                now = time.monotonic()
                self.longest_s, last = max(self.longest_s, now - last), now
                self.written += 1
            else:
                client.close()
                at, client = at + 1, None


def test_the_clusters_key_is_changed_while_it_serves(workspace: lib.Workspace) -> None:
    old, new = zmq.curve_keypair(), zmq.curve_keypair()
    path = os.path.join(workspace.path, "cluster.key")
    write_key(path, old)
    cluster = lib.Cluster(workspace, cluster_key=path, insecure="yes").start()

    def all_ready(timeout: str = "1s") -> bool:
        """Every node knows a leader and has what it has."""
        ran = [
            ask(workspace, node, "--timeout", timeout, "get", "k0", code=None)
            for node in cluster.nodes.values()
        ]
        return all(each.out == b"0" for each in ran)

    writer = Writer(list(cluster.service.values()), [old[0], new[0]])
    writer.start()
    lib.until(lambda: writer.written > 10, "writes")
    for pairs in (
        (new, old),
        (new, old),
        (new,),
    ):  # the first time all learn it, the second time they show it
        write_key(path, *pairs)
        for node in cluster.nodes.values():
            start = len(node.log())
            node.process.send_signal(signal.SIGHUP)
            node.wait_log("cluster-key was read again", start)
            lib.until(all_ready, f"all nodes hear each other with {len(pairs)} pairs")
    before = writer.written
    lib.until(lambda: writer.written > before + 10, "writes with the new key")
    writer.ends = True
    writer.join()
    print(f"    {writer.written} writes, the longest pause {writer.longest_s:.1f} s")
    check(writer.longest_s < 3, f"a client waited {writer.longest_s:.1f} s")
    client = connect(cluster.service[leader(workspace, cluster)], new[0])
    for number in range(writer.written):
        check_equal(client.get(f"k{number}"), b"%d" % number)
    client.close()
    # A file that is of no use changes nothing.
    os.chmod(path, 0o644)
    node = cluster.nodes[1]
    node.process.send_signal(signal.SIGHUP)
    node.wait_log("chmod 600.*keeps its current cluster key")
    check(all_ready("10s"), "all go on")


def test_who_belongs_to_an_encrypted_cluster(workspace: lib.Workspace) -> None:
    """A node that was away learns that it was taken out, or who leads that was added meanwhile."""
    key, _ = make_key(workspace)
    cluster = lib.Cluster(workspace, spare=1, cluster_key=key, insecure="yes").start()

    def tell_leader(*arguments: str) -> None:
        ask(workspace, cluster.nodes[leader(workspace, cluster)], *arguments)

    follower = next(number for number in cluster.nodes if number != leader(workspace, cluster))
    away = cluster.nodes.pop(follower)
    away.stop()
    cluster.join(4)
    tell_leader(
        "--timeout",
        "20s",
        "member",
        "add",
        "4",
        "--peer",
        cluster.peer[4],
        "--service",
        cluster.service[4],
    )
    tell_leader("--timeout", "20s", "transfer-leader", "4")
    lib.until(lambda: leader(workspace, cluster) == 4, "the new node leads")
    tell_leader("put", "a", "1")
    away.start(wait=False)  # it knows nothing of node 4, but the others do
    lib.until(
        lambda: ask(workspace, away, "--consistency", "stale", "get", "a", code=None).out == b"1",
        "it has caught up",
    )
    away.stop()
    tell_leader("--timeout", "20s", "member", "remove", str(follower))
    start = len(away.log())
    away.start(wait=False)
    away.wait_log(
        "retire: this node is no longer a member of the group|config index=.* voters=3 .*next_voters=0",
        start,
    )


def test_a_node_is_known_by_a_key_of_its_own(workspace: lib.Workspace) -> None:
    """Whoever has the cluster's key and a node's number, but not that node's key, is not that node."""
    key, _ = make_key(workspace)
    cluster = lib.Cluster(workspace, cluster_key=key, insecure="yes").start()
    first = leader(workspace, cluster)
    for number in cluster.nodes:
        lib.until(
            lambda number=number: any(
                f"note key of node={number}" in node.log() for node in cluster.nodes.values()
            ),
            f"node {number} is known",
        )
    node = cluster.nodes[next(number for number in cluster.nodes if number != first)]
    own = os.path.join(node.data_dir, "node.key")
    check_equal(stat.S_IMODE(os.stat(own).st_mode), 0o600, "who may read a node's key")

    others = [
        each for number, each in cluster.nodes.items() if each is not node and number != first
    ]

    def writes(code: int | None) -> bool:
        """Whether the first node and this one are enough to write."""
        return (
            ask(workspace, cluster.nodes[first], "--timeout", "2s", "put", "a", "1", code=code).code
            == 0
        )

    node.stop()
    os.rename(own, own + ".away")
    start = len(node.log())
    node.start(wait=False)
    node.wait_log("error .*by another key than that in node.key", start)
    others[0].stop()
    check(not writes(None), "a stranger's word counts")
    node.stop()
    os.rename(own + ".away", own)
    node.start(wait=False)
    lib.until(
        lambda: any(
            ask(workspace, each, "--timeout", "1s", "put", "b", "1", code=None).code == 0
            for each in (node, cluster.nodes[first])
        ),
        "it is itself again",
    )


def own_keys(node: lib.Node) -> list[str]:
    with open(os.path.join(node.data_dir, "node.key"), encoding="utf-8") as file:
        return re.findall('public-key = "(.*)"', file.read())


def ask_for_key(node: lib.Node) -> int:
    """As `touch DIR/new-key; systemctl reload` does. Returns where the log was."""
    start = len(node.log())
    with open(os.path.join(node.data_dir, "new-key"), "w", encoding="utf-8"):
        pass
    node.process.send_signal(signal.SIGHUP)
    return start


def is_renewed(node: lib.Node, keys: list[str]) -> bool:
    """Whether a node that is asked takes another key."""
    node.wait_log("this node has a new key|has not reached all nodes yet", ask_for_key(node))
    return own_keys(node) != keys


def test_a_nodes_own_key_is_changed_while_it_serves(workspace: lib.Workspace) -> None:
    key, public = make_key(workspace)
    cluster = lib.Cluster(workspace, cluster_key=key, insecure="yes").start()
    nodes = cluster.nodes
    first = leader(workspace, cluster)
    follower = next(number for number in nodes if number != first)
    for number in nodes:
        lib.until(
            lambda number=number: any(
                f"note key of node={number}" in node.log() for node in nodes.values()
            ),
            f"node {number} is known",
        )

    def term() -> int:
        return int(ask(workspace, nodes[first], "status", "-o", "json").record()["term"])

    # Other groups have to know it, too: one that sleeps, and one that a node has no part in.
    client_key = os.path.join(workspace.path, "client.key")
    ctl = workspace.program("dtctl")
    lib.run([ctl, "key", "new", client_key, "--cluster", key])
    for arguments in (["5", "sleep-after=300ms"], ["6", "--voters", "1,2"]):
        lib.run(
            [
                ctl,
                "--key",
                client_key,
                "--endpoint",
                cluster.service[first],
                "group",
                "add",
                *arguments,
            ]
        )
    for group, members in ((5, 3), (6, 2)):
        notes = rf"raft-{group}.* note key of node="
        lib.until(
            lambda: sum(len(re.findall(notes, node.log())) for node in nodes.values()) >= members,
            f"group {group} knows its nodes",
        )
    before = term()
    writer = Writer([cluster.service[first]], [public])
    writer.start()
    lib.until(lambda: writer.written > 10, "writes")
    for node in nodes.values():
        old = own_keys(node)
        start = ask_for_key(node)
        node.wait_log("all groups know this node by its new key", start)
        new = own_keys(node)
        check_equal((len(old), new[1:]), (1, old), "the old key stays for nodes that were away")
        check(
            not os.path.exists(os.path.join(node.data_dir, "new-key")), "the request is carried out"
        )

    # A second change waits until the first one is everywhere, and takes the oldest key out.
    node = nodes[follower]
    keys = own_keys(node)
    lib.until(lambda: is_renewed(node, keys), "another change", period_s=0.1)
    check_equal(own_keys(node)[1], keys[0])
    written = writer.written
    lib.until(lambda: writer.written > written + 100, "writes go on")
    check_equal(term(), before, "the term: somebody was elected")
    writer.ends = True
    writer.join()
    print(f"    {writer.written} writes, the longest pause {writer.longest_s:.2f} s")
    client = connect(cluster.service[first], public)
    for number in range(writer.written):
        check_equal(client.get(f"k{number}"), b"%d" % number)
    client.close()


def test_a_node_that_dies_while_its_key_is_changed_is_heard_again(workspace: lib.Workspace) -> None:
    key, _ = make_key(workspace)
    cluster = lib.Cluster(workspace, cluster_key=key, insecure="yes").start()
    nodes = cluster.nodes
    first = leader(workspace, cluster)
    node, last = (each for number, each in nodes.items() if number != first)
    for number in nodes:
        lib.until(
            lambda number=number: any(
                f"note key of node={number}" in each.log() for each in nodes.values()
            ),
            f"node {number} is known",
        )
    # Alone it cannot have the new key noted; one change at a time.
    last.stop()
    nodes[first].stop()
    keys = own_keys(node)
    node.wait_log(
        "this node has a new key", ask_for_key(node)
    )  # by then it has removed the request, too
    check(own_keys(node) != keys, "a new key")
    keys = own_keys(node)
    node.wait_log(
        "the previous change of the node key has not reached all nodes yet", ask_for_key(node)
    )
    check_equal(own_keys(node), keys)
    node.kill()
    node.start(wait=False)
    nodes[first].start(wait=False)  # knows the old key only

    def writes(*by: lib.Node) -> bool:
        return any(
            ask(workspace, each, "--timeout", "1s", "put", "a", "1", code=None).code == 0
            for each in by
        )

    lib.until(lambda: writes(node, nodes[first]), "two of three are enough")
    node.wait_log("all groups know this node by its new key")
    last.start(wait=False)  # was away meanwhile
    lib.until(
        lambda: ask(
            workspace, last, "--consistency", "stale", "--timeout", "1s", "get", "a", code=None
        ).out
        == b"1",
        "it hears the others",
    )
    lib.until(
        lambda: is_renewed(node, keys),
        "it shows the new key to all, so that it may change again",
        period_s=0.1,
    )
    nodes[first].stop()
    lib.until(lambda: writes(node, last), "both hear each other")


if __name__ == "__main__":
    lib.main(globals())
