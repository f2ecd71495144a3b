#!/usr/bin/python3
"""What the core of the Python client does while a subtree changes groups. No test takes any time."""

import random
import unittest

from world import Answer, Asked, World

from dongting import Moved, do
from dongting.codes import BUSY, COMPACTED, LOCK_BY_OTHER, MOVED, UNKNOWN_GROUP
from dongting.engine import Options
from dongting.links import unpack
from dongting.listing import Listing
from dongting.lock import Lock
from dongting.reader import Reader
from dongting.watch import Watch
from dongting.worker import Worker

TARGET = 5
AFTER, INITIAL, RESUMES = 3, 4, 7  # options of a watch


def moved(group):
    return [MOVED, 9, [b"m", group]]


def asked_for(world, operation):
    return [asked for asked in world.asked if asked.operation == operation]


class Served:
    """A watch on m that is live in the client's group at index 10."""

    def __init__(self):
        self.results = []  # of the next watch_add requests; without one, the watch is accepted
        self.world = World("a", answer=self._answer)
        self.index = 10
        self.watch = Watch(self.world.engine, "m")
        self.world.run(0.001)
        self.index = 200

    def _answer(self, asked):
        if asked.operation == do.WATCH_OPEN:
            return [0, self.index, [0, 3, 10000]]
        if asked.operation == do.WATCH_ADD:
            return [0, self.index, [self.results.pop(0) if self.results else [1, 0]]]
        return [0, self.index, None]

    def push(self, kind, seq, item, seconds=0.001):
        """The index of the reply is always far ahead of the item's."""
        stream = asked_for(self.world, do.WATCH_OPEN)[-1]
        self.world.tell(stream, 0, 150, [kind, seq, [item], 150])
        self.world.run(seconds)

    def added(self):
        """The group, after-index and `resumes` of each watch_add but the first."""
        adds = [(a.group, a.body[1][0][2]) for a in asked_for(self.world, do.WATCH_ADD)[1:]]
        return [
            (group, "state" if options.get(INITIAL) else options[AFTER], options[RESUMES])
            for group, options in adds
        ]


class Watches(unittest.TestCase):
    def test_a_watch_continues_at_once_at_the_index_that_the_source_names(self):
        served = Served()
        served.push(1, 1, [1, 15, 2, b"m.k"])
        served.push(6, 2, [1, MOVED, 20, b"m", TARGET, 1])
        self.assertEqual(served.added(), [(TARGET, 20, True)])
        served.push(1, 1, [1, 22, 2, b"m.k"])
        self.assertEqual([change.at for change in served.watch.changes], [15, 22])

    def test_a_watch_keeps_its_index_while_the_target_is_not_ready(self):
        served = Served()
        served.results = [[1, MOVED, 0, b"m", group] for group in (0, TARGET) * 4]
        served.push(6, 1, [1, MOVED, 20, b"m", TARGET, 1], seconds=0.05)
        there, back = (TARGET, 20, True), (0, 20, False)
        self.assertEqual(served.added(), [there, back] * 4 + [there])

    def test_a_watch_that_lost_a_push_before_the_switch_resumes_in_the_source(self):
        served = Served()
        served.world.engine.places.learn(b"m", TARGET)
        served.push(6, 2, [1, MOVED, 20, b"m", TARGET, 1], seconds=0.1)
        self.assertEqual(served.added(), [(0, 10, True)])

    def test_a_watch_begins_anew_unless_a_push_says_that_nothing_was_missed(self):
        served = Served()
        served.push(6, 1, [1, MOVED, 20, b"m", TARGET])
        self.assertEqual(served.added(), [(TARGET, "state", False)])

    def test_a_watch_begins_anew_if_the_target_lacks_the_history(self):
        served = Served()
        served.results = [[1, COMPACTED, 90]]
        served.push(6, 1, [1, MOVED, 20, b"m", TARGET, 1], seconds=0.1)
        self.assertEqual(served.added(), [(TARGET, 20, True), (TARGET, "state", False)])
        served.push(4, 1, [1, 200])
        self.assertEqual([change.kind for change in served.watch.changes], ["missed", "complete"])


class Writes(unittest.TestCase):
    def test_a_write_waits_little_longer_than_the_switch_takes(self):
        def answer(asked):
            since = world.now - start
            if since < 0.1:
                return [BUSY, 9, None]
            if asked.group != TARGET:
                return moved(TARGET)
            return moved(0) if since < 0.13 else [0, 30, None]

        world = World("a", answer=answer)
        start = world.now
        task = world.start(world.engine.do(do.put("m.k", "1")))
        world.run(0.15)
        self.assertEqual((task.known, task.result()), (True, 30))

    def test_a_write_without_a_reply_is_repeated_in_the_same_group_after_a_move(self):
        world = World("a", answer=lambda _: [0, 9, None] if world.asked else None)
        task = world.start(world.engine.do(do.put("m.k", "1")))
        world.run(0.1)
        world.engine.places.learn(b"m", TARGET)
        world.run(5)
        first, second = asked_for(world, do.PUT)
        self.assertEqual((second.group, second.options, task.result()), (0, first.options, 9))

    def test_the_loss_of_an_owned_key_is_reported_after_it_has_moved(self):
        world = World("a")
        world.do(do.put("m.k", "1", owned=True))
        world.engine.places.learn(b"m", TARGET)
        world.engine.session(0, 0).end()
        self.assertTrue(world.result(world.engine.wait_lost(1, "m.k")))

    def test_a_session_is_lost_once_its_group_has_been_unknown_for_its_time_to_live(self):
        world = World("a")
        world.do(do.put("m.k", "1", owned=True))
        session = world.engine.session(0, 0)
        world.answer = lambda asked: [UNKNOWN_GROUP, 0, None]
        world.run(session.ttl)
        self.assertTrue(session.is_open())
        world.run(session.ttl)
        self.assertTrue(world.result(world.engine.wait_lost(1, "")))


class Locks(unittest.TestCase):
    def setUp(self):
        self.group = 0  # that has the lock
        self.world = World("a", answer=self._answer)
        self.lock = Lock(self.world.engine, "m.l", lease=3)
        self.assertTrue(self.world.result(self.lock.acquire()))
        self.group = TARGET
        self.world.engine.places.learn(b"m", TARGET)

    def _answer(self, asked):
        return [0, 9, [7, b"c", 3000]] if asked.group == self.group else moved(self.group)

    def _lost_with(self, group):
        self.world.engine.session(group, 0).end()
        self.world.run(0.01)
        return self.lock.lost.known

    def test_the_old_session_owns_a_lock_until_it_is_renewed_in_the_new_group(self):
        self.assertEqual([self._lost_with(TARGET), self._lost_with(0)], [False, True])

    def test_the_new_session_owns_it_afterwards(self):
        self.world.run(1.5)
        self.assertEqual([self._lost_with(0), self._lost_with(TARGET)], [False, True])


class Switch(unittest.TestCase):
    """The source and the target name each other for many timeouts."""

    ANSWERS = {
        do.TAKE: [5, 8, 1, 3000, 0, 0, 1],
        do.TAKE_READ: [8, 1, 1, 0, [[1000, [b"job"]]]],
        do.TOPIC_READ: [5, 0, 1, 0, [[1000, [b"message"]]]],
        do.LOCK: [7, b"c", 3000],
    }

    def setUp(self):
        self.switching = False
        self.world = World("a", answer=self._answer)

    def _answer(self, asked):
        if self.switching:
            return moved(0 if asked.group == TARGET else TARGET)
        return [0, 9, self.ANSWERS.get(asked.operation, 1)]

    def outlast(self, call):
        self.switching = True
        task = self.world.start(call)
        with self.assertLogs("dongting") as logs:
            self.world.run(60)
        self.assertIn("the subtree is switching groups", logs.output[0])
        self.assertFalse(task.known)
        self.switching = False
        self.world.run(2)
        self.assertTrue(task.known)
        return task.result()

    def test_an_ordinary_call_ends_at_its_timeout(self):
        self.switching = True
        with self.assertRaisesRegex(Moved, "the subtree is switching groups"):
            self.world.do(do.put("m.k", "1"))

    def test_a_worker_takes_and_acknowledges_through_a_switch(self):
        worker = Worker(self.world.engine, Options(), "m.t", "q")
        (job,) = self.outlast(worker.next(1))
        self.outlast(self.world.engine.do(do.settling([job.claim], do.ACK, None, None)))
        self.assertTrue(job.claim.settled)

    def test_a_follower_reads_through_a_switch(self):
        reader = Reader(self.world.engine, Options(), "m.t", follow=True)
        self.world.result(reader.fill())
        reader.messages.clear()
        self.assertTrue(self.outlast(reader.fill()))

    def test_a_lock_waiter_waits_through_a_switch(self):
        self.assertTrue(self.outlast(Lock(self.world.engine, "m.l", lease=3).acquire()))

    def test_a_release_is_repeated_after_a_switch(self):
        lock = Lock(self.world.engine, "m.l", lease=3)
        self.world.result(lock.acquire())
        self.switching = True
        lock.abandon(lock.token)
        self.world.run(60)
        self.switching = False
        self.world.asked.clear()
        self.world.run(2)
        self.assertEqual(len(asked_for(self.world, do.UNLOCK)), 1)


class Listings(unittest.TestCase):
    def test_a_listing_of_names_enters_the_mount_points_of_every_page(self) -> None:
        def answer(asked: Asked) -> Answer:
            path, flags, *rest = asked.body
            after = rest[2] if len(rest) > 2 and rest[2] else b""
            if path:
                return [0, 9, [[] if flags & do.MOUNTS_ONLY else [[b"k"]], None]]
            names = [[name] for name in (b"a", b"b") if name > after]
            is_cut = flags & do.MOUNTS_ONLY and not after
            return [0, 9, [names[:1], b"a"] if is_cut else [names, None]]

        world = World("a", answer=answer)
        listing = Listing(world.engine, Options(), recursive=True, values=False)
        paths = []
        while world.result(listing.fill()):
            paths.append(listing.nodes.popleft().path)
        self.assertEqual(paths, ["a", "a.k", "b", "b.k"])


class Recording(World):
    """Remembers the client id under which each write of a session was sent."""

    def __init__(self):
        super().__init__("a", answer=lambda _: [LOCK_BY_OTHER, 9, None])
        self.clients = []

    def send(self, address, frame):
        header, *requests = unpack(frame)
        self.clients += [header[1] for request in requests if request[1] == do.LOCK]
        super().send(address, frame)


class ClientIds(unittest.TestCase):
    def test_programs_with_the_same_seed_and_contenders_of_one_program_differ(self):
        clients = []
        for _ in range(2):
            random.seed(1)
            world = Recording()
            for _ in range(2):
                world.start(Lock(world.engine, "m.l").acquire(0))
            world.run(0.1)
            clients += world.clients
        self.assertEqual((len(clients), len(set(clients))), (4, 4))
        self.assertGreaterEqual(min(clients), 1 << 32)


if __name__ == "__main__":
    unittest.main()
