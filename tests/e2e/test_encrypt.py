"""Encryption is turned on in a running cluster, by the steps in docs/operate/SECURITY.md."""

from __future__ import annotations

import os
import re
import signal
import sys
import threading
import urllib.error
import urllib.request

import lib
from lib import check, check_equal, until
from helpers.commands import ask
from helpers.groups import BAD_CHANGE, ask as raw_ask
from helpers.tap import Tap
from operation_names import Op

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../dtkv/client/python"))
import dongting  # noqa: E402

EXIT_USAGE = 2
COUNTERS = ("near", "far.count")  # One in each group.


class Application(threading.Thread):
    """Increments a counter in each group, and checks that every write is applied exactly once."""

    def __init__(self, cluster, name, key=None):
        super().__init__(daemon=True)
        self.store = dongting.connect(cluster.endpoints, key=key, timeout=30)
        self.paths = [f"{counter}-{name}" for counter in COUNTERS]
        self.count = 0
        self.error = None
        self.ends = threading.Event()
        self.start()

    def run(self):
        try:
            while not self.ends.wait(0.01):
                for path in self.paths:
                    check_equal(self.store.increment(path), self.count + 1, path)
                self.count += 1
        except Exception as error:  # The test's own thread reports it.
            self.error = error

    def advances(self):
        goal = self.count + 3
        until(lambda: self.error or self.count >= goal, "the application writes")
        check(not self.error, f"a write failed: {self.error!r}")

    def finish(self):
        self.advances()
        self.ends.set()
        self.join()
        self.store.close()
        check(not self.error, f"a write failed: {self.error!r}")


class Site:
    """Three nodes without encryption, each with a configuration file, and two groups."""

    def __init__(self, workspace, spare=0):
        self.workspace = workspace
        self.cluster = lib.Cluster(workspace, 3, spare=spare)
        self.nodes = self.cluster.nodes
        self.applications = []
        self.cluster_key = os.path.join(workspace.path, "cluster.key")
        self.client_key = os.path.join(workspace.path, "client.key")
        self.dtctl("key", "new-cluster", self.cluster_key)
        self.dtctl("key", "new", self.client_key, "--cluster", self.cluster_key)
        for number, node in self.nodes.items():
            node.settings["config"] = self.configure(number, None)
        self.cluster.start()
        self.cluster.ctl("group", "add", "2", "--voters", "1,2,3")
        self.cluster.ctl("mount", "far", "2")

    def dtctl(self, *arguments, code=0):
        return lib.run([self.workspace.program("dtctl"), *arguments], code=code)

    def configure(self, number, allowed):
        """Write a node's file. `allowed` is its allow-plain, or None for no cluster key."""
        text = f'cluster-key = "{self.cluster_key}"\nallow-plain = {allowed}\n' if allowed else ""
        return self.workspace.file(f"node{number}.zpl", text + "insecure = yes\nlog-level = info\n")

    def status(self, number):
        return ask(self.workspace, self.nodes[number], "status", "-o", "json").record()

    def serves(self):
        for application in self.applications:
            application.advances()

    def is_healthy(self, *key):
        """All groups are whole, and the reconciler's calls reach every node."""
        if self.cluster.ctl(*key, "cluster", code=None).code != 0:
            return False
        listed = self.cluster.ctl(*key, "node", "ls", "-o", "json", code=None)
        healths = [row["health"] for row in listed.records()] if listed.code == 0 else []
        return healths == ["up"] * len(self.nodes)

    def catalog_works(self, *key):
        """A setting of the cluster is a write to the catalog group, forwarded by a node call."""
        until(lambda: self.is_healthy(*key), "the cluster is healthy", period_s=0.1)
        for number, node in self.nodes.items():
            node.ctl(*key, "--timeout", "20s", "catalog", "set", "moves-max", str(number))

    def restart(self, number, allowed):
        self.configure(number, allowed)
        self.nodes[number].restart()
        self.serves()
        self.catalog_works()

    def reload(self, number, allowed, expected):
        self.configure(number, allowed)
        node = self.nodes[number]
        start = len(node.log())
        node.process.send_signal(signal.SIGHUP)
        node.wait_log(expected, start)
        self.serves()

    def wait_for_node_keys(self):
        until(
            lambda: all(
                row["key"] for row in self.cluster.ctl("node", "ls", "-o", "json").records()
            ),
            "the catalog has all node keys",
            period_s=0.1,
        )
        self.wait_for_none("plain_peers")

    def wait_for_none(self, field):
        until(
            lambda: all(self.status(number)[field] == 0 for number in (1, 2, 3)),
            f"no node has {field}",
            period_s=0.1,
        )


def page(node):
    address = node.settings["metrics"].replace("tcp://", "http://")
    with urllib.request.urlopen(address + "/metrics", timeout=10) as answer:
        return answer.read().decode()


def test_encryption_is_turned_on_under_load(workspace):
    site = Site(workspace)
    cluster, key = site.cluster, ("--key", site.client_key)
    old = Application(cluster, "old")
    site.applications = [old]
    site.catalog_works()
    site.nodes[1].settings["metrics"] = f"tcp://127.0.0.1:{lib.free_ports(1)[0]}"

    for number in site.nodes:
        site.restart(number, "all")
        check(site.status(number)["insecure"], "the status shows the mode")
        check("MAY STILL CONNECT WITHOUT ENCRYPTION" in site.nodes[number].log(), "the warning")
        if number < 3:
            until(lambda n=number: site.status(n)["plain_peers"] > 0, "a plain peer is shown")
            for scope in ((), ("--all",)):
                ran = site.nodes[number].ctl(
                    "node", "set", *scope, "allow-plain", "clients", code=4
                )
                check("would cut those nodes off" in ran.err and not ran.lines, ran.err)
            code = raw_ask(site, number, Op.NODE_SET, 0, [[["allow-plain", "none"]]])
            check_equal(code, BAD_CHANGE, "the node refuses it from any client")
    site.wait_for_node_keys()
    for number in site.nodes:
        site.reload(number, "clients", "unencrypted peer connections are refused")
    site.catalog_works()  # Calls are now trusted only with a recorded node key.

    new = Application(cluster, "new", key=site.client_key)
    site.applications.append(new)
    site.serves()
    check(sum(site.status(number)["plain_clients"] for number in site.nodes) > 0, "a plain client")
    check("\ndongting_insecure 1\n" in page(site.nodes[1]), "the metric shows the mode")
    check(re.search(r'_plain_connections_total{at="clients"} [1-9]', page(site.nodes[1])), "total")
    site.applications.remove(old)
    old.finish()
    site.wait_for_none("plain_clients")
    for number in site.nodes:
        site.reload(number, "none", "unencrypted client connections are refused")
        check(not site.status(number)["insecure"], "the mode has ended")
    check("\ndongting_insecure 0\n" in page(site.nodes[1]), "the metric shows the end")
    site.catalog_works(*key)

    for node in site.nodes.values():
        refused = node.ctl("--key", "none", "get", old.paths[0], code=None)
        check(refused.code != 0 and "a key is needed" in refused.err, refused.err)

    # A member that comes back without the cluster key hears nothing, and the others go on.
    site.configure(3, None)
    site.nodes[3].stop()
    starts = {node: len(node.log()) for node in site.nodes.values()}
    site.nodes[3].start(wait=False).wait_log("has accepted no data", starts[site.nodes[3]])
    for node, start in starts.items():
        check("is reachable" not in node.log(start), f"{node.name} hears no new peer")
    site.serves()
    site.configure(3, "none")
    site.nodes[3].restart()
    site.catalog_works(*key)

    # The node keys are recorded: the cluster key is not enough to pass for a member.
    site.nodes[2].stop()
    os.remove(os.path.join(site.nodes[2].data_dir, "node.key"))
    site.nodes[2].start(wait=False).wait_log("knows node 2 by another key")
    new.finish()
    for application in (old, new):
        for path in application.paths:
            check_equal(int(cluster.ctl(*key, "get", path).text), application.count, path)


def test_the_operator_can_go_back_after_node_keys_were_recorded(workspace):
    site = Site(workspace)
    site.applications = [Application(site.cluster, "old")]
    for number in site.nodes:
        site.restart(number, "all")
    site.wait_for_node_keys()
    site.reload(1, "clients", "unencrypted peer connections are refused")
    site.catalog_works()
    site.reload(1, "all", "cannot be changed from clients to all")
    site.restart(1, "all")
    for number in site.nodes:
        site.restart(number, None)
    site.applications[0].finish()


def test_a_node_without_replicas_stays_trusted(workspace):
    site = Site(workspace, spare=1)
    cluster = site.cluster
    spare = workspace.node("node4", start=False, node_id=4, replicate=cluster.peer[4])
    spare.settings["metrics"] = f"tcp://127.0.0.1:{lib.free_ports(1)[0]}"
    spare.endpoint = cluster.service[4]
    spare.settings["config"] = site.configure(4, None)
    spare.start(seed=cluster.peer[1])
    until(lambda: cluster.ctl("node", "add", "4", "--empty", code=None).code == 0, "it is added")
    site.nodes[4] = spare
    for number in (1, 4, 2, 3):
        site.restart(number, "all")
    site.wait_for_node_keys()
    until(lambda: '_plain_connections{at="nodes"} 0\n' in page(spare), "it has no plain peer")
    key = ("--key", site.client_key)
    warning = cluster.ctl(*key, "cluster").err
    check("allow-plain is not none: 1, 2, 3, 4\n" in warning, warning)
    cluster.ctl(*key, "--group", "1", "node", "set", "--all", "allow-plain", "none")
    warning = cluster.ctl(*key, "cluster").err
    check("allow-plain is not none: 4\n" in warning, warning)
    cluster.ctl(*key, "node", "set", "--all", "allow-plain", "none")
    check("allow-plain" not in cluster.ctl(*key, "cluster").err, "no node is open")
    site.catalog_works(*key)
    cluster.ctl(*key, "node", "replace", "3", "4", "--wait", "100s")


def test_cluster_warns_of_an_open_node_that_hosts_only_another_group(workspace):
    key = os.path.join(workspace.path, "cluster.key")
    lib.run([workspace.program("dtctl"), "key", "new-cluster", key])
    cluster = lib.Cluster(workspace, 3, spare=1)
    settings = {"cluster_key": key, "allow_plain": "all", "insecure": "yes"}
    for node in cluster.nodes.values():
        node.settings.update(settings)
    cluster.start()
    spare = workspace.node("node4", start=False, node_id=4, replicate=cluster.peer[4], **settings)
    spare.endpoint = cluster.service[4]
    spare.start(seed=cluster.peer[1])
    until(lambda: cluster.ctl("node", "add", "4", "--empty", code=None).code == 0, "it is added")
    cluster.ctl("group", "add", "104", "--voters", "4")
    warning = cluster.ctl("cluster", code=None).err
    check("allow-plain is not none: 1, 2, 3, 4\n" in warning, warning)


def test_plain_clients_keep_their_permissions_and_cannot_reopen_the_node(workspace):
    cluster_key, admin = (os.path.join(workspace.path, name) for name in ("cluster.key", "a.key"))
    lib.run([workspace.program("dtctl"), "key", "new-cluster", cluster_key])
    console = f"127.0.0.1:{lib.free_ports(1)[0]}"
    node = workspace.node(cluster_key=cluster_key, allow_plain="all", console=f"tcp://{console}")
    ask(workspace, node, "access", "init", admin, "--cluster", cluster_key)
    node.ctl("--key", admin, "mkdir", "public")
    node.ctl("--key", admin, "access", "grant", "anyone", "all", "public")
    node.ctl("--key", "none", "put", "public.a", "seen by the network")
    node.ctl("--key", "none", "put", "private", "1", code=5)
    node.ctl("--key", "none", "node", "set", "allow-plain", "none", code=5)

    def http_status():
        try:
            with urllib.request.urlopen(f"http://{console}/v1/keys/public.a", timeout=10) as answer:
                return answer.status
        except urllib.error.HTTPError as error:
            return error.code

    check_equal(http_status(), 200, "the HTTP API without a key")
    tap = Tap(int(node.endpoint.rsplit(":", 1)[1]))
    tapped = [workspace.program("dtctl"), "--endpoint", tap.endpoint, "--key", admin]
    check_equal(lib.run([*tapped, "get", "public.a"]).text.strip(), "seen by the network")
    check(tap.seen and b"seen by the network" not in tap.seen, "a client with a key is encrypted")

    dtctl = workspace.program("dtctl")
    lib.run([dtctl, "key", "rotate", cluster_key])
    lib.run([dtctl, "key", "rotate", "--switch", cluster_key])
    new_key = lib.run([dtctl, "key", "show", cluster_key, "-o", "json"]).record()["public_key"]
    lib.run([dtctl, "key", "trust", admin, new_key])
    node.process.send_signal(signal.SIGHUP)
    node.wait_log("cluster-key was read again")
    for client in (admin, "none"):
        node.ctl("--key", client, "put", "public.b", "after the cluster key was rotated")

    node.ctl("--key", admin, "node", "set", "--keep", "allow-plain", "none")
    check(http_status() in (401, 403), "the HTTP API needs a key now")
    refused = node.ctl("--key", admin, "node", "set", "allow-plain", "clients", code=None)
    check(refused.code != 0 and "restart the node" in refused.err, refused.err)
    ran = node.ctl("--key", admin, "node", "set", "allow-plain", "default")
    check_equal(ran.text.split(), ["allow-plain", "none", "set,", "live"])
    check("only until it restarts" in ran.err, ran.err)
    check(not node.ctl("--key", admin, "status", "-o", "json").record()["insecure"], "still closed")


def test_settings_that_contradict_the_mode_are_refused(workspace):
    key = os.path.join(workspace.path, "cluster.key")
    lib.run([workspace.program("dtctl"), "key", "new-cluster", key])
    dtd = [workspace.program("dtd"), "--check-config", "--allow-plain", "all"]
    check("needs the setting cluster-key" in lib.run(dtd, code=EXIT_USAGE).err, "without a key")
    dtd += ["--cluster-key", key]
    lib.run(dtd)
    exposed = lib.run([*dtd, "--service", "tcp://*:9332"], code=EXIT_USAGE)
    check("insecure is no" in exposed.err, exposed.err)


if __name__ == "__main__":
    lib.main(globals())
