#!/usr/bin/python3
"""How the Python client reads its sockets. They are inproc sockets here, so a frame has arrived once it is sent."""

import select
import unittest

from world import World

import msgpack
import zmq
from dongting import do
from dongting.sockets import Route, Sockets


class Reading(unittest.TestCase):
    def setUp(self):
        self.world = World("a")
        self.world.result(self.world.engine.connect(1))
        self.links = self.world.engine.links
        (self.link,) = self.links.ready()
        self.fds = []
        self.sockets = Sockets(None, self.fds.append, self.fds.remove, None)
        self.sockets.links, self.links.network = self.links, self.sockets
        self.addCleanup(self.sockets.end)
        self.sockets._routes[self.link.address] = Route(self.link.address)
        dealer = self.sockets._make_pair(self.link.address, "inproc://node").dealer
        self.node = dealer.context.socket(zmq.DEALER)
        self.addCleanup(self.node.close, 0)
        self.node.bind("inproc://node")
        dealer.connect("inproc://node")

    def ask(self):
        """Returns the task that waits, and the id of its request."""
        task = self.world.start(self.links.ask(self.link, do.PING, None, 0, 10))
        self.world.run(0)
        self.sockets.pump()
        return task, max(self.link.waiting)

    def answer(self, *numbers):
        """Each reply has its own frame. The client gets one turn for all."""
        for number in numbers:
            self.node.send(msgpack.packb([number, 0, 0, None]))
        for fd in select.select(self.fds, [], [], 0)[0]:
            self.sockets.look(fd)
        self.sockets.pump()
        self.world.run(0)

    def test_a_late_reply_does_not_hide_the_awaited_one(self):
        task, number = self.ask()
        self.answer(0, number)
        self.assertTrue(task.known)

    def test_frames_that_were_left_unread_do_not_hide_the_next_reply(self):
        for late in [], [0, 0], []:
            task, number = self.ask()
            self.answer(number, *late)
            self.assertTrue(task.known)

    def test_a_stream_is_read_after_the_last_reply(self):
        pushes = []
        self.link.streams[0] = pushes.append
        self.answer(self.ask()[1], 0)
        self.answer(0, 0)
        self.answer(0)
        self.assertEqual(len(pushes), 4)

    def test_a_descriptor_may_be_reported_without_a_frame(self):
        task, number = self.ask()
        self.sockets.look(self.fds[0])
        self.sockets.pump()
        self.answer(number)
        self.assertTrue(task.known)


if __name__ == "__main__":
    unittest.main()
