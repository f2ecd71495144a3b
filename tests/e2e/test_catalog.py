"""The cluster's catalog: how it is founded, who has a copy, and what happens without its quorum."""

import os
import re
import shutil
from pathlib import Path

import lib
from lib import check, check_equal, until
from helpers.access import DENIED, Guarded
from helpers.catalog import FRESH, LOCAL, ask, await_catalog, catalog, exchange
from operation_names import Op

MALFORMED, NO_QUORUM, BAD_CHANGE = 64, 83, 84
NEW, ACTIVE = 1, 2


def join(cluster, number, **settings):
    """Start a node that knows only node 1 and hosts no group."""
    node = cluster._node(
        number, join="yes", members=f"1={cluster.peer[1]},{cluster.service[1]}", **settings
    )
    node.settings["groups"] = "none"
    cluster.nodes[number] = node
    return node.start()


def test_a_guarded_cluster_founds_its_catalog_and_trusts_only_what_it_is_told(workspace):
    guarded = Guarded(workspace, 3, spare=2)
    cluster = guarded.cluster
    first = cluster.nodes[1]
    seen = await_catalog(first, lambda c: c.voters == [1, 2, 3] and c.rules_group == 1, "founded")
    check_equal((seen.generation, seen.groups), (1, {1: [1, 2, 3]}), "the first catalog")

    empty, host = join(cluster, 4, zone="b"), join(cluster, 5)
    guarded.admin(
        "group", "add", "9", "--voters", "5", "--node", f"5={cluster.peer[5]},{cluster.service[5]}"
    )
    seen = await_catalog(first, lambda c: len(c.nodes) == 5, "the strangers are listed")
    check_equal((seen.nodes[4], seen.nodes[5], seen.zones[4]), (NEW, NEW, "b"), "strangers")
    check_equal(list(seen.groups), [1], "a stranger's group is not believed")
    check_equal(catalog(empty).generation, 0, "a stranger has no copy")
    check_equal(
        ask(empty, Op.CLUSTER_SET, [["moves-max", "9"]])[0], NO_QUORUM, "a stranger's request"
    )

    guarded.admin("mount", "eu", "9")
    seen = await_catalog(host, lambda c: 9 in c.groups, "the mount point vouches for the group")
    check_equal((seen.nodes[5], seen.mounts), (ACTIVE, {b"eu": 9}), "the mounted group")
    guarded.admin("node", "add", "4", "--empty")
    until(
        lambda: ask(empty, Op.CLUSTER_SET, [["moves-max", "3"]])[0] == 0,
        "node 4 forwards",
        period_s=0.1,
    )
    check_equal(ask(empty, Op.CLUSTER_SET, [["moves-max", "x"]])[0], BAD_CHANGE, "a wrong value")
    check_equal(ask(empty, Op.CLUSTER_GET, [8])[0], MALFORMED, "an unknown flag")
    await_catalog(empty, lambda c: c.moves_max == 3, "node 4 has the change", LOCAL)
    await_catalog(first, lambda c: c.healthy == c.voters == [1, 2, 3, 4, 5], "all host the catalog")
    for node in cluster.nodes.values():
        warnings = re.findall(
            r".* (?:warn|error) +(?:cluster|groups|peers|\S*catalog).*", node.log()
        )
        check_equal(warnings, [], f"warnings of {node.name}")

    for node in cluster.nodes.values():
        node.stop()
    empty.start(wait=False)
    seen = await_catalog(empty, lambda c: True, "node 4 has read its copy", LOCAL)
    check_equal((seen.groups, seen.moves_max), ({1: [1, 2, 3], 9: [5]}, 3), "the copy on its own")


def test_the_catalog_brings_the_rules_to_every_node_and_to_no_client(workspace):
    guarded = Guarded(workspace, 3, spare=1)
    cluster = guarded.cluster
    empty = join(cluster, 4)
    guarded.admin("node", "add", "4", "--empty")
    alice, bob = guarded.add("alice", "operate"), guarded.add("bob", "operate")
    remembered = Path(empty.data_dir, "access_rules").read_bytes()
    # Once they are encoded, these rules are larger than a value of a data group may be.
    roles = b"".join(b'put @access.roles.r%04d "read %s"\n' % (n, b"p" * 464) for n in range(2000))
    guarded.admin("mkdir", "-p", "@access.roles")
    guarded.run("--endpoint", cluster.endpoints, "--timeout", "60s", "batch", "-", stdin=roles)
    copy = Path(empty.data_dir, "cluster_catalog")
    until(lambda: copy.exists() and b"r1999" in copy.read_bytes(), "node 4 saves the rules")
    check(copy.stat().st_size > 1024 * 1024, "the rules are large")

    def shown():
        return guarded.admin("catalog", "show", "-o", "json").record()

    before = shown()
    check_equal((before["rules_group"], before["rules_in_force"]), (1, True), "catalog show")
    for flags in (FRESH, LOCAL):
        check(b"@access" not in ask(empty, Op.CLUSTER_GET, [flags])[1], "a client gets no rules")
    backup = Path(workspace.path, "backup")
    guarded.admin("backup", "save", str(backup))
    (saved,) = backup.rglob("*catalog*")
    check(b"@access" not in saved.read_bytes(), "the backup's catalog has no rules")

    # The next reconciler reads the rules from the catalog's group.
    former = cluster.nodes[before["reconciler"]]
    former.kill()
    await_catalog(empty, lambda c: c.reconciler != before["reconciler"], "another reconciler")
    check(shown()["rules_index"] >= before["rules_index"], "the edition has not gone back")
    guarded.admin("access", "rm", "bob")
    until(lambda: b"who.bob" not in copy.read_bytes(), "node 4 saves the revocation")

    # Only its copy of the catalog can tell node 4 of the revocation now.
    for node in cluster.nodes.values():
        if node.alive():
            node.stop()
    Path(empty.data_dir, "access_rules").write_bytes(remembered)
    empty.start()
    guarded.ask(alice, "node", "settings", node=4)
    guarded.ask(bob, "node", "settings", node=4, code=DENIED)


def test_the_catalog_follows_rules_that_are_made_again_in_another_group(workspace):
    """The rules of the lower group would outrank the new ones, if they still existed."""
    guarded = Guarded(workspace, 1, spare=1)
    first, other = guarded.cluster.nodes[1], join(guarded.cluster, 2)
    guarded.admin("node", "add", "2", "--empty")
    guarded.admin("group", "add", "2", "--voters", "1")
    alice = guarded.add("alice", "operate")

    def listed():
        shown = guarded.ask_locally(1, "catalog", "show", "-o", "json").record()
        return shown["rules_group"], shown["rules_in_force"]

    until(lambda: listed() == (1, True), "the catalog has the rules of group 1")
    copy = Path(other.data_dir, "cluster_catalog")
    until(lambda: copy.exists() and b"who.alice" in copy.read_bytes(), "node 2 saves the old rules")
    guarded.ask_locally(1, "rm", "-r", "--yes", "@access")
    guarded.init(os.path.join(guarded.home, ".config/dongting/key"), "--group", "2")
    until(lambda: listed() == (2, True), "the catalog has the rules of group 2")
    until(lambda: b"who.alice" not in copy.read_bytes(), "node 2 saves them")
    for node in (first, other):
        node.restart()
    for number in (1, 2):
        guarded.ask(alice, "node", "settings", node=number, code=DENIED)


def test_a_node_names_a_host_that_it_knows_only_from_the_catalog(workspace):
    cluster = lib.Cluster(workspace, 3, spare=3).start()
    for number in (4, 5, 6):
        join(cluster, number)
        cluster.ctl("node", "add", str(number), "--empty")
    seen = await_catalog(cluster.nodes[1], lambda c: len(c.voters) == 5, "five voters")
    # This node has a link only to node 1 and to the reconciler.
    (outsider,) = set(cluster.nodes) - set(seen.voters)
    host = max(set(seen.voters) - {1, seen.reconciler})
    place = f"{host}={cluster.peer[host]},{cluster.service[host]}"
    cluster.ctl("group", "add", "9", "--voters", str(host), "--node", place)
    await_catalog(cluster.nodes[outsider], lambda c: 9 in c.groups, "the group is listed", LOCAL)
    until(
        lambda: cluster.service[host] in str(exchange(cluster.nodes[outsider], Op.STATUS, None, 9)),
        "the node names the host",
    )


def test_a_node_that_has_lost_its_key_cannot_report_another_one(workspace):
    guarded = Guarded(workspace, 3)
    first, node = guarded.cluster.nodes[1], guarded.cluster.nodes[3]
    before = await_catalog(
        first, lambda c: c.voters == [1, 2, 3] and all(c.keys.values()), "founded"
    )
    node.stop()
    os.remove(os.path.join(node.data_dir, "node.key"))
    start = len(node.log())
    node.start(wait=False, zone="z")
    node.wait_log("error .*by another key than that in node.key", start)
    seen = await_catalog(first, lambda c: c.healthy == [1, 2], "node 3 does not count")
    check_equal((seen.keys, seen.zones[3]), (before.keys, ""), "what the catalog has about node 3")


def test_a_copy_is_taken_only_from_a_node_that_proves_its_key(workspace):
    guarded = Guarded(workspace, 1, spare=5)
    cluster = guarded.cluster
    first = cluster.nodes[1]
    for number in range(2, 7):
        join(cluster, number)
    for number in range(2, 7):
        guarded.admin("node", "add", str(number), "--empty")
    seen = await_catalog(first, lambda c: len(c.voters) == 5, "five nodes host the catalog")
    (outsider,) = set(cluster.nodes) - set(seen.voters)
    sleeper, source = cluster.nodes[outsider], cluster.nodes[seen.voters[-1]]
    await_catalog(sleeper, lambda c: c.voters == seen.voters, "the sleeper has the copy", LOCAL)
    sleeper.stop()
    until(
        lambda: ask(first, Op.CLUSTER_SET, [["moves-max", "9"]])[0] == 0, "a setting", period_s=0.1
    )
    await_catalog(source, lambda c: c.moves_max == 9, "the source has the change", LOCAL)
    for number in seen.voters:
        cluster.nodes[number].stop()

    # The two share no group, and there is no reconciler, so only a greeting can bring the copy.
    key = os.path.join(source.data_dir, "node.key")
    os.rename(key, key + ".kept")
    source.start(wait=False)
    sleeper.start(wait=False)
    sleeper.wait_log(
        f"node {seen.voters[-1]}( has a newer copy.* not proven|: it has the cluster key, but not)"
    )
    check(catalog(sleeper, LOCAL).moves_max != 9, "the copy is ignored")
    source.stop()
    os.replace(key + ".kept", key)
    source.start(wait=False)
    await_catalog(sleeper, lambda c: c.moves_max == 9, "the copy is taken", LOCAL)


def test_data_is_served_without_the_catalogs_quorum_and_a_rebuild_keeps_the_settings(workspace):
    cluster = lib.Cluster(workspace, 3).start()
    survivor = cluster.nodes[1]
    cluster.ctl("group", "add", "2", "--voters", "1")
    await_catalog(survivor, lambda c: c.voters == [1, 2, 3] and 2 in c.groups, "founded")
    check_equal(
        ask(survivor, Op.CATALOG_REBUILD, [0])[0], BAD_CHANGE, "a rebuild of a sound catalog"
    )
    check_equal(ask(survivor, Op.CLUSTER_SET, [["moves-max", "5"]])[0], 0, "a setting")
    check_equal(ask(survivor, Op.BACKUP_NOTE, None)[0], 0, "a backup")
    before = await_catalog(survivor, lambda c: c.backup_ms, "node 1 has the changes", LOCAL)

    cluster.nodes[2].kill()
    cluster.nodes[3].kill()
    survivor.ctl("--group", "2", "put", "k", "v")
    until(lambda: catalog(survivor).reconciler == 0, "there is no reconciler")
    until(lambda: ask(survivor, Op.BACKUP_NOTE, None)[0] == NO_QUORUM, "changes are refused")
    check_equal(survivor.ctl("--group", "2", "get", "k").text.strip(), "v", "the data")

    rebuilt = until(
        lambda: ask(survivor, Op.CATALOG_REBUILD, [0])[1], "the catalog is rebuilt", period_s=0.2
    )
    check_equal(rebuilt, [2, [1]], "the new generation and its voters")
    seen = await_catalog(survivor, lambda c: c.generation == 2, "it has a reconciler")
    check_equal((seen.moves_max, seen.groups), (5, before.groups), "what was kept")
    check(seen.backup_ms >= before.backup_ms, "the backup is remembered")

    # The two that come back are a quorum of the old generation, and give way all the same.
    for number in (2, 3):
        cluster.nodes[number].start(wait=False)
    for node in cluster.nodes.values():
        await_catalog(node, lambda c: c.generation == 2 and c.voters == [1, 2, 3], "one catalog")
    cluster.ctl("group", "rm", "2")
    await_catalog(survivor, lambda c: list(c.groups) == [1], "the removed group is gone")


def test_emptied_founders_do_not_take_over_a_node_that_joined(workspace):
    cluster = lib.Cluster(workspace, 1, spare=1).start()
    founder, joined = cluster.nodes[1], join(cluster, 2)
    await_catalog(founder, lambda c: 2 in c.nodes, "node 2 is listed")
    founder.ctl("node", "add", "2", "--empty")
    check_equal(ask(founder, Op.CLUSTER_SET, [["moves-max", "7"]])[0], 0, "a setting")
    await_catalog(joined, lambda c: c.moves_max == 7, "node 2 has the copy", LOCAL)
    founder.stop()
    shutil.rmtree(founder.data_dir)
    lib.run([workspace.program("dtd"), "--create", "--data-dir", founder.data_dir])
    founder.start()
    await_catalog(founder, lambda c: c.nodes.get(2) == NEW, "the new cluster meets node 2")
    founder.ctl("node", "add", "2", "--empty", "--no-wait")
    check_equal(
        ask(founder, Op.CLUSTER_SET, [["moves-max", "8"]])[0], 0, "a setting of the new cluster"
    )
    await_catalog(founder, lambda c: c.nodes[2] == ACTIVE, "the new cluster has polled node 2")
    check_equal(catalog(joined, LOCAL).moves_max, 7, "node 2 keeps the catalog that it had")
    check_equal(
        ask(joined, Op.CLUSTER_SET, [["moves-max", "9"]])[0], NO_QUORUM, "node 2 has no reconciler"
    )


def test_a_node_that_was_down_finds_the_catalog_after_its_founder_has_gone(workspace):
    cluster = lib.Cluster(workspace, 1, spare=3).start()
    founder, bridge, sleeper = cluster.nodes[1], join(cluster, 2), join(cluster, 3)
    await_catalog(founder, lambda c: len(c.nodes) == 3, "the nodes are listed")
    for number in "23":
        founder.ctl("node", "add", number, "--empty")
    await_catalog(sleeper, lambda c: c.voters == [1, 2, 3], "node 3 has the copy", LOCAL)
    sleeper.stop()
    join(cluster, 4)
    await_catalog(founder, lambda c: 4 in c.nodes, "node 4 is listed")
    founder.ctl("node", "replace", "1", "4")
    founder.stop()

    # Node 3 knows only nodes 1 and 2, and its settings name only node 1.
    sleeper.start(wait=False)
    await_catalog(
        sleeper, lambda c: 4 in c.nodes and c.groups == {1: [4]}, "node 3 has caught up", LOCAL
    )
    await_catalog(bridge, lambda c: c.healthy == c.voters, "all replicas of the catalog work")


def test_the_catalog_follows_a_member_to_its_new_address_and_zone(workspace):
    cluster = lib.Cluster(workspace, 3).start()
    first, mover = cluster.nodes[1], cluster.nodes[3]
    await_catalog(first, lambda c: c.voters == [1, 2, 3], "founded")
    mover.stop()
    address = f"tcp://127.0.0.1:{lib.free_ports(1)[0]}"
    mover.start(wait=False, replicate=address, zone="z")
    cluster.ctl("member", "add", "3", "--peer", address, "--service", cluster.service[3])
    await_catalog(
        mover,
        lambda c: (c.peers[3], c.zones[3], c.healthy) == (address, "z", [1, 2, 3]),
        "node 3 is back in the catalog's group",
    )


def test_a_member_that_cannot_be_reached_is_told_what_to_do(workspace):
    cluster = Guarded(workspace, 3).cluster
    first, mover = cluster.nodes[1], cluster.nodes[3]
    await_catalog(
        mover, lambda c: c.voters == [1, 2, 3] and all(c.keys.values()), "the keys are known", LOCAL
    )
    mover.stop()
    until(
        lambda: ask(first, Op.CLUSTER_SET, [["moves-max", "9"]])[0] == 0, "a setting", period_s=0.1
    )
    start = os.path.getsize(mover.log_path)
    elsewhere = f"tcp://127.0.0.1:{lib.free_ports(1)[0]}"
    mover.start(wait=False, replicate=elsewhere, advertise_peer=cluster.peer[3])
    line = mover.wait_log(r"has a newer copy.*\n", start, wait_s=120).group()
    check("advertise-peer" in line and "delete" not in line, line)


if __name__ == "__main__":
    lib.main(globals())
