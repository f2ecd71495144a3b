"""Thin and broken links between encrypted nodes: what is sent, and what health, traces and logs say."""

import contextlib
import itertools
import os
import re
import time
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import lib
from cluster import ProxiedCluster
from lib import check, check_equal

VALUE = bytes(900_000)
GROUPS = "1", "2", "3"


class World(ProxiedCluster):
    """Node 1 leads all groups. Clients need no key."""

    def __init__(self, workspace):
        key = os.path.join(workspace.path, "cluster.key")
        lib.run([workspace.program("dtctl"), "key", "new-cluster", key])
        settings = {"groups": "1-3", "segment_size": "4MiB", "election_time": "2s"}
        super().__init__(
            workspace, cluster_key=key, insecure="yes", allow_plain="clients", **settings
        )
        self.metrics = f"127.0.0.1:{lib.free_ports(1)[0]}"
        self.nodes[2].settings["metrics"] = f"tcp://{self.metrics}"

    def start(self):
        super().start()
        for group in GROUPS:
            command = "--group", group, "transfer-leader", "1"
            lib.until(lambda c=command: self.ctl(*c, code=None).code == 0, "node 1 leads")
        lib.until(lambda: self.ctl("cluster", code=None).code == 0, "the cluster is healthy")
        return self

    def put(self, group):
        return self.ctl("--group", group, "put", "k", "-", "--trace", stdin=VALUE, timeout="100s")

    def readiness(self):
        try:
            return urllib.request.urlopen(f"http://{self.metrics}/readyz").read().decode()
        except urllib.error.HTTPError as error:
            return error.read().decode()


def test_a_voter_that_is_far_behind_in_any_group_counts_as_failed(workspace):
    with contextlib.closing(World(workspace)) as world:
        world.start().proxy.shape(1, 2, rate=50_000)
        for _ in range(5):
            world.put("2")
        lib.until(lambda: "far behind" in world.readiness(), "node 2 is not ready")
        check("far behind" in world.ctl("cluster", "--group", "2", code=6).text, "its health")
        world.ctl("cluster", code=6)
        world.proxy.shape(1, 2)
        lib.until(lambda: world.ctl("cluster", code=None).code == 0, "it has caught up")


def test_a_full_link_keeps_its_connection_and_is_named(workspace):
    with contextlib.closing(World(workspace)) as world:
        world.start().proxy.shape(1, 2, rate=2e6)
        time.sleep(3)  # A new cluster reconnects once, with its node keys, which drops what waits.
        for group in GROUPS * 15:
            world.put(group)
        world.nodes[3].kill()
        with ThreadPoolExecutor() as pool:
            put = "put", "small", "1", "--trace"
            runs = pool.map(lambda g: world.ctl("--group", g, *put, timeout="100s"), GROUPS)
            traces = "".join(ran.err for ran in runs)
        check("node 2 was the last: the link to it is full" in traces, traces)
        sent = world.proxy.carried(1, 2)[0]
        check(sent < 1.2 * 45 * len(VALUE), f"{sent} bytes were sent")
        check_equal(re.findall(r".*step down.*", world.nodes[1].log()), [])


def test_only_a_wrong_key_is_blamed_on_keys(workspace):
    with contextlib.closing(World(workspace)) as world:
        first = world.start().nodes[1]
        for kind, link in itertools.product(("cut", "hold"), ((1, 2), (2, 1))):
            world.proxy.set(*link, kind)
        first.wait_log("The network may be partitioned")
        world.proxy.heal()
        lib.until(lambda: world.ctl("cluster", code=None).code == 0, "the cluster is healthy")
        for node in world.nodes.values():
            check_equal(re.findall(r"(?:warn|error) +(?:transport|peers).*key.*", node.log()), [])
        key = os.path.join(workspace.path, "other.key")
        lib.run([workspace.program("dtctl"), "key", "new-cluster", key])
        world.nodes[2].stop()
        world.nodes[2].settings["cluster_key"] = key
        world.nodes[2].start(wait=False)
        first.wait_log("ended before they were encrypted.*key")


if __name__ == "__main__":
    lib.main(globals())
