"""The console's page in a browser: a cluster is started, keys are edited, the leader is killed, and the page shows it."""

from __future__ import annotations

import os
import subprocess

import lib
from lib import check
from helpers.access import Guarded
from helpers.console import find_chromium
from helpers.groups import add_group_apart
from helpers.http_api import Api, Queue
from helpers.monitoring import overview

SCRIPT = os.path.join(lib.ROOT, "tests/console/browser.js")
KEYS = 100000


def fill(cluster: lib.Cluster) -> None:
    """Names and values that are markup, and a directory with many keys."""
    cluster.ctl("put", "-p", "odd.<img src=x onerror=alert(1)>", "<script>alert(2)</script>")
    lines = "".join(f"put many.key-{number:06} value-{number}\n" for number in range(KEYS))
    cluster.ctl("batch", "-p", "-", stdin=lines.encode(), timeout="60s")


def mount(cluster: lib.Cluster) -> None:
    """A key and a held lock in another group."""
    cluster.ctl("put", "-p", "far.mounted-key", "x")
    cluster.ctl("move-subtree", "far", "--to", "new", timeout="60s")
    cluster.nodes[2].ctl_start("lock", "far.mounted-lock", "--lease", "5m")
    lib.until(lambda: cluster.ctl("ls", "far.mounted-lock", code=None).lines, "the lock is held")


def test_every_address_asks_for_the_key_file(workspace: lib.Workspace) -> None:
    chromium = find_chromium()
    guarded = Guarded(workspace, console="tcp://127.0.0.1:*")
    guarded.admin("put", "-p", "app.db", "db1")
    key = guarded.add("alice", "read app", "list app", "watch app")
    address = guarded.cluster.nodes[1].wait_log(r"console at (http://\S+/)").group(1)
    lib.run(
        ["node", os.path.join(lib.ROOT, "tests/console/login.js"), chromium, address, key],
        wait_s=180,
    )


def test_the_page_shows_who_uses_what(workspace: lib.Workspace) -> None:
    chromium = find_chromium()
    guarded = Guarded(workspace, console="tcp://127.0.0.1:*")
    key = guarded.add("alice", "operate")
    guarded.admin("limit", "set", "alice", "connections", "7", "watch-bytes", "16MiB")
    guarded.add("<b>eve")
    guarded.admin("limit", "set", "<b>eve", "writes", "500")
    address = guarded.cluster.nodes[1].wait_log(r"console at (http://\S+/)").group(1)
    script = os.path.join(lib.ROOT, "tests/console/usage.js")
    arguments = [chromium, address, key, guarded.add("bob", "read app")]
    lib.run(["node", script, *arguments, os.environ.get("DT_SCREENSHOT", "")], wait_s=180)


def test_the_page_shows_a_cluster_and_edits_its_keys(workspace: lib.Workspace) -> None:
    chromium = find_chromium()
    cluster = lib.Cluster(workspace, console="tcp://127.0.0.1:*").start()
    fill(cluster)
    mount(cluster)
    cluster.nodes[2].ctl_start("lock", "held-lock", "--lease", "5m")
    lib.until(lambda: cluster.ctl("ls", "held-lock", code=None).lines, "the lock is held")
    if cluster.leader() != 1:
        cluster.ctl("transfer-leader", "1")
    addresses = [
        node.wait_log(r"console at (http://\S+/)").group(1) for node in cluster.nodes.values()
    ]
    with subprocess.Popen(
        ["node", SCRIPT, chromium, *addresses],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    ) as user:
        assert user.stdin and user.stdout and user.stderr
        if user.stdout.readline() == "kill\n":
            cluster.nodes[1].kill()
            user.stdin.write("killed\n")
            user.stdin.flush()
        said = user.stderr.read()
    check(user.returncode == 0, said)


def test_the_page_shows_topics_and_their_messages(workspace: lib.Workspace) -> None:
    chromium = find_chromium()
    node = workspace.node(groups="1,2", console="tcp://127.0.0.1:*")
    node.ctl("mount", "far", "2")
    api = Api(node)
    api.fill("far/%3Cb%3Emounted", 1)
    api.fill("jobs/resize", 50, archive=2, thumbnails=40)
    api(204, "PUT topics/jobs/resize", {"keep_ms": 7 * 86400000, "max_bytes": 2**30})
    api(200, "DELETE messages/jobs/resize?before=5")
    script = os.path.join(lib.ROOT, "tests/console/topics.js")
    arguments = [chromium, f"http://{api.http.address}/", os.environ.get("DT_SCREENSHOT", "")]
    lib.run(["node", script, *arguments], wait_s=180)


def test_the_page_shows_a_queue_and_settles_its_dead_letters(workspace: lib.Workspace) -> None:
    chromium = find_chromium()
    node = workspace.node(groups="1,2", console="tcp://127.0.0.1:*")
    node.ctl("mount", "jobs", "2")
    api = Api(node)
    api.fill("jobs/resize", 50, archive=2)
    queue = Queue(api, "jobs/resize/%3Cb%3Ethumbs").add()
    token = queue.take(count=30)["token"]
    queue.do("reject", token=token, offset=0, reason="<img src=x>\u202e" + " not an image" * 30)
    queue.do("reject", token=token, offset=1, count=21)
    queue.do("fail", token=token, offset=22, delay_ms=3600000, reason="database is down")
    queue.do("ack", token=token, offset=24, count=6)
    api(201, "PUT topics/mail")
    for value in "<img src=x>\u202e", {"base64": "/wAB"}, "x" * 500000:
        api(201, "POST messages/mail", {"value": value})
    senders = Queue(api, "mail/senders").add()
    senders.do("reject", token=senders.take(count=3)["token"], offset=0, count=3)
    # The command runs for as long as dtctl does.
    hold = "while kill -0 $PPID; do sleep 0.3; done >&- 2>&-"
    node.ctl_start("work", "jobs.resize", "--consumer", "<b>thumbs", "--", "sh", "-c", hold)
    queue.await_figures(held=2)
    script = os.path.join(lib.ROOT, "tests/console/queue.js")
    arguments = [chromium, f"http://{api.http.address}/", os.environ.get("DT_SCREENSHOT", "")]
    lib.run(["node", script, *arguments], wait_s=180)


def test_the_page_shows_timers_producers_feeds_and_partitions(workspace: lib.Workspace) -> None:
    chromium = find_chromium()
    node = workspace.node(console="tcp://127.0.0.1:*")
    api = Api(node)
    for name, count in ("events", 11), ("broken", 2):
        api(201, f"PUT partitions/{name}?count={count}")
    api(204, "DELETE topics/broken/0")
    api(201, "POST partitions/events", [{"key": str(i), "value": ""} for i in range(70)])
    for topic in "mail", "rooms/0":
        api.fill(topic, 1)
    api(201, "PUT topics/feed")
    api(200, "PUT sources/feed", {"source": "shop/%3Cb%3E"})
    node.ctl("put", "-p", "shop.<b>", "1")
    node.ctl("rm", "shop.<b>")
    api(201, "PUT queues/mail/senders", {"order_by_key": True})
    for name in *range(20), "%3Cb%3E%2F", "late":
        api(201, f"PUT timers/mail/{name}", {"delay_ms": 9000000, "messages": {"value": "<i>hi"}})
    yearly = {"cron": "0 9 1 jan *", "zone": "Asia/Tokyo", "messages": {"value": "hi"}}
    api(204, "PUT timers/mail/0", yearly)
    epoch = api(200, "POST producers/mail/import", {"do": "open"})["epoch"]
    batch = {"epoch": epoch, "sequence": 0, "checkpoint": "<u>7", "messages": {"value": "ann"}}
    api(201, "POST producers/mail/import", {"do": "publish", **batch})
    script = os.path.join(lib.ROOT, "tests/console/publishing.js")
    arguments = [chromium, f"http://{api.http.address}/", os.environ.get("DT_SCREENSHOT", "")]
    lib.run(["node", script, *arguments], wait_s=180)


def test_the_page_judges_the_whole_cluster(workspace: lib.Workspace) -> None:
    chromium = find_chromium()
    cluster = lib.Cluster(workspace, spare=1, console="tcp://127.0.0.1:*", zone="rack-a").start()
    apart = add_group_apart(cluster, cluster.ctl)
    first = cluster.nodes[1]
    lib.until(lambda: overview(first)["catalog"]["state"] == "ok", "a catalog", period_s=0.1)
    cluster.ctl("balance", "--leaders-only")
    script = os.path.join(lib.ROOT, "tests/console/overview.js")
    address = first.wait_log(r"console at (http://\S+/)").group(1)
    with subprocess.Popen(
        ["node", script, chromium, address, os.environ.get("DT_SCREENSHOT", "")],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    ) as user:
        assert user.stdin and user.stdout and user.stderr
        for node in (apart, cluster.nodes[3], cluster.nodes[2], first):
            if user.stdout.readline() == "kill\n":
                node.kill()
                user.stdin.write("killed\n")
                user.stdin.flush()
        said = user.stderr.read()
    check(user.returncode == 0, said)


if __name__ == "__main__":
    lib.main(globals())
