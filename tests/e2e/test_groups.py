"""Raft groups that come to running nodes, are used while nodes fail, and leave again."""

import os
import time

import lib
from cluster import Load
from lib import Cluster, check, check_equal, run, until


def _hosts(cluster, group):
    """{node: state} of a group."""
    ran = cluster.ctl("group", "status", str(group), "-o", "json", code=None)
    return {record["node"]: record["state"] for record in ran.records()}


def _await_entries(cluster, group, count):
    """Wait until a load has added so many entries to a group. A few of them are not writes."""
    def committed():
        return cluster.ctl("--group", str(group), "status", "-o", "json").record()["commit_index"]
    goal = committed() + count
    until(lambda: committed() >= goal, f"the load has written to group {group}", 60, 0.1)


def test_a_group_on_some_of_the_nodes_comes_by_one_command(workspace):
    cluster = Cluster(workspace).start()
    cluster.ctl("group", "add", "5", "--voters", "1,3")
    check_equal(set(_hosts(cluster, 5)), {1, 3}, "nodes of group 5")
    cluster.ctl("--group", "5", "put", "a", "five")
    cluster.ctl("put", "a", "one")
    check_equal(cluster.ctl("--group", "5", "get", "a").text.strip(), "five")
    # Node 2 has it not, and says who does.
    until(lambda: cluster.nodes[2].ctl("--group", "5", "get", "a", code=None).text.strip() == "five", "node 2 helps")
    cluster.ctl("group", "add", "5", "--voters", "1,3")  # again: nothing happens
    cluster.ctl("group", "add", "5", "--voters", "1,2", code=4)  # node 1 has it with others
    check_equal(set(_hosts(cluster, 5)), {1, 3}, "nodes of group 5, unchanged")
    check_equal(cluster.ctl("get", "a").text.strip(), "one")
    cluster.ctl("--group", "5", "member", "add", "2", timeout="30s")  # it gets the group, and its addresses are known
    check_equal(cluster.nodes[2].ctl("--group", "5", "get", "a").text.strip(), "five")


def test_a_node_that_begins_without_groups_gets_some_and_loses_them(workspace):
    cluster = Cluster(workspace, count=1, spare=1).start()
    cluster.ctl("put", "a", "one")
    guest = cluster.nodes[2] = cluster._node(2, groups="none")
    guest.start()
    where = f"2={cluster.peer[2]},{cluster.service[2]}"
    first = cluster.nodes[1]
    first.ctl("group", "add", "7", "--voters", "1,2", "--node", where)
    guest.ctl("--group", "7", "put", "a", "seven")
    until(lambda: guest.ctl("get", "a", code=None).text.strip() == "one", "it hears that node 1 has the default group")
    guest.restart()
    until(lambda: guest.ctl("--group", "7", "get", "a", code=None).text.strip() == "seven", "it has kept group 7")
    first.ctl("group", "rm", "7", "--node", where)
    guest.restart()
    guest.stop()


def test_any_node_says_where_a_group_is_though_nodes_share_none(workspace):
    cluster = Cluster(workspace, count=2, spare=3).start()
    members = " ".join(f"{i}={cluster.peer[i]},{cluster.service[i]}" for i in (1, 2))
    for number in (3, 4):
        cluster.nodes[number] = cluster._node(number, groups="none", join="yes", members=members)
        cluster.nodes[number].start()
        cluster.nodes[1].ctl("group", "add", str(10 + number), "--voters", str(number),
                             "--node", f"{number}={cluster.peer[number]},{cluster.service[number]}")
        cluster.nodes[number].ctl("--group", str(10 + number), "put", "a", str(number))
    for number, node in cluster.nodes.items():
        for other in (3, 4):
            until(lambda: node.ctl("--group", str(10 + other), "get", "a", code=None).text.strip() == str(other),
                  f"node {number} helps to find group {10 + other}")
        node.ctl("put", "a", "x")
        ran = node.ctl("--group", "77", "get", "a", code=2)
        check("no such group" in ran.err, ran.err)
    ran = cluster.nodes[1].ctl("group", "status", "14")
    check("node 4 " in ran.text and "leads" in ran.text, ran.text)
    cluster.nodes[1].ctl("--timeout", "30s", "member", "add", "4", "--peer", cluster.peer[4], "--service", cluster.service[4])
    check(1 in {record["group"] for record in cluster.nodes[4].ctl("group", "ls", "-o", "json").records()
                if record["node"] == 4}, "node 4 has the first group")
    # One that nobody has heard of is found by who has its address among others.
    lone = cluster.nodes[5] = cluster._node(5, groups="none")
    lone.start()
    lone.ctl("group", "add", "15", "--voters", "5", "--node", f"5={cluster.peer[5]},{cluster.service[5]}")
    lone.ctl("--group", "15", "put", "a", "5")
    ran = run([workspace.program("dtctl"), "--endpoint", f"{cluster.service[1]},{cluster.service[5]}", "--group", "15", "get", "a"])
    check_equal(ran.text.strip(), "5")


def test_a_group_whose_files_are_gone_fails_alone_and_comes_back_with_them(workspace):
    node = workspace.node()
    node.ctl("group", "add", "5")
    node.ctl("--group", "5", "put", "a", "five")
    node.ctl("put", "a", "one")
    path = os.path.join(node.data_dir, "groups", "5")
    node.stop()
    os.rename(path, path + ".away")
    node.start()
    check_equal(node.ctl("get", "a").text.strip(), "one")
    ran = node.ctl("group", "status", "5")
    check("has failed" in ran.text, ran.text)
    ran = node.ctl("group", "restart", "5", code=6)
    check("its data is lost" in ran.text, ran.text)
    check(not os.path.exists(path), "it does not begin anew")
    os.rename(path + ".away", path)
    node.ctl("group", "restart", "5")
    until(lambda: node.ctl("--group", "5", "get", "a", code=None).text.strip() == "five", "it is back")


def test_a_group_that_lost_its_quorum_can_be_removed(workspace):
    cluster = Cluster(workspace).start()
    cluster.ctl("group", "add", "5")
    cluster.ctl("--group", "5", "put", "a", "x")
    for number in (2, 3):
        cluster.nodes[number].kill()
    writer = cluster.nodes[1].ctl_start("--group", "5", "--timeout", "20s", "put", "a", "y")  # nobody can commit it
    began = time.monotonic()
    ran = cluster.ctl("group", "rm", "5", timeout="20s", code=6)
    check("its data is in" in ran.text, f"node 1 has removed it: {ran.text}")
    writer.kill()
    for number in (2, 3):
        cluster.nodes[number].start(wait=False)
    for number in (2, 3):  # group rm gives each node only two seconds to answer
        cluster.nodes[number].ctl("--timeout", "30s", "status")
    cluster.ctl("group", "rm", "5", timeout="30s")
    check(time.monotonic() - began < 60, "it does not wait for ever")


def test_an_add_that_a_dead_node_cut_short_is_completed_by_the_same_command(workspace):
    cluster = Cluster(workspace).start()
    cluster.nodes[2].kill()
    add = ("group", "add", "5", "sleep-after=0s")
    ran = cluster.ctl(*add, code=6)
    check("run the same command again" in ran.err, ran.err)
    cluster.ctl("--group", "5", "put", "a", "five")  # two of three are enough
    cluster.nodes[2].start()
    cluster.ctl(*add)
    until(lambda: _hosts(cluster, 5).get(2) in ("follows", "leads"), "node 2 has the group")
    check_equal(_settings(cluster.nodes[2].ctl, 5)["sleep-after"], (0, "group"))
    ran = cluster.ctl("group", "add", "5", "sleep-after=1s", code=4)  # that would be another group
    check("dtctl group set" in ran.text, ran.text)


def test_a_group_that_comes_under_faults_stays_linearizable(workspace):
    cluster = Cluster(workspace).start()
    first = Load(workspace, cluster.endpoints, 200)
    cluster.ctl("group", "add", "5")
    second = Load(workspace, cluster.endpoints, 200, group=5, directory="guest")
    for number in (1, 2, 3):
        time.sleep(0.7)  # the load is what passes the time
        cluster.nodes[number].kill()
        cluster.nodes[number].start()
    _await_entries(cluster, 1, 300)
    _await_entries(cluster, 5, 150)
    first.finish(writes_min=200)
    second.finish(writes_min=100)


def test_a_group_removed_under_load_keeps_its_promises_to_the_end(workspace):
    cluster = Cluster(workspace).start()
    cluster.ctl("group", "add", "5")
    other = Load(workspace, cluster.endpoints, 200)
    load = Load(workspace, cluster.endpoints, 200, group=5, directory="guest", final_ms=0)
    _await_entries(cluster, 5, 150)
    cluster.ctl("group", "rm", "5", "--snapshot", timeout="30s")
    _await_entries(cluster, 1, 300)
    load.finish(writes_min=50)
    other.finish(writes_min=200)
    check_equal(_hosts(cluster, 5), {}, "nodes of group 5")
    for number, node in cluster.nodes.items():
        kept = os.path.join(node.data_dir, "groups", "removed-5", "hard_state")
        check(os.path.exists(kept), f"node {number} keeps the data")
        check(os.listdir(os.path.join(os.path.dirname(kept), "snapshots")), f"node {number} took a snapshot")
        node.restart()
    cluster.ctl("group", "add", "5", code=4)
    check_equal(_hosts(cluster, 5), {}, "nodes of group 5 after a restart")


def test_the_snapshot_of_a_removed_group_has_all_it_acknowledged(workspace):
    """The load reads in the end what a node serves that was made of one of the snapshots."""
    cluster = Cluster(workspace).start()
    cluster.ctl("group", "add", "5")
    load = Load(workspace, cluster.endpoints, 100, group=5, directory="guest", final_ms=60000, rate=1000, clients=8)
    until(lambda: cluster.ctl("--group", "5", "status", "-o", "json").record()["commit_index"] > 700, "the load has written", 60)
    cluster.ctl("group", "rm", "5", "--snapshot", timeout="30s")
    newest = []
    for number, node in cluster.nodes.items():
        node.stop()
        place = os.path.join(node.data_dir, "groups", "removed-5", "snapshots")
        newest.append(os.path.join(place, max(name for name in os.listdir(place) if name.endswith(".snapshot"))))
    check_equal(len({os.path.basename(path) for path in newest}), 1, "states in the snapshots")
    again = workspace.node("again", start=False, service=cluster.service[1], groups=5, cluster_id=78)
    run([workspace.program("dtd"), "--restore", newest[2], "--data-dir", again.data_dir, "--groups", "5", "--cluster-id", "78"])
    again.start()
    load.finish(writes_min=500)


def _settings(ctl, group):
    """{name: (value, whose)} of a group's settings."""
    ran = ctl("group", "show", str(group), "-o", "json")
    return {record["setting"]: (record["value"], record["of"]) for record in ran.records()}


def test_settings_of_a_group_change_while_it_serves_and_reach_who_was_down(workspace):
    cluster = Cluster(workspace).start()
    cluster.ctl("group", "add", "5")
    load = Load(workspace, cluster.endpoints, 200, group=5, directory="guest")
    cluster.nodes[3].kill()
    cluster.ctl("group", "set", "5", "sleep-after=0s", "history-bytes-max=1MiB", timeout="20s")
    cluster.ctl("group", "set", "5", "sleep-after=0s", "read-lease=no")
    cluster.ctl("group", "set", "5", "read-lease=default")
    wanted = {"sleep-after": (0, "group"), "history-bytes-max": (1 << 20, "group"), "read-lease": (1, "node")}
    found = _settings(cluster.ctl, 5)
    check_equal({name: found[name] for name in wanted}, wanted, "settings of group 5")
    check_equal({whose for _, whose in _settings(cluster.ctl, 1).values()}, {"node"}, "of group 1")
    _await_entries(cluster, 5, 150)
    load.finish(writes_min=50)
    cluster.nodes[3].start()
    last = cluster.ctl("--group", "5", "put", "a", "x", "-o", "json").record()["index"]
    until(lambda: cluster.nodes[3].ctl("--group", "5", "status", "-o", "json").record()["applied_index"] >= last, "node 3 has all")
    for number in (1, 2):
        cluster.nodes[number].kill()
    found = _settings(cluster.nodes[3].ctl, 5)  # what it knows itself: nobody leads
    check_equal({name: found[name] for name in wanted}, wanted, "settings that node 3 learned")


def test_settings_that_cannot_be_are_refused_with_the_limit(workspace):
    node = workspace.node()
    for word, hint in (("sleep=1s", "sleep-after, read-lease"), ("sleep-after=2d", "24h"), ("read-lease=maybe", "or no: linearizable"),
                       ("history-bytes-max=1KiB", "64KiB to 1TiB"), ("snapshot-after", "sleep-after=10s")):
        ran = node.ctl("group", "set", "1", word, code=2)
        check(hint in ran.err, f"{word}: {ran.err}")
    check_equal({whose for _, whose in _settings(node.ctl, 1).values()}, {"node"}, "settings of group 1")


def test_a_node_that_missed_its_removal_learns_it_and_settles_down(workspace):
    cluster = Cluster(workspace).start()
    for group in (5, 6):
        cluster.ctl("group", "add", str(group))
        cluster.ctl("--group", str(group), "put", "a", "x")
    cluster.nodes[3].kill()
    cluster.ctl("--group", "5", "member", "remove", "3")  # the group goes on without it
    cluster.ctl("group", "rm", "6", code=6)  # the group is gone, but for this node
    cluster.nodes[3].start()  # that it is ready says that no group waits for a leader in vain
    until(lambda: {group: _hosts(cluster, group).get(3) for group in (5, 6)} == {5: "is left over", 6: "is left over"},
          "node 3 knows that it has no part in either")
    check("dtctl group rm GROUP --on NODE" in cluster.ctl("group", "ls").text, "the advice is whole")
    # It sends its clients on, and where there is nobody to send them to they hear so soon.
    check_equal(cluster.nodes[3].ctl("--group", "5", "get", "a").text.strip(), "x")
    cluster.nodes[3].ctl("--group", "5", "put", "a", "y")
    check_equal(cluster.ctl("--group", "5", "get", "a").text.strip(), "y")
    began = time.monotonic()
    ran = cluster.nodes[3].ctl("--group", "6", "--timeout", "60s", "get", "a", code=2)
    check("no such group" in ran.err and time.monotonic() - began < 20, ran.err)
    for group, left in ((5, {1, 2}), (6, set())):
        cluster.ctl("group", "rm", str(group), "--on", "3")
        check_equal(set(_hosts(cluster, group)), left, f"nodes of group {group}")
    check_equal(cluster.ctl("--group", "5", "get", "a").text.strip(), "y")


def test_a_group_is_taken_from_one_node_only_when_that_has_no_part_in_it(workspace):
    cluster = Cluster(workspace).start()
    cluster.ctl("group", "add", "5")
    ran = cluster.ctl("group", "rm", "5", "--on", "3", code=4)
    check("member remove 3" in ran.err, ran.err)
    cluster.ctl("group", "rm", "5", "--on", "3", "--snapshot", code=4)
    for words in (("--on", ""), ("--on", "1,"), ("--node", "")):  # a script's variable that is not set
        ran = cluster.ctl("group", "rm", "5", *words, code=2)
        check(f"{words[0]} '{words[1]}'" in ran.err, ran.err)
    for number in (1, 2):
        cluster.nodes[number].kill()
    ran = cluster.ctl("group", "rm", "5", "--on", "3", timeout="20s", code=6)  # nobody says who belongs to it
    check("not removed from any node" in ran.err, ran.err)
    for number in (1, 2):
        cluster.nodes[number].start(wait=False)
    until(lambda: sorted(_hosts(cluster, 5).values()) == ["follows", "follows", "leads"], "all have the group")
    cluster.ctl("--group", "5", "put", "a", "x", timeout="20s")
    cluster.ctl("--group", "5", "member", "remove", "3")
    cluster.ctl("group", "rm", "5", "--on", "3", "--dry-run")
    check_equal(set(_hosts(cluster, 5)), {1, 2, 3})
    cluster.ctl("group", "rm", "5", "--on", "3")
    cluster.ctl("group", "rm", "5", "--on", "3")  # again: nothing happens
    check_equal(set(_hosts(cluster, 5)), {1, 2})
    cluster.ctl("--group", "5", "member", "add", "3", timeout="30s")  # the node takes the group back
    check_equal(set(_hosts(cluster, 5)), {1, 2, 3})
    until(lambda: cluster.nodes[3].ctl("--group", "5", "--consistency", "stale", "get", "a", code=None).text.strip() == "x",
          "node 3 has applied the write")


def test_a_group_is_removed_from_the_node_that_answered_and_from_no_other_endpoint(workspace):
    first, second = workspace.node("first"), workspace.node("second")
    second.ctl("group", "add", "5")
    ran = run([workspace.program("dtctl"), "--endpoint", f"{first.endpoint},{second.endpoint}", "group", "rm", "5"])
    check("was never here" in ran.text, ran.text)
    second.ctl("--group", "5", "put", "a", "x")


def test_the_first_group_of_all_needs_voters(workspace):
    cluster = Cluster(workspace, count=0, spare=1)
    node = cluster.nodes[1] = cluster._node(1, groups="none")
    node.start()
    add = ("group", "add", "5", "--node", f"1={cluster.peer[1]},{cluster.service[1]}")
    ran = node.ctl(*add, "--dry-run", code=2)
    check("--voters 1,2,3" in ran.err, ran.err)
    node.ctl(*add, "--voters", "1")


def test_flags_that_mean_nothing_to_a_group_command_are_refused(workspace):
    node = workspace.node()
    for words in (("set", "1", "read-only=yes", "--dry-run"), ("restart", "1", "--dry-run"), ("rm", "1", "--voters", "2")):
        ran = node.ctl("group", *words, code=2)
        check("takes no --" in ran.err, ran.err)
    check_equal(_settings(node.ctl, 1)["read-only"], (0, "node"))
    for verb in ("status", "restart"):
        ran = node.ctl("group", verb, "77", code=3)
        check("on none of" in ran.err, ran.err)


def test_a_group_that_cannot_be_started_again_says_so_at_once(workspace):
    _break_and_mend(workspace.node(groups="1,5"), 5)


def test_the_first_group_is_seen_and_started_again_though_it_has_failed(workspace):
    _break_and_mend(workspace.node(groups="5,1"), 5)


def _break_and_mend(node, group):
    node.ctl("--group", str(group), "put", "a", "five")
    path = os.path.join(node.data_dir, "groups", str(group), "hard_state")
    node.stop()
    with open(path, "r+b") as file:
        whole = file.read()
        file.seek(0)
        file.write(bytes(255 - byte for byte in whole))
    node.start()
    ran = node.ctl("group", "ls")
    check("has failed: data is corrupt" in ran.text and "leads" in ran.text, ran.text)
    ran = node.ctl("group", "restart", "5", code=6)
    check("has failed again: data is corrupt" in ran.text, ran.text)
    with open(path, "r+b") as file:
        file.write(whole)
    ran = node.ctl("group", "restart", "5")
    check("runs again" in ran.text, ran.text)
    check_equal(node.ctl("--group", "5", "get", "a").text.strip(), "five")


def test_many_groups_start_and_stop_with_few_open_files(workspace):
    workspace.node_prefix = ["prlimit", "--nofile=1900"]
    node = workspace.node(start=False, groups="1-1000")

    def start():
        log_start = os.path.getsize(node.log_path) if os.path.exists(node.log_path) else 0
        node.start(wait=False)
        return log_start
    start()
    node.wait_log(r"raft-300: .* become leader")
    node.stop()  # while others wait for their turn
    log_start = start()
    node.endpoint = node.wait_log(r"clients at (tcp://\S+)", log_start).group(1)
    node.wait_log(r"dtd.* ready", log_start)
    run([workspace.program("dtkv/bench/dtbench"), "--endpoint", node.endpoint, "--plain", "--group", "1", "--groups", "1000",
         "--max-pending", "4000", "--warmup", "0", "--duration", "2"])  # all of them write at the same time
    node.ctl("--group", "1000", "put", "a", "x")
    node.stop()
    check("Too many open files" not in node.log(), "every group could open its files")


def test_level_follows_a_mount_point_to_a_node_without_the_first_group(workspace):
    cluster = lib.Cluster(workspace, 1, spare=1).start()
    cluster.settings["groups"] = "none"
    side = cluster.join(2)
    place = f"2={cluster.peer[2]},{cluster.service[2]}"
    lib.until(lambda: side.ctl("ping", code=None).code == 0, "the second node answers", period_s=0.1)
    cluster.nodes[1].ctl("group", "add", "104", "--voters", "2", "--node", place)
    cluster.nodes[1].ctl("mount", "e", "104")
    own = cluster.nodes[1].ctl("put", "e.key", "x", "-o", "json").record()["index"]
    check(own > 1 << 24, "the group has its own indexes, although the endpoint does not host it")
    for node, verb in ((cluster.nodes[1], "raise"), (cluster.nodes[1], "show"), (side, "show")):
        groups = [record["group"] for record in node.ctl("level", verb, "-o", "json").records()]
        check(104 in groups, f"level {verb} at {node.name}: {groups}")
    side.stop()
    said = cluster.nodes[1].ctl("level", "raise", code=6).err
    check("group 104, mounted at e, is left out" in said, said)


if __name__ == "__main__":
    lib.main(globals())
