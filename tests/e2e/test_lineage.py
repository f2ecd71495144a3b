#!/usr/bin/env python3
"""An id means one group or one node: second groups, lost groups, and removed nodes that return."""

import os

import lib
import msgpack
import zmq
from lib import check, check_equal, until
from test_plans import World

USAGE, REFUSED, UNAVAILABLE = 2, 4, 6
GROUP_ADD = 52


def found_alone(world, number, group):
    """Create a group on one node without asking the cluster, as dtctl 0.2.0 does."""
    place = [number, world.cluster.peer[number], world.cluster.service[number]]
    with zmq.Context.instance().socket(zmq.DEALER) as socket:
        socket.linger = 0
        socket.connect(f"ipc://{world.nodes[number].data_dir}/admin.sock")
        socket.send(msgpack.packb([1, GROUP_ADD, group, 20000, [[number], [], [place]]]))
        check(socket.poll(30000), "the node answers")
        check_equal(msgpack.unpackb(socket.recv_multipart()[-1])[1], 0, "the code of group_add")


def refused(world, words, *arguments, code=REFUSED):
    ran = world.do(*arguments, code=code)
    check(words in ran.err, ran.text + ran.err)


def test_a_second_group_of_one_id_is_refused_or_kept_apart(workspace):
    world = World(workspace)
    world.catalog()
    world.add_group(7, "--voters", "1")
    world.do("group", "add", 7, "--voters", "1")
    refused(world, "already exists on node 1", "group", "add", 7, "--voters", "2")

    found_alone(world, 2, 7)
    twice = "group 7 exists twice: node 2"
    until(lambda: twice in world.do("cluster", code=None).err, "it is noticed", period_s=0.1)
    refused(world, twice, "cluster", code=UNAVAILABLE)
    backup = os.path.join(world.home, "backup")
    refused(world, twice, "backup", "save", backup, code=UNAVAILABLE)
    refused(world, twice, "balance", "--replicas", 3)
    refused(world, twice, "--group", 7, "member", "add", 2)

    world.do("group", "rm", 7, "--on", 2)
    world.do("balance", "--replicas", 3)
    check_equal(set(world.roles(7)), {1, 2, 3})
    world.check_tidy()

    world.do("node", "drain", 3, "--shrink")
    check("node 3 is drained" in world.do("--group", 7, "member", "add", 3).err, "it warns")


def test_a_lost_group_is_given_up_and_its_node_removed(workspace):
    world = World(workspace)
    world.admit(4)
    world.add_group(7, "--voters", "4")
    world.add_group(8, "--voters", "4")
    refused(world, "it has a leader", "group", "rm", 7, "--force", "--yes")
    refused(world, "root of the tree", "group", "rm", 1, "--force", "--yes")

    def give_up(group):
        def is_lost():
            return world.do("group", "rm", group, "--force", "-n", code=None).code == 0

        until(is_lost, "the group counts as lost", period_s=0.1)
        refused(world, "--yes", "group", "rm", group, "--force", code=USAGE)
        world.do("group", "rm", group, "--force", "--yes")

    node = world.nodes[4]
    node.kill()
    give_up(7)
    refused(world, "was given up", "group", "add", 7)
    node.start(wait=False)
    until(lambda: world.replicas(4) == {8}, "the node stops the group", period_s=0.1)
    check(os.path.isdir(os.path.join(node.data_dir, "groups", "removed-7")), "the files are kept")

    world.do("member", "add", 4, "--observer")
    node.kill()
    give_up(8)
    world.do("node", "remove", 4, "--shrink")
    world.do("cluster")
    world.do("backup", "save", os.path.join(world.home, "backup"))

    node.start(wait=False)
    until(lambda: "removed from the cluster; stop it" in node.log(), "it is told", period_s=0.1)
    check_equal(world.replicas(4), set())
    ran = world.ask_locally(4, "node", "ls", code=None)
    check("node 4 was removed from the cluster" in ran.err and "quorum" not in ran.err, ran.err)
    place = ("--peer", world.cluster.peer[4], "--service", world.cluster.service[4])
    refused(world, "its id cannot be used again", "member", "add", 4, *place)


if __name__ == "__main__":
    lib.main(globals())
