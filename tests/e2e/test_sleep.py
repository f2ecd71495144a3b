"""Groups that nobody uses: they sleep, wake up for a request, and lose neither leader nor promises by it."""

import time

import lib
from lib import check, check_equal, until

GROUPS = range(1, 9)


def sleepers(workspace):
    """Three nodes whose groups fall asleep soon."""
    return lib.Cluster(workspace, 3, groups="1-8", sleep_after="300ms").start()


def status(node, group):
    return node.ctl("--group", str(group), "status", "-o", "json").record()


def leader_of(cluster, group):
    """The node that leads a group, once it does."""
    def look():
        return next((node for node in cluster.nodes.values() if node.alive() and status(node, group)["role"] == "leader"), None)
    return until(look, f"group {group} has a leader")


def all_sleep(cluster):
    return all(status(node, group)["asleep"] for node in cluster.nodes.values() if node.alive() for group in GROUPS)


def test_a_request_wakes_its_group_only(workspace):
    cluster = sleepers(workspace)
    until(lambda: all_sleep(cluster), "all groups sleep")
    leader, bystander = leader_of(cluster, 5), leader_of(cluster, 6)

    def is_seen_awake():
        """A status that comes more than sleep-after behind the write may find the group asleep again."""
        began = time.monotonic()
        leader.ctl("--group", "5", "put", "k", "v")
        asleep = status(leader, 5)["asleep"]
        check(not asleep or time.monotonic() - began > 0.3, "group 5 sleeps after a write")
        check(status(bystander, 6)["asleep"], "group 6 woke up too")
        return not asleep
    until(is_seen_awake, "group 5 is awake after a write")
    until(lambda: all_sleep(cluster), "all groups sleep again")
    for node in cluster.nodes.values():
        check_equal(node.ctl("--group", "5", "get", "k").out, b"v")


def test_a_sleeping_leader_answers_no_read_by_itself(workspace):
    cluster = sleepers(workspace)
    leader = leader_of(cluster, 1)
    leader.ctl("--group", "1", "put", "k", "v")
    until(lambda: all_sleep(cluster), "all groups sleep")
    others = [node for node in cluster.nodes.values() if node is not leader]
    for node in others:
        node.pause()
    check(leader.ctl("--group", "1", "--timeout", "300ms", "get", "k", code=None).code != 0, "a read was answered without a quorum")
    for node in others:
        node.resume()
    until(lambda: leader.ctl("--group", "1", "get", "k", code=None).out == b"v", "reads go on")


def test_others_lead_when_the_node_of_sleeping_leaders_dies(workspace):
    cluster = sleepers(workspace)
    until(lambda: all_sleep(cluster), "all groups sleep")
    victim = leader_of(cluster, 1)
    victim.kill()
    for group in GROUPS:
        cluster.ctl("--group", str(group), "put", "k", "v")
    until(lambda: all_sleep(cluster), "two of three sleep")
    victim.start()
    until(lambda: all_sleep(cluster), "all three sleep")
    check_equal(victim.ctl("--group", "1", "get", "k").out, b"v")


if __name__ == "__main__":
    lib.main(globals())
