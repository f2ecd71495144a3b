#!/usr/bin/python3
"""The pure core of the Python client while nodes are away, late or out of reach. No test takes any time."""

import random
import unittest
from unittest import mock

from world import Answer, Asked, World

import dongting
from dongting import aio, clock, do, sync
from dongting.codes import DENIED, FENCED, NOT_FOUND, NOT_LOCK_NODE, OUTCOME_UNKNOWN
from dongting.engine import Options
from dongting.kernel import FOREVER, TIMERS_MIN
from dongting.lock import Lock
from dongting.shell import Process
from dongting.watch import Watch

A, B = "tcp://a:9332", "tcp://b:9332"
REFERRED = [67, 0, None, {2: 2, 4: B}]
GRANT = [0, 7, [7, b"c", 10000]]


class Outages(unittest.TestCase):
    def test_a_store_works_after_half_an_hour_without_a_node(self) -> None:
        world = World("a")
        world.do(do.put("x", "1"))
        world.fail("a")
        write = world.start(world.engine.do(do.put("x", "2"), Options(timeout=FOREVER)))
        world.run(1800)  # more than 1024 attempts to connect
        world.up.add(A)
        world.run(5)
        self.assertEqual(write.result(), 7)

    def test_a_call_and_a_watch_outlast_twenty_minutes_of_refusals(self) -> None:
        def answer(asked: Asked) -> Answer:
            if world.now < 1300:
                return [69, 0, None]
            return [
                0,
                7,
                {do.WATCH_OPEN: [0, 3, 10000], do.WATCH_ADD: [[1, 0]]}.get(asked.operation),
            ]

        world = World("a", answer=answer)
        watch = Watch(world.engine, "x")
        write = world.start(world.engine.do(do.put("x", "1"), Options(timeout=7200)))
        with self.assertLogs("dongting") as logged:
            world.run(1210)
        self.assertIn("group not ready", logged.output[0])
        self.assertEqual(write.result(), 7)
        world.result(watch.begun(1))

    def test_the_timeout_of_a_retry_names_the_refusal_before_it(self) -> None:
        answers = [[69, 0, None, {3: "the rules are unknown"}]]
        world = World("a", answer=lambda asked: answers.pop() if answers else None)
        with self.assertRaisesRegex(TimeoutError, "the last reply was: the rules are unknown"):
            world.result(world.engine.do(do.get("x"), Options(timeout=1)))

    def test_a_first_write_waits_as_long_as_its_timeout_says(self) -> None:
        world = World("a")
        world.up.clear()
        write = world.start(world.engine.do(do.put("x", "1"), Options(timeout=60)))
        world.run(40)
        world.up.add(A)
        world.run(5)
        self.assertEqual(write.result(), 7)

    def test_a_watch_that_cannot_begin_says_why(self) -> None:
        world = World("a")
        world.up.clear()
        with self.assertRaisesRegex(dongting.Timeout, "a:9332: refused"):
            world.result(Watch(world.engine, "x").begun(10))

    def test_waits_that_have_ended_leave_nothing_in_the_engine(self) -> None:
        world = World("a")
        lock = Lock(world.engine, "l")
        world.engine.kernel.sleep(1000)  # an earlier timer, behind which the others would pile up
        for _ in range(3 * TIMERS_MIN):
            task = world.start(lock.wait_lost(2000))
            world.run(0)
            task.abandon(None)
        self.assertEqual(lock.lost._waiting, [])
        self.assertLess(len(world.engine.kernel._timers), 2 * TIMERS_MIN)

    def test_attempts_to_lock_without_a_cluster_do_not_pile_up(self) -> None:
        world = World("a")
        world.up.clear()
        for _ in range(10):
            with self.assertRaises(dongting.Timeout):
                world.result(Lock(world.engine, "l").acquire(1))
        self.assertEqual((world.engine._lanes, len(world.engine._sessions)), ({}, 1))


class Leases(unittest.TestCase):
    def setUp(self) -> None:
        self.world = World("a", answer=lambda asked: GRANT if asked.operation == do.LOCK else None)
        self.lock = Lock(self.world.engine, "l", lease=10)

    def acquire(self) -> None:
        self.assertTrue(self.world.result(self.lock.acquire(0)))

    def assert_held_until(self, end: float) -> None:
        """Ask the locks of both shells while the engine stands still, as in a paused program."""
        locks = [shell.Lock(mock.Mock(_runner=Process()), self.lock) for shell in (sync, aio)]
        for now, held, token, remaining in ((end - 0.01, True, 7, 0.01), (end + 0.01, False, 0, 0)):
            with mock.patch.object(clock, "now", return_value=now):
                for lock in locks:
                    self.assertEqual((lock.held, lock.token), (held, token))
                    self.assertAlmostEqual(lock.remaining, remaining)

    def test_a_lease_counts_from_its_request_less_one_percent(self) -> None:
        self.world.answer = lambda asked: None
        sent = self.world.now
        self.world.start(self.lock.acquire())
        self.world.run(1)
        self.world.tell(self.world.asked[-1], *GRANT)
        self.world.run(0)
        self.assert_held_until(sent + 9.9)

    def test_the_lease_that_the_cluster_grants_counts_if_it_is_shorter(self) -> None:
        self.lock = Lock(self.world.engine, "l", lease=60)
        sent = self.world.now
        self.acquire()
        self.assert_held_until(sent + 9.9)

    def test_only_a_successful_renewal_extends_the_lease_and_it_counts_from_its_request(
        self,
    ) -> None:
        for code, lasts in ((0, 10 / 3 + 9.9), (DENIED, 9.9), (OUTCOME_UNKNOWN, 9.9)):
            self.setUp()
            sent = self.world.now
            self.acquire()
            self.world.run(4)
            self.world.tell(self.world.asked[-1], code, 8, None if code else [7, 10000])
            self.world.run(0)
            self.assert_held_until(sent + lasts)

    def test_a_renewal_that_finds_the_lock_gone_ends_it_at_once(self) -> None:
        for code in (NOT_FOUND, NOT_LOCK_NODE, FENCED):
            self.setUp()
            self.acquire()
            self.world.run(4)
            self.world.tell(self.world.asked[-1], code, 8, None)
            self.world.run(0)
            self.assertEqual((self.lock.remaining(self.world.now), self.lock.lost.known), (0, True))

    def test_release_waits_for_the_timeout_or_the_lease_whichever_is_shorter(self) -> None:
        for timeout, waits in ((2, 2), (1000, 9.9)):
            self.setUp()
            self.acquire()
            self.world.fail("a")
            began = self.world.now
            with self.assertLogs("dongting"):
                self.world.result(self.lock.release(timeout))
            self.assertAlmostEqual(self.world.now - began, waits, delta=0.1)

    def test_a_renewal_that_is_answered_after_the_lease_does_not_count(self) -> None:
        self.acquire()
        self.world.run(4)
        renewal = self.world.asked[-1]
        self.assertEqual(renewal.operation, do.LOCK_RENEW)
        self.world.tell(renewal, 0, 8, [7, 10000])
        self.world._later.pop()()  # the answer is read first, but only after a pause of the program
        self.world.now += 7
        self.world.run(0)
        self.assertEqual(
            (self.lock.remaining(self.world.now), self.lock.lost.result()), (0, "the lease ran out")
        )

    def test_a_lock_that_a_caller_saw_expire_stays_lost(self) -> None:
        self.acquire()
        self.world.run(4)
        self.assertEqual(
            self.lock.remaining(self.lock.until), 0
        )  # by a thread whose time is ahead of the engine's
        self.world.tell(self.world.asked[-1], 0, 8, [7, 10000])
        self.world.run(0)
        self.assertEqual(
            (self.lock.remaining(self.world.now), self.lock.lost.result()), (0, "the lease ran out")
        )

    def test_a_grant_that_took_longer_than_the_lease_is_asked_for_again(self) -> None:
        self.world.answer = lambda asked: None
        task = self.world.start(self.lock.acquire())
        self.world.run(1)
        self.world.tell(self.world.asked[-1], *GRANT)
        self.world._later.pop()()
        self.world.now += 20
        self.world.run(1)
        self.assertFalse(task.known)
        self.world.tell(self.world.asked[-1], 27, *GRANT[1:])
        self.world.run(0)
        self.assertTrue(task.result())
        self.assertGreater(self.lock.remaining(self.world.now), 8)

    def test_a_release_right_after_a_suspend_says_that_the_lock_was_lost(self) -> None:
        self.acquire()
        self.world.now += 60
        with self.assertRaisesRegex(dongting.Fenced, "the lease ran out"):
            self.world.result(self.lock.release())


class Tunnels(unittest.TestCase):
    @staticmethod
    def follower(leader: str) -> World:
        """Node 1 at `a` can be reached, and says that node 2 leads."""
        world = World("a", answer=lambda asked: [68, 0, None, {2: 2, 4: leader}])
        world.opens, world.refusal = False, [68, 0, None, {2: 2, 4: leader}]
        return world

    def test_the_error_names_the_leader_that_cannot_be_reached(self) -> None:
        for leader, why in ((B, "refused"), (A, "node 1 answers at that address instead")):
            for timeout in (0.5, 10, 25):
                world = self.follower(leader)
                for work in (
                    world.engine.do(do.put("x", "1"), Options(timeout=timeout)),
                    Lock(world.engine, "l").acquire(timeout),
                ):
                    with self.assertRaisesRegex(
                        dongting.DongtingError,
                        rf"node 2 leads the group at {leader}, which cannot be reached from here \({why}\)",
                    ) as raised:
                        world.result(work)
                    self.assertEqual(raised.exception.reason, dongting.reasons.UNREACHABLE)

    def test_a_redirect_leads_straight_to_the_endpoint_that_has_the_leaders_id(self) -> None:
        for named in ("tcp://unreachable:9332", A):
            for _ in range(10):  # the first node is chosen at random
                world = World(
                    *"abcdef",
                    answer=lambda asked: [0, 7, None]
                    if asked.node == B
                    else [68, 0, None, {2: 2, 4: named}],
                )
                world.ids[B] = 2
                world.do(do.put("x", "1"))
                self.assertEqual(world.asked[-1].node, B)
                self.assertLessEqual(len(world.asked), 2)

    def test_a_group_whose_host_is_down_is_a_timeout_that_names_the_host(self) -> None:
        # The random pauses decide whether a call or the opening of its session gives up first.
        random.seed(1)
        for request, opens, kind in (
            (do.get("x"), True, dongting.UnknownGroup),
            (do.put("x", "1"), True, dongting.UnknownGroup),
            (do.put("x", "1"), False, dongting.Timeout),
        ):
            world = World("a", answer=lambda _: REFERRED)
            world.opens, world.refusal = opens, REFERRED
            with self.assertRaisesRegex(dongting.Timeout, f"node 2 at {B}") as raised:
                world.do(request)
            self.assertIsInstance(raised.exception, kind)
            self.assertEqual(raised.exception.code, kind.code)
        with self.assertRaisesRegex(dongting.Timeout, f"node 2 at {B}"):
            world.result(Watch(world.engine, "x").begun(3))

    def test_an_old_redirect_does_not_explain_a_later_outage(self) -> None:
        world = self.follower(B)
        with self.assertRaisesRegex(dongting.DongtingError, "cannot be reached"):
            world.do(do.get("x"))
        world.fail("a")
        with self.assertRaisesRegex(dongting.Timeout, "x: tcp://a:9332: refused"):
            world.do(do.get("x"))


class ResumedWatches(unittest.TestCase):
    def test_progress_before_the_watch_is_added_skips_nothing(self):
        opened = [0, 10, [0, 3, 10000]]
        world = World(
            "a", answer=lambda asked: opened if asked.operation == do.WATCH_OPEN else None
        )
        watch = Watch(world.engine, "app", after=3)
        world.run(0.1)
        stream, add = world.asked
        world.tell(stream, 0, 10, [5, 1, [], 10])
        world.tell(stream, 0, 10, [7, 2, [], 10])
        world.tell(add, 0, 10, [[1, 0, 0, 1, []]])
        world.tell(stream, 0, 4, [1, 3, [[1, 4, 2, b"app.a"]], 10])
        world.run(0.1)
        world.engine.links.lost(stream.node, "gone")
        world.run(1)
        self.assertEqual([change.at for change in watch.changes], [4])
        self.assertEqual(world.asked[-1].body[1][0][2][3], 4)


class LimitedWatches(unittest.TestCase):
    REFUSAL = [41, 0, None, {3: "the limit `watch-bytes`"}]

    def test_a_new_watch_fails_when_every_node_has_refused_it(self) -> None:
        world = World("a", "b", answer=lambda asked: self.REFUSAL)
        with self.assertRaisesRegex(dongting.TooManyWatches, "`watch-bytes`"):
            world.result(Watch(world.engine, "x").begun(10))
        self.assertEqual({asked.node for asked in world.asked}, {A, B})

    def test_a_watch_that_was_served_keeps_trying(self) -> None:
        bodies = {do.WATCH_OPEN: [0, 5, 10000], do.WATCH_ADD: [[1, 0]]}
        world = World("a", answer=lambda asked: [0, 7, bodies.get(asked.operation)])
        watch = Watch(world.engine, "x")
        world.result(watch.begun(10))
        world.answer = lambda asked: self.REFUSAL
        self.assertEqual(world.result(watch.take(20)), [])
        self.assertEqual(world.asked[-1].operation, do.WATCH_OPEN)


class HeldWrites(unittest.TestCase):
    def setUp(self) -> None:
        """Three writes were refused. The first has been sent again, and the others are held."""
        world = self.world = World("a")
        world.answer = lambda asked: [33, 0, None, {3: "a limit"}] if len(world.asked) < 3 else None
        _, *self.held = [
            world.start(world.engine.do(do.put("x", "1"), Options(timeout)))
            for timeout in (9, 1, 1)
        ]
        world.run(0.5)
        self.assertEqual([asked.number for asked in world.asked], [1, 2, 3, 1])
        world.answer = lambda asked: [0, 7, None]

    def test_a_new_write_does_not_overtake_them(self) -> None:
        self.world.start(self.world.engine.do(do.put("x", "1")))
        self.world.run(0.1)
        self.held[0].cancel()
        self.world.tell(self.world.asked[3], 0, 7, None)
        self.world.run(0.1)
        self.assertEqual([asked.number for asked in self.world.asked[4:]], [3, 4])

    def test_they_time_out_with_the_refusal(self) -> None:
        self.world.run(0.5)
        for task in self.held:
            self.assertRaisesRegex(dongting.SessionWindowFull, "a limit", task.result)

    def test_closing_ends_them(self) -> None:
        self.world.result(self.world.engine.close())
        for task in self.held:
            self.assertRaises(dongting.Closed, task.result)

    def test_they_go_to_the_next_session(self) -> None:
        self.world.tell(self.world.asked[3], 31, 0, None)
        self.world.run(0.1)
        self.assertEqual([task.result() for task in self.held], [7, 7])
        self.assertEqual([asked.options[2] for asked in self.world.asked[4:]], [2, 2, 2])


class IdleAcknowledgement(unittest.TestCase):
    def sent(self, world: World) -> object:
        world.run(5)
        return [asked.options for asked in world.asked if asked.operation == do.BATCH_REMOVE]

    def test_only_large_replies_need_one(self) -> None:
        for size, expected in (50, []), (3000, [{2: 1, 3: 101}]):
            with self.subTest(size):
                self.assertEqual(self.sent(self.after_swaps(size)), expected)

    def after_swaps(self, size: int) -> World:
        world = World("a", answer=lambda asked: [0, 7, [0, b"x" * size]])
        for _ in range(100):
            world.do(do.swap("x", "1"))
        return world

    def test_a_cancelled_write_needs_one(self) -> None:
        world = World("a", answer=lambda asked: None if asked.number else [0, 7, []])
        task = world.start(world.engine.do(do.swap("x", "1")))
        world.run(0.5)
        task.cancel()
        self.assertEqual(self.sent(world), [{2: 1, 3: 2}])

    def test_it_outlasts_its_timeout(self) -> None:
        world = self.after_swaps(3000)
        world.answer = lambda asked: [dongting.Busy.code, 0, None]
        world.run(15)
        world.asked.clear()
        world.answer = lambda asked: [0, 7, []]
        self.assertEqual(self.sent(world), [{2: 1, 3: 101}])


if __name__ == "__main__":
    unittest.main()
