#!/usr/bin/python3
"""The pure core of the Python client: retries, sessions, routing, errors. No test takes any time."""

import os
import re
import unittest
from typing import Any, List

from world import ROOT, Answer, Asked, World

import dongting
from dongting import do
from dongting.codes import LOCK_BY_OTHER
from dongting.endpoints import to_address
from dongting.keys import refusal
from dongting.links import FRAME_BYTES_MAX, unpack
from dongting.lock import Lock
from dongting.places import Places
from dongting.shell import open_with

A, B, C = "tcp://a:9332", "tcp://b:9332", "tcp://c:9332"
LEADER, MESSAGE = 4, 3  # extras


def puts(world: World) -> List[Asked]:
    return [asked for asked in world.asked if asked.operation == do.PUT]


class Writes(unittest.TestCase):
    def test_a_write_whose_reply_is_lost_is_sent_again_under_its_number(self) -> None:
        world = World("a", "b", answer=lambda asked: [0, 9, None] if len(puts(world)) else None)
        task = world.start(world.engine.do(do.put("x", "1")))
        world.run(0.5)
        world.fail(puts(world)[0].node[6])
        world.run(0.5)
        self.assertEqual(task.result(), 9)
        first, second = puts(world)
        self.assertNotEqual(first.node, second.node)
        self.assertEqual((first.number, first.options[2]), (second.number, second.options[2]))

    def test_a_write_that_nobody_answers_is_never_reported_as_not_done(self) -> None:
        world = World("a", answer=lambda asked: None)
        with self.assertRaises(dongting.OutcomeUnknown):
            world.do(do.put("x", "1"))

    def test_a_refusal_after_a_lost_attempt_says_nothing_of_that_attempt(self) -> None:
        world = World("a", "b", answer=lambda asked: [72, 0, None] if puts(world) else None)
        with self.assertRaisesRegex(dongting.OutcomeUnknown, "no space"):
            world.do(do.put("x", "1"))

    def test_a_refusal_by_the_store_is_one_whatever_came_before(self) -> None:
        world = World("a", "b", answer=lambda asked: [4, 5, None] if puts(world) else None)
        with self.assertRaisesRegex(dongting.DirExists, "x: a directory is there"):
            world.do(do.put("x", "1"))

    def test_a_code_of_a_later_version_leaves_a_write_open_and_a_read_failed(self) -> None:
        world = World("a", answer=lambda asked: [99, 0, None])
        with self.assertRaises(dongting.OutcomeUnknown):
            world.do(do.put("x", "1"))
        with self.assertRaises(dongting.DongtingError) as caught:
            world.do(do.get("x"))
        self.assertEqual(caught.exception.code, 99)

    def test_a_write_about_a_session_is_not_sent_again_once_it_may_have_happened(self) -> None:
        requests: List[do.Request[Any]] = [do.open_session(1, 5), do.close_session(dongting.WISHED)]
        for request in requests:
            for lost in (None, [77, 0, None]):
                world = World("a", "b", answer=lambda asked: lost)
                with self.assertRaises(dongting.OutcomeUnknown):
                    world.do(request)
                self.assertEqual(
                    [(a.operation, a.options) for a in world.asked if a.operation != do.PING],
                    [(request.operation, {})],
                )

    def test_it_goes_on_to_the_leader_and_waits_for_a_slow_one(self) -> None:
        world = World(
            "a", answer=lambda asked: [68, 0, None, {LEADER: B}] if asked.node == A else None
        )
        world.up.add(B)
        task = world.start(world.engine.do(do.open_session(1, 5)))
        world.run(8)
        world.tell(world.asked[-1], 0, 1, [dongting.WISHED | 1, 5000])
        world.run(0.1)
        self.assertEqual(
            ([asked.node for asked in world.asked], task.result()), ([A, B], dongting.WISHED | 1)
        )

    def test_what_piles_up_leaves_in_one_frame(self) -> None:
        world = World("a")
        world.do(do.put("x", "0"))
        tasks = [world.start(world.engine.do(do.get(f"x{number}"))) for number in range(50)]
        world.run(1)
        self.assertTrue(all(task.known for task in tasks))
        self.assertEqual(len(world.frames[-1]), 50)

    def test_what_does_not_fit_into_a_frame_leaves_in_the_next(self) -> None:
        world = World("a")
        for _ in range(3):
            world.start(world.engine.do(do.put("k", bytes(FRAME_BYTES_MAX // 3))))
        world.run(0.1)
        self.assertEqual([len(frame) for frame in world.frames[-2:]], [2, 1])
        self.assertEqual([asked.number for asked in puts(world)], [1, 2, 3])

    def test_a_write_that_is_cancelled_as_it_gets_its_number_gives_it_back(self) -> None:
        world = World("a")
        world.do(do.put("k", "v"))
        session = world.engine.session(0, 0)
        taken = list(iter(session.try_begin, 0))
        early, late = (world.start(world.engine.do(do.put("k", "v"))) for _ in range(2))
        world.run(0.1)
        early.abandon(None)
        for number in taken:
            session.settle(number)
        late.abandon(None)
        world.do(do.put("k", "v"))
        self.assertEqual([asked.options[3] for asked in puts(world)], [1, 7])

    def test_a_flood_waits_here_for_its_turn(self) -> None:
        world = World("a", answer=lambda asked: None)
        tasks = [world.start(world.engine.do(do.get("x"))) for _ in range(1500)]
        world.run(0.5)
        self.assertEqual(len(world.asked), 1000)
        tasks[1000].cancel()
        for asked in world.asked[:1000]:
            world.tell(asked, 2, 1, None)
        world.run(0.5)
        self.assertEqual(len(world.asked), 1499)
        world.run(20)
        with self.assertRaises(TimeoutError):
            tasks[-1].result()

    def test_no_more_numbers_are_out_than_the_node_keeps_replies(self) -> None:
        world = World("a", answer=lambda asked: None)
        for number in range(10):
            world.start(world.engine.do(do.put("x", str(number))))
        world.run(1)
        self.assertEqual([asked.number for asked in puts(world)], [1, 2, 3, 4])
        world.tell(puts(world)[1], 0, 1, None)  # not the lowest: nothing moves
        world.run(0.1)
        self.assertEqual(len(puts(world)), 4)
        world.tell(puts(world)[0], 0, 1, None)
        world.run(0.1)
        self.assertEqual(
            [(asked.number, asked.options[3]) for asked in puts(world)[4:]], [(5, 3), (6, 3)]
        )

    def test_a_write_given_up_frees_its_place(self) -> None:
        world = World("a", answer=lambda asked: None)
        tasks = [world.start(world.engine.do(do.put("x", "1"))) for _ in range(5)]
        world.run(0.5)
        for task in tasks[:4]:
            task.cancel()
        world.run(0.5)
        self.assertEqual(puts(world)[-1].number, 5)

    def test_after_its_session_a_write_goes_to_the_next_unless_it_may_have_happened(self) -> None:
        world = World(
            "a", answer=lambda asked: [31, 0, None] if asked.options.get(2) == 1 else [0, 8, None]
        )
        self.assertEqual(world.do(do.put("x", "1")), 8)
        self.assertEqual([asked.options[2] for asked in puts(world)], [1, 2])
        lost = World("a", "b", answer=lambda asked: [31, 0, None] if puts(lost) else None)
        with self.assertRaises(dongting.OutcomeUnknown):
            lost.do(do.put("x", "1"))

    def test_a_lost_write_is_not_sent_again_without_its_session(self) -> None:
        world = World(
            "a", "b", answer=lambda asked: [31, 0, None] if asked.body[0] == b"y" else None
        )
        lost = world.start(world.engine.do(do.put("x", "1")))
        world.run(0.1)
        world.start(world.engine.do(do.put("y", "1")))
        world.run(0.1)
        world.fail(puts(world)[0].node[6])
        world.run(1)
        with self.assertRaises(dongting.OutcomeUnknown):
            lost.result()
        self.assertEqual([asked.options[2] for asked in puts(world) if asked.body[0] == b"x"], [1])

    def test_without_a_session_nothing_was_written(self) -> None:
        for answer, kind in (
            (None, TimeoutError),
            ([76, 0, None, {MESSAGE: "no"}], dongting.Denied),
        ):
            world = World("a")
            world.opens, world.refusal = False, answer
            with self.assertRaisesRegex(kind, "x: cannot open a session"):
                world.do(do.put("x", "1"))
            self.assertEqual(puts(world), [])

    def test_an_idle_session_is_kept_alive(self) -> None:
        world = World("a")
        world.do(do.put("x", "1"))
        world.run(100)
        beats = [asked for asked in world.asked if asked.operation == do.SESSION_KEEPALIVE]
        self.assertGreater(len(beats), 5)
        self.assertEqual(beats[0].body, [1])

    def test_reading_opens_no_session(self) -> None:
        world = World("a", answer=lambda asked: [2, 5, None])
        self.assertIsNone(world.do(do.get("x")))
        self.assertEqual(world.sessions, 0)

    def test_closing_ends_the_session_and_what_is_under_way(self) -> None:
        world = World("a", answer=lambda asked: None if asked.operation == do.PUT else [0, 0, None])
        write, read = world.start(world.engine.do(do.put("x", "1"))), world.start(
            world.engine.do(do.get("x"))
        )
        world.run(0.1)
        world.result(world.engine.close())
        self.assertIn(
            (do.SESSION_CLOSE, [1]), [(asked.operation, asked.body) for asked in world.asked]
        )
        with self.assertRaises(dongting.OutcomeUnknown):
            write.result()
        self.assertIsNone(read.result())

    def test_closing_ends_a_wait_for_a_lock_whose_watch_no_node_serves_yet(self) -> None:
        queued = [LOCK_BY_OTHER, 3, [0, "0001"]]
        world = World("a", answer=lambda asked: queued if asked.operation == do.LOCK else None)
        waiter = world.start(Lock(world.engine, "l").acquire())
        world.run(0.5)
        world.result(world.engine.close())
        world.run(0.5)
        self.assertRaises(dongting.Closed, waiter.result)

    def test_wait_lost_reports_the_sessions_that_own_keys_in_any_group(self) -> None:
        owned = do.put("m.x", "1", owned=True)
        write: Any
        for write, owns in (
            (do.put("m.x", "1"), False),
            (owned, True),
            (do.mkdir("m.d", owned=True), True),
            (do.transaction([], [owned]), True),
        ):

            def answer(asked: Asked) -> Answer:
                if asked.operation == do.SESSION_KEEPALIVE:
                    return [31 if asked.group else 0, 0, None]
                return [0, 7, [True, []]] if asked.group else [43, 0, [b"m", 103]]

            world = World("a", answer=answer)
            waits = [
                world.start(world.engine.wait_lost(60, path))
                for path in ("", "", "m.x", "m.x", "other")
            ]
            world.do(write)
            world.run(61)
            self.assertEqual([wait.result() for wait in waits], [owns, owns, True, True, False])
            self.assertFalse(world.result(world.engine.wait_lost(1, "")))

    def test_wait_lost_reports_nothing_while_there_never_was_a_session(self) -> None:
        world = World("a")
        world.up.clear()
        self.assertFalse(world.result(world.engine.wait_lost(30, "")))

    def test_a_write_that_waits_to_be_sent_again_may_have_happened_when_the_store_is_closed(
        self,
    ) -> None:
        world = World("a", answer=lambda asked: [77, 0, None])
        write = world.start(world.engine.do(do.put("x", "1")))
        world.run(1.0001)
        world.result(world.engine.close())
        with self.assertRaises(dongting.OutcomeUnknown):
            write.result()


class Nodes(unittest.TestCase):
    def test_the_leader_that_a_node_names_is_asked_from_then_on(self) -> None:
        world = World(
            "a",
            answer=lambda asked: [0, 1, None] if asked.node == B else [68, 0, None, {LEADER: B}],
        )
        world.up.add(B)
        for _ in range(3):
            world.do(do.get("x"))
        self.assertEqual([asked.node for asked in world.asked], [A, B, B, B])

    def test_one_endpoint_is_enough_to_survive_its_node(self) -> None:
        world = World("a")
        world.members = ["a", "b", "c"]
        world.up |= {B, C}
        world.do(do.get("x"))
        world.fail("a")
        world.do(do.get("x"))
        self.assertIn(world.asked[-1].node, (B, C))

    def test_a_leader_that_is_gone_does_not_hold_up_who_is_told_of_it(self) -> None:
        def answer(asked: Asked) -> Answer:
            return [0, 1, None] if world.now > 103 else [68, 0, None, {LEADER: C}]

        world = World("a", "b", answer=answer)
        world.do(do.get("x"))
        self.assertLess(world.now, 104)

    def test_a_silent_node_is_left_after_two_seconds(self) -> None:
        world = World("a", "b")
        world.answer = (
            lambda asked: None
            if not world.asked or asked.node == world.asked[0].node
            else [0, 1, None]
        )
        world.do(do.put("x", "1"))
        self.assertLess(world.now, 103)

    def test_writes_that_are_answered_one_by_one_are_sent_once(self) -> None:
        world = World(
            "a", answer=lambda asked: [0, 0, None] if asked.operation == do.PING else None
        )
        options = world.engine.options(timeout=40)
        tasks = [world.start(world.engine.do(do.put("x", "1"), options)) for _ in range(4)]
        for number in range(4):
            world.run(3)
            world.tell(puts(world)[number], 0, 7, None)
        world.run(0)
        self.assertEqual(len(puts(world)), 4)
        self.assertEqual([task.result() for task in tasks], [7] * 4)

    def test_a_large_write_has_time_to_cross_a_silent_link(self) -> None:
        world = World("a", answer=lambda asked: None)
        world.start(world.engine.do(do.put("x", bytes(500000))))
        world.run(9)
        self.assertEqual((len(puts(world)), world.engine.links.losses), (1, 0))

    def test_later_writes_do_not_hide_a_dropped_reply(self) -> None:
        world = World("a", answer=lambda asked: [0, 7, None] if world.asked else None)
        task = world.start(world.engine.do(do.put("x", bytes(500000))))
        for _ in range(3):
            world.run(1)
            world.do(do.put("y", "1"))
        self.assertTrue(task.known)

    def test_a_slow_read_succeeds_and_keeps_its_connection(self) -> None:
        def answer(asked: Asked) -> Answer:
            if asked.operation == do.PING:
                return [0, 0, None]
            world.engine.kernel.sleep(3).then(lambda: world.tell(asked, 0, 7, [0, b"1"]))
            return None

        world = World("a", "b", answer=answer)
        self.assertEqual(world.do(do.get("x")), b"1")
        self.assertEqual(world.engine.links.losses, 0)

    def test_a_node_that_does_not_answer_a_ping_loses_its_connection(self) -> None:
        world = World("a", answer=lambda asked: None)
        world.start(world.engine.do(do.get("x")))
        world.run(3)
        self.assertEqual(world.engine.links.losses, 1)

    def test_a_node_that_does_not_speak_the_protocol_is_left(self) -> None:
        world = World("a")
        world.do(do.get("x"))
        for frame in (b"\xc1", b"\x05", b"\x94\x01", b"\x91\x01"):
            (link,) = world.engine.links.ready()
            world.engine.links.received(A, frame)
            self.assertEqual(world.engine.links.ready(), [], frame)
            self.assertIn("not valid in the Dongting protocol", link.trouble)
            world.do(do.get("x"))

    def test_without_any_node_the_error_says_what_is_wrong_with_each(self) -> None:
        world = World("a", "b")
        world.up.clear()
        with self.assertRaisesRegex(TimeoutError, "a:9332: refused; tcp://b:9332: refused"):
            world.do(do.get("x"))

    def test_a_node_that_is_busy_is_asked_again(self) -> None:
        for code in (33, 69, 70, 73, 80):
            world = World(
                "a", answer=lambda asked: [code, 0, None] if len(world.asked) < 3 else [0, 4, None]
            )
            self.assertEqual(world.do(do.put("x", "1")), 4)


class Groups(unittest.TestCase):
    @staticmethod
    def mounted(asked: Asked) -> Answer:
        """app.far lives in group 5."""
        here = 5 if isinstance(asked.body[0], bytes) and asked.body[0].startswith(b"app.far") else 0
        return [0, asked.group, [0, b"v"]] if asked.group == here else [43, 0, [b"app.far", here]]

    def test_a_subtree_elsewhere_is_found_and_remembered(self) -> None:
        world = World("a", answer=self.mounted)
        self.assertEqual([world.do(do.put("app.far.x", "1")) for _ in range(2)], [5, 5])
        self.assertEqual([asked.group for asked in world.asked], [0, 5, 5])
        self.assertEqual(
            [asked.options[2] for asked in world.asked], [1, 2, 2]
        )  # each group has its own session
        self.assertEqual(world.do(do.put("app.near", "1")), 0)

    def test_what_has_left_a_group_is_looked_for_from_the_beginning(self) -> None:
        world = World("a", answer=self.mounted)
        world.engine.places.learn(b"app.near", 9)
        self.assertEqual(world.do(do.get("app.near.x")), b"v")
        self.assertEqual([asked.group for asked in world.asked], [9, 0])

    def test_paths_in_different_groups_are_refused_by_name(self) -> None:
        world = World("a", answer=lambda asked: [45, 0, [[b"a", None], [b"b", 5]]])
        with self.assertRaises(dongting.SpansGroups):
            world.do(do.move("a.x", "b.x"))

    def test_the_lowest_mount_point_counts(self) -> None:
        places = Places()
        places.learn(b"a", 2)
        places.learn(b"a.b", 3)
        self.assertEqual(
            [places.route([path]) for path in (b"a.x", b"a.b.x", b"a.bc", b"b", b"")],
            [2, 3, 2, 0, 0],
        )
        self.assertEqual(places.route([b"a.x", b"a.b.x"]), 0)
        self.assertEqual(places.lowest([b"a.x", b"a.b.x"]), 2)
        self.assertEqual(places.lowest([b"a.x", b"a.b.x", b"b"]), 0)
        places.learn(b"a", 4)
        self.assertEqual(places.route([b"a.b.x"]), 4)
        places.forget(4)
        self.assertEqual(places.route([b"a.x"]), 0)


class Words(unittest.TestCase):
    def test_every_code_has_its_exception(self) -> None:
        for name, code in vars(dongting.codes).items():
            if name.isupper() and name not in ("SUCCESS", "SUCCESS_OVERWRITE"):
                error = dongting.errors.error_of(code)
                self.assertEqual((error.name, error.code, str(error)), (name, code, error.text))

    def test_an_error_has_the_reason_of_its_reply(self) -> None:
        for extras, reason in (({3: "full", 8: 269}, 269), ({3: "full"}, 0)):
            reply = dongting.operations.Reply(46, 0, None, extras)
            self.assertEqual(dongting.operations.refusal(reply, "t").reason, reason)

    def test_a_call_without_a_connection_has_the_reason_of_the_refusal(self) -> None:
        reason, world = dongting.reasons.CONNECTION_LIMIT, World("a")
        world._greet = lambda asked: [70, 0, None, {MESSAGE: "too many", 8: reason}]
        engine = world.engine
        for work in engine.connect(1), engine.do(do.get("k")), engine.do(do.put("k", "v")):
            with self.assertRaises(dongting.Timeout) as raised:
                world.result(work)
            self.assertEqual(raised.exception.reason, reason)

    def test_replies_of_the_test_vectors_are_read(self) -> None:
        with open(
            os.path.join(ROOT, "tests/transport/protocol_vectors.txt"), encoding="utf-8"
        ) as page:
            vectors = re.findall(r"kind: reply\nhex: ([0-9a-f \n]*)\nread: (.*)", page.read())
        self.assertGreater(len(vectors), 20)
        for frame, read in vectors:
            replies = unpack(bytes.fromhex(frame))
            self.assertEqual(len(replies), read.count(" | ") + 1)
            self.assertTrue(all(isinstance(reply, list) and len(reply) >= 4 for reply in replies))

    def test_a_frame_has_whole_objects(self) -> None:
        one = b"\x81\x03\xa1\xff"
        for count in range(4):
            self.assertEqual(unpack(one * count), [{3: "\udcff"}] * count)
            with self.assertRaises(ValueError):
                unpack(one * count + b"\xc4\x02a")

    def test_endpoints(self) -> None:
        for given, address in (
            ("a", "tcp://a:9332"),
            ("a:1", "tcp://a:1"),
            ("[::1]:2", "tcp://[::1]:2"),
            (" a ", "tcp://a:9332"),
            ("[::1]", "tcp://[::1]:9332"),
            ("ipc://x/y", "ipc://x/y"),
            ("tcp://a:1/", "tcp://a:1"),
            ("http://a:1/", "tcp://a:1"),
            ("tcp://a", "tcp://a:9332"),
        ):
            self.assertEqual(to_address(given), address)
        for wrong in (
            "",
            "a b",
            "a:x",
            ":5",
            "a:0",
            "a:65536",
            "http://a:1/x",
            "https://a:1",
            "tpc://a:1",
            "tcp://a:x",
            "tcp://",
        ):
            with self.assertRaises(ValueError):
                to_address(wrong)
        with self.assertRaises(ValueError):
            open_with([], None)

    def test_arguments_of_the_wrong_kind_are_refused_here(self) -> None:
        self.assertRaises(TypeError, do.put, "x", ["x"])
        for wrong in (5, None, 1.5, [5]):
            with self.assertRaises(TypeError):
                do.put("x", wrong)  # type: ignore[arg-type]
            with self.assertRaises(TypeError):
                do.get(wrong)  # type: ignore[arg-type]
        with self.assertRaises(TypeError):
            do.get_many("abc")  # one path, which has letters: not three
        with self.assertRaises(TypeError):
            do.remove_many("abc")
        for ttl in (0, -1, float("nan")):
            with self.assertRaises(ValueError):
                do.put("x", "1", ttl=ttl)

    def test_who_is_hung_up_on_tries_again(self) -> None:
        for encrypts in (True, False):
            self.assertEqual(
                [refusal(encrypts, event, 400)[1] for event in ("detail", "", "auth", "mechanism")],
                [False, False, True, True],
            )


class UnreadItems(unittest.TestCase):
    READ = do.transaction([], [do.get_many(["a", "b", "c"])])
    BODY = (True, [[0, [[0, [0, b"1"]], [2, None], [30, None]]]])

    def test_a_read_raises(self) -> None:
        world = World("a", answer=lambda asked: [0, 7, self.BODY])
        self.assertRaisesRegex(dongting.BatchTooLarge, "^c: .*4 MiB", world.do, self.READ)

    def test_an_applied_write_returns_the_error(self) -> None:
        world = World("a", answer=lambda asked: [0, 7, [True, [[0, None], [0, self.BODY]]]])
        done = world.do(do.transaction([], [do.put("x", "1"), self.READ]))
        *values, error = done.results[1].results[0]
        self.assertEqual(values, [b"1", None])
        self.assertIsInstance(error, dongting.BatchTooLarge)
        self.assertEqual(error.reason, dongting.reasons.REPLY_TOO_LARGE)


if __name__ == "__main__":
    unittest.main()
