"""The simple ZeroMQ interface with several groups, failures and access rules."""

from __future__ import annotations

import base64
import os
import signal
import socket
from pathlib import Path

import lib
from helpers.access import Guarded
from helpers.console import new_token
from helpers.zmq_api import PORT, Simple, endpoint
from lib import check, check_equal, until


def test_polls_and_markers_survive_a_move_and_a_failover(workspace):
    cluster = lib.Cluster(workspace, zmq_api=PORT).start()
    cluster.settle()
    clients = {number: Simple(endpoint(node)) for number, node in cluster.nodes.items()}
    cluster.ctl("mkdir", "-p", "app.far")
    clients[1](201, "PUT topics/app/far/t")
    cursor = clients[1](200, "GET watch/app")["next"]
    work = [{"do": "increment", "path": path} for path in ("app/near", "app/far/n")]
    work.append({"do": "publish", "path": "app/far/t", "messages": [{"value": b"\xff"}]})
    seen = []

    def add(marker):
        """Send it to all nodes at once, and count those at which it has run."""
        for client in clients.values():
            client.send("POST transaction", {"once": f"app/far/once/{marker}", "then": work})
        return sum("repeated" not in client.receive(200) for client in clients.values())

    def follow(count):
        nonlocal cursor
        for client in clients.values():
            page = client(200, "GET watch/app", after=cursor)
            cursor = page["next"]
            seen.extend(item for item in page["items"] if item["name"] in ("near", "n"))
        for name in "near", "n":
            values = [int(item["value"]) for item in seen if item["name"] == name]
            check_equal(values, list(range(1, count + 1)), name)

    check_equal(add(1), 1)
    cluster.ctl("move-subtree", "app.far", "--to", "new", timeout="60s")
    check_equal((add(1), add(2)), (0, 1))
    follow(2)
    check_equal(add(3), 1)
    leader = cluster.leader()
    cluster.nodes[leader].kill()
    del clients[leader]
    for path in "app.x", "app.far.x":
        cluster.ctl("put", path, "1")
    check_equal((add(3), add(4)), (0, 1))
    follow(4)

    number, client = clients.popitem()
    taken = client(200, "POST jobs/app/far/t/q", {"do": "take", "count": 9})
    check_equal([job["value"] for job in taken["items"]], [b"\xff"] * 4)
    client(200, "POST locks/app/far/l", {"do": "acquire", "lease_ms": 60000})
    document = client(200, "GET documents/app")
    check_equal((document["near"], document["far"]["n"]), ("4", "4"))
    cluster.nodes[number].kill()
    clients.popitem()[1](504, "GET watch/app", after=cursor, wait_ms=6000)


def test_polls_do_not_keep_asking_a_frozen_leader(workspace):
    cluster = lib.Cluster(workspace, zmq_api=PORT).start()
    cluster.ctl("put", "-p", "app.far.k", "1")
    cluster.ctl("move-subtree", "app.far", "--to", "new", timeout="60s")
    client = Simple(endpoint(cluster.nodes[1]))
    for leader in "32":  # Node 1 connects to node 2 last.
        for group in "12":
            cluster.ctl("--group", group, "transfer-leader", leader)
        client(201, f"PUT keys/app/{leader}", "1")
    client(200, "GET watch/app")
    cluster.nodes[2].pause()

    def is_served():
        client.send("GET watch/app", initial=True)
        return client.codec.loads(client.socket.recv())["status"] == 200

    until(is_served, "a poll gets the state of both groups")
    cluster.nodes[2].resume()


def test_tokens_permissions_and_the_audit_apply_through_a_rotation(workspace):
    audit = os.path.join(workspace.path, "audit.log")
    guarded = Guarded(
        workspace, zmq_api=f"tcp://127.0.0.1:{lib.free_ports(1)[0]}", audit_file=audit
    )
    node = guarded.cluster.nodes[1]
    key_file = guarded.add("alice", "all app")
    guarded.admin("access", "grant", "anyone", "all", "app")
    token = new_token(guarded, "alice", "--name", "ci")["token"]

    def connect(secret):
        shown = guarded.run("key", "show", guarded.cluster_key, "-o", "json").record()
        return Simple(endpoint(node), key=bytes.fromhex(shown["public_key"]), token=secret)

    with socket.create_connection(endpoint(node)[len("tcp://") :].split(":")) as raw:
        raw.sendall(b"\xff" + bytes(8) + b"\x7f\x03\x00")  # The start of ZeroMQ's greeting.
        check(b"CURVE" in raw.recv(64, socket.MSG_WAITALL), "the port's only mechanism")
    check("field token" in connect(None)(401, "GET keys/app/")["detail"], "what is missing")
    connect(token[:-2])(401, "GET keys/app/")
    client = connect(token + "\n")
    client(201, "PUT keys/app/k", "v")
    client(403, "PUT keys/other", "")
    client(403, "GET watch/other")
    client(403, "POST transaction", {"once": "other", "then": [{"do": "get", "path": "app"}]})
    until(lambda: "alice" in guarded.run("audit", "app.k", audit, code=None).text, "a line")
    connect(base64.encodebytes(Path(key_file).read_bytes()).decode())(200, "GET keys/app/k")

    def used(pool):
        rows = guarded.admin("usage", "-o", "json").records()
        return sum(r["used"] for r in rows if (r["principal"], r["pool"]) == ("alice", pool))

    cursor = client(200, "GET watch/app")["next"]
    waiters = [connect(token) for _ in range(5)]
    for waiter in waiters:
        waiter.send("GET watch/app", after=cursor, wait_ms=60000)
    until(lambda: used("http-watches") == 5 and used("connections") > 5, "alice pays")
    second = new_token(guarded, "alice")["token"]
    guarded.admin("token", "revoke", "alice", "ci")
    for waiter in waiters:
        check("revoked" in waiter.receive(401)["detail"], "the cause")

    for flags in [], ["--switch"]:
        start = len(node.log())
        guarded.run("key", "rotate", *flags, guarded.cluster_key)
        node.process.send_signal(signal.SIGHUP)
        node.wait_log("cluster-key was read again", start)
    connect(second)(200, "GET keys/app/k")
    node.restart(allow_plain="clients")
    connect(None)(401, "GET keys/app/k")


if __name__ == "__main__":
    lib.main(globals())
