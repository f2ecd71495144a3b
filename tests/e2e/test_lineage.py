#!/usr/bin/env python3
"""An id means one group or one node: second groups, lost groups, and removed nodes that return."""

import os

import lib
import msgpack
import zmq
from lib import check, check_equal, until
from test_plans import World

USAGE, REFUSED, UNAVAILABLE = 2, 4, 6
GROUP_ADD, GROUP_REMOVE = 52, 53
DISCARD, RETURN = 1, 2
CHANGE_BUSY = 81


def ask(world, number, operation, group, body):
    """The code of a request that goes straight to a node, as those of dtctl 0.2.0 do."""
    with zmq.Context.instance().socket(zmq.DEALER) as socket:
        socket.linger = 0
        socket.connect(f"ipc://{world.nodes[number].data_dir}/admin.sock")
        socket.send(msgpack.packb([1, operation, group, 20000, body]))
        check(socket.poll(30000), "the node answers")
        return msgpack.unpackb(socket.recv_multipart()[-1], strict_map_key=False)[1]


def sole_voter(world, number):
    return [[number], [], [[number, world.cluster.peer[number], world.cluster.service[number]]]]


def refused(world, words, *arguments, code=REFUSED):
    ran = world.do(*arguments, code=code)
    check(words in ran.err, ran.text + ran.err)


def test_a_second_group_of_one_id_is_refused_or_kept_apart(workspace):
    world = World(workspace)
    world.catalog()
    world.add_group(7, "--voters", "1")
    world.do("group", "add", 7, "--voters", "1")
    refused(world, "already exists on node 1", "group", "add", 7, "--voters", "2")

    check_equal(ask(world, 2, GROUP_ADD, 7, sole_voter(world, 2)), 0)
    twice = "group 7 exists twice: node 2"
    until(lambda: twice in world.do("cluster", code=None).err, "it is noticed", period_s=0.1)
    refused(world, twice, "cluster", code=UNAVAILABLE)
    backup = os.path.join(world.home, "backup")
    refused(world, twice, "backup", "save", backup, code=UNAVAILABLE)
    refused(world, twice, "balance", "--replicas", 3)
    refused(world, twice, "--group", 7, "member", "add", 2)
    # The node also protects its group from a plan that has not noticed it yet.
    check_equal(ask(world, 2, GROUP_ADD, 7, [*sole_voter(world, 1), RETURN]), CHANGE_BUSY)
    check_equal(ask(world, 2, GROUP_REMOVE, 7, [DISCARD, 1000, 1000]), CHANGE_BUSY)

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
