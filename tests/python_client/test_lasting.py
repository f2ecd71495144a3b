#!/usr/bin/python3
"""The pure core of the Python client: locks and watches. No test takes any time."""

import unittest
from typing import Any, List, Optional

import msgpack
from world import Answer, Asked, World

import dongting
from dongting import do
from dongting.lock import Lock
from dongting.watch import Change, Watch

NODE = [0, b"v", [1, 1, 1, 0, 0, 0, 0, 0, 0]]


class Locks(unittest.TestCase):
    def setUp(self) -> None:
        self.answers: List[Answer] = []  # to lock requests, the last one again and again
        self.renewed: Answer = [0, 1, [7, 10000]]
        self.world = World("a", answer=self.answer)
        self.lock = Lock(self.world.engine, "l", lease=10)

    def answer(self, asked: Asked) -> Answer:
        if asked.operation == do.LOCK:
            return self.answers.pop(0) if len(self.answers) > 1 else self.answers[0]
        if asked.operation == do.WATCH_OPEN:
            return [76, 0, None]  # who may not look asks for the lock again
        return self.renewed if asked.operation == do.LOCK_RENEW else [0, 1, None]

    def bodies(self, operation: int) -> List[Any]:
        return [asked.body for asked in self.world.asked if asked.operation == operation]

    def test_a_lock_is_renewed_as_long_as_it_is_held(self) -> None:
        self.answers = [[0, 7, [7, b"c", 10000]]]
        self.assertTrue(self.world.result(self.lock.acquire(0)))
        self.world.run(60)
        self.assertEqual((self.lock.token, self.lock.lost.known), (7, False))
        self.assertGreater(self.lock.until, self.world.now + 5)
        self.world.result(self.lock.release())
        self.assertEqual(self.bodies(do.UNLOCK), [[b"l", 7]])
        renewals = len(self.bodies(do.LOCK_RENEW))
        self.world.run(60)
        self.assertEqual(len(self.bodies(do.LOCK_RENEW)), renewals)

    def test_it_is_lost_here_before_it_is_at_the_cluster(self) -> None:
        self.answers = [[0, 7, [7, b"c", 10000]]]
        start = self.world.now
        self.world.result(self.lock.acquire(0))
        self.renewed = None
        why = self.world.result(self.lock.wait_lost(60))
        self.assertEqual(why, "the lease ran out")
        self.assertLess(self.world.now, start + 10)
        self.assertEqual(self.lock.token, 0)
        with self.assertRaises(dongting.Fenced):
            self.world.result(self.lock.release())

    def test_it_is_lost_when_the_cluster_says_so(self) -> None:
        self.answers = [[0, 7, [7, b"c", 10000]]]
        self.world.result(self.lock.acquire(0))
        self.renewed = [37, 0, None]
        self.assertIn("not that of a current lock", str(self.world.result(self.lock.wait_lost(60))))

    def test_a_lock_of_somebody_else_is_not_waited_for_unless_asked(self) -> None:
        self.answers = [[28, 7, None]]
        self.assertFalse(self.world.result(self.lock.acquire(0)))

    def test_who_waits_goes_on_waiting_while_the_cluster_is_away(self) -> None:
        self.answers = [[69, 0, None], [77, 0, None], [0, 7, [7, b"c", 10000]]]
        self.world.answer = (
            lambda asked: [69, 0, None] if self.world.now < 150 else self.answer(asked)
        )
        self.assertTrue(self.world.result(self.lock.acquire(), 200))

    def test_who_gives_up_waiting_leaves_the_queue(self) -> None:
        self.answers = [[28, 7, [0, b"c", 1000]]]
        self.assertFalse(self.world.result(self.lock.acquire(1)))
        self.world.run(1)
        self.assertEqual(self.bodies(do.UNLOCK), [[b"l", 0]])

    def test_a_grant_that_comes_as_he_gives_up_is_given_back(self) -> None:
        self.answers = [[28, 7, [0, b"c", 1000]], [27, 8, [8, b"c", 10000]]]
        task = self.world.start(self.lock.acquire(100))
        self.world.run(0.01)
        self.world.answer = (
            lambda asked: [37, 0, None] if asked.body == [b"l", 0] else self.answer(asked)
        )
        task.cancel()
        self.world.run(1)
        self.assertEqual(self.bodies(do.UNLOCK), [[b"l", 0], [b"l", 8]])

    def test_two_locks_of_one_path_are_in_different_sessions(self) -> None:
        self.answers = [[0, 7, [7, b"c", 10000]]]
        other = Lock(self.world.engine, "l")
        self.world.result(self.lock.acquire(0))
        self.world.result(other.acquire(0))
        first, second = [
            asked.options[2] for asked in self.world.asked if asked.operation == do.LOCK
        ]
        self.assertNotEqual(first, second)

    def test_who_holds_a_lock(self) -> None:
        contender = [0, msgpack.packb([1, 0, 7, 10000, 1, b"ann"])]
        self.world.answer = lambda asked: [0, 1, [[[b"c", contender]], None, 1]]
        self.assertEqual(self.world.do(do.holder("l")), b"ann")


class Watches(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World("a", "b", answer=self.answer)
        self.stream: Optional[Asked] = None
        self.seq = 0
        self.index = 10  # how far the store is
        self.adds: List[Any] = []
        self.added: List[Any] = [0]  # code of the watch, and what comes with it

    def answer(self, asked: Asked) -> Answer:
        if asked.operation == do.WATCH_OPEN:
            self.stream, self.seq = asked, 0
            return [0, 10, [0, 3, 10000]]
        if asked.operation == do.WATCH_ADD:
            self.adds.append(asked.body[1][0][2])
            return [0, self.index, [[1, *self.added]]]
        return [0, 10, None]

    def push(self, index: int, kind: int, *items: Any) -> None:
        assert self.stream
        self.seq += 1
        self.index = max(self.index, index)
        self.world.tell(self.stream, 0, index, [kind, self.seq, list(items), index])
        self.world.run(0.01)

    def put(self, index: int, name: str, kind: int = 1) -> None:
        self.push(index, kind, [1, index, 1, name.encode(), NODE])

    def take(self, watch: Watch) -> List[Any]:
        changes: List[Change] = self.world.result(watch.take(0.1))
        return [(change.kind, change.path, change.at) for change in changes]

    def test_it_goes_on_elsewhere_behind_what_came(self) -> None:
        watch = Watch(self.world.engine, "x")
        self.world.result(watch.begun())
        self.put(11, "x.a")
        self.assertEqual(self.take(watch), [("put", "x.a", 11)])
        self.put(12, "x.b", kind=2)  # more of this entry is to come, and does not
        assert self.stream
        self.world.fail(self.stream.node[6:7])
        self.world.run(1)
        self.assertEqual([add.get(3) for add in self.adds], [None, 11])
        self.put(12, "x.b", kind=2)
        self.put(12, "x.c")
        self.assertEqual(self.take(watch), [("put", "x.b", 12), ("put", "x.c", 12)])

    def test_a_watch_that_saw_nothing_yet_misses_nothing_either(self) -> None:
        watch = Watch(self.world.engine, "x")
        self.world.result(watch.begun())
        assert self.stream
        self.world.fail(self.stream.node[6:7])
        self.world.run(1)
        self.assertEqual(self.adds[1][3], 10)

    def test_what_was_missed_is_said_and_the_state_follows(self) -> None:
        watch = Watch(self.world.engine, "x", after=3)
        self.added = [39, 8]
        self.world.run(0.01)
        self.world.run(3)
        self.added = [0]
        self.world.run(3)
        self.assertTrue(self.adds[-1][4])
        self.put(20, "x.a", kind=3)
        self.put(20, "x.b", kind=3)
        self.push(21, 1, [1, 21, 2, b"x.a"])
        self.assertEqual(self.take(watch), [])
        self.push(21, 4, [1, 21])
        self.assertEqual(
            self.take(watch), [("missed", "x", 21), ("put", "x.b", 21), ("complete", "x", 21)]
        )

    def test_a_push_that_was_lost_is_noticed(self) -> None:
        watch = Watch(self.world.engine, "x")
        self.world.result(watch.begun())
        self.seq += 1
        self.put(12, "x.a")
        self.assertEqual(self.take(watch), [])
        self.world.run(1)
        self.assertEqual(self.adds[1][3], 10)

    def test_a_silent_node_is_left(self) -> None:
        watch = Watch(self.world.engine, "x")
        self.world.result(watch.begun())
        self.world.answer = (
            lambda asked: None
            if asked.operation == do.WATCH_ACK and len(self.adds) < 2
            else self.answer(asked)
        )
        self.world.run(6)
        self.assertEqual(len(self.adds), 2)

    def test_what_is_not_taken_is_not_acknowledged(self) -> None:
        watch = Watch(self.world.engine, "x")
        self.world.result(watch.begun())
        self.put(11, "x.a")
        self.put(12, "x.b")
        acked = [asked.body[1] for asked in self.world.asked if asked.operation == do.WATCH_ACK]
        self.assertNotIn(1, acked)
        self.take(watch)
        self.take(watch)
        acked = [asked.body[1] for asked in self.world.asked if asked.operation == do.WATCH_ACK]
        self.assertEqual(acked[-1], 2)

    def test_a_path_that_may_not_be_watched_is_an_error(self) -> None:
        self.added = [76]
        watch = Watch(self.world.engine, "x")
        with self.assertRaises(dongting.Denied) as raised:
            self.world.result(watch.begun())
        self.assertEqual(raised.exception.reason, dongting.reasons.NO_PERMISSION)
        with self.assertRaises(dongting.Denied):
            self.world.result(watch.take())

    def test_a_subtree_in_another_group_is_followed(self) -> None:
        self.added = [43, 0, b"x", 5]
        watch = Watch(self.world.engine, "x.y")
        self.world.run(0.001)
        self.added = [0]
        self.world.result(watch.begun())
        self.assertEqual(self.stream and self.stream.group, 5)

    def test_a_node_that_answers_nonsense_is_left(self) -> None:
        watch = Watch(self.world.engine, "x")
        self.world.result(watch.begun())
        self.push(11, 1, [1, 11, 1])
        self.world.run(1)
        self.assertEqual([add.get(3) for add in self.adds], [None, 10])

    def test_a_closed_watch_ends(self) -> None:
        watch = Watch(self.world.engine, "x")
        self.world.result(watch.begun())
        task = self.world.start(watch.take())
        self.world.run(1)
        watch.close()
        self.world.run(0.1)
        self.assertEqual(task.result(), [])
        self.assertEqual(self.world.asked[-1].operation, do.WATCH_REMOVE)

    def test_a_watch_that_is_asked_as_it_is_closed_ends(self) -> None:
        watch = Watch(self.world.engine, "x")
        self.world.result(watch.begun())
        self.world.engine.kernel.ready.append(watch.close)
        self.assertEqual(self.world.result(watch.take()), [])


if __name__ == "__main__":
    unittest.main()
