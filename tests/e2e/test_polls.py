"""Long polls: cursors from elsewhere, their cost, and their time limit."""

from __future__ import annotations

import time
import urllib.request

import lib
import zmq
from helpers.monitoring import address_of, metrics
from helpers.zmq_api import PORT, Simple, endpoint
from lib import check, check_equal


def test_a_cursor_of_another_cluster_is_refused(workspace):
    nodes = [workspace.node(name, zmq_api=PORT, console=PORT) for name in ("old", "new")]
    old, new = (Simple(endpoint(node)) for node in nodes)
    page = old(200, "GET watch/app")
    position = {"after": page["next"], "cluster": page["cluster"]}
    new(410, "GET watch/app", **position)  # The first request also opens the node's client.
    new(200, "GET watch/app")
    for i in range(5):
        new(201, f"PUT keys/app/{i}", "v")
    check_equal(old(200, "GET watch/app", **position)["cluster"], page["cluster"])
    check("another cluster" in new(410, "GET watch/app", **position)["detail"], "the cause")
    new(400, "GET watch/app", after=page["next"], cluster="")
    target = "v1/watch/app?after={after}&cluster={cluster}".format(**position)
    with urllib.request.urlopen(address_of(nodes[1], "console") + target) as stream:
        check_equal(stream.readline(), b"event: missed\n")


def test_a_poll_takes_three_requests(workspace):
    node = workspace.node(zmq_api=PORT, metrics=PORT)
    client = Simple(endpoint(node))
    client(201, "PUT keys/app/k", "v")
    cursor = client(200, "GET watch/app")["next"]
    before = metrics(node)["requests_total"]
    for _ in range(50):
        cursor = client(200, "GET watch/app", after=cursor)["next"]
    lib.until(lambda: metrics(node)["requests_total"] >= before + 149, "they are counted")
    count = metrics(node)["requests_total"] - before
    check(count < 175, f"50 polls took {count} requests")


def test_a_get_passes_the_polls_before_it(workspace):
    node = workspace.node(zmq_api=PORT)
    client, many = Simple(endpoint(node)), Simple(endpoint(node), kind=zmq.DEALER)
    many(201, "PUT keys/app/k", "v")
    cursor = client(200, "GET watch/app")["next"]
    client(200, "GET watch/app", after=cursor)

    def passes():
        node.pause()
        for _ in range(500):
            many.send("GET watch/app", after=cursor)
        many.send("GET keys/app/k")
        node.resume()
        return [many.receive(200) for _ in range(501)].index(b"v") < 250

    lib.until(passes, "the GET is answered before half of the polls")


def test_a_cursor_may_leave_out_a_subtree_that_has_not_changed(workspace):
    node = workspace.node(zmq_api=PORT)
    client = Simple(endpoint(node))
    client(201, "PUT keys/app/far/k", "1")
    node.ctl("move-subtree", "app.far", "--to", "new")
    client(200, "GET watch/app")
    time.sleep(0.2)  # The groups' changes are ordered by their clocks.
    client(201, "PUT keys/app/a", "1")
    cursor = client(200, "GET watch/app")["next"].split(",")[0].split(":")[0]
    client(201, "PUT keys/app/b", "1")
    check_equal([i["name"] for i in client(200, "GET watch/app", after=cursor)["items"]], ["b"])
    client(204, "PUT keys/app/far/k", "2")
    client(410, "GET watch/app", after=cursor)


def test_polls_with_a_long_cursor_give_each_change_once(workspace):
    node = workspace.node(zmq_api=PORT, groups="1-31")
    names = [f"team-number-{group}" for group in range(2, 32)]
    mounts = "".join(f"mount -p app.{name} {group}\n" for group, name in enumerate(names, 2))
    node.ctl("shell", stdin=mounts.encode())
    client = Simple(endpoint(node))
    cursor = client(200, "GET watch/app")["next"]
    written = [(name, key) for key in ("a", "large", "b") for name in names]
    for name, key in written:  # The large values need several pages.
        client(201, f"PUT keys/app/{name}/{key}", "v" * (90_000 if key == "large" else 1))
    seen = []
    while (page := client(200, "GET watch/app", after=cursor))["items"]:
        seen += [tuple(item["path"].split("/")[-2:]) for item in page["items"]]
        cursor = page["next"]
    check_equal(sorted(seen), sorted(written))


def test_waits_end_in_time_without_a_quorum(workspace):
    cluster = lib.Cluster(workspace, zmq_api=PORT).start()
    cluster.ctl("put", "-p", "app.far.k", "1")
    cluster.ctl("move-subtree", "app.far", "--to", "new", timeout="60s")
    address = endpoint(cluster.nodes[1])
    worker, other = Simple(address), Simple(endpoint(cluster.nodes[2]))
    worker(201, "PUT topics/t")
    near, far = (other(200, f"GET watch/{path}") for path in ("near", "app/far"))
    check_equal(worker(200, "GET watch/near")["cluster"], near["cluster"])
    waiting = []

    def send(line, body=None, **options):
        client = Simple(address)
        client.send(line, body, **options)
        waiting.append((time.monotonic() + (body or options)["wait_ms"] / 1000 + 7, line, client))

    send("POST jobs/t/q", {"do": "take", "wait_ms": 2000})
    registered = waiting[0][2]  # It may also report that it has got no job.
    worker(200, "POST jobs/t/q", {"do": "take", "wait_ms": 100})
    for number in 2, 3:
        cluster.nodes[number].kill()
    lib.until(lambda: cluster.status(1).get("role") != "leader", "no lease is left")
    for _ in range(30):  # More than there are threads.
        send("GET watch/near", after=near["next"], wait_ms=0)
        send("GET watch/app/far", after=far["next"], wait_ms=0)
        send("GET messages/t", wait_ms=100)
        send("GET messages/t", consumer="c", wait_ms=100)
    for _ in range(300):  # More than one client of the node serves.
        send("POST jobs/t/q", {"do": "take", "wait_ms": 100})
    for due, line, client in sorted(waiting, key=lambda each: each[0]):
        check(client.socket.poll(max(0, due - time.monotonic()) * 1000), f"{line} is late")
        reply = client.codec.loads(client.socket.recv())
        is_idle = client is registered and reply["body"].get("items") == []
        check(reply["status"] in (503, 504) or is_idle, (line, reply))


if __name__ == "__main__":
    lib.main(globals())
